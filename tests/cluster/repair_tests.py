"""A record of the state is damaged, on the disk of a replica that is down or of one that runs: it is never
served, nor handed on; the replica starts again by itself and takes its state from the others, and it stays
who it was, with its disk, its log and its votes.

A bit flips in the value of one key, which is in a checkpoint of every replica and in no log any more. It
is found by whoever reads it: a leader that is asked for it, a follower that applies a change of it.
"""

import contextlib
import os
import shutil

import pytest

from chain_tests import chain_of
from checkpoint_tests import each, figures, require_same_state, volume
from harness import EXIT_STORAGE, say
from inspect_tests import flip_value, inspect
from nodes import IN_LMDB, come_back, is_sorted, state_files, wait_end
from lab import cluster as local
from lab.checks import figure, followers, kill, require, wait_level, wait_until
from lab.load import judged_load
from lab.orders import order_checkpoint

SMALL = ["--checkpoint_mb", "1", "--log_tail_mb", "1"]
LIMIT_S = 120.0    # for anything here, on a slow machine
KEY, VALUE = "marker", "written-before-it-was-damaged"


def state_file(cluster, name):
    """Where a replica keeps the image of its state, and pairs that are not in sorted files."""
    return os.path.join(cluster.data_path(name), "state", "data.mdb")


def write_past(cluster, names, slot):
    """Writes until that figure of each replica is beyond all that is applied by now. Then waits until none lags or
    makes a checkpoint: a snapshot, or a page that was copied before, would undo damage unnoticed."""
    had = max(each(figures(cluster, names), "applier.applied_slot").values())
    with volume(cluster):
        wait_until(f"{slot} beyond {had}", lambda: min(each(figures(cluster, names), slot).values()) > had, LIMIT_S)
    wait_level(cluster, "s0")
    wait_until("done with checkpoints",
               lambda: not any(held["checkpoint.under_way"] or held.get("state.merging")
                               for held in figures(cluster, names).values()), LIMIT_S)


def bury(cluster, client, names):
    """Writes the value, and goes on until it is in a checkpoint of each and in no log."""
    require(client.call(f"PUT {KEY} {VALUE}") == [f"PUT {KEY} not_found"], "a wrong answer")
    write_past(cluster, names, "acceptor.cut_slot")


def damage(cluster, name):
    """Flips a bit of the value in the state of a replica."""
    flipped = 0
    for path in state_files(cluster, name):
        with contextlib.suppress(FileNotFoundError):   # it has met the first one, and set its state aside
            flipped += flip_value(path, VALUE.encode())
    require(flipped > 0, f"the value is not in {name}'s state")


def wait_repaired(cluster, name, lives):
    """Until the replica has said what it found, `lives` times so far, and has a whole state again."""
    def repaired():
        log = cluster.log(name)
        return log.count("is set aside") == lives and log.count("its state is whole again") == lives
    wait_until(f"repaired ({name})", repaired, LIMIT_S)
    require(not os.path.exists(os.path.join(cluster.data_path(name), "state.damaged")),
            "what was damaged is still there")
    require(figure(cluster, name, "acceptor.generation") == 1, f"{name} has another disk")
    found = cluster.log(name)
    part = "a sorted file of its state" if is_sorted(cluster, name) else "state/data.mdb"
    require(f"{part} is damaged: the checksum of a record does not fit" in found,
            f"{name} did not say what: {found}")


def repair(place, pick, protocol=local.MULTIPAXOS, protocol_rf=3, env=None):
    """The victim's state is damaged while it is down, and once more while it runs."""
    names = [f"s0.{replica}" for replica in range(protocol_rf)]
    with place.cluster(managers=1, rf=protocol_rf, server_args=SMALL, protocol=protocol, env=env or {}) as cluster:
        client = cluster.client()
        with judged_load(place, cluster, clients=4, fresh=0.3) as load:
            bury(cluster, client, names)
            victim = pick(cluster)
            damaged_ns = kill(cluster, victim)
            damage(cluster, victim)
            found = inspect(cluster.data_path(victim), EXIT_STORAGE)
            require(found["damage"][0]["file"].endswith("/data.mdb" if env else ".sorted"),
                    f"madkv-inspect found {found['damage']}")
            cluster.restart(victim)
            require(client.call(f"SWAP {KEY} {VALUE}", timeout_s=LIMIT_S) == [f"SWAP {KEY} {VALUE}"],
                    "a wrong answer")
            wait_repaired(cluster, victim, 1)
            cluster.wait_healthy()
            write_past(cluster, names, "applier.saved_slot")   # all of it is in a checkpoint
            victim = pick(cluster)
            lives = cluster.log(victim).count("is set aside") + 1
            pid = cluster.pid(victim)
            damage(cluster, victim)
            require(client.call(f"GET {KEY}", timeout_s=LIMIT_S) == [f"GET {KEY} {VALUE}"], "a wrong answer")
            require(client.call(f"SWAP {KEY} other", timeout_s=LIMIT_S) == [f"SWAP {KEY} {VALUE}"],
                    "a wrong answer")
            wait_repaired(cluster, victim, lives)
            require(cluster.is_running(victim) and cluster.pid(victim) == pid, f"{victim} has ended")
            cluster.wait_healthy()
            load.wait(200)
        load.require_after(damaged_ns, 100)
        require_same_state(cluster)
        require(client.call(f"GET {KEY}") == [f"GET {KEY} other"], "a wrong answer")
        taken = figures(cluster, names)[victim]["applier.takeovers"]
        say(f"{victim} found the damage, and took its state from the others ({taken} snapshot)")
        kill(cluster, victim)
        require(inspect(cluster.data_path(victim))["damage_count"] == 0, "something is damaged still")
        come_back(cluster, victim)


