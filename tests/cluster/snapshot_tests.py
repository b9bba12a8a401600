"""Snapshots: a replica that was away while the others cut the log it would need comes back by a
snapshot, under load, whoever dies in the middle; and a replica that is down costs the others no disk.

With small checkpoints and a short tail of the log, so that little must be written.
"""

import time

from checkpoint_tests import SMALL, STEADY, each, figures, require_same_state, volume, wait_cut
from harness import IS_NIGHTLY, say
from nodes import come_back, die_at
from lab import cluster as local
from lab.checks import figure, kill, require, wait_until
from lab.load import judged_load
from lab.orders import MOVE_LEADER, order, order_checkpoint

AWAY = "s0.2"             # who is away
OTHERS = ("s0.0", "s0.1")
AWAY_BYTES = 40e6         # through the log of the others meanwhile: several tails
MUCH_BYTES = 400e6        # likewise, of the tail that a log has by default, which is 96 MB
MUCH_LIMIT_S = 300.0      # for writing that much
LOG_BYTES_MAX = 60e6      # of a log: its tail, what is in no checkpoint yet, what fragments around it
LIMIT_S = 120.0           # for anything here, on a slow machine


def write_while_away(cluster):
    """Kills one replica and writes until the others have cut what it would need."""
    killed_ns = kill(cluster, AWAY)
    write_much(cluster)
    return killed_ns


def write_much(cluster, more_bytes=AWAY_BYTES, limit_s=LIMIT_S):
    """Waits until so much more is written, and the log cut past all that whoever is away may have. (For a while
    it is kept from where that one asked last, so the slots it had before it was killed are no measure.)"""
    first = each(figures(cluster, OTHERS), "log.bytes_written")

    def written():
        now = each(figures(cluster, OTHERS), "log.bytes_written")
        return min(now[name] - first[name] for name in OTHERS) > more_bytes
    wait_until("so much written", written, limit_s)
    wait_cut(cluster, OTHERS, limit_s)


def wait_logs_small(cluster):
    """Returns the size of the largest log. A log grows while a checkpoint is slow, and shrinks afterwards."""
    def find():
        largest = max(figure(cluster, name, "log.file_bytes") for name in OTHERS)
        return largest < LOG_BYTES_MAX and largest
    return wait_until(f"logs below {LOG_BYTES_MAX / 1e6:.0f} MB", find, LIMIT_S)


def wait_back(cluster):
    """Until the replica that was away has installed a snapshot and is no longer behind."""
    def back():
        return figure(cluster, AWAY, "applier.takeovers") > 0 and \
            figure(cluster, AWAY, "applier.applied_slot") + 1000 > \
            figure(cluster, OTHERS[0], "applier.applied_slot")
    wait_until("back by a snapshot", back, LIMIT_S)


def come_back_by_a_snapshot(place, protocol):
    """Down while several tails are written; the others' logs stay small; then it is back."""
    with place.cluster(managers=1, server_args=SMALL, protocol=protocol) as cluster:
        with judged_load(place, cluster, clients=2, fresh=0.3) as load:
            with volume(cluster):
                killed_ns = write_while_away(cluster)
                log_bytes = wait_logs_small(cluster)
                cluster.restart(AWAY)
                wait_back(cluster)
            load.wait(100)
        load.require_after(killed_ns, 100)
        held = require_same_state(cluster)
        wait_until("told that a snapshot was sent",   # STATUS waits only 40 ms for the streamer
                   lambda: any(each(figures(cluster, OTHERS), "streamer.snapshots_sent").values()))
        fetched = [line for line in cluster.log(AWAY).splitlines() if "installed the snapshot" in line]
        require(fetched, "it does not say so")
        say(f"no log above {log_bytes / 1e6:.0f} MB; a state of {held / 1e6:.0f} MB came back "
            f"under load; it said: {fetched[0].split(': ', 1)[-1]}")


def test_replica_comes_back_by_a_snapshot_under_load(place):
    """While the other two choose what is written."""
    come_back_by_a_snapshot(place, local.MULTIPAXOS)


def test_replica_of_a_chain_comes_back_by_a_snapshot_under_load(place):
    """The other two are the chain meanwhile."""
    come_back_by_a_snapshot(place, local.CHAIN)


