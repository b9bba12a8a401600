"""Takes one partition of a real size through the long operations of its life, and times each. It needs root.

The server has a tenth of its data's size as memory, page cache included. Records have 1 KB, and keys are uniform.
"""

import contextlib
import dataclasses
import glob
import json
import os
import shlex
import shutil
import time
from collections.abc import Callable, Iterator
from typing import Any

from lab import checks, cluster as local, shares, story
from lab.processes import execute, write

SERVER, NEW_SERVER = "s0.0", "s0.1"
RECORD_BYTES = 1000
MEMORY_SHARE = 20_000_000 * RECORD_BYTES / (2 << 30)  # so 20 GB get 2 GiB
MEMORY_BYTES_MIN = 400_000_000
DISK_TIMES = 3.5   # the data, its dead records, and a backup or a second replica
LIMIT_S = 6 * 3600.0
TURN_S = 5         # of one run of a load
WRITERS = ("--put", "--clients", "100")
STEADY_WRITERS = ("--put", "--clients", "10", "--rate", "2000")
HOT_SHARE = 2000   # readers use one such part of the keys


@dataclasses.dataclass
class Step:
    """What one operation took, and what clients saw meanwhile."""
    seconds: float = 0.0
    load: str = ""                 # what the clients did
    calls: int = 0
    load_seconds: float = 0.0      # in which they made those
    longest_ms: float = 0.0        # of one call
    merged_bytes: int = 0
    disk_bytes: int = 0            # the most that the server's directory took


