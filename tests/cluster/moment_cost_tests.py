"""What a moment costs the cluster's clients, and what its replay costs the host."""

import contextlib
import glob
import os
import re

import pytest

from harness import EXIT_STORAGE, run
from moment_tests import Follower, stamp
from refusal_tests import mounted
from lab import cluster as local
from lab.checks import require, wait_until
from lab.processes import read, running


def write(cluster, records, value_bytes):
    run("madkv-bench", ["--manager_addrs", cluster.manager_addrs, "--workload", "w", "--ops", "1", "--pipeline", "64",
                        "--records", str(records), "--value_size", str(value_bytes)], timeout_s=120).succeeded()


def replay_of(follower):
    return ["check", follower.path, "--until", stamp(follower.times()[-1][1])]


def run_with_room(place, replay, room_bytes):
    disk = place.path(f"disk{room_bytes:.0f}")
    with mounted(disk, f"size={room_bytes:.0f}"):
        return run("madkv-admin", replay, env={"TMPDIR": disk})


@pytest.mark.cases(("records", "value_bytes"), small=(60_000, 100), half_a_page=(4000, 2100))
def test_replay_needs_less_room_than_two_copies_and_warns_of_long_logs(place, records, value_bytes):
    with place.cluster(1, 1, 1) as cluster, Follower(place, cluster) as follower:
        write(cluster, records, value_bytes)
        follower.catch_up().stop()
        run("madkv-admin", ["--manager_addrs", cluster.manager_addrs, "backup", place.path("copy")]).succeeded()
    copy_bytes = os.path.getsize(place.path("copy/partition-0000"))
    done = run_with_room(place, replay_of(follower), 1.7 * copy_bytes)
    require(f"{records} pairs" in done.succeeded() and "TMPDIR" not in done.stderr, f"{done}")
    done = run_with_room(place, replay_of(follower), 0.5 * copy_bytes)
    require(done.status == EXIT_STORAGE and re.search("(?s)if the logs only add keys.*No space left", done.stderr),
            f"{done}")


def maps_without_read_ahead(replay):
    """Returns true if it sees a replay map a temporary file for random reads."""
    with running([local.program_path("madkv-admin"), *replay]) as process:
        while process.poll() is None:
            with contextlib.suppress(OSError):
                if re.search(r"/partition-\w+ \(deleted\)\n(?:(?!VmFlags).*\n)*VmFlags:.* rr",
                             read(f"/proc/{process.pid}/smaps")):
                    return True
    return False


def test_replay_reads_only_the_pages_it_needs_and_refuses_a_small_disk_before_it_begins(place):
    with place.cluster(1, 1, 1) as cluster:
        write(cluster, 20_000, 1000)
        with Follower(place, cluster) as follower:
            follower.stop()
    replay = replay_of(follower)
    wait_until("mapped for random reads", lambda: maps_without_read_ahead(replay))
    for path in glob.glob(f"{follower.path}/*-full/partition-0000"):
        with open(path, "r+b") as file:  # a replay that begins would name this damage
            file.write(b"damage")
    done = run_with_room(place, replay, 10e6)
    require(done.status == EXIT_STORAGE and "set TMPDIR" in done.stderr and "damaged" not in done.stderr, f"{done}")
