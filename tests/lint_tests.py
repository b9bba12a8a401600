"""What linters find in new files, and what nm finds in the built programs.

New are the C, Python and .js files that tests/lint-exempt does not name; with MADKV_LINT_SINCE, only those that differ
from that revision of git. clang-tidy reads in the release build how each file is compiled. Its analyzer, which takes
most of the time, reads the C files of tests/ only with MADKV_LINT_SINCE or MADKV_NIGHTLY=1. Without the latter,
clang-tidy and pylint also leave out the files that are as in the last release, where they passed.
A linter of another release would find other things, so a check is skipped unless its linter is Debian 12's.
"""
import concurrent.futures
import functools
import os
import re
import shutil
import subprocess
import tempfile
from collections.abc import Callable, Iterator

import pytest

import releases

TOP = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
BUILD = ".build/rel"
EXEMPT = "tests/lint-exempt"
FOLDERS = ("actors", "client", "manager", "server", "smr", "tests", "tools", "wire")
RELEASES = {"clang-format-22": "22.", "clang-tidy-22": "22.", "pylint": "2.16.", "mypy": "1.0.",
            "eslint": "6.4."}  # Debian 12's
NODE_PATH = "/usr/share/nodejs"  # of eslint's modules: a Node.js that is not Debian's does not look there


def run(*command: str, **environment: str) -> tuple[int, list[str]]:
    """Runs a command at the top of the tree. Returns its exit status and the lines that it printed."""
    done = subprocess.run(command, cwd=TOP, env={**os.environ, **environment}, stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, encoding="utf-8", errors="replace",
                          check=False)
    return done.returncode, done.stdout.splitlines()


def findings(*command: str, **environment: str) -> list[str]:
    """What a linter printed, if it found something."""
    status, said = run(*command, **environment)
    return said or [f"{command[0]} ended with status {status}"] if status else []


def need(linter: str) -> None:
    if shutil.which(linter) is None:
        pytest.skip(f"{linter} is missing: run tools/deps test")
    said = " ".join(run(linter, "--version", NODE_PATH=NODE_PATH)[1])
    found = re.search(r"\d+\.[\d.]+", said)
    if found is None or not found[0].startswith(RELEASES[linter]):
        pytest.skip(f"expected {linter} {RELEASES[linter]}x, found {found[0] if found else said}")


def read(path: str) -> str:
    with open(os.path.join(TOP, path), encoding="utf-8") as file:
        return file.read()


def is_python(path: str) -> bool:
    if "." in os.path.basename(path):
        return path.endswith(".py")
    with open(os.path.join(TOP, path), "rb") as file:
        return re.match(rb"#!.*python", file.readline()) is not None


def exempt() -> list[str]:
    return [line for line in read(EXEMPT).splitlines() if not line.startswith("#")]


def files() -> Iterator[str]:
    for folder in FOLDERS:
        for path, _, names in os.walk(os.path.join(TOP, folder)):
            yield from (os.path.relpath(os.path.join(path, name), TOP) for name in sorted(names))


@functools.cache
def unchanged_since(revision: str) -> set[str]:
    """Without a git repository, or without that revision, there are none."""
    status, tracked = run("git", "ls-files")
    unknown, changed = run("git", "diff", "--name-only", revision, "--")
    return set() if status or unknown else set(tracked) - set(changed)


def unchanged() -> set[str]:
    """Returns the files that MADKV_LINT_SINCE leaves out."""
    since = os.environ.get("MADKV_LINT_SINCE")
    return set() if since is None else unchanged_since(since)


def needs_slow_linter(path: str) -> bool:
    return os.environ.get("MADKV_NIGHTLY") == "1" or path not in unchanged_since(releases.NEWEST)


def new_files(is_wanted: Callable[[str], bool]) -> list[str]:
    old = set(exempt()) | unchanged()
    return [path for path in files() if path not in old and is_wanted(path)]


def new_c_files() -> list[str]:
    return new_files(lambda path: path.endswith((".c", ".h")))


def new_python(is_wanted: Callable[[str], bool]) -> tuple[list[str], list[str]]:
    """Returns two lists: the files that end in .py, and the Python programs that do not."""
    new = new_files(lambda path: is_python(path) and is_wanted(path))
    return [path for path in new if path.endswith(".py")], [path for path in new if not path.endswith(".py")]


