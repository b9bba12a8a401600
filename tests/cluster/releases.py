"""Released versions: their programs, built out of this repository's history, and directories that they made.

    cluster = place.cluster(build=releases.programs(releases.FORMAT_4))   # runs released programs
    made = releases.Directories("chain-3", releases.FORMAT_4)             # tests/cluster/directories/make
    with made.cluster(place.path("cluster")) as cluster:    # runs this tree's programs on them
        made.require_pairs(cluster.client())
"""

import contextlib
import fcntl
import json
import os
import shutil
import subprocess
import tarfile
import unittest.mock

from harness import Skip, nobody
from lab import cluster as local
from lab.checks import SANITIZER_ENV, Failure, judged, require
from lab.processes import read, running, write

# The released commits, by their record format.
ALL = FORMAT_3, FORMAT_4, FORMAT_6, FORMAT_8, FORMAT_9, FORMAT_10 = (
    "d6bf024", "c9a539e", "3015e02", "f13f9c0", "744dade", "996026f")
NEWEST = ALL[-1]
# Begins the names of their builds, which are not optimized: `tools/bench/measure regress c9a539e` must not find one.
RELEASED = "released-"
DIRECTORIES = os.path.join(os.path.dirname(os.path.abspath(__file__)), "directories")
PROGRAMS = ("manager/madkv-manager", "server/madkv-server", "client/madkv-client", "tools/bench/madkv-bench",
            "tools/monitor/madkv-monitor")
LATER_PROGRAMS = ("client/libmadkv.so.0.1.0", "client/redis/madkv-redis", "tools/admin/madkv-admin")
MORE_PROGRAMS = {FORMAT_3: (), FORMAT_4: LATER_PROGRAMS, FORMAT_6: LATER_PROGRAMS,
                 FORMAT_8: ("client/libmadkv.so.0.2.0", *LATER_PROGRAMS[1:]),
                 FORMAT_9: ("client/libmadkv.so.0.3.0", *LATER_PROGRAMS[1:]),
                 FORMAT_10: ("client/libmadkv.so.0.4.0", *LATER_PROGRAMS[1:])}


def since(release):
    """That release, and all later ones."""
    return ALL[ALL.index(release):]


# -- its programs

def programs(release=FORMAT_3):
    """The build of a release's programs, as lab.cluster names builds. The first caller builds them, which takes some
    twenty seconds; others wait. Where git cannot give the source, the test is skipped."""
    require(release == NEWEST or os.environ.get("MADKV_TIER", "3") == "3",
            f"CI builds only the newest release, and this test needs {release}: give it tier 3 in tests/budget.txt")
    directory = local.build_directory(RELEASED + release)
    os.makedirs(os.path.dirname(directory), exist_ok=True)
    with open(directory + ".lock", "a", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not _is_complete(release, directory):
            _build(release, directory)
    return RELEASED + release


def python(build):
    """What Python needs in its environment for the module and the library of a build."""
    top = local.build_directory(build)
    return {"PYTHONPATH": os.path.join(top + ".source" if build.startswith(RELEASED) else local.ROOT, "client"),
            "LD_LIBRARY_PATH": os.path.join(top, "client"), "PYTHONDONTWRITEBYTECODE": "1"}


def unpack_source(release, directory, *paths):
    """Writes a release's source, or only these paths of it, into a new directory. Skips the test if git lacks it."""
    os.makedirs(directory)
    archive = directory + ".tar"
    _run(["git", "-C", local.ROOT, "archive", "-o", archive, release, *paths],
         Skip(f"git has no commit {release} here (no clone, or a shallow one), so its programs cannot be built"))
    with tarfile.open(archive) as packed:
        packed.extractall(directory)
    os.remove(archive)


def _is_complete(release, directory):
    """Whether all programs were built that tests use by now."""
    try:
        return read(os.path.join(directory, "complete")).split() == [*PROGRAMS, *MORE_PROGRAMS[release]]
    except FileNotFoundError:
        return False


def _build(release, directory):
    source = directory + ".source"
    for path in (directory, source):   # what an earlier attempt left
        shutil.rmtree(path, ignore_errors=True)
    unpack_source(release, source)
    failure = Failure(f"the programs of {release} cannot be built")
    _run(["meson", "setup", "-Doptimization=0", directory, source], failure)
    _run(["ninja", "-C", directory, *PROGRAMS, *MORE_PROGRAMS[release]], failure)
    write(os.path.join(directory, "complete"), "\n".join([*PROGRAMS, *MORE_PROGRAMS[release]]))


def _run(command, problem):
    """Runs a command; raises `problem`, with the last that was said, if it fails."""
    try:
        done = subprocess.run(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              text=True, errors="replace", check=False)
        said = done.stdout
    except FileNotFoundError as error:
        done, said = None, str(error)
    if done is None or done.returncode != 0:
        raise type(problem)(f"{problem}: {said[-2000:].strip()}")


# -- directories that it made

def value_of(told):
    """A value by its description in a manifest: null, or [text, bytes]: the text again and again up to that size."""
    if told is None:
        return None
    text, size = told
    return (text * (size // len(text) + 1))[:size]


def keys_in(directory):
    """The environment in which nodes use the key files in `directory`/keys, if any, and clients are the admin."""
    keys = os.path.join(directory, "keys")
    return {"MADKV_KEYS": keys, "MADKV_KEY_FILE": os.path.join(keys, "admin.key")} if os.path.exists(keys) else {}


class Directories:
    """All directories of one cluster, as a released version left them, and what its clients know."""

    def __init__(self, name, release=FORMAT_3):
        self.name = name
        self.path = os.path.join(DIRECTORIES, release, name)   # without an ending
        with open(self.path + ".json", encoding="utf-8") as manifest:
            self.manifest = json.load(manifest)

    def unpack(self, directory):
        """Lays them out as tools/lab/cluster.py does: data/<node> in `directory`."""
        with tarfile.open(self.path + ".tar.xz") as packed:
            packed.extractall(directory)

    @contextlib.contextmanager
    def cluster(self, directory, build=None, started=True):
        """The cluster on what is in `directory`, with the flags it was founded with; it has to end well. `started`: all
        nodes run and it is healthy, else none runs."""
        told = self.manifest
        cluster = local.Cluster(told["managers"], told["partitions"], told["rf"], protocol=told["protocol"],
                                ports=told["ports"], directory=directory, build=build, env=SANITIZER_ENV)
        with unittest.mock.patch.dict(os.environ, keys_in(directory)):
            (cluster.start if started else cluster.prepare)()
            with judged(cluster):
                yield cluster

    def require_pairs(self, client):
        """Every answered write is there. A call that was under way when the cluster died may have taken effect."""
        for key, told in self.manifest["pairs"].items():
            allowed = [value_of(told)]
            if key in self.manifest["unanswered"]:
                allowed.append(value_of(self.manifest["unanswered"][key]))
            answer = client.call(f"GET {key}")[0].split()[2]
            require(answer in [value or "null" for value in allowed],
                    f"{self.name}: {key} is {answer[:40]!r} ({len(answer)} bytes); expected {str(allowed)[:200]}")


@contextlib.contextmanager
def service_alone(directory, build=None):
    """A server without managers on a free port, killed in the end. Gives a client of it."""
    address = nobody()
    with running(local.alone_command(address, directory, build)), \
            local.Client(address, build=build, flag="--server_addrs") as client:
        yield client
