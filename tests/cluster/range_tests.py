"""Ranges in transactions, reverse scans, counts, and transactions of 1,024 keys."""

import collections
import json
import os
import subprocess
import sys

import pytest

import releases
from backup_tests import admin, restored
from command_tests import client
from harness import EXIT_FAILED, EXIT_OK, EXIT_USAGE, run
from library_tests import library_environment
from madkv_redis.resp import Speaker, madkv_redis
from nodes import upgrade
from partition_tests import kill_leader
from python_tests import holds, holds_alone
from shell_tests import ABSENT
from lab import cluster as local, partitioning
from lab.checks import kill, require
from lab.processes import running


def test_ranges_agree_with_a_dictionary(place):
    """Seeded bounds, limits, directions and own writes, over three partitions."""
    with place.cluster(1, 3, 1) as cluster:
        holds("""
            import random
            chance, kv, model = random.Random(92), madkv.Client(sys.argv[1]), {}
            def draw_key():
                key = bytes(chance.choices(b"\\0a\\xff", k=chance.randint(1, 3)))
                return key + b"\\xff" * chance.choice((0, 0, 508))
            def draw():
                wanted = {name: chance.choice((b"", b"", draw_key())) for name in ("first", "last", "prefix")}
                keys = sorted(key for key in model if key.startswith(wanted["prefix"])
                              and wanted["first"] <= key <= (wanted["last"] or key))
                wanted["limit"] = chance.choice((None, 0, 1, 2, 7))
                how = {"reverse": chance.random() < 0.5, "keys_only": chance.random() < 0.3}
                keys = keys[::-1 if how["reverse"] else 1][:wanted["limit"]]
                return wanted, how, [(key, b"" if how["keys_only"] else model[key]) for key in keys]
            def compare(reader):
                wanted, how, pairs = draw()
                assert list(reader.pairs(**wanted, **how)) == pairs and reader.count(**wanted) == len(pairs), wanted
            def change(tx):
                for _ in range(3):
                    tx.delete(key := draw_key())
                    model.pop(key, None)
                    tx.put(key := draw_key(), "5")
                    model[key] = b"5"
                    tx.incr(key := draw_key())
                    model[key] = b"%d" % (int(model.get(key, 0)) + 1)
                    compare(tx)
            async def compare_async(reader):
                wanted, how, pairs = draw()
                assert [pair async for pair in reader.pairs(**wanted, **how)] == pairs, wanted
                assert await reader.count(**wanted) == len(pairs)
            async def main():
                async with madkv.AsyncClient(sys.argv[1]) as other:
                    for _ in range(25):
                        kv.transact(change)
                        compare(kv)
                        await other.transact(compare_async)
                        await compare_async(other)
            asyncio.run(main())
            """, cluster.manager_addrs)


def test_range_conflicts_only_with_what_it_covered(place):
    with place.cluster(1, 2, 1) as cluster:
        holds("""
            kv, other = madkv.Client(sys.argv[1]), madkv.Client(sys.argv[1])
            def runs(meanwhile, own=lambda tx: None, **wanted):
                kv.delete_prefix("q/")
                kv.put_many({f"q/{number}": "" for number in (2, 4, 6, 8)})
                seen = []
                def function(tx):
                    own(tx)
                    seen.append(list(tx.pairs(prefix="q/", **wanted)))
                    if len(seen) == 1:
                        meanwhile()
                    tx.put("result", "")
                kv.transact(function)
                return len(seen)
            def put(number):
                return lambda: other.put(f"q/{number}", "")
            assert [runs(put(number), limit=2) for number in range(1, 7)] == [2, 2, 2, 2, 1, 1]
            assert [runs(put(number), limit=2, reverse=True) for number in (5, 7, 9)] == [1, 2, 2]
            assert [runs(put(9), limit=limit) for limit in (4, 5, None)] == [1, 2, 2]
            assert runs(lambda: other.delete("q/8")) == 2 and runs(lambda: other.put("r", "")) == 1
            assert runs(put(3), lambda tx: tx.put("q/1", ""), limit=2) == 1
            assert runs(put(5), lambda tx: tx.delete("q/2"), limit=2) == 2

            def audit(tx):  # a writer comes between its reads in every run
                first = tx.count(prefix="a/")
                other.put_many({f"a/{first}": "", f"b/{first}": ""})
                return first - tx.count(prefix="b/")
            assert kv.transact(audit) == 0 and kv.count(prefix="a/") == 2
            with other.lease(60) as lease:
                lease.put("member/1", "")
                kv.transact(lambda tx: tx.put("members", str(tx.count(prefix="member/"))))
            assert kv.get("members") == b"1"
            """, cluster.manager_addrs)


