"""Carries out the changes of lab/changes.py with madkv-admin, as its page tells an operator to.

tools/torment makes its faults in the same thread, so nothing here blocks while it waits for the tormented cluster:
`carry_out` is a generator, which yields whenever it has to wait. An order needs all nodes up. So before each one
`wants_calm` asks for a break in the faults; they go on as soon as the managers have logged it.
"""

import contextlib
import dataclasses
import json
import shlex
import shutil
import time
from collections.abc import Callable, Generator, Iterable, Sequence
from typing import Any, TypeVar

from lab import cluster as local
from lab.changes import Change, Replace, Replicate, Resize, Restore
from lab.checks import Place, require
from lab.guests import run
from lab.neighbour import neighbour
from lab.processes import Ended, read, running, write

LIMIT_S = 300.0   # for each wait; only ends a change that hangs
AGAIN_S = 0.5     # before a refused command is repeated
NOT_DONE = 1      # exit status of a command that may be repeated
MARKS = [f"restored/{number}" for number in range(50)]   # keys whose values name the backup
UNKNOWN_ADDRESS = "ADDRESS-OF-"   # in a start line, if the node that knows it was slow to answer

Result = TypeVar("Result")
Steps = Generator[None, None, Result]
Starts = dict[str, tuple[list[int], list[str]]]   # by node: its ports and flags


def wait(what: str, condition: Callable[[], object]) -> Steps[None]:
    """Until the condition holds."""
    deadline = time.monotonic() + LIMIT_S
    while not condition():
        require(time.monotonic() < deadline, f"not {what} within {LIMIT_S:g} s")
        yield


def rest(seconds: float) -> Steps[None]:
    """For so long."""
    until = time.monotonic() + seconds
    while time.monotonic() < until:
        yield


def group_of(name: str) -> str:
    """That of a node."""
    return name.partition(".")[0]


def versions(managers: str) -> list[int]:
    """Writes a few keys, and returns their versions."""
    answers = [run("madkv-client", managers, "-w", "json", "incr", f"counter{number}") for number in range(4)]
    return [int(json.loads(answer)["version"]) for answer in answers]


def marks(value: int) -> str:
    """A dump in which all marks have that value."""
    return "".join(f"PUT {key} {value}\n" for key in sorted(MARKS)) + "STOP\n"


@dataclasses.dataclass
class Past:
    """What earlier restores have left."""
    backups: int = 0   # so many were made
    version: int = 0   # the highest that a restored cluster gave


