#include "wire/cli/layout.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "wire/cli/json.h"

enum { TIME_BYTES = 32 };

static const struct level {
    const char *name;     /* for people and JSON */
    const char *priority; /* for the journal */
} levels[] = {
    [WIRE_LEVEL_ERROR] = {"error", "<3>"},
    [WIRE_LEVEL_WARNING] = {"warning", "<4>"},
    [WIRE_LEVEL_INFO] = {"info", "<6>"},
};

bool wire_layout_parse(const char *given, enum wire_layout *layout)
{
    static const char *const names[] = {
        [WIRE_LAYOUT_TEXT] = "text", [WIRE_LAYOUT_TIME] = "time", [WIRE_LAYOUT_JSON] = "json"};
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (strcmp(given, names[i]) == 0) {
            *layout = (enum wire_layout)i;
            return true;
        }
    }
    return false;
}

/* Compares JOURNAL_STREAM with stderr, since processes with another stderr inherit the variable,
 * too. */
static bool is_read_by_journal(void)
{
    const char *stream = getenv("JOURNAL_STREAM");
    struct stat file;
    char own[48];
    if (stream == NULL || fstat(STDERR_FILENO, &file) != 0)
        return false;
    snprintf(own, sizeof own, "%" PRIuMAX ":%" PRIuMAX, (uintmax_t)file.st_dev,
             (uintmax_t)file.st_ino);
    return strcmp(stream, own) == 0;
}

const char *wire_layout_priority(enum wire_level level)
{
    return is_read_by_journal() ? levels[level].priority : "";
}

/* RFC 3339, in UTC, so that the logs of several machines can be put side by side. */
static void write_time(char text[TIME_BYTES])
{
    struct timespec now;
    struct tm parts;
    clock_gettime(CLOCK_REALTIME, &now);
    gmtime_r(&now.tv_sec, &parts);
    size_t size = strftime(text, TIME_BYTES, "%Y-%m-%dT%H:%M:%S", &parts);
    snprintf(text + size, TIME_BYTES - size, ".%03dZ", (int)(now.tv_nsec / 1000000));
}

void wire_layout_head(enum wire_layout layout, enum wire_level level,
                      char head[WIRE_LAYOUT_HEAD_MAX])
{
    char time[TIME_BYTES];
    snprintf(head, WIRE_LAYOUT_HEAD_MAX, "%s", wire_layout_priority(level));
    if (layout != WIRE_LAYOUT_TIME || head[0] != '\0')
        return;
    write_time(time);
    snprintf(head, WIRE_LAYOUT_HEAD_MAX, "%s %s ", time, levels[level].name);
}

void wire_layout_json(enum wire_level level, const char *node, struct span text,
                      struct wire_writer *out)
{
    struct json json = {.out = out};
    char time[TIME_BYTES];
    write_time(time);
    json_open(&json, '{');
    json_text_member(&json, "time", time);
    json_text_member(&json, "level", levels[level].name);
    json_text_member(&json, "node", node[0] == '\0' ? NULL : node);
    json_name(&json, span_text("message"));
    (json_is_utf8(text) ? json_utf8 : json_text)(&json, text);
    json_close(&json, '}');
}
