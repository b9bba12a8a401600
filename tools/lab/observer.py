"""Observes a service during a run of the course's recipes, so that the log says what really ran."""

import contextlib
import dataclasses
import threading
from collections.abc import Iterator
from typing import Any

from lab import cluster as local

LOOK_INTERVAL_S = 0.5
UNKNOWN = "not known"
Status = dict[str, Any]   # as madkv-monitor --json prints it


def counted(count: int, noun: str) -> str:
    return f"{count} {noun}{'s' * (count != 1)}"


def topology(status: Status | None) -> str:
    """Returns the log's line on the nodes of a service."""
    sizes = {group["group"]: len(group["replicas"]) for group in status["groups"]} if status else {}
    managers = sizes.pop("m", 0)
    if not sizes:
        return f"Topology: {UNKNOWN}"
    nodes = local.nodes_in(status)
    hosts = {node["addr"].rpartition(":")[0] for node in nodes.values() if node["addr"]}
    down = ", ".join(name for name, node in nodes.items() if not node["up"])
    return (f"Topology: {counted(managers, 'manager')}, {counted(len(sizes), 'partition')} of "
            f"{counted(max(sizes.values()), 'replica')}, on {counted(len(hosts), 'host')}"
            + (f"; down at the start: {down}" if down else ""))


@dataclasses.dataclass
class Process:
    """One process of a node, as it was last seen."""

    node: str
    pid: int | None
    uptime_ms: int = 0
    leads: bool = False
    is_gone: bool = False


class Observer:
    """A process has crashed if another has taken its place, or if it does not answer in the end. So a pause is no
    crash. The observer misses a process that both starts and dies between two looks."""

    def __init__(self, managers: str, first: Status | None) -> None:
        self._managers = managers
        self._processes: list[Process] = []
        self._sees_servers = False
        self.take(first)
        self._saw_start = self._sees_servers

    def take(self, status: Status | None) -> None:
        """Compares a status with the earlier ones."""
        nodes = local.nodes_in(status) if status else {}
        self._sees_servers = any(name.startswith("s") for name in nodes)
        for name, node in nodes.items():
            for process in self._processes:
                process.is_gone |= process.node == name
            if node["up"]:
                process = self._process_of(name, node)
                process.is_gone = False
                if node["role"]:   # a busy node may leave it out
                    process.leads = node["role"] == "leader"

    def _process_of(self, name: str, node: dict[str, Any]) -> Process:
        """In a container each new process has the same id, so only its uptime tells it from the last one."""
        process = next((process for process in reversed(self._processes) if process.node == name), None)
        uptime_ms = node["figures"].get("process.uptime_ms", process.uptime_ms if process else 0)
        if process is None or process.pid != node["pid"] or uptime_ms < process.uptime_ms:
            self._processes.append(process := Process(name, node["pid"]))
        process.uptime_ms = uptime_ms
        return process

    def look(self) -> None:
        self.take(local.read_status(self._managers))

    @contextlib.contextmanager
    def looking(self) -> Iterator[None]:
        """Looks regularly meanwhile, and once more in the end."""
        ended = threading.Event()

        def work() -> None:
            while not ended.wait(LOOK_INTERVAL_S):
                self.look()
        thread = threading.Thread(target=work, daemon=True)
        thread.start()
        try:
            yield
        finally:
            ended.set()
        thread.join()
        self.look()

    def crashes(self) -> str:
        """Returns the log's line on the processes that have crashed."""
        gone = [process.node + " (leader)" * process.leads for process in self._processes if process.is_gone]
        return "Crashes: " + (", ".join(gone) or ("none" if self._saw_start and self._sees_servers else UNKNOWN))
