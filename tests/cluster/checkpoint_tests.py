"""Checkpoints and the log that is cut behind them: disk use stays bounded, a restart replays only the
tail, and no answered write is lost, whenever the processes die.

madkv-bench makes the volume, a Load the history that is judged.
"""

import contextlib
import os
import shutil
import time

from harness import EXIT_STORAGE, IS_NIGHTLY, say
from nodes import SERVERS, come_back, wait_end
from lab import cluster as local
from lab.checks import figure, followers, kill, poll, require, wait_level, wait_until
from lab.load import judged_load
from lab.processes import running

VALUE_BYTES = 4000
RECORDS = 20000           # of the volume: about 80 MB of live data
VOLUME_BYTES = 400e6      # through the log of each replica
VOLUME_LIMIT_S = 200.0     # on a slow machine
FILE_BYTES_MAX = 300e6    # of that log, its tail and what fragments around it
CHECKPOINTS = 3           # of each replica at least; one that catches up skips some
ROUNDS = 3                # of killing in the middle of a checkpoint
# What tools/docs/sizing.md says of a replica's disk: so many times its live data, reckoned with so many bytes a record
# beside key and value; the tail of its log; so many times --checkpoint_mb; and so much more.
LIVE_TIMES, RECORD_BYTES, CHECKPOINT_TIMES, MORE_BYTES = 2.5, 64, 4, 32e6
BEHIND_TIMES = 12         # likewise, while it catches up
PACED = ("--rate", "20000")  # writes a second at most, so that looking at STATUS takes no tail's time
STEADY = ("--rate", "1000")  # likewise, so that whoever dies and comes back meanwhile has a core
SMALL_MB = 4              # checkpoints and tail, so that little must be written
SMALL = ["--checkpoint_mb", str(SMALL_MB), "--log_tail_mb", str(SMALL_MB)]
TINY = ["--checkpoint_mb", "1", "--log_tail_mb", "1"]
TAIL_MB = 128             # for a replica that catches up by it


def volume(cluster, value_bytes=VALUE_BYTES, records=RECORDS, more=()):
    """Overwrites records as fast as it goes until the block ends. `more`: flags of madkv-bench.

    madkv-bench ends with 1 after 10 s without an answer, and a restart on a busy machine can take longer. So a shell
    starts it again."""
    again = ["sh", "-c", 'while "$@"; [ $? = 1 ]; do :; done', "volume", *local.with_parent([])]
    return running(again + cluster.command("madkv-bench", "--workload", "w", "--clients", "16", "--pipeline", "16",
                                           "--value_size", str(value_bytes), "--records", str(records),
                                           "--seconds", "600", "--json", *more))


def figures(cluster, names=SERVERS):
    """All figures of each of these nodes, by name, from one STATUS in which their answers are complete."""
    def find(status):
        found = {name: node["figures"] for name, node in local.nodes_in(status).items()
                 if name.startswith("s0.") and local.is_complete(node)}
        return found if set(names) <= set(found) else None
    return cluster.wait_for("told the figures", find)


def each(found, figure_name):
    """One of them, by node."""
    return {name: held.get(figure_name, 0) for name, held in found.items()}


def wait_cut(cluster, names, limit_s):
    """Until these replicas have cut their logs behind all that is chosen by now."""
    beyond = max(each(figures(cluster, names), "acceptor.chosen_slot").values())
    wait_until("the log cut", lambda: min(each(figures(cluster, names), "acceptor.cut_slot").values()) > beyond,
               limit_s)


def require_same_state(cluster):
    """The replicas hold the same: as many pairs, of as many bytes."""
    wait_level(cluster, "s0")
    found = figures(cluster)
    for name in ("kv.records", "kv.bytes"):
        require(len(set(each(found, name).values())) == 1, f"{name}: {each(found, name)}")
    return found[SERVERS[0]]["kv.bytes"]


