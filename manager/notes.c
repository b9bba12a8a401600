#include "manager/notes.h"

void notes_run(struct wire_notes *notes, const struct wire_note_call *call, uint64_t time_ms)
{
    bool is_holder = strcmp(notes->holder, call->holder) == 0;
    if (call->op == WIRE_NOTE_BACKUP)
        notes->backup_time_s = call->number;
    if (call->op == WIRE_NOTE_FREE && is_holder)
        notes->until_ms = 0;
    if (call->op != WIRE_NOTE_TAKE || (!is_holder && time_ms < notes->until_ms))
        return;
    notes->turn += !is_holder;
    memcpy(notes->holder, call->holder, sizeof notes->holder);
    notes->file = call->number;
    notes->until_ms = time_ms + WIRE_NOTE_LEASE_MS;
}

void notes_encode(const struct wire_notes *notes, struct wire_writer *out)
{
    if (notes->turn != 0 || notes->backup_time_s != 0)
        wire_notes_encode(notes, out);
}
