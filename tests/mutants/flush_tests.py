"""Each flush in the product has its row in flush_mutants.py."""

import pytest

from harness import module_of

table = module_of("tests/mutants/flush_mutants.py")

pytestmark = pytest.mark.stage("style")


def test_each_flush_has_a_mutant():
    for source in sorted({*table.sources(), *table.FLUSHES}):
        text, rows = table.read(source), table.FLUSHES.get(source, [])
        lines = [text.count("\n", 0, call.start()) + 1 for call in table.CALL.finditer(text)]
        if len(lines) != len(rows):
            pytest.fail(f"{source} flushes in the lines {lines}, and tests/mutants/flush_mutants.py has {len(rows)} "
                        "rows for it. Give each new flush a row, in the order of the lines, with a test that misses "
                        "it. Delete a row only if its test still passes without the flush.", pytrace=False)
