"""Machines that boot Debian 12: systemd is process 1, sshd listens, and dpkg installs MadKV's real package.

Each is a set of namespaces over an overlay of one image that debootstrap made. It has a control group of its own,
without limits, and cannot write the kernel's settings. The operator has a machine, too.
"""

import contextlib
import functools
import glob
import os
import re
import shlex
import shutil
import signal
import subprocess
import tempfile

import releases
from harness import EXIT_OK, TOOL_TIMEOUT_S, Skip, in_own_network
from machines import Machines
from package_tests import PACKAGES_TIMEOUT_S, QUICK_PACKAGES, built_packages, packages_locked
from lab import cluster as local
from lab.checks import require, wait_until
from lab.processes import children, execute, read, write

OPERATOR = "o"
USER = "ops"   # has a sudo that asks nothing
IMAGE = os.path.join(local.ROOT, ".build", "debian")
PACKAGE = "madkv_tested.deb"   # the copy in a test's own directory
SYSTEM = ["systemd", "systemd-sysv", "dbus", "libpam-systemd", "openssh-server", "sudo"]
# Runs as process 1. Its parameters: the image, the machine's directory, its control group.
BOOT = """set -e
echo 0 >"$3/cgroup.procs"
cd "$2"
mount -t overlay -o "lowerdir=$1,upperdir=disk,workdir=work" overlay root
mount --bind home root/root
cd root
mount -t proc proc proc
for path in proc/sys proc/sysrq-trigger; do [ ! -e $path ] || mount --bind -o ro $path $path; done
mount -t sysfs -o ro sysfs sys
mount -t tmpfs -o mode=755 tmpfs dev
for name in null zero full random urandom tty; do cp -a /dev/$name dev; done
mkdir dev/pts .old
mount -t devpts -o newinstance,ptmxmode=666 devpts dev/pts
ln -s pts/ptmx dev/ptmx
pivot_root . .old
umount --lazy .old
rmdir .old
mount --make-rshared /   # as on a real machine; else no unit gets its credentials
exec unshare --cgroup sh -c 'mount -t cgroup2 cgroup2 /sys/fs/cgroup &&
    exec setpriv --bounding-set -sys_module,-sys_time,-sys_rawio,-wake_alarm,-syslog,-audit_control \\
        env -i container=madkv-test /sbin/init'
"""


def control_groups():
    """Where this process's control group is, in the hierarchy of version 2; "" if there is none."""
    mounted = re.search(r"^\S+ (\S+) cgroup2 rw", read("/proc/mounts"), re.M)
    own = re.search(r"^0::(.*)$", read("/proc/self/cgroup"), re.M)
    return mounted[1] + own[1] if mounted and own else ""


def prepare():
    """Builds the package and the image, or skips the test. It needs Debian's mirror, unless the image is there.
    Returns the package's path."""
    if os.geteuid() != 0:
        raise Skip("machines of their own need root")
    if not os.access(control_groups(), os.W_OK) or "overlay" not in read("/proc/filesystems"):
        raise Skip("systemd needs a control group of version 2 that may be written, and its machines need overlayfs")
    if not shutil.which("debootstrap"):
        raise Skip("debootstrap is not installed")
    if "VERSION_CODENAME=bookworm" not in read("/etc/os-release"):
        raise Skip("the machines run Debian 12, so the package must be built on Debian 12")
    package = next(path for path in built_packages() if os.path.basename(path).startswith("madkv_"))
    depends = execute(["dpkg-deb", "-f", package, "Depends"]).succeeded()
    wanted, listed = ",".join(SYSTEM + re.findall(r"(?:^|, )([\w.+-]+)", depends)), IMAGE + ".packages"
    if os.path.exists(listed) and read(listed) == wanted:
        return package
    write(listed, "")
    shutil.rmtree(IMAGE, ignore_errors=True)
    done = execute(["unshare", "--mount", "debootstrap", "--variant=minbase", f"--include={wanted}", "bookworm", IMAGE],
                   joined=True, timeout=PACKAGES_TIMEOUT_S)
    if "Failed getting release file" in done.stdout:
        raise Skip("Debian's mirror cannot be reached")
    done.succeeded()
    write(listed, wanted)
    return package


def on_debian(function):
    """Like `in_own_network`, but first fetches Debian, which cannot be reached from there."""
    @functools.wraps(function)
    def prepared(place):
        with packages_locked():
            shutil.copy(prepare(), place.path(PACKAGE))
        in_own_network(function)(place)
    return prepared


def released_package(release):
    """Builds the package `madkv` of a release, unless it is there, and returns its path."""
    tree = os.path.join(local.ROOT, ".build", f"package-{release}")
    pattern = f"{tree}/.build/deb/madkv_*.deb"
    if not glob.glob(pattern):
        shutil.rmtree(tree, ignore_errors=True)
        releases.unpack_source(release, tree)
        execute([f"{tree}/tools/package/deb"], timeout=PACKAGES_TIMEOUT_S,
                env={**QUICK_PACKAGES, "GIT_CEILING_DIRECTORIES": os.path.dirname(tree)}).succeeded()
    return glob.glob(pattern)[0]


