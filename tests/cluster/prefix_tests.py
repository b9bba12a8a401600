"""Rights by prefix, through each kind of client. tests/unit/keys/test_prefix.c has the whole table of operations."""

import json
import os

import releases
from harness import EXIT_FAILED, EXIT_OK, EXIT_USAGE, run
from keys_tests import call, keyed_cluster, keys, make_keys
from library_tests import python
from madkv_redis.engine import STEADY, Engine, store_of
from madkv_redis.resp import Speaker, encode, madkv_redis
from lab.checks import end, require, wait_until
from lab.load import judged_load
from lab.processes import read

DENIED = "has the right write for the prefix 'billing/', not for "

PYTHON = """
import sys, threading, madkv
def client():
    return madkv.Client(sys.argv[1], key_file=sys.argv[2])
def transact(*names):
    kv.transact(lambda tx: [tx.put(name, "both") for name in names])
def wait_for_lock():
    with client() as other, other.lock("billing/lock"):
        print("handed over")
with client() as kv, madkv.Client(sys.argv[1]) as admin:
    inside = [f"billing/{number}" for number in range(8)]   # of both partitions
    transact(*inside)
    assert kv.transact(lambda tx: tx.count("billing/0", "billing/7")) == 8
    try:
        sys.exit(f"it read {kv.transact(lambda tx: tx.count('billing/'))} keys beyond its prefix")
    except madkv.Error as error:
        assert "the keys from 'billing/' to" in str(error), error
    with kv.lock("billing/lock"), admin.watch(prefix="~queue/billing/lock/") as queue:
        waiter = threading.Thread(target=wait_for_lock)
        waiter.start()
        next(event for event in queue if event.key)
    waiter.join()
    for wrong in (lambda: transact(*inside, "other"), lambda: kv.lock("billing").acquire()):
        try:
            wrong()
        except madkv.Error as error:
            print(error)
"""


def add_billing(directory, *more):
    """Returns the run of `keys add`."""
    return keys("add", directory, "billing", "write", "--prefix", "billing/", *more)


def test_prefix_is_checked_before_the_list_changes(place):
    """And a forgotten --prefix does not widen a right."""
    directory = make_keys(place)
    add_billing(directory).succeeded()
    listed = read(f"{directory}/clients")
    for prefix in ("a b", "a#", "~queue/", "é", "a" * 64):
        keys("add", directory, "app", "read", "--prefix", prefix).refused(EXIT_USAGE, "--prefix", "1 to 63 visible")
    keys("add", directory, "app", "admin", "--prefix", "a/").refused(EXIT_USAGE, "'admin'", "read or write")
    keys("add", directory, "billing", "read").refused(EXIT_USAGE, "--prefix", "'billing/'", "remove billing first")
    keys("list", directory, "--prefix", "a/").refused(EXIT_USAGE, "--prefix", "add")
    require(read(f"{directory}/clients") == listed, "a refused command changed the list")
    keys("remove", directory, "reader").succeeded()
    told = json.loads(keys("list", directory, "--json").succeeded())
    require(told == {"admin": "admin", "writer": "write", "billing": "write billing/"}, told)


def require_command_line(cluster, billing):
    """Calls inside the prefix work; the others name their key."""
    call(cluster, billing, "put", "billing/k", "v").succeeded()
    for words in (("get", "billing/k"), ("scan", "--prefix", "billing/"), ("dump", "--prefix", "billing/"),
                  ("watch", "--prefix", "billing/", "--limit", "1")):
        require("v" in call(cluster, billing, *words).succeeded(), f"{words} found nothing")
    for words, said in ((("put", "other", "w"), "the key 'other'"), (("get", "other"), "the key 'other'"),
                        (("scan", "billing/", "other"), "the keys from 'billing/' to 'other'"),
                        (("watch", "--prefix", "bill"), "the prefix 'bill'"), (("dump",), "the keys from")):
        done = call(cluster, billing, *words)
        require(done.status == EXIT_FAILED and DENIED + said in done.stderr, f"{words}: {done.stderr}")


def require_redis(speaker):
    """A denied command fails alone, also in a pipeline."""
    for database in ("3", "0"):
        speaker.call("SELECT", database)
        require(speaker.call("MSET", "billing/a", "1", "billing/b", "2") == "OK", "the write was refused")
        require(speaker.call("KEYS", "billing/[ab]") == [b"billing/a", b"billing/b"], "other keys")
    require(b"# Keyspace" in speaker.call("INFO"), "INFO was refused")
    for words in (("GET", "other"), ("MGET", "billing/a", "other"), ("MGET", "other", "other2", "other3"),
                  ("RENAME", "billing/a", "other"), ("WATCH", "other"), ("KEYS", "*"), ("FLUSHALL",), ("DBSIZE",),
                  ("EVAL", "return redis.call('GET', 'other')", "0")):
        said = str(speaker.call(*words))
        require(said.startswith("NOPERM ") and DENIED in said, f"{words}: {said}")
    require(str(speaker.call("SUBSCRIBE", "__keyspace@0__:other")).startswith("NOPERM "), "it subscribed")
    said = speaker.pipeline([("GET", "billing/a"), ("GET", "other"), ("INCR", "billing/a"), ("SET", "other", "w"),
                             ("GET", "billing/b")])
    require(said[::2] == [b"1", 2, b"2"] and all(DENIED in str(one) for one in said[1::2]), said)


