#!/usr/bin/env python3
"""Tests of the shim: random lives of a file against a naive account of what is on the disk, the names
that a power loss leaves, and the rules. Each life runs in a process of its own, with the shim before it.

    tests/shim/shim_test.py LIBRARY PROGRAM...
"""

import errno
import os
import pathlib
import random
import re
import subprocess
import sys
import tempfile
import time
import unittest

sys.dont_write_bytecode = True
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "tools"))
from lab import disks  # pylint: disable=wrong-import-position

FILE_BYTES_MAX = 6000
LIBRARY, PROGRAMS = None, []

# What a life does, in the process with the shim: steps are read from the command line.
LIFE = """
import os, sys
path, fds = sys.argv[1], {}
fds["plain"] = os.open(path, os.O_RDWR | os.O_CREAT, 0o600)
fds["dsync"] = os.open(path, os.O_WRONLY | os.O_DSYNC)
for step in sys.argv[2:]:
    word, *numbers = step.split(",")
    numbers = [int(number) for number in numbers]
    try:
        if word in fds:
            offset, size, byte = numbers
            if byte % 2:
                os.lseek(fds[word], offset, os.SEEK_SET)
                os.writev(fds[word], [bytes([byte]) * (size // 2), bytes([byte]) * (size - size // 2)])
            else:
                os.pwrite(fds[word], bytes([byte]) * size, offset)
        elif word == "truncate":
            os.ftruncate(fds["plain"], numbers[0])
        elif word == "replace":
            with open(path + ".new", "wb") as other:
                other.write(b"x")
            os.rename(path + ".new", path + ".other")
        elif word == "fsync":
            os.fsync(fds["plain"])
        else:
            os.fdatasync(fds["plain"])
        print("ok")
    except OSError as error:
        print(error.errno)
"""

NAMES = """
import ctypes, os
libc = ctypes.CDLL(None)
libc.fopen.restype = ctypes.c_void_p
def flush(path):
    os.fsync(os.open(path, os.O_RDONLY))
def put(path, text):
    with open(path, "w") as file:
        file.write(text)
    flush(path)
"""
CHANGES_NAMES = re.compile(r"(creat|f(re)?open|open|mk(dir|nod|fifo|dtemp|o?stemps?)|(sym|un)?link|rename|rmdir|remove)(at2?)?(64)?")


class Account:
    """A naive account: the file as it is, and each byte as it is on the disk."""

    def __init__(self):
        self.now = bytearray()
        self.disk = bytearray()

    def write(self, offset, size, byte, durable):
        """A write; a durable one takes its bytes, and only them, to the disk."""
        end = offset + size
        self.now.extend(bytes(max(end - len(self.now), 0)))
        self.now[offset:end] = bytes([byte]) * size
        if durable:
            self.disk.extend(bytes(max(end - len(self.disk), 0)))
            self.disk[offset:end] = self.now[offset:end]

    def truncate(self, size):
        """Shorter or longer, not synced."""
        self.now = self.now[:size] + bytes(max(size - len(self.now), 0))

    def sync(self):
        """All of it is on the disk."""
        self.disk = bytearray(self.now)


class ShimTest(unittest.TestCase):
    """Each test has a directory of its own."""

    def setUp(self):
        self.place = tempfile.TemporaryDirectory(prefix="madkv-shim-")
        self.data = os.path.join(self.place.name, "data")
        self.file = os.path.join(self.data, "file")
        os.mkdir(self.data)
        self.disks = disks.Disks(os.path.join(self.place.name, "disks"))
        self.disks.shim = LIBRARY
        with open(self.file, "wb"):   # without the shim, so its name lasts
            pass

    def tearDown(self):
        self.place.cleanup()

    def command(self, steps):
        """The process of a life, and its environment."""
        return ([sys.executable, "-c", LIFE, self.file, *steps],
                {**os.environ, **self.disks.env("n", self.data)})

    def live(self, *steps):
        """Lives one life; returns "ok" or an errno per step."""
        command, env = self.command(steps)
        return subprocess.run(command, env=env, stdout=subprocess.PIPE, check=False,
                              text=True).stdout.split()

    def content(self):
        """The file, as a process that starts now sees it."""
        with open(self.file, "rb") as file:
            return file.read()


def random_step(rng, account):
    """One step of a life, done to the account too."""
    word = rng.choices(["plain", "dsync", "fdatasync", "fsync"], [6, 3, 1, 1])[0]
    if word in ("fdatasync", "fsync"):
        account.sync()
        return word
    offset, size, byte = rng.randrange(FILE_BYTES_MAX), rng.randrange(1, 900), rng.randrange(1, 256)
    account.write(offset, size, byte, word == "dsync")
    return f"{word},{offset},{size},{byte}"


