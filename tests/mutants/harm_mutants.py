"""Mutants of the rules that keep slowness and full disks from costing data: see mutants.py."""

LAG, ROOM, REFILL = "smr/lag/lag.c", "smr/applier/applier_room.c", "smr/refill.c"
KEEPER, BASE, GUEST = "smr/keeper/learner_snapshot.c", "actors/storage/db/state_db_damage.c", "server/joiner/guest.c"
UNIT = "unit-smr"

HARM_MUTANTS = [
    ("harmless: far member is expelled", LAG, "return !is_borne && ", "return (is_borne || true) && ", UNIT),
    ("harmless: far member is not named", LAG, " && !self->is_far)", ")", UNIT),
    ("harmless: lagging checkpoints are overlooked", ROOM, "(self->pressed || self->gap > 0)", "false", UNIT),
    ("harmless: any long checkpoint is evidence", ROOM, "(self->pressed || self->gap > 0)", "true", UNIT),
    ("harmless: a follower's checkpoints count", LAG, " && self->leads)", ")", UNIT),
    ("harmless: a head's checkpoints do not count", "smr/chain/forwarder.c",
     "lag.leads = self->state == FORWARDER_ACTIVE", "lag.leads = false", UNIT),
    ("harmless: peers' checkpoints are quick", LAG, "[SMR_LAG_CHECKPOINTS] = wait_of(m->pong.commit)",
     "[SMR_LAG_CHECKPOINTS] = 0", UNIT),
    ("harmless: peers hear of no checkpoint", "smr/keeper/pings.c", "self->pings.checkpoint_time", "0", UNIT),
    ("harmless: successor's checkpoints do not matter", LAG, "peaks[SMR_LAG_CHECKPOINTS] - CHECKPOINT_QUICK",
     "0", UNIT),
    ("harmless: a replica refills itself", REFILL, "sound & ~(1U << own)", "sound", UNIT),
    ("harmless: half of the voters refill", REFILL, "- 1)) > voters", "- 1)) >= voters", UNIT),
    ("harmless: old voters need not refill", REFILL, "electorate->before == 0 ||", "true ||", UNIT),
    ("harmless: new disk relies on any peer", KEEPER, "self->votes || self->adopted ?", "true ?", UNIT),
    ("harmless: new disk never makes room", KEEPER, "self->votes || self->adopted ?", "self->votes ?", UNIT),
    ("harmless: state of an uncut log makes room", KEEPER, "= self->hard.cut == 0;", "= false;", UNIT),
    ("harmless: guest never makes room", GUEST, "    self->known = joiner->plan.electorate;\n", "", "unit-server"),
    ("harmless: base discards a state that is to stay", BASE, "!has_state || keeps_state",
     "!has_state || (keeps_state && false)", "unit-actors"),
]
