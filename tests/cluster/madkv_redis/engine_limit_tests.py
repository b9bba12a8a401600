"""madkv-redis --engine under bad input: flags, programs, damaged logs, full disks and full memory."""

import contextlib
import os
import shutil

from disk_tests import on_small_disks
from harness import EXIT_ADDRESS, EXIT_STORAGE, EXIT_USAGE, nobody, run, service_flags
from madkv_redis.engine import NAME, OFTEN, STEADY, WAS_OWNER, Engine, need_redis, store_of
from madkv_redis.engine_tests import shown
from madkv_redis.resp import Said, encode
from refusal_tests import mounted
from space_tests import take_all_space
from lab.checks import require, wait_until
from lab.processes import execute, resident_bytes, write

MB = 2**20
NO_OWNER = (f"-LOADING no madkv-redis serves the engine {NAME}, so the command was not run; "
            "see madkv-admin status\r\n").encode()


def program_that_says(place, version):
    """A program that only prints that version."""
    path = write(place.path(version.replace(" ", "_")), f"#!/bin/sh\necho '{version}'\n")
    os.chmod(path, 0o755)
    return path


@contextlib.contextmanager
def small_folder(place, size):
    """An --engine_dir. An engine that was killed may take a moment to leave it."""
    folder = place.path("memory")
    with mounted(folder, f"size={size}"):
        yield folder
        wait_until("left by all engines", lambda: folder not in execute(["sh", "-c", "ls -l /proc/*/cwd"]).stdout)


def leave_room(cluster, name, size):
    """Fills the small disk of a node, but for so many bytes. Returns the path of the file that does."""
    with open(os.path.join(cluster.data_path(name), "filler"), "wb") as file:
        os.posix_fallocate(file.fileno(), 0, shutil.disk_usage(file.name).free - size)
    return file.name


def test_engine_refuses_bad_flags_in_one_line(place):
    """Each line names the flag and what is expected."""
    need_redis()
    store = ["--server_addrs", nobody(), "--listen", nobody()]
    for flags, words in [
            (["--engine", "two words"], "1 to 24 letters"),
            (["--engine_lease", "5"], "another --engine flag"),
            (["--engine", NAME, "--engine_lease", "0"], "--engine_lease"),
            (["--engine", NAME, "--engine_listen", "nowhere"], "--engine_listen"),
            (["--engine", NAME, "--engine_dir", place.path("absent")], "a folder that this user can write"),
            (["--engine", NAME, "--engine_program", place.path("absent")], "install the package redis-tools"),
            (["--engine", NAME, "--engine_program", program_that_says(place, "hello")], "prints its version"),
            (["--engine", NAME, "--engine_program", program_that_says(place, "Redis server v=6.0.16")], "version 6.0"),
            (["--engine", NAME, "--notify_keyspace_events", 'K"'], "--notify_keyspace_events"),
            (["--engine_forward_only"], "another --engine flag"),
            (["--engine", NAME, "--engine_import", "a", "--engine_export", "b"], "only one of them"),
            (["--engine", NAME, "--no_flush"], "only its own keys")]:
        run("madkv-redis", [*store, *flags]).refused(EXIT_USAGE, words)
    path = place.path("path")
    os.mkdir(path)
    os.symlink("/usr/bin/setpriv", os.path.join(path, "setpriv"))
    run("madkv-redis", [*store, "--engine", NAME], env={"PATH": path}).refused(EXIT_USAGE, "install the package")
    taken = ["--engine", NAME, "--engine_listen", store[-1]]
    run("madkv-redis", [*store, *taken]).refused(EXIT_ADDRESS, "--engine_listen")


def test_engine_never_starts_on_a_damaged_log(place):
    """Nor with a program that does not run. Each such start gives the lease back."""
    with service_flags() as store, Engine(place, store, *STEADY) as engine:
        member = engine.add()
        for number in range(3):
            member.call("RPUSH", "list", number)
        maker = "Valkey" if b"valkey" in member.call("INFO", "server") else "Redis"
        member.end()
        broken = engine.add("--engine_program", program_that_says(place, f"{maker} server v=99.0"),
                            words="does not start")
        require("--engine_program" in broken.wait_says("does not start") and broken.process.wait() == EXIT_STORAGE,
                broken.log())
        require(member.start().call("LLEN", "list") == 3, "the data are lost")
        member.end()
        for kind, words in (("r", "has a gap: record 2"), ("m", "removed or changed its pairs")):
            engine.delete(engine.keys(kind)[-1])
            member.start(words)
            require("restore a backup" in member.wait_says(words) and member.process.wait() == EXIT_STORAGE,
                    member.log())


