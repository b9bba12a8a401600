"""madkv-redis --engine and its Redis: snapshots, replays, versions, and the ways in and out.

MADKV_ENGINE_PROGRAM names another Redis or Valkey than the distribution's, for all tests of engines."""

import glob
import os
import random
import re
import shutil
import socket

import pytest

import releases
from backup_tests import admin
from disk_tests import on_small_disks
from harness import EXIT_OK, EXIT_STORAGE, EXIT_USAGE, run, service_flags
from madkv_redis.engine import OFTEN, Engine, contents, need_redis, redis_program, store_of
from madkv_redis.engine_failover_tests import JOBS_BETWEEN_KILLS, Queue
from madkv_redis.engine_limit_tests import leave_room
from madkv_redis.engine_tests import random_commands, shown
from madkv_redis.resp import Said, Speaker, real_redis
from lab.checks import require, wait_until
from lab.processes import read, write

MB = 2**20


def fill(speaker):
    """Data of all types, which take several pieces of a snapshot."""
    speaker.pipeline(random_commands(random.Random(1), 0, 200))
    speaker.call("SET", "large", random.Random(1).randbytes(MB))


def contents_of(member):
    """After any takeover that is under way."""
    member.call("PING")
    with member.speaker() as speaker:
        return contents(speaker)


def own_folder(place):
    """An --engine_dir."""
    os.mkdir(place.path("memory"))
    return place.path("memory")


def test_engine_keeps_its_log_if_redis_cannot_load_the_snapshot(place):
    """First the trial fails, since the program has gone. Redis 8.8 also fails it for that stream."""
    need_redis()
    program = copy_of_redis(place)
    with service_flags() as store, Engine(place, store, **OFTEN) as engine:
        owner = engine.add("--engine_program", program)
        for command in ("XADD events 1-1 a b", "XADD events 5-1 a b", "XDEL events 5-1", "XTRIM events MINID 3"):
            owner.call(*command.split())
        os.remove(program)
        os.symlink(shutil.which("false"), program)
        owner.call("SET", "large", bytes(MB))
        owner.wait_says("cannot load its own snapshot")
        require(not engine.keys("p"), "the snapshot was stored")
        owner.end()
        other = engine.add()
        require(other.call("STRLEN", "large") == MB, "the data are lost")
        wait_until("tried", lambda: engine.keys("p") or "key 'events'" in other.log())
        other.end()
        require(other.start().call("STRLEN", "large") == MB, "the data are lost")


def copy_of_redis(place):
    """With its libraries beside it."""
    os.makedirs(place.path("host/bin"))
    os.symlink(os.path.join(os.path.dirname(redis_program()), "..", "lib"), place.path("host/lib"))
    return shutil.copy(redis_program(), place.path("host/bin/redis-server"))


def test_engine_takes_the_version_of_the_redis_that_runs(place):
    """A package replaces the program after madkv-redis has asked it for its version, here by an older one."""
    need_redis()
    program = copy_of_redis(place)
    os.rename(program, program + ".new")
    os.chmod(write(program, "#!/bin/sh\necho 'Redis server v=99.0.0'\n"), 0o755)
    with service_flags() as store, Engine(place, store) as engine:
        member = engine.add("--engine_program", program)
        os.rename(program + ".new", program)
        require(member.call("SET", "k", "v") == "OK", "the engine does not serve")
        member.end()
        require(engine.add().call("GET", "k") == b"v", "the manifest names a version that never ran")


def test_engine_notices_that_redis_writes_to_another_file(place):
    """The test begins one with the owner's own password. No write is acknowledged and lost."""
    folder = own_folder(place)
    with service_flags() as store, Engine(place, store, "--engine_dir", folder) as engine:
        owner = engine.add()
        owner.call("RPUSH", "queue", 1)
        settings = glob.glob(f"{folder}/*/engine.conf")[0]
        inside = os.open(os.path.dirname(settings), os.O_RDONLY)
        with socket.socket(socket.AF_UNIX) as control, control.makefile("rb") as answers:
            control.connect(f"/proc/self/fd/{inside}/socket")
            control.sendall(b"AUTH madkv %s\r\nBGREWRITEAOF\r\n" % re.search(r">(\w+)", read(settings))[1].encode())
            said = answers.readline(), answers.readline()  # empty if the owner has ended Redis before it answered
            require(not any(line.startswith(b"-") for line in said), f"Redis refuses: {said}")
        os.close(inside)
        require(owner.call("RPUSH", "queue", 2) == 2, "the push fails")
        owner.wait_says("stopped writing its changes to the file")
        owner.end()
        require(owner.start().call("LLEN", "queue") == 2, "a job is lost")


