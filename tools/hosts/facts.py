"""What the planner works with: the goal, a view of the hosts and the cluster, and the steps between them. Pure."""

# pylint: disable=too-many-instance-attributes

import dataclasses
import enum
from dataclasses import field

from layout import Founding, Places, counted, size_text

NONE, OPTIONAL, REQUIRED = KEY_MODES = "none", "optional", "required"


class Failure(Exception):
    """The command cannot go on. The text says why, and what to do."""


@dataclasses.dataclass(frozen=True)
class Keys:
    """Hashes of the two files that nodes need. An empty hash stands for a missing file."""

    cluster: str = ""
    clients: str = ""


@dataclasses.dataclass
class Goal:
    """What the operator wants."""

    places: Places
    founding: Founding               # of a new cluster, and of an old one until its managers answer
    path: str = ""                   # of the file of hosts
    lines: dict[str, int] = field(default_factory=dict)   # where that file names each node
    far_ms: int = 0
    protocol: str | None = None      # None: as the cluster has it
    has_tags: bool | None = None     # likewise
    keys: Keys | None = None         # in the operator's directory; None: a new cluster gets none
    was_founded: bool = False        # the file has described a cluster before
    may_change: bool = True          # false: only start nodes
    apply: str = "apply"             # that command, as the operator types it
    founds_anew: bool = False        # the operator has asked for a new cluster
    rebuilds: bool = False           # the operator has asked for new managers, if no majority of them answers
    keys_line: int = 0               # where the file says `keys = ...`; 0: it does not
    keys_cluster: str = ""           # whose managers have the list of the operator's directory
    key_changes: str = ""            # what a copy of that directory changes, by the clients' names
    keys_managers: str = ""          # before a new cluster is founded: managers that answer to that directory's secret
    compatible_with: str = ""        # the release to which the nodes must be able to go back


@dataclasses.dataclass
class Presence:
    """What one host has of one node."""

    pid: int = 0                     # 0: it does not run
    has_data: bool = False
    is_enabled: bool = False         # systemd starts it with the host
    is_outdated: bool = False        # the host has another program than the one that runs
    flags: dict[str, str] = field(default_factory=dict)   # of the process, without their dashes
    last_line: str = ""              # of its log, if it does not run
    size: int = 0                    # bytes in its directory
    peer_port: int = 0               # of its last start, as its directory says; 0: not known
    is_blank: bool = False           # it has started on an empty directory, and has not joined the cluster
    compatible_with: str = ""        # by the environment of the process


@dataclasses.dataclass
class Machine:
    """What one host says of itself."""

    nodes: dict[str, Presence] = field(default_factory=dict)
    busy_ports: list[int] = field(default_factory=list)   # where other programs listen
    key_mode: str = NONE
    keys: Keys = Keys()
    data: str = ""                   # path of a node's directory, without the node's name
    manager_addrs: str | None = None  # in cluster.env; None: the host does not use systemd
    foreign: dict[str, str] = field(default_factory=dict)   # directories of other clusters, by name: why they are
    # Of a host without data: by other values of the setting `data`, the nodes there and their ports for clients.
    elsewhere: dict[str, dict[str, int]] = field(default_factory=dict)


@dataclasses.dataclass
class Cluster:
    """What the managers have logged."""

    identity: str
    founding: Founding
    replicas: int                    # as ordered last
    partitions: int                  # likewise
    voters: dict[str, int]           # by group: the first so many replicas count for its majority
    registered: set[str]             # nodes that have had a disk
    has_tags: bool = False
    replicas_change: bool = False
    slots_move: bool = False
    retiring: set[str] = field(default_factory=set)   # groups that own no hash slots, but are still needed
    can_retire: bool = True          # false: the managers are too old to tell
    managers: int = 0                # as ordered last; 0: as many as have a place
    managers_change: bool = False


