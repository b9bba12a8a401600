"""The library in other people's programs, through its module for Python: threads, forks, wrong addresses."""

import os
import sys
import textwrap

from address_tests import Names
from harness import END_TIMEOUT_S, in_own_network, nobody, run, service
from nodes import come_back
from lab import cluster as local
from lab.checks import require, wait_until
from lab.guests import library_directory
from lab.processes import execute, write

LIMIT_S = 2 * END_TIMEOUT_S
LOCAL_PORTS = "/proc/sys/net/ipv4/ip_local_port_range"


def library_environment():
    """For a program in Python that uses the library of this tree."""
    return {**os.environ, "LD_LIBRARY_PATH": library_directory(), "PYTHONDONTWRITEBYTECODE": "1",
            "PYTHONPATH": os.path.join(local.ROOT, "client")}


def python(program, *words, limit_s=LIMIT_S, **environment):
    """Runs a program in Python, which has to end well; returns what it printed and what it said on stderr."""
    done = execute([sys.executable, "-c", textwrap.dedent(program), *words], timeout=limit_s,
                   env={**library_environment(), **environment})
    return done.succeeded(), done.stderr


def test_threads_share_a_client(place):
    """None waits for another one's call, though a partition is dead; closing the client ends the calls there."""
    with place.cluster(1, 2, 1) as cluster:
        owners = {run("madkv-client", ["--manager_addrs", cluster.manager_addrs, "where", key]).stdout[:2]: key
                  for key in ("apple", "pear")}
        cluster.kill("s1.0")
        said, _ = python("""
            import concurrent.futures, sys, madkv
            live, dead = sys.argv[2:]
            store = madkv.Client(sys.argv[1])
            store.start(madkv.Action.GET, dead)
            def count(_):
                return [store.check(madkv.Check().add(live)).items[0].value for _ in range(50)]
            with concurrent.futures.ThreadPoolExecutor(20) as threads:
                stuck = [threads.submit(*call) for call in (
                    (store.wait,), (store.get, dead), (store.scan, "0", "9"), (next, store.pairs()))]
                counted = sorted(int(value) for values in threads.map(count, range(8)) for value in values)
                print(counted == list(range(1, 401)), store.in_flight, any(call.done() for call in stuck))
                store.close()
                print(*(type(call.exception()).__name__ for call in stuck))
            """, cluster.manager_addrs, owners["s0"], owners["s1"])
        require(said == "True 1 False\nValueError ValueError Error Error\n", f"it said {said!r}")
        come_back(cluster, "s1.0")


def test_c_program_may_pass_null_for_results(_place):
    with service(address := nobody()):
        execute([os.path.join(local.build_directory(), "tests", "unit", "client", "null-client"), address],
                timeout=LIMIT_S).succeeded()


def test_event_loop_runs_transactions_and_tells_failed_from_unknown(place):
    """The commit of the next ticket needs the other partition, so it gets no answer once that has stopped."""
    def owner(key):
        return run("madkv-client", [*flags, "where", key]).succeeded()[:2]

    with place.cluster(1, 2, 1) as cluster:
        flags = ["--manager_addrs", cluster.manager_addrs]
        said = run("example-tickets", [cluster.manager_addrs], LIMIT_S).succeeded()
        require(sorted(said.splitlines()) == [f"ticket {number}" for number in range(1, 9)], said)
        far = next(number for number in range(9, 40) if owner(f"tickets/{number}") != owner("sold"))
        run("madkv-client", [*flags, "put", "sold", str(far - 1)]).succeeded()
        cluster.pause(owner(f"tickets/{far}") + ".0")
        wait_until("an unknown outcome", lambda: f"perhaps ticket {far}: " in run(
            "example-tickets", [cluster.manager_addrs, "300"]).stdout)
    done = run("example-tickets", [nobody(), "100"])
    require(done.status == 1 and done.stdout.count("no ticket: ") == 8, done.stdout)


