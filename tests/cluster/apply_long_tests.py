"""Each change of a cluster by one edit and one `apply`, under load. `just test-apply` runs these."""

import contextlib
import os
import re
import shutil
import subprocess

import pytest

import releases
from harness import EXIT_FAILED, EXIT_OK, EXIT_UNHEALTHY, in_own_network, say
from machines import Machines, built_tree
from lab import cluster as local, revisions
from lab.checks import require
from lab.processes import execute, running

pytestmark = pytest.mark.long


def require_nodes(machines, **counts):
    found = {letter: machines.nodes_on(letter) for letter in counts}
    require(found == counts, f"so many nodes run: {found}")


@in_own_network
def test_apply_changes_replicas_and_partitions_and_takes_that_back(place):
    """3 to 5 replicas and back, 2 to 4 partitions and back. Retired servers are stopped, and their data stay."""
    with Machines(place, "abcde") as machines:
        machines.apply("abc", 2)
        with machines.loaded():
            machines.apply("abcde", 2)
            require_nodes(machines, a=3, d=2, e=2)
            machines.apply("abc", 2)
            require_nodes(machines, a=3, d=0, e=0)
            machines.apply("abc", 4)
            require_nodes(machines, a=5)
            machines.apply("abc", 2)
            require_nodes(machines, a=3)
        machines.shell("d", f"test -f {place.path('disk')}/backer.s1.3/data.mdb")
        machines.shell("a", f"test -f {place.path('disk')}/backer.s3.0/data.mdb")


@in_own_network
def test_apply_replaces_a_dead_machine_under_systemd(place):
    """Before that, one node is stopped and started. The operator's own lines in cluster.env stay."""
    with Machines(place, "abcd") as machines:
        machines.use_packages()
        machines.shell("a", "cd /etc; mkdir madkv; "
                            "printf 'BACKUPS_KEPT=3\\nMORE_FLAGS=--spin_us 0\\n' >madkv/cluster.env")
        machines.apply("abc", 1)
        require("s0.1 stopped" in machines.run("stop", "s0.1"), "not stopped")
        require("would lose its majority" in machines.run("stop", "s0.2", status=EXIT_FAILED), "not refused")
        require(re.search(r"s0\.1 +\S+ +not running", machines.run("status", status=EXIT_UNHEALTHY)), "not named")
        require("s0.1 started" in machines.run("start", "s0.1"), "not started")
        require(machines.run("log", "s0.1").count("listening on") == 2, "not its log")

        with machines.loaded():
            machines.lose("b")
            machines.apply("adc", 1, "adc")
        settings = machines.shell("a", "cat /etc/madkv/cluster.env").splitlines()
        require({f"MANAGER_ADDRS={machines.manager_addrs('adc')}", "BACKUPS_KEPT=3", "MORE_FLAGS=--spin_us 0"}
                <= set(settings), f"cluster.env has {settings}")


@in_own_network
def test_apply_restarts_for_a_new_package_and_units_lose_their_keys(place):
    """A package replaces the program's file, and only its nodes restart. A retired server's unit is disabled."""
    with Machines(place, "abc") as machines:
        machines.use_packages()
        machines.apply("abc", 1, "a")
        program = shutil.which("madkv-server")
        shutil.copy(program, program + ".new")
        with open(program + ".new", "ab") as file:
            file.write(b"another build")
        os.replace(program + ".new", program)
        said = machines.apply("a", 1, "a")
        require("restart s0.0" in said and "restart m.0" not in said, said)
        require(machines.shell("b", "ls /etc/systemd/system/*.wants") == "", "a retired server starts with its host")
        for mode in ("optional", "none"):
            machines.run("restart", mode)
        execute(["madkv-admin", "status", "--manager_addrs", machines.manager_addrs("a")]).succeeded()
        shutil.rmtree(place.path("keys"))
        execute(["madkv-admin", "keys", "new", place.path("keys")]).succeeded()
        machines.run("keys")
        for mode in ("optional", "required"):
            machines.run("restart", mode)
        require("#!version" in machines.shell("a", "cat /etc/madkv/keys/clients"), "the managers lack the new list")
        execute(["madkv-admin", "status", "--manager_addrs", machines.manager_addrs("a"), "--key_file",
                 place.path("keys/admin.key")]).succeeded()