def test_client_warns_once_inside_its_own_transaction():
    holds_alone("""
        kv, other = (madkv.Client(server_addrs=sys.argv[1]) for _ in range(2))
        with warnings.catch_warnings(record=True) as said:
            warnings.simplefilter("always")
            kv.transact(lambda tx: other.get("k"))
            assert kv.get("k") is None and not said
            kv.transact(lambda tx: (list(kv.pairs()), kv.get("k")))
        assert [(one.category, one.filename) for one in said] == [(RuntimeWarning, "<string>")], said
        """)


@pytest.mark.parametrize("partitions", (1, 3))
def test_transactions_reach_their_limits_and_name_them(place, partitions):
    with place.cluster(1, partitions, 1) as cluster:
        holds("""
            kv = madkv.Client(sys.argv[1])
            keys = [f"w{number:04}" for number in range(1024)]
            def rewrite(size):
                kv.transact(lambda tx: (tx.get_many(keys), [tx.put(key, bytes(size), ttl=1e6) for key in keys]))
            rewrite(1)
            rewrite(1046)  # exactly 1 MiB and 32 KiB
            with raises(ValueError, "1 MiB and 32 KiB"):
                rewrite(1047)
            assert kv.get_many(keys, atomic=True) == [bytes(1046)] * 1024
            with raises(ValueError, "at most 1024"):
                kv.get_many([*keys, "more"], atomic=True)
            with raises(ValueError, "at most 1024"):
                kv.transact(lambda tx: tx.get_many([*keys, "more"]))
            large = {b"large%d" % number: bytes(2 ** 20) for number in range(3)}
            kv.put_many(large)
            with raises(ValueError, "too large"):
                kv.get_many(large, atomic=True)
            assert dict(kv.transact(lambda tx: tx.pairs(prefix="large", reverse=True))) == large
            """, cluster.manager_addrs)
        holds("""
            kv = madkv.Client(sys.argv[1])
            keys = [b"r%05d" % number for number in range(20_000)]
            for first in range(0, len(keys), 1000):
                kv.transact(lambda tx: [tx.put(key, bytes(120)) for key in keys[first:first + 1000]])
            assert [key for key, _ in kv.pairs("r17000", prefix="r", reverse=True)] == keys[:16_999:-1]
            def add(tx):
                tx.put(f"r{len(list(tx.pairs(prefix='r')))}", "")
            kv.transact(add)
            with raises(ValueError, "20,000 keys"):
                kv.transact(add)
            assert kv.scan("r", "s", reverse=True, limit=1) == [(b"r20000", b"")]
            """, cluster.manager_addrs)
        flags = ["--manager_addrs", cluster.manager_addrs]
        require(client(flags, "count", "--prefix", "r").succeeded() == "20001\n", "another count")
        client(flags, "txn", stdin="scan --prefix r\ncommit\n").refused(EXIT_FAILED, "line 1", "--limit")
        with madkv_redis(place, *flags) as port, Speaker(port) as speaker:
            keys = [f"n{number}" for number in range(1024)]
            calls = [("WATCH", *keys), ("MULTI",), *(("INCR", key) for key in keys), ("EXEC",)]
            require(speaker.pipeline(calls)[-1] == [1] * 1024, "MULTI failed")
            script = "local n = 0 for _, key in ipairs(KEYS) do n = n + redis.call('expire', key, 999) end return n"
            require(speaker.call("EVAL", script, 1024, *keys) == 1024, "the script failed")


