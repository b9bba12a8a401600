"""madkv-redis --engine_import: the forms of its input, its refusals, and the engine's name."""

import contextlib
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

import releases
from harness import EXIT_STORAGE, EXIT_USAGE, run, service_flags
from madkv_redis.engine import STEADY, Engine, contents, store_of
from madkv_redis.resp import Said, Speaker, encode, real_redis
from lab import cluster as local
from lab.checks import Place, require, wait_until
from lab.processes import Ended

FILES, MANIFEST = "appendonlydir", "appendonly.aof.manifest"
LIBRARY = "#!lua name={0}\nredis.register_function('{0}', function() return '{0}' end)"
ALL_TYPES = """SET {0}text value|SET {0}brief value EX 9000|RPUSH {0}list a b c|SADD {0}set a b|SADD {0}numbers 1 2
ZADD {0}ranks 1.5 a -inf b|HSET {0}hash a 1 b 2|PEXPIRE {0}hash 8000000|PFADD {0}visitors a b c|SETBIT {0}bits 99 1
XADD {0}events 1 a b|XADD {0}events 2 c d|XADD {0}events 3 e f|XGROUP CREATE {0}events team 0
XREADGROUP GROUP team ann COUNT 2 STREAMS {0}events >|XACK {0}events team 1|XGROUP CREATECONSUMER {0}events team bob
SELECT 1|SET {0}text other|SELECT 15|RPUSH {0}list last|SELECT 0"""


def fill(speaker: Speaker, prefix: str) -> None:
    """Keys of each type in three databases, and a function. Their names begin with the prefix."""
    commands = [command.split() for command in ALL_TYPES.format(prefix).replace("\n", "|").split("|")]
    answers = speaker.pipeline([*commands, ["FUNCTION", "LOAD", LIBRARY.format(prefix)]])
    require(not any(isinstance(answer, Said) for answer in answers), f"Redis answers {answers}")


def everything(speaker: Speaker) -> dict[Any, Any]:
    """All that `fill` writes, with the exact ends of the TTLs."""
    found = contents(speaker)
    for key in speaker.call("KEYS", "*"):
        found[key] = [speaker.call("PEXPIRETIME", key)]
        if key.endswith(b"visitors"):
            found[key].append(speaker.call("PFCOUNT", key))
            del found[0, key]  # PFCOUNT changes its bytes
        if key.endswith(b"events"):
            pending = speaker.call("XPENDING", key, "team", "-", "+", 9)
            found[key] += [[(entry, consumer, count) for entry, consumer, _, count in pending],
                           [group[:8] for group in speaker.call("XINFO", "GROUPS", key)]]
    found["functions"] = sorted(map(str, speaker.call("FUNCTION", "LIST", "WITHCODE")))
    speaker.call("SELECT", 15)
    found[15] = {key: speaker.call("LRANGE", key, 0, -1) for key in speaker.call("KEYS", "*")}
    speaker.call("SELECT", 0)
    return found


def bytes_below(path: Path) -> dict[Path, bytes]:
    """Of each file there."""
    return {file: file.read_bytes() for file in path.rglob("*") if file.is_file()}


def import_as(engine: Engine, name: str, path: Path, *flags: str) -> Ended:
    """An import under another name than the engine's."""
    return run("madkv-redis", [*engine.flags, "--engine", name, "--engine_import", str(path), *flags])


def require_imports(engine: Engine, path: Path, expected: dict[Any, Any]) -> None:
    """Under a new name."""
    name = f"copy{len(engine.members)}"
    import_as(engine, name, path).succeeded()
    member = engine.add("--engine", name)
    with member.speaker() as speaker:
        found = everything(speaker)
    require(found == expected, f"the import of {path} gives {found}, not {expected}")
    member.end()


