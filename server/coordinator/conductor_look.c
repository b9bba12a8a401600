/* Atomic reads without locks, by double collect: the conductor reads all partitions twice. If no
 * version has changed, all values held at one moment between the two readings. A key that is absent
 * has no version and may have come and gone, so such a read takes a snapshot. Any replica
 * that answers reads can serve this way, and so can older programs. See conductor_inside.h. */
#include "server/coordinator/conductor_inside.h"

bool look_begin(struct conductor *self, struct txn_request *request)
{
    struct deal *look = deal_new(self, &(struct wire_deal){0}, DEAL_LOOKS, &request->parts.all);
    if (look == NULL)
        return false;
    request->deal = look;
    look->request = request;
    look_pump(self, look);
    return true;
}

void look_end(struct conductor *self, struct deal *look)
{
    bool waits = false;
    if (look->request != NULL)
        look->request->deal = NULL;
    look->request = NULL;
    for (size_t i = 0; i < look->part_count; i++)
        waits |= look->parts[i].rpc.open;
    if (!waits)
        deal_free(self, look);
}

void look_give_up(struct conductor *self, struct deal *look)
{
    look->request->way++;
    look->request->due = self->now;
    look_end(self, look);
}

/* Returns 1 if the LOOK was sent, 0 if it cannot be sent now, -1 if the part has too many keys. */
static int ask_part(struct conductor *self, struct deal *look, struct part *part)
{
    wire_writer_clear(&self->inner);
    if (!parts_write_look(&look->request->parts, part->rpc.partition, &self->inner))
        return -1;
    if (!conductor_ask(self, &part->rpc, WIRE_CALL_READ, WIRE_KV_LOOK,
                       wire_writer_span(&self->inner)))
        return 0;
    part->state = PART_ASKED;
    return 1;
}

static void answer(struct conductor *self, struct deal *look)
{
    struct parts_answer answers[PARTS_ANSWERS_MAX];
    for (size_t i = 0; i < look->part_count; i++) {
        answers[i].partition = look->parts[i].rpc.partition;
        answers[i].items = wire_checked_open(buf_span(look->parts[i].answer), &answers[i].outcome,
                                             &answers[i].which);
    }
    wire_writer_clear(&self->inner);
    parts_answer_looks(&look->request->parts, answers, look->part_count, &self->inner);
    self->looked++;
    conductor_answer(self, look->request, WIRE_STATUS_OK, wire_writer_span(&self->inner));
    look_end(self, look);
}

/* After each reading of all parts. Returns true if another reading is needed. */
static bool conclude(struct conductor *self, struct deal *look)
{
    look->looks++;
    if (look->looks > 1 && !look->changed) {
        answer(self, look);
        return false;
    }
    if (look->failed || look->looks > LOOKS_MAX) {
        look_give_up(self, look);
        return false;
    }
    look->changed = false;
    for (size_t i = 0; i < look->part_count; i++)
        look->parts[i].state = PART_IDLE;
    return true;
}

/* Sends the LOOKs that are due. Returns true if all parts have answered. */
static bool ask_parts(struct conductor *self, struct deal *look)
{
    size_t said = 0;
    for (size_t i = 0; i < look->part_count; i++) {
        struct part *part = &look->parts[i];
        int asked = part->state == PART_IDLE ? ask_part(self, look, part) : 1;
        if (asked < 0)
            look_give_up(self, look);
        if (asked <= 0)
            return false;
        said += part->state == PART_SAID;
    }
    return said == look->part_count;
}

void look_pump(struct conductor *self, struct deal *look)
{
    if (look->request == NULL)
        look_end(self, look); /* it may have no RPC under way whose reply would free it */
    else if (ask_parts(self, look) && conclude(self, look))
        ask_parts(self, look);
}

/* Returns true if both answers show the same versions. Sets *absent if a key was absent. */
static bool is_still_so(struct span before, struct span now, bool *absent)
{
    enum wire_check_outcome outcome;
    size_t which;
    struct wire_item was, is;
    struct wire_reader old = wire_checked_open(before, &outcome, &which);
    struct wire_reader new = wire_checked_open(now, &outcome, &which);
    bool same = !old.bad;
    while (wire_checked_next(&new, &is)) {
        same = same && wire_checked_next(&old, &was) && was.found == is.found &&
               was.version == is.version;
        *absent |= !is.found;
    }
    return same;
}

static bool is_whole(const struct client_done *done)
{
    enum wire_check_outcome outcome;
    size_t which;
    return done->outcome == CLIENT_OK &&
           !wire_checked_open(buf_span(done->result), &outcome, &which).bad &&
           outcome == WIRE_CHECK_HELD;
}

static size_t held_bytes(const struct deal *deal)
{
    size_t bytes = 0;
    for (size_t i = 0; deal != NULL && i < deal->part_count; i++)
        bytes += buf_span(deal->parts[i].answer).size;
    return bytes;
}

/* Calls were taken before their answers showed their size. A look that holds a large answer goes
 * on, so that some always end. */
static bool has_room(const struct conductor *self, const struct deal *look, size_t size)
{
    enum { SMALL_BYTES = 4096 };
    const struct txn_request *request;
    size_t bytes = 0;
    if (size <= SMALL_BYTES || held_bytes(look) > SMALL_BYTES)
        return true;
    TAILQ_FOREACH(request, &self->requests, link)
    {
        bytes += held_bytes(request->deal);
    }
    return bytes <= (size_t)WIRE_UNTAKEN_BYTES;
}

bool look_goes_on(struct conductor *self, struct deal *look, const struct client_done *done,
                  bool is_usable)
{
    struct txn_request *request = look->request;
    const bool is_old =
        done->reason == CLIENT_REASON_REFUSED || done->reason == CLIENT_REASON_OLDER;
    if (is_usable && has_room(self, look, done->result->size))
        return true;
    /* The values do not fit one answer, or the partition knows only locks. */
    if (!is_usable && !request->parts.is_read_call &&
        (done->outcome == CLIENT_OK || (is_old && look->phase == DEAL_MARKS))) {
        look_give_up(self, look);
        return false;
    }
    if (conductor_has_moved(done)) {
        request->tries++;
        conductor_try_again(self, request);
    } else if (is_old) {
        conductor_refuse(self, request);
    } else {
        if (!is_usable)
            conductor_doubt_table(self);
        conductor_answer(self, request, WIRE_STATUS_BUSY, span_of(NULL, 0));
    }
    look_end(self, look);
    return false;
}

void look_hear(struct conductor *self, struct part *part, const struct client_done *done)
{
    struct deal *look = part->deal;
    if (look->request == NULL) {
        look_end(self, look);
    } else if (look_goes_on(self, look, done, is_whole(done))) {
        look->changed |=
            !is_still_so(buf_span(part->answer), buf_span(done->result), &look->failed);
        buf_unref(&part->answer);
        part->answer = buf_ref(done->result);
        part->state = PART_SAID;
        look_pump(self, look);
    }
}
