"""A local cluster of real processes, for the tests, the demo and `just up`.

    with Cluster(managers=3, partitions=2, rf=3) as cluster:
        client = cluster.client()
        client.call("PUT k v")              # ["PUT k not_found"]
        victim = cluster.leader("s0")       # "s0.1", as STATUS says
        cluster.kill(victim)                # SIGKILL
        cluster.restart(victim)             # same flags, same directory

Nodes are named as everywhere: `m.<replica>` and `s<partition>.<replica>`; groups `m`, `s0`, ...
Nothing outlives the process that made a Cluster, even if it is killed: each child asks the kernel
to be killed with it. Nothing here sleeps in the hope that a node is ready by then; what waits,
polls STATUS (through madkv-monitor) against a deadline. The lab also takes the names of
tools/hosts/programs.py and loopback.py from here.

`MADKV_BUILD` names the build directory whose programs are run (rel), `MADKV_KEEP=1` keeps the
temporary directory with data and logs, `MADKV_PROTOCOL` picks the servers' protocol where the caller
does not.
"""

import contextlib
import itertools
import os
import select
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time

sys.path.append(os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "hosts"))
from layout import CHAIN, MULTIPAXOS, PROTOCOLS, QUEPAXA, RAFT
from loopback import HOST, Topology, free_ports, protocol_of_environment
from programs import (EXIT_IDENTITY, EXIT_PORT_IN_USE, EXIT_USAGE, LOG_TAIL_LINES, POLL_INTERVAL_S, PORT_TRIES_MAX, ROOT,
                      START_TIMEOUT_S, ClusterError, NodeExited, address_problems, build_directory,
                      describe_status, monitor_command, nodes_in, program_path, read_status, start_with_parent,
                      with_parent)

__all__ = ["CHAIN", "ClusterError", "EXIT_IDENTITY", "EXIT_PORT_IN_USE", "EXIT_USAGE", "HOST", "LOG_TAIL_LINES",
           "MULTIPAXOS", "NodeExited", "POLL_INTERVAL_S", "PORT_TRIES_MAX", "PROTOCOLS", "QUEPAXA", "RAFT", "ROOT",
           "START_TIMEOUT_S", "Topology", "address_problems", "build_directory", "describe_status", "free_ports",
           "monitor_command", "nodes_in", "program_path", "protocol_of_environment", "read_status", "start_with_parent",
           "with_parent"]

STOP_TIMEOUT_S = 10.0     # from SIGTERM to SIGKILL
# One of each thread that every node has, and that answers STATUS unless it is busy.
THREAD_FIGURES = ("proposer.state", "acceptor.chosen_slot", "applier.applied_slot")


class GroupUnseen(ClusterError):
    """A STATUS picture lacks a group: without the managers' map, the monitor shows no servers."""


class CallTimeout(ClusterError):
    """No complete answer in time. The call is still on its way: `Client.receive` waits on."""


class ClientGone(ClusterError):
    """The client program ended, or closed its output, in the middle of a call."""


def socket_flags(name):
    """A node's flags for what MADKV_PEER_SOCKETS says: libzmq, builtin, or mixed: libzmq for each second replica."""
    kind = os.environ.get("MADKV_PEER_SOCKETS")
    if kind == "mixed":
        kind = ("builtin", "libzmq")[int(name.split(".")[1]) % 2]
    return ["--peer_sockets", kind] if kind else []


def alone_command(address, backer_path="none", build=None):
    """Command of a whole service in one process: a server without managers."""
    return [program_path("madkv-server", build), "--manager_addrs", "none", "--api_listen", address,
            "--backer_path", backer_path]


def is_complete(node):
    """Whether that node of a picture has told all figures. It leaves out those of a thread that is busy for 300 ms."""
    return all(name in node["figures"] for name in THREAD_FIGURES)


def all_complete(nodes):
    """Likewise, each of them that is up."""
    return all(is_complete(node) for node in nodes if node["up"])


