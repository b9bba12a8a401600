"""Watching keys with madkv-client and with the examples in C."""

import json
import os
import queue
import signal
import subprocess
import threading

import releases
from harness import EXIT_FAILED, EXIT_OK, EXIT_USAGE, nobody, run, service, service_flags
from python_tests import holds
from shell_tests import Shell
from lab import cluster as local
from lab.checks import SANITIZER_ENV, WAIT_TIMEOUT_S, Failure, figure, require, wait_until
from lab.processes import read, write


class Lines:
    """A program that goes on, and the lines that it prints."""

    def __init__(self, command, stderr=None):
        self.process = local.start_with_parent(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True,
                                               stderr=stderr, env={**os.environ, **SANITIZER_ENV})
        self._lines = queue.Queue()
        threading.Thread(target=self._read, daemon=True).start()

    def _read(self):
        with self.process.stdout:
            for line in self.process.stdout:
                self._lines.put(line.rstrip("\n"))
        self._lines.put(None)

    def take(self):
        """The next one; None: there are no more."""
        try:
            return self._lines.get(timeout=WAIT_TIMEOUT_S)
        except queue.Empty as error:
            raise Failure(f"{self.process.args[4:]} printed no line in {WAIT_TIMEOUT_S:g} s") from error

    def expect(self, *lines):
        """Requires that exactly these come next."""
        for line in lines:
            require((came := self.take()) == line, f"expected {line!r}, got {came!r}")

    def until(self, last):
        """Those before that one."""
        lines = []
        while (line := self.take()) != last:
            require(line is not None, f"it ended before {last!r}, after {lines[-3:]}")
            lines.append(line)
        return lines

    def end(self):
        """Ends it by SIGTERM, and returns the lines that were not taken."""
        self.process.terminate()
        require(self.process.wait(WAIT_TIMEOUT_S) == -signal.SIGTERM, f"it ended with {self.process.returncode}")
        return self.until(None)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()


def watching(flags, *words):
    """madkv-client watch at work."""
    return Lines([local.program_path("madkv-client"), *flags, "watch", *words])


def calls(flags, text):
    """Makes the calls of these lines."""
    run("madkv-client", [*flags, "-w", "escaped"], stdin=text).succeeded()


def test_watch_prints_pairs_then_changes_in_every_form(_place):
    """A key, a prefix and all keys; what is removed and what expires; bytes that a plain line cannot hold."""
    with service_flags() as flags:
        calls(flags, "PUT fruit apple\nPUT fruits many\nPUT nut hazel\n")
        with watching(flags, "fruit") as one, watching(flags, "--prefix", "fruit", "-w", "json") as some, \
                watching(flags, "--keys", "-w", "escaped") as every:
            one.expect("PAIR fruit apple", "CURRENT")
            every.expect("PAIR fruit", "PAIR fruits", "PAIR nut", "CURRENT")
            require([json.loads(some.take())["event"] for _ in range(3)] == ["pair", "pair", "current"], "the list")
            calls(flags, "PUT fruit pear\nDELETE fruit\nDELETE fruit\nPUT fruit\\x20x \\xff\nPUT other 1\n")
            run("madkv-client", [*flags, "--life", "0.05", "put", "fruit", "ripe"])
            one.expect("PUT fruit pear", "REMOVED fruit", "PUT fruit ripe", "EXPIRED fruit")
            every.expect("PUT fruit", "REMOVED fruit", "PUT fruit\\x20x", "PUT other", "PUT fruit", "EXPIRED fruit")
            told = [json.loads(some.take()) for _ in range(5)]
            require(told[3].pop("version") > 0, f"{told}")
            for event in told:
                event.pop("version", None)
            require(told == [{"event": "put", "key": "fruit", "value": "pear"}, {"event": "removed", "key": "fruit"},
                             {"event": "put", "key": "fruit x", "value_hex": "ff"},
                             {"event": "put", "key": "fruit", "value": "ripe"}, {"event": "expired", "key": "fruit"}],
                    f"{told}")
        bare = run("madkv-client", [*flags, "-w", "plain", "watch", "--prefix", "fruit "])
        bare.refused(EXIT_FAILED, "--write escaped")
        limited = run("madkv-client", [*flags, "watch", "nut", "--limit", "2"])
        require((limited.status, limited.stdout) == (EXIT_OK, "PAIR nut hazel\nCURRENT\n"), limited.stdout)


