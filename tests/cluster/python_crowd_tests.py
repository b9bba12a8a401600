"""One client for Python under many watches, threads, greenlets and tasks, and without memory."""

import pytest

from command_tests import client
from harness import nobody, service
from library_tests import python
from nodes import come_back
from python_tests import holds, holds_alone
from lab.checks import require


def test_watches_waiters_and_threads_share_few_descriptors(place):
    """More watches than one session has. A client that is not closed frees its descriptors, too."""
    with place.cluster(1, 2, 1) as cluster:
        holds("""
            import concurrent.futures, resource
            resource.setrlimit(resource.RLIMIT_NOFILE, (160, 160))
            def turn(_):
                start.wait()
                kv.incr("calls")
                with kv.lock("door", ttl=1000):
                    return kv.incr("turns")
            with madkv.Client(sys.argv[1], notice=None) as kv:
                watches = [kv.watch(f"k{number}") for number in range(1100)]
                assert all(next(watch).kind == "current" for watch in watches)
                start = threading.Barrier(100)
                with concurrent.futures.ThreadPoolExecutor(100) as threads:
                    assert sorted(threads.map(turn, range(100))) == [*range(1, 101)]
                kv.put_many({f"k{number}": str(number) for number in range(1100)})
                assert [int(next(watch).value) for watch in watches] == [*range(1100)]
            async def unclosed():
                store = madkv.AsyncClient(sys.argv[1])
                assert await store.get("calls") == b"100" and await store.watch("calls").wait()
            async def main():
                for _ in range(60):
                    await unclosed()
            asyncio.run(main())
            for _ in range(60):
                asyncio.run(unclosed())
                with madkv.Client(sys.argv[1]).lock("door"):
                    pass
            """, cluster.manager_addrs)


def test_calls_that_were_given_up_do_not_begin_after_an_outage(_place):
    """Of tasks, of a thread that is interrupted, and by `cancel`. Some of them find no room in the library."""
    holds_alone("""
        async def main(kv):
            stop_server()
            calls = [kv.incr("n") for _ in range(3000)] + [kv.put(f"k{number}", big) for number in range(50)]
            tasks = [asyncio.create_task(call) for call in calls]
            with raises(madkv.Error, "timeout"):
                await kv.put("late", "v", timeout=0.1)
            assert all([task.cancel() for task in tasks])
            await asyncio.wait(tasks)
            signal.signal(signal.SIGALRM, signal.default_int_handler)
            signal.setitimer(signal.ITIMER_REAL, 0.1)
            with raises(KeyboardInterrupt):
                blocking.incr("n")
            blocking.cancel(number := blocking.start(madkv.Action.PUT, "started", "v"))
            assert (result := blocking.wait()).call == number and result.error.outcome == madkv.Outcome.FAILED
            resume_server()
            blocking.put("last", "v")
            await asyncio.gather(*(kv.put("last", big) for _ in range(40)), kv.put("last", "small"))
            assert [pair async for pair in kv.pairs()] == [(b"last", b"small")]
        big, blocking = bytes(2 ** 20), madkv.Client(server_addrs=sys.argv[1], notice=None)
        asyncio.run(main(madkv.AsyncClient(server_addrs=sys.argv[1], notice=None)))
        """)


def test_tasks_wait_for_their_turn_without_a_timeout_and_leave_the_loop_time(_place):
    """The client's timeout begins with a call's turn, so most of these outlast an outage."""
    holds_alone("""
        async def main(kv):
            stop_server()
            tasks = [asyncio.create_task(kv.get(f"k{number}")) for number in range(5000)]
            await asyncio.wait(tasks[:1])
            resume_server()
            ended = [0]
            while ended[-1] < len(tasks):
                await asyncio.wait([task for task in tasks if not task.done()], return_when=asyncio.FIRST_COMPLETED)
                ended.append(sum(task.done() for task in tasks))
            assert tasks[0].exception().timed_out and sum(not task.exception() for task in tasks) > 2500
            assert max(later - earlier for earlier, later in zip(ended, ended[1:])) < 2000, ended
        asyncio.run(main(madkv.AsyncClient(server_addrs=sys.argv[1], timeout=0.5, notice=None)))
        """)


