"""A file of hosts: which machine runs which nodes of a cluster. Read, checked and turned into plans.

    # three machines, two partitions of three replicas
    tree = madkv                        # the tree on every host; default: where it is on this one
    data = /srv/madkv/backer            # each node's data are in <data>.<node>; default ./backer
    far_ms = 80                         # the largest round trip between hosts, if they are in different regions
    keys = keys                         # the directory of keys here, from this file; none: found without keys
    founded = first.hosts               # after a change of size or machines: the file that founded the cluster
    10.0.0.1   m.0  s0.0  s1.0          # a host as the others reach it, and its nodes
    10.0.0.2   m.1  s0.1  s1.1
    me@10.0.0.3   m.2  s0.2  s1.2:4777/4707

A node may have the port for clients and that for peers behind its name. Without them managers have
3666 + replica and 3606 + replica, and servers 3777 and 3707 + their place in the list of servers (by
partition first, then replica). What stands before an @ is for ssh alone. Everything that can be known
to be wrong from the file alone is, with its line, before anybody acts on it.
"""

import codecs
import collections
import os
import re

from lab import cluster

FACTORS = (1, 3, 5, 7, 9)
PORTS = {"m": (3666, 3606), "s": (3777, 3707)}   # of the first manager and of the first server
DEFAULTS = {"tree": None, "data": "./backer", "far_ms": None, "keys": "keys", "founded": None}
FAR_MS_MAX = 300   # as the programs take it

NODE = re.compile(r"(m\.[0-8]|s(?:0|[1-9][0-9]{0,2})\.[0-8])(?::(\d{1,5})/(\d{1,5}))?")
LOGIN = re.compile(r"(?:\w[\w.-]*@)?(.+)")   # what a host may be is for the programs to say

Node = collections.namedtuple("Node", "name login host ports line")


class HostsError(Exception):
    """The file cannot be used; the text says where and why."""


def decode(saved):
    """The text of a file, whichever editor saved it; as wire/text.h does it."""
    if saved.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        return saved.decode("utf-16")
    if b"\0" in saved[:2]:
        return saved.decode("utf-16-be" if saved[0] == 0 else "utf-16-le")
    return saved.decode("utf-8-sig")


