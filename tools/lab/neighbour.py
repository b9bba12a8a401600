"""A second cluster, at the addresses that a tormented cluster has just given up."""

import contextlib
import shutil
from collections.abc import Iterator

from lab import cluster as local
from lab.checks import Place, require
from lab.guests import run

OWN_PAIRS = "PUT neighbour here\nSTOP\n"


@contextlib.contextmanager
def neighbour(place: Place, freed: dict[str, list[int]]) -> Iterator[None]:
    """`freed`: the ports of a machine's nodes, by their names. Its manager listens where that machine's did, and each
    partition where a server of that partition did. So only the cluster's id tells a caller that it is wrong there.
    In the end it must hold no pair but its own."""
    ports = {"m.0": local.free_ports(2), **{name.partition(".")[0] + ".0": pair for name, pair in freed.items()}}
    with place.cluster(1, len(ports) - 1, 1, ports=ports, strangers=True) as cluster:
        directory = str(cluster.directory)
        run("madkv-client", cluster.manager_addrs, "load", stdin=OWN_PAIRS)
        yield
        found = run("madkv-client", cluster.manager_addrs, "dump")
        require(found == OWN_PAIRS, f"the second cluster has pairs of the first:\n{found[:600]}")
    shutil.rmtree(directory)
