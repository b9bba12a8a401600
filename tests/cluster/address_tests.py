"""Addresses that lead elsewhere: given in the wrong order, of the wrong port, or by names whose numbers change or
cannot be looked up."""

import contextlib
import os
import socket
import time

import recipes
from harness import EXIT_OK, EXIT_TOPOLOGY, EXIT_USAGE, Skip, nobody
from nodes import come_back, restart, run_node
from lab import cluster as local
from lab.checks import figure, followers, judged, kill, require, wait_level, wait_until

ANSWERED_S = 10  # no call may take longer while a name server is silent for 30 s
CALLS = 200
WAIT_S = 30
SILENT_MS = 5000  # a peer that is heard speaks more often


def test_recipes_take_lists_as_people_type_them(_place):
    """With blanks at the commas, and one at the end; but no empty address."""
    for given, status in (("127.0.0.1:1, 127.0.0.1:2 ,[::1]:3,", EXIT_OK), ("127.0.0.1:1,,127.0.0.1:2", EXIT_USAGE)):
        ended = recipes.run("p3::client", given)
        require(ended.status == status, f"{given}: {ended.stderr}")


def test_server_finds_its_peers_although_its_list_is_wrong(place):
    """In the wrong order, with a port for clients, the own address, or another group's. It names the flag, and a peer
    may die all the same."""
    with place.cluster(strangers=True) as cluster:
        topology = cluster.topology
        first, second, own = (topology.p2p_address(f"s0.{i}") for i in range(3))
        client = cluster.client()
        for given, words in (
                (f"{second},{first}", ("answers there; list the other replicas in their order",)),  # either
                (f"{topology.address('s0.0')},{second}", ("port for clients of s0.0", "--p2p_listen")),
                (f"{first},{own}", (f"'{own}' is given for s0.1", "s0.2 itself")),
                (f"{topology.p2p_address('m.0')},{second}", ("s0.0", "m.0 answers there"))):
            cluster.terminate("s0.2")
            seen = len(cluster.log("s0.2"))
            cluster.restart("s0.2", ["--peer_addrs", given])
            for word in ("--peer_addrs", "all the same", *words):
                wait_until(f"saying {word} of {given}", lambda word=word, seen=seen: word in cluster.log("s0.2")[seen:])
            cluster.wait_healthy()
            wait_level(cluster, "s0")
            victim = cluster.leader("s0") if cluster.leader("s0") != "s0.2" else "s0.0"
            cluster.kill(victim)
            require(client.call("PUT k v", ANSWERED_S)[0].startswith("PUT k "), "no answer with two of three up")
            come_back(cluster, victim)


def test_wrong_peer_is_refused_while_the_right_one_is_down(place):
    """Then nobody tells where it is."""
    with place.cluster(strangers=True) as cluster:
        topology = cluster.topology
        given = f"{topology.p2p_address('m.0')},{topology.p2p_address('s0.1')}"
        cluster.terminate("s0.2")
        cluster.kill("s0.0")
        ended = run_node(cluster, "s0.2", peer_addrs=given)
        last = ended.stderr.splitlines()[-1]
        require(ended.status == EXIT_TOPOLOGY and "--peer_addrs" in last and "m.0 answers there" in last, ended.stderr)
        come_back(cluster, "s0.0", "s0.2")


def test_server_that_clients_would_not_find_is_refused(place):
    """It listens on another port than the managers' list has, or in the place of another one."""
    with place.cluster() as cluster:
        listed = cluster.topology.address("s0.2")
        cluster.terminate("s0.2")
        other = nobody()
        ended = run_node(cluster, "s0.2", api_listen=other)
        line = ended.stderr.splitlines()[-1]
        require(ended.status == EXIT_TOPOLOGY, f"status {ended.status}: {ended.stderr}")
        for word in ("--api_listen", other, listed, "nothing listens"):
            require(word in line, f"{word} is not in: {line}")
        come_back(cluster, "s0.2")


def names_shim():
    """Path of the name server that misbehaves."""
    path = os.path.join(local.build_directory(), "tests", "shim", "libmadkv_names.so")
    if not os.path.exists(path):
        raise Skip("this build has no shim")
    return os.path.realpath(path)


class Names:
    """What the name server of a cluster says, whose nodes have a machine, and so a name, for each replica id."""

    def __init__(self, place):
        self.path = place.path("names")
        self.numbers = {f"machine{i}": local.HOST for i in range(3)}
        self.env = {"LD_PRELOAD": names_shim(), "MADKV_NAMES": self.path}
        self.tell()

    def tell(self, **numbers):
        """From now on. A machine may have several, with blanks between."""
        self.numbers.update(numbers)
        with open(self.path + ".new", "w", encoding="ascii") as out:
            out.writelines(f"{name} {number}\n" for name, numbers in self.numbers.items() for number in numbers.split())
        os.rename(self.path + ".new", self.path)


def named(place, names):
    """A cluster that is given names for addresses, and its tools too."""
    os.environ.update(names.env)
    hosts = {f"{group}.{i}": f"machine{i}" for group in ("m", "s0") for i in range(3)}
    return place.cluster(hosts=hosts, env=names.env)


