"""Directories that released versions made (tests/cluster/directories): this version serves what is in them.

Its first start on one of format 3 converts the log: a fresh data.mdb is written beside the old one and takes its name
in the end. Until then no byte of the old file or of the state changes, whenever the process dies.
"""

import fcntl
import json
import os
import re
import shutil
import subprocess

import pytest

import releases
from access_tests import require_refused
from backup_tests import admin, dump
from harness import EXIT_IDENTITY, EXIT_STORAGE, EXIT_TOPOLOGY, in_own_network, run
from keys_tests import call
from moment_tests import Follower, stamp, state_at
from nodes import come_back, die_at, flags_of, run_node, wait_sorted
from releases import FORMAT_3, FORMAT_4, FORMAT_6, FORMAT_8, FORMAT_9, FORMAT_10, FORMAT_11, FORMAT_12
from lab.checks import figure, require, wait_level, wait_until
from lab.load import judged_load
from lab.processes import read

CALLS = 100
MOUNT_BYTES = 256 << 20
SPARE_BYTES = 9 << 20   # enough to start with, too little for a second log
PLACES = ("convert.before", "convert.copied", "convert.after")
LARGE_PARTS, ACCESS, NOTES, MANAGERS = (1 << bit for bit in (13, 15, 16, 17))   # wire/log/feature.h
ORIGIN, TRIM, DATES, RENEWALS, RANGES, HOT_KEYS = (1 << bit for bit in (18, 20, 21, 22, 23, 24))
ONLY_VOTER = 1 << 25
LASTING_TTLS = 17   # of the directories "indexed"; the TTLs of 8 more pairs end a few seconds after the start
FEATURES = {   # that the managers and the partitions of these directories use
    "features": (ACCESS | NOTES | MANAGERS, LARGE_PARTS),
    "restored": (ORIGIN | DATES, TRIM | RENEWALS | RANGES | HOT_KEYS),
    "indexed": (ONLY_VOTER, ONLY_VOTER),
}


def require_life(cluster):
    """The key that was to expire later still is."""
    dumped = run("madkv-client", ["--manager_addrs", cluster.manager_addrs, "dump", "--lives"]).stdout
    left = re.search(r"^\S+ lives long (\d+)$", dumped, re.M)
    require(left and 0 < int(left[1]) <= 1_000_000_000, f"how long it lives: {dumped[:300]}")


def require_features(cluster, of_managers, of_partitions):
    """The groups still use these features, and the managers still know the last backup."""
    for name, features in (("m.0", of_managers), ("s0.0", of_partitions), ("s1.0", of_partitions)):
        used = figure(cluster, name, "applier.features")
        require(used & features == features, f"{name} uses the features {used:#x}, expected {features:#x} among them")
    require(figure(cluster, "m.0", "map.backup_time_s") > 0, "the managers have forgotten the backup")


def require_index(cluster):
    """The servers have the release's expiry index, and remove exactly the pairs whose TTL ends."""
    for name in cluster.servers:
        require(figure(cluster, name, "state.expiry_index_bytes") > 0, f"{name} has no expiry index")
    wait_until("rid of the expired pairs",
               lambda: sum(figure(cluster, name, "kv.expiring_records") for name in cluster.servers) == LASTING_TTLS)


def require_whole(cluster, made):
    """A scan finds no key that was deleted, and the checksums of all sorted files are right."""
    known = made.manifest["pairs"] | {key: told for key, told in made.manifest["unanswered"].items() if told}
    keys = re.findall(r"^PUT (\S+)", dump(cluster.manager_addrs), re.M)
    require(keys and all(map(known.get, keys)), f"deleted keys are among {keys}")
    admin(cluster.manager_addrs, "verify")


def wait_logged(cluster, words):
    """Until some node has logged these words."""
    wait_until(f"told '{words}'", lambda: any(words in cluster.log(node) for node in cluster.names))


