"""One cut link between machines stops no call."""

import contextlib
import itertools
import json
import os
import pathlib
import shutil
import threading
import unittest.mock

import pytest

from harness import EXIT_FAILED, EXIT_OK, IS_NIGHTLY, in_own_network, nobody
from keys_tests import as_client, keys, make_keys
from lab import cluster as local, links, network
from lab.checks import end, figure, kill, wait_until
from lab.guests import python_module
from lab.processes import execute, read, running


def lock_and_count(client):
    with client.lock("turn", ttl=120):
        client.put("turns", str(int(client.get("turns") or 0) + 1))


def start_watch(cluster, net, machine):
    """Returns a list that grows by each value of one account, as a watcher on that machine sees them."""
    seen = []

    def watch():
        with python_module().Client(cluster.manager_addrs, notice=None) as client:
            for event in client.watch(prefix="account/"):
                if event.key == links.accounts("0")[0].encode():
                    seen.append(int(event.value))
    with net.visit(machine):
        threading.Thread(target=watch, daemon=True).start()
    return seen


def wait_for_watches(watches, loop):
    count = len(loop.ends)
    wait_until("seen by each watcher", lambda: all(seen and seen[-1] >= count for seen in watches), links.LIMIT_S)


@pytest.mark.parametrize("protocol", local.PROTOCOLS)
@in_own_network
def test_each_link_is_cut_under_transactions_a_lock_and_a_watch(place, protocol):
    with links.Machines(local.Topology(3, 2, 3)) as net, \
            place.cluster(3, 2, 3, network=net, protocol=protocol) as cluster:
        movers, lockers = [links.start_transactions(cluster, net, name) for name in net.names], []
        watches = [start_watch(cluster, net, name) for name in net.names]
        for name in net.names:
            with net.visit(name):
                lockers.append(links.Loop(cluster, lock_and_count))
        links.wait_for_calls(movers + lockers, 1)
        for one, other in itertools.combinations(net.names, 2):
            cluster.wait_healthy(links.LIMIT_S)
            net.cut(one, [other], network.BOTH)
            links.wait_for_calls(movers + lockers, 3)
            wait_for_watches(watches, movers[0])
            net.heal(one)
        links.stop(movers + lockers)
        with python_module().Client(cluster.manager_addrs) as client:
            assert int(client.get("turns")) == sum(len(loop.ends) for loop in lockers)
            for name, loop in zip(net.names, movers):
                assert {int(value) for value in client.get_many(links.accounts(name))} == {len(loop.ends)}
        for seen in map(list, watches):
            assert seen == list(range(seen[0], seen[-1] + 1))


@in_own_network
def test_status_names_the_link_and_orders_go_round_it(place):
    with links.Machines(local.Topology(3, 2, 3)) as net, \
            place.cluster(3, 2, 3, network=net, protocol=local.MULTIPAXOS) as cluster:
        leader = cluster.leader("m")
        lone = next(name for name in net.names if name != leader[-1])
        net.cut(lone, [leader[-1]], network.BOTH)
        execute(net.inside(lone, cluster.command("madkv-admin", "lease", "take", "me"))).succeeded()
        execute(cluster.command("madkv-admin", "partitions", "1"), timeout=links.LIMIT_S).succeeded()
        cluster.wait_for("naming the link", lambda status: any(
            f".{lone} cannot reach {leader}; m." in problem["text"] for problem in status["problems"]), links.LIMIT_S)
        net.heal(lone)
        cluster.wait_healthy(links.LIMIT_S)


@in_own_network
def test_leader_judges_the_key_of_a_forwarded_call(place):
    """The client reaches only the followers, and only the leader gets the new lists."""
    directory, madkv = make_keys(place), python_module()
    flags = ["--keys", shutil.copytree(directory, place.path("old"))]
    with as_client(f"{directory}/admin.key"), links.Machines(local.Topology(3, 1, 3)) as net, \
            place.cluster(3, 1, 3, network=net, manager_args=flags, server_args=flags) as cluster:
        end(cluster, "s0.0")
        cluster.restart("s0.0", ["--keys", directory])
        cluster.wait_healthy(links.LIMIT_S)
        wait_until("caught up, and leading", lambda: execute(
            cluster.command("madkv-admin", "transfer", "s0.0")).status == EXIT_OK, links.LIMIT_S)
        net.cut("1", ["0"], network.BOTH)

        def put(key, timeout):
            with net.visit("1"), madkv.Client(cluster.manager_addrs, key_file=place.path("old/writer.key"),
                                              timeout=timeout, notice=None) as client:
                client.put(key, "v")

        def change(*words):
            lists = cluster.log("s0.0").count("is in force")
            keys(words[0], directory, *words[1:]).ended_with(EXIT_OK)
            wait_until("in force", lambda: cluster.log("s0.0").count("is in force") > lists)
        put("k", links.LIMIT_S)
        change("add", "writer", "write", "--prefix", "own/")
        with pytest.raises(madkv.Error, match="own/"):
            put("outside", links.LIMIT_S)
        change("remove", "writer")
        with pytest.raises(madkv.Error):
            put("own/k", 4)
        with madkv.Client(cluster.manager_addrs) as client:
            assert client.get_many(["k", "outside", "own/k"]) == [b"v", None, None]


