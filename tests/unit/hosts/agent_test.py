#!/usr/bin/env python3
"""Tests of tools/hosts/agent.py that need no host."""

import os
import signal
import subprocess
import sys
import unittest
import unittest.mock

sys.dont_write_bytecode = True
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "..", "tools", "hosts"))
import agent  # pylint: disable=wrong-import-position

UNIT = "madkv-server@s0.1.service"
OWN = "madkv-server s0.1: its last line"
BEFORE = [f"Starting {UNIT} - MadKV server s0.1...", OWN]
AFTER = [f"{UNIT}: Failed with result 'exit-code'.", f"Failed to start {UNIT} - MadKV server s0.1.",
         "Stopped MadKV server s0.1."]


class AgentTest(unittest.TestCase):
    """The lines are those of systemd 252."""

    def test_a_program_that_ends_by_itself_has_the_last_word(self):
        for how in ("exited, status=2/INVALIDARGUMENT", "killed, status=6/ABRT"):
            journal = [*BEFORE, f"{UNIT}: Main process exited, code={how}", *AFTER]
            self.assertEqual(agent.cause_of_end(journal, UNIT), OWN)
        self.assertEqual(agent.cause_of_end([], UNIT), "")

    def test_systemd_has_the_last_word_if_the_program_could_not_say_it(self):
        for said in ("Failed at step CREDENTIALS spawning /usr/bin/madkv-server: Protocol error",
                     "Failed to load environment files: No such file or directory",
                     "Main process exited, code=killed, status=9/KILL"):
            self.assertEqual(agent.cause_of_end([*BEFORE, f"{UNIT}: {said}", *AFTER], UNIT), f"{UNIT}: {said}")

    def test_a_process_that_ignores_sigterm_is_killed_and_named(self):
        def wait_for_sigkill_only(holds, _timeout_s):
            waits.append(holds)
            return len(waits) > 1 and wait_until(holds, 600)
        waits, wait_until = [], agent.wait_until
        with subprocess.Popen(["sh", "-c", "trap '' TERM; echo; read line"], stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE) as deaf:
            deaf.stdout.readline()
            with unittest.mock.patch.object(agent, "wait_until", wait_for_sigkill_only):
                self.assertEqual(agent.end({"s0.1": deaf.pid}), ["s0.1"])
            self.assertEqual(agent.end({"s0.1": deaf.pid}, is_gentle=False), [])   # it has ended
            self.assertEqual(deaf.wait(), -signal.SIGKILL)


if __name__ == "__main__":
    unittest.main()
