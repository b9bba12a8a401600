"""What the nodes' directories say: which cluster they belong to, and how that was shaped last.

Each directory holds a file `topology`, which only madkv-admin decodes. Directories of commit 3015e02 or older have
none, and count as the cluster's own.
"""

import collections
import os
import subprocess
import tempfile

import agent
import programs
from facts import Failure
from layout import Places, seat_words
from survey import Json, ask


class Outdated(Failure):
    """Another server has stored more than the one whose files were taken."""

    def __init__(self, text: str, server: str) -> None:
        super().__init__(text)
        self.server = server


class Disks:
    """The directories of all hosts, as the first look at each host found them."""

    def __init__(self) -> None:
        self._topologies: dict[str, dict[str, Json]] = {}   # by login and name
        self._decoded: dict[str, Json] = {}                 # by the file's content; empty: it is damaged

    def has_read(self, login: str) -> bool:
        return login in self._topologies

    def take(self, login: str, files: list[tuple[str, list[str]]]) -> None:
        """files: each content of `topology` on that host, and the nodes that have it."""
        for text, _ in files:
            if text not in self._decoded:
                with tempfile.TemporaryDirectory() as directory:
                    agent.replace(os.path.join(directory, "topology"), text)
                    admin = programs.program_path("madkv-admin")
                    self._decoded[text] = ask([admin, "topology", directory, "--json"]) or {}
        self._topologies[login] = {name: self._decoded[text] for text, names in files for name in names
                                   if self._decoded[text]}

    def clusters_on(self, login: str) -> dict[str, str]:
        """By name: the cluster of each directory that names one."""
        return {name: topology["cluster"] for name, topology in self._topologies.get(login, {}).items()}

    def count_clusters(self, logins: list[str]) -> collections.Counter[str]:
        return collections.Counter(cluster for login in logins for cluster in self.clusters_on(login).values())

    def holders(self, cluster: str) -> list[tuple[str, str, Json]]:
        """Returns login, name and topology of that cluster's directories, from the oldest to the newest. Of equally
        new ones, the last knows most addresses."""
        found = [(login, name, topology) for login, nodes in self._topologies.items()
                 for name, topology in nodes.items() if topology["cluster"] == cluster]
        return sorted(found, key=lambda one: (one[2]["revision"],
                                              sum(bool(node["addr"]) for node in one[2]["groups"][0]["replicas"])))


def rebuild(stored: dict[str, str], managers: Places, lost: str) -> dict[str, str]:
    """Runs `madkv-admin rebuild` on a server's files. Returns the files of each new manager's directory."""
    with tempfile.TemporaryDirectory() as old:
        for name, text in stored.items():
            agent.replace(os.path.join(old, name), text)
        new = os.path.join(old, "new")
        done = subprocess.run([programs.program_path("madkv-admin"), "rebuild", "--json", old, new,
                               *seat_words(managers), *(["--lost", lost] if lost else [])],
                              stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
        if done.returncode != 0:
            said = done.stderr.strip().splitlines() or [f": madkv-admin ended with {done.returncode}"]
            problem = f"{said[-1].partition(': ')[2]}; the managers' directories are untouched"
            refusal, server = programs.refusal_in(done.stdout)
            raise Outdated(problem, server) if refusal == programs.Refusal.NEWER_SERVER else Failure(problem)
        return {name: agent.read_written(os.path.join(new, name)) for name in os.listdir(new)}
