"""Replicas die, or stop for a while, under load; a majority goes on.

Every victim is proved to be what it is called by STATUS (role and process id) before it is hit, and
by its wait status after; and at least a thousand calls have to be answered after the fault.
"""

import re
import time

from harness import say
from nodes import come_back, report_gap
from lab import cluster as local
from lab.checks import figure, followers, hold, kill, require, require_still_leads, stalls_noted, wait_level
from lab.load import Load, judged_load

CALLS = 1000
PAUSE_S = 3.0


def test_leader_killed_under_load_is_replaced_and_catches_up(place):
    """kill -9 of a partition's leader; later it comes back on its directory."""
    with place.cluster(partitions=2) as cluster:
        with judged_load(place, cluster, keys=6, fresh=0.1) as load:
            load.wait(CALLS)
            victim = cluster.leader("s0")
            killed_ns = kill(cluster, victim)
            load.wait(CALLS)
            heir = cluster.leader("s0", other_than=victim)
            require(heir != victim, "the dead leader leads")
            missed = figure(cluster, heir, "applier.applied_slot")
            come_back(cluster, victim)
            load.wait(CALLS)
        load.require_after(killed_ns)
        report_gap(load, killed_ns)
        require(wait_level(cluster, "s0") > missed, "the old leader did not apply what it missed")
        require(figure(cluster, victim, "replica.start") == 2, "that was not its second start")


def kill_leaders_in_a_row(place, protocol):
    """Five, each brought back at once, so that logs of many ballots meet."""
    with place.cluster(managers=1, protocol=protocol) as cluster:
        with judged_load(place, cluster, fresh=0.1) as load:
            first_ns = None
            for _ in range(5):
                victim = cluster.leader("s0")
                killed_ns = kill(cluster, victim)
                first_ns = first_ns or killed_ns
                load.wait(300)
                load.wait_each(5)   # else a client may miss a leader that lives so shortly
                come_back(cluster, victim)
        load.require_after(first_ns)
        report_gap(load, first_ns)
        wait_level(cluster, "s0")


def test_leader_killed_again_and_again_loses_nothing(place):
    """Of MultiPaxos, where a new leader proposes again what it finds."""
    kill_leaders_in_a_row(place, local.MULTIPAXOS)


def test_leader_of_raft_killed_again_and_again_loses_nothing(place):
    """There it keeps what it finds, and others drop what differs."""
    kill_leaders_in_a_row(place, local.RAFT)


def test_five_writers_on_five_keys_at_rf_5_survive_two_kills(place):
    """The leader is among the two. Not one wrong, not one missing answer."""
    with place.cluster(rf=5) as cluster:
        with Load(cluster, place.path("history"), clients=5, keys=5) as load:
            load.wait(CALLS)
            leader = cluster.leader("s0")
            other = followers(cluster, "s0")[0]
            killed_ns = kill(cluster, leader, other)
            load.wait(CALLS)
            cluster.leader("s0", other_than=leader)
        load.read_back()
        load.judge()
        load.require_after(killed_ns)
        report_gap(load, killed_ns)


def test_f_followers_killed_are_not_missed(place):
    """At rf 5, both followers that may go; the leader stays the same one."""
    with place.cluster(rf=5, managers=1) as cluster:
        with judged_load(place, cluster) as load:
            load.wait(CALLS)
            victims = followers(cluster, "s0")[:2]
            with stalls_noted(cluster) as stalled:
                leader = cluster.leader("s0")
                killed_ns = kill(cluster, *victims)
                load.wait(CALLS)
            require_still_leads(cluster, leader, stalled, "the leader changed, though it lived")
            come_back(cluster, *victims)
            load.wait(CALLS)
        load.require_after(killed_ns)
        report_gap(load, killed_ns)
        wait_level(cluster, "s0")


def test_leading_manager_killed_while_clients_join(place):
    """New clients, each asking for the map, before, during and after the managers' failover."""
    with place.cluster() as cluster:
        with judged_load(place, cluster) as load:
            load.wait(200)
            victim = cluster.leader("m")
            slowest_s = 0.0
            for number in range(30):
                if number == 10:
                    killed_ns = kill(cluster, victim)
                began = time.monotonic()
                with cluster.client() as joined:
                    answer = joined.call(f"PUT joined{number} yes")
                    require(answer == [f"PUT joined{number} not_found"], f"it was told {answer}")
                slowest_s = max(slowest_s, time.monotonic() - began)
            cluster.leader("m", other_than=victim)
            come_back(cluster, victim)
            load.wait(CALLS)
        load.require_after(killed_ns)
        say(f"30 clients joined, the slowest in {slowest_s:.2f} s; the load's "
            f"longest time without an answer was {load.longest_gap_s(killed_ns):.2f} s")
        wait_level(cluster, "m")


def test_paused_leader_is_replaced_and_does_no_harm_when_it_wakes(place):
    """SIGSTOP for three seconds: it wakes up believing that it leads."""
    with place.cluster() as cluster:
        with judged_load(place, cluster) as load:
            load.wait(CALLS)
            victim = cluster.leader("s0")
            paused_ns = time.monotonic_ns()
            cluster.pause(victim)
            cluster.leader("s0", other_than=victim)
            load.wait(200)
            hold(max(PAUSE_S - (time.monotonic_ns() - paused_ns) / 1e9, 0))
            cluster.resume(victim)
            load.wait(CALLS)
            cluster.wait_healthy()
            load.wait(200)
        load.require_after(paused_ns)
        report_gap(load, paused_ns)
        require(cluster.is_running(victim), "the paused leader ended")
        wait_level(cluster, "s0")


def test_every_follower_paused_in_turn_does_no_harm(place):
    """One at a time and each a second, so that the leader's window to it fills and drains."""
    with place.cluster(managers=1) as cluster:
        with judged_load(place, cluster) as load:
            began_ns = time.monotonic_ns()
            for victim in followers(cluster, "s0"):
                cluster.pause(victim)
                load.wait(500)
                hold(1.0)
                cluster.resume(victim)
                cluster.wait_healthy()
                load.wait(200)
        load.require_after(began_ns)
        wait_level(cluster, "s0")


def test_leader_says_its_election_on_stderr(place):
    """One line with the group, the replica and the ballot; and only one leader a ballot."""
    with place.cluster(managers=1) as cluster:
        leader = cluster.leader("s0")
        require("elected" in cluster.log(leader), f"{leader} said nothing of its election")
        ballots = []
        for name in cluster.servers:   # a busy machine may cause further elections
            for line in re.findall(r"elected.*", cluster.log(name)):
                found = re.fullmatch(rf"elected: group s0 replica {name[3:]} ballot (\d+\.\d)", line)
                require(found, f"{name} said {line!r}")
                ballots.append(found[1])
        require(len(set(ballots)) == len(ballots), f"elections were won with the ballots {ballots}")
        cluster.wait_for("led by one replica alone", lambda status: sum(
            node["role"] == "leader" for name, node in local.nodes_in(status).items() if name in cluster.servers) == 1)
