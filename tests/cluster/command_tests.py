"""madkv-client's TTLs, transactions, locks and lists, in pipes and on a terminal; the examples' usage."""

import glob
import json
import os
import re
import signal
import sys

import pytest

from harness import (END_TIMEOUT_S, EXIT_FAILED, EXIT_OK, EXIT_USAGE, nobody, run, service, service_flags, tool,
                     wait_gone)
from keys_tests import as_client, keyed_cluster, make_keys
from library_tests import library_environment
from shell_tests import ABSENT, Shell, at_prompt
from watch_tests import Lines, calls, watching
from lab import cluster as local
from lab.checks import require, wait_until
from lab.processes import execute, stat, write

UNKNOWN, NOT_FOUND = 9, 127


def client(flags, *words, stdin=""):
    return run("madkv-client", [*flags, *words], stdin=stdin)


def ttls(flags):
    """Of each key, the seconds that it has left; None: no expiry."""
    lines = [line.split() for line in client(flags, "dump", "--lives").succeeded().splitlines()[:-1]]
    return {words[1]: int(words[3]) / 1000 if words[3:] else None for words in lines}


def test_zero_ttl_is_no_expiry_and_load_says_what_expires(_place):
    """A negative one is refused."""
    with service_flags() as flags:
        for words in ("put zero v --ttl 0", "put month v --ttl 2592000", "create made v --life 1000", "put swapped v",
                      "cas swapped v w --ttl 1000"):
            client(flags, *words.split()).succeeded()
        for words in ("put k v --ttl -1", "put k v --life -1", "put k v --ttl 1s", "put k v --ttl 1 --life 1",
                      "get k --ttl 1", "lock k true --ttl 0"):
            client(flags, *words.split()).refused(EXIT_USAGE, "given", "expected")
        left = ttls(flags)
        require(left.pop("zero") is None and left.pop("month") > 2590000 and sorted(left) == ["made", "swapped"]
                and all(900 < seconds <= 1000 for seconds in left.values()), f"{left}")
        require("drops 3 TTLs" in client(flags, "dump").stderr and not client(flags, "dump", "--prefix", "z").stderr,
                "dump does not say how many TTLs it drops")
        done = client(flags, "load", stdin="PUT a 1\nPUT language Python 3\nPUT b 2 60000\nSTOP\n")
        require(done.succeeded() == "3 pairs\n" and re.search("2 keys will expire.* line 2$", done.stderr), f"{done}")
        require(client(flags, "load", stdin="PUT a 1\nSTOP\n").stderr == "", "it warns without a TTL")


def test_transaction_from_stdin_is_done_whole_or_not_at_all(place):
    """Over two partitions. An input that is wrong or cut short changes nothing."""
    order = "if value stock 5\nIF absent order\n\nput order 'two apples' --ttl 1000\nincr stock -2\ndelete g\nget h\n"
    with place.cluster(1, 2, 1) as cluster:
        flags = ["--manager_addrs", cluster.manager_addrs]
        calls(flags, "PUT stock 5\nPUT g 1\nPUT h a\\x20b\n")
        for text, word in ((order, "expected commit"), (order + "commit\nget h\n", "line 9"), ("swap a b\n", "line 1"),
                           ("if value k\n", "expected if absent"), ("put k 'v\n", "not closed"),
                           ("delete --prefix s\n", "single keys"), ("get k\n" * 1025, "at most 1024"),
                           ("commit\n", "neither"),
                           ("put k 1\nput k 2\ncommit", "at most once"), ("put k v --ttl -1\n", "--ttl takes")):
            client(flags, "txn", stdin=text).refused(EXIT_USAGE, word)
        client(flags, "txn", stdin="delete g\nincr h\ncommit\n").refused(EXIT_FAILED, "line 2", "no whole number")
        said = client(flags, "txn", stdin=order + "commit\n").succeeded()
        require(said == "committed\nPUT order not_found\nINCR stock 3\nDELETE g found\nGET h a\\x20b\n", said)
        require(ttls(flags)["order"] is not None, "the order does not expire")
        done = client(flags, "txn", stdin=order + "commit\n")
        require(done.ended_with(ABSENT) == "not_committed\n" and "line 1:" in done.stderr, f"{done}")
        version = json.loads(client(flags, "-w", "json", "get", "stock").succeeded())["version"]
        text = f"if present h\nif version stock {version}\nincr stock\ncommit\n"
        told = json.loads(client(flags, "-w", "json", "txn", stdin=text).succeeded())
        require(told["committed"] and told["results"][0]["value"] == "4", f"{told}")
        told = json.loads(client(flags, "-w", "json", "txn", stdin=text).ended_with(ABSENT))
        require(told == {"call": "TXN", "outcome": "ok", "committed": False, "line": 2}, f"{told}")
        client(flags, "-w", "escaped", "txn", stdin="if value h a\\x20b\ncommit\n").succeeded()


