"""The changes that tools/torment makes to its cluster, out of a seed. lab/upkeep.py carries them out."""

import dataclasses
import random
from collections.abc import Iterator

PARTITIONS_MAX = 3
PAUSE_S = (0.5, 2.5)   # before a change
STRIKE_S = 0.3         # a restore meets its fault within it
# Each run of so many changes has these kinds, in some order.
DECK = ("partitions", "partitions", "partitions", "replicas", "replace", "restore")


@dataclasses.dataclass(frozen=True)
class Resize:
    """Another number of partitions."""
    count: int
    reused: tuple[str, ...] = ()   # emptied partitions that return on their old directories; others get empty ones
    leaves_running: bool = False   # nobody stops the servers of the partitions that it empties

    def __str__(self) -> str:
        return (f"partitions {self.count}"
                + (f", {' and '.join(self.reused)} on old directories" if self.reused else "")
                + (", and emptied servers keep running" if self.leaves_running else ""))


@dataclasses.dataclass(frozen=True)
class Replicate:
    """Another number of replicas."""
    count: int

    def __str__(self) -> str:
        return f"replicas {self.count}"


@dataclasses.dataclass(frozen=True)
class Replace:
    """A machine dies for good, and another one takes its place. Machine i has replica i of each group."""
    machine: int
    next_machines: tuple[int, ...]   # the next Replace takes one of these, whichever number of replicas it meets
    reuses: bool        # the new machine gets addresses that other nodes had before, if there are any

    def __str__(self) -> str:
        return f"replace machine {self.machine}" + (", at used addresses" if self.reuses else "")


@dataclasses.dataclass(frozen=True)
class Restore:
    """A backup is restored into a new cluster, of which one server is killed meanwhile."""
    partitions: int    # of that cluster
    victim: str        # its server
    strike_s: float    # after the restore began
    is_new: bool       # the backup is made for it; else it is the first one of the run

    def __str__(self) -> str:
        return (f"restore {'a new' if self.is_new else 'the first'} backup into {self.partitions} x 3 servers, "
                f"amid a kill of their {self.victim}")


Change = Resize | Replicate | Replace | Restore


class Planner:
    """Follows the shape that its changes give the cluster."""

    def __init__(self, seed: int, partitions: int, replicas: int) -> None:
        self._random = random.Random(f"changes/{seed}")
        self._partitions = partitions
        self._replicas = replicas
        self._other_replicas = replicas + 2 if replicas < 9 else 7
        self._emptied: dict[str, int] = {}   # the replicas that each emptied partition had
        self._has_backup = False
        self._machine = 0                    # whose turn it is

    def changes(self) -> Iterator[tuple[float, Change]]:
        """Without end: the pause before a change, and the change."""
        makers = {"partitions": self._resize, "replicas": self._replicate, "replace": self._replace,
                  "restore": self._restore}
        while True:
            for kind in self._random.sample(DECK, len(DECK)):
                yield self._random.uniform(*PAUSE_S), makers[kind]()

    def _resize(self) -> Change:
        before = self._partitions
        count = self._partitions = self._random.choice([n for n in range(1, PARTITIONS_MAX + 1) if n != before])
        if count < before:
            self._emptied.update({f"s{number}": self._replicas for number in range(count, before)})
            return Resize(count, leaves_running=self._random.random() < 0.5)
        # Old directories go with old flags, and those name a number of peers.
        fitting = [f"s{number}" for number in range(before, count) if self._emptied.get(f"s{number}") == self._replicas]
        return Resize(count, reused=tuple(group for group in fitting if self._random.random() < 0.6))

    def _replicate(self) -> Change:
        self._replicas, self._other_replicas = self._other_replicas, self._replicas
        return Replicate(self._replicas)

    def _replace(self) -> Change:
        """Each machine in turn. If fewer replicas have removed it, the last one stands in."""
        machine = min(self._machine, self._replicas - 1)
        self._machine = (machine + 1) % self._replicas
        next_machines = tuple(min(self._machine, count - 1) for count in (self._replicas, self._other_replicas))
        return Replace(machine, next_machines, reuses=self._random.random() < 0.7)

    def _restore(self) -> Change:
        partitions = self._random.randint(1, 2)
        is_new = not self._has_backup or self._random.random() < 0.6
        self._has_backup = True
        return Restore(partitions, f"s{self._random.randrange(partitions)}.{self._random.randrange(3)}",
                       self._random.uniform(0, STRIKE_S), is_new)
