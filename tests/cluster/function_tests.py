"""Transactions that read a snapshot or take turns, and the recipes that need them."""

import pytest

import releases
from nodes import upgrade
from python_tests import holds, holds_alone
from lab import cluster as local
from lab.checks import figure, kill, require

# A writer comes between any two reads, and each run finds other keys.
NEWEST = """
    kv, other, runs = madkv.Client(sys.argv[1]), madkv.Client(sys.argv[1]), []
    def add():
        number = other.incr("last")
        other.put_many({f"newest/{number:04}": "", f"orders/{number:04}": "x"})
    def newest(tx):
        runs.append(1)
        keys = [key for key, _ in tx.pairs(prefix="newest/", reverse=True, limit=5)]
        return [add() or tx.get(key.replace(b"newest/", b"orders/")) for key in keys]
    for _ in range(5):
        add()
    assert kv.transact(newest) == [b"x"] * 5 and 2 <= len(runs) <= int(sys.argv[2]), runs
    """
# A writer changes a key between the function's snapshot and its read of that key.
LATE = """
    kv, other, runs = madkv.Client(sys.argv[1]), madkv.Client(sys.argv[1]), []
    def bill(tx):
        runs.append([tx.get(f"prices/{number}") for number in range(20)])
        number = other.incr("invoices")
        tx.put("invoices", str(int(tx.get("invoices") or 0) + 1))
        return number
    assert kv.transact(bill) + 1 == int(kv.get("invoices")) and len(runs) <= int(sys.argv[2]), len(runs)
    """
CROWD = """
    runs = []
    async def pop(tx):
        runs.append(1)
        async for key, _ in tx.pairs(prefix="jobs/", limit=1):
            tx.delete(key)
            return key
    async def main():
        async with madkv.AsyncClient(sys.argv[1], notice=None) as kv:
            await kv.put_many(jobs := {b"jobs/%02d" % number: "" for number in range(int(sys.argv[2]))})
            assert sorted(await asyncio.gather(*(kv.transact(pop) for _ in jobs))) == list(jobs)
    asyncio.run(main())
    """


def total(cluster, name):
    return sum(figure(cluster, cluster.leader(group), name) for group in cluster.topology.groups[1:])


@pytest.mark.parametrize("protocol", local.PROTOCOLS)
def test_reader_ends_beside_a_writer_and_contenders_take_turns(place, protocol):
    # In QuePaxa another replica takes over after a short stall, and lacks the snapshot of the one before.
    lost = 2 if protocol == "quepaxa" else 0
    with place.cluster(1, 2, 3, protocol=protocol) as cluster:
        holds(NEWEST, cluster.manager_addrs, str(2 + lost))
        require(total(cluster, "deals.locked_reads") == 0, "the reader took locks")
        holds(LATE, cluster.manager_addrs, str(1 + lost))
        holds(CROWD, cluster.manager_addrs, "40")
        require(total(cluster, "kv.turn_calls") > 0, "no contender took a turn")


def test_undisturbed_reads_log_nothing_and_need_only_their_partitions(place):
    with place.cluster(1, 2, 1) as cluster:
        holds("""
            kv = madkv.Client(sys.argv[1])
            keys = [f"k{number}" for number in range(20)]
            assert kv.get_many(keys) == kv.transact(lambda tx: list(map(tx.get, keys))) == [None] * 20
            assert kv.transact(lambda tx: tx.count()) == 0
            """, cluster.manager_addrs)
        require(total(cluster, "kv.try_calls") + total(cluster, "kv.begin_calls") == 0, "a read was logged")
        kill(cluster, "s1.0")
        holds("""
            kv, runs = madkv.Client(sys.argv[1], notice=None), []
            for number in range(40):
                kv.start(madkv.Action.GET, f"k{number}")
            first, second = (f"k{kv.wait().call - 1}" for _ in range(2))  # only those of s0 end
            def difference(tx):
                runs.append(int(tx.get(first) or 0))
                kv.check(madkv.Check().add(first).add(second))
                return runs[-1] - int(tx.get(second) or 0)
            assert kv.transact(difference) == 0 and len(runs) == 2
            """, cluster.manager_addrs)


def test_reader_of_one_key_keeps_its_snapshot_of_all_partitions(place):
    """For seven seconds, which a TTL counts."""
    with place.cluster(1, 2, 1) as cluster:
        holds("""
            kv, other, runs = madkv.Client(sys.argv[1]), madkv.Client(sys.argv[1]), []
            keys = [f"k{number}" for number in range(40)]
            def export(tx):
                runs.append(list(map(tx.get, keys[:20])))
                assert len(runs) == 1
                other.put_many(dict.fromkeys(keys, "new"))
                with other.watch("clock", from_now=True) as clock:
                    for _ in range(14):
                        other.put("clock", "", ttl=0.5)
                        next(event for event in clock if event.kind == "expired")
                        tx.get(keys[0])
                return tx.get_many(keys)
            assert kv.transact(export) == [None] * 40
            """, cluster.manager_addrs)


