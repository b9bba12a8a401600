"""A full cluster can be repaired, and replicas give disk space back."""

import contextlib
import os
import random
import shutil

import pytest

from backup_tests import admin, dump, restored
from checkpoint_tests import CHECKPOINT_TIMES, MORE_BYTES, SMALL, SMALL_MB, figures
from disk_tests import on_small_disks
from harness import Skip, run
from move_tests import AT_ONCE, is_taken
from nodes import IN_LMDB, SERVERS, come_back, die_at, wait_sorted
from partition_tests import fill
from replace_tests import order
from lab import cluster as local, partitioning
from lab.checks import Place, figure, kill, require, wait_level, wait_until
from lab.disks import Disks
from lab.load import judged_load
from lab.processes import write

PAIRS, VALUE_BYTES = 100, 600000  # deleting them changes too few bytes to make a checkpoint due
KEPT = 10                         # of them; their copy takes more than one step
EMPTY_BYTES = (1 + CHECKPOINT_TIMES) * SMALL_MB * 2**20 + MORE_BYTES  # the bound without live data and reserved space
CALLS = 50
COMPACTED = "state/data.mdb' was compacted"


def delete(cluster: local.Cluster, numbers: range) -> None:
    """Deletes these of the pairs that `fill` has put."""
    lines = "".join(f"DELETE pair{number}\n" for number in numbers)
    run("madkv-client", ["--manager_addrs", cluster.manager_addrs], 120, lines).succeeded()


def large_pairs(text: str) -> list[str]:
    """The lines of a dump that `fill` has caused."""
    return [line for line in text.splitlines() if line.startswith("PUT pair")]


def page_bytes(cluster: local.Cluster) -> int:
    """What the directory of s0.0 takes, without the space that its files have reserved."""
    found = figures(cluster, ["s0.0"])["s0.0"]
    return int(found["disk.used_bytes"] - found["state.reserved_bytes"] - found["log.reserved_bytes"])


def bad_disks(place: Place) -> Disks:
    """Skips the test if this build cannot make disks fail."""
    disks = Disks(place.path("disks"))
    if disks.shim is None:
        raise Skip("this build has no shim")
    return disks


def take_all_space(cluster: local.Cluster, name: str) -> None:
    """Another program fills the small disk of a node to its last byte."""
    with open(os.path.join(cluster.data_path(name), "filler"), "wb", buffering=0) as filler, \
            contextlib.suppress(OSError):
        while True:
            filler.write(bytes(4096))


@pytest.mark.parametrize("env", [{}, IN_LMDB], ids=["sorted", "lmdb"])
def test_replica_gives_space_back_after_deletes_while_it_serves(place: Place, env: dict[str, str]) -> None:
    """No command is needed for it. A backup afterwards has all that was kept."""
    with place.cluster(1, 1, 1, server_args=SMALL, env=env) as cluster:
        kept = [line for line in large_pairs(fill(cluster, PAIRS, VALUE_BYTES)) if line.startswith("PUT pair0 ")]
        require(page_bytes(cluster) > EMPTY_BYTES, "the replica is small already")
        with judged_load(place, cluster, clients=1, fresh=0.3) as load:
            delete(cluster, range(1, PAIRS))
            wait_until("compacted", lambda: not env or COMPACTED in cluster.log("s0.0"))
            load.wait(CALLS)
        wait_until("small", lambda: page_bytes(cluster) < EMPTY_BYTES)
        admin(cluster.manager_addrs, "backup", place.path("backup"))
        require(large_pairs(restored(place, place.path("backup"))) == kept, "the backup has other pairs")


def test_compaction_survives_a_failing_disk_and_power_loss_at_each_step(place: Place) -> None:
    """The replica is alone, so no peer can make up for what it loses."""
    disks = bad_disks(place)
    with place.cluster(1, 1, 1, server_args=SMALL, disks=disks, env=IN_LMDB) as cluster:
        fill(cluster, PAIRS, VALUE_BYTES)
        disks.tell("s0.0", "sync fail=EIO file=state/making/data.mdb")
        delete(cluster, range(KEPT, PAIRS))
        wait_until("told", lambda: "was not compacted: Input/output error" in cluster.log("s0.0"))
        before = dump(cluster.manager_addrs)
        kill(cluster, "s0.0")
        disks.tell("s0.0")
        for point in ("compact.step", "compact.copied", "compact.placed"):
            die_at(cluster, "s0.0", point)
            disks.lose_power("s0.0", random.Random(1))
        come_back(cluster, "s0.0")
        require(dump(cluster.manager_addrs) == before, "pairs have changed")
        wait_until("small", lambda: page_bytes(cluster) < EMPTY_BYTES)


