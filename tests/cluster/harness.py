"""What the cluster tests have in common: a registry, a directory per test, clusters that are judged
when they end, and programs run to their end.

A test is a function `test_<behaviour>(place)` marked with @test. `place` is its Place: a directory
of its own, which goes when the test passes and stays, with all data, logs and histories, when it
fails. Nothing here sleeps in the hope that something is ready by then: what waits polls STATUS or
counts answered calls, against a deadline. `hold` is the exception, for the few sentences of the
contract that are about a stretch of time ("no byte for ten seconds").
"""

import contextlib
import functools
import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
import traceback
import unittest.mock

sys.dont_write_bytecode = True  # nothing of a run stays in the tree
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "tools"))
# pylint: disable=wrong-import-position
import cluster as local
import network
# pylint: enable=wrong-import-position

EXIT_OK = 0
EXIT_FAILED = 1
EXIT_USAGE = 2
EXIT_IDENTITY = 3
EXIT_ADDRESS = 4
EXIT_STORAGE = 6
EXIT_TOPOLOGY = 7

END_TIMEOUT_S = 30.0    # for a program that has to end by itself
WAIT_TIMEOUT_S = 60.0   # for anything a cluster has to do

# What a sanitizer or an assertion writes into a log before it ends a process.
BAD_WORDS = re.compile(r"Sanitizer|runtime error:|Assertion .* failed|: bug:|did not end in")
# What a node says of others that do not belong to it: true only where a test lets some connect.
STRANGER_WORDS = re.compile(r"it is no peer of this replica")
# How a program ends that has a bug, whatever the test is about.
CRASHES = {-signal.SIGSEGV, -signal.SIGABRT, -signal.SIGBUS, -signal.SIGILL, -signal.SIGFPE}
# AddressSanitizer keeps so much freed memory back; 256 MB unless told, and every process would seem to grow.
QUARANTINE = "quarantine_size_mb=8"
SANITIZER_ENV = {"ASAN_OPTIONS": ":".join(filter(None, [os.environ.get("ASAN_OPTIONS"), QUARANTINE])),
                 "UBSAN_OPTIONS": "halt_on_error=1:print_stacktrace=1",
                 "TSAN_OPTIONS": "halt_on_error=0:suppressions="
                                 + os.path.join(local.ROOT, "tests", "tsan.supp")}


class Failure(Exception):
    """Something was not as promised."""


class Skip(Exception):
    """The test cannot be run here; the text says why."""


TESTS = []


def test(function):
    """Registers a test, in the order of the file."""
    TESTS.append(function)
    return function


def full_name(function):
    """MODULE.NAME of a test, as --exactly takes it."""
    return f"{function.__module__}.{function.__name__}"


