"""Turns the code blocks of the pages into scripts for bash.

The words behind the three backticks say what a block holds (tests/style knows them all):

    sh             commands, each of which has to end with status 0
    console        such commands after `$ `, and exactly what each prints
    python         a program, which has to end with status 0
    text output    exactly what the program before it prints
    WORD NAME.EXT  lines that the reader appends to that file
    sh hosts       commands for several machines (text_hosts_tests.py, containers/)
    sh systemd     the same, but they need real systemd and packages (text_hosts_tests.py)
    sh WHY         commands that no test runs from the page: they take `long`, or need `root`
    text           no commands
"""

import glob
import os
import re

from lab import cluster as local
from lab.processes import read

TEXTS = sorted(path for path in glob.glob("**/*.md", root_dir=local.ROOT, recursive=True)
               if not path.startswith(("report/", "tools/report/")))
BLOCK = re.compile(r"^```([^\n]*)\n(.*?)^```$", re.M | re.S)
SAID = re.compile(r"^\$ (.*)\n((?:(?!\$ ).*\n)*)", re.M)
PYTHON = "PYTHONPATH=client LD_LIBRARY_PATH=.build/rel/client python3"


def sections(name):
    """The text below each heading of a page of the manual, by that heading."""
    _, *parts = re.split(r"^##+ (.*)\n", read(os.path.join(local.ROOT, "tools", "docs", name)), flags=re.M)
    return dict(zip(parts[::2], parts[1::2]))


def script(text, shells=("sh",)):
    """Returns "" if the text has no commands. `shells`: the kinds of blocks to run. The script writes to $SAID."""
    commands = ""
    for kind, body in BLOCK.findall(text):
        if kind in shells:
            commands += body
        elif "." in kind:
            commands += f"cat >>{kind.split()[1]} <<'END'\n{body}END\n"
        elif kind == "python":
            commands += f"{PYTHON} - >$SAID <<'END'\n{body}END\n"
        elif kind == "text output":
            commands += f"diff $SAID - <<'END'\n{body}END\n"
        elif kind == "console":
            commands += "".join(f"{{ {command}; }} >$SAID\ndiff $SAID - <<'END'\n{said}END\n"
                                for command, said in SAID.findall(body))
    return commands
