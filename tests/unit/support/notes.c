#include "tests/unit/support/notes.h"

#include "tests/unit/support/seeds.h"
#include "wire/cluster/note.h"

static void draw_holder(struct wire_random *random, char holder[WIRE_NOTE_HOLDER_BYTES])
{
    memset(holder, 'h', 1 + wire_random_below(random, WIRE_NOTE_HOLDER_BYTES - 1));
}

void seed_note_call(struct wire_random *random, struct wire_writer *out)
{
    struct wire_note_call call = {.number = wire_random_next(random)};
    call.op = WIRE_NOTE_ASK + wire_random_below(random, WIRE_NOTE_OPS - WIRE_NOTE_ASK);
    if (call.op == WIRE_NOTE_TAKE || call.op == WIRE_NOTE_FREE)
        draw_holder(random, call.holder);
    wire_note_call_encode(&call, out);
}

void seed_notes(struct wire_random *random, struct wire_writer *out)
{
    struct wire_notes notes = {.turn = wire_random_next(random)};
    draw_holder(random, notes.holder);
    notes.backup_time_s = wire_random_next(random);
    wire_notes_encode(&notes, out);
}

/* The tools print a holder as it is. */
static bool is_printable(const char *holder)
{
    return holder[0] == '\0' || wire_note_holder_ok(span_text(holder));
}

enum wire_error run_note_call(struct span input)
{
    struct wire_note_call call;
    enum wire_error error = wire_note_call_decode(input, &call);
    assert(error != WIRE_OK || is_printable(call.holder));
    return error;
}

enum wire_error run_notes(struct span input)
{
    struct wire_notes notes;
    enum wire_error error = wire_notes_decode(input, &notes);
    assert(error != WIRE_OK || is_printable(notes.holder));
    return error;
}
