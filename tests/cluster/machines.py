"""Machines for the tests of `apply`: each has its own address, processes, data, /etc and /var/lib.

They are namespaces inside the test's own network. `ssh` is a script that enters one, and systemd is a stand-in.
debian_machines.py has slower machines with the real programs.
"""

import contextlib
import os
import shutil
import subprocess

from harness import EXIT_OK, HERE, TOOL_TIMEOUT_S, Skip
from package_tests import Installed
from lab import cluster as local, network
from lab.checks import require
from lab.load import Service, judged_load
from lab.processes import execute, write
from lab.resident import resident

SSH = """#!/bin/sh
while [ "$1" = -o ]; do shift 2; done
read -r pid 2>/dev/null <"%s/$1.pid" || { echo "ssh: connect to host $1: No route to host" >&2; exit 255; }
exec nsenter --net=/proc/$pid/ns/net --mount=/proc/$pid/ns/mnt --pid=/proc/$pid/ns/pid_for_children -- sh -c "$2"
"""
# Process 1 of a machine. It waits for the end of its input, and so reaps the nodes.
INIT = """set -e
mkdir -p "$1/disk" "$1/var" "$1/etc/systemd/system"
cp /etc/ld.so.cache "$1/etc"
mount --bind "$1/disk" "$2"; mount --bind "$1/var" /var/lib; mount -t tmpfs tmpfs /run; mount --bind "$1/etc" /etc
mkdir -p /run/systemd/system
echo ready
cat
:"""
PROGRAMS = {"madkv-server": "server", "madkv-manager": "manager", "madkv-admin": "tools/admin",
            "madkv-monitor": "tools/monitor", "madkv-addresses": "tools/hosts", "madkv-inspect": "tools/inspect"}


def built_tree(path, source=local.ROOT, build=None):
    """A tree with the scripts of `source` and the programs of a build, which builds nothing."""
    shutil.copytree(os.path.join(source, "tools"), os.path.join(path, "tools"),
                    ignore=shutil.ignore_patterns("*.[ch]", "*.json", "*.md"))
    write(os.path.join(path, "meson.build"), "")
    write(os.path.join(path, "tools", "build"), "#!/bin/sh\n")
    for name, folder in PROGRAMS.items():
        os.makedirs(os.path.join(path, ".build", "rel", folder))
        os.symlink(local.program_path(name, None if name in ("madkv-addresses", "madkv-inspect") else build),
                   os.path.join(path, ".build", "rel", folder, name))
    return path


class Machines(contextlib.ExitStack):
    """Hosts that are named by letters, and a file of hosts for them. The test must be `in_own_network`."""

    def __init__(self, place, letters):
        super().__init__()
        if os.geteuid() != 0 or os.stat("/").st_uid != 0:
            raise Skip("machines of their own need root")
        self.place, self.file = place, place.path("cluster.hosts")
        self.net = self.enter_context(network.Network(letters))
        self.command, self.settings = [os.path.join(local.ROOT, "tools", "hosts", "remote")], ""
        self._inits = {}
        self._set_up(letters)

    def _set_up(self, letters):
        place = self.place
        self.settings = f"tree = {built_tree(place.path('tree'))}\ndata = {place.path('disk')}/\n"
        for folder in ("bin", "disk"):
            os.mkdir(place.path(folder))
        os.chmod(write(place.path("bin/ssh"), SSH % place.directory), 0o755)
        for name in ("systemctl", "journalctl"):
            os.symlink(os.path.join(HERE, "systemctl_stand_in"), place.path(f"bin/{name}"))
        os.environ["PATH"] = f"{place.path('bin')}:{os.environ['PATH']}"
        for letter in letters:
            self._boot(letter)

    def _boot(self, letter):
        init = local.start_with_parent(
            self.net.inside(letter, ["unshare", "--pid", "--fork", "--kill-child", "--mount-proc", "--", "bash", "-c",
                                     INIT, "init", self.place.path(letter), self.place.path("disk")]),
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self._inits[letter] = init
        self.callback(self.lose, letter)
        require(init.stdout.readline() == "ready\n", f"machine {letter} did not start")
        write(self.place.path(f"{self.net.hosts[letter]}.pid"), f"{init.pid}\n")

    def use_packages(self):
        """From now on all machines have what `meson install` installs, and no tree."""
        installed = Installed(self.place)
        os.environ.update(MADKV_TEST_PREFIX=installed.top, PATH=f"{installed.prefix}/bin:{os.environ['PATH']}")
        self.command, self.settings = ["madkv-cluster"], ""

    def lose(self, letter):
        """The machine dies with all its processes."""
        if init := self._inits.pop(letter, None):
            with contextlib.suppress(FileNotFoundError):
                os.remove(self.place.path(f"{self.net.hosts[letter]}.pid"))
            init.communicate()

    def shell(self, letter, command):
        """Returns what a shell command prints on a machine."""
        return execute(["ssh", self.net.hosts[letter], command]).succeeded()

    def nodes_on(self, letter):
        """The number of managers and servers that run there."""
        names = self.shell(letter, "cat /proc/[0-9]*/comm 2>/dev/null; :").split()
        return names.count("madkv-server") + names.count("madkv-manager")

    def describe(self, servers, partitions, managers="abc"):
        """Writes the file: replica i of each group is on the machine of the i-th letter."""
        lines = {}
        for group, letters in (("m", managers), *((f"s{number}", servers) for number in range(partitions))):
            for replica, letter in enumerate(letters):
                lines.setdefault(self.net.hosts[letter], []).append(f"{group}.{replica}")
        write(self.file, self.settings + "".join(f"{host} {' '.join(names)}\n" for host, names in lines.items()))

    def run(self, command, *words, status=EXIT_OK):
        """Returns all that a command on the file says."""
        return execute([*self.command, command, self.file, *words], joined=True,
                       timeout=TOOL_TIMEOUT_S, env={"MADKV_KEY_FILE": ""}).ended_with(status)

    def operate(self, script, timeout_s):
        """Runs a script for bash beside the file, up to its first failure."""
        return execute(["bash", "-exc", script], joined=True, timeout=timeout_s, cwd=self.place.directory)

    def apply(self, *layout):
        """One edit and one `apply`, after which a second one has nothing to do."""
        self.describe(*layout)
        said = self.run("apply", "--yes")
        require("Done: " in said and "not as the plan expected" not in said, said)
        require((again := self.run("apply")).startswith("Nothing to do"), again)
        return said

    def manager_addrs(self, managers="abc"):
        return ",".join(f"{self.net.hosts[letter]}:{3666 + replica}" for replica, letter in enumerate(managers))

    @contextlib.contextmanager
    def loaded(self, name="history"):
        """Clients and a resident call meanwhile, and are judged in the end."""
        os.environ["MADKV_KEY_FILE"] = os.path.join(os.path.dirname(self.file), "keys/admin.key")
        with Service(self.manager_addrs()) as service, resident(self.manager_addrs(), self.place.directory), \
                judged_load(self.place, service, name, clients=2, keys=20, prefix=name, pause_s=0.02) as load:
            load.wait(20)
            yield service
            load.wait_each(10)
