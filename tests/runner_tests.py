"""Tests of tests/run, most of them on a small tree with planted results."""

import os
import pathlib
import re
import runpy
import shutil
import signal

import pytest

from lab import cluster as local
from lab.processes import execute

COPIED = ("run", "conftest.py", "summary.py", "pytest.ini")
PLANTED = """import os, unittest, pytest
pytestmark = pytest.mark.stage("style")
def test_sound(): pass
@pytest.mark.slow
def test_costly(): pass
@pytest.mark.nightly
def test_repeated(): pass
@pytest.mark.stage("mutants")
def test_mutant(): pass
def test_broken(): assert 1 == 2, "planted"
def test_skipped(): raise unittest.SkipTest("no such disk")
@pytest.mark.xfail(raises=KeyError, reason="known")
class TestFault:
    def test_known(self): raise KeyError
    def test_other(self): raise ValueError
    def test_mended(self): pass
    def test_dies(self): os.kill(os.getpid(), 9)
"""


@pytest.fixture(name="run")
def small_tree(tmp_path):
    """Gives a function that runs the tests there, and requires an exit status, a last line and some texts.
    The function returns how many tests passed."""
    (tmp_path / "tests").mkdir()
    for name in COPIED:
        shutil.copy(os.path.join(local.ROOT, "tests", name), tmp_path / "tests")
    (tmp_path / "tests" / "planted_tests.py").write_text(PLANTED)

    def run(words, status, last, *texts):
        said = execute([str(tmp_path / "tests" / "run"), "--only=style", "-n0", *words.split()], joined=True,
                       env={"PYTEST_ADDOPTS": "", "MADKV_NIGHTLY": ""}).ended_with(status)
        assert re.fullmatch(last, said.splitlines()[-1]) and all(re.search(text, said, re.M) for text in texts), said
        return last and int(said.splitlines()[-1].split()[0])
    return run


@pytest.mark.parametrize("workers", ["-n0", "-n2"])
def test_each_result_reaches_the_summary(run, workers):
    run(workers, 1, "2 passed, 4 failed", "^FAILED .*test_broken: .*planted", "^SKIPPED .*test_skipped: no such disk",
        "^XFAILED .*test_known", "^FAILED .*test_other", "^FAILED .*test_mended", "^FAILED .*test_dies")
    run(f"{workers} -k mistyped", 1, "0 passed, 1 failed", "no test was selected")
    run(f"{workers} --named=sound --named=mistyped", 1, "1 passed, 1 failed", "holds 'mistyped'")


def test_each_repetition_counts(run):
    run("-k sound --repeat=3", 0, "3 passed, 0 failed")


def test_programs_of_tests_hear_ctrl_c_although_the_run_ignores_it(run, tmp_path):
    (tmp_path / "tests" / "new_tests.py").write_text("""import os, pytest
@pytest.mark.stage("style")
def test_signalled(): assert os.system("kill -INT $$") != 0
""")
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    run("-k signalled", 0, "1 passed, 0 failed")


def test_only_expected_skips_pass(run):
    run("-k skipped --expected-skips=disk", 0, "0 passed, 0 failed", "^1 skipped")
    run("-k skipped --expected-skips=network", 1, "0 passed, 1 failed", "unexpected skip: no such disk")


def test_file_that_cannot_be_imported_fails(run, tmp_path):
    (tmp_path / "tests" / "new_tests.py").write_text("import no_such_module\n")
    run("-k sound -n2", 1, "1 passed, 1 failed", "^FAILED tests/new_tests.py")


def test_second_tier_adds_to_the_results_of_the_first(run):
    run("--results=results --tier=1", 1, "1 passed, 4 failed", "^Not run: the second tier")
    run("--results=results --tier=2", 1, "2 passed, 4 failed")


def test_third_tier_runs_only_if_asked_for(run, tmp_path):
    (tmp_path / "tools").mkdir()
    (tmp_path / "tools" / "build").symlink_to(shutil.which("true"))
    run("--only=style,mutants --tier=3", 0, "2 passed, 0 failed")
    run("--only=style,mutants -k mutant", 0, "1 passed, 0 failed")
    run("--named=repeated", 0, "1 passed, 0 failed")
    run("-k repeated", 1, "0 passed, 1 failed", "no test was selected")


def test_parts_have_each_test_once(run):
    words = "-k sound --repeat=12 --part="
    first, second = (run(f"{words}{number}/2", 0, "([1-9]|1[01]) passed, 0 failed") for number in (1, 2))
    assert first + second == 12
    run(f"{words}1/2 --results=results", 0, f"{first} passed, 0 failed")
    run(f"{words}2/2 --results=results", 0, "12 passed, 0 failed")
    run(f"{words}3/2", 2, "", "given '3/2', expected K/N")


def test_lists_of_markers_name_only_what_exists():
    """Otherwise a renamed test would leave the first tier, or stop running alone, without a word."""
    folder = pathlib.Path(local.ROOT, "tests", "cluster")
    lists = runpy.run_path(str(folder / "conftest.py"))
    known = {name for path in folder.rglob("*_tests.py")
             for name in (path.stem, *re.findall(r"^def (test_\w+)", path.read_text(), re.M))}
    named = {*" ".join(lists["MARKED"].values()).split(), *lists["PROMISES"],
             *(name + "_tests" for name in lists["SLOW_FILES"])}
    assert not named - known