def require_tail_only(before, after):
    """Each replica began this life from a checkpoint at least as new as it had one `before`."""
    for name in SERVERS:
        began = after[name]["applier.applied_slot"] - after[name]["applier.applied_slots"]
        saved = before[name]["applier.saved_slot"]
        require(after[name]["applier.restores"] == 1, f"{name} restored nothing")
        require(began >= saved, f"{name} began with slot {began}, though {saved} was saved")
        require(after[name]["acceptor.cut_slot"] >= before[name]["acceptor.cut_slot"],
                f"what {name} had cut is back")


def test_log_is_cut_behind_checkpoints_and_a_restart_replays_its_tail(place):
    """Several hundred megabytes through logs that stay small; then everything dies at once."""
    with place.cluster(managers=1) as cluster:
        with judged_load(place, cluster, clients=2, fresh=0.3) as load:
            with volume(cluster):
                peak = 0
                began = time.monotonic()

                def written():
                    nonlocal peak
                    found = figures(cluster)
                    peak = max(peak, *each(found, "log.file_bytes").values())
                    return (min(each(found, "log.bytes_written").values()) > VOLUME_BYTES
                            and min(each(found, "applier.checkpoints").values()) >= CHECKPOINTS)
                wait_until("that much written and saved", written, VOLUME_LIMIT_S)
                took_s = time.monotonic() - began
            load.wait(50)
            before = figures(cluster)
            cuts, checkpoints = each(before, "acceptor.cut_slot"), each(before, "applier.checkpoints")
            require(min(cuts.values()) > 0, f"cut: {cuts}")
            require(peak < FILE_BYTES_MAX, f"a log took {peak / 1e6:.0f} MB")
            killed_ns = kill(cluster, *SERVERS)
            come_back(cluster, *SERVERS)
            require_tail_only(before, figures(cluster))
            load.wait(100)
        load.require_after(killed_ns, 100)
        held = require_same_state(cluster)
        say(f"{VOLUME_BYTES / 1e6:.0f} MB in {took_s:.0f} s, {min(checkpoints.values())} "
            f"checkpoints of {held / 1e6:.0f} MB, no log above {peak / 1e6:.0f} MB")


def disk_bytes(cluster, name):
    """What the files of a replica take just now."""
    found = 0
    for path, _, entries in os.walk(cluster.data_path(name)):
        for entry in entries:
            with contextlib.suppress(FileNotFoundError):
                found += os.stat(os.path.join(path, entry)).st_blocks * 512
    return found


def disk_share(cluster, found, name, tail_mb=SMALL_MB, times=CHECKPOINT_TIMES):
    """How much of what a replica may take on the disk it takes."""
    live = found[name]["kv.bytes"] + RECORD_BYTES * found[name]["kv.records"]
    bound = LIVE_TIMES * live + (tail_mb + times * SMALL_MB) * 2**20 + MORE_BYTES
    bound += (2 * SMALL_MB + 44) * 2**20 + live / 16   # reserved
    return disk_bytes(cluster, name) / bound


def test_directory_takes_no_more_than_is_said_however_much_is_written(place):
    """More records than may stay, and in a nightly run many small ones, written again and again at random."""
    for value_bytes, records, written_bytes in [(1000, 5000, 100e6), *([(100, 50000, 20e6)] if IS_NIGHTLY else [])]:
        with place.cluster(managers=1, server_args=SMALL) as cluster:
            worst, least = 0.0, 0
            with volume(cluster, value_bytes, records, PACED):   # else one may fall behind, and take more
                def written():
                    nonlocal worst, least
                    found = figures(cluster)
                    worst = max(worst, *(disk_share(cluster, found, name) for name in SERVERS))
                    least = min(each(found, "applier.checkpoints").values())
                    return min(each(found, "log.bytes_written").values()) > written_bytes and least >= CHECKPOINTS
                wait_until("that much written and saved", written, VOLUME_LIMIT_S)
            require(worst < 1, f"a replica took {worst:.2f} times what it may")
            say(f"values of {value_bytes} bytes: at most {100 * worst:.0f} % of what a replica may take, "
                f"over {least} checkpoints")


