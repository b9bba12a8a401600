"""Programs that were written for a release go on working: the Python package, madkv.h and libmadkv.so keep all that
each release offered. If a test here fails, restore the interface; an addition needs no change here."""

import json
import os
import re
import shutil
import sys

import pytest

import releases
from harness import HERE, nobody, service
from library_tests import library_environment, python
from lab import cluster as local
from lab.checks import require
from lab.guests import library_directory
from lab.processes import execute, read, write

CLIENT = os.path.join(local.ROOT, "client")
WITH_SHARED_LIBRARY = releases.ALL[1:]   # and with Python; the first release had only a static library
POSITIONAL = ("POSITIONAL_ONLY", "POSITIONAL_OR_KEYWORD")


def released_client(place, release):
    """Returns a directory with the release's madkv.h and Python module."""
    releases.unpack_source(release, place.path(release), "client/madkv*")
    return place.path(f"{release}/client")


# -- Python

def interface_of(directory):
    """Released modules load this tree's library, so they need no build."""
    return json.loads(execute([sys.executable, os.path.join(HERE, "python_interface.py")],
                              env={**library_environment(), "PYTHONPATH": directory}).succeeded())


def parameter_breaks(old, new):
    """Yields a line for each change that makes a valid call invalid, or gives it another meaning."""
    unmatched = list(new)
    for position, was in enumerate(old):
        if was["kind"] in POSITIONAL:
            found = [one for one in new[position:position + 1] if one["kind"] in POSITIONAL]
        else:
            found = new
        if was["kind"] in ("POSITIONAL_OR_KEYWORD", "KEYWORD_ONLY"):
            found = [one for one in found
                     if one["name"] == was["name"] and one["kind"] in ("POSITIONAL_OR_KEYWORD", was["kind"])]
        elif was["kind"].startswith("VAR_"):
            found = [one for one in found if one["kind"] == was["kind"]]
        if not found:
            yield f"lost or moved the parameter {was['name']}"
        elif was["default"] not in (None, found[0]["default"]):
            yield f"changed the default of {was['name']}"
        unmatched = [one for one in unmatched if one not in found]
    for one in unmatched:
        if one["default"] is None and not one["kind"].startswith("VAR_"):
            yield f"requires the parameter {one['name']}"


def python_breaks(old, new):
    for name, was in sorted(old.items()):
        if name not in new:
            yield f"{name} is gone"
            continue
        for key, value in was.items():
            if key == "parameters":
                yield from (f"{name} {line}" for line in parameter_breaks(value, new[name].get(key, [])))
            elif new[name].get(key) != value:
                yield f"{name}: '{key}' was {value}, and is {new[name].get(key)}"


@pytest.mark.parametrize("release", WITH_SHARED_LIBRARY)
def test_python_package_keeps_each_released_name_and_call(place, release):
    breaks = list(python_breaks(interface_of(released_client(place, release)), interface_of(CLIENT)))
    # No version can keep both: c9a539e printed no notices by default, and all later releases print them.
    contradicted = ["Client.__init__ changed the default of notice"] if release == releases.FORMAT_4 else []
    require(breaks == contradicted, "\n".join([f"programs for {release} break:", *breaks]))


def test_planted_breaks_of_the_python_package_are_noticed(place):
    planted = (
        ("Watch.sync is gone", "_watch", "def sync(", "def _sync("),
        ("Check.guards is gone", "_check", "self.guards:", "self._guards:"),
        ("Item.life is gone", "_results", "life: float | None   # seconds", "left: float | None   # seconds"),
        ("LockLost.<base Error> is gone", "_results", "LockLost(Error)", "LockLost(Exception)"),
        ("Outcome.IDLE: 'value'", "_results", "IDLE = 7", "IDLE = 8"),
        ("CALLS_MAX: 'value'", "_arguments", "CALLS_MAX = 64", "CALLS_MAX = 32"),
        ("AsyncClient.close: 'kind'", "_async_client", "async def close(", "def close("),
        ("Client.incr changed the default of amount", "_client", "amount: int = 1", "amount: int = 2"),
        ("Client.wait lost or moved the parameter timeout", "_client", "def wait(self,", "def wait(self, *,"),
        ("Client.fileno requires the parameter more", "_client", "def fileno(self", "def fileno(self, more"),
    )
    shutil.copytree(os.path.join(CLIENT, "madkv"), place.path("madkv"))
    for _, module, right, wrong in planted:
        path = place.path(f"madkv/{module}.py")
        write(path, read(path).replace(right, wrong))
    breaks = "\n".join(python_breaks(interface_of(CLIENT), interface_of(place.directory)))
    for line, *_ in planted:
        require(line in breaks, f"missed {line!r}; found:\n{breaks}")


