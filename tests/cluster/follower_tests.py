"""A backup that follows the cluster restores when it is needed: after a resize, from a copy, and on a full disk."""

import contextlib
import fcntl
import glob
import json
import os
import re
import shutil
import signal

import pytest

import releases
from access_tests import cluster_with_copy, order
from backup_tests import admin
from harness import EXIT_FAILED, EXIT_IDENTITY, EXIT_STORAGE, EXIT_USAGE, run
from home_tests import found_anew
from keys_tests import make_keys
from moment_tests import Follower, flip, now_ms, stamp, state_at
from refusal_tests import mounted
from lab import cluster as local, partitioning
from lab.checks import at_work, kill, require, wait_until
from lab.guests import python_module
from lab.processes import execute, read, running, write

PROBLEMS = ("full_backup_fails", "lacks_files", "pruning_fails")


def times_in(path):
    """Those that `check` lists. It must find no damage."""
    listed = json.loads(run("madkv-admin", ["--json", "check", path]).succeeded())["times"]
    return [(span["from_ms"], span["to_ms"]) for span in listed]


def newest_pairs(path):
    return dict(re.findall(r"^PUT (\S+) (\S+)$", run("madkv-admin", ["dump", "--backup", path]).succeeded(), re.M))


def wait_for_problems(cluster, *wanted):
    def has_them(status):
        return [{name for name in PROBLEMS if one[name]} for one in status.get("followers", ())] == [set(wanted)]
    cluster.wait_for(f"showing the problems {wanted}", has_them)


def team_of(cluster):
    return python_module().Client(cluster.manager_addrs, notice=None)


def test_cluster_that_has_grown_gets_a_full_backup(place):
    pairs = {f"key/{number}": "x" for number in range(50)}
    with place.cluster(1, 1, 1) as cluster, team_of(cluster) as team:
        team.put_many(pairs)
        partitioning.change(cluster, 2, "--without_tags")
        with Follower(place, cluster) as follower:
            follower.stop()
    require(newest_pairs(follower.path) == pairs, "other pairs")


def test_follower_waits_for_a_check_of_its_empty_directory(place):
    path, log = place.path("follows"), place.path("said")
    os.mkdir(path)
    lock = os.open(path, os.O_RDONLY)
    fcntl.flock(lock, fcntl.LOCK_SH)
    with place.cluster(1, 1, 1) as cluster, open(log, "wb") as out, \
            running(cluster.command("madkv-admin", "backup", "--follow", path), stderr=out):
        wait_until("waiting", lambda: "waiting for another" in read(log))
        os.close(lock)
        wait_until("following", lambda: "following cluster" in read(log))


def test_month_is_kept_and_until_says_how_it_reads_one(place):
    with place.cluster(1, 1, 1) as cluster, Follower(place, cluster, "--keep_for", "1M") as follower:
        require("keeps the last 31 days" in follower.said(), follower.said())
        done = run("madkv-admin", ["check", follower.path, "--until", "1M ago"])
        require("M is read as minutes" in done.stderr, done.stderr)


def test_time_without_quotes_is_named_as_the_cause(place):
    """A dump into a file named UTC is a valid command, so that one gets only a warning."""
    path = place.path("missing")
    for before, time_given, behind in ((["dump", "--backup", path], "Sun Jan 4 14:04:00 UTC 2026", []),
                                       (["dump", "--backup", path], "2026-01-04 14:04", []),
                                       (["check", path], "10m ago", []),
                                       (["restore"], "2026-01-04T14:04 +02:00", [path])):
        done = run("madkv-admin", [*before, "--until", *time_given.split(), *behind])
        require(done.status == EXIT_USAGE and f"in quotes: '{time_given}'" in done.stderr, done.stderr)
    for name, warns in ("UTC", True), ("pairs", False):
        done = execute(["env", "-C", place.path(""), local.program_path("madkv-admin"), "dump", "--backup", path,
                        "--until", "2026-01-04T14:04", name])
        require(("put that in quotes" in done.stderr) == warns and path in done.stderr, done.stderr)


