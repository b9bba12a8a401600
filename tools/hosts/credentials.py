"""Runs `madkv-admin keys` on the operator's machine. That program and the managers decide what changes."""

import contextlib
import json
import os
import re
import subprocess
import sys
import tempfile

import agent
import programs
from facts import Failure

EXIT_COPY_NEEDED = 5   # of `keys sync`: a node follows only its file
MANAGERS_FILE = "managers"   # in a directory of keys: where the managers of its cluster were last


class ManagersSilent(Failure):
    """The managers did not answer, or did not take the directory's cluster.key."""


class BadList(Failure):
    """The hosts' file `clients` is no list of clients."""


def _run_keys(*words: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([programs.program_path("madkv-admin"), "keys", *words], check=False, stdin=subprocess.DEVNULL,
                          capture_output=True, text=True, env={**os.environ, "MADKV_MANAGER_ADDRS": ""})


def admin_keys(*words: str, also_good: int = 0) -> str:
    """Returns what the program prints, and passes its warnings on."""
    done = _run_keys(*words)
    lines = [line.partition(": ")[2] for line in done.stderr.strip().splitlines()]
    if done.returncode not in (0, also_good):
        refusal, subject = programs.refusal_in(done.stdout)
        if refusal == programs.Refusal.MANAGERS_SILENT:
            raise ManagersSilent(subject)
        raise (BadList if refusal == programs.Refusal.BAD_BEFORE else Failure)("; ".join(lines))
    for line in lines:
        if "--dry_run" not in words and not line.endswith("/clients to the nodes"):   # the caller copies that file
            print(f"warning: {line}", file=sys.stderr)
    return done.stdout


def texts_of(directory: str | None) -> dict[str, str]:
    """The checked files that nodes need."""
    if directory is None:
        raise Failure("the file says `keys = none`; name the directory of keys there")
    admin_keys("list", directory)
    return {name: agent.read(os.path.join(directory, name)) for name in agent.KEY_FILES}


def judge_secrets(held: list[str], given: list[str], may_undo: bool) -> str:
    """Returns why a host must not replace its secrets by the given ones, or "". Each step of a rotation keeps the
    newest secret as its oldest one: [A], [B, A], [B], [C, B]."""
    if not held or held == given or held[0] == given[-1]:
        return ""
    if set(held).isdisjoint(given):
        return ("has the keys of another cluster than this directory, or of a later rotation; give the directory that "
                "they came from, or copy its cluster.key into this one")
    return "" if may_undo else ("has a newer cluster.key than this directory; copy that one into the directory, or "
                                "take the cluster back with `keys --undo_rotation`")


def cluster_of(directory: str) -> str:
    """The cluster whose managers have the directory's list of clients, or ""."""
    found = re.search(r"(?:^|[\r\n\ufeff])[ \t]*#!version\s+(\S+)", agent.read(f"{directory}/clients"))
    return found[1] if found else ""


def note_managers(directory: str, manager_addrs: str) -> None:
    """Lets each copy of the directory lead to its cluster. The directory may be read-only."""
    path = os.path.join(directory, MANAGERS_FILE)
    with contextlib.suppress(OSError):
        if agent.read(path).strip() != manager_addrs:
            agent.replace(path, manager_addrs + "\n")


def living_managers(directory: str, candidates: list[str]) -> str:
    """Returns the addresses of managers that answer to the directory's cluster.key, or ""."""
    noted = agent.read(os.path.join(directory, MANAGERS_FILE)).strip()
    for manager_addrs in dict.fromkeys(filter(None, [noted, *candidates])):
        if _run_keys("list", directory, "--strict", "--manager_addrs", manager_addrs).returncode == 0:
            return manager_addrs
    return ""


def sync(directory: str, manager_addrs: str, before: str, *more: str) -> str:
    """Gives the cluster the directory's changes, and the directory the cluster's. Returns both in words. The caller
    copies the list to the hosts afterwards.

    manager_addrs: "" only merges the hosts' list into the directory.
    before: the hosts' list; "" makes the managers keep the list even if nothing changes."""
    if not manager_addrs and not before:
        return ""
    with tempfile.NamedTemporaryFile("w", encoding="utf-8", errors="surrogateescape") as file:
        file.write(before)
        file.flush()
        flags = ["--before", file.name] * bool(before) + ["--manager_addrs", manager_addrs] * bool(manager_addrs)
        try:
            said = json.loads(admin_keys("sync", directory, "--json", *flags, *more, also_good=EXIT_COPY_NEEDED))
        except BadList:
            return sync(directory, manager_addrs, "", *more)   # no node follows a damaged list
    parts = [", ".join(said["cluster"])]
    if said["directory"]:
        parts.append(f"{directory} is out of date, so only there: {', '.join(said['directory'])}")
    return "; ".join(filter(None, parts))


def renewed(directory: str, manager_addrs: str, text: str) -> str:
    """Returns a host's list as the managers' orders have changed it. Of the directory only the secret is used."""
    with tempfile.TemporaryDirectory() as scratch:
        agent.replace(f"{scratch}/cluster.key", agent.read(f"{directory}/cluster.key"), 0o600)
        agent.replace(f"{scratch}/clients", "end\n")
        sync(scratch, manager_addrs, text)
        return agent.read(f"{scratch}/clients") if cluster_of(scratch) else text
