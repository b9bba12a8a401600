"""Builds the programs of a git revision, for the tools that compare two builds and for the tests of releases.

    build = build_of(NEWEST)    # .build/revisions/<commit>/.build/rel
    execute([sys.executable, "-c", "import madkv"], env=python_env(build))

The first caller builds, and the others wait for it. A build counts only when it is complete, so the next caller repeats
one that was interrupted.
"""

import fcntl
import json
import os
import re
import shutil
import tarfile
import tempfile

from lab import cluster as local
from lab.processes import execute, read, write
from lab.story import show_progress

RELEASES = ("d6bf024", "c9a539e", "3015e02", "f13f9c0", "744dade", "996026f", "8f2b7e6", "7ad9697")   # the oldest first
NEWEST = RELEASES[-1]
# A build has those of these files that its revision has. meson makes the links to the library.
PROGRAMS = ("madkv-server", "madkv-manager", "madkv-client", "libmadkv.so", "madkv-redis", "madkv-admin",
            "madkv-monitor", "madkv-bench", "madkv-http", "libmadkv_flushes.so")
OPTIMIZED, UNOPTIMIZED = "rel", "unoptimized"   # the names of a revision's build directories
OPTIONS = {OPTIMIZED: ("--werror", "--buildtype=release"),   # as in tools/build
           UNOPTIMIZED: ("-Doptimization=0",)}


class UnknownRevision(local.ClusterError):
    """A name is wrong, or git lacks its commit here. The text is one line."""


def build_of(name: str) -> str:
    """Returns the absolute path of a build directory, or of a revision's optimized build, which it makes if needed."""
    for path in (name, os.path.join(local.ROOT, ".build", name)):
        if os.path.isfile(os.path.join(path, "server", "madkv-server")):
            if os.path.basename(os.path.realpath(path)) == UNOPTIMIZED:
                raise UnknownRevision(f"'{name}' is not optimized, and only for tests: name its revision instead")
            return os.path.abspath(path)
    try:
        return build_revision(name)
    except UnknownRevision as error:
        raise UnknownRevision(f"no build directory '{name}' has a madkv-server, and {error}") from None


def build_revision(revision: str, kind: str = OPTIMIZED) -> str:
    """Returns the absolute path of a revision's build, which it makes if needed. UNOPTIMIZED compiles faster."""
    commit = commit_of(revision)
    source = os.path.join(local.ROOT, ".build", "revisions", commit[:12])
    directory = os.path.join(source, ".build", kind)
    complete = os.path.join(directory, "complete")
    contents = "\n".join([source, *OPTIONS[kind], *PROGRAMS])   # meson's files name the source, so a move needs a build
    os.makedirs(os.path.dirname(source), exist_ok=True)
    # `tools/build --clean` leaves the locks in .build itself.
    with open(os.path.join(local.ROOT, ".build", f"revision-{commit[:12]}.lock"), "a", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not os.path.exists(complete) or read(complete) != contents:
            show_progress(f"building {revision}")
            try:
                if not os.path.isdir(source):
                    unpack(commit, source)
                shutil.rmtree(directory, ignore_errors=True)   # meson takes a half-configured one for a finished one
                _run(["meson", "setup", *OPTIONS[kind], directory, source], revision, lock.fileno())
                _run(["ninja", "-C", directory, *_targets(directory)], revision, lock.fileno())
            finally:
                show_progress("")
            write(complete, contents)
    return directory


def source_of(build_directory: str) -> str:
    """Returns the tree from which a build directory was made."""
    info = json.loads(read(os.path.join(build_directory, "meson-info", "meson-info.json")))
    return str(info["directories"]["source"])


def version_of(build_directory: str) -> tuple[int, ...]:
    """Returns the numbers of the last release in the tree from which a build directory was made."""
    info = json.loads(read(os.path.join(build_directory, "meson-info", "intro-projectinfo.json")))
    return tuple(map(int, re.findall(r"[0-9]+", info["version"])))


def python_env(build_directory: str) -> dict[str, str]:
    """Returns the variables with which Python finds the module `madkv` and the library of a build."""
    return {"PYTHONPATH": os.path.join(source_of(build_directory), "client"),
            "LD_LIBRARY_PATH": os.path.join(os.path.abspath(build_directory), "client")}


def commit_of(revision: str) -> str:
    """Returns the full hash of a revision's commit, or raises UnknownRevision."""
    if not shutil.which("git"):
        raise UnknownRevision(f"git has no commit '{revision}' here: git is not installed")
    done = execute(["git", "-C", local.ROOT, "rev-parse", "--verify", "--quiet", "--end-of-options",
                    revision + "^{commit}"])
    if done.status != 0:
        hint = ": this release needs a clone with the full history" if revision in RELEASES else ""
        raise UnknownRevision(f"git has no commit '{revision}' here{hint}")
    return done.stdout.strip()


def unpack(revision: str, target: str, *paths: str) -> None:
    """Writes a revision's files, or only these paths, into a new directory. That appears complete or not at all."""
    commit, partial = commit_of(revision), target + ".partial"
    shutil.rmtree(partial, ignore_errors=True)
    os.makedirs(partial)
    with tempfile.NamedTemporaryFile() as archive:
        done = execute(["git", "-C", local.ROOT, "archive", "-o", archive.name, commit, *paths])
        if done.status != 0:
            raise local.ClusterError(f"git cannot unpack {revision}: {done.stderr.strip()}")
        with tarfile.open(archive.name) as packed:
            packed.extractall(partial)
    os.rename(partial, target)


def _targets(directory: str) -> list[str]:
    """Returns ninja's names for PROGRAMS. That of the library ends with the revision's version."""
    targets = json.loads(read(os.path.join(directory, "meson-info", "intro-targets.json")))
    return [os.path.relpath(os.path.realpath(path), os.path.realpath(directory))
            for target in targets for path in target["filename"]
            if re.sub(r"\.so[.\d]+$", ".so", os.path.basename(path)) in PROGRAMS]


def _run(command: list[str], revision: str, lock: int) -> None:
    """Runs a step of a build. Its processes inherit the lock, so no caller builds beside the rest of a killed build."""
    if not shutil.which(command[0]):
        raise local.ClusterError(f"{command[0]} is missing: run tools/deps")
    done = execute(command, joined=True, env={"CC": "gcc"}, pass_fds=[lock])
    if done.status != 0:
        raise local.ClusterError(f"{revision} does not build:\n{done.stdout[-2000:].strip()}")
