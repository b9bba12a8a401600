"""Clusters in which every node is up, and which are not healthy all the same (tools/monitor/trouble.h)."""

import json
import shutil
from typing import Any

import pytest

from harness import EXIT_OK, EXIT_UNHEALTHY, Skip, in_own_network, run
from keys_tests import keyed_cluster, keys, make_keys, put
from lab import cluster as local, network
from lab.checks import Place, end, wait_until
from lab.disks import Disks
from lab.processes import read

LIMIT_S = 90.0   # health gives a leader 10 s to reach another one


def wait_problems(cluster: local.Cluster, *expected: tuple[str, str | None]) -> Any:
    """Until the monitor names just these problems, each with its node; returns that status."""
    return cluster.wait_for(f"with the problems {expected}", lambda status: tuple(
        (problem["problem"], problem["node"]) for problem in status["problems"]) == expected and status, LIMIT_S)


def differing(flags: list[str]) -> tuple[int, list[str]]:
    """The exit status of `keys status`, and the nodes whose lists it finds to differ."""
    listed = keys("status", "--json", *flags)
    return listed.status, [node["node"] for node in json.loads(listed.stdout)["nodes"] if node.get("list_differs")]


def test_node_that_misses_a_new_list_of_clients_is_named(place: Place) -> None:
    """A key is replaced, so both lists have as many clients."""
    directory, own = make_keys(place), place.path("own")
    shutil.copytree(directory, own)
    with keyed_cluster(place, directory, managers=1) as cluster:
        flags = ["--manager_addrs", cluster.manager_addrs]
        end(cluster, "s0.1")
        cluster.restart("s0.1", env={"MADKV_KEYS": own})
        cluster.wait_healthy()
        keys("add", directory, "writer", "write", "--replace_key").succeeded()
        wait_problems(cluster, ("other_list", "s0.1"))
        # Each command leaves out a node that answers late.
        wait_until("named by status", lambda: "s0.1 has another list of clients" in
                   run("madkv-admin", [*flags, "status"]).ended_with(EXIT_UNHEALTHY))
        wait_until("named by keys status", lambda: differing(flags) == (EXIT_UNHEALTHY, ["s0.1"]))
        put(f"{own}/clients", "no list\n", 0o644)
        wait_problems(cluster, ("bad_list", "s0.1"), ("other_list", "s0.1"))
        put(f"{own}/clients", read(f"{directory}/clients"), 0o644)
        cluster.wait_healthy()
        wait_until("well by keys status", lambda: differing(flags) == (EXIT_OK, []))


@in_own_network
def test_leaders_that_reach_neither_each_other_nor_the_managers_are_named(place: Place) -> None:
    """No client calls, and the monitor reaches every node."""
    with network.Network(["m.0", "s0.0", "s1.0"]) as net, \
            place.cluster(1, 2, 1, network=net, protocol=local.MULTIPAXOS) as cluster:
        cluster.wait_for("with the topology at every server", lambda status: all(
            "topology.partitions" in group["replicas"][0]["figures"] for group in status["groups"][1:]))
        net.cut("s1.0", ["m.0", "s0.0"], network.BOTH)
        wait_problems(cluster, ("misses_managers", "s1.0"), ("misses_partition", "s0.0"), ("misses_partition", "s1.0"))
        net.heal("s1.0")
        cluster.wait_healthy(LIMIT_S)


@pytest.mark.parametrize("protocol", local.PROTOCOLS)
def test_hung_disks_are_the_first_problems(place: Place, protocol: str) -> None:
    """A follower's disk hangs, then the leader's too, and then that of the lone manager. No client calls."""
    disks = Disks(place.path("disks"))
    if disks.shim is None:
        raise Skip("this build has no shim")
    with place.cluster(1, 1, 3, disks=disks, protocol=protocol) as cluster:
        def hang(*hung: str) -> None:
            for name in cluster.topology.names:
                disks.tell(name, "sync delay=3600000" if name in hung else "")
            cluster.wait_for(f"with the hung disks {hung}", lambda status: set(hung) == {
                problem["node"] for problem in status["problems"][:len(hung)] if problem["problem"] == "disk_stalls"})
        leader = cluster.leader("s0")
        follower = "s0.1" if leader != "s0.1" else "s0.2"
        hang(follower)
        hang(follower, leader)
        hang("m.0")   # alone: without its map, the monitor finds no servers
        disks.tell("m.0")
        cluster.wait_healthy()
