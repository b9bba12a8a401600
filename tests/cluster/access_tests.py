"""The list of clients in the managers' log: orders, old copies, nodes that were down, and an upgrade.

The nodes have their own copy of the keys, as on other hosts.
"""

import concurrent.futures
import contextlib
import os
import re
import shutil
from collections.abc import Iterator

import pytest

import releases
from harness import EXIT_FAILED, EXIT_IDENTITY, EXIT_OK, EXIT_UNHEALTHY, EXIT_USAGE, run
from keys_tests import as_client, call, keyed_cluster, keys, make_keys, put
from lab import cluster as local
from lab.checks import Place, end, figure, require, wait_until
from lab.load import judged_load
from lab.processes import read


@contextlib.contextmanager
def cluster_with_copy(place: Place, directory: str, **options: object) -> Iterator[local.Cluster]:
    """Its nodes have a copy of the directory in `nodes`."""
    shutil.copytree(directory, place.path("nodes"))
    flags = ["--keys", place.path("nodes")]
    with as_client(f"{directory}/admin.key"), place.cluster(
            managers=1, manager_args=flags, server_args=flags, **options) as cluster:
        yield cluster


def order(cluster: local.Cluster, *words: str) -> str:
    return str(keys(*words, "--manager_addrs", cluster.manager_addrs).succeeded())


def require_refused(cluster: local.Cluster, name: str, key_file: str) -> None:
    """By that server itself."""
    run("madkv-client", ["--server_addrs", cluster.topology.address(name), "--key_file", key_file, "get", "k"]
        ).refused(EXIT_FAILED, "does not list the key")


def start(cluster: local.Cluster, name: str, *flags: str) -> None:
    starts = cluster.log(name).count("listening on")
    cluster.restart(name, flags)
    wait_until(f"{name} listens", lambda: cluster.check() or cluster.log(name).count("listening on") > starts)


def test_orders_reach_all_nodes_and_no_old_copy_undoes_them(place: Place) -> None:
    """A node that was down, a colleague's older directory, and a start without managers."""
    directory, old = make_keys(place), place.path("nodes")
    with cluster_with_copy(place, directory) as cluster:
        require("admit it" in order(cluster, "add", directory, "app", "write", "--prefix", "a/"), "not ordered")
        call(cluster, f"{directory}/app.key", "put", "a/k", "v").succeeded()
        call(cluster, f"{directory}/app.key", "put", "k", "v").refused(EXIT_FAILED, "the key 'k'")
        shutil.copytree(directory, place.path("colleague"))
        end(cluster, "s0.2")
        order(cluster, "remove", directory, "writer")
        require_refused(cluster, "s0.0", f"{old}/writer.key")
        wait_until("the nodes' file is current", lambda: read(f"{old}/clients") == read(f"{directory}/clients"))
        start(cluster, "s0.2")
        require_refused(cluster, "s0.2", f"{old}/writer.key")

        keys("add", place.path("colleague"), "reader", "write").succeeded()
        said = order(cluster, "sync", place.path("colleague"))
        require(said == "cluster: change reader (write)\ndirectory: remove writer\n", said)
        order(cluster, "add", place.path("colleague"), "writer", "read")
        require_refused(cluster, "s0.1", f"{old}/writer.key")

        end(cluster, "m.0")
        end(cluster, "s0.1")
        start(cluster, "s0.1")
        require_refused(cluster, "s0.1", f"{old}/writer.key")
        start(cluster, "m.0")
        keys("remove", directory, "app").succeeded()
        wait_until("rewritten", lambda: read(f"{old}/clients") == read(place.path("colleague/clients")))
        put(f"{old}/clients", read(f"{directory}/clients"), 0o644)
        wait_until("removed by hand", lambda: "does not list the key" in call(
            cluster, place.path("colleague/app.key"), "get", "a/k").stderr)
        keys("sync", place.path("colleague"), "--manager_addrs", cluster.manager_addrs).refused(
            EXIT_UNHEALTHY, "has other clients")
        said = order(cluster, "sync", place.path("colleague"), "--before", f"{old}/clients")
        require(said == "cluster: remove app\ndirectory: remove app\n", said)


