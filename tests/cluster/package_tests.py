"""What `meson install` puts into a directory works from there, without the source tree."""

import contextlib
import fcntl
import glob
import os
import re
import shlex
import shutil
import signal
import subprocess
import sys

from harness import END_TIMEOUT_S, EXIT_OK, EXIT_UNHEALTHY, IS_NIGHTLY, Skip, tool_module
from madkv_http.web import Web
from madkv_redis.resp import Speaker
from lab import cluster as local
from lab.checks import require, wait_until
from lab.processes import execute, read, running, stat, write

PACKAGES_TIMEOUT_S = 1800.0  # the whole tree is compiled, and others may be busy
# Saves over half of that time. The programs keep all hardening, which needs some optimization.
QUICK_PACKAGES = {"DEB_CFLAGS_STRIP": "-g -O2", "DEB_CFLAGS_APPEND": "-Og", "DEB_BUILD_OPTIONS": "noautodbgsym",
                  "DPKG_DEB_COMPRESSOR_LEVEL": "0"}
EXAMPLES = os.path.join(local.ROOT, "client", "examples")


class Installed:
    """The tested build, installed below a directory."""

    def __init__(self, place):
        self.top = place.path("installed")
        self.run("meson", "install", "-C", local.build_directory(), "--no-rebuild", "--quiet", "--destdir", self.top)
        self.libraries = os.path.dirname(self.find("libmadkv.so"))
        self.prefix = os.path.dirname(os.path.dirname(self.find("madkv.h")))

    def find(self, name):
        """The one installed file of that name."""
        found = glob.glob(os.path.join(self.top, "**", name), recursive=True)
        require(len(found) == 1, f"expected one installed {name}, found {found}")
        return found[0]

    def programs(self):
        """Paths of all installed programs, by name."""
        folder = os.path.dirname(self.find("madkv-server"))
        return {name: os.path.join(folder, name) for name in os.listdir(folder)}

    @staticmethod
    def run(*command, timeout_s=2 * END_TIMEOUT_S, status=EXIT_OK, **environment):
        """Runs a command that has to end well, or with that status; returns what it printed."""
        return execute(command, joined=True, env=environment, timeout=timeout_s).ended_with(status)

    def python(self):
        """What Python needs in its environment to find the module and the library."""
        return {"LD_LIBRARY_PATH": self.libraries,
                "PYTHONPATH": os.path.dirname(os.path.dirname(self.find("madkv/__init__.py")))}

    def compile(self, source, program, *how):
        """Builds a C program as its author would: with what pkg-config says."""
        flags = self.run("pkg-config", "--define-variable=prefix=" + self.prefix, "--cflags", "--libs", *how, "madkv",
                         PKG_CONFIG_PATH=os.path.dirname(self.find("madkv.pc"))).split()
        if how:  # the archive, though the shared library is beside it
            flags = ["-l:libmadkv.a" if flag == "-lmadkv" else flag for flag in flags]
        self.run("cc", "-Wall", "-Wextra", "-Werror", source, *flags, "-o", program)


def test_shared_library_shows_its_own_names_only(place):
    """And has a soname, so that programs keep the one that they were built for."""
    library = Installed(place).find("libmadkv.so")
    names = {line.split()[2].split("@")[0] for line in
             Installed.run("nm", "-D", "--defined-only", library).splitlines() if line.split()[1] != "A"}
    header = read(os.path.join(local.ROOT, "client", "madkv.h"))
    declared = set(re.findall(r"^(?!typedef)[a-z].*?\b(madkv_\w+)\(", header, re.M))
    require(names == declared, f"shown, or declared in madkv.h, but not both: {sorted(names ^ declared)}")
    packaged = set(re.findall(r"madkv_\w+", read(os.path.join(local.ROOT, "tools/package/debian/libmadkv0.symbols"))))
    require(names == packaged, f"shown, or listed in libmadkv0.symbols, but not both: {sorted(names ^ packaged)}")
    section = Installed.run("readelf", "-d", library)
    require("[libmadkv.so.0]" in section, "the soname is not libmadkv.so.0")
    require("NODELETE" in section, "it can be unloaded while one of its threads looks up a host")


