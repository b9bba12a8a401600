"""A backup follows the cluster, and --until brings one of its moments back."""

import contextlib
import datetime
import glob
import json
import os
import random
import re
import shutil
import signal
import time

import pytest

from backup_tests import admin, dump
from harness import EXIT_FAILED, EXIT_IDENTITY, EXIT_STORAGE, EXIT_USAGE, IS_NIGHTLY, run
from keys_tests import make_keys
from access_tests import cluster_with_copy, order
from nodes import come_back
from lab import cluster as local, partitioning
from lab.checks import at_work, end, figure, kill, require, wait_until
from lab.guests import python_module
from lab.processes import read, running

ACCOUNTS, BALANCE = [f"account/{number}" for number in range(12)], 1000
ADMIN = ["--allow_admin"]


def now_ms():
    return time.time_ns() // 1_000_000


def stamp(time_ms):
    return f"@{time_ms // 1000}.{time_ms % 1000:03}"


class Follower:
    """Runs `backup --follow` into one directory, again after each end."""

    def __init__(self, place, cluster, *flags):
        self.path, self._log = place.path("follows"), place.path("follower.log")
        self.command = cluster.command("madkv-admin", "backup", "--follow", self.path, "--every", "200ms", *flags)
        self._stack, self.process = contextlib.ExitStack(), None

    def __enter__(self):
        return self.start()

    def __exit__(self, kind, *_):
        self._stack.close()
        if kind:
            print(self.said())

    def launch(self):
        with open(self._log, "a", encoding="utf-8") as log:
            self.process = self._stack.enter_context(running(self.command, stderr=log))

    def start(self):
        self.launch()
        return self.catch_up()

    def stop(self, number=signal.SIGTERM):
        self.process.send_signal(number)
        require(self.process.wait() == (0 if number == signal.SIGTERM else -number), self.said())

    def said(self):
        return read(self._log)

    def times(self):
        """What `check` lists, as pairs of milliseconds."""
        said = run("madkv-admin", ["--json", "check", self.path]).stdout
        return [(span["from_ms"], span["to_ms"]) for span in json.loads(said or '{"times": []}')["times"]]

    def catch_up(self):
        """Waits until it can restore the present."""
        wanted = now_ms()

        def has_it():
            require(self.process.poll() is None, self.said())
            return any(last > wanted for _, last in self.times())
        wait_until("restorable", has_it)
        return self

    def find_idle_time(self):
        """Returns a time if the moments did not grow around it. A client's last words may still add one."""
        sizes = [os.path.getsize(name) for name in self.catch_up().files("moments")]
        self.catch_up()
        idle = now_ms()
        return sizes == [os.path.getsize(name) for name in self.catch_up().files("moments")] and idle

    def files(self, kind):
        return sorted(glob.glob(f"{self.path}/*-{kind}"))


def state_at(path, time_ms):
    """Returns the moment that the command prints, and its pairs as (value, TTL)."""
    done = run("madkv-admin", ["dump", "--backup", path, "--lives", "--until", stamp(time_ms)])
    lines = [line.split() for line in done.succeeded().splitlines() if line.startswith("PUT ")]
    text = re.search(r"the moment is '([^']*) UTC'", done.stderr)[1]
    moment = datetime.datetime.fromisoformat(text + "+00:00")
    return round(moment.timestamp() * 1000), {key: (value, *life) for _, key, value, *life in lines}