def test_old_directory_neither_revokes_nor_restores_a_key_unasked(place: Place) -> None:
    """Its list has no version. Then a new directory follows credentials that were given up."""
    directory, old, fresh = make_keys(place), place.path("old"), place.path("fresh")
    shutil.copytree(directory, old)
    with cluster_with_copy(place, directory, rf=1) as cluster:
        managers = ["--manager_addrs", cluster.manager_addrs]
        order(cluster, "add", directory, "app", "write")
        require("app write" in order(cluster, "list", old), "it lists the directory's clients")
        keys("add", old, "app", "write", *managers).refused(EXIT_USAGE, "'app'", "--replace_key")
        plain = re.sub("#.*", "", read(f"{old}/clients"))   # as version 0.2.0 writes it
        keys("add", old, "app", "read").succeeded()
        require("app keeps its key" in keys("sync", old, *managers).stderr, "no word on the second key")
        put(f"{old}/clients", plain, 0o644)
        keys("sync", old, *managers).refused(EXIT_IDENTITY, "would remove app", "its line `end`", "--edited")
        put(f"{old}/clients", "end\n", 0o644)
        require("cluster:" not in order(cluster, "sync", old), "an empty list has changed the cluster")
        call(cluster, f"{directory}/app.key", "put", "k", "v").succeeded()

        put(f"{old}/clients", re.sub("#.*|reader .*", "", read(f"{old}/clients")), 0o644)
        require(order(cluster, "sync", old, "--edited") == "cluster: remove reader\n", "the edit does not count")

        os.mkdir(fresh, 0o700)
        shutil.copy(f"{directory}/cluster.key", fresh)
        keys("new", fresh).succeeded()
        require("cluster:" not in keys("sync", fresh, "--dry_run", *managers).ended_with(EXIT_OK), "it would win")
        order(cluster, "mode", "optional")
        require("cluster: replace the key of admin" in order(cluster, "sync", fresh), "the old list stays")
        require_refused(cluster, "s0.0", f"{directory}/app.key")
        call(cluster, f"{fresh}/admin.key", "get", "k").succeeded()


def test_node_of_a_closed_cluster_never_starts_open(place: Place) -> None:
    """Without --keys, with --keys_optional, and with a damaged list; until an order allows it."""
    directory, optional = make_keys(place), ["--keys", place.path("nodes"), "--keys_optional"]
    with cluster_with_copy(place, directory, rf=1) as cluster:
        keys("mode", "closed").refused(EXIT_USAGE, "'closed'", "required or optional")
        keys("mode", "required", "--manager_addrs", cluster.manager_addrs).refused(EXIT_FAILED, "keys sync")
        order(cluster, "remove", directory, "writer")
        end(cluster, "s0.0")
        run("madkv-server", ["--manager_addrs", cluster.manager_addrs, "--partition_id", "0", "--replica_id", "0",
                             "--api_listen", cluster.topology.address("s0.0"), "--backer_path",
                             cluster.data_path("s0.0")]).refused(EXIT_USAGE, "--keys is missing")
        put(f"{cluster.data_path('s0.0')}/access", "damaged")
        start(cluster, "s0.0", *optional)
        require_refused(cluster, "s0.0", place.path("nodes/writer.key"))
        require(figure(cluster, "s0.0", "keys.optional") == 0, "it admits clients without a key")
        order(cluster, "mode", "optional")
        end(cluster, "s0.0")
        start(cluster, "s0.0", *optional)
        require(figure(cluster, "s0.0", "keys.optional") == 1, "it is still closed")
        keys("mode", "required", "--manager_addrs", cluster.manager_addrs).refused(EXIT_FAILED, "s0.0 admits")