@dataclasses.dataclass
class View:
    """The hosts and the cluster at about one moment."""

    machines: dict[str, Machine]     # by login
    places: Places                   # of the cluster's nodes; while no manager answers, as they were last
    cluster: Cluster | None = None   # None: no majority of the managers answers
    unreachable: dict[str, str] = field(default_factory=dict)   # by login: why
    answering: dict[str, int] = field(default_factory=dict)     # nodes that answer at their place, and their pids
    ready: set[str] = field(default_factory=set)                # nodes that vote and have caught up
    too_old: set[str] = field(default_factory=set)              # nodes whose program their group refuses
    cut_off: set[str] = field(default_factory=set)              # servers that do not hear from the managers
    manager_voters: int | None = None   # as the directories have stored it, for a view without `cluster`
    problem: str = ""                # why the cluster is not healthy
    obstacle: str = ""               # why this machine cannot see it

    def presence(self, name: str, login: str = "") -> Presence:
        """What a host has of a node; by default the host on which the cluster has it."""
        machine = self.machines.get(login or self.places[name].login)
        return machine.nodes.get(name, Presence()) if machine else Presence()


class Kind(enum.Enum):
    """The kinds of steps, each with its sentence."""

    MAKE_KEYS = "make the cluster's keys"
    COPY_KEYS = "copy the keys to {logins}{changes}"
    FOUND = "found a new, empty cluster: {size}"
    START = "start {nodes}"
    STOP = "stop {nodes}, to move it"
    REPLACE = "tell the managers the new place of {nodes}"
    MOVE = "tell the managers the new addresses of {nodes}, whose disks are there"
    REBUILD = "set the old managers' data aside, and rebuild {nodes} from the servers{changes}"
    RESTART = "restart {nodes}, {detail}"
    TAGS = "turn key tags on"
    REPLICAS = "order {replicas} for each partition"
    PARTITIONS = "order {partitions}"
    MANAGERS = "order {managers}"
    FOLLOW_MANAGERS = "wait until the cluster has {managers}"
    FOLLOW_REPLICAS = "wait until each partition has {replicas}"
    FOLLOW_PARTITIONS = "wait until the keys are spread over {partitions}"
    RETIRE = "stop {nodes}, which the cluster has retired; their data stay"
    CONFIGURE = "write the managers' addresses into cluster.env on {logins}"
    AWAIT_MANAGERS = "wait for a majority of the managers"
    AWAIT_NODES = "wait for {nodes}"
    AWAIT_HEALTH = "wait until the cluster is healthy"


WAITS = (Kind.AWAIT_MANAGERS, Kind.AWAIT_NODES, Kind.AWAIT_HEALTH)
HARMLESS = (*WAITS, Kind.START, Kind.FOLLOW_MANAGERS, Kind.FOLLOW_REPLICAS, Kind.FOLLOW_PARTITIONS, Kind.CONFIGURE)


def nodes_text(nodes: Places) -> str:
    """Returns "s0.3 s1.3 on 10.0.0.4, s0.4 s1.4 on 10.0.0.5"."""
    by_host: dict[str, list[str]] = {}
    for name, place in nodes.items():
        by_host.setdefault(place.host, []).append(name)
    return ", ".join(f"{' '.join(names)} on {host}" for host, names in by_host.items())


@dataclasses.dataclass
class Step:
    """One thing to do. The cluster is safe before it, after it, and if it is interrupted."""

    kind: Kind
    nodes: Places = field(default_factory=dict)
    number: int = 0                  # of managers, replicas or partitions
    logins: list[str] = field(default_factory=list)
    detail: str = ""                 # of COPY_KEYS the mode; of RESTART the reason; of REBUILD the lost servers
    changes: str = ""                # of COPY_KEYS: see Goal.key_changes; of REBUILD: what it gives up

    def __str__(self) -> str:
        text: str = self.kind.value
        return text.format(nodes=nodes_text(self.nodes), size=size_text(self.nodes), logins=", ".join(self.logins),
                           replicas=counted(self.number, "replica"), partitions=counted(self.number, "partition"),
                           managers=counted(self.number, "manager"), detail=self.detail,
                           changes=self.changes and f": {self.changes}")

    @property
    def effects(self) -> set[tuple[Kind, int, str]]:
        """What the operator must have agreed to before this step."""
        if self.kind in HARMLESS:
            return set()
        subjects = [f"{name} {place.host}" for name, place in self.nodes.items()] + self.logins
        subjects += [self.changes] * bool(self.changes)
        return {(self.kind, self.number, subject) for subject in subjects or [""]}
