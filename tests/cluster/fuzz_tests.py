"""tools/course/fuzz, as `just p3::fuzz` runs it: its verdict, its log and its exit status."""

import os
import signal

from course_logs import fuzz_verdict
from harness import (EXIT_FAILED, EXIT_OK, EXIT_USAGE, IS_NIGHTLY, output_of, run_tool, running_tool, smaller_tool, tool,
                     wait_gone)
from nodes import come_back
from lab.checks import figure, require, wait_until
from lab.processes import JOINED, children, read, running

RESULT = "Fuzz testing result:"
SWING_SLOTS = 1000   # so many further on, the load is in the middle of it


def log_of(rf, crashing):
    """Path of the log the contract names."""
    return f"/tmp/madkv-p3/fuzz/fuzz-{rf}-{crashing}.log"


def test_fuzz_passes_twice_while_a_leader_dies(place):
    """The second run finds what the first one left behind. The log holds what stdout did."""
    with place.cluster(rf=3) as cluster:
        first = smaller_tool("course/fuzz", "CALLS_EACH = 200", "p3", "3", "no", cluster.manager_addrs)
        second = tool("course/fuzz", "p3", "3", "yes", cluster.manager_addrs)
        for crashing, command, calls in (("no", first, 25000 if IS_NIGHTLY else 1000), ("yes", second, 25000)):
            with running(command, **JOINED) as process:
                if crashing == "yes":
                    victim = cluster.leader("s0")
                    begin = figure(cluster, victim, "applier.applied_slot")
                    wait_until("in full swing", lambda: figure(
                        cluster, victim, "applier.applied_slot") > begin + SWING_SLOTS)
                    cluster.kill(victim)
                output = output_of(process, EXIT_OK)
            require(fuzz_verdict(output) == "PASSED", output)
            require(f"{calls} of {calls} calls answered" in output, output)
            require(f"\nCrashes: {f'{victim} (leader)' if crashing == 'yes' else 'none'}\n" in output, output)
            require(read(log_of(3, crashing)) == output, "the log is not what was said")
        come_back(cluster, victim)


def clients_of(process):
    """Process ids of the fuzzer's clients, once all five run."""
    return wait_until("at five clients", lambda: len(found := children(process.pid, "madkv-client")) == 5 and found)


def test_fuzz_fails_when_a_client_dies(place):
    """Whose calls nobody can judge. The log says which replication factor the service has, not which was given."""
    with place.cluster(managers=1, rf=1) as cluster:
        with running_tool("course/fuzz", "p3", "3", "no", cluster.manager_addrs) as process:
            clients = clients_of(process)
            os.kill(clients[2], signal.SIGKILL)
            output = output_of(process, EXIT_FAILED)
        require(fuzz_verdict(output) == "FAILED", output)
        require("; server_rf 1, protocol multipaxos, crashing no" in output
                and "has server_rf 1; 3 was given" in output, output)


def test_fuzz_leaves_no_client_behind(place):
    """Interrupted in the middle, while no call is answered; it says nothing more."""
    with place.cluster(managers=1, rf=1) as cluster:
        with running_tool("course/fuzz", "p3", "1", "yes", cluster.manager_addrs) as process:
            clients = clients_of(process)
            cluster.pause("s0.0")
            process.send_signal(signal.SIGINT)
            output = output_of(process, 128 + signal.SIGINT)
            cluster.resume("s0.0")
        require("Traceback" not in output, output)
        require(RESULT not in output, f"an interrupted run has a result: {output}")
        # The system ends them with their parent, and init has to take note of it.
        wait_gone(clients)


def test_fuzz_refuses_wrong_parameters(_place):
    """One line, exit status 2."""
    for words, named in ((("p3", "4", "no", "127.0.0.1:1"), "'4'"),
                         (("p3", "3", "maybe", "127.0.0.1:1"), "'maybe'"),
                         (("p3", "3", "no"), "managers is missing"),
                         (("p3", "3", "no", "127.0.0.1:0"), "'127.0.0.1:0'"),
                         (("p3", "3", "no", "127.0.0.1:1", "x"), "too many: 'x'"),
                         (("p2", "0", "no", "127.0.0.1:1"), "nservers is '0'"),
                         (("p1", "65", "no", "127.0.0.1:1"), "nclis is '65'"),
                         (("p1", "3", "x", "127.0.0.1:1"), "conflict is 'x'"),
                         (("p4", "3", "no", "127.0.0.1:1"), "'p4'")):
        run_tool("course/fuzz", *words).refused(EXIT_USAGE, named)
