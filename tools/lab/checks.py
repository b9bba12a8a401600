"""What must hold of a cluster, for the tests and for the programs that break one on purpose.

Nothing here sleeps in the hope that something is ready by then: what waits polls STATUS or counts answered calls,
against a deadline. `hold` is the exception, for the few sentences of the contract that are about a stretch of time
("no byte for ten seconds").
"""

import contextlib
import glob
import os
import re
import shutil
import subprocess
import tempfile
import threading
import time
from collections.abc import Callable, Iterable, Iterator
from typing import Any

from lab import cluster as local

WAIT_TIMEOUT_S = 60.0   # for anything a cluster has to do
KEYS_TRIED_MAX = 200    # to find one of each partition
STALL_S = 0.7           # a second of silence ends a leadership, and begins with the last heartbeat (smr/config.h)
STALL_LOOK_S = 0.2      # between two looks for stalled processes

# What a sanitizer or an assertion writes into a log before it ends a process.
BAD_WORDS = re.compile(r"Sanitizer|runtime error:|Assertion .* failed|: bug:|did not end in")
# What a node says of others that do not belong to it: true only where a test lets some connect.
STRANGER_WORDS = re.compile(r"it is no peer of this replica")
# What a node says of a disk that went back in time, or of data that differ: true only where a test causes that.
ALARM_WORDS = re.compile(r"starts again as a new disk|has other data than this one")
# AddressSanitizer keeps so much freed memory back; 256 MB unless told, and every process would seem to grow.
QUARANTINE = "quarantine_size_mb=8"
SANITIZER_ENV = {"ASAN_OPTIONS": ":".join(filter(None, [os.environ.get("ASAN_OPTIONS"), QUARANTINE])),
                 "UBSAN_OPTIONS": "halt_on_error=1:print_stacktrace=1",
                 "TSAN_OPTIONS": "halt_on_error=0:suppressions=" + os.path.join(local.ROOT, "tests", "tsan.supp")}


class Failure(Exception):
    """Something was not as promised."""


def require(condition: object, text: str) -> None:
    """Like assert, but it stays on and says what was wrong."""
    if not condition:
        raise Failure(text)


def hold(seconds: float) -> None:
    """Lets a stretch of time pass that the tested sentence itself names. Never to synchronise."""
    threading.Event().wait(seconds)


def poll(condition: Callable[[], Any], timeout_s: float, complaint: str,
         interval_s: float = local.POLL_INTERVAL_S) -> Any:
    """Polls until `condition()` is true, and returns its value."""
    deadline = time.monotonic() + timeout_s
    while not (value := condition()):
        require(time.monotonic() < deadline, complaint)
        time.sleep(interval_s)
    return value


def wait_until(what: str, condition: Callable[[], Any], timeout_s: float = WAIT_TIMEOUT_S) -> Any:
    """`poll` with the usual complaint."""
    return poll(condition, timeout_s, f"not {what} within {timeout_s:g} s")


def at_once(work: Callable[[Any], object], items: Iterable[Any]) -> None:
    """Runs `work` on each item, in a thread each, and raises the first of their errors when all have ended."""
    errors = []

    def guarded(item: Any) -> None:
        try:
            work(item)
        except Exception as error:  # pylint: disable=broad-except
            errors.append(error)
    threads = [threading.Thread(target=guarded, args=(item,), daemon=True) for item in items]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    if errors:
        raise errors[0]


@contextlib.contextmanager
def at_work(work: Callable[[], object], pause_s: float = 0.0) -> Iterator[None]:
    """A thread calls `work` again and again meanwhile, each time after that pause. No call may fail."""
    is_over, problems = threading.Event(), []

    def go_on() -> None:
        try:
            while not is_over.wait(pause_s):
                work()
        except Exception as error:  # pylint: disable=broad-except
            problems.append(error)
    thread = threading.Thread(target=go_on)
    thread.start()
    try:
        yield
    finally:
        is_over.set()
        thread.join()
    require(not problems, f"the load ended: {problems}")


# -- clusters that are judged

