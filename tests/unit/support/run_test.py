#!/usr/bin/env python3
"""Tests of tests/unit/run, on a small tree with two programs of unit tests."""
import pathlib
import shutil
import subprocess
import tempfile
import unittest

TOP = pathlib.Path(__file__).resolve().parents[3]
COPIED = ("tools/build", "tests/unit/run", "tests/unit/support/test.c", "tests/unit/support/test.h")
HEAD = '#include "tests/unit/support/test.h"\n'
WRITTEN = {
    "meson.build": """project('small', 'c')
main = static_library('main', 'tests/unit/support/test.c', dependencies: dependency('check'))
foreach name : ['fruit', 'broken']
  test('unit-' + name, executable(name, 'tests/unit' / name + '.c', link_with: main, dependencies: dependency('check')))
endforeach
""",
    "tests/unit/fruit.c": HEAD + """TEST_CASE("orchard", "trees");
TEST(test_apple_is_ripe) { ck_assert(1); }
TEST(test_pear_is_rotten) { ck_assert(0); }
""",
    "tests/unit/broken.c": HEAD + """TEST_CASE("cellar", "boxes");
TEST(test_box_is_whole) { no C }
""",
}


class RunTest(unittest.TestCase):
    """One of the programs does not compile, so a run that passes has built only what it needs."""

    @classmethod
    def setUpClass(cls):
        cls.tree = pathlib.Path(tempfile.mkdtemp(prefix="madkv-unit-run-")).resolve()
        cls.addClassCleanup(shutil.rmtree, cls.tree)
        for name in COPIED:
            (cls.tree / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(TOP / name, cls.tree / name)
        for name, text in WRITTEN.items():
            (cls.tree / name).write_text(text, encoding="ascii")

    def expect(self, words, status, *parts):
        done = subprocess.run([self.tree / "tests/unit/run", *words], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              text=True, check=False)
        self.assertEqual(done.returncode, status, done.stdout)
        for part in parts:
            self.assertIn(part, done.stdout)

    def test_only_the_named_test_runs_also_in_a_fresh_clone(self):
        shutil.rmtree(self.tree / ".build", ignore_errors=True)
        self.expect(["Apple-Is"], 0, "Checks: 1,", "all passed")

    def test_suite_file_and_program_run_all_their_tests(self):
        for name in ("orchard", "unit/fruit.c", "unit-fruit"):
            self.expect([name], 1, "Checks: 2, Failures: 1", "failed: unit-fruit")

    def test_build_that_fails_is_a_failure(self):
        self.expect(["box"], 1, "broken.c", "failed: unit-broken")

    def test_wrong_names_are_refused(self):
        self.expect(["plum"], 2, "no unit test matches 'plum'")
        for words in ([], [""], ["apple", "pear"]):
            self.expect(words, 2, "expected one name")


if __name__ == "__main__":
    unittest.main()
