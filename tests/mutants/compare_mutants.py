"""Mutants of the proof of health, and of what replicas compare: see mutants.py."""

COMPARE, HISTORY, HEALTH = "smr/keeper/compare.c", "smr/keeper/history.c", "smr/api/api_health.c"
DIGEST = "smr/applier/applier_digest.c"
COPIES, UNIT = "copied disks", "unit-smr"

COMPARE_MUTANTS = [
    ("compare: one peer outvotes a replica", COMPARE,
     "count >= smr_quorum(self->electorate.voters)", "count >= 1", UNIT),
    ("compare: a disk without a vote outvotes a replica", COMPARE,
     "theirs->votes ? difference : 0", "difference", UNIT),
    ("compare: two copies with the same start go unnoticed", HISTORY, "return last->quoted < before;", "return false;",
     UNIT),
    ("compare: states are not compared", COMPARE, "if (differ(own->state, theirs->state))", "if (false)", UNIT),
    ("compare: no majority is ever found", COMPARE, "if (is_outvoted(", "if (false && is_outvoted("),
    ("compare: hash of the log begins anywhere", DIGEST, "else if (digests->log != 0)", "else"),
    ("compare: hash of the log goes on over a snapshot", "smr/applier/applier_restore.c",
     "        self->digests = (struct digests){0};\n", ""),
    ("history: a later start is overlooked", HISTORY,
     "if (said->highest_start > self->self.start)", "if (false)", UNIT),
    ("history: a clone is overlooked", HISTORY, "return said->serial - self->seed >= history->answers;",
     "return false;", COPIES),
    ("history: lost slots are overlooked", HISTORY, "history->loaded.chosen < said->chosen", "false", COPIES),
    *((f"history: old disk votes below its promise {when} an election of {protocol}", HISTORY,
       "if (m->compare.nonce == self->self.birth.nonce && is_outdated(self, &m->compare))", "if (false)",
       f"disk goes back {when} an election of {protocol}")
      for when in ("after", "amid") for protocol in ("multipaxos", "raft")),
    ("history: witness is told what is not durable", HISTORY, "if (self->durable_puts == self->puts)", "if (true)",
     "unit-smr"),
    ("health: refused command counts as proof", HEALTH, "if (result->body.slot == 0)", "if (false)", UNIT),
    ("health: each caller orders a command", HEALTH, " || is_younger(&health->proofs[0], now, SHARED_FOR)", "", UNIT),
    ("health: old write counts as proof", "tools/monitor/evidence.c", " && age.value <= FRESH_MS", "", "unit-monitor"),
]
