"""Programs that run to their end or beside a block, small files, and what /proc says of a process."""

import contextlib
import dataclasses
import os
import re
import socket
import subprocess
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from lab import cluster as local
from lab.checks import SANITIZER_ENV, poll, require

LISTEN_LIMIT_S = 30.0
JOINED = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, "text": True}   # for `running`: one pipe for both
# What a program says when another one is slow to answer, and when it answers again.
NOTICE = re.compile(r"^.*(?:[:;] waiting for |: connected again after ).*\n", re.M)


def without_notices(said: str) -> str:
    """What a program said on stderr, less the lines that a busy machine may cause."""
    return NOTICE.sub("", said)


@dataclasses.dataclass
class Ended:
    """How a program ended and what it said."""
    command: Sequence[str]
    status: int
    stdout: str
    stderr: str

    def ended_with(self, status: int) -> str:
        """Requires that exit status; returns what the program printed."""
        require(self.status == status, f"expected exit status {status} of {self._told()}\n{self.stdout[-3000:]}")
        return self.stdout

    def succeeded(self) -> str:
        """Requires exit status 0; returns what the program printed."""
        return self.ended_with(0)

    def refused(self, status: int, *words: str) -> "Ended":
        """Requires that exit status, and exactly one line on stderr that holds each of `words`. Notices may come
        before it."""
        self.ended_with(status)
        *before, line = self.stderr.splitlines(keepends=True) or [""]
        require(line.endswith("\n") and not without_notices("".join(before)),
                f"expected one line on stderr of {self._told()}")
        require(self.stdout == "", f"expected nothing on stdout ({self.stdout!r}) of {self._told()}")
        for word in words:
            require(word in line, f"expected {word!r} in the line of {self._told()}")
        return self

    def _told(self) -> str:
        return (f"{os.path.basename(self.command[0])} {' '.join(self.command[1:])}\n"
                f"  ended with {local.describe_status(self.status)} and said: {self.stderr!r}")


def execute(command: Sequence[str], *, stdin: str | bytes | None = None, joined: bool = False,
            env: Mapping[str, str] | None = None, **options: Any) -> Ended:
    """Runs a command to its end. `joined`: its stderr goes into its stdout. `env`: additions to the environment.
    `options`: of subprocess.run."""
    done = subprocess.run(command, input=stdin.encode() if isinstance(stdin, str) else stdin,
                          stdin=subprocess.DEVNULL if stdin is None else None, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT if joined else subprocess.PIPE, check=False,
                          env={**os.environ, **SANITIZER_ENV, **(env or {})}, **options)
    return Ended(command, done.returncode, *((said or b"").decode(errors="replace")
                                             for said in (done.stdout, done.stderr)))


@contextlib.contextmanager
def running(command: Sequence[str], env: Mapping[str, str] | None = None, **options: Any) -> Iterator[Any]:
    """The Popen of a command that is killed when the block ends. `env`: additions to the environment. `options`: of
    Popen; a stream that they do not name leads nowhere."""
    options = {"stdin": subprocess.DEVNULL, "stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL, **options}
    with local.start_with_parent(command, env={**os.environ, **SANITIZER_ENV, **(env or {})}, **options) as process:
        try:
            yield process
        finally:
            process.kill()


def wait_listening(process: Any, address: str, complaint: str) -> None:
    """Until the process takes connections at HOST:PORT."""
    def listens() -> bool:
        require(process.poll() is None, complaint)
        host, _, port = address.rpartition(":")
        with contextlib.suppress(OSError), socket.create_connection((host, int(port)), timeout=1):
            return True
        return False
    poll(listens, LISTEN_LIMIT_S, complaint)


# -- files

def read(path: str) -> str:
    """The text of a file."""
    with open(path, encoding="utf-8", errors="replace") as file:
        return file.read()


def write(path: str, text: str) -> str:
    """Makes or replaces a file; returns its path."""
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)
    return path


# -- /proc

def stat(pid: int) -> list[str]:
    """The fields of /proc/PID/stat behind the name (state, parent, group, ...); none if the process has ended."""
    with contextlib.suppress(OSError):
        fields = read(f"/proc/{pid}/stat").rpartition(")")[2].split()
        return fields if fields and fields[0] not in "ZX" else []
    return []


def living() -> dict[int, list[str]]:
    """`stat` of every process that has not ended."""
    return {int(pid): fields for pid in os.listdir("/proc") if pid.isdigit() and (fields := stat(int(pid)))}


def program_of(pid: int) -> str:
    """The name of the program that a process runs; "" once it has ended."""
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        return os.path.basename(os.readlink(f"/proc/{pid}/exe"))
    return ""


def children(parent: int, program: str = "") -> list[int]:
    """Process ids of the children that have not ended; with `program`, of those that run it."""
    return sorted(pid for pid, fields in living().items()
                  if int(fields[1]) == parent and (not program or program_of(pid) == program))


def cpu_s(pid: int) -> float:
    """Processor time of a process so far, in user and kernel mode."""
    fields = read(f"/proc/{pid}/stat").rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def resident_bytes(pid: int) -> int:
    """Memory that a process has now."""
    return int(read(f"/proc/{pid}/statm").split()[1]) * os.sysconf("SC_PAGE_SIZE")


def number_of(pid: int, file: str, name: str) -> int:
    """Returns a named number from the process's file "status" or "io"."""
    return int(re.findall(rf"^{name}:\s*(\d+)", read(f"/proc/{pid}/{file}"), re.M)[0])


def own_bytes(pid: int) -> int:
    """Returns a process's memory without the files that it maps."""
    return 1024 * number_of(pid, "status", "RssAnon")