def test_package_names_each_unit_that_an_upgrade_leaves_running():
    """The nightly backup starts anew each time."""
    script = read(os.path.join(local.ROOT, "tools/package/debian/madkv.postinst"))
    for name in glob.glob("*.service.in", root_dir=os.path.join(local.ROOT, "tools/systemd")):
        unit = name.removesuffix(".in").replace("@.service", "@*")
        require(unit in script or unit == "madkv-backup.service", f"the notice omits {unit}")


# -- the lag and the problems

@pytest.mark.parametrize("lost", ["*-full", "*-full/partition-0000", "*-log", "*-moments", "*"])
def test_follower_reports_lost_files_and_becomes_restorable_again(place, lost):
    with place.cluster(1, 1, 1) as cluster, team_of(cluster) as team, Follower(place, cluster) as follower:
        team.put("a", "first")
        follower.catch_up()
        wait_for_problems(cluster)
        execute(["sh", "-c", f'rm -r "$0"/{lost}', follower.path]).succeeded()
        wait_for_problems(cluster, "lacks_files")
        team.put("b", "second")
        follower.catch_up().stop()
    require("has gone" in follower.said(), follower.said())
    require(newest_pairs(follower.path) == {"a": "first", "b": "second"}, "other pairs")


def block_fulls(follower):
    """Files take the names of the next full backups."""
    newest = int(os.path.basename(follower.files("log")[-1])[:8])
    return [write(f"{follower.path}/{number:08}-full", "") for number in range(newest + 1, newest + 400)]


def test_failing_full_backups_are_reported_and_the_lag_tells_what_is_left(place):
    with place.cluster(1, 1, 1) as cluster, Follower(place, cluster, "--keep_for", "2s") as follower:
        follower.stop()
        blocks = block_fulls(follower)
        follower.start()
        wait_for_problems(cluster, "full_backup_fails")
        age_ms = now_ms() - follower.catch_up().times()[0][0]
        for name in glob.glob(f"{follower.path}/*-full/"):
            shutil.rmtree(name, ignore_errors=True)   # the follower may prune it, too
        cluster.wait_for("showing the whole lag", lambda status: status.get("backup_lag_ms", 0) >= age_ms)
        for name in blocks:
            os.remove(name)
        follower.catch_up()
        wait_for_problems(cluster, "lacks_files")


def test_pruning_reports_a_lock_passes_a_stray_file_and_logs_what_it_removes(place):
    with place.cluster(1, 1, 1) as cluster, Follower(place, cluster) as follower:
        follower.stop()
        stray = write(follower.files("full")[0] + "/notes.txt", "mine")
        lock = os.open(os.path.dirname(stray), os.O_RDONLY)
        fcntl.flock(lock, fcntl.LOCK_SH)
        follower.command += ["--keep_for", "1s"]
        follower.start()
        wait_for_problems(cluster, "pruning_fails")
        os.close(lock)
        wait_until("pruned", lambda: "removed the files with the numbers 1 to" in follower.said())
        wait_for_problems(cluster)
        follower.stop()
    require(os.listdir(os.path.dirname(stray)) == ["notes.txt"] and times_in(follower.path), follower.said())


def test_live_follower_hides_no_dead_one(place):
    with place.cluster(1, 1, 1) as cluster, Follower(place, cluster) as follower:
        with running(cluster.command("madkv-admin", "backup", "--follow", place.path("other"))):
            cluster.wait_for("showing both", lambda status: len(status.get("followers", ())) == 2)
        cluster.wait_for("showing the dead one", lambda status: status.get("backup_lag_ms", 0) > 2000 and
                         status["backup_lag_ms"] > 2 * min(one["lag_ms"] for one in status["followers"]))
        command = cluster.command("madkv-admin", "status")
        wait_until("told of both", lambda: execute(command).stdout.count("as follower") == 2)
        wait_until("told of one", lambda: admin(cluster.manager_addrs, "unfollow") and follower.catch_up()
                   and len(cluster.status().get("followers", ())) == 1)


