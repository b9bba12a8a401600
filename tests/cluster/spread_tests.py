"""--reads spread: every replica answers reads, and they are as current as the leader's."""

import releases
from harness import say
from nodes import SERVERS, come_back
from lab import cluster as local
from lab.checks import Place, figure, kill, require, wait_until
from lab.load import Load, judged_load

CALLS = 3000
SPREAD = ["--reads", "spread"]


def answered_by_followers(cluster: local.Cluster) -> dict[str, int]:
    """How many reads each replica answered without leading."""
    return {name: figure(cluster, name, "proposer.spread_reads") for name in SERVERS}


def wait_spread(cluster: local.Cluster, load: Load) -> dict[str, int]:
    """Waits until two replicas have answered reads as followers. That may take seconds: a follower refuses reads for
    10 s once its leader was 200 ms late with an answer (smr/proposer/spread.c)."""
    def find() -> dict[str, int]:
        load.check()
        counts = answered_by_followers(cluster)
        return counts if sum(count > 0 for count in counts.values()) >= 2 else {}
    return dict(wait_until("reads answered by two followers", find))


def test_reads_are_answered_by_every_replica_while_leaders_are_killed(place: Place) -> None:
    """Under MultiPaxos and Raft."""
    for protocol in (local.MULTIPAXOS, local.RAFT):
        with place.cluster(managers=1, protocol=protocol, server_args=SPREAD) as cluster:
            with judged_load(place, cluster, f"history.{protocol}") as load:
                load.wait(CALLS)
                say(f"{protocol}: {wait_spread(cluster, load)}")
                for _ in range(2):
                    victim = cluster.leader("s0")
                    kill(cluster, victim)
                    load.wait(CALLS // 10)
                    come_back(cluster, victim)
                    load.wait(CALLS // 10)


def test_reads_are_spread_in_a_cluster_that_runs(place: Place) -> None:
    """Servers get the flag one after the other. Whoever has it meanwhile, no answer is old."""
    with place.cluster(managers=1) as cluster:
        with judged_load(place, cluster) as load:
            for name in SERVERS:
                load.wait(CALLS // 10)
                kill(cluster, name)
                cluster.restart(name, SPREAD)
                cluster.wait_healthy()
            load.wait(CALLS // 10)
        # Those clients may let a replica rest for seconds, since they found it down. New ones ask all at once.
        with judged_load(place, cluster, "history.later", prefix="later") as load:
            load.wait(CALLS)
            say(f"{wait_spread(cluster, load)}")


def test_released_client_reads_where_others_spread_reads(place: Place) -> None:
    """It asks the leader, as ever, and passes over what it does not know in the answers."""
    with place.cluster(managers=1, server_args=SPREAD) as cluster:
        client = local.Client(cluster.manager_addrs, build=releases.programs())
        for number in range(20):
            client.call(f"SWAP k v{number}")
            said = client.call("GET k")
            require(said == [f"GET k v{number}"], f"it read {said}")
        client.close()
        require(sum(answered_by_followers(cluster).values()) == 0, "it read at a follower")
