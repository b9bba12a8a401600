"""Mutants of what a replica tells about its clients: see mutants.py."""

ACTIVITY = "smr/api/activity.c"

ACTIVITY_MUTANTS: list[tuple[str, ...]] = [
    ("activity: a team sees other clients", ACTIVITY, "wire_caller_is(caller, report->viewer)", "caller->has_key",
     "unit-activity"),
    ("activity: a team sees other keys", ACTIVITY, "wire_prefix_covers_key(prefix, key)",
     'wire_prefix_covers_key("", key)',
     "unit-activity"),
    ("activity: only sampled deletes count", ACTIVITY, "|| call->needs_review", "", "unit-activity"),
    ("activity: deletes push orders out of the log", "smr/api/audit.c", "may_say(&self->deletes,",
     "may_say(&self->orders,",
     "unit-activity"),
    ("activity: slow call hides its wait for other partitions", ACTIVITY, "(uint64_t)call->others", "0",
     "unit-activity"),
    ("activity: log omits the orders to the managers", "manager/order_text.c", "write_order(body, out);", ";",
     "unit-manager"),
]
