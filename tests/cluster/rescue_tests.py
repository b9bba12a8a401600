"""Restores that are repeated or meet other orders, tags in backups, and a partition that is lost."""

import json
import os
import shutil

import releases
from backup_tests import admin, dump, restored
from harness import EXIT_FAILED, EXIT_OK, EXIT_USAGE, run
from health_tests import wait_problems
from nodes import come_back, restart, wipe
from lab import cluster as local, partitioning
from lab.checks import Place, figure, kill, require, wait_until
from lab.processes import execute, running
from lab.resident import resident

KEYS = [f"key{number}" for number in range(90)]
TAGGED = [f"{{cart}}/{number}" for number in range(20)]
WITH_TAGS = ["--key_tags", "on"]


def against(cluster: local.Cluster, *words: str) -> list[str]:
    """Arguments of a client program for that cluster."""
    return ["--manager_addrs", cluster.manager_addrs, *words]


def put(cluster: local.Cluster, keys: list[str]) -> None:
    """Gives each key a value."""
    text = "".join(f"PUT {key} v\n" for key in keys) + "STOP\n"
    run("madkv-client", against(cluster, "load"), stdin=text).succeeded()


def keys_in(text: str) -> set[str]:
    """Those of a dump."""
    return {line.split()[1] for line in text.splitlines() if line.startswith("PUT ")}


def versions(cluster: local.Cluster) -> list[int]:
    """Writes keys of all partitions, and returns their versions."""
    answers = [run("madkv-client", against(cluster, "-w", "json", "incr", f"counter{number}")) for number in range(8)]
    return [int(json.loads(answer.succeeded())["version"]) for answer in answers]


def spread(cluster: local.Cluster, backup: str) -> list[int]:
    """How many pairs each partition has, as a new backup says."""
    return sorted(part["pairs"] for part in admin(cluster.manager_addrs, "backup", backup)["partitions"])


def test_versions_rise_with_each_restore_from_whichever_backup(place: Place) -> None:
    """The same one twice, a newer one, then the older one again; also over a resize and a restart."""
    with place.cluster(1, 2, 1) as cluster:
        versions(cluster)
        admin(cluster.manager_addrs, "backup", place.path("old"))
        before = versions(cluster)
    for turn, backup in enumerate(("old", "old", "new", "old")):
        with place.cluster(1, 1 + turn % 2, 1) as cluster:
            admin(cluster.manager_addrs, "restore", place.path(backup))
            if turn == 1:
                partitioning.change(cluster, 3)
                admin(cluster.manager_addrs, "backup", place.path("new"))
                kill(cluster, *cluster.servers)
                restart(cluster, *cluster.servers)
            given = versions(cluster)
        require(min(given) > max(before), f"restore {turn} gives version {min(given)} after {max(before)}")
        before = given


def test_running_program_goes_on_after_a_restore_at_the_same_addresses(place: Place) -> None:
    """It is told that its lock is lost, and its watch is reset."""
    with place.cluster(1, 2, 1) as cluster:
        admin(cluster.manager_addrs, "backup", place.path("backup"))
        with resident(cluster.manager_addrs, place.directory) as program, program.restored():
            for name in cluster.names:
                wipe(cluster, name)
            come_back(cluster, *cluster.names)
            admin(cluster.manager_addrs, "restore", place.path("backup"))


def test_restore_keeps_tagged_keys_together_or_is_refused(place: Place) -> None:
    """Of a backup and of a salvage. A single partition takes tags on."""
    with place.cluster(1, 2, 1, manager_args=WITH_TAGS) as cluster:
        put(cluster, TAGGED)
        require(admin(cluster.manager_addrs, "backup", place.path("backup"))["tags"] is True, "no tags")
        kill(cluster, *cluster.servers)
        run("madkv-admin", ["salvage", "--into", place.path("saved"), *map(cluster.data_path, cluster.servers)])
    with place.cluster(1, 2, 1) as cluster:
        for name in ("backup", "saved"):
            run("madkv-admin", against(cluster, "restore", place.path(name))).refused(EXIT_FAILED, "--key_tags on")
        require(not keys_in(dump(cluster.manager_addrs)), "a refused restore wrote pairs")
        admin(cluster.manager_addrs, "restore", "--without_tags", place.path("backup"))
        require(0 not in spread(cluster, place.path("parted")), "these keys do not part")
    with place.cluster(1, 1, 1) as cluster:
        done = run("madkv-admin", against(cluster, "restore", place.path("backup")))
        require(done.status == EXIT_OK and "has tags from now on" in done.stderr, done.stderr)
        partitioning.change(cluster, 2)
        require(spread(cluster, place.path("grown")) == [0, len(TAGGED)], "the keys have parted")