def test_installed_library_serves_programs_in_c(place):
    """The examples, built through pkg-config, with the shared library and with the archive."""
    installed = Installed(place)
    with place.cluster(1, 2, 1) as cluster:
        for how, environment in (((), {"LD_LIBRARY_PATH": installed.libraries}), (("--static",), {})):
            for name, expected in (("calls", "fruit was apple\nfruit is pear\nfruit: pear\n"),
                                   ("loop", "32 calls done\n")):
                program = place.path(name)
                installed.compile(os.path.join(EXAMPLES, name + ".c"), program, *how)
                said = installed.run(program, cluster.manager_addrs, **environment)
                require(said.startswith(expected), f"{name} said {said!r}")


# Two clients, of which one changes a key between the other's look and its put.
CHECKS = """
import sys, madkv
one, two = madkv.Client(sys.argv[1]), madkv.Client(sys.argv[1])
version = one.check(madkv.Check().put("#n", "0")).items[0].version
two.put("#n", "1")
checked = one.check(madkv.Check().has_version("#n", version).put("#n", "2"))
print(checked.end.name, checked.which, checked.items[0].value)
checked = one.check(madkv.Check().present("#n").add("#n", 42))
print(bool(checked), checked.items[0].value)
check = madkv.Check()
for wrong in (lambda: one.put("#n", 5), lambda: check.add("#n", 2**63), lambda: check.has_version("#n", -1)):
    try:
        wrong()
        raise SystemExit("a wrong number was taken")
    except (TypeError, OverflowError):
        pass
checked = one.check(madkv.Check().get("#n"))
print(bool(checked), checked.items[0].life, checked.items[0].value)
"""
CHECKED = "NOT_HELD 0 b'1'\nTrue b'43'\nTrue None b'43'\n"


# After a fork parent and child both write. Each answered write has to be there.
FORKS = """
import os, sys, madkv
kv = madkv.Client(sys.argv[1])
kv.put("k", "0")
calls = [kv.start(madkv.Action.PUT, f"k{number}", "v") for number in range(10)]
kv.put("k", "1")  # some of the others end meanwhile
child = os.fork()
kv.put("k", "1" if child else "2")
if not child:
    print(madkv.Client(sys.argv[1]).get("k"), kv.in_flight, flush=True)
    kv.close()
    os._exit(0)
os.waitpid(child, 0)
kv.put("k", "3")
print(madkv.Client(sys.argv[1]).get("k"), sum(kv.wait().error is None for _ in calls))
"""


def build_examples(place, *names):
    """Paths of examples, built as users do."""
    installed = Installed(place)
    for name in names:
        installed.compile(os.path.join(EXAMPLES, name + ".c"), place.path(name))
    return [place.path(name) for name in names], {"LD_LIBRARY_PATH": installed.libraries}


def together(commands, environment, status=EXIT_OK):
    """Runs them at the same time; returns the lines that they print."""
    lines = []
    with contextlib.ExitStack() as stack:
        programs = [stack.enter_context(running(command, environment, stdout=subprocess.PIPE, stderr=None, text=True))
                    for command in commands]
        for program in programs:
            lines += program.communicate()[0].splitlines()
            require(program.returncode == status, f"{program.args[0]} ended with {program.returncode}")
    return lines


def test_counter_counts_each_addition_once(place):
    """Of programs that add at the same time, on a key that is not there yet."""
    (counter,), environment = build_examples(place, "counter")
    with place.cluster(1, 2, 1) as cluster:
        command = [counter, cluster.manager_addrs, "visits", "40", "25"]
        sums = [int(line) for line in together([command] * 4, environment)]
        require(sorted(sums) == list(range(40, 4001, 40)), f"{len(sums)} sums, up to {max(sums)}")
        cluster.client().call("PUT visits many")
        said = execute(command, env=environment)
        require(said.status == 1 and "no whole number" in said.stderr, f"it said {said.stderr!r}")


def test_lock_lets_one_command_run_at_a_time(place):
    """Each reads a file, waits for the others to begin, and writes one more: so none may come between."""
    (lock,), environment = build_examples(place, "lock")
    count, fences = place.path("count"), place.path("fences")
    for path, text in ((count, "0"), (fences, "")):
        write(path, text)
    add = f'n=$(cat {count}); echo $MADKV_FENCE >>{fences}; sync {fences}; echo $((n + 1)) >{count}; exit 7'
    with place.cluster(1, 2, 1) as cluster:
        together([[lock, cluster.manager_addrs, "nightly", "sh", "-c", add]] * 8, environment, status=7)
        require(cluster.client().call("GET nightly") == ["GET nightly null"], "the lock is still there")
    require(read(count) == "8\n", "two commands ran at the same time")
    numbers = [int(line) for line in read(fences).splitlines()]
    require(numbers == sorted(set(numbers)) and len(numbers) == 8, f"the numbers do not rise: {numbers}")


