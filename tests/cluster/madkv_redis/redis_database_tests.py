"""Databases 1 to 15 of madkv-redis, beside each other on several partitions."""

import shutil

from harness import Skip, run
from madkv_redis.redis_tests import alone, python_with_redis
from madkv_redis.resp import Said, Speaker, madkv_redis
from lab import cluster as local
from lab.checks import Place, require, wait_until
from lab.processes import execute

SCRIPT = """
import sys, redis
client = redis.Redis.from_url(f"redis://127.0.0.1:{sys.argv[1]}/7", decode_responses=True)
with client.pipeline() as pipeline:
    answers = pipeline.flushdb().set("k", 7).dbsize().keys("*").execute()
print(answers, client.get("k"), client.info("keyspace")["db7"]["keys"])
"""


def found(cluster: local.Cluster, key: str) -> str:
    """What madkv-client says of a key."""
    flags = ["--manager_addrs", cluster.manager_addrs, "-w", "escaped"]
    return str(run("madkv-client", flags, stdin=f"GET {key}\nSTOP\n").stdout.splitlines()[0].split()[-1])


def test_redis_databases_share_a_cluster_and_nothing_else(place: Place) -> None:
    """With the clients that people have; and what other programs see of it."""
    if shutil.which("redis-cli") is None:
        raise Skip("redis-tools is missing: run tools/deps test")
    with place.cluster(managers=1, partitions=2, rf=1) as cluster, \
            madkv_redis(place, "--manager_addrs", cluster.manager_addrs) as port, Speaker(port) as speaker:
        call = speaker.call
        keys = [f"k{i}" for i in range(1100)]
        call("SET", "k", "zero")
        said = execute([python_with_redis(), "-c", SCRIPT, str(port)], joined=True)
        require(said.stdout == "[True, True, 1, ['k']] 7 1\n", said.stdout)
        cli = execute(["redis-cli", "-p", str(port), "-n", "7", "INCR", "k"]).succeeded()
        require(cli.strip() == "8", cli)
        require((found(cluster, "k"), found(cluster, r"\xff\xffdb07:k")) == ("zero", "8"), "madkv-client finds others")
        call("SELECT", 7)
        call("MSET", *(word for key in keys for word in (key, key)))
        require(call("DBSIZE") == len(keys) + 1 == len(call("KEYS", "*")), "database 7 counts wrongly")
        call("MULTI")
        call("SET", "k", "new")
        call("FLUSHDB")
        require("nothing was changed" in str(call("EXEC")) and call("GET", "k") == b"8", "EXEC removed too many")
        call("SELECT", 0)
        wait_until("counted", lambda: call("DBSIZE") == 1)
        require(call("FLUSHDB") == "OK" and call("KEYS", "*") == [], "FLUSHDB left some")
        call("SELECT", 7)
        require(call("DBSIZE") == len(keys) + 1, "FLUSHDB removed those of another database")
        require(call("FLUSHALL") == "OK" and call("DBSIZE") == 0, "FLUSHALL left some")


def test_redis_dbsize_counts_own_writes_while_an_earlier_count_runs(place: Place) -> None:
    """A paused follower makes each count last a second."""
    with place.cluster(managers=1, partitions=1, rf=3, protocol=local.MULTIPAXOS) as cluster, \
            madkv_redis(place, "--manager_addrs", cluster.manager_addrs) as port, \
            Speaker(port) as early, Speaker(port) as writer:
        require(writer.call("SET", "k0", 1) == "OK", "SET")
        leader = cluster.leader("s0")
        follower = next(name for name in cluster.servers if name != leader)
        cluster.pause(follower)
        early.send("DBSIZE")
        for number in range(50):
            require(writer.call("SET", f"k{number}", 1) == "OK", "SET")
        counted = writer.call("DBSIZE")
        cluster.resume(follower)
        require(counted == 50, f"DBSIZE is {counted} after 50 keys were set")


def test_redis_exec_lists_no_more_keys_than_memory_is_for(place: Place) -> None:
    """Forty lists of 2 MB each are more than one of 64 MiB."""
    with alone(place) as port, Speaker(port) as speaker:
        pairs = (word for number in range(4000) for word in (f"{number:0500}", 1))
        require(speaker.call("MSET", *pairs) == "OK", "MSET")
        for count, outcome in ((4, list), (40, Said)):
            speaker.call("MULTI")
            for words in (["SET", "k", count], *[["KEYS", "0*"]] * count):
                speaker.call(*words)
            answer = speaker.call("EXEC")
            require(isinstance(answer, outcome), f"EXEC with {count} KEYS was answered {str(answer)[:100]}")
        require(speaker.call("GET", "k") == b"4", "an EXEC that was refused did something")
