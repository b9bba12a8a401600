"""Lua scripts of Redis clients: beside a real Redis, at their limits, and with the programs that people use."""

import contextlib
import glob
import hashlib
import os
import random
import re
import shutil
import signal
import subprocess
import time

import pytest

from harness import EXIT_OK, nobody, service, wait_gone
from madkv_redis import HERE
from madkv_redis.redis_tests import KEYS, alone, any_call, both, choose_seed, compare, python_with_redis
from madkv_redis.resp import Speaker, madkv_redis, real_redis, started
from lab import cluster as local
from lab.checks import SANITIZER_ENV, kill, require, wait_until
from lab.processes import JOINED, children, cpu_s, execute, read, running, stat, wait_listening

# One a line, with the keys a and b and the arguments x and 5. What is random, or grows by itself, is not here.
SCRIPTS = r"""
return {KEYS, ARGV, #KEYS, #ARGV}
return 3.99
return -3.99
return 1e300
return 0/0
return true
return false
return nil
return {1, 2, nil, 3}
return {1.5, {2, 'x', {true, false}}, 3}
return {}
return 'a\r\nb'
return {ok='a\r\nb'}
return {err='a\r\nb'}
return {err='one'}
return {err='one two'}
return {err=5}
return {ok='fine'}
return {err='x', ok='y'}
return function() end
return _G
return cjson
x = 1
return x
return print
return setfenv(1, {})
return getfenv and 1
return io.open('/etc/passwd')
return require('io')
return dofile('x')
return loadfile('x')
return debug.getinfo(1)
return newproxy(true)
local t = nil return t.b
return 1 + {}
return 'a' < 1
syntax error
return 1 +
return ]] 1
error('boom')
error('boom', 0)
error('boom', 2)
error({err='boom x'})
local function deep() error('x') end local ok, said = pcall(deep) return said
return {pcall(error, 'x')}
return {pcall(error, {err='x y'})}
return {pcall(redis.call, 'get')}
return {pcall(redis.call, 'set', 'a', 'b', 'c')}
return {xpcall(function() error('x') end, function(said) return 'handled ' .. said end)}
local ok, said = pcall(redis.call, 'get') error(said)
return redis.error_reply('one')
return redis.error_reply('one two')
return redis.error_reply('-one two')
return redis.error_reply('ERR x')
return redis.error_reply(1)
return redis.error_reply()
return redis.status_reply('x')
return redis.status_reply('a b')
return redis.status_reply({})
return redis.sha1hex('abc')
return redis.sha1hex('')
return redis.sha1hex()
return redis.sha1hex(1, 2)
return redis.call()
return redis.call({})
return redis.call('get', nil)
return redis.call('set', 'a', true)
return redis.call('get')
return redis.call('nothing')
return redis.call('multi')
return redis.call('watch', 'a')
return redis.call('eval', 'return 1', 0)
return redis.call('evalsha', 'x', 0)
return redis.call('script', 'flush')
return redis.call('auth', 'x')
return redis.call('client', 'id')
return redis.call('quit')
return redis.pcall()
return redis.pcall('get')
return redis.pcall('nothing')
return redis.pcall('set', 'a', 'b', 'c')
return {redis.pcall('get'), 1}
return redis.pcall('get').err
return redis.call('set', 'a', 'b', 'c')
return redis.call('ping')
return redis.call('ping', 'x')
return redis.call('echo', 'x')
return redis.call('Set', KEYS[1], ARGV[2])
return redis.call('set', KEYS[1], 1).ok
return redis.call('get', KEYS[1])
return redis.call('get', 'none')
return type(redis.call('get', 'none'))
return redis.call('incrby', KEYS[1], ARGV[2])
return type(redis.call('incr', KEYS[1]))
return redis.call('incrby', KEYS[1], 1.5)
redis.call('set', KEYS[1], 9007199254740991) return redis.call('get', KEYS[1])
redis.call('set', KEYS[1], 3.14) return redis.call('get', KEYS[1])
redis.call('set', KEYS[1], 1e20) return redis.call('get', KEYS[1])
redis.call('set', KEYS[1], -0.0) return redis.call('get', KEYS[1])
redis.call('set', KEYS[1], 0/0) return redis.call('get', KEYS[1])
redis.call('set', KEYS[1], 'x') return redis.call('incr', KEYS[1])
redis.call('set', KEYS[1], 'left') error('but not undone')
return redis.call('get', KEYS[1])
return redis.call('mget', KEYS[1], KEYS[2], 'none')
redis.call('mset', KEYS[1], 1, KEYS[2], 2) return redis.call('mget', KEYS[2], KEYS[1])
redis.call('expire', KEYS[1], 100) return redis.call('ttl', KEYS[1])
return redis.call('persist', KEYS[1]) + redis.call('persist', KEYS[1])
redis.call('rename', KEYS[1], KEYS[2]) return redis.call('exists', KEYS[1], KEYS[2])
redis.call('copy', KEYS[2], KEYS[1]) redis.call('append', KEYS[1], 'tail') return redis.call('get', KEYS[1])
return {redis.call('getset', KEYS[1], 'new'), redis.call('getdel', KEYS[1]), redis.call('exists', KEYS[1])}
return redis.call('del', KEYS[1], KEYS[2], 'none')
return redis.pcall('setex', KEYS[1], 0, 'x')
if redis.call('set', KEYS[1], ARGV[1], 'NX', 'PX', 30000) then return 'taken' end return 'not taken'
if redis.call('set', KEYS[1], ARGV[1], 'NX', 'PX', 30000) then return 'taken' end return 'not taken'
if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) else return 0 end
if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) else return 0 end
return redis.call('set', 'unnamed', 7)
return redis.call('incr', 'unnamed')
local sum = 0 for i = 1, 10 do sum = sum + redis.call('incrby', 'k' .. i, i) end return sum
for i = 1, 10 do redis.call('del', 'k' .. i) end return redis.call('del', 'unnamed')
return redis.log(redis.LOG_DEBUG, 'x')
return redis.log('x')
return redis.log(redis.LOG_NOTICE)
return redis.log(9, 'x')
return redis.replicate_commands()
return redis.set_repl(redis.REPL_ALL)
return redis.set_repl(99)
return redis.set_repl()
return redis.setresp(3)
return redis.setresp(4)
return redis.setresp()
redis.setresp(3) return redis.call('get', 'none') == nil
redis.setresp(3) return {true, false, nil}
redis.setresp(3) return true
return {redis.REDIS_VERSION, redis.REDIS_VERSION_NUM}
return redis.breakpoint()
return redis.acl_check_cmd('get', 'a')
return redis.acl_check_cmd('xget', 'a')
return loadstring('return 1 + 1')()
return {loadstring('return 1 +')}
return loadstring(string.dump(function() return 1 end)) == nil
return {load(function() return nil end)()}
local parts = {'return ', '5'} return load(function() return table.remove(parts, 1) end)()
KEYS[1] = 'y' return KEYS
table.insert(ARGV, 'y') return ARGV
return getmetatable('').__index == string
return {unpack({1, 2, 3})}
return {('x'):rep(3), string.format('%d %s %5.1f', 3, 'a', 2.25), ('a,b'):find(',', 1, true)}
return {tonumber('0x10'), tonumber('1e1'), tonumber('x') or 'none', tostring(1.5), tostring(9007199254740991)}
return {math.floor(-1.5), math.max(1, 2), math.huge > 1}
local t = {3, 1, 2} table.sort(t) return {table.concat(t, ','), #t}
return coroutine.wrap(function() coroutine.yield(redis.call('exists', KEYS[1])) end)()
return cjson.encode({a=1.5})
return cjson.encode({1, 'x', {true, cjson.null}})
return cjson.encode({})
return cjson.encode(9007199254740991)
return cjson.decode('{"a": [1, null, "x"]}').a[3]
return cjson.decode('[1,null]')[2] == cjson.null
return cjson.decode('x')
return cjson.encode({[1]=1, [100]=2})
return {bit.band(7, 3), bit.bor(1, 2), bit.tohex(255), bit.lshift(1, 4)}
return cmsgpack.pack({1, 2, 'x', {a=1.5}}, nil, true, false, -5, 127, 128, 300, 70000, 5000000000)
return cmsgpack.pack(-1, -32, -33, -200, -40000, -3000000000)
return cmsgpack.pack(1e300, 3.5, 0.1, -0.0, 1e15, 2^53, 2^63, 2^64, -2^63)
return cmsgpack.pack({[1]=1, [3]=3})
return cmsgpack.pack({})
return cmsgpack.pack(('x'):rep(40), ('y'):rep(300))
return cmsgpack.pack(function() end)
local t = {} t[1] = t return cmsgpack.pack(t)
return cmsgpack.pack()
return {cmsgpack.unpack(cmsgpack.pack(1, -2, 1.5, 'x', {1, {a=5}}, true, false, 3))}
return cmsgpack.unpack(cmsgpack.pack({a={b='deep'}})).a.b
return {cmsgpack.unpack_one(cmsgpack.pack(1, 2, 3))}
return {cmsgpack.unpack_limit(cmsgpack.pack(1, 2, 3), 2)}
return {cmsgpack.unpack_limit(cmsgpack.pack(1, 2, 3), 2, 1)}
return cmsgpack.unpack('')
return cmsgpack.unpack('\193')
return cmsgpack.unpack('\146\1')
return cmsgpack.unpack()
return {{double=1.5}, {double=1/0}, {double=-1/0}, {double=0.1}, {double=3}, {double='x'}}
return {{big_number='12'}, {big_number='1\r\n2'}, {big_number=12}}
return {{map={a={1, {map={}}}}}, {map=1}, {set={a=true}}, {set={}}}
return {{verbatim_string={format='txt', string='a\nb'}}, {verbatim_string={format='m', string=''}}}
return {{verbatim_string={format='long', string='x'}}, {verbatim_string={format='txt'}, 7}}
math.randomseed(42) return {tostring(math.random()), math.random(1000), math.random(-5, 5)}
math.randomseed(-7) return math.random(2147483647)
return math.random(0)
return math.random(2, 1)
return math.random(1, 2, 3)
return {bit.tohex(65535, -2147483648), bit.tohex(65535, 2^31), bit.tohex(255, -3), bit.tohex(255, 99)}
return {unpack({1, 2, 3}, 0, 2147483647)}
return {unpack({1, 2, 3}, -2147483648, 2147483647)}
return {unpack({1, 2, 3}, 2147483647, 2147483647)}
return {unpack({1, 2, 3}, 2)}
return unpack(1)
return ('a'):find()
"""
CALLS = """
EVAL|EVAL x|EVAL return(1) x|EVAL return(1) 2 a|EVAL return(1) -1|EVAL return(1) 00|EVAL return(1) 0|EVAL return(KEYS[1]) 1 a
EVALSHA abc 0|EVALSHA e0e1f9fabfc9d4800c877a703b823ac0578ff8db 0|EVALSHA x|SCRIPT|SCRIPT LOAD|SCRIPT LOAD return(1)
SCRIPT LOAD return(|SCRIPT LOAD a b|SCRIPT EXISTS|SCRIPT EXISTS x 4bb42bc4e17ffb0afa9e1ad9a3fa8bb7fe3b3ca8
SCRIPT FLUSH x|SCRIPT FLUSH SYNC x|SCRIPT FLUSH ASYNC|SCRIPT FLUSH SYNC|SCRIPT FLUSH|SCRIPT KILL|SCRIPT NONE
EVAL_RO return(redis.call('set','a',1)) 1 a|EVAL_RO return(redis.call('get','a')) 1 a|EVALSHA_RO x 0
COMMAND GETKEYS EVAL x 2 a b c|COMMAND GETKEYS EVAL x 0 a b|COMMAND GETKEYS EVAL x
MULTI|SET a 1|EVAL return(redis.call('incr','a')) 1 a|INCR a|PING|EVAL return(redis.call('nothing')) 0|EVAL return(1) x|EXEC
WATCH a|SET a 5|MULTI|EVAL return(redis.call('incr','a')) 1 a|EXEC|GET a|DEL a
SELECT 3|SET a 3|EVAL return(redis.call('incr','a')) 1 a|EVAL return(redis.call('copy','a','b','DB',2)) 1 a|EVALSHA x 0
MULTI|SELECT 2|EVAL return(redis.call('get','b')) 1 b|SELECT 0|EVAL return(redis.call('exists','a')) 0|EXEC|GET a|SELECT 3|GET a
FLUSHALL|SELECT 0
MULTI|SCRIPT FLUSH|SCRIPT LOAD return(7)|EVALSHA @7 0|EVALSHA x 0|SCRIPT EXISTS @7 x|SCRIPT LOAD return(|EXEC
EVALSHA @7 0
"""


