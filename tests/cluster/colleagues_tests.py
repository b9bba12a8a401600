"""Several operators with old directories of keys work on one cluster, by `madkv-cluster` and `madkv-admin`."""

import json
import os
import random
import re
import shutil

import pytest

import releases
from harness import EXIT_FAILED, EXIT_OK, IS_NIGHTLY, SEED, in_own_network, run
from keys_tests import keys, put
from machines import Machines, built_tree
from lab.checks import Place, require, wait_until
from lab.processes import read

RIGHTS = ("write", "read", "write own/")


def implied(changes):
    """The model. changes: (serial number, client, right or None for a removal). Returns the rights by client."""
    removed = {name for _, name, right in changes if right is None}
    return {name: right for _, name, right in sorted(changes) if name not in removed}


class Team:
    """Each operator has a folder with the file of hosts and the keys. Each folder, the cluster and the backup know a
    set of named changes."""

    def __init__(self, place, machines, seed):
        self.place, self.machines, self.random = place, machines, random.Random(seed)
        self.managers = ["--manager_addrs", machines.manager_addrs("a")]
        self.known = {holder: set() for holder in ("ann", "bob", "eve", "cluster", "backup", "all")}
        self.secrets = {}   # by client
        self.keeper = "ann"   # has the newest cluster.key
        os.mkdir(place.path("ann"))
        machines.file = place.path("ann/cluster.hosts")
        machines.describe("a", 1, "a")
        keys("new", self.keys("ann")).succeeded()
        self.add("ann", is_online=False)
        self.copy("ann", "eve")   # before there is a cluster
        self.apply("ann")
        self.copy("ann", "bob")
        self.back_up("ann")

    def keys(self, who, name=""):
        return self.place.path(f"{who}/keys/{name}")

    def run(self, who, *words, **more):
        self.machines.file = self.place.path(f"{who}/cluster.hosts")
        return self.machines.run(*words, **more)

    def admin(self, who, *words):
        run("madkv-admin", [*words, "--key_file", self.keys(who, "admin.key"), *self.managers]).ended_with(EXIT_OK)

    def exchange(self, who):
        self.known[who] = self.known["cluster"] = self.known[who] | self.known["cluster"]

    def note(self, who, name, right):
        change = (len(self.known["all"]), name, right)
        for holder in (who, "all"):
            self.known[holder] = self.known[holder] | {change}

    def change(self, who, name, right, is_online):
        words = ["remove", name] if right is None else ["add", name, *right.replace(" ", " --prefix ").split()]
        command = [words[0], self.keys(who), *words[1:], *self.managers * is_online]
        if "run `apply`" in (done := keys(*command)).stderr:   # the directory is from before an earlier restore
            self.apply(who)
            done = keys(*command)
        done.ended_with(EXIT_OK)
        self.note(who, name, right)
        if is_online:
            self.exchange(who)

    def pick(self, who, is_online):
        """Returns a client and its right as the command will find them, or a new client."""
        while not (rights := implied(self.known[who] | (self.known["cluster"] if is_online else set()))):
            self.add(who, is_online)
        return self.random.choice(sorted(rights.items()))

    def add(self, who, is_online):
        name = f"c{len(self.secrets)}"
        self.change(who, name, self.random.choice(RIGHTS), is_online)
        self.secrets[name] = re.search("madkv-secret-.*", read(self.keys(who, f"{name}.key")))[0]

    def set_right(self, who, is_online):
        name, right = self.pick(who, is_online)
        others = {"read own/", "write own/", *(() if "/" in right else RIGHTS)} - {right}
        self.change(who, name, self.random.choice(sorted(others)), is_online)

    def remove(self, who, is_online):
        self.change(who, self.pick(who, is_online)[0], None, is_online)

    def delete_line(self, who, _):
        name, path = self.pick(who, False)[0], self.keys(who, "clients")
        put(path, re.sub(rf".*\b{name} .*madkv-public.*\n", "", read(path)), 0o644)
        self.note(who, name, None)

    def copy(self, source, who):
        shutil.copytree(self.place.path(source), self.place.path(who))
        self.known[who] = self.known[source]

    def apply(self, who, copies=False):
        self.run(who, *(["keys"] if copies else ["apply", "--yes"]))
        self.exchange(who)

    def back_up(self, who, _=False):
        shutil.rmtree(self.place.path("saved"), ignore_errors=True)
        self.admin(who, "backup", self.place.path("saved"))
        self.known["backup"] = self.known["cluster"]

    def restore(self, who, keeps_host):
        """A host that survives has the newest list."""
        self.run(who, "stop")
        self.machines.shell("a", f"rm -r {self.place.path('disk')}/backer.{'[ms]*' if keeps_host else '*'}")
        self.run(who, "apply", "--yes", "--found")
        self.known["cluster"] = self.known["cluster"] if keeps_host else set()
        self.exchange(who)
        self.admin(who, "restore", self.place.path("saved"))
        self.known["cluster"] = self.known["cluster"] | self.known["backup"]
        for other in {"ann", "bob", "eve"} - {who}:
            shutil.copy(self.place.path(f"{who}/cluster.hosts.state"), self.place.path(other))

    def rotate(self, who, _):
        """One colleague's secret is from before, and the other's from the middle."""
        early, middle = self.random.sample(sorted({"ann", "bob", "eve"} - {who}), 2)
        keys("rotate", self.keys(who)).ended_with(EXIT_OK)
        self.apply(who, copies=True)
        self.run(who, "restart")
        require("--undo_rotation" in self.run(early, "keys", status=EXIT_FAILED), "the rotation was undone")
        self.exchange(early)
        self.keeper = who
        self.hand_secret_to(middle)
        wait_until("finished", lambda: keys("rotate", self.keys(who), "--finish", *self.managers).status == EXIT_OK)
        require("has dropped" in self.run(early, "keys", "--undo_rotation", status=EXIT_FAILED), "it was taken back")
        self.apply(who, copies=True)
        require("`keys`" in self.run(middle, "apply", "--yes", status=EXIT_FAILED), "no advice")
        self.apply(middle, copies=True)
        self.run(middle, "restart")
        keys("sync", self.keys(early), *self.managers).refused(EXIT_FAILED, "another cluster's key")
        self.hand_secret_to(early)

    def hand_secret_to(self, who):
        for name in ("cluster.key", "admin.key"):
            shutil.copy(self.keys(self.keeper, name), self.keys(who))

    def check_list(self):
        listed = json.loads(keys("list", self.keys(self.keeper), "--json", *self.managers).ended_with(EXIT_OK))
        return listed == {"admin": "admin", **implied(self.known["cluster"])}

    def check_calls(self):
        for name, secret in self.secrets.items():
            path, right = self.place.path("team.key"), implied(self.known["cluster"]).get(name, "")
            put(path, re.sub("madkv-secret-.*", secret, read(self.keys(self.keeper, "admin.key"))))
            done = [run("madkv-client", ["--key_file", path, *self.managers, *words]).status == EXIT_OK
                    for words in (("scan", "--prefix", "own/"), ("put", "own/k", "v"), ("put", "k", "v"))]
            require(done == [right != "", "write" in right, right == "write"], f"{name} has '{right}', and did {done}")


