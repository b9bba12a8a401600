"""One host's part of a cluster: it looks at the nodes, starts and stops them, and installs keys.

The operator's machine sends this text to `python3` over ssh, followed by a call of `serve`. So it imports only the
standard library, and a host may have any version of MadKV. It keeps no notes: a node's process is the manager or
server whose --backer_path is that node's directory. It never removes a node's data.
"""

import codecs
import contextlib
import errno
import fcntl
import filecmp
import glob
import hashlib
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from typing import Any

NODE = re.compile(r"(?:m|s[0-9]+)\.[0-8]")
PROGRAMS = {"m": "madkv-manager", "s": "madkv-server"}
KEY_FILES = {"cluster.key": 0o600, "clients": 0o644}
REBUILT = "rebuild"      # the file by which a manager's directory holds the state that the servers knew
KEY_MODES = ("none", "optional", "required")
COMPATIBLE_WITH = ("MADKV_COMPATIBLE_WITH", "MADKV_WAY_BACK")   # a node takes the first that is set
STOP_TIMEOUT_S = 15.0
START_TIMEOUT_S = 10.0   # until systemd has begun a process
POLL_INTERVAL_S = 0.05
TAIL_BYTES = 1 << 20     # of a log, for its last lines
HEAD_BYTES = 1 << 16     # of a log, for the node's first start
BLANK_BYTES_MAX = 1 << 20   # of the log of a node that never joined its cluster
LISTENS = "0A"           # state of a socket in /proc/net/tcp

Request = dict[str, Any]


class HostError(Exception):
    """What this host cannot do."""


def read_bytes(path: str) -> bytes:
    """Returns b"" if there is no such file."""
    try:
        return pathlib.Path(path).read_bytes()
    except (FileNotFoundError, NotADirectoryError):
        return b""


def read_written(path: str) -> str:
    """Reads a file that a program or the kernel wrote. Returns "" if there is no such file."""
    return read_bytes(path).decode(errors="surrogateescape")


def encoding_of(saved: bytes) -> str:
    """Returns the encoding in which an editor saved a text, by the rule of wire/cli/text.h."""
    if saved.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        return "utf-16"
    if b"\0" in saved[:2]:
        return "utf-16-be" if saved[0] == 0 else "utf-16-le"
    return "utf-8-sig" if saved.startswith(codecs.BOM_UTF8) else "utf-8"


def read(path: str) -> str:
    """Reads a file that a person may have saved. Returns "" if there is no such file."""
    saved = read_bytes(path)
    encoding = encoding_of(saved)
    return saved.decode(encoding, "replace" if encoding.startswith("utf-16") else "surrogateescape")


def replace(path: str, text: str, mode: int = 0o644) -> None:
    """As a whole and durably. The file is private until it is complete."""
    draft = f"{path}.{os.getpid()}"
    with open(os.open(draft, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "w", encoding="utf-8",
              errors="surrogateescape", newline="") as file:
        file.write(text)
        file.flush()
        os.fchmod(file.fileno(), mode)
        os.fsync(file.fileno())
    os.rename(draft, path)
    flush_path(path)


def flush_path(path: str) -> None:
    """Makes the name of a file durable, and those of the directories above it, as far as this user may read them."""
    path = os.path.realpath(path)
    while not os.path.ismount(path):
        path = os.path.dirname(path)
        try:
            directory = os.open(path, os.O_RDONLY)
            try:
                os.fsync(directory)
            finally:
                os.close(directory)
        except OSError as error:
            if error.errno not in (errno.EACCES, errno.EINVAL):
                raise


def digest(path: str) -> str:
    """Returns "" if there is no such file."""
    text = read(path)
    return hashlib.sha256(text.encode(errors="surrogateescape")).hexdigest() if text else ""


def secrets_in(directory: str) -> list[str]:
    """Returns a hash of each secret in cluster.key, the newest first."""
    words = re.sub("#[^\r\n]*", "", read(f"{directory}/cluster.key"))
    return [hashlib.sha256(word.encode()).hexdigest() for word in re.findall(r"madkv-secret-[-\w]+", words)]


def run(*command: str) -> str:
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, errors="replace",
                          check=False)
    if done.returncode != 0:
        said = done.stderr.strip().splitlines() or [f"status {done.returncode}"]
        raise HostError(f"{' '.join(command)}: {said[-1]}")
    return done.stdout