def test_redis_scripts_answer_as_a_real_redis_does(place):
    """Conversions, errors with their line, commands, libraries, and what a script cannot reach."""
    calls = [["EVAL", line, 2, "a", "b", "x", 5] for line in SCRIPTS.strip().splitlines()]
    seven = hashlib.sha1(b"return(7)").hexdigest()
    calls += [call.replace("@7", seven).split() for line in CALLS.strip().splitlines() for call in line.split("|")]
    with both(place) as (ours, redis):
        for version in (2, 3):
            for speaker in (ours, redis):
                speaker.call("HELLO", version)
            found = compare(ours, redis, calls)
            require(not found, "\n".join(found))

# Commands as words behind their number, one after the other; the answer lists theirs.
SEVERAL = """
local said, at = {}, 1
while ARGV[at] do
    said[#said + 1] = redis.pcall(unpack(ARGV, at + 1, at + ARGV[at]))
    at = at + ARGV[at] + 1
end
return said
"""
NO_SCRIPT = ("MULTI", "EXEC", "DISCARD", "WATCH", "UNWATCH")


def any_script(chance, names):
    """One that makes some calls on any keys, and names these."""
    words = []
    for _ in range(chance.randrange(1, 5)):
        call = any_call(chance)
        if call[0] not in NO_SCRIPT:
            words += [len(call), *call]
    return ["EVAL", SEVERAL, len(names), *names, *words]


