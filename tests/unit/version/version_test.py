#!/usr/bin/env python3
"""What tools/version says of a repository, of an archive of it, and of the tree that is built here.

usage: version_test.py MADKV-SERVER
"""

import os
import shutil
import subprocess
import sys
import tarfile
import tempfile
import unittest

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__)))))
SERVER = None
FIRST_S = 1767323045   # 2026-01-02 03:04:05


def said(*command, **environment):
    """What a command prints that has to end well. The user's git settings are left out."""
    own = {"GIT_CONFIG_GLOBAL": "/dev/null", "GIT_CONFIG_NOSYSTEM": "1", "MADKV_VERSION": ""}
    return subprocess.run(command, env={**os.environ, **own, **environment}, stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE, text=True, check=True).stdout.strip()


class Tree:
    """A tree with what tools/version looks at."""

    def __init__(self, directory):
        self.directory = directory

    def path(self, name):
        return os.path.join(self.directory, name)

    def git(self, *words, **environment):
        who = ["-c", "user.name=test", "-c", "user.email=test@example.org"]
        return said("git", "-C", self.directory, *who, *words, **environment)

    def write(self, name, text):
        os.makedirs(os.path.dirname(self.path(name)), exist_ok=True)
        with open(self.path(name), "w", encoding="utf-8") as file:
            file.write(text)

    def commit(self, seconds):
        """Commits all there is, at that time; returns the version."""
        when = f"{seconds} +0100"
        self.git("add", "--all")
        self.git("commit", "--quiet", "--allow-empty", "-m", "one", GIT_AUTHOR_DATE=when, GIT_COMMITTER_DATE=when)
        return self.version()

    def version(self, **environment):
        return said(self.path("tools/version"), **environment)


class VersionTest(unittest.TestCase):
    """See the top of tools/version."""

    def setUp(self):
        self.directory = tempfile.mkdtemp(prefix="madkv-version-")
        self.addCleanup(shutil.rmtree, self.directory)
        self.tree = Tree(os.path.join(self.directory, "a tree"))
        for name in ("tools/version", "meson.build", ".gitattributes"):
            os.makedirs(os.path.dirname(self.tree.path(name)), exist_ok=True)
            shutil.copy(os.path.join(TOP, name), self.tree.path(name))
        self.tree.write("wire/kv/kv.c", "int one;\n")
        for name in ("README.md", "wire/README.md"):
            self.tree.write(name, "one\n")
        self.tree.git("init", "--quiet")

    def assert_older(self, older, newer):
        """For apt, where there is one."""
        if shutil.which("dpkg"):
            said("dpkg", "--compare-versions", older, "lt", newer)

    def unpack(self, what):
        """What is in an archive of a commit or of its tree."""
        unpacked = Tree(tempfile.mkdtemp(dir=self.directory))
        self.tree.git("archive", "-o", unpacked.path("archive.tar"), what)
        with tarfile.open(unpacked.path("archive.tar")) as packed:
            packed.extractall(unpacked.directory)
        return unpacked

    def test_each_commit_has_a_version_and_a_later_one_a_newer(self):
        # Several in one second, and one by a clock that is behind.
        versions = [self.tree.commit(FIRST_S + seconds) for seconds in (0, 0, 0, 0, 60, 59, 86400 * 300)]
        self.assertRegex(versions[0], r"^\d+\.\d+\.\d+\+20260102\.030405\.[0-9a-f]{7}$")
        self.assertEqual(versions[0][-7:], self.tree.git("rev-parse", "HEAD~6")[:7])
        for older, newer in zip(["0.1.0", *versions], versions):   # what was released before has no commit
            self.assert_older(older, newer)

    def test_edited_sources_show(self):
        committed = self.tree.commit(FIRST_S)
        for name in ("README.md", "wire/README.md"):   # no sources
            self.tree.write(name, "two\n")
        self.assertEqual(self.tree.version(), committed)
        self.tree.write("wire/kv/kv.c", "int two;\n")
        self.assertEqual(self.tree.version(), committed + "+")
        self.tree.git("add", "--all")
        self.assertEqual(self.tree.version(), committed + "+")
        self.assert_older(committed, committed + "+")
        self.assert_older(committed + "+", self.tree.commit(FIRST_S + 1))

    def test_archive_of_a_commit_says_the_same_wherever_it_is_unpacked(self):
        """Also inside another repository, as in this test."""
        committed = self.tree.commit(FIRST_S)
        self.assertEqual(self.unpack("HEAD").version(), committed)
        shutil.copytree(self.unpack("HEAD").directory, self.tree.path("vendor/madkv"))
        self.assertEqual(Tree(self.tree.path("vendor/madkv")).version(), committed)

    def test_tree_without_a_commit_has_the_time_of_its_newest_source(self):
        """Copied without .git, and where git is missing or refuses to read it."""
        self.tree.commit(FIRST_S)
        for path, _, names in os.walk(self.tree.directory):
            for name in names:
                os.utime(os.path.join(path, name), (FIRST_S, FIRST_S))
        os.utime(self.tree.path("wire/kv/kv.c"), (FIRST_S + 1, FIRST_S + 1))
        expected = r"^\d+\.\d+\.\d+\+20260102\.030406$"
        os.mkdir(os.path.join(self.directory, "bin"))
        os.symlink(sys.executable, os.path.join(self.directory, "bin/python3"))
        self.assertRegex(self.tree.version(PATH=os.path.join(self.directory, "bin")), expected)
        self.assertRegex(self.tree.version(GIT_DIR="/nowhere"), expected)
        shutil.rmtree(self.tree.path(".git"))
        self.assertRegex(self.tree.version(), expected)

    def test_packagers_say_their_own(self):
        self.assertEqual(self.tree.version(MADKV_VERSION="1:2.3-4"), "1:2.3-4")

    def test_build_is_told_of_a_change_only(self):
        """And what to look at, whatever the names are."""
        header, depfile = self.tree.path("version.h"), self.tree.path("version.d")
        self.tree.write("wire/a #1 $.c", "")
        committed = self.tree.commit(FIRST_S)
        for _ in range(2):
            said(self.tree.path("tools/version"), header, depfile)
            with open(header, encoding="utf-8") as file:
                self.assertEqual(file.read(), f'#define MADKV_VERSION "{committed}"\n')
            os.utime(header, (0, 0))
        said(self.tree.path("tools/version"), header, depfile)
        self.assertEqual(os.stat(header).st_mtime, 0)
        with open(depfile, encoding="utf-8") as file:
            needed = file.read()
        for name in ("wire/kv/kv.c", "wire/a\\ \\#1\\ $$.c", "meson.build", ".git/HEAD", ".git/logs/HEAD"):
            self.assertIn(self.tree.path("").replace(" ", "\\ ") + name, needed)

    def test_programs_say_the_version_of_this_tree(self):
        name, version = said(SERVER, "--version").split()
        self.assertEqual(name, "madkv-server")
        self.assertEqual(version, said(os.path.join(TOP, "tools/version")))
        self.assertRegex(version, r"^\d+\.\d+\.\d+\+20\d{6}\.\d{6}")
        self.assertLess(len(version), 48)   # monitors cut longer ones


if __name__ == "__main__":
    SERVER = sys.argv.pop()
    unittest.main()