def test_engine_denies_all_administrative_commands_but_those_that_it_names(place):
    """Redis lists them itself."""
    allowed = re.compile(r"client\|(list|no-evict|unblock|unpause)|config\|(get|resetstat)|lastsave|monitor|role"
                         r"|pf(debug|selftest)|(latency|slowlog|commandlog|hotkeys)\|.*")
    with service_flags() as store, Engine(place, store) as engine, engine.add().speaker() as speaker:
        names = [name.decode() for name in speaker.call("COMMAND", "LIST", "FILTERBY", "ACLCAT", "admin")]
        require(len(names) > 40, f"Redis lists only {names}")
        for name in sorted(set(names) - {"monitor", "pfselftest"}):
            arity = abs(speaker.call("COMMAND", "INFO", name)[0][1])
            answer = speaker.call(*(name.split("|") + ["0"] * arity)[:arity])
            is_denied = isinstance(answer, Said) and ("NOPERM" in str(answer) or "not allowed" in str(answer))
            require(is_denied != bool(allowed.fullmatch(name)), f"{name} was answered {answer}")


def test_engine_keeps_the_order_that_sort_has_stored(place):
    """Redis orders equal members anew in each process. One SORT is in a script, in another database."""
    sort = "SORT users BY tier:* ALPHA LIMIT 0 9 STORE winners".split()
    users = [f"u{number}" for number in range(600)]
    with service_flags() as store, Engine(place, store) as engine:
        owner = engine.add()
        with owner.speaker() as speaker:
            for database, command in enumerate((sort, ["EVAL", "return redis.call(unpack(ARGV))", 0, *sort])):
                speaker.pipeline([["SELECT", database], ["SADD", "users", *users], command, ["EXPIRE", "winners", 999]])
        before = contents_of(owner)
        require(len(before[1, b"winners"][0]) == 9, f"SORT stored {before[1, b'winners']}")
        owner.end()
        require(contents_of(owner.start()) == before, "the takeover changed the data")


def test_engine_keeps_fields_whose_first_ttl_is_over(place):
    """With a Redis whose hashes have TTLs; another one has only to refuse them."""
    scenes = ["HPERSIST a FIELDS 1 f", "HINCRBY b f 5|HPEXPIRE b 900000 FIELDS 1 f", "HGETEX c PERSIST FIELDS 1 f",
              "HSETEX d FXX PX 900000 FIELDS 1 f 2", "HINCRBY e f 5"]
    with service_flags() as store, Engine(place, store) as engine:
        owner = engine.add()
        with owner.speaker() as speaker:
            for scene in scenes:
                key = scene.split()[1]
                answers = speaker.pipeline([["HSET", key, "f", 1, "g", 1], ["HPEXPIRE", key, 500, "FIELDS", 1, "f"],
                                            *(command.split() for command in scene.split("|"))])
            if not isinstance(answers[1], Said):
                wait_until("expired", lambda: speaker.call("HGET", "e", "f") is None)
        before = contents_of(owner)
        require(all(b"f" in before[0, key][0] for key in (b"a", b"b", b"c", b"d")), f"the data are {before}")
        owner.end()
        require(contents_of(owner.start()) == before, "the takeover changed the data")


# -- the ways in and out

def transfer(engine, *flags):
    """An import or an export."""
    return run("madkv-redis", [*engine.flags, *flags])


