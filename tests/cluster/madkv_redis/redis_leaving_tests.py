"""Redis clients that close their connection while a command waits, and a proxy that ends."""

import contextlib
import os
import socket
import struct
import subprocess

from madkv_redis import HERE
from madkv_redis.redis_tests import nobody, python_with_redis
from madkv_redis.resp import Said, Speaker, encode, madkv_redis, started
from nodes import come_back
from lab import cluster as local
from lab.checks import Place, kill, require, wait_until
from lab.processes import JOINED, running

ADD = "return redis.call('INCR', KEYS[1])"
IN_DOUBT = "an earlier write of the key is in doubt"


def await_clients(port: int, count: int) -> None:
    """Until the proxy has closed all other connections than so many."""
    with Speaker(port) as own:
        wait_until(f"{count} other clients", lambda: own.call("CLIENT", "LIST").count(b"\n") == count + 1)


def test_redis_library_that_retries_loses_no_write_in_outages_and_restarts(place: Place) -> None:
    """A command that no server got counts once. One that a leader got may count twice, but undoes no later write.
    A restart of the proxy repeats nothing."""
    port = local.free_ports(1)[0]
    with place.cluster(managers=1, partitions=1, rf=3) as cluster, \
            running([python_with_redis(), os.path.join(HERE, "redis_retries.py"), str(port)], stdin=subprocess.PIPE,
                    **JOINED) as program:
        def order(line: str) -> list[int]:
            print(line, file=program.stdin, flush=True)
            said = program.stdout.readline()
            require(said[:1].isdigit(), f"after '{line}' the program said {said}")
            return [*map(int, said.split())]

        def values_after_outage(name: str, down: list[str]) -> set[bytes]:
            require(speaker.call("SET", "warm", 1) == "OK", "the first write failed")
            for server in down:
                kill(cluster, server)
            order(f"leave {name}")
            await_clients(port, 1)
            for server in down:
                cluster.restart(server)
            order("retry")
            return set(speaker.call("MGET", *(f"{name}/{number}" for number in range(100))))

        proxy = cluster.command("madkv-redis", "--listen", f"{local.HOST}:{port}", "--timeout", "0")
        with started(proxy, port), Speaker(port) as speaker:
            values = values_after_outage("unsent", cluster.servers)
            require(values == {b"1", b"second"}, f"after an outage of all servers the keys have {values}")
            values = values_after_outage("sent", [name for name in cluster.servers if name != cluster.leader("s0")])
            require(values <= {b"1", b"2", b"second"}, f"after an outage of the followers the keys have {values}")
        for _ in range(3):
            with started(proxy, port):
                order("count")
        with started(proxy, port), Speaker(port) as speaker:
            sums, doubts = order("stop")
            stored = int(speaker.call("GET", "count"))
        require(sums <= stored <= sums + doubts, f"{sums} increments and {doubts} in doubt came to {stored}")


def test_redis_commands_of_a_client_that_left_in_an_outage_never_run(place: Place) -> None:
    """Whichever way they run, and however it leaves. A script that shared their execution still gets its answer."""
    scenes = [[("INCR", "a")], [("APPEND", "b", "x")], [("EVAL", ADD, 1, "shared")], [("EVAL", ADD, 1, "shared")],
              [("MULTI",), ("INCR", "c"), ("EXEC",)], [("SET", f"d{number}", 1) for number in range(300)],
              [("GET", "e"), ("WATCH", "e"), ("SET", "e", 1)]]
    with place.cluster(managers=1, partitions=1, rf=1) as cluster, \
            madkv_redis(place, "--manager_addrs", cluster.manager_addrs, "--timeout", "0") as port, \
            Speaker(port) as stayer, contextlib.ExitStack() as stack:
        require(stayer.call("SET", "warm", 1) == "OK", "the first write failed")
        kill(cluster, "s0.0")
        await_clients(port, 1)  # the proxy has seen the end of its connection to the server, too
        halves = []
        for way in ("whole", "half", "reset"):
            for commands in scenes:
                leaver = stack.enter_context(Speaker(port))
                leaver.link.sendall(b"".join(map(encode, [("PING",), *commands])))
                require(leaver.read() == "PONG", "no answer to PING")
                if way == "half":
                    leaver.link.shutdown(socket.SHUT_WR)
                    halves.append(leaver)
                    continue
                leaver.link.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", way == "reset", 0))
                leaver.answers.close()
                leaver.link.close()
            if way == "whole":
                stayer.send("EVAL", ADD, 1, "shared")
        with Speaker(port) as last:  # it is given up after all others
            last.send("INCR", "last")
            last.link.shutdown(socket.SHUT_WR)
            told = [half.answers.read().splitlines()[-1] for half in (*halves, last)]
        require(all(line.startswith(b"-INDOUBT this command and later ones") for line in told), f"they read {told}")
        await_clients(port, 1)
        come_back(cluster, "s0.0")
        require((total := stayer.read()) == 1, f"the script that stayed got {total}")
        require((keys := stayer.call("KEYS", "*")) == [b"shared", b"warm"], f"there are the keys {keys}")
        require(stayer.call("GET", "shared") == b"1", "a script of a client that left has run")


