"""Keyspace notifications and client-side caching of madkv-redis."""

import contextlib
import os
import random
import select
import shutil
import signal
import socket
import subprocess

import pytest

import releases
from harness import EXIT_OK, EXIT_USAGE, nobody, run, service
from madkv_redis import HERE
from madkv_redis.redis_tests import alone, choose_seed, python_with_redis
from madkv_redis.resp import ANSWER_TIMEOUT_S, Said, Speaker, madkv_redis, real_redis
from lab.checks import Place, figure, kill, require, wait_until
from lab.processes import JOINED, read, running

ALL_EVENTS = ("--notify_keyspace_events", "KEA")
SETS = "__keyevent@0__:set"
DROP_ALL = (b"invalidate", None)

# A step is a connection (Listener, Tracker or Writer) and its commands. @L is the number of L.
STEPS = """
W CONFIG SET notify-keyspace-events Ex$gK;CONFIG GET notify-keyspace-events|W CONFIG SET notify-keyspace-events KEA
W CONFIG GET notify-*|L UNSUBSCRIBE;PUNSUBSCRIBE;UNSUBSCRIBE x;SUBSCRIBE;PSUBSCRIBE
L SUBSCRIBE __keyspace@0__:a __keyevent@0__:del __keyspace@0__:a|L PING;PING x;GET a;NOTHING|W SET a 1|W DEL a|W DEL a
L PSUBSCRIBE __key*@7__:* __keyevent@[0-3]__:del|W SET a 1;SELECT 7;SET a 1;SET b 2|W DEL b|W SELECT 0;DEL a
W PUBSUB NUMPAT;PUBSUB NUMSUB __keyevent@0__:del x;PUBSUB NUMSUB;PUBSUB CHANNELS *space*;PUBSUB NOTHING;PUBSUB
W CONFIG SET notify-keyspace-events Kg|W SET a 1|W DEL a|W CONFIG SET notify-keyspace-events E$|W SELECT 7;SET b 1
W SELECT 0|L UNSUBSCRIBE __keyspace@0__:a x;UNSUBSCRIBE;PUNSUBSCRIBE __key*@7__:*;PUNSUBSCRIBE;GET a
L SUBSCRIBE __keyevent@0__:set;RESET;GET a|W SET a 1|L HELLO @V
T CLIENT GETREDIR;CLIENT TRACKINGINFO;CLIENT CACHING YES;CLIENT TRACKING;CLIENT TRACKING X;CLIENT TRACKING ON X
T CLIENT TRACKING ON PREFIX a;CLIENT TRACKING ON REDIRECT x;CLIENT TRACKING ON REDIRECT 99999;CLIENT TRACKING ON PREFIX
T CLIENT TRACKING ON OPTIN OPTOUT;CLIENT TRACKING ON BCAST OPTIN;CLIENT TRACKING ON BCAST PREFIX a PREFIX ab
T CLIENT TRACKING ON REDIRECT @L REDIRECT @L|T CLIENT TRACKING ON;CLIENT GETREDIR;CLIENT TRACKINGINFO;GET a;EXISTS b
W SET a 2|W SET a 3|W SET b 1|T GET a;CLIENT CACHING YES;CLIENT CACHING X;CLIENT TRACKING ON BCAST|W EXPIRE a 100
T GET a|T INCR a|T MULTI;GET a;SET c 1;EXEC|W SET c 2|W DEL a|T SELECT 3;GET a;SELECT 0|W SET a 1|T WATCH a;UNWATCH
W SET a 2|T EVAL return(redis.call('get',KEYS[1])) 1 a|W EVAL return(redis.call('incr',KEYS[1])) 1 a
T GET a;CLIENT TRACKING OFF|W SET a 1
T CLIENT TRACKING ON OPTIN;GET a;CLIENT CACHING YES;CLIENT TRACKINGINFO;GET b;GET c;CLIENT CACHING NO|W SET a 1
W SET b 1|W SET c 1|T CLIENT CACHING YES;MULTI;STRLEN a;GET b;EXEC;GET c|W SET a 1|W SET b 1|W SET c 1
T CLIENT TRACKING ON OPTOUT;CLIENT TRACKING OFF;CLIENT TRACKING ON OPTOUT NOLOOP;CLIENT CACHING NO;CLIENT TRACKINGINFO
T CLIENT CACHING NO;GET a;GET b|W SET a 1|W SET b 1|T CLIENT TRACKING OFF;CLIENT TRACKING ON BCAST PREFIX a
T CLIENT TRACKING ON BCAST PREFIX ab;CLIENT TRACKING ON BCAST PREFIX c;CLIENT TRACKINGINFO|W SET ab 1|W SET b 1|W DEL c
T CLIENT TRACKING OFF|L SUBSCRIBE __redis__:invalidate|T CLIENT TRACKING ON REDIRECT @L;GET a;GET b|W SET a 1|T SET b 2
T GET nothing|W FLUSHALL
"""


