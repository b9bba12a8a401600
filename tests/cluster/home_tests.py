"""The monitor, madkv-admin and servers stay with their cluster, and follow it to other machines."""

import contextlib
import os
import shutil
import signal
from collections.abc import Callable, Iterator

from backup_tests import admin
from harness import EXIT_FAILED, EXIT_UNHEALTHY, nobody, run
from nodes import come_back
from replace_tests import order
from topology_tests import MANAGERS, wait_stored
from lab import cluster as local
from lab.checks import Place, end, figure, kill, require, wait_until
from lab.processes import read, running


@contextlib.contextmanager
def watched(path: str, cluster: local.Cluster, *flags: str) -> Iterator[tuple[int, Callable[[str], object]]]:
    """A monitor that has seen the cluster healthy. Yields its pid, and a function that waits for a further line."""
    def wait_line(words: str) -> object:
        seen = len(read(path))
        return wait_until(f"said by the monitor: {words}", lambda: words in read(path)[seen:])
    command = local.monitor_command(cluster.manager_addrs, "--stat", "--interval_ms", "100", *flags)
    with open(path, "wb") as out, running(command, stdout=out) as process:
        wait_line(" healthy")
        yield process.pid, wait_line


def found_anew(cluster: local.Cluster) -> str:
    """At the same addresses, on empty disks. Returns the new id."""
    cluster.kill_all()
    for name in cluster.names:
        shutil.rmtree(cluster.data_path(name))
        cluster.restart(name)
    return str(cluster.wait_healthy()["cluster"])


def test_monitor_enters_a_new_cluster_only_after_a_restore(place: Place) -> None:
    """Unless it was told to show any."""
    with place.cluster(1, 1, 1) as cluster, watched(place.path("first"), cluster) as (_, wait_first), \
            watched(place.path("any"), cluster, "--cluster", "any") as (_, wait_any):
        old = cluster.wait_healthy()["cluster"]
        admin(cluster.manager_addrs, "backup", place.path("backup"))
        new = found_anew(cluster)
        wait_first(f"m.0: cluster {new}")
        wait_any(" healthy")
        given = ["--manager_addrs", cluster.manager_addrs, "--cluster", old]
        for program, word in (("madkv-monitor", "--once"), ("madkv-admin", "status")):
            wait_until(f"told by {program}", lambda program=program, word=word:   # the manager may answer late
                       f"cluster {new} answers there, not {old}" in run(program, [*given, word]).ended_with(
                           EXIT_UNHEALTHY))
        admin(cluster.manager_addrs, "restore", place.path("backup"))
        wait_first(" healthy")


def test_admin_stays_with_its_first_cluster(place: Place) -> None:
    """It waits for a server that never starts. Another command is told the cluster, and gives its order at once."""
    with place.cluster(1, 1, 1) as cluster, open(place.path("said"), "wb") as out:
        old = cluster.wait_healthy()["cluster"]
        grow = cluster.command("madkv-admin", "partitions", "2", "s1.0", f"{nobody()},{nobody()}", "--without_tags")
        with running(grow, stdout=out, stderr=out):
            wait_until("ordered", lambda: figure(cluster, "m.0", "map.partitions") == 2)
            new = found_anew(cluster)
            both = f"is for cluster {old}, but the managers' addresses lead to cluster {new}"
            given = ["--manager_addrs", cluster.manager_addrs, "--cluster", old]
            run("madkv-admin", [*given, "lease", "take", "me"]).refused(EXIT_FAILED, both)
            wait_until("noticed", lambda: both in read(place.path("said")))
        require(admin(cluster.manager_addrs, "lease")["turn"] == 0, "the other cluster has obeyed")


def test_server_is_replaced_although_another_cluster_has_its_address(place: Place) -> None:
    """Neither madkv-admin nor the manager takes that cluster's s0.0 for a leader, or for a sign of life."""
    with place.cluster(1, 1, 3, strangers=True, protocol=local.RAFT, server_args=["--allow_admin"]) as cluster:
        kill(cluster, "s0.0")
        ports = local.Topology(1, 1, 1).choose_ports()
        ports["s0.0"][0] = cluster.topology.ports["s0.0"][0]
        with place.cluster(1, 1, 1, ports=ports, strangers=True, server_args=["--allow_admin"]):
            run("madkv-admin", ["--manager_addrs", cluster.manager_addrs, "prefer", "s0.2"]).succeeded()
            transfer = ["--manager_addrs", cluster.manager_addrs, "transfer", "s0.2"]   # `prefer` may take 60 s
            wait_until("led by s0.2", lambda: not run("madkv-admin", transfer).status
                       and cluster.leader("s0") == "s0.2")
            cluster.move("s0.0", *order(cluster, cluster.manager_addrs, "s0.0"))
            cluster.wait_healthy()


def test_managers_are_found_again_by_all_that_missed_their_replacement(place: Place) -> None:
    """A server was down meanwhile, and another server and a monitor were stopped."""
    with place.cluster(3, 1, 3) as cluster, watched(place.path("said"), cluster) as (monitor, wait_line):
        os.kill(monitor, signal.SIGSTOP)
        kill(cluster, "s0.1")
        cluster.pause("s0.2")
        for name in MANAGERS:
            end(cluster, name)
            cluster.replace(name, *order(cluster, cluster.manager_addrs, name))
            wait_until(f"voting ({name})", lambda name=name: "votes again" in cluster.log(name))  # type: ignore[misc]
            wait_stored(cluster, "s0.0", cluster.topology.address(name))
        cluster.resume("s0.2")
        come_back(cluster, "s0.1")
        for name in ("s0.1", "s0.2"):
            wait_stored(cluster, name, *cluster.manager_addrs.split(","))
        os.kill(monitor, signal.SIGCONT)
        wait_line(" healthy")
        wait_line(" healthy")   # the first line may be of a picture from before the stop
