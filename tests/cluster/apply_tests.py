"""One file and one command make a cluster (tools/hosts). apply_long_tests.py has the longer scenes, and
tests/unit/hosts the planner's many cases."""

import os
import re
import shlex

from harness import EXIT_FAILED, EXIT_OK, EXIT_UNHEALTHY, EXIT_USAGE, TOOL_TIMEOUT_S, in_own_network, nobody, run
from machines import Machines, built_tree
from lab import cluster as local
from lab.checks import require, wait_until
from lab.processes import execute, living, read, running, write


@in_own_network
def test_apply_makes_a_service_of_empty_machines_with_the_packages(place):
    """Under systemd's units, with keys. A plan alone changes nothing."""
    with Machines(place, "abc") as machines:
        machines.use_packages()
        machines.settings = "key_tags = on\n"
        machines.describe("abc", 1)
        said = machines.run("apply", status=EXIT_FAILED)
        require("found a new, empty cluster" in said and "give --yes" in said, said)
        require(not {"keys", "cluster.hosts.state"} & set(os.listdir(place.directory)), "a plan changed something")
        said = machines.apply("abc", 1)
        execute([*shlex.split(said.rpartition("To call it: ")[2]), "put", "fruit", "apple"]).succeeded()
        blind = ["status", "--manager_addrs", machines.manager_addrs()]
        wait_until("told of the key", lambda: run("madkv-admin", blind).stdout.startswith(
            "NOT HEALTHY: cannot see m.0: it requires a key\n"))
        told = run("madkv-admin", ["topology", "--manager_addrs", machines.manager_addrs(), "--key_file",
                                   place.path("keys/admin.key")]).succeeded()
        require("key tags on" in told and f"s0.1    serving   voter    {machines.net.hosts['b']}:3778" in told, told)


@in_own_network
def test_file_of_hosts_never_claims_success_for_other_nodes_than_its_own(place):
    """A first manager that ends at once, added lines, another `data`, and hosts without their data."""
    with Machines(place, "ab") as machines:
        machines.settings += "keys = none\n"
        machines.describe("a", 1, "a")
        machines.shell("a", f"touch {place.path('disk')}/backer.m.0")
        said = machines.run("start", status=EXIT_FAILED)
        require("m.0 ended; its log's last line: " in said and "is a file" in said, said)
        machines.shell("a", f"rm {place.path('disk')}/backer.m.0")
        machines.run("start")
        machines.describe("abb", 1, "a")
        require("the cluster has 1 replica, the file 3" in machines.run("start", status=EXIT_FAILED), "not told")
        require(machines.nodes_on("b") == 0, "it started nodes that the cluster lacks")
        machines.run("status", status=EXIT_UNHEALTHY)
        require("warning: 10.77.1.2 has s0.1 and s0.2" in machines.run("apply", "--dry_run"), "no warning")

        machines.describe("a", 1, "a")
        right = read(machines.file)
        write(machines.file, right.replace("disk/", "disk/other"))
        machines.run("status", status=EXIT_UNHEALTHY)
        require("but no process there uses" in machines.run("apply", "--yes", status=EXIT_FAILED), "not told")
        write(machines.file, right)
        machines.run("stop")
        write(machines.file, right.replace("disk/", "disk/other"))
        for words in (["start"], ["apply", "--yes"]):
            require("has described a cluster" in machines.run(*words, status=EXIT_FAILED), "it founded another one")
        os.remove(machines.file + ".state")   # released versions wrote none
        said = machines.run("start", status=EXIT_FAILED)
        require(f"write `data = {place.path('disk')}/backer`" in said, said)
        require("found a new, empty cluster" in machines.run("apply", "--found", "--yes"), "it did not found")
        write(machines.file, right)
        machines.run("status", status=EXIT_UNHEALTHY)
        require("backer.s0.0" in machines.shell("a", f"ls {place.path('disk')}").split(), "the old data are gone")


