"""A cluster gets more partitions, and fewer, while it serves."""

import contextlib
import os
import pathlib
import random
import re
import shutil
import subprocess
from collections.abc import Callable, Iterator
from typing import Any

import releases
from backup_tests import admin, dump, restored
from disk_tests import on_small_disks
from harness import EXIT_FAILED, EXIT_IDENTITY, EXIT_OK, EXIT_TOPOLOGY, EXIT_USAGE, changed, run, say
from keys_tests import keyed_cluster, make_keys
from nodes import come_back
from madkv_redis.resp import Speaker, madkv_redis
from lab import cluster as local, partitioning
from lab.checks import Place, figure, kill, require, wait_until
from lab.guests import GUESTS, Bank, Guest, Mirrored, Programs, mirrored
from lab.load import Load, judged_load
from lab.processes import Ended, running
from lab.resident import resident

CALLS = 100
PAIRS = 300
FAULTS = 4        # at random, amid each change
BALLAST = 4000    # pairs of 1 KB: at --rate_mb 1 a move of them lasts for seconds
PAUSE_S = 0.2     # between two uses of a guest, to spare the processors


def fill(cluster: local.Cluster, count: int = PAIRS, size: int = 10) -> str:
    """Puts so many pairs; returns the dump."""
    pairs = "".join(f"PUT pair{number} {number:0{size}}\n" for number in range(count))
    run("madkv-client", ["--manager_addrs", cluster.manager_addrs, "load"], 120, pairs + "STOP\n").succeeded()
    return str(dump(cluster.manager_addrs))


def operate(cluster: local.Cluster, *words: str) -> Ended:
    """A command of madkv-admin, however it ends, without the notices that a busy machine may cause."""
    done: Ended = run("madkv-admin", ["--manager_addrs", cluster.manager_addrs, *words], timeout_s=120)
    return done


def shares(cluster: local.Cluster) -> list[int]:
    """How many hash slots each partition of the healthy cluster owns."""
    groups = [group["group"] for group in cluster.wait_healthy()["groups"][1:]]
    return [figure(cluster, cluster.leader(group), "kv.slots") for group in groups]


def wait_copying(cluster: local.Cluster, target: str) -> None:
    """Until that partition holds copies, or owns slots already."""
    def has_some(status: dict[str, Any]) -> bool:
        return any(replica["up"] and replica["figures"].get(name) for name in ("kv.foreign_records", "kv.slots")
                   for group in status["groups"] if group["group"] == target for replica in group["replicas"])
    cluster.wait_for(f"copying ({target})", has_some)


def kill_leader(cluster: local.Cluster, group: str) -> None:
    """And starts it again."""
    victim = cluster.leader(group)
    kill(cluster, victim)
    cluster.restart(victim)


def torment(cluster: local.Cluster, load: Load, seed: int) -> None:
    """One node after the other, drawn from the seed, is killed and started again, or stands still for a moment."""
    chance = random.Random(seed)
    for _ in range(FAULTS):
        victim = chance.choice(cluster.names)
        if chance.random() < 0.7:
            kill(cluster, victim)
            cluster.restart(victim)
        else:
            cluster.pause(victim)
            cluster.status()   # waits for the victim in vain
            cluster.resume(victim)
        load.wait(5)


def with_pauses(guest: Guest) -> Guest:
    """The guest rests after each use."""
    def resting(use: Callable[[], None]) -> Callable[[], None]:
        def use_and_rest() -> None:
            use()
            guest.stopped.wait(PAUSE_S)
        return use_and_rest
    uses = [resting(use) for use in guest.uses()]
    setattr(guest, "uses", lambda: uses)
    return guest


@contextlib.contextmanager
def guests(cluster: local.Cluster, place: Place) -> Iterator[None]:
    """A counter, a lock, a queue, transfers with audits and backups, a mirror, and a resident; judged in the end."""
    visitors = [with_pauses(kind(cluster.manager_addrs, "guest-", place.directory))
                for kind in (Programs, Bank, Mirrored) if kind in GUESTS]
    try:
        with contextlib.ExitStack() as stack:
            stack.enter_context(resident(cluster.manager_addrs, place.directory))
            for visitor in visitors:
                stack.enter_context(visitor)
            yield
        for visitor in visitors:
            say(visitor.judge())
    finally:
        if Mirrored in GUESTS:
            mirrored(cluster.manager_addrs)[0].close()


