"""Mutants of actors/: sorted runs, compaction, threads and sockets. See mutants.py."""

STORAGE_MUTANTS: list[tuple[str, ...]] = [
    ("runs: unfinished run stays in the copy", "actors/storage/base_runs.c",
     "        compaction_note_run(&self->compaction, database_span(key));\n", "", "unit-actors"),
    ("runs: filter is never cleared", "actors/storage/base_runs.c",
     "run_filter_clear(self->filter, self->runs.end);", "(void)self;", "unit-actors"),
    ("actors: thread sleeps without a last look", "actors/runtime/runtime.c",
     "has_parcel(self) ? 0 : timeout", "timeout", "unit-actors"),
    ("actors: handshake never times out", "actors/net/dealer.c",
     "clock_now() + SOCKET_HANDSHAKE_MS * WIRE_MS", "WIRE_NEVER", "unit-actors"),
    ("runs: filter clears all runs at once", "actors/storage/run_filter.c",
     "read_cell(self, cell) & ~runs_bit(run)", "0", "unit-actors"),
]
