"""The managers change like any group, and are rebuilt from the servers."""

import contextlib
import json
import os
import re
import shlex
import shutil

import pytest

import releases
from harness import EXIT_FAILED, EXIT_OK, EXIT_USAGE, in_own_network, nobody, run
from machines import Machines
from lab import cluster as local
from lab.checks import require, wait_until
from lab.processes import execute, running
from lab.resident import resident

EXIT_IDENTITY = 3


def call(machines, managers, *words, key="admin"):
    return run("madkv-client", ["--manager_addrs", machines.manager_addrs(managers), "--timeout", "30", "--key_file",
                                machines.place.path(f"keys/{key}.key"), *words])


def admin(machines, managers, *words):
    return run("madkv-admin", [*words, "--manager_addrs", machines.manager_addrs(managers), "--key_file",
                               machines.place.path("keys/admin.key")]).succeeded()


def kill(machines, letter, name):
    pid = re.search(rf"{name} +\S+ +process (\d+)", machines.run("status"))[1]
    machines.shell(letter, f"kill -KILL {pid}")


@in_own_network
def test_managers_of_chains_go_from_one_to_three_to_five_and_back(place):
    """Chains need the managers for each lease. Their servers were started with the address of the first one alone."""
    with Machines(place, "abcdef") as machines:
        machines.settings += "protocol = chain\n"
        machines.apply("bcd", 1, "a")
        with machines.loaded():
            require("give clients the managers' new list" in machines.apply("bcd", 1, "abc"), "no word on clients")
        with resident(machines.manager_addrs(), place.directory):
            kill(machines, "b", "s0.0")
            machines.lose("a")
            call(machines, "abc", "put", "fruit", "apple").succeeded()   # the other managers have cut s0.0 out
            machines.apply("bcd", 1, "ebcdf")
            machines.shell("c", f"rm -r {place.path('disk')}/backer.m.2")
            kill(machines, "c", "m.2")
            machines.apply("bcd", 1, "ebcdf")
            machines.apply("bcd", 1, "e")
        require(machines.nodes_on("b") == machines.nodes_on("e") == 1, "retired managers still run")
        machines.run("stop")
        machines.shell("e", f"rm {place.path('disk')}/backer.m.0/topology")   # no peer can tell how it was founded
        machines.run("start")
        require(call(machines, "e", "get", "fruit").succeeded() == "apple\n", "the pair is lost")


@in_own_network
def test_apply_rebuilds_the_managers_and_replaces_a_machine_that_died_with_them(place):
    """After a resize, with credentials, under systemd's units. Afterwards the cluster takes orders again."""
    with Machines(place, "abcd") as machines:
        machines.use_packages()
        machines.settings += "key_tags = off\n"
        machines.apply("abc", 2)
        machines.apply("abc", 1)
        for name in ("kept", "gone"):
            admin(machines, "abc", "keys", "add", place.path("keys"), name, "write")
        admin(machines, "abc", "keys", "remove", place.path("keys"), "gone")
        machines.run("apply", "--yes", "--rebuild")
        require("lost." not in machines.shell("c", "ls /var/lib/madkv/m.2/"), "managers that answer were rebuilt")
        with machines.loaded():
            machines.run("stop", "m.1")
            machines.shell("b", "rm -r /var/lib/madkv/m.1/*")
            machines.shell("a", "ip address flush scope global")   # a dead machine refuses no connection
            machines.lose("a")
            machines.describe("dbc", 1, "dbc")
            require("--rebuild" in machines.run("apply", "--yes", status=EXIT_FAILED), "the way is not named")
            said = machines.run("apply", "--yes", "--rebuild")
            require("the disks of s0.0 are lost for good" in said and "not as the plan expected" not in said, said)
            machines.shell("c", "test -f /var/lib/madkv/m.2/lost.*/data.mdb")
            for letter in "bc":
                machines.shell(letter, "rm -r /var/lib/madkv/s1.*/*")
            machines.apply("dbc", 2, "dbc")
        call(machines, "dbc", "put", "fruit", "apple", key="kept").succeeded()
        require(call(machines, "dbc", "get", "fruit", key="gone").status != EXIT_OK, "a removed key is back")


def manager_command(line, directory):
    return [local.program_path("madkv-manager"), *shlex.split(line.replace("COPIED-DIRECTORY", directory))[1:]]