def pause_child(pid):
    """SIGSTOP to a child of this process. Returns once all its threads have stopped: until then they may answer."""
    os.kill(pid, signal.SIGSTOP)
    os.waitid(os.P_PID, pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)


def signal_group(process, number):
    """Sends a signal to a node and its children, unless it has ended: its id may be another's by now."""
    if process.returncode is None:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, number)


def catches(pid, number):
    """Whether a process has a handler for that signal by now."""
    with open(f"/proc/{pid}/status", encoding="utf-8", errors="replace") as status:
        caught = next(line for line in status if line.startswith("SigCgt:"))
    return int(caught.split()[1], 16) >> (number - 1) & 1 == 1


def wait_for_handler(process):
    """Waits until a node that was just started has its handler of SIGTERM. Before that, the signal would kill it."""
    deadline = time.monotonic() + STOP_TIMEOUT_S
    while process.poll() is None and not catches(process.pid, signal.SIGTERM) and time.monotonic() < deadline:
        process.send_signal(signal.SIGCONT)  # it may have been paused
        time.sleep(POLL_INTERVAL_S)


class Client:
    """A madkv-client that stays, driven through its stdin and stdout.

    Text is UTF-8; other bytes pass through as surrogate escapes. One call at a time; not for use
    by two threads at once.
    """

    def __init__(self, addrs, args=(), build=None, log=None, *, flag="--manager_addrs"):
        """`args`: further flags. `log`: file for stderr, else it is discarded.

        `flag`: what `addrs` are; --server_addrs for a service without managers.
        """
        command = [program_path("madkv-client", build), flag, addrs, *args]
        with contextlib.ExitStack() as stack:
            stderr = stack.enter_context(open(log, "ab")) if log else subprocess.DEVNULL
            # A session of its own: Ctrl-C is for the one who drives it, who then closes it.
            self.process = start_with_parent(
                command, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                stderr=stderr, bufsize=0, start_new_session=True)
        self._unread = bytearray()
        self._answer = None   # lines of the answer under way, or None between calls

    def send(self, line):
        """Write one call. Its answer has to be received before the next one is sent."""
        if self._answer is not None:
            raise ClusterError("a call is still without its answer")
        self._answer = []
        try:
            self._write(line.encode("utf-8", "surrogateescape") + b"\n")
        except BrokenPipeError as error:
            raise self._gone() from error

    def receive(self, timeout_s=60.0):
        """Lines of the answer of the call under way. CallTimeout leaves it under way."""
        deadline = time.monotonic() + timeout_s
        while not self._answer or not self._is_complete():
            self._answer.append(self._read_line(deadline))
        answer, self._answer = self._answer, None
        return answer

    def call(self, line, timeout_s=60.0):
        """Send one call and return the lines of its answer."""
        self.send(line)
        return self.receive(timeout_s)

    def received_bytes(self, timeout_s):
        """How many bytes of an answer are there, after `timeout_s` seconds or the first one."""
        if not self._unread and not self._answer:
            ready, _, _ = select.select([self.process.stdout], [], [], timeout_s)
            if ready:
                self._fill()
        return len(self._unread) + sum(len(line) + 1 for line in self._answer or ())

    def close(self, timeout_s=STOP_TIMEOUT_S):
        """End the program, with STOP if it is between calls, and return its exit status."""
        if self.process.poll() is None and self._answer is None:
            with contextlib.suppress(ClusterError, BrokenPipeError):
                self.call("STOP", timeout_s)
        with contextlib.suppress(OSError):
            self.process.stdin.close()
        try:
            return self.process.wait(timeout_s if self._answer is None else 0)
        except subprocess.TimeoutExpired:
            return self.kill()
        finally:
            self.process.stdout.close()

    def kill(self):
        """End the program at once and return its exit status."""
        self.process.kill()
        return self.process.wait()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def _write(self, data):
        view = memoryview(data)
        while view:
            view = view[self.process.stdin.write(view):]

    def _is_complete(self):
        """A Scan's answer goes on until it ends or fails; every other answer is one line.

        Between BEGIN and END only pairs stand, and those are indented.
        """
        first, last = self._answer[0], self._answer[-1]
        if first.startswith("SCAN ") and first.endswith(" BEGIN"):
            return len(self._answer) > 1 and not last.startswith("  ")
        return True

    def _read_line(self, deadline):
        while (end := self._unread.find(b"\n")) < 0:
            left_s = deadline - time.monotonic()
            ready, _, _ = select.select([self.process.stdout], [], [], max(left_s, 0))
            if ready:
                self._fill()
            elif left_s <= 0:
                raise CallTimeout("no answer in time")
        line = self._unread[:end].decode("utf-8", "surrogateescape")
        del self._unread[:end + 1]
        return line

    def _fill(self):
        data = os.read(self.process.stdout.fileno(), 1 << 16)
        if not data:
            raise self._gone()
        self._unread += data

    def _gone(self):
        with contextlib.suppress(subprocess.TimeoutExpired):
            self.process.wait(1)
        return ClientGone(f"the client ended with {describe_status(self.process.poll())}")