class Hosts:
    """A file that was read and found to be right."""

    def __init__(self, path, text, is_founding=False):
        self.path = path
        self.settings = dict(DEFAULTS)
        self.nodes = {}     # name -> Node, in the order of managers, partitions, replicas
        self.logins = []    # what ssh is given, in the order of the file
        self._read(text)
        self._check_complete()
        self.founded = self._load_founded(is_founding)   # the managers keep its flags
        self._place_ports()
        self._check_addresses()
        self._check_ports()

    @classmethod
    def load(cls, path, is_founding=False):
        """The hosts of the file at `path`."""
        try:
            with open(path, "rb") as file:
                text = decode(file.read())
        except OSError as error:
            raise HostsError(f"{path}: {error.strerror}") from error
        except UnicodeDecodeError as error:
            line = error.object.count(b"\n", 0, error.start) + 1
            raise HostsError(f"{path}:{line}: byte 0x{error.object[error.start]:02X} is not "
                             f"{error.encoding}; expected a text saved as UTF-8") from error
        if "\0" in text:
            raise HostsError(f"{path}:{text[:text.index(chr(0))].count(chr(10)) + 1}: a NUL character; "
                             "expected a text")
        return cls(path, text, is_founding)

    def _fail(self, line, text):
        raise HostsError(f"{self.path}:{line}: {text}")

    # -- reading

    def _read(self, text):
        for number, line in enumerate(text.splitlines(), 1):
            words = line.partition("#")[0].split()
            if len(words) > 1 and words[1] == "=":
                self._read_setting(number, words)
            elif words:
                self._read_host(number, words)

    def _read_setting(self, line, words):
        if words[0] not in DEFAULTS:
            self._fail(line, f"setting is '{words[0]}'; expected {' or '.join(DEFAULTS)}")
        if len(words) != 3:
            self._fail(line, f"{words[0]} has {len(words) - 2} values; expected one, without spaces")
        if words[0] == "far_ms" and not (re.fullmatch(r"[0-9]{1,3}", words[2]) and int(words[2]) <= FAR_MS_MAX):
            self._fail(line, f"far_ms is {words[2]!a}; expected a number from 0 to {FAR_MS_MAX}")
        if words[0] == "far_ms" and self.settings["far_ms"] not in (None, words[2]):
            self._fail(line, f"far_ms is {words[2]}, and {self.settings['far_ms']} in a line before; expected one")
        self.settings[words[0]] = words[2]

    def _read_host(self, line, words):
        login, *names = words
        if login in self.logins:
            self._fail(line, f"host {login} is listed twice; give it one line with all its nodes")
        if not names:
            self._fail(line, f"host {login} has no nodes, such as m.0 or s0.1")
        self.logins.append(login)
        for name in names:
            self._read_node(line, login, LOGIN.fullmatch(login)[1], name)

    def _read_node(self, line, login, host, word):
        found = NODE.fullmatch(word)
        if not found:
            self._fail(line, f"node is '{word}'; expected m.<replica> or s<partition>.<replica>, "
                             "with :<port>/<peer port> behind it for other ports than the default ones")
        name, *ports = found.groups()
        if name in self.nodes:
            self._fail(line, f"{name} is listed twice, first in line {self.nodes[name].line}")
        given = tuple(map(int, ports)) if ports[0] else None
        self.nodes[name] = Node(name, login, host, given, line)

    # -- checking

    def _check_complete(self):
        groups = collections.defaultdict(set)
        for name in self.nodes:
            group, replica = name.split(".")
            groups[group].add(int(replica))
        if "m" not in groups:
            raise HostsError(f"{self.path}: no manager; expected m.0, or m.0 to m.2 for a majority")
        partitions = sorted(int(group[1:]) for group in groups if group != "m")
        if not partitions:
            raise HostsError(f"{self.path}: no server; expected s0.0 at least")
        for partition in range(partitions[-1]):
            if partition not in partitions:
                raise HostsError(f"{self.path}: partition s{partition} is missing, "
                                 f"though there is s{partitions[-1]}")
        self.manager_count = self._count(groups, "m")
        factors = {group: self._count(groups, group) for group in groups if group != "m"}
        self.rf = factors["s0"]
        for group, factor in factors.items():
            if factor != self.rf:
                raise HostsError(f"{self.path}: {group} has {factor} replicas and s0 has {self.rf}; "
                                 "expected the same number in every partition")
        self.partition_count = len(partitions)
        order = [f"m.{replica}" for replica in range(self.manager_count)]
        order += [f"s{partition}.{replica}" for partition in partitions
                  for replica in range(self.rf)]
        self.nodes = {name: self.nodes[name] for name in order}

    def _count(self, groups, group):
        """How many replicas a group has, none of which is missing."""
        replicas = groups[group]
        for replica in range(max(replicas)):
            if replica not in replicas:
                raise HostsError(f"{self.path}: {group}.{replica} is missing, "
                                 f"though there is {group}.{max(replicas)}")
        if len(replicas) not in FACTORS:
            raise HostsError(f"{self.path}: {group} has {len(replicas)} replicas; "
                             "expected 1, 3, 5, 7 or 9")
        return len(replicas)

    def _load_founded(self, is_founding):
        if self.settings["founded"] is None:
            return self
        if is_founding:
            raise HostsError(f"{self.path}: it has a line `founded` itself; expected the file that founded the cluster")
        try:
            founded = self.load(os.path.join(os.path.dirname(self.path), self.settings["founded"]), True)
        except HostsError as error:
            raise HostsError(f"{self.path}: founded: {error}") from error
        if founded.manager_count != self.manager_count:
            raise HostsError(f"{self.path}: {self.manager_count} managers; expected {founded.manager_count}, as in {founded.path}")
        return founded

    def _keep_ports(self):
        """A node's place in the list changes with the size of the cluster, and its ports must not."""
        for name, node in self.nodes.items():
            if node.ports is None and name not in self.founded.nodes:
                self._fail(node.line, f"{name} is not in {self.founded.path}; expected its ports, as in {name}:4777/4707")
            self.nodes[name] = node._replace(ports=node.ports or self.founded.nodes[name].ports)

    def _place_ports(self):
        if self.founded is not self:
            self._keep_ports()
        places = {"m": 0, "s": 0}
        for name, node in self.nodes.items():
            first, first_p2p = PORTS[name[0]]
            place = places[name[0]]
            places[name[0]] += 1
            if node.ports is None:
                self.nodes[name] = node._replace(ports=(first + place, first_p2p + place))

    def _check_addresses(self):
        """By the programs' own parser, all in one go."""
        places = [(node, f"{node.host}:{port}") for node in self.nodes.values() for port in node.ports]
        problems = cluster.address_problems([address for _, address in places])
        for (node, address), problem in zip(places, problems):
            if problem:
                self._fail(node.line, f"address of {node.name} is {address!a}; expected {problem}")

    def _check_ports(self):
        users = {}
        for node in self.nodes.values():
            for port in node.ports:
                place = node.host.lower(), port
                if place in users:
                    other = users[place]
                    self._fail(node.line, f"port {port} of {node.host} is doubled: {node.name} and "
                                          f"{other} both use it")
                users[place] = node.name

    # -- what follows from it

    def on(self, login):
        """The nodes of one host."""
        return [node for node in self.nodes.values() if node.login == login]

    def addresses(self, kind, which):
        """host:port of all managers ("m") or servers ("s"); `which`: 0 for clients, 1 for peers."""
        return ",".join(f"{node.host}:{node.ports[which]}" for name, node in self.nodes.items()
                        if name[0] == kind)

    @property
    def manager_addrs(self):
        """What clients are given."""
        return self.addresses("m", 0)

    @property
    def keys(self):
        """The directory of keys on this machine, which need not exist yet; None: the file says none."""
        given = self.settings["keys"]
        return None if given == "none" else os.path.normpath(os.path.join(os.path.dirname(self.path), given))

    @property
    def flags(self):
        """What every node is given beside its parameters."""
        return ["--far_ms", self.settings["far_ms"]] if self.settings["far_ms"] else []

    def parameters(self, node):
        """The parameters of p3::service for one node."""
        servers = self.founded if node.name[0] == "m" else self
        return [node.name, self.manager_addrs, self.addresses("m", 1), str(servers.rf),
                servers.addresses("s", 0), servers.addresses("s", 1), self.settings["data"], *self.flags]

    def peers(self, node):
        """Peer addresses of a node's group without itself, or none."""
        group = node.name.split(".")[0]
        return ",".join(f"{other.host}:{other.ports[1]}" for other in self.nodes.values()
                        if other.name.split(".")[0] == group and other != node) or "none"
