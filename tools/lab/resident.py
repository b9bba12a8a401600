"""A resident: an application that began before an operation, and must work after it without a restart.

    with resident(cluster.manager_addrs, place.directory):
        ...     # replace, resize, restart

It is one client of the Python module with writers in threads, a watch and a lock; one madkv-redis; and one madkv-http
with a writer, a watch and a lock. A backup follows the cluster beside it (follower.py). A new client proves less: it
gets today's addresses, and has nothing that could be out of date.
"""

import contextlib
import functools
import http.client
import itertools
import os
import socket
import threading
from collections.abc import Callable, Iterator

from lab import cluster as local
from lab.checks import Failure, require, wait_until
from lab.follower import Follower
from lab.guests import python_module
from lab.http_client import HttpClient
from lab.processes import running, wait_listening

WRITERS = 3        # threads of the client; one more calls each front end
LOCK_TTL_S = 120   # outlasts the faults of a test, also on a busy machine
RENEWAL_S = 5      # between two renewals over HTTP; madkv-http closes a connection that is idle for a minute
PAUSE_S = 0.1      # between two writes of a thread


class Resident:  # pylint: disable=too-many-instance-attributes
    """Each writer counts under its key. Each addition must count once, each watch must report each one or a reset, and
    the locks must stay."""

    def __init__(self, manager_addrs: str, name: str, proxy: socket.socket, http_address: str) -> None:
        """`name`: of its lock; its other keys begin with that and a slash."""
        self._prefix = name + "/"
        self._keys = [f"{self._prefix}{number}" for number in range(WRITERS + 2)]
        self._madkv = python_module()
        self._client = self._madkv.Client(manager_addrs, notice=None)
        self._lock = self._client.lock(name, ttl=LOCK_TTL_S, timeout=LOCK_TTL_S)
        self._proxy = proxy
        self._http = HttpClient(http_address, name + ".http", LOCK_TTL_S)
        self._threads: list[threading.Thread] = []
        self._stopped = threading.Event()
        self._problems: list[str] = []      # that ended a thread
        self._counts: dict[str, int] = {}   # by key: the last answer
        self._seen: dict[str, dict[str, int]] = {"Python": {}, "HTTP": {}}   # by key: the last event since a reset
        self._resets = dict.fromkeys(self._seen, 0)
        self._rewound: set[str] = set()     # keys whose calls may fail, and whose counts may fall
        self.follower = Follower(manager_addrs, self._client, self._counts)

    def start(self) -> None:
        """Returns once all parts have worked."""
        require(self._lock.acquire(), "the resident did not get its lock")
        self._http.take_lock()
        adders = [self._client.incr] * WRITERS + [self._add_by_proxy, self._http.add]
        works = [functools.partial(self._write, key, add) for key, add in zip(self._keys, adders)]
        works += [functools.partial(self._watch, "Python", self._events()),
                  functools.partial(self._watch, "HTTP", self._http.watch(self._prefix))]
        self._threads = [threading.Thread(target=self._guard, args=(work,), daemon=True)
                         for work in (*works, self._renew)]
        for thread in self._threads:
            thread.start()
        self.wait_for_writes()

    def stop(self) -> None:
        """Also ends calls that wait for the cluster."""
        self._stopped.set()
        self.follower.stop()
        self._client.close()
        with contextlib.suppress(OSError):
            self._proxy.shutdown(socket.SHUT_RDWR)
        self._http.interrupt()
        for thread in self._threads:
            thread.join()
        self._http.close()

    # -- its threads

    def _guard(self, work: Callable[[], None]) -> None:
        try:
            work()
        except (OSError, ValueError, http.client.HTTPException, Failure, self._madkv.Error) as error:
            self._problems.append(str(error))

    def _add_by_proxy(self, key: str) -> int:
        self._proxy.sendall(f"INCR {key}\r\n".encode())
        with self._proxy.makefile("rb") as answers:
            answer = answers.readline()
        require(answer.startswith(b":"), f"madkv-redis answered {answer!r}")
        return int(answer[1:])

    def _write(self, key: str, add: Callable[[str], int]) -> None:
        while not self._stopped.wait(PAUSE_S):
            try:
                count = add(key)
            except (Failure, self._madkv.Error):
                if key in self._rewound:
                    continue
                raise
            before = self._counts.get(key, count - 1)
            require(count == before + 1 or key in self._rewound, f"{key} went from {before} to {count}")
            self._counts[key] = count
            if count <= before:
                self._rewound.discard(key)

    def _renew(self) -> None:
        while not self._stopped.wait(RENEWAL_S):
            self._http.renew_lock()   # a loss shows when the lock is taken again

    def _events(self) -> Iterator[tuple[str, str, int]]:
        for event in self._client.watch(prefix=self._prefix):
            yield event.kind.name.lower(), (event.key or b"").decode(), int(event.value or 0)

    def _watch(self, name: str, events: Iterator[tuple[str, str, int]]) -> None:
        for kind, key, count in events:
            if kind == "reset":
                self._seen[name] = {}
                self._resets[name] += 1
            elif kind != "current":
                before = self._seen[name].get(key, count - 1)
                require(count == before + 1, f"{name}'s watch of {key} went from {before} to {count} without a reset")
                self._seen[name][key] = count

    # -- what must hold

    def _wait(self, what: str, condition: Callable[[], object]) -> None:
        wait_until(what, lambda: self._problems or condition())
        require(not self._problems, f"the resident failed: {'; '.join(self._problems)}")

    def wait_for_writes(self) -> None:
        """Until each writer has made another addition, and the watches have reported it."""
        goals = {key: self._counts.get(key, 0) + 2 for key in self._keys}   # one may be under way

        def wait_for(name: str, key: str, goal: int) -> None:
            self._wait(f"written by the resident ({key})", lambda: self._counts.get(key, 0) >= goal)
            self._wait(f"seen by the resident's watch in {name} ({key})", lambda: self._seen[name].get(key, 0) >= goal)
        for name, (key, goal) in itertools.product(self._seen, goals.items()):
            wait_for(name, key, goal)

    def _retake_lock(self, is_lost: bool) -> None:
        token = self._lock.token
        try:
            self._lock.release()
        except self._madkv.LockLost as error:
            require(is_lost, f"the resident {error}")
        else:
            require(not is_lost, "the resident was not told that its lock is lost")
        require(self._lock.acquire(), "the resident did not get its lock again")
        require(self._lock.token > token, f"the lock's token went from {token} to {self._lock.token}")
        self._http.retake_lock(is_lost)

    def require_works(self) -> str:
        """Each writer goes on, the watch follows, and the lock was held until now. Returns what was done so far."""
        self.wait_for_writes()
        self._retake_lock(is_lost=False)
        self.follower.require_restores()
        return (f"a program that ran from the beginning has kept its lock, and made {sum(self._counts.values())} "
                f"additions, each counted once; its watch had {self._resets['Python']} resets")

    @contextlib.contextmanager
    def restored(self) -> Iterator[None]:
        """Around the loss of the cluster and the restore of a backup from before this resident. Calls may fail until
        they reach the restored cluster. The watch must report a reset, and the lock its loss."""
        resets = list(self._resets.items())
        self._rewound.update(self._counts)
        yield
        self._wait("followed by the resident's writers", lambda: not self._rewound)
        self._wait("reset (the resident's watches)", lambda: all(self._resets[name] > old for name, old in resets))
        self._retake_lock(is_lost=True)
        self.follower.follow_restored_cluster()