def test_released_cluster_follows_its_files_until_all_nodes_are_upgraded(place: Place) -> None:
    """Under load, process by process."""
    directory = make_keys(place)
    with cluster_with_copy(place, directory, build=releases.programs(releases.FORMAT_8)) as cluster, \
            judged_load(place, cluster, clients=2) as load:
        load.wait(20)
        for name in cluster.names:
            done = keys("add", directory, "reader", "read", "--manager_addrs", cluster.manager_addrs)
            require(done.status == EXIT_OK and "older version" in done.stderr and "copy" in done.stdout, done.stderr)
            end(cluster, name)
            cluster.restart(name, build=os.environ["MADKV_BUILD"])
            cluster.wait_healthy()
        require(not os.path.exists(f"{cluster.data_path('m.0')}/access"), "the managers keep a list unasked")
        order(cluster, "add", directory, "writer", "write", "--prefix", "a/")
        call(cluster, f"{directory}/writer.key", "get", "b").refused(EXIT_FAILED, "the key 'b'")
        load.wait_each(20)


def test_removal_waits_neither_for_a_colleague_nor_for_an_upgrade(place: Place) -> None:
    """Orders from several directories meet, at managers that know no dates. The old program works on afterwards."""
    directory, released = make_keys(place), releases.programs(releases.FORMAT_9)
    with cluster_with_copy(place, directory, rf=1, build=released) as cluster:
        order(cluster, "sync", directory)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(lambda words: order(cluster, words[0], shutil.copytree(directory, place.path(words[1])),
                                              *words[1:]),
                          [("remove", "reader"), ("add", "writer", "read"), ("add", "app", "write")]))
        end(cluster, "m.0")
        cluster.restart("m.0", build=os.environ["MADKV_BUILD"])
        cluster.wait_healthy()
        order(cluster, "add", place.path("app"), "app", "write", "--prefix", "a/")
        said = run("madkv-admin", ["keys", "sync", directory, "--manager_addrs", cluster.manager_addrs], build=released)
        require(said.succeeded() == "directory: add app (write a/)\ndirectory: change writer (read)\n"
                                    "directory: remove reader\n", said.stdout)


@pytest.mark.parametrize("source", ["backup", "salvage"])
def test_restore_brings_the_clients_to_a_cluster_with_the_same_credentials(place: Place, source: str) -> None:
    """The new clusters' managers keep no list before."""
    directory, saved = make_keys(place), place.path("saved")
    old = shutil.copytree(directory, place.path("old"))
    with cluster_with_copy(place, directory, rf=1) as cluster:
        order(cluster, "remove", directory, "writer")
        order(cluster, "add", directory, "admin", "admin", "--replace_key")
        if source == "backup":
            call(cluster, f"{directory}/admin.key", "backup", saved, program="madkv-admin").succeeded()
        else:
            end(cluster, "s0.0")
            run("madkv-admin", ["salvage", cluster.data_path("s0.0"), "--into", saved]).ended_with(EXIT_OK)
    with keyed_cluster(place, old, managers=1, rf=1) as cluster:
        call(cluster, f"{old}/admin.key", "restore", saved, program="madkv-admin").refused(EXIT_FAILED, "keys add")
        order(cluster, "add", old, "rescue", "admin")
        call(cluster, f"{old}/rescue.key", "restore", saved, program="madkv-admin").succeeded()
        for name in ("writer", "admin"):
            require_refused(cluster, "s0.0", f"{old}/{name}.key")
        call(cluster, f"{directory}/admin.key", "put", "k", "v").succeeded()
    other = make_keys(place, "other")
    with keyed_cluster(place, other, managers=1, rf=1) as cluster:
        done = call(cluster, f"{other}/admin.key", "restore", saved, program="madkv-admin")
        require(done.status == EXIT_OK and "keeps its own clients" in done.stderr, done.stderr)
        call(cluster, f"{other}/writer.key", "put", "k", "v").succeeded()
    os.remove(f"{saved}/partition-access")
    require("partition-access' cannot be read" in (done := run("madkv-admin", ["check", saved])).stderr
            and done.status != EXIT_OK, done.stderr)
