"""With --compatible_with, a whole cluster runs this version and can still go back to a release."""

import os
import re
from typing import Any

import pytest

import releases
from access_tests import cluster_with_copy, order, require_refused
from backup_tests import admin, dump
from bytes_tests import once
from chain_tests import wait_members
from feature_tests import ALL_FEATURES, this_build, wait_features
from harness import EXIT_FAILED, EXIT_IDENTITY, EXIT_USAGE, in_own_network, run
from keys_tests import make_keys
from machines import Machines
from nodes import flags_of, wipe
from lab import cluster as local, partitioning
from lab.checks import Place, end, figure, require, wait_level, wait_until
from lab.guests import python_module
from lab.load import judged_load

CALLS = 50   # after each restart
NAMES = {releases.FORMAT_9: "0.3.0", releases.FORMAT_10: "0.4.0", releases.FORMAT_11: "0.5.0",
         releases.FORMAT_12: "0.6.0"}
# The features that a partition can enable.
FEATURES = {releases.FORMAT_9: 0x3b5ff, releases.FORMAT_10: 0x1f7b5ff, releases.FORMAT_11: 0x3f7b5ff,
            releases.FORMAT_12: 0x7f7b5ff}


def own_release() -> str:
    own = re.search(r"\d+\.\d+\.\d+", run("madkv-server", ["--version"]).succeeded())
    assert own is not None
    return own[0]


def replace(cluster: local.Cluster, name: str, build: str, compatible_with: str = "") -> None:
    """Restarts a node with that build and setting."""
    end(cluster, name)
    variable = "MADKV_WAY_BACK" if compatible_with == "0.5.0" else "MADKV_COMPATIBLE_WITH"   # as madkv-cluster gives it
    cluster.restart(name, env={"MADKV_COMPATIBLE_WITH": "", variable: compatible_with}, build=build)
    cluster.wait_healthy()


def wait_notices(cluster: local.Cluster, *expected: str) -> None:
    cluster.wait_for(f"showing the notices {expected}",
                     lambda status: tuple(notice["notice"] for notice in status["notices"]) == expected)


@pytest.mark.parametrize("protocol", local.PROTOCOLS)
@pytest.mark.parametrize("release", NAMES)
def test_whole_cluster_goes_back_under_load(place: Place, release: str, protocol: str) -> None:
    """No call fails. The release then obeys a change of the clients, and restores a backup, that this version made.
    A node ignores a release that has all its features, and then `status` has no notice."""
    expected = () if FEATURES[release] == ALL_FEATURES else ("way_back_open",)
    released, keys, backup = releases.programs(release), make_keys(place), place.path("backup")
    with cluster_with_copy(place, keys, partitions=1, protocol=protocol, build=released) as cluster:
        flags = ["--manager_addrs", cluster.manager_addrs]
        with judged_load(place, cluster, clients=2, keys=8, fresh=0.1) as load:
            load.wait(CALLS)
            cluster.build = this_build()
            for name in cluster.names:
                replace(cluster, name, this_build(), NAMES[release])
                notices = cluster.wait_for("showing notices", lambda status: status["notices"] or not expected)
                require("way_back_at_risk" not in str(notices), f"a node of the release is blamed: {notices}")
                load.wait(CALLS)
            for name in cluster.names:
                wait_features(cluster, name, figure(cluster, name, "api.features_known") & FEATURES[release])
            wait_notices(cluster, *expected)
            order(cluster, "remove", keys, "reader")
            order(cluster, "add", keys, "shop", "read")
            once(flags, "put", "#fruit", "apple")   # the load scans no such key
            run("madkv-admin", [*flags, "backup", backup]).succeeded()
            run("madkv-admin", [*flags, "checkpoint"]).succeeded()
            for name in cluster.names:
                replace(cluster, name, released, NAMES[release])   # which ignores the setting
                load.wait(CALLS)
        run("madkv-admin", [*flags, "verify"], build=released).succeeded()
        require_refused(cluster, "s0.0", place.path("nodes/reader.key"))
        require(once([*flags, "--key_file", f"{keys}/shop.key"], "get", "#fruit") == b"apple\n", "the pair is lost")
        for name in cluster.names:
            require("cannot be read" not in cluster.log(name), f"{name} said {cluster.log(name)}")
    files = os.listdir(backup)
    require(("partition-access" in files) == (release != releases.FORMAT_9), f"it has {files}")
    with place.cluster(1, 1, 1, build=released) as cluster:
        flags = ["--manager_addrs", cluster.manager_addrs]
        run("madkv-admin", [*flags, "restore", backup], build=released).succeeded()
        require(once(flags, "get", "#fruit") == b"apple\n", "the backup lacks the pair")


