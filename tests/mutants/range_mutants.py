"""Mutants of ranges in transactions: see mutants.py."""

RANGE, PARTS, UNIT = "server/machine/kv_range.c", "server/coordinator/parts.c", "unit-server"

RANGE_MUTANTS: list[tuple[str, ...]] = [
    ("ranges: lock admits a phantom", "server/store/kv_deals.c", "changes && i < self->range_count", "false", "ranges"),
    ("ranges: scan passes a prepared write", "server/machine/kv_deal.c", " || kv_ranges_are_blocked(store, check)", "",
     "ranges"),
    ("ranges: guard only counts", RANGE, "guard->is_partial || wire_digest_is_empty(&rest)", "true", "ranges"),
    ("ranges: coordinator ignores the digests", PARTS, "!may_hold && ", "!may_hold && false && ", "ranges"),
    ("ranges: merge goes on behind a page", "server/coordinator/parts_range.c", "if (first->page.ends_early)",
     "if (false)", "ranges"),
    ("ranges: digest lacks the version", "wire/kv/range.c", "text, pair->version", "text, 0", UNIT),
    ("ranges: part of an old table is taken", RANGE, "range->share == share->hash", "true", UNIT),
    ("ranges: pair expires under the lock", RANGE, "store->expiring > 0", "false", UNIT),
    ("ranges: slots leave under the lock", "server/machine/kv_move.c", "kv_prepared_is_range(&key) || ", "", UNIT),
    ("ranges: readers pass a waiting writer", "server/store/kv_lock_queue.c",
     "ranges_collide(&b->intervals, &a->intervals)", "false", UNIT),
    ("ranges: writers pass a waiting reader", "server/store/kv_lock_queue.c",
     "ranges_collide(&a->intervals, &b->intervals)", "false", UNIT),
]
