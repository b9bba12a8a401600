"""The managers' lease, by which one command at a time changes a cluster, from whatever machine it runs.

A thread renews the lease, and so does each step, right before it begins. The managers also
keep a hash of the file that was applied last. So an `apply` can tell that another file has changed the cluster since.
"""

import contextlib
import dataclasses
import getpass
import hashlib
import json
import os
import socket
import subprocess
import threading
import time
from collections.abc import Callable
from typing import Any

from facts import Failure, View
from survey import Survey, admin_command

RENEW_S = 5.0          # the lease lasts 30 s
RETRY_S = 0.9          # between two tries; each moves the managers' log time on by at most a second
TRIES = 3              # of a call: the managers may be electing a leader
HOLDER_SIZE_MAX = 255  # as madkv-admin takes it
HASH_BYTES = 6


def hash_of(data: bytes) -> int:
    return int.from_bytes(hashlib.sha256(data).digest()[:HASH_BYTES], "big")


def holder_of(path: str) -> str:
    """The same for exactly those commands that `alone` keeps apart, so a killed one can be repeated at once. Two
    machines may have the same name, so the text ends with a hash."""
    path = os.path.realpath(path)
    with open("/proc/sys/kernel/random/boot_id", "rb") as boot:
        place = hash_of(boot.read() + os.fsencode(os.readlink("/proc/self/ns/net") + path))
    try:
        user = getpass.getuser()
    except (KeyError, OSError):
        user = str(os.getuid())
    ending = f" ({place:012x})"
    return ascii(f"{user}@{socket.gethostname()}:{path}")[1:-1][:HOLDER_SIZE_MAX - len(ending)] + ending


class Lease(contextlib.AbstractContextManager["Lease"]):   # pylint: disable=too-many-instance-attributes
    """Is taken at the first `hold`, and freed when the block ends."""

    def __init__(self, survey: Survey, path: str, warn: Callable[[str], None], applies: bool = False) -> None:
        self._survey, self._warn, self._applies = survey, warn, applies
        self._holder = holder_of(path)
        self._was_founded = survey.site.state.was_founded
        with open(path, "rb") as file:
            self._file_hash = hash_of(file.read())
        self._turn = 0            # in which this command has the lease; 0: it has not taken it
        self._is_offered = True   # false for the rest of the command, so that an upgrade can still be taken back
        self._ends = threading.Event()
        self._renewer = threading.Thread(target=self._renew, daemon=True)

    def _call(self, *words: str) -> dict[str, Any]:
        """The answer has `problem`, too: what madkv-admin said on stderr."""
        for _ in range(TRIES):
            done = subprocess.run(admin_command(self._survey.manager_addrs, "lease", *words, "--json"),
                                  stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
            problem = done.stderr.strip().partition(": ")[2]
            said = json.loads(done.stdout or "{}")
            if said.get("is_denied"):
                raise Failure(f"cannot take the managers' lease: {problem}; set MADKV_KEY_FILE to an admin's key")
            if said:
                return {**said, "problem": problem}
        raise Failure(f"cannot ask the managers for their lease: {problem}")

    def _take(self) -> dict[str, Any]:
        return self._call("take", self._holder, "--file_hash", str(self._file_hash))

    def warn_of_other_file(self) -> None:
        """Warns unless the cluster was last changed by this file, as it is now or was at its last `apply`."""
        said = self._call()
        last = self._survey.site.state.file_hash
        if said.get("file_hash", 0) not in (0, self._file_hash, last) and (last or said["holder"] != self._holder):
            self._warn(f"warning: {said['holder']} or an earlier holder of the lease has applied another file since; "
                       "this plan may undo its changes")

    def hold(self) -> bool:
        """Takes or renews the lease, or raises Failure. Returns true if it has just taken it: views from before may
        show another command's work half done."""
        if not self._is_offered:
            return False
        if not self._applies and self._turn == 0:
            said = self._call()
            self._file_hash = said.get("file_hash", 0)
            # The first lease ends the managers' way back to 0.2.0, on which this command may be.
            if not said.get("turn") and self._was_founded:
                return False
        said = self._take()
        if not said["is_offered"]:
            self._is_offered = False
            self._warn(f"warning: nothing keeps a second operator out: {said['problem']}")
            return False
        if said["holder"] != self._holder:
            said = self._wait_for_end(said)
        if self._turn not in (0, said["turn"]):
            raise Failure("this command lost its lease, and another one has run meanwhile; repeat it")
        if self._turn != 0:
            return False
        self._turn = said["turn"]
        self._renewer.start()
        if self._applies:
            site = self._survey.site
            site.remember(dataclasses.replace(site.state, file_hash=self._file_hash))
        return True

    def _wait_for_end(self, first: dict[str, Any]) -> dict[str, Any]:
        """Returns the answer that gives this command the lease. Raises Failure once the holder shows that it lives."""
        self._warn(f"{first['holder']} has the lease; if that command was killed, the lease ends within 30 s")
        while True:
            time.sleep(RETRY_S)
            is_alive = self._call().get("until_ms") != first["until_ms"]
            if not is_alive and (said := self._take()).get("holder") == self._holder:
                return said
            if is_alive:
                raise Failure(f"another command is at work, by {first['holder']}; repeat this when it has ended")

    def _renew(self) -> None:
        """The next step finds out if a renewal has failed."""
        while not self._ends.wait(RENEW_S):
            with contextlib.suppress(Failure):
                if self._take().get("turn") != self._turn:
                    return

    def hold_for(self, view: View) -> View:
        """Returns a view from after the lease was taken. Managers without a majority keep no lease, and the commands
        that bring them back go on without one."""
        return self._survey.take() if view.cluster and self.hold() else view

    def __exit__(self, *_: object) -> None:
        self.free()

    def free(self) -> None:
        """A lease that cannot be freed ends by itself."""
        is_held = self._turn != 0 and not self._ends.is_set()
        self._ends.set()
        if is_held:
            self._renewer.join()
            with contextlib.suppress(Failure):
                self._call("free", self._holder)
