"""Replica 0 loses its disk while its group changes from or to one replica (smr/keeper/only_voter.c)."""

import os
import shutil
from typing import Any, Callable

import pytest

from backup_tests import dump
from harness import EXIT_IDENTITY, IS_NIGHTLY, run
from nodes import SERVERS, wipe
from partition_tests import fill, operate
from resize_tests import finish, order, start, steps
from lab import cluster as local, zmtp
from lab.checks import Place, figure, kill, require, wait_until

PLAIN, RESHAPE, BEGIN, SETTLE = 4, 49, 73, 74


def call_manager(cluster: local.Cluster, body: list[Any], is_done: Callable[[], bool]) -> None:
    call = zmtp.message(zmtp.head("REQUEST", {"tag": 1, "kind": PLAIN}, group=zmtp.MANAGERS), zmtp.pack(body))
    with zmtp.dealer(cluster.topology.address("m.0")) as connection:
        wait_until(f"done: {body}", lambda: connection.sendall(call) or is_done())


def deliver_late(cluster: local.Cluster, step: int, voters: int, before: int) -> None:
    """The manager gets a step of the change that s0.0 could have sent just before it died."""
    call_manager(cluster, [step, figure(cluster, "m.0", "map.cluster"), 0, 1, voters, before, 1, 1, 1, *[0] * 6],
                 lambda: all(figure(cluster, name, "acceptor.voters_before") == before for name in SERVERS[1:]))


def wait_status(cluster: local.Cluster, words: str) -> None:
    wait_until(f"status says: {words}", lambda: words in operate(cluster, "status").stdout)


def order_growth(cluster: local.Cluster) -> None:
    """s0.0 dies after s0.1 has caught up, and before s0.2 starts."""
    new = order(cluster, 3)
    chosen = figure(cluster, "s0.0", "applier.applied_slot")
    start(cluster, {"s0.1": new["s0.1"]})
    wait_until("caught up", lambda: figure(cluster, "s0.1", "acceptor.chosen_slot") >= chosen)
    kill(cluster, "s0.0")
    start(cluster, {"s0.2": new["s0.2"]})


def begin_shrinking(cluster: local.Cluster) -> None:
    """s0.0 dies first, or the change would end at once. madkv-admin gives no order while it is down."""
    wipe(cluster, "s0.0")
    call_manager(cluster, [RESHAPE, 0, 1, 0, 0, False, []], lambda: figure(cluster, "m.0", "map.orders") == 1)
    deliver_late(cluster, BEGIN, 1, 3)


@pytest.mark.parametrize("protocol", [local.MULTIPAXOS, local.RAFT, local.QUEPAXA][:3 if IS_NIGHTLY else 1])
def test_growth_goes_on_with_the_others_data_once_the_loss_is_accepted(place: Place, protocol: str) -> None:
    with place.cluster(1, 1, 1, protocol=protocol, strangers=True) as cluster:
        before = fill(cluster)
        order_growth(cluster)
        os.rename(cluster.data_path("s0.0"), place.path("lost"))
        deliver_late(cluster, BEGIN, 3, 1)
        cluster.restart("s0.0")
        wait_until("asking for consent", lambda: "give --accept_data_loss to go on" in cluster.log("s0.0"))
        wait_status(cluster, "s0: its change needs s0.0, which alone may hold the newest writes")
        kill(cluster, "s0.0")
        cluster.restart("s0.0", ["--accept_data_loss"])
        finish(cluster, 3)
        require(dump(cluster.manager_addrs) == before, "pairs have changed")
        kill(cluster, "s0.0")
        run("madkv-server", ["--backer_path", place.path("lost")]).refused(EXIT_IDENTITY, "out of date")


def test_shrinking_group_refills_its_future_only_voter(place: Place) -> None:
    with place.cluster(1, 1, 3, protocol=local.RAFT, strangers=True) as cluster:
        before = fill(cluster)
        begin_shrinking(cluster)
        wait_status(cluster, "s0: its change needs s0.0; the others hold all writes")
        cluster.restart("s0.0")
        finish(cluster, 1)
        require(dump(cluster.manager_addrs) == before, "pairs have changed")


@pytest.mark.parametrize("replicas", [1, 3])
def test_only_voter_begins_anew_before_a_growth_and_after_a_shrinking(place: Place, replicas: int) -> None:
    with place.cluster(1, 1, replicas, protocol=local.MULTIPAXOS, strangers=True) as cluster:
        flags = cluster.topology.flags("s0.0", cluster.data_path("s0.0"))
        if replicas == 1:
            order_growth(cluster)
            shutil.rmtree(cluster.data_path("s0.0"))
        else:
            begin_shrinking(cluster)
            deliver_late(cluster, SETTLE, 1, 0)
        wait_status(cluster, "s0: its only voter s0.0 is missing")
        run("madkv-server", flags).refused(EXIT_IDENTITY, "salvage", "--accept_data_loss")
        kill(cluster, *SERVERS[1:])
        steps(cluster, 1, "--no_wait")
        cluster.restart("s0.0", ["--accept_data_loss"])
        finish(cluster, 1)
        fill(cluster)