def test_backup_and_dump_of_the_last_release_open_whole(place: Place) -> None:
    """That backup does not record tags, so the restore warns where tagged keys part."""
    old = releases.programs(releases.FORMAT_6)
    with place.cluster(1, 2, 1, build=old, manager_args=WITH_TAGS) as cluster:
        put(cluster, KEYS + TAGGED)
        before, everything = versions(cluster), dump(cluster.manager_addrs)
        for command in ("backup", "dump"):
            done = execute(cluster.command("madkv-admin", command, place.path(command), build=old))
            require(done.status == EXIT_OK, done.stderr)
    with place.cluster(1, 2, 1) as cluster:
        done = run("madkv-admin", against(cluster, "restore", place.path("backup")))
        require(done.status == EXIT_OK and "does not say whether its cluster had tags" in done.stderr, done.stderr)
        require(dump(cluster.manager_addrs) == everything, "the backup has other pairs")
        require(min(versions(cluster)) > max(before), "versions fell")
    with place.cluster(1, 1, 1) as cluster:
        run("madkv-client", against(cluster, "load", place.path("dump"))).succeeded()
        require(dump(cluster.manager_addrs) == everything, "the dump has other pairs")


def interrupt_restore(cluster: local.Cluster, backup: str) -> None:
    """Kills a restore that has the managers' lock and waits for s1."""
    calls = figure(cluster, "s0.0", "kv.fill_calls")
    kill(cluster, "s1.0")
    with running(cluster.command("madkv-admin", "restore", backup)):
        wait_until("restoring", lambda: figure(cluster, "s0.0", "kv.fill_calls") > calls)
    restart(cluster, "s1.0")


def test_managers_refuse_a_resize_until_a_restore_ends_or_is_cancelled(place: Place) -> None:
    """And the restore of another backup; also after their restart."""
    with place.cluster(1, 1, 1) as cluster:
        admin(cluster.manager_addrs, "backup", place.path("other"))
        put(cluster, KEYS)
        admin(cluster.manager_addrs, "backup", place.path("backup"))
    with place.cluster(1, 2, 1) as cluster:
        interrupt_restore(cluster, place.path("other"))
        kill(cluster, "m.0")
        restart(cluster, "m.0")
        run("madkv-admin", against(cluster, "partitions", "1")).refused(EXIT_FAILED, "a restore is under way")
        run("madkv-admin", against(cluster, "restore", place.path("backup"))).refused(EXIT_FAILED, "another backup")
        run("madkv-admin", against(cluster, "restore", "--cancel", "x")).refused(EXIT_USAGE, "no argument")
        for said in ("given up", "No restore"):
            require(said in run("madkv-admin", against(cluster, "restore", "--cancel")).succeeded(), f"not '{said}'")
        interrupt_restore(cluster, place.path("backup"))
        admin(cluster.manager_addrs, "restore", place.path("backup"))
        run("madkv-admin", against(cluster, "restore", place.path("other"))).refused(EXIT_FAILED, "holds other data")
        partitioning.change(cluster, 1)
        require(keys_in(dump(cluster.manager_addrs)) == set(KEYS), "pairs are missing")


