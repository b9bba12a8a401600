"""Redis clients on both sides of a cut network."""

import contextlib
import os
import shutil
import subprocess
import time

import pytest

from harness import EXIT_OK, IS_NIGHTLY, in_own_network, say
from madkv_redis import HERE
from madkv_redis.redis_tests import python_with_redis
from madkv_redis.resp import madkv_redis
from lab import cluster as local, network
from lab.checks import hold, require, wait_until
from lab.load import END_LIMIT_S, Call, check_history, history_line, parse

RECORDER = os.path.join(HERE, "redis_recorder")
NEAR, FAR = "near", "far"   # a host on the majority's side, and one on the other
CALLS = 10000 if IS_NIGHTLY else 3000   # answered on the majority's side
CALLS_BETWEEN = 200
CUT_S = 5.0                 # longer than a leader's lease, and than calls of the other side may take
GAP_LIMIT_S = 10.0          # "a few seconds", on a busy machine, too
FAR_TIMEOUT_S = 1


class Recorded:
    """Redis clients at work, and what they have recorded; `address`: host and port of theirs."""

    def __init__(self, place, command, address, first):
        self.path = place.path(f"history.{first}")
        self._lines, self._taken_bytes = [], 0   # of the history, as far as it was read
        self.log = open(place.path(f"recorder.{first}"), "w+", encoding="utf-8")  # pylint: disable=consider-using-with
        self.process = local.start_with_parent(
            [*command, *address, str(first), self.path],
            stdin=subprocess.PIPE, stdout=self.log, stderr=self.log)
        wait_until("recorded", lambda: os.path.exists(self.path))

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
        self.log.close()

    def lines(self):
        """The fields of every call that has ended, in the order of their ends."""
        with open(self.path, "rb") as file:
            file.seek(self._taken_bytes)
            new = file.read().decode("ascii")
        whole = new[:new.rfind("\n") + 1]
        self._taken_bytes += len(whole)
        self._lines += [(line + "\n").split("\t") for line in whole.split("\n")[:-1]]
        return self._lines

    def count(self, outcome="ok"):
        """So many calls had that outcome."""
        return sum(fields[6] == outcome for fields in self.lines())

    def go_on(self, count=CALLS_BETWEEN):
        """Lets so many more be answered."""
        goal = self.count() + count

        def has_them():
            require(self.process.poll() is None, f"the clients ended:\n{self.said()}")
            return self.count() >= goal
        wait_until(f"{count} calls further", has_them)

    def said(self):
        """What the program said."""
        self.log.seek(0)
        return self.log.read()

    def end(self):
        """After the calls under way."""
        self.process.stdin.close()
        require(self.process.wait(END_LIMIT_S) == EXIT_OK, f"the clients got a wrong answer:\n{self.said()}")

    def longest_gap_s(self):
        """The longest that a client went without an answer."""
        last, gap = {}, 0
        for fields in self.lines():
            if fields[6] == "ok":
                gap = max(gap, int(fields[2]) - last.get(fields[0], int(fields[2])))
                last[fields[0]] = int(fields[2])
        return gap / 1e9


def read_back(cluster):
    """All that is there, as a call of the history that comes after all others."""
    with cluster.client() as client:
        began = time.monotonic_ns()
        found = parse("SCAN", "a", "~", client.call("SCAN a ~"))
        return history_line(Call(0, began, time.monotonic_ns(), "SCAN", "a", "~", found))


@contextlib.contextmanager
def cut_off(net, island):
    """Nothing passes between these nodes and all others meanwhile, and something has tried."""
    others = [name for name in net.hosts if name not in island]
    for name in island:
        net.cut(name, others, network.BOTH)
    yield
    dropped = {name: sum(net.heal(name).values()) for name in island}
    require(all(dropped.values()), f"the cut did not take hold: packets dropped: {dropped}")


def go_through_a_cut(cluster, near, far):
    """A host with a partition's leader, and clients, is cut off under load and comes back."""
    near.go_on()
    far.go_on()
    leader = cluster.leader("s0")
    replica = leader.partition(".")[2]
    island = [name for name in cluster.names if name.endswith("." + replica)] + [FAR]
    with cut_off(cluster.network, island):
        began_ns = time.monotonic_ns()
        cluster.leader("s0", other_than=leader)
        near.go_on()
        hold(CUT_S)
        late_ns = time.monotonic_ns()
        wait_until("refused on the minority's side", lambda: any(
            int(fields[1]) > began_ns and fields[6] != "ok" for fields in far.lines()))
        served = [fields for fields in far.lines() if fields[6] == "ok" and int(fields[1]) > late_ns - 1e9]
        require(not served, f"the minority's side was served: {served[:3]}")
    cluster.wait_healthy()
    far.go_on()
    near.go_on()
    while near.count() < CALLS:   # in steps, so that the timeout is for a stop and not for a rate
        near.go_on()


def judge(place, cluster, near, far):
    """Requires that the history of both sides is linearizable, and that the majority's clients were served soon."""
    last = read_back(cluster)
    with open(place.path("history"), "w", encoding="ascii") as file:
        file.write("# madkv-history 1\n")
        for side in (near, far):
            file.writelines("\t".join(fields) for fields in side.lines())
        file.write(last)
    check_history(file.name)
    gap_s = near.longest_gap_s()
    say(f"on the majority's side {near.count()} calls were answered, and no client waited longer than {gap_s:.2f} s; "
        f"on the other {far.count()}, {far.count('fail')} did nothing, {far.count('unknown')} are in doubt")
    require(gap_s < GAP_LIMIT_S, f"a client on the majority's side went without an answer for {gap_s:.2f} s")


def be_on_both_sides(place, command):
    """Of a program of clients: one runs on each side."""
    names = local.Topology(3, 2, 3).names
    with contextlib.ExitStack() as stack:
        net = stack.enter_context(network.Network([*names, NEAR, FAR]))
        cluster = stack.enter_context(place.cluster(managers=3, partitions=2, rf=3, network=net))
        sides = {}
        for first, name, timeout_s in ((10, NEAR, 60), (20, FAR, FAR_TIMEOUT_S)):
            port = stack.enter_context(madkv_redis(place, "--manager_addrs", cluster.manager_addrs, "--timeout",
                                                   str(timeout_s), node=(net, name)))
            sides[name] = stack.enter_context(Recorded(place, command, (net.hosts[name], str(port)), first))
        near, far = sides[NEAR], sides[FAR]
        go_through_a_cut(cluster, near, far)
        near.end()
        far.end()
        judge(place, cluster, near, far)


@in_own_network
def test_redis_clients_on_both_sides_of_a_cut_get_no_wrong_answer(place):
    """The majority's side goes on, the other gets errors until the network is whole; nothing written is lost."""
    be_on_both_sides(place, [python_with_redis(), RECORDER + ".py"])


@pytest.mark.npm
@in_own_network
def test_redis_clients_for_node_on_both_sides_of_a_cut_get_no_wrong_answer(place):
    """Likewise ioredis and node-redis."""
    be_on_both_sides(place, ["node", shutil.copy(RECORDER + ".js", place.directory)])
