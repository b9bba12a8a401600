"""The module for Python: its calls, transactions and locks, in threads and with asyncio, and its package for pip."""

import contextlib
import glob
import os
import shutil
import signal
import subprocess
import sys
import textwrap

import pytest

from harness import END_TIMEOUT_S, EXIT_OK, HERE, TOOL_TIMEOUT_S, Skip, nobody, run, service
from keys_tests import make_keys
from library_tests import library_environment, python
from nodes import come_back
from lab import cluster as local
from lab.checks import kill, require, wait_until
from lab.processes import execute, read, running, stat, without_notices

WHEELS = "/usr/share/python-wheels"   # Debian's, so that pip needs no index
PRELUDE = """
import asyncio, contextlib, datetime, os, pickle, signal, subprocess, sys, threading, warnings, madkv
warnings.filterwarnings("ignore", "this call is not part")  # tests play the other client from inside a transaction
@contextlib.contextmanager
def raises(kind, *words):
    try:
        yield
    except kind as error:
        assert all(word in str(error) for word in words), error
        raises.last = error
    else:
        raise AssertionError(f"no {kind.__name__}")
def ttl_of(key):
    with madkv.Client(server_addrs=sys.argv[1]) as other:
        return other.check(madkv.Check().get(key)).items[0].ttl
def let_pass(seconds):
    with madkv.Client(server_addrs=sys.argv[1]) as other, other.watch("clock", from_now=True) as watch:
        other.put("clock", "v", ttl=seconds)
        assert [next(watch).kind for _ in range(3)] == ["current", "put", "expired"]
def stop_server():
    os.kill(int(sys.argv[2]), signal.SIGSTOP)
    while any(") T " not in open(f"/proc/{sys.argv[2]}/task/{task}/stat").read()
              for task in os.listdir(f"/proc/{sys.argv[2]}/task")):
        os.sched_yield()
def resume_server():
    os.kill(int(sys.argv[2]), signal.SIGCONT)
"""


def holds(program, *words):
    """The assertions of a program hold, and it says nothing but notices on stderr."""
    _, said = python(PRELUDE + textwrap.dedent(program), *words)
    require(without_notices(said) == "", f"it said {said!r}")


def holds_alone(program, *words, args=()):
    """The same with a service of its own, whose address and process id are the first arguments."""
    address = nobody()
    with service(address, args=args) as process:
        try:
            holds(program, address, str(process.pid), *words)
        finally:
            process.send_signal(signal.SIGCONT)


