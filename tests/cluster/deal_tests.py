"""One command over keys of several partitions: all of it happens, or nothing, whatever dies meanwhile."""

import os
import re
import shutil
import subprocess
import sys
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress

from disk_tests import on_small_disks
from harness import EXIT_OK, IS_NIGHTLY, Skip, run
from library_tests import library_environment, python
from lab import cluster as local
from lab.checks import Failure, Place, figure, followers, kill, require, wait_until
from lab.disks import Disks
from lab.processes import execute, running

ACCOUNTS = 16
READERS = 12
KEPT_MS = 900          # a home that gives a transfer up has done so by then
HOLD_UP_S = 15.0
ROOM_LEFT = 4 << 20   # bytes of a disk that counts as full
CALLS = 100   # between two deaths

# Calls again and again until its input ends, and prints how often.
PROGRAM = """
import random, sys, threading
import madkv
addresses, accounts, work = sys.argv[1], [f"account{i}" for i in range(int(sys.argv[2]))], sys.argv[3]
ends = threading.Event()
threading.Thread(target=lambda: (sys.stdin.read(), ends.set()), daemon=True).start()

def move(kv):
    one, other = random.sample(accounts, 2)
    amount = random.randrange(100)
    done = kv.check(madkv.Check().add(one, -amount).add(other, amount))
    assert done, done

def audit(kv):
    look = madkv.Check()
    for account in accounts:
        look.get(account)
    total = sum(int(item.value or b"0") for item in kv.check(look).items)
    assert total == 0, f"the accounts add up to {total}"

count = 0
with madkv.Client(addresses) as kv:
    while not ends.is_set():
        {"move": move, "audit": audit}[work](kv)
        count += 1
        print(count, flush=True)
"""


