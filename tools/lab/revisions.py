"""Builds a git revision's programs, for the tools that compare two builds."""

import os
import subprocess

from lab import cluster as local
from lab.processes import execute

REVISIONS = os.path.join(local.ROOT, ".build", "revisions")


def git(*words: str) -> str | None:
    """What git says, or None: it fails."""
    done = execute(["git", "-C", local.ROOT, *words])
    return done.stdout.strip() if done.status == 0 else None


def build_of(name: str) -> str:
    """The build directory of a revision or a directory, built if it has to be."""
    for path in (name, os.path.join(local.ROOT, ".build", name)):
        if os.path.isdir(path):
            path = os.path.abspath(path)
            local.program_path("madkv-server", path)
            return path
    revision = git("rev-parse", "--verify", "--quiet", name + "^{commit}")
    if not revision:
        raise local.ClusterError(f"'{name}' is neither a build directory nor a git revision")
    source = os.path.join(REVISIONS, revision[:12])
    if not os.path.isdir(source):
        unpack(revision, source)
    done = subprocess.run([os.path.join(source, "tools", "build"), "rel"], check=False)
    if done.returncode != 0:
        raise local.ClusterError(f"{name} does not build")
    return os.path.join(source, ".build", "rel")


def unpack(revision: str, target: str) -> None:
    """The revision's files, in place at once or not at all."""
    partial = f"{target}.{os.getpid()}"
    os.makedirs(partial)
    with subprocess.Popen(["git", "-C", local.ROOT, "archive", revision],
                          stdout=subprocess.PIPE) as archive:
        unpacked = subprocess.run(["tar", "-x", "-C", partial], stdin=archive.stdout, check=False)
    if archive.returncode != 0 or unpacked.returncode != 0:
        raise local.ClusterError(f"revision {revision} cannot be unpacked")
    os.rename(partial, target)
