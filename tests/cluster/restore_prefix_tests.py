"""A prefix comes back into a serving cluster. backup_tests.restored also dumps each backup without a cluster."""

import os
import signal
import subprocess

from backup_tests import admin, dump
from harness import EXIT_FAILED, EXIT_STORAGE, EXIT_USAGE, run
from lab.checks import kill, require, wait_until
from lab.cluster import pause_child
from lab.guests import python_module
from lab.processes import running

DATABASE, ENGINE = b"\xff\xffdb03:a/k", b"\xff\xffdb16:{a}s"
LARGEST = "a/" + "k" * 509


def restore(cluster, saved, *more):
    """Returns the counts that are not 0."""
    said = admin(cluster.manager_addrs, "restore", saved, "--prefix", "a/", *more)
    return {name: count for name, count in said.items() if count and name != "dry_run"}


def test_restore_creates_absent_keys_and_leaves_locks_engines_and_others_alone(place):
    saved = place.path("saved")
    with place.cluster(1, 2, 1) as cluster, python_module().Client(cluster.manager_addrs) as team:
        back = {"a/empty": b"", LARGEST: bytes(1 << 20), DATABASE: b"old"}
        team.put_many({**back, **dict.fromkeys(("a/same", "a/changed", "a/held", "b/other", ENGINE), "old")})
        team.put("a/session", "old", 3000)
        with team.lock("a/lock"):
            admin(cluster.manager_addrs, "backup", saved)
        for key in (*back, "a/held", "a/session", "b/other", ENGINE):
            team.delete(key)
        team.put("a/changed", "new")
        with team.lock("a/held"), team.watch("a/session") as watch:
            before, left = dump(cluster.manager_addrs), {"different_with_ttl": 1, "of_locks": 1, "of_engines": 1}
            holder = team.get("a/held")
            said = restore(cluster, saved, "--dry_run", "--replace")
            require(said == {"created": 4, "replaced": 1, "equal": 1, **left}, said)
            require(dump(cluster.manager_addrs) == before, "a dry run wrote")
            said = restore(cluster, saved)
            require(said == {"created": 4, "different": 1,
                    "equal": 1, **left} and team.get("a/changed") == b"new", said)
            require(next(event for event in watch if event.value).value == b"old", "the watcher saw another value")
            said = restore(cluster, saved, "--replace")
            require(said == {"replaced": 1, "equal": 5, **left} and team.get("a/changed") == b"old", said)
            require(team.get("a/held") == holder, "the lock has lost its holder")
        require(all(team.get(key) == back.get(key) for key in (*back, "a/lock", "b/other", ENGINE)), "other pairs")
        flags = ["--manager_addrs", cluster.manager_addrs]
        text = run("madkv-client", [*flags, "dump", "--prefix", "a/se", "--lives"]).succeeded()
        require(2_000_000 < int(text.split()[3]) <= 3_000_001, text)


def test_restore_refuses_bad_input_before_its_first_write(place):
    saved = place.path("saved")
    with place.cluster(1, 2, 1) as cluster, python_module().Client(cluster.manager_addrs) as team:
        command = ["--manager_addrs", cluster.manager_addrs, "restore", saved]
        team.put_many({f"{prefix}/{number}": bytes(40_000) for prefix in "az" for number in range(100)})
        admin(cluster.manager_addrs, "backup", saved)
        team.delete_prefix("a/")
        for words in (["--dry_run"], ["--replace"], ["--prefix", ""], ["--prefix", "k" * 512]):
            run("madkv-admin", [*command, *words]).refused(EXIT_USAGE, "--prefix")
        run("madkv-admin", [*command, "--prefix", "A/"]).refused(EXIT_FAILED, "200 keys", "'A/'")
        with open(f"{saved}/partition-0001", "r+b") as file:
            file.seek(-1, 2)
            file.write(b"x")
        run("madkv-admin", [*command, "--prefix", "a/"]).refused(EXIT_STORAGE, "partition-0001", "damaged")
        require(team.count(prefix="a/") == 0, "a damaged backup was restored")
    done = run("madkv-admin", ["dump", "--backup", saved, "--prefix", "a/"])
    require(done.status == EXIT_STORAGE and not done.stdout, done.stderr)