def test_both_clients_have_the_everyday_calls(place):
    """The same steps through each, over two partitions, past the limits of one command."""
    with place.cluster(1, 2, 1) as cluster:
        holds("""
            async def steps(kv, do):
                def item(key):
                    return madkv.Client(sys.argv[1]).check(madkv.Check().get(key)).items[0]
                assert await do(kv.put("s", "a", ttl=1000)) is False and 900 < item("s").ttl <= 1000
                assert await do(kv.put("s", "1", ttl=datetime.timedelta(days=30))) and item("s").ttl > 29 * 86400
                assert await do(kv.incr("s", 41)) == 42 and item("s").ttl is not None
                assert await do(kv.put("s", "x", ttl=0)) and item("s").ttl is None
                assert await do(kv.check(madkv.Check().put("s", "x", life=0))) and item("s").found
                with raises(ValueError, "no whole number"):
                    await do(kv.incr("s"))
                assert [await do(kv.create("c", value, ttl=1000)) for value in "12"] == [True, False]
                assert [await do(kv.cas("c", old, "3")) for old in (None, "2", "1")] == [False, False, True]
                assert await do(kv.swap("c", "4")) == b"3" and await do(kv.delete("c"))
                small = {f"p/{number:03}".encode(): b"%d" % number for number in range(150)}
                large = {f"p/large{number}".encode(): bytes([number]) * 2 ** 20 for number in range(4)}
                await do(kv.put_many({**small, **large}, ttl=1000))
                assert await do(kv.get_many([*small, "none", *large])) == [*small.values(), None, *large.values()]
                assert item("p/149").ttl and await do(kv.get_many([])) == []
                with raises(ValueError, "given 0 bytes"):
                    await do(kv.put_many([*((key, "new") for key in small), ("", "v")]))
                assert await do(kv.get("p/000", timeout=60)) == b"0"
                assert [await do(kv.scan("p/", "q", limit=limit)) for limit in (0, 70)] == [[], [*small.items()][:70]]
                assert await do(kv.put("p/149", "new", madkv.KEEP_TTL)) and item("p/149").ttl
                assert [await do(kv.delete_prefix("p/")) for _ in range(2)] == [154, 0]
                assert await do(kv.scan("a", "z")) == [(b"s", b"x")] and await do(kv.delete("s"))
            async def at_once(result):
                return result
            async def main():
                with madkv.Client(sys.argv[1].split(","), notice=None) as kv:
                    await steps(kv, at_once)
                async with madkv.AsyncClient(sys.argv[1], notice=None) as kv:
                    await steps(kv, lambda call: call)
                    await kv.put_many({"k1": "1", "k2": "2"})
                    assert [pair async for pair in kv.pairs(prefix="k")] == [(b"k1", b"1"), (b"k2", b"2")]
                    assert [pair async for pair in kv.pairs(limit=1)] == [*madkv.Client(sys.argv[1]).pairs(limit=1)]
                    watch = kv.watch(prefix="k", from_now=True)
                    await kv.put("k3", "3")
                    assert (await anext(watch)).kind == "current" and (await anext(watch)).key == b"k3"
                    watch.sync()
                    assert (await anext(watch)).kind == "current"
            asyncio.run(main())
            """, cluster.manager_addrs)


def test_wrong_arguments_say_what_was_expected(_place):
    """Before anything is sent: there is no service."""
    holds("""
        kv = madkv.Client(server_addrs=sys.argv[1])
        async def coroutine(_):
            pass
        for call in (lambda: madkv.Client(3666), lambda: madkv.Client([("a", 1)]), lambda: kv.put("k", 5),
                     lambda: madkv.Client("a:1", timeout="1"), lambda: madkv.Client("a:1", notice=True),
                     lambda: madkv.AsyncClient("a:1", key_file=1), lambda: kv.get(None), lambda: kv.incr("k", 1.5),
                     lambda: kv.put("k", "v", ttl="30"), lambda: kv.get_many("key"), lambda: kv.put_many(["kv"]),
                     lambda: kv.check("k"), lambda: kv.transact(None), lambda: kv.transact(coroutine),
                     lambda: kv.lock("k", on_lost=1), lambda: madkv.Check().holds("k"), lambda: kv.wait("1"),
                     lambda: kv.start("put", "k", "v")):
            with raises(TypeError, "given", "expected"):
                call()
        for call in (lambda: kv.put("k", "v", ttl=-1), lambda: madkv.Check().put("k", "v", life=-0.001),
                     lambda: kv.put("k", "v", ttl=float("nan")), lambda: kv.put("k", "v", ttl=float("inf")),
                     lambda: madkv.Check().live("k", -1), lambda: kv.delete_prefix(""), lambda: kv.lock("k", ttl=0),
                     lambda: kv.lock(""), lambda: kv.incr("k", 2 ** 63), lambda: madkv.Client("a:1", timeout=-1),
                     lambda: kv.get("k", timeout=-1), lambda: kv.scan("a", "b", limit=-1), lambda: kv.lease(0),
                     lambda: kv.lock("k", holder="x" * 256)):
            with raises(ValueError, "given", "expected"):
                call()
        with raises(ValueError, "1 to 511"):
            kv.get("")
        assert pickle.loads(pickle.dumps(raises.last)).outcome == madkv.Outcome.INVALID
        with raises(ValueError, "not acquired"):
            kv.lock("k").release()
        """, nobody())


