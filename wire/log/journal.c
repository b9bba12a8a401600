#include "wire/log/journal.h"

#include "wire/log/batch.h"
#include "wire/base/hash.h"

enum {
    CHECKSUM = 8,
    SIZE = 16,
    STATE_SIZE = 20,
    CUT = 24,
    LAPS_MAX = 1024, /* a mark that is further ahead is none */
};

size_t wire_journal_begin(struct wire_writer *out)
{
    static const uint8_t room[WIRE_JOURNAL_HEAD];
    size_t begin = out->size;
    wire_write_raw(out, span_of(room, sizeof room));
    return begin;
}

void wire_journal_end(struct wire_writer *out, size_t begin, uint64_t mark, wire_slot cut, size_t state_size)
{
    uint8_t *head = out->data + begin;
    size_t size = out->size - begin;
    wire_put_u64(head, mark);
    wire_put_u32(head + SIZE, (uint32_t)size);
    wire_put_u32(head + STATE_SIZE, (uint32_t)state_size);
    wire_put_u64(head + CUT, cut);
    wire_put_u64(head + CHECKSUM, wire_hash_seeded(span_of(head + SIZE, size - SIZE), mark));
}

bool wire_journal_next_slot(struct span *slots, struct wire_slot_record *record)
{
    size_t size;
    if (wire_slot_record_skim(*slots, record, &size) != WIRE_OK)
        return false;
    *slots = span_of(slots->data + size, slots->size - size);
    return true;
}

/* damaged: whatever their batches are. */
static bool are_slots(struct span slots, bool damaged)
{
    struct wire_slot_record record;
    while (wire_journal_next_slot(&slots, &record))
        if (!damaged && wire_batch_check(record.batch) != WIRE_OK)
            return false;
    return slots.size == 0;
}

static bool is_sound(struct span commit, uint64_t mark)
{
    const uint8_t *head = commit.data;
    return wire_get_u64(head) == mark && wire_get_u32(head + SIZE) == commit.size &&
           wire_hash_seeded(span_of(head + SIZE, commit.size - SIZE), mark) == wire_get_u64(head + CHECKSUM);
}

static bool read_commit(struct span bytes, uint64_t mark, struct wire_journal_commit *commit)
{
    if (bytes.size < WIRE_JOURNAL_HEAD)
        return false;
    *commit = (struct wire_journal_commit){.damaged = !is_sound(bytes, mark)};
    size_t state_size = wire_get_u32(bytes.data + STATE_SIZE);
    if (state_size > bytes.size - WIRE_JOURNAL_HEAD)
        return false;
    const uint8_t *records = bytes.data + WIRE_JOURNAL_HEAD;
    commit->cut = commit->damaged ? 0 : wire_get_u64(bytes.data + CUT);
    commit->has_state = state_size > 0 &&
                        wire_hard_state_decode(span_of(records, state_size), &commit->state) == WIRE_OK;
    commit->state_lost = state_size > 0 && !commit->has_state;
    commit->slots = span_of(records + state_size, bytes.size - WIRE_JOURNAL_HEAD - state_size);
    return (commit->damaged || !commit->state_lost) && are_slots(commit->slots, commit->damaged);
}

/* Where the commit after the first one begins; 0: there is none. *later: it is of a later lap.
 * Every start searches megabytes, so each step reads one byte of memory and no more. */
static size_t find_next(struct wire_journal journal, bool *later)
{
    uint64_t ahead_max = journal.lap_bytes * LAPS_MAX;
    uint64_t mark = journal.bytes.size < WIRE_JOURNAL_HEAD ? 0 : wire_get_u64(journal.bytes.data);
    for (size_t at = 1; at + WIRE_JOURNAL_HEAD <= journal.bytes.size; at++) {
        mark = mark >> 8 | (uint64_t)journal.bytes.data[at + 7] << 56; /* wire_get_u64 at `at` */
        uint64_t ahead = mark - journal.mark - (journal.lap_bytes == 0 ? 0 : at);
        if (ahead == 0 || (ahead < ahead_max && ahead % journal.lap_bytes == 0)) {
            *later = ahead > 0;
            return at;
        }
    }
    return 0;
}

enum wire_error wire_journal_next(struct wire_journal *journal, struct wire_journal_commit *commit)
{
    const struct span *bytes = &journal->bytes;
    size_t size = bytes->size < WIRE_JOURNAL_HEAD ? 0 : wire_get_u32(bytes->data + SIZE);
    bool good = size > 0 && size <= bytes->size && read_commit(span_of(bytes->data, size), journal->mark, commit) &&
                !commit->damaged;
    if (!good) {
        bool later = false;
        size = find_next(*journal, &later);
        if (size == 0)
            return WIRE_NOT_FOUND;
        if (later || !read_commit(span_of(bytes->data, size), journal->mark, commit))
            return WIRE_DAMAGED;
    }
    journal->bytes = span_of(bytes->data + size, bytes->size - size);
    journal->mark += journal->lap_bytes == 0 ? 0 : size;
    return WIRE_OK;
}

void wire_journal_take_state(const struct wire_journal_commit *commit, struct wire_hard_state *state)
{
    wire_slot chosen = state->chosen, cut = state->cut;
    *state = commit->state;
    if (state->chosen < chosen)
        state->chosen = chosen;
    if (state->cut < cut)
        state->cut = cut;
}