def test_cluster_amid_a_restore_gets_no_moment(place):
    """The restore takes its lock, and then waits for a partition."""
    with place.cluster(1, 1, 1) as cluster, team_of(cluster) as team:
        team.put("a", "saved")
        admin(cluster.manager_addrs, "backup", place.path("saved"))
    with place.cluster(1, 2, 1) as cluster, Follower(place, cluster) as follower:
        kill(cluster, "s1.0")
        with running(cluster.command("madkv-admin", "restore", place.path("saved"))):
            wait_until("locked", lambda: "orders a restore" in cluster.log("m.0"))
            wait_until("said", lambda: "a restore has not ended" in follower.said())
        locked_ms = now_ms()
        cluster.restart("s1.0")
        cluster.leader("s1")
        lag_ms = cluster.wait_for("showing the lag", lambda status: status.get("backup_lag_ms"))
        cluster.wait_for("lagging beyond another try", lambda status: status.get("backup_lag_ms", 0) > lag_ms + 2500)
        require(times_in(follower.path)[-1][1] < locked_ms, "a moment amid the restore")
        admin(cluster.manager_addrs, "restore", "--cancel")
        follower.catch_up()


def replace_by_copy(name):
    os.rename(shutil.copy2(name, os.path.dirname(name) + ".copy"), name)


@pytest.mark.parametrize("harm", ["cut", "replaced"])
@pytest.mark.parametrize("kind", ["log", "moments"])
def test_follower_notices_that_an_open_file_was_cut_or_replaced(place, kind, harm):
    """It goes on writing before it next compares the sizes."""
    with place.cluster(1, 1, 1) as cluster, team_of(cluster) as team, Follower(place, cluster) as follower:
        with at_work(lambda: team.incr("count"), 0.02):
            name = follower.catch_up().files(kind)[-1]
            if harm == "cut":
                os.truncate(name, 0)
            else:
                replace_by_copy(name)
            wait_for_problems(cluster, "lacks_files")
        count = team.incr("count")
        follower.catch_up().stop()
    require(newest_pairs(follower.path) == {"count": str(count)} and f"'{name}' " in follower.said(), follower.said())


def test_follower_ends_when_another_cluster_has_replaced_its_own(place):
    with place.cluster(1, 1, 1) as cluster, Follower(place, cluster) as follower:
        found_anew(cluster)
        wait_until("ended", lambda: follower.process.poll() is not None)
        require(follower.process.returncode == EXIT_IDENTITY and "aside" in follower.said(), follower.said())
    require(times_in(follower.path), "the moments are lost")


# -- pruning and `check` after damage

def make_runs(follower, team, count):
    """Leaves so many numbers, each with a full backup and a run of its own, and the follower stopped."""
    for number in range(1, count + 1):
        if number > 1:
            os.remove(f"{follower.path}/follow")   # so a new full backup begins
            follower.start()
        team.put("a", f"value-{number}")
        follower.catch_up().stop()
    require(len(follower.files("full")) == count, follower.said())


@pytest.mark.parametrize("damaged", ["full/partition-0000", "log"])
def test_prune_keeps_an_older_full_backup_if_the_newest_is_damaged(place, damaged):
    with place.cluster(1, 1, 1) as cluster, team_of(cluster) as team, Follower(place, cluster) as follower:
        make_runs(follower, team, 3)
    flip(f"{follower.path}/00000003-{damaged}", 20)
    done = run("madkv-admin", ["prune", follower.path, "--keep", "1"])
    require("00000001-full" in done.succeeded() and f"00000003-{damaged}" in done.stderr, done.stderr)
    require(state_at(follower.path, follower.times()[-1][1])[1] == {"a": ("value-2",)}, "the sound backup is lost")


def test_follower_prunes_nothing_on_the_word_of_a_damaged_full_backup(place):
    """No later full backup can be made."""
    with place.cluster(1, 1, 1) as cluster, team_of(cluster) as team, Follower(place, cluster) as follower:
        make_runs(follower, team, 2)
        follower.start()
        wait_until("a second later", lambda: (last := follower.times()[-1])[1] - last[0] > 1000)
        follower.stop()
        flip(f"{follower.path}/00000002-full/partition-0000", 20)
        block_fulls(follower)
        admin(cluster.manager_addrs, "unfollow")   # each run had another id
        with running([*follower.command, "--keep_for", "1s"]):
            wait_for_problems(cluster, "full_backup_fails", "lacks_files")
    require(state_at(follower.path, follower.times()[0][1])[1] == {"a": ("value-1",)}, "the sound backup is lost")


