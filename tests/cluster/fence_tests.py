"""Many jobs under the fence of one lease."""

import textwrap

from command_tests import client
from python_tests import holds, holds_alone
from lab.checks import Place

# A slow machine must not count as a stall.
PATIENT = "\nmadkv._commits.STALL_SECONDS = madkv._lease.STALL_SECONDS = 1000\n"
# `finish_all` lets all functions end at once. So the first one commits alone, and the others wait as a group.
JOBS = """
    import functools
    runs, names = [], [str(number) for number in range(8)]
    async def claim(kv, claimed=names):
        lease = kv.lease(1000)
        assert all([await lease.create(f"claims/{name}", "me") for name in claimed])
        return lease
    def finish_all(kv, lease, jobs=names, more=lambda tx, name: None, before_commits=lambda: None):
        have_read = [asyncio.Event() for _ in jobs]
        async def finish(index, tx):
            runs.append(name := jobs[index])
            tx.holds(lease)
            tx.put(f"done/{name}", await tx.get(f"todo/{name}") or "nothing")
            tx.delete(f"claims/{name}")
            more(tx, name)
            have_read[index].set()
            await may_commit[index].wait()
        async def start_commits():
            await asyncio.gather(*(event.wait() for event in have_read))
            before_commits()
            for event in may_commit:
                event.set()
        may_commit, finish_all.starter = [asyncio.Event() for _ in jobs], asyncio.create_task(start_commits())
        return [asyncio.create_task(kv.transact(functools.partial(finish, index))) for index in range(len(jobs))]
    def ends(tasks):
        return asyncio.gather(*tasks, return_exceptions=True)
    """


def with_jobs(body: str, address: str = "server_addrs") -> str:
    """Returns a program that runs the body with an AsyncClient `kv`, and a Client `rival`."""
    main = "async def main(kv, rival):" + textwrap.indent(textwrap.dedent(body), "    ")
    return (PATIENT + textwrap.dedent(JOBS) + main +
            f"\nasyncio.run(main(*(kind({address}=sys.argv[1], notice=None)"
            " for kind in (madkv.AsyncClient, madkv.Client))))")


def test_jobs_on_one_lease_run_once_and_share_commits() -> None:
    holds_alone(with_jobs("""
        lease = await claim(kv, [*names, "kept"])
        assert await ends(finish_all(kv, lease, more=lambda tx, _: tx.incr("paid"))) == [None] * 8
        done = rival.check(functools.reduce(madkv.Check.get, (f"done/{name}" for name in names), madkv.Check()))
        assert sorted(runs) == names and len({item.version for item in done.items}) == 2, (runs, done)
        assert rival.get("paid") == b"8" and rival.count(prefix="claims/") == 1
        await lease.release()
        """))


def test_lease_may_change_its_keys_beside_fenced_calls_of_threads(place: Place) -> None:
    with place.cluster(1, 2, 1) as cluster:
        holds(PATIENT + textwrap.dedent("""
            import concurrent.futures
            runs = []
            def job(number):
                def finish(tx):
                    runs.append(number)
                    tx.holds(lease)
                    tx.put(f"done/{number}", tx.get(f"todo/{number}") or "")
                    if number % 2:
                        tx.delete(f"claims/{number}")
                assert lease.create(f"claims/{number}", "me")
                lease.put(f"claims/{number}", "half done")
                kv.transact(finish)
                lease.delete(f"claims/{number}")
            with madkv.Client(sys.argv[1], notice=None) as kv, kv.lease(1000) as lease:
                with concurrent.futures.ThreadPoolExecutor(8) as threads:
                    list(threads.map(job, range(48)))
                assert sorted(runs) == list(range(48)), runs
                assert kv.count(prefix="done/") == 48 and kv.count(prefix="claims/") == 0
            """), cluster.manager_addrs)


