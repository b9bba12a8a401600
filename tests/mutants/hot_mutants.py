"""Mutants of calls that share commits on hot keys: see mutants.py."""

DEAL, LOCKS, ORDER = "server/machine/kv_deal.c", "server/machine/kv_locks.c", "client/core/core_order.c"
CLIENT = "unit-client-core"

HOT_MUTANTS: list[tuple[str, ...]] = [
    ("hot: member commits without its dependencies", DEAL, "if (needed != 0 &&", "if (false &&", "hot keys"),
    ("hot: member misses prepared writes", "server/machine/kv_check.c", "store->deals.kept_count == 0", "true",
     "hot keys"),
    ("hot: guard fails by an aborted write", LOCKS, "of_guards = member->dependencies.of_all", "of_guards = 0",
     "deal-model"),
    ("hot: END overtakes an earlier write", "server/store/kv_deals.c", "use->writes > 1", "false", "unit-kv"),
    ("hot: member loses a TTL's start", "server/machine/kv_check.c", "? before->life", "? 0", "unit-kv"),
    ("hot: member queues behind its reservation", DEAL, "member.reservation != NULL || ", "", "unit-kv"),
    ("hot: reader passes a reservation", LOCKS, " || kv_deals_reservation(deals, key) != NULL", "", "unit-kv"),
    ("hot: reader finds a locked pair expired", LOCKS, "!kv_store_find(store, key, false).is_there", "false",
     "unit-kv"),
    ("hot: members decide in any order", "server/coordinator/conductor_deal.c", "= !is_member &&", "=",
     "unit-conductor"),
    ("hot: write passes its predecessor", "smr/applier/applier_batch.c", "command->gap != 0", "false", "hot keys"),
    ("hot: write ends out of turn", ORDER, "return request->call->earlier != NULL;", "return false;", CLIENT),
    ("hot: waiting write stops the later ones", "client/core/core_session.c", "self->advanced + STUCK_AFTER",
     "WIRE_NEVER", "unit-client-core"),
    ("hot: old session is closed under its writes", "client/core/core_session.c",
     " && lowest_of_others(core, request) == UINT64_MAX", "", "unit-client-core"),
    ("hot: unknown write is called failed", ORDER, "    if (is_refused)\n",
     "    sends_note_unsent(&request->sends, serial);\n    if (is_refused)\n", CLIENT),
    ("hot: older group gets predecessors for ever", ORDER, "core->now + REFUSAL_LIFE", "0", CLIENT),
]
