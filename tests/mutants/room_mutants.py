"""Mutants of the rules that admit only writes which a checkpoint has room for: see mutants.py."""

APPLIER, KEEPER, PROPOSER = "smr/applier/applier_room.c", "smr/keeper/room.c", "smr/proposer/disk.c"
SPACE, DATABASE = "actors/storage/base_space.c", "actors/storage/database.c"
UNIT, FILES = "unit-smr", "unit-space"

ROOM_MUTANTS = [
    ("room: growth goes on while checkpoints fail", APPLIER, "applier_is_failing(self) || self->starved", "false", UNIT),
    ("room: free pages take any value", APPLIER, "if (space->fresh_bytes >= need)",
     "if (space->fresh_bytes + space->reusable_bytes >= need)", UNIT),
    ("room: few gaps take any number of values", APPLIER, "room_for_large_values(self) >= need ?", "true ?", UNIT),
    ("room: a command may copy any amount", APPLIER, "2 * limit <= spare_bytes / COPY_SHARE", "spare_bytes > 0", UNIT),
    ("room: full map takes small values", APPLIER, " < need - IN_FLIGHT_BYTES / 2)", " == UINT64_MAX)", UNIT),
    ("room: managers refuse commands", APPLIER, "base == NULL || !admits_by_room(self)", "base == NULL", UNIT),
    ("room: checkpoint waits until large values are refused", APPLIER, "(may_be_large &&", "(!may_be_large &&", UNIT),
    ("room: checkpoints use up the disk during a backup", APPLIER, "return self->space.is_viewed &&",
     "return false &&", UNIT),
    ("room: full state is not told", KEEPER, " || self->is_state_full;", ";", UNIT),
    ("room: limit is told once", KEEPER, "now >= self->limit_again", "false", UNIT),
    ("room: log grows behind a slow applier", KEEPER, "if (!has_slots || ", "if (has_slots || ", UNIT),
    ("room: large values are ordered", "smr/calls.c", " && call.value_bytes <= value_bytes_max", "", UNIT),
    ("room: one follower's limit binds", PROPOSER, "!majority_has_room(self, now, other + 1)",
     "!majority_has_room(self, now, other + 1) + 1", UNIT),
    ("room: leader hands over during a checkpoint", PROPOSER, "self->had_room_at >= LACK_PATIENCE",
     "self->had_room_at > 0", UNIT),
    ("room: deletes wait for a checkpoint that fails", "smr/api/api_requests.c",
     "self->pressed_by_disk && request->traits.frees_room", "false", UNIT),
    ("room: gaps are measured in the whole map", "actors/storage/gaps.c", "readers, database_extent(env))",
     "readers, map_bytes)", FILES),
    ("room: gaps count under a view", SPACE, "!atomic_load(&self->viewed) && ", "", FILES),
    ("room: state does not know its map", SPACE, "atomic_load(&self->reserved), in_map)",
     "atomic_load(&self->reserved), UINT64_MAX)", FILES),
    ("room: state ignores a quota", SPACE, "&self->is_at_quota, !is_given", "&self->is_at_quota, false", FILES),
    ("room: state has no floor", SPACE, "FLOOR_BYTES, STORE_START_BYTES", "0, STORE_START_BYTES", FILES),
    ("room: log ignores a quota", "actors/storage/store.c", "if (self->is_at_quota)", "if (false)", FILES),
    ("room: failed commit keeps the disk", DATABASE, "        shorten(file, database_extent(env), reserved);",
     "        (void)reserved;", FILES),
    ("room: start takes nothing back", DATABASE, "    if (has_them)", "    if (false)", FILES),
    ("room: log keeps its free pages on a short disk", "actors/storage/store_compact.c",
     "self->allocated < 2 * STORE_LOW_BYTES)", "self->allocated == 0)", "unit-compaction"),
    ("room: any growth makes a view dear", "actors/storage/base_read.c", "grown >= (uint64_t)WIRE_SPARED_BYTES",
     "grown > 0", FILES),
]
