"""Locks, leases and elections, in Python and in the shell."""

import contextlib
import os
import signal
import subprocess
import sys
import time

import pytest

import releases
from command_tests import UNKNOWN, client, holder
from harness import (END_TIMEOUT_S, EXIT_OK, EXIT_USAGE, HERE, TOOL_TIMEOUT_S, nobody, say, service, service_flags,
                     wait_gone)
from library_tests import library_environment
from nodes import come_back
from python_tests import holds, holds_alone, judge_workers, steps, stop_a_holder
from shell_tests import ABSENT
from watch_tests import Lines
from lab import cluster as local
from lab.checks import figure, kill, require, wait_until
from lab.processes import execute, read, running, stat, write


def queued(flags):
    """How many wait for locks."""
    return len(client(flags, "scan", "--keys", "--prefix", "~queue/").succeeded().split())


def test_exception_at_any_line_leaves_no_key_behind(_place):
    """It is kept, as error reporters do, so that no frame dies. The TTL is too long to help."""
    address = nobody()
    with service(address):
        execute([sys.executable, os.path.join(HERE, "lock_interrupter.py"), address], env=library_environment(),
                timeout=TOOL_TIMEOUT_S).succeeded()


@pytest.mark.cases("waiters", few=5, many=500)
def test_waiters_get_the_lock_in_order_for_few_commands(place, waiters):
    """They share a few connections. The lock's partition is enough for them."""
    with place.cluster(1, 2, 1) as cluster:
        flags = ["--manager_addrs", cluster.manager_addrs]
        name = next(name for name in ("apple", "pear") if client(flags, "where", name).stdout.startswith("s0"))
        cluster.kill("s1.0")
        before, began = figure(cluster, "s0.0", "proposer.commands"), time.monotonic()
        holds("""
            async def main():
                async def turn(number):
                    async with kv.lock(sys.argv[4], ttl=600) as lock:
                        turns.append((number, lock.token, len(os.listdir("/proc/self/fd"))))
                        while len(turns) == 1 and await waiting() < int(sys.argv[2]) - 1:
                            pass
                async def waiting():
                    return int((await asyncio.to_thread(subprocess.run, count, capture_output=True)).stdout)
                count = [sys.argv[5], "--server_addrs", sys.argv[3], "count", "--prefix", "~queue/"]  # in s0 alone
                kv, turns = madkv.AsyncClient(sys.argv[1]), []
                await asyncio.gather(*map(turn, range(int(sys.argv[2]))))
                numbers, tokens, descriptors = zip(*turns)
                assert list(numbers) == sorted(numbers) and list(tokens) == sorted(set(tokens)), turns
                assert max(descriptors) < 30
            asyncio.run(main())
            """, cluster.manager_addrs, str(waiters), cluster.topology.address("s0.0"), name,
              local.program_path("madkv-client"))
        used = figure(cluster, "s0.0", "proposer.commands") - before
        say(f"{waiters} turns took {used} commands")
        renewals = (time.monotonic() - began) // 2.5   # of each waiter's entry, at most
        require(2 * waiters <= used <= (5 + renewals) * waiters, f"{waiters} turns took {used} commands")
        come_back(cluster, "s1.0")
        require(client(flags, "scan").succeeded() == "", "keys are left")


