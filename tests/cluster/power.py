"""Cuts the power before each flush of a program, and after its end, without ending the program.

The shim stops the program before each flush. A Disk notes what a power cut could leave, and lets the program go on:

    disk = Disk(place)
    disk.run([program, disk.path("out")])
    disk.check(lambda directory, cut: ...)      # each directory is what one cut has left

A cut between two flushes leaves nothing else than a cut just before the second can. Of what is not flushed, these
parts last in turn: nothing; each change of a name alone; all such changes but one; all of them; and all of them
with the bytes of one file.
"""

import contextlib
import dataclasses
import errno
import glob
import os
import shutil
import signal
import subprocess
import time

from harness import Skip, say
from lab import cluster as local, entries
from lab.checks import WAIT_TIMEOUT_S, Failure, poll, require
from lab.disks import Disks, is_all_flushed, play_back
from lab.processes import read, running, stat, write

CHUNK_BYTES = 64 * 1024
ZEROS = bytes(CHUNK_BYTES)
LOOK_EVERY_S = 0.001
STOP = "sync stop"
NODE = "disk"   # its name in Disks


def built(path):
    """Returns a file of the build, or of the tree. A mutant's build has its own files at the top."""
    build = local.build_directory()
    places = [f"{build}/{os.path.basename(path)}", f"{build}/{path}", f"{local.ROOT}/{path}"]
    return next(filter(os.path.isfile, places))


@dataclasses.dataclass(frozen=True)
class Content:
    """A file's bytes. Most of a journal and all of a reserve are zeros, which this leaves out."""
    size: int
    chunks: tuple[tuple[int, bytes], ...]

    @staticmethod
    def read(path):
        chunks, offset = [], 0
        with open(path, "rb", buffering=0) as file:
            try:
                while True:
                    offset = file.seek(offset, os.SEEK_DATA) // CHUNK_BYTES * CHUNK_BYTES
                    if chunk := os.pread(file.fileno(), CHUNK_BYTES, offset):
                        chunks += [(offset, chunk)] if chunk != ZEROS[:len(chunk)] else []
                    offset += CHUNK_BYTES
            except OSError as error:
                if error.errno != errno.ENXIO:   # no more data
                    raise
        return Content(os.path.getsize(path), tuple(chunks))

    def write(self, path):
        with open(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "wb", buffering=0) as file:
            file.truncate(self.size)
            for offset, chunk in self.chunks:
                os.pwrite(file.fileno(), chunk, offset)


def contents(directory):
    """Returns the Content of each file below it, and None for each directory, by their relative paths."""
    paths = sorted(glob.glob("**", root_dir=directory, recursive=True, include_hidden=True))
    return {path: None if os.path.isdir(f"{directory}/{path}") else Content.read(f"{directory}/{path}")
            for path in paths}


def sizes_of(files):
    return {path: content and content.size for path, content in files.items()}


def lay_out(files, directory):
    """Replaces a directory by one with these `contents`."""
    shutil.rmtree(directory, ignore_errors=True)
    os.mkdir(directory)
    for path, content in files.items():
        if content is None:
            os.mkdir(os.path.join(directory, path), 0o700)
        else:
            content.write(os.path.join(directory, path))


@dataclasses.dataclass
class Cut:
    """What one power cut leaves."""
    files: dict      # as `contents` returns them
    story: str       # when the power went, and what lasted
    known: object    # what `Disk.known` returned at the last moment at which a cut left these files
    is_last: bool    # the program had ended well


def thread_states(pid):
    """Returns the state of each thread of a process and of its children. T is stopped."""
    states = []
    for task in glob.glob(f"/proc/{pid}/task/*"):
        with contextlib.suppress(OSError):   # it has ended
            states += stat(f"{pid}/task/{os.path.basename(task)}")[:1]
            states += [state for child in read(task + "/children").split() for state in thread_states(child)]
    return states


