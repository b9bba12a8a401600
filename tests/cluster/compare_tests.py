"""Replicas prove their health, compare their data, and find disks that went back in time."""

import json
import os
import re
import shutil
import time
from pathlib import Path

import pytest

import releases
from harness import EXIT_IDENTITY, EXIT_UNHEALTHY, run
from lab import cluster as local
from lab.checks import end, figure, kill, require, require_health_is_true, wait_until
from nodes import come_back, restart, state_files, upgrade, wait_end, wait_sorted

SERVERS = ("s0.0", "s0.1", "s0.2")
MANAGERS = ("m.0", "m.1", "m.2")


def admin(cluster, *words):
    return run("madkv-admin", ["--manager_addrs", cluster.manager_addrs, *words])


def insist(cluster, *words):
    """The output of a command that takes a slow node for down."""
    def try_once():
        done = admin(cluster, *words)
        return "does not answer" not in done.stderr and done.succeeded()
    return wait_until(f"done: {words[0]}", try_once)


def require_unverified(cluster, words):
    done = admin(cluster, "verify")
    require(done.status == EXIT_UNHEALTHY and words in done.stderr, done)


def put(cluster, prefix, count, value="v"):
    with cluster.client() as client:
        for number in range(count):
            client.call(f"PUT {prefix}{number} {value}")


def count_of(cluster, prefix):
    with cluster.client() as client:
        return len(client.call(f"SCAN {prefix} {prefix}~")) - 2


def copy(place, cluster, name):
    """Of a node that is down."""
    shutil.copytree(cluster.data_path(name), place.path(name))


def put_back(place, cluster, name):
    shutil.rmtree(cluster.data_path(name))
    shutil.copytree(place.path(name), cluster.data_path(name))


def is_set_aside(cluster, name, folder):
    return os.path.exists(os.path.join(cluster.data_path(name), folder, "1", "data.mdb"))


def wait_witnessed(cluster, name, witness=None):
    """Until a peer has heard from the node that it holds all slots that are chosen by now."""
    slot = figure(cluster, name, "acceptor.chosen_slot")
    group, replica = name.split(".")
    witness = witness or f"{group}.{(int(replica) + 1) % 3}"
    cluster.wait_for("witnessed", lambda status: local.nodes_in(status).get(witness, {}).get("figures", {}).get(
        f"peer_{replica}.same_slot", 0) > slot)


def test_callers_share_the_empty_command_and_it_changes_no_key(place):
    with place.cluster(managers=1) as cluster:
        began, before = time.monotonic(), figure(cluster, cluster.leader("s0"), "applier.applied_slot")
        wait_until("with more slots", lambda: [cluster.status() for _ in range(10)][-1]["groups"][1]["applied_slot"]
                   >= before + 2)
        status = cluster.wait_healthy()
        slots = status["groups"][1]["applied_slot"] - before
        elections = status["groups"][1]["leader_round"]
        require(slots <= time.monotonic() - began + 1 + 2 * elections, f"status has used {slots} slots")
        require(all(node["is_current"] for node in local.nodes_in(status).values()), status)
        require(count_of(cluster, "!") == 0, "the empty command has left a key")


@pytest.mark.cases(
    "protocol, name, restarts",
    test_server_from_a_copy_of_its_running_disk_repairs_itself=(local.MULTIPAXOS, "s0.2", 0),
    test_raft_server_from_the_disk_that_its_clone_ran_on_repairs_itself=(local.RAFT, "s0.2", 1),
    test_head_of_a_chain_from_a_disk_of_two_starts_ago_repairs_itself=(local.CHAIN, "s0.0", 2),
    test_manager_from_an_old_disk_repairs_itself=(local.MULTIPAXOS, "m.1", 2),
)
def test_disk_goes_back(place, protocol, name, restarts):
    with place.cluster(protocol=protocol, alarms=True) as cluster:
        put(cluster, "a", 10)
        cluster.pause(name)
        copy(place, cluster, name)
        cluster.resume(name)
        for _ in range(restarts):
            kill(cluster, name)
            come_back(cluster, name)
        put(cluster, "b", 10)
        wait_witnessed(cluster, name)
        kill(cluster, name)
        put_back(place, cluster, name)
        restart(cluster, name)
        wait_until("set aside", lambda: is_set_aside(cluster, name, "outdated"))
        require_health_is_true(cluster)
        require("went back in time" in cluster.log(name), cluster.log(name))
        require(figure(cluster, name, "acceptor.generation") == 2, "it is no new disk")
        kill(cluster, next(peer for peer in cluster.topology.group(name.split(".")[0]) if peer != name))
        require(count_of(cluster, "b") == 10, "keys are missing")