class Worker:
    """That program at work."""

    def __init__(self, addresses: str, work: str) -> None:
        self.process = local.start_with_parent([sys.executable, "-c", PROGRAM, addresses, str(ACCOUNTS), work],
                                               env=library_environment(), text=True, stdin=subprocess.PIPE,
                                               stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        self.count = 0
        self.reader = threading.Thread(target=self._read, daemon=True)   # a test that fails does not wait for it
        self.reader.start()

    def _read(self) -> None:
        assert self.process.stdout is not None
        for line in self.process.stdout:
            self.count = int(line)

    def go_on(self, count: int) -> None:
        """Until so many more calls are answered."""
        goal = self.count + count
        wait_until(f"{count} more calls", lambda: self.count >= goal or self.process.poll() is not None, 300)

    def end(self) -> None:
        """After the call under way."""
        assert self.process.stdin is not None and self.process.stderr is not None
        self.process.stdin.close()
        self.reader.join()
        status = self.process.wait()
        require(status == EXIT_OK, f"status {status}: {self.process.stderr.read()}")


# For each number on its input: a owes so much to b. They lie in different ones of two partitions.
TRANSFER = """
import sys, madkv
with madkv.Client(sys.argv[1]) as kv:
    for line in sys.stdin:
        print(bool(kv.check(madkv.Check().put("a", str(-int(line))).put("b", str(int(line))))), flush=True)
"""


def partition_of(cluster: local.Cluster, key: str) -> str:
    """Such as "s0"."""
    found = re.search(r"s\d+", run("madkv-client", ["--manager_addrs", cluster.manager_addrs, "where", key]).stdout)
    assert found is not None
    return found[0]


def key_beside_b(cluster: local.Cluster) -> str:
    """Another key of its partition."""
    return next(key for key in "cdefghijklmn" if partition_of(cluster, key) == partition_of(cluster, "b"))


@contextmanager
def kept_transfer(cluster: local.Cluster, disks: Disks) -> Iterator[tuple[str, str]]:
    """Makes a transfer after which b is 1, and holds up one after which it is 2: the disks of its home stall, so the
    other partition keeps b. Gives the names of these two groups. At the end the disks go on, and it is answered."""
    if disks.shim is None:
        raise Skip("this build has no shim")
    home, keeper = partition_of(cluster, "a"), partition_of(cluster, "b")

    def figures(group: str, name: str) -> list[int]:
        return [figure(cluster, node, name) for node in cluster.topology.group(group)]

    def finish() -> None:
        for node in cluster.topology.group(home):
            disks.tell(node)
        require(caller.stdout is not None and caller.stdout.readline() == "True\n", "a transfer failed")

    def is_held_up() -> bool:
        """Not if the home loses its leader before the decision is on its way to the disks."""
        print(1, file=caller.stdin, flush=True)
        finish()
        wait_until("ended", lambda: not any(figures(home, "deals.open") + figures(keeper, "deals.kept")))
        for node in cluster.topology.group(home):
            disks.tell(node, "write delay=600000")
        print(2, file=caller.stdin, flush=True)
        with suppress(Failure):
            return bool(wait_until("kept", lambda: min(figures(keeper, "deals.oldest_ms")) >= KEPT_MS, HOLD_UP_S))
        finish()
        return False
    with running([sys.executable, "-c", TRANSFER, cluster.manager_addrs], env=library_environment(), text=True,
                 stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=None) as caller:
        wait_until("a transfer held up", is_held_up)
        yield home, keeper
        finish()


def test_check_takes_keys_of_any_partitions(place: Place) -> None:
    """As one over keys of a single partition: versions, sums and what guards found are in the client's order."""
    with place.cluster(1, 3, 3) as cluster:
        said, _ = python("""
            import sys, madkv
            keys = [f"key{i}" for i in range(64)]
            with madkv.Client(sys.argv[1]) as kv:
                for _ in range(100):   # versions are places in the logs, so one log must be ahead for them to differ
                    kv.incr("ahead")
                write = madkv.Check()
                for i, key in enumerate(keys):
                    write.absent(key).put(key, str(i))
                done = kv.check(write)
                print(bool(done), len(done.items), len({item.version for item in done.items}) > 1)
                again = kv.check(write)
                print(bool(again), again.items[again.which].value == str(again.which).encode(), len(again.items))
                look = madkv.Check()
                for key in keys:
                    look.has_version(key, done.items[keys.index(key)].version).get(key)
                print([item.value for item in kv.check(look).items] == [str(i).encode() for i in range(64)])
                swap = madkv.Check().has_value("key63", "other").put("key0", "x").delete("key1").add("key2")
                print(bool(kv.check(swap)), kv.get("key0"), kv.get("key1"), kv.get("key2"))
                swap = madkv.Check().has_value("key63", "63").put("key0", "x").delete("key1").add("key2", 40)
                print(bool(kv.check(swap)), kv.get("key0"), kv.get("key1"), kv.get("key2"))
                some = madkv.Check().get("none1").get("key0").get("none2").get("key3")
                print([item.value for item in kv.check(some).items])
            """, cluster.manager_addrs)
        require(said == "True 64 True\nFalse True 64\nTrue\nFalse b'0' b'1' b'2'\nTrue b'x' None b'42'\n"
                        "[None, b'x', None, b'3']\n", f"it said {said}")


def test_examples_move_money_that_is_there(place: Place) -> None:
    """In C and in Python, between accounts of different partitions, too."""
    programs = ([local.program_path("example-transfer")],
                [sys.executable, os.path.join(local.ROOT, "client", "examples", "transfer.py")])
    with place.cluster(1, 3, 1) as cluster:
        cluster.client().call("PUT bank 1000")
        for i, program in enumerate(programs * 4):
            done = execute([*program, cluster.manager_addrs, "bank", f"friend{i}", "100"], env=library_environment())
            require(done.stdout == f"bank {900 - 100 * i}\nfriend{i} 100\n", f"it said {done}")
        for program in programs:
            done = execute([*program, cluster.manager_addrs, "bank", "friend", "201"], env=library_environment())
            require(done.status == 1 and "bank has only 200" in done.stderr, f"it said {done}")


def test_money_moves_between_partitions_while_leaders_die(place: Place) -> None:
    """At no moment is there more or less of it."""
    with place.cluster(3, 2, 3) as cluster:
        workers = [Worker(cluster.manager_addrs, work) for work in ("move", "move", "move", "audit")]
        for death in range(4 if IS_NIGHTLY else 2):
            for worker in workers:
                worker.go_on(CALLS if worker is not workers[-1] else CALLS // 10)
            leader = cluster.leader(f"s{death % 2}")
            kill(cluster, leader)
            for worker in workers:
                worker.go_on(10)
            cluster.restart(leader)
        for worker in workers:
            worker.end()
        cluster.wait_healthy()
        leaders = [cluster.leader(group) for group in ("s0", "s1")]

        def count(name: str) -> int:
            return sum(figure(cluster, leader, name) for leader in leaders)
        wait_until("deals ended", lambda: count("deals.kept") + count("deals.open") == 0)
        wait_until("decided", lambda: any(figure(cluster, name, "deals.decided") for name in cluster.servers))


def test_monitor_tells_of_transfers_and_of_keys_that_wait(place: Place) -> None:
    """How many there were, and for which partition a key is kept, although no client writes meanwhile."""
    disks = Disks(place.path("disks"))
    with place.cluster(1, 2, 1, disks=disks) as cluster:
        def shown() -> str:
            return run("madkv-monitor", ["--manager_addrs", cluster.manager_addrs, "--once"]).stdout
        with kept_transfer(cluster, disks) as (home, keeper):
            wait_until("counted", lambda: re.search(rf"{home}.0: .* over partitions, p50 .*; 1 under way", shown()))
            cluster.pause(home + ".0")
            wait_until("named", lambda: f"{keeper}: 1 key waits for {home}, which has no leader ('b')" in shown())
            cluster.resume(home + ".0")
        cluster.wait_healthy()


def test_followers_that_answer_reads_give_no_value_of_a_kept_key(place: Place) -> None:
    """With --reads spread: the transfer may be decided and answered before a follower hears of its end."""
    disks = Disks(place.path("disks"))
    with place.cluster(1, 2, 3, disks=disks, protocol=local.MULTIPAXOS, server_args=["--reads", "spread"]) as cluster:
        readers, own = [cluster.client() for _ in range(READERS)], key_beside_b(cluster)
        with kept_transfer(cluster, disks) as (_, keeper):
            others = followers(cluster, keeper)

            def is_put_off() -> bool:
                """One more client learns that reads are spread, and reads b."""
                if len(asked) < len(readers):
                    reader = readers[len(asked)]
                    for _ in range(4 + len(asked)):
                        reader.call(f"GET {own}")
                    reader.send("GET b")
                    asked.append(reader)
                return any(figure(cluster, name, "applier.reads_put_off") > 0 for name in others)
            asked: list[local.Client] = []
            wait_until("a read put off by a follower", is_put_off)
            require(not any(reader.received_bytes(0) for reader in asked), "a kept key was read")
        for reader in asked:
            require(reader.receive()[0] in ("GET b 1", "GET b 2"), "a wrong value")
            require(reader.call("GET b") == ["GET b 2"], "the transfer is not seen after its answer")


def test_lease_that_waits_for_a_kept_key_holds_up_no_other(place: Place) -> None:
    """They share a session, whose window has fewer places than the other one makes writes. The first waits on."""
    disks = Disks(place.path("disks"))
    with place.cluster(1, 2, 1, disks=disks) as cluster, kept_transfer(cluster, disks):
        python("""
            import asyncio, sys, madkv
            async def main():
                kv = madkv.AsyncClient(sys.argv[1], notice=None)
                stuck = asyncio.create_task(kv.lease().create("b", "v"))
                async with kv.lease(ttl=1000) as lease:
                    for number in range(100):
                        await lease.put(sys.argv[2], str(number))
                assert not stuck.done()
            asyncio.run(main())
            """, cluster.manager_addrs, key_beside_b(cluster))


def test_transfer_ends_although_the_disk_that_keeps_its_part_is_full(place: Place) -> None:
    """Writes are refused there by then; END is not, or the key would stay kept."""
    disks = Disks(place.path("disks"))
    with place.cluster(1, 2, 1, disks=disks) as cluster:
        node = partition_of(cluster, "b") + ".0"
        with on_small_disks(cluster, [node]):
            with kept_transfer(cluster, disks):
                with open(os.path.join(cluster.data_path(node), "ballast"), "wb") as ballast:
                    os.posix_fallocate(ballast.fileno(), 0, shutil.disk_usage(ballast.name).free - ROOM_LEFT)
                writer, key = cluster.client(args=["--timeout", "1"]), key_beside_b(cluster)
                wait_until("a write refused", lambda: "no room" in writer.call(f"PUT {key} {'v' * 50000}")[0])
            require(cluster.client().call("GET b") == ["GET b 2"], "the transfer did not end")
            require(figure(cluster, node, "log.low") == 1, "the disk is no longer full")