@pytest.mark.cases(
    "name, release",
    test_released_partitions_that_ended_in_order_are_served=("multipaxos-1", FORMAT_3),   # Two of them, a replica each.
    test_released_chain_that_ended_in_order_is_served=("chain-1", FORMAT_3),
    # Answered writes are in the old journals alone.
    test_released_replicas_that_were_killed_under_load_are_served=("multipaxos-3", FORMAT_3),
    test_released_chain_that_was_killed_under_load_is_served=("chain-3", FORMAT_3),
    # With slots cut, some segments half in use, and a checkpoint.
    test_released_log_of_several_segments_is_served=("segments", FORMAT_3),
    test_released_log_of_large_values_is_served=("large", FORMAT_3),   # Their commits went past the journal.
    # By this version, from where the other one left it.
    test_snapshot_that_a_released_replica_began_to_fetch_is_continued=("snapshot", FORMAT_3),
    # They were started once, and never reached the managers.
    test_released_servers_without_a_birth_are_founded=("fresh", FORMAT_3),
    test_released_chain_of_format_4_that_was_killed_under_load_is_served=("chain-3", FORMAT_4),
    test_released_raft_replicas_of_format_4_that_were_killed_under_load_are_served=("raft-3", FORMAT_4),
    # With slots cut, and a checkpoint.
    test_released_log_of_format_4_with_several_segments_is_served=("segments", FORMAT_4),
    # By this version, from where the other one left it.
    test_snapshot_that_a_released_replica_of_format_4_began_to_fetch_is_continued=("snapshot", FORMAT_4),
    # They were killed under load.
    test_released_partitions_of_format_5_that_made_a_transaction_are_served=("transaction", FORMAT_6),
    # Its hard state holds an electorate.
    test_released_partition_of_format_6_that_was_resized_is_served=("resized", FORMAT_6),
    test_released_chain_of_commit_3015e02_that_was_killed_under_load_is_served=("chain-3", FORMAT_6),
    test_released_founder_of_format_7_is_joined_by_its_peers=("founder", FORMAT_8),
    # With its key files.
    test_released_cluster_of_format_8_that_retired_a_partition_is_served=("repartitioned", FORMAT_8),
    test_released_quepaxa_replicas_that_were_killed_under_load_are_served=("quepaxa-3", FORMAT_9),
    test_released_cluster_that_used_each_feature_of_format_9_is_served=("features", FORMAT_9),
    test_released_raft_replicas_of_format_10_that_were_killed_under_load_are_served=("raft-3", FORMAT_10),
    test_released_chain_of_format_10_that_was_killed_under_load_is_served=("chain-3", FORMAT_10),
    test_released_cluster_that_used_each_feature_of_format_10_is_served=("restored", FORMAT_10),
    test_released_quepaxa_replicas_of_format_11_that_were_killed_under_load_are_served=("quepaxa-3", FORMAT_11),
    test_released_chain_of_format_11_that_was_killed_under_load_is_served=("chain-3", FORMAT_11),
    test_released_cluster_that_used_each_feature_of_format_11_is_served=("indexed", FORMAT_11),
    test_released_partition_whose_only_voter_got_a_new_disk_is_served=("only-voter", FORMAT_11),
    test_released_raft_replicas_of_format_12_that_were_killed_under_load_are_served=("raft-3", FORMAT_12),
    test_released_chain_of_format_12_that_was_killed_under_load_is_served=("chain-3", FORMAT_12),
    test_released_sorted_files_with_an_index_of_ttls_are_served=("indexed", FORMAT_12),
    test_released_sorted_files_in_several_runs_are_served=("sorted", FORMAT_12),
    test_conversion_to_sorted_files_that_a_release_began_is_finished=("converting", FORMAT_12),
    test_snapshot_that_a_released_replica_of_format_12_began_to_fetch_is_continued=("snapshot", FORMAT_12),
)
@in_own_network
def test_directories(place, name, release):
    """All answered writes are there, and calls go on; after the conversion of format 3, in a second start too."""
    made = releases.Directories(name, release)
    made.unpack(place.path("cluster"))
    for life in range(2 if release == FORMAT_3 else 1):
        with made.cluster(place.path("cluster")) as cluster:
            if name == "snapshot":
                wait_logged(cluster, "from where it was left")
            if name == "indexed":
                require_index(cluster)
            made.require_pairs(cluster.client())
            if release in releases.since(FORMAT_12):
                require_whole(cluster, made)
            if "lives" in made.manifest["pairs"]:
                require_life(cluster)
            if name in FEATURES:
                require_features(cluster, *FEATURES[name])
            with judged_load(place, cluster, f"history{life}", clients=2, prefix=f"life{life}-", fresh=0.3) as load:
                load.wait(CALLS)
            wait_sorted(cluster, *cluster.servers)
            made.require_pairs(cluster.client())
    for node in cluster.names:
        run("madkv-inspect", [place.path(f"cluster/data/{node}")]).succeeded()