def test_redis_scripts_by_chance_answer_as_a_real_redis_does(place):
    """Thousands of calls on a few keys, some of them without a script, so that each meets what others left."""
    seed = choose_seed()
    chance = random.Random(seed)
    with both(place) as (ours, redis):
        for depth in (1, 100):
            names = [KEYS[:count] for count in range(5)]
            calls = [any_script(chance, chance.choice(names)) if chance.randrange(4) else any_call(chance)
                     for _ in range(2000)]
            found = compare(ours, redis, [call for call in calls if call[0] not in NO_SCRIPT], depth)
            require(not found, f"seed {seed}, {depth} at a time: {len(found)} differ, first " + "\n".join(found[:5]))


def test_redis_script_sees_all_that_its_client_said_before(place):
    """Also under keys that it does not name, and that the connection cannot know before it runs."""
    with alone(place) as port, Speaker(port) as speaker:
        for begin in range(0, 500, 50):
            for i in range(begin, begin + 50):
                speaker.send("SET", "unnamed", i)
                speaker.send("EVAL", "return redis.call('get', 'unnamed')", 1, f"named:{i}")
                speaker.send("GET", f"other:{i}")
            for i in range(begin, begin + 50):
                speaker.read()
                seen = int(speaker.read())
                require(seen == i, f"after {i} the script saw {seen}")
                speaker.read()