def test_leader_with_a_damaged_state_is_repaired_from_the_others(place):
    """It is asked for what is damaged."""
    repair(place, lambda cluster: cluster.leader("s0"))


def test_follower_with_a_damaged_state_is_repaired_from_the_others(place):
    """It applies a change of what is damaged."""
    repair(place, lambda cluster: followers(cluster, "s0")[0])


def test_follower_with_a_damaged_state_in_lmdb_is_repaired_from_the_others(place):
    repair(place, lambda cluster: followers(cluster, "s0")[0], env=IN_LMDB)


def test_follower_of_five_with_a_damaged_state_is_repaired_from_the_others(place):
    """Among five."""
    repair(place, lambda cluster: followers(cluster, "s0")[0], protocol_rf=5)


def test_head_with_a_damaged_state_is_repaired_from_the_others(place):
    """Of a chain: it is cut out, and is back at the tail."""
    repair(place, lambda cluster: chain_of(cluster)[0], protocol=local.CHAIN)


def test_tail_with_a_damaged_state_is_repaired_from_the_others(place):
    """Of a chain: the one that knows what is acknowledged."""
    repair(place, lambda cluster: chain_of(cluster)[-1], protocol=local.CHAIN)


def test_manager_with_a_damaged_state_is_repaired_from_the_others(place):
    """It begins from its checkpoint, so it finds the damage when it starts; its log has all there is."""
    with place.cluster(rf=1, manager_args=["--allow_admin"]) as cluster:
        victim = followers(cluster, "m")[0]
        wait_level(cluster, "m")
        order_checkpoint(cluster, victim)
        kill(cluster, victim)
        require(flip_value(state_file(cluster, victim), cluster.topology.address("s0.0").encode()) > 0,
                "the map is not in the checkpoint")
        require(inspect(cluster.data_path(victim), EXIT_STORAGE)["damage_count"] > 0, "no damage")
        come_back(cluster, victim)
        wait_level(cluster, "m")
        require("is set aside" in cluster.log(victim), "it did not say what it found")
        require(figure(cluster, victim, "map.servers_registered") == 1, "the map is not whole")


def test_damaged_state_of_a_replica_alone_ends_it_with_one_line(place):
    """Nobody has another one: nothing is served, and nothing is touched."""
    with place.cluster(managers=1, rf=1, server_args=SMALL) as cluster:
        client = cluster.client()
        bury(cluster, client, ["s0.0"])
        kept = place.path("kept")
        kill(cluster, "s0.0")
        shutil.copytree(cluster.data_path("s0.0"), kept)
        damage(cluster, "s0.0")
        cluster.restart("s0.0")
        client.send(f"GET {KEY}")
        wait_end(cluster, "s0.0", EXIT_STORAGE)
        said = cluster.log("s0.0").splitlines()[-1]
        require("alone in its group" in said and "the checksum of a record" in said, f"it said {said}")
        require(not os.path.exists(os.path.join(cluster.data_path("s0.0"), "state.damaged")), "moved")
        shutil.rmtree(cluster.data_path("s0.0"))
        shutil.move(kept, cluster.data_path("s0.0"))
        cluster.restart("s0.0")
        require(client.receive(LIMIT_S) == [f"GET {KEY} {VALUE}"], "a wrong answer")
        cluster.wait_healthy()


PAGE = 4096
META_ROOTS, META_LAST_PAGE, META_TRANSACTION = (80, 128), 136, 144   # of a meta page of LMDB's: as LMDB 0.9 writes it


