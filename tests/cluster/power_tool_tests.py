"""The power goes before each flush of a tool that writes files, and after its end (power.py).

A tool that has ended well loses nothing. An earlier cut leaves nothing that looks whole and is not.
"""

import json
import os
import re
import sys
import threading

import pytest

from access_tests import cluster_with_copy
from harness import EXIT_OK, EXIT_STORAGE, run, service_flags
from keys_tests import keys, make_keys
from madkv_redis.engine import Engine
from moment_tests import Follower, now_ms, stamp
from power import Disk, built, contents
from lab import cluster as local
from lab.checks import require, wait_until
from lab.processes import execute, read


def pairs_in(backup, *flags):
    return set(re.findall(r"^PUT (\S+)", run("madkv-admin", ["dump", "--backup", backup, *flags]).succeeded(), re.M))


def fill(cluster, count=8):
    """Returns the keys."""
    names = [f"key{number}" for number in range(count)]
    with cluster.client() as client:
        for name in names:
            client.call(f"PUT {name} value")
    return set(names)


def require_whole_or_removed(cluster, folder, wanted):
    """Each backup in the folder is whole, or the next one removes its files. That one then fails at its long name,
    which saves a second."""
    os.makedirs(folder, exist_ok=True)
    execute(cluster.command("madkv-admin", "backup", f"{folder}/{'x' * 256}")).ended_with(EXIT_STORAGE)
    for backup in (f"{folder}/{name}" for name in os.listdir(folder)):
        if any(os.path.getsize(f"{backup}/{name}") for name in os.listdir(backup)):
            require(pairs_in(backup) == wanted, f"{backup} has other pairs")


@pytest.mark.parametrize("has_keys", [False, True], ids=["open", "keys"])
def test_backup_lasts_and_a_cut_leaves_no_half_of_one(place, has_keys):
    """The user has just made the folder of the backups."""
    disk = Disk(place)
    with cluster_with_copy(place, make_keys(place), rf=1) if has_keys else place.cluster(1, 2, 1) as cluster:
        wanted = fill(cluster)
        if has_keys:
            keys("sync", place.path("keys"), "--manager_addrs", cluster.manager_addrs).succeeded()
        disk.run(["sh", "-c", 'mkdir "$0" && exec "$@"', disk.path("backups"),
                  *cluster.command("madkv-admin", "backup", "--replayable", disk.path("backups/2027-01-01"))])
        disk.check_end()
        disk.check(lambda left, _: require_whole_or_removed(cluster, f"{left}/backups", wanted))


def test_pruning_leaves_no_half_of_a_backup(place):
    disk = Disk(place)
    with place.cluster(1, 2, 1) as cluster:
        wanted = fill(cluster)
        for day in ("2027-01-01", "2027-01-02"):
            execute(cluster.command("madkv-admin", "backup", disk.path(day))).succeeded()
        disk.run([local.program_path("madkv-admin"), "prune", disk.root, "--keep", "1"])
        require(os.listdir(disk.root) == ["2027-01-02"], f"it has left {os.listdir(disk.root)}")
        disk.check(lambda left, _: require_whole_or_removed(cluster, left, wanted))


def test_dump_salvage_and_rebuilt_managers_last(place):
    disk = Disk(place)
    with place.cluster(1, 1, 1) as cluster:
        fill(cluster)

        def require_lasts(*command):
            disk.clear()
            disk.run(command)
            disk.check_end()
            disk.check(lambda *_: None)
        require_lasts(*cluster.command("madkv-admin", "dump", disk.path("dump")))
        require_lasts(*cluster.command("madkv-client", "dump", disk.path("dump")))
        cluster.kill("m.0")
        require_lasts(local.program_path("madkv-admin"), "rebuild", cluster.data_path("s0.0"), disk.path("new"), "m.0",
                      f"{cluster.topology.address('m.0')},{cluster.topology.p2p_address('m.0')}")
        cluster.kill("s0.0")
        require_lasts(local.program_path("madkv-admin"), "salvage", "--into", disk.path("saved"),
                      cluster.data_path("s0.0"))


def test_dump_lasts_in_a_directory_that_its_user_may_not_read(place):
    disk = Disk(place)
    os.mkdir(disk.path("drop"))
    as_user = ["setpriv", "--bounding-set=-dac_override,-dac_read_search"] if os.geteuid() == 0 else []
    with service_flags() as store:
        disk.run(["sh", "-c", 'chmod 300 "$0" && "$@" && chmod 700 "$0"', disk.path("drop"), *as_user,
                  local.program_path("madkv-client"), *store, "dump", disk.path("drop/dump")], rule="")
    disk.check_end()


# -- the follower

def last_time(path):
    """Returns what `check` says, and the last time that it lists, or 0."""
    done = run("madkv-admin", ["--json", "check", path])
    return done, max((span["to_ms"] for span in json.loads(done.stdout or "{}").get("times", ())), default=0)


