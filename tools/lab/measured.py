"""A local cluster whose figures are taken: what the measuring tools and the report have in common.

    with Measured(managers=1, partitions=1, rf=3) as cluster:
        run = cluster.bench("a", clients=10, seconds=4)
        run["tput"], run["p99_us"]                      # as madkv-bench --json says
        cluster.counters(), cluster.cpu_s()             # of all servers so far

Flushes are counted from outside the servers, by a library that is preloaded into them
(tools/bench/flushes.c) and knows nothing of them; processor time and memory are the kernel's figures.
Only commits and sent bytes are the servers' own word (STATUS).
"""

import contextlib
import json
import os
import platform
import re
import shutil
import statistics
import struct
import subprocess
import tempfile
import time

from lab import checks, cluster as local, story
from lab.processes import cpu_s, execute, read

RUN_LIMIT_S = 120.0          # beyond a run's own length
LOAD_LIMIT_S = 900.0
COUNTS = struct.Struct("4Q")  # fdatasync, fsync, msync, durable writes; see flushes.c
TO_REPLICAS = re.compile(r"\.to_(acceptor|proposer|learner|streamer)_\d\.sent_bytes$")


def flush_library(build=None):
    """Path of the library that counts, or None: sanitized builds have none."""
    try:
        bench = local.program_path("madkv-bench", build)
    except local.ClusterError:
        return None
    path = os.path.join(os.path.dirname(bench), "libmadkv_flushes.so")
    return path if os.path.isfile(path) else None


class Measured(local.Cluster):
    """A cluster of real processes (tools/lab/cluster.py) that counts what its servers do."""

    def __init__(self, managers=1, partitions=1, rf=3, *, records=0, credentials=False, **options):
        """`records`: of each run; 0: as its workload or flags say.

        `credentials`: the cluster has keys, and `command` and `status` use the operator's.
        """
        self._counts = self._keys = None
        self._key_flags = ()
        self._records = ("--records", str(records)) if records else ()
        env = dict(options.pop("env", None) or {})
        if credentials:
            self._keys = env["MADKV_KEYS"] = tempfile.mkdtemp(prefix="madkv-keys-")
            execute([local.program_path("madkv-admin"), "keys", "new", self._keys]).succeeded()
            self._key_flags = ("--key_file", os.path.join(self._keys, "admin.key"))
        self._library = flush_library(options.get("build"))
        if self._library:
            self._counts = tempfile.mkdtemp(prefix="madkv-flushes-")
            env.update(LD_PRELOAD=self._library, MADKV_FLUSH_DIR=self._counts)
        super().__init__(managers, partitions, rf, env=env, **options)
        self.loaded = False

    def stop(self, graceful=True):
        """As Cluster.stop."""
        try:
            return super().stop(graceful)
        finally:
            if self._counts:
                shutil.rmtree(self._counts, ignore_errors=True)
            if self._keys:
                shutil.rmtree(self._keys, ignore_errors=True)

    def command(self, program, *words, build=None):
        """As Cluster.command."""
        return super().command(program, *self._key_flags, *words, build=build)

    def status(self):
        """As Cluster.status."""
        return local.read_status(self.manager_addrs, self.build, self._key_flags)

    def flushes(self):
        """Flushes of all servers so far, or None: they are not counted in this build."""
        if not self._counts:
            return None
        total = 0
        for name in self.servers:
            with open(os.path.join(self._counts, str(self.pid(name))), "rb") as file:
                total += sum(COUNTS.unpack(file.read(COUNTS.size)))
        return total

    def counters(self):
        """What the servers have done so far: "commits", "flushes" if this build counts them, and by each server's
        name the bytes that it has sent to other replicas."""
        def find(status):
            found = {name: node["figures"] for name, node in local.nodes_in(status).items()
                     if name in self.servers and local.is_complete(node) and "log.commits" in node["figures"]}
            return found if len(found) == len(self.servers) else None
        told = self.wait_for("told the counters", find)
        counts = {name: sum(number for what, number in figures.items() if TO_REPLICAS.search(what))
                  for name, figures in told.items()}
        counts["commits"] = sum(figures["log.commits"] for figures in told.values())
        return {**counts, "flushes": self.flushes()} if self._counts else counts

    def cpu_s(self):
        """Processor time of all servers so far."""
        return sum(cpu_s(self.pid(name)) for name in self.servers)

    def idle_share(self, seconds=3):
        """What part of one core all processes use while nobody calls."""
        before = sum(cpu_s(self.pid(name)) for name in self.names)
        time.sleep(seconds)
        return (sum(cpu_s(self.pid(name)) for name in self.names) - before) / seconds

    def bench(self, workload, clients, seconds, *flags):
        """One run of madkv-bench straight at the service; loads the records before the first."""
        if not self.loaded:
            self.run("--workload", "c", "--ops", "1", "--pipeline", "16", timeout_s=LOAD_LIMIT_S)
            self.loaded = True
        return self.run("--workload", workload, "--clients", str(clients), "--seconds", str(seconds), "--no_load",
                        *flags, timeout_s=seconds + RUN_LIMIT_S)

    def pids(self):
        """See rounds.Store."""
        return [self.pid(name) for name in self.servers]

    def has_ttls(self):
        """See rounds.Store."""
        return any(checks.figure(self, name, "kv.expiring_records") for name in self.servers)

    def run(self, *flags, timeout_s=RUN_LIMIT_S):
        """One run of madkv-bench with only these flags; what it measured."""
        command = self.command("madkv-bench", "--json", *self._records, *flags, build=self.build)
        done = subprocess.run(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True,
                              check=False, timeout=timeout_s)
        self.check()
        try:
            result = json.loads(done.stdout.splitlines()[-1])
        except (ValueError, IndexError):
            raise local.ClusterError(f"madkv-bench {' '.join(flags)} ended with "
                                     f"{local.describe_status(done.returncode)}") from None
        if done.returncode != 0 or result["errors"] or result["partial"]:
            raise local.ClusterError(f"a run of workload {result['workload']} with "
                                     f"{result['clients']} clients failed: {done.stdout.strip()}")
        return result


