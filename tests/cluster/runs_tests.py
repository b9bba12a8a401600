"""A large state, whose checkpoints are sorted runs: it survives power loss, and every tool reads all of it."""

import contextlib
import random

import pytest

import releases
from backup_tests import admin, dump, restored
from checkpoint_tests import SMALL
from harness import run
from nodes import IN_LMDB, come_back, upgrade, wait_end
from space_tests import bad_disks
from lab import cluster as local
from lab.checks import Place, end, figure, kill, require, wait_level, wait_until
from lab.orders import order_checkpoint
from lab.processes import running

PAIRS, VALUE_BYTES = 12000, 1000  # a checkpoint of SMALL then changes scattered pairs


class Writer:
    """Writes pairs at random, and knows what the cluster must have."""

    def __init__(self, cluster: local.Cluster) -> None:
        self.cluster = cluster
        self.random = random.Random(1)
        self.pairs: dict[str, str] = {}

    def draw(self, count: int, among: range = range(PAIRS)) -> str:
        """Returns the text of so many PUTs."""
        drawn = {f"pair{number}": f"{self.random.getrandbits(64):0{VALUE_BYTES}}"
                 for number in self.random.sample(among, count)}
        self.pairs.update(drawn)
        return "".join(f"PUT {key} {value}\n" for key, value in drawn.items()) + "STOP\n"

    def write(self, count: int) -> None:
        run("madkv-client", ["--manager_addrs", self.cluster.manager_addrs, "load"], 120, self.draw(count)).succeeded()

    def delete(self, count: int) -> None:
        keys = self.random.sample(sorted(self.pairs), count)
        run("madkv-client", ["--manager_addrs", self.cluster.manager_addrs], 120,
            "".join(f"DELETE {key}\n" for key in keys)).succeeded()
        for key in keys:
            del self.pairs[key]

    def require_all_in(self, text: str, what: str) -> None:
        found = dict(line.split()[1:] for line in text.splitlines() if line.startswith("PUT "))
        require(found == self.pairs, f"{what} has other pairs")


@contextlib.contextmanager
def load_until_server_ends(cluster, text):
    """Repeats the load until s0.0 has ended, and gives the last loader. One load may make no merge due."""
    for _ in range(10):
        text.seek(0)
        with running(cluster.command("madkv-client", "load"), stdin=text) as loader:
            wait_until("the load or the server has ended",
                       lambda it=loader: it.poll() is not None or not cluster.is_running("s0.0"), 120)
            if not cluster.is_running("s0.0"):
                yield loader
                return
            require(loader.returncode == 0, "the load failed")
    require(False, "the server has not reached its crash point in ten loads")


@pytest.mark.parametrize("env", [{}, IN_LMDB], ids=["sorted", "lmdb"])
def test_runs_survive_power_loss_and_are_read_by_every_tool(place: Place, env: dict[str, str]) -> None:
    """The replica is alone, so no peer can make up for what it loses."""
    disks = bad_disks(place)
    with place.cluster(1, 1, 1, server_args=SMALL, disks=disks, env=env) as cluster:
        writer = Writer(cluster)
        writer.write(PAIRS)
        for turn, point in enumerate(("checkpoint.part:2", "checkpoint.before:2", "merge.step", "merge.step:2",
                                      "checkpoint.after:2")):
            half = range(turn % 2, PAIRS, 2)  # no later write hides a loss in the other half
            kill(cluster, "s0.0")
            cluster.restart("s0.0", env={"MADKV_CRASH_AT": point})
            with open(place.path("pairs"), "w+", encoding="ascii") as text:
                text.write("".join(writer.draw(len(half), half).removesuffix("STOP\n") for _ in range(4)) + "STOP\n")
                with load_until_server_ends(cluster, text) as loader:
                    wait_end(cluster, "s0.0", -9)
                    disks.lose_power("s0.0", writer.random)
                    run("madkv-inspect", [cluster.data_path("s0.0")]).succeeded()
                    come_back(cluster, "s0.0")
                    require(loader.wait(120) == 0, f"the load failed after {point}")
            writer.delete(50)
            writer.require_all_in(dump(cluster.manager_addrs), f"after {point}, the dump")
        writer.write(PAIRS // 4)
        admin(cluster.manager_addrs, "backup", place.path("backup"))
        kill(cluster, "s0.0")
        run("madkv-admin", ["salvage", "--into", place.path("saved"), cluster.data_path("s0.0")]).succeeded()
    for backup in ("backup", "saved"):
        writer.require_all_in(restored(place, place.path(backup)), backup)


def test_replica_fetches_a_snapshot_of_runs(place: Place) -> None:
    """It has runs of its own, which the snapshot replaces. Then it serves all pairs."""
    with place.cluster(1, 1, 3, server_args=[*SMALL, "--allow_admin"]) as cluster:
        writer = Writer(cluster)
        writer.write(PAIRS)
        writer.write(PAIRS // 4)
        kill(cluster, "s0.2")
        while not all(figure(cluster, name, "state.merged_bytes") for name in ("s0.0", "s0.1")):
            writer.write(PAIRS)
        writer.write(PAIRS)
        writer.delete(50)
        come_back(cluster, "s0.2")
        wait_level(cluster, "s0")
        require("snapshot" in cluster.log("s0.2"), "it has fetched no snapshot")
        admin(cluster.manager_addrs, "transfer", "s0.2")
        writer.require_all_in(dump(cluster.manager_addrs), "the dump")


def test_runs_of_the_last_release_are_merged_and_open_there_again(place: Place) -> None:
    """The replica goes back with runs that are merged in part."""
    released = releases.programs(releases.FORMAT_8)
    with place.cluster(1, 1, 1, server_args=[*SMALL, "--allow_admin"], build=released,
                       env={"MADKV_COMPATIBLE_WITH": "0.2.0"}) as cluster:
        cluster.build = None
        writer = Writer(cluster)
        writer.write(PAIRS)
        order_checkpoint(cluster, "s0.0")
        writer.write(PAIRS // 8)
        order_checkpoint(cluster, "s0.0")
        upgrade(cluster, "s0.0")
        require(figure(cluster, "s0.0", "state.runs") > 0, "the release has left no run")
        writer.require_all_in(dump(cluster.manager_addrs), "after the upgrade, the dump")
        while figure(cluster, "s0.0", "state.merged_bytes") == 0:
            writer.write(PAIRS // 4)
        writer.delete(50)
        order_checkpoint(cluster, "s0.0")
        end(cluster, "s0.0")
        cluster.restart("s0.0", build=released)
        cluster.wait_healthy()
        writer.write(PAIRS // 4)
        writer.require_all_in(dump(cluster.manager_addrs), "after going back, the dump")