def test_restore_outlasts_a_crash_and_an_interruption_and_undoes_no_write(place):
    """The team writes while the command is stopped amid its calls."""
    saved, names = place.path("saved"), [f"a/{number:04}" for number in range(6000)]
    with place.cluster(1, 1, 3) as cluster, python_module().Client(cluster.manager_addrs) as team:
        team.put_many(dict.fromkeys(names, "old"))
        admin(cluster.manager_addrs, "backup", saved)
        team.delete_prefix("a/")
        command = cluster.command("madkv-admin", "restore", saved, "--prefix", "a/")
        with team.watch(names[0]) as watch, running(command, stdout=subprocess.DEVNULL) as tool:
            next(event for event in watch if event.value)
            pause_child(tool.pid)
            done = team.count(prefix="a/")
            team.put_many(dict.fromkeys(names[::2], "new"))
            kill(cluster, cluster.leader("s0"))
            tool.send_signal(signal.SIGCONT)
            wait_until("going on", lambda: team.get(names[min(done + 200, len(names) - 1) | 1]))
            tool.terminate()
            tool.wait()
        require(restore(cluster, saved)["different"] == len(names) // 2, "the team's writes are gone")
        require([value for _, value in team.pairs(prefix="a/")] == [b"new", b"old"] * (len(names) // 2), "other values")


def test_restore_names_each_guess_and_flags_override_it(place):
    saved, token = place.path("saved"), "USER#" + "0f" * 16
    with place.cluster(1, 1, 1) as cluster, python_module().Client(cluster.manager_addrs) as team:
        for key, value, ttl in (("a/session", token, 86400), ("a/short", token, 600), ("a/code", "7", 3),
                                ("a/ever", "v", None), ("a/day", "v", 86400), ("a/cut", "v", 86400),
                                ("a/busy", "v", 99)):
            team.put(key, value, ttl)
        admin(cluster.manager_addrs, "backup", saved)
        wait_until("expired", lambda: team.get("a/code") is None)
        team.delete_prefix("a/s")
        for key, value, ttl in (("a/ever", "v", 500), ("a/day", "v", None), ("a/cut", "v", 500), ("a/busy", "w", 500)):
            team.put(key, value, ttl)
        held = {"different_ttl": 3, "different_with_ttl": 1}
        for flags, expected in (
                ([], {"created": 2, "of_locks": 1, "like_locks": 1, "revived": 1}),
                (["--locks", "all", "--without_expired"], {"of_locks": 2, "expired": 1}),
                (["--locks", "none"], {"created": 3, "like_locks": 2, "revived": 1})):
            said = restore(cluster, saved, "--dry_run", *flags)
            require(said == {**expected, **held}, f"{flags}: {said}")
        done = run("madkv-admin", ["--manager_addrs", cluster.manager_addrs, "restore", saved, "--prefix", "a/"])
        require(all(word in done.stderr for word in ("'a/session' looks like", "'a/short' looks like")), done.stderr)
        said = restore(cluster, saved, "--replace_with_ttl", "--without_expired")
        require((said["replaced"], said["replaced_ttl"]) == (1, 3) and team.get("a/busy") == b"v", said)
        require(restore(cluster, saved, "--without_expired")["equal"] == 5, "the TTLs still differ")


def test_terminal_is_asked_before_the_keys_of_another_cluster_are_written(place):
    saved = place.path("saved")
    with place.cluster(1, 1, 1) as staging, python_module().Client(staging.manager_addrs) as team:
        team.put("a/1", "staging")
        source = admin(staging.manager_addrs, "backup", saved)["cluster"]
    with place.cluster(1, 1, 1) as cluster, python_module().Client(cluster.manager_addrs) as team:
        command = cluster.command("madkv-admin", "restore", saved, "--prefix", "a/")
        for typed, more, status in ((b"\n", [], EXIT_FAILED), (b"y\n", [], 0), (b"", ["--yes"], 0)):
            keyboard, terminal = os.openpty()
            os.write(keyboard, typed)
            with running([*command, *more], stdin=terminal, stderr=terminal) as tool:
                require(tool.wait() == status and bool(team.delete("a/1")) == (status == 0), f"after {typed}")
            os.close(keyboard)
            os.close(terminal)
        done = run("madkv-admin", command[1:])
        require(done.status == 0 and f"another cluster, {source}" in done.stderr and team.get("a/1"), done.stderr)
        audit = f"restores the prefix 'a/' from a backup of cluster {source}"
        require(cluster.log("s0.0").count(audit) == 3, "no audit")
