"""madkv-admin backup, check and restore on real processes."""

import fcntl
import json
import os
import re
import shutil
import subprocess

import releases
from harness import EXIT_FAILED, EXIT_IDENTITY, EXIT_OK, EXIT_STORAGE, EXIT_USAGE, IS_NIGHTLY, nobody, run
from nodes import SERVERS, come_back, restart
from lab import cluster as local
from lab.checks import Place, at_work, figure, kill, require, wait_level, wait_until
from lab.processes import read, running, write

PAIRS = 2000
ROUNDS = 5 if IS_NIGHTLY else 3   # backups under load
ANSWERED = 200   # writes before all servers die
BOTH = ("multipaxos", "chain")


def admin(managers: str, *words: str) -> dict:
    """A command that has to end well; returns what it says."""
    return json.loads(run("madkv-admin", ["--manager_addrs", managers, "--json", *words], timeout_s=120).succeeded())


def dump(managers: str) -> str:
    """All pairs as text."""
    return run("madkv-client", ["--manager_addrs", managers, "dump"]).succeeded()


def restored(place: Place, backup: str, partitions: int = 1, replicas: int = 1, **options: str) -> str:
    """All pairs of a backup, as a dump of a new cluster shows them. A dump of the backup itself has to agree."""
    with place.cluster(1, partitions, replicas, **options) as other:
        admin(other.manager_addrs, "restore", backup)
        text = dump(other.manager_addrs)
    direct = run("madkv-admin", ["dump", "--backup", backup]).succeeded()
    require(direct.split("\n")[:-2] == text.split("\n")[:-2], "the dump of the backup has other pairs")
    return text


def value(text: str, key: str) -> int:
    """The number under a key of a dump; 0: it is not there."""
    found = [line.split()[2] for line in text.splitlines() if line.startswith(f"PUT {key} ")]
    return int(found[0]) if found else 0


class Counters:
    """Two counters in different partitions, which one client writes in turn."""

    NAMES = ("a", "b")

    def __init__(self, cluster: local.Cluster) -> None:
        self.client = cluster.client()
        self.count = 0

    def go_on(self) -> None:
        """Both have the next number."""
        self.count += 1
        for name in self.NAMES:
            self.client.call(f"PUT {name} {self.count}")


def load(managers: str) -> None:
    """Writes many pairs."""
    text = "".join(f"PUT key{number} {number}\n" for number in range(PAIRS)) + "STOP\n"
    run("madkv-client", ["--manager_addrs", managers, "load"], stdin=text).succeeded()


def others(text: str) -> list[str]:
    """The lines of a dump without the counters."""
    return [line for line in text.splitlines() if line.startswith("PUT key")]


def back_up_at_work(place: Place, protocol: str) -> Counters:
    """Makes ROUNDS backups while the counters are written."""
    with place.cluster(managers=1, partitions=2, rf=3, protocol=protocol) as cluster:
        managers, counters = cluster.manager_addrs, Counters(cluster)
        counters.go_on()
        parts = admin(managers, "backup", place.path(protocol))["partitions"]
        require([part["pairs"] for part in parts] == [1, 1], f"the counters are in one partition: {parts}")
        load(managers)
        with at_work(counters.go_on):
            for turn in range(ROUNDS):
                wait_until("written again", lambda turn=turn: counters.count > turn + 1)
                admin(managers, "backup", place.path(f"{protocol}{turn}"))
    return counters


def test_counters_written_in_turn_are_never_reversed_in_a_backup(place: Place) -> None:
    """And all other pairs are there, in clusters of other shapes."""
    for protocol in BOTH:
        written = back_up_at_work(place, protocol).count
        before = 0
        for turn in range(ROUNDS):
            pairs = restored(place, place.path(f"{protocol}{turn}"), 1 + turn % 3, 1 + 2 * (turn % 2),
                             protocol=protocol)
            first, second = (value(pairs, name) for name in Counters.NAMES)
            require(second <= first <= second + 1, f"{protocol}: the counters are {first} and {second}")
            require(before <= first <= written, f"{protocol}: the first counter went from {before} to {first}")
            require(others(pairs) == sorted(f"PUT key{number} {number}" for number in range(PAIRS)), "other pairs")
            before = first


