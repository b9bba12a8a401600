#!/usr/bin/env python3
"""A filter that matches no test fails; one that matches runs only those tests. Takes the program unit-manager."""
import os
import re
import subprocess
import sys


def run(**filters):
    """Returns the program's exit status, the number of tests that ran, and its stderr."""
    done = subprocess.run([sys.argv[1]], env={**os.environ, **filters}, capture_output=True, text=True, check=False)
    return done.returncode, int(re.search(r"Checks: (\d+)", done.stdout)[1]), done.stderr


def main():
    for name in ("CK_RUN_SUITE", "CK_RUN_CASE", "CK_INCLUDE_TAGS", "MADKV_TEST"):
        status, count, said = run(**{name: "mistyped"})
        assert status != 0 and count == 0 and "no test ran" in said, (name, status, count, said)
    status, some, _ = run(MADKV_TEST="test_lifecycle")
    assert status == 0 and some > 0, (status, some)
    assert run(MADKV_TEST="TEST-Lifecycle")[:2] == (0, some)
    assert run(MADKV_TEST="test_lifecycle.c")[1] <= some


if __name__ == "__main__":
    main()
