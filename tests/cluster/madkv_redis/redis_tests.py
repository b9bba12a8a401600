"""madkv-redis beside a real Redis, and with the clients that people use."""

import contextlib
import os
import random
import re
import shutil
import signal
import subprocess
import sys
import threading
import time

from harness import EXIT_ADDRESS, EXIT_OK, EXIT_USAGE, IS_NIGHTLY, SEED, Skip, nobody, run, service
from madkv_redis import HERE
from madkv_redis.resp import Said, Speaker, madkv_redis, real_redis, started
from lab import cluster as local
from lab.checks import kill, require, wait_until
from lab.processes import JOINED, execute, read, running, wait_listening, write

KEYS = ("a", "b", "c", "d")
LIVES = ("TTL", "PTTL", "EXPIRETIME", "PEXPIRETIME")
CALLS = """
PING|PING hello|PING a b|ECHO x|ECHO|GET|GET a b|NOTHING|NOTHING x y|SELECT 0|SELECT 1|SELECT x|SELECT 00|HELLO 03
SET a 1|GET a|SET a 2 NX|SET a 2 XX|SET b 2 XX|SET b 2 NX|SET a 3 GET|SET c 3 GET|SET d 1 XX GET|GET d
SET a 4 NX GET|SET d 4 NX GET|GET d|SET a 1 NX XX|SET a 1 FOO|SET a 1 EX|SET a 1 EX x|SET a 1 EX 0|SET a 1 EX -1
SET a 1 EX 100|TTL a|SET a 2 KEEPTTL|TTL a|SET a 2|TTL a|SET a 1 PX 100000|TTL a|SET a 1 EX 10 PX 10
SET a 1 EX 10 KEEPTTL|SET a 1 KEEPTTL EX 10|SET a 1 EXAT 1|GET a|SET a 1 EXAT 9000000000000000000|SET a 1 PXAT 1 GET
SET a 1|SET a 2 EXAT 1 NX|GET a|SET a 2 EX 9223372036854775807|GETSET a 5|GETSET nothing 5|DEL nothing|GETDEL a|GETDEL a
SETNX a 1|SETNX a 2|GET a|SETEX a 100 x|TTL a|SETEX a 0 x|SETEX a y x|PSETEX a 100000 x|TTL a|PSETEX a -1 x
APPEND a yz|GET a|TTL a|STRLEN a|APPEND e new|STRLEN e|STRLEN nothing|DEL e
MSET a 1 b 2|MSET a|MSET a 1 b|MSET a 1 a 2|GET a|MGET a b nothing a|MSETNX a 1 e 2|EXISTS e|DEL a b c d|MSETNX a 1 b 2
MSETNX c 1 c 2|GET c|EXISTS a a b d|DEL a a d|UNLINK b|DEL|EXISTS
INCR n|INCR n|DECR n|INCRBY n 10|DECRBY n 3|INCRBY n x|INCRBY n 9223372036854775807|GET n|DECRBY n -9223372036854775808
SET n 9223372036854775807|INCR n|SET n x|INCR n|SET n 1.5|INCR n|SET n|SET n -5|INCR n|GET n|EXPIRE n 100|INCR n|TTL n|DEL n
EXPIRE a 100|SET a 1|EXPIRE a 100|TTL a|EXPIRE a 50 NX|EXPIRE a 50 GT|EXPIRE a 200 GT|EXPIRE a 300 LT|EXPIRE a 100 LT
TTL a|EXPIRE a 100 NX XX|EXPIRE a 100 GT LT|EXPIRE a 100 FOO|EXPIRE a x|PERSIST a|PERSIST a|PERSIST nothing|TTL a
EXPIRE a 100 GT|EXPIRE a 100 XX|EXPIRE a 100 LT|PEXPIRE a 100000 XX|TTL a|TTL nothing|PTTL nothing|EXPIRE a 0|GET a
SET a 1|PEXPIRE a -5|EXISTS a|PERSIST a|EXPIRE a 9223372036854775807
MULTI|SET a 1|INCR a|INCR a|GET a|EXPIRE a 100|TTL a|GET nothing|INCR a|APPEND a 5|MGET a nothing|PING|DEL a|GET a|EXEC|GET a
MULTI|EXEC|EXEC|DISCARD|MULTI|MULTI|SET a 5|DISCARD|GET a|MULTI|NOTHING|SET a 5|EXEC|GET a|MULTI|GET|EXEC
SET a x|MULTI|INCR a|SET a 1 FOO|SET a 7|EXEC|GET a|WATCH a|SET a 2|MULTI|SET a 3|EXEC|GET a|WATCH a b|MULTI|SET a 4|EXEC
GET a|WATCH a|SET a 5|UNWATCH|MULTI|SET a 6|EXEC|GET a|WATCH b|SET b 1|MULTI|GET a|EXEC|WATCH a|DISCARD|UNWATCH
EXEC x|MULTI|SET a 8|EXEC x|EXEC|GET a
MULTI|WATCH a|SET a 9|EXEC|GET a|WATCH|CLIENT GETNAME|CLIENT SETNAME me|CLIENT GETNAME|CLIENT SETNAME|CLIENT NONE
CONFIG GET save|CONFIG GET nothing|CONFIG GET|CONFIG GET appendonl?x|HELLO 4|HELLO x|HELLO 2 FOO|AUTH x|AUTH|AUTH a b c
SSCAN nothing 0|HSCAN nothing 0 COUNT 5|ZSCAN nothing x|SSCAN a 0|ZSCAN a
COMMAND INFO nothing|COMMAND NONE|RESET|GET a|DEL a b c d
TYPE a|TYPE|RANDOMKEY|RANDOMKEY x|KEYS *|KEYS|SET a 12.5|TYPE a|TOUCH a b a|TOUCH|TIME|TIME x|RANDOMKEY|KEYS *|KEYS b*|KEYS [a-c]
INCRBYFLOAT a 0.1|INCRBYFLOAT a x|INCRBYFLOAT a nan|INCRBYFLOAT a inf|INCRBYFLOAT a -12.6|INCRBYFLOAT a 5.0e3|INCRBYFLOAT a 1e20
INCRBYFLOAT e 3.0|INCRBYFLOAT e 1e4900|INCRBYFLOAT e 1e5000|INCRBYFLOAT e|SET e 0x10|INCRBYFLOAT e 0.3|EXPIRE e 100|INCRBYFLOAT e 1
TTL e|SET e x|INCRBYFLOAT e 1|INCRBYFLOAT e x|SET e -0.5|INCRBYFLOAT e 0.5|INCRBYFLOAT e -1e-20|DEL e
SET a hello|GETRANGE a 0 x|GETRANGE a 0 -1|GETRANGE a -3 -1|GETRANGE a 3 1|GETRANGE a -1 -3|GETRANGE a 2 99|GETRANGE a 9 10
GETRANGE a -99 -98|GETRANGE nothing 0 -1|GETRANGE a 1|SUBSTR a 1 2|SUBSTR a 1|SETRANGE a 1 EL|SETRANGE a 7 x|GET a
SETRANGE a -1 x|SETRANGE a x y|SETRANGE a 1|SETRANGE e 2 abc|GET e|DEL e|EXPIRE a 100|SETRANGE a 0 J|TTL a
SET a 1|GETEX a|GETEX a EX 100|TTL a|GETEX a PERSIST|TTL a|GETEX a EX 100 PERSIST|GETEX a PERSIST EX 100|GETEX a EX 10 EX 20|TTL a
GETEX a EX 10 PX 20|GETEX a EX x|GETEX a EX 0|GETEX a EX|GETEX nothing EX 0|GETEX nothing FOO|GETEX a NX|GETEX a PX 90000|TTL a
GETEX a EXAT 2000000000|EXPIRETIME a|GETEX a EXAT 1|GET a|GETEX|GETEX a PERSIST|SET a 1 EX 10 EX 20|TTL a|SET a 1 EX x FOO
EXPIREAT a 1|EXISTS a|SET a 1|EXPIREAT a 2000000000|EXPIRETIME a|PEXPIRETIME a|EXPIRETIME nothing|PEXPIRETIME nothing|EXPIRETIME
EXPIREAT a 99999999999999999|EXPIREAT a -99999999999999999|EXPIREAT a x|EXPIREAT a|PEXPIREAT a 2100000000000 GT|EXPIRETIME a
EXPIREAT a 2000000000 GT|EXPIREAT a 1900000000 LT|EXPIREAT a 1900000000 NX|EXPIREAT a -1 GT|EXPIRETIME a|PERSIST a|EXPIRETIME a
EXPIREAT a 2000000000 GT|PEXPIREAT a 2000000000000 LT|PEXPIREAT a -5|EXISTS a
RENAME nothing b|RENAME nothing nothing|SET a 1 EX 100|RENAME a a|RENAME a b|TTL b|EXISTS a|RENAMENX b b|RENAMENX b c|SET b 2
RENAMENX c b|RENAMENX nothing b|RENAMENX nothing c|TTL c|GET c|RENAME b c|TTL c|RENAME a|COPY c c|COPY nothing nothing|COPY c c FOO
COPY c b|COPY c b|EXPIRE c 100|COPY c b REPLACE|TTL b|COPY c d DB 0|COPY c d DB 1|COPY c d DB x|COPY c d DB|COPY c d FOO
COPY nothing d REPLACE|COPY c d REPLACE DB 0|COPY c|MGET a b c d|MULTI|RENAME c a|SET c 5|COPY a d|RENAMENX c b|RENAME e d|EXEC
MGET a b c d|DEL a b c d
SET a 1|MULTI|TYPE a|TOUCH a|GETEX a EX 100|EXPIRETIME nothing|GETRANGE a 0 0|SETRANGE a 1 2|INCRBYFLOAT a 0.5|TTL a|EXEC|GET a
MULTI|SELECT 0|SELECT 5|SELECT|EXEC|MULTI|SELECT 5|CLIENT GETNAME|CONFIG GET save|COMMAND GETKEYS GET a|AUTH x|EXEC|DEL a
SELECT 0|FLUSHALL|SET a 0|SELECT 15|GET a|SET a 15|SET b 15|KEYS *|DBSIZE|SELECT 16|SELECT -1|DBSIZE|SELECT 0|KEYS *|DBSIZE
SELECT 1|SET x 1|WATCH x|SELECT 15|SET x 2|MULTI|SELECT 1|SET x 3|SELECT 77|GET x|SELECT 0|GET a|EXEC|GET a|SELECT 1|GET x
WATCH x|MULTI|SELECT 3|SET x 4|DISCARD|GET x|WATCH x|SET x 5|MULTI|SELECT 3|GET x|EXEC|GET x|COPY x y DB 2|COPY x x DB 2
COPY x x|COPY x x DB 1|COPY x x DB 2 REPLACE|COPY x x DB 16|RENAME x z|KEYS *|SELECT 2|KEYS *|MGET x y|DBSIZE|SCAN 0 MATCH x
FLUSHDB|KEYS *|SCAN 0|RANDOMKEY|SELECT 1|KEYS *|SELECT 0|KEYS *|FLUSHDB|SELECT 15|KEYS *|KEYS b*|RESET|KEYS *|SELECT 15|FLUSHALL
KEYS *|DBSIZE|SELECT 0|CONFIG GET databases
MULTI|SET a 1|KEYS *|DBSIZE|SCAN 0|RANDOMKEY|SCAN 0 TYPE list|SCAN x|SCAN 0 COUNT 0|SET b 2|DEL a|KEYS *|KEYS a*|DBSIZE|SCAN 0
RANDOMKEY|FLUSHDB FOO|FLUSHDB|DBSIZE|RANDOMKEY|SCAN 0|SET c 3|KEYS *|EXEC|KEYS *|SET d 4|SELECT 4|SET d 5|SELECT 0
MULTI|KEYS *|FLUSHALL|KEYS *|SELECT 4|KEYS *|SET d 6|DBSIZE|KEYS *|EXEC|GET d|DBSIZE|SELECT 0|DBSIZE|WATCH d|SET d 1|MULTI|FLUSHALL
EXEC|GET d|MULTI|DBSIZE x|KEYS|SCAN|EXEC|MULTI|WATCH d|EXEC|FLUSHALL
FLUSHDB x|FLUSHALL ASYNC SYNC|MSET a 1 b 2|FLUSHALL SYNC|EXISTS a b|SET a 1|WATCH a|FLUSHDB|MULTI|SET a 2|EXEC|KEYS *
COMMAND GETKEYS|COMMAND GETKEYS SET|COMMAND GETKEYS SET a 1|COMMAND GETKEYS MSET a 1 b 2|COMMAND GETKEYS PING a
COMMAND GETKEYS NOTHING x|COMMAND GETKEYS SET a|COMMAND GETKEYS COPY a b REPLACE|COMMAND LIST x|COMMAND LIST FILTERBY FOO x
COMMAND LIST FILTERBY PATTERN incr*|COMMAND LIST FILTERBY MODULE x|COMMAND LIST FILTERBY|COMMAND COUNT x|COMMAND HELP x
CLIENT LIST TYPE foo|CLIENT LIST TYPE pubsub|CLIENT LIST ID x|CLIENT LIST ID|CLIENT LIST FOO|CLIENT LIST FOO a|CLIENT INFO x
CLIENT ID x|CONFIG SET|CONFIG SET save|CONFIG SET nothing 1|CONFIG SET hash-max-listpack-entries 100|CONFIG SET a 1 b
CONFIG SET MAXMEMORY-POLICY allkeys-lru maxmemory 0|CONFIG SET notify-keyspace-events|CONFIG GET notify-keyspace-events
"""
# What a person types: words in quotes, and what a quote must not do.
LINES = r"""
SET a "two words\x21\n"|GET 'a'|"GET" a''|ECHO 'it\'s \n'|ECHO a"b c"|ECHO ""|ECHO "\xzz\q\a\""|""|ECHO "a|ECHO "a"b|ECHO 'a\'|ECHO "a\"
DEL a
"""