def wait_until(holds: Callable[[], bool], timeout_s: float) -> bool:
    deadline = time.monotonic() + timeout_s
    while not holds():
        if time.monotonic() > deadline:
            return False
        time.sleep(POLL_INTERVAL_S)
    return True


def resolved(path: str) -> str:
    """A node's own directory may be a link, so only its parent is resolved."""
    return os.path.join(os.path.realpath(os.path.dirname(path)), os.path.basename(path))


def nodes_running() -> Iterator[tuple[int, str, dict[str, str]]]:
    """Yields pid, program and flags of each manager and server of this user. backer_path is made absolute."""
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError):   # it has ended, or is another user's
            program, *words = read_written(f"/proc/{pid}/cmdline").split("\0")
            if os.path.basename(program) in PROGRAMS.values():
                flags = {word[2:].replace("-", "_"): value for word, value in zip(words, words[1:])
                         if word.startswith("--")}
                path = os.path.join(os.readlink(f"/proc/{pid}/cwd"), flags.get("backer_path", ""))
                yield int(pid), program, {**flags, "backer_path": resolved(os.path.normpath(path))}


def variable_of(pid: int, name: str) -> str:
    """A variable of a process's environment; "" if it has none or has ended."""
    with contextlib.suppress(OSError):
        for entry in read_written(f"/proc/{pid}/environ").split("\0"):
            if entry.startswith(name + "="):
                return entry.partition("=")[2]
    return ""


def start_time(pid: int) -> int | None:
    """Returns when a process started, in clock ticks since boot, or None if it has ended. It has closed its files
    only when all its threads have ended."""
    with contextlib.suppress(OSError):
        fields = read_written(f"/proc/{pid}/stat").rpartition(")")[2].split()
        if fields and (fields[0] not in "ZX" or os.listdir(f"/proc/{pid}/task") != [str(pid)]):
            return int(fields[19])
    return None


def end(pids: dict[str, int], is_gentle: bool = True) -> list[str]:
    """Ends the named processes, and waits for that. If gentle, SIGTERM comes first. Returns those that got SIGKILL."""
    starts = {name: start for name, pid in pids.items() if (start := start_time(pid)) is not None}

    def left() -> list[str]:
        return [name for name, start in starts.items() if start_time(pids[name]) == start]

    for number in (signal.SIGTERM, signal.SIGKILL) if is_gentle else (signal.SIGKILL,):
        for name in (signalled := left()):
            with contextlib.suppress(ProcessLookupError):
                os.kill(pids[name], number)
                os.kill(pids[name], signal.SIGCONT)
        if wait_until(lambda: not left(), STOP_TIMEOUT_S):
            return signalled if number == signal.SIGKILL else []
    raise HostError(f"{', '.join(left())} did not end after SIGKILL")


def listening_ports() -> set[int]:
    rows = [line.split() for name in ("tcp", "tcp6")
            for line in read_written(f"/proc/net/{name}").splitlines()[1:]]
    return {int(row[1].rpartition(":")[2], 16) for row in rows if row[3] == LISTENS}


def size_of(directory: str) -> int:
    size = 0
    for folder, _, names in os.walk(directory):
        for name in names:
            with contextlib.suppress(OSError):
                size += os.stat(os.path.join(folder, name)).st_blocks * 512
    return size


def names_at(prefix: str) -> list[str]:
    """The nodes whose directory is the prefix and their name."""
    return list(filter(NODE.fullmatch, (path[len(prefix):] for path in glob.glob(glob.escape(prefix) + "*"))))


def logged_port(directory: str) -> int:
    """The port for clients that the log beside a node's directory names first, or 0. All versions write that line."""
    with contextlib.suppress(OSError), open(directory + ".log", "rb") as log:
        if found := re.search(rb"listening on \S+:([0-9]+) for clients", log.read(HEAD_BYTES)):
            return int(found[1])
    return 0


