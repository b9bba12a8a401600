"""No full state is a dead end. A seed draws what a user does to small disks, and a proof ends each run.

MADKV_ROOM_SEEDS=FIRST-LAST runs other seeds.
"""

import contextlib
import ctypes
import importlib
import itertools
import math
import os
import random
import subprocess
import sys

import pytest

from backup_tests import admin
from checkpoint_tests import SMALL
from disk_tests import on_small_disks
from harness import IS_NIGHTLY, SEED, say
from nodes import IN_LMDB
from space_tests import bad_disks, take_all_space
from lab import cluster as local
from lab.checks import figure, kill, require, wait_until
from lab.orders import order_checkpoint
from lab.processes import running

SIZES = (300, 1800, 3000, 8000, 20000, 100000, 400000, 1 << 20)
PROTOCOLS = ("multipaxos", "raft", "quepaxa", "chain")
STEPS = 7
REFUSAL_S = 1      # a write that is refused for so long has found the cluster full
PATIENCE_S = 90    # of a call that has to succeed
TAIL_PATIENCE_S = 5  # a replica that is full for so long drops the tail of its log
SHORT_TTL, EXPIRING_BYTES = 2, 150e6
CHECK_KEYS, CHECK_BYTES = 64, 1000000


def seeds():
    first, last = os.environ.get("MADKV_ROOM_SEEDS", f"{SEED}-{SEED + 23}" if IS_NIGHTLY else "3-4").split("-")
    return range(int(first), int(last) + 1)


def import_madkv():
    ctypes.CDLL(os.path.join(local.build_directory(), "client", "libmadkv.so.0"))
    sys.path.insert(0, os.path.join(local.ROOT, "client"))
    return importlib.import_module("madkv")