def test_delete_with_a_prefix_removes_those_keys_alone(place):
    """More than a page of them."""
    with place.cluster(1, 2, 1) as cluster:
        flags = ["--manager_addrs", cluster.manager_addrs]
        pairs = "".join(f"PUT p/{number:0500} v\n" for number in range(1200))
        client(flags, "load", stdin=pairs + "PUT p v\nPUT p0 v\nPUT q/1 v\nSTOP\n").succeeded()
        client(flags, "delete", "--prefix", "").refused(EXIT_USAGE, "--prefix")
        client(flags, "delete", "p", "--prefix", "p").refused(EXIT_USAGE, "one of the two")
        require(client(flags, "delete", "--prefix", "p/").succeeded() == "1200\n", "another count")
        told = json.loads(client(flags, "-w", "json", "delete", "--prefix", "q").succeeded())
        require(told == {"call": "DELETE", "outcome": "ok", "prefix": "q", "deleted": 1}, f"{told}")
        require(client(flags, "scan", "--keys").succeeded() == "p\np0\n", "other keys are left")


def holder(flags, ttl_s, script):
    """madkv-client lock around a script for sh."""
    return Lines([local.program_path("madkv-client"), *flags, "lock", "door", "--ttl", str(ttl_s), "--", "sh", "-c",
                  script])


@pytest.mark.alone
def test_lock_runs_one_command_at_a_time(_place):
    """It renews the lock, passes signals and the status on, and frees the lock for a waiter, whose token is higher."""
    with service_flags() as flags, watching(flags, "--prefix", "door", "--keys") as watch:
        watch.expect("CURRENT")
        with holder(flags, 4, "echo $MADKV_FENCE; exec tail -f /dev/null") as first:
            token = int(first.take())
            with holder(flags, 1000, "echo $MADKV_FENCE; exit 7") as second:
                client(flags, "--timeout", "2", "lock", "door", "--", "true").refused(ABSENT, "another holder")
                client(flags, "put", "door-clock", "v", "--ttl", "5").succeeded()   # longer than the lock's TTL
                watch.expect("PUT door", "PUT door-clock", "EXPIRED door-clock")
                client(flags, "txn", stdin=f"if version door {token}\nput fenced v\ncommit\n").succeeded()
                first.process.terminate()
                require(first.process.wait(END_TIMEOUT_S) == 128 + signal.SIGTERM, "SIGTERM did not reach the command")
                require(int(second.take()) > token and second.process.wait(END_TIMEOUT_S) == 7, "the second holder")
        client(flags, "lock", "door", "--", "/no/such/program", "--help").refused(NOT_FOUND, "cannot run")
        client(flags, "lock", "door").refused(EXIT_USAGE, "no command")
        client(flags, "get", "door").ended_with(ABSENT)


def test_command_does_not_outlive_its_lock(_place):
    """The key is removed, the service stands still, or madkv-client is killed."""
    address = nobody()
    flags = ["--server_addrs", address]
    with service(address) as server:
        for take_away in (lambda: client(flags, "delete", "door"), lambda: server.send_signal(signal.SIGSTOP)):
            with holder(flags, 2, "tail -f /dev/null & echo $$ $!; wait") as lock:
                pids = lock.take().split()
                take_away()
                status = lock.process.wait(END_TIMEOUT_S)
                server.send_signal(signal.SIGCONT)
                require(status == UNKNOWN, f"it ended with {status}")
                wait_gone(pids)
        with holder(flags, 2, "echo $$; exec tail -f /dev/null") as lock:
            command = int(lock.take())
        wait_until("the command's end", lambda: not stat(command))


