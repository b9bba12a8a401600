"""Finds MadKV's programs on this machine, runs them, and reads what they print. Standard library only.

In a source tree, `MADKV_BUILD` names the build directory whose programs are run (rel).
"""

import concurrent.futures
import contextlib
import enum
import json
import os
import shutil
import signal
import subprocess
from collections.abc import Iterable
from typing import Any

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
# `meson install` puts this file into PREFIX/share/madkv/hosts, without the tree.
IS_INSTALLED = not os.path.isfile(os.path.join(ROOT, "meson.build"))

# The programs' fixed exit statuses (their --help lists them).
EXIT_USAGE = 2
EXIT_IDENTITY = 3
EXIT_PORT_IN_USE = 4

START_TIMEOUT_S = 60.0    # a slow two-core machine under sanitizers
STATUS_TIMEOUT_S = 15.0   # for one run of madkv-monitor, which has shorter limits of its own
POLL_INTERVAL_S = 0.05
PORT_TRIES_MAX = 5
LOG_TAIL_LINES = 15


class ClusterError(Exception):
    """Something about the cluster is not as it has to be; the text says what."""


class NodeExited(ClusterError):
    """A node ended by itself. `name` and `status` say which and how."""

    def __init__(self, name: str, status: int | None, log_tail: str) -> None:
        super().__init__(f"{name} ended by itself with {describe_status(status)}; its log ends:\n{log_tail}")
        self.name = name
        self.status = status


class Refusal(enum.IntEnum):
    """enum admin_refusal of tools/admin/admin.h"""

    MANAGERS_SILENT = 1
    BAD_BEFORE = 2
    NEWER_SERVER = 3


def refusal_in(output: str) -> tuple[int, str]:
    """Returns the number and the subject of the refusal that `madkv-admin --json` printed last; else 0 and ""."""
    with contextlib.suppress(ValueError, LookupError):
        said = json.loads(output.splitlines()[-1])
        return said["refusal"], said["subject"]
    return 0, ""


def describe_status(status: int | None) -> str:
    """Words for a wait status as subprocess gives it (negative: a signal)."""
    if status is None:
        return "no exit status"
    if status < 0:
        with contextlib.suppress(ValueError):
            return signal.Signals(-status).name
    return f"exit status {status}"


def build_directory(build: str | None = None) -> str:
    """`.build/<build>`; without `build`, the one that MADKV_BUILD names."""
    return os.path.join(ROOT, ".build", build or os.environ.get("MADKV_BUILD") or "rel")


def program_path(name: str, build: str | None = None) -> str:
    """Path of program `name` in build directory `.build/<build>`, or where it was installed with this file."""
    if IS_INSTALLED:
        own = os.pathsep.join(os.path.join(os.path.dirname(ROOT), folder) for folder in ("bin", "libexec/madkv"))
        path = shutil.which(name, path=own) or shutil.which(name)
        if path is None:
            raise ClusterError(f"no {name} on PATH: install it")
        return path
    build = build or os.environ.get("MADKV_BUILD") or "rel"
    for folder in ("", "manager", "server", "client", "tools", "tools/admin", "tools/monitor", "tools/bench",
                   "tools/inspect", "tools/check", "tools/rivals", "tools/hosts", "client/redis", "client/http"):
        path = os.path.join(build_directory(build), folder, name)
        if os.path.isfile(path) and os.access(path, os.X_OK):
            return path
    raise ClusterError(f"no {name} under .build/{build}: run tools/build {build}")


def with_parent(command: Iterable[str]) -> list[str]:
    """`command`, SIGKILLed by the kernel when the thread that started it ends."""
    return ["setpriv", "--pdeathsig", "KILL", "--", *command]


# The kernel watches the *thread* that started a child, not its process. So that no child dies with
# some short-lived thread, one thread that lives as long as this process starts them all.
_spawner = concurrent.futures.ThreadPoolExecutor(max_workers=1, thread_name_prefix="spawner")


def start_with_parent(command: Iterable[str], **options: Any) -> Any:
    """subprocess.Popen of a command that does not outlive this process."""
    return _spawner.submit(subprocess.Popen, with_parent(command), **options).result()


def address_problems(addresses: list[str]) -> list[str]:
    """For each address what the programs expect instead, or "" if they take it."""
    done = subprocess.run([program_path("madkv-addresses"), "--", *addresses], check=False,
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True)
    problems = done.stdout.splitlines()
    if len(problems) != len(addresses):
        raise ClusterError(f"madkv-addresses ended with {describe_status(done.returncode)}")
    return problems


def monitor_command(addrs: str, *flags: str, build: str | None = None, flag: str = "--manager_addrs") -> list[str]:
    """Command that shows a cluster; flags such as --once or --json say how."""
    return [program_path("madkv-monitor", build), flag, addrs, *flags]


def read_status(addrs: str, build: str | None = None, flags: Iterable[str] = (), *,
                flag: str = "--manager_addrs") -> Any:
    """The cluster's STATUS as madkv-monitor --json gives it, or None if it gives none."""
    monitor = start_with_parent(
        monitor_command(addrs, "--json", *flags, build=build, flag=flag), stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, start_new_session=True)
    try:
        output, _ = monitor.communicate(timeout=STATUS_TIMEOUT_S)
        return json.loads(output.decode().strip().splitlines()[-1])
    except (subprocess.TimeoutExpired, ValueError, IndexError):
        return None
    finally:
        monitor.kill()
        monitor.communicate()


def nodes_in(status: Any) -> dict[str, Any]:
    """{name: what a STATUS picture says of that node}."""
    return {replica["node"]: replica for group in status["groups"] for replica in group["replicas"]}
