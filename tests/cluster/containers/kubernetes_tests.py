"""The page's steps for Kubernetes, judged by programs that were running before."""

import contextlib
import os
import shutil
import signal
import time

import pytest

from containers.kubernetes import Kubernetes, Pod
from containers.runtime import commands_below
from harness import say
from madkv_redis.resp import Speaker
from lab import cluster as local
from lab.checks import at_once, at_work, require, wait_until
from lab.guests import python_module
from lab.processes import execute, read
from lab.resident import resident

IN_POD = "kubectl exec madkv-m-0 -- "


@contextlib.contextmanager
def started(place, protocol=local.MULTIPAXOS):
    """Gives a cluster after its first start. The test's own programs have a key."""
    with Kubernetes(place) as cluster:
        cluster.shell(f"sed -i 's/: multipaxos/: {protocol}/' kubernetes/cluster.yaml")
        *steps, status = commands_below("The first start")[0]
        for line in steps:
            cluster.run(line)
        wait_healthy(cluster, status)
        os.environ["MADKV_KEY_FILE"] = f"{cluster.folder}/keys/redis.key"
        yield cluster
        wait_healthy(cluster, status)
        require(cluster.run(IN_POD + "madkv-client get fruit") == "apple\n", "the first write is lost")


def wait_healthy(cluster, status):
    at_once(Pod.wait_ready, cluster.pods.values())
    wait_until("healthy", lambda: cluster.pods["madkv-m-0"].execute(*status.removeprefix(IN_POD).split()).status == 0)


@contextlib.contextmanager
def timed_writes(managers):
    """No write may fail or count twice. Prints the longest one."""
    times = []
    with python_module().Client(managers, notice=None) as client:
        def add():
            began = time.monotonic()
            require(client.incr("timed") == len(times) + 1, "a write did not count once")
            times.append(time.monotonic() - began)
        with at_work(add, 0.01):
            yield
    say(f"the longest of {len(times)} writes took {1000 * max(times):.0f} ms")


def require_redis_serves(cluster):
    with Speaker(6379, cluster.pods["madkv-redis-0"].address) as speaker:
        require(speaker.call("AUTH", read(f"{cluster.folder}/keys/redis.password").strip()) == "OK", "not admitted")
        require(speaker.call("GET", "fruit") == b"apple", "madkv-redis lacks the first write")


def upgrade(place, protocol):
    with started(place, protocol) as cluster, resident(cluster.managers, place.directory), \
            timed_writes(cluster.managers):
        before = {pod.address for pod in cluster.pods.values()}
        cluster.follow("Upgrade")
        require(not before & {pod.address for pod in cluster.pods.values()}, "a pod was not replaced")
        require_redis_serves(cluster)


@pytest.mark.cases("protocol", multipaxos=local.MULTIPAXOS, chain=local.CHAIN)
def test_rolling_update_of_pods_fails_no_call(place, protocol):
    upgrade(place, protocol)


@pytest.mark.cases("protocol", raft=local.RAFT, quepaxa=local.QUEPAXA)
def test_rolling_update_of_pods_fails_no_call_with_other_protocols(place, protocol):
    upgrade(place, protocol)


def kill(cluster, *names):
    for name in names:
        cluster.pods.pop(name).stop(signal.SIGKILL)


def test_pods_lose_volumes_get_a_partition_and_all_die(place):
    with started(place) as cluster, resident(cluster.managers, place.directory) as program:
        cluster.follow("A volume is lost")
        require("votes again" in cluster.pods["madkv-s0-1"].log(), "it was ready before it voted")
        cluster.follow("One more partition")
        program.require_works()
        for line in commands_below("A volume is lost")[0]:
            cluster.run(line.replace("-s0", "-m"))
        require("exists already" in cluster.run(IN_POD + "madkv-admin bootstrap"), "it bootstrapped again")

        at_once(Pod.wait_ready, cluster.nodes())
        kill(cluster, *(pod.spec.hostname for pod in cluster.nodes() if not pod.spec.hostname.endswith("-0")))
        wait_until("stopped", lambda: "majority" in cluster.pods["madkv-m-0"].execute("madkv-admin", "status").stdout)
        for pod in cluster.nodes():
            answers = pod.ask("liveness"), pod.ask("readiness")
            require(answers == ((200, "ok\n"),) * 2, f"{pod.spec.hostname} is left alone, and answers {answers}")
        kill(cluster, *cluster.pods)
        cluster.reconcile()


def require_waits_for_bootstrap(cluster):
    manager = cluster.pods["madkv-m-0"]
    wait_until("advised", lambda: "madkv-admin bootstrap" in manager.execute("madkv-admin", "status").stdout)
    require(manager.execute("madkv-client", "--timeout=3", "put", "k", "v").status != 0, "empty volumes serve")
    for pod in cluster.nodes():
        answers = pod.ask("liveness")[0], pod.ask("readiness")[0]
        require(answers == (200, 503), f"{pod.spec.hostname} answers {answers}")
    writer = execute([local.program_path("madkv-admin"), "bootstrap", "--manager_addrs", cluster.managers])
    require(writer.status == 1 and "lacks the right admin" in writer.stderr, f"an application's key got {writer}")


def test_pods_on_empty_volumes_wait_and_take_a_restore(place):
    """Its resident has a key that the nodes get and lose by an update of their Secret."""
    with started(place) as cluster:
        cluster.follow("Applications")
        os.environ["MADKV_KEY_FILE"] = shutil.copy(f"{cluster.folder}/keys/shop.key", place.directory)
        status = [local.program_path("madkv-admin"), "--manager_addrs", cluster.managers, "status"]
        wait_until("admitted", lambda: execute(status).status == 0)
        require_redis_serves(cluster)
        cluster.follow("One more partition")
        cluster.follow("Backups")
        choice, check, restore = commands_below("Restore")
        backup = [cluster.run(line) for line in choice][-1].split()[0]
        with resident(cluster.managers, place.directory) as program, program.restored():
            for line in check + restore:
                if line.endswith("bootstrap"):
                    require_waits_for_bootstrap(cluster)
                cluster.run(line.replace("$BACKUP", backup))
        require_redis_serves(cluster)
        for line in commands_below("Applications")[0][:2]:
            cluster.run(line.replace("add /keys shop write", "remove /keys shop"))
        wait_until("refused", lambda: "key_refused" in execute([*status, "--json"]).stdout)
