"""The plans of tools/faults/chaos: what is broken, when, and how it is proved to have been broken.

A plan is a function of a Scene (scene.py), which knows how to break things and to prove it. It
begins under a load that is in full swing, and returns with everything put right again. A proof that
fails is a NotRun; a cluster that does not go on is a Failure or a ClusterError.
"""

import time

from lab import network
from lab.checks import followers, hold, require
from lab.scene import CALLS_AFTER_FAULT
from lab.slowness import throttled

CALLS_DURING = 400        # that each fault has to be lived through with
CUT_S = 3.0               # the shortest cut: longer than an election and the client's patience
PAUSE_S = 3.0
SLOW_PAUSE_S, SLOW_WORK_S = 0.4, 0.1   # far longer than a busy machine holds up the others; shorter than any timeout
NEW_CLIENTS = 10
ROLLING_PAUSE_S = 1.0     # that a client may be made to wait while nodes are restarted in good order
CHAIN_ROLLING_PAUSE_S = 2.0   # of a chain, which has to learn of two epochs: less than a lease, for that is given up
STORM_EVENTS, STORM_EVENTS_QUICK = 16, 4
STOPPED_SHARE = 0.3       # of a storm's victims: stopped for a while, not killed
DEAF, MUTE = "hears nothing from its peers", "is not heard by its peers"


def plan_leader(scene):
    """kill -9 of a partition's leader, in turns."""
    for number in range(scene.rounds(6)):
        group = scene.partitions[number % len(scene.partitions)]
        victim = scene.cluster.leader(group)
        scene.kill(victim)
        scene.tell(f"kill -9 of {victim}, leader of {group} according to STATUS")
        scene.cluster.leader(group, other_than=victim)
        scene.go_on(CALLS_DURING)
        scene.restart(victim)
        scene.heal()
    scene.go_on(CALLS_AFTER_FAULT - CALLS_DURING)   # so that one round has enough calls, too


def plan_followers(scene):
    """kill -9 of as many followers as can be spared, in every partition at once."""
    for _ in range(scene.rounds(3)):
        victims = []
        for group in scene.partitions:
            follow = followers(scene.cluster, group)
            victims += scene.random.sample(follow, min(scene.spare, len(follow)))
        scene.kill(*victims)
        scene.tell(f"kill -9 of {', '.join(victims)}, followers according to STATUS")
        scene.go_on(2 * CALLS_DURING)
        scene.restart(*victims)
        scene.heal()
    scene.go_on(CALLS_DURING)


def plan_rolling(scene):
    """SIGTERM and a new start for every node, one after the other. The quick form runs beside other clusters, so it
    leaves the bound on a client's wait to tests/cluster/handover_tests.py, which runs alone."""
    for victim in scene.cluster.names:
        role = scene.wait_role(victim)
        scene.terminate(victim)
        scene.tell(f"SIGTERM ended {victim}, {role} according to STATUS")
        scene.go_on()
        scene.restart(victim)
        scene.cluster.wait_healthy()
    scene.heal()
    scene.go_on(CALLS_DURING)
    longest_s = scene.load.longest_gap_s(scene.fault_ns)
    allowed_s = CHAIN_ROLLING_PAUSE_S if scene.is_chain else ROLLING_PAUSE_S
    require(scene.quick or longest_s < allowed_s,
            f"a client waited {longest_s:.2f} s for its next answer; expected less than {allowed_s:g} s")


def plan_pause(scene):
    """SIGSTOP of a leader, who wakes up believing that he leads; then of followers."""
    for number in range(scene.rounds(3)):
        group = scene.partitions[number % len(scene.partitions)]
        victim = scene.cluster.leader(group)
        began = time.monotonic()
        scene.pause(victim)
        scene.tell(f"SIGSTOP of {victim}, leader of {group} according to STATUS")
        scene.cluster.leader(group, other_than=victim)
        scene.go_on(CALLS_DURING)
        hold(max(PAUSE_S - (time.monotonic() - began), 0))
        scene.cluster.resume(victim)
        scene.tell(f"SIGCONT of {victim} after {time.monotonic() - began:.1f} s")
        scene.go_on(CALLS_DURING)
        scene.heal()
        victims = followers(scene.cluster, group)[:scene.spare]
        for victim in victims:
            scene.pause(victim)
        scene.tell(f"SIGSTOP of {', '.join(victims)}, followers of {group} according to STATUS")
        scene.go_on(CALLS_DURING)
        for victim in victims:
            scene.cluster.resume(victim)
        scene.heal()


