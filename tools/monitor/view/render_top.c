/* The four tables of top.h: on the screen, as text, and as JSON. Names and keys end each line, since
 * they may have any length. */
#include <inttypes.h>
#include <stdlib.h>

#include "tools/monitor/top.h"
#include "tools/monitor/view/render.h"
#include "tools/monitor/view/views.h"
#include "tools/monitor/words.h"
#include "wire/cli/text.h"
#include "wire/cli/words.h"

enum { TEXT_ROWS = 10, JSON_ROWS = 256 }; /* of each table */

enum unit { RATE, DURATION, AGE };

/* A list of them has the order of a record's numbers, and ends with a zero. */
struct column {
    const char *title, *member;
    enum unit unit;
};

static const struct column client_columns[] = {
    {"CALLS/s", "calls_per_s", RATE},
    {"IN B/s", "bytes_in_per_s", RATE},
    {"OUT B/s", "bytes_out_per_s", RATE},
    {"DEL/s", "deletes_per_s", RATE},
    {"CONFL/s", "conflicts_per_s", RATE},
    {"REFUS/s", "refusals_per_s", RATE},
    {0},
};

static const struct column key_columns[] = {
    {"READS/s", "reads_per_s", RATE},
    {"WRITES/s", "writes_per_s", RATE},
    {"CONFL/s", "conflicts_per_s", RATE},
    {0},
};

static const struct column slow_columns[] = {
    {"AGO", "age_us", AGE},
    {"TOOK", "took_us", DURATION},
    {"QUEUE", "queue_us", DURATION},
    {"OTHERS", "others_us", DURATION},
    {"AGREE", "agree_us", DURATION},
    {"APPLY", "apply_us", DURATION},
    {0},
};

static const struct {
    const char *title, *member;
    const struct column *columns;
    int width; /* of each column */
} tables[WIRE_ACTIVITY_KINDS] = {
    [WIRE_ACTIVITY_CLIENT] = {"CLIENT", "clients", client_columns, 7},
    [WIRE_ACTIVITY_CONNECTION] = {"CONNECTION", "connections", client_columns, 7},
    [WIRE_ACTIVITY_KEY] = {"KEY", "keys", key_columns, 8},
    [WIRE_ACTIVITY_SLOW_CALL] = {"SLOW CALL", "slow_calls", slow_columns, 6},
};

/* Returns NULL for a row that sums several replicas up. */
static const char *node_of(const struct top_row *row, char text[WIRE_NODE_TEXT_MAX])
{
    const enum wire_activity_kind kind = row->record.kind;
    return kind == WIRE_ACTIVITY_CLIENT || kind == WIRE_ACTIVITY_KEY
               ? NULL
               : wire_node_text(row->replica->group, row->replica->id, text);
}

/* --- lines ------------------------------------------------------------------------------------ */

static void write_heading(enum wire_activity_kind kind, struct wire_writer *out)
{
    for (const struct column *column = tables[kind].columns; column->title != NULL; column++)
        wire_write_format(out, "%*s ", tables[kind].width, column->title);
    wire_write_format(out, " %s", tables[kind].title);
}

static const char *number_text(enum unit unit, uint64_t number, char text[WORDS_BYTES])
{
    if (unit == RATE)
        return words_rate(text, (double)number / WIRE_ACTIVITY_PER_S);
    return unit == AGE ? words_age(text, number / WIRE_MS)
                       : words_us(text, (struct picture_number){number > 0, number});
}

static void write_line(const struct top_row *row, struct wire_writer *out)
{
    const struct wire_activity *record = &row->record;
    const struct column *columns = tables[record->kind].columns;
    const bool lacks_room = record->kind == WIRE_ACTIVITY_SLOW_CALL && record->name[0] != '\0';
    char number[WORDS_BYTES], node[WIRE_NODE_TEXT_MAX];
    const char *const words[] = {node_of(row, node), record->name,
                                 lacks_room ? NULL : record->address, record->operation};
    for (size_t i = 0; columns[i].title != NULL; i++)
        wire_write_format(out, "%*s ", tables[record->kind].width,
                          number_text(columns[i].unit, record->numbers[i], number));
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
        if (words[i] != NULL && words[i][0] != '\0')
            wire_write_format(out, " %s", words[i]);
    }
    if (record->key.size > 0) {
        wire_write_text(out, " ");
        wire_activity_key_write(&record->key, out);
    }
}

