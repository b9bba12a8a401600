"""Mutants that put back losses and stalls of resizing and joining: see mutants.py.

Random seeds must find them, without a scene written for them. A unit test finds one that takes too many seeds.
"""

RESIZES, BOTH = "partitions", "partitions and replicas"
SHAPE, STAGES, DEALS = "manager/shape.c", "manager/lifecycle.c", "server/machine/kv_deal.c"
REFUSALS = "server/joiner/refusals.c"
KEEPS_ITS_VOTERS = (SHAPE, "if (!has_disks(self, i))", "if (false)")
MutantText = str | tuple[str, ...]


def mutant(name: str, killer: str, *edits: tuple[str, str, str]) -> tuple[MutantText, ...]:
    return ("world: " + name, *zip(*edits), killer)


WORLD_MUTANTS = [
    mutant("server of an earlier incarnation is heard", RESIZES,
           ("smr/peers.c", "wire_sender_same_group(sender, &self->self)",
            "sender->cluster == self->self.cluster && sender->group == self->self.group")),
    mutant("partition begins anew amid its transactions", RESIZES,
           (STAGES, "    if (!waits)\n", ""),
           (DEALS, "if (wire_deal_incarnation(number) != self->incarnation)", "if (false)")),
    mutant("slots move to a returning partition with its old voters", BOTH, KEEPS_ITS_VOTERS,
           ("manager/errands.c", "if (!lifecycle_may_take(shape, target))", "if (false)")),
    mutant("partition is stopped while a key is locked for it", "unit-server",
           (DEALS, "            fences.below[prepared->deal.home] = 0;", "            ;"),
           (DEALS, "is_fenced(&self->store->deals, &try.deal) ||", "")),
    mutant("order makes the topology undecodable", "careless operator",
           (SHAPE, "if (seat.api[0] == '\\0' || lacks_p2p(self, draft, &seat))\n"
                   "            return blame(WIRE_SHAPE_MISSING, &seat);", "if (seat.api[0] == '\\0') continue;"),
           (SHAPE, "self->all.has_lifecycles && !is_readable(&next)", "false")),
    mutant("order can be neither finished nor taken back", BOTH, KEEPS_ITS_VOTERS,
           (SHAPE, "self->all.has_lifecycles && count_needed(self, wish) < count", "false")),
    mutant("idle coordinator keeps its table and its calls", RESIZES,
           ("client/core/core_shape.c", "core->refresh_due = core->now + refresh_period(core);",
            "core->refresh_due = WIRE_NEVER;"),
           ("server/coordinator/conductor.c", "    ask.timeout = timeout_of(self, rpc, kind);\n", "")),
    mutant("first transaction needs all replicas", "bare majority",
           ("smr/api/quest.c", "if (has_answered(self, now, i) || !self->is_founding)", "")),
    mutant("abandoned transaction stays in the lock queue", "unit-server",
           ("server/coordinator/conductor_wait.c", "self->now - request->heard >= CLIENT_SILENCE + self->silence;",
            "false;")),
    mutant("seat added to a returned partition counts its disks from zero", "unit-manager",
           (SHAPE, "    skip_bygone(self);", "    if (in_use < draft->partitions) skip_bygone(self);")),
    mutant("lone replica on an empty disk claims slots that have moved", "unit-joiner",
           (REFUSALS, "self->shape.orders > 0 && !has_founded_share(&self->shape, self->flags.partition)", "false")),
    mutant("server without a directory takes slots", RESIZES,
           (REFUSALS, "self->flags.backer_path != NULL || shape->orders == 0", "true")),
    mutant("server without a directory joins a returning partition", "careless operator",
           (REFUSALS, "!wire_shape_is_moving(shape) && ", "")),
    mutant("returning chain takes a member of its earlier incarnation", "unit-manager",
           ("manager/chains.c", "    add &= ~self->vacant;\n", "")),
    mutant("client repeats a write whose refusal is always late", "unit-client-core",
           ("client/core/core_reply.c", " && !is_final(core, answer)", "")),
    mutant("founder waits for a replica that only seemed older", "unit-smr",
           ("smr/api/quest.c", "!(is_old_guess && ", "!(false && is_old_guess && ")),
    mutant("leader on a later disk takes a new group for an upgraded one", "unit-smr",
           ("smr/keeper/programs.c", "self->is_founder ? WIRE_FOUNDER_BIT : 0", "0")),
    mutant("watch goes on from a place of an earlier incarnation", "unit-kv",
           ("server/machine/kv_machine.c", "MAX, kv_store_watched_hash(&machine->store)",
            "MAX, machine->store.hash_sum - machine->store.share.foreign_hash")),
    mutant("clients end each other's sessions before any transaction commits", "unit-client-core",
           ("client/core/path.c", "LOST_SESSIONS_FACTOR = 8", "LOST_SESSIONS_FACTOR = 1")),
    mutant("sender of a snapshot refuses other peers long after the last piece", "unit-smr",
           ("smr/snapshot/streamer.c", "now < self->busy_until", "now < self->idle_at")),
    mutant("part that is applied after the conductor's last look stays locked", "unit-smr",
           ("smr/api/api.c", "        api_remind_of_parts(self, now, out);\n", "")),
    mutant("candidate goes on asking after its acceptor promised a rival", "unit-smr",
           ("smr/paxos/proposer.c", "by.round >= self->ballot.round", "false")),
    mutant("begun snapshot is looked for among all dead peers", "unit-smr",
           ("smr/snapshot/fetch.c", "searched = now - self->alone_since", "searched = 0 * now")),
    mutant("each dead peer costs a fetch one timeout", "unit-smr",
           ("smr/snapshot/fetch.c", "self->without |= ~living_offers(self);", "self->offers = 0;")),
    mutant("new disk fetches refused snapshots for ever", "unit-joiner",
           ("server/joiner/guest.c", "refused >= self->fetch.replica_count", "refused == UINT64_MAX")),
    mutant("replacement gets the address of a retiring server", "unit-manager",
           (SHAPE, "if (is_at_retiring_server(self, to))", "if (false)")),
    mutant("refused change of a chain holds up the later chains", "unit-manager",
           ("manager/oracle.c", "(self->first + i) % self->partitions", "i")),
    mutant("later disk votes at once", "simulator",
           ("server/joiner/joiner.c", "self->shape.bygone[self->flags.partition] + 1;",
            "self->shape.bygone[self->flags.partition] + 2;")),
    mutant("read of several partitions takes no second look", "transactions",
           ("server/coordinator/conductor_look.c", "    return same;", "    return true;")),
    mutant("memory of locks is never given back", "simulator",
           ("server/store/kv_deals.c", "self->kept_bytes -= ", "(void)")),
]