def test_log_shrinks_again_after_checkpoints_fell_behind(place: Place) -> None:
    """Its file is replaced under load, and then the power goes."""
    disks = bad_disks(place)
    with place.cluster(1, 1, 1, server_args=SMALL, disks=disks) as cluster:
        disks.tell("s0.0", "sync delay=3600000 file=state/data.mdb")
        before = large_pairs(fill(cluster, PAIRS, VALUE_BYTES))
        require(figure(cluster, "s0.0", "log.file_bytes") > EMPTY_BYTES, "the log has not grown")
        with judged_load(place, cluster, clients=2, fresh=0.3) as load:
            disks.tell("s0.0")
            wait_until("compacted", lambda: "s0.0/data.mdb' was compacted" in cluster.log("s0.0"))
            load.wait(CALLS)
            kill(cluster, "s0.0")
            disks.lose_power("s0.0", random.Random(2))
            come_back(cluster, "s0.0")
            load.wait(CALLS)
        require(figure(cluster, "s0.0", "log.file_bytes") < EMPTY_BYTES, "the log is still large")
        require(large_pairs(dump(cluster.manager_addrs)) == before, "pairs have changed")


def test_writes_slow_down_while_a_checkpoint_stalls(place: Place) -> None:
    """They pass half of the limit of unsaved changes, and none is refused."""
    disks = bad_disks(place)
    with place.cluster(1, 1, 1, server_args=["--memory_mb", "1024"], disks=disks) as cluster:
        wait_sorted(cluster, "s0.0")
        disks.tell("s0.0", "sync delay=3600000 file=state/data.mdb")
        before = fill(cluster, 140, VALUE_BYTES)
        require(figure(cluster, "s0.0", "applier.write_gap_us") > 0, "STATUS shows no back-pressure")
        require("applier.pressures" not in figures(cluster, ["s0.0"])["s0.0"], "writes were refused")
        disks.tell("s0.0")
        wait_until("free again", lambda: figure(cluster, "s0.0", "applier.write_gap_us") == 0)
        require(dump(cluster.manager_addrs) == before, "pairs have changed")


def test_deletes_expiry_elections_and_backups_go_on_after_another_program_fills_the_disks(place: Place) -> None:
    """No checkpoint holds the pairs by then. All flags have their defaults."""
    with place.cluster(1, 1, 3) as cluster, on_small_disks(cluster, SERVERS, "size=100m,mode=700"):
        before = large_pairs(fill(cluster, 3000, 1000))
        run("madkv-client", ["--manager_addrs", cluster.manager_addrs, "put", "brief", "x", "--ttl", "3"]).succeeded()
        wait_level(cluster, "s0")
        for name in SERVERS:
            take_all_space(cluster, name)
        wait_until("full", lambda: all("little room left" in cluster.log(name) for name in SERVERS))
        delete(cluster, range(1, 1001))
        wait_until("expired", lambda: figure(cluster, "s0.0", "kv.records") == 2000)
        kill(cluster, cluster.leader("s0"))
        delete(cluster, range(1))
        admin(cluster.manager_addrs, "backup", place.path("backup"))
        kept = [line for line in before if int(line.split()[1].removeprefix("pair")) > 1000]
        require(large_pairs(restored(place, place.path("backup"))) == kept, "the backup has other pairs")


def test_managers_on_full_disks_take_orders_and_register_a_new_disk(place: Place) -> None:
    """A dead server is replaced, and the cluster gets another partition."""
    with place.cluster(1, 1, 3) as cluster, on_small_disks(cluster, ["m.0"]):
        before = fill(cluster, 20)
        take_all_space(cluster, "m.0")
        kill(cluster, "s0.2")
        shutil.rmtree(cluster.data_path("s0.2"))
        cluster.move("s0.2", *order(cluster, cluster.manager_addrs, "s0.2"))
        cluster.wait_healthy()
        partitioning.change(cluster, 2, "--without_tags")
        require(figure(cluster, "m.0", "disk.free_bytes") == 0, "the manager's disk is not full")
        require(dump(cluster.manager_addrs) == before, "pairs have changed")


