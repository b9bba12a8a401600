"""What the cluster tests share beside the lab (tools/lab): their networks and ports, and the programs that they run.
nodes.py has what they do to the nodes of a cluster.

A test is a function `test_<behaviour>(place)` in a file `<subject>_tests.py`. `place` is its
lab.checks.Place: a directory of its own, which goes when the test passes and stays, with all data, logs and
histories, when it fails.
"""

import contextlib
import dataclasses
import functools
import importlib.machinery
import importlib.util
import os
import signal
import socket
import subprocess
import sys
import unittest.mock

sys.dont_write_bytecode = True  # nothing of a run stays in the tree
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "tools"))
# pylint: disable=wrong-import-position
from lab import cluster as local, network
from lab.checks import Failure, require, wait_until
from lab.processes import JOINED, execute, running, without_notices
# pylint: enable=wrong-import-position

HERE = os.path.dirname(os.path.abspath(__file__))

EXIT_OK = 0
EXIT_FAILED = 1
EXIT_USAGE = 2
EXIT_IDENTITY = 3
EXIT_ADDRESS = 4
EXIT_UNHEALTHY = 5
EXIT_STORAGE = 6
EXIT_TOPOLOGY = 7
NO_SUCH_BUILD_HERE = 4   # of tools/build

END_TIMEOUT_S = 30.0    # for a program that has to end by itself
TOOL_TIMEOUT_S = 300.0  # for a program of tools/ that starts clusters or loads one

IS_NIGHTLY = os.environ.get("MADKV_NIGHTLY") == "1"   # tests/run --nightly: all sizes and protocols
SEED = int(os.environ.get("MADKV_SEED") or 1)         # .ci/nightly draws a fresh one

# How a program ends that has a bug, whatever the test is about.
CRASHES = {-signal.SIGSEGV, -signal.SIGABRT, -signal.SIGBUS, -signal.SIGILL, -signal.SIGFPE}


class Skip(unittest.SkipTest):
    """The test cannot be run here; the text says why."""


def need_network():
    """Skips the test where there can be no network namespaces."""
    if reason := network.why_not():
        raise Skip(reason)


def in_own_network(function):
    """Of a test that needs certain ports: moves its process into a network of its own, where every port is free."""
    @functools.wraps(function)
    def run_inside(*arguments):
        need_network()
        network.enter()
        function(*arguments)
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


# -- programs

def run(name, flags, timeout_s=END_TIMEOUT_S, stdin="", build=None, env=None):
    """Runs program `name` to its end, and leaves notices out of its stderr. `build`: another one than the tested."""
    command = [local.program_path(name, build), *flags]
    try:
        done = execute(local.with_parent(command), stdin=stdin, env=env, timeout=timeout_s)
    except subprocess.TimeoutExpired as error:
        raise Failure(f"{name} {' '.join(flags)} did not end within {timeout_s:g} s; it said: "
                      f"{(error.stderr or b'').decode(errors='replace')!r}") from error
    return dataclasses.replace(done, command=command, stderr=without_notices(done.stderr))


def tool(name, *words):
    """The command of a program in Python below tools/."""
    path = os.path.join(local.ROOT, "tools", name)
    require(os.access(path, os.X_OK), f"tools/{name} is not executable")
    return [sys.executable, path, *words]


WITH_CHANGES = """
import os, pathlib, sys
_, changes, *sys.argv = sys.argv
sys.path[0] = os.path.dirname(sys.argv[0])
names = {"__name__": "tool", "__file__": sys.argv[0]}
exec(compile(pathlib.Path(sys.argv[0]).read_bytes(), sys.argv[0], "exec"), names)
exec(changes, names)
sys.exit(names["main"]())
"""


def smaller_tool(name, changes, *words):
    """Likewise, but except in a nightly run the Python statements `changes` first set some of its constants lower."""
    python, *command = tool(name, *words)
    return [python, *command] if IS_NIGHTLY else [python, "-c", WITH_CHANGES, changes, *command]


def run_tool(name, *words, timeout_s=TOOL_TIMEOUT_S, **options):
    """Runs such a program to its end; `options`: of `execute`."""
    return execute(tool(name, *words), timeout=timeout_s, **options)


def running_tool(name, *words):
    """Such a program beside a block, its stderr joined to its stdout."""
    return running(tool(name, *words), **JOINED)


def output_of(process, status):
    """Waits for the end of that program, which has to have this exit status; returns what it said."""
    output, _ = process.communicate(timeout=TOOL_TIMEOUT_S)
    require(process.returncode == status, f"it ended with {process.returncode}, not {status}: {output}")
    return output


def module_of(path):
    """A program in Python as a module. `path`: from the top of the tree."""
    loader = importlib.machinery.SourceFileLoader(path.replace("/", "_"), os.path.join(local.ROOT, path))
    module = importlib.util.module_from_spec(importlib.util.spec_from_loader(loader.name, loader))
    loader.exec_module(module)
    return module


def tool_module(name):
    """Likewise one below tools/."""
    return module_of(tool(name)[1])


def need_build(kind, targets=()):
    """Brings a build up to date, or only these files of it. Skips the test if this machine cannot have that build."""
    done = execute([os.path.join(local.ROOT, "tools", "build"), kind, *(f"--target={path}" for path in targets)])
    if done.status == NO_SUCH_BUILD_HERE:
        raise Skip(done.stderr.strip())
    require(done.status == EXIT_OK, done.stderr)


def require_ends_well(process, timeout_s=END_TIMEOUT_S):
    """SIGTERM has to end it with exit status 0."""
    process.terminate()
    status = process.wait(timeout_s)
    require(status == EXIT_OK, f"SIGTERM ended {process.args} with {local.describe_status(status)}")


def wait_gone(pids):
    """Until none of these processes is there any more."""
    wait_until(f"rid of processes {pids}", lambda: not any(os.path.exists(f"/proc/{pid}") for pid in pids))


def nobody():
    """An address where nobody listens."""
    return f"{local.HOST}:{local.free_ports(1)[0]}"


@contextlib.contextmanager
def service(address, backer_path="none", args=(), before=()):
    """A whole service in one process; ended with SIGTERM, which has to end it well. `before`: as of Cluster."""
    with running([*before, *local.alone_command(address, backer_path), *args]) as process:
        yield process
        local.wait_for_handler(process)
        require_ends_well(process, local.STOP_TIMEOUT_S)


@contextlib.contextmanager
def service_flags():
    """Such a service in memory; gives the flags of its clients."""
    address = nobody()
    with service(address):
        yield ["--server_addrs", address]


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