def test_engine_is_filled_from_a_file_and_exported_for_redis(place):
    """Beside a madkv-redis that waits. Refusals change nothing."""
    with real_redis(place) as port, Speaker(port) as redis:
        fill(redis)
        redis.call("SAVE")
        expected = contents(redis)
    path = shutil.move(place.path("dump.rdb"), place.path("saved.rdb"))
    with open(path, "rb") as file:
        data = file.read()
    with service_flags() as store, Engine(place, store) as engine:
        member = engine.add()
        for damaged in (b"", b"PING\r\n", data[:-MB // 2], data[:-99] + b"?" + data[-98:]):
            with open(place.path("damaged.rdb"), "wb") as file:
                file.write(damaged)
            transfer(engine, "--engine_import", file.name).refused(EXIT_STORAGE, "expected an RDB file")
        transfer(engine, "--engine_import", place.path("absent")).refused(EXIT_USAGE, "No such file")
        transfer(engine, "--engine_import", path, "--engine_memory_mb", "1").refused(EXIT_USAGE, "expected at most 1")
        transfer(engine, "--engine_export", place.path("out")).refused(EXIT_USAGE, "no engine of this name")
        require(not engine.keys("") and not os.path.exists(place.path("out")), "a refusal has changed something")

        require(transfer(engine, "--engine_import", path).status == EXIT_OK, "the import failed")
        transfer(engine, "--engine_import", path).refused(EXIT_USAGE, "expected a new name")
        require(contents_of(member) == expected, "the engine has other data than the file")

        member.call("RPUSH", "after the import", 1)
        require(transfer(engine, "--engine_export", place.path("out")).status == EXIT_OK, "the export failed")
        transfer(engine, "--engine_export", place.path("out")).refused(EXIT_USAGE, "File exists")
        with real_redis(place, "--appendonly", "yes", "--dir", place.path("out")) as port, Speaker(port) as redis:
            wait_until("loaded", lambda: redis.call("PING") == "PONG")
            require(contents(redis) == contents_of(member), "Redis has other data than the engine")

        member.end()
        engine.delete(engine.keys("r")[0])
        transfer(engine, "--engine_export", place.path("gap")).refused(EXIT_STORAGE, "its log has a gap")
        require(not os.path.exists(place.path("gap")), "a failed export left files")


def test_engine_import_that_was_interrupted_is_repeated(place):
    """A full disk ends it. Meanwhile no empty engine starts. The second file is smaller than the first."""
    with real_redis(place) as port, Speaker(port) as redis:
        for name, size in (("large.rdb", 16 * MB), ("small.rdb", 1)):
            redis.pipeline([["SET", "k", os.urandom(size)], ["SAVE"]])
            os.rename(place.path("dump.rdb"), place.path(name))
    with place.cluster(1, 1, 1) as cluster, on_small_disks(cluster, ["s0.0"]), \
            Engine(place, store_of(cluster)) as engine:
        filler = leave_room(cluster, "s0.0", 24 * MB)
        ended = transfer(engine, "--engine_import", place.path("large.rdb"), "--timeout", "2")
        require("repeat the command" in ended.stderr and len(engine.keys("p")) > 1, ended.stderr)
        os.remove(filler)
        member = engine.add("--timeout", "0")
        with member.speaker() as speaker:
            speaker.send("STRLEN", "k")
            member.wait_says("waits for the end of an import")
            require(transfer(engine, "--engine_import", place.path("small.rdb")).status == EXIT_OK, "it failed again")
            require(speaker.read() == 1, "the engine has other data")
        wait_until("rid of the remains", lambda: len(engine.keys("p")) == 1 and not engine.keys("i"))


def test_engine_that_waits_lets_a_restore_in(place):
    """Both processes run from before the restore, and serve after it."""
    with place.cluster(1, 1, 1) as cluster, Engine(place, store_of(cluster), **OFTEN) as engine:
        member = engine.add()
        with member.speaker() as speaker:
            fill(speaker)
        before = contents_of(member)
        admin(cluster.manager_addrs, "backup", place.path("backup"))
    with place.cluster(1, 1, 1) as cluster, Engine(place, store_of(cluster)) as engine:
        members = [engine.add(), engine.add()]
        cluster.client().call("GET k")
        admin(cluster.manager_addrs, "restore", place.path("backup"))
        require(all(contents_of(member) == before for member in members), "the restored engine has other data")


# -- space

def test_engine_stores_no_replies_to_reads_and_follows_its_data(place):
    """Reads come beside and behind writes. Then most data go, and a snapshot follows."""
    with place.cluster(1, 1, 1) as cluster, Engine(place, store_of(cluster)) as engine:
        member = engine.add()
        with member.speaker() as reader, member.speaker() as writer:
            writer.call("SET", "page", bytes(100_000))
            for _ in range(50):
                reader.send("GET", "page")
                require(len(writer.pipeline([["INCR", "visits"], ["GET", "page"]])[1]) == len(reader.read()), "no page")
            seen = shown(cluster, lambda engine: engine["log_records"] > 50)
            require(seen["log_bytes"] < 150_000, f"STATUS says {seen}")
            for number in range(36):
                writer.call("SET", number, random.Random(number).randbytes(MB))
            shown(cluster, lambda engine: engine["snapshot_bytes"] > 20 * MB)
            writer.call("FLUSHALL")
            shown(cluster, lambda engine: engine["snapshot_bytes"] < 1000)
            wait_until("rid of its pieces", lambda: len(engine.keys("p")) == 1)


def test_engine_takes_a_snapshot_after_costly_work(place):
    """The log stays short."""
    with place.cluster(1, 1, 1) as cluster, Engine(place, store_of(cluster)) as engine, \
            engine.add().speaker() as speaker:
        speaker.call("ZADD", "day", *(word for user in range(20_000) for word in (user * 7919 % 10007, user)))
        wait_until("given a snapshot", lambda: speaker.pipeline([["ZUNIONSTORE", "week", 2, "day", "day"]] * 20)
                   and engine.keys("p"))
        require(shown(cluster, lambda engine: engine["snapshot_bytes"])["log_records"] < 1000, "the log is long")


# -- released versions

@pytest.mark.parametrize("release", releases.since(releases.FORMAT_8))
def test_engine_of_the_first_format_opens_and_its_processes_work_beside_new_ones(place, release):
    """Workers use an old and a new process, while the owner is an old and a new one in turn."""
    old = releases.programs(release)
    with service_flags() as store, Engine(place, store, **OFTEN) as engine:
        first = engine.add(build=old)
        with first.speaker() as speaker:
            fill(speaker)
        wait_until("given a snapshot", lambda: engine.keys("p"))
        before = contents_of(first)
        first.end()
        new = engine.add()
        require(contents_of(new) == before, "the old engine has other data")
        members = [new, first.start()]
        owners = set()
        with Queue(members).at_work() as queue:
            while len(owners) < 2:
                queue.wait(JOBS_BETWEEN_KILLS)
                owners.add(engine.owner())
                engine.owner().kill_engine()
            queue.wait(JOBS_BETWEEN_KILLS)
        queue.require_each_once()
        require(contents_of(first).items() >= before.items(), "the takeovers changed the data")
