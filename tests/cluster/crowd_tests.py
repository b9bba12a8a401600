"""Clients that are too many, that say nothing, or that do not read: they cost what wire/base/limits.h allows, and the
others are served on."""

import contextlib
import socket
import struct
import time

from harness import nobody, run, say, service
from lab import cluster as local, zmtp
from lab.checks import hold, kill, require, wait_level, wait_until
from lab.processes import cpu_s, resident_bytes

FEW_FILES = 128          # open files of a process that serves alone
CLUSTER_FILES = 256      # of one in a cluster
WATCHED_S = 2.0          # how long the processor is watched
BUSY_SHARE = 0.25        # of that time, at most
SMALL_MESSAGES = 1100    # more than fit a queue of libzmq's
RESET = struct.pack("ii", 1, 0)   # SO_LINGER: a close is a reset
VALUE_BYTES = 1 << 20
UNREAD_CLIENTS = 30      # which ask for ...
UNREAD_VALUES = 128      # ... so many values each
GROWTH_BYTES_MAX = 640 << 20      # for WIRE_KEPT_BYTES_MAX, WIRE_UNTAKEN_BYTES, and freed memory
READ, GET = 1, 3         # WIRE_CALL_READ, WIRE_KV_GET


def files(count):
    """What begins the command of a process that may open so many files."""
    return ["prlimit", f"--nofile={count}"]


def connect_many(held, address, count):
    """So many clients that greet and say no more; they leave with `held`."""
    for _ in range(count):
        connection = held.enter_context(zmtp.connect(address))
        with contextlib.suppress(ConnectionError):   # it may have been sent away at once
            connection.sendall(zmtp.GREETING + zmtp.ready())


def test_service_with_more_idle_clients_than_open_files_serves_on(_place):
    """Whoever was there before has its answers, the processor rests, and new clients get in when others leave."""
    address = nobody()
    with service(address, before=files(FEW_FILES)) as process:
        early = local.Client(address, flag="--server_addrs")
        with early, contextlib.ExitStack() as held:
            wait_until("answering", lambda: early.call("PUT a 1"))
            connect_many(held, address, 2 * FEW_FILES)
            before = cpu_s(process.pid)
            hold(WATCHED_S)
            busy = (cpu_s(process.pid) - before) / WATCHED_S
            require(busy < BUSY_SHARE, f"{busy:.0%} of a core with a crowd that says nothing")
            for number in range(20):
                early.call(f"PUT b{number} 1")
            held.close()
            late = run("madkv-client", ["--server_addrs", address, "get", "a"])
            require(late.stdout == "1\n", f"a new client got {late.stdout!r}, {late.stderr!r}")
        require(process.poll() is None, "the service ended")


def test_idle_clients_leave_replicas_what_they_need_to_hear_each_other(place):
    """A follower that starts again has to reach a leader whose clients are more than its open files."""
    with place.cluster(managers=1, before=files(CLUSTER_FILES)) as cluster, contextlib.ExitStack() as held:
        leader = cluster.leader("s0")
        client = cluster.client()
        client.call("PUT a 1")
        connect_many(held, cluster.topology.address(leader), 2 * CLUSTER_FILES)
        first, second = (name for name in cluster.servers if name != leader)
        kill(cluster, first)
        cluster.restart(first)
        wait_level(cluster, "s0")
        kill(cluster, second)   # so that nothing is written without the first one
        for number in range(20):
            client.call(f"PUT b{number} 1")


def test_small_messages_and_pings_before_a_reset_end_no_server(place):
    """libzmq's ROUTER has an assertion that this combination meets."""
    ping = zmtp.frame(b"\x04PING\0\0", zmtp.COMMAND)
    with place.cluster(managers=1, rf=1) as cluster:
        for name in cluster.names:
            for _ in range(20):
                with zmtp.connect(cluster.topology.address(name)) as connection:
                    connection.sendall(zmtp.GREETING + zmtp.ready())
                    require(connection.recv(1), f"{name} hung up")
                    connection.sendall(zmtp.message(b"x") * SMALL_MESSAGES + ping * 4 + zmtp.message(b"x") * 200)
                    connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, RESET)
        cluster.client().call("PUT a 1")   # and the cluster's end requires that no process ended


def test_values_that_clients_do_not_read_use_bounded_memory(_place):
    """As clients that were paused with many reads in flight: each may be owed much, all together not."""
    address = nobody()
    ask = zmtp.message(zmtp.head("REQUEST", {"tag": 1, "kind": READ}), b"\x92" + zmtp.pack(GET) + zmtp.pack(b"a"))
    with service(address) as process, contextlib.ExitStack() as held:
        client = held.enter_context(local.Client(address, flag="--server_addrs"))
        client.call("PUT a " + "v" * VALUE_BYTES)
        before = resident_bytes(process.pid)
        for _ in range(UNREAD_CLIENTS):
            connection = held.enter_context(zmtp.connect(address))
            connection.sendall(zmtp.GREETING + zmtp.ready())
            require(connection.recv(1), "the service hung up")
            connection.sendall(ask * UNREAD_VALUES)
        most, end = 0, time.monotonic() + WATCHED_S
        while time.monotonic() < end:
            client.call("GET b")   # behind all the others
            most = max(most, resident_bytes(process.pid) - before)
        say(f"{most >> 20} MiB for {UNREAD_CLIENTS * UNREAD_VALUES * VALUE_BYTES >> 20} MiB of unread values")
        require(most < GROWTH_BYTES_MAX, f"grew by {most} bytes")