def test_released_service_without_managers_is_served(place):
    """A server by itself, which was killed."""
    made = releases.Directories("alone")
    made.unpack(place.directory)
    for life in range(3):
        with releases.service_alone(place.path("data/s0.0")) as client:
            made.require_pairs(client)
            expected = "not_found" if life == 0 else "found"
            require(client.call("PUT new value") == [f"PUT new {expected}"], "a wrong answer")


@pytest.mark.cases(
    "release",
    test_backup_of_a_released_version_is_restored=FORMAT_4,
    test_backup_of_commit_3015e02_is_restored=FORMAT_6,
    test_backup_of_commit_f13f9c0_is_restored=FORMAT_8,
    test_backup_of_commit_744dade_is_restored=FORMAT_9,
    test_backup_of_commit_996026f_is_restored=FORMAT_10,
    test_backup_of_commit_8f2b7e6_is_restored=FORMAT_11,
    test_backup_of_commit_7ad9697_is_restored=FORMAT_12,
)
def test_restore(place, release):
    """A backup of two partitions into one."""
    made = releases.Directories("backup", release)
    made.unpack(place.directory)
    with place.cluster(managers=1, partitions=1, rf=1) as cluster:
        run("madkv-admin", ["--manager_addrs", cluster.manager_addrs, "restore", place.path("data")]).succeeded()
        made.require_pairs(cluster.client())


@pytest.mark.parametrize("release", releases.since(FORMAT_10))
def test_released_backup_of_format_3_brings_back_its_list_of_clients(place, release):
    """The new cluster begins with key files that still admit a client that the backup has revoked."""
    made = releases.Directories("backup-keys", release)
    made.unpack(place.directory)
    os.environ.update(releases.keys_in(place.path("old")))
    revoked = place.path("old/keys/revoked.key")
    with place.cluster(managers=1, partitions=1, rf=1) as cluster:
        call(cluster, revoked, "scan").succeeded()
        run("madkv-admin", ["--manager_addrs", cluster.manager_addrs, "restore", place.path("data")]).succeeded()
        made.require_pairs(cluster.client())
        require_refused(cluster, "s0.0", revoked)


@pytest.mark.parametrize("release", releases.since(FORMAT_8))
def test_dump_of_a_released_version_is_loaded(place, release):
    made = releases.Directories("backup", release)
    made.unpack(place.directory)
    with place.cluster(managers=1, partitions=1, rf=1) as cluster:
        run("madkv-client", ["--manager_addrs", cluster.manager_addrs, "load"],
            stdin=read(place.path("dump"))).succeeded()
        made.require_pairs(cluster.client())
        require_life(cluster)


# -- directories of moments

def require_moments(place):
    """The directory is sound, and has exactly the release's pairs at each noted time. Returns them by that time."""
    moments = {int(time_ms): {key: releases.value_of(told) for key, told in pairs.items()}
               for time_ms, pairs in json.loads(read(place.path("moments.json"))).items()}
    require(len(moments) > 3, f"too few moments: {moments}")
    run("madkv-admin", ["check", place.path("follows")]).succeeded()
    for time_ms, expected in moments.items():
        found = state_at(place.path("follows"), time_ms)[1]
        require({key: pair[0] for key, pair in found.items()} == expected, f"at {time_ms} it has {found}")
        require(all(len(pair) == 1 + (key == "lives") for key, pair in found.items()), f"other TTLs: {found}")
    return moments


