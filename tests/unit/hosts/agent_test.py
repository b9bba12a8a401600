#!/usr/bin/env python3
"""Tests of tools/hosts/agent.py that need no host."""

import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import unittest
import unittest.mock

sys.dont_write_bytecode = True
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "..", "tools", "hosts"))
import agent  # pylint: disable=wrong-import-position
import disks  # pylint: disable=wrong-import-position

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

    def test_settings_in_another_encoding_are_read_and_written_again_for_systemd(self):
        for encoding in ("utf-8-sig", "utf-16", "utf-16-le", "utf-16-be"):
            with self.subTest(encoding), tempfile.TemporaryDirectory() as folder, unittest.mock.patch.multiple(
                    agent.Systemd, SETTINGS=folder, UNITS=folder, PRIVATE=f"{folder}/none/"), \
                    unittest.mock.patch.object(agent.Host, "look", return_value={"nodes": {}}):
                host, path = agent.Systemd.__new__(agent.Systemd), pathlib.Path(folder, "cluster.env")
                host.data = folder
                path.write_text("MORE_FLAGS=--own\r\nMANAGER_ADDRS=a:1\r\n# Zoë\r\n", encoding)
                self.assertEqual(host.look({"names": []})["manager_addrs"], "")
                host.configure({"cluster": {"MANAGER_ADDRS": "a:1", "MORE_FLAGS": ""}})
                self.assertEqual(path.read_bytes(), "MANAGER_ADDRS=a:1\nMORE_FLAGS=--own\n# Zoë\n".encode())
                self.assertEqual(host.look({"names": []})["manager_addrs"], "a:1")

    def test_key_file_has_the_same_digest_and_secrets_in_each_encoding(self):
        with tempfile.TemporaryDirectory() as folder:
            path, found = pathlib.Path(folder, "cluster.key"), set()
            for encoding in ("utf-8", "utf-8-sig", "utf-16", "utf-16-le", "utf-16-be"):
                path.write_text("madkv-secret-one\n", encoding)
                found.add((agent.digest(str(path)), *agent.secrets_in(folder)))
        self.assertEqual([len(each) for each in found], [2])

    def test_files_of_nodes_keep_their_bytes_whatever_their_checksum_looks_like(self):
        def admin_writes(command, **_):
            os.mkdir(command[4])
            pathlib.Path(command[4], "topology").write_bytes(pathlib.Path(command[3], "topology").read_bytes())
            return subprocess.CompletedProcess(command, 0)
        for head in (b"\3\0", b"\0\3", b"\xff\xfe", b"\xef\xbb\xbf"):
            with self.subTest(head), tempfile.TemporaryDirectory() as folder, \
                    unittest.mock.patch.object(disks.subprocess, "run", admin_writes), \
                    unittest.mock.patch.object(disks.programs, "program_path"):
                host, written = agent.Host.__new__(agent.Host), head + b"\xc4\r\n\0\xd8"
                host.data = f"{folder}/"
                os.mkdir(f"{folder}/s0.0")
                pathlib.Path(folder, "s0.0", "topology").write_bytes(written)
                host.prefill({"nodes": ["m.0"], "files": disks.rebuild(host.stored({"name": "s0.0"}), {}, "")})
                self.assertEqual(pathlib.Path(folder, "m.0", "topology").read_bytes(), written)


if __name__ == "__main__":
    unittest.main()
