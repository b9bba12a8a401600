"""One command over keys of two partitions, with programs of a released version that has no such commands."""

import os
import subprocess
import sys

import pytest

import releases
from harness import EXIT_IDENTITY, EXIT_OK, run
from nodes import flags_of, upgrade
from madkv_redis.resp import Said, Speaker, madkv_redis
from lab import cluster as local
from lab.checks import Place, end, figure, require, wait_level, wait_until

ONE, OTHER = "apple", "pear"   # where there are two partitions, each has one of them
SOON_S = 5.0                   # for a call that waits for nothing, on a busy machine
REFUSED = "FAILED the keys belong to different partitions: not applied, and never will be\n"
CROSSSLOT = Said("CROSSSLOT nothing was changed: the keys belong to different partitions, and such a command takes "
                 "keys of one")

# Adds 1 to all keys of a line at once, and prints the sums.
PROGRAM = """
import sys, madkv
with madkv.Client(sys.argv[1]) as kv:
    for line in sys.stdin:
        check = madkv.Check()
        for key in line.split():
            check.add(key)
        try:
            print(*(int(item.value) for item in kv.check(check).items), flush=True)
        except madkv.Error as error:
            print(error.outcome.name, error, flush=True)
"""


class Adder:
    """That program at work, with the module and the library of a build."""

    def __init__(self, addresses: str, build: str) -> None:
        self.process = local.start_with_parent([sys.executable, "-c", PROGRAM, addresses], text=True,
                                               stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                               env={**os.environ, **releases.python(build)})

    def __enter__(self) -> "Adder":
        return self

    def __exit__(self, *_: object) -> None:
        self.process.stdin.close()
        require(self.process.wait() == EXIT_OK, "the program in Python did not end well")
        self.process.stdout.close()

    def send(self, *keys: str) -> None:
        """Has it add 1 to these keys."""
        print(*keys, file=self.process.stdin, flush=True)

    def receive(self) -> str:
        """What it printed next."""
        return str(self.process.stdout.readline())

    def add(self, *keys: str) -> str:
        """Both."""
        self.send(*keys)
        return self.receive()


def execute(speaker: Speaker, *commands: str) -> object:
    """Several commands of Redis at once: the answer of EXEC."""
    for command in ("MULTI", *commands):
        speaker.call(*command.split())
    return speaker.call("EXEC")


@pytest.mark.cases(
    "replicas",
    test_check_over_partitions_is_refused_until_a_released_server_is_upgraded=1,   # Nobody else serves its partition.
    # Two servers of its partition know such checks.
    test_check_over_partitions_is_refused_until_a_released_follower_is_upgraded=3,
)
def test_refusal_until_the_upgrade(place: Place, replicas: int) -> None:
    """Each partition has the first key of a check once. The servers refuse for up to a second longer
    (smr/api/quest.h)."""
    released = releases.programs(releases.FORMAT_4)
    new = os.environ["MADKV_BUILD"]
    with place.cluster(1, 2, replicas, build=released) as cluster, Adder(cluster.manager_addrs, new) as adder, \
            madkv_redis(place, "--manager_addrs", cluster.manager_addrs) as port, Speaker(port) as speaker, \
            local.Client(cluster.manager_addrs, build=new) as client:
        old = f"s1.{replicas - 1}"
        for name in cluster.names:
            if name != old:
                upgrade(cluster, name)
        if replicas > 1:   # it must not lead
            end(cluster, old)
            cluster.leader("s1")
            cluster.restart(old)
        cluster.wait_healthy()
        for keys in ((ONE, OTHER), (OTHER, ONE)):
            said = adder.add(*keys)
            require(said == REFUSED, f"a check of {keys} said {said!r}")
            for answer in (speaker.call("MSETNX", keys[0], 1, keys[1], 1),
                           execute(speaker, *(f"INCR {key}" for key in keys))):
                require(answer == CROSSSLOT, f"madkv-redis said {answer!r} of {keys}")
            for key in keys:
                said = client.call(f"PUT {key} 7", SOON_S)
                require(said == [f"PUT {key} not_found"], f"a refused command left something: {said}")
                client.call(f"DELETE {key}", SOON_S)
        upgrade(cluster, old)
        cluster.wait_healthy()
        said = wait_until("taken", lambda: (said := adder.add(ONE, OTHER)) != REFUSED and said)
        require(said == "1 1\n", f"after the upgrade a check said {said!r}")
        answer = execute(speaker, f"INCR {OTHER}", f"INCR {ONE}")
        require(answer == [2, 2], f"after the upgrade EXEC said {answer!r}")


@pytest.mark.parametrize("release", releases.ALL[1:])
def test_released_clients_check_keys_of_two_partitions(place: Place, release: str) -> None:
    """The library with its module, and madkv-redis. The first release had neither."""
    released = releases.programs(release)
    with place.cluster(1, 2, 1) as cluster, Adder(cluster.manager_addrs, released) as adder, \
            madkv_redis(place, "--manager_addrs", cluster.manager_addrs, build=released) as port, \
            Speaker(port) as speaker:
        require((said := adder.add(ONE, OTHER)) == "1 1\n", f"a check said {said!r}")
        require((said := adder.add(OTHER, ONE)) == "2 2\n", f"a check said {said!r}")
        answer = execute(speaker, f"INCR {OTHER}", f"SET {ONE} 5", f"GET {ONE}")
        require(answer == [3, "OK", b"5"], f"EXEC said {answer!r}")
        require((answer := speaker.call("MSETNX", "new", 1, ONE, 1, OTHER, 1)) == 0, f"MSETNX said {answer!r}")
        wait_until("decided", lambda: sum(figure(cluster, name, "deals.decided") for name in ("s0.0", "s1.0")) >= 3)


@pytest.mark.cases(
    "replicas",
    # It would take the note of such checks for damage, and a server that has no peers loses all by that.
    test_released_server_leaves_a_directory_with_checks_over_partitions_as_it_is=1,
    # Where there are peers it would empty its own, and each of them as well.
    test_released_servers_leave_all_directories_with_checks_over_partitions_as_they_are=3,
)
def test_released_server_on_new_directories(place: Place, replicas: int) -> None:
    """A released server is started on each, and then this version again."""
    released = releases.programs(releases.FORMAT_4)
    with place.cluster(1, 2, replicas) as cluster, Adder(cluster.manager_addrs, os.environ["MADKV_BUILD"]) as adder:
        require((said := adder.add(ONE, OTHER)) == "1 1\n", f"a check said {said!r}")
        for group in ("s0", "s1"):
            wait_level(cluster, group)
        for name in cluster.servers:
            end(cluster, name)
        for name in cluster.servers:
            run("madkv-server", flags_of(cluster, name), build=released).refused(
                EXIT_IDENTITY, cluster.data_path(name), "nothing in it was changed")
            cluster.restart(name)
        cluster.wait_healthy()
        require((said := adder.add(OTHER, ONE)) == "2 2\n", f"after the released server a check said {said!r}")
