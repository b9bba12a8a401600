"""What madkv-admin does to a cluster of real processes."""

import json
import os

import pytest

import releases
from backup_tests import admin
from harness import EXIT_FAILED, EXIT_OK, EXIT_USAGE, run
from nodes import restart
from lab import cluster as local
from lab.checks import Place, figure, followers, kill, require, wait_until
from lab.processes import Ended


def test_admin_names_its_commands_and_refuses_others(_place: Place) -> None:
    """With one line each."""
    run("madkv-admin", []).refused(EXIT_USAGE, "given nothing, expected a command: ")
    run("madkv-admin", ["chekpoint"]).refused(EXIT_USAGE, "given 'chekpoint', expected a command: ")
    run("madkv-admin", ["checkpoint"]).refused(EXIT_USAGE, "--manager_addrs: given nothing")
    run("madkv-admin", ["--rate-mb", "1", "backup", "dir"]).refused(EXIT_USAGE, "--manager_addrs: given nothing")
    run("madkv-admin", ["checkpoint", "now"]).refused(EXIT_USAGE, "given 'now', expected nothing")


def test_checkpoint_saves_what_every_server_has_applied(place: Place) -> None:
    """But servers that take no orders refuse it."""
    with place.cluster(1, 2, 1, server_args=["--allow_admin"]) as cluster:
        cluster.client().call("PUT k v")
        applied = {name: figure(cluster, name, "applier.applied_slot") for name in ("s0.0", "s1.0")}
        for node in admin(cluster.manager_addrs, "checkpoint"):
            require(applied[node["node"]] <= node["slot"] <= figure(cluster, node["node"], "applier.saved_slot"),
                    f"{node} is not saved; {applied}")
    with place.cluster(1, 1, 1) as cluster:
        cluster.client().call("PUT k v")
        flags = ["--manager_addrs", cluster.manager_addrs, "checkpoint"]
        run("madkv-admin", flags).refused(EXIT_FAILED, "--allow_admin")


@pytest.mark.alone
def test_transfer_has_another_replica_lead(place: Place) -> None:
    """Of servers and managers; repeated, it changes nothing. Who takes no orders refuses it."""
    orders = ["--allow_admin"]
    with place.cluster(server_args=orders, manager_args=orders) as cluster:
        for group in ("s0", "m"):
            successor = followers(cluster, group)[0]
            for _ in range(2):
                said = admin(cluster.manager_addrs, "transfer", successor)
                require(said == {"leader": successor, "problem": None}, f"it said {said}")
                require(cluster.leader(group) == successor, f"{successor} does not lead")
    with place.cluster(managers=1) as cluster:
        flags = ["--manager_addrs", cluster.manager_addrs, "transfer"]
        run("madkv-admin", [*flags, followers(cluster, "s0")[0]]).refused(EXIT_FAILED, "does not lead", "--allow_admin")


def prefer(cluster: local.Cluster, *wish: str) -> Ended:
    """Runs the command."""
    return run("madkv-admin", ["--manager_addrs", cluster.manager_addrs, "prefer", *wish])


def wait_preferred(cluster: local.Cluster, replica: int) -> None:
    """Until every server has that preference, where 0 stands for none."""
    for name in cluster.topology.group("s0"):
        wait_until(f"{name} told of the preference",
                   lambda name=name: figure(cluster, name, "proposer.preferred_replica") == replica)


def test_preferred_leader_is_known_to_all_servers_and_outlives_their_processes(place: Place) -> None:
    """Until it is taken back. (When leadership goes there is up to unit tests and the simulator.)"""
    with place.cluster(managers=1, server_args=["--allow_admin"]) as cluster:
        done = prefer(cluster, "s0.2")
        require(done.stdout == "s0.2 leads s0 whenever it can\n", f"it said {done.stdout!r}, {done.stderr!r}")
        wait_preferred(cluster, 2)
        kill(cluster, *cluster.topology.group("s0"))
        restart(cluster, *cluster.topology.group("s0"))
        wait_preferred(cluster, 2)
        cluster.leader("s0")
        done = prefer(cluster, "s0", "none", "--json")
        require(json.loads(done.stdout) == {"group": "s0", "preferred": None, "problem": None},
                f"it said {done.stdout!r}, {done.stderr!r}")
        wait_preferred(cluster, 0)
        prefer(cluster, "s1.0").refused(EXIT_USAGE, "given 's1.0', expected a node of this cluster")
        prefer(cluster, "s1", "none").refused(EXIT_USAGE, "given 's1', expected a group of this cluster")
        prefer(cluster, "s0", "s0.1").refused(EXIT_USAGE, "given 's0.1', expected none")
        prefer(cluster, "m.0").refused(EXIT_FAILED, "m: m.0, which leads", "--allow_admin")
        kill(cluster, "s0.0", "s0.1")
        wait_until("no leader", lambda: figure(cluster, "s0.2", "proposer.state") != "leading")
        prefer(cluster, "s0.1").refused(EXIT_FAILED, "s0: ", "is a majority of them up?")
    with place.cluster(managers=1, protocol=local.CHAIN) as cluster:
        prefer(cluster, "s0.1").refused(EXIT_FAILED, "s0: a chain has no leader to prefer")


def test_leader_is_preferred_once_all_replicas_are_of_this_version(place: Place) -> None:
    """Until then nothing changes for the others."""
    released = releases.programs(releases.FORMAT_4)
    with place.cluster(managers=1, server_args=["--allow_admin"], build=released) as cluster:
        leader = cluster.leader("s0")
        prefer(cluster, "s0.1").refused(EXIT_FAILED, ", which leads, is of a version that does not know")
        for name in (leader, *(name for name in cluster.servers if name != leader)):
            prefer(cluster, "s0.1").refused(EXIT_FAILED, "s0: ", "of a version that does not know this order")
            kill(cluster, name)
            cluster.restart(name, build=os.environ["MADKV_BUILD"])
            cluster.wait_healthy()
        require(prefer(cluster, "s0.1").status == EXIT_OK, "it is refused")
        wait_preferred(cluster, 1)