class Bank:
    """Transfers, and numbered writes with the times at which each began and was answered."""

    def __init__(self, cluster, seed):
        self.clients = [python_module().Client(cluster.manager_addrs, notice=None) for _ in range(3)]
        self.random, self.writes = random.Random(seed), []
        self.clients[0].put_many(dict.fromkeys(ACCOUNTS, str(BALANCE)))

    def transfer(self, client):
        names, amount = self.random.sample(ACCOUNTS, 2), self.random.randrange(1, 50)

        def move(transaction):
            source, target = map(int, transaction.get_many(names))
            transaction.put(names[0], str(source - amount))
            transaction.put(names[1], str(target + amount))
        self.clients[client].transact(move)

    def write(self):
        number, begun = len(self.writes), now_ms()
        self.clients[2].put(f"n/{number}", "x", 3600 if number % 3 == 0 else None)
        self.clients[2].incr("count")
        self.writes.append((begun, now_ms()))
        self.clients[2].put(f"brief/{number}", "x", 0.2)

    def wait(self, count=30):
        wanted = len(self.writes) + count
        wait_until("written", lambda: len(self.writes) >= wanted)

    @contextlib.contextmanager
    def at_work(self):
        with at_work(lambda: self.transfer(0), 0.004), at_work(lambda: self.transfer(1), 0.004), \
                at_work(self.write, 0.01):
            yield
        for client in self.clients:
            client.close()

    def judge(self, moment, pairs):
        require(sum(int(pairs[name][0]) for name in ACCOUNTS) == BALANCE * len(ACCOUNTS), f"a wrong sum at {moment}")
        numbers = {int(key[2:]) for key in pairs if key.startswith("n/")}
        answered = sum(ended < moment for _, ended in self.writes)
        begun = sum(began <= moment for began, _ in self.writes)
        count = int(pairs.get("count", "0")[0])
        require(numbers == set(range(len(numbers))) and answered <= count <= len(numbers) <= min(begun, count + 1),
                f"{moment}: {len(numbers)} writes and {count} increments, of {answered} answered and {begun} begun")
        for number in numbers:
            life = [int(ms) for ms in pairs[f"n/{number}"][1:]]
            require(len(life) == (number % 3 == 0) and all(3_000_000 < ms <= 3_600_001 for ms in life), f"TTL {life}")
        require(all(int(pair[1]) <= 201 for key, pair in pairs.items() if key.startswith("brief/")), "a TTL has grown")


@pytest.mark.parametrize("protocol", local.PROTOCOLS)
def test_random_moments_of_a_run_with_kills_and_resizes_are_right(place, protocol):
    """Each checkpoint lets the replicas cut their logs, and still no second full backup is needed."""
    chance = random.Random(int(os.environ.get("MADKV_SEED", "1")))
    with place.cluster(1, 2, 3, protocol=protocol, server_args=ADMIN) as cluster:
        bank = Bank(cluster, chance.random())
        with contextlib.ExitStack() as stack:
            with bank.at_work():
                bank.wait()
                follower = stack.enter_context(Follower(place, cluster))
                for count in (3, 2, 3) if IS_NIGHTLY else (3, 2):
                    victim = cluster.leader(chance.choice(("s0", "s1")))
                    kill(cluster, victim)
                    bank.wait()
                    come_back(cluster, victim)
                    follower.catch_up().stop(signal.SIGKILL)
                    admin(cluster.manager_addrs, "checkpoint")
                    bank.wait()
                    follower.start()
                    partitioning.change(cluster, count, "--without_tags")
                    bank.wait()
            follower.catch_up().stop()
        require(len(follower.files("full")) == 1, follower.said())
        times = follower.times()
        for _ in range(200 if IS_NIGHTLY else 40):
            wanted = chance.randint(*chance.choice(times))
            moment, pairs = state_at(follower.path, wanted)
            require(wanted - 10_000 <= moment <= wanted, f"{moment} for {wanted}")
            bank.judge(moment, pairs)
    with place.cluster(1, 1, 1) as other:
        require(admin(other.manager_addrs, "restore", follower.path, "--until", stamp(wanted))["moment_ms"] == moment,
                "another moment")
        values = {line.split()[1]: line.split()[2] for line in dump(other.manager_addrs).splitlines()[:-1]
                  if line.startswith("PUT ") and "brief/" not in line}
        require(values == {key: pair[0] for key, pair in pairs.items() if "brief/" not in key}, "other pairs")