def test_two_of_three_go_on_while_names_cannot_be_looked_up(place):
    """One machine is dead, and the name server with it."""
    names = Names(place)
    with named(place, names) as cluster:
        client = cluster.client()
        client.call("PUT before x")
        victim = followers(cluster, "s0")[0]
        names.tell(machine0="silent", machine1="silent", machine2="silent")
        cluster.kill(victim)
        cluster.kill("m." + victim[-1])
        for i in range(CALLS):
            client.call(f"PUT k{i} v", ANSWERED_S)
        newcomer = cluster.client()
        names.tell(machine0=local.HOST, machine1=local.HOST, machine2=local.HOST)
        newcomer.call("GET before")
        come_back(cluster, "m." + victim[-1], victim)


def test_all_numbers_of_a_machine_are_tried(place):
    """By clients, servers and managers, though nobody can be connected to the first one."""
    names = Names(place)
    with named(place, names) as cluster:
        names.tell(**{machine: "224.0.0.1 " + local.HOST for machine in names.numbers})
        kill(cluster, *cluster.names)
        for name in cluster.names:  # a name would stand for its first number here
            listens = {flag: f"{local.HOST}:{address.rpartition(':')[2]}" for flag, address in (
                ("--man_listen" if name.startswith("m") else "--api_listen", cluster.topology.address(name)),
                ("--p2p_listen", cluster.topology.p2p_address(name)))}
            cluster.restart(name, [word for flag in listens.items() for word in flag])
        cluster.client().call("PUT k v", WAIT_S)
        cluster.wait_healthy()


def test_machine_is_replaced_behind_its_name(place):
    """Its nodes come back under another number, and all others find them there."""
    names = Names(place)
    with named(place, names) as cluster:
        client = cluster.client()
        client.call("PUT before x")
        kill(cluster, "s0.2", "m.2")
        client.call("PUT while down")
        names.tell(machine2="127.0.0.7")
        come_back(cluster, "m.2", "s0.2")
        wait_level(cluster, "s0")


def test_machines_that_took_each_others_numbers_are_found_again(place):
    """The name server tells it late. Until then each name leads to the other machine, and no flag is wrong for that."""
    names = Names(place)
    names.tell(machine1="127.0.0.11", machine2="127.0.0.12")
    os.environ.update(names.env)
    hosts = {f"s0.{i}": f"machine{i}" for i in range(3)}
    ports = local.Topology(3, 1, 3).choose_ports()
    ports["s0.2"] = ports["s0.1"]
    with place.cluster(hosts=hosts, ports=ports, env=names.env) as cluster:
        kill(cluster, "s0.1", "s0.2")
        cluster.topology.hosts.update({"s0.1": "127.0.0.12", "s0.2": "127.0.0.11"})
        for node in ("s0.2", "s0.1"):
            cluster.restart(node)
            wait_until(f"{node} back", lambda node=node: cluster.log(node).count("listening on") == 2)
        require(cluster.client().call("PUT k v", WAIT_S)[0].startswith("PUT k "), "no answer while the names mislead")
        wait_until("met by s0.0", lambda: "answers there" in cluster.log("s0.0"))
        names.tell(machine1="127.0.0.12", machine2="127.0.0.11")
        told_s = time.monotonic()
        for peer in (1, 2):
            wait_until(f"s0.{peer} heard", lambda peer=peer: (time.monotonic() - told_s) * 1000
                       > figure(cluster, "s0.0", f"peer_{peer}.silent_ms"))
        cluster.wait_healthy()
        wait_level(cluster, "s0")


def test_manager_that_a_new_cluster_waits_for_is_named(place):
    """By servers and by clients: only with all of its managers can it begin."""
    cluster = local.Cluster(3, 1, 3, directory=place.path("cluster"), ports=local.Topology(3, 1, 3).choose_ports())
    cluster.prepare()
    with judged(cluster):
        restart(cluster, "m.0", "m.1")
        # The others name the missing managers only once, a second after their start.
        wait_until("listening", lambda: all("listening on" in cluster.log(name) for name in ("m.0", "m.1")))
        restart(cluster, "s0.0", "s0.1", "s0.2")
        client = cluster.client(name="client")
        client.send("PUT k v")
        missing = f"nothing answers at {cluster.topology.address('m.2')};"
        wait_until("named by all", lambda: all(missing in cluster.log(name) for name in ("s0.0", "client")))
        cluster.restart("m.2")
        require(client.receive() == ["PUT k not_found"], "the first call was not answered")
        cluster.wait_healthy()


def greet_wrongly(address, count):
    """Listens there until so many have connected, each of which is sent a byte that begins no greeting of ZeroMQ."""
    host, port = address.rsplit(":", 1)
    with contextlib.ExitStack() as stack:
        listener = stack.enter_context(socket.create_server((host, int(port))))
        listener.settimeout(WAIT_S)
        for _ in range(count):
            connection, _ = listener.accept()
            stack.enter_context(connection)
            connection.sendall(b"\0")
            connection.settimeout(WAIT_S)
            with contextlib.suppress(ConnectionResetError):  # it went without reading the byte
                while connection.recv(4096):
                    pass


def test_replica_is_found_again_where_another_program_answered(place):
    """For a moment, while it was down: two connections of each peer and one of a client."""
    with place.cluster() as cluster:
        cluster.client().call("PUT k v")
        victim = followers(cluster, "s0")[0]
        cluster.kill(victim)
        greet_wrongly(cluster.topology.p2p_address(victim), 2)
        come_back(cluster, victim)
        wait_level(cluster, "s0")
        wait_until("heard by its peers", lambda: all(
            figure(cluster, name, f"peer_{victim[-1]}.silent_ms") < SILENT_MS
            for name in cluster.names if name.startswith("s0") and name != victim))
