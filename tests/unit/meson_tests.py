"""The tests that meson knows: one by one in the release build, and together in each other build."""

import json
import os
import re
import subprocess

import pytest

from build_tests import need_fuzzers
from harness import IS_NIGHTLY, SEED, need_build
from lab import cluster as local
from lab.processes import read

AT_A_TIME = os.cpu_count() + 1  # programs with threads and disks mostly wait
TOLD = 6000  # characters of each stream of a program that failed
OTHER_BUILDS = {  # the arguments of `meson test`
    "asan": ["--no-suite=lives", *([] if IS_NIGHTLY else ["--no-suite=models", "--no-suite=disk"])],
    "tsan": ["--suite=threads", *([] if IS_NIGHTLY else ["--no-suite=disk", "--no-suite=admin"])],
    "clang": ["--no-suite=sim", "--no-suite=threads", "--no-suite=lives", "--no-suite=fuzz"],
    # Tests without LMDB, which maps its file into more addresses than the emulator has.
    "arm64": ["unit-wire", "unit-smr", "unit-manager", "check", "fuzz-replay", "fuzz-lines-replay"],
}
NO_NIGHTLY_SUITE = "--no-suite=none" if IS_NIGHTLY else "--no-suite=nightly"
MARKS = {"madkv:models": pytest.mark.stage("models")}  # by meson's suite


def release_tests():
    """The longest come first."""
    path = os.path.join(local.build_directory("rel"), "meson-info", "intro-tests.json")
    if not os.path.exists(path):  # tests/run configures first, unless it only lists tests or checks the style
        return ["not built yet"]
    return [pytest.param(test["name"], marks=[MARKS[suite] for suite in test["suite"] if suite in MARKS])
            for test in sorted(json.loads(read(path)), key=lambda test: -test["priority"])]


def meson_test(directory, *arguments):
    """Is skipped if a test in one of the programs was, and all others passed."""
    if not IS_NIGHTLY:
        os.environ["MADKV_SAMPLE"] = "1"  # tests/unit/support/sample.h
    log = f"pytest-{os.getpid()}"
    done = subprocess.run(["meson", "test", "-C", directory, "--no-rebuild", f"--logbase={log}",
                           "--timeout-multiplier=10", f"--num-processes={AT_A_TIME}", *arguments], check=False)
    path = os.path.join(directory, "meson-logs", log)
    records = [json.loads(line) for line in read(path + ".json").splitlines()]
    told = "\n".join(text[-TOLD:] for record in records if record["result"] not in ("OK", "SKIP")
                     for text in (f"{record['name']}: {record['result']}", record["stdout"], record.get("stderr", "")))
    if done.returncode != 0 or not records:
        pytest.fail(f"{told}\nsee {path}.txt", pytrace=False)
    for ending in (".json", ".txt", ".junit.xml"):
        os.remove(path + ending)
    if skips := [line for record in records if record["result"] == "SKIP" for line in
                 [record["name"], *re.findall(r"^.* was skipped: .*", record.get("stderr", ""), re.M)]]:
        pytest.skip("\n".join(skips))


@pytest.mark.parametrize("name", release_tests())
def test_release_build(name):
    os.environ.setdefault("MADKV_SORTED_SEED", str(SEED - 1))  # tests/unit/sorted adds it to its own seeds
    meson_test(local.build_directory("rel"), name, *([f"--test-args=--seed {SEED}"] if name == "simulator" else []))


@pytest.mark.parametrize("kind", [pytest.param(kind, marks=pytest.mark.stage(kind)) for kind in OTHER_BUILDS])
def test_other_build(kind):
    need_build(kind)
    if kind == "asan":
        os.environ["CK_FORK"] = "no"  # where a suite does without: each process looks for leaks, 0.1 s
    if kind == "arm64":  # an emulator forks slowly, and takes ten times as long for the rest
        os.environ.update(CK_FORK="no", CK_EXCLUDE_TAGS="long")
    meson_test(local.build_directory(kind), NO_NIGHTLY_SUITE, *OTHER_BUILDS[kind])


@pytest.mark.stage("fuzz")
def test_fuzzers():
    need_fuzzers()
    meson_test(local.build_directory("clang"), NO_NIGHTLY_SUITE, "--suite=fuzz", f"--test-args=-seed={SEED}")
