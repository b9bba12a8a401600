"""Guests: programs that use a cluster through all faults, and what must hold of them afterwards.

    with Programs(cluster.manager_addrs, "r1-", place) as programs:
        ...
    programs.judge()

A guest is a subclass of Guest with a place in GUESTS. tools/torment makes one of each for a round, enters it while
the cluster is healthy, leaves it once the cluster is healed, and then prints what its judge() returns.
"""

import abc
import collections
import ctypes
import functools
import importlib
import os
import random
import shutil
import subprocess
import sys
import threading
import types
from collections.abc import Callable
from typing import TYPE_CHECKING

from lab import cluster as local
from lab.checks import Failure, require, wait_until
from lab.processes import Ended, execute, read, write

if TYPE_CHECKING:
    import madkv

ADDITIONS = "5"        # of one process
USERS = 2              # of each program, at the same time
EMPTY = 8              # how a pop ends that finds no task
UNKNOWN = "may or may not have been applied"   # in the error of a write whose outcome is unknown
# Whoever finds somebody else in there says so.
HOLD = 'flock -n "$0" sh -c \'n=$(cat "$0"); echo $((n + 1)) >"$0"\' "$0" || exit 99'

ACCOUNTS = 8
BALANCE = 1000         # of each, at first
TELLERS = 2            # transfers at the same time
AUDIT_PAUSE_S = 0.5
COPY_PAUSE_S = 3.0     # before a backup or a dump
COPY_LIMIT_S = 180.0   # for the first backup that comes about, and for the first dump
NOT_DONE = 1           # exit status of a backup that faults have prevented

PREFIX = "mirrored/"   # of the mirror's keys
KEYS = 10_000
WRITERS = 2     # each has keys of its own
PAUSE_S = 0.02  # between two commands of a writer


def is_sanitized() -> bool:
    """A test may choose its build after this module was imported."""
    return os.environ.get("MADKV_BUILD") in ("asan", "tsan")


def library_directory() -> str:
    """Where the build has libmadkv.so."""
    return os.path.join(local.build_directory(), "client")


@functools.cache
def python_module() -> types.ModuleType:
    """The tree's module madkv. Python cannot load a library with a sanitizer, so it then takes that of `rel`."""
    directory = os.path.join(local.build_directory("rel"), "client") if is_sanitized() else library_directory()
    ctypes.CDLL(os.path.join(directory, "libmadkv.so.0"))  # so the module finds this one
    sys.path.append(os.path.join(local.ROOT, "client"))
    return importlib.import_module("madkv")


def run(program: str, managers: str, *words: str, stdin: str = "") -> str:
    """What a command of madkv-client or madkv-admin prints; it has to end well."""
    done = execute([local.program_path(program), "--manager_addrs", managers, *words], stdin=stdin)
    require(done.status == 0, f"{program} {' '.join(words)} ended with {done.status}: {done.stderr.strip()}")
    return done.stdout


class Guest(abc.ABC):
    """Threads that use a cluster again and again from entry to exit. Its keys begin with `prefix`, and its files
    are in `directory`. A write with an unknown outcome is a failure."""

    def __init__(self, manager_addrs: str, prefix: str, directory: str) -> None:
        self.managers = manager_addrs   # for the programs that it starts; may be changed meanwhile
        self.prefix = prefix
        self.directory = directory
        self.stopped = threading.Event()
        self.problems: list[str] = []   # that ended a thread
        self._threads: list[threading.Thread] = []

    @abc.abstractmethod
    def uses(self) -> list[Callable[[], None]]:
        """What each thread repeats."""

    @abc.abstractmethod
    def judge(self) -> str:
        """Requires what must hold, of a healthy cluster that no guest calls any more; returns what was done."""

    def __enter__(self) -> "Guest":
        self._threads = [threading.Thread(target=self._repeat, args=(use,), daemon=True) for use in self.uses()]
        for thread in self._threads:
            thread.start()
        return self

    def __exit__(self, kind: object, *rest: object) -> None:
        """Processes that have begun end by themselves, once the cluster answers."""
        self.stopped.set()
        for thread in self._threads:
            thread.join()

    def _repeat(self, use: Callable[[], None]) -> None:
        try:
            while not self.stopped.is_set():
                use()
        except (OSError, ValueError, Failure) as error:
            self.problems.append(str(error))

    def example(self, program: str, *words: str, allowed: tuple[int, ...] = (0,)) -> Ended:
        """Runs a program of client/examples/, which has to end with one of these statuses."""
        done = execute([local.program_path("example-" + program), self.managers, *words])
        require(done.status in allowed and UNKNOWN not in done.stderr,
                f"{program} {' '.join(words)} ended with {done.status}: {done.stderr.strip()}")
        return done