class User:
    """Knows the size of each pair that the cluster must have."""

    def __init__(self, cluster, rng):
        self.madkv = import_madkv()
        self.cluster = cluster
        self.rng = rng
        self.sizes = {}
        self.numbers = itertools.count()
        self.patient = self.madkv.Client(cluster.manager_addrs, timeout=PATIENCE_S, notice=None)
        self.impatient = self.madkv.Client(cluster.manager_addrs, timeout=REFUSAL_S, notice=None)

    def fill(self, size, ttl=None, depth=1):
        """Writes until the cluster has no room. It does not count on pairs that expire, or whose put is unknown."""
        flying, is_full = {}, False
        left = EXPIRING_BYTES if ttl == SHORT_TTL else math.inf  # expiry may free room as fast as it is taken
        while flying or not is_full:
            if not is_full and len(flying) < depth:
                check = self.madkv.Check()
                keys = [f"k{self.rng.randrange(100):02}/{next(self.numbers)}"
                        for _ in range(max(1, min(CHECK_KEYS, CHECK_BYTES // size)))]
                for key in keys:
                    check.put(key, bytes(size), ttl)
                flying[self.impatient.start_check(check)] = keys
                continue
            result = self.impatient.wait()
            keys = flying.pop(result.call)
            left -= size * len(keys)
            is_full = is_full or "no room" in str(result.error) or left < 0
            if result.error is None and ttl != SHORT_TTL:
                self.sizes.update(dict.fromkeys(keys, size))

    def delete(self, share):
        keys = [key for key in self.sizes if self.rng.random() < share]
        for first in range(0, len(keys), CHECK_KEYS):
            check = self.madkv.Check()
            for key in keys[first:first + CHECK_KEYS]:
                check.delete(key)
                del self.sizes[key]
            self.patient.check(check)

    def give_ttls(self):
        """Each copies a value. A full cluster may refuse that."""
        check = self.madkv.Check()
        for key in self.rng.sample(sorted(self.sizes), min(CHECK_KEYS, len(self.sizes))):
            check.live(key, 3600)
        with contextlib.suppress(self.madkv.Error):
            self.impatient.check(check)

    def restart(self):
        kill(self.cluster, *self.cluster.servers)
        self.start_servers()

    def start_servers(self):
        for name in self.cluster.servers:
            self.cluster.restart(name)
        self.patient.delete("absent")

    def let_another_program_fill(self):
        for name in self.cluster.servers:
            self.remove_filler(name)
            take_all_space(self.cluster, name)

    def remove_filler(self, name):
        with contextlib.suppress(FileNotFoundError):
            os.remove(os.path.join(self.cluster.data_path(name), "filler"))

    def require_pairs(self):
        found = {key.decode(): len(value) for key, value in self.patient.pairs()}
        require(self.sizes.items() <= found.items(), "acknowledged pairs are gone")

    def prove_a_way_out(self, backup):
        """Reads, backups, restarts and deletes work, and then writes return."""
        self.require_pairs()
        admin(self.cluster.manager_addrs, "backup", backup)
        self.restart()
        self.require_pairs()
        self.patient.transact(lambda txn: [txn.delete(key) for key, _ in txn.pairs(prefix="k", limit=3, reverse=True)])
        self.patient.delete_prefix("k")
        for name in self.cluster.servers:
            self.remove_filler(name)
        self.patient.put("largest", bytes(max(SIZES)))
        self.cluster.wait_healthy()


def draw_step(user, has_disks):
    rng = user.rng
    steps = [("fill", rng.choice(SIZES), rng.choice((None, None, SHORT_TTL, 3600)), rng.choice((1, 4, 32)))] * 3
    steps += [("delete", rng.choice((0.1, 0.5, 0.7, 1)))] * 3 + [("give_ttls",), ("restart",)]
    return rng.choice(steps + [("let_another_program_fill",)] * has_disks)


@pytest.mark.parametrize("seed", seeds())
def test_full_cluster_has_a_way_out(place, seed):
    """In one run of three the pairs stay in LMDB, and the largest size of a file binds, as its map would."""
    rng = random.Random(seed)
    megabytes, has_disks = rng.randrange(70, 130), seed % 3 != 0
    replicas, protocol = 3 if seed % 2 == 0 else 1, rng.choice(PROTOCOLS)
    flags = rng.choice(([], SMALL)) if has_disks else SMALL
    before = [] if has_disks else ["prlimit", f"--fsize={megabytes << 20}"]
    say(f"{replicas} of {protocol}, {megabytes} MB, {flags} {before}")
    with place.cluster(1, 1, replicas, protocol=protocol, server_args=flags, before=before,
                       env={} if has_disks else IN_LMDB) as cluster, \
            on_small_disks(cluster, cluster.servers if has_disks else [], f"size={megabytes}m,mode=700"):
        user = User(cluster, rng)
        steps = [("fill", rng.choice(SIZES)), *(draw_step(user, has_disks) for _ in range(STEPS)),
                 ("fill", rng.choice(SIZES))]
        for name, *arguments in steps:
            say(f"{name} {arguments}, with {sum(user.sizes.values()) >> 20} MB")
            getattr(user, name)(*arguments)
        user.prove_a_way_out(place.path("backup"))


@pytest.mark.parametrize("protocol", ["raft", "multipaxos", "quepaxa"])
def test_full_followers_that_crash_after_a_write_serve_again(place, protocol):
    """Only the leader's disk knows that the write is chosen. A snapshot would fit on neither follower's disk."""
    with place.cluster(1, 1, 3, protocol=protocol, server_args=[*SMALL, "--allow_admin"]) as cluster, \
            on_small_disks(cluster, cluster.servers, "size=90m,mode=700"):
        user = User(cluster, random.Random(1))
        user.fill(100000)
        user.let_another_program_fill()
        for _ in range(TAIL_PATIENCE_S // REFUSAL_S + 1):
            user.fill(1800)
        leader = cluster.leader("s0")
        followers = [name for name in cluster.servers if name != leader]
        for _ in range(30):  # the first begins a checkpoint, and the next is due a second later
            user.patient.delete("absent")
        large = user.madkv.Check()
        for number in range(800):
            large.delete(f"{number:0500}")
        user.patient.check(large)
        for name in followers:  # a kill waits for the end, and the other follower would hear a heartbeat meanwhile
            cluster.pause(name)
        kill(cluster, *followers)
        order_checkpoint(cluster, leader)  # none is due if a compaction has given it room
        kill(cluster, leader)
        user.start_servers()
        user.require_pairs()


@pytest.mark.parametrize("protocol", ["raft", "multipaxos", "quepaxa"])
def test_crash_right_after_a_checkpoint_costs_no_snapshot(place, protocol):
    """A checkpoint that is ahead of its log would replace the slots that the peers have to learn again."""
    with place.cluster(1, 1, 3, protocol=protocol, server_args=["--checkpoint_mb", "1"]) as cluster:
        user = User(cluster, random.Random(1))
        for _ in range(3):
            leader = cluster.leader("s0")
            saved = figure(cluster, leader, "applier.saved_slot")
            user.patient.put("k", bytes(max(SIZES)))
            wait_until("saved", lambda name=leader, old=saved: figure(cluster, name, "applier.saved_slot") > old)
            for name in cluster.servers:
                cluster.pause(name)
            user.restart()
            assert [figure(cluster, name, "acceptor.jumps") for name in cluster.servers] == [0] * 3


@pytest.mark.parametrize("protocol, replicas", [*((protocol, 3) for protocol in PROTOCOLS), ("multipaxos", 1)])
@pytest.mark.parametrize("size", [4000, 1000000])
def test_burst_on_a_nearly_full_disk_is_saved(place, protocol, replicas, size):
    """Writes in flight take the disk twice, in the log and in their checkpoint."""
    with place.cluster(1, 1, replicas, protocol=protocol) as cluster, \
            on_small_disks(cluster, cluster.servers, "size=100m,mode=700"):
        user = User(cluster, random.Random(1))
        for number in range(22):  # the window grows meanwhile
            user.patient.put(f"early/{number}", bytes(CHECK_BYTES))
        user.fill(size, depth=64)
        user.require_pairs()
        for name in cluster.servers:
            require("checkpoint has failed" not in cluster.log(name), f"{name} has accepted what it could not save")


def test_gaps_take_the_values_that_fit_them(place):
    """After deletes a full LMDB takes values like the deleted ones again, and refuses larger ones. `status` warns."""
    with place.cluster(1, 1, 1, server_args=SMALL, env=IN_LMDB) as cluster, \
            on_small_disks(cluster, ["s0.0"], "size=130m,mode=700"):
        user = User(cluster, random.Random(1))
        user.fill(20000)
        user.delete(0.5)
        cluster.wait_healthy()

        def fill_until_warned():
            """Some seconds after the deletes the log gives space back, which has to be filled, too."""
            user.fill(1 << 20)
            status = cluster.status()
            return (status["healthy"]
                    and [notice["notice"] for notice in status["notices"]] == ["disk_fills", "way_back_open"]
                    and 20000 <= figure(cluster, "s0.0", "state.value_bytes_max") < 1 << 20)
        wait_until("warned, with the size of the gaps", fill_until_warned)
        user.patient.put_many({f"again/{number}": bytes(20000) for number in range(500)})
        require("checkpoint has failed" not in cluster.log("s0.0"), "it has accepted what it could not save")


def test_deletes_make_room_for_values_of_any_size(place):
    """Sorted files have no gaps, so nearly all that was deleted can be written again."""
    with place.cluster(1, 1, 1, server_args=SMALL) as cluster, on_small_disks(cluster, ["s0.0"], "size=130m,mode=700"):
        user = User(cluster, random.Random(1))
        user.fill(20000)
        full = sum(user.sizes.values())
        user.delete(0.5)
        for number in range((full - sum(user.sizes.values())) * 3 // 4 >> 20):
            user.patient.put(f"again/{number}", bytes(1 << 20))
        user.require_pairs()
        require("checkpoint has failed" not in cluster.log("s0.0"), "it has accepted what it could not save")


@pytest.mark.parametrize("file", ["state/data.mdb", ".sorted"])
def test_checkpoint_that_meets_a_quota_is_told_and_stops_growth(place, file):
    """The disk calls much space free. Deletes go on, a backup says why it waits, and all is well again once the quota
    is raised."""
    disks = bad_disks(place)
    with place.cluster(1, 1, 1, server_args=SMALL, disks=disks) as cluster:
        user = User(cluster, random.Random(1))
        disks.tell("s0.0", f"write fail=EDQUOT file={file}")
        user.fill(100000)
        require("a checkpoint has failed" in cluster.log("s0.0"), "the log does not tell")
        cluster.wait_for("told", lambda status: "checkpoint_fails" in [each["problem"] for each in status["problems"]])
        user.delete(0.5)
        with running(cluster.command("madkv-admin", "backup", place.path("early")), stderr=subprocess.PIPE) as backup:
            said = backup.stderr.readline()
            require(b"waiting for s0.0, which has no room for its checkpoint" in said, f"the backup says {said}")
            disks.tell("s0.0")
            require(backup.wait(PATIENCE_S) == 0, "the backup has failed")
        wait_until("told", lambda: "checkpoints succeed again" in cluster.log("s0.0"))
        user.prove_a_way_out(place.path("backup"))
