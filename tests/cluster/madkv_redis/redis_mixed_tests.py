"""All features of madkv-redis at once, beside a real Redis, while leaders die, under a cap on memory.

    MADKV_REDIS_MINUTES=60 MADKV_REDIS_BUILD=asan tests/cluster/run --only redis_features

runs it for an hour, with madkv-redis from another build than the cluster; MADKV_NIGHTLY=1 draws a new seed. Each
role is a generator that yields after every round, and has a thread of its own."""

import contextlib
import itertools
import os
import random
import resource
import select
import socket
import struct
import threading
import time
import traceback

from harness import say
from nodes import come_back
from madkv_redis.redis_notify_tests import ALL_EVENTS, log_of, tracking
from madkv_redis.redis_script_tests import NO_SCRIPT, SEVERAL, is_sanitized, process_of
from madkv_redis.redis_tests import KEYS, LIVES, any_call, choose_seed, plain
from madkv_redis.resp import Speaker, encode, madkv_redis, real_redis
from lab.checks import SANITIZER_ENV, Place, kill, require, wait_until

CAP_MB = 1024
LEAD = 10               # a role plays at most so many rounds for each one of the slowest
ROUNDS = 3              # of each role before a leader dies, and after that
ROUNDS_LIMIT_S = 600    # for these rounds, which are hundreds of commits in a row
PROGRESS_S = 60
ADD = "return redis.call('incrby', KEYS[1], ARGV[1])"
SPREAD = [f"spread{i}" for i in range(6)]


def timeless_call(chance: random.Random) -> list:
    """A call whose answer does not depend on how long an election took."""
    while (words := any_call(chance))[0] in LIVES or words[-1] in ("GT", "LT"):
        pass
    return words


def some_calls(chance: random.Random, database: int) -> list:
    """A few calls that belong together, on KEYS, in database 0 or in this one."""
    key, draw = chance.choice(KEYS), chance.randrange(40)
    if draw < 8:
        inner = [call for call in (timeless_call(chance) for _ in range(3)) if call[0] not in NO_SCRIPT]
        names = chance.sample(KEYS, chance.randrange(5))
        return [["EVAL", SEVERAL, len(names), *names, *(word for call in inner for word in (len(call), *call))]]
    if draw == 8:
        between = chance.choice(([], [["SET", key, 1], ["DEL", key]], [["GET", key]], [["DEL", key]]))
        return [["DISCARD"], ["UNWATCH"], ["DEL", key], ["WATCH", key], *between, ["MULTI"], ["INCR", key], ["EXEC"]]
    if draw == 9:
        return [["DISCARD"], ["SELECT", database], *chance.choice(([], [], [["FLUSHDB"]], [["SELECT", 0]]))]
    words = timeless_call(chance)
    return [["SETNX", words[1], 1], words] if words[0] == "WATCH" else [words]  # see calls_by_chance


def answer_of(speaker: Speaker):
    """The next answer, behind any invalidations."""
    while isinstance(answer := speaker.read(), tuple):
        pass
    return answer


def compare(chance: random.Random, port: int, other: int, number: int):
    """Pipelines of any commands, on keys and a database of its own, get the answers of a real Redis."""
    while True:
        version = chance.choice((2, 3))
        calls = [["SELECT", number], ["DEL", *KEYS], ["SELECT", 0], ["DEL", *KEYS]]
        calls += [words for _ in range(60) for words in some_calls(chance, number)]
        calls = [[f"{number}:{word}" if word in KEYS else word for word in words] for words in calls]
        with Speaker(port) as ours, Speaker(other) as redis:
            for speaker in (ours, redis):
                speaker.call("HELLO", version)
            if version == 3 and chance.randrange(2):
                require(ours.call("CLIENT", "TRACKING", "ON", *chance.choice(([], ["BCAST"]))) == "OK", "TRACKING")
            depth = chance.choice((1, 5, len(calls)))
            for begin in range(0, len(calls), depth):
                some = calls[begin:begin + depth]
                ours.link.sendall(b"".join(map(encode, some)))
                for index, expected in enumerate(redis.pipeline(some), begin):
                    require((answer := plain(answer_of(ours))) == expected,
                            f"Redis says {expected!r}, madkv-redis {answer!r} after {calls[:index + 1]}")
        yield