def plan_slow(scene):
    """The leaders of a partition and of the managers stand still most of the time, but never for long."""
    for number in range(scene.rounds(3)):
        for group in (scene.partitions[number % len(scene.partitions)], "m"):
            victim = scene.cluster.leader(group)
            scene.note_faults()
            with throttled(scene.cluster.pid(victim), SLOW_PAUSE_S, SLOW_WORK_S):
                scene.tell(f"{victim}, leader of {group} according to STATUS, runs only {SLOW_WORK_S:g} s "
                           f"in {SLOW_PAUSE_S + SLOW_WORK_S:g}")
                scene.cluster.leader(group, other_than=victim)
                scene.tell(scene.cluster.wait_for(f"named as slow ({victim})", lambda status, victim=victim: "".join(
                    notice["text"] for notice in status["notices"] if notice["node"] == victim)))
                scene.go_on(CALLS_DURING)
        scene.cluster.wait_for("without slow replicas", lambda status: not status["notices"])
        scene.heal()
    scene.go_on(CALLS_DURING)


def cut_for_a_while(scene, name, others, directions, payload_only=False, successor=None):
    """Cuts, waits for the fault to bite and for calls to be answered in spite of it, mends.

    `successor`: the group that needs another leader while the cut lasts.
    """
    began = time.monotonic()
    scene.cut(name, others, directions, payload_only)
    kind = network.WORDS[directions].replace("packets", "payload" if payload_only else "packets")
    whom = "everybody" if others is None else ", ".join(others)
    scene.tell(f"{name}: {kind} between it and {whom} are dropped")
    if successor:
        scene.cluster.leader(successor, other_than=name)
    scene.go_on(CALLS_DURING)
    hold(max(CUT_S - (time.monotonic() - began), 0))
    scene.tell(f"STATUS shows {name} as {scene.role(name)} after {time.monotonic() - began:.1f} s")
    scene.mend(name)
    scene.heal()


def plan_partition(scene):
    """Cuts in both directions; clients reach the victim still, or they do not."""
    for _ in range(scene.rounds(2)):
        victim = scene.cluster.leader("s0")
        scene.tell(f"{victim}, leader of s0 according to STATUS, loses its peers; clients still reach it")
        cut_for_a_while(scene, victim, scene.peers(victim), network.BOTH, successor="s0")
        victim = scene.cluster.leader("s1")
        scene.tell(f"{victim}, leader of s1 according to STATUS, loses all other nodes and the clients")
        cut_for_a_while(scene, victim, None, network.BOTH, successor="s1")
        victim = followers(scene.cluster, "s0")[0]
        scene.tell(f"{victim}, follower according to STATUS, loses its peers")
        cut_for_a_while(scene, victim, scene.peers(victim), network.BOTH)
        victim = scene.cluster.leader("m")
        scene.tell(f"{victim}, leader of the managers according to STATUS, loses its peers")
        cut_for_a_while(scene, victim, scene.peers(victim), network.BOTH, successor="m")
        scene.new_clients(NEW_CLIENTS, f"partition{scene.random.random()}")
    scene.go_on(CALLS_DURING)


def plan_oneway(scene):
    """Cuts in one direction. A leader that speaks but hears nobody must be replaced."""
    for number in range(scene.rounds(2)):
        group = scene.partitions[number % len(scene.partitions)]
        for directions, payload_only, word in ((network.IN, True, DEAF), (network.OUT, True, MUTE),
                                               (network.IN, False, DEAF)):
            victim = scene.cluster.leader(group)
            scene.tell(f"{victim}, leader of {group} according to STATUS, {word}")
            cut_for_a_while(scene, victim, scene.peers(victim), directions, payload_only, group)
        for directions, word in ((network.IN, DEAF), (network.OUT, MUTE)):
            victim = followers(scene.cluster, group)[0]
            scene.tell(f"{victim}, follower of {group} according to STATUS, {word}")
            cut_for_a_while(scene, victim, scene.peers(victim), directions, True)
    scene.go_on(CALLS_DURING)