def test_transaction_runs_again_only_when_nothing_was_written(_place):
    """After a conflict, even one that the function swallows; never after an error."""
    holds_alone("""
        kv = madkv.Client(server_addrs=sys.argv[1], notice=None)
        kv.put_many({"a": "0", "b": "0"})
        runs = []
        def overtaken(tx):
            runs.append(tx)
            a = tx.get("a")
            if len(runs) == 1:
                kv.put_many({"a": "1", "b": "1"})
            with contextlib.suppress(Exception):
                runs.append(a + tx.get("b"))
            if len(runs) == 3:
                kv.put("new", "came")
                kv.put("b", "2")
            return a
        def writes(tx):
            seen = overtaken(tx)
            tx.put("c", seen, ttl=1000)
            tx.delete("a")
            return tx.get_many(["a", "c"])
        assert kv.transact(writes) == [None, b"1"] and kv.get_many(["a", "c"]) == [None, b"1"] and ttl_of("c")
        assert [run for run in runs if isinstance(run, bytes)] == [b"11", b"12"], runs
        with raises(ValueError, "has ended"):
            runs[0].put("late", "v")

        seen = []
        def absent_key_comes(tx):
            seen.append(tx.get("comes"))
            kv.create("comes", "now")
            tx.put("saw", seen[-1] or "nothing")
        kv.transact(absent_key_comes)
        assert seen == [None, b"now"] and kv.get("saw") == b"now"

        with raises(ZeroDivisionError):
            kv.transact(lambda tx: (tx.put("never", "v"), 1 / 0))
        with raises(ValueError, "at most 1024"):
            kv.transact(lambda tx: [tx.put(f"never{number}", "v") for number in range(1025)])
        assert list(kv.pairs(prefix="never")) == []
        kv.put_many({f"large{number}": bytes(2 ** 20) for number in range(4)})
        assert kv.transact(lambda tx: tx.get_many(f"large{number}" for number in range(4))) == [bytes(2 ** 20)] * 4

        hasty = madkv.Client(server_addrs=sys.argv[1], timeout=3, notice=None)
        hasty.put("opens", "a session")
        runs = []
        with raises(madkv.Error, "may or may not"):
            hasty.transact(lambda tx: (runs.append(tx.get("b")), tx.put("b", "3"), stop_server()))
        assert raises.last.outcome == madkv.Outcome.UNKNOWN and len(runs) == 1
        """)


def test_transaction_makes_progress_beside_a_busy_writer(_place):
    """A run gets all keys of the earlier runs from one read. `incr` reads nothing."""
    holds_alone("""
        kv = madkv.Client(server_addrs=sys.argv[1], notice=None)
        keys, runs = ["busy", *(f"k{number}" for number in range(40))], []
        def audit(tx):
            runs.append([])
            for key in keys:
                runs[-1].append(int(tx.get(key) or 0))
                kv.check(madkv.Check().add("busy", 1).add("k39", -1))
            return sum(runs[-1])
        assert kv.transact(audit) == 0 and len(runs) <= len(keys), runs

        def count(tx):
            runs.append(tx.incr("n", 2))
            kv.incr("n")
            tx.put("s", "new", ttl=madkv.KEEP_TTL)
        runs.clear()
        kv.put_many({"n": "10", "s": "old"}, ttl=1000)
        kv.transact(count)
        assert len(runs) == 1 and kv.get_many(["n", "s"]) == [b"13", b"new"] and ttl_of("n") and ttl_of("s")
        assert kv.transact(lambda tx: (tx.incr("n"), tx.get("n"), tx.put("m", "5"), tx.incr("m"), tx.get("m"))
                           )[1::3] == (b"14", b"6") and kv.get_many(["n", "m"]) == [b"14", b"6"]
        with raises(ValueError, "b's'", "no whole number"):
            kv.transact(lambda tx: (tx.incr("n"), tx.incr("s")))
        with raises(TypeError, "generator"):
            kv.transact(lambda tx: (yield tx.put("never", "v")))
        with raises(ValueError, "1 MiB and 32 KiB"):
            kv.transact(lambda tx: [tx.put(key, bytes(600_000)) for key in "ab"])
        """)


