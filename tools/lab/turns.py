"""The loop by which benchmarks compare stores or settings: they take turns, so that a slow minute of the machine does
not fall on one alone."""

import contextlib
import statistics
from collections.abc import Callable, Mapping
from typing import Any, TypeVar

from lab.measured import Progress

Row = TypeVar("Row")
Column = TypeVar("Column")
Run = dict[str, Any]  # has at least "tput", the rate


def medians(rows: Mapping[Row, Callable[[], contextlib.AbstractContextManager[Any]]],
            columns: Mapping[Column, Callable[[Any], Run]], runs: int) -> dict[Row, dict[Column, Run]]:
    """Returns the run of each cell that has the median rate, with all its runs under "runs".

    For each run it calls a row's function, which starts a store. It then calls each column's function with that
    store, to take one measurement."""
    taken: dict[Row, dict[Column, list[Run]]] = {row: {column: [] for column in columns} for row in rows}
    progress = Progress(runs * len(rows) * len(columns))
    for row in [*rows] * runs:
        with rows[row]() as subject:
            for column, measure in columns.items():
                progress.step(f"{row}: {column}")
                taken[row][column].append(measure(subject))
    progress.end()
    return {row: {column: median_run(several) for column, several in cells.items()} for row, cells in taken.items()}


def median_run(runs: list[Run]) -> Run:
    """Of an even number the slower one, so that its figures were measured."""
    middle = statistics.median_low(run["tput"] for run in runs)
    return {**next(run for run in runs if run["tput"] == middle), "runs": runs}