@pytest.mark.parametrize("seed", range(SEED, SEED + (12 if IS_NIGHTLY else 1)))
@in_own_network
def test_cluster_admits_what_the_named_changes_imply(place: Place, seed: int) -> None:
    with Machines(place, "a") as machines:
        team = Team(place, machines, seed)
        steps = [*[team.add] * 6, *[team.set_right] * 10, *[team.remove, team.back_up, team.restore] * 2,
                 *[team.apply] * 4, team.delete_line, team.rotate]
        team.random.shuffle(steps)
        for step, who in [*((step, team.random.choice(["ann", "bob", "eve"])) for step in steps),
                          *((team.apply, who) for who in ("ann", "bob", "eve"))]:
            choice = team.random.random() < 0.4
            print(who, step.__name__, choice)
            step(who, choice)
            wait_until(f"listed: {implied(team.known['cluster'])}", team.check_list)   # the managers may answer late
        require(team.known["cluster"] == team.known["all"], "the model has lost a change")
        team.check_calls()


@in_own_network
def test_upgraded_cluster_obeys_no_old_directory_and_neither_does_a_server_that_goes_back(place: Place) -> None:
    """The nodes cannot write their file `clients`, as under systemd."""
    released, directory = releases.programs(releases.FORMAT_8), place.path("keys")
    with Machines(place, "a") as machines:
        def use(tree):
            machines.settings = re.sub("tree = .*", f"tree = {tree}", machines.settings)
            machines.describe("a", 1, "a")

        def old_keys(*words):
            run("madkv-admin", ["keys", words[0], directory, *words[1:]], build=released).succeeded()
        new_tree, old_tree = built_tree(place.path("new")), built_tree(place.path("old"), build=released)
        use(old_tree)
        for words in (["new"], ["add", "leaked", "write"], ["add", "shop", "write"]):
            old_keys(*words)
        machines.run("apply", "--yes")
        stale = shutil.copytree(directory, place.path("stale"))
        old_keys("remove", "leaked")
        machines.run("keys")
        use(new_tree)
        machines.run("restart", "m.0")   # it enables the list of clients; only the server is to go back
        machines.settings += "compatible_with = 0.2.0\n"
        use(new_tree)
        machines.run("apply", "--yes")
        require("would add leaked" in machines.run("keys", stale, status=EXIT_FAILED), "no word on the old key")
        machines.run("stop")
        keys("add", stale, "other", "read").succeeded()
        require("would add leaked" in machines.run("keys", stale, status=EXIT_FAILED), "it counts without managers")
        machines.run("start")

        folder = f"{place.path('disk')}/backer.keys"
        machines.shell("a", f"mount --bind -o ro {folder} {folder}")
        keys("remove", directory, "shop", "--manager_addrs", machines.manager_addrs("a")).succeeded()
        for name in ("m.0", "s0.0"):
            wait_until("told", lambda name=name: "cannot be written" in machines.run("log", name))
        machines.shell("a", f"umount --lazy {folder}")
        use(old_tree)
        machines.run("restart", "s0.0")
        for name in ("leaked", "shop"):
            run("madkv-client", ["--server_addrs", f"{machines.net.hosts['a']}:3777", "--key_file",
                                 f"{stale}/{name}.key", "get", "k"]).refused(EXIT_FAILED, "does not list the key")


