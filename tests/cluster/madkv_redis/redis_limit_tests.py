"""madkv-redis at its limits, and what clients see of the things that it lacks."""

import contextlib
import os
import re
import shutil
import signal

import pytest

from harness import Skip, in_own_network, nobody, say, service
from madkv_redis.redis_notify_tests import log_of
from madkv_redis.redis_script_tests import is_sanitized, process_of
from madkv_redis.redis_tests import alone, python_with_redis
from madkv_redis.resp import Speaker, encode, madkv_redis, real_redis, started
from lab import cluster as local
from lab.checks import SANITIZER_ENV, Place, require
from lab.processes import execute, read, write

# Prints a line for each attempt: what it returned, or the exception's first word.
PHP = r"""
function attempt($call) {
    global $redis;
    try { echo json_encode($call()), "\n"; } catch (RedisException $e) { echo strtok($e->getMessage(), ' '), "\n"; }
}
function connect() {
    global $redis, $argv;
    $redis = new Redis();
    $redis->connect('127.0.0.1', (int)$argv[1], 30, null, 0, 600);
}
function set_many($count, $value) {
    global $redis;
    $redis->multi();
    for ($i = 0; $i < $count; $i++) $redis->setex("k$i", 60, $value);
    return count($redis->exec());
}
connect();
$redis->mset(['ann' => 'of ann', 'bob' => 'of bob']);
attempt(fn() => $redis->sAdd('set', 1));
attempt(fn() => $redis->sAdd('app:tag:standard_ref', 1));
attempt(fn() => $redis->eval("redis.call('set', 'ann', 1) redis.pcall('rpush', 'jobs', 1)"));
attempt(fn() => $redis->set('ann', str_repeat('x', 2000000)));
attempt(function () use ($redis) { $cursor = null; return $redis->sScan('set', $cursor); });
attempt(fn() => $redis->get('ann'));
attempt(fn() => set_many(1025, 'x'));
connect();
attempt(fn() => set_many(20, str_repeat('x', 60000)));
connect();
attempt(function () use ($redis) { $cursor = 12345; return $redis->scan($cursor); });
attempt(fn() => $redis->get('ann'));
attempt(fn() => $redis->get('bob'));
attempt(fn() => $redis->get('ann'));
attempt(fn() => $redis->get('bob'));
attempt(fn() => $redis->exists('k0'));
"""

# These three make the same attempts. For each they print the code that the exception holds, and then the value of ann.
REDIS_PY = r"""
import re, sys, redis
client = redis.Redis(port=int(sys.argv[1]), decode_responses=True)
def set_many():
    batch = client.pipeline()
    for i in range(1025): batch.set(f"k{i}", 1)
    batch.execute()
for call in (lambda: client.rpush("jobs", 1), lambda: client.hgetall("hash"), set_many,
             lambda: client.eval("redis.call('set', 'ann', 1) redis.pcall('rpush', 'jobs', 1)", 0),
             lambda: client.pipeline().set("ann", 1).rpush("jobs", 1).execute()):
    try: call()
    except redis.RedisError as error: print(*re.findall("UNSUPPORTED|LIMIT", str(error))[:1], client.get("ann"))
"""
NODE = r"""
const port = Number(process.argv[2]), script = "redis.call('set', 'ann', 1) redis.pcall('rpush', 'jobs', 1)";
const setMany = (batch) => { for (let i = 0; i < 1025; i++) batch.set(`k${i}`, "1"); return batch.exec(); };
async function attempt(client, calls) {
    for (const call of calls) await call().catch(async (error) => {
        const texts = [error, ...error.previousErrors ?? []].map((one) => one.message).join();
        console.log(texts.match(/UNSUPPORTED|LIMIT/)?.[0] ?? texts, await client.get("ann"));
    });
}
(async () => {
    const io = new (require("ioredis"))(port), node = await require("redis").createClient({socket: {port}}).connect();
    await attempt(io, [() => io.rpush("jobs", 1), () => io.hgetall("hash"), () => setMany(io.multi()),
                       () => io.eval(script, 0), () => io.multi().set("ann", 1).rpush("jobs", 1).exec()]);
    await attempt(node, [() => node.rPush("jobs", "1"), () => node.hGetAll("hash"), () => setMany(node.multi()),
                         () => node.eval(script), () => node.multi().set("ann", "1").rPush("jobs", "1").exec()]);
    process.exit(0);
})();
"""
RUBY = r"""
require "redis"
client = Redis.new(port: ARGV[0].to_i)
[-> { client.rpush("jobs", 1) }, -> { client.hgetall("hash") },
 -> { client.multi { |batch| 1025.times { |i| batch.set("k#{i}", 1) } } },
 -> { client.eval("redis.call('set', 'ann', 1) redis.pcall('rpush', 'jobs', 1)") },
 -> { client.multi { |batch| batch.set("ann", 1); batch.rpush("jobs", 1) } }].each do |call|
  call.call
rescue Redis::BaseError => error
  puts "#{error.message[/UNSUPPORTED|LIMIT/] || error.message} #{client.get("ann")}"
end
"""
REFUSALS = [f"{code} unchanged" for code in ("UNSUPPORTED", "UNSUPPORTED", "LIMIT", "UNSUPPORTED", "UNSUPPORTED")]