@contextlib.contextmanager
def front_end(program: str, manager_addrs: str, log_path: str) -> Iterator[int]:
    """Gives the port of a madkv-redis or madkv-http whose calls wait for ever."""
    port = local.free_ports(1)[0]
    command = [local.program_path(program), "--manager_addrs", manager_addrs, "--listen", f"{local.HOST}:{port}",
               "--timeout", "0"]
    with open(log_path, "ab") as log, running(command, stderr=log) as process:
        wait_listening(process, f"{local.HOST}:{port}", f"the resident's {program} does not listen")
        yield port


@contextlib.contextmanager
def resident(manager_addrs: str, directory: str, is_followed: bool = True) -> Iterator[Resident]:
    """A Resident at work, which must still work when the block ends. The logs of its front ends are in `directory`."""
    with front_end("madkv-redis", manager_addrs, os.path.join(directory, "resident-proxy.log")) as port, \
            front_end("madkv-http", manager_addrs, os.path.join(directory, "resident-http.log")) as http_port, \
            socket.create_connection((local.HOST, port)) as connection:
        program = Resident(manager_addrs, f"resident{port}", connection, f"{local.HOST}:{http_port}")
        try:
            program.start()
            if is_followed:
                program.follower.start(os.path.join(directory, f"follows{port}"))
            yield program
            program.require_works()
        finally:
            program.stop()
