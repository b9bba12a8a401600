"""Servers and managers under a service manager: what they tell it, and the units that start them."""

import contextlib
import os
import re
import shutil
import signal
import socket
import subprocess
import sys

import recipes
from harness import (END_TIMEOUT_S, EXIT_IDENTITY, EXIT_OK, EXIT_TOPOLOGY, EXIT_USAGE, HERE, Skip, nobody,
                     require_ends_well)
from lab import cluster as local
from lab.checks import WAIT_TIMEOUT_S, check_logs, require, wait_until
from lab.processes import execute, read, running, write

UNITS = {"madkv-manager@.service": "m.0", "madkv-server@.service": "s0.0"}
GIVES_UP_ON = {EXIT_USAGE, EXIT_IDENTITY, EXIT_TOPOLOGY}


def unit(name):
    """Text of a unit as the build made it, its continued lines joined."""
    return read(os.path.join(local.build_directory(), "tools", "systemd", name)).replace("\\\n", " ")


def command_of(name, variables, state):
    """What ExecStart of a unit comes to, with variables and specifiers filled in."""
    start = re.search(r"^ExecStart=(.*)$", unit(name), re.M)[1]
    start = start.replace("%S", state).replace("%i", UNITS[name])
    words = [variables[word[2:-1]] if word.startswith("${") else word for word in start.split()
             if not word.endswith("_FLAGS")]
    return [local.program_path(os.path.basename(words[0])), *words[1:]]


@contextlib.contextmanager
def started(command, place, notify):
    """A process whose NOTIFY_SOCKET is `notify`; what it says goes to a log of its own."""
    os.makedirs(place.path("logs"), exist_ok=True)
    log = place.path(f"logs/{os.path.basename(command[0])}.log")
    with open(log, "ab") as file, running(command, {"NOTIFY_SOCKET": notify}, stdout=file, stderr=file) as process:
        process.log = log
        yield process


def listener(name):
    """The socket of a service manager."""
    handle = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
    handle.bind("\0" + name[1:] if name.startswith("@") else name)
    handle.settimeout(WAIT_TIMEOUT_S)
    return handle


def check_lifetime(process, handle, address):
    """READY comes when it listens, STOPPING when it is told to end, and nothing else."""
    require(handle.recv(100) == b"READY=1", "the first word is not READY=1")
    host, port = address.split(":")
    socket.create_connection((host, int(port)), END_TIMEOUT_S).close()
    process.send_signal(signal.SIGTERM)
    require(handle.recv(100) == b"STOPPING=1", "the second word is not STOPPING=1")
    require(process.wait(END_TIMEOUT_S) == EXIT_OK, f"SIGTERM ended it with {process.returncode}")


def planned_variables(place, topology):
    """{node: variables}, as `cluster::plan` writes them for systemd."""
    nodes = " ".join(f"{name}:{port}/{p2p}" for name, (port, p2p) in topology.ports.items())
    path = write(place.path("cluster.hosts"), f"{local.HOST} {nodes}\n")
    done = recipes.run("cluster::plan", path, "systemd")
    files = dict(re.findall(r"^cat >/etc/madkv/(\S+)\.env <<'END'\n(.*?)^END$", done.stdout,
                            re.M | re.S))
    require(set(files) == {"cluster", *topology.names}, f"planned {done.stdout}")
    return {name: dict(line.split("=", 1) for line in (files["cluster"] + files[name]).splitlines())
            for name in topology.names}


def test_units_start_nodes_that_tell_when_they_serve(place):
    """Each ExecStart as it stands, with the variables that `cluster::plan` writes; by a socket with a
    path, and by an abstract one."""
    topology = local.Topology(1, 1, 1)
    variables = planned_variables(place, topology)
    with contextlib.ExitStack() as stack:
        for name, notify in (("madkv-manager@.service", place.path("notify")),
                             ("madkv-server@.service", f"@madkv-test-{os.getpid()}")):
            handle = stack.enter_context(listener(notify))
            command = command_of(name, variables[UNITS[name]], place.directory)
            process = stack.enter_context(started(command, place, notify))
            if "manager" in name:
                require(handle.recv(100) == b"READY=1", "the manager is not ready")
            else:
                check_lifetime(process, handle, topology.address("s0.0"))
    check_logs(place.path("logs"))


def test_server_is_process_1_of_a_container(place):
    """The kernel gives such a process only the signals that it asks for. Its directory is kept from other containers,
    though they have a process 1 as well."""
    if os.geteuid() != 0:
        raise Skip("a process list of its own needs root")
    container = ["unshare", "--pid", "--fork", "--kill-child", "--mount-proc", "--"]
    first, second = ([*container, *local.alone_command(nobody(), place.path("data"))] for _ in range(2))
    notify = place.path("notify")
    with listener(notify) as handle, started(first, place, notify) as process:
        require(handle.recv(100) == b"READY=1", "it does not serve")
        other = execute(second, timeout=END_TIMEOUT_S)
        require(other.status == EXIT_IDENTITY and "is in use by process" in other.stderr, f"{other}")
        os.kill(int(read(f"/proc/{process.pid}/task/{process.pid}/children")), signal.SIGTERM)
        require(process.wait(END_TIMEOUT_S) == EXIT_OK, f"SIGTERM ended it with {process.returncode}")


