"""Watches and mirrors of the module for Python, and through it those of the library."""

from harness import nobody, service
from library_tests import python
from lab import cluster as local
from lab.checks import require


def run_alone(program):
    """What a program prints that has a server without managers as `kv`."""
    address = nobody()
    with service(address):
        return python("import madkv, sys\nkv = madkv.Client(server_addrs=sys.argv[1])\nif True:" + program, address)[0]


def test_python_watch_tells_each_change_once_from_any_place(_place):
    """A watch that goes on behind any event, also amid a command, tells exactly the rest."""
    said = run_alone("""
        def until_current(watch):
            told = []
            for event in watch:
                if event.kind == "current":
                    return told
                told.append((event.kind.value, event.key, event.value, event.continues, watch.place))
        kv.put("c/a", "1")
        watch = kv.watch(prefix="c/")
        print([event[:3] for event in until_current(watch)], watch.wait(0))
        kv.check(madkv.Check().put("c/b", "").put("other", "x").delete("c/a").put("c/c", "3", life=1000))
        kv.put("c/b", b"\\0")
        watch.sync()
        told = until_current(watch)
        print([event[:4] for event in told])
        print(all([event[:4] for event in until_current(kv.watch(prefix="c/", place=told[index][4]))]
                  == [event[:4] for event in told[index + 1:]] for index in range(len(told))))
        with kv.watch("c/c", keys_only=True) as keys, kv.watch("c/c", from_now=True) as later:
            pair = next(keys)
            kv.delete("c/c")
            print(pair.value, 0 < pair.life <= 1000, pair.version > 0, next(later).kind.value, next(later).kind.value)
        for bad in ({"key": ""}, {"key": "a", "prefix": "b"}, {"place": "00"}, {"key": "a", "place": watch.place}):
            try:
                kv.watch(**bad)
            except madkv.Error as error:
                print(error.outcome.name, end=" ")
        """)
    require(said.splitlines() == [
        "[('pair', b'c/a', b'1')] None",
        "[('put', b'c/b', b'', True), ('removed', b'c/a', None, True), ('put', b'c/c', b'3', False), "
        "('put', b'c/b', b'\\x00', False)]",
        "True", "None True True current removed", "INVALID INVALID INVALID INVALID "], said)


def test_python_watch_works_in_event_loops_threads_and_forks(_place):
    """Closing ends the iteration, from another thread and from a signal's handler. A child gets a mirror of its own."""
    said = run_alone("""
        import concurrent.futures, os, select, signal
        watch = kv.watch("k")
        kinds = []
        while "put" not in kinds:
            while event := watch.wait(0):
                kinds.append(event.kind.value)
                if event.kind == "current":
                    kv.put("k", "1")
            if "put" not in kinds:
                select.select([watch], [], [])
        print(kinds)
        with concurrent.futures.ThreadPoolExecutor() as threads:
            rest = threads.submit(list, watch)
            watch.close()
            print(rest.result(), len(watch.place) > 0)
        watch = kv.watch("k")
        signal.signal(signal.SIGALRM, lambda *_: watch.close())
        signal.setitimer(signal.ITIMER_REAL, 0.001)
        print(len(list(watch)) <= 2)
        config, watch, unused = kv.mirror(), kv.watch(), kv.mirror()
        sys.stdout.flush()
        if os.fork() == 0:
            kv.put("k", "child")
            unused.close()
            config.sync()
            try:
                next(watch)
            except madkv.Error as error:
                print(config["k"], unused["k"], "forked" in str(error), flush=True)
            os._exit(0)
        os.wait()
        config.sync()
        print(config == {b"k": b"child"}, "k" in config, config.get("none"), next(watch).key)
        kv.close()
        try:
            config.sync()
        except ValueError as error:
            print(error, len(config))
        """)
    require(said.splitlines() == ["['current', 'put']", "[] True", "True", "b'child' b'1' True",
                                  "True True None b'k'", "the mirror is closed 1"], said)


