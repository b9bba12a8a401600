"""Keys and values of any bytes: through each way into the client program, and while a cluster is upgraded to the
version that knows them.
"""

import base64
import json
import subprocess

import releases
from harness import EXIT_FAILED, EXIT_OK, EXIT_USAGE, run, service_flags
from nodes import upgrade
from shell_tests import at_prompt
from lab import cluster as local
from lab.checks import Place, require, wait_level, wait_until
from lab.processes import execute

PICTURE = bytes(range(256)) * 4096   # 1 MiB, as large as a value may be


def once(flags: list[str], *words: str, value: bytes = b"", status: int = EXIT_OK) -> bytes:
    """One call; what it prints."""
    done = subprocess.run([local.program_path("madkv-client"), *flags, *words], input=value, stdout=subprocess.PIPE,
                          stderr=subprocess.PIPE, timeout=60, check=False)
    require(done.returncode == status, f"{words}: status {done.returncode}, {done.stderr.decode(errors='replace')}")
    return done.stdout


def test_one_call_stores_and_reads_any_bytes(_place: Place) -> None:
    """From a word or standard input, and back raw, as JSON and with escapes."""
    with service_flags() as flags:
        require(once(flags, "put", "my picture", "-", value=PICTURE) == b"not_found\n", "put from standard input")
        require(once(flags, "-w", "raw", "get", "my picture") == PICTURE, "the picture is another one")
        require(once(flags, "get", "my picture") == PICTURE + b"\n", "plain is raw with an end of line")
        require(once(flags, "put", "big", "-", value=PICTURE + b"x", status=EXIT_USAGE) == b"", "over the limit")
        require(once(flags, "put", "e", "") == b"not_found\n", "an empty value")
        require(once(flags, "-w", "raw", "get", "e") == b"", "an empty value has bytes")
        require(once(flags, "swap", "e", "two words") == b"\n", "swap of an empty value")
        told = json.loads(once(flags, "-w", "json", "swap", "e", "-", value=b"a\0\xff"))
        require(told["found"] and told["value"] == "two words", f"json says {told}")
        require(json.loads(once(flags, "-w", "json", "get", "e"))["value_hex"] == "6100ff", "json of what is no text")
        require(once(flags, "-w", "escaped", "scan", "e", "e") == b"e a\\x00\\xff\n", "escapes")
        once(flags, "-w", "plain", "scan", "e", "e", status=EXIT_FAILED)
        once(flags, "put", "", "v", status=EXIT_USAGE)


def test_lines_hold_any_bytes_where_escapes_are_asked_for(_place: Place) -> None:
    """Else what would break a line is one ERROR, and the lines around it are as ever."""
    calls = "\n".join((r"PUT a\x20b x\\y", r"GET a\x20b", r"PUT c \e", r"SWAP c \x0a", "SCAN a z", r"GET \q", "STOP\n"))
    with service_flags() as flags:
        done = run("madkv-client", [*flags, "-w", "escaped"], stdin=calls)
        lines = done.stdout.splitlines()
        require(lines[:4] == [r"PUT a\x20b not_found", r"GET a\x20b x\\y", "PUT c not_found", r"SWAP c \e"], f"{lines}")
        require(lines[4:8] == ["SCAN a z BEGIN", r"  a\x20b x\\y", r"  c \x0a", "SCAN END"], f"{lines}")
        require(lines[8].startswith("ERROR ") and lines[9:] == ["STOP"], f"{lines}")
        done = run("madkv-client", flags, stdin="PUT d v\nGET c\nSCAN b z\nSCAN d z\nSWAP c v\nGET c\nSTOP\n")
        lines = done.stdout.splitlines()
        errors = [i for i, line in enumerate(lines) if line.startswith("ERROR ")]
        require(errors == [1, 3, 7] and all("--write escaped" in lines[i] for i in errors), f"{lines}")
        require([line for line in lines if not line.startswith("ERROR ")] ==
                ["PUT d not_found", "SCAN b z BEGIN", "SCAN d z BEGIN", "  d v", "SCAN END", "GET c v", "STOP"],
                f"{lines}")
        require(done.status == EXIT_FAILED, f"status {done.status}")


def test_shell_quotes_as_shells_do(place: Place) -> None:
    """And shows in quotes what is not one word."""
    with place.cluster(managers=1, partitions=1, rf=1) as cluster, at_prompt(place, cluster) as shell:
        shell.ask("put 'my key' \"it's \\\"two\\\" words\"", "stored as a new key")
        shell.ask(r"get my\ key", "'it's \"two\" words'")
        shell.ask("put e ''", "stored as a new key")
        shell.ask("get e", "''")
        shell.ask("get 'open", "not closed")


def test_any_bytes_wait_for_the_last_replica_of_the_released_version(place: Place) -> None:
    """Until then, and for up to a second longer (smr/api/quest.h), such a call fails and changes nothing. Then it
    works, and no state parts."""
    value = base64.b64decode("AAEgCg==")
    with place.cluster(managers=1, partitions=1, build=releases.programs()) as cluster:
        flags = ["--manager_addrs", cluster.manager_addrs]
        require(cluster.client().call("PUT old value") == ["PUT old not_found"], "a wrong answer")
        for name in [name for name in cluster.names if name != "s0.2"]:
            upgrade(cluster, name)
            cluster.wait_healthy()
            once(flags, "put", "any bytes", "-", value=value, status=EXIT_FAILED)
            require(once(flags, "put", "old", "value") == b"found\n", "the old calls go on")
        upgrade(cluster, "s0.2")
        cluster.wait_healthy()
        put = cluster.command("madkv-client", "put", "any bytes", "-")
        done = wait_until("taken", lambda: (ended := execute(put, stdin=value, timeout=60)).status != EXIT_FAILED
                          and ended)
        require(done.succeeded() == "not_found\n", "put")
        require(once(flags, "-w", "raw", "get", "any bytes") == value, "get")
        wait_level(cluster, "s0")