class Upkeep:  # pylint: disable=too-many-instance-attributes
    """The operator of one cluster."""

    def __init__(self, cluster: local.Cluster, place: Place, is_calm: Callable[[], bool]) -> None:
        """`is_calm`: whether all nodes are back from their faults."""
        self.cluster = cluster
        self.wants_calm = False         # no new fault may begin
        self.leaving: set[str] = set()  # servers that the change under way takes out of use
        self.new: set[str] = set()      # nodes on a new machine that may not vote yet
        self.beside = contextlib.ExitStack()   # the second cluster; the caller closes it in the end
        self._place = place
        self._is_calm = is_calm
        self._past = Past()
        self._used_ports: list[list[int]] = []   # of replaced nodes
        self._doomed = {"m.0"}                   # the managers of the machines that may be replaced next

    @property
    def lasting_managers(self) -> str:
        """The list for a program that starts now. It has no address that the second cluster may take soon: a new
        client belongs to the first cluster that answers."""
        topology = self.cluster.topology
        return ",".join(topology.address(name) for name in topology.group("m") if name not in self._doomed)

    def carry_out(self, change: Change) -> Steps[None]:
        """To its end."""
        if isinstance(change, Resize):
            yield from self._resize(change)
        elif isinstance(change, Replicate):
            yield from self._replicate(change)
        elif isinstance(change, Replace):
            yield from self._replace(change)
        else:
            yield from self._restore(change)

    # -- commands

    def _run_once(self, command: Sequence[str], meanwhile: Steps[None] | None = None) -> Steps[Ended]:
        out, err = self._place.path("upkeep.out"), self._place.path("upkeep.err")
        with open(out, "wb") as stdout, open(err, "wb") as stderr, \
                running(command, stdout=stdout, stderr=stderr) as process:
            yield from meanwhile or ()
            deadline = time.monotonic() + LIMIT_S
            while process.poll() is None:
                require(time.monotonic() < deadline,
                        f"{' '.join(command[3:])} did not end within {LIMIT_S:g} s:\n{read(out)[-600:]}")
                yield
        return Ended(command, process.returncode, read(out), read(err))

    def _run(self, command: Sequence[str], meanwhile: Steps[None] | None = None) -> Steps[str]:
        """Repeats a command until it ends well, and returns what it printed."""
        deadline = time.monotonic() + LIMIT_S
        while True:
            done = yield from self._run_once(command, meanwhile)
            if done.status == 0 and UNKNOWN_ADDRESS not in done.stdout:
                return done.stdout
            require(done.status in (0, NOT_DONE) and time.monotonic() < deadline,
                    f"{' '.join(command[3:])} ended with {done.status}: {done.stderr.strip() or done.stdout}")
            yield from rest(AGAIN_S)

    def _admin(self, *words: str) -> Steps[list[dict[str, Any]]]:
        printed = yield from self._run(self.cluster.command("madkv-admin", "--json", *words))
        return [json.loads(line) for line in printed.splitlines()]

    def _calm(self) -> Steps[None]:
        self.wants_calm = True
        yield from wait("calm before an order", self._is_calm)

    def _order(self, words: Sequence[str], names: Sequence[str],
               used: dict[str, list[int]] | None = None) -> Steps[Starts]:
        """Gives an order that names these nodes, each at its `used` ports or at new ones. Ends the calm."""
        ports = {name: (used or {}).get(name) or self.cluster.take_ports(2) for name in names}
        seats = [word for name in names for word in (name, ",".join(f"{local.HOST}:{port}" for port in ports[name]))]
        lines = yield from self._admin(*words, *seats)
        self.wants_calm = False
        commands = {line["node"]: shlex.split(line["command"]) for line in lines if line.get("command")}
        require(commands.keys() == ports.keys(), f"{words[0]} printed lines that start {list(commands)}, not {names}")
        return {name: (ports[name], [*commands[name][1:-1], self.cluster.data_path(name)]) for name in names}

    def _finish(self, *words: str) -> Steps[None]:
        lines = yield from self._admin(*words)
        require(lines[-1]["step"] == "done", f"{' '.join(words)} ended with {lines[-1]}")

    def _take_out(self) -> None:
        """The servers that the command has called stoppable."""
        for name in sorted(self.leaving):
            self.cluster.set_aside(name)
        self.leaving.clear()

    def _kill(self, names: Iterable[str]) -> None:
        for name in names:
            self.cluster.kill(name)

    # -- changes

    def _resize(self, change: Resize) -> Steps[None]:
        topology = self.cluster.topology
        groups = [f"s{number}" for number in range(change.count)]
        added = [f"{group}.{replica}" for group in groups[topology.partitions:]
                 for replica in range(len(topology.group("s0")))]
        fresh = [name for name in added if group_of(name) not in change.reused]
        yield from self._calm()
        self._kill([name for name in self.cluster.aside if group_of(name) in map(group_of, fresh)])
        starts = yield from self._order(["--no_wait", "--without_tags", "partitions", str(change.count)], fresh)
        self.leaving.update(name for name in self.cluster.servers if group_of(name) not in groups)
        for name in added:
            if name in starts:
                self.cluster.add(name, *starts[name])
            else:
                self.cluster.take_back(name)
        topology.partitions = max(topology.partitions, change.count)
        yield from self._finish("partitions", str(change.count))
        self._kill([] if change.leaves_running else sorted(self.leaving))
        self._take_out()
        topology.partitions = change.count

    def _replicate(self, change: Replicate) -> Steps[None]:
        wished = [f"{group}.{replica}" for group in self.cluster.topology.groups[1:] for replica in range(change.count)]
        yield from self._calm()
        added = [name for name in wished if name not in self.cluster.names]
        starts = yield from self._order(["--no_wait", "replicas", str(change.count)], added)
        self.leaving.update(name for name in self.cluster.servers if name not in wished)
        for name in added:
            self.cluster.add(name, *starts[name])
        yield from self._finish("replicas", str(change.count))
        self._kill(sorted(self.leaving))
        self._take_out()

    def _replace(self, change: Replace) -> Steps[None]:
        """The second cluster moves from the addresses of the last replaced machine to those of this one."""
        topology = self.cluster.topology
        freed = {name: topology.ports[name] for name in self.cluster.names if name.endswith(f".{change.machine}")}
        yield from self._calm()
        self.beside.close()
        starts: Starts = {}
        self._kill(freed)
        for name in freed:
            used = {name: self._used_ports.pop()} if change.reuses and self._used_ports else {}
            starts |= yield from self._order(["replace"], [name], used)
            self.wants_calm = True
        for name, (ports, flags) in starts.items():
            self.cluster.replace(name, ports, flags)
        self.new.update(freed)
        self.wants_calm = False
        self._used_ports += freed.values()   # taken from the end, so most nodes get those of another group
        self.beside.enter_context(neighbour(self._place, freed))
        for name in freed:
            yield from self._admin("replace", "--wait", name, f"{topology.address(name)},{topology.p2p_address(name)}")
        self.new.clear()
        self._doomed = {f"m.{machine}" for machine in change.next_machines}

    # -- restores

    def _back_up(self) -> Steps[None]:
        """The first backup and the newest one stay."""
        if self._past.backups > 1:
            shutil.rmtree(self._place.path(f"backup{self._past.backups}"))
        self._past.backups += 1
        text = write(self._place.path("marks"), marks(self._past.backups))
        yield from self._run(self.cluster.command("madkv-client", "load", text))
        yield from self._admin("backup", self._place.path(f"backup{self._past.backups}"))

    def _restore(self, change: Restore) -> Steps[None]:
        """The restored cluster has the marks of that backup, and gives no version that an earlier one gave."""
        def strike(other: local.Cluster) -> Steps[None]:
            yield from rest(change.strike_s)
            other.kill(change.victim)
            yield from rest(AGAIN_S)
            other.restart(change.victim)

        if change.is_new:
            yield from self._back_up()
        number = self._past.backups if change.is_new else 1
        with self._place.cluster(1, change.partitions, 3) as other:
            managers, directory = other.manager_addrs, str(other.directory)
            command = other.command("madkv-admin", "restore", self._place.path(f"backup{number}"))
            yield from self._run(command, strike(other))
            found = run("madkv-client", managers, "dump", "--prefix", "restored/")
            require(found == marks(number), f"backup {number} was restored with other pairs:\n{found}")
            given, before = versions(managers), self._past.version
            require(min(given) > before, f"a restored cluster gave version {min(given)} after {before}")
            self._past.version = max(given)
            other.wait_healthy()
        shutil.rmtree(directory)