@contextlib.contextmanager
def warm(**options):
    """Starts a Measured cluster, and loads its records."""
    with Measured(**options) as cluster:
        cluster.bench("a", 30, 0.5)
        yield cluster


def costs(counts, calls, rate):
    """The figures of so many calls at that rate. `counts`: what they added to Measured.counters."""
    sent = dict(counts)
    commits, flushes = sent.pop("commits"), sent.pop("flushes", None)
    return {"commits_per_s": commits / calls * rate,
            "flushes_per_s": None if flushes is None else flushes / calls * rate,
            "flushes_per_commit": None if flushes is None or commits == 0 else flushes / commits,
            "sent_bytes_per_op": {name: count / calls for name, count in sent.items()}}


def disk_flushes():
    """How often the disk below the directory for temporary files has been told to flush its cache since the machine was
    started, as the kernel's block layer counts it, or None: it does not for this one. Two that ask at the same time may
    share one."""
    device = os.stat(tempfile.gettempdir()).st_dev
    path = os.path.realpath(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}")
    if os.path.exists(os.path.join(path, "partition")):
        path = os.path.dirname(path)
    try:
        fields = read(os.path.join(path, "stat")).split()
    except FileNotFoundError:
        return None
    return int(fields[15]) if len(fields) > 15 and fields[15] != "0" else None


def limits():
    """What the machine can do at all: {name: operations a second} (tools/bench/limits.c)."""
    with tempfile.TemporaryDirectory(prefix="madkv-limits-", ignore_cleanup_errors=True) as place:
        command = [local.program_path("madkv-limits"), "--json", place]
        done = subprocess.run(command, check=False, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              text=True)
    if done.returncode != 0:
        raise local.ClusterError("madkv-limits failed")
    return json.loads(done.stdout)


LIMITS = {  # of limits(), in words
    "append_fdatasync": "append 4 KB to a file and fdatasync",
    "rewrite_1": "write a page of 4 KB anew and fdatasync",
    "rewrite_6": "the same for six pages in six places, as LMDB commits a record",
    "lmdb_commits": "LMDB commit of 1 KB (one flush)",
    "lmdb_commits_3": "the same, three processes at once, in all",
    "inproc_round_trips": "ZeroMQ round trip of 1 KB, inproc, one in flight",
    "tcp_round_trips": "ZeroMQ round trip of 1 KB over TCP, one in flight",
    "tcp_round_trips_100": "the same, 100 in flight",
}


def machine():
    """The machine in a few words each: {what: value}."""
    facts = {"kernel": platform.release(), "processors": str(os.cpu_count())}
    if found := re.search(r"^model name\s*:\s*(.+)$", read("/proc/cpuinfo"), re.M):
        facts["processors"] += f" ({found[1]})"
    total = int(re.search(r"^MemTotal:\s*(\d+) kB", read("/proc/meminfo"), re.M)[1])
    facts["memory"] = f"{total / 1024 / 1024:.0f} GiB"
    place = tempfile.gettempdir()
    done = execute(["df", "--output=fstype,source", place])
    if done.status == 0:
        facts["disk"] = f"{' on '.join(done.stdout.splitlines()[1].split())} ({place})"
    facts["load before"] = " ".join(read("/proc/loadavg").split()[:3])
    return facts


def conditions():
    """The date and the processors, for a table's caption."""
    return f"{time.strftime('%Y-%m-%d')}, {machine()['processors'].replace(' ', ' cores ', 1)}"


def median(values):
    """The middle one, of an even number the lower: a value that was measured."""
    return statistics.median_low(values)


class Progress:
    """A line on stderr that says what is under way and how long the rest will take."""

    def __init__(self, steps):
        self.steps = steps
        self.done = 0
        self.began = time.monotonic()

    def step(self, what):
        """One more begins."""
        left = ""
        if self.done:
            took = time.monotonic() - self.began
            left = f", {took / self.done * (self.steps - self.done):.0f} s left"
        story.show_progress(f"{self.done + 1} of {self.steps}{left}: {what}")
        self.done += 1

    def end(self):
        """All is done."""
        story.show_progress("")


def figure(run):
    """Throughput with its 99th percentile."""
    return f"{run['tput']:,.0f} ({run['p99_us'] / 1000:.1f})"
