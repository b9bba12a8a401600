"""Breakages of QuePaxa, in the form of mutants.py. `quepaxa` is the simulator with servers that run it."""

RECORDER, PHASES, WINDOW, BARRIER, HEDGING, ROLE = (
    f"smr/quepaxa/{name}.c" for name in ("recorder", "phases", "window", "barrier", "hedging", "role"))
HEDGE, BIRTH = "client/core/core_hedge.c", "smr/keeper/birth.c"
HAS_TOP = "    return self->wins >= WIRE_QUEPAXA_SLOTS;"

QUEPAXA_MUTANTS: list[tuple[str, ...]] = [("QuePaxa: " + name, *rest) for name, *rest in [
    # --- the recorder ---------------------------------------------------------------------------------
    ("reply leaves before the register is durable", RECORDER, "have.step == 0 ? SMR_SEND : SMR_SEND_DURABLE",
     "SMR_SEND", "quepaxa"),
    ("phase 0 holds the best proposal", RECORDER, "(phase == 1 || phase == 2) &&", "phase != 3 &&", "quepaxa"),
    ("phases 1 and 2 hold the first proposal", RECORDER, "(phase == 1 || phase == 2) &&", "false &&",
     "short reigns of quepaxa"),
    ("phase 3 holds its own first proposal", RECORDER, "replaces = !(is_next && phase == 3);", "replaces = true;",
     "quepaxa"),
    ("phase 3 keeps a proposal from before phase 2", RECORDER, "replaces = !(is_next && phase == 3);",
     "replaces = phase != 3 || have->step == 0;", "unit-smr"),
    ("two recorders draw the same priority", RECORDER, " << SEAT_BITS | self->self.replica;", " << SEAT_BITS;",
     "unit-smr"),
    ("prior priority is not stored", RECORDER, ".round = wire_register_pack(have), .replica",
     ".round = wire_register_pack(have) - have.prior, .replica", "quepaxa"),
    ("chosen slot is acknowledged", RECORDER,
     "answer(self, m, (struct wire_register){0}, error == WIRE_OK ? entry->batch : NULL, out);",
     "answer(self, m, (struct wire_register){request->step, request->priority, 0}, m->payload, out);", "quepaxa"),
    ("any batch is learned as the chosen one", RECORDER,
     "wire_batch_open(buf_span(entry->batch)).author == decided->author;", "true;", "quepaxa"),
    ("author's batch is learned in a slot that it lost", RECORDER,
     "decided->chosen - entry->slot < decided->wins &&", "", "quepaxa"),
    ("proposer of an older configuration is served", RECORDER,
     "    return m->sender.stamp == self->self.stamp && ", "    return ", "unit-smr"),
    ("damaged record is written anew", RECORDER, "else if (error == WIRE_OK || error == WIRE_NOT_FOUND)",
     "else if (true)", "unit-smr"),

    # --- the phases -----------------------------------------------------------------------------------
    ("one top priority in a quorum decides", PHASES, "? quorum.is_all_top :",
     "? quorum.best.priority == WIRE_PRIORITY_TOP :", "quepaxa"),
    ("equal batches in phase 0 decide", PHASES, "reply->priority == WIRE_PRIORITY_TOP;",
     "wire_batch_checksum(buf_span(reply->batch)) == wire_batch_checksum(buf_span(summary.best.batch));", "quepaxa"),
    ("phase 2 decides whatever phase 1 held", PHASES, " && quorum.prior == instance->priority;", ";", "quepaxa"),
    ("phase 3 keeps the own proposal", PHASES, "if (phase == 0 || phase == 3)", "if (phase == 0)", "quepaxa"),
    ("proposer keeps its proposal when it skips steps", PHASES, "        adopt(self, p, &reply);\n", "", "quepaxa"),
    ("reply to an earlier step counts", PHASES, " && m->recorded.asked == instance->step", "", "quepaxa"),
    ("reply to another author counts", PHASES, "said->author != base->batcher.author || ", "", "unit-smr"),

    # --- the top priority -----------------------------------------------------------------------------
    ("whoever leads has the top priority", WINDOW, HAS_TOP, "    return self->leads;", "quepaxa"),
    ("winner of the newest slot has the top priority", WINDOW, HAS_TOP, "    return self->wins >= 1;", "quepaxa"),
    ("batch of the own seat's last process counts as a win", WINDOW, "        take_calls_back(self, now, p, out);\n",
     "        take_calls_back(self, now, p, out);\n"
     "        if (p->batch != NULL && wire_batch_open(buf_span(p->batch)).origin == base->self.replica)\n"
     "            self->wins = base->chosen < WIRE_QUEPAXA_SLOTS ? 0 : WIRE_QUEPAXA_SLOTS;\n", "unit-smr"),
    ("restarted proposer keeps its name as an author", WINDOW,
     "base->batcher.author = wire_random_next(&base->random) | 1;",
     "base->batcher.author = 2 * base->self.replica + 1;", "quepaxa"),

    # --- reads ----------------------------------------------------------------------------------------
    ("barrier asks only one recorder", BARRIER, "quepaxa_is_quorum(self, self->base.read_acks)", "true", "quepaxa"),
    ("barrier goes by the commit index", RECORDER, ".slot = self->durable_highest,", ".slot = self->hard.chosen,",
     "quepaxa"),
    ("read joins a barrier that is under way", BARRIER, "    release_reads(self, now, out);\n",
     "    smr_calls_move(&base->reads, &base->confirming);\n    release_reads(self, now, out);\n", "quepaxa"),
    ("answer to an earlier barrier counts", BARRIER, "m->highest.number != barrier->number || ", "", "quepaxa"),

    # --- lost disks and reconfiguration ---------------------------------------------------------------
    ("new disk records before it has caught up", BIRTH, " && self->hard.chosen >= self->wanted && now >=", " && now >=",
     "lost disks of quepaxa"),
    ("new disk asks one peer too few", BIRTH, "may_ask(self) && count_answers(self, true) >=",
     "may_ask(self) && count_answers(self, true) + 1 >=", "unit-smr"),
    ("reply of a replaced disk counts", "smr/proposer/births.c",
     "    case WIRE_MESSAGE_RECORDED:\n        return &m->recorded.births;\n", "", "unit-smr"),
    ("new voters alone are a quorum", "smr/proposer/electorate.c",
     "(electorate->before == 0 || is_majority_of(bits, electorate->before));", "true;", "quepaxa"),
    ("leader without a vote waits for an heir", ROLE, "    if (beats)\n", "    if (false)\n", "unit-smr"),
    ("replies of two configurations add up", ROLE, "        proposer_place(base, slot)->votes = 0;\n", "        ;\n",
     "unit-smr"),
    ("change settles without a barrier", BARRIER, "self->base.known.before != 0 ? QUEPAXA_NO_SLOT : first;", "first;",
     "resizes of quepaxa"),
    ("change settles before the new voters have the log", "smr/proposer/plan.c",
     "(self->acceptors[i].held >= self->opening_slot) << i;", "1 << i;", "resizes of quepaxa"),

    # --- log time -------------------------------------------------------------------------------------
    ("time of every batch counts", "smr/applier/applier_batch.c", "last->batches >= batch->depth ?", "true ?",
     "quepaxa"),
    ("foreign batch does not restart the stopwatch", WINDOW, "    self->base.batcher.batched_at = now;\n", "",
     "quepaxa"),
    ("checkpoint forgets the last author", "smr/applier/applier_restore.c", "        self->last = image.last;\n", "",
     "quepaxa"),

    # --- hedging --------------------------------------------------------------------------------------
    ("follower takes over from a leader that answers", HEDGING, "is_fresh && (leads || ", "is_fresh && (false || ",
     "unit-smr"),
    ("restarted leader is no rival", HEDGING, "self->probe.has_leaders_answer ?", "false ?", "unit-smr"),
    ("distant followers wait long after a timeout", HEDGING, "if (probe->follows_timeout)", "if (false)", "unit-smr"),
    ("call of a batch that lost is dropped", WINDOW, "    smr_calls_move(&calls, &self->base.submits);\n", "",
     "unit-smr"),
    ("hedged write is not in doubt", "client/core/sends.c", "        self->others_may_apply |= changes;\n", "",
     "unit-client-core"),
    ("write of an idle session is copied", HEDGE, "group->sessions[request->session_index].seen < IDLE_AFTER", "1 > 0",
     "unit-client-core"),
    ("each follower of a busy leader gets the read", HEDGE, " || is_read_twice(group, oldest)", "", "unit-client-core"),
    ("refused copy of a read puts the next one off", HEDGE, " && request->awaits_copy", "", "unit-client-core"),
    ("leader keeps a read that a follower has answered", "client/core/core_reply.c",
     "inquiry_withdraw_request(core, answer->request);", ";", "unit-client-core"),
    ("client never hedges", HEDGE, "oldest == NULL || !hedges(core, group)", "true", "unit-client-core"),
]]