def test_queue_gives_each_task_to_one(place):
    """In order to one that is alone, and each once to several."""
    (queue,), environment = build_examples(place, "queue")
    with place.cluster(1, 2, 1) as cluster:
        def call(*words):
            return execute([queue, cluster.manager_addrs, "mail", *words], env=environment)
        tasks = [f"task {number}" for number in range(12)]
        for task in tasks:
            call("push", task).succeeded()
        first = [call("pop").stdout.strip() for _ in range(3)]
        require(first == tasks[:3], f"it gave {first}")
        pop = 'while "$0" "$1" mail pop; do :; done'
        rest = together([["sh", "-c", pop, queue, cluster.manager_addrs]] * 3, environment)
        require(sorted(rest) == sorted(tasks[3:]), f"they got {rest}")
        require(call("pop").status == 8, "the queue is not empty")


def test_links_in_installed_texts_lead_somewhere(place):
    """To another installed text."""
    installed = Installed(place)
    front = os.path.join(os.path.dirname(installed.find("LICENSE")), "README.md")
    pages, looked_at = [front], set()
    while pages:
        page = pages.pop()
        looked_at.add(page)
        links = re.findall(r"\]\((?!https?:)([^)#]+)[^)]*\)", read(page))
        for link in links:
            found = os.path.normpath(os.path.join(os.path.dirname(page), link))
            require(os.path.exists(found), f"{page}: {link} is not installed")
            if found.endswith(".md") and found not in looked_at:
                pages.append(found)
    require(len(looked_at) > 10, f"there are few: {looked_at}")


def test_every_installed_program_is_described(place):
    """By a manual page and completions that hold each of its flags."""
    installed = Installed(place)
    programs = installed.programs()
    require(len(programs) == 11, f"installed are {sorted(programs)}")
    for name, path in programs.items():
        said = installed.run(path, "--help")
        require(installed.run(path, "-h") == said, f"{name} -h says something else than --help")
        version = installed.run(path, "--version")
        require(re.fullmatch(rf"{name} \d+\.\d+\.\d+\+\S+\n", version) and installed.run(path, "-V") == version,
                f"the version of {name} is {version!r}")
        flags = re.findall(r"^  (?:-\w, )?--([\w-]+)", said, re.M)
        text = read(installed.find(name + ".1")).replace("\\-", "-")
        require(all(f"--{flag}\\fR" in text for flag in flags), f"the page of {name} lacks a flag")
        require(f"\n{name} " in text.partition(".SH EXAMPLES")[2], f"the page of {name} has no example")
        for command in re.findall(r"^  (madkv-admin \w+)", said, re.M):
            require(f".SS {command} " in text, f"the page of {name} does not explain {command}")
        completions = f"""
. {installed.find(name + ".bash")}
COMP_WORDS=({name} --) COMP_CWORD=1
_{name.replace("-", "_")}
printf '%s\n' "${{COMPREPLY[@]}}"
"""
        offered = installed.run("bash", "-euc", completions).split()
        require(offered == [f"--{flag}" for flag in flags], f"{name}: bash offers {offered}, expected {flags}")
        text = read(installed.find("_" + name))
        require(all(f"'--{flag}[" in text for flag in flags), f"{name}: zsh lacks one")


def test_what_watches_a_cluster_is_installed(place):
    """For systemd, Prometheus and Grafana."""
    installed = Installed(place)
    for name, folder in (("madkv-monitor.service", "systemd/system"), ("prometheus.yml", "madkv/prometheus"),
                         ("alerts.yml", "madkv/prometheus"), ("madkv.json", "madkv/grafana")):
        require(os.path.dirname(installed.find(name)).endswith(folder), f"{name} is at {installed.find(name)}")


