"""The nodes of a cluster on one machine, and their ports."""

import contextlib
import os
import socket

from layout import MANAGERS, MULTIPAXOS, Founding, Place, Setup, group_of

HOST = "127.0.0.1"


def protocol_of_environment() -> str:
    """What MADKV_PROTOCOL says of the servers' protocol."""
    return os.environ.get("MADKV_PROTOCOL") or MULTIPAXOS


def free_ports(count: int) -> list[int]:
    """`count` distinct free loopback ports, chosen by the kernel.

    All are held until the last one is chosen. Any can still be taken by somebody else before a
    node binds it: the caller has to expect EXIT_PORT_IN_USE and try others.
    """
    ports = []
    with contextlib.ExitStack() as held:
        for _ in range(count):
            holder = held.enter_context(socket.socket(socket.AF_INET, socket.SOCK_STREAM))
            holder.bind((HOST, 0))
            ports.append(holder.getsockname()[1])
    return ports


class Topology:  # pylint: disable=too-many-instance-attributes
    """Who is in a cluster and where each listens."""

    # pylint: disable=too-many-arguments,invalid-name
    def __init__(self, managers: int, partitions: int, rf: int, ports: dict[str, list[int]] | None = None,
                 hosts: dict[str, str] | None = None, protocol: str | None = None) -> None:
        """`ports`: {node: [port for clients, port for peers]}; chosen freely if left out.
        `hosts`: {node: address} of nodes that have one of their own; the others are on loopback.
        `protocol`: the servers'; else what MADKV_PROTOCOL says.
        """
        self.managers = managers
        self.partitions = partitions
        self.rf = rf
        self.protocol = protocol or protocol_of_environment()
        self.names = [f"m.{replica}" for replica in range(managers)]
        self.names += [f"s{partition}.{replica}" for partition in range(partitions) for replica in range(rf)]
        self.hosts = hosts or {}
        self._founders = ""
        self.ports = ports if ports is not None else self.choose_ports()

    def choose_ports(self) -> dict[str, list[int]]:
        """Fresh free ports for every node: where all have addresses of their own, any will do."""
        ports = free_ports(2 * len(self.names))
        return {name: [ports[2 * i], ports[2 * i + 1]] for i, name in enumerate(self.names)}

    def place(self, name: str) -> Place:
        return Place(HOST, self.hosts.get(name, HOST), *self.ports[name])

    def address(self, name: str) -> str:
        """Where `name` listens for clients."""
        return self.place(name).address

    def p2p_address(self, name: str) -> str:
        """Where `name` listens for its peers."""
        return self.place(name).peer_address

    def group(self, group: str) -> list[str]:
        """Names of the replicas of `group`, in replica order."""
        return [name for name in self.names if group_of(name) == group]

    @property
    def groups(self) -> list[str]:
        """Names of all groups, the managers' first."""
        return [MANAGERS] + [f"s{partition}" for partition in range(self.partitions)]

    @property
    def manager_addrs(self) -> str:
        """The list that clients are given."""
        return ",".join(map(self.address, self.group(MANAGERS)))

    @property
    def server_addrs(self) -> str:
        """The servers that the cluster was founded with, by partition first, then replica."""
        return self._founders or ",".join(self.address(name) for name in self.names if group_of(name) != MANAGERS)

    def keep_founders(self) -> None:
        """Before servers come or go: the managers' flags stay as they are."""
        self._founders = self.server_addrs

    def program(self, name: str) -> str:
        """The program that node `name` runs."""
        return "madkv-manager" if group_of(name) == MANAGERS else "madkv-server"

    def flags(self, name: str, backer_path: str) -> list[str]:
        """Flags of node `name` with storage under `backer_path`."""
        places = {node: self.place(node) for node in (*self.names, name)}
        setup = Setup(places, Founding(self.rf, self.server_addrs, self.protocol), is_local=True)
        return [*setup.flags(name), "--backer_path", backer_path]