def test_engine_of_an_older_version_only_forwards(place):
    """The manifest is rewritten as a newer Redis would leave it. Without an owner, --timeout ends a connection."""
    with service_flags() as store, Engine(place, store, *STEADY) as engine:
        owner = engine.add()
        owner.call("SET", "k", "v")
        key = engine.keys("m")[0]
        engine.call_store(f"PUT {key} " + r"\x01" + r"\x00" * 15 + r"\x63" + r"\x00" * 79)
        older = engine.add("--timeout", "60")
        require("install that version" in older.wait_says("Redis 99.0 wrote the data"), older.log())
        require(older.call("GET", "k") == b"v", "it does not forward")
        owner.end()
        impatient = engine.add("--timeout", "0.2")
        with impatient.speaker() as speaker:
            speaker.send("GET", "k")
            require(speaker.answers.read() == NO_OWNER, "a command without an owner got no error")
        impatient.wait_says("no owner has answered within --timeout")
        require(not engine.keys("o"), "an older engine took over")


def test_engine_refuses_writes_when_its_memory_is_full(place):
    """Reads and pops go on. Clients that do not read their replies are closed, and no other."""
    with service_flags() as store, \
            Engine(place, store, *STEADY, "--engine_memory_mb", "24", "--pipeline_mb", "16") as engine:
        member = engine.add()
        with member.speaker() as speaker, member.speaker() as deaf:
            speaker.call("SET", "large", bytes(MB))
            with contextlib.suppress(ConnectionError):
                while "(--pipeline_mb)" not in member.log():
                    deaf.link.sendall(encode(["GET", "large"]) * 4)
                    require(speaker.call("PING") == "PONG", "another client suffers")
            member.wait_says("(--pipeline_mb)")
            if not os.environ.get("MADKV_REDIS_BUILD") and (os.environ.get("MADKV_BUILD") or "rel") == "rel":
                require(resident_bytes(member.process.pid) < 200 * MB, "unread replies take much memory")
            answers = [speaker.call("RPUSH", "queue", bytes(MB)) for _ in range(30)]
            require(isinstance(answers[-1], Said) and "OOM" in str(answers[-1]), f"the pushes were answered {answers}")
            member.wait_says("raise --engine_memory_mb")
            require(speaker.call("LPOP", "queue") == bytes(MB), "a full engine does not pop")


def test_engine_says_why_redis_has_closed_a_client(place):
    """Redis gets all commands at once, so the replies exceed its own limit before any has left it."""
    with service_flags() as store, Engine(place, store, *STEADY, "--pipeline_mb", "16") as engine:
        member = engine.add()
        with member.speaker() as speaker, member.speaker() as greedy:
            speaker.call("SET", "large", bytes(MB))
            greedy.link.sendall(encode(["GET", "large"]) * 40)
            require(len(greedy.answers.read()) < 40 * MB, "the client got all replies")
            member.wait_says("(--pipeline_mb)")
            require(speaker.call("PING") == "PONG", "another client suffers")


def test_engine_with_a_full_folder_says_so_and_loses_nothing(place):
    """The limit of memory is too high for it. The write that does not fit gets no reply, and is undone."""
    with service_flags() as store, small_folder(place, "2m") as folder, \
            Engine(place, store, *STEADY, "--engine_dir", folder, "--engine_memory_mb", "100") as engine:
        member = engine.add()
        member.wait_says("a snapshot of --engine_memory_mb may not fit")
        with member.speaker() as speaker:
            speaker.call("SET", "k", "small")
            speaker.link.sendall(encode(["SET", "k", bytes(3 * MB)]))
            require(speaker.answers.read() == b"", "the large write was answered")
        require("--engine_dir" in member.wait_says(f"{folder} is full"), member.log())
        require(member.call("GET", "k") == b"small", "the key has changed")
        member.end()
        write(os.path.join(folder, "filler"), "x" * 2 * MB)
        member.start("No space left")
        require("--engine_dir" in member.wait_says("No space left") and member.process.wait() == EXIT_STORAGE,
                member.log())