def test_lock_is_renewed_and_tells_its_holder_when_it_is_lost(_place):
    """Its key is removed, or the service stands still. It excludes madkv-client, and a forked child leaves it alone."""
    holds_alone("""
        kv = madkv.Client(server_addrs=sys.argv[1], notice=None)
        told = threading.Event()
        with kv.watch("door", from_now=True) as watch, kv.lock("door", ttl=4, on_lost=lambda _: told.set()) as first:
            assert not kv.lock("door").acquire(timeout=0)
            with raises(madkv.Error, "another holder"), kv.lock("door", timeout=0.1):
                pass
            with raises(ValueError, "in use"):
                first.acquire()
            assert subprocess.run([sys.argv[3], "--server_addrs", sys.argv[1], "--timeout", "2", "lock", "door", "true"],
                                  stderr=subprocess.DEVNULL).returncode == 8
            if os.fork() == 0:
                was_lost = first.lost
                first.release()
                os._exit(0 if was_lost else 1)
            assert os.wait()[1] == 0
            let_pass(5)
            assert [next(watch).kind for _ in range(2)] == ["current", "put"] and watch.wait(0) is None
            assert kv.check(madkv.Check().has_version("door", first.token))
            assert kv.check(madkv.Check().holds(first)) and not first.lost
        assert kv.get("door") is None and not first.lost and not told.is_set()

        with raises(madkv.LockLost, "door"), kv.lock("door", ttl=1000, on_lost=lambda _: told.set()) as second:
            kv.delete("door")
            with kv.lock("door") as third:
                assert first.token < second.token < third.token
                told.wait()
                assert second.lost and not kv.check(madkv.Check().holds(second))
                with raises(madkv.LockLost):
                    kv.transact(lambda tx: (tx.holds(second), tx.put("fenced", "second")))
                assert kv.get("fenced") is None
                kv.transact(lambda tx: (tx.holds(third), tx.put("fenced", "third")))
        assert kv.get("fenced") == b"third"

        told.clear()
        with raises(KeyError), kv.lock("door", ttl=2, on_lost=lambda _: told.set()):
            stop_server()
            told.wait()
            raise KeyError("is not hidden by LockLost")
        """, local.program_path("madkv-client"))


def test_cancelled_calls_leave_the_async_client_usable(_place):
    """More of them than fit in flight, a wait for an event, and a wait for a lock. Only locks start a thread."""
    holds_alone("""
        async def cancel(*works):
            tasks = [asyncio.ensure_future(work) for work in works]
            await asyncio.wait(tasks, timeout=0.2)
            assert all([task.cancel() for task in tasks])
            await asyncio.wait(tasks)
        async def main(kv):
            sums = await asyncio.gather(*(kv.incr(f"n{number % 50}") for number in range(600)))
            assert sorted(sums) == sorted([*range(1, 13)] * 50)
            stop_server()
            for _ in range(3):
                await cancel(*(kv.get(f"k{number}") for number in range(300)))
            descriptors = len(os.listdir("/proc/self/fd"))
            await cancel(*(kv.get(f"k{number}") for number in range(300)), kv.lock("door", ttl=1000).acquire())
            assert len(os.listdir("/proc/self/fd")) < descriptors + 10
            resume_server()
            assert await kv.get("n0") == b"12"
            async with kv.watch(prefix="config/", from_now=True) as watch:
                assert (await watch.wait()).kind == "current"
                await cancel(watch.wait())
                await kv.put("config/a", "1")
                assert (await anext(watch)).value == b"1"
            async with kv.lock("gate", ttl=1000):
                await cancel(kv.lock("gate").acquire())
                waiter = asyncio.create_task(kv.lock("gate").acquire())
                await asyncio.wait([waiter], timeout=0.2)
                assert not waiter.done()
            assert await waiter  # long before the TTL ends, so by the watch
            told = asyncio.Event()
            with raises(madkv.LockLost):
                async with kv.lock("short", ttl=2, on_lost=lambda _: told.set()):
                    await kv.delete("short")
                    await told.wait()
            assert len(os.listdir("/proc/self/task")) == 2
        async def in_another_loop(kv):
            async def kinds():
                return [event.kind async for event in watch]
            watch = kv.watch("none")
            assert (await watch.wait()).kind == "current" and await kv.incr("n0") == 13
            stop_server()
            waiting = asyncio.gather(kv.put("k", "v"), kinds(), return_exceptions=True)
            await asyncio.wait([waiting], timeout=0.2)
            await kv.close()
            error, events = await waiting
            assert error.outcome == madkv.Outcome.UNKNOWN and events == []
            with raises(ValueError, "closed"):
                await kv.get("k")
        client = madkv.AsyncClient(server_addrs=sys.argv[1], notice=None)
        asyncio.run(main(client))
        asyncio.run(in_another_loop(client))
        """)