def choose_seed():
    """For random commands. The long run draws a new one, unless it was given one."""
    return random.randrange(1 << 32) if IS_NIGHTLY and "MADKV_SEED" not in os.environ else SEED


@contextlib.contextmanager
def alone(place, *flags, **environment):
    """A service of one process, and madkv-redis before it; yields the port once both listen."""
    address = nobody()
    with service(address) as server, madkv_redis(place, "--server_addrs", address, *flags, **environment) as port:
        wait_listening(server, address, "the service does not listen")
        yield port


def plain(answer):
    """Where ours says more than Redis does, it does so behind a semicolon."""
    if isinstance(answer, list):
        return [plain(item) for item in answer]
    return Said(str(answer).partition(";")[0]) if isinstance(answer, Said) else answer


def is_same(words, ours, redis, slack_s):
    """Whether two answers are one; lives and times of day may differ by `slack_s`. Keys come in any order, and
    RANDOMKEY takes any."""
    if words[0] in LIVES and isinstance(ours, int) and isinstance(redis, int) and min(ours, redis) >= 0:
        return abs(ours - redis) <= slack_s * (1000 if words[0].startswith("P") else 1)
    if words[0] in ("EXEC", "EVAL") and isinstance(ours, list) and isinstance(redis, list) and len(ours) == len(redis):
        return all(one == other or isinstance(one, list) and isinstance(other, list) and sorted(one) == sorted(other)
                   or isinstance(one, int) and isinstance(other, int) and min(one, other) > 100
                   and is_same(["PTTL"], one, other, slack_s) for one, other in zip(plain(ours), redis))
    if isinstance(ours, list) and isinstance(redis, list) and len(ours) == len(redis) > 0:
        if words[0] == "TIME":
            return abs(int(ours[0]) - int(redis[0])) <= slack_s and 0 <= int(ours[1]) < 1_000_000
        if words[0] == "KEYS" or words[:2] == ["COMMAND", "LIST"]:
            return sorted(ours) == sorted(redis)
    if words[0] == "RANDOMKEY" and isinstance(ours, bytes):
        return isinstance(redis, bytes)
    return plain(ours) == redis


