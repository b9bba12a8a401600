"""madkv-redis --engine: what its clients get, and how it fits the rest of the product. No lease expires by itself in
these tests; engine_failover_tests.py has those where it does."""

import os
import random
import signal
import socket
import sys

from backup_tests import admin
from harness import EXIT_USAGE, HERE, nobody, service_flags
from keys_tests import keyed_cluster, make_keys
from madkv_redis.engine import NAME, OFTEN, STEADY, WAS_OWNER, Engine, contents, store_of
from madkv_redis.resp import Said, Speaker, encode, madkv_redis, real_redis
from monitor_tests import scrape
from service_tests import unit
from lab import cluster as local, partitioning
from lab.checks import require, wait_until
from lab.processes import execute, read, running, stat, wait_listening, write

# Each of {k}, {v} and {n} stands for a random key, value or number.
COMMANDS = """SET s{k} {v}|APPEND s{k} {v}|INCRBYFLOAT n{k} {n}.5|DEL s{k} l{k}|EXPIRE s{k} 10000
LPUSH l{k} {v} {v}|RPOP l{k}
LMOVE l{k} l{k} LEFT RIGHT|HSET h{k} {n} {v}|HINCRBY h{k} count {n}|HDEL h{k} {n}|SADD t{k} {n} {v}|SREM t{k} {n}
ZADD z{k} {n} {v}|ZPOPMIN z{k}|XADD x{k} MAXLEN 5 {i} field {v}|RENAME s{k} s{k}|COPY h{k} h{k} DB 1 REPLACE
LPUSH s{k} {v}
EVAL redis.call('rpush',KEYS[1],ARGV[1]);return(redis.call('incr','c'..ARGV[1])) 1 l{k} {n}|LRANGE l{k} 0 -1"""
DENIED = ("CONFIG SET appendonly no|DEBUG SLEEP 0|REPLICAOF no one|MIGRATE a 1 k 0 1|MODULE LIST|ACL LIST|SHUTDOWN"
          "|BGREWRITEAOF|BGSAVE|CLIENT PAUSE 1|CLIENT KILL USER madkv")
LARGE = random.Random(1).randbytes(5 * 2**20)


def random_commands(chance, first, count):
    """So many, each as its words."""
    forms = COMMANDS.replace("\n", "|").split("|")
    return [[word.format(k=chance.randrange(4), n=chance.randrange(9), v=chance.getrandbits(64), i=first + number + 1)
             for word in chance.choice(forms).split()] for number in range(count)]


def require_same_replies(members, redis, numbers):
    """Sends a pipeline for each number, to two members in turn and to a real Redis."""
    with members[0].speaker() as one, members[1].speaker() as other:
        for number in numbers:
            commands = random_commands(random.Random(number), 10 * number, 10)
            ours, theirs = (one, other)[number % 2].pipeline(commands), redis.pipeline(commands)
            require(ours == theirs, f"{commands} were answered {ours}, not {theirs}")


def shown(cluster, condition):
    """What STATUS says of the engine, once that meets the condition."""
    return cluster.wait_for("shown with its engine", lambda status: [
        engine for engine in status.get("engines", []) if engine["name"] == NAME and condition(engine)])[0]


def test_engine_holds_what_redis_holds_after_each_takeover(place):
    """The owner ends, its Redis is killed, and it is killed itself; snapshots replace the log meanwhile."""
    with service_flags() as store, real_redis(place) as port, Speaker(port) as redis, \
            Engine(place, store, *STEADY, **OFTEN) as engine:
        members = [engine.add(), engine.add()]
        for turn, fault in enumerate(["end", "kill_engine", "kill"] * 2):
            require_same_replies(members, redis, range(20 * turn, 20 * turn + 20))
            if turn == 3:
                wait_until("given a snapshot", lambda: engine.keys("p"))
                require(members[0].call("SET", "large", LARGE) == redis.call("SET", "large", LARGE), "5 MiB fail")
            owner = engine.owner()
            getattr(owner, fault)()
            if fault == "kill":
                engine.expire_lease()
            if fault != "kill_engine":
                owner.start()
            for member in members:
                member.call("PING")
            with members[turn % 2].speaker() as speaker:
                require(contents(speaker) == contents(redis), f"the data differ after {fault} in turn {turn}")


