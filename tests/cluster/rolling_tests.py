"""A running cluster of a released version becomes one of this version, a process at a time under load. How long
clients wait meanwhile is measured. The released programs are built from the repository's history (releases.py).
"""

import contextlib
import json
import os
import sys
import time

import pytest

import releases
from handover_tests import report_pause
from harness import run
from nodes import upgrade
from package_tests import CHECKED, CHECKS
from lab import cluster as local
from lab.checks import end, require, wait_level
from lab.load import judged_load
from lab.processes import execute
from lab.resident import resident

CALLS = 600
CALLS_BETWEEN = 100

pytestmark = pytest.mark.alone


def require_bench(cluster, build):
    """madkv-bench of that build finishes its calls without an error."""
    done = run("madkv-bench", ["--manager_addrs", cluster.manager_addrs, "--workload", "a", "--clients", "4",
                               "--records", "100", "--ops", "1000", "--json"], build=build)
    told = json.loads(done.succeeded().splitlines()[-1])
    require(told["errors"] == 0 and told["missing"] == 0, f"madkv-bench of {build} said {told}")


def require_library(cluster, build):
    """libmadkv.so.0 of that build and its module for Python serve a program."""
    done = execute([sys.executable, "-c", CHECKS, cluster.manager_addrs], joined=True, env=releases.python(build))
    require(done.stdout == CHECKED, f"the module of {build} said {done.stdout!r}")


def require_versions(cluster):
    """The partitions take what no released replica knows. The key is one that the load does not scan."""
    for expected in ("40\n", "80\n"):
        done = run("example-counter", [cluster.manager_addrs, "#visits", "40"], build=os.environ["MADKV_BUILD"])
        require(done.stdout == expected, f"the counter said {done.stdout!r}, {done.stderr!r}; expected {expected!r}")


def require_backup(cluster, build, path):
    """madkv-admin of that build makes one."""
    run("madkv-admin", ["--manager_addrs", cluster.manager_addrs, "backup", path], build=build).succeeded()


def require_programs(cluster, build, release):
    """A client, the monitor, madkv-bench and the library of that build work with a cluster of that release or later."""
    cluster.build = build   # of clients and of the monitor, from here on
    client = cluster.client()
    client.call("PUT both versions")
    require(client.call("GET both") == ["GET both versions"], "a wrong answer")
    cluster.wait_healthy()
    require_bench(cluster, build)
    if release != releases.FORMAT_3:   # whose servers know no checks
        require_library(cluster, build)


def resident_of(place, cluster, release):
    """A resident, unless the servers of that release know no watches."""
    has_watches = release not in (releases.FORMAT_3, releases.FORMAT_4)
    is_followed = release != releases.FORMAT_6   # its cluster stays compatible with 0.1.0
    return resident(cluster.manager_addrs, place.directory, is_followed) if has_watches else contextlib.nullcontext()


def upgrade_all(place, release, protocol, managers_first, is_small=False):
    """Released clients call all the while; clients of both versions use the old cluster and the new one. In the end a
    node goes back, if it can. Pauses count until then: a released server that waits to join its chain may leave reads
    unanswered, and each costs a released client a second."""
    released, new = releases.programs(release), os.environ["MADKV_BUILD"]
    partitions, clients = (1, 2) if is_small else (2, 8)
    with place.cluster(protocol=protocol, partitions=partitions, build=released,
                       env={"MADKV_COMPATIBLE_WITH": "0.1.0" if release == releases.FORMAT_6 else ""}) as cluster:
        with judged_load(place, cluster, clients=clients, keys=8, fresh=0.1) as load, \
                resident_of(place, cluster, release):
            load.wait(CALLS)
            require_programs(cluster, new, release)
            began_ns = time.monotonic_ns()
            for name in cluster.names if managers_first else reversed(cluster.names):
                upgrade(cluster, name)
                cluster.wait_healthy()
                load.wait(CALLS_BETWEEN)
            if not is_small:   # small ones run beside other tests
                report_pause(load, began_ns)
            require_versions(cluster)
            if release == releases.FORMAT_6:   # way_back_tests.py has the later releases
                end(cluster, "s0.0")
                cluster.restart("s0.0", build=released)
                cluster.wait_healthy()
            load.wait(CALLS)
        load.require_after(began_ns)
        for group in cluster.topology.groups:
            wait_level(cluster, group)
        for name, build in (("released", released), ("new", new)):
            require_programs(cluster, build, release)
            if release != releases.FORMAT_3:   # which has no madkv-admin
                require_backup(cluster, build, place.path(name))


def test_released_cluster_is_upgraded_process_by_process_under_load(place):
    """Managers first. No answered write is lost, and no call takes longer than at a rolling restart."""
    upgrade_all(place, releases.FORMAT_3, local.MULTIPAXOS, True)


def test_released_chain_is_upgraded_process_by_process_under_load(place):
    """Servers first."""
    upgrade_all(place, releases.FORMAT_4, local.CHAIN, False)