def test_restore_leaves_a_cluster_with_data_as_it_is(place: Place) -> None:
    """And a damaged backup, one that was cut and none at all are refused with one line."""
    with place.cluster(managers=1, partitions=2, rf=1) as cluster:
        cluster.client().call("PUT k v")
        admin(cluster.manager_addrs, "backup", place.path("backup"))
    flags = ["--manager_addrs", "127.0.0.1:9"]
    shutil.copytree(place.path("backup"), place.path("cut"))
    names = [name for name in os.listdir(place.path("cut")) if os.path.getsize(place.path("cut") + "/" + name) > 0]
    for name in names:
        whole = os.path.getsize(os.path.join(place.path("cut"), name))
        os.truncate(os.path.join(place.path("cut"), name), whole // 2)
        run("madkv-admin", ["check", place.path("cut")]).refused(EXIT_STORAGE, name)
        shutil.copy(os.path.join(place.path("backup"), name), place.path("cut"))
    run("madkv-admin", ["check", place.path("nowhere")]).refused(EXIT_IDENTITY, "No such file")
    os.unlink(place.path("cut") + "/manifest")
    run("madkv-admin", [*flags, "restore", place.path("cut")]).refused(EXIT_IDENTITY, "no complete backup")
    with place.cluster(managers=1, partitions=2, rf=1) as cluster:
        client = cluster.client()
        for key in range(20):  # in both partitions
            client.call(f"PUT other{key} data")
        before = dump(cluster.manager_addrs)
        command = ["--manager_addrs", cluster.manager_addrs, "restore", place.path("backup")]
        run("madkv-admin", command).refused(EXIT_FAILED, "holds other data")
        require(dump(cluster.manager_addrs) == before, "something was changed")
        kill(cluster, "s1.0")
        run("madkv-admin", command).refused(EXIT_FAILED, "holds other data")


def test_backup_writes_into_no_directory_that_is_in_use_or_not_empty(place: Place) -> None:
    """With one line each, and what is there stays."""
    with place.cluster(managers=1, partitions=1, rf=1) as cluster:
        flags = ["--manager_addrs", cluster.manager_addrs, "backup"]
        os.mkdir(place.path("used"))
        descriptor = os.open(place.path("used"), os.O_RDONLY)
        fcntl.flock(descriptor, fcntl.LOCK_EX)
        run("madkv-admin", [*flags, place.path("used")]).refused(EXIT_IDENTITY, "in use")
        os.close(descriptor)
        write(place.path("used") + "/letter", "dear")
        run("madkv-admin", [*flags, place.path("used")]).refused(EXIT_IDENTITY, "'letter'")
        require(os.listdir(place.path("used")) == ["letter"], "the directory was changed")
        admin(cluster.manager_addrs, "backup", place.path("new"))
        run("madkv-admin", [*flags, place.path("new")]).refused(EXIT_IDENTITY, "holds a backup already")


def test_interrupted_commands_are_repeated(place: Place) -> None:
    """The backup into the same directory; the restore into the same cluster, where it goes on."""
    with place.cluster(managers=1, partitions=2, rf=1) as cluster:
        load(cluster.manager_addrs)
        os.mkdir(place.path("backup"))
        with open(place.path("backup") + "/partition-0000", "wb") as file:
            file.write(b"half of a block")  # as a killed one leaves it
        admin(cluster.manager_addrs, "backup", place.path("backup"))
        everything = dump(cluster.manager_addrs)
    damaged = place.path("damaged")
    shutil.copytree(place.path("backup"), damaged)
    os.truncate(damaged + "/partition-0001", os.path.getsize(damaged + "/partition-0001") - 1)
    with place.cluster(managers=1, partitions=1, rf=1) as cluster:
        command = ["--manager_addrs", cluster.manager_addrs, "restore"]
        run("madkv-admin", [*command, damaged]).refused(EXIT_STORAGE, "cut short")
        require("PUT" not in dump(cluster.manager_addrs), "some of a damaged backup was restored")
        with running(cluster.command("madkv-admin", "restore", place.path("backup"))):   # killed on its way
            wait_until("pairs restored", lambda: "PUT" in dump(cluster.manager_addrs))
        for _ in range(2):
            admin(cluster.manager_addrs, "restore", place.path("backup"))
            require(dump(cluster.manager_addrs) == everything, "the pairs are others")


def wait_stored(cluster: local.Cluster) -> None:
    """Until the log of every server holds all that is applied by now. A leader may apply what its own disk lacks."""
    slot = wait_level(cluster, "s0")
    wait_until("stored", lambda: all(figure(cluster, name, "acceptor.chosen_slot") >= slot for name in SERVERS))


def write_in_turn(cluster: local.Cluster) -> None:
    """Writes ANSWERED keys one after the other, and kills the servers amid the next write."""
    client = cluster.client()
    for number in range(1, ANSWERED + 1):
        client.call(f"PUT n{number} {number}")
        if number == ANSWERED - 5:   # on a busy machine a replica may be far behind
            wait_stored(cluster)
    client.send(f"PUT n{ANSWERED + 1} {ANSWERED + 1}")
    kill(cluster, *SERVERS)
    client.kill()


def numbers(text: str) -> set[int]:
    """Those that were written in turn, out of a dump."""
    return {int(line.split()[2]) for line in text.splitlines() if line.startswith("PUT n")}


def test_salvage_saves_what_one_of_three_replicas_has(place: Place) -> None:
    """Nothing that it calls known is wrong: the three together have it, too."""
    said = {}
    for protocol in BOTH:
        with place.cluster(managers=1, partitions=1, rf=3, protocol=protocol) as cluster:
            load(cluster.manager_addrs)
            write_in_turn(cluster)
            for name in SERVERS:
                command = ["salvage", "--json", "--into", place.path(protocol + name), cluster.data_path(name)]
                done = run("madkv-admin", command)
                require(done.status == EXIT_OK and "answered changes may be missing" in done.stderr, f"{done.stderr}")
                said[name] = json.loads(done.stdout)["partitions"][0]
            restart(cluster, *SERVERS)
            truth = numbers(dump(cluster.manager_addrs))
            require(truth >= set(range(1, ANSWERED + 1)), "the cluster itself has lost answered changes")
        for name in SERVERS:
            pairs = restored(place, place.path(protocol + name), partitions=2)
            saved, part = numbers(pairs), said[name]
            guessed = part["slot"] - part["known_slot"]  # each has one of the writes at most
            require(others(pairs) == sorted(f"PUT key{number} {number}" for number in range(PAIRS)), "other pairs")
            require(saved == set(range(1, len(saved) + 1)), f"{protocol} {name}: changes are missing in between")
            require(truth >= set(range(1, len(saved) - guessed + 1)), f"{protocol} {name}: a known change is wrong")
            # A leader puts its own vote on the disk a little after those of the others.
            require(len(saved) > 0.9 * ANSWERED, f"{protocol} {name}: {len(saved)} of {ANSWERED} changes were saved")


def test_salvage_warns_only_of_a_partition_that_lacks_a_directory(place: Place) -> None:
    """One directory that is given twice does not stand in for another."""
    with place.cluster(managers=1, partitions=2, rf=3, server_args=["--allow_admin"]) as cluster:
        load(cluster.manager_addrs)
        admin(cluster.manager_addrs, "checkpoint")   # so that the last slot is known to be chosen
        kill(cluster, *cluster.servers)
        given = map(cluster.data_path, ("s0.0", "s0.1", "s0.2", "s1.0", "s1.1", "s1.1"))
        done = run("madkv-admin", ["salvage", "--json", "--into", place.path("saved"), *given])
        first = json.loads(done.succeeded())["partitions"][0]
        is_guessed = first["slot"] > first["known_slot"]   # the group may have begun one more slot
        warned = re.findall(r"partition (\d+): .* may be missing", done.stderr)
        require(warned == (["0", "1"] if is_guessed else ["1"]), f"it said {done.stderr}")


def test_salvage_refuses_directories_that_do_not_belong_together(place: Place) -> None:
    """With one line each, and without making a backup."""
    into = ["salvage", "--into", place.path("new")]
    with place.cluster(managers=1, partitions=2, rf=1) as cluster:
        cluster.client().call("PUT k v")
        paths = {name: cluster.data_path(name) for name in ("m.0", "s0.0", "s1.0")}
        run("madkv-admin", [*into, paths["s0.0"]]).refused(EXIT_IDENTITY, "is in use by process")
        kill(cluster, "s0.0", "s1.0")
        run("madkv-admin", [*into, paths["s0.0"]]).refused(EXIT_USAGE, "no directory of partition 1")
        run("madkv-admin", [*into, place.path("nowhere")]).refused(EXIT_IDENTITY, "No such file")
        run("madkv-admin", ["salvage", paths["s0.0"]]).refused(EXIT_USAGE, "--into")
        require(not os.path.exists(place.path("new")), "a directory was made")
        flags = [*cluster.topology.flags("s0.0", place.path("waits")), "--manager_addrs", nobody(),
                 "--api_listen", nobody()]
        with running([local.program_path("madkv-server"), *flags], stderr=subprocess.PIPE) as waits:
            waits.stderr.readline()  # it waits for its managers, so its directory is made
        done = run("madkv-admin", [*into, place.path("waits")])
        require(done.status == EXIT_USAGE and "none of these directories" in done.stderr, f"{done.stderr}")
        done = run("madkv-admin", [*into, paths["s0.0"], place.path("waits"), paths["s1.0"]])
        require(done.status == EXIT_OK and "holds nothing yet" in done.stderr, f"{done.stderr}")
        restart(cluster, "s0.0", "s1.0")
        require(cluster.client().call("GET k") == ["GET k v"], "the servers do not go on")


def test_backup_begins_again_when_the_replica_that_gives_it_dies(place: Place) -> None:
    """With the state of another one, into the same directory."""
    with place.cluster(managers=1, partitions=1, rf=3) as cluster:
        managers = cluster.manager_addrs
        text = "".join(f"PUT key{number} {'x' * 10000}\n" for number in range(500)) + "STOP\n"
        run("madkv-client", ["--manager_addrs", managers, "load"], stdin=text)
        command = cluster.command("madkv-admin", "backup", "--rate_mb", "1", place.path("backup"))
        with running(command, stderr=subprocess.PIPE, text=True) as backup:
            giver = wait_until("a replica gives its state", lambda: next(
                (name for name in SERVERS if "for a backup" in cluster.log(name)), None))
            kill(cluster, giver)
            _, said = backup.communicate(timeout=100)
        require(backup.returncode == EXIT_OK and "beginning again" in said, f"{backup.returncode}: {said}")
        come_back(cluster, giver)
    require(run("madkv-admin", ["check", place.path("backup")]).status == EXIT_OK, "the backup is not whole")


def upgrade(cluster: local.Cluster, build: str, *names: str) -> None:
    """Has nodes go on with the programs of another build, one after the other."""
    for name in names:
        cluster.kill(name)
        cluster.restart(name, build=build)
        cluster.wait_healthy()


def test_backup_waits_for_replicas_of_an_older_version(place: Place) -> None:
    """One line says so; after the upgrade it is made."""
    new = os.environ.get("MADKV_BUILD") or "rel"
    for protocol in BOTH:
        with place.cluster(managers=1, partitions=1, rf=3, protocol=protocol, build=releases.programs()) as cluster:
            cluster.client().call("PUT k v")
            upgrade(cluster, new, *SERVERS[:2])
            command = ["--manager_addrs", cluster.manager_addrs, "backup", place.path(protocol)]
            run("madkv-admin", command).refused(EXIT_FAILED, "partition 0: ")
            upgrade(cluster, new, SERVERS[2])
            admin(cluster.manager_addrs, "backup", place.path(protocol))


def shell_line(unit: str, name: str) -> str:
    """What a line of a unit has the shell do."""
    text = unit.replace("\\\n", " ")
    found = re.search(rf"^{name}=/bin/sh -c '(.*)'$", text, re.M)
    require(found is not None, f"no {name} in {text}")
    return found[1].replace("$$", "$").replace("%%", "%") if found else ""


def test_nightly_backups_are_made_and_the_oldest_go(place: Place) -> None:
    """As the lines of the unit say. What is no whole backup does not count."""
    unit = read(os.path.join(local.build_directory(), "tools", "systemd", "madkv-backup.service"))
    lines = [re.sub(r"\S*/madkv-admin", local.program_path("madkv-admin"), shell_line(unit, name))
             for name in ("ExecStart", "ExecStartPost")]
    state = place.path("backups")
    os.mkdir(state)
    with place.cluster(managers=1, partitions=1, rf=1) as cluster:
        for name in ("2020-01-01T02-30-00", "2020-01-02T02-30-00"):
            admin(cluster.manager_addrs, "backup", os.path.join(state, name))
        os.mkdir(os.path.join(state, "2020-01-03T02-30-00"))
        environment = {**os.environ, "STATE_DIRECTORY": state, "BACKUPS_KEPT": "2",
                       "MANAGER_ADDRS": cluster.manager_addrs}
        for line in lines:
            subprocess.run(["/bin/sh", "-c", line], env=environment, check=True, stdout=subprocess.DEVNULL)
    kept = sorted(os.listdir(state))
    require(len(kept) == 3 and kept[:2] == ["2020-01-02T02-30-00", "2020-01-03T02-30-00"], f"there are {kept}")
    require(run("madkv-admin", ["check", os.path.join(state, kept[2])]).status == EXIT_OK, "the new one")
