"""Takes back the creations, renames and removals that no flush has made durable. tests/shim/entries.c notes them.

A change lasts once its directory was flushed; a rename, once the directory of the new name was. Until then a power cut
may take back any of them, in any order, with two limits that every file system keeps: a rename is undone as a whole,
and a change that lasts keeps the earlier changes of the same name.
"""

import collections
import ctypes
import dataclasses
import glob
import os
import shutil
import stat
import struct
import tempfile
from typing import Callable

Tree = dict[str, str]   # the id of each file and directory by its relative path; a directory precedes its contents

FIELDS = 7   # of a record
AT_FDCWD, AT_SYMLINK_NOFOLLOW, STATX_WANTED = -100, 0x100, 0x901   # of statx(2): type, inode and time of birth
STATX = struct.Struct("=28xH2xQ40xqI44xII112x")   # mode, inode, birth in s and ns, major and minor device
LIBC = ctypes.CDLL(None, use_errno=True)


def identify(path: str) -> str:
    """Returns the id that shim_identify gives that file or directory."""
    found = ctypes.create_string_buffer(STATX.size)
    if LIBC.statx(AT_FDCWD, os.fsencode(path), AT_SYMLINK_NOFOLLOW, STATX_WANTED, found) != 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()), path)
    mode, inode, born_s, born_ns, major, minor = STATX.unpack(found.raw)
    return f"{'d' if stat.S_ISDIR(mode) else 'f'}{major}.{minor}-{inode}-{born_s}.{born_ns}"


def is_directory(entry: str) -> bool:
    return entry.startswith("d")


@dataclasses.dataclass(frozen=True)
class Name:
    """A name that a call has changed."""
    directory: str
    name: str
    old: str   # the id that it had before, or "" if it was free


def read_changes(path: str) -> list[tuple[list[Name], bool]]:
    """Returns the names of each change, and whether a flush has followed it. The newest change comes first."""
    if not os.path.exists(path):
        return []
    with open(path, "rb") as log:
        fields = os.fsdecode(log.read()).split("\0")
    changes, flushed = [], set()
    aliases: dict[str, str] = {}   # a new directory may get the id of one that was removed within the same clock tick
    for first in reversed(range(0, len(fields) - FIELDS, FIELDS)):
        kind, *rest = fields[first:first + FIELDS]
        if kind == "all":
            break
        if is_directory(rest[2]):
            aliases[rest[2]] = f"{rest[2]} before {first}"
        names = [Name(aliases.get(directory, directory), name, aliases.get(old, old))
                 for directory, name, old in (rest[:3], rest[3:]) if directory]
        if kind == "flush":
            flushed.add(names[0].directory)
        else:
            changes.append((names, names[0].directory in flushed))
    return changes


class History:
    """A directory as it is now, and the changes that led there. No process may change it meanwhile."""

    def __init__(self, root: str, undo: str) -> None:
        self.root, self._undo = root, undo
        self.paths = {os.path.basename(path): path for path in glob.glob(f"{glob.escape(undo)}/*.kept/*")}   # of files
        self._listings: dict[str, dict[str, str]] = {}
        self._modes: dict[str, int] = {}
        self._top = self._scan(root) if os.path.isdir(root) else ""
        self._changes = read_changes(os.path.join(undo, "entries"))

    @property
    def unflushed(self) -> list[int]:
        """The numbers of the changes that a power cut may take back. The newest change has 0."""
        return [number for number, (_, is_flushed) in enumerate(self._changes) if not is_flushed]

    def _scan(self, path: str) -> str:
        entry = identify(path)
        if is_directory(entry):
            self._listings[entry] = {name: self._scan(os.path.join(path, name)) for name in os.listdir(path)}
            self._modes[entry] = stat.S_IMODE(os.stat(path).st_mode)
        else:
            self.paths[entry] = path
        return entry

    def log_of(self, file: str) -> str:
        """Returns the path of the undo log of a file's bytes, which need not exist."""
        return os.path.join(self._undo, file)

    def tree(self, lasts: Callable[[int], object]) -> Tree:
        """Returns the names that a power cut leaves. `lasts` decides on each number in `unflushed`."""
        listings = collections.defaultdict(dict, {entry: dict(names) for entry, names in self._listings.items()})
        settled: set[tuple[str, str]] = set()
        for number, (names, is_flushed) in enumerate(self._changes):
            places = {(name.directory, name.name) for name in names}
            is_gone = any(name.old.startswith("f") and name.old not in self.paths for name in names)
            if is_flushed or is_gone or places & settled or lasts(number):
                settled |= places
                continue
            for name in names:
                listings[name.directory][name.name] = name.old
        tree, waiting = {}, [("", self._top)]
        for path, directory in waiting:
            found = {os.path.join(path, name): entry for name, entry in sorted(listings[directory].items()) if entry}
            tree.update(found)
            waiting.extend(item for item in found.items() if is_directory(item[1]))
        return tree

    def build(self, tree: Tree, target: str, put_file: Callable[[str, str], object]) -> None:
        """Makes the tree in the directory `target`. `put_file` gets the id and the new path of each file."""
        for path, entry in tree.items():
            if is_directory(entry):
                os.mkdir(os.path.join(target, path), self._modes.get(entry, 0o700))
            else:
                put_file(entry, os.path.join(target, path))

    def put_back(self, tree: Tree) -> None:
        """Gives the directory itself these names. It may be a mount point, so it stays."""
        if tree == self.tree(lambda _: True):
            return
        present = [os.path.join(self.root, name) for name in os.listdir(self.root)]
        with tempfile.TemporaryDirectory(dir=self.root) as staged:
            self.build(tree, staged, lambda file, path: os.link(self.paths[file], path, follow_symlinks=False))
            for path in present:
                if is_directory(identify(path)):
                    shutil.rmtree(path)
                else:
                    os.remove(path)
            for name in os.listdir(staged):
                os.rename(os.path.join(staged, name), os.path.join(self.root, name))