def test_scan_comes_page_by_page(_place):
    """The first pairs are there before the last ones are asked for; each comes once, while other threads call."""
    address = nobody()
    with service(address):
        said, _ = python("""
            import sys, madkv
            store = madkv.Client(server_addrs=sys.argv[1])
            def put(key):
                store.start(madkv.Action.PUT, key, bytes(1000))
            keys = [b"k%04d" % number for number in range(2000)]
            for key in keys:
                put(key)
                if store.in_flight == madkv.CALLS_MAX:
                    store.wait()
            while store.wait():
                pass
            pairs = store.pairs(prefix="k")
            found = [next(pairs)[0]]
            store.put("k9", "added behind the first page")
            store.put("l", "not asked for")
            found += [key for key, _ in pairs]
            print(found == [*keys, b"k9"], len(store.scan("k0", "k1")), [key for key, _ in store.pairs("k1999", "k9")])
            """, address)
    require(said == "True 1000 [b'k1999', b'k9']\n", f"it said {said!r}")


def test_child_of_a_program_with_threads_finds_the_service(place):
    """Other threads call, begin calls and look up the host's name, whose server is silent until the fork."""
    names = Names(place)
    names.tell(machine0="silent")
    address = nobody()
    with service(address):
        said, _ = python("""
            import os, shutil, signal, sys, threading, madkv
            store = madkv.Client(server_addrs=sys.argv[1])
            named = madkv.Client(server_addrs="machine0:" + sys.argv[1].split(":")[1], timeout=0.3)
            store.put("k", "v")
            def work():
                for number in range(10 ** 9):
                    store.put("k", "v")
                    store.start(madkv.Action.GET, "k")
                    store.wait()
                    list(store.pairs())
            for _ in range(4):
                threading.Thread(target=work, daemon=True).start()
            try:
                named.get("k")
            except madkv.Error as error:
                print(error, flush=True)
            shutil.copy(sys.argv[2], os.environ["MADKV_NAMES"])
            def ends_well(client, attempts):
                child = os.fork()
                if not child:
                    signal.alarm(20)
                    for attempt in range(attempts):
                        try:
                            os._exit(0 if client.get("k") == b"v" and client.in_flight == 0 else 1)
                        except madkv.Error:
                            continue
                return os.waitpid(child, 0)[1] == 0
            print(ends_well(named, 50), all(ends_well(store, 1) for _ in range(20)), flush=True)
            os._exit(0)
            """, address, write(place.path("names.later"), f"machine0 {local.HOST}\n"), **names.env)
    require(said == "timeout: nothing was read or changed\nTrue True\n", f"it said {said!r}")


def test_program_is_told_that_an_address_leads_nowhere(place):
    """Once, however many threads and calls, unless it does not want to know."""
    names = Names(place)
    names.tell(nowhere="unknown")
    address = nobody()
    for given, why in ((address, ""), ("nowhere:1", "; nowhere:1: unknown host name")):
        _, said = python("""
            import concurrent.futures, sys, madkv
            store = madkv.Client(server_addrs=sys.argv[1], timeout=1.5)
            quiet = madkv.Client(server_addrs=sys.argv[1], timeout=1.5, notice=None)
            def call(client):
                try:
                    client.get("k")
                except madkv.Error:
                    pass
            with concurrent.futures.ThreadPoolExecutor(4) as threads:
                list(threads.map(call, [store, store, quiet, store, store]))
            """, given, **names.env)
        require(said == f"madkv: waiting for partition 0 at {given}: no replica answers{why}\n", f"it said {said!r}")


@in_own_network
def test_program_is_told_that_no_local_ports_are_left(_place):
    """Not that the service is down."""
    address = nobody()
    with service(address):
        run("madkv-client", ["--server_addrs", address, "put", "k", "v"]).succeeded()
        write(LOCAL_PORTS, "50000 50000")
        _, said = python("""
            import sys, madkv
            first = madkv.Client(server_addrs=sys.argv[1], notice=None)
            second = madkv.Client(server_addrs=sys.argv[1], timeout=3)
            first.put("k", "v")
            try:
                second.get("k")
            except madkv.Error:
                pass
            """, address)
        require(said == f"madkv: waiting for partition 0 at {address}: no replica answers; {address}: no local ports "
                "left\n", f"it said {said!r}")