@in_own_network
def test_apply_replaces_all_managers(place):
    """Without the state file, as in a cluster that a released version founded. Then all start from the new file."""
    with Machines(place, "abcdef") as machines:
        machines.apply("abc", 1)
        os.remove(machines.file + ".state")
        with machines.loaded():
            machines.apply("abc", 1, "def")
        require_nodes(machines, a=1, b=1, c=1, d=1, e=1, f=1)
        machines.run("restart", "s0.1")
        machines.run("stop")
        machines.run("start")


@in_own_network
def test_released_clients_follow_the_replacement_of_all_machines(place):
    """They also know the new managers afterwards: the leader that they have found moves again."""
    builds = [releases.programs(release) for release in releases.since(releases.FORMAT_8)]
    with Machines(place, "abcdef") as machines, contextlib.ExitStack() as stack:
        machines.apply("abc", 1)
        os.environ["MADKV_KEY_FILE"] = place.path("keys/admin.key")
        clients = [stack.enter_context(local.Client(machines.manager_addrs(), build=build)) for build in builds]
        for servers in ("def", "bca"):
            machines.describe(servers, 1, "def")
            with running([*machines.command, "apply", machines.file, "--yes"]) as applying:
                while applying.poll() is None:
                    for client in clients:
                        client.call("PUT k v")
                require(applying.returncode == EXIT_OK, f"apply ended with {applying.returncode}")
        for client in clients:
            require(client.call("GET k") == ["GET k v"], "the pair is lost")


@in_own_network
def test_apply_upgrades_a_cluster_that_3015e02_started(place):
    """The edit names another tree, and a third partition, which the old managers could not add safely."""
    build = releases.programs(releases.FORMAT_6)
    old = built_tree(place.path("old"), revisions.source_of(build), build)
    with Machines(place, "abc") as machines:
        settings = machines.settings
        machines.settings = settings.replace(place.path("tree"), old)
        machines.describe("abc", 2)
        execute([f"{old}/tools/hosts/remote", "start", machines.file], env={"MADKV_BUILD": "rel"}).succeeded()
        said = machines.run("apply")   # it first warns that these managers offer no lease
        require(said.splitlines()[-1].startswith("Nothing to do"), f"it wants to change the released cluster: {said}")
        with machines.loaded():
            machines.settings = settings
            said = machines.apply("abc", 3)
        require(said.count("for the new version") == 12, said)   # six turns, in the plan and when they are taken
        nodes = local.nodes_in(local.read_status(machines.manager_addrs()))
        versions = {node["figures"]["replica.version"] for node in nodes.values()}
        own = execute([local.program_path("madkv-server"), "--version"]).succeeded().split()[1]
        require(len(nodes) == 12 and versions == {own}, f"{len(nodes)} nodes run {versions}")


def apply_with_kills(machines):
    """Each run is killed as soon as it begins its second step. Returns the steps at which that happened."""
    killed = []
    while True:
        with running([*machines.command, "apply", machines.file, "--yes"], stdout=subprocess.PIPE,
                     stderr=subprocess.STDOUT, text=True) as process:
            said = []
            for line in process.stdout:
                said.append(line)
                if line.startswith("[2/"):
                    process.kill()
                    killed.append(line.partition("] ")[2].strip())
                    break
            else:
                require(process.wait() == EXIT_OK, f"after kills at {killed} it said: {''.join(said)}")
                return killed


@in_own_network
def test_apply_goes_on_after_a_kill_at_each_of_its_steps(place):
    """Of a founding, and of two edits that have every other kind of step that a tree needs."""
    with Machines(place, "abcde") as machines:
        machines.describe("abc", 2, "a")
        killed = apply_with_kills(machines)
        with machines.loaded():
            machines.describe("abcde", 1, "a")
            killed += apply_with_kills(machines)
            require_nodes(machines, a=2, b=1, d=1, e=1)
            machines.settings += "far_ms = 10\nkey_tags = on\n"
            machines.describe("adb", 2, "a")
            killed += apply_with_kills(machines)
            require_nodes(machines, a=3, b=2, c=0, d=2, e=0)
        say(f"killed {len(killed)} times: {'; '.join(killed)}")
        kinds = {step.split()[0] for step in killed}
        # A step "wait" comes only if the cluster is slower than the command. A kill at "start" also hits a change.
        require(kinds >= {"copy", "found", "start", "order", "stop", "tell", "restart", "turn"}, f"{kinds}")
        require(machines.run("apply").startswith("Nothing to do"), "something is left")
