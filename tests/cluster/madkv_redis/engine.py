"""The madkv-redis of one engine, as the tests start, kill and ask them."""

import contextlib
import os
import shutil
import signal
import subprocess

from harness import Skip, require_ends_well, run, wait_gone
from madkv_redis.resp import STOP_LIMIT_S, Speaker
from lab import cluster as local
from lab.checks import BAD_WORDS, SANITIZER_ENV, require, wait_until
from lab.processes import children, read

NAME = "jobs"
PREFIX = rf"\xff\xffdb16:{{{NAME}}}"  # of its pairs, as madkv-client -w escaped writes it
SERVING = "serving Redis clients"
IS_OWNER, WAS_OWNER = "this madkv-redis is the owner", "no longer the owner"
# No test outlasts this lease, so no slow machine causes a takeover. Commands wait for ever.
STEADY = ("--engine_lease", "600", "--timeout", "0")
SHORT_LEASE = ("--engine_lease", "1", "--timeout", "0")
OFTEN = {"MADKV_ENGINE_SNAPSHOT_BYTES": "100000"}  # a snapshot for some 25 records
REPLY_LIMIT_S = 120.0


def need_redis():
    """Skips the test if there is no engine to start."""
    if shutil.which("redis-check-rdb") is None:
        raise Skip("there is no Redis: run tools/deps test")


def redis_program():
    """The path of the Redis or Valkey that the tests use."""
    return os.path.realpath(os.environ.get("MADKV_ENGINE_PROGRAM") or shutil.which("redis-check-rdb"))


class Member:
    """One madkv-redis. It keeps its port over all its starts."""

    def __init__(self, engine, flags, node, build):
        network, name = node or (None, None)
        self.host = network.hosts[name] if network else local.HOST
        self.port = local.free_ports(1)[0]
        command = [local.program_path("madkv-redis", build or os.environ.get("MADKV_REDIS_BUILD")), *engine.flags,
                   "--listen", f"{self.host}:{self.port}", *flags]
        self.command = network.inside(name, command) if network else command
        self.environment = engine.environment
        self.path = engine.place.path(f"madkv-redis.{self.port}")
        self.process = None
        self.begin = 0  # where the log of its last start begins

    def start(self, words=SERVING):
        """Returns once it has said these words. One that refuses its data may end before it says SERVING."""
        with open(self.path, "ab") as log:
            self.begin = log.tell()
            self.process = local.start_with_parent(self.command, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                                   env={**os.environ, **SANITIZER_ENV, **self.environment})
        self.wait_says(words)
        return self

    def log(self):
        """What it has said since its last start."""
        return read(self.path)[self.begin:]

    def wait_says(self, words):
        """Returns the line with these words."""
        def find():
            has_ended = self.process.poll() is not None
            found = [line for line in self.log().splitlines() if words in line]
            require(found or not has_ended, f"madkv-redis ended without saying {words!r}:\n{self.log()}")
            return found
        return wait_until(f"told {words!r} in {self.path}", find)[0]

    def is_owner(self):
        """By its own word."""
        log = self.log()
        return self.process.poll() is None and log.rfind(IS_OWNER) > log.rfind(WAS_OWNER)

    def engine_pids(self):
        """Of its keeper and its Redis, if they run. A trial of a snapshot has no child."""
        return next(([keeper, *pids] for keeper in children(self.process.pid) if (pids := children(keeper))), [])

    def kill_engine(self):
        """SIGKILL to its Redis. Returns once it has given up, or at once if it is not the owner."""
        pids = self.engine_pids()
        if pids:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pids[1], signal.SIGKILL)
            wait_gone(pids[:1])  # it reaps the keeper after its line

    def kill(self):
        """SIGKILL."""
        self.process.kill()
        self.process.wait()

    def end(self):
        """SIGTERM has to end it well."""
        require_ends_well(self.process, STOP_LIMIT_S)

    def speaker(self):
        """A new connection."""
        speaker = Speaker(self.port, self.host)
        speaker.link.settimeout(REPLY_LIMIT_S)
        return speaker

    def call(self, *words):
        """One command on a connection of its own, which a takeover may close: then it is sent again."""
        with Retrying(self) as client:
            return client.call(*words)


