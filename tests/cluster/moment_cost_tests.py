"""What a moment costs the cluster's clients, and what its replay costs the host."""

import contextlib
import glob
import os
import pathlib
import re

import pytest

from harness import EXIT_STORAGE, Skip, run
from moment_tests import Bank, Follower, stamp, state_at
from refusal_tests import mounted
from lab import cluster as local
from lab.checks import require, wait_until
from lab.disks import Disks
from lab.processes import read, running

SLOW_MS = 250
# In a log: the id and the number of a PAUSE, which is its limit and a byte of 0 (wire/log/call.h).
PAUSE = re.compile(rb"(?=(\xcf.{8})(?:\xcd(.)|\xce(...))\0)", re.S)


def limits_of_moments(follower):
    """Returns the limits of each moment's pauses, in milliseconds."""
    moments, logs = (b"".join(pathlib.Path(name).read_bytes() for name in follower.files(kind))
                     for kind in ("moments", "log"))
    limits = {}
    for pause, short, long in PAUSE.findall(logs):
        if pause in moments and (limit_ms := int.from_bytes(short or long, "big")) >= 50:
            limits.setdefault(pause, []).append(limit_ms)
    return limits.values()


def test_moments_with_a_slow_partition_are_right_and_hold_the_other_one_for_less_than_its_flush(place):
    """A leader ends its pause at the limit, so that bounds the wait. A busy machine may raise it for a while."""
    disks = Disks(place.path("disks"))
    if disks.shim is None:
        raise Skip("this build has no shim")
    with place.cluster(1, 2, 1, disks=disks) as cluster, Follower(place, cluster) as follower:
        bank = Bank(cluster, 1)
        with bank.at_work():
            disks.tell("s1.0", f"sync delay={SLOW_MS}")
            wait_until("marked with a short limit", lambda: any(
                min(limits) < SLOW_MS and max(limits) >= 3 * SLOW_MS for limits in limits_of_moments(follower)))
            marks = [follower.catch_up().times()[-1][1] for _ in range(2)]
            for name in ("s0.0", "s1.0"):
                disks.tell(name, "sync delay=60")
            wait_until("said", lambda: "each moment holds clients for about" in follower.said())
            for name in ("s0.0", "s1.0"):
                disks.tell(name)
        for mark in marks:
            bank.judge(*state_at(follower.path, mark))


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


def test_replay_of_logs_that_overwrite_all_keys_needs_less_room_than_two_copies(place):
    with place.cluster(1, 1, 1) as cluster:
        write(cluster, 10_000, 1000)
        with Follower(place, cluster) as follower:
            for _ in range(2):
                write(cluster, 10_000, 1000)
            follower.catch_up().stop()
    copy_bytes = os.path.getsize(follower.files("full")[0] + "/partition-0000")
    require("10000 pairs" in run_with_room(place, replay_of(follower), 1.9 * copy_bytes).succeeded(), "other pairs")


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
