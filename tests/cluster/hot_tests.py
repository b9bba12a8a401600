"""Calls on hot keys share their commits, and stay right while leaders die or are upgraded."""

import subprocess
import sys

import pytest

import releases
from library_tests import library_environment, python
from nodes import upgrade
from lab import cluster as local
from lab.checks import Place, figure, kill, require, wait_until

# Each line of input is a round. It ends with a line of output if all sums were right.
ROUNDS = """
import asyncio, sys, madkv

async def main():
    shared, plain = madkv.AsyncClient(sys.argv[1], notice=None), madkv.Client(sys.argv[1], notice=None)
    watch = plain.watch("pear")
    next(watch)
    for number, _ in enumerate(sys.stdin):
        expected = list(range(64 * number + 1, 64 * number + 65))
        for _ in expected:
            plain.start_check(madkv.Check().add("visits"))
        assert [int(plain.wait().checked.items[0].value) for _ in expected] == expected
        both = madkv.Check().add("apple").add("pear"), madkv.Check().add("pear").add("apple")
        done = await asyncio.gather(*map(shared.check, 32 * both))
        assert sorted([int(item.value) for item in one.items] for one in done) == [[n, n] for n in expected]
        assert [int(next(watch).value) for _ in expected] == expected
        print("right", flush=True)
asyncio.run(main())
"""

TASKS = """
import asyncio, sys, madkv

async def main():
    async with madkv.AsyncClient(sys.argv[1]) as shared, shared.lock("fence", ttl=600) as lock:
        async def work(task):
            for row in (f"row{task}/{i}" for i in range(10)):
                assert await shared.check(madkv.Check().CHECK)
        await asyncio.gather(*map(work, range(32)))
asyncio.run(main())
"""


def start_rounds(cluster: local.Cluster, environment: dict[str, str]) -> subprocess.Popen:
    return local.start_with_parent([sys.executable, "-c", ROUNDS, cluster.manager_addrs], text=True, env=environment,
                                   stdin=subprocess.PIPE, stdout=subprocess.PIPE)


def play(program: subprocess.Popen, rounds: int, meanwhile=lambda: None) -> None:
    print("\n" * rounds, end="", file=program.stdin, flush=True)
    for number in range(rounds):
        require(program.stdout.readline() == "right\n", "a round went wrong")
        if number == 0:
            meanwhile()


def count_members(cluster: local.Cluster) -> int:
    return sum(figure(cluster, cluster.leader(group), "deals.reserved") for group in ("s0", "s1"))


def test_tasks_of_one_client_share_commits_on_a_hot_key(place: Place) -> None:
    """One after the other, 320 calls take 320 commits in one partition, and about 640 over two."""
    with place.cluster(1, 2, 1) as cluster:
        def commits() -> int:
            return sum(figure(cluster, name, "applier.applied_slot") for name in cluster.servers)
        for check, most in (("add('hot')", 300), ("holds(lock).put(row, '')", 600),
                            ("add('hot').put(row, '')", 600), ("put(row, '').add('hot')", 600)):
            before = commits()
            python(TASKS.replace("CHECK", check), cluster.manager_addrs)
            require((took := commits() - before) < most, f"{check} took {took} commits")


@pytest.mark.parametrize("protocol", ("multipaxos", "chain"))
def test_hot_keys_keep_their_order_and_sums_while_leaders_die(place: Place, protocol: str) -> None:
    with place.cluster(1, 2, 3, protocol=protocol) as cluster, start_rounds(cluster, library_environment()) as program:
        for leader in map(cluster.leader, ("s0", "s1")):
            play(program, 5, lambda name=leader: kill(cluster, name))
        wait_until("a reservation", lambda: play(program, 1) or count_members(cluster))


@pytest.mark.parametrize("release", releases.since(releases.FORMAT_9))
def test_hot_keys_work_before_amid_and_after_an_upgrade(place: Place, release: str) -> None:
    environment = library_environment()
    with place.cluster(1, 2, 3, build=releases.programs(release)) as cluster, \
            start_rounds(cluster, environment) as program:
        for name in cluster.servers:
            play(program, 1)
            upgrade(cluster, name)
        wait_until("a reservation", lambda: play(program, 1) or count_members(cluster))
