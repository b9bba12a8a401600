"""Gives each cluster test its place, and watches the programs that it starts.

Six tests run at a time, compilers and linters among them. A correct product must pass under that load, so:

- Assert the cause (a status counter, a log line, an order of events), not a time. Time limits only end a test that
  hangs. If the time itself is the claim, mark the test `alone`.
- Mark a test `slow` if it takes many seconds, or needs a package that the first tier lacks. tests/pytest.ini has all
  markers. `xfail` marks a known fault, and fails once the product is mended.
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
    "nightly": """test_death_of_receiver_or_server_amid_a_snapshot_for_a_chain_is_made_up_for
        test_rolling_restart_of_five_replicas_under_load""",
    "alone": """handover_tests test_stalled_disk_of_a_follower_holds_nobody_up
        test_member_of_a_chain_that_is_ended_is_hardly_missed
        test_snapshot_whose_receiver_dies_does_not_fill_the_disk_of_its_sender
        test_sigterm_ends_every_program_under_load test_stalled_disk_of_the_leader_moves_the_leadership""",
    "course": "bench_tests fuzz_tests benchmark_tests report_tests ycsb_tests course_tests service_tests",
    "early": "test_cluster_runs_on_several_machines",
    "slow": "test_metrics_are_what_prometheus_reads",  # needs promtool
}
# The files X_tests.py that are in the second tier: they are costly, or need more packages or released programs.
SLOW_FILES = """apply backup bench benchmark chain checkpoint claim course crash disk failover feature fuzz handover
    hostile hosts inspect lifecycle load measure metrics mixed mixed_deal outage package partition rebirth recovery repair
    replace report resize rolling runs service snapshot sockets space spread upgrade ycsb engine_data engine_outage
    engine_budget engine_import engine_program redis_failover redis_history redis_limit redis_mixed redis_notify
    redis_partition redis_script""".split()
# Of those files, these tests are in the first tier, so that it has one for each promise.
PROMISES = """test_leader_killed_under_load_is_replaced_and_catches_up
    test_leader_of_raft_killed_again_and_again_loses_nothing test_chain_whose_head_is_killed_goes_on
    test_calls_without_a_majority_hang_and_are_answered_right_after
    test_kill_of_everything_under_load_loses_no_answered_write test_power_loss_of_everything_loses_no_answered_write
    test_small_disks_fill_up_and_are_freed test_replica_comes_back_by_a_snapshot_under_load
    test_wiped_leader_comes_back_and_its_vote_counts test_one_replica_becomes_five_on_five_hosts_and_then_three
    test_partitions_of_raft_and_chains_grow_shrink_and_grow_on_empty_disks
    test_counters_written_in_turn_are_never_reversed_in_a_backup
    test_released_cluster_of_format_6_is_upgraded_under_load_and_a_server_goes_back
    test_project_3_by_its_recipes""".split()


def pytest_generate_tests(metafunc):
    if cases := metafunc.definition.get_closest_marker("cases"):
        metafunc.parametrize(cases.args[0], cases.kwargs.values(), ids=list(cases.kwargs))


def pytest_itemcollected(item):
    if not item.get_closest_marker("stage"):
        item.add_marker(pytest.mark.stage("cluster"))
    subject = item.module.__name__.rpartition(".")[2].removesuffix("_tests")
    if subject in SLOW_FILES and item.originalname not in PROMISES:
        item.add_marker("slow")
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