@pytest.mark.parametrize("lost", ["log", "moments", "full"])
def test_lost_file_costs_no_other_one_and_check_names_it(place, lost):
    name = f"00000001-{lost}"
    with place.cluster(1, 1, 1) as cluster, team_of(cluster) as team, Follower(place, cluster) as follower:
        make_runs(follower, team, 2)
        first_ms = follower.times()[0][1]
        os.rename(f"{follower.path}/{name}", place.path(name))
        follower.start().stop()
    require(f"{name} is missing" in run("madkv-admin", ["check", follower.path]).succeeded(), "check is silent")
    answer = json.loads(run("madkv-admin", ["--json", "check", follower.path]).succeeded())
    require(answer["missing_files"] == [name] and (lost == "moments" or answer["lost_times"]), f"check says {answer}")
    os.rename(place.path(name), f"{follower.path}/{name}")
    require(state_at(follower.path, first_ms)[1] == {"a": ("value-1",)}, follower.said())
    answer = json.loads(run("madkv-admin", ["--json", "check", follower.path]).succeeded())
    require(not answer["missing_files"] and not answer["lost_times"], f"check says {answer}")


def test_log_whose_list_is_lost_is_not_overwritten(place):
    with place.cluster(1, 1, 1) as cluster, team_of(cluster) as team, Follower(place, cluster) as follower:
        follower.stop()
        team.put("a", "second")
        follower.start().stop()
        name, second_ms = follower.files("moments")[-1], follower.times()[-1][1]
        os.rename(name, place.path("list"))
        log = follower.files("log")[-1]
        shutil.copy(log, place.path("log"))
        follower.start().stop()
    execute(["cmp", log, place.path("log")]).succeeded()
    os.rename(place.path("list"), name)
    require(times_in(follower.path) and state_at(follower.path, second_ms)[1] == {"a": ("second",)}, follower.said())


def test_full_backup_whose_run_has_no_moment_is_removed(place):
    """The follower seems to have died before its first moment."""
    with place.cluster(1, 1, 1) as cluster, Follower(place, cluster) as follower:
        follower.stop(signal.SIGKILL)
        os.truncate(follower.files("moments")[0], 0)
        follower.start()
        wait_until("removed", lambda: "00000001-full', which leads to no moment" in follower.said())


def test_losses_that_no_copy_explains_are_damage_and_no_moment_has_a_reason(place):
    with place.cluster(1, 1, 1) as cluster, team_of(cluster) as team, Follower(place, cluster) as follower:
        make_runs(follower, team, 3)

    def without(names):
        copy = place.path("copy")
        shutil.rmtree(copy, ignore_errors=True)
        execute(["sh", "-c", f'cp -a "$0" "$1" && rm "$1"/{names}', follower.path, copy]).succeeded()
        return copy
    for kind in ("log", "moments"):
        done = run("madkv-admin", ["check", without(f"0000000[12]-{kind}")])
        require(done.status == EXIT_STORAGE and f"00000002-{kind}' is missing" in done.stderr, done.stderr)
    done = run("madkv-admin", ["dump", "--backup", without("00000003-moments")])
    require(done.status == EXIT_STORAGE and "newest moments are lost" in done.stderr, done.stderr)
    for command in (["check"], ["dump", "--backup"]):
        done = run("madkv-admin", [*command, without("*-full/*")])
        require(done.status == EXIT_FAILED and "has no sound full backup" in done.stderr, done.stderr)


# -- copies

def command_in_manual(program):
    return re.search(rf"^\| {program} \| `(.*?)` \|", read(os.path.join(local.ROOT, "tools/docs/moments.md")), re.M)[1]


