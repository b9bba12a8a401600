"""Released versions: their programs, built out of this repository's history, and directories that they made.

    cluster = place.cluster(build=releases.programs(releases.FORMAT_4))   # runs released programs
    made = releases.Directories("chain-3", releases.FORMAT_4)             # tests/cluster/directories/make
    with made.cluster(place.path("cluster")) as cluster:    # runs this tree's programs on them
        made.require_pairs(cluster.client())
"""

import contextlib
import json
import os
import tarfile
import unittest.mock

from harness import Skip, nobody
from lab import cluster as local, revisions
from lab.checks import SANITIZER_ENV, judged, require
from lab.processes import running

# The released commits, by their record format.
ALL = FORMAT_3, FORMAT_4, FORMAT_6, FORMAT_8, FORMAT_9, FORMAT_10, FORMAT_11, FORMAT_12 = revisions.RELEASES
NEWEST = revisions.NEWEST
# CI builds these. Only the programs of format 11 show the conversion to sorted files, and the way back from before it.
IN_CI = (FORMAT_11, NEWEST)
DIRECTORIES = os.path.join(os.path.dirname(os.path.abspath(__file__)), "directories")


def since(release):
    """That release, and all later ones."""
    return ALL[ALL.index(release):]


# -- its programs

def programs(release=FORMAT_3):
    """Returns the build directory of a release, or skips the test if git lacks its source. Only the newest release is
    optimized, since the tools that compare builds need that one, too."""
    require(release in IN_CI or os.environ.get("MADKV_TIER", "3") == "3",
            f"CI builds only {' and '.join(IN_CI)}, and this test needs {release}: give it tier 3 in tests/budget.txt")
    with _skipping_without_history():
        return revisions.build_revision(release, revisions.OPTIMIZED if release == NEWEST else revisions.UNOPTIMIZED)


def python(build):
    """What Python needs in its environment for the module and the library of a build."""
    return {**revisions.python_env(local.build_directory(build)), "PYTHONDONTWRITEBYTECODE": "1"}


def unpack_source(release, directory, *paths):
    """Writes a release's source, or only these paths of it, into a new directory. Skips the test if git lacks it."""
    with _skipping_without_history():
        revisions.unpack(release, directory, *paths)


@contextlib.contextmanager
def _skipping_without_history():
    try:
        yield
    except revisions.UnknownRevision as error:
        raise Skip(str(error)) from None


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
