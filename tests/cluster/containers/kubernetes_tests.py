"""The page's steps for Kubernetes, judged by programs that were running before."""

import contextlib
import os
import re
import shutil
import signal
import time

import pytest

from containers.kubernetes import Kubernetes, Pod
from containers.page_blocks import blocks_below
from harness import say
from madkv_redis.resp import Said, Speaker
from lab import cluster as local
from lab.checks import at_once, at_work, poll, require, wait_until
from lab.guests import python_module
from lab.processes import execute, read
from lab.resident import resident

IN_POD = "kubectl exec madkv-m-0 -- "


@contextlib.contextmanager
def started(place, protocol=local.MULTIPAXOS, has_wrong_image=False):
    """Gives a cluster after its first start. The test's own programs have a key."""
    with Kubernetes(place) as cluster:
        cluster.shell(f"sed -i 's/=multipaxos/={protocol}/' kubernetes/settings.env")
        first, correction = blocks_below("The first start")
        *steps, status = first.splitlines()
        if has_wrong_image:
            set_tag = """sed -i 's/newTag: "[^"]*"/newTag: "{}"/' kubernetes/kustomization.yaml\n""".format
            cluster.shell(set_tag("wrong") + "\n".join(steps[:2]))
            cluster.twice(set_tag("1") + correction)
            require(cluster.pods["madkv-redis-0"].ask("startup")[0] != 200, "madkv-redis is ready without a cluster")
        cluster.twice("\n".join(steps))
        wait_healthy(cluster, status)
        os.environ["MADKV_KEY_FILE"] = f"{cluster.folder}/keys/redis.key"
        yield cluster
        wait_healthy(cluster, status)
        require(cluster.shell(IN_POD + "madkv-client get fruit") == "apple\n", "the first write is lost")


def wait_healthy(cluster, status):
    at_once(Pod.wait_ready, cluster.pods.values())
    wait_until("healthy", lambda: cluster.pods["madkv-m-0"].execute(*status.removeprefix(IN_POD).split()).status == 0)


@contextlib.contextmanager
def timed_writes(managers):
    """No write may fail or count twice. Prints the longest one."""
    times = []
    with python_module().Client(managers, notice=None) as client:
        before = client.incr("timed")

        def add():
            began = time.monotonic()
            require(client.incr("timed") == before + len(times) + 1, "a write did not count once")
            times.append(time.monotonic() - began)
        with at_work(add, 0.01):
            yield
    say(f"the longest of {len(times)} writes took {1000 * max(times):.0f} ms")


def require_redis_serves(cluster, follows_restore=False):
    """Calls may fail until it has followed a restore, but none may get a wrong value."""
    with Speaker(6379, cluster.pods["madkv-redis-0"].address) as speaker:
        require(speaker.call("AUTH", read(f"{cluster.folder}/keys/redis.password").strip()) == "OK", "not admitted")

        def serves():
            answer = speaker.call("GET", "fruit")
            is_early = isinstance(answer, Said) and "its addresses lead to cluster" in str(answer)
            require(answer == b"apple" or follows_restore and is_early, f"GET has got {answer!r}")
            return answer == b"apple"
        wait_until("serving", serves)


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


def rotate(runtime, heading, managers):
    """The second step has to wait for a program that has only the old key."""
    begin, finish = blocks_below(heading)
    old_key = shutil.copy(os.environ["MADKV_KEY_FILE"], runtime.place.path("old.key"))
    with resident(managers, runtime.place.directory), timed_writes(managers):
        runtime.twice(begin)
        require("with the old key" in runtime.shell(finish, fails=True), "it failed for another reason")
    with timed_writes(managers):
        runtime.twice(finish)
    done = execute([local.program_path("madkv-client"), "--manager_addrs", managers, "--key_file", old_key, "get", "k"])
    require("another cluster's key" in done.stderr, f"the old key got {done}")