def test_engine_clients_meet_whichever_process_they_use(place):
    """Blocking pops, messages, MONITOR, RESP3, a pipeline that ends its input, and what is denied."""
    with service_flags() as store, Engine(place, store, *STEADY, "--notify_keyspace_events", "El") as engine:
        owner = engine.add()
        engine.owner()
        other = engine.add()
        with other.speaker() as worker, other.speaker() as listener, owner.speaker() as monitor, owner.speaker() as one:
            require(monitor.call("MONITOR") == "OK" and listener.call("HELLO", 3)[b"proto"] == 3, "no greeting")
            listener.call("SUBSCRIBE", "__keyevent@0__:lpush")
            worker.send("BRPOP", "queue", 0)
            wait_until("monitored", lambda: "BRPOP" in monitor.read())
            require(one.call("LPUSH", "queue", "job") == 1, "the job was not taken")
            require(worker.read() == [b"queue", b"job"], "the worker got no job")
            require(listener.read() == (b"message", b"__keyevent@0__:lpush", b"queue"), "the listener got no event")
            for command in DENIED.split("|"):
                answer = one.call(*command.split())
                require(isinstance(answer, Said) and ("NOPERM" in str(answer) or "not allowed" in str(answer)),
                        f"{command} was answered {answer}")
                if command.startswith("CONFIG"):
                    require("--notify_keyspace_events" in owner.wait_says("refused CONFIG SET,"), owner.log())
                    require(isinstance(one.call("GET"), Said) and isinstance(one.call(*command.split()), Said), "taken")
            for command in DENIED.split("|"):
                owner.wait_says(f"refused {command.split()[0]}")
            owner.wait_says("refused CLIENT KILL")
            require(owner.log().count(": refused ") == len(DENIED.split("|")), owner.log())
        with other.speaker() as speaker:
            speaker.link.sendall(encode(["INCR", "n"]) * 20000)
            speaker.link.shutdown(socket.SHUT_WR)
            require([speaker.read() for _ in range(20000)] == list(range(1, 20001)), "a pipeline lost replies")
            require(speaker.answers.read() == b"", "the connection goes on")
        require(WAS_OWNER not in owner.log(), owner.log())


def test_engine_password_is_that_of_each_process(place):
    """The owner has none."""
    with service_flags() as store, Engine(place, store, *STEADY) as engine:
        require(engine.add().call("SET", "k", "v") == "OK", "the owner wants a password")
        locked = engine.add("--password_file", write(place.path("password"), "sesame\n"))
        with locked.speaker() as speaker:
            answers = speaker.pipeline([["GET", "k"], ["AUTH", "open"], ["AUTH", "madkv", "sesame"],
                                        ["HELLO", 3, "AUTH", "default", "open"], ["AUTH", "sesame"], ["GET", "k"]])
            require([str(answer).split()[0] for answer in answers] == ["NOAUTH", *["WRONGPASS"] * 3, "OK", "b'v'"],
                    f"the answers are {answers}")
        with locked.speaker() as speaker:
            require(speaker.call("HELLO", 3, "AUTH", "default", "sesame", "SETNAME", "me")[b"proto"] == 3
                    and speaker.call("CLIENT", "GETNAME") == b"me", "HELLO does not let the client in")
        with locked.speaker() as speaker:
            require("at most 10 words" in str(speaker.call(*"a" * 11)), "a stranger may send much")


def brief(answer):
    """Its first word."""
    return list(map(brief, answer)) if isinstance(answer, list) else str(answer).split(maxsplit=1)[0]


def talk(member, data, step, count):
    """Sends the bytes, `step` at a time. Returns so many answers in brief, and what follows them."""
    with member.speaker() as speaker:
        speaker.link.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        for begin in range(0, len(data), step):
            speaker.link.sendall(data[begin:begin + step])
        return [brief(speaker.read()) for _ in range(count)], speaker.answers.read()