def test_wrong_delete_is_undone_and_an_idle_backup_does_not_grow(place):
    with place.cluster(1, 2, 1) as cluster, python_module().Client(cluster.manager_addrs) as team, \
            Follower(place, cluster) as follower:
        flags = ["--manager_addrs", cluster.manager_addrs]
        team.put_many({f"billing/{number}": "due" for number in range(300)})
        before = wait_until("idle without growing", follower.find_idle_time)
        team.delete_prefix("billing/")
        follower.catch_up()
        done = run("madkv-admin", [*flags, "restore", follower.path, "--prefix", "billing/", "--until",
                                   stamp(before)])
        require("300 absent: created" in done.succeeded() and "backup of this cluster" in done.stderr, done.stderr)
        require(state_at(follower.path, before)[0] == before, "the idle time is not restored exactly")
        wait_until("logged", lambda: "restores the prefix 'billing/' from" in cluster.log("s1.0"))
        require("follows this replica's log" in cluster.log("s0.0"), "no audit line")

        run("madkv-admin", follower.command[1:]).refused(EXIT_IDENTITY, "in use")
        run("madkv-admin", ["check", follower.path, "--until", "1h ago"]).refused(EXIT_FAILED, "before the oldest")
        run("madkv-admin", ["check", follower.path, "--until", "2:04"]).refused(EXIT_USAGE, "--until", "am or pm")
        run("madkv-admin", ["check", follower.files("full")[0], "--until", "now"]).refused(EXIT_USAGE, "--follow")
        follower.stop()
        lag = cluster.wait_for("showing the lag", lambda status: status.get("backup_lag_ms"))
        cluster.wait_for("showing more lag", lambda status: status["backup_lag_ms"] > lag + 200)
        require("lags by" in run("madkv-admin", [*flags, "status"]).stdout, "status shows no lag")
        run("madkv-admin", [*flags, "unfollow"]).succeeded()
        require("backup_lag_ms" not in cluster.status(), "the lag is still shown")
    with place.cluster(1, 1, 1) as other:
        run("madkv-admin", ["--manager_addrs", other.manager_addrs, "backup", "--follow", follower.path]).refused(
            EXIT_IDENTITY, "is a backup of cluster")


def test_gap_brings_a_new_full_backup_and_old_moments_go(place):
    """The first gap is a log that was cut, the second one a disk that went back in time."""
    with place.cluster(1, 1, 1, server_args=ADMIN) as cluster, Follower(place, cluster) as follower, \
            python_module().Client(cluster.manager_addrs, notice=None) as team:
        team.put("a", "first")
        follower.catch_up().stop()
        first = follower.times()[-1][1]
        admin(cluster.manager_addrs, "unfollow")
        team.put("a", "second")
        admin(cluster.manager_addrs, "checkpoint")
        saved = figure(cluster, "s0.0", "applier.applied_slot")
        wait_until("cut", lambda: team.put("b", "x") and figure(cluster, "s0.0", "acceptor.cut_slot") >= saved - 1)
        follower.start()
        wait_until("said", lambda: "is missing" in follower.said())
        require(state_at(follower.path, first)[1] == {"a": ("first",)}, "the moment before the gap is lost")
        second = now_ms()
        follower.catch_up().stop()

        end(cluster, "s0.0")
        shutil.copytree(cluster.data_path("s0.0"), place.path("older"))
        come_back(cluster, "s0.0")
        team.put("a", "lost")
        follower.start().stop()
        end(cluster, "s0.0")
        shutil.rmtree(cluster.data_path("s0.0"))
        os.rename(place.path("older"), cluster.data_path("s0.0"))
        come_back(cluster, "s0.0")
        for number in range(50):
            team.put("b", str(number))
        follower.start().stop()
        third = follower.times()[-1][1]
        require(state_at(follower.path, third)[1] == {"a": ("second",), "b": ("49",)}, "two histories were mixed")
        require(state_at(follower.path, second)[1]["a"] == ("second",) and len(follower.files("full")) == 3, "fulls")

        follower.command += ["--keep_for", "500ms"]
        follower.start()
        wait_until("pruned", lambda: (times := follower.times()) and times[0][0] > third)
        follower.stop()
        run("madkv-admin", ["check", follower.path]).succeeded()
        require(len(follower.files("log")) < 10 and not follower.files("log")[0].endswith("01-log"), "the logs stay")