def cut_behind_roots(path):
    """Cuts a data.mdb behind the roots of its tables, so that what they lead to is gone."""
    with open(path, "r+b") as file:
        metas = [file.read(PAGE), file.read(PAGE)]
        meta = max(metas, key=lambda page: int.from_bytes(page[META_TRANSACTION:META_TRANSACTION + 8], "little"))
        roots = [int.from_bytes(meta[at:at + 8], "little") for at in META_ROOTS]
        file.truncate((max(root for root in roots if root < 2 ** 63) + 1) * PAGE)


def free_many_pages(cluster, client, name):
    """Large values that came and went between two checkpoints leave a list of free pages with pages of
    its own behind the tables' roots."""
    for change in ("PUT big{} {}", "DELETE big{}"):
        for i in range(4):
            client.call(change.format(i, "v" * (1 << 20)))
        order_checkpoint(cluster, name)


@pytest.mark.parametrize("env", [{}, IN_LMDB], ids=["sorted", "lmdb"])
def test_state_that_is_cut_short_is_set_aside_at_the_start(place, env):
    """The start finds it before anything is read: no loop of ends, but one line and a new state."""
    with place.cluster(managers=1, server_args=["--allow_admin"], env=env) as cluster:
        client = cluster.client()
        require(client.call(f"PUT {KEY} {VALUE}") == [f"PUT {KEY} not_found"], "a wrong answer")
        for i in range(4):
            client.call(f"PUT big{i} {'v' * (1 << 20)}")
        victim = followers(cluster, "s0")[0]
        wait_level(cluster, "s0")
        order_checkpoint(cluster, victim)
        kill(cluster, victim)
        state = max(state_files(cluster, victim), key=os.path.getsize)
        os.truncate(state, os.path.getsize(state) // 2 // PAGE * PAGE)
        require(inspect(cluster.data_path(victim), EXIT_STORAGE)["damage_count"] > 0, "no damage")
        come_back(cluster, victim)
        wait_level(cluster, "s0")
        order_checkpoint(cluster, victim)
        wait_until("whole", lambda: "its state is whole again" in cluster.log(victim), LIMIT_S)
        found = cluster.log(victim)
        require(found.count("is set aside") == 1 and figure(cluster, victim, "acceptor.generation") == 1,
                f"it began more than once, or on another disk: {found}")
        require_same_state(cluster)
        require(client.call(f"GET {KEY}") == [f"GET {KEY} {VALUE}"], "a wrong answer")


def test_replica_whose_log_is_cut_short_begins_anew(place):
    """What it promised may be in what is gone: its disk counts as a new one."""
    with place.cluster(managers=1, server_args=["--allow_admin", "--log_tail_mb", "0"]) as cluster:
        client = cluster.client()
        victim = followers(cluster, "s0")[0]
        for name in ("s0.0", "s0.1", "s0.2"):
            free_many_pages(cluster, client, name)
        kill(cluster, victim)
        cut_behind_roots(os.path.join(cluster.data_path(victim), "data.mdb"))
        come_back(cluster, victim)
        require("starts over as disk 2" in cluster.log(victim), f"{victim} said {cluster.log(victim)}")
        require(figure(cluster, victim, "acceptor.generation") == 2, "it is the disk that it was")


def lose_page(path):
    """LMDB counts one page more, which is neither in use nor free."""
    with open(path, "r+b") as file:
        for meta in (0, PAGE):
            file.seek(meta + META_LAST_PAGE)
            last = int.from_bytes(file.read(8), "little")
            file.seek(meta + META_LAST_PAGE)
            file.write((last + 1).to_bytes(8, "little"))
        file.truncate(os.path.getsize(path) + 2 * PAGE)


def test_files_with_a_lost_page_are_written_anew_at_the_start(place):
    """Alone in its group a replica goes on with both of its files, and soon compares its state with its totals."""
    with place.cluster(managers=1, rf=1, server_args=["--allow_admin"]) as cluster:
        client = cluster.client()
        require(client.call(f"PUT {KEY} {VALUE}") == [f"PUT {KEY} not_found"], "a wrong answer")
        order_checkpoint(cluster, "s0.0")
        kill(cluster, "s0.0")
        directory = cluster.data_path("s0.0")
        lose_page(os.path.join(directory, "data.mdb"))
        lose_page(state_file(cluster, "s0.0"))
        with open(os.path.join(directory, "LOCK"), "w", encoding="ascii") as lock:
            lock.write("99999\n3\n")   # as after three ends in quick succession
        cluster.restart("s0.0")
        require(client.call(f"GET {KEY}") == [f"GET {KEY} {VALUE}"], "a wrong answer")
        said = cluster.log("s0.0")
        require(said.count("data.mdb' was written anew") == 2, f"it said {said}")
        wait_until("compared", lambda: figure(cluster, "s0.0", "streamer.scrubs") > 0)