def run_a_cluster(place, programs, root=""):
    """With one command, and without the source tree. root: where the programs see their files."""
    home = {"XDG_STATE_HOME": place.path("state")}
    said = Installed.run(programs["madkv-cluster"], "up", "1", "2", "1", **home)
    try:
        managers = re.search(r"^managers: (\S+)$", said, re.M)
        require(managers is not None, f"up said {said!r}")
        Installed.run(programs["madkv-client"], "--manager_addrs", managers[1], "put", "k", "v")
        with Speaker(re.search(r"^redis: +redis-cli -p (\d+)$", said, re.M)[1]) as speaker:
            require(speaker.call("GET", "k") == b"v", "Redis clients read something else")
        with Web(re.search(r"^http: +curl http://([^/]+)/", said, re.M)[1], is_checked=False) as web:
            require(web.call("GET", "/v1/keys/k").body == b"v", "HTTP clients read something else")
        Installed.run(programs["madkv-cluster"], "status", **home)
        with open(root + place.path("state/madkv/cluster/logs/m.0.log"), encoding="utf-8") as log:
            line = log.readline()
        require(re.match(r"2\d{3}-\d\d-\d\dT[\d:.]{12}Z (info|warning) madkv-manager m\.0: ", line),
                f"its log has no times: {line}")
        require("just" not in said, f"there is no just: {said!r}")
        Installed.run(programs["madkv-cluster"], "crash", "m.0", **home)
        state = wait_until("shown as up (s1.0)", lambda: re.search(r"^s1\.0   up ", Installed.run(
            programs["madkv-cluster"], "status", status=EXIT_UNHEALTHY, **home), re.M)).string
        for told in ("m.0 is not running: `madkv-cluster up` starts it again; its log: ", "logs/m.0.log"):
            require(told in state, f"without its manager the cluster's state lacks {told!r}: {state}")
        Installed.run(programs["madkv-cluster"], "crash", "s1.0", **home)
        data = root + place.path("state/madkv/cluster/data/s1.0")
        os.rename(data, data + ".away")
        write(data, "")
        Installed.run(programs["madkv-cluster"], "up", status=1, **home)
        wait_until("served by the others", lambda: re.search(r"^m\.0 +up .*^s0\.0 +up ", Installed.run(
            programs["madkv-cluster"], "status", status=EXIT_UNHEALTHY, **home), re.M | re.S))
        os.remove(data)
        os.rename(data + ".away", data)
        said = Installed.run(programs["madkv-cluster"], "up", **home)
        require(said.startswith("up again, after a start of s1.0: "), f"up said {said!r}")
    except BaseException:
        Installed.run(programs["madkv-cluster"], "down", **home)   # its logs stay
        raise
    said = Installed.run(programs["madkv-cluster"], "down", "--wipe", **home)
    require(said == "down, data removed\n", f"down said {said!r}")


def test_installed_programs_run_a_cluster(place):
    """As `meson install` puts them."""
    run_a_cluster(place, Installed(place).programs())


def test_node_that_ends_before_it_is_noted_is_not_taken_for_running(place):
    """On a busy machine a node with a bad directory ends that soon. The next `up` has to start it again."""
    tool = tool_module("cluster")
    tool.RUN = tool.LOGS = place.directory
    tool.STATE = place.path("cluster.json")
    write(place.path("data"), "")   # where the directories belong
    start_time = tool.start_time

    def late_start_time(pid):
        wait_until("ended", lambda: not stat(pid))
        return start_time(pid)
    tool.start_time = late_start_time
    require(tool.Local(local.Topology(1, 1, 1)).start("m.0").wait() != EXIT_OK, "it started in a file")
    require(tool.Local.load().running() == [], "a node that has ended is said to run")


def needed_by(packages):
    """The installed packages that these files depend on, those that they depend on in turn, and those that every
    system has."""
    own = {os.path.basename(path).split("_")[0] for path in packages}
    listed = Installed.run("dpkg-query", "-W", "-f", "${Essential} ${Package}\\n").splitlines()
    found, wanted = set(), [line.partition(" ")[2] for line in listed if line.startswith("yes ")]
    asked = [Installed.run("dpkg-deb", "-f", path, "Depends") for path in packages]
    query = ["dpkg-query", "-W", "-f", "${Package} ${db:Status-Status}\\t${Pre-Depends},${Depends}\\n"]
    while asked or wanted:
        must = not wanted   # what others depend on may be a name that some package provides
        for choice in (wanted or asked).pop().split(","):
            # One of the alternatives is enough; versions and architectures do not matter here.
            names = [re.split(r"[\s(:]", name.strip())[0] for name in choice.split("|") if name.strip()]
            if not names or found.union(own).intersection(names):
                continue
            shown = execute([*query, *names]).stdout
            rows = [line.split("\t") for line in shown.splitlines() if " installed\t" in line]
            require(rows or not must, f"none of {names} is installed, though a package depends on it")
            found.update(row[0].split()[0] for row in rows[:1])
            wanted += [row[1] for row in rows[:1]]
    return found


