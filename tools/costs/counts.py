"""The kinds of counts, and what a measurement returns."""

import collections
import dataclasses
import enum
from collections.abc import Callable, Iterable

from lab.checks import require


class Count(enum.Enum):
    """The values are the words of the tables, and of accepted.txt."""

    SERVER = "server instructions"
    LIBRARY = "library instructions"
    PYTHON = "Python instructions"
    SERVER_SYSTEM_CALLS = "server system calls"
    CLIENT_SYSTEM_CALLS = "client system calls"
    CALLS = "calls"
    MESSAGES = "messages"
    ENTRIES = "log entries"
    RUNS = "runs"
    WRITTEN = "bytes written"
    READ = "bytes read"
    WAITS = "disk waits"
    MEMORY = "peak memory"


@dataclasses.dataclass
class Costs:
    """What one unit of an application's work takes on one build. Only peak memory is not divided by the units."""

    numbers: dict[Count, float] = dataclasses.field(default_factory=dict)
    functions: dict[Count, dict[str, float]] = dataclasses.field(default_factory=dict)  # the parts of some numbers

    def add(self, units: int, totals: dict[Count, int]) -> None:
        self.numbers.update({count: total / units for count, total in totals.items()})

    def add_functions(self, units: int, count: Count, totals: collections.Counter[str]) -> None:
        require(totals.total() > 0, f"callgrind has counted no {count.value}")
        self.add(units, {count: totals.total()})
        self.functions[count] = {function: total / units for function, total in totals.items()}

    def drop(self, counts: Iterable[Count]) -> None:
        for count in counts:
            self.numbers.pop(count, None)


Table = dict[str, Costs]  # by application
Cell = tuple[str, Count]  # an application, and one of its counts
Progress = Callable[[str], None]  # hears the name of each step that begins


@dataclasses.dataclass(frozen=True)
class Job:
    """A part of a measurement. Jobs may run at the same time."""

    steps: int
    run: Callable[[Progress], None]
