"""Nodes store the topology and their flags, and any one manager leads to the others."""

import os
import pathlib
import shutil

import releases
from harness import EXIT_OK, EXIT_STORAGE, EXIT_TOPOLOGY, EXIT_USAGE, changed, in_own_network, nobody, run
from keys_tests import as_client, call, make_keys
from mixed_deal_tests import ONE, OTHER, Adder
from nodes import come_back, flags_of, healthy_status, restart, run_node, upgrade, wipe
from replace_tests import order
from resize_tests import resize
from lab import cluster as local, partitioning
from lab.checks import Place, end, figure, followers, kill, require, wait_until
from lab.processes import read, running

MANAGERS = ("m.0", "m.1", "m.2")


def drop_flags(cluster: local.Cluster, *names: str) -> None:
    """These nodes are started with their directories alone from now on."""
    for name in names:
        cluster.set_flags(name, ["--backer_path", cluster.data_path(name)])


def wait_stored(cluster: local.Cluster, name: str, *addresses: str) -> None:
    """Until the topology in the node's directory has these addresses."""
    path = pathlib.Path(cluster.data_path(name), "topology")
    wait_until(f"stored by {name}: {addresses}",
               lambda: path.exists() and all(address.encode() in path.read_bytes() for address in addresses))


def require_sums(adder: Adder, count: int) -> None:
    """One more transaction with each partition as its coordinator; each key has `count` afterwards."""
    said = [adder.add(ONE, OTHER), adder.add(OTHER, ONE)]
    require(said == [f"{count - 1} {count - 1}\n", f"{count} {count}\n"], f"the sums are {said}")


def require_found_by(cluster: local.Cluster, addresses: str) -> None:
    """By a client, the monitor and madkv-admin."""
    run("madkv-client", ["--manager_addrs", addresses, "--timeout", "25", "put", "k", "v"]).succeeded()
    wait_until(f"healthy by {addresses}", lambda: (local.read_status(addresses) or {}).get("healthy"))
    shown = {name: node["addr"] for name, node in local.nodes_in(healthy_status(addresses)).items()}
    require(shown == {name: cluster.topology.address(name) for name in cluster.names}, f"{addresses} shows {shown}")


@in_own_network
def test_any_one_manager_leads_clients_and_servers_to_the_others(place: Place) -> None:
    """The managers listen on all addresses, so none knows its own. A chain's servers need them for each change."""
    with place.cluster(3, 1, 3, protocol=local.CHAIN) as cluster:
        for name in MANAGERS:
            end(cluster, name)
            os.remove(os.path.join(cluster.data_path(name), "topology"))
        for name in MANAGERS:
            cluster.restart(name, ["--man_listen", f"0.0.0.0:{cluster.topology.ports[name][0]}"])
        first, second, third = cluster.manager_addrs.split(",")
        for addresses in (first, second, third, f"{third},{first},{second}", f"{nobody()},{first}"):
            require_found_by(cluster, addresses)

        only = followers(cluster, "m")[0]
        wipe(cluster, "s0.2")
        cluster.set_flags("s0.2", flags_of(cluster, "s0.2", manager_addrs=cluster.topology.address(only)))
        come_back(cluster, "s0.2")
        wait_stored(cluster, "s0.2", first, second, third)
        kill(cluster, only, "s0.0", "s0.1")
        require(cluster.client().call("GET k") == ["GET k v"], "the last server did not go on")
        come_back(cluster, only, "s0.0", "s0.1")


def test_cluster_starts_from_its_directories_after_all_managers_have_moved(place: Place) -> None:
    """Followers had no reason to call them meanwhile, and no flag names one of them any more."""
    with place.cluster(3, 2, 3, protocol=local.RAFT) as cluster:
        for name in cluster.servers:
            cluster.set_flags(name, flags_of(cluster, name))
        for name in MANAGERS:
            end(cluster, name)
            cluster.move(name, *order(cluster, cluster.manager_addrs, name))
            wait_until(f"voting ({name})", lambda name=name: "votes again" in cluster.log(name))
            for other in cluster.names:
                wait_stored(cluster, other, cluster.topology.address(name))
        kill(cluster, *cluster.names)
        drop_flags(cluster, *MANAGERS, *cluster.topology.group("s0"))   # the servers of s1 have those of the founding
        come_back(cluster, *cluster.names)
        with Adder(cluster.manager_addrs, os.environ["MADKV_BUILD"]) as adder:
            require_sums(adder, 2)
        partitioning.change(cluster, 1)


