"""The commands in the pages, run from the text: what a reader copies has to work.

The words behind the three backticks say what a code block holds (tests/style knows them all):

    sh         commands, each of which has to end with status 0
    sh WHY     commands that no test runs from here: they take `long`, need `root`, or other `hosts`
    console    commands after `$ `, and exactly what each prints
    python     a program, which has to end with status 0
    text       no commands

A page is run from top to bottom as one script, at the top of a copy of the tree, with networks and
processes of its own: its ports are free, and whatever it starts or kills concerns nothing else.
"""

import os
import re
import shutil
import subprocess
import time

import pytest

import recipes
from course_tests import TEXTS
from harness import EXIT_OK, need_network, say
from lab import cluster as local, network
from lab.checks import require
from lab.processes import read

BLOCK = re.compile(r"^```([^\n]*)\n(.*?)^```$", re.M | re.S)
SAID = re.compile(r"^\$ (.*)\n((?:(?!\$ ).*\n)*)", re.M)
BUILD_LIMIT_S = 600.0
PAGE_LIMIT_S = 600.0   # on a busy machine
TOLD = 3000  # characters of what a page that failed said last
# The course's recipes write their logs below /tmp, one place for the whole machine.
PREPARE = """ip link set lo up
for project in p1 p2 p3; do mkdir -p /tmp/madkv-$project; mount -t tmpfs tmpfs /tmp/madkv-$project; done
"""


def script(text):
    """The commands of a page as a script for bash; "" if there are none."""
    commands = ""
    for kind, body in BLOCK.findall(text):
        if kind == "sh":
            commands += body
        elif kind == "python":
            commands += f"PYTHONPATH=client LD_LIBRARY_PATH=.build/rel/client python3 - <<'END'\n{body}END\n"
        elif kind == "console":
            commands += "".join(f"diff <({command}) - <<'END'\n{said}END\n" for command, said in SAID.findall(body))
    return commands


def copy_tree(place):
    """A copy of the tree that is built already."""
    require(recipes.run("build", timeout_s=BUILD_LIMIT_S).status == EXIT_OK, "the build failed")
    tree = place.path("madkv")
    left_out = shutil.ignore_patterns(".git", ".run", ".build", "__pycache__", "backer.*")
    shutil.copytree(local.ROOT, tree, symlinks=True, ignore=left_out)
    shutil.copytree(os.path.join(local.ROOT, ".build", "rel"), os.path.join(tree, ".build", "rel"), symlinks=True)
    with open(os.path.join(tree, ".build", "rel", ".source-root"), "w", encoding="utf-8") as file:
        file.write(tree + "\n")  # as tools/build notes it: all other paths there are relative
    return tree


def run_page(place, tree, commands):
    """Runs a script apart from all else; returns its exit status and what it said, each command first."""
    path = os.path.dirname(recipes.just()) + ":" + os.environ["PATH"]
    command = ["setpriv", "--pdeathsig", "KILL", "--", *network.namespaces(), "unshare", "--pid", "--fork",
               "--kill-child", "--mount-proc", "--", "bash", "-exc", PREPARE + commands]
    with open(place.path("said"), "w+", encoding="utf-8", errors="replace") as file:
        done = subprocess.run(command, cwd=tree, check=False, timeout=PAGE_LIMIT_S, stdin=subprocess.DEVNULL,
                              stdout=file, stderr=file, env={**os.environ, "PATH": path})
        file.seek(0)
        return done.returncode, file.read()


@pytest.mark.early
def test_commands_in_texts_do_what_the_texts_say(place):
    """Page by page."""
    need_network()
    tree = copy_tree(place)
    pages = {page: script(read(os.path.join(local.ROOT, page))) for page in TEXTS}
    require("just up" in pages["README.md"], "no commands are found in README.md")
    for page, commands in pages.items():
        if commands:
            began = time.monotonic()
            status, said = run_page(place, tree, commands)
            require(status == EXIT_OK, f"{page}: a command ended with {status}:\n{said[-TOLD:]}")
            say(f"{page}: {time.monotonic() - began:.1f} s")
            shutil.rmtree(os.path.join(tree, ".run"), ignore_errors=True)
