"""The last release's replicas move their states into sorted files, while they serve and while they die."""

import os
import random

import pytest

import releases
from backup_tests import admin, dump
from checkpoint_tests import SMALL
from disk_tests import LARGE_DISK, on_small_disks, resize_disk
from harness import IS_NIGHTLY, in_own_network, run
from nodes import IN_LMDB, come_back, die_at, is_sorted, lose_disk, sorted_files, upgrade, wait_sorted
from releases import FORMAT_3, FORMAT_4, FORMAT_6, FORMAT_8, FORMAT_9, FORMAT_10, FORMAT_11
from runs_tests import PAIRS, Writer
from space_tests import bad_disks
from lab.checks import Place, end, figure, require, wait_level, wait_until
from lab.load import judged_load

POINTS = ("sorted.step", "sorted.before", "sorted.after")
CALLS = 50


def test_release_converts_under_load_and_loses_power_on_the_way(place: Place) -> None:
    """The replica is alone, so no peer can make up for what it loses."""
    disks, rng = bad_disks(place), random.Random(1)
    with place.cluster(1, 1, 1, server_args=SMALL, disks=disks, build=releases.programs(releases.NEWEST)) as cluster:
        cluster.build = None
        writer = Writer(cluster)
        writer.write(PAIRS)
        writer.write(PAIRS // 4)
        with judged_load(place, cluster, clients=2, fresh=0.3) as load:
            load.wait(CALLS)
            end(cluster, "s0.0")
            for point in (*(f"sorted.step:{rng.randint(1, 6)}" for _ in range(10 if IS_NIGHTLY else 2)), *POINTS[1:]):
                cluster.restart("s0.0", env={"MADKV_CRASH_AT": point}, build=os.environ["MADKV_BUILD"])
                wait_until(f"dead at {point}", lambda: not cluster.is_running("s0.0"))
                cluster.kill("s0.0")
                disks.lose_power("s0.0", rng)
                run("madkv-inspect", [cluster.data_path("s0.0")]).succeeded()
            upgrade(cluster, "s0.0")
            load.wait(CALLS)
        require(is_sorted(cluster, "s0.0"), "the files that were stored are not the state")
        wait_until("compacted", lambda: os.path.getsize(cluster.data_path("s0.0") + "/state/data.mdb") < 9e6)
        admin(cluster.manager_addrs, "verify")
        pairs = [line for line in dump(cluster.manager_addrs).splitlines() if line.startswith("PUT pair")]
        writer.require_all_in("\n".join(pairs), "the dump")


def test_replica_without_room_stays_as_it_is_and_says_so(place: Place) -> None:
    """Its peers convert. It converts once its disk is larger; on a new disk it needs no conversion."""
    with place.cluster(1, 1, 3, server_args=[*SMALL, "--allow_admin"], manager_args=["--allow_admin"],
                       env=IN_LMDB) as cluster, \
            on_small_disks(cluster, ["s0.2"], "size=100m,mode=700"):
        writer = Writer(cluster)
        writer.write(PAIRS)
        writer.write(PAIRS)
        require(not any(sorted_files(cluster, name) for name in cluster.servers), "the way back is closed")
        admin(cluster.manager_addrs, "finalize")
        wait_sorted(cluster, "s0.0", "s0.1")
        cluster.wait_for("told", lambda status: status["healthy"] and any(
            notice["notice"] == "conversion_waits" and "s0.2 needs" in notice["text"] for notice in status["notices"]))
        writer.write(PAIRS // 4)
        resize_disk(cluster, "s0.2", LARGE_DISK)
        wait_sorted(cluster, "s0.2")
        lose_disk(cluster, "s0.1")
        wait_level(cluster, "s0")
        require("installed the snapshot" in cluster.log("s0.1") and cluster.log("s0.1").count("converting") == 1,
                "the snapshot has not gone straight into sorted files")
        admin(cluster.manager_addrs, "verify")
        writer.require_all_in(dump(cluster.manager_addrs), "the dump")


@pytest.mark.parametrize("name, release", [
    ("segments", FORMAT_3), ("segments", FORMAT_4), ("transaction", FORMAT_6), ("repartitioned", FORMAT_8),
    ("features", FORMAT_9), ("restored", FORMAT_10), ("indexed", FORMAT_11)])
@in_own_network
def test_stored_release_is_converted_between_deaths(place: Place, name: str, release: str) -> None:
    made = releases.Directories(name, release)
    made.unpack(place.path("cluster"))
    with made.cluster(place.path("cluster"), started=False) as cluster:
        victim = random.Random(release).choice(cluster.servers)
        for node in cluster.names:
            if node != victim:
                cluster.restart(node)
        for point in POINTS:
            die_at(cluster, victim, point)
        come_back(cluster, victim)
        wait_sorted(cluster, *cluster.servers)
        made.require_pairs(cluster.client())
        admin(cluster.manager_addrs, "verify")
        require(not any(figure(cluster, node, "streamer.indexes_unfit") for node in cluster.servers),
                "an index of TTLs differs from its pairs")
