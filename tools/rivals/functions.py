"""Measures transactions that run a Python function, in MadKV and in etcd. Each worker is a process.

etcd gets the same functions over its JSON gateway, as its own STM would run them: reads at one revision, a commit that
compares revisions, and a new run at once after a conflict. The gateway is slow, so compare ratios rather than rates."""

import base64
import contextlib
import ctypes
import functools
import http.client
import importlib
import json
import multiprocessing
import os
import statistics
import sys
import time
from collections.abc import Callable
from typing import Any

from lab import cluster as local, rounds

WORKERS, JOBS_A_SECOND, INSERTS_A_SECOND = 16, 800, 1000
Connect = Callable[[], Any]
Work = tuple[Callable[[Any], object], float]  # a transaction's function, and its least period in seconds


def _text(data: bytes) -> str:
    return base64.b64encode(data).decode()


class EtcdClient:
    """As much of madkv.Client and its Transaction as the functions use."""

    def __init__(self, port: int) -> None:
        self._link = http.client.HTTPConnection(local.HOST, port, timeout=60)
        self._revision = 0
        self._commit: dict[str, list[Any]] = {}

    def _call(self, name: str, body: dict[str, Any]) -> Any:
        self._link.request("POST", f"/v3/kv/{name}", json.dumps(body))
        answer = json.load(self._link.getresponse())
        self._revision = self._revision or int(answer["header"]["revision"])
        return answer

    def _read(self, **wanted: Any) -> list[tuple[bytes, bytes]]:
        found = self._call("range", {**wanted, "revision": self._revision}).get("kvs", [])
        self._commit["compare"] += [{"key": one["key"], "target": "MOD", "mod_revision": one["mod_revision"]}
                                    for one in found]
        return [(base64.b64decode(one["key"]), base64.b64decode(one["value"])) for one in found]

    def get(self, key: bytes) -> bytes:
        return self._read(key=_text(key))[0][1]

    def pairs(self, prefix: bytes, limit: int, reverse: bool = False) -> list[tuple[bytes, bytes]]:
        return self._read(key=_text(prefix), range_end=_text(prefix + b"\xff"), limit=limit,
                          sort_order="DESCEND" if reverse else "NONE")

    def put(self, key: bytes, value: bytes) -> None:
        self._commit["success"].append({"request_put": {"key": _text(key), "value": _text(value)}})

    def delete(self, key: bytes) -> None:
        self._commit["success"].append({"request_delete_range": {"key": _text(key)}})

    def transact(self, function: Callable[[Any], object]) -> None:
        while True:
            self._revision, self._commit = 0, {"compare": [], "success": []}
            function(self)
            if not self._commit["success"] or self._call("txn", self._commit).get("succeeded"):
                return


def connector(store: Any) -> Connect:
    if hasattr(store, "leader_port"):
        return functools.partial(EtcdClient, store.leader_port)
    ctypes.CDLL(os.path.join(local.build_directory(), "client", "libmadkv.so.0"))
    sys.path.insert(0, os.path.join(local.ROOT, "client"))
    return functools.partial(importlib.import_module("madkv").Client, store.manager_addrs, timeout=10)


def pop(txn: Any) -> None:
    ((key, _),) = txn.pairs(prefix=b"jobs/", limit=1)
    txn.delete(key)


def count(txn: Any) -> None:
    txn.put(b"key/0", b"%d" % (int(txn.get(b"key/0")) + 1))


def insert(txn: Any) -> None:
    number = b"%020d" % time.monotonic_ns()
    txn.put(b"newest/" + number, b"1")
    txn.put(b"orders/" + number, b"1")


def newest(txn: Any) -> None:
    for key, _ in txn.pairs(prefix=b"newest/", reverse=True, limit=50):
        assert txn.get(key.replace(b"newest/", b"orders/"))


def read_singly(keys: int, txn: Any) -> None:
    for number in range(keys):
        txn.get(b"key/%d" % number)


def _put_all(keys: list[bytes], txn: Any) -> None:
    for key in keys:
        txn.put(key, b"0")


def _work(connect: Connect, begin: float, seconds: float, work: Work) -> tuple[list[float], float]:
    """Returns the duration of each transaction, and the time of all. A timeout ends the benchmark."""
    client = connect()
    durations: list[float] = []
    while time.monotonic() < begin + seconds:
        if (pause := begin + len(durations) * work[1] - time.monotonic()) > 0:
            time.sleep(pause)
        begun = time.monotonic()
        client.transact(work[0])
        durations.append(time.monotonic() - begun)
    return durations, time.monotonic() - begin


def measure_point(measured: list[Work], beside: list[Work], turn: rounds.Turn) -> rounds.Run:
    connect, seconds = connector(turn.store), turn.seconds
    client = connect()
    for prefix, keys in ((b"key/", 1000), (b"jobs/", round(JOBS_A_SECOND * seconds))):
        for first in range(0, keys, 100):
            client.transact(functools.partial(_put_all, [b"%s%d" % (prefix, first + i) for i in range(100)]))
    with multiprocessing.Pool(len(measured + beside)) as pool:
        results = pool.map(functools.partial(_work, connect, time.monotonic() + 0.2, seconds), measured + beside, 1)
    durations = [duration for own, _ in results[:len(measured)] for duration in own]
    return {"tput": len(durations) / statistics.mean(took for _, took in results[:len(measured)]),
            "longest_ms": 1000 * max(durations)}


def measure(starts: dict[str, Callable[[], contextlib.AbstractContextManager[Any]]], seconds: float,
            runs: int) -> rounds.Table:
    inserts: list[Work] = [(insert, WORKERS / INSERTS_A_SECOND)] * WORKERS
    points: dict[str, tuple[list[Work], list[Work]]] = {
        "queue, 1 worker": ([(pop, 0)], []),
        f"queue, {WORKERS} workers": ([(pop, 0)] * WORKERS, []),
        "counter, 1 worker": ([(count, 0)], []),
        f"counter, {WORKERS} workers": ([(count, 0)] * WORKERS, []),
        "inserts alone": (inserts, []),
        "inserts beside a reader of the newest 50": (inserts, [(newest, 0)]),
        "that reader": ([(newest, 0)], inserts),
        **{f"{keys:,} single reads": ([(functools.partial(read_singly, keys), 0)], []) for keys in (100, 1000)}}
    with rounds.started(starts) as stores:
        return rounds.table(stores, {name: rounds.Load(seconds, functools.partial(measure_point, *point))
                                     for name, point in points.items()}, runs, turns=1)