def test_waiters_of_all_languages_queue_and_say_whom_they_wait_for(place):
    """One is killed and one gives up. `holders` follows, and skips renewals."""
    program = "import madkv, sys\nwith madkv.Client(server_addrs=sys.argv[1]).lock('door', holder='py'): pass"
    said = place.path("said")
    with service_flags() as flags, contextlib.ExitStack() as stack:
        def wait(*command):
            count = queued(flags)
            process = stack.enter_context(running(command, library_environment(), stderr=errors))
            wait_until("in the queue", lambda: queued(flags) > count)
            return process

        def lock(name, ttl_s):
            return wait(local.program_path("madkv-client"), *flags, "lock", "door", "--holder", name, "--ttl", ttl_s,
                        "--", "true")
        errors = stack.enter_context(open(said, "ab"))
        followed = stack.enter_context(Lines([local.program_path("madkv-client"), *flags, "holders", "door"]))
        followed.expect("")
        client(flags, "put", "door", "by-hand").succeeded()
        client(flags, "lock", "door", "--try", "--", "true").refused(ABSENT, "a key without a TTL")
        waiters = [lock("first", "1000"), lock("dead", "1000"), wait(sys.executable, "-c", program, flags[1]),
                   lock("gone", "1000"), lock("last", "1000")]
        wait_until("told", lambda: read(said).count("waiting for the lock 'door', held by a key without a TTL") == 5)
        waiters[3].terminate()
        os.kill(int(read(f"/proc/{waiters[1].pid}/task/{waiters[1].pid}/children")), signal.SIGKILL)
        require([waiters[3].wait(END_TIMEOUT_S), waiters[1].wait(END_TIMEOUT_S)] == [-signal.SIGTERM, -signal.SIGKILL],
                "the waiters did not end by their signals")
        client(flags, "delete", "door").succeeded()
        followed.expect("by-hand", "", "first", "", "py", "", "last", "")
        require(queued(flags) == 0, "entries are left")
        told = client(flags, "-w", "json", "holders", "door", "--limit", "1").succeeded()
        require(told == '{"holder":null}\n', told)
        for words in ("holders", "get k --try", "lease k -- true", f"lock k --holder {'x' * 256} true"):
            client(flags, *words.split()).refused(EXIT_USAGE)


def test_timeouts_hold_in_an_outage_and_leave_no_key(_place):
    """The server stands still, and applies what it was sent when it goes on."""
    holds_alone("""
        kv = madkv.Client(server_addrs=sys.argv[1], notice=None)
        hasty = madkv.Client(server_addrs=sys.argv[1], timeout=3, notice=None)
        with kv.lock("warm"), hasty.lease(ttl=1000) as lease:
            lease.put("warm too", "1")
        lease = hasty.lease(ttl=1000)
        with kv.watch("ghost", from_now=True) as watch:
            stop_server()
            with raises(madkv.Error, "timeout"):
                kv.lock("door", ttl=1000).acquire(timeout=0.1)
            with raises(madkv.Error, "may or may not"):
                lease.put("ghost", "v")
            with raises(madkv.Error, "timeout"):
                kv.get("k", timeout=0.1)
            resume_server()
            assert [next(watch).kind for _ in range(3)] == ["current", "put", "removed"]
        assert kv.scan("a", "~~") == [] and not lease.lost

        lease.put("ready", "1")
        patient = madkv.Client(server_addrs=sys.argv[1], timeout=1000, notice=None)
        with raises(KeyboardInterrupt), patient.lock("a", 1000):
            stop_server()
            raise KeyboardInterrupt
        for call in (lambda: lease.put("ready", "1"), lambda: lease.delete("ready")):
            with raises(madkv.Error):
                call()
            assert raises.last.outcome == madkv.Outcome.UNKNOWN
        resume_server()
        with raises(madkv.Error, "nothing was read or changed"):
            kv.transact(lambda tx: (let_pass(0.2), tx.put("late", "v")), timeout=0.1)
        """)


