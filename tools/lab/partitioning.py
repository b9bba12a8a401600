"""Gives a cluster of tools/lab/cluster.py another number of partitions, as an operator does it with madkv-admin."""

import json
import shlex
import subprocess
from typing import Any

from lab import cluster as local
from lab.processes import execute

LIMIT_S = 600.0   # only ends a change that hangs


def command(cluster: local.Cluster, count: int, *words: str) -> Any:
    """The command that orders so many partitions, and prints lines of JSON."""
    return cluster.command("madkv-admin", "--json", "partitions", str(count), *words)


def run(cluster: local.Cluster, count: int, *words: str) -> list[dict[str, Any]]:
    """What that command prints; it has to end well."""
    try:
        done = execute(command(cluster, count, *words), timeout=LIMIT_S)
    except subprocess.TimeoutExpired as late:
        raise local.ClusterError(f"partitions {count} did not end; it said {(late.stdout or b'')[-500:]!r}") from late
    if done.status != 0:
        raise local.ClusterError(f"partitions {count} ended with {done.status}: {done.stderr.strip()}")
    return [json.loads(line) for line in done.stdout.splitlines()]


def order(cluster: local.Cluster, count: int, *flags: str) -> dict[str, list[str]]:
    """Orders so many partitions without waiting; servers that the cluster lacks get new ports. Returns their flags."""
    replicas = len(cluster.topology.group("s0"))
    wished = [f"s{partition}.{replica}" for partition in range(count) for replica in range(replicas)]
    new = [name for name in wished if name not in cluster.names]
    ports = local.free_ports(2 * len(new))
    seats = []
    for name, api, p2p in zip(new, ports[::2], ports[1::2]):
        seats += [name, f"{local.HOST}:{api},{local.HOST}:{p2p}"]
    return {line["node"]: [*shlex.split(line["command"])[1:-1], cluster.data_path(line["node"])]
            for line in run(cluster, count, "--no_wait", *flags, *seats) if "command" in line}


def start(cluster: local.Cluster, servers: dict[str, list[str]]) -> None:
    """Starts what `order` has returned, each on an empty directory."""
    for name, flags in servers.items():
        addresses = [flags[flags.index(flag) + 1] if flag in flags else ":0"
                     for flag in ("--api_listen", "--p2p_listen")]
        cluster.add(name, [int(address.rpartition(":")[2]) for address in addresses], flags)


def stop_emptied(cluster: local.Cluster, count: int) -> None:
    """Ends the servers of the partitions from `count` on."""
    for name in [name for name in cluster.servers if int(name[1:].partition(".")[0]) >= count]:
        cluster.remove(name)


def change(cluster: local.Cluster, count: int, *flags: str) -> list[dict[str, Any]]:
    """All of it. Returns the lines of the progress."""
    start(cluster, order(cluster, count, *flags))
    lines = run(cluster, count)
    stop_emptied(cluster, count)
    return lines
