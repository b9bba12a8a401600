"""Mutants of the defence against clones, and of a manager's start: see mutants.py."""

CLONES, STARTER = "smr/clones.c", "manager/starter/starter.c"
SMR, MANAGER = "unit-smr", "unit-manager"

CLONE_MUTANTS = [
    ("bootstrap: needs no order", "smr/keeper/birth.c", " || self->awaits_bootstrap;", ";", "unit-smr"),
    ("bootstrap: a lone manager needs no order", "manager/starter/starter.c", " || self->awaits_bootstrap", "",
     "unit-manager"),
    ("bootstrap: a new disk waits beside voters", "smr/keeper/birth.c",
     "    self->awaits_bootstrap &= !m->birth_known.votes;\n", "", "unit-smr"),
    ("ready: before it may elect", "smr/keeper/ready.c", "now < self->ready.counts_from", "now < 0", "unit-smr"),
    ("ready: before it has caught up", "smr/keeper/ready.c", " || self->applied < self->ready.goal", "", "unit-smr"),
    ("ready: far behind", "smr/keeper/ready.c", " || self->behind_from != 0", "", "unit-smr"),
    ("ready: a member that lacks data", "smr/chain/forwarder.c", "self->view.members[self->place].whole ?", "true ?",
     "unit-smr"),
    ("clone: is heard while the question is open", CLONES, "return SMR_CLONE_HOLD;", "return SMR_CLONE_PASS;", SMR),
    ("clone: a moved peer is never heard", CLONES, "if (!is_overdue)", "if (true)",
     SMR),
    ("clone: a new disk is taken for one", CLONES, "!birth_equal(sender->birth, self->birth)", "false", SMR),
    ("clone: a late answer is proof", CLONES, " || message->status.tag != self->tag", "", SMR),
    ("clone: a proof counts twice", CLONES, "    self->suspect = 0;\n", "", SMR),
    ("clone: a restarted peer testifies against itself", CLONES, "if (message->sender.start != self->start)",
     "if (false)", SMR),
    ("starter: a clone starts", STARTER, "birth_equal(there->birth, self->identity.birth)",
     "there == NULL"),
    ("starter: an earlier disk keeps its replacement out", STARTER, "birth_equal(there->birth, self->identity.birth)",
     "there != NULL", MANAGER),
    ("starter: bootstraps over running servers", STARTER, "self->has_predecessor = cluster != 0;",
     "self->has_predecessor = has_changed;", MANAGER),
    ("starter: admits a manager that has peers", STARTER, " || !is_alone(self))", ")", MANAGER),
    ("starter: takes flags that a majority contradicts", STARTER, "++others == smr_quorum(self->flags.replica_count)",
     "++others == self->flags.replica_count", MANAGER),
    ("starter: rebuilds twice", STARTER, " || found.rebuilds >= shape->managers.rebuilds", "", MANAGER),
    ("starter: serves after a rebuild without it", STARTER,
     "find_witness(self, 0).rebuilds <= self->flags.founding->rebuilds", "true", MANAGER),
]
