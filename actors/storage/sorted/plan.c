#include "actors/storage/sorted/plan.h"

enum {
    FILES_A_TABLE = 16,
    DISK_SHARE = 4,      /* dead bytes may take one such part of the free disk space */
    BYTES_A_SEEK = 1024, /* a merge writes so many bytes in the time of one seek */
    FAN_IN = 5,          /* so many runs of one size are merged */
    RUNS_MANY = 14,      /* from so many runs on, two of one size are */
    GOOD_SHARE = 4,      /* a slice of such a part of a file's size is large enough */
    FRAGMENTS_MIN = 16,  /* fewer small slices are not worth a merge */
    NARROW_SHARE =
        16,        /* scans that begin within such a part of a slice are polling one range, ... */
    POLLS_MIN = 4, /* ... if they are so many */
};

static uint64_t smaller(uint64_t one, uint64_t other)
{
    return one < other ? one : other;
}

static uint64_t larger(uint64_t one, uint64_t other)
{
    return one > other ? one : other;
}

uint64_t sorted_plan_dead_bytes_max(uint64_t live_bytes, uint64_t room,
                                    const struct sorted_sizes *sizes)
{
    return larger(smaller(live_bytes, room / DISK_SHARE), sizes->small_bytes);
}

uint64_t sorted_plan_file_bytes(uint64_t live_bytes, const struct sorted_sizes *sizes)
{
    return smaller(larger(live_bytes / FILES_A_TABLE, sizes->file_bytes_min),
                   sizes->file_bytes_max);
}

/* A merge writes its file before it frees the records that it has read. In each run it is passing one
 * file, whose indexes go last. */
uint64_t sorted_plan_merge_room(const struct sorted_table *table, uint64_t live_bytes,
                                const struct sorted_sizes *sizes)
{
    uint64_t room = sorted_plan_file_bytes(live_bytes, sizes) + sizes->step_bytes / 2;
    for (const struct sorted_run *run = table->runs; run < table->runs + table->count; run++) {
        uint64_t index_bytes = 0;
        for (size_t i = 0; i < run->count; i++) {
            const struct sorted_file *file = run->slices[i].file;
            index_bytes = larger(index_bytes, file->bytes.size - file->footer.record_bytes);
        }
        room += index_bytes;
    }
    return room;
}

bool sorted_plan_is_good(const struct sorted_slice *slice, uint64_t file_bytes)
{
    const struct sorted_footer *footer = &slice->file->footer;
    return slice->end - slice->begin == footer->record_bytes &&
           (footer->record_bytes >= file_bytes / GOOD_SHARE ||
            footer->records >= SORTED_RECORDS_MAX / GOOD_SHARE);
}

uint64_t sorted_plan_live_bytes(const struct sorted_table *table)
{
    uint64_t dead_bytes = 0;
    for (const struct sorted_run *run = table->runs; run < table->runs + table->count; run++) {
        for (const struct sorted_slice *slice = run->slices; slice < run->slices + run->count;
             slice++) {
            const struct sorted_footer *footer = &slice->file->footer;
            dead_bytes +=
                2 * (uint64_t)(slice->end - slice->begin) * footer->tombstones / footer->records;
        }
    }
    return table->bytes - smaller(table->bytes, dead_bytes);
}

/* --- all runs --------------------------------------------------------------------------------- */

/* A merge's result needs room of its own as long as a view keeps the old files. */
static bool must_spare_oldest(const struct sorted_demand *demand)
{
    return demand->is_viewed && demand->room / DISK_SHARE < demand->live_bytes;
}

/* It copies at most the live bytes. So on an ample disk it writes no more than it frees. */
bool sorted_plan_all(const struct sorted_table *table, const struct sorted_demand *demand,
                     const struct sorted_sizes *sizes)
{
    const uint64_t live = demand->live_bytes;
    if (!demand->is_merged &&
        table->bytes >= live + sorted_plan_dead_bytes_max(live, demand->room, sizes))
        return !must_spare_oldest(demand);
    return false;
}

/* --- the newest runs -------------------------------------------------------------------------- */

/* Returns the oldest run from `first` on that is `ratio` times smaller than all newer ones together,
 * or the number of runs. */
static size_t oldest_outgrown(const struct sorted_table *table, size_t first, uint64_t ratio,
                              uint64_t small_bytes)
{
    size_t found = table->count;
    uint64_t newer_bytes = 0;
    for (size_t at = table->count; at-- > first;) {
        const uint64_t bytes = larger(table->runs[at].bytes, small_bytes);
        if (bytes * ratio <= newer_bytes + newer_bytes / 8)
            found = at;
        newer_bytes += bytes;
    }
    return found;
}