def until_pong(speaker: Speaker) -> list:
    """All that a connection is sent before the answer to a new PING."""
    speaker.send("PING", "mark")
    return list(iter_until(speaker, b"mark", [b"pong", b"mark"]))


def iter_until(speaker: Speaker, *ends):
    """Yields what the connection is sent, up to one of these."""
    while (message := speaker.read()) not in ends:
        yield message


def play(port: int, version: int) -> list:
    """What each connection is sent in each step. The change of a last key shows that all before it were told."""
    heard = []
    with contextlib.ExitStack() as stack:
        speakers = {name: stack.enter_context(Speaker(port)) for name in "LTW"}
        witness = stack.enter_context(Speaker(port))
        closer = stack.enter_context(Speaker(port))
        witness.call("HELLO", 3)
        witness.call("CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", "end")
        closer.call("SELECT", 15)
        for speaker in speakers.values():
            speaker.call("HELLO", version)
        number = speakers["L"].call("CLIENT", "ID")
        for step in STEPS.strip().replace("\n", "|").split("|"):
            for command in step[2:].replace("@L", str(number)).replace("@V", str(version)).split(";"):
                speakers[step[0]].send(*command.split())
            messages = {step[0]: until_pong(speakers[step[0]])}
            closer.call("SET", "end", 1)
            list(iter_until(witness, (b"invalidate", [b"end"])))
            for name, speaker in speakers.items():
                messages[name] = messages.get(name, []) + until_pong(speaker)
            heard.append((step, None if "HELLO" in step else messages))
    return heard


def log_of(place: Place, port: int) -> str:
    """What that madkv-redis has logged."""
    return read(place.path(f"madkv-redis.{port}"))


def expect(speaker: Speaker, *messages) -> None:
    """Requires that these come next."""
    for message in messages:
        require((said := speaker.read()) == message, f"expected {message!r}, not {said!r}")


@contextlib.contextmanager
def tracking(port: int, *options):
    """A connection of version 3 that tracks."""
    with Speaker(port) as speaker:
        speaker.call("HELLO", 3)
        require((said := speaker.call("CLIENT", "TRACKING", "ON", *options)) == "OK", f"TRACKING: {said}")
        yield speaker


def test_redis_subscribers_and_caches_hear_what_a_real_redis_tells(place: Place) -> None:
    """Message by message, in both versions of the protocol."""
    for version in (2, 3):
        with real_redis(place) as other, alone(place) as port:
            found = [f"{step}: Redis sends {redis}, madkv-redis {ours}"
                     for (step, ours), (_, redis) in zip(play(port, version), play(other, version)) if ours != redis]
            require(not found, f"version {version}:\n" + "\n".join(found))


def test_redis_writers_of_one_key_take_turns_and_each_write_is_told(place: Place) -> None:
    """Fifty connections at once, with plain commands and with transactions that have other keys, too."""
    with place.cluster(managers=1, partitions=1, rf=1) as cluster, contextlib.ExitStack() as stack:
        port = stack.enter_context(madkv_redis(place, "--manager_addrs", cluster.manager_addrs, *ALL_EVENTS))
        listener, *writers = (stack.enter_context(Speaker(port)) for _ in range(51))
        listener.call("SUBSCRIBE", "__keyspace@0__:hot")
        for number, writer in enumerate(writers[25:]):
            writer.pipeline([["MULTI"], ["SET", number, 1], ["APPEND", "hot", "x"]])
        for number, writer in enumerate(writers):
            writer.send(*(["APPEND", "hot", "x"] if number < 25 else ["EXEC"]))
        sizes = [writer.read() for writer in writers[:25]] + [writer.read()[1] for writer in writers[25:]]
        require(sorted(sizes) == list(range(1, 51)), f"the sizes were {sizes}")
        calls = figure(cluster, "s0.0", "kv.look_calls") + figure(cluster, "s0.0", "kv.check_calls")
        require(100 <= calls <= 300, f"50 commands took {calls} calls")
        writers[0].call("DEL", "hot")
        expect(listener, *([b"message", b"__keyspace@0__:hot", event] for event in [b"set"] * 50 + [b"del"]))