def bare_root(place, packages):
    """A directory with these packages, those that they say they need, and nothing else of this machine."""
    root = place.path("root")
    for folder in ("bin", "sbin", "lib", "lib64"):
        os.makedirs(os.path.join(root, "usr", folder))
        os.symlink("usr/" + folder, os.path.join(root, folder))
    for folder in ("dev", "proc", "tmp"):
        os.makedirs(os.path.join(root, folder))
    files = Installed.run("dpkg-query", "-L", *sorted(needed_by(packages)))
    listed = "".join(f"{path[1:]}\n" for path in files.splitlines() if path.startswith("/") and os.path.lexists(path)
                     and not path.startswith("/usr/share/doc"))
    into = ["tar", "-C", root, "--keep-directory-symlink", "-x"]
    with subprocess.Popen(["tar", "-C", "/", "--no-recursion", "-c", "-T", "-"], stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE) as taken:
        with subprocess.Popen(into, stdin=taken.stdout) as put:
            taken.stdin.write(listed.encode())
            taken.stdin.close()
            require(put.wait() == EXIT_OK, "tar failed")
    for path in packages:
        with subprocess.Popen(["dpkg-deb", "--fsys-tarfile", path], stdout=subprocess.PIPE) as taken:
            subprocess.run(into, stdin=taken.stdout, check=True)
    Installed.run("/sbin/ldconfig", "-r", root)   # a link may name the library of a newer compiler
    return root


ENTER = 'mount --rbind /proc "$0/proc" && mount --rbind /dev "$0/dev" && exec chroot "$0" "$@"'


def programs_in(place, root):
    """Programs by name: each a script that runs it with `root` as the only directory there is."""
    programs = {}
    for name in os.listdir(os.path.join(root, "usr", "bin")):
        if not name.startswith("madkv-"):
            continue
        programs[name] = place.path(f"in-root-{name}")
        with open(programs[name], "w", encoding="utf-8") as script:
            script.write(f"#!/bin/sh\nexec unshare --mount sh -c '{ENTER}' {shlex.quote(root)} /usr/bin/{name} "
                         '"$@"\n')
        os.chmod(programs[name], 0o755)
    return programs


@contextlib.contextmanager
def packages_locked():
    """Each build of the packages empties .build/deb, so the tests take turns there."""
    with open(os.path.join(local.ROOT, "tools", "package", "deb"), "rb") as turn:
        fcntl.flock(turn, fcntl.LOCK_EX)
        yield


def built_packages():
    """Returns the paths of this tree's packages, and builds them unless they are there. The caller has locked them."""
    if missing := [name for name in ("dpkg-buildpackage", "dh_python3") if shutil.which(name) is None]:
        raise Skip(f"{', '.join(missing)} is not installed: no packages are built")
    version = Installed.run(os.path.join(local.ROOT, "tools", "version")).strip()
    # The packages of an edited tree have a longer version, so this finds none.
    if found := glob.glob(os.path.join(local.ROOT, ".build", "deb", f"*_{version}_*.deb")):
        return sorted(found)
    said = Installed.run(os.path.join(local.ROOT, "tools", "package", "deb"), timeout_s=PACKAGES_TIMEOUT_S,
                         **({} if IS_NIGHTLY else QUICK_PACKAGES))
    return [line for line in said.splitlines() if line.endswith(".deb")]


