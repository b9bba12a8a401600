"""Containers without a container engine, made of namespaces by bubblewrap.

Each runs its command as process 1, without root, on a read-only root with this machine's /usr and the built programs.
Each gets an address that no earlier one had, and dnsmasq serves their names. Limits of memory are not enforced.
"""

import contextlib
import dataclasses
import http.client
import itertools
import os
import pickle
import re
import select
import shutil
import signal
import socket
import subprocess
import sys
import threading

from containers.page_blocks import FILES, blocks_below
from harness import TOOL_TIMEOUT_S, Skip, need_network
from lab import cluster as local, network
from lab.checks import require, wait_until
from lab.processes import children, execute, read, running, write

IMAGE_USER = re.search(r"^USER (\S+)$", read(f"{FILES}/Containerfile"), re.M)[1]
USER = "4321"   # who follows the page
PROGRAMS = ("madkv-admin", "madkv-client", "madkv-http", "madkv-manager", "madkv-monitor", "madkv-redis",
            "madkv-server")
# A test may shorten a wait for DNS by this factor, since its own DNS is late by so much less than 30 s.
HASTE = float(os.environ.get("MADKV_CONTAINERS_HASTE", "10"))
# Stands in for docker and kubectl, and passes their words and input to the test.
STUB = """#!{python} -IS
import os, pickle, socket, sys
given = sys.stdin.buffer.read() if {{"--stdin", "--filename=-"}} & set(sys.argv) else b""
with socket.create_connection({address}) as link:
    link.sendall(pickle.dumps((os.path.basename(sys.argv[0]), sys.argv[1:], given)))
    status, out, err = pickle.load(link.makefile("rb"))
sys.stdout.buffer.write(out)
sys.stderr.buffer.write(err)
sys.exit(status)
"""


class Refused(Exception):
    """docker or kubectl ends with that error."""


def call(*command, **options):
    return execute(command, timeout=TOOL_TIMEOUT_S, **options).succeeded()


def get(host, port, path):
    """The status and the text of an HTTP answer; 0 if none came."""
    with contextlib.closing(http.client.HTTPConnection(host, port, timeout=TOOL_TIMEOUT_S)) as connection:
        try:
            connection.request("GET", path)
            answer = connection.getresponse()
            return answer.status, answer.read().decode()
        except OSError as error:
            return 0, str(error)


@dataclasses.dataclass
class Spec:
    """What a file says of one container."""

    hostname: str
    command: list
    env: dict = dataclasses.field(default_factory=dict)
    mounts: list = dataclasses.field(default_factory=list)   # arguments of bwrap
    user: str = IMAGE_USER
    group: int = 0                                           # a further one
    dns_name: str = ""


class Container:
    """Starts at once, and ends with its runtime at the latest."""

    def __init__(self, runtime, spec):
        self.runtime, self.spec = runtime, spec
        self._space = f"{spec.hostname}.{next(runtime.numbers)}"
        self.address = runtime.net.add(self._space)
        self._log = runtime.place.path(f"logs/{self._space}.log")
        with open(self._log, "wb") as log:  # Linux shares processors by session, and real containers each get a share
            self.process = local.start_with_parent(self._inside(spec.command), stdin=subprocess.DEVNULL, stdout=log,
                                                   stderr=log, start_new_session=True)
        runtime.callback(self.stop, signal.SIGKILL)
        runtime.publish(spec.dns_name, self.address)

    def _inside(self, command):
        spec = self.spec
        user, _, group = spec.user.partition(":")
        system = [word for path in ("/usr", "/bin", "/lib", "/lib64", "/etc/resolv.conf", "/etc/alternatives")
                  for word in ("--ro-bind-try", path, path)]
        programs = [word for name in PROGRAMS for word in ("--ro-bind", local.program_path(name), f"/madkv/{name}")]
        return self.runtime.net.inside(self._space, [
            "bwrap", "--unshare-pid", "--as-pid-1", "--unshare-ipc", "--unshare-uts", "--hostname", spec.hostname,
            "--proc", "/proc", "--dev", "/dev", "--chmod", "1777", "/dev/shm",
            "--dir", "/etc", "--dir", "/madkv", *system, *programs, *spec.mounts,
            "--remount-ro", "/", "--chdir", "/",
            "setpriv", f"--reuid={user}", f"--regid={group or 0}", f"--groups={spec.group}", "--inh-caps=-all",
            "env", "-i", "PATH=/madkv:/usr/bin:/bin",
            *(f"{name}={value}" for name, value in spec.env.items()), *command])

    def execute(self, *command):
        """Runs a further command with the same network, mounts, user and environment."""
        return execute(self._inside(["timeout", str(TOOL_TIMEOUT_S), *command]))

    def answer(self, command, given=b""):
        """Likewise, for a stub."""
        done = subprocess.run(self._inside(["timeout", str(TOOL_TIMEOUT_S), *command]), input=given,
                              capture_output=True, check=False)
        return done.returncode, done.stdout, done.stderr

    def log(self):
        return read(self._log)

    def require_runs(self):
        require(self.process.poll() is None, f"{self.spec.hostname} has ended: {self.log()}")

    def wait_logged(self, text):
        def is_logged():
            has_ended = self.process.poll() is not None   # it may log the text and end in between
            return text in self.log() or has_ended and self.require_runs()
        wait_until(f"logged by {self.spec.hostname}: {text}", is_logged)

    def finish(self):
        """Requires that the command ends well by itself; returns what it said."""
        self.process.wait(TOOL_TIMEOUT_S)
        require(self.stop() == 0, f"{self.spec.command} failed: {self.log()}")
        return self.log()

    def stop(self, number=signal.SIGTERM):
        """Returns the exit status. Afterwards nothing answers at the address, not even with a refusal."""
        if self.process.poll() is None:
            wait_until("started", lambda: children(self.process.pid) or self.process.poll() is not None)
            for pid in children(self.process.pid):
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, number)
        status = self.process.wait(TOOL_TIMEOUT_S)
        if self._space in self.runtime.net.hosts:
            self.runtime.net.remove(self._space)
            self.runtime.publish(self.spec.dns_name, None)
        return status


