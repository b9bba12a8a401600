"""madkv-redis within the limits of a container, and what `status` says of an engine that no process can own."""

import contextlib
import os
import re
from pathlib import Path

from harness import EXIT_OK, EXIT_STORAGE, EXIT_USAGE, Skip, service_flags
from madkv_redis.engine import NAME, SHORT_LEASE, STEADY, WAS_OWNER, Engine, store_of
from madkv_redis.engine_limit_tests import MB, small_folder
from madkv_redis.engine_tests import shown
from madkv_redis.resp import encode
from lab.checks import require, wait_until
from lab.processes import execute, read, write

IS_RELEASE_BUILD = not os.environ.get("MADKV_REDIS_BUILD") and (os.environ.get("MADKV_BUILD") or "rel") == "rel"


def confine(member, limit):
    """Restarts it with that limit at the root of its cgroups, as in a container. The files are made up, in a mount of
    the test's own, so nothing enforces the limit."""
    script = ('mount -t tmpfs tmpfs /sys/fs/cgroup && cd /sys/fs/cgroup && mkdir memory && '
              f'echo {limit} | tee memory.max > memory/memory.limit_in_bytes && exec "$@"')
    member.end()
    member.command = ["unshare", "-rm", "sh", "-c", script, "sh", *member.command]
    if execute([*member.command[:6], "true"]).status != EXIT_OK:
        raise Skip("this user may not have mounts of its own")
    return member.start()


def peak_bytes(pids):
    """The sum of the most memory that each process has ever had."""
    return sum(int(re.search(r"VmHWM:\s*(\d+)", read(f"/proc/{pid}/status"))[1]) * 1024 for pid in pids)


def wait_told(cluster, kind, *texts):
    """Until `status` has exactly these sentences among its "problems" or "notices"."""
    cluster.wait_for(f"told {texts}", lambda status: tuple(one["text"] for one in status.get(kind, [])) == texts)


def test_engine_stays_within_the_memory_of_its_cgroup(place):
    """Slow readers ask for its longest string. Then a script copies that, which Redis does not refuse."""
    with service_flags() as store, Engine(place, store, *STEADY, "--engine_dir", place.directory) as engine:
        member = confine(engine.add(), 128 * MB)
        size = int(member.call("CONFIG", "GET", "proto-max-bulk-len")[1])
        require(member.call("CONFIG", "GET", "maxmemory")[1] == b"%d" % (32 * MB), "the data do not get a quarter")
        require("proto-max-bulk-len" in str(member.call("SETRANGE", "large", size, "x")), "any string is taken")
        require(member.call("SETRANGE", "large", size - 1, "x") == size, "the longest string is refused")
        require(member.call("GET", "large") == bytes(size - 1) + b"x", "the longest string cannot be read")
        with contextlib.ExitStack() as stack:
            for _ in range(12):
                stack.enter_context(member.speaker()).link.sendall(encode(["GET", "large"]))
            member.wait_says("closed a client's connection")
            require(member.call("PING") == "PONG", "another client suffers")
        peak = peak_bytes([member.process.pid, *member.engine_pids()])
        require(peak < 128 * MB or not IS_RELEASE_BUILD, f"the processes took {peak // MB} MiB")
        with member.speaker() as speaker:
            speaker.send("EVAL", "for i = 1, 2 do redis.call('COPY', 'large', i) end", 0)
            require(speaker.answers.read() == b"", "data that a takeover has no memory for were acknowledged")
        member.wait_says("the last commands are undone")
        require(member.call("DBSIZE") == 1, "the copies have stayed")


def test_engine_honours_a_limit_beyond_the_share_of_its_cgroup(place):
    """On a disk, its files may exceed their share, too."""
    is_on_disk = execute(["stat", "-fc", "%T", place.directory]).stdout.strip() not in ("tmpfs", "ramfs")
    with service_flags() as store, \
            Engine(place, store, *STEADY, "--engine_dir", place.directory, "--engine_memory_mb", "20") as engine:
        member = confine(engine.add(), 32 * MB)
        member.wait_says("exceeds the 12 MiB that are safe")
        require(member.call("CONFIG", "GET", "maxmemory")[1] == b"%d" % (20 * MB), "the flag does not count")
        with member.speaker() as speaker:
            for key in range(140 if is_on_disk else 1):
                require(speaker.call("SET", key, os.urandom(100_000)) == "OK", member.log())


def test_engine_import_stays_within_the_memory_of_its_cgroup(place):
    """A long log of few data, and a short one of many. Redis must not reach the unknown command at its end."""
    wide = b"".join(encode(["SETRANGE", key, 4000, "x"]) for key in range(80_000))
    # The importer polls for the size, so slow commands give it time.
    wide += encode(["SETRANGE", "slow", MB, "x"]) + encode(["BITCOUNT", "slow"]) * 100_000 + encode(["NO.SUCH"])
    with service_flags() as store, small_folder(place, "64m") as folder, \
            Engine(place, store, "--engine_dir", folder) as engine:
        command = confine(engine.add(), 32 * MB).command
        for content, status, words in [(encode(["SET", "k", bytes(100_000)]) * 130, EXIT_STORAGE, "exceeds the 12 MiB"),
                                       (wide, EXIT_USAGE, "the data take over")]:
            Path(place.path("input")).write_bytes(content)
            execute([*command, "--engine_import", place.path("input")]).refused(status, words)