def test_transactions_go_on_while_the_managers_are_down(place: Place) -> None:
    """After a failover to replicas that never coordinated one, and after a restart of all servers."""
    with place.cluster(1, 2, 3, protocol=local.MULTIPAXOS) as cluster, \
            Adder(cluster.manager_addrs, os.environ["MADKV_BUILD"]) as adder:
        require_sums(adder, 2)
        leaders = [cluster.leader("s0"), cluster.leader("s1")]
        for name in cluster.servers:
            wait_stored(cluster, name, *cluster.topology.server_addrs.split(","))
        kill(cluster, "m.0", *leaders)
        require_sums(adder, 4)
        kill(cluster, *filter(cluster.is_running, cluster.servers))
        drop_flags(cluster, *cluster.names)
        restart(cluster, *cluster.servers)
        require_sums(adder, 6)
        come_back(cluster, "m.0")


def test_idle_servers_hear_of_a_resize_and_managers_take_flags_that_name_it(place: Place) -> None:
    """On a directory that knows the change, on one that does not, and on an empty one."""
    with place.cluster(3, 1, 1, protocol=local.MULTIPAXOS) as cluster:
        before = figure(cluster, "s0.0", "topology.hash")
        resize(cluster, 3)

        def all_have_heard() -> bool:
            hashes = {figure(cluster, name, "topology.hash") for name in cluster.servers}
            return len(hashes) == 1 and hashes != {before}
        wait_until("heard by all", all_have_heard)
        today = ",".join(map(cluster.topology.address, cluster.servers))
        for name in MANAGERS:
            cluster.set_flags(name, flags_of(cluster, name, server_rf=3, server_addrs=today))
        wait_stored(cluster, "m.0", *today.split(","))
        kill(cluster, *MANAGERS)
        restart(cluster, "m.0")
        wait_until("m.0 alone starts", lambda: cluster.log("m.0").count("listening on") == 2)
        for name in MANAGERS[1:]:
            drop_flags(cluster, name)
        come_back(cluster, *MANAGERS[1:])

        end(cluster, "m.1")
        os.remove(os.path.join(cluster.data_path("m.1"), "topology"))
        wrong = ",".join([*today.split(",")[:2], nobody()])
        run_node(cluster, "m.1", server_rf=3, server_addrs=wrong).refused(EXIT_TOPOLOGY, "was founded with", wrong)
        cluster.set_flags("m.1", flags_of(cluster, "m.1", server_rf=3, server_addrs=today))
        come_back(cluster, "m.1")
        wipe(cluster, "m.1")
        cluster.restart("m.1")
        wait_until("voting", lambda: "votes again" in cluster.log("m.1"))


def test_empty_managers_that_start_before_their_peers_join_a_resized_cluster(place: Place) -> None:
    """Their flags name today's servers, so at first they agree only with each other."""
    empty, others = ("m.0", "m.1"), ("m.2", "m.3", "m.4")
    with place.cluster(5, 1, 1, protocol=local.MULTIPAXOS, strangers=True) as cluster:
        resize(cluster, 3)
        today = ",".join(map(cluster.topology.address, cluster.servers))
        kill(cluster, *others)
        for name in empty:
            wipe(cluster, name)
            cluster.set_flags(name, flags_of(cluster, name, server_rf=3, server_addrs=today))
        restart(cluster, *empty)
        wait_until("started", lambda: all(cluster.log(name).count("listening on") == 2 for name in empty))
        restart(cluster, *others)
        wait_until("voting", lambda: all("votes again" in cluster.log(name) for name in empty))