class Programs(Guest):
    """A counter, a lock and a queue (client/examples/), each used by several processes at once: every addition counts
    once, no two holders of the lock run at the same time, each task goes to one program, and none is lost."""

    def __init__(self, manager_addrs: str, prefix: str, directory: str) -> None:
        super().__init__(manager_addrs, prefix, directory)
        self._held = write(os.path.join(directory, prefix + "held"), "0\n")
        self._added: list[int] = []    # by each process
        self._ran: list[int] = []      # exit statuses of commands under the lock
        self._pushed: list[str] = []
        self._popped: list[str] = []

    def uses(self) -> list[Callable[[], None]]:
        return [functools.partial(use, user)
                for use in (self._add, self._hold, self._push, self._pop) for user in range(USERS)]

    def _run(self, program: str, name: str, *words: str, allowed: tuple[int, ...] = (0,)) -> tuple[int, str]:
        """Exit status and output."""
        done = self.example(program, self.prefix + name, *words, allowed=allowed)
        return done.status, done.stdout

    # -- what they do

    def _add(self, _: int) -> None:
        self._run("counter", "visits", "1", ADDITIONS)
        self._added.append(int(ADDITIONS))

    def _hold(self, _: int) -> None:
        """Status 1: the lock was lost while the cluster did not answer, and the command was ended."""
        status = self._run("lock", "nightly", "sh", "-c", HOLD, self._held, allowed=(0, 1))[0]
        self._ran.append(status)

    def _push(self, user: int) -> None:
        task = f"{user}.{len(self._pushed)}"
        self._run("queue", "mail", "push", task)
        self._pushed.append(task)

    def _pop(self, _: int) -> None:
        status, said = self._run("queue", "mail", "pop", allowed=(0, EMPTY))
        if status == 0:
            self._popped.append(said.strip())

    # -- what must hold

    def judge(self) -> str:
        require(not self.problems, "; ".join(self.problems))
        _, total = self._run("counter", "visits", "0")
        added = sum(self._added)
        require(int(total) == added, f"the counter is {total.strip()} after {added} additions")
        held = int(read(self._held))
        require(self._ran.count(0) <= held <= len(self._ran),
                f"{held} commands counted themselves; {self._ran.count(0)} of {len(self._ran)} ended well")
        while (popped := self._run("queue", "mail", "pop", allowed=(0, EMPTY)))[0] == 0:
            self._popped.append(popped[1].strip())
        require(sorted(self._popped) == sorted(self._pushed),
                f"{len(self._pushed)} tasks were pushed, and {len(self._popped)} popped")
        return (f"{added} additions, {len(self._ran)} commands under the lock and {len(self._pushed)} tasks, "
                "each counted once")


def balances(dump: str) -> dict[str, int]:
    """The accounts of a dump."""
    return {words[1]: int(words[2]) for words in map(str.split, dump.splitlines()) if words[0] == "PUT"}


