"""Death at named places (actors/os/crash.h): before and after each commit, send, apply, checkpoint and emptied journal,
of a leader and of a follower, under load that is judged.
"""

import contextlib
import random
import re
import subprocess
import time

import pytest

from checkpoint_tests import RECORDS, SMALL, STEADY, volume
from harness import EXIT_USAGE, IS_NIGHTLY, SEED, nobody, run, say
from nodes import come_back, flags_of, wait_end, wipe
from lab import cluster as local
from lab.checks import Failure, figure, followers, kill, require, wait_level, wait_until
from lab.load import judged_load
from lab.orders import MOVE_LEADER, order
from lab.processes import execute, running

CALLS = 300
CALLS_EACH = 40           # answered while the victim is down
COUNT_MAX = 40            # times a place is passed at most before the death
STATE_RECORDS = RECORDS if IS_NIGHTLY else 2000   # 8 MB: a snapshot of them has several parts
VOLUME_PLACES = ("checkpoint", "tables")   # which only much data leads to
SNAPSHOT_PLACES = ("stage", "install")  # which only one who needs a snapshot comes to
OTHER_PLACES = ("start", "identity")    # which only a start, or the first one, leads to
OLDER_PLACES = ("convert", "sorted")    # which only a directory of an older format leads to (upgrade_tests)


def places():
    """All names, as --help_testing lists them."""
    return re.findall(r"^  ([a-z]+\.(?:before|after)): ", run("madkv-server", ["--help-testing"]).succeeded(), re.M)


def kind_of(place_name):
    """commit of commit.before."""
    return place_name.split(".")[0]


def lead(cluster, name):
    """Makes a server the leader of its group, by order."""
    group = name.split(".")[0]

    def leads():
        leader = cluster.leader(group)
        if leader == name:
            return True
        order(cluster, leader, MOVE_LEADER, int(name.split(".")[1]))
        return cluster.leader(group) == name
    wait_until(f"led by {name}", leads)


def die_and_return(cluster, load, name, place_name, count, leads):
    """Restarts a node that ended, so that it dies there, and waits until it has; then brings it back."""
    cluster.restart(name, env={"MADKV_CRASH_AT": f"{place_name}:{count}"})
    if leads:
        # It may die on the way there: then it died as a follower about to lead.
        with contextlib.suppress(local.ClusterError, Failure, OSError):
            lead(cluster, name)
    wait_end(cluster, name, -9)
    load.wait(CALLS_EACH)
    come_back(cluster, name)


def walk(place, chosen, counts):
    """Through all of `chosen`, as follower and as leader; judged."""
    with place.cluster(managers=1, server_args=["--allow_admin", *SMALL]) as cluster:
        with judged_load(place, cluster, clients=4, fresh=0.3) as load:
            load.wait(CALLS)
            began_ns = time.monotonic_ns()
            with volume(cluster, records=STATE_RECORDS, more=STEADY) if counts is None else contextlib.nullcontext():
                for place_name in chosen:
                    for leads in (False, True):
                        victim = followers(cluster, "s0")[0]
                        kill(cluster, victim)
                        count = 1 if counts is None else counts.randint(1, COUNT_MAX)
                        die_and_return(cluster, load, victim, place_name, count, leads)
            load.wait(CALLS)
        load.require_after(began_ns)
        wait_level(cluster, "s0")


def test_death_at_every_place_loses_no_answered_write(place):
    """Of commits, sends and applied batches."""
    chosen = [name for name in places()
              if kind_of(name) not in VOLUME_PLACES + SNAPSHOT_PLACES + OTHER_PLACES + OLDER_PLACES]
    require(len(chosen) >= 6, f"only {chosen}")
    walk(place, chosen, random.Random(SEED + 2))
    say(f"died at {', '.join(chosen)}")


def test_death_around_checkpoints_and_cuts_loses_no_answered_write(place):
    """With enough written that there are some."""
    chosen = [name for name in places() if kind_of(name) in VOLUME_PLACES]
    require(len(chosen) >= 4, f"only {chosen}")
    walk(place, chosen, None)
    say(f"died at {', '.join(chosen)}")


@pytest.mark.alone  # the replica must fetch faster than the load writes
def test_death_amid_a_snapshot_loses_no_answered_write(place):
    """Of a replica that lost its disk, when the others have cut what it would need."""
    victim = "s0.2"
    chosen = [name for name in places() if kind_of(name) in SNAPSHOT_PLACES]
    require(len(chosen) >= 4, f"only {chosen}")
    with place.cluster(managers=1, server_args=SMALL) as cluster:
        with judged_load(place, cluster, clients=4, fresh=0.3) as load:
            with volume(cluster, records=STATE_RECORDS, more=STEADY):
                wait_until("the log cut", lambda: all(figure(cluster, name, "acceptor.cut_slot") > 0
                                                      for name in cluster.servers if name != victim))
                began_ns = time.monotonic_ns()
                for place_name in chosen:
                    wipe(cluster, victim)
                    die_and_return(cluster, load, victim, place_name, 1, False)
                    wait_until("voting", lambda: figure(cluster, victim, "acceptor.admitted") == 1)
                kill(cluster, victim)
                run("madkv-inspect", [cluster.data_path(victim)]).succeeded()
                come_back(cluster, victim)
            load.wait(CALLS)
        load.require_after(began_ns)
        wait_level(cluster, "s0")
        taken = cluster.log(victim).count("installed the snapshot")
    require(taken >= len(chosen) // 2, f"only {taken} snapshots were taken")
    say(f"died at {', '.join(chosen)}; {taken} snapshots were taken afterwards")


def test_death_at_any_place_of_a_first_start_leaves_a_directory_to_start_on(place):
    """Founding a cluster of one manager and one server, with deaths wherever they can come."""
    for place_name in [name for name in places() if kind_of(name) in OTHER_PLACES + ("commit",)]:
        with place.cluster(managers=1, rf=1) as cluster:
            for name in cluster.names:
                kill(cluster, name)
                cluster.restart(name, env={"MADKV_CRASH_AT": place_name})
                if kind_of(place_name) != "identity":   # which is written down already
                    wait_end(cluster, name, -9)
                    cluster.restart(name)
            cluster.wait_healthy()
            client = cluster.client()
            require(client.call("PUT k v") == ["PUT k not_found"], "a wrong answer")
            fresh = place.path(place_name)
            die_fresh(cluster, fresh, place_name)


def die_fresh(cluster, directory, place_name):
    """A fresh service of one dies at its first steps, and comes up on what that left."""
    command = local.alone_command(nobody(), directory)
    execute(local.with_parent(command), env={"MADKV_CRASH_AT": place_name}, timeout=60).ended_with(-9)
    with running(command, stderr=subprocess.PIPE, text=True) as process:
        require(any("elected" in line for line in process.stderr), f"after {place_name} it does not serve")


def test_bad_place_is_refused_in_one_line(place):
    """No such name, no such count; the good ones are listed by --help_testing."""
    with place.cluster(managers=1, rf=1) as cluster:
        kill(cluster, "s0.0")
        for given in ("commit.sideways", "commit.after:0", "commit.after:x", ":1", ""):
            done = run("madkv-server", flags_of(cluster, "s0.0"), env={"MADKV_CRASH_AT": given})
            done.refused(EXIT_USAGE, f"'{given}'", "--help_testing")
        come_back(cluster, "s0.0")
