"""Mutants of locks and leases: see mutants.py."""

LEASE_MUTANTS: list[tuple[str, ...]] = [
    ("locks: " + name, "client/lease/lease.c", *rest, "unit-lease") for name, *rest in [
        ("the TTL counts from the answer", "    self->renewed = self->sent;", "    self->renewed = now;"),
        ("a waiter passes those ahead", "    } else if (self->ahead.size > 0) {",
         "    } else if (self->ahead.size > 0 && lock->found) {"),
        ("a waiter joins at the front", "queue_ticket(name, queue_span(&self->ahead)) + 1;", "1;"),
        ("an unknown outcome leaves the key", "self->may_have_key = self->is_in_doubt = true;",
         "self->is_in_doubt = true;"),
        ("an entry without a TTL counts", "(!ahead->found || ahead->life == WIRE_LIFE_EVER)", "!ahead->found"),
        ("a holder ignores its watch", " && self->seen <= self->version", ""),
        ("an entry has the lock's TTL", "wire_time_min(self->config.ttl, ENTRY_TTL_MAX)", "self->config.ttl"),
        ("a claim overwrites", "(self->config.is_lock || self->config.is_claim)", "self->config.is_lock"),
        ("a turn's writes ignore its record", "    check->guards[check->guard_count++] = same;\n", "    (void)same;\n"),
        ("a turn that is over takes the key again", "    } else if (record->found) {", "    } else if (false) {"),
        ("a turn takes up a rival's lease", " && key->version == record->version", ""),
    ]
] + [("renewals: " + name, *rest) for name, *rest in [
    ("no feature is needed", "server/machine/kv_check.c", "(store->features & WIRE_FEATURE_RENEWALS) == 0 || ", "",
     "unit-kv"),
    ("one passes a writer", "server/store/kv_deals.c", "use != NULL && use->writes > 0", "use != NULL && false",
     "unit-kv"),
    ("one tells of an expiry before a commit", "server/machine/kv_check.c", "found.is_there && found.expiry != 0",
     "found.expiry != 0", "unit-kv"),
    ("watchers hear of them", "server/store/kv_store.c", "&self->history, KV_CHANGE_RENEWED,",
     "&self->history, WIRE_EVENT_PUT,", "simulator"),
    ("queued transactions go on for a silent partition", "server/coordinator/conductor_wait.c", "state <= PART_ASKED",
     "state == PART_ASKED", "unit-conductor"),
    ("a program cannot make them manual", "client/madkv_lease.c", "kv->is_manual = is_manual;", "", "unit-library"),
]]
