"""Hash slots move while a disk is full."""

import subprocess

from backup_tests import dump
from disk_tests import LARGE_DISK, on_small_disks
from harness import EXIT_OK, run
from partition_tests import fill
from refusal_tests import mounted
from lab import cluster as local, partitioning
from lab.checks import Place, figure, kill, require, wait_until

VALUE_BYTES = 10000
PAIRS = 1000
AT_ONCE = 10
NO_ROOM = "the target has no room on its disks"
SOURCES_DISK = "size=72m,mode=700"  # a full log takes writes again with 10 MB more room, which the move has to free
TARGETS_DISK = "size=24m,mode=700"  # a server starts there, but half of the pairs do not fit beside its reserves


def is_taken(cluster: local.Cluster, keys: list[str]) -> bool:
    """Whether the cluster takes a large value under each of these keys soon."""
    lines = "".join(f"PUT {key} {'v' * VALUE_BYTES}\n" for key in keys)
    done = run("madkv-client", ["--manager_addrs", cluster.manager_addrs, "--timeout", "2"], stdin=lines + "STOP\n",
               timeout_s=120)
    return bool(done.status == EXIT_OK)


def test_move_waits_for_room_at_its_target_and_says_so(place: Place) -> None:
    """Clients go on at the source meanwhile."""
    with place.cluster(1, 1, 1) as cluster:
        fill(cluster, PAIRS, VALUE_BYTES)
        flags = partitioning.order(cluster, 2, "--without_tags")["s1.0"]
        with mounted(place.path("small"), TARGETS_DISK):
            partitioning.start(cluster, {"s1.0": [*flags[:-1], place.path("small/data")]})
            try:
                wait_until("told", lambda: figure(cluster, "s1.0", "mover.waits") == NO_ROOM)
                wait_until("written", lambda: is_taken(cluster, [f"pair{number}" for number in range(8)]))
                before = dump(cluster.manager_addrs)
                subprocess.run(["mount", "-o", "remount," + LARGE_DISK, place.path("small")], check=True)
                partitioning.run(cluster, 2)
                require(figure(cluster, "s1.0", "kv.records") > PAIRS // 3, "the target has too few pairs")
                require(dump(cluster.manager_addrs) == before, "pairs have changed")
            finally:
                kill(cluster, "s1.0")


def test_move_takes_slots_from_a_full_partition(place: Place) -> None:
    """The steps of a move and the purge need no room, so a partition that refuses writes can get some."""
    with place.cluster(1, 1, 1) as cluster, on_small_disks(cluster, ["s0.0"], SOURCES_DISK):
        taken = 0
        while "little room left on the disk" not in cluster.log("s0.0"):
            taken += AT_ONCE * is_taken(cluster, [f"pair{taken + number}" for number in range(AT_ONCE)])
        partitioning.change(cluster, 2, "--without_tags")
        wait_until("purged", lambda: figure(cluster, "s0.0", "kv.foreign_records") == 0)
        counts = [figure(cluster, name, "kv.records") for name in ("s0.0", "s1.0")]
        require(taken <= sum(counts) <= taken + AT_ONCE, f"the partitions have {counts} pairs of {taken}")
        wait_until("written", lambda: is_taken(cluster, [f"pair{number}" for number in range(8)]))