def require_refusals(place: Place, command: list[str], libraries: int = 1) -> None:
    """The program sees each refusal, stays in step with its answers, and changes nothing."""
    with alone(place) as port, Speaker(port) as speaker:
        speaker.call("SET", "ann", "unchanged")
        said = execute([*command, str(port)], timeout=60).succeeded().splitlines()
        require(said == REFUSALS * libraries, f"it said {said}")
        require(speaker.call("DBSIZE") == 1, "a refused call wrote a key")


def test_redis_refusals_are_exceptions_in_redis_py(place: Place) -> None:
    require_refusals(place, [python_with_redis(), "-c", REDIS_PY])


@pytest.mark.npm
def test_redis_refusals_are_exceptions_in_ioredis_and_node_redis(place: Place) -> None:
    write(place.path("refusals.js"), NODE)
    require_refusals(place, ["node", place.path("refusals.js")], libraries=2)


def test_redis_refusals_are_exceptions_in_ruby(place: Place) -> None:
    if shutil.which("ruby") is None or execute(["ruby", "-rredis", "-e", ""]).status != 0:
        raise Skip("ruby-redis is missing: run tools/deps test")
    require_refusals(place, ["ruby", "-e", RUBY])


def test_redis_refusals_are_exceptions_in_phpredis(place: Place) -> None:
    """None waits for the client's timeout, and no key gets the value of another one."""
    if shutil.which("php") is None or "redis" not in execute(["php", "-m"]).stdout.split():
        raise Skip("php-redis is missing: run tools/deps test")
    with alone(place) as port:
        said = execute(["php", "-r", PHP, str(port)], joined=True, timeout=60).succeeded().splitlines()
        require(said[:7] == ["UNSUPPORTED", "false", "UNSUPPORTED", "LIMIT", "[]", '"of ann"', "LIMIT"]
                and said[7] in ("Connection", "read") and said[12:] == ['"of bob"', "0"], f"PHP said {said}")
        # After the failed SCAN, calls fail until phpredis notices that the connection is closed.
        for answer, key in zip(said[9:12], ("ann", "bob", "ann")):
            require(answer in (f'"of {key}"', "protocol", "read", "Connection"), f"PHP said {said}")
        log = log_of(place, port)
        require(log.count("its EXEC failed") == log.count("its SCAN failed") == 1, log)


def test_redis_commands_that_are_missing_have_a_code_of_their_own(place: Place) -> None:
    """All that a real Redis lists, with their subcommands."""
    with real_redis(place) as other, Speaker(other) as redis, madkv_redis(place, "--server_addrs", nobody()) as port, \
            Speaker(port) as ours:
        known = set(ours.call("COMMAND", "LIST"))
        for name in set(redis.call("COMMAND", "LIST")) - known:
            said = str(ours.call(*name.split(b"|")))
            is_ours = name.partition(b"|")[0] in known and "unknown" not in said
            require(is_ours or said.startswith("UNSUPPORTED unknown "), f"{name} was answered {said}")