class UndoTest(ShimTest):
    """What a power loss leaves."""

    def test_random_lives_leave_what_was_synced(self):
        for seed in range(40):
            rng, account = random.Random(seed), Account()
            for _ in range(rng.randrange(1, 4)):      # lives between two power losses
                self.live(*(random_step(rng, account) for _ in range(rng.randrange(30))))
            self.assertEqual(self.content(), bytes(account.now), f"seed {seed}, before")
            self.disks.lose_power("n")
            self.assertEqual(self.content(), bytes(account.disk), f"seed {seed}, after")
            os.remove(self.file)
            with open(self.file, "wb"):
                pass

    def test_torn_write_leaves_whole_sectors_of_either(self):
        self.live("plain,0,8192,2", "fdatasync", "plain,0,8192,4", "plain,8192,4096,4")
        self.disks.lose_power("n", random.Random(1))
        sectors = [self.content()[at:at + 512] for at in range(0, 8192, 512)]
        self.assertEqual({bytes([2]) * 512, bytes([4]) * 512}, set(sectors))
        self.assertGreaterEqual(len(self.content()), 8192)

    def test_truncation_that_was_not_synced_is_undone(self):
        self.live("plain,0,3000,2", "fdatasync", "truncate,1000")
        self.assertEqual(len(self.content()), 1000)
        self.disks.lose_power("n")
        self.assertEqual(self.content(), bytes([2]) * 3000)

    def test_write_before_a_failed_sync_is_lost_whatever_later_syncs_say(self):
        self.disks.tell("n", "fdatasync fail=EIO skip=1 count=1")
        said = self.live("plain,0,2000,2", "fdatasync", "plain,0,500,4", "fdatasync", "plain,1000,500,6",
                         "fdatasync")
        self.assertEqual(said, ["ok"] * 3 + [str(errno.EIO)] + ["ok"] * 2)
        self.disks.lose_power("n")
        self.assertEqual(self.content(), bytes([2]) * 1000 + bytes([6]) * 500 + bytes([2]) * 500)

    def test_failed_durable_write_is_seen_until_the_power_goes(self):
        self.disks.tell("n", "dsync fail=EIO skip=1")
        said = self.live("dsync,0,100,2", "dsync,0,100,4")
        self.assertEqual(said, ["ok", str(errno.EIO)])
        self.assertEqual(self.content(), bytes([4]) * 100)
        self.disks.lose_power("n")
        self.assertEqual(self.content(), bytes([2]) * 100)

    def test_another_file_may_be_replaced_any_number_of_times(self):
        said = self.live("plain,0,100,2", "fdatasync", "plain,0,50,4", *["replace"] * 200, "plain,50,50,6")
        self.assertEqual(said, ["ok"] * 204)
        self.disks.lose_power("n")
        self.assertEqual(self.content(), bytes([2]) * 100)

    def test_later_life_goes_on_with_what_an_earlier_one_left_unsynced(self):
        self.live("plain,0,100,2")
        self.live("plain,100,100,4")
        self.disks.lose_power("n")
        self.assertEqual(self.content(), b"")