def test_reader_ends_whose_lock_is_in_another_partition_than_its_keys(place):
    """Its first snapshot then lacks the partition of a condition."""
    with place.cluster(1, 2, 1) as cluster:
        holds("""
            kv, other = madkv.Client(sys.argv[1]), madkv.Client(sys.argv[1])
            def read(tx):
                runs.append(tx.get("apple"))
                other.incr("apple")
                tx.get(second)
                tx.holds(lock)
                assert len(runs) < 6
            for second in "abcd":
                for name in ("door", "gate", "hatch", "latch"):
                    with kv.lock(name) as lock:
                        runs = []
                        kv.transact(read)
            """, cluster.manager_addrs)


def test_reader_of_several_pages_ends_although_they_change():
    holds_alone("""
        kv, runs = madkv.Client(server_addrs=sys.argv[1]), []
        def write():
            kv.put_many({f"large/{number}": bytes([len(runs)]) * 2 ** 20 for number in range(4)})
        def read(tx):
            runs.append(tx.get("large/0"))
            write()
            return {value for _, value in tx.pairs(prefix="large/")}
        write()
        assert kv.transact(read) == {runs[-1]} and len(runs) == 2
        """)


@pytest.mark.parametrize("release", releases.since(releases.FORMAT_10))
def test_transactions_work_while_released_servers_are_upgraded(place, release):
    """Servers of format 10 offer neither snapshots nor turns."""
    with place.cluster(1, 2, 1, build=releases.programs(release)) as cluster:
        for name in cluster.servers:
            holds(CROWD, cluster.manager_addrs, "5")
            holds(LATE, cluster.manager_addrs, "5")
            upgrade(cluster, name)
        holds(NEWEST, cluster.manager_addrs, "2")


def test_notice_and_timeout_name_the_busy_range():
    holds_alone("""
        said = []
        kv = madkv.Client(server_addrs=sys.argv[1], notice=said.append)
        def loses(tx):
            tx.put("sum", str(tx.count(prefix="busy\\n/")))
            if not any("the range from 'busy\\\\x0a/'" in line for line in said):
                kv.incr("busy\\n/1")
        kv.transact(loses)
        said.clear()
        with raises(madkv.Error, "timeout", "the range from 'busy"):
            kv.transact(loses, timeout=2)
        """)


def test_counter_gets_its_initial_ttl_only_when_it_is_created():
    holds_alone("""
        kv = madkv.Client(server_addrs=sys.argv[1])
        assert [kv.incr("rate", initial_ttl=ttl) for ttl in (1000, 5000)] == [1, 2]
        kv.transact(lambda tx: [tx.incr(key, initial_ttl=3000) for key in ("rate", "new")])
        assert [round(ttl_of(key), -3) for key in ("rate", "new")] == [1000, 3000]
        async def main():
            async with madkv.AsyncClient(server_addrs=sys.argv[1]) as other:
                return await asyncio.gather(*(other.incr("crowd", initial_ttl=1000) for _ in range(100)))
        assert sorted(asyncio.run(main())) == list(range(1, 101)) and ttl_of("crowd")
        with raises(TypeError, "one of the two"):
            kv.incr("rate", ttl=1, initial_ttl=1)
        """)


def test_transaction_gives_up_one_claim_and_the_lease_keeps_the_others():
    holds_alone("""
        import concurrent.futures
        kv = madkv.Client(server_addrs=sys.argv[1], notice=None)
        def finish(claim, counter="paid"):
            kv.transact(lambda tx: (tx.holds(lease), tx.incr(counter), tx.delete(claim)))
        with kv.lease(60) as lease, concurrent.futures.ThreadPoolExecutor(4) as threads:
            assert all(lease.create(f"claim/{number}", "me") for number in range(21))
            list(threads.map(finish, [f"claim/{number}" for number in range(20)]))
            kv.put("claim/0", "me")
            with raises(madkv.LeaseLost, "claim/0"):
                finish("claim/0")
            with raises(ValueError, "no whole number"):
                finish("claim/20", "claim/0")
            assert lease.create("claim/1", "again")
            finish("claim/1")
            let_pass(0.05)
            assert not lease.lost and kv.get_many(["paid", "claim/20"]) == [b"21", b"me"]
        assert list(kv.pairs(prefix="claim/")) == [(b"claim/0", b"me")]
        """)