class Disk:
    """A directory under the shim, and all that power cuts could have left of it so far."""

    def __init__(self, place):
        self._place, self._disks = place, Disks(place.path("disks"))
        if self._disks.shim is None:
            raise Skip("this build has no shim")
        self.root = place.path("disk")
        os.mkdir(self.root)
        write(place.path("said"), "")
        self.known = lambda: None   # the test's function that returns what the program has promised so far
        self.flushes = 0            # so far
        self._cuts = {}             # by their files
        self._seen = {}             # each Content once, which saves memory

    def path(self, name):
        return os.path.join(self.root, name)

    def clear(self, files=None):
        """Leaves only these `contents` on the disk, all of them flushed. The cuts so far stay."""
        lay_out(files or {}, self.root)
        shutil.rmtree(self._disks.directory)
        os.mkdir(self._disks.directory)

    @contextlib.contextmanager
    def running(self, command, rule=STOP):
        """Runs a program beside a block. With the default rule it goes on only during `wait`."""
        self._disks.tell(NODE, rule)
        with open(self._place.path("said"), "ab") as said, \
                running(command, self._disks.env(NODE, self.root), start_new_session=True, stdout=said,
                        stderr=said) as process:
            yield process

    def said(self):
        return read(self._place.path("said"))

    def wait(self, process, is_done=lambda: False):
        """Notes the cuts before each flush, until the program has ended or `is_done()`."""
        deadline = time.monotonic() + WAIT_TIMEOUT_S
        while process.poll() is None and not is_done():
            require(time.monotonic() < deadline, f"{process.args} makes no progress, and said: {self.said()}")
            if "T" not in thread_states(process.pid):
                time.sleep(LOOK_EVERY_S)
                continue
            began = time.monotonic()
            poll(lambda: self._freeze(process), WAIT_TIMEOUT_S, "it does not stop", LOOK_EVERY_S)
            self.flushes += 1
            self.note_cuts(f"before '{self._disks.strikes(NODE)[-1].partition(': ')[0]}', flush {self.flushes}")
            os.killpg(process.pid, signal.SIGCONT)
            deadline += time.monotonic() - began

    @staticmethod
    def _freeze(process):
        os.killpg(process.pid, signal.SIGSTOP)
        return set(thread_states(process.pid)) <= {"T"}

    def run(self, command, rule=STOP):
        """Runs a program, which has to end well, and notes all its cuts."""
        with self.running(command, rule) as process:
            self.wait(process)
        require(process.returncode == 0, f"{command} ended with {process.returncode}, and said: {self.said()}")
        self.note_cuts("after the end", is_last=True)

    def kill_before_flush(self, command, number, is_done=lambda: False):
        """Kills a program before that flush, from 0 on; the page cache keeps its changes. Returns false if the program
        has ended, or `is_done()`, before."""
        with self.running(command, f"sync kill skip={number}") as process:
            poll(lambda: process.poll() is not None or is_done(), WAIT_TIMEOUT_S, "it does not end", LOOK_EVERY_S)
            return process.poll() == -signal.SIGKILL

    def note_cuts(self, when, is_last=False):
        """No program may change the disk meanwhile."""
        known, history = self.known(), self._disks.history(NODE)
        trees = {"nothing": history.tree(lambda _: False), "all names": history.tree(lambda _: True)}
        for number in history.unflushed:
            trees[f"change {number} from the end"] = history.tree(lambda other, own=number: other == own)
            trees[f"all but change {number} from the end"] = history.tree(lambda other, own=number: other != own)
        files = {file for tree in trees.values() for file in tree.values() if not entries.is_directory(file)}
        written = {file: self._content(history.paths[file]) for file in files}
        flushed = {file: self._flushed(written[file], history.log_of(file)) for file in files}
        outcomes = {what: {path: flushed.get(file) for path, file in tree.items()} for what, tree in trees.items()}
        for path, file in trees["all names"].items():
            outcomes[f"all names, and the bytes of {path}"] = {**outcomes["all names"], path: written.get(file)}
        for what, left in reversed(outcomes.items()):
            self._cuts[frozenset(left.items())] = Cut(left, f"the power went {when}; {what} lasted", known, is_last)

    def _content(self, path):
        content = Content.read(path)
        return self._seen.setdefault(content, content)

    def _flushed(self, written, log):
        if is_all_flushed(log, written.size):
            return written
        copy = self._place.path("copy")
        written.write(copy)
        play_back(log, copy)
        return self._content(copy)

    def check_end(self):
        """After `run`: a cut takes nothing back."""
        written = contents(self.root)
        for cut in self._cuts.values():
            require(not cut.is_last or cut.files == written,
                    f"{cut.story}: it left {sizes_of(cut.files)}, and the program {sizes_of(written)}")

    def check(self, judge):
        """Calls judge(directory, cut) for each different cut so far, with a directory that holds its files. Then it
        forgets those cuts."""
        cuts, self._cuts = self._cuts, {}
        say(f"{len(cuts)} different cuts at {self.flushes} flushes")
        for cut in cuts.values():
            lay_out(cut.files, self._place.path("left"))
            try:
                judge(self._place.path("left"), cut)
            except (Failure, subprocess.TimeoutExpired) as error:
                raise Failure(f"{cut.story}: {error}\nit left {sizes_of(cut.files)}") from None