def test_watch_refuses_what_it_cannot_take(place):
    """One line each. A place file that is refused stays as it is."""
    kept, other = place.path("place"), place.path("other")
    with service_flags() as flags:
        def watch(*words):
            return run("madkv-client", [*flags, *words])
        watch("watch", "a", "b").refused(EXIT_USAGE, "given 'b'")
        watch("watch", "a", "--prefix", "b").refused(EXIT_USAGE, "one of the two")
        watch("watch", "").refused(EXIT_USAGE, "1 to 511")
        watch("watch", "--prefix", "p" * 512).refused(EXIT_USAGE, "512 bytes")
        watch("get", "a", "--place", kept).refused(EXIT_USAGE, "--place", "watch")
        watch("watch", "--place", place.directory).refused(EXIT_USAGE, place.directory)
        watch("watch", "--place", "/dev/null").refused(EXIT_USAGE, "/dev/null")
        with watching(flags, "a", "--place", kept) as first:
            first.expect("CURRENT")
            watch("watch", "a", "--place", kept).refused(EXIT_USAGE, "another process")
            first.end()
        watch("watch", "b", "--place", kept).refused(EXIT_USAGE, kept, "another key or prefix")
        text = read(kept).strip()
        for bad in (text[:-2].encode(), b"my notes\n", text.encode() + b"\0"):
            with open(other, "wb") as file:
                file.write(bad)
            watch("watch", "a", "--place", other).refused(EXIT_USAGE, other)
            with open(other, "rb") as file:
                require(file.read() == bad, "a file that is no place was changed")
        calls(flags, "PUT a 1\n")
        for encoding in ("utf-16", "utf-8-sig"):
            with open(other, "w", encoding=encoding, newline="\r\n") as file:
                print(text.upper(), file=file)
            said = [watch("watch", "a", "--place", other, "--limit", "1").stdout for _ in range(2)]
            require(said == ["PUT a 1\n", "CURRENT\n"], f"{encoding}: {said}")
    run("madkv-client", ["--server_addrs", nobody(), "--timeout", "0.2", "watch"]).refused(EXIT_FAILED, "timeout")


def test_watch_goes_on_at_its_place_across_runs_and_dead_leaders(place):
    """Runs that end amid the list and amid changes print each once; so does one whose leaders are killed."""
    keys = [f"k{number:04}" for number in range(2500)]
    with place.cluster(1, 2, 3) as cluster:
        flags, kept = ["--manager_addrs", cluster.manager_addrs], place.path("place")
        run("madkv-client", [*flags, "load"], stdin="".join(f"PUT {key} 0\n" for key in keys) + "STOP\n").succeeded()
        lines = []
        for limit in (1, 1100, 7):
            lines += run("madkv-client", [*flags, "watch", "--place", kept, "--limit", str(limit)]).stdout.splitlines()
        with watching(flags, "--place", kept) as watcher:
            lines += [watcher.take(), *watcher.end()]
        with watching(flags, "--place", kept) as watcher:
            lines += watcher.until("CURRENT")
            require(sorted(set(lines) - {"CURRENT"}) == sorted(line for line in lines if line != "CURRENT")
                    == [f"PAIR {key} 0" for key in keys], f"{len(lines)} lines for {len(keys)} pairs")
            for turn, group in enumerate(("s0", "s1"), 1):
                leader = cluster.leader(group)
                cluster.kill(leader)
                calls(flags, "".join(f"PUT {key} {turn}\n" for key in keys[:20]))
                told = sorted(watcher.take() for _ in keys[:20])
                require(told == [f"PUT {key} {turn}" for key in keys[:20]], f"after {leader} died: {told}")
                cluster.restart(leader)
            require(not watcher.end(), "more lines than changes")
        calls(flags, "DELETE k0000\nPUT k0000 back\n")
        with watching(flags, "--place", kept) as watcher:
            watcher.expect("REMOVED k0000", "PUT k0000 back", "CURRENT")
        cluster.wait_healthy()


def test_watcher_that_was_away_too_long_is_told_and_gets_a_new_list(place):
    """Large writes of other keys push out no place; more keys do. And a server in memory that began anew is noticed."""
    address = nobody()
    flags, kept = ["--server_addrs", address], place.path("place")

    def resumed(count):
        return run("madkv-client", [*flags, "watch", "k", "--place", kept, "--limit", str(count)]).stdout.splitlines()

    def load(count, key, value):
        run("madkv-client", [*flags, "load"], stdin=f"PUT {key} {value}\n" * count + "STOP\n")
    with service(address, args=["--history_mb", "1"]):
        calls(flags, "PUT k 1\n")
        require(resumed(2) == ["PAIR k 1", "CURRENT"], "the first run")
        load(20, "large", "v" * 100_000)
        require((said := resumed(1)) == ["CURRENT"], f"after large values of others: {said}")
        calls(flags, "PUT k 2\n")
        load(20, "large", "v" * 100_000)
        require((said := resumed(3)) == ["RESET", "PAIR k 2", "CURRENT"], f"its own value is gone: {said}")
        load(600, "x" * 500, "v")
        require((said := resumed(3)) == ["RESET", "PAIR k 2", "CURRENT"], f"its place is gone: {said}")
        watcher = watching(flags, "k")
        watcher.expect("PAIR k 2", "CURRENT")
    with watcher, service(address):
        watcher.expect("RESET", "CURRENT")


