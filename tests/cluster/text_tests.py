"""The commands in the pages, run from the text: what a reader copies has to work.

A page is run from top to bottom as one script, at the top of a copy of the tree, with networks and
processes of its own: its ports are free, and whatever it starts or kills concerns nothing else.
"""

import os
import re
import shutil
import subprocess

import pytest

import recipes
from harness import EXIT_OK, TOOL_TIMEOUT_S, need_network, tool
from package_tests import Installed
from code_blocks import TEXTS, script, sections
from lab import cluster as local, network
from lab.checks import require
from lab.processes import execute, read

BUILD_LIMIT_S = 600.0
PAGE_LIMIT_S = 600.0   # on a busy machine
TOLD = 3000  # characters of what a page that failed said last
# The course's recipes write their logs below /tmp, one place for the whole machine.
PREPARE = """ip link set lo up
for project in p1 p2 p3; do mkdir -p /tmp/madkv-$project; mount -t tmpfs tmpfs /tmp/madkv-$project; done
"""
SCRIPTS = {page: script(read(os.path.join(local.ROOT, page))) for page in TEXTS}
PROGRAMS = "tools/docs/programs.md"   # its commands are the installed ones


def copy_tree(place):
    """A copy of the tree that is built already."""
    require(recipes.run("build", timeout_s=BUILD_LIMIT_S).status == EXIT_OK, "the build failed")
    tree = place.path("madkv")
    left_out = shutil.ignore_patterns(".git", ".run", ".build", ".tutorial", "__pycache__", "backer.*")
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
                              stdout=file, stderr=file, env={**os.environ, "PATH": path, "SAID": place.path("output")})
        file.seek(0)
        return done.returncode, file.read()


@pytest.mark.parametrize("page", [page for page in TEXTS if SCRIPTS[page] and page != PROGRAMS])
def test_commands_in_texts_do_what_the_texts_say(place, page):
    need_network()
    status, said = run_page(place, copy_tree(place), SCRIPTS[page])
    require(status == EXIT_OK, f"a command ended with {status}:\n{said[-TOLD:]}")


def test_wrong_output_or_failing_command_in_a_text_is_noticed(place):
    require("just up" in SCRIPTS["README.md"], "no commands are found in README.md")
    for text in ("```console\n$ echo a\nb\n```", "```console\n$ false\n```",
                 "```python\nprint(1)\n```\n```text output\n2\n```"):
        execute(["bash", "-ec", script(text)], env={"SAID": place.path("output")}).ended_with(1)


def test_examples_of_the_manual_pages_run(place):
    need_network()
    os.environ.update(PATH=f"{Installed(place).prefix}/bin:{os.environ['PATH']}", XDG_STATE_HOME=place.path("state"))
    status, said = run_page(place, place.directory, SCRIPTS[PROGRAMS])
    require(status == EXIT_OK, f"a command ended with {status}:\n{said[-TOLD:]}")


def test_overview_of_recipes_and_each_help_fit_100_columns(_place):
    listed = execute([recipes.just()], cwd=local.ROOT).succeeded()
    require("\n    up  " in listed and "\n    unit  " in listed and "bench-" not in listed, listed)
    programs = [name.removeprefix("## ") for name in read(os.path.join(local.ROOT, PROGRAMS)).splitlines()
                if name.startswith("## ")]
    commands = [[local.program_path(name), "help" if name == "madkv-admin" else "--help"]
                for name in programs if name != "madkv-cluster"]
    commands += [tool(name, "--help") for name in ("cluster", "hosts/remote", "torment", "costs/run", "bench/publish")]
    commands += [[os.path.join(local.ROOT, path), "--help"]
                 for path in ("tests/run", "tools/deps", "tools/build", "tools/bootstrap", ".ci/nightly")]
    commands += [[recipes.just(), module] for module in ("p1", "p2", "p3", "cluster", "utils")]
    for said in (listed, *(execute(command, cwd=local.ROOT).succeeded() for command in commands)):
        require(not (wide := [line for line in said.splitlines() if len(line) > 100]), f"too wide: {wide}")


def test_runbook_has_an_entry_for_each_problem_and_each_alert_links_to_one(_place):
    problems = set(re.findall(r'X\(\w+, "(\w+)"', read(os.path.join(local.ROOT, "tools/monitor/trouble.h"))))
    linked = set()
    for alert in read(os.path.join(local.ROOT, "tools/monitor/prometheus/alerts.yml")).split("- alert: ")[1:]:
        link = re.search(r'runbook_url: "file:///usr/share/doc/madkv/tools/docs/runbook.md#(.+)"', alert)
        require(link, f"this alert has no link: {alert}")
        if link[1] != "".join(f"{{{{ $labels.{label} }}}}" for label in re.findall(r"madkv_(problem|notice)", alert)):
            linked.add(link[1])
    entries = {heading: text for heading, text in sections("runbook.md").items() if heading.islower()}
    require(not (odd := entries.keys() ^ (problems | linked)), f"the runbook lacks these, or has no use for: {odd}")
    for heading, text in entries.items():
        require("\n**The data** " in text and "```sh " in text, f"{heading} names no risk, or no command")


def test_reference_is_complete_and_its_tables_are_current(place):
    execute(tool("docs/reference", "--check", place.path("html")), timeout=TOOL_TIMEOUT_S).succeeded()
    metrics = set(re.findall(r'"(madkv_\w+)"', read(os.path.join(local.ROOT, "tools/monitor/view/render_metrics.c"))))
    listed = set(re.findall(r"`(madkv_\w+)`", read(os.path.join(local.ROOT, "tools/docs/metrics.md"))))
    require(metrics == listed, f"the monitor or the page lacks {metrics ^ listed}")
    links = re.findall(r'href="(.*?)"', read(place.path("html/index.html")))
    text = re.sub(r"\s|&nbsp;", "", "".join(read(place.path(f"html/{link}")) for link in links))
    functions = re.findall(r"^\w.*\b(madkv_\w+)\(", read(os.path.join(local.ROOT, "client/madkv.h")), re.M)
    for words in (*functions, "AsyncClient", "Strictly serializable", "higher than that of each earlier holder",
                  "--backer_path", "Sessions and addresses are not in the backup"):
        require(words.replace(" ", "") in text, f"the reference lacks {words!r}")
