"""A file of hosts: which machine runs which nodes of a cluster. tools/docs/deploying.md describes it.

Whatever the file alone shows to be wrong is reported with its line, before any host is asked.
"""

import collections
import ipaddress
import os
import re
import typing

import programs
from agent import encoding_of
from layout import (MANAGERS, MULTIPAXOS, PROTOCOLS, Founding, Place, Places, group_of, in_order, managers_of,
                    replica_of, servers_of, size_of)

FACTORS = (1, 3, 5, 7, 9)
PORTS = {"m": (3666, 3606), "s": (3777, 3707)}   # of the first manager and of the first server
TREE, SYSTEMD = "tree", "systemd"
RELEASES = ("0.1.0", "0.2.0", "0.3.0", "0.4.0", "0.5.0", "0.6.0")   # WIRE_RELEASES of wire/log/feature.h
# The words that each setting takes; none: any value.
SETTINGS = {"tree": (), "data": (), "far_ms": (), "keys": (), "run": (TREE, SYSTEMD), "protocol": PROTOCOLS,
            "key_tags": ("on", "off"), "founded": (), "compatible_with": RELEASES}
INHERITED = ("tree", "data", "run")   # from the file that `founded` names
FAR_MS_MAX = 300      # as the programs take it
PARTITIONS_MAX = 256  # likewise

NODE = re.compile(r"(m\.[0-8]|s(?:0|[1-9][0-9]{0,2})\.[0-8])(?::([0-9]{1,5})/([0-9]{1,5}))?")
LOGIN = re.compile(r"(\w[\w.-]*@)?(.+)")   # what a host may be is for the programs to say


class Node(typing.NamedTuple):
    """A node as the file names it."""

    login: str
    host: str
    ports: tuple[int, int] | None
    line: int


class HostsError(Exception):
    """The file cannot be used; the text says where and why."""


class Usage(Exception):
    """What is wrong with the command line."""


def command_text(command: str) -> str:
    """A command as the operator types it."""
    return f"madkv-cluster {command}" if programs.IS_INSTALLED else f"just cluster::{command}"


def read_text(path: str) -> str:
    try:
        with open(path, "rb") as file:
            saved = file.read()
        text = saved.decode(encoding_of(saved))
    except OSError as error:
        raise HostsError(f"{path}: {error.strerror}") from error
    except UnicodeDecodeError as error:
        line = error.object.count(b"\n", 0, error.start) + 1
        byte = bytes(error.object)[int(error.start):][:1].hex().upper()
        raise HostsError(f"{path}:{line}: byte 0x{byte} is not {error.encoding}; expected a text saved as "
                         "UTF-8") from error
    if "\0" in text:
        raise HostsError(f"{path}:{text[:text.index(chr(0))].count(chr(10)) + 1}: a NUL character; expected a text")
    return text


def with_brackets(host: str) -> str:
    """An IPv6 address may be written without them."""
    try:
        return f"[{host}]" if ipaddress.ip_address(host).version == 6 else host
    except ValueError:
        return host