def test_directory_of_a_replica_that_catches_up_takes_no_more_than_is_said(place):
    """By log, while as much is written as before; and then as little as the others."""
    flags = ["--checkpoint_mb", str(SMALL_MB), "--log_tail_mb", str(TAIL_MB)]
    with place.cluster(managers=1, server_args=flags) as cluster, volume(cluster, 1000, 1000, PACED):
        victim = followers(cluster, "s0")[0]
        other = next(name for name in SERVERS if name != victim)

        def wait_written(amount):
            had = figures(cluster, [other])[other]["log.bytes_written"]
            wait_until("written", lambda: figure(cluster, other, "log.bytes_written") - had > amount,
                       VOLUME_LIMIT_S)
        wait_written(TAIL_MB * 2**20 // 2)
        kill(cluster, victim)
        wait_written(TAIL_MB * 2**20 // 4)
        goal = figures(cluster, [other])[other]["applier.applied_slot"]
        cluster.restart(victim)
        worst = 0.0

        def level():
            nonlocal worst
            found = figures(cluster)
            if "kv.bytes" not in found.get(victim, {}):
                return False
            worst = max(worst, disk_share(cluster, found, victim, TAIL_MB, BEHIND_TIMES))
            return found[victim]["applier.applied_slot"] >= goal
        wait_until("level", level, VOLUME_LIMIT_S)
        require(figures(cluster, [victim])[victim]["acceptor.learned_slots"] > 0, "it did not have to catch up")
        wait_written(TAIL_MB * 2**20)
        after = disk_share(cluster, figures(cluster), victim, TAIL_MB)
        require(worst < 1 and after < 1, f"it took {worst:.2f} and then {after:.2f} times what it may")
        say(f"at most {100 * worst:.0f} % of what a replica may take while it catches up, {100 * after:.0f} % later")


def wait_for_checkpoint(cluster, name):
    """Until the file of its state changes: then a checkpoint is on its way to the disk."""
    path = os.path.join(cluster.data_path(name), "state", "data.mdb")
    before = os.stat(path).st_mtime_ns
    poll(lambda: os.stat(path).st_mtime_ns != before, 60.0, f"{name} made no checkpoint", 0.001)


def test_kill_in_the_middle_of_a_checkpoint_loses_nothing(place):
    """All servers die the moment one of them begins to write its state down; again and again."""
    with place.cluster(managers=1) as cluster:
        with judged_load(place, cluster, clients=2, fresh=0.3) as load:
            with volume(cluster):
                first_ns = None
                for turn in range(ROUNDS):
                    if turn == ROUNDS - 1:   # else each kill may hit the first checkpoint
                        wait_until("saved", lambda: any(each(figures(cluster), "applier.saved_slot").values()),
                                   VOLUME_LIMIT_S)
                    wait_for_checkpoint(cluster, SERVERS[turn % len(SERVERS)])
                    killed_ns = kill(cluster, *SERVERS)
                    first_ns = first_ns or killed_ns
                    come_back(cluster, *SERVERS)
                    load.wait(30)
            load.wait(100)
        load.require_after(first_ns, 100)
        require_same_state(cluster)
        restored = each(figures(cluster), "applier.restores")
        require(max(restored.values()) == 1, "nobody began from a checkpoint")


def test_state_that_is_older_than_its_log_is_refused(place):
    """A directory put together from two times: the log is cut, and what it led to is gone."""
    with place.cluster(managers=1, rf=1) as cluster:
        with volume(cluster):
            wait_until("the log cut", lambda: figure(cluster, "s0.0", "acceptor.cut_slot") > 0)
        kill(cluster, "s0.0")
        state = os.path.join(cluster.data_path("s0.0"), "state")
        os.rename(state, state + ".away")
        cluster.restart("s0.0")
        wait_end(cluster, "s0.0", EXIT_STORAGE)
        said = cluster.log("s0.0").splitlines()[-1]
        shutil.rmtree(state)
        os.rename(state + ".away", state)
        come_back(cluster, "s0.0")
        require("the state is older than the log" in said, f"it said {said!r}")
