"""One mutant for each flush in the product, which leaves that call out. See mutants.py.

FLUSHES lists the calls of each file in their order: what the call flushes, and the tests that must miss it. A call that
no power cut can miss has the reason in place of those tests. flush_tests.py fails if a call has no row.
"""

import functools
import glob
import os
import re

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
PRODUCT = ("actors", "client", "manager", "server", "wire", "tools")
OTHERS = ("tools/bench/", "tools/lab/", "tools/rivals/")   # they flush only to measure
ARGUMENTS = functools.reduce(lambda inner, _: rf"\((?:[^()]|{inner})*\)", range(6), r"\(\)")
# A definition has a type or `def` before its name. sync_file_range makes nothing durable.
CALL = re.compile(r"(?<!^int )(?<!^def )\b(?:os\.)?(?:"
                  rf"(?:fsync|fdatasync|syncfs|msync|mdb_env_sync|wire_flush_\w+|flush_path){ARGUMENTS}"
                  r'|(?:(?<=os\.)|(?<![.`]))sync\(\)|sync "\$\w+"|(?:O|RWF)_D?SYNC(?= *[|,)]))', re.M)


class Needless(str):
    """Why no power cut misses a flush."""


REPLICA, KILLED = "power: each_flush[sorted]", "power: killed_first_start"
BACKUP, PRUNE, FOLLOWER = "power: backup_lasts", "power: pruning", "power: follower"
DUMP, KEYS, EXPORT = "power: dump_salvage", "power: key_files", "power: export"

FLUSHES = {
    "wire/cli/flush.c": [("any directory", KEYS), ("a file system", "power: may_not_read"), ("any path", KEYS)],
    "wire/auth/key_files.c": [("a key file", KEYS), ("a key file's name", KEYS)],
    "actors/os/small_file.c": [("a small file", "power: set_mark"), ("a small file's name", "power: set_mark")],
    "actors/storage/directory/aside.c": [
        ("the removal of the list of sorted files", "power: wipe"), ("the removal of the sorted files", "power: wipe"),
        ("the name of a damaged state", "power: put_aside"), ("the removal of a damaged state", "power: remove_aside")],
    "actors/storage/base.c": [("the name of the state's directory", "power: new_state")],
    "actors/storage/log/convert.c": [("a converted log", Needless("database_take_place flushes it before its rename"))],
    "actors/storage/lmdb/database.c": [
        ("a new data.mdb", "store-lives"), ("the name of a new data.mdb", "power: compacted"),
        ("the name of a data.mdb that a dead process made", "store-lives"), ("a commit of LMDB", REPLICA)],
    "actors/storage/directory/folder.c": [("a sorted file", REPLICA), ("the names of sorted files", REPLICA)],
    "actors/storage/log/journal.c": [
        ("the journal's head", REPLICA),
        ("a new journal's zeros", Needless("the flush of its head follows before any table names the journal")),
        ("the journal's name", REPLICA), ("a commit in the journal", REPLICA)],
    "actors/storage/directory/marks_file.c": [("the removal of the marks", "power: clear_marks")],
    "actors/storage/directory/retired.c": [
        ("the order to retire a disk", "power: [order"), ("each move of a retired file", "power: [retire"),
        ("the name of the folder for retired files", "power: [retire"), ("the end of a retirement", "power: [retire")],
    "actors/storage/log/store_open.c": [("the name of a replica's directory", KILLED)],
    "client/cli/dump_text.c": [("a dump", DUMP), ("a dump's name", DUMP)],
    "client/examples/config.c": [("the example's draft", "power: example")],
    "client/redis/engine/transfer/export.c": [
        ("an exported file", EXPORT), ("the names of exported files", EXPORT), ("the name of their folder", EXPORT),
        ("the name of the export", EXPORT)],
    "tools/admin/backup/archive.c": [
        ("the removal of a manifest", PRUNE), ("the removal of a backup's files", PRUNE),
        ("the mark of an unfinished backup", BACKUP), ("that mark's name", PRUNE), ("a backup's name", BACKUP),
        ("a manifest", BACKUP), ("the names of a backup's files", BACKUP), ("a manifest's name", BACKUP),
        ("the removal of the mark", BACKUP), ("the file of a partition", BACKUP)],
    "tools/admin/cluster/rebuild.c": [("the name of the rebuilt managers' directory", DUMP)],
    "tools/admin/follow/tape.c": [("the removal of a log", FOLLOWER)],
    "tools/admin/keys.c": [("the removal of a key", KEYS)],
    "tools/admin/replay/piece.c": [("the name of a follower's file", FOLLOWER), ("a follower's file", FOLLOWER)],
    "tools/course/launch": [("the first mark of a recipe's directory", "power: recipe")],
    "tools/hosts/agent.py": [("a host's file", "power: hosts_last[agent"), ("its name", "power: hosts_last[agent"),
                             ("any path on a host", "power: hosts_last")],
    "tools/hosts/state_file.py": [("the state file", "power: hosts_last[state"),
                                  ("the state file's name", "power: hosts_last[state")],
}


def read(source):
    with open(os.path.join(TOP, source), encoding="utf-8", errors="replace") as file:
        return file.read()


def sources():
    """The product's C files, Python files and scripts."""
    paths = [path for folder in PRODUCT for path in glob.glob(f"{folder}/**", root_dir=TOP, recursive=True)]
    return [path for path in paths if os.path.splitext(path)[1] in (".c", ".py", "") and not path.startswith(OTHERS)
            and os.path.isfile(os.path.join(TOP, path))]


def without(call):
    """Returns the old text, which begins as early as it must to be unique, and the new one."""
    text, begin = call.string, call.start()
    while begin > 0 and text.count(text[begin:call.end()]) > 1:
        begin -= 1
    return text[begin:call.end()], text[begin:call.start()] + ("true" if call[0].startswith("sync ") else "0")


FLUSH_MUTANTS = [
    *((f"no flush of {what}", source, *without(call), killer) for source, rows in FLUSHES.items()
      for call, (what, killer) in zip(CALL.finditer(read(source)), rows) if not isinstance(killer, Needless)),
    ("no flush of the names above a new directory's", "wire/cli/flush.c", "        if (code != 0 && code != EACCES",
     "        if (code == 0 || code != EACCES", KILLED),
    ("no flush of sorted files' names before their list", "actors/storage/files/files_write.c",
     "self->disk.ops->flush_names(self->disk.self)", "WIRE_OK", REPLICA),
    ("no flush of a follower's log before its moment", "tools/admin/follow/tape.c", "tape_sync(self);",
     "WIRE_EXIT_OK;", FOLLOWER),
    ("no flush of a follower's moment", "tools/admin/follow/tape.c", "piece_sync(&self->list)",
     "fflush(self->list.file)", FOLLOWER),
    ("no flush of a sealed file", "tools/admin/replay/piece.c", "status = piece_sync(self);", ";", BACKUP),
    ("first start of a server without managers ends halfway", "server/join.c",
     "node_identity(node)->partitions != 0", "true", KILLED),
]