def test_split_is_undone_into_the_space_that_it_freed(place: Place) -> None:
    """The disk alone has too little space for the pairs that come back to LMDB's file."""
    with place.cluster(1, 1, 1, server_args=SMALL, env=IN_LMDB) as cluster, \
            on_small_disks(cluster, ["s0.0"], "size=120m,mode=700"):
        before = fill(cluster, PAIRS, VALUE_BYTES)
        partitioning.change(cluster, 2, "--without_tags")
        moved = figure(cluster, "s1.0", "kv.bytes")
        is_scarce = figure(cluster, "s0.0", "disk.free_bytes") < 2 * moved  # unless the log's file has shrunk already
        require(is_scarce or "was compacted" in cluster.log("s0.0"), "the disk has space for them anyway")
        wait_until("reusable", lambda: figure(cluster, "s0.0", "state.reusable_bytes") > 0.9 * moved)
        partitioning.change(cluster, 1)
        require(dump(cluster.manager_addrs) == before, "pairs have changed")
        require(is_taken(cluster, [f"new{number}" for number in range(AT_ONCE)]), "writes are refused")


def test_disk_without_inodes_is_named_and_takes_deletes_checkpoints_and_a_restart(place: Place) -> None:
    """Each checkpoint makes a file whose keys lie behind all others, so no merge removes one."""
    with place.cluster(1, 1, 1, server_args=["--allow_admin"]) as cluster, \
            on_small_disks(cluster, ["s0.0"], "size=400m,nr_inodes=300,mode=700"):
        def client(*words: str) -> int:
            return run("madkv-client", ["--manager_addrs", cluster.manager_addrs, "--timeout", "1", *words]).status

        def has_named_it() -> bool:
            return "no free inodes" in run("madkv-admin", ["--manager_addrs", cluster.manager_addrs, "status"]).stdout

        fill(cluster, 100, 1000)
        wait_sorted(cluster, "s0.0")
        state = os.path.join(cluster.data_path("s0.0"), "state")
        wait_until("reserved", lambda: os.path.exists(f"{state}/reserve.47"))
        others = [os.path.join(cluster.data_path("s0.0"), f"other{number}") for number in range(300)]
        with contextlib.suppress(OSError):
            for path in others:
                write(path, "")
        delete(cluster, range(1, 11))
        admin(cluster.manager_addrs, "checkpoint")
        require(client("put", "taken", "x") == 0, "the reserve has not served a write")
        cluster.terminate("s0.0")
        for number in range(20, 48):   # as if the state had grown by so many files
            with contextlib.suppress(FileNotFoundError):
                os.rename(f"{state}/reserve.{number}", f"{state}/../used{number}")
        cluster.restart("s0.0")
        wait_until("named", has_named_it)
        wait_until("refused", lambda: client("put", "refused", "x") != 0)
        for number in range(11, 51):
            delete(cluster, range(number, number + 1))
            admin(cluster.manager_addrs, "checkpoint")
        for path in others:
            with contextlib.suppress(FileNotFoundError):
                os.remove(path)
        wait_until("taken again", lambda: client("put", "taken", "y") == 0 and not has_named_it())
        require(len(large_pairs(dump(cluster.manager_addrs))) == 50, "it has other pairs")


def test_reserve_with_holes_is_allocated_again(place: Place) -> None:
    """`cp` and `rsync --sparse` leave such a reserve."""
    with place.cluster(1, 1, 1, server_args=["--allow_admin"]) as cluster, \
            on_small_disks(cluster, ["s0.0"], "size=100m,mode=700"):
        fill(cluster, 3000, 1000)
        admin(cluster.manager_addrs, "checkpoint")
        cluster.terminate("s0.0")
        reserve = os.path.join(cluster.data_path("s0.0"), "state", "reserve")
        size = os.path.getsize(reserve)
        os.truncate(reserve, 0)
        os.truncate(reserve, size)
        cluster.restart("s0.0")
        wait_until("allocated", lambda: os.stat(reserve).st_blocks * 512 >= 8 << 20)
        take_all_space(cluster, "s0.0")
        delete(cluster, range(1, 3001, 2))
        admin(cluster.manager_addrs, "checkpoint")
