"""The simulator's JSON lines, and the command that writes a page."""
import json
import os
import re
import shutil
import subprocess
import tempfile
import unittest

import page


def run(*command):
    return subprocess.run(command, capture_output=True, encoding="latin-1", check=False)


class Writing(unittest.TestCase):
    """No browser is needed here."""

    def setUp(self):
        self.directory = tempfile.mkdtemp(prefix="madkv-viewer-")
        self.addCleanup(shutil.rmtree, self.directory)

    def test_events_change_no_run(self):
        path = os.path.join(self.directory, "events")
        for seed, protocol in enumerate(("multipaxos", "raft", "chain", "quepaxa"), 1):
            command = (page.SIMULATOR, "--seed", str(seed), "--protocol", protocol)
            told, both = (run(*command, "--verbose", *more).stdout.splitlines() for more in ((), ("--events", path)))
            self.assertGreater(len(told), 100)
            self.assertTrue(told[:-1] == both[:-1], f"--events changes the transcript of seed {seed}")
            with open(path, encoding="ascii") as file:
                events = list(map(json.loads, file))
            self.assertEqual(events, page.simulate(list(command))[0], "--verbose changes the events")
            self.assertEqual([event["us"] for event in events], sorted(event["us"] for event in events))

    def test_wrong_flags_get_one_line_and_leave_the_old_page(self):
        path = os.path.join(self.directory, "run.html")
        with open(path, "w", encoding="ascii") as file:
            file.write("old")
        html = ("--html", path)
        quiet = (*html, "--fault", "crash")
        for flags, status, text in (
                ((*html, "--protocol", "zab"), 2, "given 'zab', expected multipaxos, raft, chain, quepaxa or all"),
                ((*html, "--protocol", "all"), 2, "without --fault"),
                ((*html, "--fault", "flood"), 2, "given 'flood'"),
                ((*html, "--from", "nan"), 2, "given 'nan', expected seconds"),
                ((*html, "--from", "4", "--to", "3"), 2, "expected a time after --from"),
                ((*quiet, "--from", "9999"), 2, "expected a time before the run ends"),
                (("--protocol", "all", "--fault", "crash"), 2, "--html"),
                (("--fault", "crash", "--html", self.directory), 2, "expected a file that can be written"),
                (("--events", self.directory), 2, "expected a file that can be written"),
                (("--events", path, "--seeds", "2"), 2, "one --seed"),
                (("--events", "/dev/full"), 1, "cannot write the events")):
            done = run(os.path.join(page.TOP, "tests/sim/run"), "1", *flags)
            self.assertEqual((done.returncode, len(done.stderr.splitlines())), (status, 1), (flags, done.stderr))
            self.assertIn(text, done.stderr)
        with open(path, encoding="ascii") as file:
            self.assertEqual(file.read(), "old")

    def test_source_files_that_sentences_name_exist(self):
        named = {path for name in page.SCRIPTS for path in re.findall(r'"(\w+/[\w/]+\.[ch])"', page.read(name))}
        self.assertIn("smr/raft/proposer.c", named)
        self.assertEqual([path for path in named if not os.path.isfile(os.path.join(page.TOP, path))], [])