def test_engine_loads_data_that_exceed_the_share_of_its_cgroup(place):
    """They are from a larger host, and can be read and deleted."""
    with service_flags() as store, Engine(place, store, *STEADY, "--engine_dir", place.directory) as engine:
        member = engine.add()
        for key in "ab":
            member.call("SETRANGE", key, 20 * MB, "x")
        confine(member, 64 * MB)
        require("OOM" in str(member.call("SET", "k", "v")) and member.call("STRLEN", "a") > 20 * MB, member.log())
        require([member.call("DEL", key) for key in "ab"] == [1, 1] and WAS_OWNER not in member.log(), member.log())


def test_plain_mode_takes_the_limits_of_its_buffers_from_its_cgroup(place):
    """Clients begin commands that they never end."""
    with service_flags() as store, Engine(place, store) as engine:
        engine.flags = list(store)
        member = confine(engine.add(), 64 * MB)
        member.wait_says("leaves 24 MiB for --pipeline_mb")
        with contextlib.ExitStack() as stack:
            for _ in range(8):
                with contextlib.suppress(ConnectionError):
                    stack.enter_context(member.speaker()).link.sendall(encode(["MSET", *["k", bytes(MB)] * 7])[:-9])
            member.wait_says("all connections together take more")
            require(member.call("PING") == "PONG", "another client suffers")


def test_engine_that_has_filled_its_folder_is_read_exported_restarted_and_emptied(place):
    """--engine_memory_mb is too high for the folder, and the data do not compress."""
    with service_flags() as store, small_folder(place, "4m") as folder, \
            Engine(place, store, *STEADY, "--engine_dir", folder, "--engine_memory_mb", "32") as engine:
        member, count = engine.add(), 0
        with member.speaker() as speaker:
            while (answer := speaker.call("RPUSH", "queue", os.urandom(100_000))) == count + 1:
                count += 1
            require("OOM" in str(answer) and count > 25, f"push {count} was answered {answer}")
        member.wait_says("a takeover would have no room for more files")
        member.end()
        require(execute([*member.command, "--engine_export", place.path("saved")]).status == EXIT_OK, "no export")
        with member.start().speaker() as speaker:
            require(speaker.call("LLEN", "queue") == count, "acknowledged writes are lost")
            require(len(speaker.call("LPOP", "queue", 20)) == 20, "a full engine does not pop")
            wait_until("taking writes again", lambda: speaker.call("SET", "k", "v") == "OK")
        require(WAS_OWNER not in member.log(), member.log())


def test_engine_takes_a_write_that_fits_only_with_a_new_snapshot(place):
    """Snapshot and log would exceed the folder, though each fits."""
    script = "for i = 1, ARGV[1] do redis.call('SET', 'k', string.rep(ARGV[1], 50000)) end return 1"
    with place.cluster(1, 1, 1) as cluster, small_folder(place, "16m") as folder, \
            Engine(place, store_of(cluster), *STEADY, "--engine_dir", folder) as engine:
        member = engine.add()
        with member.speaker() as speaker:
            for _ in range(63):
                speaker.call("RPUSH", "queue", os.urandom(100_000))
            shown(cluster, lambda engine: engine["snapshot_bytes"] > 5 * MB)
            require([speaker.call("EVAL", script, 0, count) for count in (30, 80)] == [1, 1], member.log())
        member.end()
        require(member.start().call("GET", "k") == b"80" * 50000, "the write is lost")


def test_engine_that_no_process_can_own_is_a_problem(place):
    """One that was stopped is none, and one whose owner was killed is a notice."""
    with place.cluster(1, 1, 1) as cluster, small_folder(place, "4m") as folder, \
            Engine(place, store_of(cluster), *SHORT_LEASE, "--engine_dir", folder) as engine:
        member = engine.add()
        member.call("SET", "k", bytes(100_000))
        shown(cluster, lambda engine: engine["keys"] == 1)
        member.kill()
        wait_told(cluster, "notices", f"engine {NAME} has lost its owner")
        wait_told(cluster, "problems")

        forwarder = engine.add("--engine_forward_only")
        wait_told(cluster, "problems", f"engine {NAME} is down: its processes can only forward")
        forwarder.end()

        with contextlib.suppress(OSError):
            write(os.path.join(folder, "filler"), "x" * 4 * MB)
        require(execute(member.command).status == EXIT_STORAGE, "it runs without room")
        wait_told(cluster, "problems", f"engine {NAME} is down: --engine_dir has no room for it")
        require(execute(cluster.command("madkv-admin", "status")).status != EXIT_OK, "status ends with 0")

        os.remove(os.path.join(folder, "filler"))
        require(member.start().call("STRLEN", "k") == 100_000, "the data are lost")
        wait_told(cluster, "problems")
        member.end()
        shown(cluster, lambda engine: engine["owner"] is None)
        wait_told(cluster, "problems")
        wait_told(cluster, "notices")