@packages_locked()
def test_debian_packages_have_no_errors_and_run_a_cluster(place):
    """lintian finds no error; they work where there is nothing but what they say they need. Programs say the version of
    their package, which is that of the tree."""
    if shutil.which("lintian") is None:
        raise Skip("lintian is not installed")
    packages = built_packages()
    names = {os.path.basename(path).split("_")[0] for path in packages}
    require({"madkv", "libmadkv0", "libmadkv-dev", "python3-madkv"} <= names, f"built were {sorted(names)}")
    version = Installed.run("dpkg-deb", "-f", packages[0], "Version").strip()
    tree = Installed.run(os.path.join(local.ROOT, "tools", "version")).strip()
    require(version.startswith(tree), f"the packages have version {version}, the tree has {tree}")
    Installed.run("lintian", "--allow-root", "--fail-on", "error", *packages, timeout_s=PACKAGES_TIMEOUT_S)
    if os.geteuid() != 0:
        raise Skip("only root may run programs in a root of their own")
    wanted = [path for path in packages if os.path.basename(path).split("_")[0] in ("madkv", "libmadkv0")]
    root = bare_root(place, wanted)
    for unit in glob.glob(os.path.join(root, "usr/lib/systemd/system/madkv-*")):
        page = re.search(r"^Documentation=file:(\S+)$", read(unit), re.M)
        require(page and os.path.isfile(root + page[1]), f"{unit} names a page that is not there")
    programs = programs_in(place, root)
    said = Installed.run(programs["madkv-server"], "--version")
    require(said == f"madkv-server {version}\n", f"of version {version} it said {said!r}")
    run_a_cluster(place, programs, root)


# Notes what it is told. One node runs.
SYSTEMCTL = """#!/bin/sh
echo "$@" >>/told
[ "$1" != list-units ] || echo "madkv-server@s0.1.service loaded active running MadKV server s0.1"
"""


class Host:
    """A root directory with a dpkg database of its own, a fake systemctl, and units that an operator enabled."""

    def __init__(self, place):
        self.root = bare_root(place, [])
        for folder in ("var/lib/dpkg/info", "var/lib/dpkg/updates", "var/lib/dpkg/triggers", "run/systemd/system"):
            os.makedirs(os.path.join(self.root, folder), exist_ok=True)
        for name, text in (("var/lib/dpkg/status", ""), ("told", ""), ("usr/bin/systemctl", SYSTEMCTL)):
            write(os.path.join(self.root, name), text)
        os.chmod(os.path.join(self.root, "usr/bin/systemctl"), 0o755)

    def enable(self, target, unit, name):
        """As systemctl does."""
        wants = os.path.join(self.root, "etc/systemd/system", target + ".target.wants")
        os.makedirs(wants, exist_ok=True)
        os.symlink("/lib/systemd/system/" + unit, os.path.join(wants, name))

    def enabled(self):
        """The names of enabled units."""
        return sorted(name for _, _, names in os.walk(os.path.join(self.root, "etc/systemd/system")) for name in names)

    def dpkg(self, *words):
        """Has dpkg do it, which has to end well. Returns what it printed, and what systemctl was told."""
        said = Installed.run("dpkg", "--root=" + self.root, "--force-unsafe-io", *words)
        with open(os.path.join(self.root, "told"), "r+", encoding="utf-8") as file:
            told = file.read().splitlines()
            file.truncate(0)
        return said, told


def package_of_scripts(place, version):
    """The real package's scripts and units, without the programs."""
    top = place.path(f"scripts-{version}")
    units = os.path.join(local.ROOT, ".build", os.environ["MADKV_BUILD"], "tools/systemd")
    shutil.copytree(units, os.path.join(top, "usr/lib/systemd/system"))
    os.mkdir(os.path.join(top, "DEBIAN"))
    for name in ("postinst", "prerm", "postrm"):
        shutil.copy(os.path.join(local.ROOT, "tools/package/debian/madkv." + name), os.path.join(top, "DEBIAN", name))
        os.chmod(os.path.join(top, "DEBIAN", name), 0o755)
    with open(os.path.join(top, "DEBIAN/control"), "w", encoding="utf-8") as control:
        control.write(f"Package: madkv\nVersion: {version}\nArchitecture: all\nMaintainer: test\nDescription: test\n")
    Installed.run("dpkg-deb", "-Znone", "--root-owner-group", "--build", top, top + ".deb")
    return top + ".deb"


