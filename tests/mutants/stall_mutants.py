"""Mutants that put back stalls which are too rare for a few thousand seeds: see mutants.py."""

ELECTION, LEARNER, REQUEST = "smr/proposer/election.c", "smr/keeper/learner.c", "client/core/core_request.c"
HEDGING, ROLE, WINDOW = (f"smr/quepaxa/{name}.c" for name in ("hedging", "role", "window"))

STALL_MUTANTS: list[tuple[str, ...]] = [("stall: " + name, *rest) for name, *rest in [
    # --- a replica that is ahead, and has lost its state ---------------------------------------------
    ("one cut log ends a campaign", ELECTION,
     "from == self->self.replica || !electorate_is_quorum(self, &self->electorate, ~self->no)", "true", "unit-smr"),
    ("one replica that is ahead ends the asking", ELECTION, "if (evidence_is_refused(self, now))",
     "if (m->asked.verdict == WIRE_VERDICT_BEHIND || evidence_is_refused(self, now))", "unit-smr"),

    # --- repetitions on a thin link -------------------------------------------------------------------
    ("late answers leave the timeout of a send", "client/core/path.c", "wire_time_min(2 * self->try_timeout,",
     "wire_time_min(self->try_timeout,", "unit-client-core"),
    ("timeout of a send never shrinks", "client/core/path.c", "self->try_timeout / 2,", "self->try_timeout,",
     "unit-client-core"),
    ("coordinator gives up on a partition that answers late", "server/coordinator/conductor_wait.c",
     "2 * per_send);", "0 * per_send);", "unit-conductor"),
    ("learner asks as often although answers come twice", LEARNER, "        back_off(self);\n", "", "unit-smr"),
    ("learner stays slow for ever", LEARNER, "self->learn_slack /= 2;", ";", "unit-smr"),
    ("follower repeats a step at a fixed rate", ROLE, "timing.resend << self->repeats", "timing.resend", "unit-smr"),
    ("follower repeats a step while large replies arrive", ROLE, "self->repeat_at = next_by;", ";", "unit-smr"),
    ("leaders that answer late depose each other for ever", HEDGING, "timing.grace << doublings", "timing.grace",
     "unit-smr"),
    ("snapshot rests several times as long as an outage", "smr/snapshot/fetch.c", " || self->repeats > 0;", ";",
     "unit-smr"),

    # --- QuePaxa's proposers compete on slow disks ----------------------------------------------------
    ("copies become urgent although the leader was not asked", "client/core/core_hedge.c",
     "is_first || request->copies >= others", "request->copies >= others", "unit-client-core"),
    ("recorder forgets its own leader during a commit", "smr/quepaxa/recorder.c",
     "timing.heartbeat + expected_commit(self)", "timing.heartbeat", "unit-smr"),
    ("follower bids against a higher seat's bid", HEDGING, "said->bids)", "(said->bids && m->sender.replica < own))",
     "unit-smr"),
    ("follower bids by answers from before its grace", ROLE, "    hedging_ask_again(self, out);\n", "", "unit-smr"),
    ("bid that has lost proposes its writes again", HEDGING,
     "    base->fill = 0;\n    proposer_refuse_all(base, &base->submits, WIRE_STATUS_NOT_LEADER, out);\n",
     "    base->fill = 0;\n", "unit-smr"),
    ("urgent writes compete with the bid that has won", HEDGING, "now + RIVAL_TIME;", "now;", "unit-smr"),
    ("barrier hides a competing bid", HEDGING, "return slot > self->bid_after;", "return slot > self->base.fill;",
     "unit-smr"),
    ("restarted leader is never a rival", HEDGING, "return self->bid_slots > 0 && slot", "return false && slot",
     "unit-smr"),
    ("bid takes the next slots from a rival that is winning", WINDOW, "self->rival_wins == 0 || base->rounds == 0",
     "true", "unit-smr"),
    ("bid goes on against a rival that has won a window", HEDGING, "++self->rival_wins < WIRE_QUEPAXA_SLOTS",
     "++self->rival_wins > 0", "unit-smr"),
]]