@contextlib.contextmanager
def both(place):
    """A connection to ours and one to a real Redis."""
    with real_redis(place) as other, alone(place) as port, Speaker(port) as ours, Speaker(other) as redis:
        yield ours, redis


def compare(ours, redis, calls, depth=1):
    """Makes the same calls, `depth` before the answers are read; a line about each that was answered differently.
    Either server may have set a TTL late and read it early, by as long as the slowest round took."""
    found, slowest_s = [], 0.0
    calls = list(calls)
    for begin in range(0, len(calls), depth):
        began = time.monotonic()
        for words in calls[begin:begin + depth]:
            ours.send(*words)
            redis.send(*words)
        for words in calls[begin:begin + depth]:
            expected, answer = redis.read(), ours.read()
            slowest_s = max(slowest_s, time.monotonic() - began)
            if not is_same(words, answer, expected, 2 + 2 * slowest_s):
                found.append(f"{' '.join(map(str, words))}: Redis says {expected!r}, madkv-redis {answer!r}")
    return found


def typed(speaker, line):
    """What a connection of its own to the same server is answered to a line."""
    with Speaker(speaker.link.getpeername()[1]) as other:
        other.link.sendall(line.encode() + b"\r\n")
        return other.read()


def test_redis_commands_answer_as_a_real_redis_does(place):
    """Word by word, also what is wrong, in both versions of the protocol."""
    calls = [call.split() for line in CALLS.strip().splitlines() for call in line.split("|")]
    with both(place) as (ours, redis):
        for version in (2, 3):
            hello = [speaker.call("HELLO", version) for speaker in (ours, redis)]
            require(type(hello[0]) is type(hello[1]), f"HELLO {version} answered {hello}")
            found = compare(ours, redis, calls)
            require(not found, "\n".join(found))
        for line in LINES.strip().replace("\n", "|").split("|"):
            answers = [typed(speaker, line) for speaker in (ours, redis)]
            require(answers[0] == answers[1], f"{line} was answered {answers}")


