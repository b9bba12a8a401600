"""Mutants of snapshots, of turns, and of the client's transactions: see mutants.py."""

VIEW, UNDO, MARKS = "server/store/kv_view.c", "server/store/kv_undo.c", "wire/kv/snapshot.c"
READ, RETRY = "client/transaction/tx_read.c", "client/transaction/tx_retry.c"
SIM, UNIT = "functions", "unit-transaction"

SNAPSHOT_MUTANTS: list[tuple[str, ...]] = [
    ("views: two writes are reversed", VIEW, "entry->first <= given->last ||", "false ||", SIM),
    ("views: later write tears it", VIEW, "        *stored = entry->stored;\n", "", SIM),
    ("views: committed part is torn off", MARKS, "wire_write_raw(&self->visible, span_of(id, ID_BYTES));",
     "(void)self;", SIM),
    ("views: read passes a committed part", VIEW, "if (!kv_deals_seek(", "if (true || !kv_deals_seek(", SIM),
    ("views: END names no part", "server/machine/kv_deal.c", "    store->undo.deal = prepared->deal;\n", "", SIM),
    ("views: scan lacks removed keys", VIEW, "    visit_removed(&merge, NULL);\n", "", SIM),
    ("views: one opens without guards", READ, "if (reading->mode != WIRE_READ_AT)\n",
     "if (reading->mode == WIRE_READ_NOW)\n", SIM),
    ("views: commit between the marks is hidden", MARKS, "has_id(home->last.committed, id)", "false", UNIT),
    ("views: forgotten commit is hidden", MARKS, "home->last.forgotten_at > home->first.place", "false", UNIT),
    ("views: part of an absent home is hidden", VIEW, "wire_ids_have(given->uncertain, &entry->deal)", "false", UNIT),
    ("views: locked pair expires", "server/machine/kv_read.c", ": oldest->since_ms", ": store->now_ms", UNIT),
    ("views: pair expires after the moment", VIEW, "expiry > given->alive_ms", "expiry > store->now_ms", UNIT),
    ("views: dropped values are not missed", UNDO, "view->first >= self->since", "true", UNIT),
    ("views: another undo log serves", UNDO, "view->undo_id == self->id", "true", UNIT),
    ("views: reader's lock waits for its home", "server/coordinator/conductor_known.c",
     "wire_deal_only_locks(&deal->name)", "false", "unit-conductor"),
    ("views: writer's lock ends without its home", "server/coordinator/conductor_known.c",
     "wire_deal_only_locks(&deal->name)", "true", "unit-conductor"),
    ("functions: shorter guard stays", READ, "span_compare(old.bounds.to, guard->bounds.to) >= 0", "true", UNIT),
    ("functions: write drops an earlier TTL", "client/transaction/tx_write.c", "next->life = last->life;",
     "(void)last;", UNIT),
    ("functions: commit jumps the queue", RETRY, "    yield_at(self, &self->run.reads);\n", "", UNIT),
    ("functions: contenders have no limit", "server/machine/kv_contenders.c", "self->count == WIRE_CONTENDERS_MAX",
     "false", UNIT),
]
