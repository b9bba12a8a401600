"""Partitions retire and return, also if their servers were left running, stopped early or upgraded meanwhile."""

import json
import os
import re
import shutil
import tempfile
from typing import Any

import pytest

import releases
from backup_tests import admin, dump, restored
from harness import EXIT_FAILED, EXIT_IDENTITY, EXIT_OK, run
from nodes import come_back, upgrade, wait_end
from partition_tests import BALLAST, CALLS, fill, operate, shares, wait_copying
from lab import cluster as local, partitioning
from lab.checks import Place, figure, kill, require, wait_until
from lab.load import judged_load
from lab.processes import execute


def stages(cluster: local.Cluster) -> list[tuple[str, int]]:
    """The stage and the incarnation of each partition that ever existed, as `status` shows them."""
    def told() -> list[dict[str, Any]]:
        """The figures of those managers whose appliers were not too busy to tell theirs."""
        managers = json.loads(operate(cluster, "--json", "status").stdout)["groups"][0]["replicas"]
        return [manager["figures"] for manager in managers if "applier.applied_slot" in manager["figures"]]
    figures = max(wait_until("told by a manager", told), key=lambda own: own["applier.applied_slot"])
    names = [name.removesuffix(".stage") for name in figures if re.fullmatch(r"lifecycle\.s\d+\.stage", name)]
    return [(figures[f"{name}.stage"], figures[f"{name}.incarnation"]) for name in names]


def require_incarnation(cluster: local.Cluster, group: str, number: int) -> None:
    """Each replica of that partition comes to be of this incarnation. A majority is enough for a command to end."""
    wait_until(f"of incarnation {number} ({group})", lambda: all(
        figure(cluster, name, "replica.incarnation") == number for name in cluster.topology.group(group)))


@pytest.mark.cases(
    "protocol",
    test_partition_of_multipaxos_returns_on_its_old_directories=local.MULTIPAXOS,
    test_partition_of_raft_returns_on_its_old_directories=local.RAFT,
    test_partition_of_a_chain_returns_on_its_old_directories=local.CHAIN,
)
def test_new_incarnation(place: Place, protocol: str) -> None:
    """Two servers run all the time, and one is started again after the order."""
    with place.cluster(1, 2, 3, protocol=protocol) as cluster:
        before = fill(cluster)
        with judged_load(place, cluster, clients=2, keys=20, prefix="z") as load:
            partitioning.run(cluster, 1)
            require(stages(cluster) == [("serving", 0), ("absent", 0)], f"the stages are {stages(cluster)}")
            kill(cluster, "s1.1")
            partitioning.run(cluster, 2, "--without_tags", "--no_wait")
            cluster.restart("s1.1")
            partitioning.run(cluster, 2)
            load.wait(CALLS)
        require(shares(cluster) == [2048, 2048], f"the partitions own {shares(cluster)}")
        require(stages(cluster) == [("serving", 0), ("serving", 1)], f"the stages are {stages(cluster)}")
        require_incarnation(cluster, "s1", 1)
        after = dump(cluster.manager_addrs)
        require(after.startswith(before.removesuffix("STOP\n")), "pairs have changed")
        admin(cluster.manager_addrs, "backup", place.path("backup"))
    require(restored(place, place.path("backup")) == after, "the backup differs")


