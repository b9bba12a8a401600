"""Tests of other files, with a sanitizer in every process.

Those under ThreadSanitizer run alone: beside other clusters, its monitor can miss the 2 s limit for the managers' map.
"""

import os

import pytest

import chain_tests
import failover_tests
import hostile_tests
import load_tests
import lock_tests
import outage_tests
import quiet_tests
import sockets_tests
from harness import need_build
from madkv_consul import call_tests as consul_tests, failover_tests as consul_failover_tests
from madkv_http import call_tests, failover_tests as http_failover_tests, guard_tests, running_tests, stream_tests
from madkv_http import turn_tests

BOUNDS_A_TIME = quiet_tests.test_sigterm_ends_every_program_under_load
TSAN = [load_tests.test_history_is_linearizable_at_rf_3,
        failover_tests.test_leader_killed_under_load_is_replaced_and_catches_up,
        chain_tests.test_chain_whose_head_is_killed_goes_on, lock_tests.test_command_gets_each_signal_once]
ASAN = [*TSAN, outage_tests.test_kill_of_everything_under_load_loses_no_answered_write,
        hostile_tests.test_malformed_messages_on_every_port_are_counted,
        BOUNDS_A_TIME, sockets_tests.test_builtin_sockets_withstand_bad_input,
        call_tests.test_http_outcomes_are_honest_and_a_closed_connection_cancels,
        guard_tests.test_http_survives_mutated_requests, guard_tests.test_http_refuses_what_is_too_large_or_too_many,
        stream_tests.test_http_front_end_that_ends_releases_only_the_locks_that_holders_give_up,
        stream_tests.test_http_client_that_has_closed_its_stream_finds_the_key_free,
        turn_tests.test_http_lock_outlives_front_ends_and_each_step_may_be_repeated,
        running_tests.test_http_serves_tls_and_takes_a_renewed_certificate,
        consul_tests.test_consul_failure_is_never_false_nor_absent,
        consul_tests.test_consul_query_gets_its_answer_when_the_front_end_ends,
        consul_tests.test_consul_session_lasts_twice_its_ttl_and_any_front_end_releases_its_keys,
        consul_failover_tests.test_consul_histories_of_cas_and_locks_are_linearizable_under_kills_and_a_resize,
        http_failover_tests.test_http_history_is_linearizable_and_holders_never_overlap_under_kills]


@pytest.mark.parametrize("kind, test", [
    pytest.param(kind, test, marks=[pytest.mark.stage(f"cluster-{kind}"),
                                    *([pytest.mark.alone] if kind == "tsan" or test is BOUNDS_A_TIME else [])])
    for kind, tests in (("asan", ASAN), ("tsan", TSAN)) for test in tests])
def test_sanitized(place, kind, test):
    need_build(kind)
    os.environ["MADKV_BUILD"] = kind
    test(place)
