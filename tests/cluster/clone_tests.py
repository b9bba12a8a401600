"""A copy of a directory starts while the original runs: it ends, and the original stays as it is."""

import os
import shutil

import pytest

from harness import EXIT_IDENTITY, nobody
from lab import cluster as local
from lab.checks import figure, kill, require, wait_until
from nodes import run_node


def copy_running(place, cluster, name):
    """Waits until both peers have had an answer from the node, which the comparing of data shows."""
    group, replica = name.split(".")
    peers = [peer for peer in cluster.topology.group(group) if peer != name]
    cluster.pause(name)
    shutil.copytree(cluster.data_path(name), place.path("clone"))
    cluster.resume(name)
    slot = figure(cluster, name, "acceptor.chosen_slot")
    cluster.wait_for("compared", lambda status: status["servers_known"] and all(
        local.nodes_in(status)[peer]["figures"].get(f"peer_{replica}.same_slot", 0) > slot for peer in peers))
    return peers


def require_unharmed(cluster, name, peers):
    """The group needs the original's vote once another replica is down."""
    cluster.wait_healthy()
    kill(cluster, peers[0])
    with cluster.client() as client:
        client.call("PUT key value")
    wait_until("with a leader", lambda: cluster.leader(name.split(".")[0]) in (name, peers[1]))
    require("went back in time" not in cluster.log(name), cluster.log(name))
    require(figure(cluster, name, "acceptor.generation") == 1, "the original has become a new disk")


def test_clone_of_a_manager_ends(place):
    with place.cluster(rf=1) as cluster:
        peers = copy_running(place, cluster, "m.1")
        done = run_node(cluster, "m.1", place.path("clone"), man_listen=nobody(), p2p_listen=nobody())
        require(done.status == EXIT_IDENTITY and "is running already" in done.stderr, done)  # or its peers end it
        require_unharmed(cluster, "m.1", peers)


@pytest.mark.cases(
    "protocol",
    test_peers_end_a_clone_that_could_not_find_the_original=local.MULTIPAXOS,
    test_chain_ends_a_clone_that_could_not_find_the_original=local.CHAIN,
)
def test_clone_without_managers(place, protocol):
    """Only the managers could tell a server where the original is. Each clone has a higher start."""
    with place.cluster(managers=1, protocol=protocol) as cluster:
        peers = copy_running(place, cluster, "s0.1")
        os.remove(os.path.join(place.path("clone"), "topology"))
        for _ in range(2):
            done = run_node(cluster, "s0.1", place.path("clone"), manager_addrs=nobody(), api_listen=nobody(),
                            p2p_listen=nobody())
            words = f"is running already, at {cluster.topology.p2p_address('s0.1')}, with another copy"
            require(done.status == EXIT_IDENTITY and words in done.stderr, done)
        require_unharmed(cluster, "s0.1", peers)
