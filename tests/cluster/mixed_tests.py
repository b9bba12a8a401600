"""Processes of a released version and of this one in one cluster: one takes the other's place, serves snapshots to it,
and goes on where it was killed. The released programs are built from the repository's history (releases.py).
"""

import os

import pytest

import releases
from bytes_tests import once
from checkpoint_tests import SMALL, STEADY, require_same_state, volume, wait_cut
from harness import say
from nodes import upgrade, wipe
from rolling_tests import upgrade_all
from lab import cluster as local
from lab.checks import figure, followers, kill, require, wait_until
from lab.load import judged_load

CALLS = 600
LIMIT_S = 120.0   # for a snapshot, on a slow machine
RECORDS = 3000    # of 4 KB each, behind that snapshot


def test_released_cluster_of_format_4_is_upgraded_under_load(place):
    """Servers first."""
    upgrade_all(place, releases.FORMAT_4, local.MULTIPAXOS, False, is_small=True)


def test_released_cluster_of_format_6_is_upgraded_under_load(place):
    """Managers first."""
    upgrade_all(place, releases.FORMAT_6, local.MULTIPAXOS, True, is_small=True)


def test_released_cluster_of_format_8_is_upgraded_under_load(place):
    """Managers first."""
    upgrade_all(place, releases.FORMAT_8, local.MULTIPAXOS, True, is_small=True)


def test_released_quepaxa_replicas_of_format_9_are_upgraded_under_load(place):
    """Servers first."""
    upgrade_all(place, releases.FORMAT_9, local.QUEPAXA, False, is_small=True)


@pytest.mark.parametrize("protocol", local.PROTOCOLS)
@pytest.mark.parametrize("release", releases.since(releases.FORMAT_10))
def test_cluster_of_a_recent_release_is_upgraded_under_load(place, release, protocol):
    """Managers first with two of the protocols, and servers first with the others."""
    upgrade_all(place, release, protocol, protocol in (local.MULTIPAXOS, local.CHAIN), is_small=True)


def test_released_raft_replicas_are_upgraded_under_load(place):
    """Managers first."""
    upgrade_all(place, releases.FORMAT_4, local.RAFT, True, is_small=True)


def test_released_chain_of_format_3_is_upgraded_under_load(place):
    """Managers first."""
    upgrade_all(place, releases.FORMAT_3, local.CHAIN, True, is_small=True)


@pytest.mark.cases(
    "protocol",
    # What was answered last stands in the released version's journals alone.
    test_released_cluster_that_is_killed_under_load_goes_on_as_this_version=local.MULTIPAXOS,
    test_released_chain_that_is_killed_under_load_goes_on_as_this_version=local.CHAIN,
)
@pytest.mark.parametrize("release", [releases.FORMAT_3, *releases.since(releases.FORMAT_10)])
def test_upgrade_after_a_kill(place, protocol, release):
    """Everything dies at once in the middle of much work, three times: the released version goes on, then this one."""
    released = releases.programs(release)
    with place.cluster(managers=1, server_args=SMALL, protocol=protocol, build=released) as cluster:
        with judged_load(place, cluster, fresh=0.3) as load:
            with volume(cluster, records=RECORDS, more=STEADY):
                wait_until("the log cut", lambda: figure(cluster, "s0.0", "acceptor.cut_slot") > 0, LIMIT_S)
                for build in (released, os.environ["MADKV_BUILD"], os.environ["MADKV_BUILD"]):
                    load.wait(CALLS)
                    killed_ns = kill(cluster, *cluster.names)
                    for name in cluster.names:
                        cluster.restart(name, build=build)
                    cluster.wait_healthy()
            load.wait(CALLS)
        load.require_after(killed_ns, CALLS)
        require_same_state(cluster)


def wait_back(cluster, away):
    """Until it has installed a snapshot."""
    wait_until("back by a snapshot", lambda: figure(cluster, away, "applier.takeovers") > 0, LIMIT_S)


@pytest.mark.parametrize("release", [releases.FORMAT_3, *releases.since(releases.FORMAT_10)])
def test_snapshots_pass_between_versions(place, release):
    """From two released replicas to one of this version; then from two of this version to a released one.
    This version must catch up under the volume. A released receiver may be too slow for that on a busy machine, so the
    volume ends once it has its snapshot."""
    with place.cluster(managers=1, server_args=SMALL, build=releases.programs(release)) as cluster:
        with judged_load(place, cluster, clients=2, fresh=0.3) as load:
            with volume(cluster, records=RECORDS, more=STEADY):
                killed_ns = kill(cluster, "s0.2")
                wait_cut(cluster, ("s0.0", "s0.1"), LIMIT_S)
                upgrade(cluster, "s0.2")
                wait_back(cluster, "s0.2")
                cluster.wait_healthy()
                kill(cluster, "s0.1")
                upgrade(cluster, "s0.0")
                wait_cut(cluster, ("s0.0", "s0.2"), LIMIT_S)
                cluster.restart("s0.1")
                wait_back(cluster, "s0.1")
            cluster.wait_healthy()
            upgrade(cluster, "s0.1")
            cluster.wait_healthy()
            load.wait(CALLS)
        load.require_after(killed_ns, CALLS)
        held = require_same_state(cluster)
        say(f"the state has {held / 1e6:.0f} MB")


def wait_features(cluster):
    """Until every replica of the first partition knows that it uses the features of this version."""
    for name in cluster.topology.group("s0"):
        wait_until(f"{name} used features", lambda name=name: figure(cluster, name, "applier.features") > 0)


def test_released_replica_takes_no_part_in_a_new_cluster(place):
    """It has neither a vote nor a state of its own making, and the others go on; as this version it is one of them."""
    released = releases.programs()
    with place.cluster(managers=1) as cluster:
        flags = ["--manager_addrs", cluster.manager_addrs]
        wait_features(cluster)
        once(flags, "incr", "visits")
        victim = followers(cluster, "s0")[0]
        wipe(cluster, victim)
        cluster.restart(victim, build=released)
        for number in range(2, 300):
            require(once(flags, "incr", "visits") == b"%d\n" % number, "another sum")
        joined = cluster.wait_for(f"told by {victim}", lambda status: (node := local.nodes_in(status).get(victim)) and
                                  {"acceptor.admitted", "applier.applied_slot"} <= set(node["figures"]) and node)
        require(not joined["votes"] and not joined["applied_slot"], f"{victim} took part: {joined}")
        upgrade(cluster, victim)
        cluster.wait_healthy()
        require_same_state(cluster)
