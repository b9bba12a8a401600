"""A release's own tests of the library, the Python package and the command line pass with this tree's build.

The release is the newest one, or the commit that MADKV_RELEASE names, from 744dade on.
"""

import os
import re
import shutil
import sys

import releases
from lab import cluster as local, revisions
from lab.checks import require
from lab.processes import execute, write

RELEASE = os.environ.get("MADKV_RELEASE") or releases.NEWEST
MODULES = "bytes calls client command dump function library lock mirror python python_crowd range shell watch".split()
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


def test_released_tests_of_python_and_the_command_line_pass(place):
    """Those that run still older releases skip themselves, since the unpacked tree has no history."""
    releases.unpack_source(RELEASE, tree := place.path("tree"))
    shutil.rmtree(f"{tree}/client/madkv")
    shutil.copytree(f"{local.ROOT}/client/madkv", f"{tree}/client/madkv")
    os.mkdir(f"{tree}/.build")
    os.symlink(local.build_directory(), f"{tree}/.build/rel")
    write(f"{tree}/tools/build", "#!/bin/sh\n")
    files = filter(os.path.exists, (f"{tree}/tests/cluster/{name}_tests.py" for name in MODULES))
    done = execute([sys.executable, f"{tree}/tests/run", "-n2", "-k", f"not ({' or '.join(MAY_DIFFER)})", *files],
                   joined=True, env={**SETTINGS, "MADKV_BUILD": "rel", "MADKV_NIGHTLY": "", "GIT_DIR": f"{tree}/.git"})
    print(done.stdout)
    passed = re.search(r"^(\d+) passed, 0 failed", done.stdout, re.MULTILINE)
    require(done.status == 0 and passed and int(passed[1]) > 50, "a released test failed, or too few ran")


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