class Host:
    """What does not depend on who starts the processes. The public methods are the commands."""

    keys_mode = 0o700   # of the directory of keys
    inspector = ".build/rel/tools/inspect/madkv-inspect"

    def __init__(self, data: str, keys: str) -> None:
        self.data = data   # a node's directory, without its name
        self.keys = keys

    def look(self, request: Request) -> dict[str, Any]:
        """Returns the fields of facts.Machine, and the nodes' files `topology` if they are asked for."""
        running = self._running()
        names = {*request["names"], *running, *names_at(self.data)}
        own = {flags.get(flag, "").rpartition(":")[2] for _, _, flags in running.values()
               for flag in ("api_listen", "man_listen", "p2p_listen")}
        topologies: dict[str, list[str]] = {}
        for name in names if request.get("reads_disks") else ():
            if text := read_written(f"{self._directory(name)}/topology"):
                topologies.setdefault(text, []).append(name)
        return {"nodes": {name: self._presence(name, running.get(name)) for name in names},
                "topologies": list(topologies.items()),
                "busy_ports": [port for port in listening_ports() if str(port) not in own], "data": self.data,
                "key_mode": self._key_mode(), "keys": [digest(os.path.join(self.keys, name)) for name in KEY_FILES]}

    def start(self, request: Request) -> list[str]:
        running, lines = self._running(), []
        for name in request["nodes"]:
            if name in running:
                lines.append(f"{name} runs already, process {running[name][0]}")
            else:
                pid = self._start(name, request)
                lines.append(f"{name} started, process {pid}" if pid else f"{name} was started, but does not run")
        return lines

    def stop(self, request: Request) -> list[str]:
        running = self._running()
        self._stop(list(request["nodes"]), request.get("for_good", False))
        return [f"{name} {'stopped' if name in running else 'was not running'}" for name in request["nodes"]]

    def restart(self, request: Request) -> list[str]:
        """One command, so that the nodes start again even if the connection breaks."""
        for name in request["nodes"]:
            self._require_program(name)
        self.stop(request)
        self.start(request)
        return [f"{name} restarted" for name in request["nodes"]]

    def install_keys(self, request: Request) -> list[str]:
        """Takes the texts of KEY_FILES, the mode in which nodes start from now on, or both."""
        if names := [name for name in KEY_FILES if name in request]:
            os.makedirs(self.keys, exist_ok=True)
            os.chmod(self.keys, self.keys_mode)
            fcntl.flock(os.open(self.keys, os.O_RDONLY), fcntl.LOCK_EX)   # the nodes rewrite `clients`, too
            for name in names:
                replace(f"{self.keys}/{name}", request[name], KEY_FILES[name])
        if request.get("mode"):
            if request["mode"] != "none" and not read(f"{self.keys}/cluster.key"):
                raise HostError("it has no keys; copy them with the command `keys` first")
            self._set_key_mode(request["mode"])
        return ["has the keys"]

    def stored(self, request: Request) -> dict[str, str]:
        """The files in which a server keeps what the managers have told it."""
        texts = {name: read_written(f"{self._directory(request['name'])}/{name}") for name in ("topology", "access")}
        return {name: text for name, text in texts.items() if text}

    def set_aside(self, request: Request) -> list[str]:
        """Stops managers for good, and moves their data into a folder. A directory may be a mount point."""
        self._stop(request["nodes"], for_good=True)
        for directory in filter(os.path.isdir, map(self._directory, request["nodes"])):
            if names := [name for name in os.listdir(directory) if not name.startswith("lost")]:
                folder = tempfile.mkdtemp(prefix="lost.", dir=directory)
                for name in names:
                    os.rename(f"{directory}/{name}", f"{folder}/{name}")
        return []

    def prefill(self, request: Request) -> list[str]:
        """Writes the files of rebuilt managers into their empty directories; REBUILT comes last."""
        for directory in map(self._directory, request["nodes"]):
            os.makedirs(os.path.realpath(directory), exist_ok=True)   # systemd leaves its link behind
            owner = os.stat(directory)
            for name in sorted(request["files"], key=lambda name: bool(name == REBUILT)):
                replace(f"{directory}/{name}", request["files"][name], 0o600)
                if os.geteuid() == 0:
                    os.chown(f"{directory}/{name}", owner.st_uid, owner.st_gid)
        return []

    def held_keys(self, _: Request) -> dict[str, Any]:
        """The list of clients, and the hashes of the secrets that the nodes use."""
        return {"clients": read(f"{self.keys}/clients"),
                "secrets": [] if self._key_mode() == "none" else secrets_in(self.keys)}

    def logs(self, request: Request) -> dict[str, str]:
        """The last `lines` lines of each node's log; all if that is 0."""
        return {name: self._log(name, request["lines"]) for name in request["names"]}

    def _running(self) -> dict[str, tuple[int, str, dict[str, str]]]:
        prefix = resolved(self.data)
        found = {flags["backer_path"].removeprefix(prefix): (pid, program, flags)
                 for pid, program, flags in nodes_running()}
        return {name: process for name, process in found.items() if NODE.fullmatch(name)}

    def _presence(self, name: str, process: tuple[int, str, dict[str, str]] | None) -> dict[str, Any]:
        directory = self._directory(name)
        port = re.search("p2p_listen\0[^\0]*:([0-9]+)\0", read_written(f"{directory}/flags"))
        is_blank = self._is_blank(directory)
        has_files = any(os.path.exists(f"{directory}/{file}") for file in ("data.mdb", REBUILT))
        found = {"has_data": has_files and not is_blank, "is_blank": is_blank,
                 "size": size_of(directory), "peer_port": int(port[1]) if port else 0}
        if process is None:
            return {**found, "last_line": self._last_line(name)}
        pid, program, flags = process
        is_outdated, running, installed = False, f"/proc/{pid}/exe", self._installed(name, program)
        with contextlib.suppress(OSError):   # it has ended, or the host has no program to restart it with
            is_outdated = not os.path.samefile(running, installed) and not filecmp.cmp(running, installed, False)
        return {**found, "pid": pid, "flags": flags, "is_outdated": is_outdated,
                "compatible_with": variable_of(pid, COMPATIBLE_WITH[0]) or variable_of(pid, COMPATIBLE_WITH[1])}

    def _is_blank(self, directory: str) -> bool:
        """Returns true if a node has started on an empty directory, and never joined a cluster. madkv-inspect reads a
        copy, since the node may run. A directory that it cannot judge counts as data."""
        if any(os.path.exists(f"{directory}/{name}") for name in ("topology", REBUILT)):
            return False
        with contextlib.suppress(OSError, HostError, ValueError, KeyError):
            if os.path.getsize(f"{directory}/data.mdb") < BLANK_BYTES_MAX:
                with tempfile.TemporaryDirectory() as copy:
                    for name in ("journal", "data.mdb"):   # in the order in which records pass through them
                        shutil.copy(f"{directory}/{name}", copy)
                    said = json.loads(run(self.inspector, "--json", copy))
                return not any(said[fact] for fact in ("cluster", "may_vote", "chosen_slot", "log_records"))
        return False

    def _directory(self, name: str) -> str:
        return self.data + name

    def _last_line(self, name: str) -> str:
        return self._log(name, 1).strip()

    def _require_program(self, name: str) -> str:
        program = self._installed(name)
        if not os.access(program, os.X_OK):
            raise HostError(f"it has no {program}; install MadKV there")
        return program

    def _installed(self, name: str, running: str = "") -> str:
        """The program that a start would run."""
        raise NotImplementedError

    def _start(self, name: str, request: Request) -> int:
        raise NotImplementedError

    def _stop(self, names: list[str], for_good: bool) -> None:
        raise NotImplementedError

    def _log(self, name: str, lines: int) -> str:
        raise NotImplementedError

    def _key_mode(self) -> str:
        raise NotImplementedError

    def _set_key_mode(self, mode: str) -> None:
        raise NotImplementedError