def count(chance: random.Random, port: int, sums: set):
    """Scripts of several clients add to one key, and no two get the same sum."""
    with Speaker(port) as speaker:
        sha = speaker.call("SCRIPT", "LOAD", ADD)
        while True:
            found = speaker.pipeline([["EVALSHA", sha, 1, "sum", 1]] * chance.randrange(1, 8))
            require(all(isinstance(one, int) for one in found) and found == sorted(found) and sums.isdisjoint(found),
                    f"the sums are {found}")
            sums.update(found)
            yield


def write_in_order(port: int):
    """Counts up in keys that follow each other, and in keys that change at once."""
    with Speaker(port) as speaker:
        for number in itertools.count(1):
            calls = [*(["SET", f"step{i}", number] for i in range(6)), ["SET", "step0", number],
                     ["MSET", *(word for key in SPREAD for word in (key, number))], ["DEL", *SPREAD]]
            answers = speaker.pipeline(calls[:8 + number % 2])
            require(answers == (["OK"] * 8 + [len(SPREAD)])[:len(answers)], f"the writes were answered {answers}")
            yield


def read_in_order(port: int):
    """A key that was written earlier, and is read later, is never behind."""
    with Speaker(port) as speaker:
        while True:
            steps = [int(step or 0) for step in speaker.pipeline([["GET", f"step{i}"] for i in range(5, -1, -1)])]
            require(steps == sorted(steps), f"a pipeline read {steps}")
            require(len(set(values := speaker.call("MGET", *SPREAD))) == 1, f"MGET read {values}")
            require((found := speaker.call("EXISTS", *SPREAD)) in (0, len(SPREAD)), f"EXISTS found {found}")
            yield


def listen(port: int, other: int):
    """A subscriber hears of each write of a pipeline once, and a cache is told to drop its key."""
    channel = b"__keyspace@0__:heard"
    with Speaker(port) as listener, tracking(port) as cache, Speaker(other) as writer:
        listener.call("SUBSCRIBE", channel)
        while True:
            cache.send("GET", "cached")
            answer_of(cache)
            writer.pipeline([["SET", "heard", 1], ["INCR", "cached"], ["DEL", "heard"]])
            for event in (b"set", b"del"):
                require((said := listener.read()) == [b"message", channel, event], f"the subscriber heard {said}")
            require((said := cache.read())[1] in (None, [b"cached"]), f"the cache was told {said}")
            yield


def vanish(chance: random.Random, port: int):
    """Clients begin all kinds of things, and are gone before the answers."""
    things = ([["EVAL", ADD, 1, "sum", 0]], [["EVAL", "return redis.call('incr', ARGV[1])", 0, "gone"]],
              [["SET", f"gone{i}", i] for i in range(9)], [["APPEND", "gone1", ""], ["EVAL", ADD, 1, "gone2", 1]],
              [["WATCH", "none", "gone"], ["MULTI"], ["INCR", "gone"], ["EXEC"]], [["KEYS", "gone*"]], [["DBSIZE"]],
              [["CLIENT", "TRACKING", "ON", "BCAST"]], [["PSUBSCRIBE", "__key*"]], [["MULTI"]], [["HELLO", 3]],
              [["SET", "large", "x" * 50_000], ["MGET", *["large"] * 100]], [["GET", "gone"], ["GET", "gone3"]])
    while True:
        with Speaker(port) as speaker:
            sent = b"".join(encode(words) for calls in chance.choices(things, k=5) for words in calls)
            speaker.link.sendall(sent[:chance.choice((len(sent), chance.randrange(len(sent))))])
            select.select([speaker.link] * chance.randrange(2), [], [], chance.random() / 50)
            speaker.link.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", chance.randrange(2), 0))
        yield