def any_call(chance):
    """A call that may be right. APPEND makes no 07, which INCR takes for a number here."""
    def key():
        return chance.choice(KEYS)

    def value():
        return chance.choice(("1", "-7", "x", "", "9223372036854775800", "two words"))
    options = ("NX", "XX", "GET", "KEEPTTL", "EX 1000", "PX 500000", "EXAT 1")  # is_same needs TTLs above 100
    return chance.choice((
        lambda: ["SET", key(), value(), *" ".join(chance.sample(options, chance.randrange(3))).split()],
        lambda: ["GET", key()], lambda: ["GETSET", key(), value()], lambda: ["GETDEL", key()],
        lambda: ["SETNX", key(), value()], lambda: ["APPEND", key(), chance.choice(("x", ""))],
        lambda: ["STRLEN", key()],
        lambda: ["MGET", key(), key(), key()], lambda: ["MSET", key(), value(), key(), value()],
        lambda: ["MSETNX", key(), value(), key(), value()], lambda: ["DEL", key(), key()],
        lambda: ["EXISTS", key(), key()], lambda: ["INCR", key()], lambda: ["DECRBY", key(), value()],
        # Hardly ever a life that the key has already: GT and LT would tell what passed between two commands.
        lambda: ["EXPIRE", key(), chance.choice((chance.randrange(105, 1000000, 10), 0)),
                 *chance.choice(([], ["NX"], ["XX"], ["GT"], ["LT"]))],
        lambda: ["GETEX", key(), *chance.choice((
            [], ["PERSIST"], ["EX", chance.randrange(105, 1000000, 10)], ["PXAT", 1]))],
        lambda: ["GETRANGE", key(), chance.randrange(-4, 4), chance.randrange(-4, 4)],
        lambda: ["SETRANGE", key(), chance.randrange(4), chance.choice(("ab", ""))],
        lambda: ["INCRBYFLOAT", key(), chance.choice((value(), "0.1", "-2.50", "1e3"))],
        lambda: ["EXPIREAT", key(), chance.choice((chance.randrange(2000000000, 3000000000), 1)),
                 *chance.choice(([], ["NX"], ["XX"], ["GT"], ["LT"]))],
        lambda: [chance.choice(("RENAME", "RENAMENX", "COPY")), key(), key()],
        lambda: ["COPY", key(), key(), "REPLACE"],
        lambda: [chance.choice(("EXPIRETIME", "PTTL", "TYPE")), key()], lambda: ["TOUCH", key(), key()],
        lambda: ["TTL", key()], lambda: ["PERSIST", key()], lambda: ["WATCH", key()], lambda: ["MULTI"],
        lambda: ["EXEC"], lambda: ["EXEC"], lambda: ["DISCARD"], lambda: ["UNWATCH"]))()


