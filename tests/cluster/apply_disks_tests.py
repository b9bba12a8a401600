"""`apply` asks the cluster and its disks: it works with an old or missing copy of each file that it or a host keeps,
starts disks at new addresses, and leaves other clusters alone."""

import os
import shutil

import pytest

from harness import EXIT_FAILED, in_own_network, run
from machines import Machines
from lab.checks import require
from lab.processes import read, write


def carry_disk(machines, old, new):
    """The machine gets another address."""
    machines.lose(old)
    for name in os.listdir(machines.place.path(f"{old}/disk")):
        shutil.move(machines.place.path(f"{old}/disk/{name}"), machines.place.path(f"{new}/disk"))


def call(machines, managers, *words):
    return run("madkv-client", ["--manager_addrs", machines.manager_addrs(managers), "--timeout", "30", "--key_file",
                                machines.place.path("keys/admin.key"), *words]).succeeded()


@pytest.mark.parametrize("servers", ["abc", "a"])
@in_own_network
def test_disks_start_after_all_addresses_have_changed(place, servers):
    """Without a state file. The managers' log has moved two of them before, so it overrides their flags."""
    with Machines(place, "abcdef") as machines:
        machines.apply(servers, 1, "acb")
        machines.apply(servers, 1, "abc")
        call(machines, "abc", "put", "fruit", "apple")
        for old, new in zip("abc", "def"):
            carry_disk(machines, old, new)
        os.remove(machines.file + ".state")
        machines.describe("def"[:len(servers)], 1, "def")
        said = machines.run("apply", "--yes")
        require("whose disks are there" in said and "Done: " in said, said)
        require(call(machines, "def", "get", "fruit") == "apple\n", "the pair is lost")
        machines.run("stop")
        machines.run("start")


@in_own_network
def test_old_or_missing_files_change_nothing(place):
    """Under systemd's units. The copies are from before the cluster grew, and before a manager moved."""
    kept = ["/etc/madkv/cluster.env", "/etc/madkv/m.0.env", "/etc/madkv/s0.0.env", "/etc/madkv/keys/clients",
            "/etc/madkv/keys/cluster.key", "/etc/systemd/system/madkv-server@.service.d/keys.conf"]
    stored = [f"/var/lib/madkv/{name}/{file}" for name in ("m.0", "s0.0") for file in ("topology", "flags", "access")]
    with Machines(place, "abcd") as machines:
        machines.use_packages()
        machines.settings += "key_tags = off\n"
        machines.apply("a", 1, "abd")
        call(machines, "abd", "put", "fruit", "apple")
        state = read(machines.file + ".state")
        machines.shell("a", f"tar cPf /run/old.tar {' '.join(kept + stored)}")
        run("madkv-admin", ["keys", "add", place.path("keys"), "app", "read", "--manager_addrs",
                            machines.manager_addrs("abd")]).succeeded()
        machines.apply("abc", 2, "abc")
        machines.lose("d")

        def converges(what):
            machines.run("apply", "--yes")
            require((again := machines.run("apply")).startswith("Nothing to do"), f"{what}: {again}")
            machines.shell("a", f"ls {' '.join(kept)}; grep -q '^app ' /etc/madkv/keys/clients")
        for path in kept:
            machines.shell("a", f"rm {path}")
            converges(f"without {path}")
        machines.shell("a", f"tar xPf /run/old.tar {' '.join(kept)}")
        converges("with old settings")
        for spoil_host, spoil_state in ((f"rm -f {' '.join(stored)}", os.remove),
                                        ("tar xPf /run/old.tar", lambda path: write(path, state))):
            machines.run("stop")
            machines.shell("a", spoil_host)
            spoil_state(machines.file + ".state")
            converges(spoil_host)
        require(call(machines, "abc", "get", "fruit") == "apple\n", "the pair is lost")


@in_own_network
def test_cluster_starts_that_was_stopped_before_its_new_managers_ran(place):
    """The only voter has its data, so nothing is lost, and --rebuild has nothing to rebuild."""
    with Machines(place, "abc") as machines:
        machines.apply("a", 1, "a")
        seats = [f"m.{i} {machines.net.hosts[host]}:{3666 + i},{machines.net.hosts[host]}:{3606 + i}"
                 for i, host in ((1, "b"), (2, "c"))]
        run("madkv-admin", ["managers", "3", *" ".join(seats).split(), "--no_wait", "--manager_addrs",
                            machines.manager_addrs("a"), "--key_file", place.path("keys/admin.key")]).succeeded()
        machines.run("stop")
        machines.describe("a", 1, "abc")
        require("Done: " in machines.run("apply", "--yes", "--rebuild"), "it did not go on")
        require("lost." not in machines.shell("a", f"ls {place.path('disk')}/backer.m.0"), "m.0 was rebuilt")


@in_own_network
def test_nodes_of_another_cluster_are_left_alone(place):
    """A host has left one cluster, and now runs another. An old state file still names it, and then a typo does."""
    with Machines(place, "abc") as machines:
        machines.settings += "keys = none\n"
        machines.apply("abc", 1, "a")
        first, state = machines.file, read(machines.file + ".state")
        machines.apply("a", 1, "a")
        machines.shell("b", f"rm -r {place.path('disk')}/*")
        machines.file = place.path("other.hosts")
        machines.apply("b", 1, "b")
        other, machines.file = machines.file, first
        for words in (["apply", "--yes"], ["restart"]):
            write(first + ".state", state)
            machines.run(*words)
        write(first + ".state", state)
        require("of cluster" in machines.run("stop", status=EXIT_FAILED), "it does not name the stranger")
        machines.describe("a", 1, "abc")
        require("backer.m.0 of cluster" in machines.run("apply", "--yes", status=EXIT_FAILED), "not refused")
        machines.file = other
        machines.run("status")
        shutil.copy(first + ".state", other + ".state")
        require("other.hosts.state" in machines.run("apply", "--yes", status=EXIT_FAILED), "no remedy")