def test_whole_stopped_group_can_be_put_back(place):
    with place.cluster(managers=1, protocol=local.MULTIPAXOS) as cluster:
        put(cluster, "a", 10)
        kill(cluster, *SERVERS)
        for name in SERVERS:
            copy(place, cluster, name)
        come_back(cluster, *SERVERS)
        put(cluster, "b", 10)
        kill(cluster, *SERVERS)
        for name in SERVERS:
            put_back(place, cluster, name)
        come_back(cluster, *SERVERS)
        require((count_of(cluster, "a"), count_of(cluster, "b")) == (10, 0), "it has not the keys of the copy")


def test_interrupted_move_of_an_outdated_disk_is_finished_and_its_files_go_later(place):
    with place.cluster(managers=1, server_args=["--allow_admin"]) as cluster:
        put(cluster, "a", 10)
        kill(cluster, "s0.1")
        directory = Path(cluster.data_path("s0.1"))
        (directory / "outdated.new").mkdir()
        for name in ("state", "journal"):
            (directory / name).rename(directory / "outdated.new" / name)
        come_back(cluster, "s0.1")
        require(is_set_aside(cluster, "s0.1", "outdated"), list(directory.rglob("*")))
        admin(cluster, "checkpoint").succeeded()
        wait_until("rid of the old files", lambda: not (directory / "outdated").exists())


def diverge(place, cluster):
    """s0.1 forgets writes that s0.2 never had, while its only witness is down. Then s0.2 stays down."""
    kill(cluster, "s0.1", "s0.2")
    copy(place, cluster, "s0.1")
    restart(cluster, "s0.1")
    put(cluster, "lost", 5)
    wait_until("applied", lambda: figure(cluster, "s0.0", "applier.applied_commands") >= 5)
    end(cluster, "s0.0")
    kill(cluster, "s0.1")
    put_back(place, cluster, "s0.1")
    restart(cluster, "s0.1", "s0.2")
    put(cluster, "kept", 20)
    kill(cluster, "s0.2")
    restart(cluster, "s0.0")
    wait_for_problem(cluster, "diverged", "s0.0", "s0.1")


def wait_for_problem(cluster, word, *names):
    cluster.wait_for(f"with the problem {word}", lambda status: set(names) == {
        problem["node"] for problem in status["problems"] if problem["problem"] == word})


def test_right_replica_can_be_kept_after_more_writes_than_a_log_holds(place):
    flags = ["--allow_admin", "--checkpoint_mb", "1", "--log_tail_mb", "1"]
    with place.cluster(managers=1, protocol=local.MULTIPAXOS, alarms=True, server_args=flags) as cluster:
        diverge(place, cluster)
        shutil.rmtree(cluster.data_path("s0.2"))
        restart(cluster, "s0.2")
        wait_until("voting", lambda: figure(cluster, "s0.2", "acceptor.admitted"))
        wait_for_problem(cluster, "diverged", *SERVERS)
        right = "s0.0" if figure(cluster, "s0.2", "peer_0.different_slot") else "s0.1"
        kill(cluster, right)
        put(cluster, "later", 300, "v" * 20000)
        restart(cluster, right)
        wait_for_problem(cluster, "diverged", *SERVERS)
        insist(cluster, "keep", right)
        require_health_is_true(cluster)
        require(not is_set_aside(cluster, right, "diverged"), "the right replica has lost its data")
        counts = count_of(cluster, "lost"), count_of(cluster, "later")
        require(counts == (5 if right == "s0.0" else 0, 300), f"it has {counts} keys")