def test_stored_flags_keep_keys_and_switches_until_a_whole_command_line_drops_them(place: Place) -> None:
    """Single flags are added to them. The keys were named by a relative path."""
    keys = make_keys(place)
    with as_client(f"{keys}/admin.key"), \
            place.cluster(1, 1, 1, manager_args=["--keys", keys], server_args=["--keys", keys]) as cluster:
        end(cluster, "s0.0")
        server, directory = local.program_path("madkv-server"), cluster.data_path("s0.0")
        whole = [*flags_of(cluster, "s0.0"), "--keys", os.path.basename(keys)]

        def shown(flags: list[str], cwd: str) -> str:
            with open(place.path("server.log"), "wb") as log, running([server, *flags], cwd=cwd, stderr=log):
                call(cluster, f"{keys}/writer.key", "put", "k", "v").succeeded()
                return read(log.name)

        shown([*whole, "--keys_optional", "--accept_data_loss", "--history_mb", "7"], place.directory)
        said = shown(["--backer_path", directory, "--reads", "log"], "/")
        for words in (f"--keys {keys}", "--history_mb 7", "--reads log"):
            require(words in said, f"no '{words}' in: {said}")
        require("--accept_data_loss" not in said and "optional" not in said, said)
        shown(whole, place.directory)
        said = shown(["--backer_path", directory], "/")
        require(f"--keys {keys}" in said and "optional" not in said and "--reads" not in said, said)


def test_damaged_flags_are_refused_and_a_damaged_topology_is_fetched_again(place: Place) -> None:
    """Nor does a directory without flags start a node, or one of the other program."""
    with place.cluster(1, 1, 1) as cluster:
        wait_stored(cluster, "s0.0", cluster.manager_addrs)
        end(cluster, "s0.0")
        directory = cluster.data_path("s0.0")
        run("madkv-manager", ["--backer_path", directory]).refused(EXIT_USAGE, "partition_id", "another program")
        run("madkv-server", ["--backer_path", place.path("new")]).refused(
            EXIT_USAGE, "--manager_addrs", "earlier start")
        require(not os.path.exists(place.path("new")), "a refused start made a directory")
        for name in ("flags", "topology"):
            os.truncate(os.path.join(directory, name), 20)
        run("madkv-server", ["--backer_path", directory]).refused(EXIT_STORAGE, directory, "'flags'", "all its flags")
        come_back(cluster, "s0.0")
        require("the file 'topology' cannot be read" in cluster.log("s0.0"), cluster.log("s0.0"))
        wait_stored(cluster, "s0.0", cluster.manager_addrs)
        end(cluster, "s0.0")
        drop_flags(cluster, "s0.0")
        come_back(cluster, "s0.0")


def test_released_nodes_store_their_topology_after_one_start_with_their_flags(place: Place) -> None:
    """Meanwhile both versions work together, and so do their clients."""
    released, this = releases.programs(releases.FORMAT_6), os.environ["MADKV_BUILD"]
    with place.cluster(3, 2, 1, build=released, protocol=local.MULTIPAXOS) as cluster, \
            Adder(cluster.manager_addrs, released) as old, Adder(cluster.manager_addrs, this) as new:
        require_sums(old, 2)
        end(cluster, "s0.0")
        shutil.copytree(cluster.data_path("s0.0"), place.path("copy"))
        run("madkv-server", changed(flags_of(cluster, "s0.0", place.path("copy")), api_listen=None)).refused(
            EXIT_USAGE, "--api_listen", "earlier start")
        upgrade(cluster, "s0.0")
        wait_stored(cluster, "s0.0", *cluster.manager_addrs.split(","))
        upgrade(cluster, "m.0")
        cluster.wait_healthy()
        require_sums(new, 4)
        require_found_by(cluster, cluster.topology.address("m.0"))
        for name in ("m.1", "m.2", "s1.0"):
            upgrade(cluster, name)
            cluster.wait_healthy()
        require_sums(old, 6)
        kill(cluster, *cluster.names)
        drop_flags(cluster, *cluster.names)
        come_back(cluster, *cluster.names)
        require_sums(old, 8)
        done = run("madkv-client", ["--manager_addrs", cluster.manager_addrs, "get", ONE], build=released)
        require(done.status == EXIT_OK and done.stdout == "8\n", f"a released client says {done.stdout} {done.stderr}")