def test_lease_keeps_its_keys_until_it_ends_or_loses_them(_place):
    """A later lease of a key takes it over, even with the same value."""
    holds_alone("""
        kv = madkv.Client(server_addrs=sys.argv[1], notice=None)
        told = threading.Event()
        with kv.watch("w/1", from_now=True) as watch, kv.lease(ttl=4) as lease:
            for key, value in (("w/1", "old"), ("w/1", "a"), ("w/2", "b"), ("w/3", "c")):
                lease.put(key, value)
            assert lease.delete("w/3") and not lease.delete("w/3") and kv.get_many(["w/1", "w/3"]) == [b"a", None]
            let_pass(5)
            assert [next(watch).kind for _ in range(3)] == ["current", "put", "put"] and watch.wait(0) is None
            assert kv.get("w/2") == b"b" and not lease.wait_lost(0)
        assert kv.scan("w", "x") == []
        with raises(ValueError, "released"):
            lease.put("w/1", "late")
        with kv.lease() as later:
            with raises(madkv.LeaseLost), kv.lease(ttl=1000, on_lost=lambda _: told.set()) as earlier:
                earlier.put("w/2", "goes with it")
                earlier.put("w/1", "same")
                later.put("w/1", "same")
                assert earlier.wait_lost() and told.wait()
                while kv.get("w/2") is not None:
                    pass
            assert kv.get("w/1") == b"same"
        async def main():
            async with madkv.AsyncClient(server_addrs=sys.argv[1]) as store:
                holders = store.holders("boss")
                assert await anext(holders) is None
                async with store.lease() as lease, store.lock("boss", holder="Zoë 1"):
                    await lease.put("w/1", "a")
                    assert await anext(holders) == "Zoë 1" == next(kv.holders("boss")) and kv.get("w/1") == b"a"
                assert await anext(holders) is None and kv.get("w/1") is None
        asyncio.run(main())
        """)


def test_holder_learns_of_the_loss_whatever_stops_the_renewer(_place):
    """The client is closed, or its thread in Python dies. If that hangs, `lost` is still right."""
    holds_alone("""
        def acquired(name):
            kv, told = madkv.Client(server_addrs=sys.argv[1]), threading.Event()
            lock = kv.lock(name, ttl=2, on_lost=lambda _: told.set())
            assert lock.acquire()
            return kv, lock, told
        kv, lock, told = acquired("closed")
        kv.close()
        assert lock.lost and told.wait()
        with raises(madkv.LockLost, "the client was closed"):
            lock.release()

        take_raw = madkv._session.Session.take_raw
        kv, lock, told = acquired("dies")
        madkv._session.Session.take_raw = lambda *_: sys.exit()
        assert told.wait() and lock.lost
        madkv._session.Session.take_raw = take_raw
        with raises(madkv.LockLost, "SystemExit"):
            lock.release()
        with kv.lock("dies"):
            pass

        kv, lock, told = acquired("hangs")
        go_on = threading.Event()
        madkv._session.Session.take_raw = lambda *arguments: go_on.wait() and take_raw(*arguments)
        subprocess.run([sys.argv[3], "--server_addrs", sys.argv[1], "delete", "hangs"], check=True)
        assert lock.wait_lost()
        go_on.set()
        assert told.wait()
        """, local.program_path("madkv-client"))


def test_lock_outlasts_a_blocked_notice_and_is_released_at_the_exit(_place):
    """By a finalizer, when the client's thread no longer runs; or by `close`, after a cancelled release; or by the
    library, when the event loop no longer runs."""
    with service_flags() as flags:
        holds("""
            told = threading.Event()
            kv = madkv.Client(server_addrs=sys.argv[1], notice=lambda _: told.set() or threading.Event().wait())
            with kv.lock("taken", ttl=1000), kv.lock("door", ttl=4):
                waiter = threading.Thread(target=lambda: (lock := kv.lock("taken")).acquire() and lock.release())
                waiter.start()
                told.wait()
                let_pass(5)
            waiter.join()
            """, flags[1])
        holds("""
            kv = madkv.Client(server_addrs=sys.argv[1])
            async def main():
                async with madkv.AsyncClient(server_addrs=sys.argv[1]) as store:
                    await (lock := store.lock("cancelled", ttl=1000)).acquire()
                    release = lock.release()
                    release.send(None)
                    release.close()
            asyncio.run(main())
            def holding():
                with kv.lock("exit", ttl=1000), kv.lease(ttl=1000) as lease:
                    yield lease.put("worker", "v")
            next(unfinished := holding())
            """, flags[1])
        holds("""
            async def abandoned():
                async with madkv.AsyncClient(server_addrs=sys.argv[1]).lock("abandoned", ttl=4):
                    asyncio.get_running_loop().stop()
                    await asyncio.Future()
            (loop := asyncio.new_event_loop()).set_exception_handler(lambda *_: None)
            task = loop.create_task(work := abandoned())
            loop.run_forever()
            with contextlib.suppress(RuntimeError):  # it cannot wait for the release
                work.close()
            while madkv.Client(server_addrs=sys.argv[1]).get("abandoned"):
                let_pass(0.1)
            """, flags[1])
        wait_until("rid of the keys", lambda: client(flags, "scan").succeeded() == "")


