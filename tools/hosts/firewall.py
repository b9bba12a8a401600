"""The rules of a host's firewall that keep strangers from the ports of its nodes, for nftables.

Peers' ports are open to the cluster's hosts only, clients' ports to the networks given as well. All else on the host
stays as it was: the rules are a table of their own, and what another table refuses stays refused.
"""

import contextlib
import ipaddress
import socket

from hosts import Hosts, HostsError, Node
from layout import Place, host_of

Network = ipaddress.IPv4Network | ipaddress.IPv6Network
FAMILIES = {4: "ip", 6: "ip6"}  # nftables' words
FILE = "/etc/madkv/ports.nft"
TABLE = "inet madkv_ports"
ADVICE = f"""# The rules hold until the host is restarted. So that Debian loads them then, add this line to
# /etc/nftables.conf and run `systemctl enable nftables`:
#   include "{FILE}"
# `nft list table {TABLE}` shows how many packets were dropped; `nft delete table {TABLE}` opens the ports."""


def read_networks(text: str) -> list[Network]:
    """Networks and single addresses with commas between; ValueError if one is neither."""
    return [ipaddress.ip_network(word) for word in text.split(",")]


def addresses_of(hosts: Hosts, node: Node) -> list[Network]:
    """The addresses of a node's host. Names are looked up now: when a host starts, there may be no name service yet."""
    try:
        found = socket.getaddrinfo(node.host.strip("[]"), None, type=socket.SOCK_STREAM)
    except (OSError, UnicodeError) as error:
        raise HostsError(f"{hosts.path}:{node.line}: host {node.host} has no address here ({error}); rules need one: "
                         "write the address in place of the name") from error
    addresses = [ipaddress.ip_network(str(entry[4][0]).partition("%")[0]) for entry in found]
    for address in addresses:
        if address.is_loopback and len(hosts.logins) > 1:
            raise HostsError(f"{hosts.path}:{node.line}: host {node.host} is {address.network_address} here, where "
                             "other hosts cannot reach it; write the address at which they do")
    return addresses


def accept(networks: list[Network]) -> list[str]:
    """A rule for each family of addresses."""
    rules = []
    for version, family in FAMILIES.items():
        own = [network for network in networks if network.version == version]
        words = [str(network.network_address if network.num_addresses == 1 else network)
                 for network in dict.fromkeys(own)]
        rules += [f"{family} saddr {{ {', '.join(words)} }} accept"] if words else []
    return rules


def drop(ports: list[int]) -> str:
    return f"tcp dport {{ {', '.join(map(str, dict.fromkeys(ports)))} }} counter drop"


def rules_of(nodes: list[Place], cluster: list[Network], clients: list[Network]) -> list[str]:
    """The file for a host with these nodes; no `clients`: all. Its first two lines remove what was loaded before."""
    rules = ["type filter hook input priority -10; policy accept;", "iif lo accept", *accept(cluster),
             drop([node.peer_port for node in nodes])]
    rules += [*accept(clients), drop([node.port for node in nodes])] if clients else []
    return [f"table {TABLE}", f"delete table {TABLE}", f"table {TABLE} {{", "    chain input {",
            *(f"        {rule}" for rule in rules), "    }", "}"]


def plan(hosts: Hosts, places: list[Place], login: str, clients: list[Network], leaving: list[str]) -> list[str]:
    """The commands that write the file of a host and load it. leaving: hosts that the file no longer has, but whose
    nodes serve until it is applied."""
    cluster = [address for node in hosts.nodes.values() for address in addresses_of(hosts, node)]
    for host in leaving:
        with contextlib.suppress(HostsError):   # a dead machine may have lost its name
            cluster += addresses_of(hosts, Node(host, host, None, 0))
    # Two logins may be of one host, which has one file.
    nodes = [place for place in places if place.is_on(host_of(login))]
    return ["mkdir -p /etc/madkv", f"cat >{FILE} <<'END'", *rules_of(nodes, cluster, clients), "END", f"nft -f {FILE}"]
