"""What the cluster tests have in common beside the lab (tools/lab): a registry, and programs run to their end.

A test is a function `test_<behaviour>(place)` marked with @test. `place` is its lab.checks.Place: a directory
of its own, which goes when the test passes and stays, with all data, logs and histories, when it fails.
"""

import contextlib
import functools
import os
import re
import signal
import socket
import subprocess
import sys
import traceback
import unittest.mock

sys.dont_write_bytecode = True  # nothing of a run stays in the tree
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "tools"))
# pylint: disable=wrong-import-position
from lab import cluster as local, network
from lab.checks import SANITIZER_ENV, Failure, require
# pylint: enable=wrong-import-position

EXIT_OK = 0
EXIT_FAILED = 1
EXIT_USAGE = 2
EXIT_IDENTITY = 3
EXIT_ADDRESS = 4
EXIT_STORAGE = 6
EXIT_TOPOLOGY = 7

END_TIMEOUT_S = 30.0    # for a program that has to end by itself

# How a program ends that has a bug, whatever the test is about.
CRASHES = {-signal.SIGSEGV, -signal.SIGABRT, -signal.SIGBUS, -signal.SIGILL, -signal.SIGFPE}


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


def say(text):
    """A line of the test's report."""
    print(f"    {text}", flush=True)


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