def calls_by_chance(chance, count):
    """So many, or one more for each WATCH: Redis also notices a SET whose EXAT is past. And now and then one on all
    keys, or another database. Redis counts keys whose life is over until somebody asks for them."""
    for _ in range(count):
        words = any_call(chance)
        if chance.randrange(50) == 0:
            yield ["EXISTS", *KEYS]
            yield chance.choice((["FLUSHDB"], ["KEYS", "*"], ["DBSIZE"], ["SELECT", chance.randrange(3)]))
        if words[0] == "WATCH":
            yield ["SETNX", words[1], "1"]
        yield words


def test_redis_commands_by_chance_answer_as_a_real_redis_does(place):
    """Thousands of them on a few keys, so that each meets what others left; one at a time, and many."""
    seed = choose_seed()
    chance = random.Random(seed)
    with both(place) as (ours, redis):
        for depth in (1, 100):
            found = compare(ours, redis, calls_by_chance(chance, 5000), depth)
            require(not found, f"seed {seed}, {depth} at a time: {len(found)} differ, first " + "\n".join(found[:5]))


def python_with_redis():
    """An interpreter that has Debian's client library: often not the one that PATH finds first."""
    for python in (sys.executable, "/usr/bin/python3"):
        if execute([python, "-c", "import redis"]).status == EXIT_OK:
            return python
    raise Skip("python3-redis is missing: run tools/deps test")


def test_redis_clients_lose_nothing_when_a_leader_dies(place):
    """10,000 calls of redis-py, among them additions to one counter, while a partition's leader is killed."""
    script = os.path.join(HERE, "redis_calls.py")
    python = python_with_redis()
    with place.cluster(managers=1, partitions=2, rf=3) as cluster, \
            madkv_redis(place, "--manager_addrs", cluster.manager_addrs, "--timeout", "60") as port, \
            running([python, script, str(port)], **JOINED) as calls:
        said = [calls.stdout.readline(), calls.stdout.readline()]
        kill(cluster, cluster.leader("s0"))
        said += calls.stdout.readlines()
        require(calls.wait() == EXIT_OK and "all there after 10000 calls" in said[-1], "".join(said))


def test_redis_tools_of_the_distribution_work(place):
    """redis-benchmark and redis-cli, which bring hiredis with them."""
    if shutil.which("redis-benchmark") is None:
        raise Skip("redis-tools is missing: run tools/deps test")
    with alone(place) as port:
        for depth in ("1", "16"):
            said = execute(["redis-benchmark", "-p", str(port), "-t", "ping,set,get,incr,mset", "-n", "2000",
                            "-r", "1000", "-P", depth, "--csv"], joined=True).succeeded()
            require(said.count("\n") >= 6 and "rror" not in said, said)
        done = execute(["redis-cli", "-3", "-p", str(port)], stdin="SET fruit apple\nGET fruit\nCOMMAND DOCS get\n",
                       joined=True)
        require(done.stdout.startswith("OK\napple\nget "), done.stdout)
        # From Redis 8.8 and Valkey 9.1 on, --bigkeys begins with READONLY.
        done = execute(["redis-cli", "-p", str(port)], stdin="READONLY\nSET fruit pear\nREADWRITE\n", joined=True)
        require(done.stdout == "OK\n" * 3, done.stdout)
        said = execute(["redis-cli", "-p", str(port), "--bigkeys"], joined=True).succeeded()
        require("Biggest string found" in said, said)


