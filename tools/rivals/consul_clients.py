"""madkv-http's routes for Consul's clients before three replicas, beside three Consul servers."""

import contextlib
import functools
import http.client
import json
import resource
import shutil
import statistics
import tempfile
import time
from collections.abc import Iterator
from typing import Any

import http_clients
import pages
import redis_clients
from lab import cluster as local, rounds
from lab.checks import hold, require, wait_until
from lab.measured import Measured
from lab.processes import running, wait_listening, write

QUERIES = 1000
WAKINGS = 5      # in each run
SETTLE_S = 1.0   # for the queries to begin to block
# Consul does not store a write that changes nothing, and neither does MadKV. So each key has two values in turn.
PATH = f'"/v1/kv/rates/" .. i % {http_clients.KEYS}'
PUT = f'"PUT", {PATH}, nil, key .. os.time() .. string.rep("v", {redis_clients.VALUE_BYTES - 18})'
GET = f'"GET", {PATH} .. "?consistent"'
COLUMNS = {"puts": "puts", "gets": "consistent gets", "beside": f"puts beside {QUERIES:,} queries on other keys"}


def connect(port: int) -> http.client.HTTPConnection:
    return http.client.HTTPConnection(local.HOST, port, timeout=60)


def ask(port: int, method: str, path: str, body: str | None = None) -> tuple[bytes, str]:
    """Returns the body and the index of the answer."""
    with contextlib.closing(connect(port)) as link:
        link.request(method, path, body)
        reply = link.getresponse()
        return reply.read(), reply.headers["X-Consul-Index"]


@contextlib.contextmanager
def madkv() -> Iterator[redis_clients.Server]:
    ports = local.free_ports(2)
    flags = ("--listen", f"{local.HOST}:{ports[0]}", "--consul_listen", f"{local.HOST}:{ports[1]}")
    with Measured(rf=3) as cluster, running(cluster.command("madkv-http", *flags)) as process:
        wait_listening(process, flags[-1], "madkv-http does not serve")
        yield redis_clients.Server(ports[1], [process.pid, *cluster.pids()])


@contextlib.contextmanager
def consul() -> Iterator[redis_clients.Server]:
    """Its clients ask the leader."""
    ports = local.free_ports(9)
    webs, peers, gossips = ports[:3], ports[3:6], ports[6:]

    def find_leader() -> int | None:
        with contextlib.suppress(OSError, ValueError):
            leader = json.loads(ask(webs[0], "GET", "/v1/status/leader")[0])
            return webs[peers.index(int(leader.partition(":")[2]))]
        hold(0.2)
        return None
    with tempfile.TemporaryDirectory(prefix="madkv-consul-") as folder, contextlib.ExitStack() as stack:
        pids = []
        for i in range(3):
            settings = {
                "server": True, "bootstrap_expect": 3, "node_name": f"n{i}", "data_dir": f"{folder}/{i}",
                "bind_addr": local.HOST, "retry_join": [f"{local.HOST}:{port}" for port in gossips],
                "retry_interval": "1s", "disable_update_check": True, "log_level": "err",
                "limits": {"http_max_conns_per_client": 4 * QUERIES},
                "ports": {"http": webs[i], "server": peers[i], "serf_lan": gossips[i], "serf_wan": -1, "dns": -1}}
            command = ["consul", "agent", "-config-file", write(f"{folder}/{i}.json", json.dumps(settings))]
            pids.append(stack.enter_context(running(command)).pid)
        yield redis_clients.Server(wait_until("led", find_leader), pids)


@contextlib.contextmanager
def blocking(port: int, keys: list[str]) -> Iterator[list[http.client.HTTPConnection]]:
    """Gives a blocking query for each key, which it first makes."""
    indexes = {}
    for key in set(keys):
        ask(port, "PUT", f"/v1/kv/{key}", "old")
        indexes[key] = ask(port, "GET", f"/v1/kv/{key}")[1]
    with contextlib.ExitStack() as stack:
        links = [stack.enter_context(contextlib.closing(connect(port))) for _ in keys]
        for link, key in zip(links, keys):
            link.request("GET", f"/v1/kv/{key}?consistent&index={indexes[key]}&wait=10m")
        hold(SETTLE_S)
        yield links


def wake_ms(port: int) -> float:
    """Returns the time from a write until all queries on its key have their answers."""
    with blocking(port, ["woken"] * QUERIES) as links:
        began = time.monotonic()
        ask(port, "PUT", "/v1/kv/woken", "new")
        for link in links:
            require(link.sock.recv(12) == b"HTTP/1.1 200", "a blocking query has failed")
        return (time.monotonic() - began) * 1000


def medians(seconds: float, runs: int) -> dict[str, Any]:
    """Returns the median run of each load, by server. That of the puts also has the median time of a waking."""
    if shutil.which("consul") is None:
        raise local.ClusterError("consul is not on PATH; conda-forge has it")
    resource.setrlimit(resource.RLIMIT_NOFILE, (8 * QUERIES, resource.getrlimit(resource.RLIMIT_NOFILE)[1]))

    def load(request: str) -> rounds.Load:
        return rounds.Load(seconds, functools.partial(http_clients.run_wrk, request, count=2 * http_clients.KEYS))
    with rounds.started({"madkv-http": madkv, "Consul": consul}) as stores:
        rates = rounds.table(stores, {"puts": load(PUT), "gets": load(GET)}, runs, turns=1)
        with contextlib.ExitStack() as stack:
            for store in stores.values():
                stack.enter_context(blocking(store.leader_port, [f"quiet/{number}" for number in range(QUERIES)]))
            for name, cells in rounds.table(stores, {"beside": load(PUT)}, runs, turns=1).items():
                rates[name].update(cells)
        times = [{name: wake_ms(store.leader_port) for name, store in stores.items()} for _ in range(runs * WAKINGS)]
    for name, cells in rates.items():
        cells["puts"]["wake_ms"] = statistics.median(one[name] for one in times)
    return rates


def as_table(found: dict[str, Any], caption: str) -> str:
    return pages.table(["server", *COLUMNS.values(), f"ms to wake {QUERIES:,} queries"],
                       [[name, *(pages.with_p99(cells[column]) for column in COLUMNS),
                         pages.rounded(cells["puts"]["wake_ms"])] for name, cells in found.items()], caption)
