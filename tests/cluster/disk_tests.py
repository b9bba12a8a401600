"""Disks that fail, fill up, and forget when the power goes: the shim of tests/shim in every node.

kill -9 alone proves nothing about a power loss: the page cache outlives the process. Here whatever
was not synced is taken back before the node is started again.
"""

import contextlib
import itertools
import os
import random
import shutil
import subprocess
import time

from checkpoint_tests import SMALL, TINY, require_same_state, volume
from harness import EXIT_STORAGE, Skip, say
from nodes import SERVERS, come_back, sorted_files, wait_end
from refusal_tests import mounted
from madkv_redis.resp import Said, Speaker, madkv_redis
from snapshot_tests import AWAY, OTHERS, write_much, write_while_away
from lab.checks import figure, followers, kill, replicas, require, wait_level, wait_until
from lab.disks import Disks
from lab.load import judged_load
from lab.orders import order_checkpoint

CALLS = 600
SMALL_DISK, LARGE_DISK = "size=48m,mode=700", "size=512m"
SENDERS_DISK = "size=220m,mode=700"
SENT_RECORDS = 5000       # 20 MB of live data; with the flags of SMALL some 60 MB on a disk
SENT_MORE_BYTES = 200e6   # through each log after the receiver has died
NO_ROOM_FOR_SNAPSHOT = "no room on the disk for a snapshot"
DISCARDED = "its old state is discarded"


@contextlib.contextmanager
def on_bad_disks(place, **options):
    """(cluster, its disks, load): judged at the end, with everything that was written read back."""
    disks = Disks(place.path("disks"))
    if disks.shim is None:
        raise Skip("this build has no shim")
    with place.cluster(disks=disks, **options) as cluster:
        with judged_load(place, cluster, clients=6, fresh=0.3) as load:
            load.wait(CALLS)
            began_ns = time.monotonic_ns()
            yield cluster, disks, load
            cluster.wait_healthy()
            load.wait(CALLS)
        load.require_after(began_ns, CALLS)
        for group in cluster.topology.groups:
            wait_level(cluster, group)


def end_of_bad_disk(cluster, disks, victim, already_said):
    """Waits until a node has ended for its disk, and requires that it said so in one line, its last."""
    wait_end(cluster, victim, EXIT_STORAGE)
    said = cluster.log(victim).splitlines()[already_said:]
    told = [line for line in said if "Input/output error" in line]
    require(told == said[-1:] and cluster.data_path(victim) in told[0], f"{victim} said {said}")
    require(disks.strikes(victim), f"nothing struck {victim}")


def start_again(cluster, disks, victim):
    """The power of a dead node goes too; its disk is well again, and it comes back."""
    lost, _ = disks.lose_power(victim)
    require(lost > 0, f"nothing was lost with the power of {victim}")
    disks.tell(victim)
    come_back(cluster, victim)


def test_failed_sync_ends_the_process_and_the_next_one_is_safe(place):
    """The journal's sync fails for a vote or a promise, at a leader or a follower, and then the power goes.
    To get a promise, the test pauses the leader: that stops the votes and causes an election."""
    with on_bad_disks(place) as (cluster, disks, load):
        for promises in (False, True):
            for find in (cluster.leader, lambda group: followers(cluster, group)[0]):
                victim, leader = find("s0"), cluster.leader("s0")
                already_said = len(cluster.log(victim).splitlines())
                if promises:
                    cluster.pause(leader)  # first: it must not fail on a vote of its own
                disks.tell(victim, "fdatasync fail=EIO file=/journal")
                if promises:
                    if victim == leader:
                        cluster.wait_for("another leader", lambda status: any(
                            replica["role"] == "leader" and replica["node"] != leader
                            for replica in replicas(status, "s0")))
                    else:
                        wait_until(f"ended ({victim})", lambda: not cluster.is_running(victim))
                    cluster.resume(leader)
                end_of_bad_disk(cluster, disks, victim, already_said)
                load.wait(100)
                start_again(cluster, disks, victim)