@pytest.mark.parametrize("release", releases.since(FORMAT_12))
def test_released_moments_are_restored(place, release):
    """Each into a new cluster, whose key files still admit a client that was revoked after the first moments."""
    releases.Directories("moments", release).unpack(place.directory)
    os.environ.update(releases.keys_in(place.path("old")))
    for time_ms, expected in require_moments(place).items():
        with place.cluster(managers=1, partitions=1, rf=1) as cluster:
            admin(cluster.manager_addrs, "restore", place.path("follows"), "--until", stamp(time_ms))
            found = dict(re.findall(r"^PUT (\S+) (\S+)", dump(cluster.manager_addrs), re.M))
            require(found == expected, f"the restore of {time_ms} has {found}")
            require_refused(cluster, "s0.0", place.path("old/keys/revoked.key"))


@pytest.mark.parametrize("release", releases.since(FORMAT_12))
@in_own_network
def test_follower_goes_on_in_a_released_directory_of_moments(place, release):
    """Its log continues the release's: the release's full backup alone leads to the newest moment."""
    made = releases.Directories("moments", release)
    made.unpack(place.directory)
    with made.cluster(place.directory) as cluster:
        follower = Follower(place, cluster)
        released = follower.files("full")
        with follower:
            cluster.client().call("PUT later value")
            follower.catch_up().stop()
        pairs = dump(cluster.manager_addrs)
        made.require_pairs(cluster.client())
    for path in set(follower.files("full")) - set(released):
        shutil.rmtree(path)
    found = run("madkv-admin", ["dump", "--backup", follower.path]).succeeded()
    require(found.splitlines()[:-1] == pairs.splitlines()[:-1], f"the newest moment has {found}")
    require_moments(place)


# -- deaths in the middle

def files_of(directory):
    """Path and content of what a conversion must leave alone until it is complete."""
    found = {}
    for path in ("data.mdb", "state/data.mdb"):
        if os.path.exists(os.path.join(directory, path)):
            with open(os.path.join(directory, path), "rb") as file:
                found[path] = file.read()
    return found


@pytest.mark.cases(
    "name",
    test_conversion_that_is_killed_begins_again="multipaxos-3",   # Of every replica, managers too.
    test_conversion_of_several_segments_that_is_killed_begins_again="segments",   # With a checkpoint beside the log.
)
@in_own_network
def test_conversion_with_deaths(place, name):
    """Each node dies at each place of its conversion, one life after the other; then all of them serve."""
    made = releases.Directories(name)
    made.unpack(place.path("before"))
    shutil.copytree(place.path("before"), place.path("cluster"))
    with made.cluster(place.path("cluster"), started=False) as cluster:
        for node in cluster.names:
            for crash in PLACES:
                die_at(cluster, node, crash)
                same = files_of(cluster.data_path(node)) == files_of(place.path(f"before/data/{node}"))
                require(same == (crash != "convert.after"),
                        f"{node}: after a death at {crash} the old files are {'unchanged' if same else 'changed'}")
            cluster.restart(node)
        cluster.wait_healthy()
        made.require_pairs(cluster.client())
    left = {entry for node in cluster.names for entry in os.listdir(place.path(f"cluster/data/{node}"))}
    require(left <= {"LOCK", "data.mdb", "lock.mdb", "journal", "state", "flags", "topology"},
            f"the directories hold {sorted(left)}")


