"""Mistakes that stop a connected majority."""

FETCH = "smr/snapshot/fetch.c"
STREAMER = "smr/snapshot/streamer.c"
SLOTS = "smr/keeper/slots.c"
TROUBLE = "tools/monitor/trouble.c"

PROGRESS_MUTANTS = [(f"progress: {name}", *rest) for name, *rest in [
    ("fetch waits for a dead source", FETCH, "if (!self->has_idle_offer)", "if (latest > 0)",
     "snapshots of a majority"),
    ("fetch waits for a source that died halfway", FETCH, "wire_time_min(latest,", "wire_time_max(latest,",
     "unit-smr"),
    ("fetch drops a slow peer's first piece", FETCH, "owes_since[peer] == 0", "owes_since[peer] >= 0", "unit-smr"),
    ("fetch waits for each dead peer anew", FETCH, "wire_time_max(self->alone_since, self->piece_at)",
     "wire_time_max(self->asked, self->piece_at)", "unit-smr"),
    ("fetch counts an outage as work", FETCH, "self->repeats = 1;", "", "unit-smr"),
    ("fetch never comes to the leader", FETCH, "self->tried | 1u << peer", "0", "unit-smr"),
    ("fetch leaves a slow peer for a busy one", FETCH, "|= !denied->busy &&", "|=", "unit-smr"),
    ("deaf reader keeps the streamer busy", STREAMER, "*last = piece->checksum;", "", "unit-smr"),
    ("deaf reader earns time in each new view", STREAMER, "self->opened = now;",
     "self->opened = now; memset(self->last_piece, 0, sizeof self->last_piece);", "unit-smr"),
    ("outages protect a silent reader's view", STREAMER, "smr_snapshot_longest_transfer(self->bytes)", "WIRE_NEVER",
     "unit-smr"),
    ("work does not protect a reader's view", STREAMER, "now + KEPT_FOR + worked", "now + KEPT_FOR + 0 * worked",
     "unit-smr"),
    ("second reader locks the first one out", STREAMER, " && m->snapshot_ask.snapshot != self->snapshot;", ";",
     "unit-smr"),
    ("full replica cuts what a majority has not recorded", SLOTS, "!is_recorded(self, slot)", "!is_recorded(self, 0)",
     "unit-smr"),
    ("chosen slot is reported before it is recorded", "smr/keeper/compare.c", "answer.chosen > self->put_chosen",
     "false", "unit-smr"),
    ("idle peer's last slot has no witness", "smr/keeper/compare.c", "position.chosen >= slot;",
     "position.chosen + 1 >= slot;", "unit-smr"),
    ("log is cut amid a dispute", SLOTS, "(self->marks.opponents &", "(0 &", "wrong copies"),
    ("deaf member stays in its chain", "smr/chain/forwarder_epoch.c", "stuck || is_deaf ||",
     "stuck || (is_deaf && stuck) ||", "one member"),
    ("surplus member leaves the chain to a dead one", "smr/chain/forwarder_epoch.c",
     "lets_go(self, reached(self, now))", "lets_go(self, UINT64_MAX)", "one member"),
    ("forwarder hides a damaged slot", "smr/chain/forwarder_epoch.c", "self->damaged = slot;", "", "damaged open slot"),
    ("status overlooks a chain's damaged chosen slot", TROUBLE, "return chosen != 0 ? chosen :", "return",
     "damaged chosen slot"),
    ("status overlooks a chain's lost state", TROUBLE, 'picture_figure(replica, "acceptor.stateless").value != 0',
     "false", "damaged state of a chain"),
    ("status gives up a chain with a sound member", TROUBLE, "(whole & ~damaged) == 0", "damaged != 0", "unit-monitor"),
    ("status gives up a chain whose member is being repaired", TROUBLE, '"fetch.bytes").value == 0',
     '"fetch.bytes").value >= 0', "unit-monitor"),
    ("status tells a damaged chain to start and to wait", TROUBLE, "found->kind == TROUBLE_CHAIN_DAMAGED", "false",
     "unit-monitor"),
]]
