"""What users expect of every program's flags and environment."""

import os
from time import monotonic
from unittest.mock import patch

from harness import EXIT_FAILED, EXIT_USAGE, nobody, run
from lab.checks import Place, require

MANAGERS = "MADKV_MANAGER_ADDRS"


def test_environment_names_the_managers_to_all_clients(place: Place) -> None:
    """But where a flag names them, or another service."""
    with place.cluster(1, 1, 1) as cluster:
        with patch.dict(os.environ, {MANAGERS: cluster.manager_addrs}):
            for name, flags in (("madkv-client", ["put", "k", "v"]), ("madkv-monitor", ["--once"]),
                                ("madkv-bench", ["--workload", "c", "--records", "10", "--ops", "10"])):
                run(name, flags).succeeded()
            for flag in ("--manager_addrs", "--server_addrs"):
                done = run("madkv-client", [flag, nobody(), "--timeout", "1", "get", "k"])
                require(done.status == EXIT_FAILED and "timeout" in done.stderr, f"{flag} does not win: {done.stdout}")
        with patch.dict(os.environ, {MANAGERS: nobody()}):
            done = run("madkv-client", ["--manager_addrs", cluster.manager_addrs, "get", "k"])
            require(done.stdout == "v\n", f"--manager_addrs does not win: {done.stderr}")
    with patch.dict(os.environ, {MANAGERS: "nowhere"}):
        run("madkv-client", ["get", "k"]).refused(EXIT_USAGE, MANAGERS + ": given 'nowhere'")


def test_timeout_takes_fractions_of_a_second(_place: Place) -> None:
    """None of them counts as 0, which is for ever."""
    for given in ("0.5", "0.0001"):
        begun = monotonic()
        done = run("madkv-client", ["--server_addrs", nobody(), "--timeout", given, "-wjson", "get", "k"])
        require(done.status == EXIT_FAILED and '"outcome":"failed"' in done.stdout, f"{given}: {done.stdout}")
        require(float(given) <= monotonic() - begun < 5, f"it took {monotonic() - begun} s for {given}")