void render_top_text(const struct picture *picture, struct wire_writer *out)
{
    wire_write_format(out, "%s%s\n",
                      picture->healthy ? "HEALTHY" : "NOT HEALTHY: ", picture->reason);
    for (enum wire_activity_kind kind = 0; kind < WIRE_ACTIVITY_KINDS; kind++) {
        const struct top top = top_of(picture, kind);
        wire_write_text(out, "\n");
        write_heading(kind, out);
        for (size_t i = 0; i < top.count && i < TEXT_ROWS; i++) {
            wire_write_text(out, "\n");
            write_line(&top.rows[i], out);
        }
        wire_write_text(out, top.count == 0 ? "\n(none)\n" : "\n");
        free(top.rows);
    }
}

/* --- the screen ------------------------------------------------------------------------------- */

/* Draws the line unless it lacks the wanted text, and frees it. The grid takes only ASCII. */
static bool draw_line(const struct view *view, int row, enum grid_mood mood,
                      struct wire_writer *line, const char *wanted)
{
    struct wire_writer ascii = {0};
    for (size_t i = 0; i < line->size; i++)
        wire_write_format(&ascii, line->data[i] <= '~' ? "%c" : "\\x%02x", line->data[i]);
    wire_write_raw(&ascii, span_of("", 1));
    const bool is_wanted = table_holds((const char *)ascii.data, wanted);
    if (is_wanted)
        grid_put(view->grid, row, 0, mood, (const char *)ascii.data);
    wire_writer_free(&ascii);
    wire_writer_free(line);
    return is_wanted;
}

/* The tables share the height, and scroll together. */
void view_top(const struct view *view)
{
    struct table_wish *wish = &view->screen->wishes[SCREEN_TOP];
    int row = view->top, scrolled = 0;
    for (enum wire_activity_kind kind = 0; kind < WIRE_ACTIVITY_KINDS; kind++) {
        const struct top top = top_of(watch_picture(view->watch), kind);
        const int end = row + (view->bottom - row) / (int)(WIRE_ACTIVITY_KINDS - kind);
        struct wire_writer line = {0};
        write_heading(kind, &line);
        draw_line(view, row++, GRID_FAINT, &line, "");
        const int hidden = (int)top.count - (end - row);
        const int first = hidden <= 0 || wish->filter[0] != '\0' ? 0
                          : hidden < wish->selected              ? hidden
                                                                 : wish->selected;
        for (size_t i = (size_t)first; i < top.count && row < end; i++) {
            write_line(&top.rows[i], &line);
            row += draw_line(view, row, GRID_PLAIN, &line, wish->filter);
        }
        scrolled = first > scrolled ? first : scrolled;
        free(top.rows);
    }
    wish->selected = scrolled;
}

/* --- JSON ------------------------------------------------------------------------------------- */

static void write_key(struct json *json, const struct wire_activity_key *key)
{
    struct wire_writer text = {0};
    wire_text_escape(span_of(key->bytes, key->size), &text);
    json_name(json, span_text("key"));
    json_utf8(json, wire_writer_span(&text));
    json_bool_member(json, "is_cut", key->is_cut);
    wire_writer_free(&text);
}

static void write_object(struct json *json, const struct top_row *row)
{
    const struct wire_activity *record = &row->record;
    const struct column *columns = tables[record->kind].columns;
    char node[WIRE_NODE_TEXT_MAX];
    json_open(json, '{');
    if (node_of(row, node) != NULL)
        json_text_member(json, "node", node);
    if (record->kind != WIRE_ACTIVITY_KEY) {
        json_text_member(json, "name", record->name[0] == '\0' ? NULL : record->name);
        json_text_member(json, "address", record->address[0] == '\0' ? NULL : record->address);
    }
    if (record->kind == WIRE_ACTIVITY_SLOW_CALL)
        json_text_member(json, "operation", record->operation);
    if (record->kind == WIRE_ACTIVITY_KEY || record->kind == WIRE_ACTIVITY_SLOW_CALL)
        write_key(json, &record->key);
    for (size_t i = 0; columns[i].title != NULL; i++) {
        const uint64_t unit = columns[i].unit == RATE ? WIRE_ACTIVITY_PER_S : 1;
        json_number_member(json, columns[i].member, record->numbers[i] / unit);
        if (columns[i].unit == RATE)
            wire_write_format(json->out, ".%" PRIu64, record->numbers[i] % unit * 10 / unit);
    }
    json_close(json, '}');
}

void render_top_json(const struct picture *picture, struct json *json)
{
    json_open_member(json, "top", '{');
    for (enum wire_activity_kind kind = 0; kind < WIRE_ACTIVITY_KINDS; kind++) {
        const struct top top = top_of(picture, kind);
        json_open_member(json, tables[kind].member, '[');
        for (size_t i = 0; i < top.count && i < JSON_ROWS; i++)
            write_object(json, &top.rows[i]);
        json_close(json, ']');
        free(top.rows);
    }
    json_close(json, '}');
}
