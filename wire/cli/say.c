#include "wire/cli/say.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "wire/cli/text.h"

enum {
    LINE_BYTES =
        1024, /* a longer line is cut; below PIPE_BUF, so that lines of threads never mix */
    NAME_BYTES = 64,
    ROOM_MS = 20, /* for who reads the lines to take some */
};

#define CLEAR_LINE "\r\033[K" /* of a terminal: what was said fleetingly goes */

static char speaker[NAME_BYTES] = "madkv";
static char node[NAME_BYTES]; /* its name, if it is one */
static enum wire_layout layout;
static atomic_bool fleeting_shown; /* the terminal's last line is to be cleared */
static atomic_bool is_exiting;
static thread_local bool ends_process;

/* Bytes that snprintf left in a room of `room`, without the NUL. */
static size_t fitted(int printed, size_t room)
{
    if (printed < 0)
        return 0;
    return (size_t)printed < room ? (size_t)printed : room - 1;
}

/* A stderr that is closed, or that nobody reads any more, is no reason to stop serving: what cannot be
 * said is not. */
static void put(struct span line)
{
    struct pollfd reader = {.fd = STDERR_FILENO, .events = POLLOUT};
    ssize_t written = poll(&reader, 1, ROOM_MS) == 1 ? write(STDERR_FILENO, line.data, line.size) : 0;
    (void)written;
}

/* Escapes may make a line longer than a pipe takes in one piece: then it holds less of its text. */
static void put_json(enum wire_level level, struct span text)
{
    struct wire_writer line = {0};
    do {
        wire_writer_clear(&line);
        wire_write_raw(&line, span_text(wire_layout_priority(level)));
        wire_layout_json(level, node, text, &line);
        wire_write_raw(&line, span_text("\n"));
        text.size /= 2;
    } while (line.size > PIPE_BUF);
    put(wire_writer_span(&line));
    wire_writer_free(&line);
}

static void say_ending(enum wire_level level, char end, const char *format, va_list arguments)
    __attribute__((format(printf, 3, 0)));

/* end: of line, or NUL for none. */
static void say_ending(enum wire_level level, char end, const char *format, va_list arguments)
{
    char line[LINE_BYTES], head[WIRE_LAYOUT_HEAD_MAX];
    int kept = errno;
    size_t room = sizeof line - 1; /* for the end of line */
    size_t begin = 0;
    if (atomic_exchange(&fleeting_shown, end == '\0'))
        begin = fitted(snprintf(line, room, CLEAR_LINE), room);
    wire_layout_head(layout, level, head);
    size_t text = begin + fitted(snprintf(line + begin, room - begin, "%s%s: ", head, speaker), room - begin);
    errno = kept; /* for %m */
    size_t size = text + fitted(vsnprintf(line + text, room - text, format, arguments), room - text);
    if (layout == WIRE_LAYOUT_JSON) {
        put_json(level, span_of(line + text, size - text));
    } else {
        wire_text_hide_controls(line + begin, size - begin);
        if (end != '\0')
            line[size++] = end;
        put(span_of(line, size));
    }
    errno = kept;
}

void wire_say_fleeting(const char *format, ...)
{
    if (layout == WIRE_LAYOUT_JSON || !isatty(STDERR_FILENO))
        return;
    va_list arguments;
    va_start(arguments, format);
    say_ending(WIRE_LEVEL_INFO, '\0', format, arguments);
    va_end(arguments);
}

struct buf *wire_say_format(const char *format, va_list arguments)
{
    char text[LINE_BYTES];
    return buf_copy(span_of(text, fitted(vsnprintf(text, sizeof text, format, arguments), LINE_BYTES)));
}

void wire_say_as(const char *program, const char *name)
{
    snprintf(speaker, sizeof speaker, "%s%s%s", program, name == NULL ? "" : " ", name == NULL ? "" : name);
    snprintf(node, sizeof node, "%s", name == NULL ? "" : name);
}

void wire_say_in(enum wire_layout given)
{
    layout = given;
}

void wire_say_begin_exit(void)
{
    ends_process = true;
    atomic_store(&is_exiting, true);
}

void wire_say(const char *format, ...)
{
    if (atomic_load(&is_exiting) && !ends_process)
        return;
    va_list arguments;
    va_start(arguments, format);
    say_ending(WIRE_LEVEL_INFO, '\n', format, arguments);
    va_end(arguments);
}

void wire_warn(const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    say_ending(WIRE_LEVEL_WARNING, '\n', format, arguments);
    va_end(arguments);
}

void wire_say_gated(struct wire_say_gate *gate, wire_time now, const char *format, ...)
{
    if (gate->last != 0 && now - gate->last < WIRE_SECOND) {
        gate->held++;
        return;
    }
    va_list arguments;
    va_start(arguments, format);
    if (gate->held == 0) {
        say_ending(WIRE_LEVEL_WARNING, '\n', format, arguments);
    } else {
        char text[LINE_BYTES];
        vsnprintf(text, sizeof text, format, arguments);
        wire_warn("%s (and %" PRIu64 " like it before)", text, gate->held);
    }
    va_end(arguments);
    gate->held = 0;
    gate->last = now == 0 ? 1 : now; /* 0 means that none ever passed */
}

void wire_say_die(int status, const char *format, ...)
{
    wire_say_begin_exit();
    va_list arguments;
    va_start(arguments, format);
    say_ending(WIRE_LEVEL_ERROR, '\n', format, arguments);
    va_end(arguments);
    _exit(status);
}

bool wire_print(struct span bytes)
{
    struct pollfd room = {.fd = STDOUT_FILENO, .events = POLLOUT};
    while (bytes.size > 0) {
        ssize_t written = write(STDOUT_FILENO, bytes.data, bytes.size);
        if (written > 0)
            bytes = span_of(bytes.data + written, bytes.size - (size_t)written);
        else if ((errno != EAGAIN && errno != EWOULDBLOCK) || poll(&room, 1, -1) < 0)
            return false; /* also if a signal came: its handler wants something else now */
    }
    return true;
}

bool wire_write_all(int file, struct span bytes)
{
    while (bytes.size > 0) {
        ssize_t done = write(file, bytes.data, bytes.size);
        if (done < 0 && errno != EINTR)
            return false;
        if (done > 0)
            bytes = span_of(bytes.data + done, bytes.size - (size_t)done);
    }
    return true;
}