def test_failed_sync_of_the_tables_ends_the_process_and_the_next_one_is_safe(place):
    """A value of 600 KB is too large for the journal."""
    with on_bad_disks(place) as (cluster, disks, load):
        for find in (cluster.leader, lambda group: followers(cluster, group)[0]):
            victim = find("s0")
            already_said = len(cluster.log(victim).splitlines())
            disks.tell(victim, "fdatasync fail=EIO file=/data.mdb")
            client = cluster.client(name=f"large-{victim}")
            client.call("PUT a-large " + "x" * 600_000)
            client.close()
            end_of_bad_disk(cluster, disks, victim, already_said)
            load.wait(100)
            start_again(cluster, disks, victim)


def test_manager_whose_promise_cannot_be_synced_ends_and_comes_back(place):
    """Managers write when one of them campaigns: the leader dies, and a promise is due."""
    with on_bad_disks(place) as (cluster, disks, load):
        leader, victim = cluster.leader("m"), followers(cluster, "m")[0]
        already_said = len(cluster.log(victim).splitlines())
        disks.tell(victim, "fdatasync fail=EIO")
        kill(cluster, leader)
        end_of_bad_disk(cluster, disks, victim, already_said)
        cluster.restart(leader)
        load.wait(100)
        start_again(cluster, disks, victim)


def test_start_on_a_disk_that_cannot_sync_is_refused(place):
    """The first commit of a life fails: nothing was served, and the directory is as it was."""
    with on_bad_disks(place) as (cluster, disks, _):
        for victim in (followers(cluster, "s0")[0], followers(cluster, "m")[0]):
            kill(cluster, victim)
            already_said = len(cluster.log(victim).splitlines())
            disks.tell(victim, "sync fail=EIO")
            cluster.restart(victim)
            end_of_bad_disk(cluster, disks, victim, already_said)
            disks.lose_power(victim)
            disks.tell(victim)
            come_back(cluster, victim)


def lose_power(cluster, disks, names, torn=None):
    """Kills nodes and takes back what they had not synced; returns how many bytes that were."""
    kill(cluster, *names)
    return sum(disks.lose_power(name, torn)[0] for name in names)


def test_power_loss_of_one_replica_loses_no_answered_write(place):
    """A leader, a follower, a manager, in turns; every second time some sectors did get written."""
    with on_bad_disks(place) as (cluster, disks, load):
        torn, lost = random.Random(1), 0
        for turn in range(8):
            victim = (cluster.leader("s0") if turn % 4 in (0, 1) else
                      followers(cluster, "s0")[0] if turn % 4 == 2 else cluster.leader("m"))
            lost += lose_power(cluster, disks, [victim], torn if turn % 2 else None)
            load.wait(50)
            come_back(cluster, victim)
            load.wait(50)
        require(lost > 0, "no power loss took anything")
        say(f"{lost} bytes were lost")


def write_until_logs_are_cut(cluster):
    """Until each server has cut all slots from its log that it has now."""
    before = {name: figure(cluster, name, "acceptor.chosen_slot") for name in cluster.servers}
    numbers = itertools.count()
    with cluster.client() as client:
        def are_cut():
            for _ in range(4):
                client.call(f"PUT a-large-{next(numbers) % 16} " + "x" * 600_000)
            return all(figure(cluster, name, "acceptor.cut_slot") > slot for name, slot in before.items())
        wait_until("cut", are_cut)
    require(all(sorted_files(cluster, name) for name in cluster.servers), "a checkpoint has written no sorted file")


def test_power_loss_of_everything_loses_no_answered_write(place):
    """What one machine room knows. Managers and servers at once, at any moment of their commits. Twice they have just
    cut their logs behind a checkpoint, so that only the sorted files hold the earlier writes."""
    with on_bad_disks(place, partitions=2, server_args=TINY) as (cluster, disks, load):
        torn, lost, replayed = random.Random(2), 0, 0
        for turn in range(6):
            if turn in (2, 3):
                write_until_logs_are_cut(cluster)
            cluster.kill_all()
            for name in cluster.names:
                lost += disks.lose_power(name, torn if turn % 2 else None)[0]
                cluster.restart(name)
            cluster.wait_healthy()
            load.wait(100)
            replayed += sum(figure(cluster, name, "log.commits_replayed") for name in cluster.names)
        require(lost > 0, "no power loss took anything")
        require(replayed > 0, "no commit was in a journal")
        say(f"{lost} bytes were lost, {replayed} commits were in journals")


