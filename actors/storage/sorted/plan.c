#include "actors/storage/sorted/plan.h"

enum {
    FILES_A_TABLE = 16,
    DISK_SHARE = 4,       /* dead bytes may take one such part of the free disk space */
    BYTES_A_SEEK = 1024,  /* a merge writes so many bytes in the time of one seek */
    FAN_IN = 5,           /* so many runs of one size are merged */
    RUNS_MANY = 14,       /* from so many runs on, two of one size are */
    POOR_SLICES_MIN = 64, /* fewer are not worth a merge */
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
           (footer->record_bytes >= file_bytes / 4 || footer->records >= SORTED_RECORDS_MAX / 4);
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

/* A merge leaves at most one poor slice between two good ones. */
static bool is_fragmented(const struct sorted_table *table, uint64_t file_bytes)
{
    size_t good = 0;
    size_t all = 0;
    for (const struct sorted_run *run = table->runs; run < table->runs + table->count; run++) {
        all += run->count;
        for (size_t i = 0; i < run->count; i++)
            good += sorted_plan_is_good(&run->slices[i], file_bytes);
    }
    return all - good > POOR_SLICES_MIN + 2 * good;
}

/* A merge's result needs room of its own as long as a view keeps the old files. */
static bool must_spare_oldest(const struct sorted_demand *demand)
{
    return demand->is_viewed && demand->room / DISK_SHARE < demand->live_bytes;
}

/* A merge that is short of room writes small files, so it cannot cure fragmentation. */
bool sorted_plan_all(const struct sorted_table *table, const struct sorted_demand *demand,
                     const struct sorted_sizes *sizes)
{
    const uint64_t live = demand->live_bytes;
    const uint64_t file_bytes = sorted_plan_file_bytes(live, sizes);
    if (must_spare_oldest(demand))
        return false;
    if (!demand->is_merged &&
        table->bytes >= live + sorted_plan_dead_bytes_max(live, demand->room, sizes))
        return true;
    if (table->count > 1 && demand->seeks >= larger(table->bytes, sizes->step_bytes) / BYTES_A_SEEK)
        return true;
    return demand->room / DISK_SHARE >= file_bytes && is_fragmented(table, file_bytes);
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