class Retrying:
    """A client that connects again and repeats a command without a reply. While its own madkv-redis lives, such a
    command has changed nothing."""

    def __init__(self, member):
        self.member = member
        self.speaker = None

    def __enter__(self):
        return self

    def __exit__(self, *_):
        if self.speaker is not None:
            self.speaker.__exit__()
        self.speaker = None

    def call(self, *words):
        """A command and its reply."""
        return self.calls([words])[0]

    def calls(self, commands):
        """Sends each without waiting for a reply. Only the last may change data."""
        while True:
            self.speaker = self.speaker or self.member.speaker()
            try:
                for words in commands:
                    self.speaker.send(*words)
                return [self.speaker.read() for _ in commands]
            except (EOFError, ConnectionResetError, BrokenPipeError):
                self.__exit__()


class Engine:
    """Its members. In the end SIGTERM has to end those well that run, and their logs have to be clean."""

    def __init__(self, place, store, *flags, **environment):
        """`store`: the flags that name the cluster. `flags`, `environment`: of all members."""
        need_redis()
        self.place = place
        self.store = list(store)
        self.flags = [*store, "--engine", NAME, *flags]
        if "MADKV_ENGINE_PROGRAM" in os.environ:
            self.flags += ["--engine_program", redis_program()]
        self.environment = environment
        self.members = []

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        try:
            for member in reversed(self.members):
                if kind is None and member.process.poll() is None:
                    member.end()
                require(not BAD_WORDS.search(read(member.path)), f"{member.path}: {read(member.path)[-3000:]}")
        finally:
            for member in self.members:
                member.kill()

    def add(self, *flags, node=None, build=None, words=SERVING):
        """Starts one more. `node`: a network.Network and the name of the node that it runs on.
        `build`: of a release. `words`: as for Member.start."""
        self.members.append(Member(self, flags, node, build))
        return self.members[-1].start(words)

    def owner(self, other_than=None):
        """Waits until a member says that it is the owner. Only a command founds an engine."""
        if not any(IS_OWNER in read(member.path) for member in self.members):
            self.members[0].call("PING")
        return wait_until("owned", lambda: [member for member in self.members
                                            if member is not other_than and member.is_owner()])[0]

    def keys(self, kind):
        """Of its pairs of that kind, escaped."""
        found = self.call_store(f"SCAN {PREFIX}{kind} {PREFIX}{kind}~")
        return [line.split()[0] for line in found.splitlines() if line.startswith("  ")]

    def delete(self, key):
        """Removes a pair behind the engine's back."""
        require(self.call_store(f"DELETE {key}").split()[2] == "found", f"there is no {key}")

    def expire_lease(self):
        """Does at once what the store does when the owner's lease is over."""
        self.delete(self.keys("o")[0])

    def call_store(self, line):
        """What madkv-client answers to a call in escaped form."""
        return run("madkv-client", [*self.store, "-w", "escaped"], stdin=f"{line}\n").succeeded()


def store_of(cluster):
    """The flags that name a cluster."""
    return "--manager_addrs", cluster.manager_addrs


def contents(speaker):
    """All keys of databases 0 and 1, with their values and whether they have a TTL."""
    reads = {"string": ["GET"], "list": ["LRANGE", 0, -1], "hash": ["HGETALL"], "set": ["SMEMBERS"],
             "zset": ["ZRANGE", 0, -1, "WITHSCORES"], "stream": ["XRANGE", "-", "+"]}
    found = {}
    for database in (1, 0):
        speaker.call("SELECT", database)
        keys = speaker.call("KEYS", "*")
        kinds, ttls = (speaker.pipeline([[command, key] for key in keys]) for command in ("TYPE", "TTL"))
        values = speaker.pipeline([[reads[kind][0], key, *reads[kind][1:]] for key, kind in zip(keys, kinds)])
        for key, kind, ttl, value in zip(keys, kinds, ttls, values):
            value = set(value) if kind == "set" else dict(zip(value[::2], value[1::2])) if kind == "hash" else value
            found[database, key] = (value, ttl > 0)
    return found
