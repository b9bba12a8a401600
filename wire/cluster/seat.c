#include "wire/cluster/seat.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "wire/base/address.h"
#include "wire/base/codec.h"

enum {
    MOVE_VALUES = 5,   /* op, group, replica, api, p2p */
    LIST_VALUES = 1,   /* op */
    ANSWER_VALUES = 3, /* SEATS, verdict, count; then the seats */
    SEAT_VALUES = 6,   /* group, replica, number, api, p2p, founded */
};

void wire_seats_free(struct wire_seats *self)
{
    free(self->seats);
    *self = (struct wire_seats){0};
}

static bool is_before(const struct wire_seat *seat, uint32_t group, wire_replica replica)
{
    return seat->group != group ? seat->group < group : seat->replica < replica;
}

static bool is_of(const struct wire_seat *seat, uint32_t group, wire_replica replica)
{
    return seat->group == group && seat->replica == replica;
}

/* Returns the index at which the seat is, or would be inserted. */
static uint32_t place_of(const struct wire_seats *self, uint32_t group, wire_replica replica)
{
    uint32_t place = 0;
    while (place < self->count && is_before(&self->seats[place], group, replica))
        place++;
    return place;
}

struct wire_seat *wire_seats_find(const struct wire_seats *self, uint32_t group,
                                  wire_replica replica)
{
    uint32_t place = place_of(self, group, replica);
    bool is_there = place < self->count && is_of(&self->seats[place], group, replica);
    return is_there ? &self->seats[place] : NULL;
}

void wire_seats_put(struct wire_seats *self, const struct wire_seat *seat)
{
    uint32_t place = place_of(self, seat->group, seat->replica);
    if (place == self->count || !is_of(&self->seats[place], seat->group, seat->replica)) {
        self->seats = wire_realloc(self->seats, (self->count + 1) * sizeof *self->seats);
        memmove(&self->seats[place + 1], &self->seats[place],
                (self->count - place) * sizeof *self->seats);
        self->count++;
    }
    self->seats[place] = *seat;
}

/* --- the list --------------------------------------------------------------------------------- */

static void code_seat(struct wire_codec codec, struct wire_seat *seat)
{
    wire_code_u32(codec, &seat->group);
    WIRE_CODE_UINT(codec, seat->replica, WIRE_REPLICA_COUNT_MAX - 1);
    wire_code_u32(codec, &seat->number);
    wire_code_address(codec, seat->api);
    wire_code_address(codec, seat->p2p);
    wire_code_address(codec, seat->founded);
}

static void write_seats(const struct wire_seats *self, struct wire_writer *out)
{
    for (uint32_t i = 0; i < self->count; i++)
        code_seat(wire_writing(out), &self->seats[i]);
}

/* Seats have to come in order, each once. */
static bool read_seats(struct wire_reader *in, uint32_t count, struct wire_seats *self)
{
    *self = (struct wire_seats){0};
    for (uint32_t i = 0; i < count && !in->bad; i++) {
        struct wire_seat seat = {0};
        code_seat(wire_reading(in), &seat);
        if (i > 0 && !is_before(&self->seats[i - 1], seat.group, seat.replica))
            in->bad = true;
        else if (!in->bad)
            wire_seats_put(self, &seat);
    }
    if (in->bad)
        wire_seats_free(self);
    return !in->bad;
}

void wire_seats_encode(const struct wire_seats *self, struct wire_writer *out)
{
    wire_write_array(out, SEAT_VALUES * self->count);
    write_seats(self, out);
}

bool wire_seats_read(struct wire_reader *in, struct wire_seats *self)
{
    uint32_t values = wire_read_array(in);
    if (values % SEAT_VALUES != 0 || values / SEAT_VALUES > WIRE_SEATS_MAX)
        in->bad = true;
    return read_seats(in, values / SEAT_VALUES, self);
}

/* --- the calls -------------------------------------------------------------------------------- */

static void code_call(struct wire_codec codec, struct wire_seat_call *call)
{
    uint32_t values =
        wire_code_any_array(codec, call->op == WIRE_SEAT_MOVE ? MOVE_VALUES : LIST_VALUES);
    WIRE_CODE_UINT(codec, call->op, WIRE_SEAT_OPS - 1);
    if (call->op != WIRE_SEAT_MOVE) {
        WIRE_EXPECT(codec, call->op == WIRE_SEAT_LIST && values == LIST_VALUES);
        return;
    }
    wire_code_u32(codec, &call->seat.group);
    WIRE_CODE_UINT(codec, call->seat.replica, UINT8_MAX);
    wire_code_address(codec, call->seat.api);
    wire_code_address(codec, call->seat.p2p);
    WIRE_EXPECT(codec, values == MOVE_VALUES && call->seat.api[0] != '\0');
}