bool sorted_plan_newest(const struct sorted_table *table, const struct sorted_demand *demand,
                        const struct sorted_sizes *sizes, struct sorted_choice *choice)
{
    size_t first = table->count > 0 && must_spare_oldest(demand);
    while (first < table->count && table->runs[first].slices->age < demand->first_free)
        first++;
    size_t oldest = oldest_outgrown(table, first, FAN_IN - 1, sizes->small_bytes);
    if (oldest == table->count && table->count >= RUNS_MANY)
        oldest = oldest_outgrown(table, first, 1, sizes->small_bytes);
    if (oldest == table->count && table->count - first >= RUNS_MANY)
        oldest = table->count - 2;
    if (oldest == table->count)
        return false;
    choice->newest = table->runs[table->count - 1].slices->age;
    choice->oldest = oldest == 0 && demand->first_free == 0 ? 0 : table->runs[oldest].slices->age;
    return true;
}

/* --- ranges of keys --------------------------------------------------------------------------- */

/* A merge that is short of room writes small files, and would only make fragments. */
bool sorted_plan_may_tidy(const struct sorted_demand *demand, const struct sorted_sizes *sizes)
{
    return !must_spare_oldest(demand) &&
           demand->room / DISK_SHARE >= sorted_plan_file_bytes(demand->live_bytes, sizes);
}

static uint64_t bytes_of(const struct sorted_slice *slice)
{
    return slice->end - slice->begin;
}

/* Returns how many small slices from that one on fit into one file. */
static size_t count_fragments(const struct sorted_run *run, size_t first, uint64_t file_bytes)
{
    uint64_t bytes = 0;
    uint64_t records = 0;
    size_t end = first;
    for (; end < run->count; end++) {
        const struct sorted_slice *slice = &run->slices[end];
        const struct sorted_footer *footer = &slice->file->footer;
        bytes += bytes_of(slice);
        records += bytes_of(slice) * footer->records / footer->record_bytes;
        if (bytes_of(slice) >= file_bytes / GOOD_SHARE || bytes > file_bytes ||
            records > SORTED_RECORDS_MAX)
            break;
    }
    return end - first;
}

/* It takes the file's worth with the most slices, which shortens the list most. */
bool sorted_plan_fragments(const struct sorted_table *table, const struct sorted_demand *demand,
                           const struct sorted_sizes *sizes, struct sorted_range *range)
{
    const uint64_t file_bytes = sorted_plan_file_bytes(demand->live_bytes, sizes);
    size_t most = 0;
    for (const struct sorted_run *run = table->runs; run < table->runs + table->count; run++) {
        for (size_t first = 0, count; first < run->count; first += count > 0 ? count : 1) {
            count = count_fragments(run, first, file_bytes);
            if (count <= most)
                continue;
            most = count;
            *range = (struct sorted_range){run == table->runs ? 0 : run->slices->age,
                                           run->slices[first].first_key,
                                           run->slices[first + count - 1].last_key};
        }
    }
    return most >= FRAGMENTS_MIN;
}

bool sorted_plan_is_paid(const struct sorted_seeks *seeks, const struct sorted_sizes *sizes)
{
    return seeks->count > larger(seeks->bytes, sizes->step_bytes) / BYTES_A_SEEK;
}

/* Takes one more record on each side, since a scan's first key may lie between two records. Damage
 * leaves the range wider, and the merge reports it. */
static void narrow(struct sorted_range *range, const struct sorted_slice *slice,
                   const struct sorted_seeks *seeks)
{
    struct sorted_record record;
    if (seeks->low > slice->begin && sorted_file_read(slice->file, seeks->low, &record) &&
        sorted_file_read(slice->file, record.previous, &record))
        range->from = record.key;
    if (seeks->high < slice->last && sorted_file_read(slice->file, seeks->high, &record) &&
        sorted_file_read(slice->file, record.end, &record))
        range->to = record.key;
}

/* Scans all over the slice get all of it merged, so that no fragments remain. */
bool sorted_plan_seeks(const struct sorted_table *table, const struct sorted_seeks *seeks,
                       struct sorted_range *range)
{
    for (const struct sorted_run *run = table->runs; run < table->runs + table->count; run++) {
        for (const struct sorted_slice *slice = run->slices; slice < run->slices + run->count;
             slice++) {
            if (slice->file->id != seeks->file || seeks->low < slice->begin ||
                seeks->high > slice->last)
                continue;
            *range = (struct sorted_range){run == table->runs ? 0 : slice->age, slice->first_key,
                                           slice->last_key};
            if (seeks->scans >= POLLS_MIN &&
                seeks->high - seeks->low < bytes_of(slice) / NARROW_SHARE)
                narrow(range, slice, seeks);
            return true;
        }
    }
    return false;
}