@pytest.mark.parametrize("program", ["rsync", "rclone", "tar"])
def test_manuals_copies_of_a_running_follower_restore(place, program):
    """Between them the follower removes all that the first copy has."""
    offsite = place.path("offsite")
    os.mkdir(offsite)

    def copy():
        count = team.incr("count")
        files = follower.catch_up().files("log")
        execute(["sh", "-c", command_in_manual(program)], env={"follows": follower.path, "offsite": offsite})
        if program == "tar":
            execute(["tar", "-C", offsite, "-xf", f"{offsite}/moments.tar"]).succeeded()
        require(int(newest_pairs(offsite)["count"]) >= count, f"the copy lacks addition {count}")
        return files[-1], times_in(offsite)[-1][1]
    with place.cluster(1, 1, 1) as cluster, team_of(cluster) as team, \
            at_work(lambda: team.incr("count"), 0.02), Follower(place, cluster) as follower:
        log, first_ms = copy()
        follower.stop()
        follower.command += ["--keep_for", "1s"]
        follower.start()
        wait_until("pruned", lambda: not os.path.exists(log))
        follower.stop()
        del follower.command[-2:]
        follower.start()
        copy()
    state_at(offsite, first_ms)
    run("madkv-admin", ["prune", offsite, "--keep", "1"]).succeeded()
    require(times_in(offsite)[0][0] > first_ms and len(glob.glob(f"{offsite}/*-full")) <= 2, "the copy is not pruned")


@pytest.mark.parametrize("program", ["rsync", "rclone"])
def test_manuals_copies_keep_a_log_that_was_cut_since(place, program):
    offsite, follows = place.path("offsite"), place.path("follows")
    os.mkdir(follows)
    for text in ("whole log", "cut"):
        write(f"{follows}/00000001-log", text)
        execute(["sh", "-c", command_in_manual(program)], env={"follows": follows, "offsite": offsite}).succeeded()
    kept = [read(name) for name in glob.glob(f"{offsite}*/**/00000001-log", recursive=True)]
    require(sorted(kept) == ["cut", "whole log"], f"the copy has {kept}")


def test_copy_whose_list_is_ahead_of_its_log_restores_and_goes_on(place):
    """It has also kept the mark of its full backup."""
    with place.cluster(1, 1, 1) as cluster, team_of(cluster) as team, Follower(place, cluster) as follower:
        team.put("a", "first")
        size = os.path.getsize(follower.catch_up().files("log")[-1])
        team.put("a", "second")
        second_ms = follower.catch_up().times()[-1][1]
        follower.stop()
        os.truncate(follower.files("log")[-1], size)
        write(follower.files("full")[0] + "/partition-unfinished", "-another host")
        require("last log ends before" in run("madkv-admin", ["check", follower.path]).succeeded(), "check is silent")
        require(newest_pairs(follower.path) == {"a": "first"} and times_in(follower.path)[-1][1] < second_ms, "too new")
        run("madkv-admin", ["check", follower.path, "--until", stamp(second_ms)]).refused(EXIT_FAILED, "newest moment")
        follower.start().stop()
    require(newest_pairs(follower.path) == {"a": "second"} and times_in(follower.path), follower.said())


def test_check_lists_no_time_over_a_short_hole_and_lost_moments_are_refused(place):
    with place.cluster(1, 1, 1) as cluster, team_of(cluster) as team, Follower(place, cluster) as follower:
        team.put("a", "lost-value")
        lost_ms = follower.catch_up().times()[-1][1]
        follower.stop()
        shutil.copytree(follower.path, place.path("cut"))
        follower.start().stop()
        for name in glob.glob(f"{follower.path}/00000002-*"):
            shutil.copy(name, place.path("cut"))
        with open(follower.files("log")[0], "rb") as log:
            offset = log.read().index(b"lost-value")
        os.truncate(place.path("cut/00000001-log"), offset)
        done = run("madkv-admin", ["dump", "--backup", place.path("cut")])
        require(done.status == EXIT_STORAGE and "newest moments are lost" in done.stderr, done.stderr)
        flip(follower.files("log")[0], offset)
        os.remove(f"{follower.path}/follow")   # so a new full backup begins
        follower.start().stop()
    times = follower.times()
    require(len(times) == 2 and times[0][1] < lost_ms < times[1][0], f"check lists {times}, and {lost_ms} is lost")


