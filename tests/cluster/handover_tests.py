"""Leadership changes hands on purpose: nodes are told to end, one after the other, under load.

Of a node that is told to end (SIGTERM) STATUS proves before what it is, and its exit status and log
prove after that it ended in good order. What a client may notice is a pause; how long the longest one
was is printed, and it has to stay under a second where nothing slows the programs down.
"""

import os
import re
import time

from harness import say
from nodes import come_back, report_gap
from lab import cluster as local
from lab.checks import end, require, wait_level
from lab.load import judged_load
from lab.resident import resident

CALLS = 600
PAUSE_LIMIT_S = {"rel": 1.0}        # by build; sanitized programs are several times slower
PAUSE_LIMIT_OTHERS_S = 10.0
CHAIN_TIMES = 2   # a chain has to learn of two epochs


def pause_limit_s(protocol):
    """What a client may be made to wait."""
    limit_s = PAUSE_LIMIT_S.get(os.environ["MADKV_BUILD"], PAUSE_LIMIT_OTHERS_S)
    return limit_s * CHAIN_TIMES if protocol == local.CHAIN else limit_s


def report_pause(load, since_ns):
    """Says how long the client that noticed most was made to wait, and requires that it was short."""
    report_gap(load, since_ns, pause_limit_s(load.cluster.topology.protocol))


def test_leader_told_to_end_hands_over(place):
    """Another one leads at once, though nobody was silent; what it said says why."""
    with place.cluster(managers=1) as cluster:
        with judged_load(place, cluster) as load:
            load.wait(CALLS)
            began_ns = time.monotonic_ns()
            victim = cluster.leader("s0")
            end(cluster, victim)
            successor = cluster.leader("s0", other_than=victim)
            load.wait(CALLS)
        report_pause(load, began_ns)
        said = cluster.log(victim)
        require(re.search(r"stepped down: group s0 .*: this process is ending", said),
                f"{victim} did not say why it stepped down:\n{said}")
        require("elected: group s0" in cluster.log(successor), f"{successor} was not elected")


def roll(place, rf, protocol=None):
    """Restarts every node of a cluster, one at a time, under load."""
    with place.cluster(managers=3, partitions=2, rf=rf, protocol=protocol) as cluster:
        with judged_load(place, cluster, keys=8, fresh=0.1) as load, resident(cluster.manager_addrs, place.directory):
            load.wait(CALLS)
            began_ns = time.monotonic_ns()
            leaders = 0
            for name in cluster.names:
                leaders += cluster.leader(name.split(".")[0]) == name
                end(cluster, name)
                load.wait(50)
                come_back(cluster, name)
            load.wait(CALLS)
        load.require_after(began_ns)
        say(f"{len(cluster.names)} nodes were restarted, {leaders} of them leaders by STATUS")
        require(leaders > 0, "no leader was among them")
        report_pause(load, began_ns)
        for group in cluster.topology.groups:
            wait_level(cluster, group)


def test_rolling_restart_of_three_replicas_under_load(place):
    """Managers, then servers, one at a time: no answer is lost, and no call takes over a second."""
    roll(place, 3)


def test_rolling_restart_of_five_replicas_under_load(place):
    """The same with partitions of five."""
    roll(place, 5)


def test_rolling_restart_of_raft_under_load(place):
    """The same with Raft."""
    roll(place, 3, local.RAFT)


def test_rolling_restart_of_chains_under_load(place):
    """The same with chains, where a call may take two seconds."""
    roll(place, 3, local.CHAIN)