def test_full_disk_of_the_leader_is_waited_out(place):
    """Writes find no room in the middle of a commit; whoever leads then, it goes on by itself."""
    with on_bad_disks(place) as (cluster, disks, load):
        victim = cluster.leader("s0")
        disks.tell(victim, "write fail=ENOSPC")
        wait_until("struck", lambda: disks.strikes(victim))
        wait_until("told", lambda: "no room left on the disk" in cluster.log(victim))
        require(cluster.is_running(victim), f"{victim} ended")
        disks.tell(victim)
        wait_until("told", lambda: "there is room on the disk again" in cluster.log(victim))
        load.wait(CALLS)


@contextlib.contextmanager
def on_small_disks(cluster, names, options=SMALL_DISK):
    """Moves the directories of nodes to small file systems of their own while they are down."""
    with contextlib.ExitStack() as mounts:
        kill(cluster, *names)
        for name in names:
            path = cluster.data_path(name)
            os.rename(path, path + ".before")
            mounts.enter_context(mounted(path, options))
            shutil.copytree(path + ".before", path, dirs_exist_ok=True)
            cluster.restart(name)
        try:
            cluster.wait_healthy()
            yield
        finally:
            kill(cluster, *(name for name in names if cluster.is_running(name)))


def resize_disk(cluster, name, options):
    """Gives a node's file system from on_small_disks another size."""
    subprocess.run(["mount", "-o", "remount," + options, cluster.data_path(name)], check=True)


def require_no_room(client):
    """A call that does not wait for ever is told why it was not taken, and that it was not."""
    def is_told():
        """A call that meets an election or a slow leader is in doubt, or just runs out of time."""
        answer = client.call("PUT impatient x")[0]
        require(answer.startswith(("PUT impatient ", "ERROR timeout")), f"a write without room was answered {answer}")
        return answer.startswith("ERROR timeout: no room on the disk: not applied")
    wait_until("refused for want of room", is_told)


def test_small_disks_fill_up_and_are_freed(place):
    """All servers at once: nothing is written then, reads go on, and so does all once there is room."""
    with place.cluster(managers=1) as cluster:
        with on_small_disks(cluster, SERVERS):
            client = cluster.client()
            require(client.call("PUT marker before") == ["PUT marker not_found"], "a wrong answer")
            with judged_load(place, cluster, clients=3, fresh=0.5) as load:
                load.wait(100)
                with volume(cluster):
                    wait_until("full", lambda: any(
                        "little room left on the disk" in cluster.log(name) for name in SERVERS))
                    wait_until("told", lambda: "no room left on its disks" in
                               cluster.log("load-k.0"))
                    full_ns = time.monotonic_ns()
                    require_no_room(cluster.client(args=["--timeout", "3"]))
                    cluster.wait_for("unhealthy for want of room", lambda status:
                                     status["reason"] == "s0: writes are refused, the disks are full")
                    require(client.call("GET marker") == ["GET marker before"], "a read went wrong")
                    require(all(cluster.is_running(name) for name in SERVERS), "somebody ended")
                for name in SERVERS:
                    resize_disk(cluster, name, LARGE_DISK)
                load.wait(CALLS)
            load.require_after(full_ns, CALLS)
            require(any("there is room on the disk again" in cluster.log(name) for name in SERVERS),
                    "nobody says that there is room again")


def call_many(cache, calls):
    """Many commands at once; their answers."""
    for call in calls:
        cache.send(*call)
    return [cache.read() for _ in calls]


def fill_with_keys_that_expire(cache, value):
    """Until one is refused for want of room; returns how many there are. If a compaction makes room just as calls time
    out, they no longer blame the disk, and the filling goes on."""
    first, repeats = 0, 0
    while first < 100000:
        answers = call_many(cache, [("SET", f"cache:{first + i}", value, "EX", 600) for i in range(50)])
        refused = [answer for answer in answers if answer != "OK"]
        others = [answer for answer in refused if not (isinstance(answer, Said) and "no room on the disk" in str(answer))]
        if not refused:
            first += 50
        elif not others:
            return first
        else:
            repeats += 1
            require(repeats <= 2 and all("timeout" in str(answer) for answer in others),
                    f"writes without room were answered {others}")
    raise AssertionError("the disks never filled up")


