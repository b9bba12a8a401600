"""tools/bench/recovery and tools/bench/failover measure what they say (how fast is not a test's business); tools/torment's parameters."""

import json

import pytest

from harness import EXIT_USAGE, need_network, run_tool
from lab.checks import require
from lab.guests import is_sanitized

REFUSAL_S = 60
RECORDS = 2000


def test_torment_refuses_what_it_cannot_take(place):
    """In one line, with an example; a plan is the same for the same seed."""
    for given in (["many"], ["10", "4"], ["10", "3", "3"], ["--seed"], ["kill-loop", "0"]):
        run_tool("torment", *given, cwd=place.directory, timeout_s=REFUSAL_S).refused(EXIT_USAGE, "for example")
    plans = {run_tool("torment", "60", "5", "--seed", "7", "--plan", timeout_s=REFUSAL_S).succeeded() for _ in range(2)}
    require(len(plans) == 1 and len(plans.pop().splitlines()) > 10, "the plan of a seed is not one")


def test_recovery_measures_every_number(place):
    """On few records; and it refuses what it cannot take."""
    done = run_tool("bench/recovery", str(RECORDS), "--seconds", "2", "--rounds", "1", cwd=place.directory)
    found = json.loads(done.succeeded().splitlines()[-1])[0]
    for name in ("follower_listens_ms", "follower_level_ms", "all_answer_ms",
                 "catch_up_log_mb_per_s", "disk_bytes_per_live_byte"):
        require(found[name] > 0, f"{name} is {found[name]}")
    require(found["follower_listens_ms"] <= found["follower_level_ms"], f"{found}")
    for given in (["0"], ["many"], ["10", "20"], ["10", "--seconds", "no"], ["10", "--rounds"]):
        run_tool("bench/recovery", *given, timeout_s=REFUSAL_S).refused(EXIT_USAGE)


def test_failover_measures_how_long_clients_wait(place):
    """Each life replaces a leader that is cut off, and gives one wait. The tool refuses bad parameters."""
    for given, named in (("0", "lives is '0'"), ("1 fall", "case is 'fall'"), ("1 cut paxos", "protocol is 'paxos'"),
                         ("1 cut raft 4", "rf is '4'"), ("1 cut raft 3 4", "too many: '4'")):
        run_tool("bench/failover", *given.split(), timeout_s=REFUSAL_S).refused(EXIT_USAGE, named)
    need_network()
    done = run_tool("bench/failover", "2", "cut", "multipaxos", "3", cwd=place.directory)
    found = json.loads(done.succeeded().splitlines()[-1])["results"][0]["cases"]["cut"]
    require(found["changes"] >= 2 and len(found["waits_ms"]) == 2 and min(found["waits_ms"]) > 0, f"{found}")
    require(min(found["waits_ms"]) == found["median_ms"] <= found["most_ms"] == max(found["waits_ms"]), f"{found}")


@pytest.mark.alone
@pytest.mark.skipif(is_sanitized(), reason="a sanitizer takes memory of its own")
@pytest.mark.parametrize("scene", ["swaps", "replay", "pairs", "together"])
def test_costliest_calls_leave_servers_within_their_memory(place, scene):
    """The tool fails at its limits. No call of the bystander fails."""
    row = run_tool("bench/memory", "256", scene, cwd=place.directory).succeeded().splitlines()[-1]
    require(row.endswith("| 0 |"), row)


def test_watchers_refuses_what_it_cannot_take(place):
    """In one line that names the parameter."""
    for given, named in (("0", "seconds is '0'"), ("1 often", "runs is 'often'"), ("1 1 1", "too many: '1'")):
        run_tool("bench/watchers", *given.split(), cwd=place.directory, timeout_s=REFUSAL_S).refused(EXIT_USAGE, named)
