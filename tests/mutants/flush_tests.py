"""Each flush in the product has its row in flush_mutants.py."""

import pytest

from harness import module_of

table = module_of("tests/mutants/flush_mutants.py")

pytestmark = pytest.mark.stage("style")


def test_each_flush_has_a_mutant():
    calls = {source: len(table.CALL.findall(table.read(source))) for source in table.sources()}
    assert {source: count for source, count in calls.items() if count} == {
        source: len(rows) for source, rows in table.FLUSHES.items()}