def test_redis_notifications_name_three_events_and_refuse_other_channels(place: Place) -> None:
    """A life that ends is told and invalidates, also in another database."""
    with alone(place) as port, Speaker(port) as listener, Speaker(port) as writer, tracking(port) as cache:
        for words in (["SUBSCRIBE", SETS, "news"], ["PSUBSCRIBE", "news.*"], ["SUBSCRIBE", "__keyevent@0__:incrby"]):
            require(str(listener.call(*words)).startswith("ERR no message can come for"), f"{words} was taken")
        for words in (["SUBSCRIBE", SETS], ["CLIENT", "TRACKING", "ON"],
                      ["CONFIG", "SET", "notify-keyspace-events", ""]):
            listener.call("MULTI")
            require("inside MULTI" in str(listener.call(*words)), f"{words} was queued")
            listener.call("DISCARD")
        require(listener.call("PSUBSCRIBE", "__keyspace@5__:*")[2] == 1, "a refused command left a subscription")
        require(b" flags=P db=0 sub=0 psub=1 " in writer.call("CLIENT", "LIST", "TYPE", "pubsub"), "CLIENT LIST")
        log = log_of(place, port)
        require(log.count("channels that are missing") == log.count("which are off") == 1, log)
        for words in (["CONFIG", "SET", "notify-keyspace-events", "KA"], ["SELECT", 5], ["INCR", "a"],
                      ["EXPIRE", "a", 100], ["GETDEL", "a"], ["SET", "a", 1, "PX", 1]):
            require(not isinstance(writer.call(*words), Said), f"{words} failed")
        expect(listener, *([b"pmessage", b"__keyspace@5__:*", b"__keyspace@5__:a", event]
                           for event in (b"set", b"set", b"del", b"set", b"expired")))
        cache.call("SET", "b", 1, "PX", 300)
        while cache.call("GET", "b") is not None:  # the first invalidation may be that of the SET
            expect(cache, (b"invalidate", [b"b"]))
    for letters in ("Em", "KEn", "yes"):
        run("madkv-redis", ["--server_addrs", nobody(), "--notify_keyspace_events", letters]).refused(
            EXIT_USAGE, "--notify_keyspace_events", letters, "KEA")


def keys_that_answer(port: int, keys: list[str], count: int) -> list[str]:
    """So many of the keys whose partition is awake."""
    with contextlib.ExitStack() as stack:
        links = {}
        for key in keys:
            speaker = stack.enter_context(Speaker(port))
            speaker.send("GET", key)
            links[speaker.link] = key
        found = []
        while len(found) < count:
            ready = select.select(list(links), [], [], ANSWER_TIMEOUT_S)[0]
            require(ready, "no partition answers")
            found += [links.pop(link) for link in ready]
        return found[:count]


def test_redis_invalidation_follows_the_answer_with_the_older_value(place: Place) -> None:
    """A long MGET has read the key, and waits for a partition that sleeps, while the key changes."""
    keys = [f"k{i}" for i in range(1030)]  # too many for one transaction
    with place.cluster(managers=1, partitions=2, rf=1) as cluster, cluster.client() as client, \
            madkv_redis(place, "--manager_addrs", cluster.manager_addrs, "--timeout", "0", *ALL_EVENTS) as port, \
            Speaker(port) as listener, tracking(port) as direct, \
            tracking(port, "REDIRECT", listener.call("CLIENT", "ID")) as redirected:
        listener.call("SUBSCRIBE", SETS)
        cluster.pause("s1.0")
        key = keys_that_answer(port, keys[:20], 1)[0]
        for cache in (direct, redirected):
            cache.send("MGET", *keys)
        with Speaker(port) as witness:
            wait_until("begun", lambda: witness.call("CLIENT", "LIST").count(b"cmd=mget") == 2)
            witness.call("EXISTS", key)  # the server answers it after the calls of these
        client.call(f"PUT {key} new")
        expect(listener, [b"message", SETS.encode(), key.encode()])
        require(not until_pong(listener), "a redirected invalidation overtook the answer")
        cluster.resume("s1.0")
        for cache in (direct, redirected):
            expect(cache, [None] * len(keys))
        expect(direct, (b"invalidate", [key.encode()]))
        expect(listener, [b"message", b"__redis__:invalidate", [key.encode()]])


