"""The power goes before each flush of a replica, and takes back all names and bytes that were not flushed (power.py).

The replica is alone, so no peer makes up for a loss. tests/mutants/flush_mutants.py removes each flush in turn.
"""

import contextlib
import itertools
import random
import re
import shutil
import socket
import threading

import pytest

import releases
from checkpoint_tests import TINY
from harness import IS_NIGHTLY, nobody, run, service
from nodes import restart
from power import LOOK_EVERY_S, STOP, Content, Disk, built, contents, lay_out
from lab import cluster as local
from lab.checks import WAIT_TIMEOUT_S, judged, poll, require, wait_until
from lab.disks import Disks
from lab.processes import execute, read, running

SMALL_BYTES, MEDIUM_BYTES, LARGE_BYTES = 10, 200_000, 600_000   # a large value goes past the journal
IN_LMDB = ["--compatible_with", "0.5.0"]
FILLER = "filler"
DEEP = "new/folders/replica"   # the server makes all three


def listens(address):
    host, _, port = address.rpartition(":")
    with contextlib.suppress(OSError), socket.create_connection((host, int(port))):
        return True
    return False


def large(count, first=0):
    return [(f"key{number}", f"{number:0{LARGE_BYTES}}") for number in range(first, first + count)]


class Writer(threading.Thread):
    """Puts one pair after the other into a server that may stand still at any time."""

    def __init__(self, place, steps, before=()):
        """A step is a pair, or a function of the Writer and its client. `before`: the pairs that the server has."""
        super().__init__(daemon=True)
        self.address, self.answered = nobody(), 0
        self._steps, self._pairs = steps, [step for step in steps if not callable(step)]
        self._before, self._log, self._is_done = dict(before), place.path("restart.log"), False

    def run(self):
        poll(lambda: listens(self.address), WAIT_TIMEOUT_S, "the server does not listen", LOOK_EVERY_S)
        with local.Client(self.address, flag="--server_addrs") as client:
            for step in self._steps:
                if callable(step):
                    step(self, client)
                else:
                    require(client.call(f"PUT {step[0]} {step[1]}")[0].startswith("PUT "), "a write has failed")
                    self.answered += 1
        self._is_done = True

    def _figure(self, name):
        return int(wait_until("told", lambda: re.search(rf'"{name}": ?(\d+)', run(
            "madkv-monitor", ["--server_addrs", self.address, "--json"]).stdout))[1])

    def cut_log(self, client):
        """A step: overwrites a filler until the log has lost all earlier writes, so that only a checkpoint has them."""
        chosen = self._figure("acceptor.chosen_slot")
        line = f"PUT {FILLER} {'x' * LARGE_BYTES}"
        wait_until("cut", lambda: client.call(line) and self._figure("acceptor.cut_slot") >= chosen)

    def write_through(self, disk, path, *flags, rule=STOP):
        """Starts a server on the disk, and notes each cut until all steps are done; without a rule, only the last."""
        disk.known = lambda: self.answered
        with disk.running([*local.alone_command(self.address, disk.path(path)), *flags], rule) as server:
            self.start()
            disk.wait(server, lambda: not self.is_alive())
            require(self._is_done, f"the server said: {disk.said()}")
        disk.note_cuts("after the last answer")

    def require_answered(self, directory, answered):
        """A server starts in the directory. It has the pairs up to some write, and not less than that many."""
        with open(self._log, "w", encoding="utf-8") as log, \
                running(local.alone_command(self.address, directory), stderr=log) as server:
            poll(lambda: server.poll() is not None or "listening on" in read(log.name), WAIT_TIMEOUT_S,
                 "the server does not start", LOOK_EVERY_S)
            require(server.poll() is None, f"the server does not start: {read(log.name)}")
            lines = run("madkv-client", ["--server_addrs", self.address, "--timeout", "20", "dump"]).succeeded()
        found = dict(line.split()[1:] for line in lines.splitlines() if line.startswith("PUT "))
        found.pop(FILLER, None)
        counts = range(answered, len(self._pairs) + 1)
        require(any(found == self._before | dict(self._pairs[:count]) for count in counts),
                f"{answered} writes were answered, and the server has {sorted(found)}")


@pytest.mark.parametrize("flags", [[], IN_LMDB], ids=["sorted", "lmdb"])
def test_replica_keeps_its_answered_writes_at_each_flush(place, flags):
    """From the first start, over checkpoints, to cuts of the log."""
    dice = random.Random(1)
    sizes = [SMALL_BYTES, *[MEDIUM_BYTES, LARGE_BYTES, LARGE_BYTES] * (8 if IS_NIGHTLY else 1), SMALL_BYTES]
    pairs = [(f"key{dice.randrange(8)}", f"{number:0{size}}") for number, size in enumerate(sizes)]
    writer = Writer(place, [*pairs, Writer.cut_log])
    disk = Disk(place)
    writer.write_through(disk, DEEP, *TINY, *flags)
    disk.check(lambda left, cut: writer.require_answered(f"{left}/{DEEP}", cut.known))


def test_replica_flushes_what_a_killed_first_start_has_left(place):
    """The first process dies before each flush in turn. The second finds names that no flush has covered."""
    disk = Disk(place)
    for number in itertools.count():
        writer = Writer(place, [("key", "value")])
        command = local.alone_command(writer.address, disk.path(DEEP))
        disk.clear()
        starts = disk.said().count("listening on")
        if not disk.kill_before_flush(command, number, lambda old=starts: disk.said().count("listening on") > old):
            require(number > 10, f"a first start has only {number} flushes")
            break
        writer.write_through(disk, DEEP, rule="")
    disk.check(lambda left, cut: writer.require_answered(f"{left}/{DEEP}", cut.known))