class DebianMachines(Machines):
    """Empty machines with the package. The operator's key opens root and USER on each. The test is `on_debian`."""

    def __init__(self, place, letters, package=None):
        self.package, self.groups = package or place.path(PACKAGE), ""
        super().__init__(place, letters + OPERATOR)
        self.file = place.path(f"{OPERATOR}/home/cluster.hosts")

    def _set_up(self, letters):
        self.groups = tempfile.mkdtemp(prefix="madkv-test-", dir=control_groups())
        self.callback(self._remove_groups, self.groups)
        try:
            for letter in letters:
                self._make_disk(letter)
                self.callback(self.lose, letter)
                self.boot(letter)
                self.shell(letter, f"useradd --create-home {USER} && dpkg --install madkv.deb")
            self._admit_operator(letters)
        except BaseException:
            self.close()
            raise

    def _make_disk(self, letter):
        for folder in ("disk/etc/systemd/system", "disk/etc/sudoers.d", "work", "root", "home/.ssh"):
            os.makedirs(self.place.path(f"{letter}/{folder}"))
        disk = self.place.path(f"{letter}/disk")
        write(f"{disk}/etc/hostname", f"{letter}\n")
        write(f"{disk}/etc/hosts", f"127.0.0.1 localhost {letter}\n")
        write(f"{disk}/etc/resolv.conf", "")
        write(f"{disk}/etc/sudoers.d/{USER}", f"{USER} ALL=(ALL) NOPASSWD: ALL\n")
        for timer in os.listdir(f"{IMAGE}/etc/systemd/system/timers.target.wants"):   # such as apt's
            os.symlink(os.devnull, f"{disk}/etc/systemd/system/{timer}")
        shutil.copy(self.package, self.place.path(f"{letter}/home/madkv.deb"))

    def _admit_operator(self, letters):
        key = self.shell(OPERATOR, "ssh-keygen -q -N '' -t ed25519 -f .ssh/id_ed25519 && cat .ssh/id_ed25519.pub")
        known = ""
        for letter in letters:
            write(self.place.path(f"{letter}/home/.ssh/authorized_keys"), key)
            self.shell(letter, f"cp -r .ssh ~{USER} && chown -R {USER} ~{USER}")
            known += f"{self.net.hosts[letter]} {self.shell(letter, 'cat /etc/ssh/ssh_host_ed25519_key.pub')}"
        write(self.place.path(f"{OPERATOR}/home/.ssh/known_hosts"), known)

    @staticmethod
    def _remove_groups(top):
        for path, _, _ in os.walk(top, topdown=False):
            os.rmdir(path)

    def boot(self, letter):
        """Returns once sshd listens."""
        group = tempfile.mkdtemp(prefix=letter, dir=self.groups)
        holder = local.start_with_parent(
            self.net.inside(letter, ["unshare", "--pid", "--fork", "--kill-child", "--mount", "--uts", "--ipc", "--",
                                     "sh", "-c", BOOT, "boot", IMAGE, self.place.path(letter), group]),
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        self._inits[letter] = holder

        def is_up():
            if holder.poll() is not None:
                require(False, f"machine {letter} did not boot: {holder.stdout.read()}")
            return children(holder.pid, "systemd") and self.execute(
                letter, "systemctl is-active ssh systemd-user-sessions").stdout == "active\nactive\n"
        wait_until(f"booted ({letter})", is_up, TOOL_TIMEOUT_S)

    def reboot(self, letter):
        """systemd stops all units, and the machine boots from its disk again."""
        self.execute(letter, "systemctl reboot")   # it may be ended before it has answered
        self._inits[letter].communicate(timeout=TOOL_TIMEOUT_S)
        self.boot(letter)

    def lose(self, letter):
        if holder := self._inits.pop(letter, None):
            for pid in children(holder.pid):
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)
            holder.communicate()

    def execute(self, letter, command, timeout_s=TOOL_TIMEOUT_S):
        """Runs a shell command as root at a machine's console."""
        init, = children(self._inits[letter].pid)
        return execute(["nsenter", f"--target={init}", "--mount", "--net", "--pid", "--uts", "--ipc", "--", "env", "-i",
                        "HOME=/root", "PATH=/usr/sbin:/usr/bin", "sh", "-c", f"cd; {command}"], joined=True,
                       timeout=timeout_s)

    def shell(self, letter, command):
        return self.execute(letter, command).succeeded()

    def operate(self, script, timeout_s):
        return self.execute(OPERATOR, f"bash -exc {shlex.quote(script)}", timeout_s)

    def run(self, command, *words, status=EXIT_OK):
        return self.execute(OPERATOR, f"madkv-cluster {command} cluster.hosts {' '.join(words)}").ended_with(status)