class Place:
    """The directory of one test or run, and what runs in it. A `with` removes it in the end, unless it is kept."""

    def __init__(self, name: str) -> None:
        self.directory = tempfile.mkdtemp(prefix=f"madkv-{name[5:45]}-")
        self._count = 0
        self._is_kept = False

    def __enter__(self) -> "Place":
        return self

    def __exit__(self, *_: object) -> None:
        if not self._is_kept:
            self.remove()

    def keep(self) -> str:
        """It stays, for a look at what failed; returns the directory."""
        self._is_kept = True
        return self.directory

    def path(self, name: str) -> str:
        """A path in it."""
        return os.path.join(self.directory, name)

    def remove(self) -> None:
        """Takes it away, with everything in it."""
        shutil.rmtree(self.directory, ignore_errors=True)

    @contextlib.contextmanager
    def cluster(self, managers: int = 3, partitions: int = 1, rf: int = 3, *,  # pylint: disable=invalid-name
                strangers: bool = False, alarms: bool = False, **options: Any) -> Iterator[local.Cluster]:
        """A running cluster. It has to end well: no node ended by itself, every log is clean, and SIGTERM ends each
        node that still runs with exit status 0. Unless `strangers` connect to it, no log tells of any. Unless
        the test causes `alarms`, no replica is found outdated or different."""
        self._count += 1
        env = {**SANITIZER_ENV, **options.pop("env", {})}
        cluster = local.Cluster(managers, partitions, rf, env=env,
                                directory=self.path(f"cluster{self._count}"), **options)
        cluster.start()
        with judged(cluster, strangers, alarms):
            yield cluster


@contextlib.contextmanager
def judged(cluster: local.Cluster, strangers: bool = False, alarms: bool = False) -> Iterator[local.Cluster]:
    """Nodes at work, which have to end well, as Place.cluster says."""
    logs = os.path.join(str(cluster.directory), "logs")
    try:
        yield cluster
        cluster.check()
    except BaseException:
        cluster.stop(graceful=False)
        raise
    statuses = cluster.stop(graceful=True)
    bad = {name: status for name, status in statuses.items() if status != 0}
    require(not bad, f"SIGTERM ended nodes with statuses {bad}")
    check_logs(logs)
    if not strangers:
        check_logs(logs, STRANGER_WORDS)
    if not alarms:
        check_logs(logs, ALARM_WORDS)


def check_logs(directory: str, bad_words: re.Pattern[str] = BAD_WORDS) -> None:
    """Requires that no log tells of a bug, or of something else that is not so."""
    for name in sorted(os.listdir(directory)):
        with open(os.path.join(directory, name), encoding="utf-8", errors="replace") as log:
            for line in log:
                require(not bad_words.search(line), f"{name}: {line.strip()}")


def require_health_is_true(cluster: local.Cluster) -> None:
    """Waits for the verdict healthy. Then the replicas must agree, and each partition must take a write and a read."""
    status = cluster.wait_healthy()
    for group in status["groups"]:
        for node in group["replicas"][:group["voter_count"]]:
            require(node.get("is_current") is not False or group["change"], f"healthy, and {node['node']} is behind")
    untried = {group["group"] for group in status["groups"]
               if all(node["figures"].get("kv.slots") for node in group["replicas"])}
    with cluster.client() as client:
        for key in (f"health-{number}" for number in range(KEYS_TRIED_MAX) if untried):
            where = subprocess.run(cluster.command("madkv-client", "where", key), capture_output=True, text=True,
                                   timeout=WAIT_TIMEOUT_S, check=False)
            untried.discard(where.stdout.partition(" ")[0])
            answers = [client.call(line) for line in (f"PUT {key} yes", f"GET {key}", f"DELETE {key}")]
            require(answers[1] == [f"GET {key} yes"], f"healthy, and a client was told {answers}")
    require(not untried, f"healthy, and no key is found in {untried}")


# -- nodes

def replicas(status: Any, group: str) -> Any:
    """The replicas of a group in a STATUS picture. If it lacks the group, Cluster.wait_for takes the next picture."""
    for entry in status["groups"]:
        if entry["group"] == group:
            return entry["replicas"]
    raise local.GroupUnseen(f"STATUS does not show {group}: {status.get('reason')}")


def followers(cluster: local.Cluster, group: str, count: int = 1) -> Any:
    """Names of the replicas of `group` that STATUS calls followers, by the processes we started. Waits until one
    picture shows a leader and at least `count` of them."""
    def find(status: Any) -> list[str] | None:
        roles = {replica["node"]: replica["role"] for replica in replicas(status, group)
                 if replica["up"] and replica["pid"] == cluster.pid(replica["node"])}
        found = [name for name, role in roles.items() if role == "follower"]
        return found if "leader" in roles.values() and len(found) >= count else None
    return cluster.wait_for(f"seen with followers ({group})", find, WAIT_TIMEOUT_S)