def test_partition_returns_elsewhere_while_its_old_server_runs(place: Place) -> None:
    """That server ends and keeps its directory, and salvage leaves the directory out."""
    with place.cluster(1, 2, 1) as cluster:
        before = fill(cluster)
        partitioning.run(cluster, 1)
        ports = local.free_ports(2)
        api, p2p = ports[0], ports[1]
        lines = partitioning.run(cluster, 2, "--without_tags", "--no_wait", "s1.0",
                                 f"{local.HOST}:{api},{local.HOST}:{p2p}")
        wait_end(cluster, "s1.0", EXIT_IDENTITY)
        require("has begun anew, with this replica at" in cluster.log("s1.0"), "the server does not say why it ends")
        require(stages(cluster)[1] == ("starting", 1), f"the stages are {stages(cluster)}")
        shutil.copytree(cluster.data_path("s1.0"), place.path("old"))
        words = next(line["command"] for line in lines if "command" in line).split()
        cluster.move("s1.0", [api, p2p], [*words[1:-1], cluster.data_path("s1.0")])
        partitioning.run(cluster, 2)
        kill(cluster, "s0.0", "s1.0")
        directories = [place.path("old"), *map(cluster.data_path, ["s0.0", "s1.0"])]
        for name, given in (("first", directories), ("last", directories[::-1])):
            done = operate(cluster, "salvage", "--into", place.path(name), *given)
            require(done.status == EXIT_OK and "earlier incarnation" in done.stderr, f"salvage said {done.stderr}")
    require(restored(place, place.path("last")) == before, "the salvaged pairs differ")


def grow(cluster: local.Cluster, what: str, count: int, names: list[str], *more: str) -> None:
    """Orders so many partitions or replicas with these new servers, starts them, and waits for the end."""
    ports = local.free_ports(2 * len(names))
    seats = [word for name, api, p2p in zip(names, ports[::2], ports[1::2])
             for word in (name, f"{local.HOST}:{api},{local.HOST}:{p2p}")]
    order = operate(cluster, "--json", what, str(count), "--no_wait", *seats, *more)
    require(order.status == EXIT_OK, f"the order ended with {order.status}: {order.stderr}")
    partitioning.start(cluster, {line["node"]: [*line["command"].split()[1:-1], cluster.data_path(line["node"])]
                                 for line in map(json.loads, order.stdout.splitlines()) if "command" in line})
    require(operate(cluster, what, str(count)).status == EXIT_OK, f"{what} {count} did not end well")


def test_partition_returns_with_more_replicas_while_its_only_voter_runs(place: Place) -> None:
    """That server could elect itself and has a longer log than the new ones. It must not lead them with it."""
    with place.cluster(1, 2, 1, protocol=local.MULTIPAXOS) as cluster:
        fill(cluster, size=20)
        partitioning.run(cluster, 1)
        before = fill(cluster)
        grow(cluster, "replicas", 3, ["s0.1", "s0.2"])
        grow(cluster, "partitions", 2, ["s1.1", "s1.2"], "--without_tags", "s1.0",
             f"{cluster.topology.address('s1.0')},{cluster.topology.p2p_address('s1.0')}")
        cluster.wait_healthy()
        require_incarnation(cluster, "s1", 1)
        for name in cluster.topology.group("s1"):
            kill(cluster, name)
            require(dump(cluster.manager_addrs) == before, f"pairs have changed without {name}")
            come_back(cluster, name)


def test_server_of_an_earlier_incarnation_waits_for_slow_managers(place: Place) -> None:
    """If it served without them, each late answer would make it start again."""
    with place.cluster(1, 2, 1) as cluster:
        partitioning.run(cluster, 1)
        ports = local.free_ports(2)
        api, p2p = ports[0], ports[1]
        partitioning.run(cluster, 2, "--without_tags", "--no_wait", "s1.0", f"{local.HOST}:{api},{local.HOST}:{p2p}")
        wait_end(cluster, "s1.0", EXIT_IDENTITY)
        cluster.pause("m.0")
        earlier = len(cluster.log("s1.0"))
        cluster.restart("s1.0")
        said = wait_until("decided", lambda: re.search("starting without them|begun anew; waiting for the managers",
                                                       cluster.log("s1.0")[earlier:]))
        cluster.resume("m.0")
        wait_end(cluster, "s1.0", EXIT_IDENTITY)
        require("waiting" in said[0], "the server has served as the earlier incarnation")


