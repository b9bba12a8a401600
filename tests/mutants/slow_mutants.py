"""Mutants of how replicas find out that they are slow, and of what their groups do then: see mutants.py."""

LAG, PINGS, EPOCH = "smr/lag/lag.c", "smr/keeper/pings.c", "smr/chain/forwarder_epoch.c"
SLOW, HAND, UNIT = "smr/proposer/slow.c", "smr/proposer/handover.c", "unit-smr"

SLOW_MUTANTS = [
    ("slow: peers are not compared with", LAG, " && is_faster(self, &self->peers[i], part)", "", "slow machines"),
    ("slow: a peer's other parts do not matter", LAG,
     " && longest_wait(peer) < lag - pauses", " + 0 * pauses", UNIT),
    ("slow: pauses are blamed on the network", LAG, "< lag - pauses", "< lag - 0 * pauses", UNIT),
    ("slow: one faster peer is enough", LAG, "(self->is_slow ? 1 : smr_quorum(voters))", "1", UNIT),
    ("slow: any wait is evidence", LAG, "self->lags[part] >= LAG_MIN && ", "", UNIT),
    ("slow: a silent peer is fast", LAG, "at != 0 && now - at < FRESH", "at != 0", UNIT),
    ("slow: relapses are forgiven at once", LAG, "relapses ? HOLD_GROWTH * self->hold : HOLD_MIN", "HOLD_MIN", UNIT),
    ("slow: a held peer is fast", LAG, "peer->is_slow ? SLOW_PEER_WAITS : 0", "0", UNIT),
    ("slow: distance is slowness", LAG, "self->timing.far + ", "", UNIT),
    ("slow: short pauses hide between ticks", LAG, "bool is_close = looks_closely(self, now);",
     "bool is_close = false;", UNIT),
    ("slow: a rhythm hides between rounds", LAG, "draw_round_gap(self);", "draw_around(self, self->timing.ping);",
     UNIT),
    ("slow: a stuck sibling is overlooked", LAG, "    note_silences(self, now, stood_still);\n", "", UNIT),
    ("slow: a late answer counts", LAG, "m->pong.at <= (uint64_t)peer->pinged_at || ", "", UNIT),
    ("slow: a commit's size is not excused", "smr/keeper/slots.c",
     "    self->pings.put_bytes += entry->batch->size;\n", "", UNIT),
    ("slow: the thread is blamed for commits", PINGS, "    pings->steps.last = now;", "    (void)0;", "slow machines"),
    ("slow: leader stays", SLOW, "leads && smr_lag_gives_way(&self->lag)", "false", "slow machines"),
    ("slow: follower answers reads", "smr/proposer/spread.c", "!smr_lag_gives_way(&self->lag)", "true", UNIT),
    ("slow: any follower succeeds", SLOW, "smr_lag_fastest(&self->lag, now, bits)", "WIRE_NO_REPLICA", UNIT),
    ("slow: slow replicas pass the leadership around", SLOW, "smr_lag_well_bits(&self->lag, now) & ", "", UNIT),
    ("slow: hand-over is too quick for a slow link", HAND, "self->lag.lags[SMR_LAG_NETWORK]", "0", UNIT),
    ("slow: member holds a resize up", EPOCH, " && !resizes", "", UNIT),
    ("slow: slow follower succeeds", HAND, "        bits &= ~self->avoided;", "        (void)0;", UNIT),
    ("slow: preferred replica leads while slow", "smr/proposer/prefer.c", "(self->avoided >> i & 1) == 0", "true",
     UNIT),
    ("slow: member leaves less than a majority", EPOCH, " && others >= smr_quorum(self->replica_count)", "", UNIT),
    ("slow: member returns while slow", EPOCH, "near && !self->gives_way", "near", "chains"),
]
