"""The programs that break a cluster on purpose, and judge it themselves."""

import itertools
import os
import subprocess

import pytest

from harness import need_network, tool
from lab import cluster as local
from lab.plans import CUTTING, PLANS

in_chaos = pytest.mark.stage("chaos")


def combined(whats, kinds=("libzmq", "builtin", "mixed")):
    """Repeats a test for each protocol, kind of sockets and one of `whats`."""
    return pytest.mark.parametrize("protocol, sockets, what", itertools.product(local.PROTOCOLS, kinds, whats))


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