def test_cluster_is_not_healthy_and_gives_no_backup_until_its_restore_has_ended(place: Place) -> None:
    with place.cluster(1, 1, 1) as cluster:
        put(cluster, KEYS)
        admin(cluster.manager_addrs, "backup", place.path("backup"))
    with place.cluster(3, 2, 1) as cluster:
        interrupt_restore(cluster, place.path("backup"))
        kill(cluster, "m.0", "m.1", "m.2")
        restart(cluster, "m.0", "m.1", "m.2")
        wait_problems(cluster, ("restoring", None))
        for command in ("backup", "dump"):
            done = run("madkv-admin", against(cluster, command, place.path("half")))
            require(done.status == EXIT_FAILED and "a restore has not ended" in done.stderr, done.stderr)
            require(not os.path.exists(place.path("half")), f"the refused {command} left files")
        admin(cluster.manager_addrs, "restore", place.path("backup"))
        cluster.wait_healthy()
        require(sum(spread(cluster, place.path("whole"))) == len(KEYS), "pairs are missing")


def require_partial(*arguments: str, status: int = EXIT_OK, program: str = "madkv-admin", stdin: str = "") -> str:
    """Runs a command that has to end so, and to say that hash slots are missing. Returns its output."""
    done = run(program, list(arguments), stdin=stdin)
    require(done.status == status and "PARTIAL" in done.stderr and "of 4096 hash slots are missing" in done.stderr,
            f"{arguments} ended with {done.status}: {done.stderr}")
    return str(done.stdout)


def test_lost_partition_is_left_out_and_each_later_command_says_so(place: Place) -> None:
    """By backup, dump and salvage, only if it is named; the cluster had grown."""
    shelf = place.path("shelf")
    whole, partial = os.path.join(shelf, "2020-01-01"), os.path.join(shelf, "2020-01-02")
    os.mkdir(shelf)
    with place.cluster(1, 2, 1) as cluster:
        put(cluster, KEYS)
        partitioning.change(cluster, 3)
        require(not admin(cluster.manager_addrs, "backup", whole)["partial"], "a whole backup is partial")
        left = {key for name in ("s0.0", "s2.0") for key in keys_in(require_partial(
            "--server_addrs", cluster.topology.address(name), "dump", status=EXIT_FAILED, program="madkv-client"))}
        require(0 < len(left) < len(KEYS), f"two of three partitions have {len(left)} keys")
        kill(cluster, "s1.0")
        shutil.rmtree(cluster.data_path("s1.0"))
        for named, why in (("1", "such as s2"), ("s1,", "such as s2"), ("s7", "of this cluster"), ("s0,s1,s2", "all")):
            run("madkv-admin", against(cluster, "backup", "--lost", named, partial)).refused(EXIT_USAGE, "--lost", why)
        run("madkv-admin", against(cluster, "backup", partial)).refused(EXIT_FAILED, "--lost s1")
        told = json.loads(require_partial(*against(cluster, "--json", "backup", "--lost", "s1", partial)))
        require(told["partial"] and told["lost"] == [1], f"{told}")
        text = require_partial(*against(cluster, "dump", "--lost", "s1"))
        require(keys_in(text) == left and text.endswith(f"\nPARTIAL {told['missing_slots']}\n"), text)
        kill(cluster, "s0.0", "s2.0")
        salvage = ["salvage", "--into", place.path("saved"), cluster.data_path("s0.0")]
        run("madkv-admin", [*salvage, cluster.data_path("s2.0")]).refused(EXIT_USAGE, "--lost s1")
        run("madkv-admin", [*salvage, "--lost", "s1"]).refused(EXIT_USAGE, "have moved to a partition")
        require_partial(*salvage, cluster.data_path("s2.0"), "--lost", "s1")
    require("PARTIAL" in require_partial("check", partial), "the summary does not say it")
    require(keys_in(restored(place, place.path("saved"))) == left, "the salvage has other keys")
    with place.cluster(1, 2, 1) as cluster:
        require_partial(*against(cluster, "restore", partial))
        require(keys_in(dump(cluster.manager_addrs)) == left, "the backup has other keys")
        require_partial(*against(cluster, "load"), status=EXIT_FAILED, program="madkv-client",
                        stdin="PUT new v\n" + text)
        require(keys_in(dump(cluster.manager_addrs)) == left | {"new"}, "the partial dump was not loaded")
    fates = json.loads(run("madkv-admin", ["--json", "prune", "--keep", "1", shelf]).succeeded())
    require([entry["fate"] for entry in fates] == ["partial", "kept"], f"a partial backup counts: {fates}")