class Cluster:
    """Managers and servers on loopback ports the kernel chose, with storage in a temporary directory.

    Used as a context manager, or by `start` and `stop`. A method that takes a node takes its name.
    """

    def __init__(self, managers=3, partitions=2, rf=3, *, build=None, manager_args=(),
                 server_args=(), env=None, directory=None, network=None, disks=None, protocol=None, ports=None,
                 hosts=None, before=()):
        """`manager_args`, `server_args`: further flags. `env`: additions to the environment.

        `directory`: where data and logs go, made if missing and never removed; else a temporary one.
        `ports`: of a cluster that was founded before, as Topology takes them; its data in `directory` are kept.
        `network`: a network.Network that gives each node an address; else all are on loopback.
        `hosts`: {node: name or address} in place of loopback's number.
        `disks`: a disks.Disks that makes the nodes' disks fail when told.
        `protocol`: the servers'; else what MADKV_PROTOCOL says.
        `before`: begins each node's command: a program that becomes the node, such as prlimit.
        """
        self.topology = Topology(managers, partitions, rf, ports={},
                                 hosts=network.hosts if network else hosts, protocol=protocol)
        self.network = network
        self.disks = disks
        self.build = build      # of the monitor, of clients, and of nodes that `restart` gave no other
        self.directory = None
        self._given_directory = directory
        self._given_ports = ports
        self._args = {"m": list(manager_args), "s": list(server_args)}
        self._env = dict(env or {})
        self._before = list(before)
        self._builds = {}       # name -> build of a node that `restart` gave another
        self._moved = {}        # name -> flags of a node that `move` gave others
        self._machines = {}     # name -> machine of the network that `move` gave a node
        self._processes = {}    # name -> Popen of the last start
        self._held = []         # sockets that keep the nodes' ports
        self._ended = set()     # names whose end we brought about
        self._clients = []

    # -- the whole cluster

    def start(self, timeout_s=START_TIMEOUT_S):
        """Start all nodes and wait until every group has a leader and every replica is up."""
        self._make_directory()
        try:
            if self._given_ports:
                self.prepare()
                return self._start_nodes(timeout_s)
            for _ in range(PORT_TRIES_MAX - 1):
                try:
                    return self._start_on_free_ports(timeout_s)
                except NodeExited as error:
                    if error.status != EXIT_PORT_IN_USE:
                        raise
                self._end_processes(graceful=False)
            return self._start_on_free_ports(timeout_s)
        except BaseException:
            self.stop(graceful=False)
            raise

    def prepare(self):
        """In place of `start`, where `ports` are given: starts no node, and `restart` starts each when it is called."""
        self._make_directory()
        self.topology.ports = self._given_ports
        self._hold_ports()
        self._make_folders()

    def _make_directory(self):
        if self._given_directory:
            os.makedirs(self._given_directory, exist_ok=True)
        self.directory = self._given_directory or tempfile.mkdtemp(prefix="madkv-")

    def _make_folders(self):
        for folder in ("data", "logs"):
            os.makedirs(os.path.join(self.directory, folder), exist_ok=True)

    def _start_on_free_ports(self, timeout_s):
        # Another choice of ports is another cluster: its nodes get fresh directories.
        for folder in ("data", "logs"):
            shutil.rmtree(os.path.join(self.directory, folder), ignore_errors=True)
        self._make_folders()
        self.topology.ports = self.topology.choose_ports()
        self._hold_ports()
        return self._start_nodes(timeout_s)

    def _hold_ports(self):
        """While a node is down nobody else gets its port. A socket that does not listen is not in its way."""
        for port in itertools.chain.from_iterable(self.topology.ports.values()):
            with contextlib.suppress(OSError):  # somebody was quicker, and the node will say so
                self._hold_port(port)

    def _hold_port(self, port):
        holder = socket.socket(socket.AF_INET, socket.SOCK_STREAM)
        self._held.append(holder)
        holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        holder.bind((HOST, port))
        return holder.getsockname()[1]

    def take_ports(self, count):
        """Free ports for nodes that come later, held in the same way from the moment that the kernel picks them."""
        return [self._hold_port(0) for _ in range(count)]

    def _start_nodes(self, timeout_s):
        for name in self.names:
            self._spawn(name)
        self.wait_healthy(timeout_s)
        return self

    def stop(self, graceful=True):
        """End everything and remove a temporary directory. Returns {node: exit status}.

        Statuses are those of nodes that were still running; a node that needed SIGKILL shows it.
        """
        try:
            for client in self._clients:
                client.kill()
            self._clients = []
            return self._end_processes(graceful)
        finally:
            if self.directory and os.environ.get("MADKV_KEEP") == "1":
                print(f"madkv: kept {self.directory}", file=sys.stderr)
            elif self.directory and not self._given_directory:
                shutil.rmtree(self.directory, ignore_errors=True)
            self.directory = None

    def _end_processes(self, graceful):
        running = {name: process for name, process in self._processes.items()
                   if process.poll() is None}
        for process in running.values() if graceful else ():
            wait_for_handler(process)
        for process in running.values():
            signal_group(process, signal.SIGTERM if graceful else signal.SIGKILL)
            signal_group(process, signal.SIGCONT)
        deadline = time.monotonic() + STOP_TIMEOUT_S
        for process in running.values():
            try:
                process.wait(max(deadline - time.monotonic(), 0))
            except subprocess.TimeoutExpired:
                os.killpg(process.pid, signal.SIGKILL)
                process.wait()
        self._processes = {}
        self._ended = set()
        while self._held:
            self._held.pop().close()
        return {name: process.returncode for name, process in running.items()}

    def __enter__(self):
        return self.start()

    def __exit__(self, kind, *_):
        self.stop(graceful=kind is None)

    # -- what is there

    @property
    def names(self):
        """Names of all nodes, managers first."""
        return self.topology.names

    @property
    def manager_addrs(self):
        """The list that clients are given."""
        return self.topology.manager_addrs

    @property
    def servers(self):
        """Names of all servers."""
        return [name for name in self.names if name[0] == "s"]

    def command(self, program, *words, build=None):
        """Command that runs a client program, such as madkv-admin, on this cluster."""
        return [program_path(program, build), "--manager_addrs", self.manager_addrs, *words]

    def data_path(self, name):
        """Storage directory of a node."""
        return os.path.join(self.directory, "data", name)

    def log_path(self, name):
        """File with a node's (or client's) output, over all its starts."""
        return os.path.join(self.directory, "logs", name + ".log")

    def log(self, name):
        """Text of a node's log."""
        with open(self.log_path(name), encoding="utf-8", errors="replace") as log:
            return log.read()

    def pid(self, name):
        """Process id of a node's last start."""
        return self._processes[name].pid

    def is_running(self, name):
        """Was the node's process started, and has it not ended? A stopped (paused) one has not."""
        return name in self._processes and self._processes[name].poll() is None

    def exit_status(self, name):
        """Exit status of a node that ended (negative: the signal), None while it runs."""
        return self._processes[name].poll()

    def check(self):
        """Raise NodeExited if a node ended that nobody here ended."""
        for name, process in self._processes.items():
            if name not in self._ended and process.poll() is not None:
                tail = "\n".join(self.log(name).splitlines()[-LOG_TAIL_LINES:])
                raise NodeExited(name, process.returncode, tail)

    # -- one node

    def kill(self, name):
        """SIGKILL; returns once the process is gone."""
        self._ended.add(name)
        process = self._processes[name]
        signal_group(process, signal.SIGKILL)
        process.wait()

    def kill_all(self):
        """SIGKILL every node, all before any is waited for."""
        self._ended.update(self.names)
        for process in self._processes.values():
            signal_group(process, signal.SIGKILL)
        for process in self._processes.values():
            process.wait()

    def terminate(self, name, timeout_s=STOP_TIMEOUT_S):
        """SIGTERM; returns the exit status."""
        self._ended.add(name)
        process = self._processes[name]
        if process.returncode is not None:
            raise ClusterError(f"{name} had ended with status {process.returncode} before SIGTERM")
        wait_for_handler(process)
        signal_group(process, signal.SIGTERM)
        return process.wait(timeout_s)

    def pause(self, name):
        """SIGSTOP: connections stay open, nothing is answered."""
        pause_child(self.pid(name))

    def resume(self, name):
        """SIGCONT."""
        os.killpg(self.pid(name), signal.SIGCONT)

    def restart(self, name, args=(), env=None, build=None):
        """Start a node that ended again, on its directory and ports. Does not wait for it.

        `args`, `env`: additions for this start only. `build`: whose programs the node runs from now on.
        """
        if self.is_running(name):
            raise ClusterError(f"{name} is still running")
        self._ended.discard(name)
        self._builds[name] = build or self._builds.get(name, self.build)
        self._spawn(name, args, env)

    def move(self, name, ports, flags, data=None, machine=None):
        """The node, which must have ended, is at other ports from now on, and is started with these flags on the
        directory `data`, or on an empty one. `machine`: of the network, where it lives from now on."""
        shutil.rmtree(self.data_path(name), ignore_errors=True)
        if data:
            os.rename(data, self.data_path(name))
        self.topology.ports[name] = list(ports)
        if machine:
            self.topology.hosts = {**self.topology.hosts, name: self.network.hosts[machine]}
            self._machines[name] = machine
        self._moved[name] = list(flags)
        self.restart(name)

    def set_flags(self, name, flags):
        """The node is started with these flags from now on."""
        self._moved[name] = list(flags)

    def add(self, name, ports, flags):
        """Starts a server that the cluster has not had, or not any more, with these flags on an empty directory."""
        self._keep_flags()
        self.topology.names.append(name)
        self.move(name, ports, flags, machine=name if self.network else None)

    def remove(self, name):
        """Ends a server that is not in use any more. Its directory stays."""
        self._keep_flags()
        if self.is_running(name) and (status := self.terminate(name)) != 0:
            raise ClusterError(f"SIGTERM ended {name} with {describe_status(status)}")
        self.topology.names.remove(name)

    def replace(self, name, ports, flags):
        """`move` to an empty directory. From their next start, the other nodes' flags name its new addresses."""
        self._keep_flags()
        moved = {f"{HOST}:{old}": f"{HOST}:{new}" for old, new in zip(self.topology.ports[name], ports)}
        for other in self._moved.values():
            for at in (at + 1 for at, flag in enumerate(other) if flag in ("--manager_addrs", "--peer_addrs")):
                other[at] = ",".join(moved.get(address, address) for address in other[at].split(","))
        self.move(name, ports, flags)

    def set_aside(self, name):
        """A server is not in use any more. Its directory stays, and if it runs it is left running."""
        self._keep_flags()
        self.topology.names.remove(name)

    @property
    def aside(self):
        """Names of the servers that were in use once."""
        return [name for name in self._processes if name not in self.names]

    def take_back(self, name):
        """Such a server is in use again, with its old flags and directory. Starts it unless it runs."""
        self.topology.names.append(name)
        if not self.is_running(name):
            self.restart(name)

    def _keep_flags(self):
        """Before servers come or go: the flags of the other nodes stay as they are."""
        self.topology.keep_founders()
        for name in self.names:
            self._moved.setdefault(name, self.topology.flags(name, self.data_path(name)))

    def before(self, _name):
        """Begins a node's command."""
        return self._before

    def _spawn(self, name, args=(), env=None):
        flags = self._moved.get(name) or self.topology.flags(name, self.data_path(name))
        command = [*self.before(name), program_path(self.topology.program(name), self._builds.get(name, self.build)),
                   *flags, *socket_flags(name), *self._args[name[0]], *args]
        if self.network:
            command = self.network.inside(self._machines.get(name, name), command)
        disk = self.disks.env(name, self.data_path(name)) if self.disks else {}
        with open(self.log_path(name), "ab") as log:
            self._processes[name] = start_with_parent(
                command, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                start_new_session=True, cwd=self.directory,
                env={**os.environ, **self._env, **disk, **(env or {})})

    # -- STATUS

    def status(self):
        """The cluster as STATUS tells it (madkv-monitor --json), or None if nobody tells."""
        return read_status(self.manager_addrs, self.build)

    def wait_for(self, what, condition, timeout_s=START_TIMEOUT_S):
        """Poll STATUS until `condition(status)` is true, and return its value.

        Raises ClusterError, naming `what`, when time is up, and NodeExited if a node ends.
        """
        deadline = time.monotonic() + timeout_s
        while True:
            self.check()
            status = self.status()
            self.check()
            with contextlib.suppress(GroupUnseen):
                if status is not None and (value := condition(status)):
                    return value
            if time.monotonic() > deadline:
                reason = status.get("reason") if status else "no answer to STATUS"
                raise ClusterError(f"not {what} within {timeout_s:g} s: {reason}")
            time.sleep(POLL_INTERVAL_S)

    def wait_healthy(self, timeout_s=START_TIMEOUT_S):
        """Wait until the monitor calls the cluster healthy by complete answers; returns the status."""
        def find(status):
            return status["healthy"] and all_complete(nodes_in(status).values()) and status
        return self.wait_for("healthy", find, timeout_s)

    def leader(self, group, timeout_s=START_TIMEOUT_S, other_than=None):
        """Name of the leader of `group`, waiting until STATUS names a live one.

        The process id STATUS gives has to be that of the process this cluster started, so that
        whoever kills the leader knows what he killed. `other_than`: a name that is not taken.
        """
        def find(status):
            for entry in status["groups"]:
                if entry["group"] == group and entry["leader"] is not None:
                    name = f"{group}.{entry['leader']}"
                    if name != other_than and self._says_it_leads(name, entry["replicas"]):
                        return name
            return None
        return self.wait_for(f"led ({group})", find, timeout_s)

    def _says_it_leads(self, name, replicas):
        return any(replica["node"] == name and replica["up"] and replica["role"] == "leader"
                   and replica["pid"] == self.pid(name) for replica in replicas)

    # -- clients

    def client(self, args=(), name=None):
        """A new Client, ended with the cluster at the latest. `name`: of its log."""
        log = self.log_path(name or f"client.{len(self._clients)}")
        client = Client(self.manager_addrs, args, self.build, log)
        self._clients.append(client)
        return client