def flip(path, offset):
    with open(path, "r+b") as file:
        byte = os.pread(file.fileno(), 1, offset)
        os.pwrite(file.fileno(), bytes([byte[0] ^ 4]), offset)


def test_damaged_or_cut_file_is_named_and_earlier_moments_still_restore(place):
    with place.cluster(1, 2, 1) as cluster, python_module().Client(cluster.manager_addrs) as team, \
            Follower(place, cluster) as follower:
        marks = []
        for number in range(4):
            team.put_many({f"k/{key}": f"value-{number}-{'x' * 50}" for key in range(20)})
            marks.append(follower.catch_up().times()[-1][1])
            if number == 2:
                follower.stop(signal.SIGKILL)
                with open(follower.files("log")[-1], "ab") as log:
                    log.write(b"\x40\0\0\0 a torn record")
                follower.start()
        follower.stop()
    run("madkv-admin", ["check", follower.path]).succeeded()
    shutil.copytree(follower.path, place.path("sound"))
    log, moments = follower.files("log")[0], follower.files("moments")[0]
    with open(log, "rb") as file:
        third = file.read().index(b"value-2")
    for name, harm, sound in (
            (log, lambda: flip(log, third), 2), (log, lambda: os.truncate(log, third), 2),
            (log, lambda: os.truncate(log, os.path.getsize(log) - 12), 3), (log, lambda: os.remove(log), 0),
            (moments, lambda: flip(moments, os.path.getsize(moments) - 20), 2),
            ("follow", lambda: flip(f"{follower.path}/follow", 12), 3),
            ("partition-start", lambda: flip(follower.files("full")[0] + "/partition-start", 30), 0)):
        harm()
        done = run("madkv-admin", ["check", follower.path])
        require(done.status == EXIT_STORAGE and name in done.stderr and "DAMAGED" in done.stdout, done.stderr)
        for number, mark in enumerate(marks):
            if number < sound:
                require(state_at(follower.path, mark)[1]["k/7"][0].startswith(f"value-{number}"), f"{name} {number}")
            elif name not in (moments, "follow"):
                done = run("madkv-admin", ["dump", "--backup", follower.path, "--until", stamp(mark)])
                require(done.status == EXIT_STORAGE and name in done.stderr and "PUT" not in done.stdout, done.stderr)
                require(all(last < mark for _, last in follower.times()), f"check lists {mark}, which is lost")
        shutil.rmtree(follower.path)
        shutil.copytree(place.path("sound"), follower.path)


def test_partition_that_is_down_pauses_no_other_one(place):
    with place.cluster(1, 2, 1) as cluster, Follower(place, cluster) as follower:
        kill(cluster, "s1.0")
        wait_until("said", lambda: "partition 1 does not answer" in follower.said())
        pauses, slot = (figure(cluster, "s0.0", name) for name in ("applier.pauses", "applier.applied_slot"))
        wait_until("tried again", lambda: figure(cluster, "s0.0", "applier.applied_slot") > slot + 2)
        require(figure(cluster, "s0.0", "applier.pauses") == pauses, "the partition that is up was paused")
        come_back(cluster, "s1.0")
        follower.catch_up()
        require(len(follower.files("full")) == 1 and "made again" in follower.said(), follower.said())


def test_following_needs_an_admin_and_keeps_the_newest_list_of_clients(place):
    keys = make_keys(place)
    with cluster_with_copy(place, keys, partitions=1, rf=1) as cluster:
        order(cluster, "add", keys, "shop", "write")
        run("madkv-admin", ["--manager_addrs", cluster.manager_addrs, "--key_file", f"{keys}/shop.key", "backup",
                            "--follow", place.path("refused")]).refused(EXIT_FAILED, "right")
        with Follower(place, cluster) as follower:
            order(cluster, "add", keys, "latecomer", "read")
            follower.catch_up().catch_up().stop()
        with open(f"{follower.path}/partition-access", "rb") as file:
            require(b"latecomer" in file.read(), "the list is that of the full backup")
        run("madkv-admin", ["check", follower.path, "--until", stamp(follower.times()[0][0])]).succeeded()