def waits_for_processor(pid: int) -> dict[str, float]:
    """By thread of a process: for how many seconds so far it could have run, but had no processor."""
    waits = {}
    for path in glob.glob(f"/proc/{pid}/task/*/schedstat"):
        with contextlib.suppress(OSError, IndexError), open(path, encoding="ascii") as file:   # it may have ended
            waits[path] = int(file.read().split()[1]) / 1e9
    return waits


@contextlib.contextmanager
def stalls_noted(cluster: local.Cluster) -> Iterator[set[str]]:
    """Gives a set that gets the name of each node which the machine holds up for STALL_S meanwhile. A node that is
    busy or blocked by its own fault does not count. If this process is held up itself, all nodes may have been."""
    stalled: set[str] = set()
    waits = {name: waits_for_processor(cluster.pid(name)) for name in cluster.names}
    looked_at = time.monotonic()

    def look() -> None:
        nonlocal looked_at
        for name, before in waits.items():
            waits[name] = waits_for_processor(cluster.pid(name))
            if any(wait - before.get(thread, wait) >= STALL_S for thread, wait in waits[name].items()):
                stalled.add(name)
        before_s, looked_at = looked_at, time.monotonic()
        if looked_at - before_s >= STALL_LOOK_S + STALL_S:
            stalled.update(waits)
    with at_work(look, STALL_LOOK_S):
        yield stalled
    look()


def require_still_leads(cluster: local.Cluster, leader: str, stalled: set[str], text: str) -> None:
    """Unless a busy machine is to blame: it made the leader slow, or stalled a process of its group.
    `stalled`: of a `stalls_noted` that has ended."""
    group = leader.partition(".")[0]
    is_excused = any(name.startswith(group + ".") for name in stalled)
    require(cluster.leader(group) == leader or is_excused or "this replica is slow" in cluster.log(leader),
            f"{text}; {leader} said:\n{cluster.log(leader)[-1000:]}")


def kill(cluster: local.Cluster, *names: str) -> int:
    """SIGKILLs nodes that run, and makes sure that this is what ended them. Returns when, as Load counts time."""
    for name in names:
        require(cluster.is_running(name), f"{name} does not run, so it cannot be killed")
    for name in names:
        cluster.kill(name)
    for name in names:
        require(cluster.exit_status(name) == -9, f"{name} ended with {cluster.exit_status(name)}")
    return time.monotonic_ns()


def end(cluster: local.Cluster, name: str) -> None:
    """SIGTERM; the node has to end by itself, with exit status 0."""
    status = cluster.terminate(name)
    require(status == 0, f"SIGTERM ended {name} with {local.describe_status(status)}")


def wait_level(cluster: local.Cluster, group: str) -> Any:
    """Waits until every replica of `group` is up and has applied what any of them had at first; returns up to
    which slot that is. (Followers apply several slots at once, so under load they are hardly ever equal.)"""
    goal = []

    def find(status: Any) -> Any:
        found = replicas(status, group)
        if not all(replica["up"] and replica["applied_slot"] is not None for replica in found):
            return None   # or an applier is too busy to tell
        applied = [replica["applied_slot"] for replica in found]
        goal.append(max(applied))
        return goal[0] if min(applied) >= goal[0] else None
    return cluster.wait_for(f"level ({group})", find, WAIT_TIMEOUT_S)


def figures_of(cluster: local.Cluster, name: str, enough: str = "") -> Any:
    """All figures of a node's STATUS, once it is up and has told them all, or the one named `enough`."""
    def find(status: Any) -> Any:
        node = local.nodes_in(status).get(name)
        return node and node["up"] and (enough in node["figures"] or local.is_complete(node)) and node
    return cluster.wait_for(f"told the figures by {name}", find, WAIT_TIMEOUT_S)["figures"]


def figure(cluster: local.Cluster, name: str, figure_name: str) -> Any:
    """One of them; 0 if the node has no such figure."""
    return figures_of(cluster, name, figure_name).get(figure_name, 0)