def test_redis_monitors_find_what_they_read(place):
    """redis-cli --stat, lists of clients and figures; what would mislead is refused, and what is missing is logged."""
    if shutil.which("redis-cli") is None:
        raise Skip("redis-tools is missing: run tools/deps test")
    with alone(place) as port, Speaker(port) as speaker:
        call = speaker.call
        require(call("MSET", "a", 1, "b", 2) == call("CLIENT", "SETNAME", "me") == "OK", "MSET or SETNAME failed")
        with Speaker(port) as other:
            other.call("GET", "a")
            clients = [dict(field.split("=") for field in line.split()) for line in
                       call("CLIENT", "LIST").decode().splitlines()]
            require([client["name"] for client in clients] == ["me", ""] and clients[1]["cmd"] == "get"
                    and clients[1]["addr"].endswith(f":{other.link.getsockname()[1]}"), f"clients: {clients}")
            require(call("CLIENT", "LIST", "ID", clients[1]["id"]).count(b"\n") == 1, "CLIENT LIST ID shows others")
        require(b"db0:keys=2,expires=0" in call("INFO", "keyspace"), "INFO counts wrongly")
        with running(["redis-cli", "-p", str(port), "-i", "0.01", "--stat"], stdout=subprocess.PIPE, text=True) as cli:
            lines = [cli.stdout.readline() for _ in range(3)]
        require(lines[2].split()[0] == "2" and lines[2].split()[2] == "2", f"--stat shows {lines}")
        for words in (["notify-keyspace-events", "Em"], ["maxmemory", "1gb"], ["requirepass", "x"],
                      ["save", "", "maxmemory", 1]):
            require(str(call("CONFIG", "SET", *words)).startswith("ERR CONFIG SET failed"), f"{words} was taken")
        for command in ("CLIENT", "CONFIG", "COMMAND"):
            require(call(command, "HELP")[-2:] == ["HELP", "    Prints this help."], f"{command} HELP failed")
        for words in (["lpush", "a", 1], ["LPUSH", "b", 1], ["CLIENT", "KILL", 1], ["bad\nname"]):
            require(isinstance(call(*words), Said), f"{words} was taken")
        for words in (["SETRANGE", "a", 2**21, "x"], ["MULTI"], ["SUBSCRIBE", "a"], ["GET", "a"], ["EXEC"]):
            call(*words)
        log = read(place.path(f"madkv-redis.{port}"))
        missing = [line.split("clients call ")[1] for line in log.splitlines() if "clients call" in line]
        require(missing == ["LPUSH, which is missing here; with --engine a real Redis serves it",
                            "CLIENT KILL, which is missing here"], f"the log says {missing}")
        refused = re.findall(r": refused (\w+) .*; (?:with )?(--\w+)", log)
        require(refused == [("CONFIG", "--password_file"), ("SETRANGE", "--engine"), ("SUBSCRIBE", "--engine")], log)


def test_redis_commands_reach_every_partition(place):
    """Keys of one command may lie apart, also where all is to happen at once."""
    keys = [f"k{i}" for i in range(200)]
    with place.cluster(managers=1, partitions=3, rf=1) as cluster, \
            madkv_redis(place, "--manager_addrs", cluster.manager_addrs, "--timeout", "60") as port, \
            Speaker(port) as speaker:
        call = speaker.call
        require(call("MSET", *(word for key in keys for word in (key, key))) == "OK", "MSET failed")
        require(call("MGET", *keys) == [key.encode() for key in keys], "MGET lost some")
        require(call("EXISTS", *keys, "none") == len(keys) == call("DBSIZE"), "EXISTS or DBSIZE counts wrongly")
        found, cursor = [], b"0"
        while not found or cursor != b"0":
            cursor, some = call("SCAN", cursor, "MATCH", "k*", "COUNT", "7")
            found += some
        require(sorted(found) == sorted(key.encode() for key in keys), f"SCAN found {len(found)}")
        require(call("MSETNX", *"new x k2 x k3 x k4 x".split()) == 0, "MSETNX wrote over keys")
        require(call("MSETNX", *"n1 x n2 x n3 x n4 x".split()) == 1, "MSETNX over partitions failed")
        require(call("MGET", "new", "n1", "n4") == [None, b"x", b"x"], "MSETNX wrote half")
        require([call("COPY", "k1", key, "REPLACE") for key in keys[2:20]] == [1] * 18, "COPY over partitions failed")
        for watched, answer in (("k1", None), ("n1", ["OK", b"x"])):
            require(call("WATCH", "k2", "k3", "k4", watched) == "OK", "WATCH over partitions failed")
            call("SET", "k1", "changed")
            call("MULTI")
            call("MSET", *(word for key in keys[:20] for word in (key, "x")))
            call("GET", "k7")
            require(call("EXEC") == answer, "EXEC over partitions goes by something else than what was watched")
            require(call("GET", "k1") == (b"changed" if answer is None else b"x"), "EXEC over partitions did half")
        require(call("DEL", *keys) == len(keys) and call("DEL", *keys) == 0, "DEL counts wrongly")
        for count in (200, 2000):
            call("MSET", *(word for number in range(count) for word in (f"many:{number}", number)))
        require(len(call("KEYS", "many:*")) == 2000, "KEYS lost some")
        require(call("FLUSHALL") == "OK" and call("KEYS", "*") == [], "FLUSHALL left some")
        require_refusals_without_servers(place, cluster)


