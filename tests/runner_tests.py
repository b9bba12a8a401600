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

COPIED = ("run", "conftest.py", "summary.py", "steps.py", "budget.py", "pytest.ini")
TABLE = """[one]
1 300 300 tools/build rel
1  50  50 tests/
2   9   9 tests/planted_tests.py::test_costly
[other]
3   -   9 tests/planted_tests.py::test_repeated
"""
# Each test notes its step, and fails if the tree has a file of that name.
STEPPED = """import os, pytest
@pytest.mark.parametrize("step", [pytest.param(step, marks=pytest.mark.step(step))
                                  for step in 2 * ("alone", "clusters", "compute", "builds", "checks")])
def test_stepped(step):
    os.system(f"echo {step} >>order")
    assert not os.path.exists(step)
"""
ORDER = "checks checks rel builds builds compute compute clusters clusters alone alone".split()
PLANTED = """import os, unittest, pytest
pytestmark = pytest.mark.stage("style")
def test_sound(): pass
def test_costly(): pass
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
SEEDED = """import os, pytest
def test_broken(): assert False
def test_repeated(): os.system("echo nightly=$MADKV_NIGHTLY,seed=$MADKV_SEED >>order")
@pytest.mark.stage("seeds")
def test_fresh(): os.system("echo search >>order")
"""


@pytest.fixture(name="run")
def small_tree(tmp_path):
    """Gives a function that runs the tests there, and requires an exit status, a last line and some texts.
    The function returns how many tests passed."""
    (tmp_path / "tests").mkdir()
    for name in COPIED:
        shutil.copy(os.path.join(local.ROOT, "tests", name), tmp_path / "tests")
    (tmp_path / "tests" / "planted_tests.py").write_text(PLANTED)
    (tmp_path / "tests" / "budget.txt").write_text(TABLE)
    (tmp_path / "tools").mkdir()
    (tmp_path / "tools" / "build").write_text('#!/bin/sh\n[ "$*" != rel ] || { echo rel >>order; [ ! -e rel ]; }\n')
    (tmp_path / "tools" / "build").chmod(0o755)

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


def test_third_tier_runs_only_if_asked_for(run):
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
    run("--nightly --part=other", 0, "1 passed, 0 failed")
    run("--nightly --part=one", 1, "2 passed, 4 failed")
    run("--part=third", 2, "", "given 'third', .* one of one, other")


@pytest.mark.parametrize("case, count, last", [
    ("none", 11, "10 passed, 0 failed"), ("checks", 2, "0 passed, 2 failed"), ("rel", 3, "2 passed, 1 failed"),
    ("builds", 5, "2 passed, 2 failed"), ("compute", 11, "8 passed, 2 failed"),
    ("compute -x", 6, "4 passed, 1 failed")])
def test_steps_take_turns_and_a_failed_check_or_build_ends_the_run(run, tmp_path, case, count, last):
    failing, _, flags = case.partition(" ")
    (tmp_path / "tests" / "new_tests.py").write_text(STEPPED)
    (tmp_path / failing).touch()
    run(f"--only=unit {flags}", int(failing != "none"), last, *["^Not run: the later steps"] * (count < len(ORDER)))
    assert (tmp_path / "order").read_text().split() == ORDER[:count]


def test_only_failed_tests_run_again_on_demand_and_the_results_keep_their_failure(run, tmp_path):
    (tmp_path / "tests" / "new_tests.py").write_text(STEPPED)
    (tmp_path / "alone").touch()
    run("--only=unit --step=checks --step=alone --results=results", 1, "2 passed, 2 failed")
    (tmp_path / "alone").unlink()
    run("--only=unit --lf", 0, "2 passed, 0 failed")
    run("--only=unit --step=alone --results=results", 1, "2 passed, 2 failed")


def test_step_that_dies_fails(run, tmp_path):
    (tmp_path / "tests" / "new_tests.py").write_text("import os\ndef test_kills(): os.kill(os.getppid(), 9)\n")
    run("--only=unit", 1, "0 passed, 1 failed", "the step compute stopped before its end")


def test_overrun_by_an_orphan_is_named_and_fails_nothing(run, tmp_path):
    (tmp_path / "tests" / "budget.txt").write_text(TABLE + "1 0 0 tests/new_tests.py::test_spins\n")
    (tmp_path / "tests" / "new_tests.py").write_text("""import os, pytest