def test_client_reads_its_key_once(place):
    """Children, threads, watches and locks have it after the file and the variable are gone."""
    keys = make_keys(place)
    holds_alone("""
        writer = madkv.Client(server_addrs=sys.argv[1], key_file=sys.argv[3] + "/writer.key")
        os.environ["MADKV_KEY_FILE"] = sys.argv[3] + "/reader.key"
        reader, later = madkv.Client(server_addrs=sys.argv[1]), madkv.AsyncClient(server_addrs=sys.argv[1])
        os.remove(os.environ.pop("MADKV_KEY_FILE"))
        os.remove(sys.argv[3] + "/writer.key")
        def work():
            with writer.lock("door"):
                assert not writer.lock("door").acquire(timeout=0.2) and b"door" in reader.mirror()
            for write in (lambda: reader.put("k", "v"), lambda: asyncio.run(later.put("k", "v"))):
                with raises(madkv.Error, "may only read"):
                    write()
            try:
                reader.put_many({"k": "v"})
            except madkv.Error as error:
                reason = pickle.loads(pickle.dumps(error)).reason
            assert reason == madkv.Reason.DENIED
        work()
        if os.fork() == 0:
            thread = threading.Thread(target=work)
            thread.start()
            thread.join()
            os._exit(0)
        assert os.wait()[1] == 0
        """, keys, args=("--keys", keys))


def steps(paths, word):
    """The numbers of each line that the workers began with that word."""
    lines = [line.split() for path in paths for line in read(path).splitlines()]
    return [line[1:] for line in lines if line[0] == word]


def stop_a_holder(cluster, worker, mode, paths):
    """Until others have had its lock."""
    run("madkv-client", ["--manager_addrs", cluster.manager_addrs, "put", f"stop/{mode}", "now"]).succeeded()
    wait_until("a stopped holder", lambda: stat(worker.pid)[:1] == ["T"])
    counted, fenced = len(steps(paths, "counted")), len(steps(paths, "fenced"))
    wait_until("other holders", lambda: len(steps(paths, "counted")) > counted + 1)
    worker.send_signal(signal.SIGCONT)
    wait_until("a write that is fenced", lambda: len(steps(paths, "fenced")) > fenced)


def judge_workers(paths, stored):
    """What they printed fits what is stored."""
    counted = sorted((int(number), int(token)) for number, token in steps(paths, "counted"))
    require([number for number, _ in counted] == [*range(1, int(stored["count"]) + 1)], f"they counted {counted}")
    require(all(one[1] < other[1] for one, other in zip(counted, counted[1:])), f"tokens do not rise: {counted}")
    require(steps(paths, "woke") == [["True"]] * 2 and len(steps(paths, "lost")) >= 2, "a stopped holder was not told")
    require({total for total, in steps(paths, "sum")} == {"400"}, "a transaction saw a wrong sum")
    moves = steps(paths, "moved")
    for account in "0123":
        balance = 100 + 7 * sum((target == account) - (source == account) for source, target in moves)
        require(int(stored["account" + account]) == balance, f"account {account}: {stored}, expected {balance}")


