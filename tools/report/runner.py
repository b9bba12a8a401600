"""Makes the runs that a report lacks: each on a fresh service of its own, through the very programs that
the recipes run. A log is what says that a run is done, so that stopping in the middle loses one run."""

import contextlib
import json
import os
import re
import subprocess
import threading
import time

from lab import cluster as local, measured
from lab.processes import running, wait_listening
from lab.story import say
import logs

TOOLS = {"bench": "benchmark", "fuzz": "fuzz", "testcase": "testcases"}
CRASH_PAUSE_S = 1.5     # between a replica's end and its return, and the next one's end
FIRST_CRASH_S = 0.5     # after a run has begun; on a fast machine it lasts little more than a second
TOOK_FILE = "took.json"  # in the project's log directory: seconds that each run took


def parameter(run, name):
    """A word of a run by its parameter's name."""
    return run.words[list(run.group["words"]).index(name)] if "words" in run.group \
        else run.words[run.group["columns"].index(name)]


@contextlib.contextmanager
def replicated(run):
    """Three managers and one partition of as many replicas as the run says."""
    with local.Cluster(managers=3, partitions=1, rf=int(parameter(run, "server_rf"))) as cluster:
        yield cluster.manager_addrs, cluster


@contextlib.contextmanager
def partitioned(run):
    """A manager in memory, and as many servers as the run says, each for itself."""
    with local.Cluster(managers=1, partitions=int(parameter(run, "nservers")), rf=1,
                       manager_args=["--backer_path", "none"], protocol=local.MULTIPAXOS) as cluster:
        yield cluster.manager_addrs, cluster


@contextlib.contextmanager
def single(run):
    """One server in memory, without managers."""
    del run
    address = f"{local.HOST}:{local.free_ports(1)[0]}"
    with running(local.alone_command(address)) as process:
        wait_listening(process, address, f"no server listens on {address}")
        yield address, None


SERVICES = {"replicated": replicated, "partitioned": partitioned, "single": single}