def in_own_network(function):
    """Of a test that needs certain ports: runs it in a process in a network of its own, where every port is free."""
    @functools.wraps(function)
    def run_inside(place):
        if os.environ.get(network.INSIDE) == "1":
            network.enter()
            function(place)
            return
        if reason := network.why_not():
            raise Skip(reason)
        runner = os.path.join(os.path.dirname(os.path.abspath(__file__)), "run")
        done = local.start_with_parent(
            [*network.namespaces(), sys.executable, runner, "--exactly", full_name(function)],
            env={**os.environ, network.INSIDE: "1", "TMPDIR": place.directory},   # what it leaves is in `place`
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace")
        said, _ = done.communicate()
        failed = re.search(r"FAILED after [0-9.]+ s: (.*)\n    everything it left", said, re.DOTALL)
        require(done.returncode == EXIT_OK, failed[1] if failed else said)
        for line in [line.strip() for line in said.splitlines() if line.startswith("    ")]:
            if line.startswith("SKIPPED: "):
                raise Skip(line.partition(": ")[2])
            if not line.startswith("passed in "):
                say(line)
    return run_inside


def require(condition, text):
    """Like assert, but it stays on and says what was wrong."""
    if not condition:
        raise Failure(text)


def say(text):
    """A line of the test's report."""
    print(f"    {text}", flush=True)


def hold(seconds):
    """Lets a stretch of time pass that the tested sentence itself names. Never to synchronise."""
    threading.Event().wait(seconds)


def wait_until(what, condition, timeout_s=WAIT_TIMEOUT_S):
    """Polls until `condition()` is true, and returns its value."""
    deadline = time.monotonic() + timeout_s
    while not (value := condition()):
        require(time.monotonic() < deadline, f"not {what} within {timeout_s:g} s")
        time.sleep(local.POLL_INTERVAL_S)
    return value


@contextlib.contextmanager
def ports_kept():
    """Meanwhile no other test is given a port that local.free_ports gave this one, whether something listens there or
    not. A socket that does not listen holds each: connections are refused, and a program can still listen there."""
    with contextlib.ExitStack() as held:
        def keep_port():
            holder = held.enter_context(socket.socket(socket.AF_INET, socket.SOCK_STREAM))
            holder.bind((local.HOST, 0))
            holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            return holder.getsockname()[1]

        with unittest.mock.patch.object(local, "free_ports", lambda count: [keep_port() for _ in range(count)]):
            yield


# -- how programs end

class Watch:
    """Notes how every program ended that the test started itself, in whatever way."""

    def __init__(self):
        self.crashes = []
        self.last_bad = ""   # of those that did not end with exit status 0

    def note(self, command, status):
        """Takes an end down; the same one may be told several times."""
        if not status:
            return
        words = command if isinstance(command, str) else " ".join(map(str, command))
        self.last_bad = f"{words[:300]} ended with {local.describe_status(status)}"
        if status in CRASHES and self.last_bad not in self.crashes:
            self.crashes.append(self.last_bad)

    def explain(self, error):
        """What an error says and what crashed; if it says nothing, what was required, and what ended badly last."""
        told = str(error)
        if not told.strip():
            where = [frame for frame in traceback.extract_tb(error.__traceback__) if frame.name != "require"][-1]
            told = f"{os.path.basename(where.filename)}:{where.lineno}: {where.line}\n    {self.last_bad}"
        return "\n    ".join([told, *(crash for crash in self.crashes if crash not in told)])


@contextlib.contextmanager
def watched():
    """Gives a Watch over the programs that are started meanwhile. One that crashed is a failure, whatever the test
    made of it."""
    watch = Watch()

    class Watched(subprocess.Popen):
        """One of them."""

        def poll(self):
            status = super().poll()
            watch.note(self.args, status)
            return status

        def wait(self, timeout=None):
            status = super().wait(timeout)
            watch.note(self.args, status)
            return status

    with unittest.mock.patch.object(subprocess, "Popen", Watched):
        yield watch


class Ended:
    """How a program ended and what it said."""

    def __init__(self, command, status, stdout, stderr):
        self.command = command
        self.status = status
        self.stdout = stdout
        self.stderr = stderr

    def refused(self, status, *words):
        """Requires that exit status, and exactly one line on stderr that holds each of `words`."""
        said = f"{os.path.basename(self.command[0])} {' '.join(self.command[1:])}\n" \
               f"  ended with {local.describe_status(self.status)} and said: {self.stderr!r}"
        require(self.status == status, f"expected exit status {status} of {said}")
        require(self.stderr.endswith("\n") and self.stderr.count("\n") == 1,
                f"expected one line on stderr of {said}")
        require(self.stdout == "", f"expected nothing on stdout ({self.stdout!r}) of {said}")
        for word in words:
            require(word in self.stderr, f"expected {word!r} in the line of {said}")
        return self


def run(name, flags, timeout_s=END_TIMEOUT_S, stdin="", build=None):
    """Runs program `name` to its end; `build`: of another build than the one that is tested."""
    command = ["setpriv", "--pdeathsig", "KILL", "--", local.program_path(name, build), *flags]
    try:
        done = subprocess.run(command, input=stdin.encode(), stdout=subprocess.PIPE,
                              stderr=subprocess.PIPE, timeout=timeout_s, check=False,
                              env={**os.environ, **SANITIZER_ENV})
    except subprocess.TimeoutExpired as error:
        raise Failure(f"{name} {' '.join(flags)} did not end within {timeout_s:g} s; it said: "
                      f"{(error.stderr or b'').decode(errors='replace')!r}") from error
    return Ended(command[4:], done.returncode, done.stdout.decode(errors="replace"),
                 done.stderr.decode(errors="replace"))


def changed(flags, **changes):
    """The list of flags with the values of some replaced; None takes the flag out."""
    flags = list(flags)
    for name, value in changes.items():
        at = flags.index("--" + name) if "--" + name in flags else None
        if at is not None:
            del flags[at:at + 2]
        if value is not None:
            flags += ["--" + name, str(value)]
    return flags


# -- clusters

class Place:
    """The directory of one test, and what runs in it."""

    def __init__(self, name):
        self.directory = tempfile.mkdtemp(prefix=f"madkv-{name[5:45]}-")
        self._count = 0

    def path(self, name):
        """A path in it."""
        return os.path.join(self.directory, name)

    def remove(self):
        """Takes it away, with everything in it."""
        shutil.rmtree(self.directory, ignore_errors=True)

    @contextlib.contextmanager
    def cluster(self, managers=3, partitions=1, rf=3, *, strangers=False, **options):
        """A running cluster. It has to end well: no node ended by itself, every log is clean, and
        SIGTERM ends each node that still runs with exit status 0. Unless `strangers` connect to it, no log tells of any."""
        self._count += 1
        env = {**SANITIZER_ENV, **options.pop("env", {})}
        cluster = local.Cluster(managers, partitions, rf, env=env,
                                directory=self.path(f"cluster{self._count}"), **options)
        cluster.start()
        with judged(cluster, strangers):
            yield cluster


@contextlib.contextmanager
def judged(cluster, strangers=False):
    """Nodes at work, which have to end well, as Place.cluster says."""
    logs = os.path.join(cluster.directory, "logs")
    try:
        yield cluster
        cluster.check()
    except BaseException:
        cluster.stop(graceful=False)
        raise
    statuses = cluster.stop(graceful=True)
    bad = {name: status for name, status in statuses.items() if status != EXIT_OK}
    require(not bad, f"SIGTERM ended nodes with statuses {bad}")
    check_logs(logs)
    if not strangers:
        check_logs(logs, STRANGER_WORDS)


def check_logs(directory, bad_words=BAD_WORDS):
    """Requires that no log tells of a bug, or of something else that is not so."""
    for name in sorted(os.listdir(directory)):
        with open(os.path.join(directory, name), encoding="utf-8", errors="replace") as log:
            for line in log:
                require(not bad_words.search(line), f"{name}: {line.strip()}")


def replicas(status, group):
    """The replicas of a group in a STATUS picture."""
    return next(entry["replicas"] for entry in status["groups"] if entry["group"] == group)


def followers(cluster, group):
    """Names of the replicas of `group` that STATUS calls followers, by the processes we started."""
    leader = cluster.leader(group)

    def find(status):
        found = [replica["node"] for replica in replicas(status, group)
                 if replica["up"] and replica["role"] == "follower"
                 and replica["pid"] == cluster.pid(replica["node"])]
        return found if leader not in found and len(found) > 0 else None
    return cluster.wait_for(f"seen with followers ({group})", find, WAIT_TIMEOUT_S)


def require_still_leads(cluster, leader, text):
    """Unless it gave a reason that no test is to blame for: on a busy machine a real disk stalls, too."""
    require(cluster.leader(leader.partition(".")[0]) == leader or "its disk stalls" in cluster.log(leader),
            f"{text}; {leader} said:\n{cluster.log(leader)[-1000:]}")


def kill(cluster, *names):
    """SIGKILLs nodes that run, and makes sure that this is what ended them."""
    for name in names:
        require(cluster.is_running(name), f"{name} does not run, so it cannot be killed")
    for name in names:
        cluster.kill(name)
    for name in names:
        require(cluster.exit_status(name) == -9, f"{name} ended with {cluster.exit_status(name)}")
    return time.monotonic_ns()


def wait_level(cluster, group):
    """Waits until every replica of `group` is up and has applied what any of them had at first; returns up to
    which slot that is. (Followers apply several slots at once, so under load they are hardly ever equal.)"""
    goal = []
    def find(status):
        found = replicas(status, group)
        if not all(replica["up"] and replica["applied_slot"] is not None for replica in found):
            return None   # or an applier is too busy to tell
        applied = [replica["applied_slot"] for replica in found]
        goal.append(max(applied))
        return goal[0] if min(applied) >= goal[0] else None
    return cluster.wait_for(f"level ({group})", find, WAIT_TIMEOUT_S)


def figure(cluster, name, figure_name):
    """One figure of a node's STATUS."""
    def find(status):
        for entry in status["groups"]:
            for replica in entry["replicas"]:
                if replica["node"] == name and replica["up"]:
                    return [replica["figures"].get(figure_name, 0)]
        return None
    return cluster.wait_for(f"told {figure_name} by {name}", find, WAIT_TIMEOUT_S)[0]