def test_dead_partition_delays_no_task_that_needs_another(place):
    """Neither a read behind many calls, nor the renewal of a lock that a stuck transaction names."""
    with place.cluster(1, 2, 1) as cluster:
        owners = {client(["--manager_addrs", cluster.manager_addrs], "where", key).stdout[:2]: key
                  for key in ("apple", "pear")}
        cluster.kill("s1.0")
        holds("""
            async def main(live, dead):
                async def fenced(tx):
                    tx.holds(lock)
                    await tx.get(dead)
                kv = madkv.AsyncClient(sys.argv[1], notice=None)
                stuck = [asyncio.create_task(kv.incr(dead)) for _ in range(2000)]
                async with kv.lock(live, ttl=4) as lock:
                    stuck += [asyncio.create_task(call) for _ in range(300) for call in (kv.transact(fenced),
                                                                                         kv.scan("a", "z"))]
                    assert not await lock.wait_lost(4)
                    assert set(await asyncio.gather(*(kv.get(live) for _ in range(500)))) == {lock.holder}
                    with raises(madkv.Error, "waited for its turn"):
                        await kv.put(dead, "v", timeout=0.1)
                assert not any(task.done() for task in stuck)
            asyncio.run(main(*sys.argv[2:]))
            """, cluster.manager_addrs, owners["s0"], owners["s1"])
        come_back(cluster, "s1.0")


@pytest.mark.alone
def test_greenlets_run_while_others_wait(_place):
    """Also beside a holder that makes call after call. The only other thread is the library's, which renews."""
    address = nobody()
    with service(address):
        said, _ = python("""
            from gevent import monkey; monkey.patch_all()
            import gevent.event, madkv, os, sys
            kv = madkv.Client(server_addrs=sys.argv[1], notice=None)
            def turn():
                with kv.lock("door"):
                    return kv.incr("turns")
            with kv.lock("door", ttl=2) as lock:
                waiters = [gevent.spawn(turn) for _ in range(50)]
                renewals = gevent.spawn(lock.wait_lost, 3)  # longer than the TTL
                while not renewals.ready():
                    kv.get("k")
                gevent.joinall([gevent.spawn(kv.incr, "calls") for _ in range(1000)], raise_error=True)
                print(len(os.listdir("/proc/self/fd")) < 60, len(os.listdir("/proc/self/task")), kv.get("calls"))
            print([waiter.get() for waiter in waiters] == [*range(1, 51)], flush=True)
            hub = gevent.get_hub()
            in_hub = gevent.event.AsyncResult()  # as a signal's handler is
            hub.loop.run_callback(lambda: in_hub.set(kv.get("calls")))
            fresh = madkv.Client(server_addrs=sys.argv[1])
            assert hub.threadpool.apply(fresh.get, ("calls",)) == fresh.get("calls") == in_hub.get() == b"1000"
            if (child := os.fork()) == 0:
                os._exit(turn() - 51)
            print(os.waitpid(child, 0)[1], turn())
            """, address)
    require(said == "True 2 b'1000'\nTrue\n0 52\n", f"it said {said!r}")


def test_scan_without_memory_is_an_error_and_the_client_goes_on(_place):
    """The library has no room for its result."""
    holds_alone("""
        import resource
        kv = madkv.Client(server_addrs=sys.argv[1], notice=None)
        for number in range(40):
            kv.put(f"big/{number}", bytes(2**20))
        size = int(open("/proc/self/statm").read().split()[0]) * resource.getpagesize()
        resource.setrlimit(resource.RLIMIT_AS, (size + 30 * 2**20, -1))
        for _ in range(3):
            with raises(MemoryError, "out of memory"):
                kv.scan("big/", "big0")
            assert len(kv.scan("big/", "big0", limit=2)) == 2
        """)


def test_locks_and_leases_take_the_largest_legal_input(place):
    """The longest name, holder and TTL, the largest value, and more keys than one session renews."""
    with place.cluster(1, 2, 1) as cluster:
        holds("""
            import concurrent.futures
            name, value, century = b"n" * 511, b"v" * 2**20, 100 * 365 * 24 * 3600
            with madkv.Client(sys.argv[1], notice=None) as kv, concurrent.futures.ThreadPoolExecutor(1) as thread:
                first, second = (kv.lock(name, century, holder=letter * 255) for letter in "ab")
                with first, kv.watch(prefix="~queue/") as queue:
                    turn = thread.submit(second.acquire)
                    next(event for event in queue if event.key is not None)
                    assert next(kv.holders(name)) == "a" * 255 and not turn.done()
                assert turn.result() and second.token > first.token and next(kv.holders(name)) == "b" * 255
                second.release()
                keys = [f"k{number}" for number in range(600)]
                with kv.lease() as lease:
                    lease.put(name, value)
                    for key in keys:
                        lease.put(key, key)
                    assert kv.get(name) == value and all(kv.get(key) == key.encode() for key in keys)
                assert all(kv.get(key) is None for key in [name, *keys])
            """, cluster.manager_addrs)
