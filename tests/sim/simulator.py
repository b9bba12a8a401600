"""What tests/sim/nightly, tests/sim/shrink and tests/mutants/run share: running madkv-sim, and reading its verdict."""
import argparse
import os
import re
import secrets
import shlex
import signal
import subprocess
import sys
from collections.abc import Callable, Iterator
from typing import NamedTuple, NoReturn, Optional

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
PROGRAM = os.path.join(TOP, ".build", "rel", "tests", "sim", "madkv-sim")
CORES = len(os.sched_getaffinity(0))
SEED_MAX = 2**63
LIMIT_S = 120  # of processor time for one process; beyond it a seed hangs


class Parser(argparse.ArgumentParser):
    """Has the flags of both commands, and reports bad input in one line."""

    def __init__(self, prog: str, description: str) -> None:
        super().__init__(prog=prog, description=description, allow_abbrev=False,
                         formatter_class=argparse.RawDescriptionHelpFormatter)
        self.add_argument("--protocol", type=protocol, help="multipaxos, raft, chain or quepaxa (default: by the seed)")
        self.add_argument("--scenario", metavar="NAME", help="of tests/sim/sim_scenarios.c (default: by the seed)")
        self.add_argument("--always", metavar="NAME,...", help="faults and features that every seed draws")
        self.add_argument("--simulator", type=program, default=PROGRAM, metavar="PROGRAM",
                          help="another build of madkv-sim")

    def parse(self) -> argparse.Namespace:
        """Only the simulator knows the names of scenarios and features, so it checks them."""
        given = self.parse_args()
        if given.scenario or given.always:
            done = subprocess.run([given.simulator, *narrowing_flags(given), "--seed", "1", "--quiet"],
                                  capture_output=True, text=True, check=False)
            if done.returncode == 2:
                self.error(done.stderr.strip().removeprefix("madkv-sim: "))
        return given

    def error(self, message: str) -> NoReturn:
        message = re.sub(r"^unrecognized arguments: (.*)", r"given '\1', expected only what --help lists", message)
        print(f"{self.prog}: {message.removeprefix('argument ')}", file=sys.stderr)
        sys.exit(2)


def number(lowest: int, highest: int) -> Callable[[str], int]:
    """A type for argparse."""
    def parse(text: str) -> int:
        if re.fullmatch(r"[0-9]{1,20}", text) and lowest <= int(text) <= highest:
            return int(text)
        raise argparse.ArgumentTypeError(f"given '{text}', expected a number from {lowest} to {highest}")
    return parse


def protocol(text: str) -> str:
    if text not in ("multipaxos", "raft", "chain", "quepaxa"):
        raise argparse.ArgumentTypeError(f"given '{text}', expected multipaxos, raft, chain or quepaxa")
    return text


def program(path: str) -> str:
    if not (os.path.isfile(path) and os.access(path, os.X_OK)):
        raise argparse.ArgumentTypeError(f"given '{path}', expected a program, such as `just build` makes")
    return os.path.abspath(path)


def fresh_seed() -> int:
    """Lies far above the fixed seeds of the tests."""
    return 10**9 + secrets.randbelow(10**12)


def narrowing_flags(given: argparse.Namespace) -> list[str]:
    flags = {"--protocol": given.protocol, "--scenario": given.scenario, "--always": given.always}
    return [word for flag in flags.items() if flag[1] for word in flag]


def replay(given: argparse.Namespace, seed: int, *flags: str) -> str:
    """The command line that shows one run."""
    start = ["just", "sim"] if given.simulator == PROGRAM else [given.simulator, "--verbose", "--seed"]
    return shlex.join([*start, str(seed), *narrowing_flags(given), *flags])


class Outcome(NamedTuple):
    """How a process of the simulator ended."""
    failure: Optional[str]  # None: all seeds passed
    seed: Optional[int]  # that failed, if the simulator could say it
    printed: str


def run(*command: str) -> Outcome:
    done = subprocess.run(["prlimit", f"--cpu={LIMIT_S}:{2 * LIMIT_S}", "--core=0", "--", *command, "--quiet"],
                          stdin=subprocess.DEVNULL, capture_output=True, encoding="utf-8", errors="replace",
                          check=False)
    if done.returncode == 0:
        return Outcome(None, None, done.stdout)
    if done.returncode == -signal.SIGINT:
        raise KeyboardInterrupt
    if failed := re.search(r"seed (\d+) FAILED(?: at +[\d.]+|:) (.*)", done.stderr):
        assertion = re.search(r"([\w/]+\.[ch]):\d+: .*(Assertion .* failed)", done.stderr)
        text = f"{assertion[1].lstrip('/')}: {assertion[2]}" if assertion else failed[2]
        return Outcome(text, int(failed[1]), done.stdout)
    if done.returncode == -signal.SIGXCPU:
        return Outcome(f"it has not ended after {LIMIT_S} s of processor time", None, done.stdout)
    how = signal.Signals(-done.returncode).name if done.returncode < 0 else f"status {done.returncode}"
    return Outcome(f"the simulator ended with {how}", None, done.stdout)


def sweep(command: list[str], seeds: range) -> Iterator[tuple[int, Outcome]]:
    """A failure ends the process, so another one goes on behind it. Yields for each process how many seeds passed, and
    its outcome. Each failure names its seed."""
    while seeds:
        outcome = run(*command, "--seed", str(seeds[0]), "--seeds", str(len(seeds)))
        if outcome.failure is None:
            yield len(seeds), outcome
            return
        if outcome.seed is None and len(seeds) > 1:  # it died without naming the seed
            for single in seeds:
                yield from sweep(command, range(single, single + 1))
            return
        failed = seeds[0] if outcome.seed is None else outcome.seed
        yield failed - seeds[0], outcome._replace(seed=failed)
        seeds = range(failed + 1, seeds.stop)