# -- C

def header_assertions(header, compares_sizes):
    """Yields lines of C that compile only if the madkv.h before them keeps all that this released header declares."""
    text = re.sub(r"/\*.*?\*/|\\\n", "", header, flags=re.S)
    equal = re.findall(r"^#define (MADKV_(?!VERSION_)\w+) +(\S.*)", text, re.M)
    for name, body in re.findall(r"^enum (\w+) (\{.*?\});", text, re.M | re.S):
        yield f"enum old_{name} {body.replace('MADKV_', 'OLD_MADKV_')};"
        equal += [(f"(int){one}", f"(int)OLD_{one}") for one in re.findall(r"MADKV_\w+", body)]
    for name, body in re.findall(r"^struct (\w+) (\{.*?\});", text, re.M | re.S):
        yield f"struct old_{name} {body}; extern struct old_{name} old_{name}; extern struct {name} new_{name};"
        for field in re.findall(r"(\w+)(?:\)\(.*\))?;", body):
            equal += [(f"offsetof(struct {name}, {field})", f"offsetof(struct old_{name}, {field})"),
                      (f"__builtin_types_compatible_p(__typeof__(&new_{name}.{field}), "
                       f"__typeof__(&old_{name}.{field}))", "1")]
        if compares_sizes:
            equal.append((f"sizeof new_{name}", f"sizeof old_{name}"))
    for declaration, name in re.findall(r"^(\w[^;{(\n]*\b(madkv_\w+)\([^;]*;)", text, re.M):
        copy = f"old_{name}" if declaration.startswith("typedef ") else name   # C11 allows the same typedef twice
        yield f"extern __typeof__({name}) {copy}; {declaration}"
    yield from (f'_Static_assert(({new}) == ({old}), "{new}");' for new, old in equal)


def compile_against(directory, header, compares_sizes=True):
    program = "\n".join(['#include "madkv.h"', *header_assertions(header, compares_sizes)])
    return execute(["cc", "-std=c11", "-fsyntax-only", "-I", directory, "-x", "c", "-"], stdin=program, cwd=directory)


@pytest.mark.parametrize("release", releases.ALL)
def test_header_keeps_each_released_function_constant_and_field(place, release):
    """A struct may not even grow: programs that use the shared library have allocated its released size."""
    header = read(os.path.join(released_client(place, release), "madkv.h"))
    compile_against(CLIENT, header, release in WITH_SHARED_LIBRARY).succeeded()


def test_planted_breaks_of_the_header_are_noticed(place):
    header = read(os.path.join(CLIENT, "madkv.h"))
    for right, wrong, noticed in (
            ("bool madkv_more(", "bool madkv_has_more(", "madkv_more"),
            ("size_t madkv_in_flight(", "int madkv_in_flight(", "madkv_in_flight"),
            ("typedef bool madkv_tx_function(", "typedef int madkv_tx_function(", "madkv_tx_function"),
            ("MADKV_OK = 0", "MADKV_OK = 1", "MADKV_IDLE"),
            ("MADKV_CHECK_MAX 64", "MADKV_CHECK_MAX 32", "MADKV_CHECK_MAX"),
            ("bool keys_only;", "bool first, keys_only;", "offsetof(struct madkv_range, keys_only)"),
            ("int64_t amount;", "double amount;", "madkv_effect.amount"),
            ("int watched;", "int watched; int more;", "sizeof new_madkv_options")):
        write(place.path("madkv.h"), header.replace(right, wrong))
        done = compile_against(place.directory, header)
        require(done.status != 0 and noticed in done.stderr, f"missed {wrong!r}: {done.stderr}")


def exports(directory):
    """The soname of the shared library there, and its symbols with their versions."""
    path = os.path.join(directory, "libmadkv.so.0")
    soname = re.search(r"SONAME +(\S+)", execute(["objdump", "-p", path]).succeeded())[1]
    symbols = execute(["nm", "--dynamic", "--defined-only", "--with-symbol-versions", path]).succeeded()
    return {soname, *(line.split()[-1].replace("@@", "@") for line in symbols.splitlines())}