@pytest.mark.parametrize("protocol", local.PROTOCOLS)
def test_rotation_of_the_pods_key_fails_no_call(place, protocol):
    with started(place, protocol) as cluster:
        cluster.shell("cp -a keys outdated; mv keys current; ln -s current keys")
        rotate(cluster, "Rotation", cluster.managers)
        secret = cluster.secrets["madkv-keys"]
        said = cluster.shell("ln -sfn outdated keys; ./keys-in-pod rotate keys", fails=True)
        require("lacks the newest key" in said and cluster.secrets["madkv-keys"] == secret, said)
        require_redis_serves(cluster)


def test_pods_get_the_right_image_a_larger_disk_new_settings_and_an_engine(place):
    with started(place, has_wrong_image=True) as cluster, timed_writes(cluster.managers):
        cluster.shell("sed -i s/10Gi/15Gi/ kubernetes/s0.yaml; kubectl apply -k kubernetes", fails=True)
        cluster.follow("A larger disk")
        require(all("20Gi" in str(item) for (kind, name), item in cluster.objects.items()
                    if "madkv-s0" in name and kind != "poddisruptionbudget"), "a claim has its old size")
        cluster.shell("echo NEW=1 >> kubernetes/settings.env; sed -i '/patches/s/#//' kubernetes/kust*\n"
                      "kubectl apply -k kubernetes")
        require(all("NEW" in pod.spec.env for pod in cluster.pods.values()), "a pod has the old settings")
        require("--engine=main" in cluster.pods["madkv-redis-0"].spec.command, "there is no engine")


def test_sidecar_serves_http_in_the_pod_of_an_application(place):
    import yaml  # pylint: disable=import-outside-toplevel  # the first tier lacks it
    with started(place) as cluster:
        cluster.follow("Applications")
        patch = yaml.safe_load(read(f"{cluster.folder}/kubernetes/http-sidecar.yaml"))["spec"]
        patch["template"]["spec"]["securityContext"] = {"fsGroup": 2000}   # the application's own
        pod = Pod(cluster, "shop-0", patch)
        wait_until("started", lambda: pod.ask("startup")[0] == pod.ask("liveness")[0] == 200)
        said = pod.execute("curl", "--silent", "http://127.0.0.1:3680/v1/keys/fruit").succeeded()
        require(said == "apple", f"curl has got {said!r}")
        pod.delete()


def kill(cluster, *names):
    for name in names:
        cluster.pods.pop(name).stop(signal.SIGKILL)


def test_pods_lose_volumes_get_a_partition_and_all_die(place):
    with started(place) as cluster, resident(cluster.managers, place.directory) as program:
        cluster.follow("A volume is lost")
        require("votes again" in cluster.pods["madkv-s0-1"].log(), "it was ready before it voted")
        cluster.follow("One more partition")
        program.require_works()
        cluster.shell(blocks_below("A volume is lost")[0].replace("-s0", "-m"))
        require("exists already" in cluster.shell(IN_POD + "madkv-admin bootstrap"), "it bootstrapped again")

        at_once(Pod.wait_ready, cluster.nodes())
        kill(cluster, *(pod.spec.hostname for pod in cluster.nodes() if not pod.spec.hostname.endswith("-0")))
        wait_until("stopped", lambda: "majority" in cluster.pods["madkv-m-0"].execute("madkv-admin", "status").stdout)
        for pod in cluster.nodes():
            answers = pod.ask("liveness"), pod.ask("readiness")
            require(answers == ((200, "ok\n"),) * 2, f"{pod.spec.hostname} is left alone, and answers {answers}")
        kill(cluster, *cluster.pods)
        cluster.reconcile()


def sizes(cluster):
    return {name: item["spec"]["replicas"] for (kind, name), item in cluster.objects.items() if kind == "statefulset"}


