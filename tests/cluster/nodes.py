"""What several tests do to the nodes of a cluster."""

import glob
import json
import os
import shutil

from harness import EXIT_OK, changed, run, say
from lab.checks import WAIT_TIMEOUT_S, Failure, end, figures_of, kill, require, wait_until

SERVERS = ("s0.0", "s0.1", "s0.2")   # of a cluster with one partition of three
IN_LMDB = {"MADKV_COMPATIBLE_WITH": "0.5.0"}   # the environment of a cluster whose pairs stay in LMDB
GAP_LIMIT_S = 10.0   # generous, for CI; the figure is printed, and it should be under 3


def flags_of(cluster, name, directory=None, **changes):
    """Flags of a node, on its own directory or another one, with other values for some."""
    return changed(cluster.topology.flags(name, directory or cluster.data_path(name)), **changes)


def run_node(cluster, name, directory=None, **changes):
    """Runs the program of a node with such flags to its end."""
    return run(cluster.topology.program(name), flags_of(cluster, name, directory, **changes))


def sorted_files(cluster, name):
    """The paths of a replica's sorted files."""
    return glob.glob(os.path.join(glob.escape(cluster.data_path(name)), "state", "*.sorted"))


def state_files(cluster, name):
    """The paths of all files that hold a replica's state."""
    return [os.path.join(cluster.data_path(name), "state", "data.mdb"), *sorted_files(cluster, name)]


def is_sorted(cluster, name):
    """Whether a server that runs has its pairs in sorted files."""
    return "state.files" in figures_of(cluster, name)


def wait_sorted(cluster, *names):
    """Until these servers have."""
    wait_until("in sorted files", lambda: all(is_sorted(cluster, name) for name in names))


def restart(cluster, *names):
    """Starts nodes again, and does not wait for them."""
    for name in names:
        cluster.restart(name)


def come_back(cluster, *names):
    """Starts nodes again, and waits until the cluster is healthy."""
    restart(cluster, *names)
    cluster.wait_healthy()


def healthy_status(addresses):
    """What `madkv-admin status` says once it finds the cluster healthy: it takes a node that is slow for down."""
    def find():
        done = run("madkv-admin", ["--manager_addrs", addresses, "--json", "status"])
        return done.status == EXIT_OK and json.loads(done.stdout)
    status = wait_until(f"healthy by madkv-admin and {addresses}", find)
    require(status["healthy"], f"madkv-admin ended well, and said {status}")
    return status


def wipe(cluster, name):
    """Kills a node and takes its directory away; returns when it was killed."""
    killed_ns = kill(cluster, name)
    shutil.rmtree(cluster.data_path(name))
    return killed_ns


def lose_disk(cluster, name):
    """Kills a node, and starts it again on an empty directory."""
    wipe(cluster, name)
    cluster.restart(name)


def upgrade(cluster, name):
    """Ends a node of a released version in order, if it runs, and starts it again with this version's program."""
    if cluster.is_running(name):
        end(cluster, name)
    cluster.restart(name, build=os.environ["MADKV_BUILD"])


def wait_end(cluster, name, status, timeout_s=WAIT_TIMEOUT_S):
    """Waits until a node ends by itself, which it has to with that status."""
    wait_until(f"ended ({name})", lambda: not cluster.is_running(name), timeout_s)
    require(cluster.exit_status(name) == status,
            f"{name} ended with {cluster.exit_status(name)}, not {status}: {cluster.log(name)[-500:]}")
    cluster.kill(name)   # so that the cluster takes this end for meant


def die_at(cluster, name, point, timeout_s=WAIT_TIMEOUT_S):
    """Starts a node so that it dies at that crash point (actors/os/crash.h), and waits until it has."""
    cluster.restart(name, env={"MADKV_CRASH_AT": point})
    try:
        wait_end(cluster, name, -9, timeout_s)
    except Failure as error:
        raise Failure(f"at {point}: {error}") from error


def report_gap(load, since_ns, limit_s=GAP_LIMIT_S):
    """Says how long the client waited that noticed a fault most, and requires that it was less than the limit."""
    gap_s = load.longest_gap_s(since_ns)
    say(f"longest time a client went without an answer: {gap_s:.3f} s; "
        f"{load.answered} calls, {load.answered_after(since_ns)} of them after the fault")
    require(gap_s < limit_s, f"a client went without an answer for {gap_s:.2f} s")