def test_replica_keeps_a_new_state_beside_its_old_log(place):
    """As after damage. Only at a first start do other files flush the directory that holds the state."""
    disk, writer = Disk(place), Writer(place, [*large(2), Writer.cut_log])
    with service(writer.address, disk.path("replica"), TINY):
        run("madkv-client", ["--server_addrs", writer.address, "dump"]).succeeded()
    shutil.rmtree(disk.path("replica/state"))
    writer.write_through(disk, "replica", *TINY, rule="")
    disk.check(lambda left, cut: writer.require_answered(f"{left}/replica", cut.known))


def test_replica_keeps_a_compacted_state(place):
    """The old file lacks the later checkpoints."""
    disk = Disk(place)
    writer = Writer(place, [*large(60), *((key, "small") for key, _ in large(60)), *large(3, 60),
                            lambda *_: wait_until("compacted", lambda: "state/data.mdb' was compacted" in disk.said()),
                            *large(2), Writer.cut_log])
    writer.write_through(disk, "replica", *TINY, *IN_LMDB, rule="")
    disk.check(lambda left, cut: writer.require_answered(f"{left}/replica", cut.known))


def test_replica_converts_the_oldest_format_at_each_flush(place):
    made, disk = releases.Directories("alone"), Disk(place)
    made.unpack(disk.root)
    before = {key: releases.value_of(told) for key, told in made.manifest["pairs"].items()}
    writer = Writer(place, [("key0", "new")], before)
    writer.write_through(disk, "data/s0.0")
    disk.check(lambda left, cut: writer.require_answered(f"{left}/data/s0.0", cut.known))


@pytest.mark.parametrize("victim", ["m.0", "s0.0"])
def test_cluster_begins_though_a_node_loses_power_at_each_flush_of_its_first_start(place, victim):
    dice = random.Random(1)
    for number in itertools.count():
        disks = Disks(place.path(f"disks{number}"))
        disks.tell(victim, f"sync kill skip={number}")
        cluster = local.Cluster(1, 1, 1, directory=place.path(f"cluster{number}"), disks=disks,
                                ports=local.Topology(1, 1, 1).ports)
        cluster.prepare()
        with judged(cluster):
            restart(cluster, *cluster.names)
            poll(lambda own=cluster: not own.is_running(victim) or "elected" in own.log("s0.0"), WAIT_TIMEOUT_S,
                 "the cluster does not begin", LOOK_EVERY_S)
            was_struck = not cluster.is_running(victim)
            cluster.kill(victim)
            disks.lose_power(victim, dice if number % 2 else None)
            disks.tell(victim)
            cluster.restart(victim)
            require(cluster.client().call("PUT key value") == ["PUT key not_found"], f"after flush {number}, no write")
        if not was_struck:
            require(number > 10, f"a first start has only {number} flushes")
            break


# -- the steps that set files aside

STATE = ("data.mdb", "lock.mdb", "0000000000000001.sorted", "0000000000000002.sorted", "reserve")
LOG = ("data.mdb", "lock.mdb", "journal", "marks")


def replica_with(*folders):
    """Returns the `contents` of a directory that looks like a replica's. Each file holds its own path."""
    paths = [*LOG, *(f"{folder}/{name}" for folder in folders if folder.startswith("state") for name in STATE)]
    return {**dict.fromkeys(folders), **{path: Content(len(path), ((0, path.encode()),)) for path in paths}}


@pytest.mark.parametrize("step, folders", [
    ("put_aside", ["state"]), ("put_aside", ["state", "state.damaged"]), ("remove_aside", ["state", "state.damaged"]),
    ("wipe", ["state", "state.damaged"]), ("drop_log", []), ("order", ["state"]), ("set_mark", []), ("clear_marks", []),
    ("retire", ["state", "outdated.new"]), ("retire", ["state", "state.damaged", "diverged.new"]),
    ("retire", ["state", "overruled.new"])], ids=lambda value: value if isinstance(value, str) else "+".join(value))
def test_step_of_a_repair_lasts_and_can_be_repeated(place, step, folders):
    """No cut leaves a state that lacks sorted files, or its log, also if a kill came first. After a kill the step may
    find nothing to do: then the replica's start flushes the directory."""
    program, disk = built("tests/shim/madkv-storage-step"), Disk(place)
    lay_out(replica_with(*folders), place.path("plain"))
    execute([program, step, place.path("plain")]).succeeded()
    wanted = contents(place.path("plain"))

    def judge(left, cut):
        require(was_killed or not cut.is_last or cut.files == wanted, "the step has ended, and is lost")
        for state in ("state", "state.damaged"):
            if f"{state}/data.mdb" in cut.files:
                require(all(f"{state}/{name}" in cut.files for name in STATE[2:4]), f"{state} lacks sorted files")
        require("state/data.mdb" not in cut.files or {"data.mdb", "journal"} <= cut.files.keys(),
                "the state lacks its log")
        execute([program, step, left]).succeeded()
        differing = {path for path, _ in contents(left).items() ^ wanted.items()}
        # A repeated retirement also moves the marks that the first one has written.
        require(differing <= {"outdated/1/marks"}, f"repeated, the step leaves other {differing}")
    for number in itertools.count():
        disk.clear(replica_with(*folders))
        was_killed = disk.kill_before_flush([program, step, disk.root], number)
        if not was_killed:
            disk.clear(replica_with(*folders))
        disk.run([program, step, disk.root])
        disk.check(judge)
        if not was_killed:
            break