def test_redis_pipeline_that_is_written_before_it_is_read_has_a_limit(place: Place) -> None:
    """Below it all is answered. Beyond it the answers say exactly which commands ran."""
    value = b"v" * 100_000
    with alone(place, "--pipeline_mb", "48") as port, Speaker(port) as speaker, Speaker(port) as other:
        def pairs(name, count):
            return [words for i in range(count) for words in (["SET", f"{name}{i}", value], ["GET", f"{name}{i}"])]
        require(speaker.pipeline(pairs("a", 450)) == ["OK", value] * 450, "a pipeline below the limit failed")
        speaker.link.sendall(b"".join(map(encode, pairs("b", 1200))))
        answers = []
        with contextlib.suppress(EOFError):
            while True:
                answers.append(speaker.read())
        require(re.match("LIMIT .*not run.* 48 MiB", str(answers[-1])), f"the last answer is {answers[-1]!r:.200}")
        require(len(other.call("KEYS", "b*")) == answers.count("OK") > 0, "other commands ran than were answered")
        require(log_of(place, port).count("(--pipeline_mb)") == 1, log_of(place, port))


def test_redis_memory_is_counted_before_it_is_taken(place: Place) -> None:
    """Small commands ask for 4 GB at once, and 20 clients for 50 MB each that they do not read."""
    with alone(place) as port, Speaker(port) as speaker, contextlib.ExitStack() as stack:
        speaker.call("SET", "big", b"x" * 1_000_000)
        for calls in ([["MGET", *["big"] * 4000]], [["MULTI"], *[["APPEND", "big", "y"]] * 4000, ["EXEC"]],
                      [["EVAL", "return #redis.call('mget', unpack(KEYS))", 4000, *["big"] * 4000]]):
            said = str(speaker.pipeline(calls)[-1])[:200]
            require(said.startswith("LIMIT ") and "64 MiB" in said, f"{calls[-1][0]} was answered {said}")
        crowd = [stack.enter_context(Speaker(port)) for _ in range(20)]
        local.pause_child(pid := process_of(speaker))  # so that all commands arrive at once
        for one in crowd:
            one.send("MGET", *["big"] * 50)
        os.kill(pid, signal.SIGCONT)
        heads = [one.answers.readline() for one in crowd]
        require(all(head == b"*50\r\n" or re.match(b"-LIMIT .* 256 MiB", head) for head in heads)
                and len(set(heads)) == 2, f"they were answered {heads}")
        require(speaker.call("STRLEN", "big") == 1_000_000, "a refused command changed the value")
        peak_kb = int(re.search(r"VmHWM:\s*(\d+)", read(f"/proc/{pid}/status"))[1])
        say(f"madkv-redis took {peak_kb // 1024} MiB at most")
        require(peak_kb < 400_000 or is_sanitized(pid), f"madkv-redis took {peak_kb} KB")


@in_own_network
def test_redis_door_warns_at_each_start_if_it_is_open(place: Place) -> None:
    """Only beyond loopback, without a password, and without the flag that says so."""
    for host, flags, password, count in (("0.0.0.0", [], "", 1), (local.HOST, [], "", 0), ("0.0.0.0", [], "x", 0),
                                         ("0.0.0.0", ["--no_password"], "", 0)):
        address, port = nobody(), local.free_ports(1)[0]
        command = [local.program_path("madkv-redis"), "--server_addrs", address, "--listen", f"{host}:{port}", *flags]
        with service(address), open(place.path("log"), "wb") as log, \
                started(command, port, stderr=log, env={**SANITIZER_ENV, "MADKV_REDIS_PASSWORD": password}):
            pass
        said = read(place.path("log"))
        require(said.count("open to the network") == count, f"at {host} with {flags} the log says {said}")