class Tree(Host):
    """Runs the programs of the tree in the current directory. Logs and keys lie beside the nodes' directories."""

    def __init__(self, prefixes: list[str]) -> None:
        """prefixes: the paths of a directory without its node's name, as released versions and as this one read the
        setting `data`. The first one that holds a node counts, else the last."""
        paths = [os.path.join(os.getcwd(), prefixes[0]), os.path.join(os.getcwd(), os.path.expanduser(prefixes[1]))]
        data = paths[0] if glob.glob(glob.escape(paths[0]) + "[ms]*.[0-8]") else paths[1]
        data = os.path.join(os.path.normpath(os.path.dirname(data)), os.path.basename(data))
        super().__init__(data, data + "keys")

    def prepare(self) -> None:
        """Brings the build up to date."""
        run("tools/build", "rel")
        parent = os.path.dirname(self.data)
        while not os.path.exists(parent):
            parent = os.path.dirname(parent)
        if not os.path.isdir(parent) or not os.access(parent, os.W_OK):
            raise HostError(f"{parent} cannot be written to")

    def look(self, request: Request) -> dict[str, Any]:
        machine = super().look(request)
        is_empty = not any(node["has_data"] for node in machine["nodes"].values())
        return {**machine, "elsewhere": self._elsewhere() if is_empty else {}}

    def _elsewhere(self) -> dict[str, dict[str, int]]:
        """The nodes that another setting `data` has left in the tree, beside this one's directories, or above them."""
        found: dict[str, dict[str, int]] = {}
        for folder in {os.getcwd(), *map(str, pathlib.PurePath(self.keys).parents)}:
            for path in glob.glob(os.path.join(glob.escape(folder), "*.[ms]*.[0-8]", "data.mdb")):
                directory = os.path.dirname(path)
                if (named := re.fullmatch(rf"(.*)\.({NODE.pattern})", directory)) and (port := logged_port(directory)):
                    found.setdefault(named[1], {})[named[2]] = port
        return found

    def _installed(self, name: str, running: str = "") -> str:
        program = PROGRAMS[name[0]]
        return os.path.abspath(f".build/rel/{program.removeprefix('madkv-')}/{program}")

    def _start(self, name: str, request: Request) -> int:
        keys: dict[str, list[str]] = {"none": [], "required": ["--keys", self.keys],
                                      "optional": ["--keys", self.keys, "--keys_optional"]}
        command = [self._require_program(name), *request["nodes"][name]["flags"], "--backer_path", self.data + name,
                   *keys[self._key_mode()]]
        environment = {"MADKV_LOG_FORMAT": "time", **os.environ}
        environment.pop("MADKV_KEYS", None)
        environment.update({variable: request["cluster"].get(variable, "") for variable in COMPATIBLE_WITH})
        os.makedirs(os.path.dirname(self.data), exist_ok=True)
        with open(f"{self.data}{name}.log", "ab") as log:
            return subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=environment,
                                    start_new_session=True).pid

    def _stop(self, names: list[str], for_good: bool) -> None:
        end({name: process[0] for name, process in self._running().items() if name in names})

    def _log(self, name: str, lines: int) -> str:
        if not lines:
            return read_written(f"{self.data}{name}.log")
        with contextlib.suppress(FileNotFoundError, NotADirectoryError), open(f"{self.data}{name}.log", "rb") as log:
            log.seek(max(0, os.fstat(log.fileno()).st_size - TAIL_BYTES))
            return b"".join(log.readlines()[-lines:]).decode(errors="replace")
        return ""

    def _key_mode(self) -> str:
        mode = read(f"{self.keys}/mode").strip() or "none"
        if mode not in KEY_MODES:
            raise HostError(f"{self.keys}/mode is damaged; write none, optional or required into it")
        return mode

    def _set_key_mode(self, mode: str) -> None:
        os.makedirs(self.keys, self.keys_mode, exist_ok=True)
        replace(f"{self.keys}/mode", mode + "\n")