def test_redis_commands_of_a_client_that_closes_at_once_run_on_a_healthy_cluster(place: Place) -> None:
    """Also in a crowd on one key. A later write of that key comes after them."""
    with place.cluster(managers=1, partitions=1, rf=1) as cluster, \
            madkv_redis(place, "--manager_addrs", cluster.manager_addrs) as port, Speaker(port) as speaker:
        require(speaker.call("SET", "n", 0) == "OK", "the first write failed")
        for command in [("INCR", "n"), ("INCRBYFLOAT", "n", 1), ("EVAL", ADD, 1, "n")] * 30:
            with Speaker(port) as leaver:
                leaver.send(*command)
        with Speaker(port) as half:
            half.link.sendall(encode(("INCR", "n")) * 200)
            half.link.shutdown(socket.SHUT_WR)
            require(all(isinstance(half.read(), int) for _ in range(200)), "a half-closed client lacks an answer")
        await_clients(port, 1)
        require((total := speaker.call("INCR", "n")) == 291, f"291 increments came to {total}")
        for key in range(20):
            for commands in ([("SET", key, 1)], [("INCR", "n"), ("INCR", "n"), ("APPEND", key, "old")]):
                with Speaker(port) as leaver:
                    leaver.link.sendall(b"".join(map(encode, commands)))
            with Speaker(port) as later:
                require(later.call("PING") == "PONG" and later.call("SET", key, "new") == "OK", "a write failed")
        await_clients(port, 1)
        require(set(values := speaker.call("MGET", *range(20))) == {b"new"}, f"the keys have {values}")


def test_redis_write_in_doubt_holds_back_later_writes_of_its_keys(place: Place) -> None:
    """They are not sent, so they fail for certain. The hold ends with the outage."""
    with place.cluster(managers=1, partitions=1, rf=1) as cluster, \
            madkv_redis(place, "--manager_addrs", cluster.manager_addrs, "--timeout", "0.3") as port, \
            Speaker(port) as speaker:
        wait_until("a first write", lambda: speaker.call("SET", "k", "old") == "OK")
        cluster.pause("s0.0")
        require(str(said := speaker.call("MSET", "k", "first", "l", 1)).startswith("INDOUBT"), f"it got {said}")
        later = [("SET", "k", "second"), ("DEL", "l"), ("EVAL", ADD, 1, "l"), ("RENAME", "other", "k")]
        answers = speaker.pipeline([("SET", "other", 1), ("GET", "k"), *later])
        held = Said(f"TRYAGAIN nothing was changed: timeout: {IN_DOUBT}")
        require([answer == held for answer in answers] == [False] * 2 + [True] * 4, f"they got {answers}")
        cluster.resume("s0.0")
        wait_until("a later write", lambda: speaker.call("SET", "k", "last") == "OK")
        wait_until("its value", lambda: speaker.call("GET", "k") == b"last")


def test_redis_proxy_answers_its_commands_before_it_ends(place: Place) -> None:
    """With errors, since the service is not there."""
    commands = [("SET", "a", 1), ("GET", "a"), ("EVAL", ADD, 1, "a"), ("APPEND", "a", "x")] * 25
    with contextlib.ExitStack() as stack:
        with madkv_redis(place, "--server_addrs", nobody(), "--timeout", "0") as port:
            speaker = stack.enter_context(Speaker(port))
            speaker.link.sendall(b"".join(map(encode, [("PING",), *commands])))
            require(speaker.read() == "PONG", "no answer to PING")
        answers = speaker.answers.read().splitlines()
    require(len(answers) == 100 and all(line.startswith(b"-TRYAGAIN nothing") for line in answers), f"it got {answers}")