def plan_managers(scene):
    """Managers die while clients join and a server comes back."""
    for number in range(scene.rounds(3)):
        leader = scene.cluster.leader("m")
        scene.kill(leader)
        scene.tell(f"kill -9 of {leader}, leader of the managers according to STATUS")
        scene.new_clients(NEW_CLIENTS, f"leader{number}")
        scene.cluster.leader("m", other_than=leader)
        server = followers(scene.cluster, "s0")[0]
        scene.kill(server)
        scene.restart(server)
        scene.tell(f"{server} was killed and started again meanwhile")
        scene.go_on(CALLS_DURING)
        scene.restart(leader)
        scene.heal()
        victim = followers(scene.cluster, "m")[0]
        scene.kill(victim)
        scene.tell(f"kill -9 of {victim}, follower among the managers according to STATUS")
        scene.new_clients(NEW_CLIENTS, f"follower{number}")
        scene.go_on(CALLS_DURING)
        scene.restart(victim)
        scene.heal()
    scene.go_on(CALLS_DURING)


def plan_unmanaged(scene):
    """A replica loses sight of the managers alone. A chain cuts it out; others start without them."""
    for number in range(scene.rounds(3)):
        group = scene.partitions[number % len(scene.partitions)]
        leader = scene.cluster.leader(group)
        for victim in (leader, followers(scene.cluster, group)[0]):
            lose_managers(scene, victim, group if victim == leader else None)
    scene.go_on(CALLS_DURING)


def lose_managers(scene, victim, successor):
    """Cuts a server off from the managers alone, and mends that; `successor`: as above."""
    scene.cut(victim, scene.cluster.topology.group("m"), network.BOTH)
    scene.tell(f"{victim}, {scene.role(victim)} according to STATUS: "
               "all packets between it and the managers are dropped")
    if not scene.is_chain:   # it speaks with them when it starts, and not again
        scene.kill(victim)
        scene.restart(victim)
        scene.tell(f"{victim} was killed and started again meanwhile")
    if successor:   # of a chain another one; else whoever wins, and that may be the victim, which is back at once
        scene.cluster.leader(successor, other_than=victim if scene.is_chain else None)
    scene.go_on(CALLS_DURING)
    hold(CUT_S)
    scene.mend(victim, answered=False)
    scene.heal()


def storm_victims(scene):
    """At random, of each group at most what it can spare; at least one in all."""
    victims = []
    while not victims:
        for group in scene.cluster.topology.groups:
            names = scene.cluster.topology.group(group)
            victims += scene.random.sample(names, scene.random.randint(0, (len(names) - 1) // 2))
    return victims


def storm_of_some(scene):
    """Some nodes die or stop at once, whoever they are, and come back."""
    dead, stopped = [], []
    for victim in storm_victims(scene):
        (stopped if scene.random.random() < STOPPED_SHARE else dead).append(victim)
    scene.kill(*dead)
    for victim in stopped:
        scene.pause(victim)
    scene.tell("; ".join(([f"kill -9 of {', '.join(dead)}"] if dead else [])
                         + ([f"SIGSTOP of {', '.join(stopped)}"] if stopped else [])))
    scene.go_on()
    for victim in stopped:
        scene.cluster.resume(victim)
    scene.restart(*dead)
    if scene.random.random() < 0.5:
        scene.heal()


def storm_of_all(scene, names, what):
    """Every one of `names` dies at once; what they had is only on their disks."""
    scene.cluster.wait_healthy()
    scene.kill(*names)
    scene.tell(f"kill -9 of {what}")
    scene.restart(*names)
    scene.heal()


def plan_storm(scene):
    """A random mix, the same for the same seed."""
    events = STORM_EVENTS_QUICK if scene.quick else STORM_EVENTS
    for number in range(events):
        if number == events // 3:
            storm_of_all(scene, scene.cluster.names, "all nodes")
        elif number == 2 * events // 3:
            group = scene.random.choice(scene.partitions)
            storm_of_all(scene, scene.cluster.topology.group(group), f"all of {group}")
        else:
            storm_of_some(scene)
    scene.heal()
    scene.go_on(2 * CALLS_DURING)


PLANS = {"leader": plan_leader, "followers": plan_followers, "rolling": plan_rolling,
         "pause": plan_pause, "slow": plan_slow, "partition": plan_partition, "oneway": plan_oneway,
         "managers": plan_managers, "unmanaged": plan_unmanaged, "storm": plan_storm}
CUTTING = {"partition", "oneway", "unmanaged"}   # these need a network of their own