@contextlib.contextmanager
def redis_with_folder(place: Place, folder: Path, *flags: str) -> Iterator[tuple[int, Speaker]]:
    """A Redis whose append-only folder has data both in its base and in its log. Yields its port, too."""
    folder.mkdir()
    with real_redis(place, "--dir", str(folder), "--appendonly", "yes", "--appendfsync", "always",
                    "--repl-diskless-sync-delay", "0", *flags) as port, Speaker(port) as redis:
        fill(redis, "old")
        redis.call("BGREWRITEAOF")
        wait_until("rewritten", lambda: b"aof_rewrite_in_progress:0" in redis.call("INFO", "persistence"))
        fill(redis, "new")
        yield port, redis


def test_engine_export_and_import_keep_each_type(place: Place) -> None:
    """First from a log alone, then from a snapshot and a log."""
    with service_flags() as store, Engine(place, store) as engine:
        member = engine.add()
        for prefix in ("old", "new"):
            with member.speaker() as speaker:
                fill(speaker, prefix)
                expected = everything(speaker)
            saved = Path(place.path(prefix))
            run("madkv-redis", [*member.command[1:], "--engine_export", str(saved)]).succeeded()
            require_imports(engine, saved, expected)
            member = engine.members[-1].start()
        log = next(saved.rglob("*.incr.aof"))
        log.write_bytes(log.read_bytes().rpartition(b"*2\r\n$6\r\nSELECT")[0])
        import_as(engine, "cut", saved).refused(EXIT_STORAGE, f"{log.name} is cut short")


@pytest.mark.cases("flags", usual=[], plain=["--rdbchecksum", "no", "--aof-use-rdb-preamble", "no",
                                             "--aof-timestamp-enabled", "yes", "--appendfilename", "für alle.aof"])
def test_engine_imports_what_redis_and_its_tools_write(place: Place, flags: list[str]) -> None:
    """The input stays as it is. Redis before 7 wrote its base and its log into one file."""
    top = Path(place.path("input"))
    top.mkdir()
    with redis_with_folder(place, top / "data", *flags) as (port, redis):
        expected = everything(redis)
        redis.call("SAVE")
        (top / "data/dump.rdb").rename(top / "dump.rdb")
        (top / "marked").write_bytes(subprocess.run(["redis-cli", "-h", local.HOST, "-p", str(port), "--rdb", "-"],
                                                    capture_output=True, check=True).stdout)
        redis.call("SET", "stale", 1)
        redis.pipeline([["SAVE"], ["DEL", "stale"]])
    files = top / "data" / FILES
    (top / "single.aof").write_bytes(b"".join(next(files.glob(part)).read_bytes() for part in ("*.base.*", "*.incr.*")))
    before = bytes_below(top)
    with service_flags() as store, Engine(place, store) as engine:
        for path in (top / "dump.rdb", top / "marked", top / "single.aof", top / "data", files,
                     next(files.glob("*.manifest"))):
            require_imports(engine, path, expected)
        piped = subprocess.run([local.program_path("madkv-redis"), *engine.flags, "--engine_import", "/dev/stdin"],
                               input=before[top / "marked"], capture_output=True, check=False)
        require(piped.returncode == 0, f"the import from a pipe says {piped.stderr!r}")
    require(bytes_below(top) == before, "an import has changed its input")


