"""Runs `madkv-admin keys` on the operator's machine. That program and the managers decide what changes."""

import json
import re
import subprocess
import sys
import tempfile

import agent
from facts import Failure
from lab import cluster as lab

EXIT_COPY_NEEDED = 5   # of `keys sync`: a node follows only its file


class ManagersSilent(Failure):
    """The managers did not answer, or did not take the directory's cluster.key."""


def admin_keys(*words: str, also_good: int = 0) -> str:
    """Returns what the program prints. The status `also_good` is a warning, unless a copy to the hosts will mend it."""
    done = subprocess.run([lab.program_path("madkv-admin"), "keys", *words], check=False, stdin=subprocess.DEVNULL,
                          capture_output=True, text=True)
    problem = "; ".join(line.partition(": ")[2] for line in done.stderr.strip().splitlines())
    if done.returncode not in (0, also_good):
        reason, is_silent, _ = problem.partition("; nothing was changed. To do without the managers")
        raise ManagersSilent(reason) if is_silent else Failure(problem)
    if done.returncode != 0 and "--before" not in words:
        print(f"warning: {problem.partition('; copy ')[0]}", file=sys.stderr)
    return done.stdout


def cluster_of(directory: str) -> str:
    """The cluster whose managers have the directory's list of clients, or ""."""
    found = re.search(r"^#!version (\S+)", agent.read(f"{directory}/clients"), re.M)
    return found[1] if found else ""


def sync(directory: str, manager_addrs: str, before: str, is_dry: bool = False) -> str:
    """Gives the cluster the directory's changes, and the directory the cluster's. Returns both in words. The caller
    copies the list to the hosts afterwards.

    before: the hosts' list; "" makes the managers keep the list even if nothing changes."""
    with tempfile.NamedTemporaryFile("w", encoding="utf-8", errors="surrogateescape") as file:
        file.write(before)
        file.flush()
        flags = ["--before", file.name] * bool(before) + ["--dry_run"] * is_dry
        said = json.loads(admin_keys("sync", directory, "--json", "--manager_addrs", manager_addrs, *flags,
                                     also_good=EXIT_COPY_NEEDED))
    parts = [", ".join(said["cluster"])]
    if said["directory"]:
        parts.append(f"{directory} is out of date, so only there: {', '.join(said['directory'])}")
    return "; ".join(filter(None, parts))
