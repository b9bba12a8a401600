"""Decides which counts have risen from build A to build B, and writes the tables. It starts no process."""

import dataclasses
import math
import re
from collections.abc import Callable, Collection, Iterator, Mapping

from counts import Cell, Costs, Count, Table

NOISE = 0.05  # a kept count repeats within this share
FLOOR = 0.01  # and within this much a unit, which matters near 0
BYTES_FLOOR = 16  # likewise
MEASUREMENTS = 3  # a rise counts only if so many measurements in a row show it
FUNCTIONS_NAMED = 5

Tables = tuple[Table, Table]  # of A and of B
Sizes = Mapping[str, Collection[str]]  # the applications of each size; no two sizes share a name


@dataclasses.dataclass(frozen=True)
class Accepted:
    """A row of accepted.txt."""

    ratio_max: float
    reason: str


def parse_row(line: str, release: str, sizes: Sizes) -> dict[Cell, Accepted]:
    meant = {each: [each] for names in sizes.values() for each in names}
    meant |= {size: list(names) for size, names in sizes.items()}
    cells, counts = [cell.strip() for cell in line.split("|", 4)], {count.value.lower(): count for count in Count}
    since, name, count, ratio, reason = cells if len(cells) == 5 else [""] * 5
    for given, is_right, expected in (
            (line, reason, "release | application or size | count | ratio | reason"),
            (since, since.lower() == release, f"{release}, the last release: a release empties this table"),
            (name, name.lower() in meant, f"one of {', '.join(meant)}"),
            (count, count.lower() in counts, f"one of {', '.join(kind.value for kind in Count)}"),
            (ratio, re.fullmatch(r"[1-9][0-9]*(\.[0-9]+)?|inf", ratio), "a ratio such as 1.2, or inf")):
        if not is_right:
            raise ValueError(f"given {given!r}, expected {expected}")
    return {(each, counts[count.lower()]): Accepted(float(ratio), reason) for each in meant[name.lower()]}


def parse_accepted(text: str, release: str, sizes: Sizes) -> dict[Cell, Accepted]:
    """Raises ValueError with a line's number and what is wrong with it."""
    rows = {}
    for number, line in enumerate(map(str.strip, text.removeprefix("\ufeff").splitlines()), 1):
        try:
            if line and not line.startswith("#"):
                rows.update(parse_row(line, release, sizes))
        except ValueError as error:
            raise ValueError(f"{number}: {error}") from None
    return rows


def numbers_of(tables: Tables, cell: Cell) -> tuple[float, float]:
    name, count = cell
    return tables[0][name].numbers[count], tables[1][name].numbers[count]


def floor_of(count: Count) -> float:
    return BYTES_FLOOR if count in (Count.READ, Count.WRITTEN) else FLOOR


def exceeds(tables: Tables, cell: Cell, ratio: float = 1) -> bool:
    """Returns whether B's count is more than A's times that ratio, beyond the noise."""
    before, after = numbers_of(tables, cell)
    return ratio != math.inf and after > before * ratio * (1 + NOISE) + floor_of(cell[1])


def cells_of(table: Table) -> list[Cell]:
    return [(name, count) for name, costs in table.items() for count in Count if count in costs.numbers]


def compare(measure: Callable[[list[Cell] | None], Tables],
            accepted: Mapping[Cell, Accepted]) -> tuple[Tables, list[Cell]]:
    """Returns the counts, and the rises that are not accepted. A count that was measured again has its last value."""
    def rises(tables: Tables, cells: list[Cell]) -> list[Cell]:
        return [cell for cell in cells if exceeds(tables, cell, accepted[cell].ratio_max if cell in accepted else 1)]
    tables = measure(None)
    risen = rises(tables, cells_of(tables[0]))
    for _ in range(MEASUREMENTS - 1):
        if not risen:
            break
        for table, again in zip(tables, measure(risen)):
            for name, count in risen:
                table[name].numbers[count] = again[name].numbers[count]
                table[name].functions[count] = again[name].functions.get(count, {})
        risen = rises(tables, risen)
    return tables, risen


def in_digits(number: float) -> str:
    """Returns three significant digits, or two decimals."""
    for size, letter in ((1e9, "G"), (1e6, "M"), (1e3, "k")):
        if number >= size * 0.9995:
            return f"{number / size:.3g}{letter}"
    return f"{round(number, 2):.3g}"


def ratio_text(tables: Tables, cell: Cell) -> str:
    before, after = numbers_of(tables, cell)
    if max(before, after) <= floor_of(cell[1]):
        return "none"
    return f"{after / before:.2f}" if before else "inf"


def table_lines(table: Table, first_cells: Mapping[str, str], text_of: Callable[[Cell], str]) -> Iterator[str]:
    """Yields a table with aligned columns. A heading takes two lines, to keep the table narrow."""
    cells = cells_of(table)
    counts = [count for count in Count if any(kind is count for _, kind in cells)]
    rows = [["", *(count.value.rpartition(" ")[part] for count in counts)] for part in (0, 2)]
    rows += [[first_cells[name], *(text_of((name, count)) if (name, count) in cells else "" for count in counts)]
             for name in table]
    widths = [max(map(len, column)) for column in zip(*rows)]
    for first, *others in rows:
        yield "  ".join([first.ljust(widths[0]), *map(str.rjust, others, widths[1:])]).rstrip()


def grown_functions(before: Costs, after: Costs, count: Count) -> str:
    old, new = before.functions.get(count, {}), after.functions.get(count, {})
    grown = sorted(((number - old.get(name, 0), name) for name, number in new.items()), reverse=True)
    return ", ".join(f"{name} +{in_digits(more)}" for more, name in grown[:FUNCTIONS_NAMED] if more > FLOOR)


def report(tables: Tables, units: Mapping[str, str], risen: list[Cell],
           accepted: Mapping[Cell, Accepted]) -> Iterator[str]:
    """Yields its lines. `units`: of each application's work."""
    first, second = tables
    yield "What B takes for a unit of work. A blank count does not apply, or does not repeat.\n"
    yield from table_lines(first, {name: f"{name} ({units[name]})" for name in first},
                           lambda cell: in_digits(numbers_of(tables, cell)[1]))
    yield f"\nB divided by A. A star marks a rise beyond the noise of {NOISE * 100:.0f} %.\n"
    yield from table_lines(first, {name: name for name in first},
                           lambda cell: "*" * exceeds(tables, cell) + ratio_text(tables, cell))
    yield ""
    for name, count in (cell for cell in cells_of(first) if exceeds(tables, cell)):
        before, after = map(in_digits, numbers_of(tables, (name, count)))
        excuse = "" if (name, count) in risen else f"; accepted: {accepted[name, count].reason}"
        yield f"{name}, {count.value}: from {before} to {after}{excuse}"
        if grown := grown_functions(first[name], second[name], count):
            yield f"    grew most: {grown}"
    yield f"Rises that are not accepted: {len(risen)}"