def test_command_line_and_c_guard_a_range(place):
    with place.cluster(1, 2, 1) as cluster:
        flags = ["--manager_addrs", cluster.manager_addrs]
        said = [run("example-enrol", ["ann", name], env={"MADKV_MANAGER_ADDRS": cluster.manager_addrs}).succeeded()
                for name in "abcdef"]
        require(said == ["enrolled\n"] * 5 + ["too many classes\n"], said)
        said = client(flags, "scan", "--reverse", "--keys", "--limit", "2").succeeded()
        require(said == "attends/ann/e\nattends/ann/d\n", said)
        scan = "scan --prefix attends/ --reverse --limit 1 --keys\ncommit\n"
        said, token = client(flags, "txn", stdin=scan).succeeded().rsplit(maxsplit=1)
        require(said == "committed\nSCAN BEGIN\n  attends/ann/e\nSCAN END", said)
        (result,) = json.loads(client(flags, "txn", "-w", "json", stdin=scan).succeeded())["results"]
        for given, key, status in ((token, "al", EXIT_OK), (result["token"], "bob", EXIT_OK), (token, "cy", ABSENT)):
            done = client(flags, "txn", stdin=f"if range {given}\nput attends/{key}/a v\ncommit\n")
            require(done.status == status, f"{key}: {done}")
        require(json.loads(client(flags, "count", "a", "b", "-w", "json").succeeded())["count"] == 7, "another count")
        client(flags, "txn", stdin=f"if range {token[:-4]}\n").refused(EXIT_USAGE, "expected a token")
        client(flags, "txn", stdin="put k v\n" + scan).refused(EXIT_USAGE, "cannot write")


def test_range_within_a_tag_needs_one_partition(place):
    """Other ranges wait for the silent partition, and leave no lock behind."""
    with place.cluster(1, 1, 1) as cluster:
        admin(cluster.manager_addrs, "tags", "on")
        partitioning.change(cluster, 2)
        owner = client(["--manager_addrs", cluster.manager_addrs], "where", "{a}").succeeded()[:2]
        kill(cluster, "s1.0" if owner == "s0" else "s0.0")
        holds("""
            kv = madkv.Client(sys.argv[1], notice=None)
            with raises(madkv.Error, "timeout"):
                kv.transact(lambda tx: tx.count("{a}"), timeout=1)
            for _ in range(3):
                kv.transact(lambda tx: tx.put("{a}%d" % tx.count(prefix="{a}"), ""))
            assert kv.count(prefix="{a}") == 3 and next(kv.pairs(prefix="{a}", reverse=True)) == (b"{a}2", b"")
            """, cluster.manager_addrs)


def test_many_keys_are_read_and_written_in_one_call_if_the_servers_take_it(_place):
    """Servers that stay compatible with 0.3.0 refuse the large write, and then get batches."""
    for release in ("0.4.0", "0.3.0"):
        holds_alone("""
            kv, sizes, check = madkv.Client(server_addrs=sys.argv[1]), [], madkv._calls.Calls.check
            madkv._calls.Calls.check = lambda self, what, **how: (sizes.append(len(what.effects))
                                                                  or check(self, what, **how))
            pairs = {f"k{number}": b"%d" % number for number in range(1024)}
            kv.put_many(pairs)
            assert kv.get_many(pairs) == list(pairs.values())
            assert sizes == [1024] * 2 if sys.argv[3] == "0.4.0" else sizes[:17] == [1024] + [64] * 16, sizes
            """, release, args=["--compatible_with", release])


def test_released_server_refuses_ranges_until_it_is_upgraded(place):
    program = """
        kv = madkv.Client(sys.argv[1], notice=None)
        keys = [f"k{number}" for number in range(200)]
        kv.put_many(dict.fromkeys(keys, "v"))
        assert kv.count() == 200 and kv.get_many(keys) == [b"v"] * 200
        for call in (lambda: list(kv.pairs(reverse=True)), lambda: kv.get_many(keys, atomic=True),
                     *(lambda key=key: kv.transact(lambda tx: tx.count(key)) for key in ("apple", "pear"))):
            with raises(madkv.Error, "version") if sys.argv[2] == "s0.0" else contextlib.nullcontext():
                call()
        """
    with place.cluster(1, 2, 1, build=releases.programs(releases.FORMAT_9)) as cluster:
        for name in cluster.servers:
            upgrade(cluster, name)
            holds(program, cluster.manager_addrs, name)


