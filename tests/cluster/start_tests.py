"""What a start that is refused leaves behind: nothing, neither in its directory nor at the managers and peers. Nor does
a node of another cluster, with flags that were copied from this one."""

import contextlib
import hashlib
import os
import socket
from collections.abc import Iterator
from typing import Any

from harness import EXIT_ADDRESS, EXIT_IDENTITY, EXIT_TOPOLOGY, nobody, run, service
from nodes import come_back, flags_of, run_node
from lab import cluster as local
from lab.checks import Place, figures_of, kill, require, wait_level, wait_until
from lab.processes import read, running

FRUIT = ["GET fruit apple"]


def files_of(directory: str) -> dict[str, str]:
    """A checksum for each file; but for the locks, which tell of processes."""
    found = {}
    for path, _, names in os.walk(directory):
        for name in names:
            if name not in ("LOCK", "lock.mdb"):
                with open(os.path.join(path, name), "rb") as file:
                    found[os.path.join(path, name)] = hashlib.sha256(file.read()).hexdigest()
    return found


@contextlib.contextmanager
def listening() -> Iterator[str]:
    """An address at which another program listens."""
    with contextlib.closing(socket.create_server((local.HOST, 0))) as other:
        yield f"{local.HOST}:{other.getsockname()[1]}"


def server_cases(cluster: local.Cluster, taken: str) -> list[tuple[dict[str, Any], int, str]]:
    """What is wrong about the flags of s0.0, the exit status, and a part of the line. s0.0 and s0.4 are down."""
    topology = cluster.topology
    p2p = [topology.p2p_address(f"s0.{i}") for i in range(5)]
    return [
        ({"api_listen": nobody()}, EXIT_TOPOLOGY, "where nothing listens"),
        ({"api_listen": taken}, EXIT_ADDRESS, taken),
        ({"p2p_listen": taken}, EXIT_ADDRESS, taken),
        ({"replica_id": 1}, EXIT_IDENTITY, "this replica is running already"),
        ({"replica_id": 4}, EXIT_TOPOLOGY, "--api_listen"),
        ({"partition_id": 1}, EXIT_TOPOLOGY, "--partition_id"),
        ({"protocol": local.RAFT}, EXIT_TOPOLOGY, "--protocol"),
        ({"peer_addrs": ",".join(p2p[1:3])}, EXIT_TOPOLOGY, "--peer_addrs"),
        ({"peer_addrs": ",".join([*p2p[1:4], topology.p2p_address("m.0")])}, EXIT_TOPOLOGY, "m.0 answers there"),
        ({"peer_addrs": ",".join([*p2p[1:4], topology.address("m.0")])}, EXIT_TOPOLOGY, "port for clients of m.0"),
        ({"peer_addrs": ",".join([*p2p[1:4], p2p[0]])}, EXIT_TOPOLOGY, "s0.0 itself"),
    ]


def refuse_servers(place: Place, cluster: local.Cluster) -> None:
    """On an empty directory, which stays nobody's, and on the good one of the replica."""
    empty, good = place.path("empty"), cluster.data_path("s0.0")
    with listening() as taken:
        for changes, status, words in server_cases(cluster, taken):
            run_node(cluster, "s0.0", empty, **changes).refused(status, words)
        before = files_of(good)
        for changes in ({"api_listen": nobody()}, {"api_listen": taken}, {"p2p_listen": taken}, {"partition_id": 1},
                        {"protocol": local.RAFT}, {"peer_addrs": nobody() + "," + nobody()}):
            done = run_node(cluster, "s0.0", good, **changes)
            require(done.status in (EXIT_ADDRESS, EXIT_IDENTITY, EXIT_TOPOLOGY), f"{changes}: {done.stderr}")
            require(files_of(good) == before, f"{changes}: its files changed")


