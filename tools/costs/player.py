"""Orders play.py, which runs the applications in a process of their own."""

import contextlib
import dataclasses
import os
import select
import subprocess
import sys
import threading
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from lab import cluster as local, processes, revisions
from lab.checks import poll, require
from meters import LIMIT_S

PLAY = os.path.join(os.path.dirname(os.path.abspath(__file__)), "play.py")
STOP = threading.Event()  # makes all jobs fail, so that their threads clean up


def require_no_stop() -> None:
    require(not STOP.is_set(), "the measurement was stopped")


@dataclasses.dataclass
class Player:
    """Runs one application at a time."""

    process: Any
    build: str
    cluster: local.Cluster | None = None  # that it calls

    def prepare(self, name: str, cluster: local.Cluster, redis_port: int = 0) -> None:
        self.cluster = cluster
        self._ask(name, cluster.manager_addrs, redis_port)

    def play(self, rounds: int) -> list[int]:
        """Returns the units of work, and the runs of transactions' functions."""
        return self._ask(rounds)

    def finish(self) -> None:
        self._ask()

    def _ask(self, *words: object) -> list[int]:
        def has_answered() -> bool:
            require_no_stop()
            if self.cluster:
                self.cluster.check()
            return bool(select.select([self.process.stdout], [], [], 0.2)[0])
        print(*words, file=self.process.stdin, flush=True)
        poll(has_answered, LIMIT_S, f"an application hangs on {self.build}", 0)
        line = self.process.stdout.readline()
        require(line, f"an application failed on {self.build}")
        return list(map(int, line.split()))


@contextlib.contextmanager
def started(build: str, before: Sequence[str] = (), env: Mapping[str, str] | None = None) -> Iterator[Player]:
    """`before` begins its command."""
    with processes.running([*before, sys.executable, "-B", PLAY],
                           {**(env or {}), **revisions.python_env(build), "PYTHONHASHSEED": "0"}, text=True,
                           stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=None,
                           start_new_session=True) as process:
        yield Player(process, build)
