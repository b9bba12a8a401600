"""Several operators work on one cluster, and its backups are watched."""

import json
import os
import re
import shutil

import pytest

from harness import EXIT_FAILED, EXIT_USAGE, in_own_network, run
from machines import Machines
from lab import cluster as local
from lab.checks import Place, at_work, require, wait_until
from lab.processes import execute


def test_status_and_metrics_have_the_age_of_the_last_complete_backup(place: Place) -> None:
    with place.cluster(managers=1, partitions=1, rf=1) as cluster:
        managers = ["--manager_addrs", cluster.manager_addrs]
        require("no complete backup" in run("madkv-admin", ["status", *managers]).succeeded(), "a backup is shown")
        run("madkv-admin", ["backup", os.path.join(cluster.log_path("m.0"), "none"), *managers])
        require(cluster.wait_healthy()["backup_age_s"] is None, "a backup that failed is noted")
        run("madkv-admin", ["backup", place.path("backup"), *managers]).succeeded()
        cluster.kill("m.0")
        cluster.restart("m.0")
        require(0 <= cluster.wait_healthy()["backup_age_s"] < 600, "the backup is not noted")
        said = run("madkv-admin", ["status", *managers]).succeeded()
        require(re.search(r"^the last complete backup is \d+\w+ old$", said, re.M), said)
        for words, named in ((["keep", "ann"], "take or free"), (["take"], "a holder's name"),
                             (["take", "a" * 256], "1 to 255")):
            run("madkv-admin", ["lease", *words, *managers]).refused(EXIT_USAGE, named)


@in_own_network
def test_one_apply_runs_at_a_time_and_tells_of_another_file(place: Place) -> None:
    with Machines(place, "ab") as machines:
        def lease(*words: str) -> str:
            return execute([local.program_path("madkv-admin"), "lease", *words, "--manager_addrs",
                            machines.manager_addrs("a")]).succeeded()
        machines.settings += "keys = none\n"
        machines.apply("a", 1, "a")
        first, second = machines.file, place.path("second.hosts")
        require(first in lease() and json.loads(lease("--json"))["until_ms"] == 0, lease())
        for ending in ("", ".state"):
            shutil.copy(first + ending, second + ending)

        machines.file = second
        machines.describe("abb", 1, "a")
        lease("take", "ann@laptop")
        with at_work(lambda: lease("take", "ann@laptop"), 1):
            said = machines.run("apply", "--yes", status=EXIT_FAILED)
        require("another command is at work, by ann@laptop" in said and machines.nodes_on("b") == 0, said)
        said = machines.run("apply", "--yes")
        require("if that command was killed" in said and "Done: " in said, said)

        machines.file = first
        said = machines.run("apply", "--dry_run")
        require(re.search(f"{second} .* has applied another file since", said), said)
        machines.file = second
        machines.describe("a", 1, "a")
        require("another file" not in machines.run("apply", "--dry_run"), "it warns of its own earlier file")


@in_own_network
def test_each_changing_command_needs_the_lease_while_the_managers_can_give_it(place: Place) -> None:
    with Machines(place, "a") as machines:
        def admin(*words: str) -> None:
            run("madkv-admin", [*words, "--key_file", place.path("keys/admin.key"), "--manager_addrs",
                                machines.manager_addrs("a")]).succeeded()
        machines.apply("a", 1, "a")
        admin("keys", "add", place.path("keys"), "app", "write")
        machines.run("stop", "s0.0", "--force")
        admin("lease", "take", "ann@laptop")
        with at_work(lambda: admin("lease", "take", "ann@laptop"), 1):
            for command, *words in (["apply", "--yes"], ["start"], ["start", "s0.0"], ["restart", "m.0"], ["keys"],
                                    ["stop"], ["stop", "m.0", "--force"]):
                require("by ann@laptop" in machines.run(command, *words, status=EXIT_FAILED), f"{command} went on")
                done = execute([*machines.command, command, machines.file, *words],
                               env={"MADKV_KEY_FILE": place.path("keys/app.key")})
                require(done.status == EXIT_FAILED and "an admin's key" in done.stderr, f"{command}: {done.stderr}")
        require(machines.nodes_on("a") == 1, "a node was started or stopped")
        admin("lease", "free", "ann@laptop")
        for command in ("stop", "keys", "start"):
            machines.run(command)


@pytest.mark.parametrize("managers", ["a", "abd"])
@in_own_network
def test_advised_rebuild_works_after_nodes_have_started_on_empty_disks(place: Place, managers: str) -> None:
    with Machines(place, "abcd") as machines:
        machines.apply("abc", 1, managers)
        lines = [line for line in machines.shell("a", "ps -eww -o args").splitlines() if "--backer_path" in line]
        machines.run("stop", "m.0", "s0.0", "--force")
        machines.lose("d")
        for line in lines:   # as an init system does
            directory = re.search(r"--backer_path (\S+)", line)[1]
            machines.shell("a", f"rm -r {directory}; setsid {line} </dev/null >{directory}.log 2>&1 &")
        for name, words in (("m.0", "holds no cluster|lost its disk"), ("s0.0", "waiting for the managers")):
            wait_until(words, lambda name=name, words=words: re.search(
                words, machines.shell("a", f"cat {place.path('disk')}/backer.{name}.log")))
        machines.describe("abc", 1, managers.replace("d", "c"))
        require("--rebuild`" in (said := machines.run("apply", "--yes", status=EXIT_FAILED)), said)
        require("the disks of s0.0 are lost" in (said := machines.run("apply", "--yes", "--rebuild")), said)
