"""madkv-inspect, and what servers and managers say of a directory that is damaged or not to be written.

The others of the group go on meanwhile; given its directory back, the victim is welcome.
"""

import contextlib
import json
import os
import random
import re
import shutil
import signal

from harness import EXIT_FAILED, EXIT_IDENTITY, EXIT_OK, EXIT_STORAGE, EXIT_USAGE, run, say
from nodes import come_back, flags_of, run_node, wait_end
from lab import cluster as local
from lab.checks import followers, kill, require, wait_level, wait_until
from lab.load import judged_load
from lab.orders import order_checkpoint
from lab.processes import execute

CALLS = 300
FLIPS = 20
MAGIC_AT = 16             # in the first page of LMDB's file: without its sign nothing in it can be read
NOBODY = "65534"
# What a node may say at any start, or when a busy machine holds it or others up.
ROUTINE = re.compile(r"listening on|elected:|stepped down:|catching up by|caught up:|the managers do not answer")


def inspect(directory, status=EXIT_OK):
    """What madkv-inspect --json says of a directory."""
    done = run("madkv-inspect", ["--json", directory])
    require(done.status == status and done.stderr == "",
            f"madkv-inspect ended with {done.status}: {done.stderr!r} {done.stdout!r}")
    return json.loads(done.stdout)


def news(cluster, name, already_said):
    """The lines of a node's log behind so many, without the routine ones."""
    return [line for line in cluster.log(name).splitlines()[already_said:] if not ROUTINE.search(line)]


@contextlib.contextmanager
def with_victims(place, alarms=False):
    """(cluster, a server and a manager that are dead), under load that is judged."""
    with place.cluster(alarms=alarms) as cluster:
        with judged_load(place, cluster, clients=4, fresh=0.3) as load:
            load.wait(CALLS)
            victims = [followers(cluster, "s0")[0], followers(cluster, "m")[0]]
            kill(cluster, *victims)
            yield cluster, victims
            come_back(cluster, *(name for name in victims if not cluster.is_running(name)))
            load.wait(CALLS)
        wait_level(cluster, "s0")
        wait_level(cluster, "m")


def test_inspect_tells_what_status_told(place):
    """Whose directory, what was promised, how far the log goes; and it changes no byte."""
    with place.cluster() as cluster:
        client = cluster.client()
        for number in range(50):
            client.call(f"PUT k{number} v")
        for group in cluster.topology.groups:
            wait_level(cluster, group)
        status = cluster.wait_healthy()
        leader = cluster.leader("s0")
        run("madkv-inspect", [cluster.data_path(leader)]).refused(
            EXIT_IDENTITY, cluster.data_path(leader), "in use", str(cluster.pid(leader)))
        round_now = next(group["leader_round"] for group in status["groups"]
                         if group["group"] == "s0")
        kill(cluster, *cluster.names)
        for name in cluster.names:
            before = tree_of(cluster.data_path(name))
            found = inspect(cluster.data_path(name))
            require(found["node"] == name and found["birth_generation"] == 1 and found["may_vote"],
                    f"of {name} it said {found}")
            require(found["start"] >= 1 and found["log_records"] > 0, f"of {name} it said {found}")
            require(tree_of(cluster.data_path(name)) == before, f"it changed {name}'s directory")
        found = inspect(cluster.data_path(leader))
        require(found["promised_round"] >= round_now, f"promised {found['promised_round']}")
        require(found["chosen_slot"] <= found["log_last_slot"], f"it said {found}")
        text = run("madkv-inspect", [cluster.data_path(leader)])
        require(text.status == EXIT_OK and "all is well" in text.stdout, f"it said {text.stdout}")
        text = run("madkv-inspect", [cluster.data_path("m.0")])
        require("manager m.0" in text.stdout and "no cluster" not in text.stdout,
                f"of a manager that founded one it said {text.stdout}")
        come_back(cluster, *cluster.names)