@pytest.mark.stage("style")
def test_spins(): os.popen("(ulimit -t 1; while :; do :; done) &").read()
""")
    run("-k spins", 0, "1 passed, 0 failed", r"overruns .*\n +0 +1  tests/new_tests.py::test_spins")


def test_long_run_leaves_out_fresh_seeds(run, tmp_path):
    (tmp_path / "tests" / "new_tests.py").write_text("import pytest\n@pytest.mark.stage('seeds')\ndef test_fresh(): 0")
    run("--only= --nightly -k fresh", 1, "0 passed, 1 failed", "no test was selected")
    run("--only=seeds", 0, "1 passed, 0 failed")


@pytest.fixture(name="nightly")
def small_nightly(run, tmp_path):
    """Gives a function that runs .ci/nightly in the small tree. Its tests and tools/deps write to the file `order`."""
    del run
    (tmp_path / ".ci").mkdir()
    for path in (".ci/nightly", "tools/bootstrap"):
        shutil.copy(os.path.join(local.ROOT, path), tmp_path / path)
    (tmp_path / "tools" / "deps").write_text('#!/bin/sh\necho "deps-$*" >>order\n')
    (tmp_path / "tools" / "deps").chmod(0o755)
    (tmp_path / "tests" / "planted_tests.py").write_text(SEEDED)
    return lambda *words: execute([str(tmp_path / ".ci" / "nightly"), *words], env={"PYTEST_ADDOPTS": ""})


def test_nightly_goes_on_after_a_failed_part_and_tells_how_to_repeat_it(nightly, tmp_path):
    *_, advice, last = nightly().ended_with(1).splitlines()
    seed = re.fullmatch(r"To repeat the failed parts: .ci/nightly --seed (\d+) one", advice)[1]
    order = (tmp_path / "order").read_text().split()
    assert last == "2 passed, 1 failed" and order[0] == "deps-test"
    assert order.index(f"nightly=1,seed={seed}") < order.index("search")
    assert nightly("other", "--seed", "7").succeeded().endswith("\n1 passed, 0 failed\n")
    assert (tmp_path / "order").read_text().endswith("nightly=1,seed=7\n")


def test_nightly_counts_a_part_that_dies_and_draws_a_new_seed_each_time(nightly, tmp_path):
    (tmp_path / "tests" / "run").write_text("#!/bin/sh\nexit 3\n")
    first, second = (nightly("one", "other").ended_with(1) for _ in range(2))
    assert first.endswith(" one other\n0 passed, 2 failed\n") and first != second


def test_nightly_explains_itself_before_it_installs_anything(nightly, tmp_path):
    assert "Parts: one other seeds" in nightly("--help").succeeded()
    for words in (["one", "third"], [""], ["one other"], ["--fast"]):
        nightly(*words).refused(2, f"given '{words[-1]}'", "one other seeds")
    for words in (["--seed"], ["--seed", "0"], ["--seed", "one"]):
        nightly(*words).refused(2, "expected a number")
    assert not (tmp_path / "order").exists()


def test_lists_of_markers_name_only_what_exists():
    """Otherwise a renamed test would stop running alone without a word."""
    folder = pathlib.Path(local.ROOT, "tests", "cluster")
    lists = runpy.run_path(str(folder / "conftest.py"))
    known = {name for path in folder.rglob("*_tests.py")
             for name in (path.stem, *re.findall(r"^def (test_\w+)", path.read_text(), re.M))}
    assert not set(" ".join(lists["MARKED"].values()).split()) - known
