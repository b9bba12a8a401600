"""A release's own tests of the library, the Python package, the command line, moments and HTTP pass with this tree.

Except for HTTP, the release is the newest one, or the commit that MADKV_RELEASE names, from 744dade on.
"""

import os
import re
import shutil
import sys

import pytest

import releases
from lab import cluster as local, revisions
from lab.checks import require
from lab.processes import execute, read, write

RELEASE = os.environ.get("MADKV_RELEASE") or releases.NEWEST
MODULES = """bytes calls client command dump function library lock mirror moment python python_crowd range shell
    watch""".split()
C_FILES = "client/library_test client/fork_test client/program_test client/fake client/world support/test".split()
# The released tests that may fail, and why.
MAY_DIFFER = {
    "test_wheel_installs_from_a_git_url_and_runs_outside_the_tree": "It builds the release's own source.",
    "test_library_says_its_release": "It expects the release's own version number.",
}
if RELEASE in (releases.FORMAT_9, releases.FORMAT_10):
    MAY_DIFFER |= {
        "test_waiters_get_the_lock_in_order_for_few_commands":
            "It expects no error from a scan of one partition of two.",
    }
# Lines of released tests that change before this tree's madkv-http: the file, a part of the line, what replaces that
# part or None to leave the line out, and why.
HTTP_LINES = {releases.FORMAT_12: (
    ("stream", "# it closes by a reset", None, "A reset released a lock, so a firewall's reset gave it two holders."),
    ("stream", "first.close()", "first.half_close()", "After 10 s a comment is unread, and closing sends a reset."),
    ("stream", "one.close()", "one.half_close()", "Likewise."),
    ("guard", '''{"If_Match": 'W/"1"'}''', None,
     "A weak ETag was refused, but proxies that compress make every ETag weak."),
)}
SETTINGS = {}   # that tools/docs/releases.md asks of the release's users
if RELEASE == releases.FORMAT_9:
    SETTINGS = {"MADKV_RENEWAL": "manual", "PYTHONWARNINGS": "ignore:this call is not part"}
    MAY_DIFFER |= {
        "test_transaction_from_stdin_is_done_whole_or_not_at_all": "It expects that `txn` refuses a scan, and 65 keys.",
        "test_transaction_runs_again_only_when_nothing_was_written": "It expects that 65 keys are refused.",
        "test_cancelled_calls_leave_the_async_client_usable": "It counts threads, and a lock starts one.",
        "test_greenlets_run_while_others_wait": "It counts threads, too.",
        "test_program_names_what_was_given_in_place_of_one_call": "The list of commands in a message has grown.",
    }


def released_tree(place, release):
    """Returns the release's source, with this tree's build and Python package."""
    releases.unpack_source(release, tree := place.path("tree"))
    shutil.rmtree(f"{tree}/client/madkv")
    shutil.copytree(f"{local.ROOT}/client/madkv", f"{tree}/client/madkv")
    os.mkdir(f"{tree}/.build")
    os.symlink(local.build_directory(), f"{tree}/.build/rel")
    write(f"{tree}/tools/build", "#!/bin/sh\n")
    return tree


def require_pass(tree, names, count_min):
    """Runs the tests of these files. Those that run still older releases skip themselves: the tree has no history."""
    files = filter(os.path.exists, (f"{tree}/tests/cluster/{name}_tests.py" for name in names))
    done = execute([sys.executable, f"{tree}/tests/run", "-n2", "-k", f"not ({' or '.join(MAY_DIFFER)})", *files],
                   joined=True, env={**SETTINGS, "MADKV_BUILD": "rel", "MADKV_NIGHTLY": "", "PYTEST_ADDOPTS": "",
                                     "GIT_DIR": f"{tree}/.git"})
    print(done.stdout)
    passed = re.search(r"^(\d+) passed, 0 failed", done.stdout, re.MULTILINE)
    require(done.status == 0 and passed and int(passed[1]) > count_min, "a released test failed, or too few ran")


def test_released_tests_of_python_and_the_command_line_pass(place):
    require_pass(released_tree(place, RELEASE), MODULES, 50)


@pytest.mark.parametrize("front_end", ["new", "released"])
@pytest.mark.parametrize("release", releases.since(releases.FORMAT_12))
def test_released_tests_of_http_pass(place, release, front_end):
    """The servers are of this tree. Each madkv-http must reply as its own OpenAPI file says."""
    tree = released_tree(place, release)
    if front_end == "new":
        shutil.copy(f"{local.ROOT}/client/http/openapi.yaml", f"{tree}/client/http")
        for name, part, instead, _ in HTTP_LINES.get(release, ()):
            lines = read(path := f"{tree}/tests/cluster/madkv_http/{name}_tests.py").splitlines(keepends=True)
            require(sum(part in line for line in lines) == 1, f"{path} has not exactly one line with {part}")
            write(path, "".join(line.replace(part, instead or "") for line in lines if instead or part not in line))
    else:
        path, call = f"{tree}/tests/cluster/madkv_http/web.py", 'local.program_path("madkv-http")'
        require(call in read(path), f"the release's tests start madkv-http without {call}")
        write(path, read(path).replace(call, repr(local.program_path("madkv-http", releases.programs(release)))))
    require_pass(tree, ["madkv_http/call", "madkv_http/guard", "madkv_http/stream"], 12)


def test_released_tests_of_the_c_library_pass(place):
    """They get madkv.h and their fake servers from the release, and each function of madkv.h from this tree."""
    old, new = releases.programs(RELEASE), f"{local.build_directory()}/client"
    source = revisions.source_of(old)
    flags = execute("pkg-config --cflags --libs check libzmq libsodium libxxhash".split()).succeeded().split()
    execute(["cc", "-D_GNU_SOURCE", f"-I{source}", f"-I{old}", "-o", program := place.path("unit-client"),
             *(f"{source}/tests/unit/{name}.c" for name in C_FILES), f"{new}/libmadkv.so",
             f"{old}/client/libclient.a", f"{old}/client/libclient_core.a", f"{old}/wire/libwire.a",
             *flags]).succeeded()
    require(" T madkv_" not in execute(["nm", program]).succeeded(), "it has the release's own library")
    said = execute([program], joined=True, env={"LD_LIBRARY_PATH": new, "MADKV_CLIENT": f"{new}/madkv-client",
                                                "CK_VERBOSITY": "verbose"}).stdout
    print(said)
    results = re.findall(r":([PFE]):[^:]*:(test_\w+):", said)
    failed = {name for result, name in results if result != "P"} - set(MAY_DIFFER)
    require(len(results) > 20 and not failed, f"of {len(results)} released tests, these failed: {sorted(failed)}")
