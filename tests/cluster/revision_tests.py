"""tools/lab/revisions.py builds a revision once, and as tools/build does. Most tests use a tiny repository."""

import concurrent.futures
import json
import os
import shutil
from typing import Any

import pytest

import releases
from harness import need_build
from lab import cluster as local, revisions
from lab.checks import Place
from lab.processes import execute, read, write

PROJECT = {
    "meson.build": "project('madkv', 'c')\nsubdir('server')\nsubdir('client')\n",
    "server/meson.build": "executable('madkv-server', '../main.c')\nexecutable('other', '../main.c')\n",
    "client/meson.build": "shared_library('madkv', '../main.c', version: '0.7.0', soversion: '0')\n",
    "main.c": "int main(void) { return 0; }\n",
}


@pytest.fixture(name="root")
def make_repository(place: Place, monkeypatch: pytest.MonkeyPatch) -> str:
    """Makes a repository with one commit, which takes the place of this tree."""
    if not shutil.which("git"):
        pytest.skip("git has no commit here: git is not installed")
    root = str(place.path("repository"))
    for path, text in PROJECT.items():
        os.makedirs(os.path.dirname(f"{root}/{path}"), exist_ok=True)
        write(f"{root}/{path}", text)
    for name in [name for name in os.environ if name.startswith("GIT_")]:   # a hook of git sets them
        monkeypatch.delenv(name)
    for words in ("init", "add .", "-c user.name=test -c user.email=test@localhost commit --no-gpg-sign -m first"):
        execute(["git", "-C", root, *words.split()]).succeeded()
    monkeypatch.setattr(local, "ROOT", root)
    return root


def options_of(build: str) -> dict[str, Any]:
    """Returns meson's options that decide the machine code."""
    options = json.loads(read(f"{build}/meson-info/intro-buildoptions.json"))
    return {option["name"]: option["value"] for option in options
            if option["section"] == "base" or option["name"] in ("buildtype", "debug", "optimization", "werror")}


def test_callers_share_one_build_of_the_needed_programs(root: str) -> None:
    with concurrent.futures.ThreadPoolExecutor() as pool:
        build, = set(pool.map(revisions.build_of, ["HEAD"] * 3))
    assert build.startswith(f"{root}/.build/") and not os.path.exists(f"{build}/server/other")
    env = revisions.python_env(os.path.relpath(build))
    assert os.path.exists(env["PYTHONPATH"] + "/meson.build") and env["PYTHONPATH"] != f"{root}/client"
    assert all(os.path.exists(f"{env['LD_LIBRARY_PATH']}/{name}") for name in ("libmadkv.so", "libmadkv.so.0"))
    witness = write(f"{build}/witness", "")
    assert revisions.build_of("HEAD") == revisions.build_of(os.path.relpath(build)) == build
    assert os.path.exists(witness)


def test_interrupted_build_is_repeated(root: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """A false ninja leaves half a program, and dies."""
    script = '#!/bin/sh\n[ "$1" = -C ] || exec {} "$@"\necho > "$2/server/madkv-server"\nkill -9 $$\n'
    os.chmod(write(f"{root}/ninja", script.format(shutil.which("ninja"))), 0o755)
    with monkeypatch.context() as patch, pytest.raises(local.ClusterError, match="HEAD does not build"):
        patch.setenv("PATH", f"{root}:{os.environ['PATH']}")
        revisions.build_of("HEAD")
    execute([revisions.build_of("HEAD") + "/server/madkv-server"]).succeeded()


@pytest.mark.usefixtures("root")
def test_unoptimized_build_is_never_handed_out() -> None:
    unoptimized = revisions.build_revision("HEAD", revisions.UNOPTIMIZED)
    assert options_of(unoptimized)["optimization"] == "0"
    assert options_of(revisions.build_of("HEAD"))["optimization"] == "3"
    with pytest.raises(revisions.UnknownRevision, match="is not optimized"):
        revisions.build_of(unoptimized)


@pytest.mark.usefixtures("root")
@pytest.mark.parametrize("name", ["no-such-thing", "", "--all", "HEAD:main.c", "rel", revisions.NEWEST])
def test_wrong_name_or_missing_commit_gets_one_line(name: str) -> None:
    with pytest.raises(revisions.UnknownRevision, match=f"git has no commit '{name}'") as raised:
        revisions.build_of(name)
    assert "\n" not in str(raised.value) and ("full history" in str(raised.value)) == (name == revisions.NEWEST)


def test_tests_and_tools_share_a_build_of_the_newest_release_with_the_options_of_this_tree() -> None:
    need_build("rel", ["build.ninja"])
    build = releases.programs(releases.NEWEST)
    assert build == revisions.build_of(revisions.NEWEST)
    assert options_of(build) == options_of(local.build_directory("rel"))
