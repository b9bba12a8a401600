#include "server/coordinator/parts_range.h"

static void find_shares(struct parts *self, const struct wire_table *table, bool tags)
{
    const uint32_t reach = wire_table_reach(table);
    struct wire_slots slots;
    self->shares = wire_calloc(reach, sizeof *self->shares);
    for (uint32_t i = 0; i < reach; i++) {
        wire_table_slots(table, i, &slots);
        self->shares[i] = wire_slots_hash(&slots, tags);
        if (wire_slots_count(&slots) > 0)
            wire_partitions_add(&self->all, i);
    }
}

uint16_t parts_range_divide(struct parts *self, struct span value, const struct wire_table *table,
                            bool tags)
{
    const struct wire_bounds bounds = wire_range_of(value).bounds;
    if (tags && wire_bounds_have_one_tag(&bounds))
        return (uint16_t)wire_table_partition(table, bounds.from, tags);
    if (self->shares == NULL)
        find_shares(self, table, tags);
    return PARTS_EVERY;
}

/* The coordinator holds all pages at once, so each partition sends at most twice its fair part. */
void parts_range_write(const struct parts *self, struct span value, uint32_t partition,
                       const struct wire_digest *rest, struct wire_writer *out)
{
    struct wire_range range = wire_range_of(value);
    struct wire_writer bytes = {0};
    const size_t partitions = wire_partitions_count(&self->all);
    range.share = self->shares[partition];
    if (partitions > 2)
        range.page_bytes = 2 * range.page_bytes / partitions;
    range.is_partial = rest == NULL;
    if (rest != NULL)
        range.digest = *rest;
    wire_range_encode(&range, &bytes);
    wire_write_bin(out, wire_writer_span(&bytes));
    wire_writer_free(&bytes);
}

static struct span next_value(struct parts_answer *answer)
{
    struct wire_item item = {0};
    wire_checked_next(&answer->items, &item);
    return item.value;
}

bool parts_range_subtract(struct span guard, struct parts_answer *answers, size_t count,
                          struct wire_digest *rest)
{
    struct wire_digest digest;
    bool fits = true;
    *rest = wire_range_of(guard).digest;
    for (size_t i = 0; i < count; i++)
        fits &= wire_digest_decode(next_value(&answers[i]), &digest) == WIRE_OK &&
                wire_digest_subtract(rest, &digest);
    return fits;
}

/* One partition's page during the merge. */
struct source {
    struct wire_range_page page;
    struct wire_range_pair pair; /* the next one ... */
    bool has_pair;               /* ... if there is one */
};

/* Returns NULL if no source has a pair. */
static struct source *first_of(struct source *sources, size_t count, bool reverse)
{
    struct source *first = NULL;
    for (struct source *at = sources; at < sources + count; at++)
        if (at->has_pair &&
            (first == NULL || wire_scan_order(reverse, at->pair.key, first->pair.key) < 0))
            first = at;
    return first;
}

void parts_range_merge(struct span scan, struct parts_answer *answers, size_t count,
                       struct wire_writer *page)
{
    const struct wire_range range = wire_range_of(scan);
    struct wire_range_filler merged = wire_range_page_begin(&range, page);
    struct source sources[PARTS_ANSWERS_MAX], *first;
    for (size_t i = 0; i < count; i++) {
        sources[i].page = wire_range_page_open(next_value(&answers[i]), &(struct wire_range){0});
        sources[i].has_pair = wire_range_page_next(&sources[i].page, &sources[i].pair);
    }
    while (!merged.ends_early && (first = first_of(sources, count, range.bounds.reverse)) != NULL) {
        wire_range_page_add(&merged, &first->pair);
        first->has_pair = wire_range_page_next(&first->page, &first->pair);
        if (first->page.ends_early) /* that partition may have the next key */
            wire_range_page_cut(&merged);
    }
}