@in_own_network
def test_released_program_opens_a_directory_until_its_conversion_is_complete(place):
    """After a death on the way it serves as before; afterwards it refuses the directory, and says why."""
    released = releases.programs()
    made = releases.Directories("segments")
    for crash in PLACES:
        made.unpack(place.path(crash))
        with made.cluster(place.path(crash), started=False) as cluster:
            for node in cluster.names:
                die_at(cluster, node, crash)
                if crash == "convert.after":
                    run(cluster.topology.program(node), flags_of(cluster, node), build=released).refused(
                        EXIT_IDENTITY, cluster.data_path(node), "has format", "format 3 only")
                cluster.restart(node, build=None if crash == "convert.after" else released)
            cluster.wait_healthy()
            made.require_pairs(cluster.client())


@in_own_network
def test_damage_in_a_released_directory_is_made_up_for_by_the_other_replicas(place):
    """A flipped bit in a value that one replica has only in its old journal."""
    made = releases.Directories("multipaxos-3")
    made.unpack(place.path("cluster"))
    told = next(told for told in made.manifest["pairs"].values() if told)
    with open(place.path("cluster/data/s0.1/data.mdb"), "r+b") as file:
        value = releases.value_of(told).encode()
        file.seek(file.read().index(value))
        file.write(bytes([value[0] ^ 1]))
    with made.cluster(place.path("cluster")) as cluster:
        made.require_pairs(cluster.client())
        wait_level(cluster, "s0")
        require("is damaged" in cluster.log("s0.1"), "s0.1 says nothing of it")


def mount_small(directory, spare_bytes=None):
    """Gives a directory a file system of its own, or leaves so little free on the one it has. The mounts of a test in a
    network of its own end with it."""
    size = MOUNT_BYTES
    if spare_bytes is not None:
        told = os.statvfs(directory)
        size = (told.f_blocks - told.f_bfree) * told.f_frsize + spare_bytes
    options = f"size={size}" if spare_bytes is None else f"remount,size={size}"
    subprocess.run(["mount", "-t", "tmpfs", "-o", options, "tmpfs", directory], check=True)


@in_own_network
def test_conversion_without_room_is_refused_until_there_is_some(place):
    """Nothing was changed then."""
    made = releases.Directories("segments")
    os.mkdir(place.path("cluster"))
    mount_small(place.path("cluster"))
    made.unpack(place.path("cluster"))
    with made.cluster(place.path("cluster"), started=False) as cluster:
        before = files_of(cluster.data_path("s0.0"))
        mount_small(place.path("cluster"), SPARE_BYTES)
        run_node(cluster, "s0.0").refused(EXIT_STORAGE, "to convert it", "make room")
        require(files_of(cluster.data_path("s0.0")) == before, "the old files changed")
        mount_small(place.path("cluster"), MOUNT_BYTES)
        come_back(cluster, *cluster.names)
        made.require_pairs(cluster.client())


@in_own_network
def test_refused_start_converts_nothing(place):
    """The directory of another replica, one in use, and flags that contradict it."""
    made = releases.Directories("multipaxos-3")
    made.unpack(place.path("cluster"))
    with made.cluster(place.path("cluster"), started=False) as cluster:
        paths = {node: cluster.data_path(node) for node in ("m.0", "s0.0")}
        before = {node: files_of(path) for node, path in paths.items()}
        run_node(cluster, "s0.1", paths["s0.0"]).refused(EXIT_IDENTITY, "s0.0", "s0.1")
        run_node(cluster, "m.1", paths["m.0"]).refused(EXIT_IDENTITY, "m.0", "m.1")
        run_node(cluster, "s0.0", protocol="chain").refused(EXIT_IDENTITY, "chain")
        run_node(cluster, "m.0", server_rf=1).refused(EXIT_TOPOLOGY, "--server_rf")
        for node, path in paths.items():
            with open(os.path.join(path, "LOCK"), "rb") as lock:
                fcntl.flock(lock, fcntl.LOCK_EX)
                run_node(cluster, node).refused(EXIT_IDENTITY, path, "in use")
            require(files_of(path) == before[node], f"{node}: its files changed")
            require("journal" not in os.listdir(path), f"{node}: a journal was made")
        come_back(cluster, *cluster.names)
        made.require_pairs(cluster.client())