def test_redis_log_names_once_each_command_that_scripts_miss(place):
    """A script cannot hide the error of a command that Redis has. Also between MULTI and EXEC."""
    hider = "for _, name in ipairs(ARGV) do redis.pcall(name, KEYS[1]) end return 1"
    with alone(place) as port, Speaker(port) as speaker:
        require(speaker.call("EVAL", hider, 1, "a", "get", "bad\nname", "x" * 48, "") == 1, "the script failed")
        for name in ("zadd", "ZADD", "keys"):
            said = str(speaker.call("EVAL", hider, 1, "a", "incr", name))
            require(said.startswith("UNSUPPORTED ") and name.upper() in said, f"{name} was answered {said}")
        require(speaker.call("GET", "a") is None, "a script that was ended changed a key")
        speaker.call("MULTI")
        speaker.call("EVAL", "return redis.call('hget', 'a', 'b')", 0)
        require("Unknown Redis command" in str(speaker.call("EXEC")), "HGET was taken")
        with open(place.path(f"madkv-redis.{port}"), encoding="ascii") as log:
            missing = [line.split("scripts call ")[1] for line in log if "scripts call" in line]
        require(missing == [f"{name}, which they cannot use here; with --engine a real Redis serves it\n"
                            for name in ("ZADD", "KEYS", "HGET")], f"the log says {missing}")
        require(speaker.call("EVAL", hider, 1, "a", *(f"none{i}" for i in range(200))) == 1, "many names were too many")