def test_partitions_go_from_one_to_two_to_four_to_one_while_leaders_die(place: Place) -> None:
    """The leaders of a target, of a source and of the managers are killed amid moves, and then any nodes."""
    with place.cluster(3, 1, 3) as cluster:
        fill(cluster, BALLAST // 2, 1000)
        with judged_load(place, cluster, clients=2, keys=20, fresh=0.1) as load, guests(cluster, place):
            for count, victims in ((2, ["s1"]), (4, ["s0", "m"]), (1, ["s0"])):
                partitioning.start(cluster, partitioning.order(cluster, count, "--without_tags", "--rate_mb", "1"))
                wait_copying(cluster, f"s{count - 1}")
                for group in victims:
                    kill_leader(cluster, group)
                torment(cluster, load, count)
                partitioning.run(cluster, count, "--rate_mb", "0")
                partitioning.stop_emptied(cluster, count)
                require(shares(cluster) == [4096 // count] * count, f"{count} partitions own {shares(cluster)}")
                load.wait(CALLS)


def test_partitions_of_raft_and_chains_grow_shrink_and_grow_on_empty_disks(place: Place) -> None:
    """The second partition of the founders is emptied and begins anew; its old directories are refused then."""
    for protocol in (local.RAFT, local.CHAIN):
        with place.cluster(1, 2, 3, protocol=protocol) as cluster:
            before = fill(cluster)
            old_flags = cluster.topology.flags("s1.0", place.path(f"old-{protocol}"))
            with judged_load(place, cluster, f"history.{protocol}", clients=2, keys=20, prefix="z") as load:
                for count in (1, 3):
                    partitioning.change(cluster, count, "--without_tags")
                    load.wait(CALLS)
                    if count == 1:
                        shutil.copytree(cluster.data_path("s1.0"), place.path(f"old-{protocol}"))
            require(sorted(shares(cluster)) == [1365, 1365, 1366], f"three partitions own {shares(cluster)}")
            require(dump(cluster.manager_addrs).startswith(before.removesuffix("STOP\n")), "pairs have changed")
            run("madkv-server", old_flags).refused(EXIT_IDENTITY, "out of date")


def test_partitions_that_stop_leave_no_write_of_an_idle_client_in_doubt(place: Place) -> None:
    """The client has the table of before. The emptied server keeps its connection, but never answers again."""
    with place.cluster(1, 2, 1) as cluster:
        key = next(f"key{number}" for number in range(100) if partitions_of(cluster, [f"key{number}"]) == {"s1"})
        client = cluster.client()
        client.call(f"PUT {key} before")
        partitioning.run(cluster, 1)
        cluster.pause("s1.0")
        answer = client.call(f"SWAP {key} after")
        require(answer == [f"SWAP {key} before"], f"the client was told {answer}")
        kill(cluster, "s1.0")


def test_partitions_of_one_replica_do_not_forget_which_slots_have_moved(place: Place) -> None:
    """A new server needs a directory, and after a move neither the source nor the target starts on an empty one."""
    with place.cluster(1, 1, 1, protocol=local.MULTIPAXOS) as cluster:
        before = fill(cluster)
        flags = {"s0.0": cluster.topology.flags("s0.0", cluster.data_path("s0.0"))}
        new = partitioning.order(cluster, 2, "--without_tags")
        run("madkv-server", changed(new["s1.0"], backer_path="none")).refused(EXIT_TOPOLOGY, "expected a directory")
        partitioning.start(cluster, new)
        partitioning.run(cluster, 2)
        for name, own in {**flags, **new}.items():
            kill(cluster, name)
            run("madkv-server", [*changed(own, backer_path=place.path(f"empty-{name}")), "--accept_data_loss"]) \
                .refused(EXIT_IDENTITY, "which hash slots have moved")
            cluster.restart(name)
        require(dump(cluster.manager_addrs) == before, "pairs have changed")


def test_partitions_refuses_what_cannot_work_and_can_be_taken_back(place: Place) -> None:
    """Nothing changes by a refused command, or by one whose servers never start."""
    with place.cluster(1, 1, 3) as cluster:
        before = fill(cluster)
        free = [f"{local.HOST}:{port}" for port in local.free_ports(6)]
        seats = [word for i in range(3) for word in (f"s1.{i}", f"{free[2 * i]},{free[2 * i + 1]}")]
        grow = ("partitions", "2", "--no_wait", "--without_tags")
        operate(cluster, "partitions", "0").refused(EXIT_USAGE, "'0'", "1 to 256")
        operate(cluster, *grow, "x1.0", free[0]).refused(EXIT_USAGE, "'x1.0'", "s2.0")
        operate(cluster, *grow, "s1.0", free[0]).refused(EXIT_USAGE, "two addresses")
        operate(cluster, "tags", "off").refused(EXIT_USAGE, "'off'")
        operate(cluster, "partitions", "2", *seats).refused(EXIT_FAILED, "tags on", "--without_tags", "0 calls")
        operate(cluster, *grow, *seats[:4]).refused(EXIT_FAILED, "s1.2 has no addresses")
        operate(cluster, *grow, *seats[:5], f"{free[4]},{cluster.topology.p2p_address('s0.1')}") \
            .refused(EXIT_FAILED, "s1.2 cannot be at", "s0.1 answers")
        run("madkv-server", ["--partition_id", "1", "--replica_id", "0", "--api_listen", free[0],
                             "--p2p_listen", free[1], "--peer_addrs", f"{free[3]},{free[5]}",
                             "--manager_addrs", cluster.manager_addrs,
                             "--protocol", cluster.topology.protocol, "--backer_path", place.path("early")]) \
            .refused(EXIT_TOPOLOGY, "--partition_id")
        kill(cluster, "s0.2")
        operate(cluster, *grow, *seats).refused(EXIT_FAILED, "s0.2 at", "does not answer")
        cluster.restart("s0.2")
        require(shares(cluster) == [4096], "a refused command has changed the cluster")
        require(operate(cluster, *grow, *seats).stdout.count("madkv-server --partition_id 1") == 3, "no start lines")
        with local.start_with_parent(partitioning.command(cluster, 2), stdout=subprocess.PIPE, text=True,
                                     stderr=subprocess.PIPE) as watcher:
            require("s1 waits for s1.0, s1.1, s1.2" in watcher.stdout.readline(), "the command names no missing server")
            require(dump(cluster.manager_addrs) == before, "a scan misses pairs while the new servers are not started")
            admin(cluster.manager_addrs, "backup", place.path("backup"))
            operate(cluster, "restore", place.path("backup")).refused(EXIT_FAILED, "is changing")
            partitioning.run(cluster, 1)
            require("another order" in watcher.communicate()[1] and watcher.returncode == EXIT_FAILED, "no such line")
        require(shares(cluster) == [4096] and dump(cluster.manager_addrs) == before, "the change was not taken back")


def test_partitions_refuses_a_target_without_room(place: Place) -> None:
    """And goes on once there is some."""
    with place.cluster(1, 2, 1) as cluster, on_small_disks(cluster, ["s0.0"], "size=200m"):
        fill(cluster, BALLAST, 1000)
        filler = os.path.join(cluster.data_path("s0.0"), "filler")

        def is_full() -> bool:   # the server takes and frees room meanwhile
            with open(filler, "ab") as file, contextlib.suppress(OSError):
                os.posix_fallocate(file.fileno(), file.tell(), shutil.disk_usage(filler).free - 1_000_000)
            return bool(figure(cluster, "s0.0", "disk.free_bytes") < 2_000_000)
        wait_until("full", is_full)
        operate(cluster, "partitions", "1").refused(EXIT_FAILED, "the disk of s0.0 has", "need about")
        os.remove(filler)
        wait_until("ordered", lambda: operate(cluster, "partitions", "1", "--no_wait").status == EXIT_OK)
        wait_until("moved", lambda: figure(cluster, "s0.0", "kv.records") == BALLAST)


def test_partitions_change_in_a_cluster_with_keys(place: Place) -> None:
    """By an administrator's order only."""
    keys = make_keys(place)
    with keyed_cluster(place, keys, managers=1, partitions=2, rf=1) as cluster:
        before = fill(cluster)
        operate(cluster, "--key_file", f"{keys}/writer.key", "partitions", "1").refused(EXIT_FAILED, "right")
        partitioning.run(cluster, 1, "--no_wait")
        wait_until("moved", lambda: figure(cluster, "s0.0", "kv.slots") == 4096)
        require(dump(cluster.manager_addrs) == before, "pairs have changed")


def test_partitions_amid_a_move_are_backed_up_salvaged_and_moved_back(place: Place) -> None:
    """The target holds copies, and after the move the source holds pairs that it has given away."""
    with place.cluster(1, 1, 1) as cluster:
        before = fill(cluster, BALLAST, 1000)
        partitioning.start(cluster, partitioning.order(cluster, 2, "--without_tags", "--rate_mb", "1"))
        wait_copying(cluster, "s1")
        wait_until("shown", lambda: "s1 takes 2048 hash slots from s0: " in operate(cluster, "status").stdout
                   or figure(cluster, "s1.0", "kv.slots") > 0)
        said = admin(cluster.manager_addrs, "backup", place.path("amid"))
        require(sum(part["pairs"] for part in said["partitions"]) == BALLAST, f"the backup holds {said}")
        require(operate(cluster, "dump").stdout == before, "a dump amid the move differs")
        kill(cluster, "s0.0", "s1.0")
        shutil.copytree(cluster.data_path("s0.0"), place.path("stale"))
        admin(cluster.manager_addrs, "salvage", "--into", place.path("saved"),
              *map(cluster.data_path, ["s0.0", "s1.0"]))
        come_back(cluster, "s0.0", "s1.0")
        partitioning.run(cluster, 1)
        require(shares(cluster) == [4096], "the move was not taken back")
        partitioning.run(cluster, 2, "--without_tags")  # its server has run all the time
        require(shares(cluster) == [2048, 2048], "the second move did not end")
        cluster.client().call("PUT pair0 later")
        after = dump(cluster.manager_addrs)
        admin(cluster.manager_addrs, "backup", place.path("moved"))
        kill(cluster, "s0.0", "s1.0")
        operate(cluster, "salvage", "--into", place.path("half"), cluster.data_path("s0.0")) \
            .refused(EXIT_USAGE, "have moved to a partition")
        said = admin(cluster.manager_addrs, "salvage", "--into", place.path("mixed"), place.path("stale"),
                     cluster.data_path("s1.0"))
        pairs = [part["pairs"] for part in said["partitions"]]
        require(sum(pairs) == BALLAST and min(pairs) > 0, f"of a stale source and its target {pairs} pairs were saved")
    for backup, expected in (("amid", before), ("saved", before), ("moved", after)):
        require(restored(place, place.path(backup)) == expected, f"the backup '{backup}' differs")


def test_partitions_that_start_late_hold_up_neither_backups_nor_the_others(place: Place) -> None:
    """The last one has its slots while the one before it is not started. A monitor runs all the time."""
    events = pathlib.Path(place.path("events"))
    with place.cluster(1, 1, 1) as cluster, events.open("wb") as file, \
            running(local.monitor_command(cluster.manager_addrs, "--events", "--interval_ms", "100"), stdout=file):
        before = fill(cluster)
        wait_until("monitored", lambda: b"s0.0" in events.read_bytes())
        new = partitioning.order(cluster, 3, "--without_tags")
        partitioning.start(cluster, {"s2.0": new["s2.0"]})
        wait_until("moved", lambda: figure(cluster, "s2.0", "kv.slots") > 0)
        admin(cluster.manager_addrs, "backup", place.path("backup"))
        require(dump(cluster.manager_addrs) == before == operate(cluster, "dump").stdout, "pairs are missing")
        partitioning.start(cluster, {"s1.0": new["s1.0"]})
        partitioning.run(cluster, 3)
        wait_until("shown by the monitor", lambda: b"s2.0" in events.read_bytes())
    require(restored(place, place.path("backup")) == before, "the backup differs")


def partitions_of(cluster: local.Cluster, keys: list[str]) -> set[str]:
    """Those that have these keys, after each was put."""
    found = set()
    for key in keys:
        flags = ["--manager_addrs", cluster.manager_addrs]
        require(run("madkv-client", [*flags, "put", key, "v"]).status == EXIT_OK, f"no put of {key}")
        found.add(run("madkv-client", [*flags, "where", key]).stdout.split()[0])
    return found


def test_partitions_keep_keys_with_one_tag_together(place: Place) -> None:
    """In a cluster that took tags on while it had one partition, and in one that was founded with them."""
    tagged, plain = [f"{{user7}}/{number}" for number in range(12)], [f"user7/{number}" for number in range(12)]
    with place.cluster(1, 1, 1) as cluster:
        partitions_of(cluster, tagged)
        admin(cluster.manager_addrs, "tags", "on")
        partitioning.change(cluster, 2)
        counts = sorted(figure(cluster, name, "kv.records") for name in ("s0.0", "s1.0"))
        require(counts == [0, len(tagged)] and len(partitions_of(cluster, tagged)) == 1, f"the keys lie {counts}")
        require(len(partitions_of(cluster, plain)) == 2, "keys without tags lie together")
        before = dump(cluster.manager_addrs)
        admin(cluster.manager_addrs, "backup", place.path("backup"))
    with place.cluster(1, 2, 1, manager_args=["--key_tags", "on"]) as cluster:
        admin(cluster.manager_addrs, "restore", place.path("backup"))
        cluster.kill_all()
        run("madkv-manager", cluster.topology.flags("m.0", cluster.data_path("m.0"))).refused(EXIT_TOPOLOGY, "key_tags")
        come_back(cluster, *cluster.names)
        partitioning.change(cluster, 3)
        require(dump(cluster.manager_addrs) == before, "pairs have changed")
        require(len(partitions_of(cluster, tagged)) == 1, "the keys have parted")
    with place.cluster(1, 2, 1) as cluster:
        operate(cluster, "tags", "on").refused(EXIT_FAILED, "one partition")


def test_partitions_change_behind_the_redis_door(place: Place) -> None:
    """The door has the table of before, and its first command afterwards counts the keys."""
    keys = [f"key{number}" for number in range(40)]
    with place.cluster(1, 1, 1) as cluster, \
            madkv_redis(place, "--manager_addrs", cluster.manager_addrs, "--timeout", "60") as port, \
            Speaker(port) as speaker, Speaker(port) as watcher:
        speaker.call("MSET", *(word for key in keys for word in (key, 0)))
        said = operate(cluster, "partitions", "2").refused(EXIT_FAILED, "tags on").stderr
        require(re.search(r"hour [1-9]\d* calls had keys that may part", said), f"MSET was not counted: {said}")
        for turn, count in enumerate((3, 2), 1):
            watcher.call("WATCH", *keys)
            partitioning.change(cluster, count, "--without_tags")
            require(speaker.call("DBSIZE") == len(keys), f"DBSIZE is wrong with {count} partitions")
            for words in (["MULTI"], *(["INCR", key] for key in keys)):
                watcher.call(*words)
            require(watcher.call("EXEC") == [turn] * len(keys), "a WATCH did not hold across the move")
            require(speaker.call("MGET", *keys) == [b"%d" % turn] * len(keys), "MGET is wrong")
            require(sorted(speaker.call("KEYS", "*")) == sorted(key.encode() for key in keys), "KEYS is wrong")


def test_partitions_never_answer_a_released_client_wrongly(place: Place) -> None:
    """Its calls for keys that stayed go on; the others, and its scans, wait. A released server prevents the change."""
    old = releases.programs(releases.FORMAT_4)
    with place.cluster(1, 1, 1, build=old) as cluster:
        cluster.build = None
        kill(cluster, "m.0")
        cluster.restart("m.0", build=os.environ["MADKV_BUILD"])
        fill(cluster)
        flags = ["--manager_addrs", cluster.manager_addrs, "--timeout"]
        require(run("madkv-client", [*flags, "60", "get", "pair0"], build=old).status == EXIT_OK, "no answer before")
        cluster.wait_healthy()
        operate(cluster, "partitions", "2", "--without_tags").refused(EXIT_FAILED, "s0.0", "upgrade")
        kill(cluster, "s0.0")
        cluster.restart("s0.0", build=os.environ["MADKV_BUILD"])
        cluster.wait_healthy()
        require("Older clients asked for the map" in operate(cluster, "partitions", "2", "--without_tags").stdout,
                "the command does not tell of older clients")
        partitioning.change(cluster, 2, "--without_tags")
        owners = {partitions_of(cluster, [f"probe{number}"]).pop(): f"probe{number}" for number in range(8)}
        before = dump(cluster.manager_addrs)
        done = run("madkv-client", [*flags, "60", "get", owners["s0"]], build=old)
        require(done.stdout.split()[-1:] == ["v"], f"a key that stayed has no value: {done.stderr}")
        for words in (["get", owners["s1"]], ["put", owners["s1"], "old"], ["scan", "a", "z"]):
            done = run("madkv-client", [*flags, "0.5", *words], build=old)
            require(done.status != EXIT_OK and "timeout" in done.stderr, f"{words}: {done.stdout}{done.stderr}")
        require(dump(cluster.manager_addrs) == before, "a released client has changed a key that moved")


def test_partitions_of_released_directories_and_backups_grow(place: Place) -> None:
    """Directories of the first release, and a restored backup of the second."""
    made = releases.Directories("multipaxos-1")
    made.unpack(place.path("cluster"))
    with made.cluster(place.path("cluster")) as cluster:
        partitioning.change(cluster, 4)
        made.require_pairs(cluster.client())
    made = releases.Directories("backup", releases.FORMAT_4)
    made.unpack(place.directory)
    with place.cluster(1, 1, 1) as cluster:
        admin(cluster.manager_addrs, "restore", place.path("data"))
        partitioning.change(cluster, 2, "--without_tags")
        made.require_pairs(cluster.client())
        wait_until("purged", lambda: figure(cluster, "s0.0", "kv.foreign_records") == 0)
