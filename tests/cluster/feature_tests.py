"""When a group begins to use features (smr/api/quest.h), and what becomes of a program that is too old for it."""

import contextlib
import os
from collections.abc import Iterator

import pytest

import releases
from bytes_tests import once
from chain_tests import wait_members
from harness import EXIT_IDENTITY, run
from health_tests import wait_problems
from mixed_deal_tests import ONE, OTHER, Adder
from nodes import come_back, flags_of, restart, upgrade, wipe
from lab import cluster as local
from lab.checks import SANITIZER_ENV, Place, end, figure, judged, kill, require, wait_level, wait_until

ALL_FEATURES = 0x7f7b5ff   # WIRE_FEATURES_KNOWN without WIRE_FEATURES_OF_MESSAGES


def this_build() -> str:
    """The build under test."""
    return os.environ["MADKV_BUILD"]


@contextlib.contextmanager
def founded_without(place: Place, absent: list[str], partitions: int, protocol: str) -> Iterator[local.Cluster]:
    """A new cluster of one manager and partitions of three, in which the absent servers have never run."""
    ports = local.Topology(1, partitions, 3, ports={}).choose_ports()
    cluster = local.Cluster(1, partitions, 3, protocol=protocol, ports=ports, env=SANITIZER_ENV,
                            directory=place.path(protocol))
    cluster.prepare()
    with judged(cluster):
        restart(cluster, *(name for name in cluster.names if name not in absent))
        yield cluster


def wait_features(cluster: local.Cluster, name: str, features: int) -> None:
    """Until the node has applied the USE of just these features."""
    wait_until(f"{name} using features {features:#x}", lambda: figure(cluster, name, "applier.features") == features)


def test_new_cluster_has_all_features_though_a_replica_was_never_up(place: Place) -> None:
    """Its first calls are a transaction, a counter, a key with a TTL and a backup."""
    for protocol in (local.MULTIPAXOS, local.RAFT, local.CHAIN):
        with founded_without(place, ["s0.0", "s1.2"], 2, protocol) as cluster:
            flags = ["--manager_addrs", cluster.manager_addrs]
            with Adder(cluster.manager_addrs, "rel") as adder:   # Python cannot load a library with a sanitizer
                require((said := adder.add(ONE, OTHER)) == "1 1\n", f"{protocol}: the transaction said {said!r}")
            require(once(flags, "incr", ONE) == b"2\n", "another sum")
            once(flags, "--life", "1000", "put", "ticket", "valid")
            run("madkv-admin", [*flags, "backup", place.path("backup-" + protocol)]).succeeded()
            for name in ("m.0", "s0.1", "s1.1"):
                wait_features(cluster, name, figure(cluster, name, "api.features_known") & ALL_FEATURES)


@pytest.mark.cases(
    "protocol, release",
    # With its first disk, which may vote at once.
    test_released_server_that_comes_late_to_a_new_group_is_refused_by_name=(local.MULTIPAXOS, releases.FORMAT_6),
    # The log is so short that the server thinks it has caught up.
    test_released_server_that_comes_late_to_a_new_chain_does_not_stop_it=(local.CHAIN, releases.FORMAT_6),
    # It does not answer which features it knows.
    test_first_release_that_comes_late_to_a_new_group_is_refused_by_name=(local.MULTIPAXOS, releases.FORMAT_3),
)
def test_late_release(place: Place, protocol: str, release: str) -> None:
    """The others go on, the logs and the status say why it takes no part, and an upgrade mends it."""
    released = releases.programs(release)
    with founded_without(place, ["s0.2"], 1, protocol) as cluster:
        flags = ["--manager_addrs", cluster.manager_addrs]
        once(flags, "incr", "visits")
        joined = 0
        if protocol == local.CHAIN:   # one that started late has joined the other
            wait_members(cluster, ["s0.0", "s0.1"])
            joined = figure(cluster, "m.0", "oracle.members_joined")
        cluster.restart("s0.2", build=released)
        wait_until("named in a log", lambda: "replica 2 runs an older version" in
                   cluster.log("s0.0") + cluster.log("s0.1"))
        status = wait_problems(cluster, ("too_old", "s0.2"))
        require(protocol == local.CHAIN or status["groups"][1]["can_lose"] == 0, "the status counts on it")
        if protocol == local.CHAIN:   # by now it would have joined
            pulses = figure(cluster, "m.0", "oracle.pulses")
            wait_until("heard by the manager", lambda: figure(cluster, "m.0", "oracle.pulses") > pulses + 40)
            require(figure(cluster, "m.0", "oracle.members_joined") == joined, "it became a member of the chain")
        require(once(flags, "incr", "visits") == b"2\n", "another sum")
        upgrade(cluster, "s0.2")
        cluster.wait_healthy()
        wait_level(cluster, "s0")