def test_lock_is_held_until_all_processes_of_the_command_have_ended(place):
    """Those that the command leaves behind get its signal."""
    fifo = place.path("fifo")
    os.mkfifo(fifo)
    with service_flags() as flags:
        with holder(flags, 1000, f"cat {fifo} & echo $$; exit 3") as lock:
            wait_gone([lock.take()])
            client(flags, "lock", "door", "--try", "--", "true").refused(ABSENT, "another holder")
            write(fifo, "")
            require(lock.process.wait(END_TIMEOUT_S) == 3, "the command's status is lost")
        with holder(flags, 1000, "sh -c 'setsid tail -f /dev/null & echo $!; wait'; true") as lock:
            orphan = int(lock.take())
            lock.process.terminate()
            require(lock.process.wait(END_TIMEOUT_S) == 128 + signal.SIGTERM and not stat(orphan), "a process is left")
        with holder(flags, 1000, "tail -f /dev/null & echo $!") as lock:
            orphan = int(lock.take())
            lock.process.send_signal(signal.SIGINT)  # which the shell's job ignores
            lock.process.wait(END_TIMEOUT_S)
            require(not stat(orphan), "a process is left")
        client(flags, "lease", "up", "web-3", "--", local.program_path("madkv-client"), *flags, "get", "up").succeeded()
        require(client(flags, "scan").succeeded() == "", "keys are left")


def test_command_gets_each_signal_once(_place):
    """It is sent to the whole job, to madkv-client, or to all processes of that name."""
    script = ("import os, signal as s\nnumbers = {s.SIGHUP, s.SIGINT, s.SIGUSR1, s.SIGUSR2, s.SIGTERM}\n"
              "s.pthread_sigmask(s.SIG_BLOCK, numbers)\nprint(os.getppid())\n"
              "while (number := s.sigwait(numbers)) != s.SIGTERM:\n    print(int(number))")
    with service_flags() as flags, Lines(["setsid", local.program_path("madkv-client"), *flags, "lock", "door", "--ttl",
                                          "1000", "--", sys.executable, "-uc", script]) as lock:
        supervisor = int(lock.take())
        require("madkv-client" not in read(f"/proc/{supervisor}/comm") + read(f"/proc/{supervisor}/cmdline"),
                "pkill would signal both processes")
        for send, pid, number in ((os.killpg, lock.process.pid, signal.SIGHUP),
                                  (os.killpg, lock.process.pid, signal.SIGINT),
                                  (os.kill, lock.process.pid, signal.SIGUSR1), (os.kill, supervisor, signal.SIGUSR2)):
            send(pid, number)
            lock.expect(str(int(number)))
        lock.process.terminate()
        rest, status = lock.until(None), lock.process.wait(END_TIMEOUT_S)
        require(not rest and status == EXIT_OK, f"status {status}, after the further lines {rest}")