def test_redis_cache_hears_of_keys_that_scripts_find_and_of_its_own_writes_at_once(place: Place) -> None:
    """And of a connection that has left with its invalidations."""
    with alone(place) as port, tracking(port) as cache, Speaker(port) as writer:
        require(cache.call("EVAL", "return redis.call('get', 'unnamed')", 0) is None, "the script failed")
        writer.call("SET", "unnamed", 1)
        expect(cache, (b"invalidate", [b"unnamed"]))
        cache.call("GET", "a")
        cache.link.sendall(b"SET a 1\r\nSTRLEN a\r\n")
        expect(cache, "OK", (b"invalidate", [b"a"]), 1)
        with Speaker(port) as target, tracking(port, "REDIRECT", number := target.call("CLIENT", "ID")) as source:
            source.call("GET", "b")
            target.call("QUIT")
            target.link.shutdown(socket.SHUT_WR)
            wait_until("broken", lambda: b"broken_redirect" in source.call("CLIENT", "TRACKINGINFO")[b"flags"])
            writer.call("SET", "b", 1)
            expect(source, (b"tracking-redir-broken", number))


def send_any_read(cache: Speaker, chance: random.Random, key: str) -> int:
    """Reads the key in one of several ways; returns how many answers come before the one with its value."""
    way = chance.choice(([["GET", key]], [["MGET", key]], [["MULTI"], ["GET", key], ["EXEC"]],
                         [["EVAL", "return redis.call('get', KEYS[1])", 1, key]],
                         [["EVAL", "return redis.call('get', ARGV[1])", 0, key]]))
    for words in way:
        cache.send(*words)
    return len(way) - 1


def next_answer(cache: Speaker, kept: dict):
    """The next answer to a command; invalidations before it remove their keys from `kept`."""
    while isinstance(message := cache.read(), tuple):
        for key in message[1]:
            kept.pop(key.decode(), None)
    return message


def test_redis_cache_keeps_no_old_value_whatever_way_it_reads(place: Place) -> None:
    """Pipelines, transactions and scripts race with writes through another madkv-redis. The cache is a naive one: it
    keeps each answer until an invalidation comes."""
    seed, address, keys = choose_seed(), nobody(), list("abcdef")
    chance = random.Random(seed)
    kept: dict = {}
    with service(address), madkv_redis(place, "--server_addrs", address) as port, tracking(port) as cache, \
            madkv_redis(place, "--server_addrs", address) as other, Speaker(other) as writer, \
            tracking(port, "BCAST", "PREFIX", "end") as witness:
        for _ in range(200):
            reads = []
            for key in chance.choices(keys, k=6):
                reads.append((key, send_any_read(cache, chance, key)))
                writer.send("INCR", chance.choice(keys))
            for key, before in reads:
                answer = [next_answer(cache, kept) for _ in range(before + 1)][-1]
                kept[key] = answer[0] if isinstance(answer, list) else answer
                writer.read()
            writer.call("SET", "end", 1)
            witness.read()
            cache.send("PING")
            next_answer(cache, kept)
            require(all(writer.call("GET", key) == value for key, value in kept.items()),
                    f"seed {seed}: the cache has an old value among {kept}")


def test_redis_lost_changes_close_subscribers_and_empty_caches(place: Place) -> None:
    """A server in memory begins anew."""
    address = nobody()
    with madkv_redis(place, "--server_addrs", address, "--timeout", "0", *ALL_EVENTS) as port, \
            Speaker(port) as listener, contextlib.ExitStack() as stack:
        listener.send("SUBSCRIBE", SETS)  # it waits for the server
        with service(address):
            expect(listener, [b"subscribe", SETS.encode(), 1])
            cache = stack.enter_context(tracking(port))
            cache.call("SET", "a", 1)
            expect(listener, [b"message", SETS.encode(), b"a"])
        with service(address), Speaker(port) as writer:
            writer.call("MSET", "b", 1, "c", 1)
            require(listener.answers.read() == b"", "the subscriber was not closed")
            expect(cache, DROP_ALL, DROP_ALL)  # when changes were lost, and when the watch is current again
            require(cache.call("GET", "d") is None, "GET failed")
            writer.call("SET", "d", 1)
            expect(cache, (b"invalidate", [b"d"]))