class Crew:
    """The threads of the roles."""

    def __init__(self, roles: list):
        self.rounds = [0] * len(roles)
        self.failures: list[str] = []
        self.ends = False
        self.played = threading.Condition()
        self.threads = [threading.Thread(target=self._play, args=pair, daemon=True) for pair in enumerate(roles)]
        for thread in self.threads:
            thread.start()

    def _play(self, index: int, role) -> None:
        try:
            with contextlib.closing(role):
                for _ in role:
                    with self.played:
                        self.rounds[index] += 1
                        self.played.notify_all()
                        self.played.wait_for(lambda: self.ends or self.rounds[index] <= LEAD * (min(self.rounds) + 1))
                    if self.ends:
                        return
        except Exception:  # pylint: disable=broad-except
            self.failures.append(traceback.format_exc())

    def go_on(self) -> None:
        """Lets each role play some more rounds."""
        goals = [rounds + ROUNDS for rounds in self.rounds]
        wait_until("played", lambda: self.failures or all(now >= goal for now, goal in zip(self.rounds, goals)),
                   ROUNDS_LIMIT_S)
        require(not self.failures, "".join(self.failures))

    def end(self) -> None:
        """After the rounds under way."""
        with self.played:
            self.ends = True
            self.played.notify_all()
        for thread in self.threads:
            thread.join()


@contextlib.contextmanager
def capped(place: Place, cluster):
    """A madkv-redis that ends if it takes more than CAP_MB; yields its port."""
    options = f"{SANITIZER_ENV['ASAN_OPTIONS']}:hard_rss_limit_mb={CAP_MB}"
    with madkv_redis(place, "--manager_addrs", cluster.manager_addrs, "--timeout", "60", *ALL_EVENTS,
                     build=os.environ.get("MADKV_REDIS_BUILD"), ASAN_OPTIONS=options) as port:
        with Speaker(port) as speaker:
            if not is_sanitized(pid := process_of(speaker)):
                resource.prlimit(pid, resource.RLIMIT_DATA, (CAP_MB << 20, CAP_MB << 20))
        try:
            yield port
        finally:
            if "Sanitizer" in (log := log_of(place, port)) or "runtime error" in log:
                say(log)


def test_redis_features_together_answer_as_a_real_redis_does(place: Place) -> None:
    """Pipelines, MULTI, WATCH, scripts, subscriptions, tracking, databases and clients that vanish, through two
    madkv-redis. The leader of each partition dies once, or again and again for MADKV_REDIS_MINUTES."""
    seed, sums, deaths = choose_seed(), set(), 0
    chances = (random.Random(seed + i) for i in itertools.count())
    end = (told := time.monotonic()) + 60 * float(os.environ.get("MADKV_REDIS_MINUTES", "0"))
    say(f"seed {seed}")
    with real_redis(place) as redis, place.cluster(managers=1, partitions=2, rf=3) as cluster, \
            capped(place, cluster) as one, capped(place, cluster) as other:
        crew = Crew([*(compare(next(chances), port, redis, i) for i, port in enumerate((one, one, other), 1)),
                     *(count(next(chances), port, sums) for port in (one, one, one, other)),
                     write_in_order(one), read_in_order(other), listen(one, other), vanish(next(chances), one)])
        try:
            while deaths < 2 or time.monotonic() < end:
                deaths += 1
                crew.go_on()
                kill(cluster, dead := cluster.leader(f"s{deaths % 2}"))
                crew.go_on()
                come_back(cluster, dead)
                if end > time.monotonic() > told + PROGRESS_S:
                    told = time.monotonic()
                    say(f"{deaths} leaders died; {(end - told) / 60:.0f} minutes to go")
        finally:
            crew.end()
        require(not crew.failures, "".join(crew.failures))
        with Speaker(other) as speaker:
            require((total := int(speaker.call("GET", "sum"))) == len(sums), f"{len(sums)} additions made {total}")
        say(f"{deaths} leaders died; the roles played {crew.rounds} rounds")
