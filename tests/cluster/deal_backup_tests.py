"""Backups, dumps and salvage hold all of a command over several partitions, or none of it."""

import os
import re
import shutil

from backup_tests import admin, dump, restored
from deal_tests import ACCOUNTS, Worker, kept_transfer
from harness import EXIT_FAILED, EXIT_OK, EXIT_USAGE, nobody, run
from lab.checks import Place, figure, kill, require, wait_until
from lab.disks import Disks
from lab.processes import read

ROUNDS = 2


def require_sum(text: str, what: str) -> None:
    """The accounts of a dump add up to 0, and each is there once, in order."""
    found = re.findall(r"^PUT (account\d+) (-?\d+)$", text, re.M)
    require([name for name, _ in found] == sorted(f"account{i}" for i in range(ACCOUNTS)), f"{what}: {text}")
    require(sum(int(held) for _, held in found) == 0, f"money appeared or vanished in {what}: {text}")


def dump_at_once(managers: str, *words: str) -> str:
    """What the command prints; it has to end well."""
    return run("madkv-client", ["--manager_addrs", managers, "dump", "--at_once", *words], timeout_s=120).succeeded()


def test_backups_and_dumps_under_steady_transfers_have_the_right_sum(place: Place) -> None:
    """Some partition keeps a part of a transfer at nearly every moment."""
    with place.cluster(managers=1, partitions=3, rf=1) as cluster:
        workers = [Worker(cluster.manager_addrs, "move") for _ in range(4)]
        wait_until("all accounts used", lambda: dump(cluster.manager_addrs).count("PUT account") == ACCOUNTS)
        for turn in range(ROUNDS):
            admin(cluster.manager_addrs, "backup", place.path(f"backup{turn}"))
            require_sum(dump_at_once(cluster.manager_addrs), "a dump")
        for worker in workers:
            worker.end()
    for turn in range(ROUNDS):
        require_sum(restored(place, place.path(f"backup{turn}")), "a backup")


def test_salvage_completes_a_transfer_only_if_it_was_decided(place: Place) -> None:
    """The second partition dies while it keeps its part; the home's directory is of before or after the decision."""
    disks = Disks(place.path("disks"))
    with place.cluster(managers=1, partitions=2, rf=1, disks=disks) as cluster:
        with kept_transfer(cluster, disks) as (home, keeper):
            kill(cluster, keeper + ".0")
            cluster.pause(home + ".0")
            shutil.copytree(cluster.data_path(home + ".0"), place.path("before"))
            cluster.resume(home + ".0")
        require(figure(cluster, home + ".0", "deals.open") == 1, "the transfer is not open")
        kill(cluster, home + ".0")
        for name, path in (("undecided", place.path("before")), ("decided", cluster.data_path(home + ".0"))):
            done = run("madkv-admin", ["salvage", "--into", place.path(name), path, cluster.data_path(keeper + ".0")])
            require(done.status == EXIT_OK, done.stderr)
    for name, expected in (("undecided", "PUT a -1\nPUT b 1\nSTOP\n"), ("decided", "PUT a -2\nPUT b 2\nSTOP\n")):
        text = restored(place, place.path(name))
        require(text == expected, f"{name}: {text}")


def test_dump_at_once_is_the_text_of_any_dump(place: Place) -> None:
    """Over several blocks and partitions, with a prefix, with lives, and into a file."""
    text = "".join(f"PUT key{number:04} {'x' * 1000}\\x00\n" for number in range(3000)) + "PUT seat \\e\nSTOP\n"
    with place.cluster(managers=1, partitions=2, rf=1) as cluster:
        managers = cluster.manager_addrs
        flags = ["--manager_addrs", managers]
        require(dump_at_once(managers) == "STOP\n", "a dump of nothing")
        run("madkv-client", [*flags, "load"], stdin=text)
        run("madkv-client", [*flags, "put", "seat", "", "--life", "3000"])
        require(dump_at_once(managers, place.path("dump")) == "3001 pairs\n", "a dump into a file")
        require(read(place.path("dump")) == text == dump(managers), "the two dumps differ")
        said = dump_at_once(managers, "--prefix", "se", "--lives")
        life = re.fullmatch(r"PUT seat \\e (\d+)\nSTOP\n", said)
        require(life is not None and 2_000_000 < int(life[1]) <= 3_000_001, said)
        run("madkv-client", [*flags, "dump", "--at_once", place.path("dump")]).refused(EXIT_FAILED, "File exists")
        done = run("madkv-client", [*flags, "dump", "--at_once", place.path("other")],
                   env={"TMPDIR": place.path("nowhere")})
        require(done.status == EXIT_FAILED and "nowhere': takes no temporary file" in done.stderr, done.stderr)
        require(not os.path.exists(place.path("other")), "an incomplete dump was left")
        run("madkv-client", [*flags, "scan", "--at_once"]).refused(EXIT_USAGE, "--at_once", "dump")
    run("madkv-client", ["--server_addrs", nobody(), "dump", "--at_once"]).refused(EXIT_USAGE, "--manager_addrs")