def test_replica_of_raft_comes_back_by_a_snapshot_under_load(place):
    """Its log goes on behind a state of which nobody tells the term."""
    come_back_by_a_snapshot(place, local.RAFT)


def test_replica_that_was_down_for_many_checkpoints_comes_back(place):
    """Then its vote is needed. In a nightly run, checkpoints and the tail are as large as they are by default."""
    with place.cluster(managers=1, server_args=() if IS_NIGHTLY else SMALL) as cluster:
        with judged_load(place, cluster, clients=2, fresh=0.3) as load:
            with volume(cluster):
                killed_ns = kill(cluster, AWAY)
                write_much(cluster, MUCH_BYTES if IS_NIGHTLY else AWAY_BYTES, MUCH_LIMIT_S)
                began = time.monotonic()
                cluster.restart(AWAY)
                wait_back(cluster)
                took_s = time.monotonic() - began
            load.wait(100)
            cluster.wait_healthy()
            other = OTHERS[0]
            kill(cluster, other)
            load.wait(100)   # chosen by the two that are left
            come_back(cluster, other)
        load.require_after(killed_ns, 100)
        held = require_same_state(cluster)
        say(f"a state of {held / 1e6:.0f} MB; level again {took_s:.1f} s after its start, under full load")


def die_amid_a_snapshot(place, protocol):
    """The receiver dies before and after a part is durable and around the install, one life after the
    other; the server in the middle of sending. Then it comes back all the same."""
    with place.cluster(managers=1, server_args=SMALL, protocol=protocol) as cluster:
        with judged_load(place, cluster, clients=2, fresh=0.3) as load:
            with volume(cluster, more=STEADY):
                killed_ns = write_while_away(cluster)
                for point in ("stage.before:1", "stage.after:2", "install.before:1"):
                    die_at(cluster, AWAY, point, LIMIT_S)
                cluster.restart(AWAY)
                wait_until("a snapshot on its way",
                           lambda: "fetching a snapshot" in cluster.log(AWAY), LIMIT_S)
                server = next((name for name in OTHERS
                               if "sending replica 2" in cluster.log(name)), OTHERS[1])
                kill(cluster, server)
                come_back(cluster, server)
                wait_back(cluster)
                kill(cluster, AWAY)
                write_much(cluster)
                die_at(cluster, AWAY, "install.after:1", LIMIT_S)
                come_back(cluster, AWAY)
            load.wait(100)
        load.require_after(killed_ns, 100)
        require_same_state(cluster)


def test_death_of_receiver_or_server_amid_a_snapshot_is_made_up_for(place):
    """Among replicas that vote."""
    die_amid_a_snapshot(place, local.MULTIPAXOS)


def test_death_of_receiver_or_server_amid_a_snapshot_for_a_chain_is_made_up_for(place):
    """The server is a member of it, and the other one holds everything too."""
    die_amid_a_snapshot(place, local.CHAIN)


def test_manager_comes_back_by_a_snapshot(place):
    """The managers' log is as short as the servers', and what they hold comes as a snapshot too."""
    flags = ["--allow_admin", "--log_tail_mb", "0"]
    with place.cluster(partitions=1, rf=1, manager_args=flags) as cluster:
        away = next(name for name in ("m.0", "m.1", "m.2") if name != cluster.leader("m"))
        others = [name for name in ("m.0", "m.1", "m.2") if name != away]
        kill(cluster, away)
        beyond = max(figure(cluster, name, "acceptor.chosen_slot") for name in others)

        def cut():
            # Each new leader's first batch goes into the log, and each commit may cut.
            for name in others:
                order_checkpoint(cluster, name)
            leader = cluster.leader("m")
            other = next(name for name in others if name != leader)
            order(cluster, leader, MOVE_LEADER, int(other.split(".")[1]))
            return all(figure(cluster, name, "acceptor.cut_slot") > beyond for name in others)
        wait_until("cut at the managers", cut, LIMIT_S)
        cluster.restart(away)
        wait_until("back by a snapshot", lambda: figure(cluster, away, "applier.takeovers") > 0)
        cluster.wait_healthy()
