"""Mutants of replica 0's new disk during a change from or to one replica: see mutants.py."""

KEEPER, JOINER = "smr/keeper/only_voter.c", "server/joiner/joiner.c"
MANAGER, WINDOW = "manager/electorates.c", "smr/quepaxa/window.c"

ONLY_VOTER_MUTANTS: list[tuple[str, ...]] = [("only voter's disk: " + name, *rest) for name, *rest in [
    ("a promise of the new electorate is no obstacle", KEEPER,
     "wire_electorate_is_after(&self->electorate, answer->promised.round)", "1", "unit-smr"),
    ("needs one witness too few", KEEPER, "electorate, found.unpromised)", "electorate, found.unpromised + 1)",
     "unit-smr"),
    ("needs no consent", KEEPER, "self->accepts_loss && ", "", "unit-smr"),
    ("consent needs only some seats", KEEPER, "found.count + 1 ==", "found.count + 2 >=", "unit-smr"),
    ("takes early reports", KEEPER, "now + SMR_LEASE_MAX;", "now;", "unit-smr"),
    ("learns no known decisions first", KEEPER, "    if (self->hard.chosen < self->wanted)\n        return;\n", "",
     "unit-smr"),
    ("takes over no promise", KEEPER, "    birth_promise(self, found.promised, out);\n", "", "unit-smr"),
    ("votes in the old electorate", KEEPER, "if (!self->protocol->has_no_elections)", "if (false)", "unit-smr"),
    ("serves old programs", KEEPER, "ONLY_VOTER) == 0", "ONLY_VOTER) == 1", "unit-smr"),
    ("records in forgotten slots", KEEPER, "? found.highest :", "? found.chosen :", "unit-smr"),
    ("is a witness", "smr/keeper/birth.c", " && !only_voter_is_new(self);", ";", "unit-smr"),
    ("is sound", "smr/keeper/doubt.c", "if (only_voter_is_new(self))", "if (false)", "unit-smr"),
    ("counts towards the majority", "smr/proposer/electorate.c", "bits & ~1U", "bits", "unit-smr"),
    ("the lost disk's leader stays", "smr/proposer/births.c", "if (of == 0 &&", "if (false &&", "unit-smr"),
    ("is needed for no slot", "smr/quepaxa/phases.c", "p->slot <= self->forgotten ?", "true ?", "unit-smr"),
    ("decides slots before it has learned", WINDOW, "== WIRE_STANDING_CATCHING_UP", "!= WIRE_STANDING_VOTES",
     "unit-smr"),
    ("gets no decisions", "smr/quepaxa/recorder.c", "HAND && only_voter_is_new(self)", "HAND && false",
     "resizes of quepaxa"),
    ("the lost disk's leader settles", MANAGER, "call->electorate.disks[0] != disk", "false", "unit-manager"),
    ("is not named", MANAGER, "        seating->electorate.disks[0] = disk;\n", "", "unit-manager"),
    ("registers after its change", MANAGER, "call->stamp == wire", "call->stamp <= wire", "unit-manager"),
    ("registers without the feature", "manager/map_machine.c", "return WIRE_FEATURE_ONLY_VOTER;", "return 0;",
     "unit-manager"),
    ("registers without consent", JOINER, "missing == 0 && self->flags.accept_data_loss", "missing == 0",
     "unit-joiner"),
    ("registers beside old programs", JOINER, "ONLY_VOTER) != 0", "ONLY_VOTER) != 1", "unit-joiner"),
]]
