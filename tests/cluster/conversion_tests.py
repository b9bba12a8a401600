"""Replicas up to release 0.5.0 move their states into sorted files, while they serve and while they die."""

import os
import random
import time

import pytest

import releases
from backup_tests import admin, dump
from checkpoint_tests import SMALL
from disk_tests import LARGE_DISK, on_small_disks, resize_disk
from harness import IS_NIGHTLY, SEED, in_own_network, run
from nodes import IN_LMDB, come_back, die_at, is_sorted, lose_disk, sorted_files, upgrade, wait_end, wait_sorted
from releases import FORMAT_3, FORMAT_4, FORMAT_6, FORMAT_8, FORMAT_9, FORMAT_10, FORMAT_11
from repair_tests import KEY, VALUE, damage
from resize_tests import resize
from runs_tests import PAIRS, Writer
from space_tests import bad_disks
from lab.checks import Place, end, figure, require, wait_level, wait_until
from lab.load import judged_load

POINTS = ("sorted.step", "sorted.before", "sorted.after")
CALLS = 50
RANDOM_KILLS = 20 if IS_NIGHTLY else 3


def test_release_converts_under_load_and_loses_power_on_the_way(place: Place) -> None:
    """The replica is alone, so no peer can make up for what it loses."""
    disks, rng = bad_disks(place), random.Random(SEED)
    with place.cluster(1, 1, 1, server_args=SMALL, disks=disks, build=releases.programs(FORMAT_11)) as cluster:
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


def test_added_replica_fetches_its_snapshot_into_sorted_files(place: Place) -> None:
    """A conversion would need the state's size on the disk once more, while the replica is still behind."""
    with place.cluster(1, 1, 1, server_args=[*SMALL, "--allow_admin"], manager_args=["--allow_admin"]) as cluster:
        writer = Writer(cluster)
        writer.write(PAIRS)
        wait_until("cut", lambda: figure(cluster, "s0.0", "acceptor.cut_slot") > 0)
        resize(cluster, 3)
        wait_level(cluster, "s0")
        for name in ("s0.1", "s0.2"):
            log = cluster.log(name)
            require("installed the snapshot" in log and "converting" not in log and is_sorted(cluster, name),
                    f"the snapshot of {name} has not gone straight into sorted files: {log}")
        admin(cluster.manager_addrs, "verify")
        writer.require_all_in(dump(cluster.manager_addrs), "the dump")


def test_damage_that_a_conversion_meets_at_the_start_is_repaired(place: Place) -> None:
    """The checkpointer takes its first step while `main` still waits for the threads to start."""
    with place.cluster(1, 1, 3, server_args=["--allow_admin"], manager_args=["--allow_admin"], env=IN_LMDB) as cluster:
        cluster.client().call(f"PUT {KEY} {VALUE}")
        wait_level(cluster, "s0")
        admin(cluster.manager_addrs, "checkpoint")
        end(cluster, "s0.2")
        cluster.restart("s0.2", env={"MADKV_CRASH_AT": "sorted.before"})
        cluster.wait_healthy()
        run("madkv-admin", ["--manager_addrs", cluster.manager_addrs, "finalize"])
        wait_end(cluster, "s0.2", -9)
        damage(cluster, "s0.2")
        cluster.restart("s0.2")
        wait_sorted(cluster, "s0.2")
        before_damage = cluster.log("s0.2").partition("is set aside")[0]
        require(before_damage.count("listening") == 2, f"it has met no damage during its start: {before_damage}")
        wait_level(cluster, "s0")
        admin(cluster.manager_addrs, "verify")


@pytest.mark.parametrize("name, release", [
    ("segments", FORMAT_3), ("segments", FORMAT_4), ("transaction", FORMAT_6), ("repartitioned", FORMAT_8),
    ("features", FORMAT_9), ("restored", FORMAT_10), ("indexed", FORMAT_11)])
@in_own_network
def test_stored_release_is_converted_between_deaths(place: Place, name: str, release: str) -> None:
    """It dies at each crash point, and at random moments before and after the switch to sorted files."""
    made, rng = releases.Directories(name, release), random.Random(release)
    made.unpack(place.path("cluster"))
    with made.cluster(place.path("cluster"), started=False) as cluster:
        victim = rng.choice(cluster.servers)
        for node in cluster.names:
            if node != victim:
                cluster.restart(node)
        die_at(cluster, victim, POINTS[0])
        for point in POINTS[1:]:
            began = time.monotonic()
            die_at(cluster, victim, point)
            life_s = time.monotonic() - began
            for _ in range(RANDOM_KILLS):
                cluster.restart(victim, env={"MADKV_CRASH_AT": point})
                time.sleep(rng.uniform(0, life_s))
                cluster.kill(victim)
        come_back(cluster, victim)
        wait_sorted(cluster, *cluster.servers)
        made.require_pairs(cluster.client())
        admin(cluster.manager_addrs, "verify")
        require(not any(figure(cluster, node, "streamer.indexes_unfit") for node in cluster.servers),
                "an index of TTLs differs from its pairs")