@pytest.mark.parametrize("protocol", ["multipaxos", "raft", "quepaxa"])
def test_many_keys_do_not_wait_for_a_replica_that_is_down_since_the_upgrade(place, protocol):
    """Only s1 lacks the feature. The first key chooses the coordinator. A large transaction still waits."""
    with place.cluster(1, 2, 3, protocol=protocol, build=releases.programs(releases.FORMAT_9)) as cluster:
        holds("madkv.Client(sys.argv[1]).put_many({'apple': 'a', 'pear': 'p'})", cluster.manager_addrs)
        kill(cluster, *cluster.servers)
        for name in set(cluster.servers) - {"s1.2"}:
            upgrade(cluster, name)
        for group in ("s0", "s1"):
            cluster.leader(group)  # an election may leave a refused write in doubt
        with madkv_redis(place, "--manager_addrs", cluster.manager_addrs) as port, Speaker(port) as speaker:
            for first in ("pear", "apple"):
                keys = [first, *(f"k{number}" for number in range(400))]
                holds("""
                    kv, keys = madkv.Client(sys.argv[1], notice=None, timeout=30), sys.argv[2:]
                    kv.put_many(dict.fromkeys(keys, "v"))
                    assert kv.get_many(keys) == [b"v"] * len(keys)
                    with raises(madkv.Error, "timeout"):
                        kv.get_many(keys, atomic=True, timeout=1.5)
                    """, cluster.manager_addrs, *keys)
                speaker.call("MSET", *(word for key in keys for word in (key, "w")))
                assert speaker.call("MGET", *keys) == [b"w"] * len(keys)
                assert speaker.call("DEL", *keys) == len(keys)


# For each line of stdin all clients make a transaction at once, and it prints the audit. Between, they are slow.
SCHOOL = """
import concurrent.futures, random, sys, threading
sys.path.insert(0, sys.argv[2])
import classes, madkv
ended = threading.Event()
starts, turns = ([threading.Semaphore(0) for _ in range(20)] for _ in range(2))
def work(number):
    chance = random.Random(number)
    with madkv.Client(sys.argv[1], notice=None) as kv:
        while not ended.is_set():
            is_awaited = starts[number].acquire(timeout=4 * chance.random())
            student, name = f"s{chance.randrange(4)}", f"c{chance.randrange(12)}"
            if number < 3:
                kv.transact(lambda tx: classes.cancel(tx, name))
            else:
                kv.transact(lambda tx: classes.enrol(tx, student, name))
            assert number != 3 or kv.transact(classes.audit)
            if is_awaited:
                turns[number].release()
with concurrent.futures.ThreadPoolExecutor(20) as threads, madkv.Client(sys.argv[1], notice=None) as kv:
    workers = [threads.submit(work, number) for number in range(20)]
    for _ in sys.stdin:
        for start in starts:
            start.release()
        print(kv.transact(classes.audit) if all(turn.acquire(timeout=90) for turn in turns) else "a client starved",
              *(repr(worker.exception()) for worker in workers if worker.done()), flush=True)
    ended.set()
"""


@pytest.mark.parametrize("protocol", local.PROTOCOLS)
@pytest.mark.parametrize("release", releases.since(releases.FORMAT_9))
def test_example_keeps_its_rule_while_leaders_die_and_partitions_are_added(place, protocol, release):
    """A backup by a release's tool keeps it, too."""
    released = releases.programs(release)
    with place.cluster(1, 1, 3, protocol=protocol) as cluster, running(
            [sys.executable, "-c", SCHOOL, cluster.manager_addrs, os.path.join(local.ROOT, "client", "examples")],
            library_environment(), stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=None, text=True) as school:
        def audit():
            print(file=school.stdin, flush=True)
            require((said := school.stdout.readline()) == "True\n", f"the audit said {said!r}")
        admin(cluster.manager_addrs, "tags", "on")
        for _ in range(5):
            audit()
        partitioning.start(cluster, partitioning.order(cluster, 3))
        kill_leader(cluster, "s0")
        partitioning.run(cluster, 3)
        audit()
        kill_leader(cluster, "s1")
        audit()
        cluster.wait_healthy()
        run("madkv-admin", ["--manager_addrs", cluster.manager_addrs, "backup", place.path("backup")], 120,
            build=released).succeeded()
    keys = [line.split()[1].split("/") for line in restored(place, place.path("backup")).splitlines()[:-1]]
    attends = sorted(key[1:] for key in keys if key[0] == "attends")
    require(attends == sorted(key[:0:-1] for key in keys if key[0] == "roll"), f"the indexes differ: {keys}")
    require(max(collections.Counter(student for student, _ in attends).values()) <= 5, f"too many classes: {keys}")