def test_locks_and_transactions_hold_while_leaders_die_and_holders_are_stopped(place):
    """Two processes, of threads and of tasks. Tokens rise with the count, no number comes twice, and sums are exact."""
    modes = ("threads", "tasks")
    paths = [place.path(mode) for mode in modes]
    with place.cluster(1, 2, 3) as cluster, contextlib.ExitStack() as stack:
        flags = ["--manager_addrs", cluster.manager_addrs]
        accounts = "".join(f"PUT account{number} 100\n" for number in range(4))
        run("madkv-client", flags, stdin=accounts + "PUT count 0\n").succeeded()
        workers = [stack.enter_context(running(
            [sys.executable, os.path.join(HERE, "python_worker.py"), cluster.manager_addrs, mode],
            library_environment(), stdin=subprocess.PIPE, stdout=stack.enter_context(open(path, "wb")), stderr=None))
            for mode, path in zip(modes, paths)]
        for worker, mode, group in zip(workers, modes, ("s0", "s1")):
            wait_until("at work", lambda: all(steps([path], "moved") for path in paths))
            leader = cluster.leader(group)
            kill(cluster, leader)
            stop_a_holder(cluster, worker, mode, paths)
            come_back(cluster, leader)
        for worker in workers:
            worker.stdin.close()
        require([worker.wait(END_TIMEOUT_S) for worker in workers] == [EXIT_OK] * 2, "a worker failed")
        stored = dict(line.split() for line in run("madkv-client", [*flags, "scan"]).succeeded().splitlines())
    judge_workers(paths, stored)


@pytest.mark.alone   # it compiles the library
def test_wheel_installs_from_a_git_url_and_runs_outside_the_tree(place):
    """In a virtual environment, with Debian's build backend and no index. It runs the front page's example."""
    if not glob.glob(WHEELS + "/wheel-*.whl") or shutil.which("git") is None:
        raise Skip("git or python3-wheel-whl is missing: run tools/deps test")
    tree, venv = place.path("tree"), place.path("venv")
    shutil.copytree(local.ROOT, tree, symlinks=True,
                    ignore=shutil.ignore_patterns(".git", ".build", ".run", "__pycache__", "backer.*", "report"))
    # -O0 saves most of the time. The variables would lead Python to the tree.
    env = {"CFLAGS": "-O0", "PYTHONPATH": "", "LD_LIBRARY_PATH": ""}

    def must(*command):
        return execute(command, env=env, cwd=place.directory, timeout=2 * TOOL_TIMEOUT_S).succeeded()
    git = ["git", "-C", tree, "-c", "user.name=test", "-c", "user.email=test@example.org"]
    for words in (["init"], ["add", "."], ["commit", "-m", "all"]):
        must(*git, *words)
    must("/usr/bin/python3", "-m", "venv", venv)
    pip = [venv + "/bin/pip", "--isolated", "--no-cache-dir", "--disable-pip-version-check"]
    must(*pip, "wheel", "--no-index", "--find-links", WHEELS, f"git+file://{tree}#subdirectory=client")
    shutil.rmtree(tree)
    must(*pip, "install", "--no-index", *glob.glob(place.path("madkv-*-py3-none-linux_*.whl")))
    example = read(os.path.join(local.ROOT, "README.md")).split("```python\nimport madkv\n")[1].split("```")[0]
    require(example.count("\n") == 4, f"the front page's example has not five lines: {example}")
    with place.cluster(1, 1, 1) as cluster:
        env["MADKV_MANAGER_ADDRS"] = cluster.manager_addrs
        said = must(venv + "/bin/python", "-c", f"import madkv\n{example}print(open('/proc/self/maps').read())")
    require(said.startswith("b'ann' 1\n"), f"it said {said[:100]!r}")
    loaded = {line.split()[-1] for line in said.splitlines() if "libmadkv" in line}
    require(loaded == set(glob.glob(os.path.realpath(venv) + "/lib/*/site-packages/madkv/libmadkv.so.0")) and loaded,
            f"it loaded {loaded}")