def test_redis_caches_are_emptied_while_a_server_is_silent(place: Place) -> None:
    """Other programs may still reach it. New subscribers are refused meanwhile."""
    address = nobody()
    with service(address) as server, madkv_redis(place, "--server_addrs", address, "--timeout", "0.5") as port, \
            Speaker(port) as cache, Speaker(port) as listener:
        cache.call("HELLO", 3)
        wait_until("tracking", lambda: cache.call("CLIENT", "TRACKING", "ON") == "OK")
        server.send_signal(signal.SIGSTOP)
        expect(cache, DROP_ALL)
        wait_until("refused", lambda: str(listener.call("SUBSCRIBE", SETS)).startswith("TRYAGAIN cannot watch"))
        server.send_signal(signal.SIGCONT)
        expect(cache, DROP_ALL)


def test_redis_subscriptions_are_refused_by_a_released_server(place: Place) -> None:
    """It knows no watches. The connection goes on."""
    with place.cluster(1, 1, 1, build=releases.programs(releases.FORMAT_4)) as cluster, \
            madkv_redis(place, "--manager_addrs", cluster.manager_addrs, "--timeout", "0") as port, \
            Speaker(port) as speaker:
        for words in (["SUBSCRIBE", SETS], ["CLIENT", "TRACKING", "ON"]):
            require("does not know watches" in str(said := speaker.call(*words)), f"{words}: {said}")
        require(speaker.call("GET", "a") is None and log_of(place, port).count("cannot watch") == 1, "afterwards")


def test_redis_subscriber_that_does_not_read_is_closed(place: Place) -> None:
    """Each change is some 100 KB of messages for it; another subscriber gets all of its own."""
    key = "k" * 500
    with alone(place, *ALL_EVENTS) as port, Speaker(port) as deaf, Speaker(port) as listener, Speaker(port) as writer:
        for stars in range(1, 81):
            deaf.call("PSUBSCRIBE", "*" * stars)
        listener.call("SUBSCRIBE", SETS)
        for _ in range(700):
            writer.send("SET", key, 1)
        expect(listener, *[[b"message", SETS.encode(), key.encode()]] * 700)
        wait_until("closed", lambda: "32 MiB of notifications" in log_of(place, port))
        expect(writer, *["OK"] * 700)
        require(writer.call("PUBSUB", "NUMPAT") == 0, "its subscriptions stayed")


def follow_while_leaders_die(place: Place, command: list[str]) -> None:
    """Runs a program that follows keys through one madkv-redis, while madkv-client and another one write them.

    The program says "ready". For each line of input, a number, it says "seen" once it has seen all keys with that
    value. Two leaders die, each in the middle of a round of changes."""
    keys = [f"k{i}" for i in range(16)]
    with place.cluster(managers=1, partitions=2, rf=3) as cluster, cluster.client() as client, \
            madkv_redis(place, "--manager_addrs", cluster.manager_addrs, "--timeout", "60", *ALL_EVENTS) as port, \
            madkv_redis(place, "--manager_addrs", cluster.manager_addrs, "--timeout", "60") as other, \
            Speaker(other) as writer, \
            running([*command, str(port), *keys], stdin=subprocess.PIPE, **JOINED) as program:
        def require_line(line: str) -> None:
            if (said := program.stdout.readline()) != line:
                require(False, f"the program said {said}{program.communicate()[0]}")

        require_line("ready\n")
        for number in range(1, 31):
            print(number, file=program.stdin, flush=True)
            for key in keys[:8]:
                client.call(f"PUT {key} {number}")
            if number % 10 == 0 and number < 30:
                kill(cluster, cluster.leader(f"s{number // 10 - 1}"))
            for key in keys[8:]:
                require((said := writer.call("INCR", key)) == number, f"INCR {key}: {said}")
            require_line("seen\n")
        said = program.communicate()[0]
        require(program.returncode == EXIT_OK and not said, f"in the end the program said {said}")
        require("no longer have" not in log_of(place, port), log_of(place, port))


def test_redis_subscriber_for_python_misses_nothing_while_leaders_die(place: Place) -> None:
    """redis-py's pubsub gets each change once."""
    follow_while_leaders_die(place, [python_with_redis(), os.path.join(HERE, "redis_subscriber.py")])


@pytest.mark.npm
def test_redis_cache_for_node_stays_current_while_leaders_die(place: Place) -> None:
    """The client-side cache of node-redis."""
    follow_while_leaders_die(place, ["node", shutil.copy(os.path.join(HERE, "redis_follower.js"), place.directory)])
