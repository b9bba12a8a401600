"""What a cluster uses when nobody asks anything, and what it leaves behind when it ends."""

import contextlib
import os
import statistics
import subprocess
import time

import pytest

from harness import nobody, require_ends_well, run, say
from nodes import come_back
from madkv_redis.resp import Speaker, madkv_redis
from lab import cluster as local
from lab.checks import end, hold, require
from lab.load import judged_load
from lab.processes import children, cpu_s, program_of, running

IDLE_S = 5.0
IDLE_RUNS = 3   # their median counts, since a virtual machine may charge its own stall to the thread that runs
IDLE_SHARE_MAX = 0.02
END_LIMIT_S = 5.0


def own_programs():
    """Process ids of the project's programs that this process started, by a name for each."""
    return {f"{name} {pid}": pid for pid in children(os.getpid()) if (name := program_of(pid)).startswith("madkv-")}


def measure_shares(programs):
    """The share of a core that each program takes in the next IDLE_S."""
    before = {name: cpu_s(pid) for name, pid in programs.items()}
    began = time.monotonic()
    hold(IDLE_S)
    took_s = time.monotonic() - began
    return {name: (cpu_s(pid) - before[name]) / took_s for name, pid in programs.items()}


@pytest.mark.alone   # beside other tests each wakeup finds cold caches, and costs twice as much
def test_idle_programs_use_under_2_percent_of_a_core_each(place):
    """3 managers, 2 x 3 servers and clients that stay connected, after some calls. The sentence is
    about a stretch of time, so this is one of the few tests that let one pass."""
    build = os.environ["MADKV_BUILD"]
    slow = any(kind in build for kind in ("asan", "tsan", "debug"))
    limit = 10 * IDLE_SHARE_MAX if slow else IDLE_SHARE_MAX
    with place.cluster(partitions=2) as cluster, \
            madkv_redis(place, "--manager_addrs", cluster.manager_addrs) as port, Speaker(port) as speaker:
        require(speaker.call("SET", "k", "v") == "OK", "SET went wrong")
        cluster.client().call("GET k")
        with judged_load(place, cluster) as load:
            load.wait(500)
        hold(1.0)
        programs = own_programs()
        require(len(programs) == len(cluster.names) + 2, f"there are {sorted(programs)}")
        runs = [measure_shares(programs) for _ in range(IDLE_RUNS)]
        used = {name: statistics.median(shares[name] for shares in runs) for name in programs}
        cluster.wait_healthy()
        say("of a core: " + ", ".join(f"{name} {100 * share:.1f} %"
                                      for name, share in used.items()))
        greedy = {name: share for name, share in used.items() if share >= limit}
        require(not greedy, f"idle programs use more than {100 * limit:.0f} % of a core: {greedy}")


@pytest.mark.alone
def test_sigterm_ends_every_program_under_load(place):
    """With status 0, in time, without a process left in any of their groups."""
    with place.cluster() as cluster:
        pids = {name: cluster.pid(name) for name in cluster.names}
        with judged_load(place, cluster, clients=4) as load:
            load.wait(500)
            began = time.monotonic()
            for name in cluster.names:
                end(cluster, name)
            took_s = time.monotonic() - began
            come_back(cluster, *cluster.names)
            load.wait(200)
        say(f"{len(pids)} nodes, one after the other, in {took_s:.2f} s")
        require(took_s < END_LIMIT_S, f"ending took {took_s:.1f} s")
        for name, pid in pids.items():
            with contextlib.suppress(ProcessLookupError):
                os.killpg(pid, 0)
                require(False, f"{name} left a process behind")


def test_sigterm_ends_a_server_that_waits_for_its_managers(place):
    """And a manager that waits for the others."""
    topology = local.Topology(3, 1, 3)
    for name in ("s0.0", "m.0"):
        command = [local.program_path(topology.program(name)), *topology.flags(name, place.path(name))]
        with running(command, stderr=subprocess.PIPE) as process:
            require(process.stderr.readline(), f"{name} said nothing and ended")
            require_ends_well(process)


def written_files(pid):
    """Paths of the regular files that a process may write to."""
    paths = set()
    for number in os.listdir(f"/proc/{pid}/fd"):
        with contextlib.suppress(OSError):
            path = os.readlink(f"/proc/{pid}/fd/{number}")
            with open(f"/proc/{pid}/fdinfo/{number}", encoding="ascii") as file:
                flags = next(int(line.split()[1], 8) for line in file if line.startswith("flags"))
            if flags & os.O_ACCMODE != os.O_RDONLY and os.path.isfile(path):
                paths.add(path)
    return paths


def test_no_file_appears_outside_backer_path(place):
    """Not in the working directory, the home, or the temporary directory; none open elsewhere."""
    empty = [place.path("home"), place.path("tmp")]
    for path in empty:
        os.mkdir(path)
    env = {"HOME": empty[0], "TMPDIR": empty[1]}
    with place.cluster(managers=1, env=env) as cluster:
        client = cluster.client()
        client.call("PUT k v")
        for name in cluster.names:
            home = cluster.data_path(name) + "/"
            strange = {path for path in written_files(cluster.pid(name))
                       if not path.startswith(home) and path != cluster.log_path(name)}
            require(not strange, f"{name} writes to {strange}")
        require(not written_files(client.process.pid) - {cluster.log_path("client.0")},
                "the client writes to files")
        for name in cluster.names:
            end(cluster, name)
            home = cluster.data_path(name) + "/"   # while the node runs, a file in it may be renamed
            for entry in [home, *(home + file for file in os.listdir(home))]:
                require(os.stat(entry).st_mode & 0o077 == 0, f"others may read {entry}")
        found = sorted(os.listdir(cluster.directory))
        require(found == ["data", "logs"], f"the working directory holds {found}")
        found = sorted(os.listdir(os.path.join(cluster.directory, "data")))
        require(found == sorted(cluster.names), f"beside the data directories: {found}")
        for path in empty:
            require(not os.listdir(path), f"{path} holds {os.listdir(path)}")


def test_memory_only_service_writes_no_file(place):
    """--backer_path none."""
    address, empty = nobody(), place.path("empty")
    os.mkdir(empty)
    with running(local.alone_command(address), cwd=empty) as process:
        done = run("madkv-client", ["--server_addrs", address], stdin="PUT k v\n")
        require(done.stdout == "PUT k not_found\n", f"answered {done.stdout!r}")
        require(not written_files(process.pid), f"it writes to {written_files(process.pid)}")
        require_ends_well(process)
        require(not os.listdir(empty), f"it left {os.listdir(empty)}")
