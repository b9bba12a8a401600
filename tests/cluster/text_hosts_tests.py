"""The manual's commands for several hosts, run from its text on the cluster that its chapter 4 makes."""

import json
import os
import re
import shutil

import pytest

import releases
from debian_machines import PACKAGE, DebianMachines, on_debian, released_package
from harness import TOOL_TIMEOUT_S, in_own_network
from machines import Machines
from code_blocks import BLOCK, TEXTS, script, sections
from lab import cluster as local
from lab.checks import require, wait_until
from lab.processes import read

DATA = "/var/lib/private/madkv"
# Brings about the problem of an entry of the runbook.
CAUSES = {
    "silent": "ssh 10.0.0.2 'kill -9 $(cat /run/systemd/madkv-server@s0.1.service.pid)'",
    "stopped": "madkv-cluster stop cluster.hosts s0.1 s0.2 --force",
    "unseen": "madkv-cluster stop cluster.hosts m.0 m.1 m.2 --force",
    "bad_list": "ssh 10.0.0.2 'echo nonsense >/etc/madkv/keys/clients'",
    "was_diverged": f"ssh 10.0.0.2 'mkdir {DATA}/s0.1/diverged'",
}
LONG_LINE = re.compile(r"^.*(?:madkv-cluster|apt-get) ", re.M)   # each may take as long as one tool
SALVAGE = "Salvaging a cluster"   # it ends with a stopped cluster, so the test of the restore follows it
LOSE_A_KEY = "madkv-client put billing/1 due; madkv-admin backup last-night; madkv-client delete billing/1"


class Reader:
    """An operator who types what the pages say, with the addresses of its own machines, and answers yes."""

    def __init__(self, machines):
        self.machines, self.exports = machines, ""
        self.shells = ("sh hosts", "sh systemd") if isinstance(machines, DebianMachines) else ("sh hosts",)
        if not isinstance(machines, DebianMachines):
            machines.use_packages()
        self.follow("4-running.md", "Write the hosts file", "Start")
        self.follow("runbook.md", "Before you begin")

    def type(self, commands):
        hosts = list(self.machines.net.hosts.values())
        commands = re.sub(r"10\.0\.0\.([1-9])", lambda found: hosts[int(found[1]) - 1], commands)
        commands = commands.replace("apply cluster.hosts", "apply cluster.hosts --yes")
        long_lines = len(LONG_LINE.findall(commands))
        done = self.machines.operate(self.exports + commands, TOOL_TIMEOUT_S * max(1, long_lines))
        self.exports += "".join(re.findall(r"^export .*\n", commands, re.M))
        return done.succeeded()

    def follow(self, page, *headings):
        """Types the commands of these sections, or of all."""
        texts = sections(page)
        scripts = [commands for heading in headings or texts if (commands := script(texts[heading], self.shells))]
        require(len(scripts) >= max(1, len(headings)), f"{page} lacks commands below {headings}")
        for commands in scripts:
            self.type(commands)

    def troubles(self):
        status = json.loads(re.search(r"^\{.*", self.type("madkv-monitor --json || [ $? = 5 ]"), re.M)[0])
        return {entry[kind] for kind in ("problem", "notice") for entry in status[kind + "s"]}

    def require_well(self, *notices):
        """The cluster has no other troubles, and still has the deployment's pair."""
        wait_until(f"healthy, with the notices {notices}", lambda: self.troubles() == set(notices), TOOL_TIMEOUT_S)
        self.type("test $(madkv-client get fruit) = apple")


def test_every_page_with_commands_for_hosts_is_followed(_place):
    for page in set(TEXTS) - {"tools/docs/containers.md"}:   # containers/ follows that one
        if {"sh hosts", "sh systemd"} & dict(BLOCK.findall(read(os.path.join(local.ROOT, page)))).keys():
            require(f'follow("{os.path.basename(page)}"' in read(__file__), f"no test follows {page}")