@contextlib.contextmanager
def logs_kept_for(cluster, disks, victim):
    """The other replicas keep all of their logs that `victim` needs after a restart: they cut only what is in their
    checkpoints, and those stall until it has caught up."""
    others = [name for name in SERVERS if name != victim]
    for name in others:
        order_checkpoint(cluster, name)   # with many unsaved changes, its applier would wait for the stalled one
        disks.tell(name, "sync delay=3600000 file=state/data.mdb")
    wait_level(cluster, "s0")
    order_checkpoint(cluster, victim)   # else a kill makes it forget that its last slots are chosen
    yield
    wait_level(cluster, "s0")
    for name in others:
        disks.tell(name)


def test_cache_that_fills_small_disks_makes_room_by_itself(place):
    """Deletes, shorter lives and time go on while every write is refused, through a restart, too; and what they free is
    room for new keys. Replicas with full disks drop their logs, so the one that restarts catches up before they can."""
    value = b"v" * 10000
    disks = Disks(place.path("disks"))
    if disks.shim is None:
        raise Skip("this build has no shim")
    with place.cluster(managers=1, server_args=["--allow_admin"], disks=disks) as cluster, \
            on_small_disks(cluster, SERVERS), \
            madkv_redis(place, "--manager_addrs", cluster.manager_addrs, "--timeout", "3") as port, \
            Speaker(port) as cache:
        require(cache.call("SET", "lock", "mine", "PX", 4000) == "OK", "no lock is given")
        count = fill_with_keys_that_expire(cache, value)
        victim = followers(cluster, "s0")[0]
        with logs_kept_for(cluster, disks, victim):
            kill(cluster, victim)
            require(cache.call("DEL", "cache:0") == 1, "a DEL is refused")
            cluster.restart(victim)
            require(cache.call("GETDEL", "cache:1") == value, "a GETDEL is refused")
        wait_until("the end of the lock", lambda: cache.call("GET", "lock") is None)
        for first in range(2, count, 50):
            answers = call_many(cache, [("PEXPIRE", f"cache:{i}", 100) for i in range(first, min(first + 50, count))])
            require(set(answers) == {1}, f"shorter lives are refused: {answers}")
        wait_until("room", lambda: cache.call("SET", "new", value) == "OK")
        wait_until("the end of all keys", lambda: cache.call("GET", f"cache:{count - 1}") is None)
        wait_level(cluster, "s0")


@contextlib.contextmanager
def away_with_a_disk_full_of_deleted_keys(place):
    """A cluster whose replica AWAY is down, and needs a snapshot. Its disk is full of keys that were
    deleted while it was down. After the block it must catch up, and still count as the same disk."""
    with place.cluster(managers=1, server_args=SMALL) as cluster, on_small_disks(cluster, [AWAY], LARGE_DISK):
        path, client = cluster.data_path(AWAY), cluster.client()
        for number in range(160):
            client.call(f"PUT large{number} " + "x" * 500_000)
        wait_level(cluster, "s0")
        wait_until("saved", lambda: figure(cluster, AWAY, "state.file_bytes") > 70e6)
        generation = figure(cluster, AWAY, "acceptor.generation")
        kill(cluster, AWAY)
        resize_disk(cluster, AWAY, f"size={shutil.disk_usage(path).used + (14 << 20)}")
        for number in range(100, 160):
            client.call(f"DELETE large{number}")
        with volume(cluster, records=100):
            write_much(cluster)
        yield cluster
        wait_level(cluster, "s0")
        require_same_state(cluster)
        require(figure(cluster, AWAY, "acceptor.generation") == generation, "it counts as a new disk")


def test_replica_whose_disk_is_full_of_deleted_keys_catches_up_by_itself(place):
    """The snapshot fits in place of its old data. It keeps those while only one peer shows a newer state."""
    with away_with_a_disk_full_of_deleted_keys(place) as cluster:
        second = next(name for name in OTHERS if name != cluster.leader("s0"))
        kill(cluster, second)
        cluster.restart(AWAY)
        wait_until("tried again", lambda: NO_ROOM_FOR_SNAPSHOT in cluster.log(AWAY) and
                   figure(cluster, AWAY, "checkpointer.stages_full") > 1)
        require(DISCARDED not in cluster.log(AWAY), "it has relied on one peer")
        cluster.restart(second)
        wait_until("discarded", lambda: DISCARDED in cluster.log(AWAY))
        cluster.wait_healthy()