class Systemd(Host):
    """Uses the units of the packages (tools/systemd). Lines and flags that an operator added to their files stay."""

    SETTINGS = "/etc/madkv"
    UNITS = "/etc/systemd/system"
    KEYS = SETTINGS + "/keys"
    # systemd keeps the data of such units here, and makes the links in /var/lib/madkv anew at each start.
    PRIVATE = "/var/lib/private/madkv/"
    # The units run as users of their own, who cannot read root's cluster.key: systemd hands it to them.
    DROP_IN = f"[Service]\nLoadCredential=cluster.key:{KEYS}/cluster.key\nEnvironment=MADKV_KEYS={KEYS}\n"
    keys_mode = 0o755
    inspector = "madkv-inspect"

    def __init__(self) -> None:
        super().__init__("/var/lib/madkv/", self.KEYS)

    def prepare(self) -> None:
        if not os.path.isdir("/run/systemd/system"):
            raise HostError("systemd does not run there; write `run = tree` to do without it")
        self._require_program("s")

    def look(self, request: Request) -> dict[str, Any]:
        enabled = [os.path.basename(path).partition("@")[2].removesuffix(".service")
                   for path in glob.glob(f"{self.UNITS}/*.wants/madkv-*@*.service")]
        private = names_at(self.PRIVATE)
        machine = super().look({**request, "names": [*request["names"], *filter(NODE.fullmatch, enabled), *private]})
        for name, node in machine["nodes"].items():
            node["is_enabled"] = name in enabled
        running = [name for name in request["names"] if machine["nodes"][name].get("pid")]
        is_whole = all(map(self._is_readable, ["cluster", *running]))   # otherwise `apply` writes them again
        return {**machine, "manager_addrs": self._variable("MANAGER_ADDRS") if is_whole else "",
                "data": self.PRIVATE if private else self.data}

    def configure(self, request: Request) -> list[str]:
        variables = dict(request["cluster"])
        own = re.sub(r"--(protocol|far[_-]ms)[ =]+\S+", "", self._variable("MORE_FLAGS"))
        variables["MORE_FLAGS"] = " ".join([*variables["MORE_FLAGS"].split(), *own.split()])
        if "--key_tags" in "".join(map(read, glob.glob(f"{self.SETTINGS}/*.env"))):
            variables.pop("MANAGER_FLAGS", None)   # it is there already, perhaps by hand
        for variable in filter(self._variable, COMPATIBLE_WITH):
            variables.setdefault(variable, "")
        self._write("cluster", variables)
        for name, node in request.get("variables", {}).items():
            self._write(name, node)
        return []

    @staticmethod
    def _unit(name: str) -> str:
        return f"{PROGRAMS[name[0]]}@{name}.service"

    def _is_readable(self, stem: str) -> bool:
        """Whether systemd can read that file of settings. It knows only UTF-8 without a byte-order mark."""
        path = f"{self.SETTINGS}/{stem}.env"
        return os.path.exists(path) and encoding_of(read_bytes(path)) == "utf-8"

    def _variable(self, name: str) -> str:
        values = re.findall(rf"^{name}=(.*)$", read(f"{self.SETTINGS}/cluster.env"), re.M)
        return str(values[-1]).strip().strip("\"'") if values else ""

    def _write(self, stem: str, variables: dict[str, str]) -> None:
        path = f"{self.SETTINGS}/{stem}.env"
        kept = [line for line in read(path).splitlines() if line.partition("=")[0] not in variables]
        lines = [f"{name}={value}" for name, value in variables.items()] + kept
        os.makedirs(self.SETTINGS, exist_ok=True)
        replace(path, "\n".join(lines) + "\n", os.stat(path).st_mode & 0o777 if os.path.exists(path) else 0o644)

    def _directory(self, name: str) -> str:
        return (self.PRIVATE if os.path.isdir(self.PRIVATE + name) else self.data) + name

    def _installed(self, name: str, running: str = "") -> str:
        return running or shutil.which(PROGRAMS[name[0]]) or PROGRAMS[name[0]]

    def _start(self, name: str, request: Request) -> int:
        """Does not wait for the unit: a node tells systemd that it is ready only after others have started."""
        unit = self._unit(name)
        self.configure(request)
        self._write(name, request["nodes"][name]["variables"])
        run("systemctl", "enable", unit)
        earlier = {"0", self._last_end(unit)}
        run("systemctl", "start", "--no-block", unit)
        wait_until(lambda: name in self._running() or self._last_end(unit) not in earlier, START_TIMEOUT_S)
        return self._running().get(name, (0,))[0]

    @staticmethod
    def _last_end(unit: str) -> str:
        """When the unit's last process ended; "0" if it has not."""
        return run("systemctl", "show", "--value", "--property=ExecMainExitTimestampMonotonic", unit).strip()

    def _stop(self, names: list[str], for_good: bool) -> None:
        if for_good:
            run("systemctl", "disable", *map(self._unit, names))
        run("systemctl", "stop", *map(self._unit, names))
        if others := [name for name in self._running() if name in names]:
            raise HostError(f"{others[0]} runs, but not as {self._unit(others[0])}; stop that process")

    def _journal(self, name: str, lines: int, form: str) -> str:
        return run("journalctl", "--quiet", "--no-pager", "--no-hostname", "--utc", f"--output={form}",
                   f"--lines={lines or 'all'}", f"--unit={self._unit(name)}")

    def _log(self, name: str, lines: int) -> str:
        """A node leaves the times to the journal."""
        return self._journal(name, lines, "short-iso-precise")

    def _last_line(self, name: str) -> str:
        if not os.path.exists(f"{self.SETTINGS}/{name}.env"):
            return ""
        return cause_of_end(self._journal(name, 20, "cat").splitlines(), self._unit(name))

    def _drop_ins(self) -> list[str]:
        return [f"{self.UNITS}/{program}@.service.d/keys.conf" for program in PROGRAMS.values()]

    def _key_mode(self) -> str:
        if not all(map(os.path.exists, self._drop_ins())):
            return "none"
        return "optional" if re.search("--keys[_-]optional", self._variable("MORE_FLAGS")) else "required"

    def _set_key_mode(self, mode: str) -> None:
        flags = re.sub("--keys[_-]optional", "", self._variable("MORE_FLAGS")).split()
        self._write("cluster", {"MORE_FLAGS": " ".join(flags + ["--keys_optional"] * (mode == "optional"))})
        for path in self._drop_ins():
            if mode != "none":
                os.makedirs(os.path.dirname(path), exist_ok=True)
                replace(path, self.DROP_IN)
            elif os.path.exists(path):
                os.remove(path)
        run("systemctl", "daemon-reload")