def test_engine_with_default_limits_fits_a_small_folder(place):
    """Data that do not compress fill the memory, and are overwritten. Then a takeover loads them."""
    with service_flags() as store, small_folder(place, "24m") as folder, \
            Engine(place, store, "--engine_dir", folder) as engine:
        member = engine.add()
        with member.speaker() as speaker:
            answers = [speaker.call("RPUSH", "queue", os.urandom(100_000)) for _ in range(200)]
            require("OOM" in str(answers[-1]) and answers[99] == 100, f"the pushes were answered {answers}")
            speaker.call("LTRIM", "queue", 0, 99)
            for number in range(40):
                require(speaker.pipeline([["LSET", "queue", number, os.urandom(100_000)]] * 10) == ["OK"] * 10, "OOM")
        member.end()
        require(WAS_OWNER not in member.log() and "cannot" not in member.log(), member.log())
        require(member.start().call("LLEN", "queue") == 100, "the data are lost")


def test_engine_only_forwards_on_demand(place):
    """Such a process needs no Redis, and leaves an engine without an owner."""
    with service_flags() as store, Engine(place, store) as engine:
        forwarder = engine.add("--engine_forward_only", "--engine_program", place.path("absent"), "--timeout", "1")
        owner = engine.add()
        require(forwarder.call("SET", "k", "v") == "OK" and owner.call("GET", "k") == b"v", "it does not forward")
        owner.end()
        with forwarder.speaker() as speaker:
            speaker.send("GET", "k")
            require(speaker.answers.read() == NO_OWNER and not engine.keys("o"), "it took over")


def test_engine_keeps_its_lease_and_deletes_garbage_while_the_disks_of_the_cluster_are_full(place):
    """The reply to a write comes once there is room."""
    with place.cluster(1, 1, 1) as cluster, on_small_disks(cluster, ["s0.0"]), \
            Engine(place, store_of(cluster), **OFTEN) as engine:
        member = engine.add()
        with member.speaker() as speaker:
            speaker.call("RPUSH", "queue", 1)
            first = engine.keys("r")[0]
            speaker.call("SET", "padding", bytes(200_000))
            shown(cluster, lambda engine: engine["snapshot_bytes"] > 0)
            require(first in engine.keys("r"), "there is no garbage")
            filler = leave_room(cluster, "s0.0", 4 * MB)
            wait_until("full", lambda: "ERROR" in run("madkv-client", [*engine.store, "--timeout", "0.3"],
                                                      stdin="PUT k v\n").stdout)
            speaker.send("RPUSH", "queue", 2)
            require("free space" in member.wait_says("the cluster's disks are full"), member.log())
            wait_until("rid of the garbage", lambda: first not in engine.keys("r"))
            os.remove(filler)
            require(speaker.read() == 2 and WAS_OWNER not in member.log(), member.log())


def test_engine_waits_while_the_disks_of_the_cluster_are_full(place):
    """To the last byte. The reply comes once there is room."""
    with place.cluster(1, 1, 1) as cluster, on_small_disks(cluster, ["s0.0"]), \
            Engine(place, store_of(cluster), *STEADY) as engine:
        member = engine.add()
        with member.speaker() as speaker:
            speaker.call("RPUSH", "queue", 1)
            take_all_space(cluster, "s0.0")
            speaker.send("RPUSH", "queue", 2)
            require("free space" in member.wait_says("the cluster's disks are full"), member.log())
            os.remove(os.path.join(cluster.data_path("s0.0"), "filler"))
            try:
                speaker.read()
            except EOFError:  # the store may have left a write in doubt
                require(WAS_OWNER in member.log(), "the connection was closed for no reason")
                member.call("RPUSH", "queue", 2)
        wait_until("pushed", lambda: member.call("LRANGE", "queue", 0, -1) == [b"1", b"2"])