def test_rival_that_takes_any_key_stops_all_jobs() -> None:
    """It makes a plain write of the same value, just before the commits."""
    holds_alone(with_jobs("""
        for taken in ("0", "7", "kept"):
            lease = await claim(kv, [*names, "kept"])
            errors = await ends(finish_all(kv, lease, before_commits=lambda: rival.put(f"claims/{taken}", "me")))
            assert {(type(one), one.outcome) for one in errors} == {(madkv.LeaseLost, madkv.Outcome.FAILED)}, errors
            assert rival.count(prefix="done/") == 0
            with raises(madkv.LeaseLost):
                await lease.release()
            rival.delete_prefix("claims/")

        lease = await claim(kv, [*names, "kept"])
        def take(tx, name):  # after the first commit, so that only the group's own guards notice it
            if name == "0":
                tx.put("claims/kept", "me")
        first, *errors = await ends(finish_all(kv, lease, more=take))
        assert first is None and all(isinstance(one, madkv.LeaseLost) for one in errors), errors
        assert rival.count(prefix="done/") == 1
        """))


def test_each_job_of_a_group_has_its_own_end() -> None:
    holds_alone(with_jobs("""
        lease = await claim(kv, [*names, "kept"])
        rival.put("text", "no number")
        results = await ends(finish_all(kv, lease, [*names, "1"], lambda tx, name: name == "2" and tx.incr("text"),
                                        lambda: rival.put("todo/3", "new")))
        assert isinstance(results.pop(2), ValueError) and results.count(None) == 7, results
        assert any(isinstance(one, madkv.LeaseLost) and "claims/1" in str(one) for one in results), results
        assert rival.get_many(["done/2", "claims/2", "done/3"]) == [None, b"me", b"new"] and runs.count("3") == 2
        await lease.release()

        rival.delete_prefix("done/")
        tasks = finish_all(kv, lease := await claim(kv))
        await finish_all.starter
        tasks[1].cancel()  # while it waits
        assert (await ends(tasks)).count(None) == 7 and rival.get_many(["done/1", "claims/1"]) == [None, b"me"]
        await lease.release()

        first, *others, last = finish_all(kv, await claim(kv))
        await first
        assert all(task.cancel() for task in others) and await last is None  # while their commit is under way
        """))


def test_group_without_an_answer_has_an_unknown_outcome() -> None:
    holds_alone(with_jobs("""
        first, *others = finish_all(kv, await claim(kv))
        await first
        stop_server()
        await asyncio.sleep(0)  # the group sends its commit
        await kv.close()
        assert [error.outcome for error in await ends(others)] == [madkv.Outcome.UNKNOWN] * 7
        assert sorted(runs) == names
        """))


def test_jobs_do_not_wait_for_the_dead_partition_of_others(place: Place) -> None:
    with place.cluster(1, 2, 1, manager_args=["--key_tags", "on"]) as cluster:
        flags = ["--manager_addrs", cluster.manager_addrs]
        tags = {client(flags, "where", tag).succeeded()[:2]: tag for tag in "abcdef"}
        cluster.kill("s1.0")
        holds(with_jobs("""
            madkv._commits.STALL_SECONDS = 0.1
            far, *jobs = sys.argv[2:]
            tasks = finish_all(kv, await claim(kv, jobs), jobs, lambda tx, name: name in jobs[:2] and tx.put(far, ""))
            assert await ends(tasks[2:]) == [None] * 2 and not any(task.done() for task in tasks[:2])
            """, "manager_addrs"), cluster.manager_addrs, tags["s1"], *(f"{{{tags['s0']}}}{job}" for job in range(4)))


def test_check_outlasts_the_changes_of_its_lease_that_overlap_it() -> None:
    holds_alone(with_jobs("""
        lease = await claim(kv, [*names, "kept"])
        tasks = finish_all(kv, lease)
        await finish_all.starter
        fenced = madkv.Check().holds(lease)
        fails, deletes = madkv.Check().holds(lease).present("none"), madkv.Check().holds(lease).delete("claims/7")
        checks = await asyncio.gather(*map(kv.check, (fenced, fails, deletes)), lease.put("claims/kept", "on"))
        assert [(bool(one), one.which) for one in checks[:3]] == [(True, 0), (False, 9), (False, 7)], checks
        assert await ends(tasks) == [None] * 8
        assert not await kv.check(fenced) and not rival.check(pickle.loads(pickle.dumps(fenced)))
        fenced = madkv.Check().holds(lease)
        rival.put("claims/kept", "on")
        assert not await kv.check(fenced)
        """))
