#!/usr/bin/env python3
"""Tests of `just sim-nightly` and `just sim-shrink`, on the simulator and on a mutant of it."""
import os
import pty
import re
import runpy
import shlex
import signal
import subprocess
import sys
import tempfile
import unittest

sys.dont_write_bytecode = True
import simulator  # pylint: disable=wrong-import-position

NIGHTLY, SHRINK = (os.path.join(simulator.TOP, "tests", "sim", name) for name in ("nightly", "shrink"))
BUILD = os.environ.get("MADKV_SIM_BUILD", os.path.join(simulator.TOP, ".build", "rel"))
PROGRAM = os.path.join(BUILD, "tests", "sim", "madkv-sim")
MUTANT = "reported values ignored"


def run(*command):
    return subprocess.run(command, capture_output=True, text=True, errors="replace", check=False)


def build_mutant(program):
    mutants = runpy.run_path(os.path.join(simulator.TOP, "tests", "mutants", "mutants.py"))["MUTANTS"]
    source, old, new = next(mutant[1:4] for mutant in mutants if mutant[0] == MUTANT)
    with open(os.path.join(simulator.TOP, source), encoding="utf-8") as file:
        text = f'#line 1 "{source}"\n' + file.read().replace(old, new)
    subprocess.run(["gcc", "-D_GNU_SOURCE", "-w", "-I", simulator.TOP, "-x", "c", "-c", "-", "-o", program + ".o"],
                   input=text, text=True, check=True)
    commands = subprocess.check_output(["ninja", "-t", "commands", "tests/sim/madkv-sim"], cwd=BUILD, text=True)
    link = shlex.split(commands.splitlines()[-1])
    output = link.index("-o") + 1
    link[output:output + 1] = [program, program + ".o"]  # the linker prefers it to the library's member
    subprocess.run(link, cwd=BUILD, check=True)


class Commands(unittest.TestCase):
    """Each test runs the commands as a user does."""

    def setUp(self):
        directory = tempfile.TemporaryDirectory(prefix="madkv-sim-test-")  # pylint: disable=consider-using-with
        self.addCleanup(directory.cleanup)
        self.other = os.path.join(directory.name, "other")

    def fake(self, script="exit 0"):
        """A simulator that gets its first seed as $2, and their number as $4."""
        with open(self.other, "w", encoding="ascii") as file:
            file.write(f"#!/bin/sh\nshift\n{script}\n")
        os.chmod(self.other, 0o755)
        return "--simulator", self.other

    def test_bad_input_gets_one_line(self):
        for command, words in ((NIGHTLY, ["0"]), (NIGHTLY, ["-5"]), (NIGHTLY, ["0m"]), (NIGHTLY, ["2h"]),
                               (NIGHTLY, [""]), (NIGHTLY, ["5", "6"]), (NIGHTLY, ["--seed", "x"]),
                               (NIGHTLY, ["--protocol", "zab"]), (NIGHTLY, ["--simulator", "/"]),
                               (NIGHTLY, ["--scenario", "rain"]), (SHRINK, ["1", "--always", "rain"]),
                               (SHRINK, ["x"]), (SHRINK, ["1", "--tries", "0"])):
            done = run(command, "--simulator", PROGRAM, *words)
            self.assertEqual((done.returncode, done.stdout), (2, ""), words)
            self.assertRegex(done.stderr, rf"\A.*given '{words[-1]}', expected .*\n\Z")
        done = run(PROGRAM, "--only", "loss,flood")
        self.assertEqual(done.returncode, 2)
        self.assertRegex(done.stderr, r"\A.*given 'flood', expected .*\n\Z")

    def test_minutes_end_and_each_run_has_a_fresh_seed(self):
        runs = [run(NIGHTLY, "0.002m", *self.fake()) for _ in range(2)]
        self.assertEqual([done.returncode for done in runs], [0, 0])
        self.assertEqual(len({re.match(r"from seed (\d+)", done.stdout)[1] for done in runs}), 2)
        self.assertRegex(runs[0].stdout, r"\A.*\n.* seeds an hour: [\d,]+ passed, 0 failed\n\Z")

    def test_a_crash_is_traced_to_its_seed(self):
        crashes = self.fake("[ $2 -gt 27 ] || [ $(($2 + $4)) -le 27 ] || kill -SEGV $$")
        done = run(NIGHTLY, "45", "--seed", "1", *crashes)
        self.assertEqual(done.returncode, 1)
        self.assertRegex(done.stdout, r"--seed 27 +# .*SIGSEGV\n45 seeds .* 44 passed, 1 failed\n\Z")

    def test_a_terminal_shows_progress_and_an_interrupt_the_summary(self):
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        with subprocess.Popen([NIGHTLY, "1m", *self.fake()], stdout=theirs) as process:
            os.close(theirs)
            shown = b""
            while b"% " not in shown:
                shown += os.read(ours, 4096)
            process.send_signal(signal.SIGTERM)
            while b"interrupted after" not in shown:
                shown += os.read(ours, 4096)
        self.assertEqual(process.returncode, 130)

    def test_a_seed_that_passes_is_not_shrunk(self):
        done = run(SHRINK, "1", "--simulator", PROGRAM)
        self.assertEqual(done.returncode, 1)
        self.assertIn("given seed 1, which passes", done.stderr)

    def test_pairs_that_never_met_are_counted(self):
        three = "loss,crash,drift"
        printed = run(PROGRAM, "--seeds", "10", "--scenario", "mixture", "--protocol", "raft", "--only", three,
                      "--always", three, "--pairs").stdout
        never, pairs = map(int, re.search(r"(\d+) of (\d+) pairs", printed).groups())
        self.assertEqual(pairs - never, 3 + 3)  # each also meets the protocol

    def test_a_sweep_fails_if_a_pair_never_met_or_an_event_never_happened(self):
        for line in ("loss never met: crash", "crashes never happened"):
            script = f'echo "{line}"; [ $2 = 1 ] || echo "loss never met: drift"'
            done = run(NIGHTLY, "10000", "--seed", "1", *self.fake(script))
            self.assertEqual((done.returncode, re.findall(".* never .*", done.stdout)), (1, [line]))

    def test_seeds_without_a_wanted_feature_are_skipped(self):
        printed = run(PROGRAM, "--seeds", "60", "--with", "replicas", "--features").stdout
        count = int(re.search(r"(\d+) seeds from", printed)[1])
        self.assertEqual(printed.count("has replicas:"), count)
        self.assertIn(count, range(1, 30))

    def test_a_mutant_is_found_and_shrunk(self):
        build_mutant(self.other)
        flags = ("--protocol", "multipaxos", "--simulator", self.other)
        found = run(NIGHTLY, "20", "--seed", "1", *flags)
        seeds = re.findall(r"--verbose --seed (\d+) --protocol multipaxos +# ", found.stdout)
        self.assertGreater(len(seeds), 1, found.stdout)
        self.assertIn(f"{20 - len(seeds)} passed, {len(seeds)} failed", found.stdout)
        shrunk = run(SHRINK, seeds[0], "--tries", "3", *flags).stdout
        left = re.findall(r"^  (\w+) ", shrunk, re.M)
        self.assertLess(len(left), int(re.search(r"has (\d+) faults", shrunk)[1]) / 2, shrunk)
        failure, command = re.search(r"^it fails: (.*)\nsee it again with: (.*)", shrunk, re.M).groups()
        again = run(*shlex.split(command), "--features")
        self.assertIn(failure, again.stderr)
        self.assertEqual(re.findall(r"^has (\w+):", again.stdout, re.M), left)


if __name__ == "__main__":
    unittest.main()
