"""`salvage` saves what damage has left, and a replica rebuilds what it derives from its pairs."""

import glob
import json
import os
import re
import shutil

import pytest

from backup_tests import admin
from chain_tests import wait_members
from checkpoint_tests import TINY
from harness import EXIT_STORAGE, run
from nodes import IN_LMDB, come_back, restart, state_files
from lab import cluster as local
from lab.checks import end, figure, kill, require, wait_until
from lab.guests import python_module
from lab.processes import running

KEYS = [f"session/{number:05}" for number in range(3000)]
PAGE = 4096


def fill(cluster, team):
    """The log no longer has the pairs; it has 20 later writes."""
    def has_index():
        team.put("tick", "x", 86400)
        admin(cluster.manager_addrs, "checkpoint")
        return figure(cluster, "s0.0", "state.expiry_index_bytes")
    wait_until("indexed", has_index)
    for first in range(0, len(KEYS), 1000):
        team.put_many({key: f"value of {key} {'v' * 60}" for key in KEYS[first:first + 1000]}, ttl=86400)
    admin(cluster.manager_addrs, "checkpoint")
    saved = figure(cluster, "s0.0", "applier.saved_slot")
    wait_until("cut", lambda: team.put("tick", "x") and figure(cluster, "s0.0", "acceptor.cut_slot") >= saved)
    for number in range(20):
        team.put(f"later/{number}", f"logged {number:02}")
    team.put("tick", "x")


def harm(pattern, text, change=lambda data, at: data[:at] + bytes([data[at] ^ 1]) + data[at + 1:]):
    """Changes each place in these files that has the text, a regular expression."""
    count = 0
    for path in glob.glob(pattern):
        with open(path, "rb") as file:
            data = file.read()
        places = [found.end() - 1 for found in re.finditer(text, data)]
        for offset in places:
            data = change(data, offset)
        with open(path, "wb") as file:
            file.write(data)
        count += len(places)
    return count


def zero_page(data, offset):
    start = offset - offset % PAGE
    return data[:start] + bytes(PAGE) + data[start + PAGE:]


# In LMDB the key's size precedes it, and in a sorted file a value of one byte follows it.
INDEX_ENTRY = rb"\x0d\0\0\0session/01500|session/01500(?=\+)"
both_kinds = pytest.mark.parametrize("env", [{}, IN_LMDB], ids=["sorted", "lmdb"])