WIRE_ENCODER(wire_seat_call_encode, wire_seat_call, code_call)
WIRE_DECODER(wire_seat_call_decode, wire_seat_call, code_call)

void wire_seat_answer_encode(enum wire_seat_verdict verdict, const struct wire_seats *seats,
                             struct wire_writer *out)
{
    wire_write_array(out, ANSWER_VALUES + SEAT_VALUES * seats->count);
    wire_write_uint(out, WIRE_SEAT_ANSWER);
    wire_write_uint(out, verdict);
    wire_write_uint(out, seats->count);
    write_seats(seats, out);
}

enum wire_error wire_seat_answer_decode(struct span bytes, enum wire_seat_verdict *verdict,
                                        struct wire_seats *seats)
{
    struct wire_reader in = wire_reader_of(bytes);
    struct wire_seats read;
    uint32_t values = wire_read_array(&in);
    uint64_t answer = wire_read_uint(&in, WIRE_SEAT_ANSWER);
    uint64_t said = wire_read_uint(&in, WIRE_SEAT_VERDICTS - 1);
    uint32_t count = (uint32_t)wire_read_uint(&in, WIRE_SEATS_MAX);
    if (answer != WIRE_SEAT_ANSWER || values != ANSWER_VALUES + SEAT_VALUES * count)
        in.bad = true;
    if (!read_seats(&in, count, &read))
        return WIRE_MALFORMED;
    if (wire_read_end(&in) != WIRE_OK) {
        wire_seats_free(&read);
        return WIRE_MALFORMED;
    }
    *verdict = (enum wire_seat_verdict)said;
    *seats = read;
    return WIRE_OK;
}

/* --- the figure ------------------------------------------------------------------------------- */

enum { FIGURE_BYTES = 2 * WIRE_ADDRESS_TEXT_MAX + 16 };
static_assert(FIGURE_BYTES <= WIRE_FIGURE_TEXT_MAX, "a seat fits one figure");

static const char *or_dash(const char *address)
{
    return address[0] == '\0' ? "-" : address;
}

void wire_seat_figure(const struct wire_seat *seat, struct wire_writer *out)
{
    char node[WIRE_NODE_TEXT_MAX], name[WIRE_FIGURE_NAME_MAX], text[FIGURE_BYTES];
    snprintf(name, sizeof name, "seat.%s", wire_node_text(seat->group, seat->replica, node));
    snprintf(text, sizeof text, "%" PRIu32 " %s %s", seat->number, or_dash(seat->api),
             or_dash(seat->p2p));
    wire_figure_text(out, name, text);
}

/* The node that `seat.<node>` names. */
static bool read_node(struct span name, struct wire_seat *seat)
{
    char text[WIRE_FIGURE_NAME_MAX + 1], again[WIRE_NODE_TEXT_MAX];
    unsigned replica = 0;
    snprintf(text, sizeof text, "%.*s", (int)name.size, (const char *)name.data);
    seat->group = WIRE_GROUP_MANAGERS;
    if (sscanf(text, "seat.m.%1u", &replica) != 1 &&
        sscanf(text, "seat.s%6" SCNu32 ".%1u", &seat->group, &replica) != 2)
        return false;
    seat->replica = (wire_replica)replica;
    return replica < WIRE_REPLICA_COUNT_MAX &&
           strcmp(text + strlen("seat."), wire_node_text(seat->group, seat->replica, again)) == 0;
}

static bool take_address(const char *text, char address[WIRE_ADDRESS_TEXT_MAX])
{
    struct wire_address parsed;
    const char *problem;
    if (strcmp(text, "-") == 0)
        return true;
    if (wire_address_parse(text, &parsed, &problem) != WIRE_OK)
        return false;
    memcpy(address, parsed.text, WIRE_ADDRESS_TEXT_MAX);
    return true;
}

bool wire_seat_of_figure(const struct wire_figure *figure, struct wire_seat *seat)
{
    char text[FIGURE_BYTES], api[WIRE_ADDRESS_TEXT_MAX], p2p[WIRE_ADDRESS_TEXT_MAX];
    struct wire_seat read = {0};
    static_assert(WIRE_ADDRESS_TEXT_MAX == 260, "as the widths below have it");
    if (!figure->is_text || figure->text.size >= sizeof text || !read_node(figure->name, &read))
        return false;
    snprintf(text, sizeof text, "%.*s", (int)figure->text.size, (const char *)figure->text.data);
    if (sscanf(text, "%9" SCNu32 " %259s %259s", &read.number, api, p2p) != 3 ||
        !take_address(api, read.api) || !take_address(p2p, read.p2p))
        return false;
    *seat = read;
    return true;
}