class NameTest(ShimTest):
    """Which names a power loss leaves."""

    def run_lines(self, *lines):
        """Runs Python in the watched directory. `put` makes a file and flushes its bytes; `flush` takes any path."""
        subprocess.run([sys.executable, "-c", NAMES + "\n".join(lines)], cwd=self.data, check=True,
                       env={**os.environ, **self.disks.env("n", self.data)})

    def tree(self):
        """The text of each file but the first, and None for each directory."""
        paths = [path for path in pathlib.Path(self.data).rglob("*") if str(path) != self.file]
        return {str(path.relative_to(self.data)): None if path.is_dir() else path.read_text() for path in paths}

    def left_by(self, *lines):
        """What a power loss leaves of those lines."""
        self.run_lines(*lines)
        self.disks.lose_power("n")
        return self.tree()

    def test_creation_lasts_once_its_own_directory_was_flushed(self):
        self.assertEqual(self.left_by("put('a', 'x')"), {})
        self.assertEqual(self.left_by("os.mkdir('d')", "put('d/a', 'x')", "flush('d')"), {})
        self.assertEqual(self.left_by("os.mkdir('d')", "put('d/a', 'x')", "flush('.')", "put('b', 'y')"), {"d": None})
        self.assertEqual(self.left_by("put('d/a', 'x')", "flush('d')"), {"d": None, "d/a": "x"})

    def test_removed_and_replaced_files_come_back(self):
        before = self.left_by("os.mkdir('d')", "put('d/a', 'x')", "put('b', 'y')", "flush('d')", "flush('.')")
        self.assertEqual(self.left_by("os.remove('d/a')", "os.rmdir('d')", "os.mkdir('d')", "put('d/c', 'z')", "flush('d')",
                                      "put('new', 'z')", "os.rename('new', 'b')"), before)
        self.assertEqual(self.left_by("os.rename('d/a', 'b')", "flush('d')"), before)
        self.assertEqual(self.left_by("os.rename('d/a', 'b')", "flush('.')"), {"d": None, "b": "x"})

    def test_renamed_file_loses_the_bytes_that_were_not_flushed(self):
        self.assertEqual(self.left_by("with open('new', 'w') as file: file.write('x')", "os.rename('new', 'a')", "flush('.')"),
                         {"a": ""})

    def test_failed_flush_keeps_no_name(self):
        self.disks.tell("n", "fsync fail=EIO skip=1")
        self.assertEqual(self.left_by("put('a', 'x')", "try: flush('.')", "except OSError: pass"), {})

    def test_appends_of_stdio_last_up_to_their_flush(self):
        self.assertEqual(self.left_by("file = ctypes.c_void_p(libc.fopen(b'a', b'w'))", "libc.fputs(b'x', file)",
                                      "libc.fflush(file)", "flush('a')", "flush('.')", "libc.fputs(b'y', file)",
                                      "libc.fclose(file)"), {"a": "x"})

    def test_torn_power_loss_keeps_any_changes_but_no_half_of_a_rename(self):
        outcomes = set()
        for seed in range(30):
            self.left_by("for name in os.listdir(): os.remove(name)", "put('a', 'x')", "flush('.')")
            self.run_lines("os.rename('a', 'b')", "put('c', 'y')")
            self.disks.lose_power("n", random.Random(seed))
            outcomes.add("".join(sorted(self.tree())))
        self.assertEqual(outcomes, {"a", "b", "ac", "bc"})

    def test_each_function_by_which_a_program_changes_names_has_a_hook(self):
        def symbols(path, kind):
            said = subprocess.run(["nm", "-Dj", kind, path], stdout=subprocess.PIPE, text=True, check=True).stdout
            return {name.partition("@")[0] for name in said.split()}
        used = {name for path in PROGRAMS for name in symbols(path, "--undefined-only") if CHANGES_NAMES.fullmatch(name)}
        self.assertIn("rename", used)
        self.assertEqual(used - symbols(LIBRARY, "--defined-only"), set())


class RuleTest(ShimTest):
    """Which calls are struck."""

    def test_nth_call_fails_and_is_told(self):
        self.disks.tell("n", "write fail=ENOSPC skip=1 count=2 file=file", "sync fail=EIO file=other")
        said = self.live(*["plain,0,10,2"] * 4, "fdatasync")
        full = str(errno.ENOSPC)
        self.assertEqual(said, ["ok", full, full, "ok", "ok"])
        self.assertEqual(len(self.disks.strikes("n")), 2)
        self.assertIn(f"write {self.file}: write fail=ENOSPC", self.disks.strikes("n")[0])

    def test_delayed_call_goes_on_when_the_rules_change(self):
        self.disks.tell("n", "fdatasync delay=3600000")
        command, env = self.command(["plain,0,10,2", "fdatasync"])
        with subprocess.Popen(command, env=env, stdout=subprocess.PIPE, text=True) as life:
            while not self.disks.strikes("n"):
                self.assertIsNone(life.poll(), "it did not wait")
            self.disks.tell("n")
            self.assertEqual(life.communicate(timeout=60)[0].split(), ["ok", "ok"])

    def test_delay_is_as_long_as_was_said(self):
        self.disks.tell("n", "fsync delay=300")
        began = time.monotonic()
        self.live("fsync")
        self.assertGreaterEqual(time.monotonic() - began, 0.3)

    def test_kill_comes_before_the_call(self):
        self.disks.tell("n", "dsync kill skip=1")
        command, env = self.command(["dsync,0,100,2", "dsync,0,100,4"])
        done = subprocess.run(command, env=env, stdout=subprocess.PIPE, check=False)
        self.assertEqual(done.returncode, -9)
        self.assertEqual(self.content(), bytes([2]) * 100)

    def test_rule_that_cannot_be_read_ends_the_process(self):
        for rule in ("fdatasync delay=soon", "fdatasync fail=EWHAT", "unlink kill", "write what"):
            self.disks.tell("n", rule)
            command, env = self.command(["plain,0,10,2"])
            done = subprocess.run(command, env=env, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                                  check=False)
            self.assertEqual(done.returncode, -6, rule)
            self.assertIn(rule.split()[0], done.stderr.decode())


if __name__ == "__main__":
    LIBRARY, *PROGRAMS = map(os.path.abspath, sys.argv[1:])
    unittest.main(argv=sys.argv[:1])