def test_watch_of_one_partition_of_several_goes_on_with_one_notice(place):
    """A watch of one key, or by the managers, gives none. Python passes on the notice of the C library."""
    why = "one partition of several"
    with place.cluster(1, 2, 1) as cluster, open(place.path("said"), "wb") as said:
        address = cluster.topology.address("s0.0")
        calls(["--manager_addrs", cluster.manager_addrs], "PUT pear ripe\nPUT apple red\n")
        client = local.program_path("madkv-client")
        with Lines([client, "--server_addrs", address, "watch"], said) as part, \
                Lines([client, "--server_addrs", address, "watch", "pear"], said) as one, \
                Lines([client, "--manager_addrs", cluster.manager_addrs, "watch", "--prefix", "p"], said) as whole:
            for watcher in (part, one, whole):
                watcher.expect("PAIR pear ripe", "CURRENT")
            calls(["--server_addrs", address], "PUT pear gone\n")
            part.expect("PUT pear gone")
        require(read(said.name).count(why) == 1, read(said.name))
        holds("""
            import queue
            said = queue.Queue()
            with madkv.Client(server_addrs=sys.argv[1], notice=said.put).mirror(prefix="") as mirror:
                mirror.sync()
                assert mirror.get("pear") == b"gone" and mirror.get("apple") is None
                assert sys.argv[2] in said.get(timeout=60)
            async def main():
                told = asyncio.Queue()
                async with madkv.AsyncClient(server_addrs=sys.argv[1], notice=told.put_nowait) as kv:
                    async with kv.watch(prefix="p") as events:
                        assert (await anext(aiter(events))).key == b"pear"
                        assert sys.argv[2] in await asyncio.wait_for(told.get(), 60)
            asyncio.run(main())
            """, address, why)


def test_watch_says_that_a_released_server_cannot_do_it(place):
    """It does not poll behind its user's back."""
    with place.cluster(1, 1, 1, build=releases.programs(releases.FORMAT_4)) as cluster:
        done = run("madkv-client", ["--manager_addrs", cluster.manager_addrs, "watch"])
        require(done.status == EXIT_FAILED and "does not know watches" in done.stderr and not done.stdout, done.stderr)


def test_shell_watches_until_ctrl_c(place):
    """Values cannot control the terminal, and the shell goes on afterwards."""
    with place.cluster(1, 1, 1) as cluster:
        shell = Shell(cluster, place.path("state"))
        shell.prompt("ok")
        shell.ask("watch a b", "WATCH takes a key")
        shell.ask("watch --prefix 'my '", "Ctrl-C ends.*CURRENT")
        calls(["--manager_addrs", cluster.manager_addrs], "PUT my\\x20key \\x1b[2J\n")
        shell.wait_for(r"PUT 'my key' \\x1b\[2J")
        shell.type("\x03")
        shell.prompt("ok")
        shell.ask("watch 'my key' --keys --limit 1", r"PAIR 'my key'\r\n")
        shell.ask("delete 'my key'", r"\ndeleted")
        shell.type("\x04")
        require(shell.end() == EXIT_OK, "Ctrl-D does not end it well")


def test_examples_wait_by_watching(place):
    """A lock and a queue wait with one question each; a file follows its key."""
    with place.cluster(1, 1, 1) as cluster:
        managers, path = cluster.manager_addrs, place.path("site.conf")
        flags = ["--manager_addrs", managers]
        calls(flags, "PUT door somebody\n")
        with Lines([local.program_path("example-lock"), managers, "door", "echo", "inside"]) as lock, \
                Lines([local.program_path("example-queue"), managers, "mail", "wait"]) as worker:
            wait_until("both watching", lambda: figure(cluster, "s0.0", "api.watches") >= 2)
            calls(flags, "DELETE door\n")
            lock.expect("inside", None)
            run("example-queue", [managers, "mail", "push", "hello"], WAIT_TIMEOUT_S).succeeded()
            worker.expect("hello", None)
        write(path, "stale")
        with Lines([local.program_path("example-config"), managers, "site", path]) as config:
            config.expect(f"removed {path}")
            calls(flags, "PUT site listen\\x2080\n")
            config.expect(f"wrote {path}")
            require(read(path) == "listen 80", "the file is not the value")
            calls(flags, "DELETE site\n")
            config.expect(f"removed {path}")
        require(not os.path.exists(path), "the file stays without its key")
