"""Host names get other addresses, and the old ones go to other nodes."""

import os
import subprocess

from address_tests import WAIT_S, Names
from checkpoint_tests import SMALL, volume, wait_cut
from harness import in_own_network
from home_tests import watched
from nodes import SERVERS, restart, wipe
from lab import cluster as local
from lab.checks import Place, figure, kill, require, wait_until

OLD, NEW = "127.0.0.11", "127.0.0.12"


def name_server(place: Place, number: str = OLD) -> Names:
    """It has that number for machine0, and serves the test's tools, too."""
    names = Names(place)
    names.tell(machine0=number)
    os.environ.update(names.env)
    return names


@in_own_network
def test_server_with_a_new_disk_and_address_joins_although_dns_is_late(place: Place) -> None:
    """Both it and the manager have looked its name up before that changes. It is not on loopback, where the
    manager would believe it anyway."""
    manager, old, new = hosts = "10.9.9.1", "10.9.9.2", "10.9.9.3"
    for host in hosts:
        subprocess.run(["ip", "address", "replace", f"{host}/32", "dev", "lo"], check=True)
    names = name_server(place, old)
    with place.cluster(1, 1, 3, hosts={"m.0": manager, "s0.2": "machine0"}, env=names.env) as cluster:
        wipe(cluster, "s0.2")
        cluster.topology.hosts["s0.2"] = new
        cluster.restart("s0.2")
        wait_until("waiting for its name", lambda: "returns once it is found at" in cluster.log("s0.2"))
        names.tell(machine0=new)
        cluster.wait_healthy()


def test_server_at_a_new_address_gets_a_snapshot(place: Place) -> None:
    """It asks through its peers' streamers, whose connections are idle and so notice nothing."""
    names = name_server(place)
    with place.cluster(1, 1, 3, hosts={"s0.2": "machine0"}, env=names.env, server_args=SMALL,
                       protocol=local.MULTIPAXOS) as cluster:
        kill(cluster, "s0.2")
        with volume(cluster):
            wait_cut(cluster, SERVERS[:2], 2 * WAIT_S)
        kill(cluster, *SERVERS[:2])
        restart(cluster, *SERVERS[:2])   # so no link to s0.2 has ever been up
        cluster.leader("s0")
        names.tell(machine0=NEW)
        cluster.restart("s0.2")
        wait_until("back by a snapshot", lambda: figure(cluster, "s0.2", "applier.takeovers"))


def test_chain_and_monitor_leave_the_manager_of_another_cluster(place: Place) -> None:
    """That one has the old address of the chain's own manager, which alone can cut out a dead member."""
    names = name_server(place)
    with place.cluster(1, 1, 3, hosts={"m.0": "machine0"}, env=names.env, protocol=local.CHAIN) as cluster, \
            watched(place.path("said"), cluster) as (_, wait_line):
        client = cluster.client()
        client.call("PUT k 1")
        kill(cluster, "m.0")
        ports = {**local.Topology(1, 1, 1).choose_ports(), "m.0": cluster.topology.ports["m.0"]}
        with place.cluster(1, 1, 1, hosts={"m.0": OLD}, ports=ports, protocol=local.CHAIN) as other:
            foreign = f"it is of cluster {figure(other, 'm.0', 'map.cluster'):016x}"
            wait_until("noticed", lambda: foreign in cluster.log("s0.0"))
            wait_line("m.0: cluster")
            names.tell(machine0=NEW)
            kill(cluster, "s0.1")
            cluster.restart("m.0")
            require(client.call("SWAP k 2", WAIT_S) == ["SWAP k 1"], "the chain did not go on")
            cluster.restart("s0.1")
            wait_line(" healthy")
