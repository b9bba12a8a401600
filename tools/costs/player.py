"""Orders play.py, which runs the applications in a process of their own."""

import contextlib
import dataclasses
import os
import select
import subprocess
import sys
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from lab import cluster as local, processes, revisions
from lab.checks import require
from meters import LIMIT_S

PLAY = os.path.join(os.path.dirname(os.path.abspath(__file__)), "play.py")


@dataclasses.dataclass
class Player:
    """Runs one application at a time."""

    process: Any
    build: str

    def prepare(self, name: str, cluster: local.Cluster, redis_port: int = 0) -> None:
        self._ask(name, cluster.manager_addrs, redis_port)

    def play(self, rounds: int) -> list[int]:
        """Returns the units of work, and the runs of transactions' functions."""
        return self._ask(rounds)

    def finish(self) -> None:
        self._ask()

    def _ask(self, *words: object) -> list[int]:
        print(*words, file=self.process.stdin, flush=True)
        require(select.select([self.process.stdout], [], [], LIMIT_S)[0], f"an application hangs on {self.build}")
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