class Bank(Guest):
    """The example transfer moves money between accounts of both partitions. The example audit, dumps of one moment
    and the last backup must find all of it, and in the end each transfer has counted once."""

    def __init__(self, manager_addrs: str, prefix: str, directory: str) -> None:
        super().__init__(manager_addrs, prefix + "account", directory)
        self._names = [f"{self.prefix}{number}" for number in range(ACCOUNTS)]
        self._moved: list[tuple[str, str, int]] = []
        self._counts: collections.Counter[str] = collections.Counter()
        self._backup = os.path.join(directory, self.prefix + "-backup")

    def uses(self) -> list[Callable[[], None]]:
        return [self._transfer] * TELLERS + [self._audit, self._copy]

    def __enter__(self) -> "Guest":
        run("madkv-client", self.managers, "load",
            stdin="".join(f"PUT {name} {BALANCE}\n" for name in self._names) + "STOP\n")
        return super().__enter__()

    def __exit__(self, kind: object, *rest: object) -> None:
        try:
            if kind is None:
                wait_until("backed up", lambda: self._counts["backups"] or self.problems, COPY_LIMIT_S)
                wait_until("dumped", lambda: self._counts["dumps"] or self.problems, COPY_LIMIT_S)
        finally:
            super().__exit__(kind, *rest)

    def _transfer(self) -> None:
        source, target = random.sample(self._names, 2)
        amount = random.randint(1, BALANCE // 10)
        done = self.example("transfer", source, target, str(amount), allowed=(0, 1))
        require(done.status == 0 or "has only" in done.stderr, done.stderr.strip())
        if done.status == 0:
            self._moved.append((source, target, amount))

    def _require_sum(self, found: int, what: str) -> None:
        require(found == ACCOUNTS * BALANCE, f"the accounts of {what} add up to {found}, not {ACCOUNTS * BALANCE}")

    def _audit(self) -> None:
        self._require_sum(int(self.example("audit", *self._names).stdout), "an audit")
        self._counts["audits"] += 1
        self.stopped.wait(AUDIT_PAUSE_S)

    def _run_copy(self, *words: str) -> str | None:
        """What that command of madkv-admin prints; None: faults prevented it, or the round ended first."""
        with subprocess.Popen([local.program_path("madkv-admin"), "--manager_addrs", self.managers, *words], text=True,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as admin:
            while not self.stopped.is_set():
                try:
                    printed, said = admin.communicate(timeout=local.POLL_INTERVAL_S)
                except subprocess.TimeoutExpired:
                    continue
                require(admin.returncode in (0, NOT_DONE), f"{words[0]} ended with {admin.returncode}: {said.strip()}")
                return printed if admin.returncode == 0 else None
            admin.kill()
        return None

    def _copy(self) -> None:
        if not self.stopped.wait(COPY_PAUSE_S) and self._run_copy("backup", self._backup + ".new") is not None:
            shutil.rmtree(self._backup, ignore_errors=True)
            os.rename(self._backup + ".new", self._backup)
            self._counts["backups"] += 1
        if not self.stopped.wait(COPY_PAUSE_S) and (text := self._run_copy("dump", "--prefix", self.prefix)):
            self._require_sum(sum(balances(text).values()), "a dump")
            self._counts["dumps"] += 1

    def judge(self) -> str:
        require(not self.problems, "; ".join(self.problems))
        expected = dict.fromkeys(self._names, BALANCE)
        for source, target, amount in self._moved:
            expected[source] -= amount
            expected[target] += amount
        found = balances(run("madkv-client", self.managers, "dump", "--prefix", self.prefix))
        require(found == expected, f"the accounts hold {found}; the transfers make {expected}")
        with local.Cluster(1, 1, 1) as other:
            run("madkv-admin", other.manager_addrs, "restore", self._backup)
            saved = balances(run("madkv-client", other.manager_addrs, "dump", "--prefix", self.prefix))
        self._require_sum(sum(saved.values()), "the last backup")
        shutil.rmtree(self._backup)
        return (f"{len(self._moved)} transfers, each counted once; the sum was whole in {self._counts['audits']} "
                f"audits, {self._counts['dumps']} dumps and the last of {self._counts['backups']} backups")


@functools.cache
def mirrored(manager_addrs: str) -> "tuple[madkv.Client, madkv.Mirror]":
    """Puts the keys, and begins the mirror."""
    client = python_module().Client(manager_addrs, notice=None)
    run("madkv-client", manager_addrs, "load",
        stdin="".join(f"PUT {PREFIX}{number} 0\n" for number in range(KEYS)) + "STOP\n")
    mirror = client.mirror(prefix=PREFIX)
    require(len(mirror) == KEYS, f"the mirror begins with {len(mirror)} of {KEYS} keys")
    return client, mirror


class Mirrored(Guest):
    """One mirror of the Python module, which lives through all rounds. Writers remove and put its keys. After `sync`
    it must show each of their changes, and in the end all pairs."""

    def __init__(self, manager_addrs: str, prefix: str, directory: str) -> None:
        super().__init__(manager_addrs, prefix, directory)
        self._client, self._mirror = mirrored(manager_addrs)
        self._changes: list[str] = []

    def uses(self) -> list[Callable[[], None]]:
        return [functools.partial(self._write, writer) for writer in range(WRITERS)]

    def __exit__(self, kind: object, *rest: object) -> None:
        if kind is not None:
            self._client.close()  # the cluster may never answer
        super().__exit__(kind, *rest)

    def _write(self, writer: int) -> None:
        key = f"{PREFIX}{random.randrange(writer, KEYS, WRITERS)}"
        try:
            if random.getrandbits(1):
                self._change(key, None)
            self._change(key, b"%d" % random.getrandbits(64))
        except python_module().Error as error:
            raise Failure(f"a call about {key} failed: {error}") from error
        self.stopped.wait(PAUSE_S)

    def _change(self, key: str, value: bytes | None) -> None:
        if value is None:
            self._client.delete(key)
        else:
            self._client.put(key, value)
        self._changes.append(key)
        if random.getrandbits(1):  # the other changes have to come unasked
            self._mirror.sync()
            shown = self._mirror.get(key.encode())
            require(shown == value, f"after sync the mirror shows {shown!r} for {key}, not {value!r}")

    def judge(self) -> str:
        require(not self.problems, "; ".join(self.problems))
        self._mirror.sync()
        pairs = dict(self._client.pairs(prefix=PREFIX))
        wrong = sorted({key for key, _ in pairs.items() ^ self._mirror.items()})
        require(not wrong, f"the mirror is wrong about {len(wrong)} keys: {wrong[:5]}")
        return f"a mirror of {len(pairs)} keys is right after {len(self._changes)} more changes"


GUESTS: list[type[Guest]] = [Programs, Bank]
if not is_sanitized():  # Python cannot load their libraries
    GUESTS.append(Mirrored)
