"""Histories of Redis clients through madkv-redis, and clients for Node.js."""

import pytest

from nodes import come_back
from madkv_redis.resp import Speaker, madkv_redis
from lab import cluster as local
from lab.checks import kill, require
from lab.load import judged_load
from lab.processes import JOINED, running, write

CALLS = 600
# Ten thousand additions, a hundred of each client in flight at the same time, and a value of any bytes.
NODE = """
const Redis = require('ioredis'), redis = require('redis'), port = Number(process.argv[2]);
(async () => {
    const one = new Redis(port), two = redis.createClient({url: `redis://127.0.0.1:${port}`});
    await two.connect();
    for (let i = 0; i < 50; i++) {
        const calls = [];
        for (let j = 0; j < 100; j++)
            calls.push(one.incr('visits'), two.incr('visits'));
        await Promise.all(calls);
        if (i === 0)
            console.log('begun');
    }
    await one.set('picture', Buffer.from([0, 255, 10, 32]), 'EX', 100);
    console.log(await two.get('visits'), (await one.getBuffer('picture')).toString('hex'), await two.ttl('picture') > 90);
    one.disconnect();
    await two.quit();
})();
"""


class Lines:
    """Takes calls as madkv-client does, so that a Load can make them, and makes them as a Redis client does."""

    def __init__(self, port):
        self.speaker = Speaker(port)

    def call(self, line, _=None):
        """The lines of the answer."""
        word, key, *rest = line.split()
        if word == "SCAN":
            return self._scan(key, *rest)
        command = {"GET": ["GET", key], "DELETE": ["GETDEL", key]}.get(word, ["SET", key, *rest, "GET"])
        old = self.ask(*command)
        require(old is None or isinstance(old, bytes), f"{line} was answered {old!r}")
        if word in ("PUT", "DELETE"):
            return [f"{word} {key} {'not_found' if old is None else 'found'}"]
        return [f"{word} {key} {'null' if old is None else old.decode()}"]

    def ask(self, *command):
        """The answer to a command on a key."""
        return self.speaker.call(*command)

    def _scan(self, first, last):
        """The keys, and then their values: one that went in between is gone."""
        found, cursor = set(), b"0"
        while not found or cursor != b"0":
            cursor, some = self.speaker.call("SCAN", cursor)
            found.update(key for key in some if first.encode() <= key <= last.encode())
            if cursor == b"0":
                break
        keys = sorted(found)
        values = self.speaker.call("MGET", *keys) if keys else []
        pairs = [f"  {key.decode()} {value.decode()}" for key, value in zip(keys, values) if value is not None]
        return [f"SCAN {first} {last} BEGIN", *pairs, "SCAN END"]

    def close(self):
        """As the client program's."""
        self.speaker.__exit__()

    kill = close


class Scripts(Lines):
    """Makes each call in a script, which reads the key before."""

    def ask(self, *command):
        return self.speaker.call("EVAL", "redis.call('get', KEYS[1]) return redis.call(unpack(ARGV))", 1, command[1],
                                 *command)


class Door:
    """What a Load wants of a cluster."""

    def __init__(self, port, kind):
        self.port = port
        self.kind = kind

    def client(self, **_):
        """One more client."""
        return self.kind(self.port)


@pytest.mark.cases(
    "kind",
    test_redis_calls_are_linearizable_while_leaders_die_and_stop=Lines,
    test_redis_scripts_are_linearizable_while_leaders_die_and_stop=Scripts,   # Many run together.
)
def test_history(place, kind):
    """The history that clients of that kind saw passes the checker."""
    with place.cluster(managers=1, partitions=2, rf=3) as cluster, \
            madkv_redis(place, "--manager_addrs", cluster.manager_addrs, "--timeout", "60") as port:
        with judged_load(place, Door(port, kind), fresh=0.1) as load:
            load.wait(CALLS)
            dead = cluster.leader("s0")
            killed_ns = kill(cluster, dead)
            load.wait(CALLS)
            come_back(cluster, dead)
            stopped = cluster.leader("s1")
            cluster.pause(stopped)
            load.wait(CALLS)
            cluster.resume(stopped)
            load.wait(CALLS)
        load.require_after(killed_ns, CALLS)


@pytest.mark.npm
def test_redis_clients_for_node_work_while_a_leader_dies(place):
    """Each addition counts once."""
    write(place.path("calls.js"), NODE)
    with place.cluster(managers=1, partitions=2, rf=3) as cluster, \
            madkv_redis(place, "--manager_addrs", cluster.manager_addrs, "--timeout", "60") as port, \
            running(["node", place.path("calls.js"), str(port)], **JOINED) as calls:
        said = calls.stdout.readline()
        for group in ("s0", "s1"):
            kill(cluster, cluster.leader(group))
        said += calls.stdout.read()
        require(said == "begun\n10000 00ff0a20 true\n", f"it said {said!r}")
        require(local.Client(cluster.manager_addrs).call("GET visits") == ["GET visits 10000"], "another sum")