@in_own_network
def test_secret_goes_to_no_second_cluster_and_back_only_on_request(place: Place) -> None:
    with Machines(place, "ab") as machines:
        machines.apply("a", 1, "a")
        before = shutil.copytree(place.path("keys"), place.path("before"))
        keys("rotate", place.path("keys")).succeeded()
        machines.run("keys")
        require("--undo_rotation" in machines.run("keys", before, status=EXIT_FAILED), "no advice")
        machines.run("keys", before, "--undo_rotation")
        machines.shell("a", f"cmp {before}/cluster.key {place.path('disk')}/backer.keys/cluster.key")
        machines.file = place.path("second.hosts")
        machines.settings += "keys = none\n"
        machines.apply("b", 1, "b")
        require("would open this one, too" in machines.run("keys", before, status=EXIT_FAILED), "no reason")
        machines.shell("b", f"test ! -e {place.path('disk')}/backer.keys/cluster.key")


@in_own_network
def test_rehearsal_gets_the_data_of_a_living_cluster_but_not_its_secret(place: Place) -> None:
    """A copy of the keys finds that cluster by its own note, and a directory of 0.4.0 by the state file beside it."""
    with Machines(place, "ab") as machines:
        def flags(host, directory):
            return ["--manager_addrs", machines.manager_addrs(host), "--key_file", place.path(f"{directory}/admin.key")]
        machines.apply("a", 1, "a")
        run("madkv-client", [*flags("a", "keys"), "put", "k", "v"]).succeeded()
        run("madkv-admin", ["backup", place.path("saved"), *flags("a", "keys")]).ended_with(EXIT_OK)
        shutil.copytree(place.path("keys"), place.path("far/keys"))
        os.remove(place.path("keys/managers"))
        for file in ("far/rehearsal.hosts", "rehearsal.hosts"):
            machines.file = place.path(file)
            machines.describe("b", 1, "b")
            said = machines.run("apply", "--yes", "--found", status=EXIT_FAILED)
            require("`keys = rehearsal-keys`" in said, said)
        machines.shell("b", f"test ! -e {place.path('disk')}/backer.keys/cluster.key")
        machines.settings += "keys = rehearsal-keys\n"
        machines.apply("b", 1, "b")
        run("madkv-admin", ["restore", place.path("saved"), *flags("b", "rehearsal-keys")]).ended_with(EXIT_OK)
        require(run("madkv-client", [*flags("b", "rehearsal-keys"), "get", "k"]).succeeded() == "v\n", "no data")