def test_claims_and_the_arguments_of_acquire(_place):
    """A lease fences, although its successor gives the key the same value."""
    holds_alone("""
        kv = madkv.Client(server_addrs=sys.argv[1], notice=None)
        with kv.lease(ttl=1000) as later, raises(madkv.LeaseLost), kv.lease(ttl=1000) as lease:
            with raises(ValueError, "without keys"):
                kv.transact(lambda tx: tx.holds(lease))
            assert lease.create("job", "mine") and not lease.create("job", "x") and not later.create("job", "mine")
            runs = []
            def work(tx):
                tx.holds(lease)
                runs.append(runs or lease.put("job", "mine"))
                tx.incr("done", ttl=500)
            kv.transact(work)
            assert len(runs) == 1 and kv.incr("done") == 2 and 0 < ttl_of("done") <= 500
            assert kv.incr("done", ttl=None) == 3 and ttl_of("done") is None
            assert kv.delete("job") and later.create("job", "mine")
            with raises(madkv.LeaseLost):
                kv.transact(work)
            assert kv.get("done") == b"3" and not kv.check(madkv.Check().holds(lease))

        assert (first := kv.lock("door", ttl=1000)).acquire(blocking=False)
        second = kv.lock("door", ttl=1000)
        assert not second.acquire(False) and not second.acquire(blocking=False)
        assert not second.acquire(True, 0) and not second.acquire(True, timeout=0) and not second.acquire(0)
        assert not asyncio.run(madkv.AsyncClient(server_addrs=sys.argv[1]).lock("door").acquire(False))
        with raises(ValueError, "blocking=True"):
            second.acquire(False, 1)
        threading.Thread(target=lambda: (let_pass(1.5), first.release())).start()
        assert second.acquire(True)

        released = threading.Event()
        def release(lock):
            with raises(madkv.LockLost):
                lock.release()
            released.set()
        with raises(madkv.LockLost), kv.lock("gate", ttl=1000, on_lost=release):
            kv.delete("gate")
            released.wait()
        """)


@pytest.mark.cases("turns", few=1, many=6)
def test_living_holders_keep_their_locks_whatever_they_do(place, turns):
    """Two processes take turns at each lock, for longer than its TTL. Leaders die, and the other partition is down."""
    modes = ("compute", "fork", "block", "fence")
    with place.cluster(1, 2, 3) as cluster, contextlib.ExitStack() as stack:
        flags = ["--manager_addrs", cluster.manager_addrs]
        owners = {f"k{number}": client(flags, "where", f"k{number}").succeeded()[:2] for number in range(20)}
        names, far = [key for key in owners if owners[key] == "s0"], max(owners, key=owners.get)
        holders = [stack.enter_context(running(
            [sys.executable, os.path.join(HERE, "lock_holder.py"), cluster.manager_addrs, mode, name, far,
             place.path(mode), str(turns)], library_environment(), stderr=None))
            for mode, name in zip(modes, names[:len(modes)], strict=True) for _ in range(2)]
        wait_until("writing under a fence", lambda: client(flags, "get", far).status == EXIT_OK)
        for replica in range(3):
            cluster.pause(f"s1.{replica}")
        for turn in range(1, 2 * turns + 1):
            wait_until("held", lambda turn=turn: all(
                os.path.exists(place.path(mode)) and len(read(place.path(mode)).split()) >= turn for mode in modes))
            kill(cluster, leader := cluster.leader("s0"))
            cluster.restart(leader)
        require([one.wait(TOOL_TIMEOUT_S) for one in holders] == [EXIT_OK] * len(holders), "a holder failed")
        for replica in range(3):
            cluster.resume(f"s1.{replica}")
        for mode in modes:
            tokens = list(map(int, read(place.path(mode)).split()))
            require(tokens == sorted(set(tokens)), f"{mode}: the tokens are {tokens}")


def test_command_gets_sigterm_and_then_sigkill_before_the_next_holder_begins(_place):
    """Its key is removed, or either process of madkv-client is killed."""
    script = "(trap '' TERM; exec tail -f /dev/null) & trap 'echo term' TERM; echo $PPID $$ $!; wait; wait"
    with service_flags() as flags:
        for victim in ("key", "first", "supervisor"):
            with holder(flags, 10, script) as lock:
                supervisor, *pids = lock.take().split()
                if victim == "key":
                    client(flags, "delete", "door").succeeded()
                else:
                    os.kill(lock.process.pid if victim == "first" else int(supervisor), signal.SIGKILL)
                require(lock.until(None) == ["term"] * (victim != "supervisor"), f"{victim}: no SIGTERM came first")
                require(lock.process.wait(END_TIMEOUT_S) == (UNKNOWN if victim == "key" else -signal.SIGKILL), victim)
                wait_gone(pids)