def test_engine_answers_auth_hello_and_reset_as_redis_does(place):
    """In one pipeline, byte by byte, and as plain lines. Only the first word of an error counts."""
    calls = [text.split() for text in (
        "RESET|HELLO|HELLO 4 AUTH default sesame|AUTH|AUTH a b c|GET k|AUTH sesame|AUTH sesame|AUTH default open"
        "|AUTH open|SET k v|HELLO 3 AUTH default open|MULTI|AUTH sesame|INCR n|EXEC|DEL n|SELECT 1|RESET now|PING"
        "|RESET|GET k|HELLO 3|RESET|AUTH open|MULTI|AUTH default sesame|GET k|MSET a 1 b 2 c 3 d 4 AUTH 5 RESET 6"
        "|MULTI|RESET|EXEC|QUIT").split("|")]
    whole, lines = b"".join(map(encode, calls)), "".join(" ".join(words) + "\r\n" for words in calls).encode()
    with service_flags() as store, real_redis(place, "--requirepass", "sesame") as port, Speaker(port) as redis, \
            Engine(place, store, MADKV_REDIS_PASSWORD="sesame") as engine:
        expected, member = ([brief(redis.call(*words)) for words in calls], b""), engine.add()
        for data, step in ((whole, len(whole)), (whole, 1), (lines, len(lines))):
            ours = talk(member, data, step, len(calls))
            require(ours == expected, f"the answers are {ours}, not {expected}")
        with member.speaker() as speaker:
            value = encode(["RESET"]) * 100_000
            require(speaker.pipeline([["AUTH", "sesame"], ["SET", "k", value], ["GET", "k"]])[2] == value, "no value")


def test_engine_runs_confined_and_dies_with_its_owner(place):
    """In the sandbox of the systemd unit. SIGKILL leaves no process, and no file beyond the next start."""
    folder = place.path("memory")
    os.mkdir(folder)
    port = local.free_ports(1)[0]
    sandbox = [sys.executable, os.path.join(HERE, "sandbox.py"), write(place.path("unit"), unit("madkv-redis.service"))]
    if (os.environ.get("MADKV_BUILD") or "rel") != "rel":
        sandbox = []  # sanitizers ask the kernel for more
    with service_flags() as store, Engine(place, store, *STEADY, "--engine_dir", folder) as engine, \
            running([*sandbox, local.program_path("madkv-redis"), *engine.flags, "--listen", f"{local.HOST}:{port}"],
                    env={"MADKV_SECRET": "sesame", **OFTEN}) as owner:
        wait_listening(owner, f"{local.HOST}:{port}", "madkv-redis does not serve")
        with Speaker(port) as speaker:
            speaker.call("SET", "large", LARGE[:2**19])
        wait_until("given a snapshot", lambda: engine.keys("p"))
        member = engine.add()
        require(member.call("SET", "k", "v") == "OK", "the engine does not serve")
        redis = int(member.call("INFO", "server").split(b"process_id:")[1].split()[0])
        keeper = int(stat(redis)[1])
        require(int(stat(keeper)[1]) == owner.pid and len(os.listdir(folder)) == 1, "the engine is not the owner's")
        status = read(f"/proc/{redis}/status")
        require("Seccomp:\t2" in status and "NoNewPrivs:\t1" in status, f"the engine is not confined: {status}")
        require("sesame" not in read(f"/proc/{keeper}/environ"), "the engine has the owner's environment")
        os.kill(redis, signal.SIGSTOP)
        owner.kill()
        wait_until("rid of the engine", lambda: not stat(redis) and not stat(keeper) and not os.listdir(folder))
        engine.expire_lease()
        require(member.call("GET", "k") == b"v", "the key is lost")
        pids = member.engine_pids()
        local.pause_child(member.process.pid)
        os.kill(pids[0], signal.SIGKILL)
        member.kill()
        wait_until("rid of the engine", lambda: not any(map(stat, pids)))
        require(len(os.listdir(folder)) == 1, "the folder went without its keeper")
        member.start()
        wait_until("swept", lambda: not os.listdir(folder))