class Hosts:
    """A file that was read and found to be right."""

    def __init__(self, path: str, is_founding: bool = False) -> None:
        self.path = path
        self.settings: dict[str, str] = {}    # those that the file has
        self.lines: dict[str, int] = {}       # of each setting
        self.nodes: dict[str, Node] = {}      # managers first, then by partition and replica
        self.logins: list[str] = []           # in the order of the file
        for number, line in enumerate(read_text(path).splitlines(), 1):
            name, is_setting, value = line.partition("#")[0].partition("=")
            if is_setting:
                self._read_setting(number, name.strip().lower(), value.split())
            elif name.split():
                self._read_host(number, *name.split())
        self._check_complete()
        self._check_addresses(self._numbered())
        self.founded = self._load_founded(is_founding)

    def _fail(self, line: int, text: str) -> HostsError:
        return HostsError(f"{self.path}:{line}: {text}")

    # -- reading

    def _read_setting(self, line: int, name: str, values: list[str]) -> None:
        if name not in SETTINGS:
            raise self._fail(line, f"setting is {name!a}; expected {' or '.join(SETTINGS)}")
        if len(values) != 1:
            raise self._fail(line, f"{name} has {len(values)} values; expected one, without spaces")
        value = values[0].lower() if SETTINGS[name] else values[0]
        if SETTINGS[name] and value not in SETTINGS[name]:
            raise self._fail(line, f"{name} is {value!a}; expected {' or '.join(SETTINGS[name])}")
        if name == "far_ms" and not (re.fullmatch(r"[0-9]{1,3}", value) and int(value) <= FAR_MS_MAX):
            raise self._fail(line, f"far_ms is {value!a}; expected a number from 0 to {FAR_MS_MAX}")
        if (name == "far_ms" or SETTINGS[name]) and self.settings.get(name, value) != value:
            raise self._fail(line, f"{name} is {value}, and {self.settings[name]} in a line before; expected one")
        self.settings[name], self.lines[name] = value, line

    def _read_host(self, line: int, word: str, *names: str) -> None:
        found = LOGIN.fullmatch(word)
        assert found is not None
        host = with_brackets(found[2])
        login = (found[1] or "") + host
        if login in self.logins:
            raise self._fail(line, f"host {login} is listed twice; give it one line with all its nodes")
        if not names:
            raise self._fail(line, f"host {login} has no nodes, such as m.0 or s0.1")
        self.logins.append(login)
        for name in names:
            node = NODE.fullmatch(name.lower())
            if not node:
                raise self._fail(line, f"node is '{name}'; expected m.<replica> or s<partition>.<replica>, "
                                       "with :<port>/<peer port> after it for other ports than the default ones")
            if node[1] in self.nodes:
                raise self._fail(line, f"{node[1]} is listed twice, first in line {self.nodes[node[1]].line}")
            self.nodes[node[1]] = Node(login, host, (int(node[2]), int(node[3])) if node[2] else None, line)

    def _load_founded(self, is_founding: bool) -> "Hosts | None":
        """Released versions needed the file that founded the cluster beside a changed one."""
        if "founded" not in self.settings:
            return None
        if is_founding:
            raise HostsError(f"{self.path}: it has a line `founded` itself; expected the file that founded the cluster")
        try:
            founded = Hosts(self._beside(self.settings["founded"]), True)
        except HostsError as error:
            raise HostsError(f"{self.path}: founded: {error}") from error
        managers, expected = size_of(self.nodes)[0], size_of(founded.nodes)[0]
        if managers != expected:
            raise HostsError(f"{self.path}: {managers} managers; expected {expected}, as in {founded.path}")
        for name in set(INHERITED) & set(founded.settings) - set(self.settings):
            self.settings[name], self.lines[name] = founded.settings[name], self.lines["founded"]
        return founded

    # -- checking

    def _check_complete(self) -> None:
        self.nodes = {name: self.nodes[name] for name in in_order(self.nodes)}
        groups = collections.defaultdict(list)
        for name in self.nodes:
            groups[group_of(name)].append(name)
        if MANAGERS not in groups:
            raise HostsError(f"{self.path}: no manager; expected m.0, or m.0 to m.2 for a majority")
        if len(groups) == 1:
            raise HostsError(f"{self.path}: no server; expected s0.0 at least")
        last = list(groups)[-1]
        for partition in range(int(last[1:])):
            if f"s{partition}" not in groups:
                raise self._fail(self.nodes[groups[last][0]].line,
                                 f"partition s{partition} is missing, though there is {last}")
        if len(groups) - 1 > PARTITIONS_MAX:
            raise self._fail(self.nodes[groups[last][0]].line, f"partition is {last}; expected s0 to s255")
        for group, names in groups.items():
            line = self.nodes[names[-1]].line
            if missing := [replica for replica in range(replica_of(names[-1])) if f"{group}.{replica}" not in names]:
                raise self._fail(line, f"{group}.{missing[0]} is missing, though there is {names[-1]}")
            if len(names) not in FACTORS:
                raise self._fail(line, f"{group} has {len(names)} replicas; expected 1, 3, 5, 7 or 9")
            if group != MANAGERS and len(names) != len(groups["s0"]):
                raise self._fail(line, f"{group} has {len(names)} replicas and s0 has {len(groups['s0'])}; "
                                       "expected the same number in every partition")

    def _check_addresses(self, places: Places) -> None:
        """By the programs' own parser, all in one go."""
        asked = [(name, address) for name, place in places.items() for address in (place.address, place.peer_address)]
        for (name, address), problem in zip(asked, programs.address_problems([address for _, address in asked])):
            if problem:
                raise self._fail(self.nodes[name].line, f"address of {name} is {address!a}; expected {problem}")

    def _check_ports(self, places: Places) -> None:
        users: dict[tuple[str, int], str] = {}
        for name, place in places.items():
            for port in (place.port, place.peer_port):
                if other := users.get((place.host.lower(), port)):
                    raise self._fail(self.nodes[name].line,
                                     f"port {port} of {place.host} is doubled: {name} and {other} both use it")
                users[place.host.lower(), port] = name

    # -- ports

    def _numbered(self) -> Places:
        """The places in a new cluster: a node without ports gets them by its number."""
        places = {}
        for names in (managers_of(self.nodes), servers_of(self.nodes)):
            for number, name in enumerate(names):
                node, (port, peer_port) = self.nodes[name], PORTS[name[0]]
                places[name] = Place(node.login, node.host, *(node.ports or (port + number, peer_port + number)))
        return places

    def places(self, known: Places) -> Places:
        """Where the file wants each node. known: where the cluster has its nodes; a node without ports in the file
        keeps those, since its number changes with the size of the cluster. A new node takes the next free ones."""
        if not known and self.founded:
            known = self.founded.places({})
            for name, node in self.nodes.items():
                if node.ports is None and name not in known:
                    raise self._fail(node.line, f"{name} is not in {self.founded.path}; expected its ports, as in "
                                                f"{name}:4777/4707")
        places = self._numbered()
        taken = {socket for place in known.values() for socket in place.sockets}
        taken |= {socket for name, node in self.nodes.items() if node.ports for socket in places[name].sockets}
        for name, node in self.nodes.items():
            if node.ports is None and known:
                like = known.get(name, places[name])
                place = Place(node.login, node.host, like.port, like.peer_port)
                while place.sockets & taken and not (name in known and place.is_at(known[name])):
                    place = Place(node.login, node.host, place.port + 1, place.peer_port + 1)
                places[name] = place
                taken |= place.sockets
        self._check_ports(places)
        return places

    # -- settings

    def _beside(self, path: str) -> str:
        return os.path.normpath(os.path.join(os.path.dirname(self.path), os.path.expanduser(path)))

    def founding(self, places: Places, protocol: str | None) -> Founding:
        """The flags of the founding, as far as the file tells."""
        return Founding.from_places(self.founded.places({}) if self.founded else places, protocol or MULTIPAXOS,
                           self.settings.get("key_tags") == "on")

    @property
    def keys(self) -> str | None:
        """The directory of keys on this machine, which need not exist yet; None: the file says none."""
        if "keys" not in self.settings and self.founded and "keys" in self.founded.settings:
            return self.founded.keys
        given = self.settings.get("keys", "keys")
        return None if given == "none" else self._beside(given)

    @property
    def far_ms(self) -> int:
        return int(self.settings.get("far_ms", 0))

    @property
    def tree(self) -> str:
        return self.settings.get("tree", programs.ROOT)

    @property
    def data(self) -> str:
        """A node's directory, without a dot and its name."""
        given = self.settings.get("data", "./backer")
        return os.path.join(given, "backer") if given.endswith("/") or given in ("~", ".") else given

    @property
    def run(self) -> str:
        """Who starts the nodes. The packages use systemd, unless the file names a tree."""
        return self.settings.get("run", SYSTEMD if programs.IS_INSTALLED and "tree" not in self.settings else TREE)

    def check_run(self) -> None:
        for name in ("tree", "data"):
            if self.run == SYSTEMD and name in self.settings:
                raise self._fail(self.lines[name], f"{name} is set, but systemd's units run the installed programs "
                                 "on /var/lib/madkv; remove the line, or write `run = tree` and name the tree")