def test_lost_small_file_costs_only_what_it_holds(place):
    keys = make_keys(place)
    with cluster_with_copy(place, keys, partitions=1, rf=1) as cluster:
        order(cluster, "add", keys, "shop", "write")
        with Follower(place, cluster) as follower:
            follower.stop()
            execute(cluster.command("madkv-client", "put", "a", "kept")).succeeded()
            follower.start().stop()
        execute(cluster.command("madkv-client", "delete", "a")).succeeded()
        flip(f"{follower.path}/partition-access", 20)
        flip(follower.files("full")[0] + "/partition-access", 20)
        os.remove(f"{follower.path}/follow")
        os.remove(follower.files("moments")[0])
        run("madkv-admin", ["check", follower.path]).ended_with(EXIT_STORAGE)
        require(follower.times() and newest_pairs(follower.path) == {"a": "kept"}, "the moments are lost")
        restore = cluster.command("madkv-admin", "restore", follower.path)
        done = execute(restore)
        require(done.status == EXIT_STORAGE and "--without_clients" in done.stderr, done.stderr)
        execute([*restore, "--without_clients"]).succeeded()
        execute([*restore, "--prefix", "a"]).succeeded()


# -- a full disk

def fill(disk):
    with contextlib.suppress(OSError), open(f"{disk}/other", "ab", buffering=0) as file:
        while file.write(bytes(4096)):
            pass


def test_follower_frees_its_full_disk_only_within_the_period_that_it_keeps(place):
    with mounted(place.path("follows"), "size=4m"), place.cluster(1, 1, 1) as cluster, team_of(cluster) as team, \
            Follower(place, cluster) as follower:
        for _ in range(10):
            team.put("a", "x" * 100_000)
        team.put("a", "small")
        follower.catch_up().stop()
        os.remove(f"{follower.path}/follow")   # so a new full backup begins
        follower.start()
        wait_until("two seconds later", lambda: (last := follower.times()[-1])[1] - last[0] > 2000)
        run("madkv-admin", ["prune", follower.path, "--keep", "1"]).refused(EXIT_IDENTITY, "in use")
        fill(follower.path)
        team.put("a", "y" * 10_000)
        require(follower.process.wait() == EXIT_STORAGE and len(follower.files("full")) == 2, follower.said())
        require("a shorter --keep_for" in follower.said(), follower.said())
        fill(follower.path)
        follower.command += ["--keep_for", "2s"]
        reader = os.open(follower.files("full")[0], os.O_RDONLY)   # as a `check` holds it
        fcntl.flock(reader, fcntl.LOCK_SH)
        follower.launch()
        wait_until("waiting", lambda: "waiting for another madkv-admin" in follower.said())
        os.close(reader)
        follower.catch_up().stop(signal.SIGKILL)
        require(newest_pairs(follower.path) == {"a": "y" * 10_000} and times_in(follower.path), follower.said())


def test_prune_works_on_a_full_disk(place):
    disk = place.path("disk")
    with mounted(disk, "size=1m"), place.cluster(1, 1, 1) as cluster:
        for day in ("2027-01-01", "2027-01-02"):
            admin(cluster.manager_addrs, "backup", f"{disk}/{day}")
        fill(disk)
        run("madkv-admin", ["prune", disk, "--keep", "1"]).succeeded()
        require(sorted(os.listdir(disk)) == ["2027-01-02", "other"], f"it has left {os.listdir(disk)}")


# -- the release before

@pytest.mark.parametrize("old_servers", [True, False], ids=["old_servers", "new_servers"])
def test_released_follower_and_this_one_go_on_in_each_others_directory(place, old_servers):
    released = releases.programs(releases.NEWEST)
    with place.cluster(1, 2, 1, build=released if old_servers else None) as cluster, team_of(cluster) as team:
        follower, marks = Follower(place, cluster), []
        arguments = follower.command[follower.command.index("--manager_addrs"):]
        for turn, build in enumerate((released, os.environ["MADKV_BUILD"]) * 2):
            follower.command = [local.program_path("madkv-admin", build), *arguments]
            with follower:
                team.put("a", str(turn))
                marks.append(follower.catch_up().times()[-1][1])
                cluster.wait_for("showing the lag", lambda status: "backup_lag_ms" in status)
                follower.stop(signal.SIGKILL if turn < 2 else signal.SIGTERM)
    execute([local.program_path("madkv-admin", released), "check", follower.path]).succeeded()
    require(times_in(follower.path) and len(follower.files("full")) == 1, follower.said())
    for turn, mark in enumerate(marks):
        require(state_at(follower.path, mark)[1] == {"a": (str(turn),)}, f"turn {turn} is lost")