def test_copy_outvotes_nobody_and_the_operator_keeps_the_right_replica(place):
    with place.cluster(managers=1, protocol=local.MULTIPAXOS, alarms=True, server_args=["--allow_admin"]) as cluster:
        diverge(place, cluster)
        shutil.rmtree(cluster.data_path("s0.2"))
        restart(cluster, "s0.2")
        wait_for_problem(cluster, "diverged", *SERVERS)
        wait_until("shown by status", lambda: re.search(r'"(lost|kept)0": s0', admin(cluster, "status").stdout))
        shown = insist(cluster, "diff", "S0.0", "s0.1")
        require('"lost4": s0.0 has "v", s0.1 has none' in shown and "keys differ" in shown, shown)
        require(not any(is_set_aside(cluster, name, "diverged") for name in SERVERS), "a copy has judged")
        insist(cluster, "keep", "s0.0")
        require_health_is_true(cluster)
        require(Path(cluster.data_path("s0.1"), "diverged", "1", "state", "data.mdb").exists(), "its state is gone")
        kill(cluster, "s0.0")
        require(count_of(cluster, "lost") == 5, "the others have not the kept replica's keys")


@pytest.mark.cases(
    "protocol, kept",
    test_hosts_that_all_go_back_in_turn_serve_again=(local.MULTIPAXOS, None),
    test_chain_whose_hosts_all_go_back_in_turn_serves_again=(local.CHAIN, None),
    test_majority_that_goes_back_keeps_its_data_until_the_operator_decides=(local.RAFT, "s0.2"),
    test_keeping_an_outdated_replica_keeps_the_newest_data=(local.MULTIPAXOS, "s0.0"),
)
def test_majority_goes_back(place, protocol, kept):
    with place.cluster(managers=1, protocol=protocol, alarms=True, server_args=["--allow_admin"]) as cluster:
        put(cluster, "a", 10)
        kill(cluster, *SERVERS)
        for name in SERVERS:
            copy(place, cluster, name)
        come_back(cluster, *SERVERS)
        put(cluster, "b", 10)
        wait_witnessed(cluster, "s0.0", "s0.2")
        wait_witnessed(cluster, "s0.1", "s0.2")
        kill(cluster, "s0.0", "s0.1")
        for name in ("s0.0", "s0.1"):
            put_back(place, cluster, name)
        restart(cluster, "s0.0", "s0.1")
        wait_for_problem(cluster, "outdated", "s0.0", "s0.1")
        if kept is None:
            kill(cluster, "s0.2")
            put_back(place, cluster, "s0.2")
            restart(cluster, "s0.2")
        else:
            said = insist(cluster, "keep", kept)
            require(("was outdated" in said) == (kept == "s0.0"), said)
        require_health_is_true(cluster)
        require(not any(is_set_aside(cluster, name, "outdated") for name in SERVERS), "a replica gave up its data")
        require(count_of(cluster, "a") == 10 and (kept is None or count_of(cluster, "b") == 10), "keys are missing")


def test_replicas_that_differ_raise_an_alarm_and_a_majority_repairs_the_odd_one(place):
    with place.cluster(managers=1, protocol=local.MULTIPAXOS, alarms=True) as cluster:
        diverge(place, cluster)
        require_unverified(cluster, "has other data")
        require(not any(is_set_aside(cluster, name, "diverged") for name in SERVERS), "no majority has judged")
        restart(cluster, "s0.2")
        wait_until("set aside", lambda: is_set_aside(cluster, "s0.0", "diverged"))
        require_health_is_true(cluster)
        notices = [(notice["notice"], notice["node"]) for notice in cluster.wait_healthy()["notices"]]
        require(notices == [("was_diverged", "s0.0")], notices)
        require(count_of(cluster, "kept") == 20, "keys are missing")
        kept = os.path.join(cluster.data_path("s0.0"), "diverged")
        admin(cluster, "salvage", "--into", place.path("saved"), os.path.join(kept, "1")).succeeded()
        shutil.rmtree(kept)
        require(not cluster.wait_healthy()["notices"], "the notice stays")
    with place.cluster(managers=1, rf=1) as cluster:
        admin(cluster, "restore", place.path("saved")).succeeded()
        require(count_of(cluster, "lost") == 5, "the writes that the majority has lost are not salvaged")