def python_path() -> str:
    """Every folder with modules, and those around packages: programs add those they need to sys.path."""
    folders = {os.path.dirname(path) for path in files() if path.endswith(".py")}
    folders = folders - {"tools/lab", "client/madkv"} | {"tools", "client"}
    return ":".join(sorted(os.path.join(TOP, folder) for folder in folders))


def check_exempt_files_exist() -> Iterator[str]:
    """Every file that tests/lint-exempt names exists"""
    for path in exempt():
        if not os.path.isfile(os.path.join(TOP, path)):
            yield f"{EXEMPT}: there is no {path}: delete the line, or write the file's new name"


def check_layout() -> Iterator[str]:
    """New C files are laid out as clang-format would"""
    need("clang-format-22")
    if new := new_c_files():
        yield from findings("clang-format-22", "--dry-run", "-Werror", *new)


def tidy(path: str) -> list[str]:
    is_analyzed = not path.startswith("tests/") or unchanged() or os.environ.get("MADKV_NIGHTLY") == "1"
    fewer = [] if is_analyzed else ["--checks=-clang-analyzer-*", "--extra-arg=-Wno-error"]  # as the analyzer does
    return findings("clang-tidy-22", "--quiet", *fewer, "-p", BUILD, path)


def check_c() -> Iterator[str]:
    """clang-tidy finds nothing in new C files"""
    need("clang-tidy-22")
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        for found in pool.map(tidy, filter(needs_slow_linter, new_c_files())):
            yield from found


def check_python() -> Iterator[str]:
    """pylint finds nothing in new Python files"""
    need("pylint")
    modules, programs = new_python(needs_slow_linter)
    with tempfile.TemporaryDirectory() as folder:
        # One call reads the libraries once. By a program's own name, pylint would read a module in its place.
        copies = {os.path.join(folder, re.sub(r"\W", "_", path) + ".py"): path for path in programs}
        for copy, path in copies.items():
            shutil.copy(os.path.join(TOP, path), copy)
        if modules or copies:
            for line in findings("pylint", "--score=n", *modules, *copies, PYTHONPATH=python_path()):
                path, colon, rest = line.partition(":")
                yield copies.get(path, path) + colon + rest


def check_types() -> Iterator[str]:
    """New Python files outside tests/ have types, and mypy finds them right"""
    need("mypy")
    modules, programs = new_python(lambda path: not path.startswith("tests/"))
    for paths in filter(None, (modules, *([path] for path in programs))):
        yield from findings("mypy", "--strict", "--allow-untyped-calls", "--follow-imports=silent",
                            "--no-error-summary", "--cache-dir=.build/mypy", *paths, MYPYPATH=python_path())


def check_javascript() -> Iterator[str]:
    """eslint finds nothing in new JavaScript files"""
    need("eslint")
    if new := new_files(lambda path: path.endswith(".js")):
        yield from findings("eslint", "--format=unix", "--max-warnings=0", *new, NODE_PATH=NODE_PATH)


def functions(path: str) -> set[str]:
    """What a program or library defines for others."""
    status, said = run("nm", "-D", "--defined-only", path)
    if status:
        pytest.fail(f"nm cannot read {path}")
    defined = (line.split() for line in said)
    return {name.split("@")[0] for _, kind, name in defined if kind in "TWi"}


def built_programs() -> Iterator[str]:
    """What was built, but for tests."""
    for folder in FOLDERS:
        for path, _, names in os.walk(os.path.join(TOP, BUILD, folder)):
            for name in names:
                program = os.path.join(path, name)
                if folder != "tests" and "." not in name and os.access(program, os.X_OK):
                    yield os.path.relpath(program, TOP)


def check_c_library_is_whole() -> Iterator[str]:
    """No program replaces a function of the C library"""
    library = functions(run("gcc", "-print-file-name=libc.so.6")[1][0])
    replaced = {program: functions(program) & library for program in built_programs()}
    if not replaced:
        yield f"there are no programs in {BUILD}: run tools/build rel"
        return
    for program, names in sorted(replaced.items()):
        yield from (f"{program} defines {name}" for name in sorted(names))


@pytest.mark.stage("lint")
@pytest.mark.parametrize("check", [
    pytest.param(check, marks=[pytest.mark.step("compute")] if check is check_c_library_is_whole else [])
    for name, check in globals().items() if name.startswith("check_")])
def test_linter(check: Callable[[], Iterator[str]]) -> None:
    if found := list(check()):
        pytest.fail("\n".join([str(check.__doc__), *found]), pytrace=False)