def test_partition_that_was_added_returns_with_more_replicas_than_its_flags_name(place: Place) -> None:
    """Its old server has no peers in its flags, and learns them from the managers."""
    with place.cluster(1, 1, 3, protocol=local.MULTIPAXOS) as cluster:
        before = fill(cluster)
        operate(cluster, "replicas", "1").succeeded()
        grow(cluster, "partitions", 2, ["s1.0"], "--without_tags")
        partitioning.run(cluster, 1)
        operate(cluster, "replicas", "3").succeeded()
        grow(cluster, "partitions", 2, ["s1.1", "s1.2"], "--without_tags")
        cluster.wait_healthy()
        require_incarnation(cluster, "s1", 2)
        require(dump(cluster.manager_addrs) == before, "pairs have changed")


def test_partition_that_a_release_emptied_retires_without_its_servers(place: Place) -> None:
    """It waits for each other partition, and `status` says for which. Only then can it return."""
    with place.cluster(1, 3, 1, build=releases.programs(releases.FORMAT_6)) as cluster:
        before = fill(cluster)
        old_admin = cluster.command("madkv-admin", "partitions", "2", build=cluster.build)
        require(execute(old_admin, timeout=120).status == EXIT_OK, "the released command failed")
        operate(cluster, "partitions", "3").refused(EXIT_FAILED, "managers", "upgrade")
        kill(cluster, "s2.0")
        upgrade(cluster, "m.0")
        upgrade(cluster, "s0.0")
        wait_until("shown", lambda: "s2 is retiring, and waits for s1" in operate(cluster, "status").stdout)
        operate(cluster, "partitions", "3").refused(EXIT_FAILED, "s1.0", "upgrade")
        upgrade(cluster, "s1.0")
        wait_until("absent", lambda: stages(cluster)[2:] == [("absent", 0)])
        cluster.restart("s2.0", build=os.environ["MADKV_BUILD"])
        old_admin[-1] = "3"
        require(execute(old_admin, timeout=120).status == EXIT_OK, "the released command does not order s2 back")
        cluster.wait_healthy()
        require_incarnation(cluster, "s2", 1)
        require(dump(cluster.manager_addrs) == before, "pairs have changed")


def test_released_tool_backs_up_partitions_that_were_restored_and_have_fences(place: Place) -> None:
    """The cluster is restored, grows by a new incarnation, and shrinks."""
    released = releases.programs(releases.FORMAT_6)
    with place.cluster(1, 1, 1) as cluster:
        before = fill(cluster)
        admin(cluster.manager_addrs, "backup", place.path("first"))
    with place.cluster(1, 1, 1) as cluster:
        admin(cluster.manager_addrs, "restore", place.path("first"))
        for count in (1, 2, 1):
            partitioning.change(cluster, count, "--without_tags")
            backup = tempfile.mkdtemp(dir=place.directory)
            run("madkv-admin", ["--manager_addrs", cluster.manager_addrs, "backup", backup], build=released).succeeded()
            require(restored(place, backup) == before, f"the backup of {count} partitions differs")


def test_partitions_of_a_release_are_upgraded_amid_a_move(place: Place) -> None:
    """Under load. The partition that the move empties retires afterwards."""
    released = releases.programs(releases.FORMAT_6)
    with place.cluster(3, 2, 3, build=released) as cluster:
        before = fill(cluster, BALLAST, 1000)
        with judged_load(place, cluster, clients=2, keys=20, prefix="z") as load:
            run("madkv-admin", ["--manager_addrs", cluster.manager_addrs, "partitions", "1", "--rate_mb", "1",
                                "--no_wait"], build=released).succeeded()
            wait_copying(cluster, "s0")
            for name in ("s0.0", "m.0", "s1.0", "s0.1", "m.1", "s1.1", "m.2", "s1.2", "s0.2"):
                upgrade(cluster, name)
                load.wait(5)
            steps = [line["step"] for line in partitioning.run(cluster, 1)]
            require(steps[-2:] == ["stoppable", "done"], f"the command's steps are {steps}")
            partitioning.stop_emptied(cluster, 1)
            load.wait(CALLS)
        cluster.kill_all()
        come_back(cluster, *cluster.names)
        wait_until("absent again", lambda: stages(cluster) == [("serving", 0), ("absent", 0)])
        require(dump(cluster.manager_addrs).startswith(before.removesuffix("STOP\n")), "pairs have changed")