def require_refusals_without_servers(place, cluster):
    """Kills them. Only this madkv-redis has a short timeout: on a busy machine other commands would exceed it."""
    with madkv_redis(place, "--manager_addrs", cluster.manager_addrs, "--timeout", "1") as port, Speaker(port) as hasty:
        wait_until("served in time", lambda: hasty.call("SET", "k1", "v") == "OK")
        kill(cluster, "s0.0", "s1.0", "s2.0")
        for words, start in ((["GET", "k1"], "TRYAGAIN "), (["SET", "k1", "v"], ("TRYAGAIN ", "INDOUBT "))):
            require(str(hasty.call(*words)).startswith(start), f"{words[0]} without servers was not refused")


def test_redis_clients_of_every_kind_are_bounded(place):
    """What is too large is refused, rubbish ends its connection, and who does not read is not served for ever."""
    big = b"v" * (1 << 20)
    with alone(place, "--pipeline_mb", "4") as port, Speaker(port) as speaker:
        for words in (["SET", "k" * 512, "v"], ["SET", "", "v"], ["SET", "k", big + b"v"]):
            require(str(speaker.call(*words)).startswith("LIMIT "), f"{words[0]} {len(words[1])} was taken")
        require(str(speaker.call("GET", *["k"] * 5000)).startswith("ERR "), "GET took many keys")
        require(speaker.call("SET", "k" * 511, big) == "OK", "a limit is too low")
        require(speaker.call("GET", "k" * 511) == big, "a limit is too low")
        web = b"POST / HTTP/1.1\r\nHost: here\r\n\r\nSET web 1\r\n"  # as a browser sends it for a web page
        for rubbish in (b"*2\r\nGET\r\n", b"*1\r\n$99999999999\r\n", b"*99999999\r\n", b"*1\r\n$1\r\nxyz\r\n",
                        b"x" * 70000, b"*1\r\n$17000000\r\n" + b"x" * 17_000_000, web):
            with Speaker(port) as other:
                other.link.sendall(rubbish)
                require(str(other.read()).startswith("ERR Protocol error: "), f"{rubbish[:20]} was taken")
                require(other.answers.read() == b"", f"{rubbish[:20]} did not end the connection")
        require(speaker.call("GET", "web") is None, "a web page wrote a key")
        require(speaker.call("SET", "k" * 511, big[:1 << 16]) == "OK", "SET failed")
        with Speaker(port) as deaf:
            deaf.link.settimeout(1)
            with contextlib.suppress(TimeoutError, ConnectionError):
                while True:  # until madkv-redis stops reading; or closes, if this process overslept those 2 s
                    deaf.link.sendall(b"*2\r\n$3\r\nGET\r\n$511\r\n" + b"k" * 511 + b"\r\n")
            require(speaker.call("PING") == "PONG", "one client that does not read stops others")


def test_redis_pipelines_of_any_depth_are_answered(place):
    """Also where the answers to many commands are more than a connection may have unread at a time."""
    with alone(place) as port, Speaker(port) as speaker:
        for size, depth in ((1, 20_000), (10_000, 3000), (1_000_000, 50)):
            speaker.call("SET", "page", b"x" * size)
            command = b"*2\r\n$3\r\nGET\r\n$4\r\npage\r\n"
            for _ in range(4):
                sender = threading.Thread(target=speaker.link.sendall, args=(command * depth,))
                sender.start()
                for number in range(depth):
                    require(len(speaker.read()) == size, f"answer {number} of {depth} is another one")
                sender.join()


def test_redis_exec_refuses_more_keys_than_can_change_at_once(place):
    """Programs send such pipelines unasked, as redis-py does: they have to hear what helps."""
    with alone(place) as port, Speaker(port) as speaker:
        for count in (1024, 1025):
            speaker.call("MULTI")
            for number in range(count):
                speaker.call("SET", f"k{number}", count)
            answer = speaker.call("EXEC")
            is_right = answer == ["OK"] * 1024 if count == 1024 else "pipeline without MULTI takes any" in str(answer)
            require(is_right, f"EXEC of {count} keys was answered {answer}")
        require(speaker.call("MGET", "k0", "k1024") == [b"1024", None], "the refused EXEC changed something")


def test_redis_commands_take_as_many_keys_as_they_have_words(place):
    """Programs clear a cache that way. Those that come while a server sleeps are more than all connections may take."""
    keys = [f"{i:0200}" for i in range(65_535)]
    command = b"*65536\r\n$6\r\nEXISTS\r\n" + b"".join(b"$200\r\n%s\r\n" % key.encode() for key in keys)
    address = nobody()
    with service(address) as server, madkv_redis(place, "--server_addrs", address, "--timeout", "0") as port, \
            Speaker(port) as speaker:
        speaker.call("MSET", keys[0], "first", keys[-1], "last")
        server.send_signal(signal.SIGSTOP)
        sender = threading.Thread(target=speaker.link.sendall, args=(command * 12,))
        sender.start()
        sender.join(2)  # as much as it can send
        server.send_signal(signal.SIGCONT)
        require([speaker.read() for _ in range(12)] == [2] * 12, "EXISTS counts wrongly")
        sender.join()
        require(speaker.call("DEL", *keys) == 2 and speaker.call("DBSIZE") == 0, "DEL left some")


