"""The programs that break a cluster on purpose, and judge it themselves."""

import os
import subprocess

import pytest

from harness import need_network, tool
from lab import cluster as local
from lab.plans import CUTTING, PLANS

# These run every time, as PROTOCOL-SOCKETS-WHAT, and the other combinations nightly. Other protocols get few plans:
# the cluster tests kill and restart their nodes.
ALWAYS = {*(f"multipaxos-libzmq-{what}" for what in (*PLANS, "1", "2", "3", "4")), "chain-libzmq-4",
          "chain-builtin-partition", "chain-builtin-unmanaged", "raft-mixed-oneway", "raft-mixed-pause",
          "multipaxos-mixed-30", "chain-libzmq-30", "quepaxa-libzmq-partition", "quepaxa-mixed-30"}


def in_chaos(test):
    return pytest.mark.stage("chaos")(pytest.mark.slow(test))


def combined(whats, kinds=("libzmq", "builtin", "mixed")):
    """Repeats a test for each protocol, kind of sockets and one of `whats`."""
    names = [f"{protocol}-{sockets}-{what}" for protocol in local.PROTOCOLS for sockets in kinds for what in whats]
    return pytest.mark.parametrize("protocol, sockets, what", [
        pytest.param(*name.split("-"), marks=[] if name in ALWAYS else [pytest.mark.nightly]) for name in names])


def run(command, protocol="multipaxos", sockets="libzmq"):
    subprocess.run(command, check=True, env={**os.environ, "MADKV_BUILD": "rel", "MADKV_PROTOCOL": protocol,
                                             "MADKV_PEER_SOCKETS": sockets})


@pytest.mark.stage("demo")
def test_demo():
    run(tool("faults/demo"))


@in_chaos
@combined(PLANS)
def test_chaos(protocol, sockets, what):
    if what in CUTTING:
        need_network()
    run(tool("faults/chaos", "quick", "--only", what), protocol, sockets)


@in_chaos
@pytest.mark.course
@combined("1234", ["libzmq"])
def test_demonstration_of_the_course(protocol, sockets, what):
    run(tool("course/demos", what), protocol, sockets)


@in_chaos
@combined(["30"])
def test_torment_for_seconds(protocol, sockets, what):
    run(tool("torment", what), protocol, sockets)


@in_chaos
@pytest.mark.parametrize("protocol, sockets", [("multipaxos", "libzmq"), ("raft", "builtin")])
def test_five_kills_of_all_nodes(protocol, sockets):
    run(tool("torment", "kill-loop", "5"), protocol, sockets)