def test_package_stops_and_disables_what_it_removes_and_restarts_nothing(place):
    """Its scripts, run by dpkg: first installation, upgrade, removal and purge; then where systemd does not run."""
    if os.geteuid() != 0 or shutil.which("dpkg-deb") is None:
        raise Skip("only root may run dpkg, where there is one")
    host, packages = Host(place), [package_of_scripts(place, version) for version in ("1", "2")]
    host.enable("multi-user", "ssh.service", "ssh.service")
    _, told = host.dpkg("--install", packages[0])
    require(told[0] == "daemon-reload" and not re.search("start|stop|enable", str(told)), f"new: systemctl {told}")
    for _ in range(2):
        host.enable("multi-user", "madkv-server@.service", "madkv-server@s0.1.service")
        host.enable("timers", "madkv-backup.timer", "madkv-backup.timer")
        said, told = host.dpkg("--install", packages[1])
        require("until you restart them" in said and "madkv-server@s0.1.service" in said, f"it said {said!r}")
        require(told[0] == "daemon-reload" and not re.search("start|stop|able", str(told)), f"upgrade: {told}")
        require(len(host.enabled()) == 3, f"after an upgrade {host.enabled()} are enabled")
        _, told = host.dpkg("--remove", "madkv")
        stopped = " ".join(line for line in told if line.startswith("stop "))
        for unit in ("server@*", "manager@*", "monitor.service", "redis.service", "http.service", "backup.service",
                     "backup.timer"):
            require(f" madkv-{unit}" in stopped, f"removal: systemctl {told}")
        require(told[-1] == "daemon-reload" and host.enabled() == ["ssh.service"], f"{told}; left: {host.enabled()}")
        host.dpkg("--purge", "madkv")
        host.dpkg("--install", packages[0])
    os.rmdir(os.path.join(host.root, "run/systemd/system"))
    host.enable("multi-user", "madkv-manager@.service", "madkv-manager@m.0.service")
    require(host.dpkg("--purge", "madkv")[1] == [], "systemctl was called where systemd does not run")
    require(host.enabled() == ["ssh.service"], f"without systemd {host.enabled()} are left")


def test_installed_module_serves_programs_in_python(place):
    """The examples, and what the module says of calls that cannot be made."""
    installed = Installed(place)
    environment = installed.python()
    with place.cluster(1, 2, 1) as cluster:
        said = installed.run(sys.executable, "-c", CHECKS, cluster.manager_addrs, **environment)
        require(said == CHECKED, f"checks said {said!r}")
        for name, expected in (("calls", "fruit was b'apple'\nfruit is b'pear'\nb'fruit': b'pear'\nfruit is gone\n"
                                         "64 calls done\n"), ("loop", "32 values read\n")):
            said = installed.run(sys.executable, os.path.join(EXAMPLES, name + ".py"), cluster.manager_addrs,
                                 **environment)
            require(said == expected, f"{name} said {said!r}")
        said = installed.run(sys.executable, "-c", FORKS, cluster.manager_addrs, **environment)
        require(re.fullmatch(r"b'[12]' 0\nb'3' 10\n", said), f"after a fork it said {said!r}")
        said = installed.run(sys.executable, "-c", "import madkv; print(madkv.Client().swap('new', 'v'))",
                             **environment, MADKV_MANAGER_ADDRS=cluster.manager_addrs)
        require(said == "None\n", f"with managers of the environment it said {said!r}")
    said = installed.run(sys.executable, "-c", f"""
import madkv
kv = madkv.Client(server_addrs="{local.HOST}:{local.free_ports(1)[0]}", timeout=0.2)
for call in (lambda: kv.get("k"), lambda: kv.put("", "v"), lambda: madkv.Client("")):
    try:
        call()
    except madkv.Error as error:
        print(error.outcome.name, error.timed_out)
""", **environment)
    require(said == "FAILED True\nINVALID False\nINVALID False\n", f"it said {said!r}")


def test_ctrl_c_ends_a_call_in_python(place):
    """One that waits for a service that is not there, which the program is told; also while it is being told."""
    installed = Installed(place)
    program = f"""
import madkv, signal, sys
def notice(line):
    print(line, flush=True)
    if sys.argv[1:]:
        signal.raise_signal(signal.SIGINT)
store = madkv.Client(server_addrs="{local.HOST}:{local.free_ports(1)[0]}", notice=notice)
try:
    store.get("k")
except KeyboardInterrupt:
    print(store.in_flight, "in flight")
"""
    said = installed.run(sys.executable, "-c", program, "at once", **installed.python())
    require(said.endswith("\n0 in flight\n"), f"it said {said!r}")
    with running([sys.executable, "-c", program], env=installed.python(), stdout=subprocess.PIPE, text=True) as process:
        require("waiting for partition 0" in process.stdout.readline(), "it did not say that it waits")
        process.send_signal(signal.SIGINT)
        said, _ = process.communicate(timeout=END_TIMEOUT_S)
    require(said == "0 in flight\n", f"it said {said!r}")
