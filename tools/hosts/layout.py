"""Where the nodes of a cluster are, and the flags that follow from that. Pure."""

import dataclasses
from collections.abc import Iterable

MANAGERS = "m"
PROTOCOLS = MULTIPAXOS, CHAIN, RAFT, QUEPAXA = "multipaxos", "chain", "raft", "quepaxa"


def group_of(name: str) -> str:
    """Returns "s1" for "s1.2", and "m" for a manager."""
    return name.partition(".")[0]


def replica_of(name: str) -> int:
    return int(name.partition(".")[2])


def partition_of(name: str) -> int:
    """Returns -1 for a manager."""
    return -1 if group_of(name) == MANAGERS else int(group_of(name)[1:])


def in_order(names: Iterable[str]) -> list[str]:
    """Managers first, then servers by partition and replica."""
    return sorted(names, key=lambda name: (partition_of(name), replica_of(name)))


def managers_of(names: Iterable[str]) -> list[str]:
    return [name for name in in_order(names) if group_of(name) == MANAGERS]


def servers_of(names: Iterable[str]) -> list[str]:
    return [name for name in in_order(names) if group_of(name) != MANAGERS]


def split_address(address: str) -> tuple[str, int]:
    host, _, port = address.rpartition(":")
    return host, int(port)


def host_of(login: str) -> str:
    """The host of "user@host" or "host", in lower case."""
    return login.rpartition("@")[2].lower()


def counted(count: int, word: str) -> str:
    return f"{count} {word}{'s' * (count != 1)}"


@dataclasses.dataclass(frozen=True)
class Place:
    """Where one node runs."""

    login: str      # for ssh: the host, perhaps after "user@"
    host: str       # as the other nodes reach it; an IPv6 address has brackets
    port: int       # for clients
    peer_port: int

    @property
    def address(self) -> str:
        return f"{self.host}:{self.port}"

    @property
    def peer_address(self) -> str:
        return f"{self.host}:{self.peer_port}"

    @property
    def sockets(self) -> set[tuple[str, int]]:
        """What no other node can use."""
        return {(self.host.lower(), self.port), (self.host.lower(), self.peer_port)}

    def is_on(self, host: str) -> bool:
        return self.host.lower() == host.lower()

    def is_at(self, other: "Place") -> bool:
        """Returns true if both have the same addresses. The login does not matter to the cluster."""
        return self.is_on(other.host) and (self.port, self.peer_port) == (other.port, other.peer_port)


Places = dict[str, Place]


def addresses(places: Places, names: Iterable[str]) -> str:
    """The addresses for clients, as a flag takes them."""
    return ",".join(places[name].address for name in names)


def seat_words(places: Places) -> list[str]:
    """The nodes and their addresses, as madkv-admin takes them."""
    return [word for name, place in places.items() for word in (name, f"{place.address},{place.peer_address}")]


def size_of(names: Iterable[str]) -> tuple[int, int, int]:
    """Returns the numbers of managers, of partitions, and of replicas in a partition."""
    groups = [group_of(name) for name in names]
    return groups.count(MANAGERS), len(set(groups) - {MANAGERS}), groups.count("s0")


def size_text(names: Iterable[str]) -> str:
    managers, partitions, replicas = size_of(names)
    return f"{counted(managers, 'manager')}, {counted(partitions, 'partition')} of {counted(replicas, 'replica')}"


@dataclasses.dataclass(frozen=True)
class Founding:
    """The flags that founded a cluster. Managers of every version accept them for ever."""

    replicas: int
    servers: str    # --server_addrs
    protocol: str = MULTIPAXOS
    has_tags: bool = False

    @classmethod
    def from_places(cls, places: Places, protocol: str = MULTIPAXOS, has_tags: bool = False) -> "Founding":
        return cls(size_of(places)[2], addresses(places, servers_of(places)), protocol, has_tags)


@dataclasses.dataclass(frozen=True)
class Setup:
    """All that a node is told at its start, but for its directory and its keys."""

    places: Places
    founding: Founding
    far_ms: int = 0
    is_local: bool = False   # nodes listen on their own address only
    compatible_with: str = ""   # goes into the environment, since older programs would refuse the flag

    @property
    def manager_addrs(self) -> str:
        return addresses(self.places, managers_of(self.places))

    @property
    def common_flags(self) -> list[str]:
        protocol = [] if self.founding.protocol == MULTIPAXOS else ["--protocol", self.founding.protocol]
        return protocol + (["--far_ms", str(self.far_ms)] if self.far_ms else [])

    @property
    def manager_flags(self) -> list[str]:
        return ["--key_tags", "on"] if self.founding.has_tags else []

    @property
    def environment(self) -> dict[str, str]:
        """The nodes of 0.5.0 refuse their own release in the usual variable, and know no other."""
        name = "MADKV_WAY_BACK" if self.compatible_with == "0.5.0" else "MADKV_COMPATIBLE_WITH"
        return {name: self.compatible_with} if self.compatible_with else {}

    def cluster_variables(self) -> dict[str, str]:
        """The content of cluster.env, which systemd's units read."""
        return {"MANAGER_ADDRS": self.manager_addrs, "SERVER_RF": str(self.founding.replicas),
                "SERVER_ADDRS": self.founding.servers, "MORE_FLAGS": " ".join(self.common_flags), **self.environment,
                **({"MANAGER_FLAGS": " ".join(self.manager_flags)} if self.manager_flags else {})}

    def node_variables(self, name: str) -> dict[str, str]:
        """The content of <name>.env. Each variable is a flag in capitals."""
        place, is_manager = self.places[name], group_of(name) == MANAGERS
        host = place.host if self.is_local else "[::]" if place.host.startswith("[") else "0.0.0.0"
        peers = [self.places[peer].peer_address for peer in in_order(self.places)
                 if group_of(peer) == group_of(name) and peer != name]
        return {**({} if is_manager else {"PARTITION_ID": str(partition_of(name))}),
                "REPLICA_ID": str(replica_of(name)),
                "MAN_LISTEN" if is_manager else "API_LISTEN": f"{host}:{place.port}",
                "P2P_LISTEN": f"{host}:{place.peer_port}", "PEER_ADDRS": ",".join(peers) or "none"}

    def flags(self, name: str) -> list[str]:
        own = [word for flag, value in self.node_variables(name).items() for word in (f"--{flag.lower()}", value)]
        if group_of(name) != MANAGERS:
            return [*own, "--manager_addrs", self.manager_addrs, *self.common_flags]
        return [*own, "--server_rf", str(self.founding.replicas), "--server_addrs", self.founding.servers,
                *self.manager_flags, *self.common_flags]