def require_shared_calls(port):
    """madkv-redis puts the reads and the scripts of several connections into one call. A denied one fails alone."""
    script = "redis.call('GET', ARGV[1]); return redis.call('INCR', KEYS[1])"
    with Speaker(port) as good, Speaker(port) as bad:
        for count in range(1, 50):
            for speaker, key in ((bad, "other"), (good, "billing/b")):
                speaker.link.sendall(encode(("GET", key)) + encode(("EVAL", script, "1", "billing/count", key)))
            said = [good.read(), good.read()], [str(bad.read()), str(bad.read())]
            require(said[0] == [b"2", count] and all(DENIED in one for one in said[1]), said)


def test_prefix_holds_for_each_kind_of_client(place):
    """In a cluster of two partitions."""
    directory = make_keys(place)
    billing = f"{directory}/billing.key"
    add_billing(directory).succeeded()
    with keyed_cluster(place, directory, managers=1, partitions=2, rf=1) as cluster:
        call(cluster, f"{directory}/writer.key", "put", "other", "secret").succeeded()
        require_command_line(cluster, billing)
        said, _ = python(PYTHON, cluster.manager_addrs, billing, **releases.python("rel"))
        require(said.startswith("handed over\n") and DENIED + "the key 'other'" in said
                and DENIED + "the keys from '~queue/billing/'" in said, said)
        with madkv_redis(place, "--manager_addrs", cluster.manager_addrs, "--key_file", billing) as port, \
                Speaker(port) as speaker:
            require_redis(speaker)
            require_shared_calls(port)
        require(call(cluster, f"{directory}/reader.key", "get", "other").succeeded() == "secret\n", "it changed")


def test_prefix_covers_the_engine_of_its_name(place):
    """The tests' engine is called jobs."""
    directory = make_keys(place)
    add_billing(directory).succeeded()
    keys("add", directory, "jobs", "write", "--prefix", "jobs/").succeeded()
    with keyed_cluster(place, directory, managers=1, rf=1) as cluster, \
            Engine(place, store_of(cluster), *STEADY) as engine:
        owner = engine.add("--key_file", f"{directory}/jobs.key")
        require(owner.call("LPUSH", "any", "v") == 1, "the engine does not serve")
        other = engine.add("--key_file", f"{directory}/billing.key")
        other.wait_says(DENIED)
        require(other.process.wait() == EXIT_USAGE and "forwarding" not in other.log(), other.log())


def test_released_cluster_gets_a_prefix_after_its_upgrade(place):
    """Under load. Before that, `keys add` refuses; without --manager_addrs, the nodes refuse the client."""
    directory, released = make_keys(place), releases.programs(releases.FORMAT_8)
    billing, writer = f"{directory}/billing.key", f"{directory}/writer.key"
    with keyed_cluster(place, directory, managers=1, build=released) as cluster, \
            judged_load(place, cluster, clients=2) as load:
        load.wait(20)
        keys("add", directory, "writer", "write", "--prefix", "a/").succeeded()
        wait_until("shut out", lambda: "does not list the key" in call(cluster, writer, "get", "b").stderr)
        keys("remove", directory, "writer").succeeded()  # or `status` soon says that old and new nodes' lists differ
        for name in cluster.names:
            wait_until("refused", lambda name=name: f"{name} is of a version that knows no prefixes" in
                       add_billing(directory, "--manager_addrs", cluster.manager_addrs).stderr)
            end(cluster, name)
            cluster.restart(name, build=os.environ["MADKV_BUILD"])
            cluster.wait_healthy()
        require(not os.path.exists(billing), "a refused command made a key")
        add_billing(directory, "--manager_addrs", cluster.manager_addrs).succeeded()
        wait_until("admitted", lambda: call(cluster, billing, "put", "billing/k", "v").status == EXIT_OK)
        call(cluster, billing, "get", "other").refused(EXIT_FAILED, DENIED + "the key 'other'")
        old = ["--manager_addrs", cluster.manager_addrs, "--key_file", billing]
        require(run("madkv-client", [*old, "get", "billing/k"], build=released).succeeded() == "v\n", "a wrong value")
        for words in (("get", "other"), ("watch", "other")):
            run("madkv-client", [*old, *words], build=released).refused(EXIT_FAILED)
        load.wait_each(20)
