"""madkv-client dump and load: all pairs as text, and back."""

import re
import signal
import subprocess

from bytes_tests import once
from harness import EXIT_FAILED, EXIT_OK, run, service_flags
from lab import cluster as local
from lab.checks import Place, require, wait_until
from lab.processes import write, without_notices

PAIRS = 20000


def lines_of(count: int) -> str:
    """A dump of so many pairs, without its last line."""
    return "".join(f"PUT key{number:06} {number}\n" for number in range(count))


def test_dump_is_loaded_again_byte_by_byte(place: Place) -> None:
    """Over several pages and partitions; the text is one that people can read."""
    odd = bytes(range(256)) * 2000
    with place.cluster(managers=1, partitions=2, rf=1) as cluster:
        flags = ["--manager_addrs", cluster.manager_addrs]
        require(once(flags, "load", value=(lines_of(3000) + "STOP\n").encode()) == b"3000 pairs\n", "load")
        once(flags, "put", "odd key", "-", value=odd)
        once(flags, "put", "empty", "")
        require(once(flags, "dump", place.path("dump")) == b"3002 pairs\n", "dump")
        with open(place.path("dump"), "rb") as file:
            text = file.read()
        require(text.startswith(b"PUT empty \\e\nPUT key000000 0\n") and text.endswith(b"\nSTOP\n"), f"{text[:100]!r}")
        require(once(flags, "dump") == text, "it is another one on stdout")
        require(once(flags, "dump", "--prefix", "emp") == b"PUT empty \\e\nSTOP\n", "dump of a prefix")
        once(flags, "dump", place.path("dump"), status=EXIT_FAILED)  # it is there already
    with place.cluster(managers=1, partitions=1, rf=1) as cluster:
        flags = ["--manager_addrs", cluster.manager_addrs]
        require(once(flags, "load", place.path("dump")) == b"3002 pairs\n", "load of the dump")
        require(once(flags, "-w", "raw", "get", "odd key") == odd, "the value changed")
        require(once(flags, "dump") == text, "the second dump is another one")


def test_load_stops_at_the_first_wrong_line_and_goes_on_there(_place: Place) -> None:
    """One message with its number; all before it is stored."""
    text = lines_of(500)
    wrong = {"PUT k\n": "PUT takes a key and a value", "GET k\n": "expected PUT", "STOP\nPUT k v\n": "behind STOP",
             "PUT k \\q\n": "backslash", "PUT k v": "the line has no end"}
    with service_flags() as flags:
        for line, problem in wrong.items():
            done = run("madkv-client", [*flags, "load"], stdin=text + line)
            number = 501 + line.startswith("STOP")
            require(done.status == EXIT_FAILED and done.stdout == "" and done.stderr.count("\n") == 1, f"{done}")
            require(f"stdin, line {number}: " in done.stderr and problem in done.stderr and
                    done.stderr.endswith(f"--line {number}\n"), f"{line!r}: {done.stderr}")
            require(once(flags, "scan", "--keys").count(b"\n") == 500, f"{line!r}: not all before it is stored")
        done = run("madkv-client", [*flags, "load"], stdin=text)
        require(done.status == EXIT_FAILED and "without STOP" in done.stderr, f"{done}")
        done = run("madkv-client", [*flags, "load", "--line", "501"], stdin=text + "PUT last 1\nSTOP")
        require(done.status == EXIT_OK and done.stdout == "1 pair\n", f"{done}")
        windows = "\ufeffPUT n\u00e4me v\r\n\r\nSTOP\r\n"
        for encoding in ("utf-8", "utf-16-le"):
            require(once(flags, "load", value=windows.encode(encoding)) == b"1 pair\n", f"{encoding} of Windows")
        require(once(flags, "get", "n\u00e4me") == b"v\n", "a value of Windows")


def test_load_survives_the_death_of_a_leader(place: Place) -> None:
    """Every pair is stored, however many calls were in flight."""
    write(place.path("text"), lines_of(PAIRS) + "STOP\n")
    with place.cluster(managers=1, partitions=1, rf=3) as cluster:
        flags = ["--manager_addrs", cluster.manager_addrs]
        command = cluster.command("madkv-client", "load", place.path("text"))
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as loader:
            wait_until("the first pairs", lambda: once(flags, "scan", "--keys", "--limit", "9").count(b"\n") == 9)
            cluster.kill(cluster.leader("s0"))
            said, _ = loader.communicate(timeout=100)
        require(loader.returncode == EXIT_OK and said == f"{PAIRS} pairs\n", f"load said {said!r}")
        require(once(flags, "dump") == (lines_of(PAIRS) + "STOP\n").encode(), "not all of it is there")


def test_load_says_where_it_was_interrupted(_place: Place) -> None:
    """Ctrl-C while it waits for more."""
    with service_flags() as flags:
        with subprocess.Popen([local.program_path("madkv-client"), *flags, "load"], text=True, stdin=subprocess.PIPE,
                              stdout=subprocess.DEVNULL, stderr=subprocess.PIPE) as loader:
            assert loader.stdin is not None and loader.stderr is not None
            loader.stdin.write(lines_of(300))
            loader.stdin.flush()
            wait_until("the last pair", lambda: run("madkv-client", [*flags, "get", "key000299"]).status == EXIT_OK)
            loader.send_signal(signal.SIGINT)
            said = without_notices(loader.stderr.read())
        found = re.fullmatch(r"madkv-client: stdin, line (\d+): interrupted; .*--line \1\n", said)
        require(loader.returncode == EXIT_FAILED and found is not None, f"it ended with {loader.returncode}: {said}")


def test_dump_keeps_the_lives_of_keys_if_asked_to(place: Place) -> None:
    """And load gives them back; the other lines are as always."""
    with place.cluster(managers=1, partitions=2, rf=1) as cluster:
        flags = ["--manager_addrs", cluster.manager_addrs]
        once(flags, "load", value=(lines_of(200) + "STOP\n").encode())
        once(flags, "--life", "1000", "put", "seat one", "taken")
        plain = once(flags, "dump")
        require(plain.endswith(b"PUT seat\\x20one taken\nSTOP\n"), f"{plain[-60:]!r}")
        dump = once(flags, "dump", "--lives", place.path("dump"))
        require(dump == b"201 pairs\n", f"dump said {dump!r}")
        with open(place.path("dump"), "rb") as file:
            text = file.read()
        found = re.search(rb"^PUT seat\\x20one taken (\d+)\nSTOP\n\Z", text, re.M)
        require(found is not None and 900_000 < int(found[1]) <= 1_000_000, f"{text[-60:]!r}")
        require(text[:found.start()] == plain[:found.start()], "a key without an end has another line")
        once(flags, "delete", "seat one")
        require(once(flags, "load", place.path("dump")) == b"201 pairs\n", "load of the dump")
        again = once(flags, "dump", "--lives", "--prefix", "seat")
        left = re.fullmatch(rb"PUT seat\\x20one taken (\d+)\nSTOP\n", again)
        require(left is not None and 800_000 < int(left[1]) <= int(found[1]), f"{again!r} after {found[1]!r}")
        for line in (b"PUT k v 0\n", b"PUT k v x\n", b"PUT k v 1 2\n"):
            once(flags, "load", value=line, status=EXIT_FAILED)