def start_strangers(place, cluster, net, stack):
    """Another cluster takes the addresses of m.0 and s0.0. Returns the command of its client."""
    manager, server = map(cluster.topology.address, ("m.0", "s0.0"))
    kill(cluster, "m.0")
    kill(cluster, "s0.0")
    for program, *flags in (["madkv-manager", "--man_listen", manager, "--server_addrs", server, "--server_rf", "1"],
                            ["madkv-server", "--api_listen", server, "--manager_addrs", manager, "--partition_id=0"]):
        command = [local.program_path(program), *flags, "--backer_path", place.path(program), "--replica_id", "0",
                   "--peer_addrs", "none", "--p2p_listen", nobody()]
        stack.enter_context(running(net.inside("0", command), stderr=None))
    stranger = [local.program_path("madkv-client"), "--manager_addrs", manager]
    execute([*stranger, "put", "k", "strange"], timeout=links.LIMIT_S).ended_with(EXIT_OK)
    return stranger


def require_tools_work(place, cluster, run, name):
    """`run` takes a program and its arguments. Each tool has to show the newest write, and the right leader."""
    run("madkv-client", "put", "k", name).ended_with(EXIT_OK)
    for words in (["get", "k"], ["scan"], ["dump"]):
        assert name in run("madkv-client", *words).ended_with(EXIT_OK)
    assert run("madkv-client", "count").ended_with(EXIT_OK) == "1\n"
    leaders = [cluster.leader("s0"), run("madkv-client", "where", "k").ended_with(EXIT_OK).split()[1]]
    assert leaders[1] in (leaders[0], cluster.leader("s0"))
    run("madkv-admin", "backup", place.path(name)).ended_with(EXIT_OK)
    run("madkv-admin", "check", place.path(name)).ended_with(EXIT_OK)
    assert any(name.encode() in file.read_bytes() for file in pathlib.Path(place.path(name)).iterdir())
    run("madkv-admin", "dump", place.path(f"{name}.dump")).ended_with(EXIT_OK)
    assert name in read(place.path(f"{name}.dump"))
    run("madkv-admin", "lease").ended_with(EXIT_OK)
    identity = json.loads(run("madkv-admin", "topology", "--json").ended_with(EXIT_OK))["cluster"]
    for words in (["madkv-admin", "status"], ["madkv-monitor"]):
        status = json.loads(run(*words, "--json").stdout)
        assert status["cluster"] == identity
        assert [sum(node["up"] for node in group["replicas"]) >= 2 for group in status["groups"]] == [True, True]


@pytest.mark.parametrize("protocol", local.PROTOCOLS)
@in_own_network
def test_tools_work_beside_each_cut_link_and_beside_strangers(place, protocol):
    """They run on each machine in turn, so at either end of the cut link, and apart from it."""
    with links.Machines(local.Topology(3, 1, 3)) as net, \
            place.cluster(3, 1, 3, network=net, protocol=protocol) as cluster, contextlib.ExitStack() as stack:
        def runner(machine):
            return lambda *words: execute(net.inside(machine, cluster.command(*words)), timeout=links.LIMIT_S)
        for one, other in itertools.combinations(net.names, 2):
            net.cut(one, [other], network.BOTH)
            for machine in net.names if IS_NIGHTLY else ["2"]:
                require_tools_work(place, cluster, runner(machine), f"cut{one}{other}-at{machine}")
            net.heal(one)
            cluster.wait_healthy(links.LIMIT_S)

        stranger = start_strangers(place, cluster, net, stack)
        own = f"{figure(cluster, 's0.1', 'replica.cluster'):016x}"
        execute([*stranger, "--cluster", own, "where", "k"]).refused(EXIT_FAILED, f"belongs to cluster {own}")
        stack.enter_context(unittest.mock.patch.dict(os.environ, MADKV_CLUSTER=own))
        require_tools_work(place, cluster, runner("2"), "beside-others")
        runner("2")("madkv-admin", "lease", "take", "ours").ended_with(EXIT_OK)
        assert "ours" not in execute([local.program_path("madkv-admin"), "lease", *stranger[1:], "--cluster",
                                      "any"]).ended_with(EXIT_OK)