@in_own_network
def test_start_and_the_steps_of_the_runbook_work_beside_dead_machines(place):
    with Machines(place, "abcd") as machines:
        def start(dead, outcome):
            said = machines.run("start", status=EXIT_FAILED)
            require(all(f"host {machines.net.hosts[letter]} cannot be reached" in said for letter in dead)
                    and said.endswith(f"; {outcome}\n"), said)
            return said

        def client(*words):
            return run("madkv-client", ["--manager_addrs", machines.manager_addrs(), "--key_file",
                                        place.path("keys/admin.key"), *words]).succeeded()
        machines.lose("d")
        machines.describe("abd", 1, "a")
        start("d", "nothing was started")
        require(machines.nodes_on("a") == 0 and not os.path.exists(place.path("keys")), "it founded a cluster")

        machines.describe("abc", 1)
        machines.run("start")
        client("put", "fruit", "apple")
        machines.run("stop")
        machines.lose("a")
        start("a", "the other hosts' nodes run")
        require(client("get", "fruit") == "apple\n", "the pair is lost")
        machines.run("log", "s0.1")
        require("would lose its majority" in machines.run("restart", "s0.1", status=EXIT_FAILED), "not refused")
        machines.run("stop", "s0.1", "--force")
        machines.run("start", "s0.1")
        machines.run("stop", "s0.1", "--force")
        machines.shell("b", f"rm -r {place.path('disk')}/backer.s0.1")
        require("it has no data" in start("a", "still down on the other hosts: s0.1"), "no reason")

        machines.run("stop", status=EXIT_FAILED)
        machines.lose("b")
        require("majority lost" in start("ab", "the other hosts' nodes run"), "the state is not told")
        require(machines.nodes_on("c") == 2, "the last machine's nodes do not run")


def test_local_cluster_is_resized_takes_orders_and_ends_as_a_whole(place):
    """Also with a server that was started by hand. A variable that names another cluster is not ignored."""
    tree = built_tree(place.path("tree"))
    for name in ("madkv-client", "madkv-redis"):
        os.symlink(local.program_path(name), os.path.join(tree, ".build", "rel", name))

    def tool(*words, status=EXIT_OK, **env):
        return execute([os.path.join(tree, "tools", "cluster"), *words], joined=True, timeout=TOOL_TIMEOUT_S,
                       env={"MADKV_BUILD": "rel", "MADKV_PROTOCOL": "", **env}).ended_with(status)
    try:
        tool("up", "1", "1", "1")
        tool("client", "put", "fruit", "apple")
        require("up, resized: 3 managers" in tool("up", "3"), "the managers did not grow")
        for words in (["admin", "backup", place.path("backup")], ["client", "dump"], ["status"]):
            require("MADKV_MANAGER_ADDRS" in tool(*words, status=EXIT_USAGE, MADKV_MANAGER_ADDRS=nobody()), f"{words}")
        tool("admin", "checkpoint")
        said = tool("admin", "partitions", "2", "s1.0", f"{nobody()},{nobody()}", "--without_tags", "--no_wait")
        flags = re.search(r"madkv-server (.*)", said)[1].replace("EMPTY-DIRECTORY", place.path("by-hand")).split()
        with running([local.program_path("madkv-server"), *flags]) as by_hand:
            tool("admin", "partitions", "2")
            part = run("madkv-client", ["--server_addrs", re.search(r"s0.0 .* (\S+)", tool("admin", "topology"))[1],
                                        "--timeout", "30", "scan"])
            require(part.status == EXIT_FAILED and "PARTIAL" in part.stderr, f"a scan of one partition: {part}")
            require("up, resized: 1 manager, 2 partitions of 3 replicas" in tool("up", "1", "2", "3"), "not resized")
            pids = {int(pid) for pid in re.findall(r'"pid": (\d+)', read(f"{tree}/.run/cluster.json"))}
            tool("down")
            require(by_hand.poll() == EXIT_OK and len(pids) == 10 and not pids & set(living()), "some still run")
        require("up, with the data it had: 1 manager, 2 partitions of 3" in tool("up"), "not the same cluster")
        require(tool("client", "get", "fruit") == "apple\n", "the pair is lost")
    finally:
        tool("down")