def test_released_programs_leave_the_directories_of_a_new_cluster_as_they_are(place: Place) -> None:
    """They would take the first entry of the log for damage."""
    released = releases.programs(releases.FORMAT_6)
    with place.cluster(1, 1, 1) as cluster:
        flags = ["--manager_addrs", cluster.manager_addrs]
        once(flags, "incr", "visits")
        for name, found in (("s0.0", "format 12"), ("m.0", "format 11")):
            end(cluster, name)
            run(cluster.topology.program(name), flags_of(cluster, name), build=released).refused(
                EXIT_IDENTITY, found, "nothing in it was changed")
            cluster.restart(name)
        require(once(flags, "incr", "visits") == b"2\n", "another sum")


def test_released_server_leaves_a_directory_that_has_the_features_from_a_snapshot(place: Place) -> None:
    """Its log never held the entry that put them in use."""
    released = releases.programs(releases.FORMAT_6)
    small = ["--checkpoint_mb", "1", "--log_tail_mb", "0"]
    with place.cluster(1, 1, 3, protocol=local.MULTIPAXOS, server_args=small) as cluster:
        flags = ["--manager_addrs", cluster.manager_addrs]
        wipe(cluster, "s0.2")
        wait_until("the log cut", lambda: once(flags, "put", "large", "-", value=bytes(500_000)) and
                   min(figure(cluster, name, "acceptor.cut_slot") for name in ("s0.0", "s0.1")) > 3)
        come_back(cluster, "s0.2")
        once(flags, "put", "small", "value")
        wait_level(cluster, "s0")
        kill(cluster, "s0.2")
        run("madkv-server", flags_of(cluster, "s0.2"), build=released).refused(EXIT_IDENTITY, "format 12")


def test_released_tools_back_up_a_new_cluster(place: Place) -> None:
    """Its partitions use features that they do not know. This version restores what they wrote."""
    with place.cluster(1, 2, 1) as cluster:
        flags = ["--manager_addrs", cluster.manager_addrs]
        once(flags, "incr", ONE, "7")
        once(flags, "put", OTHER, "value")
        for release in (releases.FORMAT_4, releases.FORMAT_6):
            run("madkv-admin", [*flags, "backup", place.path(release)], build=releases.programs(release)).succeeded()
    for release in (releases.FORMAT_4, releases.FORMAT_6):
        with place.cluster(1, 1, 1) as cluster:
            flags = ["--manager_addrs", cluster.manager_addrs]
            run("madkv-admin", [*flags, "restore", place.path(release)]).succeeded()
            require(once(flags, "get", ONE) + once(flags, "get", OTHER) == b"7\nvalue\n", f"{release}: other pairs")
            once(flags, "delete", ONE)
            run("madkv-admin", [*flags, "restore", place.path(release), "--prefix", ONE]).succeeded()
            require(once(flags, "get", ONE) == b"7\n", f"{release}: the prefix is not back")


def test_upgraded_group_takes_on_all_features(place: Place) -> None:
    """No call asks for them. So a replica may be down at the first transaction."""
    with place.cluster(1, 2, 3, protocol=local.MULTIPAXOS, build=releases.programs(releases.FORMAT_4)) as cluster:
        cluster.build = this_build()
        once(["--manager_addrs", cluster.manager_addrs], "put", ONE, "10")
        once(["--manager_addrs", cluster.manager_addrs], "put", OTHER, "20")
        for name in cluster.names:
            status = cluster.wait_healthy()
            older = [notice["node"] for notice in status["notices"] if notice["notice"] == "older_version"]
            require(name == "m.0" or older == cluster.names[cluster.names.index(name):], f"older are {older}")
            upgrade(cluster, name)
        for name in cluster.servers:
            wait_features(cluster, name, ALL_FEATURES)
        kill(cluster, "s1.2")
        with Adder(cluster.manager_addrs, "rel") as adder:
            require((said := adder.add(ONE, OTHER)) == "11 21\n", f"the transaction said {said!r}")
        cluster.restart("s1.2")
        cluster.wait_healthy()
        wait_level(cluster, "s1")


def test_transaction_waits_for_a_replica_that_has_been_down_since_the_upgrade(place: Place) -> None:
    """Its silence says nothing of its version, so the call is not refused."""
    with place.cluster(1, 2, 3, protocol=local.MULTIPAXOS, build=releases.programs(releases.FORMAT_4)) as cluster:
        cluster.build = this_build()
        kill(cluster, "s0.2", "s1.2")
        for name in cluster.names:
            if cluster.is_running(name):
                upgrade(cluster, name)
        cluster.wait_for("noticed", lambda status: [notice["notice"] for notice in status["notices"]] ==
                         ["features_wait"] * 2)
        with Adder(cluster.manager_addrs, "rel") as adder:
            adder.send(ONE, OTHER)
            wait_until("said in a log",
                       lambda: any("wait for replica 2" in cluster.log(name) for name in cluster.servers))
            upgrade(cluster, "s0.2")
            upgrade(cluster, "s1.2")
            require((said := adder.receive()) == "1 1\n", f"the transaction said {said!r}")
