/* Reads at one moment: all partitions are read, and read again. If nothing has changed, all was so
 * when the first reading had ended and the second had not begun. Versions tell that of pairs, as
 * each write raises them; a key that is absent both times may have come and gone between. See
 * conductor_inside.h. */
#include "server/conductor_inside.h"

bool look_begin(struct conductor *self, struct errand *errand)
{
    struct deal *look = deal_new(self, &(struct wire_deal){0}, DEAL_LOOKS, &errand->parts.all);
    if (look == NULL)
        return false;
    errand->looked = true;
    errand->deal = look;
    look->errand = errand;
    look_pump(self, look);
    return true;
}

/* Answers are still on their way: then it is freed with the last of them. */
static void end(struct conductor *self, struct deal *look)
{
    bool waits = false;
    if (look->errand != NULL)
        look->errand->deal = NULL;
    look->errand = NULL;
    for (size_t i = 0; i < look->part_count; i++)
        waits |= look->parts[i].talk.open;
    if (!waits)
        deal_free(self, look);
}

/* It is to be a deal, at once. */
static void keep(struct conductor *self, struct deal *look)
{
    look->errand->due = self->now;
    end(self, look);
}

/* 1: it was asked; 0: there is no place for it now; -1: a LOOK cannot ask for it. */
static int ask_part(struct conductor *self, struct deal *look, struct part *part)
{
    wire_writer_clear(&self->inner);
    if (!parts_write_look(&look->errand->parts, part->talk.partition, &self->inner))
        return -1;
    if (!conductor_ask(self, &part->talk, WIRE_CALL_READ, WIRE_KV_LOOK,
                       wire_writer_span(&self->inner)))
        return 0;
    part->state = PART_ASKED;
    return 1;
}

static void answer(struct conductor *self, struct deal *look)
{
    struct parts_answer answers[2 * WIRE_CHECK_KEYS_MAX];
    for (size_t i = 0; i < look->part_count; i++) {
        answers[i].partition = look->parts[i].talk.partition;
        answers[i].items = wire_checked_open(buf_span(look->parts[i].answer), &answers[i].outcome,
                                             &answers[i].which);
    }
    wire_writer_clear(&self->inner);
    parts_answer_looks(&look->errand->parts, answers, look->part_count, &self->inner);
    self->looked++;
    conductor_answer(self, look->errand, WIRE_STATUS_OK, wire_writer_span(&self->inner));
    end(self, look);
}

/* All parts were read once more. True: they are to be read again. */
static bool conclude(struct conductor *self, struct deal *look)
{
    look->looks++;
    if (look->looks > 1 && !look->changed) {
        answer(self, look);
        return false;
    }
    if (look->failed || look->looks > LOOKS_MAX) {
        keep(self, look);
        return false;
    }
    look->changed = false;
    for (size_t i = 0; i < look->part_count; i++)
        look->parts[i].state = PART_IDLE;
    return true;
}

/* Asks for the parts that are to be read. True: all have been. */
static bool ask_parts(struct conductor *self, struct deal *look)
{
    size_t said = 0;
    for (size_t i = 0; i < look->part_count; i++) {
        struct part *part = &look->parts[i];
        int asked = part->state == PART_IDLE ? ask_part(self, look, part) : 1;
        if (asked < 0)
            keep(self, look);
        if (asked <= 0)
            return false;
        said += part->state == PART_SAID;
    }
    return said == look->part_count;
}

void look_pump(struct conductor *self, struct deal *look)
{
    if (look->errand != NULL && ask_parts(self, look) && conclude(self, look))
        ask_parts(self, look);
}

/* Whether nothing has changed from one answer to the next. *absent: a key was not there. */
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

void look_hear(struct conductor *self, struct part *part, const struct client_done *done)
{
    struct deal *look = part->deal;
    if (look->errand == NULL) {
        end(self, look);
    } else if (conductor_has_moved(done)) {
        look->errand->looked = false;
        look->errand->tries++;
        conductor_try_again(self, look->errand);
        end(self, look);
    } else if (!is_whole(done)) {
        /* Silent, or of a version that knows no LOOK; or more than one answer may have. */
        bool is_old = done->reason == CLIENT_REASON_REFUSED || done->reason == CLIENT_REASON_OLDER;
        if (done->outcome == CLIENT_OK) {
            keep(self, look);
            return;
        }
        conductor_doubt_table(self);
        conductor_answer(self, look->errand, is_old ? WIRE_STATUS_WRONG_GROUP : WIRE_STATUS_BUSY,
                         span_of(NULL, 0));
        end(self, look);
    } else {
        look->changed |=
            !is_still_so(buf_span(part->answer), buf_span(done->result), &look->failed);
        buf_unref(&part->answer);
        part->answer = buf_ref(done->result);
        part->state = PART_SAID;
        look_pump(self, look);
    }
}
