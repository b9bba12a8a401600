#include "actors/storage/sorted/scan.h"

enum {
    ASK_EVERY = 16, /* tombstones */
    TIME_BYTES = 8, /* big-endian, before the pair's key */
    /* A merge of a few keys takes as long as to pass so many dead records, ... */
    MERGE_DEAD = 16 * 1024,
    BYTES_A_DEAD = 64, /* ... and one more for so many live bytes between them */
    MANY_DEAD = 64,    /* so many are worth the slices that their merge splits */
};

/* The dead records of one scan. */
struct dead {
    uint64_t count;
    struct span first;    /* the keys of the first one ... */
    struct span last;     /* ... and of the last one, in the scan's order */
    uint64_t live_bytes;  /* of the pairs behind the first one, ... */
    uint64_t inner_bytes; /* ... and of those before the last one */
};

static void add_dead(struct dead *dead, const struct sorted_record *record, uint64_t count)
{
    if (count > 0) {
        dead->first = dead->count == 0 ? record->key : dead->first;
        dead->last = record->key;
        dead->count += count;
        dead->inner_bytes = dead->live_bytes;
    }
    dead->live_bytes += dead->count > 0 ? record->value.size : 0;
}

/* The scan that reaches the price of a merge chooses the keys. So keys are chosen about as often as
 * they waste time, as the head of a queue does. */
static void add_waste(struct sorted_waste *waste, const struct dead *dead, bool reverse)
{
    waste->dead += dead->count;
    if (dead->count == 0 || waste->dead < MERGE_DEAD + dead->inner_bytes / BYTES_A_DEAD)
        return;
    sorted_key_set(&waste->from, reverse ? dead->last : dead->first);
    sorted_key_set(&waste->to, reverse ? dead->first : dead->last);
    waste->is_mostly_live = dead->count < MANY_DEAD + dead->inner_bytes / BYTES_A_DEAD;
    waste->dead = 0;
}

/* The cursor has just been opened. At the edge of a slice it has found its record without a search. */
static void add_seeks(struct sorted_seeks *seeks, const struct sorted_cursor *cursor)
{
    const struct sorted_source *oldest = NULL;
    uint64_t count = 0;
    for (size_t i = 0; i < cursor->count; i++) {
        const struct sorted_source *source = cursor->heap[i];
        const struct sorted_slice *slice = source->slice;
        if (source->record.offset == (cursor->walk.reverse ? slice->last : slice->begin))
            continue;
        count++;
        oldest = oldest == NULL || source->run < oldest->run ? source : oldest;
    }
    if (count < 2)
        return;
    const struct sorted_slice *slice = oldest->slice;
    const uint32_t at = oldest->record.offset;
    if (seeks->count == 0)
        *seeks = (struct sorted_seeks){0, slice->file->id, slice->end - slice->begin, 0, at, at};
    seeks->count += count - 1;
    if (slice->file->id == seeks->file && slice->begin <= seeks->low &&
        seeks->high <= slice->last) {
        seeks->scans++;
        seeks->low = at < seeks->low ? at : seeks->low;
        seeks->high = at > seeks->high ? at : seeks->high;
    }
}

/* Asks the caller about a removed key: many of them may lie behind its range. */
static bool is_past(const struct sorted_visitor *visitor, struct span key)
{
    return visitor->skip != NULL && !visitor->skip(visitor->context, key) &&
           !visitor->visit(visitor->context, key, span_of(NULL, 0));
}

bool sorted_scan(const struct sorted_list *list, const struct sorted_walk *walk,
                 const struct sorted_visitor *visitor)
{
    const struct sorted_table *table = &list->tables[SORTED_PAIRS];
    struct sorted_cursor cursor;
    struct dead dead = {0};
    unsigned tombstones = 0;
    sorted_cursor_open(&cursor, table->runs, table->count, walk);
    if (visitor->waste != NULL && cursor.count > 1)
        add_seeks(&visitor->waste->seeks, &cursor);
    while (sorted_cursor_record(&cursor) != NULL) {
        const struct sorted_record record = *sorted_cursor_record(&cursor);
        const uint64_t replaced = cursor.replaced;
        const bool is_wanted =
            record.value.size > 0 &&
            (visitor->skip == NULL || !visitor->skip(visitor->context, record.key));
        if (is_wanted && (!sorted_cursor_check_value(&cursor) ||
                          !visitor->visit(visitor->context, record.key, record.value)))
            break;
        if (record.value.size == 0 && ++tombstones % ASK_EVERY == 0 && is_past(visitor, record.key))
            break;
        sorted_cursor_next(&cursor);
        add_dead(&dead, &record, cursor.replaced - replaced + (record.value.size == 0));
    }
    if (visitor->waste != NULL)
        add_waste(visitor->waste, &dead, walk->reverse);
    return !cursor.is_damaged;
}

/* --- the expiry index ------------------------------------------------------------------------- */

struct span sorted_expiry_key(struct smr_expiry entry, struct sorted_key *room)
{
    for (int i = 0; i < TIME_BYTES; i++)
        room->bytes[i] = (uint8_t)(entry.time_ms >> 8 * (TIME_BYTES - 1 - i));
    if (entry.key.size > 0)
        memcpy(room->bytes + TIME_BYTES, entry.key.data, entry.key.size);
    room->size = TIME_BYTES + entry.key.size;
    return sorted_key_span(room);
}

static struct smr_expiry entry_of(struct span key)
{
    struct smr_expiry entry = {.key = span_of(key.data + TIME_BYTES, key.size - TIME_BYTES)};
    for (int i = 0; i < TIME_BYTES; i++)
        entry.time_ms = entry.time_ms << 8 | key.data[i];
    return entry;
}

enum wire_error sorted_scan_expiries(const struct sorted_list *list, struct sorted_walk walk,
                                     struct smr_expiry after, smr_expiry_visit *visit,
                                     void *context)
{
    const struct sorted_table *table = &list->tables[SORTED_EXPIRIES];
    const struct sorted_record *record;
    struct sorted_cursor cursor;
    struct sorted_key from;
    if (!list->facts.is_indexed)
        return WIRE_NOT_FOUND;
    walk.from = sorted_expiry_key(after, &from);
    walk.after = true;
    walk.reverse = false;
    sorted_cursor_open(&cursor, table->runs, table->count, &walk);
    while ((record = sorted_cursor_record(&cursor)) != NULL &&
           visit(context, entry_of(record->key), record->value.size > 0))
        sorted_cursor_next(&cursor);
    return cursor.is_damaged ? WIRE_DAMAGED : WIRE_OK;
}