def tree_of(directory):
    """Every file's path, content and times of change."""
    found = []
    for path, _, names in sorted(os.walk(directory)):
        for name in sorted(names):
            whole = os.path.join(path, name)
            with open(whole, "rb") as file:
                found.append((whole, file.read(), os.stat(whole).st_mtime_ns))
    return found


def test_inspect_refuses_what_it_cannot_look_at(place):
    """No directory, no argument, another program's files."""
    other = place.path("other")
    os.mkdir(other)
    run("madkv-inspect", [other]).refused(EXIT_IDENTITY, other, "not a directory of MadKV")
    run("madkv-inspect", [place.path("none")]).refused(EXIT_IDENTITY, place.path("none"))
    run("madkv-inspect", []).refused(EXIT_USAGE, "BACKER_PATH")
    with open(os.path.join(other, "data.mdb"), "wb") as file:
        file.write(b"not a database" * 1000)
    require(inspect(other, EXIT_STORAGE)["damage_count"] == 1, "it took that for a database")


def cut_files(cluster, place, name, part):
    """(bytes left, path) of a file of a dead node, each time cut to as many, and found damaged. Never to more
    than is in use: what is lost might all be free pages then, and the file well."""
    path = os.path.join(cluster.data_path(name), part)
    live = inspect(cluster.data_path(name))["log_file" if part == "data.mdb" else "state_file"]["live_bytes"]
    size = os.path.getsize(path)
    shutil.copyfile(path, place.path("whole"))
    for cut in (100, 4096, 8192, size // 2 // 4096 * 4096, size // 2 + 77):
        if cut >= live:
            continue
        os.truncate(path, cut)
        require(inspect(cluster.data_path(name), EXIT_STORAGE)["damage_count"] > 0,
                f"{part} of {cut} bytes was called well")
        yield cut, path


def test_truncated_files_are_told_by_start_and_inspect(place):
    """Servers and managers; the log's file and the state's; cut at several places. Without its log nobody
    starts; the state is taken from the log and the others."""
    with with_victims(place) as (cluster, victims):
        for name in victims:
            for cut, path in cut_files(cluster, place, name, "data.mdb"):
                run_node(cluster, name).refused(EXIT_STORAGE, cluster.data_path(name), "data.mdb")
                shutil.copyfile(place.path("whole"), path)
            for cut, _ in cut_files(cluster, place, name, os.path.join("state", "data.mdb")):
                cluster.restart(name)
                wait_level(cluster, "m" if name[0] == "m" else "s0")
                require("is set aside" in cluster.log(name), f"{name} said nothing of {cut} bytes")
                kill(cluster, name)


def some_byte(path, rng):
    """Where a byte that means something is: of a meta page, or not zero."""
    if rng.random() < 0.4:
        return rng.choice((0, 4096)) + rng.randrange(160)
    with open(path, "rb") as file:
        content = file.read()
    return rng.choice([at for at, byte in enumerate(content) if byte])


def flip(path, at, bit):
    """Flips one bit of a file."""
    with open(path, "r+b") as file:
        file.seek(at)
        byte = file.read(1)[0]
        file.seek(at)
        file.write(bytes([byte ^ 1 << bit]))


def try_to_live(cluster, name):
    """Starts a node on a damaged directory: it serves, or ends with one line. Returns which."""
    already_said = len(cluster.log(name).splitlines())
    cluster.restart(name)

    def settled():
        if not cluster.is_running(name):
            return True
        node = local.nodes_in(cluster.status() or {"groups": []}).get(name)
        return node and node["pid"] == cluster.pid(name) and node["role"] == "follower"
    wait_until(f"settled ({name})", settled)
    cluster.kill(name)   # it may meet the damage, and end, up to this moment
    status, said = cluster.exit_status(name), news(cluster, name, already_said)
    if status == -signal.SIGKILL:
        return "served"
    require(status in (EXIT_IDENTITY, EXIT_STORAGE), f"{name} ended with {status}: {said}")
    require(len(said) == 1, f"{name} said {said}")
    return "refused"


def renew(cluster, name):
    """Gives a node that is down a sound directory that holds all writes, and leaves it down."""
    shutil.rmtree(cluster.data_path(name))
    cluster.restart(name)
    cluster.wait_for(f"back ({name})", lambda status: (node := local.nodes_in(status).get(name))
                     and node["votes"] and node["is_current"])
    cluster.kill(name)


def test_flipped_bits_end_in_service_or_in_one_line(place):
    """One bit at a time, in the file of a server's and a manager's log."""
    rng, outcomes = random.Random(5), []
    with with_victims(place, alarms=True) as (cluster, victims):
        for name in victims:
            directory = cluster.data_path(name)
            shutil.copytree(directory, place.path("kept"))
            path = os.path.join(directory, "data.mdb")
            for turn in range(FLIPS // 2):
                flip(path, MAGIC_AT if turn == 0 else some_byte(path, rng), rng.randrange(8))
                inspected = run("madkv-inspect", [directory]).status
                require(inspected in (EXIT_OK, EXIT_IDENTITY, EXIT_STORAGE), f"{inspected}")
                outcomes.append(try_to_live(cluster, name))
                if outcomes[-1] == "served":   # its peers have seen a later state than the kept one
                    renew(cluster, name)
                    shutil.rmtree(place.path("kept"))
                    shutil.copytree(directory, place.path("kept"))
                shutil.rmtree(directory)
                shutil.copytree(place.path("kept"), directory)
            shutil.rmtree(place.path("kept"))
    require(set(outcomes) == {"served", "refused"}, f"nothing but {outcomes}")
    say(f"{outcomes.count('served')} of {len(outcomes)} starts served, the others were refused")


def test_directory_without_write_permission_is_told(place):
    """By a server and a manager, which change nothing; madkv-inspect only needs to read."""
    with with_victims(place) as (cluster, victims):
        os.chmod(place.directory, 0o755)
        os.chmod(cluster.directory, 0o755)
        os.chmod(os.path.join(cluster.directory, "data"), 0o755)
        as_nobody = ["setpriv", "--reuid", NOBODY, "--regid", NOBODY, "--clear-groups", "--"]
        for name in victims:
            directory = cluster.data_path(name)
            for path, folders, names in os.walk(directory):
                for entry in [path, *(os.path.join(path, name) for name in folders + names)]:
                    os.chmod(entry, 0o555 if os.path.isdir(entry) else 0o444)
            for program, flags, status in (
                    (cluster.topology.program(name), flags_of(cluster, name), EXIT_STORAGE),
                    ("madkv-inspect", [directory], EXIT_OK)):
                command = [local.program_path(program), *flags]
                done = execute((as_nobody if os.geteuid() == 0 else []) + command, timeout=30)
                done.ended_with(status)
                require(status == EXIT_OK or (done.stderr.count("\n") == 1
                                              and directory in done.stderr
                                              and "ermission denied" in done.stderr),
                        f"{program} said {done.stderr!r}")
            for path, folders, names in os.walk(directory):
                for entry in [path, *(os.path.join(path, name) for name in folders + names)]:
                    os.chmod(entry, 0o700 if os.path.isdir(entry) else 0o600)


def flip_value(path, value):
    """Flips a bit of each place where the bytes of `value` stand; returns how many. A process that lives on it may set
    the file aside as soon as it meets the first."""
    with open(path, "r+b", buffering=0) as file:
        content = file.read()
        at, count = -1, 0
        while (at := content.find(value, at + 1)) >= 0:
            file.seek(at)
            file.write(bytes([value[0] ^ 1]))
            count += 1
    return count


def test_checkpoint_can_be_written_as_calls(place):
    """Which a client then makes at another service."""
    run("madkv-inspect", ["--calls", "--json", place.directory]).refused(EXIT_USAGE, "--calls")
    with place.cluster(managers=1, rf=1, server_args=["--allow_admin"]) as cluster:
        client = cluster.client()
        for call in ("PUT b 2", "PUT a \xe9", "PUT c 3", "DELETE b"):
            client.call(call)
        order_checkpoint(cluster, "s0.0")
        client.call("DELETE a")
        kill(cluster, "s0.0")
        done = run("madkv-inspect", ["--calls", cluster.data_path("s0.0")])
        require(done.status == EXIT_OK and done.stdout == "PUT a \xe9\nPUT c 3\n", f"it wrote {done.stdout!r}")
        require("2 pairs" in done.stderr, f"it reported {done.stderr!r}")


def test_checkpoint_with_any_bytes_is_written_with_escapes(place):
    """Without them the pairs that need some are left out, and that is said."""
    with place.cluster(managers=1, rf=1, server_args=["--allow_admin"]) as cluster:
        client = cluster.client(["-w", "escaped"])
        for call in (r"PUT a\x20b \\", r"PUT c \e", r"PUT d \x00\x0a", "PUT e f"):
            client.call(call)
        order_checkpoint(cluster, "s0.0")
        kill(cluster, "s0.0")
        calls = [r"PUT a\x20b \\", r"PUT c \e", r"PUT d \x00\x0a", "PUT e f"]
        done = run("madkv-inspect", ["--calls", "--escaped", cluster.data_path("s0.0")])
        require(done.status == EXIT_OK and done.stdout.splitlines() == calls, f"it wrote {done.stdout!r}")
        done = run("madkv-inspect", ["--calls", cluster.data_path("s0.0")])
        require(done.status == EXIT_FAILED and done.stdout == "PUT e f\n" and "3 pairs" in done.stderr,
                f"it wrote {done.stdout!r} and {done.stderr!r}")


def test_damaged_record_is_told_by_slot_and_repaired_from_peers(place):
    """A bit of a value flips in the log of a follower; it takes the slot from the others."""
    with place.cluster() as cluster:
        with judged_load(place, cluster, clients=4, fresh=0.3) as load:
            load.wait(CALLS)
            require(cluster.client().call("PUT marker before-it-was-damaged") ==
                    ["PUT marker not_found"], "a wrong answer")
            load.wait(CALLS)
            victim = followers(cluster, "s0")[0]
            wait_level(cluster, "s0")
            load.wait(CALLS)
            kill(cluster, victim)
            directory = cluster.data_path(victim)
            flipped = sum(flip_value(os.path.join(directory, name), b"before-it-was-damaged")
                          for name in ("data.mdb", "journal"))
            require(flipped > 0, "the value is not in the log")
            found = inspect(directory, EXIT_STORAGE)
            slots = [damage["slot"] for damage in found["damage"]]   # a call that was sent again is in several
            require(0 < len(set(slots)) == len(slots) <= flipped and None not in slots, f"it found {found['damage']}")
            slot = slots[0]
            come_back(cluster, victim)
            wait_level(cluster, "s0")
            load.wait(CALLS)
            kill(cluster, victim)
            found = inspect(directory)
            require(found["log_learned"] > 0, f"slot {slot} was not learned: {found}")
            come_back(cluster, victim)
            require(cluster.client().call("GET marker") == ["GET marker before-it-was-damaged"],
                    "the value is gone")
        wait_level(cluster, "s0")
        say(f"slot {slot} was damaged, found, and taken from the others")


def test_file_cut_short_under_a_running_process_ends_it_with_one_line(place):
    """A page that LMDB has mapped is gone; the replica comes back on an empty directory."""
    with place.cluster() as cluster:
        with judged_load(place, cluster, clients=4, fresh=0.3) as load:
            load.wait(CALLS)
            victim = followers(cluster, "s0")[0]
            directory = cluster.data_path(victim)
            already_said = len(cluster.log(victim).splitlines())
            os.truncate(os.path.join(directory, "data.mdb"), 8192)
            wait_end(cluster, victim, EXIT_STORAGE)
            said = news(cluster, victim, already_said)
            require(len(said) == 1 and directory in said[0] and "cannot be read" in said[0],
                    f"{victim} said {said}")
            run_node(cluster, victim).refused(EXIT_STORAGE, directory, "damaged")
            shutil.rmtree(directory)
            come_back(cluster, victim)
            load.wait(CALLS)
        wait_level(cluster, "s0")
