"""Mutants of the store of sorted files that the simulator's seeds notice. See mutants.py."""

READ, WRITE, ROOM = (f"actors/storage/files/files_{name}.c" for name in ("read", "write", "room"))
SORTED, EXPIRIES = "actors/storage/sorted/sorted.c", "actors/storage/sorted/expiries.c"
POWER, SNAPSHOTS = "power cuts of sorted files", "snapshots of sorted files"
FULL, DAMAGE = "full disks of sorted files", "damaged sorted files"

FILES_MUTANTS: list[tuple[str, ...]] = [("seeds with sorted files: " + name, *rest) for name, *rest in [
    # checkpoints
    ("list names files whose names are not flushed", WRITE, "self->disk.ops->flush_names(self->disk.self)", "WIRE_OK",
     POWER),
    ("list names files whose bytes are not flushed", WRITE, "close(self->disk.self, handle, keeps)",
     "close(self->disk.self, handle, false)", POWER),
    ("checkpoint drops its deletes", SORTED, "        sorted_deletes_add(self, key);\n", "", POWER),
    ("checkpoint without room counts as saved", WRITE, "return error == WIRE_OK ? WIRE_OK : WIRE_FULL;",
     "return WIRE_OK;", FULL),
    ("readers see a list that was not stored", WRITE, "error == WIRE_OK ? list : self->current", "list", FULL),
    ("damaged record counts as absent", READ, "WIRE_DAMAGED)\n        files_damaged(self);", "WIRE_DAMAGED)\n        ;",
     DAMAGE),
    ("expiry index keeps what was removed", EXPIRIES, '"+", changes[i].holds)', '"+", true)', POWER),
    # snapshots
    ("snapshot joins the old pairs", SORTED, "    sorted_draft_drop(&draft, SORTED_PAIRS);\n", "", SNAPSHOTS),
    ("snapshot joins an earlier one", SORTED, "    if (self->is_afresh)\n        drop_staged(self, &draft);\n", "",
     SNAPSHOTS),
    ("snapshot keeps the old image", SORTED, "SORTED_STAGED);\n    return finish(self, WIRE_OK, &draft, image);",
     "SORTED_STAGED);\n    return finish(self, WIRE_OK, &draft, span_of(NULL, 0));", SNAPSHOTS),
    ("view does not keep its files", (READ, READ),
     ("atomic_fetch_add(&view->list->readers, 1);", "atomic_fetch_sub(&self->list->readers, 1);"), ("", ""), SNAPSHOTS),
    # admission
    ("writes are admitted on a full disk", ROOM, "[SORTED_ADMISSION] = less(room, for_merges)",
     "[SORTED_ADMISSION] = UINT32_MAX", FULL),
    ("writes are admitted without inodes", ROOM, "[SORTED_ADMISSION] = 32", "[SORTED_ADMISSION] = 0", FULL),
    ("checkpoint writes without room", WRITE, "return files_room_for(store, need);",
     "return need == SORTED_CHECKPOINT ? UINT32_MAX : files_room_for(store, need);", FULL),
    ("snapshot takes the log's room", SORTED, ".need = SORTED_OPTIONAL,", ".need = SORTED_CHECKPOINT,", FULL),
]]
