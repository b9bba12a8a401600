"""madkv-http beside madkv-redis and etcd's HTTP gateway, each before three replicas; and the memory of its streams."""

import contextlib
import functools
import re
import resource
import socket
import tempfile
from collections.abc import Callable
from typing import Any

import redis_clients
from lab import cluster as local, rounds
from lab.processes import execute, resident_bytes

CONNECTIONS = 100
KEYS = 1000     # few, since even the slowest store's puts have to make the keys that the gets read
STREAMS = 5000
# For wrk. etcd takes keys and values in base64, and these digits and letters are such text.
REQUESTS = {
    ("madkv-http", "set"): f'"PUT", "/v1/keys/" .. key, nil, string.rep("v", {redis_clients.VALUE_BYTES})',
    ("madkv-http", "get"): '"GET", "/v1/keys/" .. key',
    ("etcd", "set"): """"POST", "/v3/kv/put", nil, '{"key":"' .. key .. '","value":"' .. """
                     f"""string.rep("vvvv", {redis_clients.VALUE_BYTES // 3}) .. '"}}'""",
    ("etcd", "get"): """"POST", "/v3/kv/range", nil, '{"key":"' .. key .. '"}'""",
}
SCRIPT = """
local all, at = {{}}, 0
function init() for i = 1, {keys} do local key = string.format("%08d", i); all[i] = wrk.format({request}) end end
function request() at = at % {keys} + 1; return all[at] end
function done(run, latency)
    local errors = 0
    for _, count in pairs(run.errors) do errors = errors + count end
    print("RESULT", run.requests * 1e6 / run.duration, latency:percentile(99), errors)
end
"""


def measure(stores: dict[str, rounds.Store], command: str, turn: rounds.Turn) -> rounds.Run:
    """One turn of a store, under the generator for its protocol."""
    name = next(name for name, store in stores.items() if store is turn.store)
    if name == "madkv-redis":
        return redis_clients.measure(command, 1, turn, CONNECTIONS, KEYS)
    return run_wrk(REQUESTS[name, command], turn)


def run_wrk(request: str, turn: rounds.Turn, count: int = KEYS) -> rounds.Run:
    """One turn of a store. `request`: the arguments of wrk.format, in Lua, for each `i` up to `count`."""
    with tempfile.NamedTemporaryFile("w", suffix=".lua") as script:
        print(SCRIPT.format(keys=count, request=request), file=script, flush=True)
        said = execute(["wrk", "-t1", f"-c{CONNECTIONS}", f"-d{max(round(turn.seconds), 1)}", "-s", script.name,
                        f"http://{local.HOST}:{turn.store.leader_port}"], joined=True).stdout
    if not (found := re.search(r"^RESULT\t(\S+)\t(\S+)\t0$", said, re.M)):
        raise local.ClusterError(f"wrk: {said.strip()}")
    return {"tput": float(found[1]), "p99_us": float(found[2])}


def stream_bytes(request: str, event: bytes) -> int:
    """Returns the resident memory of a new madkv-http once each of its streams has got that event."""
    resource.setrlimit(resource.RLIMIT_NOFILE, (2 * STREAMS, resource.getrlimit(resource.RLIMIT_NOFILE)[1]))
    with redis_clients.front_end("madkv-http") as server, contextlib.ExitStack() as links:
        for number in range(STREAMS):
            link = links.enter_context(socket.create_connection((local.HOST, server.leader_port), timeout=60))
            link.sendall(f"{request}{number} HTTP/1.1\r\nHost: localhost\r\n\r\n".encode())
            with link.makefile("rb") as lines:
                if event not in lines:
                    raise local.ClusterError(f"{request}{number} has ended early")
        size = resident_bytes(server.processes[0])
    return size


def medians(etcd: Callable[[], contextlib.AbstractContextManager[rounds.Store]], seconds: float,
            runs: int) -> dict[str, Any]:
    """Returns the median run of puts and of gets by server, and the bytes for watches and for locks."""
    fronts = {name: functools.partial(redis_clients.front_end, name) for name in ("madkv-http", "madkv-redis")}
    with rounds.started({**fronts, "etcd": etcd}) as stores:
        rates = rounds.table(stores, {command: rounds.Load(seconds, functools.partial(measure, stores, command))
                                      for command in ("set", "get")}, runs, turns=1)
    return {"rates": rates, "watch_bytes": stream_bytes("GET /v1/watch?key=", b"event: current\n"),
            "lock_bytes": stream_bytes("POST /v1/locks/", b"event: held\n")}