def test_sub_commands_have_the_clients_key(place):
    """The command of a lock, also in another directory, and the madkv-admin of dump --at_once."""
    keys = make_keys(place)
    with keyed_cluster(place, keys, managers=1, partitions=1, rf=1) as cluster, as_client(""):
        flags = ["--manager_addrs", cluster.manager_addrs, "--key_file", os.path.relpath(keys + "/admin.key")]
        client(flags, "lock", "door", "--", "sh", "-c", 'cd /usr/share && "$0" put k v',
               os.path.abspath(local.program_path("madkv-client"))).succeeded()
        require(client(flags, "dump", "--at_once").succeeded() == "PUT k v\nSTOP\n", "another dump")


def test_lists_show_any_value_and_no_text_controls_a_terminal(place):
    """A pipe gets escapes and a terminal gets quotes, where -w plain ends with an error. Writes answer in words."""
    with place.cluster(1, 1, 1) as cluster:
        flags = ["--manager_addrs", cluster.manager_addrs]
        calls(flags, 'PUT a {"n":\\x20"\\xc2\\x9b\\x1b"}\nPUT b c\\\\d\n')
        done = client(flags, "scan")
        require(done.succeeded() == 'a {"n":\\x20"\\xc2\\x9b\\x1b"}\nb c\\d\n', done.stdout)
        require("-w escaped" in done.stderr, done.stderr)
        require(client(flags, "watch", "--limit", "3").succeeded().endswith("PAIR b c\\d\nCURRENT\n"), "watch")
        client(flags, "-w", "plain", "scan").refused(EXIT_FAILED, "--write escaped")
        said = client(flags, "-w", "json", "get", "a").succeeded()
        require(said.isascii() and json.loads(said)["value"] == '{"n": "\x9b\x1b"}', said)
        for words in (["\x9b"], ["--limit", "\x9b"]):
            require(client(flags, *words).refused(EXIT_USAGE, "given '??'").stderr.isascii(), "a control character")
        shown = re.escape(r'{"n": "\xc2\x9b\x1b"}')
        for words, pattern in (("scan", rf"a '{shown}'\r\nb c\\d"), ("watch a --limit 1", f"PAIR a '{shown}'"),
                               ("-w raw get a", shown), ("put k v --ttl 900", "^stored as a new key; expires in 900 s"),
                               ("put k v", "^stored, replacing the old value\r"), ("-w plain put k v", "^found"),
                               ("delete k", "^deleted\r"), ("delete k", "^no such key")):
            terminal = Shell(cluster, place.path("state"), args=words.split())
            terminal.wait_for(pattern)
            require(terminal.end() == EXIT_OK, f"{words} failed")
        with at_prompt(place, cluster) as shell:
            shell.ask("put s/1 v --ttl 900", "expires in 900 s")
            shell.ask("create --ttl 900 s/2 v", "created")
            shell.ask("put s/3 --ttl", "stored as a new key  ")
            shell.ask("put s/4 v --ttl -1", "--ttl takes seconds")
            require([key for key, left in ttls(flags).items() if left] == ["s/1", "s/2"], "other keys expire")
            shell.ask("delete --prefix ''", "1 to 511 bytes")
            shell.ask("delete --prefix s/", "deleted 3 keys")


def test_bash_completes_calls_and_flags(place):
    """With the completion that the build makes of --help."""
    text = write(place.path("help"), client([], "--help").succeeded())
    script = execute(tool("package/describe", "bash", "0", text)).succeeded()
    for typed, offered in (("tx", "txn"), ("loc", "lock"), ("--tt", "--ttl")):
        said = execute(["bash", "-c", f"{script}\nCOMP_WORDS=(madkv-client {typed}) COMP_CWORD=1\n_madkv_client\n"
                                      'echo "${COMPREPLY[@]}"']).succeeded()
        require(said == offered + "\n", f"for {typed} bash offers {said!r}")


def test_examples_print_their_usage(_place):
    """Without arguments, and for --help."""
    for path in glob.glob(os.path.join(local.ROOT, "client", "examples", "*.*")):
        name, ending = os.path.splitext(os.path.basename(path))
        for words in ([], ["--help"]):
            done = (run("example-" + name, words) if ending == ".c" else
                    execute([sys.executable, path, *words], env=library_environment()))
            done.refused(EXIT_USAGE, "usage: " + name)
