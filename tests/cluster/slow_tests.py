"""A group routes around a replica that is slow but alive, and `status` names it."""

import contextlib
from collections.abc import Iterator
from typing import Any

import pytest

from harness import Skip
from lab import cluster as local
from lab.checks import Place, figure, followers, require, wait_until
from lab.disks import Disks
from lab.load import judged_load
from lab.slowness import throttled

CALLS = 300
PAUSE_S, WORK_S = 0.2, 0.05


def wait_named(cluster: local.Cluster, name: str, part: str) -> Any:
    """Returns the status in which the node is named as slow in that part."""
    def find(status: Any) -> Any:
        return any(notice["notice"] == "slow" and notice["node"] == name and f" for its {part}," in notice["text"]
                   for notice in status["notices"]) and status
    return cluster.wait_for(f"slow ({name})", find)


@contextlib.contextmanager
def slow_disk(disks: Disks, name: str) -> Iterator[None]:
    disks.tell(name, "sync delay=300")
    yield
    disks.tell(name)


@pytest.mark.alone
def test_throttled_leaders_of_managers_and_raft_hand_over(place: Place) -> None:
    with place.cluster(protocol=local.RAFT) as cluster, judged_load(place, cluster, clients=4) as load:
        victims = {group: cluster.leader(group) for group in ("m", "s0")}
        with contextlib.ExitStack() as stack:
            for victim in victims.values():
                stack.enter_context(throttled(cluster.pid(victim), PAUSE_S, WORK_S))
            for group, victim in victims.items():
                cluster.leader(group, other_than=victim)
                wait_named(cluster, victim, "threads")
            load.wait(CALLS)
        for victim in victims.values():
            require("far slower than its peers" in figure(cluster, victim, "proposer.last_loss"), "no reason given")
            wait_until("recovered", lambda victim=victim: "keeps up with its peers again" in cluster.log(victim))


@pytest.mark.alone
def test_member_with_a_slow_disk_leaves_its_chain_and_returns(place: Place) -> None:
    disks = Disks(place.path("disks"))
    if disks.shim is None:
        raise Skip("this build has no shim")
    with place.cluster(managers=1, protocol=local.CHAIN, disks=disks) as cluster, \
            judged_load(place, cluster, clients=4) as load:
        victim = followers(cluster, "s0")[0]
        with slow_disk(disks, victim):
            wait_named(cluster, victim, "disk")
            cluster.wait_for("outside", lambda status: status["reason"] == f"{victim} is too slow to be in its chain")
            load.wait(CALLS)
        cluster.wait_healthy()
        load.wait(CALLS)


@pytest.mark.alone
def test_with_the_flag_a_slow_leader_is_named_and_stays(place: Place) -> None:
    with place.cluster(managers=1, server_args=["--slow_replicas", "keep"]) as cluster, \
            judged_load(place, cluster, clients=4) as load:
        victim = cluster.leader("s0")
        with throttled(cluster.pid(victim), PAUSE_S, WORK_S):
            wait_named(cluster, victim, "threads")
            load.wait(CALLS)
        require(figure(cluster, victim, "proposer.stalls") == 0, f"{victim} tried to hand over")
