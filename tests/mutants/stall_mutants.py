"""Mutants that put back stalls which are too rare for a few thousand seeds: see mutants.py."""

ELECTION = "smr/proposer/election.c"

STALL_MUTANTS: list[tuple[str, ...]] = [("stall: " + name, *rest) for name, *rest in [
    # --- a replica that is ahead, and has lost its state ---------------------------------------------
    ("one cut log ends a campaign", ELECTION,
     "from == self->self.replica || !electorate_elects(&self->electorate, ~self->no)", "true", "unit-smr"),
    ("one replica that is ahead ends the asking", ELECTION, "if (evidence_is_refused(self, now))",
     "if (m->asked.verdict == WIRE_VERDICT_BEHIND || evidence_is_refused(self, now))", "unit-smr"),
]]
