#include "wire/base/figures.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum {
    EVENT_BYTES = 200 /* of an event's text with its NUL */
};

/* Appends to a text of `size` characters what fits into `room` bytes. Returns its new size. */
static size_t append(char *text, size_t size, size_t room, struct span more)
{
    size_t added = more.size < room - 1 - size ? more.size : room - 1 - size;
    memcpy(text + size, more.data, added);
    text[size + added] = '\0';
    return size + added;
}

bool wire_figure_name(char name[WIRE_FIGURE_NAME_MAX + 1], const char *first, char between,
                      const char *second)
{
    const struct span parts[] = {span_text(first), span_of(&between, 1), span_text(second)};
    size_t size = 0;
    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++)
        size = append(name, size, WIRE_FIGURE_NAME_MAX + 1, parts[i]);
    return size == parts[0].size + 1 + parts[2].size;
}

void wire_figure_number(struct wire_writer *out, const char *name, uint64_t number)
{
    wire_write_array(out, 2);
    wire_write_bin(out, span_text(name));
    wire_write_uint(out, number);
}

void wire_figure_number_of(struct wire_writer *out, const char *prefix, const char *name,
                           uint64_t number)
{
    char full[WIRE_FIGURE_NAME_MAX + 1];
    wire_figure_name(full, prefix, '.', name);
    wire_figure_number(out, full, number);
}

void wire_figure_text(struct wire_writer *out, const char *name, const char *text)
{
    wire_figure_bytes(out, name, span_text(text));
}

void wire_figure_bytes(struct wire_writer *out, const char *name, struct span text)
{
    wire_write_array(out, 2);
    wire_write_bin(out, span_text(name));
    wire_write_bin(out, text);
}

/* The text with what stands for %b and %n, cut where it does not fit. */
static void print_event(const struct wire_figure_event *event, char *line, size_t room)
{
    size_t size = strlen(line);
    for (const char *text = event->text; *text != '\0' && size + 1 < room; text++) {
        char piece[48] = {*text};
        bool stands_for = *text == '%' && text[1] != '\0';
        text += stands_for;
        if (stands_for && *text == 'b')
            snprintf(piece, sizeof piece, "%" PRIu64 ".%u", event->ballot.round,
                     event->ballot.replica);
        else if (stands_for)
            snprintf(piece, sizeof piece, "%" PRIu64, event->detail);
        size = append(line, size, room, span_text(piece));
    }
}

void wire_figure_event(struct wire_writer *out, const char *role, uint64_t number,
                       const struct wire_figure_event *event)
{
    char name[WIRE_FIGURE_NAME_MAX + 1], line[EVENT_BYTES];
    wire_time age = event->age > 0 ? event->age / WIRE_MS : 0;
    snprintf(name, sizeof name, "event.%s.%" PRIu64, role, number);
    snprintf(line, sizeof line, "%" PRId64 " %s ", age, event->kind);
    print_event(event, line, sizeof line);
    wire_figure_text(out, name, line);
}

bool wire_figure_next(struct wire_reader *in, struct wire_figure *figure)
{
    if (!wire_read_more(in))
        return false;
    *figure = (struct wire_figure){0};
    wire_read_array_of(in, 2);
    figure->name = wire_read_bin(in, WIRE_FIGURE_NAME_MAX);
    /* bin formats are 0xc4 to 0xc6; anything else has to be a number. */
    if (wire_read_more(in) && *in->at >= 0xc4 && *in->at <= 0xc6) {
        figure->is_text = true;
        figure->text = wire_read_bin(in, WIRE_FIGURE_TEXT_MAX);
    } else {
        figure->number = wire_read_uint(in, UINT64_MAX);
    }
    return !in->bad;
}

bool wire_figure_find(struct span figures, const char *name, struct wire_figure *figure)
{
    struct wire_reader in = wire_reader_of(figures);
    const struct span wanted = span_text(name);
    while (wire_figure_next(&in, figure)) {
        if (span_equal(figure->name, wanted))
            return true;
    }
    return false;
}

bool wire_figure_says(struct span figures, const char *name, const char *text)
{
    struct wire_figure figure;
    return wire_figure_find(figures, name, &figure) && figure.is_text &&
           span_equal(figure.text, span_text(text));
}
