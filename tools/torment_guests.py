"""The guests of tools/torment: programs that use the cluster through all faults of a round.

A guest is a subclass of programs.Guest with a place in GUESTS. Torment makes one of each for a round, enters it
while the cluster is healthy, leaves it once the cluster is healed, and then prints what its judge() returns.
"""

import collections
import os
import random
import shutil
import subprocess
from collections.abc import Callable

import cluster as local
from harness import require, wait_until
from programs import Guest, Programs, run
from torment_mirror import Mirrored

ACCOUNTS = 8
BALANCE = 1000         # of each, at first
TELLERS = 2            # transfers at the same time
AUDIT_PAUSE_S = 0.5
COPY_PAUSE_S = 3.0     # before a backup or a dump
COPY_LIMIT_S = 180.0   # for the first backup that comes about
NOT_DONE = 1           # exit status of a backup that faults have prevented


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
        """The first command over partitions and the first backup need all replicas, so they come before the faults."""
        run("madkv-client", self.managers, "load",
            stdin="".join(f"PUT {name} {BALANCE}\n" for name in self._names) + "STOP\n")
        for source, target in zip(self._names, self._names[1:] + self._names[:1]):
            self.example("transfer", source, target, "1")
        wait_until("dumped", lambda: self._run_copy("dump", "--prefix", self.prefix) is not None, COPY_LIMIT_S)
        return super().__enter__()

    def __exit__(self, kind: object, *rest: object) -> None:
        try:
            if kind is None:
                wait_until("backed up", lambda: self._counts["backups"] or self.problems, COPY_LIMIT_S)
        finally:
            super().__exit__(kind, *rest)

    def _transfer(self) -> None:
        source, target = random.sample(self._names, 2)
        amount = random.randint(1, BALANCE // 10)
        done = self.example("transfer", source, target, str(amount), allowed=(0, 1))
        require(done.returncode == 0 or "has only" in done.stderr, done.stderr.strip())
        if done.returncode == 0:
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


GUESTS: list[type[Guest]] = [Programs, Bank]
if os.environ.get("MADKV_BUILD") not in ("asan", "tsan"):  # Python cannot load their libraries
    GUESTS.append(Mirrored)