def test_snapshot_whose_receiver_dies_does_not_fill_the_disk_of_its_sender(place):
    """A log is held for it and pages of a state are kept, while clients write at full speed; and the sender is
    needed for every write, since only two of three are up."""
    with place.cluster(managers=1, server_args=SMALL) as cluster:
        with on_small_disks(cluster, SERVERS, SENDERS_DISK):
            with judged_load(place, cluster, clients=2, fresh=0.3) as load:
                with volume(cluster, records=SENT_RECORDS):
                    write_while_away(cluster)
                    cluster.restart(AWAY)
                    wait_until("a snapshot on its way", lambda: any(
                        "sending replica 2" in cluster.log(name) for name in OTHERS))
                    killed_ns = kill(cluster, AWAY)
                    write_much(cluster, SENT_MORE_BYTES)
                load.wait(CALLS)
                for name in OTHERS:
                    require("room" not in cluster.log(name), f"{name} is short of room")
                come_back(cluster, AWAY)
            load.require_after(killed_ns, CALLS)


def test_checkpoints_that_fall_behind_fill_no_small_disk_for_good(place):
    """The state's file is slow to sync while the log's is quick, so the log grows until writes are refused; once the
    disks are well, room comes back by itself."""
    disks = Disks(place.path("disks"))
    if disks.shim is None:
        raise Skip("this build has no shim")
    with place.cluster(managers=1, server_args=SMALL, disks=disks) as cluster:
        with on_small_disks(cluster, SERVERS, SENDERS_DISK):
            with judged_load(place, cluster, clients=2, fresh=0.3) as load:
                with volume(cluster, records=SENT_RECORDS):
                    for name in SERVERS:
                        disks.tell(name, "sync delay=10000 file=state/data.mdb")
                    wait_until("full", lambda: any("room" in cluster.log(name) for name in SERVERS), 60)
                    full_ns = time.monotonic_ns()
                    for name in SERVERS:
                        disks.tell(name)
                    load.wait(CALLS)
                    write_much(cluster, SENT_MORE_BYTES)
            load.require_after(full_ns, CALLS)


def test_stalled_disk_of_a_follower_holds_nobody_up(place):
    """Not one of its syncs ends for a while; the others go on, and it catches up when they do."""
    with on_bad_disks(place) as (cluster, disks, load):
        victim = followers(cluster, "s0")[0]
        disks.tell(victim, "sync delay=3600000")
        wait_until("stalled", lambda: disks.strikes(victim))
        stalled_ns = time.monotonic_ns()
        load.wait(2 * CALLS)
        gap_s = load.longest_gap_s(stalled_ns)
        disks.tell(victim)
        require(gap_s < 3.0, f"a client went {gap_s:.1f} s without an answer")
        require(cluster.is_running(victim), f"{victim} ended")


def test_stalled_disk_of_the_leader_moves_the_leadership(place):
    """Within three election timeouts; its log and STATUS say why, and it catches up when it can."""
    with on_bad_disks(place, managers=1) as (cluster, disks, load):
        victim = cluster.leader("s0")
        disks.tell(victim, "sync delay=3600000")
        wait_until("stalled", lambda: disks.strikes(victim))
        stalled_ns = time.monotonic_ns()
        cluster.leader("s0", other_than=victim)
        load.wait(CALLS)
        gap_s = load.longest_gap_s(stalled_ns)
        require(" for its disk, " in cluster.log(victim), f"{victim} did not say why")
        require("far slower than its peers" in figure(cluster, victim, "proposer.last_loss"),
                f"STATUS of {victim} does not say why")
        disks.tell(victim)
        say(f"longest time without an answer: {gap_s:.2f} s")
        require(gap_s < 6.0, f"a client went {gap_s:.1f} s without an answer")


def test_slow_disks_everywhere_are_lived_with(place):
    """Every sync of every server takes 100 ms longer."""
    with on_bad_disks(place) as (cluster, disks, load):
        for name in SERVERS:
            disks.tell(name, "sync delay=100")
        began_ns = time.monotonic_ns()
        load.wait(100)
        gap_s = load.longest_gap_s(began_ns)
        for name in SERVERS:
            wait_until(f"struck ({name})", lambda name=name: disks.strikes(name))
            disks.tell(name)
        say(f"longest time without an answer: {gap_s:.2f} s")
