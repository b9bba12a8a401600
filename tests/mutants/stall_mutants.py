"""Mutants that put back stalls which are too rare for a few thousand seeds: see mutants.py."""

ELECTION, LEARNER, REQUEST = "smr/proposer/election.c", "smr/keeper/learner.c", "client/core/core_request.c"

STALL_MUTANTS: list[tuple[str, ...]] = [("stall: " + name, *rest) for name, *rest in [
    # --- a replica that is ahead, and has lost its state ---------------------------------------------
    ("one cut log ends a campaign", ELECTION,
     "from == self->self.replica || !electorate_elects(&self->electorate, ~self->no)", "true", "unit-smr"),
    ("one replica that is ahead ends the asking", ELECTION, "if (evidence_is_refused(self, now))",
     "if (m->asked.verdict == WIRE_VERDICT_BEHIND || evidence_is_refused(self, now))", "unit-smr"),

    # --- repetitions on a thin link -------------------------------------------------------------------
    ("late answers leave the timeout of a send", REQUEST, "wire_time_min(2 * group->try_timeout,",
     "wire_time_min(group->try_timeout,", "unit-client-core"),
    ("timeout of a send never shrinks", REQUEST, "group->try_timeout / 2,", "group->try_timeout,", "unit-client-core"),
    ("coordinator gives up on a partition that answers late", "server/coordinator/conductor_wait.c",
     "2 * per_send);", "0 * per_send);", "unit-conductor"),
    ("learner asks as often although answers come twice", LEARNER, "        back_off(self);\n", "", "unit-smr"),
    ("learner stays slow for ever", LEARNER, "self->learn_slack /= 2;", ";", "unit-smr"),
]]