def refuse_managers(place: Place, cluster: local.Cluster) -> None:
    """On an empty directory, and on the good one of m.0, which is down."""
    empty, good = place.path("empty"), cluster.data_path("m.0")
    run_node(cluster, "m.0", empty, server_rf=1).refused(EXIT_TOPOLOGY, "with other flags about the cluster")
    before = files_of(good)
    with listening() as taken:
        for changes, status in (({"man_listen": taken}, EXIT_ADDRESS), ({"p2p_listen": taken}, EXIT_ADDRESS),
                                ({"server_rf": 1}, EXIT_TOPOLOGY), ({"protocol": local.CHAIN}, EXIT_TOPOLOGY),
                                ({"peer_addrs": "none"}, EXIT_TOPOLOGY), ({"replica_id": 1}, EXIT_IDENTITY)):
            run_node(cluster, "m.0", good, **changes).refused(status)
            require(files_of(good) == before, f"{changes}: its files changed")


def require_waits(place: Place, program: str, flags: list[str], words: str) -> None:
    """It takes no node's place, and says what it waits for."""
    path, command = place.path("waits.log"), [local.program_path(program), *flags]
    with open(path, "wb") as log, running(command, stderr=log):
        wait_until(f"saying '{words}'", lambda: words in read(path))


def point_others_here(place: Place, cluster: local.Cluster) -> None:
    """Nodes of another cluster, with flags that were copied from this one, on another machine or other ports."""
    elsewhere = cluster.topology.address("s0.0").replace(local.HOST, "127.0.0.9")
    flags = flags_of(cluster, "s0.0", place.path("server"), api_listen=elsewhere, p2p_listen=nobody())
    require_waits(place, "madkv-server", flags, "returns once it is found at")
    flags = flags_of(cluster, "m.0", place.path("manager"), man_listen=nobody(), p2p_listen=nobody())
    require_waits(place, "madkv-manager", flags, "returns once its peers find it")


def require_starts_when_told(place: Place, cluster: local.Cluster) -> None:
    """A replica that lost its disk, and whose listed address leads to it from elsewhere only."""
    kill(cluster, "s0.4")
    elsewhere = cluster.topology.address("s0.4").replace(local.HOST, "127.0.0.9")
    flags = flags_of(cluster, "s0.4", place.path("new"), api_listen=elsewhere)
    require_waits(place, "madkv-server", [*flags, "--accept_data_loss"], f"listening on {elsewhere}")


def require_nobodys(directory: str) -> None:
    """It can become any node's."""
    address = nobody()
    with service(address, directory):
        run("madkv-client", ["--server_addrs", address, "put", "k", "v"]).succeeded()


def commands_beside_elections(cluster: local.Cluster, name: str) -> int:
    """The commands that a node has applied, less one for each round of elections: a new leader orders one."""
    figures = figures_of(cluster, name)
    return int(figures["applier.applied_commands"] - figures["acceptor.promised_round"])


def test_refused_start_changes_nothing(place: Place) -> None:
    """Whatever is wrong: the replica comes back on its disk, which is no more out of date than before."""
    with place.cluster(managers=3, rf=5, protocol=local.MULTIPAXOS) as cluster:
        cluster.client().call("PUT fruit apple")
        kill(cluster, "s0.0", "s0.4")
        wait_level(cluster, "m")   # m.1 may not know yet that the last server is registered
        chosen = commands_beside_elections(cluster, "m.1")
        refuse_servers(place, cluster)
        point_others_here(place, cluster)
        require(commands_beside_elections(cluster, "m.1") <= chosen, "the managers have registered something")
        kill(cluster, "m.0")
        refuse_managers(place, cluster)
        require_nobodys(place.path("empty"))
        seen = len(cluster.log("s0.0"))
        come_back(cluster, "m.0", "s0.0", "s0.4")
        wait_level(cluster, "s0")
        require("crashed" not in cluster.log("s0.0")[seen:], "a refused start counts as a crash")
        require(cluster.client().call("GET fruit") == FRUIT, "the value is gone")
        require_starts_when_told(place, cluster)