@both_kinds
def test_salvage_saves_each_sound_record_and_says_what_it_lacks(place, env):
    with place.cluster(1, 1, 1, server_args=["--allow_admin"], env=env) as cluster, \
            python_module().Client(cluster.manager_addrs) as team:
        fill(cluster, team)
        team.transact(lambda tx: tx.put("tick", next(iter(tx.pairs(prefix="session/0002", reverse=True)))[0]))
        end(cluster, "s0.0")
        sound = cluster.data_path("s0.0")
    everything, state = {*KEYS, *(f"later/{number}" for number in range(20)), "tick"}, place.path("copy/state/*.*")

    def salvage(*more):
        """Returns what it says, and the keys that it lacks."""
        shutil.rmtree(place.path("saved"), ignore_errors=True)
        done = run("madkv-admin", ["--json", "salvage", "--into", place.path("saved"), place.path("copy"), *more])
        dumped = run("madkv-admin", ["dump", "--backup", place.path("saved")])
        lacks = everything - {line.split()[1] for line in dumped.succeeded().splitlines() if line.startswith("PUT ")}
        said = json.loads(done.ended_with(EXIT_STORAGE if lacks else 0))
        require(said["partial"] == bool(lacks) == bool(said["damaged"]) == ("PARTIAL" in dumped.stderr), done.stderr)
        shutil.rmtree(place.path("copy"))
        shutil.copytree(sound, place.path("copy"))
        return done.stderr, lacks

    shutil.copytree(sound, place.path("copy"))
    require(harm(state, INDEX_ENTRY) and not salvage()[1], "a damaged index has cost pairs")
    require(harm(state, b"value of session/01500") and not salvage(sound)[1], "the sound copy")
    harm(state, b"value of session/01500")
    said, lacks = salvage()
    require(lacks == {"session/01500"} and "'session/01500'" in said, said)
    for key in (b"00000", b"00700", b"01900"):
        harm(state, b"value of session/" + key, zero_page)
    said, lacks = salvage()
    require(3 <= len(lacks) <= 3 * PAGE // 100 and "at 3 places" in said, f"{len(lacks)} are missing: {said}")
    require(sum(harm(place.path(f"copy/{name}"), b"logged 07") for name in ("data.mdb", "journal")), "not in the log")
    said, lacks = salvage()
    require(lacks == {"later/7"} and "which no directory has" in said, f"{lacks}: {said}")
    shutil.rmtree(place.path("copy/state"))
    said, lacks = salvage()
    require(lacks <= set(KEYS) and "slots 1 to" in said, said)
    if not env:
        os.truncate(place.path("copy/state/data.mdb"), 0)
        require(not salvage()[1] & set(KEYS), "sorted files without their list are lost")
    harm(state, b"image", lambda data, at: data[:at + 3] + bytes([data[at + 3] ^ 1]) + data[at + 4:])
    said, lacks = salvage()
    require(not lacks & set(KEYS) and "left out: its log" in said, said)
    with place.cluster(1, 1, 1) as other:
        require(admin(other.manager_addrs, "restore", place.path("saved"))["partial"], "the restore hides the loss")


def test_status_leads_a_chain_whose_last_member_is_damaged_to_salvage(place):
    """Follows the runbook's entry. The simulator has the other kinds of damage (sim_scripts.c)."""
    servers = ("s0.0", "s0.1", "s0.2")
    with place.cluster(1, 1, 3, protocol=local.CHAIN, alarms=True) as cluster:
        with python_module().Client(cluster.manager_addrs, notice=None) as team:
            team.put("early", "on all disks")
            kill(cluster, *servers[1:])
            wait_members(cluster, servers[:1])
            team.put("damaged", "only the last member has this")
            team.put("late", "on one disk")
            for _ in range(8):  # they push the record from the journal into the log's tables
                team.put("large", "x" * 1000000)
        kill(cluster, "s0.0")
        require(harm(cluster.data_path("s0.0") + "/data.mdb", b"the last member has"), "not in the log")
        harm(cluster.data_path("s0.0") + "/journal", b"the last member has")
        restart(cluster, *servers)
        cluster.wait_for("only damage is named", lambda status:
                         [problem["problem"] for problem in status["problems"]] == ["chain_damaged", "damaged"])
        advice = run("madkv-admin", ["--manager_addrs", cluster.manager_addrs, "status"]).stdout
        require("salvage its disks" in advice and "runbook.md#chain_damaged" in advice, advice)
        for name in servers:
            end(cluster, name)
        done = run("madkv-admin", ["salvage", "--into", place.path("saved"), *map(cluster.data_path, servers)])
        done.ended_with(EXIT_STORAGE)
        require("PARTIAL" in done.stdout + done.stderr and "which no directory has" in done.stderr, done.stderr)
    with place.cluster(1, 1, 1, protocol=local.CHAIN) as other, python_module().Client(other.manager_addrs) as team:
        admin(other.manager_addrs, "restore", place.path("saved"))
        found = [team.get(key) for key in ("early", "damaged", "late")]
        require(found == [b"on all disks", None, b"on one disk"], f"the restored cluster has {found}")


@both_kinds
def test_salvage_reads_the_state_that_a_chains_last_member_has_set_aside(place, env):
    """The log has lost the early writes, and the other replicas never had them."""
    servers = ("s0.0", "s0.1", "s0.2")
    with place.cluster(1, 1, 3, protocol=local.CHAIN, alarms=True, server_args=TINY, env=env) as cluster:
        with python_module().Client(cluster.manager_addrs, notice=None) as team:
            kill(cluster, *servers[1:])
            wait_members(cluster, servers[:1])
            team.put_many({"damaged": "only the last member has this", **dict.fromkeys(KEYS[:200], "sound")})
            chosen = figure(cluster, "s0.0", "acceptor.chosen_slot")
            while figure(cluster, "s0.0", "acceptor.cut_slot") <= chosen:
                team.put("large", "x" * 1000000)
            team.put("late", "in the log")
        kill(cluster, "s0.0")
        require(sum(harm(path, b"the last member has") for path in state_files(cluster, "s0.0")), "not in the state")
        restart(cluster, *servers)
        with running(cluster.command("madkv-client", "get", "damaged")):
            cluster.wait_for("named", lambda status: "chain_damaged" in [one["problem"] for one in status["problems"]])
        require(os.path.exists(cluster.data_path("s0.0") + "/state.damaged"), "it has set no state aside")
        kill(cluster, *servers)
        run("madkv-admin", ["salvage", "--into", place.path("saved"), *map(cluster.data_path, servers)]
            ).ended_with(EXIT_STORAGE)
    saved = re.findall(r"^PUT (\S+)", run("madkv-admin", ["dump", "--backup", place.path("saved")]).stdout, re.M)
    require(saved == ["large", "late", *KEYS[:200]], f"it has saved {len(saved)} keys: {saved[:5]}")


@both_kinds
def test_lone_replica_rebuilds_a_damaged_index_of_ttls(place, env):
    """First `verify` finds the damage, and then a start does."""
    with place.cluster(1, 1, 1, server_args=["--allow_admin"], alarms=True, env=env) as cluster, \
            python_module().Client(cluster.manager_addrs, notice=None) as team:
        fill(cluster, team)
        flags = ["--manager_addrs", cluster.manager_addrs]

        def damage_in_place():
            for path in state_files(cluster, "s0.0"):
                with open(path, "r+b") as file:
                    for found in re.finditer(INDEX_ENTRY, file.read()):
                        file.seek(found.end() - 1)
                        file.write(b"X")

        def is_whole_again():
            end(cluster, "s0.0")
            is_sound = run("madkv-inspect", [cluster.data_path("s0.0")]).status == 0
            come_back(cluster, "s0.0")
            return is_sound
        damage_in_place()
        done = run("madkv-admin", [*flags, "verify"])
        require(done.status == 0 and "s0.0 had a damaged index of TTLs" in done.stderr, done.stderr)
        wait_until("rebuilt", lambda: not admin(cluster.manager_addrs, "verify")[1]["has_new_index"])
        wait_until("sound", is_whole_again)
        end(cluster, "s0.0")
        damage_in_place()
        come_back(cluster, "s0.0")
        wait_until("found", lambda: cluster.log("s0.0").count("builds it anew") >= 2)
        wait_until("sound", is_whole_again)
        require(team.count(prefix="session/") == len(KEYS), "pairs are lost")