def bad_inputs(whole: dict[str, bytes], wide: bytes) -> list[tuple[str, dict[str, bytes | None], int, str]]:
    """Of each: the path within a copy of the `whole` folder, the files that differ there (None: removed), the exit
    status, and words of the line. `wide` is an RDB file with database 20."""
    base, log = "appendonly.aof.2.base.rdb", "appendonly.aof.2.incr.aof"
    rdb, listed = whole[base], b"".join(line for line in whole[MANIFEST].splitlines(True) if b"type h" not in line)
    upgraded = {"appendonly.aof": rdb, MANIFEST: listed.replace(base.encode(), b"appendonly.aof")}
    return [
        (base, {}, EXIT_USAGE, "only a part"),
        (log, {}, EXIT_USAGE, "only a part"),
        ("appendonly.aof", {**upgraded}, EXIT_USAGE, "only a part"),
        (base, {MANIFEST: None}, EXIT_USAGE, "named as a part"),
        (".", {MANIFEST: None}, EXIT_USAGE, "has no manifest"),
        (".", {"other.manifest": listed}, EXIT_USAGE, "give one of them"),
        (".", {log: None}, EXIT_STORAGE, f"names {log}: No such file"),
        (".", {log: whole[log][:-3]}, EXIT_STORAGE, "cut short"),
        (".", {base: b""}, EXIT_STORAGE, "cut short"),
        (".", {MANIFEST: listed[:-3]}, EXIT_STORAGE, "line 2 of"),
        (".", {MANIFEST: listed.splitlines(True)[0]}, EXIT_STORAGE, f"does not name {log}"),
        (".", {MANIFEST: listed + b"file ../outside seq 9 type i\n"}, EXIT_STORAGE, "line 3 of"),
        (".", {MANIFEST: listed.replace(b"type i", b"type b")}, EXIT_STORAGE, "duplicate base"),
        *(("one", {"one": content}, EXIT_STORAGE, words) for content, words in [
            (b"", "it is empty"),
            (b"\x1f\x8b", "does not begin as one"),
            (rdb[:-20], "cut short"),
            (rdb[:-1] + bytes([rdb[-1] ^ 1]), "Wrong RDB checksum"),
            (rdb + b"more\n", "damaged"),
            (b"REDIS0079" + rdb[9:], "a later Redis"),
            (wide, "more databases"),
            (encode(["MULTI"]) + encode(["SET", "k", "v"]), "cut short"),
            (encode(["NO.SUCH", "k"]), "command 'NO.SUCH'"),
            (encode(["SELECT", 20]) + encode(["SET", "k", "v"]), "DB index is out of range")])]


def test_engine_import_names_the_cause_of_each_refusal(place: Place) -> None:
    """No refusal leaves a pair or a file."""
    data, copy, memory = (Path(place.path(name)) for name in ("data", "copy", "memory"))
    with redis_with_folder(place, data, "--databases", "32") as (_, redis):
        whole = {path.name: content for path, content in bytes_below(data).items()}
        redis.pipeline([["SELECT", 20], ["SET", "k", "v"], ["SAVE"]])
    memory.mkdir()
    with service_flags() as store, Engine(place, store, "--engine_dir", str(memory)) as engine:
        for given, changes, status, words in bad_inputs(whole, (data / "dump.rdb").read_bytes()):
            copy.mkdir()
            for name, content in {**whole, **changes}.items():
                if content is not None:
                    (copy / name).write_bytes(content)
            run("madkv-redis", [*engine.flags, "--engine_import", str(copy / given)]).refused(status, words)
            shutil.rmtree(copy)
        require(not engine.keys("") and not list(memory.iterdir()), "a refusal has left something")


@pytest.mark.parametrize("release", [None, *releases.since(releases.FORMAT_9)])
def test_engine_keeps_its_name_free_until_the_first_write(place: Place, release: str | None) -> None:
    """Health checks reach an owner and a process that forwards, which may be of a release."""
    build = releases.programs(release) if release else None
    path = Path(place.path("appendonly.aof"))
    path.write_bytes(encode(["RPUSH", "mail", "imported"]))
    with place.cluster(1, 1, 1) as cluster, Engine(place, store_of(cluster), *STEADY) as engine:
        members = [engine.add(build=build), engine.add(build=build)]
        for member in members:
            require(member.call("PING") == "PONG" and member.call("INFO") and member.call("LLEN", "mail") == 0,
                    "the empty engine does not serve")
        run("madkv-redis", [*engine.flags, "--engine_import", str(path)]).succeeded()
        lengths = [member.call("RPUSH", "mail", "later") for member in members]
        require(lengths == [2, 3], f"the list has the lengths {lengths}")

        require(engine.add("--engine", "used").call("SET", "k", "v") == "OK", "the write fails")
        import_as(engine, "used", path).refused(EXIT_USAGE, "has had a write")
        require(engine.members[-1].call("GET", "k") == b"v", "the refusal has changed the engine")