def test_release_starts_by_the_stored_flags_until_the_setting_is_removed(place: Place) -> None:
    released = releases.programs(releases.FORMAT_9)
    with place.cluster(1, 1, 1, build=released) as cluster:
        end(cluster, "s0.0")
        cluster.restart("s0.0", ["--compatible_with", "0.3.0"], build=this_build())
        wait_features(cluster, "s0.0", FEATURES[releases.FORMAT_9])
        cluster.set_flags("s0.0", ["--backer_path", cluster.data_path("s0.0")])
        replace(cluster, "s0.0", released)
        replace(cluster, "s0.0", this_build())
        wait_features(cluster, "s0.0", ALL_FEATURES)
        end(cluster, "s0.0")
        run("madkv-server", flags_of(cluster, "s0.0"), build=released).refused(EXIT_IDENTITY, "format 12")


def test_last_replica_without_the_setting_closes_the_way_back(place: Place) -> None:
    """A server that gets the setting too late still joins its chain, from an empty disk."""
    with place.cluster(1, 1, 3, protocol=local.CHAIN, env={"MADKV_COMPATIBLE_WITH": "0.3.0"}) as cluster:
        run("madkv-server", [*flags_of(cluster, "s0.0"), "--compatible_with", "0.2"]).refused(
            EXIT_USAGE, "--compatible_with", "'0.2'", "expected 0.1.0 or 0.2.0 or 0.3.0 or 0.4.0 or 0.5.0")
        for count, name in enumerate(cluster.servers):
            wait_notices(cluster, "way_back_open", *["way_back_at_risk"] * count)
            wait_features(cluster, name, FEATURES[releases.FORMAT_9])
            replace(cluster, name, this_build())
        wait_features(cluster, "s0.0", ALL_FEATURES)
        wipe(cluster, "s0.2")
        cluster.restart("s0.2")
        cluster.wait_healthy()
        wait_members(cluster, cluster.servers)
        wait_level(cluster, "s0")
        wait_notices(cluster, "way_back_at_risk", "way_back_at_risk", "way_back_closed")
        require(not any("older version" in cluster.log(name) for name in cluster.servers), "it counted as too old")


def test_node_ignores_its_own_release(place: Place) -> None:
    """The next upgrade gives it to nodes that still run this version."""
    with place.cluster(1, 1, 1, env={"MADKV_COMPATIBLE_WITH": own_release()}) as cluster:
        wait_features(cluster, "s0.0", ALL_FEATURES)
        wait_notices(cluster)