def test_python_watch_gets_a_command_that_no_answer_can_hold(_place):
    """One command gives five pairs of a MiB another life: its events still say that they belong together."""
    said = run_alone("""
        check = madkv.Check()
        for key in "abcde":
            kv.put(key, key * 2**20)
            check.live(key, 1000)
        watch = kv.watch(from_now=True)
        kv.check(check)
        told = [next(watch) for _ in range(6)][1:]
        print([event.continues for event in told], all(event.value == event.key * 2**20 for event in told))
        """)
    require(said == "[True, True, True, True, False] True\n", said)


def test_steady_commands_over_partitions_do_not_hold_up_a_mirror(place):
    """Some of them keep its keys at all times; it waits only for those from before its question.

    The writer may be several pages ahead. Beyond that it only locks keys: no sync keeps up with a growing backlog."""
    with place.cluster(1, 2, 3) as cluster:
        said, _ = python("""
            import itertools, os, signal, sys, threading, madkv
            kv, busy = madkv.Client(sys.argv[1]), threading.Event()
            mirror = {}
            def load():
                written = 0
                for number in itertools.count():
                    writes = written < 800 + min(int(mirror.get(f"0{key}", 0)) for key in "abcdefgh")
                    check = madkv.Check()
                    for key in "abcdefgh":
                        if writes:
                            check.put(f"{written % 200}{key}", f"{written:0300}")
                        else:
                            check.delete(f"absent{number % 200}{key}")
                    written += writes
                    kv.start_check(check)
                    if number >= 60:
                        kv.wait()
                        busy.set()
            threading.Thread(target=load, daemon=True).start()
            busy.wait()
            mirror = kv.mirror()
            for _ in range(20):
                signal.alarm(30)    # ends a sync that hangs; on a busy machine each takes seconds
                mirror.sync()
            print(len(mirror) > 0, flush=True)
            os._exit(0)
            """, cluster.manager_addrs, limit_s=300)
        require(said == "True\n", said)


# Writers and transfers go on while the leaders die; sync must show each write that was answered before it.
UNDER_FIRE = """
    import concurrent.futures, os, signal, sys, madkv
    kv = madkv.Client(sys.argv[1], notice=None)
    victims = list(map(int, sys.argv[2:]))
    mirror, watch = kv.mirror(), kv.watch(prefix="n/", from_now=True)
    def write(key):
        for number in range(1, 61):
            kv.check(madkv.Check().add("apple", 1).add("pear", -1).put(key, str(number)))
            if key == "n/0" and number % 20 == 10 and victims:
                os.kill(victims.pop(), signal.SIGKILL)
            mirror.sync()
            assert mirror[key] == b"%d" % number, (key, number, mirror[key])
    keys = [f"n/{number}" for number in range(4)]
    with concurrent.futures.ThreadPoolExecutor() as threads:
        list(threads.map(write, keys))
    mirror.sync()
    seen = {key.encode(): [] for key in keys}
    while any(values[-1:] != [60] for values in seen.values()):
        if (event := next(watch)).kind != "current":
            seen[event.key].append(int(event.value))
    print(mirror == dict(kv.pairs()), mirror["apple"], mirror["pear"],
          all(values == list(range(1, 61)) for values in seen.values()))
    """


def test_mirror_stays_right_while_leaders_die(place):
    """With each protocol, and each way to read."""
    for protocol, reads in (("multipaxos", "spread"), ("raft", "log"), (local.CHAIN, "lease")):
        with place.cluster(1, 2, 3, protocol=protocol, server_args=["--reads", reads]) as cluster:
            leaders = [cluster.leader(group) for group in ("s0", "s1")]
            said, _ = python(UNDER_FIRE, cluster.manager_addrs, *(str(cluster.pid(name)) for name in leaders))
            for name in leaders:
                cluster.kill(name)
            require(said == "True b'240' b'-240' True\n", f"{protocol}, --reads {reads}: {said}")