VANDALS = """
redis.call = nil
redis = nil
rawset(_G, 'redis', {})
rawset(_G, 'tostring', nil)
string.format = nil
getmetatable('').__index = nil
cjson.encode = nil
cjson.encode_max_depth(1)
cmsgpack.pack = nil
table.concat = nil
setmetatable(_G, nil) left = 1
math.randomseed(5) math.random()
rawset(_G, 'left', 1)
getmetatable(_G).__index = nil
setmetatable(string, {__index = function() return 1 end})
rawset(math, 'left', 1)
KEYS = nil ARGV = nil
collectgarbage('stop')
while true do end
local t = {} for i = 1, 1e9 do t[i] = {} end
"""
HONEST = """
local made = cjson.encode({{{redis.call('get', KEYS[1])}}}) .. tostring(#cmsgpack.pack(1))
return table.concat({made, string.format('%d', 1), ('x'):rep(2), tostring(rawget(_G, 'left') or math.left),
                     tostring(string.left), tostring(pcall(function() return left end)), #ARGV}, ' ')
"""


def test_redis_scripts_leave_nothing_behind(place):
    """Whatever one does to Lua, the next one finds it as it was."""
    with alone(place) as port, Speaker(port) as speaker:
        speaker.call("SET", "a", "1")
        before = speaker.call("EVAL", HONEST, 1, "a")
        require(before == b'[[["1"]]]1 1 xx nil nil false 0', f"the honest script answered {before!r}")
        for vandal in VANDALS.strip().splitlines():
            speaker.call("EVAL", vandal, 0)
            after = speaker.call("EVAL", HONEST, 1, "a")
            require(after == before, f"after {vandal}: {after!r}")


LIMITS = (
    ("while true do end", "more than 5 million steps"),
    ("while true do pcall(function() while true do end end) end", "more than 5 million steps"),
    ("while true do coroutine.wrap(function() while true do end end)() end", "more than 5 million steps"),
    ("while true do coroutine.resume(coroutine.create(function() while true do end end)) end", "5 million steps"),
    ("local t, x = {}, ('x'):rep(1e3):rep(1e3) while true do t[#t + 1] = x .. #t end", "Lua has at most 64 MiB"),
    ("return ('x'):rep(1e4):rep(1e4)", "Lua has at most 64 MiB"),
    ("local t, x = {}, ('x'):rep(1e6) for i = 1, 99 do t[i] = x end return t", "at most 64 MiB together"),
    ("local t = {('x'):rep(999)} for i = 1, 40 do t = {t, t} end return t", "at most 64 MiB together"),
    ("local t, x = {}, ('x'):rep(1e6) for i = 1, 99 do t[i] = x end redis.call('mset', 'a', unpack(t))", "16 MiB"),
    ("return ('a'):rep(1e6):match(('a?'):rep(1e6))", "at most 5000 repetitions"),
    ("local t = {} t[1] = t return t", "at most 100 levels"),
    ("local t = {} for i = 1, 1025 do t[i] = i end redis.pcall('mget', unpack(t))", "at most 1024 keys"),
    ("return redis.call('set', 'a', ('x'):rep(1048577))", "a value has at most 1 MiB"),
    ("return redis.call('get', ('x'):rep(512))", "a key has 1 to 511 bytes"),
)
# Patterns count as one step, whatever they take.
LONG = "return ('a'):rep(300000):find(('.-'):rep(10) .. 'b')"