def test_new_partition_inherits_the_setting_until_finalize(place: Place) -> None:
    """It keeps the setting over a restart, also while the managers are down."""
    setting = ["--compatible_with", "0.4.0", "--allow_admin"]
    with place.cluster(1, 1, 1, manager_args=setting) as cluster:
        servers = partitioning.order(cluster, 2, "--without_tags")
        place_of_flag = servers["s1.0"].index("--compatible_with")
        servers["s1.0"][place_of_flag:place_of_flag + 2] = ["--allow_admin", "--memory_mb", "8192"]
        partitioning.start(cluster, servers)
        partitioning.run(cluster, 2)
        end(cluster, "m.0")
        end(cluster, "s1.0")
        cluster.restart("s1.0")
        wait_until("inherited again", lambda: cluster.log("s1.0").count("inherits --compatible_with 0.4.0") == 2)
        cluster.restart("m.0")
        cluster.wait_healthy()
        for name in cluster.servers:
            wait_features(cluster, name, FEATURES[releases.FORMAT_10])
        wait_notices(cluster, "way_back_open")
        require(figure(cluster, "s1.0", "checkpoint.due_bytes") == 32 << 20, "a state in LMDB has large checkpoints")
        finalize = ["--manager_addrs", cluster.manager_addrs, "finalize"]
        run("madkv-admin", finalize).refused(EXIT_FAILED, "s0.0", "--allow_admin", "nothing was changed")
        end(cluster, "s0.0")
        cluster.restart("s0.0", ["--allow_admin"])
        cluster.wait_healthy()
        run("madkv-admin", finalize).succeeded()
        for name in cluster.servers:
            wait_features(cluster, name, ALL_FEATURES)
        replace(cluster, "s1.0", this_build())
        wait_notices(cluster)
        require(figure(cluster, "s1.0", "checkpoint.due_bytes") == 64 << 20, "checkpoints do not follow the memory")


@pytest.mark.parametrize("release", releases.since(releases.FORMAT_10))
def test_release_restores_the_backups_of_a_cluster_that_cannot_go_back(place: Place, release: str) -> None:
    """Keys keep their versions and TTLs. A follower's full backup will do, too."""
    released, module = releases.programs(release), python_module()

    def item_in(cluster: local.Cluster) -> Any:
        with module.Client(cluster.manager_addrs) as client:
            return client.check(module.Check().get("session/7")).items[0]
    with place.cluster(1, 2, 1) as cluster, module.Client(cluster.manager_addrs) as team:
        team.put_many({f"session/{number}": "v" for number in range(200)}, ttl=3600)
        admin(cluster.manager_addrs, "backup", place.path("plain"))
        admin(cluster.manager_addrs, "backup", "--replayable", place.path("full"))
        pairs, item = dump(cluster.manager_addrs), item_in(cluster)
    for name in ("plain", "full"):
        with place.cluster(1, 1, 1, build=released) as old:
            flags = ["--manager_addrs", old.manager_addrs]
            run("madkv-admin", [*flags, "restore", place.path(name)], build=released).succeeded()
            found = item_in(old)
            require(dump(old.manager_addrs) == pairs and found.version == item.version and found.life, found)
            if release not in releases.since(releases.FORMAT_12):
                run("madkv-admin", [*flags, "backup", "--follow", place.path("follows")]).refused(
                    EXIT_FAILED, "upgrade")


def test_nodes_that_can_go_back_to_0_2_0_follow_their_files_of_clients(place: Place) -> None:
    keys, released = make_keys(place), releases.programs(releases.FORMAT_8)
    with cluster_with_copy(place, keys, partitions=1, rf=1, env={"MADKV_COMPATIBLE_WITH": "0.2.0"}) as cluster:
        flags = ["--manager_addrs", cluster.manager_addrs]
        require("copy" in (said := order(cluster, "remove", keys, "reader")), said)
        run("madkv-admin", [*flags, "backup", place.path("backup")]).succeeded()
        for name in cluster.names:
            replace(cluster, name, released)
        run("madkv-admin", [*flags, "restore", place.path("backup")], build=released).succeeded()


@in_own_network
def test_apply_gives_the_nodes_the_setting_and_takes_it_away(place: Place) -> None:
    with Machines(place, "a") as machines:
        usual = machines.settings
        machines.settings = usual + "compatible_with = 0.3.0\n"  # else the new cluster enables all features
        machines.apply("a", 1, "a")
        for release, reason in (("0.4.0", "for compatible_with = 0.4.0"), ("0.5.0", "for compatible_with = 0.5.0"),
                                ("", "closes the way back")):
            machines.settings = usual + (f"compatible_with = {release}\n" if release else "")
            machines.describe("a", 1, "a")
            require(reason in (said := machines.run("apply", "--yes")), said)
            require((f"can go back to {release}" in (said := machines.run("status"))) == bool(release), said)
