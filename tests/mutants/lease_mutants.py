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
    ]
]