def test_redis_client_is_not_read_from_while_a_command_waits(place):
    """DBSIZE waits for the commands before it, and they for a server that sleeps. What follows is more than all
    connections may take."""
    address = nobody()
    with service(address) as server, madkv_redis(place, "--server_addrs", address) as port, Speaker(port) as speaker:
        speaker.call("SET", "k", 0)
        local.pause_child(server.pid)
        speaker.send("SET", "k", 1)
        speaker.send("DBSIZE")
        command = b"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1000000\r\n" + b"v" * 1_000_000 + b"\r\n"
        sender = threading.Thread(target=speaker.link.sendall, args=(command * 300,))
        sender.start()
        sender.join(1)  # as much as it can send
        server.send_signal(signal.SIGCONT)
        answers = [speaker.read(), speaker.read()]
        require(answers == ["OK", 1], f"the first commands were answered {answers}")
        require(all(speaker.read() == "OK" for _ in range(300)), "the others were")
        sender.join()


def test_redis_password_comes_before_everything(place):
    """From a file, however an editor saved it, or the environment; never from a flag."""
    path, bare, wide = (place.path(name) for name in ("password", "bare", "wide"))
    write(path, "open sesame\n")
    write(bare, "open sesame")
    with open(wide, "w", encoding="utf-16", newline="\r\n") as file:
        file.write("open sesame\n")
    for flags, environment in ((["--password_file", path, "--no_flush"], {}), (["--password_file", bare], {}),
                               (["--password_file", wide], {}),
                               ([], {"MADKV_REDIS_PASSWORD": "open sesame"})):
        with alone(place, *flags, **environment) as port, Speaker(port) as speaker:
            for words, start in ((["GET", "a"], "NOAUTH"), (["AUTH", "open"], "WRONGPASS"), (["HELLO", 3], "NOAUTH"),
                                 (["HELLO", 3, "AUTH", "root", "open sesame"], "WRONGPASS")):
                require(str(speaker.call(*words)).startswith(start), f"{words} was taken")
            require(speaker.call("HELLO", 3, "AUTH", "default", "open sesame")[b"proto"] == 3, "HELLO failed")
            require(speaker.call("GET", "a") is None, "GET failed after AUTH")
            refused = str(speaker.call("FLUSHALL")).startswith("NOPERM ")
            require(refused == ("--no_flush" in flags), "FLUSHALL does not go by --no_flush")


def test_redis_pairs_are_gone_when_their_life_is_over(place):
    """For every command, and for EXEC of a client that watches."""
    with alone(place) as port, Speaker(port) as speaker:
        speaker.call("SET", "a", "1", "PX", "50")
        wait_until("gone", lambda: speaker.call("GET", "a") is None)
        require(speaker.call("EXISTS", "a") == 0 and speaker.call("TTL", "a") == -2, "it is still there")
        require(speaker.call("SET", "a", "2", "NX") == "OK", "it is in the way")


def test_redis_door_ends_well_while_commands_wait(place):
    """For a service that is not there."""
    with madkv_redis(place, "--server_addrs", nobody(), "--timeout", "0") as port, Speaker(port) as speaker:
        speaker.send("GET", "a")


def test_redis_door_listens_on_both_loopback_addresses(place):
    """Clients that look up localhost may try one only. And on all that are listed."""
    ports = local.free_ports(2)
    listens = ["--listen", f"{local.HOST}:{ports[0]}, 127.0.0.2:{ports[1]}"]
    with madkv_redis(place, "--server_addrs", nobody()) as port, Speaker(port, "::1") as speaker:
        require(speaker.call("PING") == "PONG", "no answer")
    with started([local.program_path("madkv-redis"), "--server_addrs", nobody(), *listens], ports[0],
                 stderr=subprocess.DEVNULL), Speaker(ports[1], "127.0.0.2") as speaker:
        require(speaker.call("PING") == "PONG", "no answer")


def test_redis_port_in_use_is_one_line(place):
    """And so is any other flag that is wrong."""
    with alone(place) as port:
        taken = ["--server_addrs", nobody(), "--listen", f"{local.HOST}:{port}"]
        run("madkv-redis", taken).refused(EXIT_ADDRESS, "--listen", str(port), "is in use")
    for flags, word in (([], "--manager_addrs"), (["--server_addrs", "x"], "--server_addrs"),
                        (["--server_addrs", nobody(), "--listen", "6379"], "--listen"),
                        (["--server_addrs", nobody(), "--pipeline_mb", "0"], "--pipeline_mb"),
                        (["--server_addrs", nobody(), "--password_file", os.devnull], "--password_file"),
                        (["--server_addrs", nobody(), "--password_file", __file__, "--no_password"], "--no_password"),
                        (["--server_addrs", nobody(), "--password_file", place.path("none")], "--password_file")):
        run("madkv-redis", flags).refused(EXIT_USAGE, word)