def test_node_that_was_just_started_ends_well(place):
    """Also the last one, which is paused before it can have a handler, and gets SIGTERM when the cluster stops."""
    with place.cluster(1, 1, 1) as cluster:
        for _ in range(5):
            require(cluster.terminate("s0.0") == EXIT_OK, "SIGTERM killed it")
            cluster.restart("s0.0")
        cluster.pause("s0.0")


def test_replicas_serve_inside_the_sandbox_of_their_unit(place):
    """What its lines forbid, the kernel refuses here as under systemd."""
    if (os.environ.get("MADKV_BUILD") or "rel") != "rel":
        raise Skip("sanitizers ask the kernel for more")
    path = place.path("unit")
    write(path, unit("madkv-server@.service"))
    sandbox = os.path.join(HERE, "sandbox.py")
    with place.cluster(before=[sys.executable, sandbox, path]) as cluster:
        client = cluster.client()
        require(client.call("PUT k v") == ["PUT k not_found"], "a wrong answer")
        cluster.kill(cluster.leader("s0"))
        require(client.call("GET k", timeout_s=WAIT_TIMEOUT_S) == ["GET k v"], "the write is gone")
    if shutil.which("systemd-analyze") is None:
        raise Skip("systemd-analyze is not installed: the filter of system calls was not applied")


def serve(place, address, closed="", streams=subprocess.DEVNULL):
    """A service of one with a directory, started by a shell that closes some of its streams. It heeds SIGHUP also
    where the tests run under nohup."""
    return running(["env", "--default-signal=HUP", "sh", "-c", f'exec "$@" {closed}', "sh",
                    *local.alone_command(address, place.path("data"))], stdin=streams, stdout=streams, stderr=streams)


def test_server_runs_without_standard_streams(place):
    """What it says goes nowhere then, and into none of its files."""
    address = nobody()
    for closed in ("2>&-", ">&- 2>&-", "<&- >&- 2>&-"):
        with serve(place, address, closed) as process, local.Client(address, flag="--server_addrs") as client:
            require(client.call("PUT k v")[0].startswith("PUT k "), f"{closed}: it does not serve")
            with open(place.path("data/LOCK"), "rb") as file:
                require(b"madkv" not in file.read(), f"{closed}: its lines are in LOCK")
            require_ends_well(process)


def test_hangup_ends_a_server_at_a_terminal_alone(place):
    """Elsewhere it comes from those who rotate logs."""
    address = nobody()
    with serve(place, address) as process, local.Client(address, flag="--server_addrs") as client:
        client.call("PUT k v")
        process.send_signal(signal.SIGHUP)
        require(client.call("GET k") == ["GET k v"], "it does not serve on")
        require_ends_well(process)
    ours, terminal = os.openpty()
    with serve(place, address, streams=terminal) as process, local.Client(address, flag="--server_addrs") as client:
        require(client.call("GET k") == ["GET k v"], "it does not serve at a terminal")
        process.send_signal(signal.SIGHUP)
        require(process.wait(END_TIMEOUT_S) == EXIT_OK, f"SIGHUP: {process.returncode}")
    os.close(ours)
    os.close(terminal)


def test_server_is_not_ready_before_its_managers(place):
    """It waits for them as long as it takes, tells nothing meanwhile, and can be ended."""
    flags = local.Topology(1, 1, 1).flags("s0.0", place.path("s0.0"))
    with listener(place.path("notify")) as handle, started(
            [local.program_path("madkv-server"), *flags], place, place.path("notify")) as process:
        wait_until("waiting", lambda: "waiting" in read(process.log))
        handle.setblocking(False)
        with contextlib.suppress(BlockingIOError):
            require(False, f"it told {handle.recv(100)} before it serves")
        require_ends_well(process)


def test_node_serves_though_nobody_hears_that_it_does(place):
    """A socket that is gone is said, once, and no reason to end."""
    address = nobody()
    with started(local.alone_command(address), place, place.path("gone")) as process:
        with local.Client(address, flag="--server_addrs") as client:
            require(client.call("PUT k v") == ["PUT k not_found"], "it does not serve")
        wait_until("told", lambda: "cannot be told READY=1" in read(process.log))
        require(read(process.log).count("cannot be told READY=1") == 1, "it did not say so once")


def test_units_are_well_formed_and_give_up_on_what_restarts_cannot_mend(place):
    """By systemd's own check; and the statuses are those of the programs."""
    for name in UNITS:
        prevented = re.search(r"^RestartPreventExitStatus=(.*)$", unit(name), re.M)[1]
        require(set(map(int, prevented.split())) == GIVES_UP_ON, f"{name}: {prevented}")
    if shutil.which("systemd-analyze") is None:
        raise Skip("systemd-analyze is not installed: units are not verified")
    for name, node in (*UNITS.items(), ("madkv-monitor.service", ""), ("madkv-redis.service", ""),
                       ("madkv-http.service", "")):
        text = re.sub(r"^ExecStart=\S+", "ExecStart=" + local.program_path(re.split("[@.]", name)[0]),
                      unit(name), flags=re.M)
        path = place.path(name.replace("@", "@" + node))
        write(path, text)
        done = execute(["systemd-analyze", "verify", path], joined=True, timeout=END_TIMEOUT_S)
        require(done.status == 0 and path not in done.stdout, f"{name}: {done.stdout}")