def test_verify_finds_a_damaged_pair_that_no_client_reads(place):
    with place.cluster(managers=1, server_args=["--allow_admin"]) as cluster:
        put(cluster, "a", 50, "needle")
        cluster.wait_healthy()
        wait_sorted(cluster, "s0.2")   # a conversion would meet the damage first
        admin(cluster, "checkpoint").succeeded()
        verified = json.loads(admin(cluster, "verify", "--json").stdout)
        require([(node["node"], node["problem"]) for node in verified] ==
                [(name, None) for name in cluster.names], verified)
        end(cluster, "s0.2")
        for state in map(Path, state_files(cluster, "s0.2")):
            state.write_bytes(state.read_bytes().replace(b"needle", b"noodle"))
        come_back(cluster, "s0.2")
        require_unverified(cluster, "s0.2 ")
        wait_until("verified after the repair", lambda: admin(cluster, "verify").status == 0)


@pytest.mark.cases(
    "protocol",
    test_group_with_the_last_release_raises_no_alarm=local.MULTIPAXOS,
    test_chain_with_the_last_release_raises_no_alarm=local.CHAIN,
)
def test_last_release(place, protocol):
    released = releases.programs(releases.FORMAT_8)
    with place.cluster(protocol=protocol, build=released, env={"MADKV_COMPATIBLE_WITH": "0.2.0"}) as cluster:
        cluster.build = None   # this version's monitor and clients
        for name in ("s0.0", "m.0", "s0.1", "m.1", "s0.2", "m.2"):
            put(cluster, name, 20)
            upgrade(cluster, name)
            require_health_is_true(cluster)
        admin(cluster, "verify").succeeded()
        for name in ("s0.1", "m.1"):
            end(cluster, name)
            cluster.restart(name, build=released)
            require_health_is_true(cluster)
        require_unverified(cluster, "s0.1 runs a version that cannot")


def test_lone_manager_without_data_founds_no_cluster_over_running_servers(place):
    with place.cluster(managers=1, rf=1) as cluster:
        kill(cluster, "m.0")
        copy(place, cluster, "m.0")
        shutil.rmtree(cluster.data_path("m.0"))
        restart(cluster, "m.0")
        wait_end(cluster, "m.0", EXIT_IDENTITY)
        require("madkv-admin salvage" in cluster.log("m.0"), cluster.log("m.0"))
        put_back(place, cluster, "m.0")
        come_back(cluster, "m.0")


def test_managers_without_data_found_no_cluster_over_running_servers(place):
    with place.cluster(rf=1) as cluster:
        before = cluster.wait_healthy()["cluster"]
        kill(cluster, *MANAGERS)
        for name in MANAGERS:
            copy(place, cluster, name)
            shutil.rmtree(cluster.data_path(name))
        restart(cluster, *MANAGERS)
        wait_until("waiting", lambda: all("waiting for manager" in cluster.log(name).rpartition("founds none")[2]
                                          and "founds none" in cluster.log(name) for name in MANAGERS))
        kill(cluster, "m.0", "m.1")
        for name in ("m.0", "m.1"):
            put_back(place, cluster, name)
        come_back(cluster, "m.0", "m.1")
        require(cluster.wait_healthy()["cluster"] == before, "it is another cluster")


def test_manager_of_an_earlier_cluster_with_the_same_flags_ends(place):
    with place.cluster(rf=1) as cluster:
        end(cluster, "m.2")
        copy(place, cluster, "m.2")
        cluster.kill_all()
        for name in cluster.names:
            shutil.rmtree(cluster.data_path(name))
        come_back(cluster, *cluster.names)
        founded = cluster.wait_healthy()["cluster"]
        kill(cluster, "m.2")
        put_back(place, cluster, "m.2")
        restart(cluster, "m.2")
        wait_end(cluster, "m.2", EXIT_IDENTITY)
        require("belongs to another cluster than the other managers" in cluster.log("m.2"), cluster.log("m.2"))
        shutil.rmtree(cluster.data_path("m.2"))
        come_back(cluster, "m.2")
        require(cluster.wait_healthy()["cluster"] == founded, "it is another cluster")
