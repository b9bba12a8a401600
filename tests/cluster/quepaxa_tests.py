"""QuePaxa with real processes: what sets it apart from the other protocols."""

import pytest

import releases
from failover_tests import CALLS, kill_leaders_in_a_row
from harness import EXIT_USAGE, run
from nodes import come_back, flags_of
from rolling_tests import require_backup, require_programs
from lab import cluster as local
from lab.checks import figure, kill, require, wait_level
from lab.load import judged_load


def test_leader_of_quepaxa_killed_again_and_again_loses_nothing(place):
    kill_leaders_in_a_row(place, local.QUEPAXA)


def test_follower_serves_the_calls_of_a_stopped_leader_without_an_election(place):
    """The leader wakes up believing that it leads, and with the top priority."""
    with place.cluster(managers=1, protocol=local.QUEPAXA) as cluster:
        with judged_load(place, cluster, fresh=0.1) as load:
            load.wait(CALLS)
            victim = cluster.leader("s0")
            cluster.pause(victim)
            heir = cluster.leader("s0", other_than=victim)
            load.wait(CALLS)
            cluster.resume(victim)
            load.wait(CALLS)
        for name in ("hedged_calls", "bids", "slow_slots"):
            require(figure(cluster, heir, f"proposer.{name}") > 0, f"{heir} counts no {name}")
        wait_level(cluster, "s0")


def test_quepaxa_refuses_reads_that_need_a_lease(place):
    with place.cluster(managers=1, protocol=local.QUEPAXA) as cluster:
        kill(cluster, "s0.1")
        for reads in ("lease", "spread"):
            flags = [*flags_of(cluster, "s0.1"), "--reads", reads]
            run("madkv-server", flags).refused(EXIT_USAGE, reads, "index or log")
        come_back(cluster, "s0.1")


@pytest.mark.parametrize("release", releases.ALL)
def test_released_clients_call_quepaxa_while_its_leader_dies(place, release):
    released = releases.programs(release)
    with place.cluster(managers=1, partitions=2, protocol=local.QUEPAXA) as cluster:
        new = cluster.build
        require_programs(cluster, released, release)
        if release in releases.since(releases.FORMAT_8):
            require_backup(cluster, released, place.path("backup"))
        with judged_load(place, cluster, clients=2, fresh=0.1) as load:
            load.wait(200)
            killed_ns = kill(cluster, cluster.leader("s0"))
            load.wait(200)
            load.wait_each(20)
        load.require_after(killed_ns, 200)
        cluster.build = new


def test_released_server_cannot_join_quepaxa(place):
    """The map tells it MultiPaxos, for the sake of released clients."""
    released = releases.programs(releases.FORMAT_8)
    with place.cluster(managers=1, protocol=local.QUEPAXA) as cluster:
        kill(cluster, "s0.1")
        for directory, words in ((None, "has format 12"), (place.path("fresh"), "the managers know no replica 1")):
            done = run("madkv-server", flags_of(cluster, "s0.1", directory, protocol=local.MULTIPAXOS), build=released)
            require(done.status != 0 and words in done.stderr, f"it ended with {done.status}: {done.stderr}")
        come_back(cluster, "s0.1")
