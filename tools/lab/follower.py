"""The resident's backup (resident.py): a `madkv-admin backup --follow` that began before an operation.

It must live through the operation, make a full backup after it, and restore the right pairs. Those are keys of its own
in all partitions, and the resident's counters, which it notes five times a second.
"""

import bisect
import contextlib
import datetime
import fcntl
import glob
import json
import os
import re
import time
from collections.abc import Callable, Iterator, Mapping
from typing import Any

from lab import cluster as local
from lab.checks import at_work, poll, require, wait_until
from lab.processes import Ended, execute, read, running

KEYS = 32           # of its own; enough for each partition
EVERY_MS = 1000     # between two moments
KEEP_S = 12         # so it makes a full backup every 6 s
NOTE_EVERY_S = 0.2
EXIT_IDENTITY = 3   # the status of a follower whose cluster was replaced
LIMIT_S = 120.0     # only ends a wait that hangs


def now_ms() -> int:
    """As the follower reads the time."""
    return time.time_ns() // 1_000_000


def offline(*words: str) -> Ended:
    """Runs a command of madkv-admin that needs no cluster."""
    return execute([local.program_path("madkv-admin"), *words])


class Follower:  # pylint: disable=too-many-instance-attributes
    """It does nothing until `start`."""

    def __init__(self, manager_addrs: str, client: Any, counts: Mapping[str, int]) -> None:
        """`counts`: by key, the last answer to additions that other threads make one after the other."""
        self._managers, self._client, self._counts = manager_addrs, client, counts
        self._stack = contextlib.ExitStack()
        self._process: Any = None
        self._path = ""
        self._notes: list[tuple[int, int, dict[str, int]]] = []   # the counts between two times
        self._pairs: dict[str, str] = {}
        self._turn = 0

    def start(self, path: str) -> None:
        """Follows into a new directory. It waits for servers of 0.5.0 to be upgraded, and does nothing if the key is no
        admin's."""
        self._path, self._notes = path, []
        self._pairs = {f"{os.path.basename(path)}/{number}": "first" for number in range(KEYS)}
        self._client.put_many(self._pairs)
        self._run()
        wait_until("followed", lambda: "can be restored" in self._said() or self._process.poll() is not None, LIMIT_S)
        if "lacks the right admin" in self._said():
            self._process = None
        else:
            self._stack.enter_context(at_work(self._note, NOTE_EVERY_S))

    def stop(self) -> None:
        """Kills it."""
        self._stack.close()

    def _run(self) -> None:
        command = [local.program_path("madkv-admin"), "--manager_addrs", self._managers, "backup", "--follow",
                   self._path, "--every", f"{EVERY_MS}ms", "--keep_for", f"{KEEP_S}s"]
        with open(self._path + ".log", "ab") as log:
            self._process = self._stack.enter_context(running(command, stdout=log, stderr=log))

    def _said(self) -> str:
        return read(self._path + ".log")

    def _note(self) -> None:
        began_ms, counts = now_ms(), dict(self._counts)
        self._notes.append((began_ms, now_ms(), counts))

    def _require_alive(self) -> None:
        require(self._process.poll() is None, f"the follower has ended:\n{self._said()[-1500:]}")

    def _wait(self, what: str, condition: Callable[[], int]) -> int:
        def holds() -> int:
            self._require_alive()
            return condition()
        return int(poll(holds, LIMIT_S, f"not {what} within {LIMIT_S:g} s: see {self._path}.log", NOTE_EVERY_S))

    def follow_restored_cluster(self) -> None:
        """A restored cluster is another one, so it gets a new directory, as the runbook says. The old follower
        may have noticed that cluster and ended."""
        if self._process:
            if self._process.poll() != EXIT_IDENTITY or "addresses lead to cluster" not in self._said():
                self._require_alive()
            self.stop()
            self._times()
            self.start(self._path + "-restored")

    # -- what must hold

    def _times(self) -> list[tuple[int, int]]:
        """Those that `check` lists. It must find no damage."""
        done = offline("--json", "check", self._path)
        require(done.status in (0, 1), f"check of {self._path} ended with {done.status}: {done.stderr}")
        return [(span["from_ms"], span["to_ms"]) for span in json.loads(done.stdout)["times"]]

    def _judge(self, time_ms: int) -> tuple[int, dict[str, str]]:
        """Restores that time, and judges the counters. Returns the moment and its pairs."""
        done = offline("dump", "--backup", self._path, "--until", f"@{time_ms // 1000}.{time_ms % 1000:03}")
        pairs = dict(re.findall(r"^PUT (\S+) (\S+)$", done.succeeded(), re.M))
        printed = done.stderr.partition("the moment is '")[2].partition(" UTC'")[0]
        moment_ms = round(datetime.datetime.fromisoformat(printed + "+00:00").timestamp() * 1000)
        before = bisect.bisect_left(self._notes, moment_ms, key=lambda note: note[1])
        after = bisect.bisect_right(self._notes, moment_ms, key=lambda note: note[0])
        most = self._notes[after][2] if after < len(self._notes) else dict(self._counts)
        for key, count in most.items():
            least = self._notes[before - 1][2].get(key, 0) if before else 0
            require(least <= int(pairs.get(key, 0)) <= count + 1,
                    f"the moment {printed} has {key} = {pairs.get(key)}, expected {least} to {count + 1}")
        require(pairs.keys() >= self._pairs.keys(), f"the moment {printed} lacks {self._pairs.keys() - pairs.keys()}")
        return moment_ms, pairs

    @contextlib.contextmanager
    def _unpruned(self) -> Iterator[None]:
        """Locks the oldest full backup, as a restore does."""
        def lock_oldest() -> bool:
            for manifest in sorted(glob.glob(f"{self._path}/*-full/manifest"))[:1]:
                with contextlib.suppress(FileNotFoundError):
                    directory = os.open(os.path.dirname(manifest), os.O_RDONLY)
                    stack.callback(os.close, directory)
                    fcntl.flock(directory, fcntl.LOCK_SH)
                    return os.path.exists(manifest)
            return False
        with contextlib.ExitStack() as stack:
            wait_until("locked (the oldest full backup)", lock_oldest)
            yield

    def require_restores(self) -> None:
        """Waits for another full backup. The newest moment must then have the right pairs."""
        if not self._process:
            return
        if self._process.poll() is not None and "following cluster" not in self._said() and "0.5.0" in self._said():
            self._run()
        fulls = self._said().count("backed up into")
        self._turn += 1
        changes = dict.fromkeys(sorted(self._pairs)[::2], f"turn{self._turn}")
        self._client.put_many(changes)
        self._pairs.update(changes)
        self._wait("backed up in full", lambda: self._said().count("backed up into") > fulls)
        wanted_ms = now_ms()

        def newest_ms() -> int:
            times = self._times()
            return times[-1][1] if times and times[-1][1] > wanted_ms else 0
        with self._unpruned():
            _, pairs = self._judge(self._wait("restorable", newest_ms))
        require(pairs.items() >= self._pairs.items(), f"the newest moment lacks {self._pairs.items() - pairs.items()}")

    def require_all_restore(self) -> str:
        """Restores each moment that `check` lists. Returns what was done."""
        count = 0
        with self._unpruned():
            for first_ms, time_ms in self._times():
                while time_ms >= first_ms:
                    moment_ms, _ = self._judge(time_ms)
                    require(moment_ms >= first_ms, f"check lists {time_ms}, which restores {moment_ms}")
                    count += 1
                    time_ms = min(moment_ms - 1, time_ms - EVERY_MS // 10)   # an idle time is its own moment
        return (f"a follower has made {self._said().count('backed up into')} full backups, and each of the {count} "
                "moments that it has now restores the right counts")