class Runtime(contextlib.ExitStack):  # pylint: disable=too-many-instance-attributes
    """Moves the test into a network of its own, with a copy of the files and new keys in `folder`."""

    def __init__(self, place, search="test", dns_delay_s=0.0):
        super().__init__()
        need_network()
        if os.geteuid() != 0 or not all(map(shutil.which, ("bwrap", "dnsmasq", "kubectl", "docker-compose"))):
            raise Skip("containers need root, and the packages of `tools/deps test`")
        network.enter()
        self.place, self.net, self.numbers = place, network.Network([]), itertools.count()
        self._names, self._lock, self._delay_s = {}, threading.Lock(), dns_delay_s
        os.mkdir(place.path("logs"))
        self._dns = self._start_dns(search)
        self.folder = shutil.copytree(FILES, place.path("tools/containers"),
                                      ignore=shutil.ignore_patterns("keys", ".env", "disk"))
        self._stubs = self.enter_context(socket.create_server(("127.0.0.1", 0)))
        stub = STUB.format(python=sys.executable, address=self._stubs.getsockname())
        os.mkdir(place.path("bin"))
        for name, text in (("docker", stub), ("kubectl", stub), ("id", f"#!/bin/sh\necho {USER}"),
                           ("sleep", f'#!/bin/sh\nexec /bin/sleep "$(($1 * {1000 / HASTE:.0f}))e-3"')):
            write(place.path(f"bin/{name}"), text)
            os.chmod(place.path(f"bin/{name}"), 0o755)
        for _ in range(2):
            self.shell("cd ../..\n" + blocks_below("The image and the credentials")[0])

    def _start_dns(self, search):
        hosts, settings, log = (self.place.path(name) for name in ("hosts", "resolv.conf", "dns.log"))
        write(hosts, "")
        write(log, "")
        write(settings, f"nameserver {network.BRIDGE_ADDRESS}\nsearch {search}\noptions ndots:5\n")
        os.chmod(settings, 0o644)
        call("mount", "--bind", settings, "/etc/resolv.conf")   # only this test's mount namespace sees it
        dns = self.enter_context(running([
            "dnsmasq", "--no-daemon", "--conf-file=/dev/null", "--no-resolv", "--no-hosts",
            "--local=/#/", f"--addn-hosts={hosts}", f"--log-facility={log}"]))
        wait_until("started (dnsmasq)", lambda: hosts in read(log))
        return dns

    def docker(self, words, _given):
        """Each stub has such a method. It returns the status, stdout and stderr, or None for a silent success."""
        if words[0] == "run":
            rest = [word.replace("/keys", "keys") for word in words[words.index("madkv-admin") + 1:]]
            call(local.program_path("madkv-admin"), *rest, cwd=self.folder)

    def _serve_stub(self):
        with self._stubs.accept()[0] as link, link.makefile("rb") as request:
            program, words, given = pickle.load(request)
            try:
                answer = getattr(self, program)(words, given) or (0, b"", b"")
            except Refused as error:
                answer = 1, b"", f"{error}\n".encode()
            link.sendall(pickle.dumps(answer))

    def shell(self, script, fails=False):
        """Runs commands of the page in a new shell, and returns what they print."""
        log = self.place.path("shell.log")
        with open(log, "wb") as out, subprocess.Popen(
                ["bash", "-ec", script], cwd=self.folder, env={"PATH": f"{self.place.path('bin')}:/usr/bin:/bin"},
                stdin=subprocess.DEVNULL, stdout=out, stderr=out) as shell, contextlib.ExitStack() as stack:
            stack.callback(shell.kill)
            stack.callback(os.close, ended := os.pidfd_open(shell.pid))
            while ended not in select.select([self._stubs, ended], [], [])[0]:
                self._serve_stub()
        require((shell.returncode != 0) == fails, f"{script}ended with {shell.returncode}: {read(log)}")
        return read(log)

    def twice(self, script):
        self.shell(script)
        return self.shell(script)

    def follow(self, heading):
        """Runs each block of a section of the page, and then again."""
        for block in blocks_below(heading):
            self.twice(block)

    def publish(self, name, address):
        """After the delay of DNS the name has that address, or none."""
        def change(number):
            with self._lock:
                self._names[name] = max(self._names.get(name, (-1, None)), (number, address))
                write(self.place.path("hosts.new"),
                      "".join(f"{at} {known}\n" for known, (_, at) in self._names.items() if at))
                os.rename(self.place.path("hosts.new"), self.place.path("hosts"))
                self._dns.send_signal(signal.SIGHUP)
        if name:
            timer = threading.Timer(self._delay_s, change, [next(self.numbers)])
            timer.start()
            self.callback(timer.join)
            self.callback(timer.cancel)

    def volume(self, name, mode, group=0):
        """The path of a volume. A new one belongs to root, and has a lost+found."""
        path = self.place.path(f"volumes/{name}")
        if not os.path.exists(path):
            os.makedirs(f"{path}/lost+found", 0o700)
            os.chown(path, 0, group)
            os.chmod(path, mode)
        return path

    def memory(self):
        """The path of a new file system in memory."""
        path = self.place.path(f"memory/{next(self.numbers)}")
        os.makedirs(path)
        call("mount", "-t", "tmpfs", "tmpfs", path)
        self.callback(call, "umount", path)
        return path