@in_own_network
def test_commands_of_the_runbook_run_and_mend_their_problems(place):
    """Entries without a cause run on a healthy cluster, which they must not harm."""
    with Machines(place, "abc") as machines:
        reader, typed = Reader(machines), set()
        reader.type(LOSE_A_KEY)
        for heading, text in sections("runbook.md").items():
            if heading == SALVAGE:
                continue
            commands = script(text, reader.shells)
            if heading in CAUSES:
                reader.type(CAUSES[heading])
                wait_until(f"named ({heading})", lambda name=heading: name in reader.troubles(), TOOL_TIMEOUT_S)
            if heading in CAUSES or commands not in typed:
                reader.type(commands)
                reader.require_well()
            typed.add(commands)
        reader.type("test $(madkv-client get billing/1) = due")


@in_own_network
def test_pages_change_clients_restore_and_salvage(place):
    with Machines(place, "abc") as machines:
        reader = Reader(machines)
        reader.follow("credentials.md")
        reader.follow("4-running.md", "Backing up")
        reader.follow("backups.md")
        reader.require_well()
        reader.type("rm -r saved")
        reader.follow("runbook.md", SALVAGE)
        reader.follow("backups.md", "Restoring")
        reader.require_well()


@pytest.mark.long
@in_own_network
def test_pages_resize_and_replace_by_the_hosts_file(place):
    with Machines(place, "abcdef") as machines:
        reader = Reader(machines)
        reader.follow("4-running.md", "Resizing", "Replacing a machine")
        require([machines.nodes_on(letter) for letter in "abcdef"] == [3, 3, 0, 0, 0, 3], "other nodes run")
        reader.require_well()


@in_own_network
def test_pages_restart_and_resize_by_hand(place):
    with Machines(place, "abcde") as machines:
        reader = Reader(machines)
        reader.follow("4-running.md", "Restarting")
        reader.follow("resizing.md")
        reader.type("madkv-admin topology | grep 10.0.0.4:3778")


def reader_with_packages(place, machines):
    """Puts the packages where the upgrade page expects them. Returns the reader, and the page's numbered headings."""
    for name, package in (("old", machines.package), ("new", place.path(PACKAGE))):
        os.mkdir(folder := os.path.join(os.path.dirname(machines.file), name))
        shutil.copy(package, folder)
    return Reader(machines), [heading for heading in sections("upgrading.md") if re.match(r"\d\. ", heading)]


@pytest.mark.long
@on_debian
def test_pages_upgrade_a_release_with_fewer_features_under_real_systemd(place):
    """Under load, with one way back."""
    with DebianMachines(place, "abc", released_package(releases.FORMAT_11)) as machines:
        reader, (first, trial, rest) = reader_with_packages(place, machines)
        with machines.loaded():
            reader.follow("upgrading.md", first, "Keep the way back open", trial)
            reader.require_well("older_version", "way_back_open")
            reader.follow("upgrading.md", rest)
            reader.require_well("way_back_open")
            reader.follow("upgrading.md", "Going back to 0.5.0")
            reader.require_well()
            reader.follow("upgrading.md", "Keep the way back open", trial, rest, "Finish")
        reader.require_well()


@pytest.mark.long
@on_debian
def test_pages_upgrade_the_last_release_under_real_systemd(place):
    """Under load, with one way back. Then the pages that need systemd, or touch its directories, follow."""
    with DebianMachines(place, "abc", released_package(releases.NEWEST)) as machines:
        reader, (first, trial, rest) = reader_with_packages(place, machines)
        with machines.loaded():
            reader.follow("upgrading.md", first, trial)
            reader.require_well("older_version")
            reader.follow("upgrading.md", rest)
            reader.require_well()
            reader.follow("upgrading.md", "Going back")
            reader.require_well()
            reader.follow("upgrading.md", trial, rest)
        reader.require_well()
        reader.follow("credentials.md")
        reader.follow("4-running.md", "Metrics and alerts")
        reader.type(LOSE_A_KEY)
        reader.follow("runbook.md", "Refilling a replica",
                      *(heading for heading, text in sections("runbook.md").items() if "```sh systemd" in text))
        reader.require_well()
        reader.follow("4-running.md", "Backing up", "Nightly backups")
        reader.follow("backups.md")
        reader.require_well()
        reader.follow("moments.md")
        wait_until("followed", lambda: "lags by" in reader.type("madkv-admin status"), TOOL_TIMEOUT_S)
