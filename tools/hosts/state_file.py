"""The file FILE.state beside a file of hosts: which cluster the file describes, and where its nodes were last seen.

It is a cache: the managers know better, and so do the nodes' directories (disks.py). It counts only where neither can
be found: it names hosts that have left the file, and keeps the file from founding a second cluster.
"""

import contextlib
import dataclasses
import glob
import json
import os
from typing import Any

from agent import flush_path
from facts import Failure
from layout import Founding, Place, Places


@dataclasses.dataclass
class State:
    """All that is remembered between two commands."""

    was_founded: bool = False
    identity: str = ""                # of the cluster; "": its managers have not been heard yet
    founding: Founding | None = None
    places: Places = dataclasses.field(default_factory=dict)
    logins: list[str] = dataclasses.field(default_factory=list)   # of all hosts on which a node may run
    file_hash: int = 0                # of the file of hosts when it last took the managers' lease (lease.py)


def path_of(hosts_path: str) -> str:
    return hosts_path + ".state"


def _decode(saved: dict[str, Any]) -> State:
    founding = saved["founding"] and Founding(**saved["founding"])
    places = {name: Place(**place) for name, place in saved["places"].items()}
    return State(saved["was_founded"], saved["identity"], founding, places, list(saved["logins"]),
                 saved.get("file_hash", 0))


def load(hosts_path: str) -> State:
    """A file that cannot be read is an error: without it, a second cluster could be founded."""
    try:
        with open(path_of(hosts_path), encoding="utf-8") as file:
            return _decode(json.load(file))
    except (FileNotFoundError, NotADirectoryError):
        return State()
    except (OSError, ValueError, KeyError, TypeError, AttributeError) as error:
        raise Failure(f"{path_of(hosts_path)} cannot be read ({error}); remove it, and run `start` with a file of "
                      "hosts that describes the cluster as it is") from error


def load_all(folder: str) -> list[State]:
    """Returns the readable states of all files of hosts in that folder."""
    states = []
    for path in sorted(glob.glob(path_of(os.path.join(glob.escape(folder), "*")))):
        with contextlib.suppress(Failure):
            states.append(load(os.path.splitext(path)[0]))
    return states


def save(hosts_path: str, state: State) -> None:
    """Replaces the file as a whole."""
    path = path_of(hosts_path)
    try:
        with open(path + ".new", "w", encoding="utf-8") as file:
            json.dump({"version": 1, **dataclasses.asdict(state)}, file, indent=1)
            file.flush()
            os.fsync(file.fileno())
        os.replace(path + ".new", path)
        flush_path(path)
    except OSError as error:
        raise Failure(f"{path} cannot be written ({error.strerror}); keep the file of hosts in a directory that you "
                      "may write to") from error