@pytest.mark.long
def test_pods_are_resized_by_steps_that_another_apply_keeps(place):
    grow, shrink = blocks_below("More or fewer replicas")
    with started(place) as cluster, timed_writes(cluster.managers):
        for block, count in ((grow, 5), (shrink, 3)):
            cluster.twice(block)
            cluster.shell("kubectl apply -k kubernetes")
            require(sizes(cluster) == {"madkv-m": 3, "madkv-s0": count}, f"the sizes are {sizes(cluster)}")
            require(f"--server_rf={count}" in cluster.pods["madkv-m-0"].spec.command, "a restore has another size")
            wait_healthy(cluster, "madkv-admin status")
        cluster.follow("One more partition")
        cluster.follow("One partition less")
        left = [*cluster.objects, *cluster.pods["madkv-m-0"].spec.command]
        require("madkv-s1" not in str(left), f"s1 is still among {left}")
        require("expected 1, 3" in cluster.shell("./write-sizes 4", fails=True), "it took an even number")


def follow_and_restore(runtime, heading, in_tools, restore):
    """Undoes a wrong write twice: by its prefix, and by a new cluster. in_tools: runs a command beside the backups."""
    begin, undo = blocks_below(heading)

    def directories():
        return re.findall(r"^moments-\w+$", runtime.shell(in_tools + "ls /backups"), re.M)

    def wait_restorable(name):
        """Waits until that directory has the present. Returns its newest time, in milliseconds."""
        wanted = time.time() * 1000

        def newest():
            said = runtime.shell(f"{in_tools}madkv-admin check /backups/{name} --json || true")
            return max((ms for ms in map(int, re.findall(r'"to_ms":(\d+)', said)) if ms > wanted), default=0)
        return poll(newest, 120, f"{name} lacks the present", 0.5)

    def require_fruit():
        require(runtime.shell(in_tools + "madkv-client get fruit") == "apple\n", "the fruit is not back")
    runtime.twice(begin)
    (first,) = directories()
    choice = f"BACKUP={first} UNTIL=@{wait_restorable(first) / 1000:.3f} PREFIX=fruit\n"
    runtime.shell(in_tools + "madkv-client delete fruit")
    runtime.twice(choice + undo)
    require_fruit()
    runtime.shell(in_tools + "madkv-client put fruit rotten")
    wait_restorable(first)
    runtime.shell(choice + restore)
    require_fruit()
    (second,) = wait_until("following the new cluster", lambda: set(directories()) - {first})
    wait_restorable(second)


def test_follower_in_a_pod_restores_a_moment_and_follows_the_new_cluster(place):
    with started(place) as cluster:
        follow_and_restore(cluster, "A follower", "kubectl exec madkv-follow-0 -- ",
                           "POD=madkv-follow-0\n" + blocks_below("Restore")[1])
        before = cluster.pods["madkv-follow-0"]
        cluster.shell("./restart-pods")
        require(cluster.pods["madkv-follow-0"] is not before, "a rotation would leave the follower its old key")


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
    """Its resident has a key that the nodes get and lose while they run."""
    with started(place) as cluster:
        cluster.follow("Applications")
        os.environ["MADKV_KEY_FILE"] = shutil.copy(f"{cluster.folder}/keys/shop.key", place.directory)
        status = [local.program_path("madkv-admin"), "--manager_addrs", cluster.managers, "status"]
        wait_until("admitted", lambda: execute(status).status == 0)
        require_redis_serves(cluster)
        cluster.follow("One more partition")
        cluster.follow("Backups")
        choice, restore, end = blocks_below("Restore")
        backups = [name for name in cluster.twice(choice).split() if name.endswith("Z")]
        require(len(backups) == 2, f"two jobs have made {backups}")
        cluster.shell(restore, fails=True)
        require_redis_serves(cluster)
        restore = f"BACKUP={backups[0]}\n{restore}"
        with resident(cluster.managers, place.directory) as program, program.restored():
            cluster.shell(restore.replace("madkv-admin bootstrap", "false"), fails=True)
            require_waits_for_bootstrap(cluster)
            cluster.shell(restore)
        cluster.shell(restore)
        cluster.twice(end)
        require_redis_serves(cluster, follows_restore=True)
        cluster.twice("./keys-in-pod remove keys shop")
        wait_until("refused", lambda: "key_refused" in execute([*status, "--json"]).stdout)