@pytest.mark.parametrize("is_new", [True, False], ids=["begins_and_prunes", "goes_on"])
def test_follower_keeps_its_moments(place, is_new):
    """The follower is done with a moment once `check` shows a later one. No cut may lose it, or look like damage."""
    disk, kept = Disk(place), []
    path = disk.path("moments")

    def find_later(client, since_ms):
        client.call("PUT tick value")   # an idle follower makes no moment
        return (found := last_time(path)[1]) > since_ms and found

    def write(client):
        wait_until("restorable", lambda: not is_new or "can be restored from" in disk.said())
        while len(kept) < 2 or (is_new and os.path.exists(f"{path}/00000001-log")):
            client.call(f"PUT key{len(kept)} value")
            time_ms = now_ms()
            for _ in range(2):
                time_ms = wait_until("later", lambda since_ms=time_ms: find_later(client, since_ms))
            kept.append(f"key{len(kept)}")
        follower.terminate()

    def judge(left, cut):
        done, time_ms = last_time(f"{left}/moments")
        require(done.status != EXIT_STORAGE, f"check says: {done.stderr}")
        found = pairs_in(f"{left}/moments", "--until", stamp(time_ms)) if time_ms else set()
        require(found >= cut.known, f"the last moment has {found}, expected {cut.known}")
    disk.known = lambda: set(kept)
    with place.cluster(1, 1, 1) as cluster, cluster.client() as client:
        if not is_new:
            with Follower(place, cluster) as earlier:
                earlier.stop()
            os.rename(earlier.path, path)
        with disk.running(cluster.command("madkv-admin", "backup", "--follow", path, "--every", "200ms",
                                          *(["--keep_for", "1s"] if is_new else []))) as follower:
            threading.Thread(target=write, args=[client], daemon=True).start()
            disk.wait(follower)
    require(follower.returncode == EXIT_OK, disk.said())
    disk.note_cuts("after the end")
    disk.check(judge)


# -- keys

def test_key_files_last_and_a_cut_leaves_each_whole(place):
    """After any cut, the command can be repeated, or has done its work."""
    disk, admin = Disk(place), local.program_path("madkv-admin")

    def take_step(action, *words):
        disk.run([admin, "keys", action, disk.path("keys"), *words])
        disk.check_end()
        names = set(os.listdir(disk.path("keys")))

        def judge(left, _):
            done = keys(action, f"{left}/keys", *words)
            keys("list", f"{left}/keys").succeeded()
            found = {name for name in os.listdir(f"{left}/keys") if not re.search(r"\.\w{6}$", name)}
            require(found == names and all(read(f"{left}/keys/{name}") for name in names),
                    f"the second `keys {action}` leaves {found}, and says: {done.stderr}")
        disk.check(judge)
    for step in (["new"], ["add", "ann", "write"], ["rotate"], ["remove", "ann"]):
        take_step(*step)


@pytest.mark.parametrize("code", ["agent.replace(path, 'text')", "state_file.save(path, state_file.State())"],
                         ids=["agent", "state"])
def test_files_of_hosts_last(place, code):
    """The agent writes the key files and the settings of a host."""
    disk = Disk(place)
    folders = [local.build_directory(), os.path.join(local.ROOT, "tools", "hosts")]
    disk.run([sys.executable, "-Bc", f"import os, sys; sys.path[:0] = {folders}; import agent, state_file; "
              f"os.mkdir({disk.path('new')!r}); path = {disk.path('new/hosts')!r}; {code}"])
    disk.check_end()


# -- others

def test_export_of_an_engine_lasts_and_a_cut_leaves_no_half_of_one(place):
    disk = Disk(place)
    with service_flags() as store, Engine(place, store) as engine:
        engine.add().call("SET", "key", "value")
        disk.run([local.program_path("madkv-redis"), *engine.flags, "--engine_export", disk.path("out")])
    disk.check_end()
    whole = contents(disk.root)
    disk.check(lambda _, cut: require("out/appendonlydir" not in cut.files or cut.files == whole, "the export is torn"))


def test_example_replaces_its_file_as_a_whole(place):
    disk = Disk(place)
    with place.cluster(1, 1, 1) as cluster:
        cluster.client().call("PUT settings text")
        command = [built("client/example-config"), cluster.manager_addrs, "settings", disk.path("file")]
        with disk.running(command) as example:
            disk.wait(example, lambda: "wrote" in disk.said())
    disk.note_cuts("after the first write")
    require(read(disk.path("file")) == "text", disk.said())
    disk.check(lambda left, cut: require("file" not in cut.files or read(f"{left}/file") == "text", "the file is torn"))


def test_recipe_never_leaves_the_mark_of_a_packed_directory(place):
    """With the second mark alone, the next start would put the directory aside."""
    disk = Disk(place)
    function = re.search(r"^prepare_directory\(\) \{$.*?^\}$", read(built("tools/course/launch")), re.M | re.S)[0]
    disk.run(["bash", "-c", f'cd "$0"; {function}; prepare_directory backer.s0', disk.root])
    require(os.path.exists(disk.path("backer.s0/.started-by-recipe")), "it has no mark")
    disk.check(lambda _, cut: require(
        "backer.s0/.gitignore" in cut.files or "backer.s0/.started-by-recipe" not in cut.files,
        "the second mark is alone"))