def test_engine_is_shown_hidden_moved_and_restored(place):
    """`status` and the metrics name it, a plain madkv-redis does not; its slot moves; a backup goes into another
    shape."""
    address = nobody()
    with place.cluster(1, 1, 1) as cluster, Engine(place, store_of(cluster), *STEADY, **OFTEN) as engine, \
            madkv_redis(place, *store_of(cluster), "--notify_keyspace_events", "KA", "--timeout", "0") as port, \
            Speaker(port) as plain, Speaker(port) as listener, \
            running(cluster.command("madkv-monitor", "--prometheus", address)):
        listener.call("PSUBSCRIBE", "__keyspace@*")
        member = engine.add()
        with member.speaker() as speaker:
            for number in range(40):
                speaker.pipeline(random_commands(random.Random(number), 5 * number, 5))
            count = len(contents(speaker))
            seen = shown(cluster, lambda engine: engine["snapshot_bytes"] > 0 and engine["keys"] == count)
            require(seen["pid"] == member.process.pid and seen["memory_bytes"] > 0, f"STATUS says {seen}")
            wait_until("in the text", lambda: [NAME, seen["owner"]] in [
                line.split()[:2] for line in execute(cluster.command("madkv-admin", "status")).stdout.splitlines()])
            cluster.client().call("PUT own 0")  # scrape waits for a put
            wait_until("in the metrics", lambda: all(line in (scrape(address) or "") for line in (
                f'madkv_engine_owner{{engine="{NAME}",owner="{seen["owner"]}"}} 1',
                f'madkv_engine_keys{{engine="{NAME}"}} ', f'madkv_engine_log_bytes{{engine="{NAME}"}} ')))

            require(listener.read()[2] == b"__keyspace@0__:own", "a subscriber heard of the engine's pairs")
            require(plain.call("KEYS", "*") == [b"own"] and plain.call("RANDOMKEY") == b"own", "KEYS shows the engine")
            wait_until("counted", lambda: plain.call("DBSIZE") == 1)
            key = engine.keys("m")[0].encode().decode("unicode_escape").encode("latin-1")
            require(isinstance(plain.call("DEL", key), Said), "a plain client deleted the manifest")
            require(plain.call("FLUSHALL") == "OK" and engine.keys("m") and engine.keys("r"), "FLUSHALL took the log")

            partitioning.change(cluster, 2, "--without_tags")
            shown(cluster, lambda engine: engine["group"] == "s1")
        require(member.call("RPUSH", "after the move", 1) == 1, "the engine does not serve after the move")
        with member.speaker() as speaker:
            before = contents(speaker)
        admin(cluster.manager_addrs, "backup", place.path("backup"))
        member.end()
        require(shown(cluster, lambda engine: engine["owner"] is None)["pid"] is None, "an owner is shown")
    with place.cluster(1, 3, 1) as cluster, Engine(place, store_of(cluster), *STEADY) as engine:
        admin(cluster.manager_addrs, "restore", place.path("backup"))
        engine.expire_lease()
        with engine.add().speaker() as speaker:
            require(contents(speaker) == before, "the restored engine has other data")


def test_engine_forwards_only_for_processes_that_may_write(place):
    """On a cluster with keys. A process without its ticket is turned away, and so are bytes that are no handshake."""
    directory = make_keys(place)
    with keyed_cluster(place, directory, managers=1, rf=1) as cluster, \
            Engine(place, store_of(cluster), *STEADY) as engine:
        link = nobody()
        owner = engine.add("--key_file", f"{directory}/writer.key", "--engine_listen", link)
        engine.owner()
        for junk in (b"PING\r\n" * 100, bytes(4), b"\xc8\0\0\0" + bytes(200)):
            with socket.create_connection((local.HOST, int(link.split(":")[1])), timeout=60) as stranger:
                stranger.sendall(junk)
                require(stranger.recv(100) == b"", "the owner answered a stranger")
        other = engine.add("--key_file", f"{directory}/admin.key")
        require(other.call("SET", "k", "v") == "OK" and link in other.log(), "the other process does not forward")
        reader = engine.add("--key_file", f"{directory}/reader.key", words="may only read; expected one that may write")
        require(reader.process.wait() == EXIT_USAGE and "forwarding" not in reader.log(), reader.log())

        local.pause_child(other.process.pid)
        for key in engine.keys("t"):
            engine.delete(key)
        owner.wait_says("closed the link of a madkv-redis")
        os.kill(other.process.pid, signal.SIGCONT)
        require(other.call("GET", "k") == b"v", "the other process does not come back")
