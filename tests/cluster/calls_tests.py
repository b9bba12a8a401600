"""Calls that depend on what is there (cas, create and incr) through each way into the client program, and scans."""

import json

import releases
from bytes_tests import once
from harness import EXIT_FAILED, EXIT_USAGE, run, service_flags
from nodes import upgrade
from shell_tests import ABSENT, at_prompt
from lab.checks import Place, require


def test_one_call_changes_only_what_it_expects(_place: Place) -> None:
    """The exit status says whether it did, and JSON what is there."""
    with service_flags() as flags:
        require(once(flags, "cas", "k", "a", "b", status=ABSENT) == b"not_swapped\n", "cas of nothing")
        require(once(flags, "create", "k", "a") == b"created\n", "create")
        require(once(flags, "create", "k", "b", status=ABSENT) == b"not_created\n", "create of what is there")
        require(once(flags, "cas", "k", "a", "-", value=b"two\nlines") == b"swapped\n", "cas from standard input")
        require(once(flags, "cas", "k", "a", "c", status=ABSENT) == b"not_swapped\n", "cas of another value")
        told = json.loads(once(flags, "-w", "json", "cas", "k", "two\nlines", ""))
        version = told.pop("version")
        require(told == {"call": "CAS", "key": "k", "outcome": "ok", "swapped": True, "found": True}, f"{told}")
        require(json.loads(once(flags, "-w", "json", "get", "k")) ==
                {"call": "GET", "key": "k", "outcome": "ok", "found": True, "value": "", "version": version}, "get")
        told = json.loads(once(flags, "-w", "json", "create", "k", "x", status=ABSENT))
        require(told["version"] == version, "create")


def test_one_call_counts(_place: Place) -> None:
    """Up and down; what is no number is left as it is."""
    with service_flags() as flags:
        require(once(flags, "incr", "n") == b"1\n" and once(flags, "incr", "n", "41") == b"42\n", "incr")
        require(once(flags, "incr", "n", "-50") == b"-8\n", "incr by a negative number")
        once(flags, "incr", "n", "1.5", status=EXIT_USAGE)
        once(flags, "put", "n", str(2 ** 63 - 1))
        done = run("madkv-client", [*flags, "incr", "n"])
        require(done.status == EXIT_FAILED and done.stdout == "" and done.stderr.count("\n") == 1, f"{done}")
        once(flags, "put", "n", "many")
        done = run("madkv-client", [*flags, "incr", "n"])
        require(done.status == EXIT_FAILED and "no whole number" in done.stderr, f"{done}")
        require(once(flags, "get", "n") == b"many\n", "it was changed")


def test_lines_and_the_shell_have_these_calls_too(place: Place) -> None:
    """Their answers are like those of the others."""
    calls = "CREATE k 1\nCREATE k 2\nCAS k 1 5\nCAS k 1 6\nINCR k\nINCR k -8\ncas k 1 2\nPUT k x\nINCR k 1\nSTOP\n"
    with place.cluster(managers=1, partitions=1, rf=3) as cluster:
        done = run("madkv-client", ["--manager_addrs", cluster.manager_addrs], stdin=calls)
        lines = done.stdout.splitlines()
        require(lines[:6] == ["CREATE k created", "CREATE k not_created", "CAS k swapped", "CAS k not_swapped",
                              "INCR k 6", "INCR k -2"], f"{lines}")
        require(lines[6].startswith("ERROR a call is in upper case"), f"{lines}")
        require(lines[8] == "ERROR the value is no whole number of 64 bits", f"{lines}")
        with at_prompt(place, cluster) as shell:
            shell.ask("create 'my k' ''", "created")
            shell.ask("cas 'my k' '' 'my v'", "swapped")
            shell.ask("incr count -3", "-3  ")
            shell.ask("incr 'my k'", "ERROR the value is no whole number")
            shell.ask("help", "sets k to new if its value is old")


def test_looking_does_not_begin_the_use_of_versions(place: Place) -> None:
    """`get -w json` answers whatever the versions of the replicas. Pairs get versions once all are upgraded."""
    with place.cluster(managers=1, partitions=1, build=releases.programs()) as cluster:
        flags = ["--manager_addrs", cluster.manager_addrs]
        told = {"call": "GET", "key": "k", "outcome": "ok", "found": True, "value": "v"}
        once(flags, "put", "k", "v")
        require(json.loads(once(flags, "-w", "json", "get", "k")) == told, "from the released version")
        for name in cluster.names:
            once(flags, "put", "k", "v")
            upgrade(cluster, name)
            cluster.wait_healthy()
            require(json.loads(once(flags, "-w", "json", "get", "k")) == told, f"with a new {name}")
        require(once(flags, "cas", "k", "v", "w") == b"swapped\n", "cas")
        require(json.loads(once(flags, "-w", "json", "get", "k"))["version"] > 0, "there is no version")


def test_scans_show_as_much_as_is_asked_for(place: Place) -> None:
    """By prefix, up to a limit, without values; from a command line, as JSON and in the shell."""
    pairs = [(f"{name}:{number:04}", "v" * 100) for name in ("item", "user") for number in range(3000)]
    lines = [f"{key} {value}" for key, value in pairs]
    with place.cluster(managers=1, partitions=2, rf=1) as cluster:
        flags = ["--manager_addrs", cluster.manager_addrs]
        once(flags, "load", value="".join(f"PUT {line}\n" for line in [*lines, "z\\xff z"]).encode() + b"STOP\n")

        def scan(*words: str) -> list[str]:
            return once(flags, "scan", *words).decode(errors="replace").splitlines()

        require(scan("a", "y") == lines, "a range")
        require(scan("--prefix", "user:") == lines[3000:], "a prefix")
        require(scan("--prefix", "item:", "--limit", "2500") == lines[:2500], "a limit of several pages")
        require(scan("--limit", "3", "--keys", "item:0007", "y") == ["item:0007", "item:0008", "item:0009"], "keys")
        require(scan("--keys") == [*(key for key, _ in pairs), "z\ufffd"], "all keys")
        told = json.loads(once(flags, "-w", "json", "scan", "--prefix", "user:", "--limit", "1500"))
        require(told["outcome"] == "ok" and [pair["key"] for pair in told["pairs"]] ==
                [key for key, _ in pairs[3000:4500]], "json")
        for words in (("get", "k", "--limit", "3"), ("scan", "a"), ("load", "--prefix", "p")):
            once(flags, *words, status=EXIT_USAGE)
        with at_prompt(place, cluster) as shell:
            shell.ask("scan --prefix user: --limit 2 --keys", "  user:0000\r\n  user:0001\r\n2 pairs")
            shell.ask("scan --size 2", "SCAN takes two keys or none")


def test_scans_of_the_released_version_are_the_same(place: Place) -> None:
    """Its servers know neither limits nor scans without values."""
    with place.cluster(managers=1, partitions=2, rf=1, build=releases.programs()) as cluster:
        flags = ["--manager_addrs", cluster.manager_addrs]
        once(flags, "load", value=b"".join(b"PUT k%d v\n" % number for number in range(10)) + b"STOP\n")
        require(once(flags, "scan", "--limit", "3") == b"k0 v\nk1 v\nk2 v\n", "a limit")
        require(once(flags, "scan", "--keys", "--prefix", "k", "--limit", "2") == b"k0\nk1\n", "keys")
        require(once(flags, "dump").count(b"\n") == 11, "a dump")