@pytest.mark.parametrize("protocol", ["raft", "chain"])
def test_rebuild_by_hand_and_neither_old_directory_serves_again(place, protocol):
    """The only manager is lost. Its directory returns, and later so does the one that `rebuild` made."""
    with place.cluster(managers=1, partitions=1, protocol=protocol) as cluster, contextlib.ExitStack() as stack:
        cluster.client().call("PUT fruit apple")
        stack.enter_context(resident(cluster.manager_addrs, place.directory))
        seat = f"{cluster.topology.address('m.0')},{cluster.topology.p2p_address('m.0')}"

        def rebuild(*words, source=cluster.data_path("s0.1")):
            return run("madkv-admin", ["rebuild", source, place.path("new"), *words, "--json"])
        rebuild("m.1", seat).refused(EXIT_USAGE, "from m.0 on")
        rebuild("m.0", seat, "--lost", "s7.0").refused(EXIT_USAGE, "a node of this cluster")
        rebuild("m.0", seat, source=place.directory).refused(EXIT_IDENTITY, "holds no topology")
        rebuild("m.0", seat).refused(EXIT_FAILED, "a majority of them answers")
        cluster.kill("m.0")
        if protocol == "chain":
            cluster.pause("s0.2")
            rebuild("m.0", seat, "--lost", "s0.2").refused(EXIT_FAILED, "madkv-admin salvage")
            cluster.resume("s0.2")
        line = json.loads(rebuild("m.0", seat).succeeded())["command"]
        shutil.copytree(place.path("new"), place.path("copy"))
        with running(manager_command(line, place.path("copy"))):
            require(cluster.client().call("SWAP fruit pear") == ["SWAP fruit apple"], "the pair is lost")
            wait_until("known to the servers", lambda: all(
                node["figures"].get("topology.rebuilds") == 1 for name, node in
                local.nodes_in(local.read_status(cluster.manager_addrs)).items() if name != "m.0"))
            stack.close()   # judges the resident while the rebuilt manager runs
        for directory, text in ((cluster.data_path("m.0"), "rebuilt since"), (place.path("new"), "newer managers")):
            execute(manager_command(line, directory)).refused(EXIT_IDENTITY, text)


def test_order_is_refused_while_a_manager_is_down_or_old(place):
    """It changes nothing then."""
    with place.cluster(partitions=1, rf=1) as cluster:
        def order(*words):
            return run("madkv-admin", ["managers", *words, "--manager_addrs", cluster.manager_addrs])
        new = ["m.3", f"{nobody()},{nobody()}", "m.4", f"{nobody()},{nobody()}"]
        order("4").refused(EXIT_USAGE, "1, 3, 5, 7 or 9")
        order("5", "s0.3", new[1]).refused(EXIT_USAGE, "the name of a manager")
        order("5", *new[:2]).refused(EXIT_FAILED, "m.4 has no addresses")
        cluster.kill("m.1")
        order("5", *new).refused(EXIT_FAILED, "m.1 at")
        shutil.rmtree(cluster.data_path("m.1"))
        require(order("3").succeeded() == "The cluster has 3 managers.\n", "the order was taken")


def test_released_servers_and_clients_go_on_while_the_managers_grow(place):
    """The managers are upgraded first; until then the order is refused."""
    old = releases.programs(releases.FORMAT_8)
    with place.cluster(managers=1, partitions=1, build=old, strangers=True) as cluster:
        order = ["managers", "3", "m.1", f"{nobody()},{nobody()}", "m.2", f"{nobody()},{nobody()}", "--no_wait",
                 "--manager_addrs", cluster.manager_addrs]
        run("madkv-admin", order).refused(EXIT_FAILED, "upgrade it first")
        cluster.terminate("m.0")
        cluster.restart("m.0", build=os.environ["MADKV_BUILD"])
        client = cluster.client()
        client.call("PUT fruit apple")
        lines = re.findall(r"madkv-manager .*", run("madkv-admin", order).succeeded())
        cluster.terminate("m.0")   # so the new ones cannot ask which cluster they join
        with running(manager_command(lines[0].replace("EMPTY", "COPIED"), place.path("1"))), \
                running(manager_command(lines[1].replace("EMPTY", "COPIED"), place.path("2"))):
            wait_until("started", lambda: all(os.path.exists(place.path(f"{name}/flags")) for name in "12"))
            cluster.restart("m.0")
            run("madkv-admin", ["managers", "3", "--manager_addrs", cluster.manager_addrs]).succeeded()
            cluster.kill("m.0")
            said = run("madkv-client", ["--manager_addrs", order[3].partition(",")[0], "get", "fruit"], build=old)
            require(said.succeeded() == "apple\n" and client.call("GET fruit") == ["GET fruit apple"], said)
