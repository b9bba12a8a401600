"""Gives each cluster test its place, and watches the programs that it starts.

Six tests run at a time. A correct product must pass under that load, so:

- Assert the cause (a status counter, a log line, an order of events), not a time. Time limits only end a test that
  hangs. If the time itself is the claim, mark the test `alone`.
- Give a test a row in tests/budget.txt if it costs over 5 processor seconds, or runs a release that CI does not build.
- Run a new test 20 times under load: `just test --named TEXT --repeat 20`. Nothing retries a test that fails.
- tests/pytest.ini has all markers. `xfail` marks a known fault, and fails once the product is mended.
- Check that a leader stays with `require_still_leads`, which allows for a disk or a process that the machine stalls.
- STATUS omits the figures of a thread that is late. Read them with `figure`, or check `local.is_complete`.
- Damage data by flipping a bit: a random byte may already equal a constant.
- Keep further sizes and protocols for `just test-nightly` (`IS_NIGHTLY` in harness.py, tests/unit/support/sample.h).
- Take ports from `local.free_ports`. The runner reserves them until the test ends.
"""

import glob
import inspect
import os

import pytest

import harness
from lab import checks
from lab.processes import read
from madkv_redis import install_from_npm

LAST_WORDS = 6  # lines of each log that a failure shows
# The markers (tests/pytest.ini) of tests and modules in tests/lint-exempt. Other files have their own.
MARKED = {
    "alone": """handover_tests test_stalled_disk_of_a_follower_holds_nobody_up
        test_member_of_a_chain_that_is_ended_is_hardly_missed
        test_stop_is_answered_within_ten_seconds_by_ten_clients_of_nobody
        test_snapshot_whose_receiver_dies_does_not_fill_the_disk_of_its_sender
        test_sigterm_ends_every_program_under_load test_stalled_disk_of_the_leader_moves_the_leadership""",
    "course": "bench_tests fuzz_tests benchmark_tests report_tests ycsb_tests course_tests service_tests",
}


def pytest_generate_tests(metafunc):
    if cases := metafunc.definition.get_closest_marker("cases"):
        metafunc.parametrize(cases.args[0], cases.kwargs.values(), ids=list(cases.kwargs))


def pytest_itemcollected(item):
    if not item.get_closest_marker("stage"):
        item.add_marker(pytest.mark.stage("cluster"))
    for marker, names in MARKED.items():
        if {item.module.__name__, item.originalname} & set(names.split()):
            item.add_marker(marker)


@pytest.fixture(name="place", autouse=True)
def make_place(request):
    return checks.Place(request.node.originalname)


@pytest.fixture
def _place(place):
    """For a test that does not use it."""
    return place


def last_words(directory):
    """The ends of the logs below a directory: where the tests ran, that may soon be gone."""
    paths = sorted(filter(os.path.isfile, glob.glob(os.path.join(directory, "**", "logs", "*"), recursive=True)))
    return [f"{os.path.basename(path)}: {line[:200]}" for path in paths
            for line in read(path).splitlines()[-LAST_WORDS:]]


def pytest_pyfunc_call(pyfuncitem):
    """Calls a test. Its place stays if it fails."""
    place, test = pyfuncitem.funcargs["place"], pyfuncitem.obj
    with harness.watched() as watch, harness.ports_kept():
        try:
            if npm := pyfuncitem.get_closest_marker("npm"):
                install_from_npm(place, npm.args)
            test(*(pyfuncitem.funcargs[name] for name in inspect.signature(test).parameters))
            checks.require(not watch.crashes, "a program crashed")
        except harness.Skip:
            place.remove()
            raise
        except Exception:
            print(*last_words(place.directory), *(watch.crashes or [watch.last_bad]),
                  f"everything it left is in {place.directory}", sep="\n")
            raise
    place.remove()
    return True