@pytest.mark.parametrize("release", WITH_SHARED_LIBRARY)
def test_shared_library_exports_each_function_of_a_released_header(place, release):
    """Unlike the next test, this one needs no build of the release."""
    header = read(os.path.join(released_client(place, release), "madkv.h"))
    declared = {f"{name}@MADKV_0" for name in re.findall(r"^(?!typedef )[a-z].*?\b(madkv_\w+)\(", header, re.M)}
    require("madkv_open@MADKV_0" in declared, f"{release} declares only {declared}")
    require(not (lost := declared - exports(library_directory())), f"the library lacks {sorted(lost)}")


def test_package_dates_each_new_symbol_after_the_newest_release(place):
    """Otherwise apt would install a program beside a library that lacks its functions."""
    path = "tools/package/debian/libmadkv0.symbols"
    releases.unpack_source(releases.NEWEST, tree := place.path("tree"), path)
    old, new = (dict(re.findall(r"^ (\S+) (\S+)$", read(f"{top}/{path}"), re.M)) for top in (tree, local.ROOT))
    require(old and old.items() <= new.items(), "a released symbol has another version")
    early = [name for name in new.keys() - old.keys() if new[name] in old.values()]
    require(not early, f"these have the version of a release that lacks them: {early}")


@pytest.mark.parametrize("release", WITH_SHARED_LIBRARY)
def test_shared_library_keeps_its_soname_and_each_released_symbol(_place, release):
    released = exports(releases.python(releases.programs(release))["LD_LIBRARY_PATH"])
    require(released >= {"libmadkv.so.0", "madkv_open@MADKV_0"}, f"{release} exports only {released}")
    require(not (lost := released - exports(library_directory())), f"the library lacks {sorted(lost)}")


# -- calls that f13f9c0 offered; each program runs with that release's module, too

SKIPS = """
import sys, madkv
kv = madkv.Client(server_addrs=sys.argv[1], notice=None)
kv.put_many({"a": "1", "b": "1"})
with kv.watch() as watch:
    assert watch.skip_to_current() is None
    watch.skip_to_current()  # CURRENT is the next event already
    kv.put("c", "1")
    assert next(watch).kind == "current" and next(watch).key == b"c"
    kv.put("d", "1")
    number = watch.sync()
    watch.skip_to_current()
    assert watch.synced == number
    kv.put("e", "1")
    assert next(kv.watch(place=watch.place)).key == b"e"
    assert watch.wait(0).kind == "current" and next(watch).key == b"e"
    watch.synced = 0
    assert watch.synced == 0
watch.skip_to_current()
assert watch.wait() is None
"""

FORKS = """
import asyncio, concurrent.futures.thread, os, sys
os.register_at_fork = lambda **_: None  # as with a fork in C, the package's handlers do not run
import madkv
kv, later = (kind(server_addrs=sys.argv[1], notice=None) for kind in (madkv.Client, madkv.AsyncClient))
def count():
    with kv.lock("child"):
        return kv.incr("n")
def child():
    assert kv.begin_as_child() is None and later.begin_as_child() is None
    assert kv.in_flight == 0
    with concurrent.futures.ThreadPoolExecutor(1) as thread:  # it may get the id of a thread of the parent
        assert thread.submit(count).result() == 2
        assert thread.submit(asyncio.run, later.incr("n")).result() == 3
    assert not kv.lock("parent").acquire(timeout=0)
    assert kv.lock("last", ttl=1).acquire()
    with kv, kv.watch("n", from_now=True) as watch:
        kv.begin_as_child()  # the child's own watch and lock last until the client is closed
        kv.incr("n")
        assert next(watch).kind == "current" and next(watch).value == b"4"
    assert madkv.Client(server_addrs=sys.argv[1], notice=None).lock("last").acquire(timeout=30)
async def parent():
    await later.incr("n")
    with kv.lock("parent", ttl=1000):
        call = kv.start(madkv.Action.GET, "n")
        if os.fork() == 0:
            try:
                child()
                os._exit(0)
            except BaseException:
                sys.excepthook(*sys.exc_info())
                os._exit(1)
        assert os.wait()[1] == 0
        assert kv.wait().call == call and await later.get("n") == b"4"
asyncio.run(parent())
"""


@pytest.mark.cases(
    "program",
    test_watch_skips_to_current=SKIPS,
    test_child_begins_anew_after_a_fork_that_runs_no_handlers=FORKS,
)
@pytest.mark.parametrize("release", [None, releases.FORMAT_8])
def test_program(place, program, release):
    directory, address = released_client(place, release) if release else CLIENT, nobody()
    with service(address):
        python(program, address, PYTHONPATH=directory)