class Crashes:
    """While a fuzzer runs: kills the leader, waits for the next one, brings the dead one back, again and
    again; with five replicas a follower dies with it. Where servers are no replicas: one of three, two of
    five, each in turn."""

    def __init__(self, cluster, may_begin=lambda: True):
        self.cluster = cluster
        self._may_begin = may_begin
        self.count = 0
        self._stop = threading.Event()
        self._thread = threading.Thread(target=self._work)

    def __enter__(self):
        self._thread.start()
        return self

    def __exit__(self, *_):
        self._stop.set()
        self._thread.join()

    def _work(self):
        while not self._may_begin() and not self._stop.wait(local.POLL_INTERVAL_S):
            pass
        while not self._stop.wait(CRASH_PAUSE_S if self.count else FIRST_CRASH_S):
            with contextlib.suppress(local.ClusterError):
                self._crash(self._victims())

    def _crash(self, victims):
        """They come back whatever happens meanwhile: else the next ones would be too many."""
        for name in victims:
            self.cluster.kill(name)
        self.count += len(victims)
        try:
            if self.cluster.topology.rf > 1:
                self.cluster.leader("s0", other_than=victims[0])
            self._stop.wait(CRASH_PAUSE_S)
        finally:
            for name in victims:
                self.cluster.restart(name)

    def _victims(self):
        """Who dies next; of replicas the leader first."""
        if self.cluster.topology.rf == 1:
            servers = self.cluster.servers
            first = self.count % len(servers)
            return (servers[first:] + servers[:first])[:len(servers) // 2]
        leader = self.cluster.leader("s0")
        others = [name for name in self.cluster.topology.group("s0") if name != leader]
        return [leader, *others[:len(others) // 2 - 1]]


def command_of(run, address):
    """The program behind a run's recipe, and its parameters."""
    if run.kind == "testcase" and run.project == "p3":
        return [os.path.join(local.ROOT, "tools", "course", "demos"), *run.words]
    words = [os.path.join(local.ROOT, "tools", "course", TOOLS[run.kind]), run.project, *run.words]
    if address:
        words.append(address)
    if run.kind == "bench" and "calls" in run.group:
        words.append(str(run.group["calls"]))
    return words


def execute(command):
    """Runs it with its output going to its log only. Its exit status."""
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
                          stderr=subprocess.PIPE, text=True, errors="replace") as process:
        try:
            _, complaint = process.communicate()
        except BaseException:
            process.terminate()
            process.wait()
            raise
    for line in complaint.splitlines()[-1:] if process.returncode else []:
        say(f"    {line}")
    return process.returncode


def note_machine(path: str) -> None:
    """Adds to a log that every node and client of its run was on this machine."""
    facts = measured.machine()
    cores = re.sub(r"^\d+", r"\g<0> cores", facts["processors"])
    disk = f", {facts['disk'].split()[0]} file system" if "disk" in facts else ""
    with open(path, "a", encoding="utf-8") as file:
        file.write(f"Machine: {cores}, {facts['memory']} of memory{disk}, Linux {facts['kernel']}\n")


def has_begun(run, directory) -> bool:
    """Whether the run has seen its service, so that it will notice a crash."""
    with contextlib.suppress(logs.LogError):
        return "\nTopology: " in run.log(directory)
    return False


def make(run, service, directory):
    """One run. Whether its log is whole afterwards."""
    path = os.path.join(directory, run.log_name)
    if not run.address:
        execute(command_of(run, None))
    else:
        with SERVICES[service](run) as (address, cluster):
            with contextlib.suppress(FileNotFoundError):
                os.remove(path)
            with Crashes(cluster, lambda: has_begun(run, directory)) if run.is_crashing else contextlib.nullcontext():
                execute(command_of(run, address))
    try:
        run.read(directory)
    except logs.LogError as why:
        say(f"    this run cannot be used: {why}")
        return False
    note_machine(path)
    return True


class Clock:
    """How long runs will take: as long as they took on this machine before. One that was never made takes what
    the specification says, corrected by what it says of the most similar runs that were made."""

    def __init__(self, runs, took=None):
        self.runs = {run.log_name: run for run in runs}
        self.took = dict(took or {})    # seconds by log name

    def seconds(self, run):
        """Of one run."""
        if run.log_name in self.took:
            return self.took[run.log_name]
        made = [self.runs[name] for name in self.took if name in self.runs]
        for likeness in (lambda other: other.likeness == run.likeness,
                         lambda other: other.kind == run.kind, lambda _: True):
            if similar := [other for other in made if likeness(other)]:
                return run.seconds * sum(self.took[other.log_name] for other in similar) / \
                    sum(other.seconds for other in similar)
        return run.seconds

    def left(self, runs):
        """Of several, in words."""
        seconds = sum(map(self.seconds, runs))
        return f"about {seconds / 60:.0f} min" if seconds >= 90 else f"about {seconds:.0f} s"


def read_clock(spec, directory):
    """What the machine's earlier runs of a project took."""
    try:
        with open(os.path.join(directory, TOOK_FILE), encoding="utf-8") as file:
            return Clock(spec.runs, json.load(file))
    except (FileNotFoundError, ValueError):
        return Clock(spec.runs)


def write_clock(clock, directory):
    """For the next time."""
    with open(os.path.join(directory, TOOK_FILE), "w", encoding="utf-8") as file:
        json.dump(clock.took, file, indent=1)


def make_all(spec, missing, directory):
    """All that are missing, with progress. How many are still missing."""
    failed = 0
    clock = read_clock(spec, directory)
    for index, run in enumerate(missing):
        say(f"run {index + 1} of {len(missing)}, {clock.left(missing[index:])} left: {run.recipe}")
        began = time.monotonic()
        if make(run, spec.data["service"], directory):
            clock.took[run.log_name] = time.monotonic() - began
            write_clock(clock, directory)
        else:
            failed += 1
    return failed
