"""Containers without a container engine, made of namespaces by bubblewrap.

Each runs its command as process 1, without root, on a read-only root with this machine's /usr and the built programs.
Each gets an address that no earlier one had, and dnsmasq serves their names. Limits of memory are not enforced.
"""

import contextlib
import dataclasses
import http.client
import itertools
import os
import re
import shutil
import signal
import subprocess
import threading

from harness import TOOL_TIMEOUT_S, Skip, need_network
from lab import cluster as local, network
from lab.checks import require, wait_until
from lab.processes import children, execute, read, running, write

FILES = os.path.join(local.ROOT, "tools", "containers")
IMAGE_USER = re.search(r"^USER (\S+)$", read(f"{FILES}/Containerfile"), re.M)[1]
PROGRAMS = ("madkv-admin", "madkv-client", "madkv-manager", "madkv-monitor", "madkv-redis", "madkv-server")
# A test may shorten a wait for DNS by this factor, since its own DNS is late by so much less than 30 s.
HASTE = float(os.environ.get("MADKV_CONTAINERS_HASTE", "10"))


def call(*command, **options):
    return execute(command, timeout=TOOL_TIMEOUT_S, **options).succeeded()


def commands_below(heading):
    """The code blocks of a section of the page, each as a list of commands."""
    section = re.search(rf"^#+ {heading}\n(.*?)^#", read(f"{FILES}/../docs/containers.md"), re.M | re.S)[1]
    return [block.replace("\\\n", "").splitlines() for block in re.findall(r"```sh hosts\n(.*?)```", section, re.S)]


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
        with open(self._log, "wb") as log:
            self.process = local.start_with_parent(self._inside(spec.command), stdin=subprocess.DEVNULL, stdout=log,
                                                   stderr=log)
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
            "--proc", "/proc", "--dev", "/dev", "--dir", "/etc", "--dir", "/madkv", *system, *programs, *spec.mounts,
            "--remount-ro", "/", "--chdir", "/",
            "setpriv", f"--reuid={user}", f"--regid={group or 0}", f"--groups={spec.group}", "--inh-caps=-all",
            "env", "-i", "PATH=/madkv:/usr/bin:/bin",
            *(f"{name}={value}" for name, value in spec.env.items()), *command])

    def execute(self, *command):
        """Runs a further command with the same network, mounts, user and environment."""
        return execute(self._inside(["timeout", str(TOOL_TIMEOUT_S), *command]))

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
        self.folder = shutil.copytree(FILES, place.path("containers"), ignore=shutil.ignore_patterns("keys"))
        for line in commands_below("The image and the credentials")[0][2:]:
            self.shell(line)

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

    def shell(self, line):
        """Runs a command of the page. One in `docker run` runs on this machine."""
        line = re.sub(r"^docker run .* madkv-admin (.*) /keys", rf"{local.program_path('madkv-admin')} \1 keys", line)
        return call("sh", "-ec", line, cwd=self.folder)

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