def cause_of_end(journal: list[str], unit: str) -> str:
    """Picks the line of a unit's journal that says why it does not run: the program's last one, unless systemd could
    not start the program, or a signal killed it. A program that aborts (signal 6) has said why."""
    cause = ""
    for line in journal:
        if line.startswith(f"{unit}: "):
            if re.search(r": Failed (to load|at step) |code=(killed|dumped), status=(?!6/)", line):
                cause = line
        elif not re.match(r"(Start|Stopp)(ing|ed) |Failed to start |-- ", line):
            cause = line
    return cause or "".join(journal[-1:])


def serve(sent: str) -> None:
    """Carries out one request, and prints the answer as a line of JSON."""
    request = json.loads(sent)
    try:
        host: Systemd | Tree = Systemd() if request["run"] == "systemd" else Tree(request["prefixes"])
        if request.get("prepares"):
            host.prepare()
        if isinstance(host, Systemd):
            os.umask(0o022)   # the units' users read below /etc/madkv
        # A command whose operator was killed may still be at work here.
        lock = os.open("." if isinstance(host, Tree) else host.UNITS, os.O_RDONLY)
        fcntl.flock(lock, fcntl.LOCK_SH if request["command"] in ("look", "logs", "stored") else fcntl.LOCK_EX)
        print("\n" + json.dumps(getattr(host, request["command"])(request)))
    except (HostError, OSError) as error:
        sys.exit(str(error))
