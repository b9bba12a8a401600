"""Clusters in which every node is up, and which are not healthy all the same (tools/monitor/trouble.h)."""

import json
import shutil

from harness import EXIT_OK, EXIT_UNHEALTHY, in_own_network, run
from keys_tests import keyed_cluster, keys, make_keys, put
from lab import cluster as local, network
from lab.checks import Place, end, require
from lab.processes import read

LIMIT_S = 90.0   # health gives a leader 10 s to reach another one


def wait_problems(cluster: local.Cluster, *expected: tuple[str, str]) -> None:
    """Until the monitor names just these problems, each with its node."""
    cluster.wait_for(f"with the problems {expected}", lambda status: tuple(
        (problem["problem"], problem["node"]) for problem in status["problems"]) == expected, LIMIT_S)


def test_node_that_misses_a_new_list_of_clients_is_named(place: Place) -> None:
    """A key is replaced, so both lists have as many clients."""
    directory, own = make_keys(place), place.path("own")
    shutil.copytree(directory, own)
    with keyed_cluster(place, directory, managers=1) as cluster:
        flags = ["--manager_addrs", cluster.manager_addrs]
        end(cluster, "s0.1")
        cluster.restart("s0.1", env={"MADKV_KEYS": own})
        cluster.wait_healthy()
        shutil.move(f"{directory}/writer.key", place.path("lost.key"))
        keys("add", directory, "writer", "write").succeeded()
        wait_problems(cluster, ("other_list", "s0.1"))
        status = run("madkv-admin", [*flags, "status"])
        require(status.status == EXIT_UNHEALTHY and "s0.1 has another list of clients" in status.stdout, status.stdout)
        listed = keys("status", "--json", *flags)
        differing = [node["node"] for node in json.loads(listed.stdout)["nodes"] if node["list_differs"]]
        require(listed.status == EXIT_UNHEALTHY and differing == ["s0.1"], f"keys status said {listed.stdout}")
        put(f"{own}/clients", "no list\n", 0o644)
        wait_problems(cluster, ("bad_list", "s0.1"), ("other_list", "s0.1"))
        put(f"{own}/clients", read(f"{directory}/clients"), 0o644)
        cluster.wait_healthy()
        require(keys("status", *flags).status == EXIT_OK, "keys status still finds something")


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