class Life:
    """One server, and the steps that it has taken."""

    def __init__(self, cluster: local.Cluster, directory: str, records: int, memory_bytes: int) -> None:
        self.cluster, self.directory, self.records, self.memory_bytes = cluster, directory, records, memory_bytes
        self.steps: dict[str, Step] = {}
        self._step = Step()
        self._seed = 0

    def _figure(self, name: str, server: str = SERVER) -> int:
        return int(checks.figures_of(self.cluster, server, "state.runs").get(name, 0))

    def _files(self) -> set[str]:
        return set(glob.glob(os.path.join(self.cluster.data_path(SERVER), "state", "*.sorted")))

    def _admin(self, *words: str) -> str:
        return execute(self.cluster.command("madkv-admin", *words)).succeeded()

    def _bench(self, kind: str, records: int, *flags: str) -> Any:
        workload = os.path.join(self.directory, "workload")
        write(workload, f"requestdistribution=uniform\nreadproportion=0\nupdateproportion=0\n{kind}proportion=1\n")
        self._seed += 1
        command = self.cluster.command("madkv-bench", "--json", "--workload", workload, "--records", str(records),
                                       "--seed", str(self._seed), *flags)
        return json.loads(execute(command).succeeded().splitlines()[-1])

    def _turn(self, kind: str, records: int, *flags: str) -> None:
        run = self._bench(kind, records, "--no_load", "--seconds", str(TURN_S), *flags)
        self._step.calls += run["ops"]
        self._step.load_seconds += run["seconds"]
        self._step.longest_ms = max(self._step.longest_ms, run["max_us"] / 1000)

    def _read_hot_keys(self) -> None:
        self._turn("read", max(1, self.records // HOT_SHARE), "--clients", "10", "--rate", "2000")

    def _write_steadily(self) -> None:
        self._turn("update", self.records, *STEADY_WRITERS)

    @contextlib.contextmanager
    def _timed(self, name: str, load: str = "", beside: Callable[[], None] | None = None) -> Iterator[None]:
        step = self._step = self.steps[name] = Step(load=load)
        merged, began = self._figure("state.merged_bytes"), time.monotonic()

        def look() -> None:
            step.disk_bytes = max(step.disk_bytes, self._figure("disk.used_bytes"))
            story.show_progress(f"{name}: {time.monotonic() - began:.0f} s, {step.disk_bytes / 1e9:.1f} GB on the disk")
        with checks.at_work(look, 2.0), checks.at_work(beside) if beside else contextlib.nullcontext():
            yield
            step.seconds = time.monotonic() - began
        look()
        step.merged_bytes = self._figure("state.merged_bytes") - merged

    def _limited(self, name: str) -> contextlib.AbstractContextManager[None]:
        return shares.with_memory(self.cluster.pid(name), self.memory_bytes)

    def _update_until_all_is_merged(self) -> None:
        """Uniform updates leave no file whole, so the merge of all runs removes the last file of the load."""
        loaded = self._files()
        with self._timed("updates until all runs were merged", "100 writers"):
            while loaded & self._files():
                self._turn("update", self.records, *WRITERS)

    def _restart(self) -> None:
        """The power has failed, so the page cache is empty and the log has to be replayed."""
        self.cluster.kill(SERVER)
        shares.leave_page_cache(self.cluster.data_path(SERVER))
        began = time.monotonic()
        self.cluster.restart(SERVER)
        with self._limited(SERVER):
            execute(self.cluster.command("madkv-client", "put", "restarted", "yes")).succeeded()
        self.steps["a restart after a kill, until the first write"] = Step(seconds=time.monotonic() - began)

    def _add_replica(self) -> None:
        """It orders three replicas, and starts only one of the new two, to spare the disk."""
        ports = {name: self.cluster.take_ports(2) for name in (NEW_SERVER, "s0.2")}
        seats = [word for name, pair in ports.items() for word in (name, ",".join(f"{local.HOST}:{at}" for at in pair))]
        lines = map(json.loads, self._admin("--json", "--no_wait", "replicas", "3", *seats).splitlines())
        command = next(shlex.split(line["command"]) for line in lines if line.get("node") == NEW_SERVER)

        def is_level() -> bool:
            wanted = self._figure("applier.applied_slot")
            time.sleep(0.5)
            node = local.nodes_in(self.cluster.status() or {}).get(NEW_SERVER, {})
            return bool(node.get("figures", {}).get("applier.applied_slot", 0) >= wanted)
        with self._timed("a new replica catches up", "2,000 writes a second", self._write_steadily):
            self.cluster.add(NEW_SERVER, ports[NEW_SERVER], [*command[1:-1], self.cluster.data_path(NEW_SERVER)])
            with self._limited(NEW_SERVER):
                checks.wait_until("the new replica is level", is_level, LIMIT_S)

    def live(self) -> None:
        with self._limited(SERVER):
            with self._timed("loading"):
                self._bench("read", self.records, "--ops", "1", "--clients", "8", "--pipeline", "64")
            self._step.calls, self._step.load_seconds = self.records, self._step.seconds
            self._update_until_all_is_merged()
        self._restart()
        with self._limited(SERVER):
            self._read_hot_keys()
            with self._timed("the hourly check", "2,000 reads a second", self._read_hot_keys):
                self._admin("verify")
            backup = os.path.join(self.directory, "backup")
            with self._timed("a backup", "2,000 writes a second", self._write_steadily):
                self._admin("backup", backup)
            shutil.rmtree(backup)
            self._add_replica()


def measure(records: int, directory: str) -> dict[str, Step]:
    """Returns the steps in their order. It works in that directory."""
    needed, free = int(DISK_TIMES * records * RECORD_BYTES), shutil.disk_usage(directory).free
    if free < needed:
        raise local.ClusterError(f"{directory} has {free / 1e9:.0f} GB free; expected {needed / 1e9:.0f} GB for "
                                 f"{records:,} records. Set TMPDIR, or give fewer records")
    memory_bytes = max(int(records * RECORD_BYTES / MEMORY_SHARE), MEMORY_BYTES_MIN)
    with local.Cluster(1, 1, 1, server_args=shares.memory_flags(None, memory_bytes),
                       directory=os.path.join(directory, "cluster")) as cluster:
        life = Life(cluster, directory, records, memory_bytes)
        try:
            life.live()
        finally:
            story.show_progress("")
        return life.steps
