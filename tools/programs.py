"""The example programs at work while a cluster is tormented, and what must hold of them afterwards.

    with Programs(cluster.manager_addrs, "r1-", place) as programs:
        ...
    programs.judge()

A counter, a lock and a queue (client/examples/), each used by several processes at once: every addition counts once,
no two holders of the lock run at the same time, each task goes to one program, and none is lost.
"""

import abc
import functools
import os
import subprocess
import threading
from collections.abc import Callable

import cluster as local
from harness import Failure, require

ADDITIONS = "5"        # of one process
USERS = 2              # of each program, at the same time
EMPTY = 8              # how a pop ends that finds no task
# Whoever finds somebody else in there says so.
HOLD = 'flock -n "$0" sh -c \'n=$(cat "$0"); echo $((n + 1)) >"$0"\' "$0" || exit 99'


def library_directory() -> str:
    """Where the build has libmadkv.so."""
    return os.path.join(os.path.dirname(os.path.dirname(local.program_path("madkv-server"))), "client")


def run(program: str, managers: str, *words: str, stdin: str = "") -> str:
    """What a command of madkv-client or madkv-admin prints; it has to end well."""
    done = subprocess.run([local.program_path(program), "--manager_addrs", managers, *words], input=stdin,
                          capture_output=True, text=True, check=False)
    require(done.returncode == 0, f"{program} {' '.join(words)} ended with {done.returncode}: {done.stderr.strip()}")
    return done.stdout


class Guest(abc.ABC):
    """Threads that use a cluster again and again from entry to exit. Its keys begin with `prefix`, and its files
    are in `directory`."""

    def __init__(self, manager_addrs: str, prefix: str, directory: str) -> None:
        self.managers = manager_addrs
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

    def example(self, program: str, *words: str, allowed: tuple[int, ...] = (0,)) -> subprocess.CompletedProcess[str]:
        """Runs a program of client/examples/, which has to end with one of these statuses."""
        command = [local.program_path("example-" + program), self.managers, *words]
        done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
        require(done.returncode in allowed,
                f"{program} {' '.join(words)} ended with {done.returncode}: {done.stderr.strip()}")
        return done


class Programs(Guest):
    """A counter, a lock and a queue."""

    def __init__(self, manager_addrs: str, prefix: str, directory: str) -> None:
        super().__init__(manager_addrs, prefix, directory)
        self._held = os.path.join(directory, prefix + "held")
        self._added: list[int] = []    # by processes that ended well
        self._ran: list[int] = []      # exit statuses of commands under the lock
        self._pushed: list[str] = []
        self._popped: list[str] = []
        with open(self._held, "w", encoding="ascii") as file:
            file.write("0\n")

    def uses(self) -> list[Callable[[], None]]:
        return [functools.partial(use, user)
                for use in (self._add, self._hold, self._push, self._pop) for user in range(USERS)]

    def _run(self, program: str, name: str, *words: str, allowed: tuple[int, ...] = (0,)) -> tuple[int, str]:
        """Exit status and output."""
        done = self.example(program, self.prefix + name, *words, allowed=allowed)
        return done.returncode, done.stdout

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
        with open(self._held, encoding="ascii") as file:
            held = int(file.read())
        require(self._ran.count(0) <= held <= len(self._ran),
                f"{held} commands counted themselves; {self._ran.count(0)} of {len(self._ran)} ended well")
        while (popped := self._run("queue", "mail", "pop", allowed=(0, EMPTY)))[0] == 0:
            self._popped.append(popped[1].strip())
        require(sorted(self._popped) == sorted(self._pushed),
                f"{len(self._pushed)} tasks were pushed, and {len(self._popped)} popped")
        return (f"{added} additions, {len(self._ran)} commands under the lock and {len(self._pushed)} tasks, "
                "each counted once")