@pytest.mark.alone
def test_redis_scripts_end_at_their_limits(place):
    """With an error that names the limit, and nobody else has to wait for it."""
    with alone(place) as port, Speaker(port) as speaker, Speaker(port) as other:
        for script, why in LIMITS:
            answer = speaker.call("EVAL", script, 0)
            require(str(answer).startswith("LIMIT ") and why in str(answer), f"{script} was answered {answer!r:.200}")
        began = time.monotonic()
        speaker.send("EVAL", LONG, 1, "n")
        for _ in range(100):
            require(other.call("EVAL", "return redis.call('incr', KEYS[1])", 1, "n") > 0, "another script failed")
        require(time.monotonic() - began < 5, "others waited for a script that takes long")
        answer = speaker.read()
        require("more than 5 seconds" in str(answer), f"the long script was answered {answer!r}")
        require(time.monotonic() - began < 9, "the long script ran twice")
        require(other.call("GET", "n") == b"100", "another sum")


def process_of(speaker):
    """Of the madkv-redis at the other end."""
    return int(re.search(rb"process_id:(\d+)", speaker.call("INFO", "server"))[1])


def is_sanitized(pid):
    """Whether the process has the shadow memory of a sanitizer."""
    return int(re.search(r"VmSize:\s*(\d+)", read(f"/proc/{pid}/status"))[1]) > 1 << 30


def test_redis_script_process_holds_nothing_and_ends_with_its_parent(place):
    """Beside many connections, and where standard input is closed."""
    address, port = nobody(), local.free_ports(1)[0]
    command = ["bash", "-c", 'exec "$@" <&-', "closed", local.program_path("madkv-redis"), "--server_addrs", address,
               "--listen", f"{local.HOST}:{port}"]
    with service(address), open(place.path("log"), "wb") as log, \
            started(command, port, stderr=log, env={**os.environ, **SANITIZER_ENV}), Speaker(port) as speaker:
        crowd = [Speaker(port) for _ in range(100)]
        require(speaker.call("EVAL", "return redis.call('incr', KEYS[1])", 1, "n") == 1, "the script failed")
        found = children(process_of(speaker))
        require(len(found) == 1, f"there are {len(found)} processes for scripts")
        files = [os.readlink(path) for path in glob.glob(f"/proc/{found[0]}/fd/*")]
        require(len(files) == 1 and files[0].startswith("socket:"), f"it holds {files}")
        require(read(f"/proc/{found[0]}/environ") == "", "it has an environment")
        filters = [int(re.search(r"Seccomp_filters:\s*(\d+)", read(f"/proc/{pid}/status"))[1])
                   for pid in (process_of(speaker), found[0])]
        require(filters[1] > filters[0] or is_sanitized(found[0]), "it has no seccomp filter of its own")
        for one in crowd:
            one.__exit__()
    wait_gone(found)


def test_redis_script_process_ends_when_its_parent_is_killed(place):
    """Also in the middle of a script."""
    with alone(place) as port, Speaker(port) as speaker:
        address = nobody()
        command = [local.program_path("madkv-redis"), "--server_addrs", nobody(), "--listen", address]
        with running(command) as other, contextlib.ExitStack() as stack:
            wait_listening(other, address, "the second madkv-redis does not serve")
            busy = stack.enter_context(Speaker(int(address.rpartition(":")[2])))
            require(busy.call("PING") == "PONG", "no answer")
            busy.send("EVAL", LONG, 0)
            wait_until("begun", lambda: children(other.pid))
            child = children(other.pid)[0]
            other.kill()
            other.wait()
        wait_until("gone", lambda: not stat(child))
        require(speaker.call("EVAL", "return 1", 0) == 1, "another madkv-redis lost its own")


