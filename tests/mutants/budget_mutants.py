"""Mutants of the budgets that count a command's effects: see mutants.py."""

BATCH, SLOTS, SESSION = (f"smr/applier/{name}.c" for name in ("applier_batch", "applier_slots", "session"))
REQUESTS = "smr/api/api_requests.c"

BUDGET_MUTANTS: list[tuple[str, ...]] = [("budget: " + name, *rest) for name, *rest in [
    ("batch gives all its large answers at once", BATCH, "(is_large && !applier_has_room(self))",
     "(is_large && false)", "unit-smr"),
    ("checkpoint begins amid a batch", "smr/applier/applier_checkpoint.c",
     " ||\n           self->open.bytes != NULL;", ";", "unit-smr"),
    ("digest is taken amid a batch", "smr/applier/applier_digest.c", " || self->open.bytes != NULL", "", "unit-smr"),
    ("pause keeps all large answers", "smr/applier/applier_pause.c", "fits ? answer : &again", "answer", "unit-smr"),
    ("heavy batch does not wait for the checkpoint", SLOTS, "return weight > limit;", "return false;", "unit-smr"),
    ("small copies wait for the checkpoint", SLOTS, "looks && traits.copies", "looks && false", "unit-smr"),
    ("copied value cannot grow within its batch", "server/machine/kv_frees.c", "copies * growth_bytes",
     "0 * growth_bytes", "unit-kv"),
    ("open batches starve checkpoints", SLOTS, "applier_checkpoint_if_due(self, self->now, out);", "{}", "unit-smr"),
    ("small writes prolong the wait for room", BATCH, "body != NULL && applier_has_room(self)", "body != NULL",
     "unit-smr"),
    ("silent API gets all large answers at once", "smr/applier/applier.c", "self->now = now; /* or", "/* or",
     "unit-smr"),
    ("stalled client makes the reads of others busy", "actors/net/door_memory.c", "(client) <= BEHIND_BYTES",
     "(client) == 0", "door"),
    ("batch takes any weight", "smr/calls.c", "        weight += oldest->weight;\n", "", "unit-smr"),
    ("answers are trimmed without the feature", SESSION, "if (trims && ", "if (", "unit-smr"),
    ("one session's answers displace those of others", SESSION, "floor = SHARE_BYTES;", "floor = 0;", "unit-smr"),
    ("several sessions' answers displace a modest one", SESSION, "floor /= 2", "floor = 0", "unit-smr"),
    ("dropped answer is repeated as an empty one", SESSION, "kept->answer.status = WIRE_STATUS_STALE;", "", "unit-smr"),
    ("client runs ahead of its kept answers", REQUESTS, "!api_answer_fits(self, m)", "false", "unit-smr"),
    ("conducted calls crowd out their own parts", "smr/api/load.c", "count = self->counts[reach_of(cost)],",
     "count = self->counts[SMR_REACH_OWN] + self->counts[SMR_REACH_OTHERS],", "unit-smr"),
    ("full disk takes any TTL", REQUESTS, " && !traits->copies)", ")", "unit-smr"),
    ("full disk refuses the renewal of a large lease", "server/machine/kv_frees.c",
     "found.expiry == 0 ? bytes : 0", "bytes", "unit-kv"),
    ("large value's pages are not counted", "server/store/kv_store.c", " + self->active.costly_bytes", "", "unit-kv"),
    ("dropped keys are never swept", "server/machine/kv_sweep.c", " || wants_dropped(store)", "", "unit-kv"),
]]