def test_example_of_service_discovery_survives_each_death(place):
    """Of a worker, of the elected scheduler, and of both leaders."""
    example = os.path.join(local.ROOT, "client", "examples", "service.py")
    require(read(example).count("\n") < 40, "the example is long")
    with place.cluster(1, 2, 3) as cluster, contextlib.ExitStack() as stack:
        flags = ["--manager_addrs", cluster.manager_addrs]
        workers = {name: stack.enter_context(running([sys.executable, example, cluster.manager_addrs, name],
                                                     library_environment())) for name in "abcd"}

        def planned():
            wait_until("planned", lambda: client(flags, "get", "plan").stdout.split() == sorted(workers))
            return client(flags, "holders", "scheduler", "--limit", "1").succeeded().strip()
        scheduler = planned()
        for group in ("s0", "s1"):
            kill(cluster, leader := cluster.leader(group))
            come_back(cluster, leader)
        workers.pop(max(set(workers) - {scheduler})).kill()
        workers.pop(planned()).kill()
        planned()


@pytest.mark.parametrize("release", releases.since(releases.FORMAT_8))
def test_released_and_new_clients_exclude_each_other(place, release):
    """While leaders die and holders are stopped. Tokens rise with the count."""
    builds = {"threads": releases.programs(release), "tasks": "rel"}
    paths = [place.path(mode) for mode in builds]
    with place.cluster(1, 2, 3) as cluster, contextlib.ExitStack() as stack:
        flags = ["--manager_addrs", cluster.manager_addrs]
        client(flags, stdin="".join(f"PUT account{number} 100\n" for number in range(4)) + "PUT count 0\n").succeeded()
        workers = {mode: stack.enter_context(running(
            [sys.executable, os.path.join(HERE, "python_worker.py"), cluster.manager_addrs, mode],
            releases.python(build), stdin=subprocess.PIPE, stdout=stack.enter_context(open(path, "wb")), stderr=None))
            for (mode, build), path in zip(builds.items(), paths)}
        for (mode, worker), group in zip(workers.items(), ("s0", "s1")):
            wait_until("at work", lambda: all(steps([path], "counted") for path in paths))
            kill(cluster, leader := cluster.leader(group))
            stop_a_holder(cluster, worker, mode, paths)
            come_back(cluster, leader)
        for worker in workers.values():
            worker.stdin.close()
        require([worker.wait(END_TIMEOUT_S) for worker in workers.values()] == [EXIT_OK] * 2, "a worker failed")
        judge_workers(paths, dict(line.split() for line in client(flags, "scan").succeeded().splitlines()))


@pytest.mark.parametrize("kind", ("lock", "lease"))
def test_program_that_hangs_loses_its_key_if_renewal_is_manual(_place, kind):
    program = os.path.join(local.build_directory(), "tests", "unit", "client", "hanging-client")
    with service_flags() as flags, running([program, flags[1], kind], {"MADKV_RENEWAL": "Manual"},
                                           stdin=subprocess.PIPE, stdout=subprocess.PIPE) as hanging:
        require(hanging.stdout.readline().strip() == b"hangs", "it lost the key while it worked")
        client(flags, "lock", kind, "--", "true").ended_with(EXIT_OK)
        hanging.stdin.close()
        require(hanging.wait(END_TIMEOUT_S) == EXIT_OK, "it did not learn of the loss")
        execute([local.program_path("madkv-client"), *flags, "get", kind], env={"MADKV_RENEWAL": "by hand"}).refused(
            EXIT_USAGE, "given 'by hand', expected manual or automatic")


def test_each_failed_allocation_is_an_error(place):
    """In calls, scans, watches and locks."""
    with place.cluster(1, 2, 1) as cluster:
        program = os.path.join(local.build_directory(), "tests", "unit", "client", "starved-client")
        rounds = execute([program, cluster.manager_addrs], env={"ASAN_OPTIONS": "detect_leaks=0"}).succeeded()
        require(int(rounds) > 100, f"only {rounds} allocations failed")