def test_redis_client_gets_an_error_when_the_script_process_is_killed(place):
    """Never an empty answer; the next script finds a new process."""
    with alone(place) as port, Speaker(port) as speaker:
        require(speaker.call("EVAL", "return 1", 0) == 1, "the first script failed")
        parent = process_of(speaker)
        for state in ("idle", "busy"):
            child = children(parent)[0]
            if state == "busy":
                speaker.send("EVAL", LONG, 0)
                wait_until("begun", lambda pid=child: cpu_s(pid) > 0.05)
            os.kill(child, signal.SIGKILL)
            if state == "busy":
                answer = speaker.read()
                require("process that ran the script ended; nothing was changed" in str(answer), f"answered {answer!r}")
            wait_until("gone", lambda pid=child: not stat(pid))
            require(speaker.call("EVAL", "return 'new'", 0) == b"new", f"none after one that was {state}")


def test_redis_scripts_count_right_while_a_leader_and_their_process_die(place):
    """redis-py's registered scripts and its locks, also those of others, and a counter that several threads add to."""
    script = os.path.join(HERE, "redis_scripts.py")
    with place.cluster(managers=1, partitions=2, rf=3) as cluster, \
            madkv_redis(place, "--manager_addrs", cluster.manager_addrs, "--timeout", "60") as port, \
            Speaker(port) as speaker, \
            running([python_with_redis(), script, str(port)], **JOINED) as calls:
        said = [calls.stdout.readline()]
        parent = process_of(speaker)
        for group in ("s0", "s1"):
            kill(cluster, cluster.leader(group))
            for child in children(parent):
                os.kill(child, signal.SIGKILL)
            said.append(calls.stdout.readline())
        said += calls.stdout.readlines()
        require(calls.wait() == EXIT_OK and "all counted" in said[-1], "".join(said))


@pytest.mark.npm("redlock", "rate-limiter-flexible", "rate-limit-redis", "express-rate-limit", "redis-semaphore")
def test_redis_programs_for_node_that_use_scripts_work_as_on_a_real_redis(place):
    """Locks and rate limiters."""
    script = shutil.copy(os.path.join(HERE, "redis_programs.js"), place.directory)
    with real_redis(place) as other, place.cluster(managers=1, partitions=2, rf=3) as cluster, \
            madkv_redis(place, "--manager_addrs", cluster.manager_addrs) as port:
        said = [execute(["node", script, str(number)], joined=True).stdout for number in (other, port)]
    require(said[0] == said[1] and said[0].count("\n") == 6, f"on a real Redis:\n{said[0]}\nhere:\n{said[1]}")


@pytest.mark.npm("keyv", "@keyv/redis", "unstorage")
def test_redis_caches_for_node_are_cleared_while_a_leader_dies(place):
    """Each one as a whole, and no other."""
    script = shutil.copy(os.path.join(HERE, "redis_caches.mjs"), place.directory)
    with place.cluster(managers=1, partitions=2, rf=3) as cluster, \
            madkv_redis(place, "--manager_addrs", cluster.manager_addrs, "--timeout", "60") as port, \
            Speaker(port) as speaker, \
            running(["node", script, str(port)], stdin=subprocess.PIPE, **JOINED) as caches:
        said = caches.stdout.readline()
        kill(cluster, cluster.leader("s0"))
        caches.stdin.close()
        said += caches.stdout.read()
        require(said == "begun\nall cleared\n", f"it said {said}")
        left = speaker.call("KEYS", "*")
        require(len(left) == 2 and all(key.endswith(b"kept") for key in left), f"they left {left}")
