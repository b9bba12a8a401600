"""Pairs that live only so long: there at once, gone later, never too early, and nothing is left to do then."""

import functools
import time

import pytest

from harness import EXIT_OK, run, say
from nodes import come_back
from space_tests import bad_disks
from lab import cluster as local
from lab.checks import Place, figure, followers, hold, kill, require, wait_level, wait_until

LIFE_S = 1.0
LATE_S = 30.0    # a slow machine under sanitizers, with an election amid it
IDLE_S = 2.0     # in which the tick would come four times
SHORT_S = 0.15   # a life that is over long before ...
TICK_S = 0.5     # ... the first tick after its beginning
OUTAGE_S = 4.0   # without a leader, or without room
LONG_S = 7.0     # a TTL that outlasts such an outage and a restart
COUNTED_S = 2.0  # of an outage at most: a second each for the batch in flight and the next one


def put_for(cluster: local.Cluster, key: str, value: str, life_s: float) -> float:
    """Returns when it was begun: no life starts before."""
    began = time.monotonic()
    done = run("madkv-client", ["--manager_addrs", cluster.manager_addrs, "--life", str(life_s), "put", key, value])
    require(done.status == EXIT_OK, f"put {key} for {life_s} s: {done.stderr}")
    return began


def wait_gone(client: local.Client, key: str, began: float, least_s: float = LIFE_S) -> None:
    """Polls until the key is gone, which must take at least `least_s`."""
    wait_until(f"rid of {key}", lambda: client.call(f"GET {key}") == [f"GET {key} null"], LATE_S)
    took_s = time.monotonic() - began
    say(f"{key} was gone {took_s:.2f} s after it was put, and had to last {least_s:g} s")
    require(took_s >= least_s, f"{key} was gone after {took_s:.3f} s")


def expiring(cluster: local.Cluster) -> list[int]:
    """How many pairs with an expiry each server holds."""
    return [figure(cluster, name, "kv.expiring_records") for name in cluster.names if name.startswith("s")]


def elections(cluster: local.Cluster) -> int:
    """How many the servers have won. A new leader may order something of its own."""
    return sum(cluster.log(name).count("elected:") for name in cluster.servers)


def test_pair_with_a_life_goes_in_time_and_leaves_an_idle_cluster(place: Place) -> None:
    """On every replica. Then nothing is ordered any more, and nothing written."""
    with place.cluster(managers=1) as cluster:
        client = cluster.client()
        client.call("PUT plain v")
        began = put_for(cluster, "lease", "mine", LIFE_S)
        answer = client.call("GET lease")
        require(answer == ["GET lease mine"] or time.monotonic() - began > LIFE_S, f"at once: {answer}")
        wait_gone(client, "lease", began)
        wait_until("swept everywhere", lambda: not any(expiring(cluster)), LATE_S)
        require(client.call("PUT lease v") == ["PUT lease not_found"], "found what was gone")
        wait_level(cluster, "s0")
        elected, commands = elections(cluster), figure(cluster, "s0.0", "applier.applied_commands")
        hold(IDLE_S)
        require(figure(cluster, "s0.0", "applier.applied_commands") == commands or elections(cluster) > elected,
                "something is ordered though nobody asks")
        require(client.call("GET plain") == ["GET plain v"], "a pair without a life went, too")


@pytest.mark.cases(
    "protocol",
    test_pair_with_a_life_goes_though_its_leader_dies=local.MULTIPAXOS,
    test_pair_with_a_life_goes_though_the_head_of_its_chain_dies=local.CHAIN,
)
def test_ttl_through_a_failover(place: Place, protocol: str) -> None:
    """The next leader passes time and sweeps, and so does the old one once it is back."""
    with place.cluster(protocol=protocol) as cluster:
        client = cluster.client()
        put_for(cluster, "long", "v", 3600)
        began = put_for(cluster, "short", "v", LIFE_S)
        victim = cluster.leader("s0")
        kill(cluster, victim)
        wait_gone(client, "short", began)
        come_back(cluster, victim)
        wait_until("swept everywhere", lambda: expiring(cluster) == [1, 1, 1], LATE_S)
        require(client.call("GET long") == ["GET long v"], "a pair went long before its time")
        cluster.wait_healthy()


@pytest.mark.parametrize("protocol", ["multipaxos", "quepaxa"])
def test_ttl_pauses_while_no_replica_leads(place: Place, protocol: str) -> None:
    with place.cluster(managers=1, protocol=protocol) as cluster:
        victims = [cluster.leader("s0"), followers(cluster, "s0")[0]]
        began = put_for(cluster, "k", "v", LONG_S)
        kill(cluster, *victims)
        hold(OUTAGE_S)
        come_back(cluster, *victims)
        wait_gone(cluster.client(), "k", began, LONG_S + OUTAGE_S - COUNTED_S)


def test_ttl_pauses_while_no_majority_can_store(place: Place) -> None:
    """The leader has room, and goes on leading."""
    disks = bad_disks(place)
    with place.cluster(managers=1, disks=disks) as cluster:
        cluster.client().call("PUT padding " + "x" * 10_000)  # the shim refuses no write to a file's first 8 KB
        wait_level(cluster, "s0")
        full = followers(cluster, "s0", 2)
        began = put_for(cluster, "k", "v", LONG_S)
        for name in full:
            disks.tell(name, "write fail=ENOSPC")
        wait_until("full", lambda: all("no room left on the disk" in cluster.log(name) for name in full))
        hold(OUTAGE_S)
        for name in full:
            disks.tell(name)
        wait_gone(cluster.client(), "k", began, LONG_S + OUTAGE_S - COUNTED_S)


def sees_end_before_tick(cluster: local.Cluster, client: local.Client, call: str, gone: list[str]) -> bool:
    """Whether a reader finds a pair gone before anything but its reads can have had time pass. On a slow machine it may
    not even get to read by then."""
    wait_until("swept everywhere", lambda: not any(expiring(cluster)), LATE_S)
    began = put_for(cluster, "lease", "v", SHORT_S)
    while client.call(call) != gone:
        require(time.monotonic() < began + LATE_S, f"{call} finds a pair for ever")
    took_s = time.monotonic() - began
    say(f"{call}: gone {took_s:.3f} s after it was put for {SHORT_S:g} s")
    require(took_s >= SHORT_S, f"{call}: gone after {took_s:.3f} s")
    return took_s < TICK_S


def see_ends(place: Place, protocol: str, server_args: list[str]) -> None:
    """With each call that reads."""
    with place.cluster(managers=1, protocol=protocol, server_args=server_args) as cluster:
        client = cluster.client()
        for call, gone in (("GET lease", ["GET lease null"]),
                           ("SCAN lease lease", ["SCAN lease lease BEGIN", "SCAN END"])):
            wait_until(f"{call} told in time", functools.partial(sees_end_before_tick, cluster, client, call, gone),
                       LATE_S)


def test_reader_finds_a_pair_gone_as_soon_as_its_life_is_over(place: Place) -> None:
    """Though nothing else is ordered."""
    see_ends(place, local.MULTIPAXOS, [])


def test_reader_at_any_replica_finds_a_pair_gone_as_soon_as_its_life_is_over(place: Place) -> None:
    """Followers and members of a chain can have nothing ordered themselves."""
    see_ends(place, local.RAFT, ["--reads", "spread"])
    see_ends(place, local.CHAIN, [])
