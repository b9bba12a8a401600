"""Takes a view of a cluster: asks its hosts what runs, its nodes how they are, and its managers what they know."""

import dataclasses
import json
import subprocess
import typing
from typing import Any

import programs
from facts import Cluster, Failure, Goal, Machine, Presence, Step, View
from layout import (MANAGERS, Founding, Place, Places, Setup, addresses, group_of, host_of, in_order, managers_of,
                    replica_of, servers_of, split_address)
from state_file import State

LAG_SLOTS_MAX = 1000   # where the leader is too old to prove health, a replica that is further behind has not caught up
# Problems of the monitor that make a voter one that its group cannot count on.
UNFIT = {"catches_up", "state_lost", "left_over", "unheard", "other_key"}
PEER_PORT_BELOW = 70   # of the default ports; a guess for a node that has no peers and does not answer

Json = dict[str, Any]


class Site(typing.Protocol):
    """The machines of a cluster and their description: hosts behind ssh, or this machine."""

    logins: list[str]   # of the description
    state: State
    stored: Json        # the newest topology in the hosts' directories, as madkv-admin prints it; empty: none
    strangers: set[str]  # logins of hosts that now belong to another cluster

    def goal(self, known: Places, cluster: Cluster | None) -> Goal:
        """What is wanted, given where the cluster has its nodes."""

    def look(self, logins: list[str]) -> dict[str, Machine | str]:
        """What each host says of itself, or why it says nothing."""

    def choose_key(self) -> None:
        """Sets MADKV_KEY_FILE as the nodes need it, by what the hosts have said."""

    def carry_out(self, step: Step, setup: Setup) -> list[str]:
        """Takes a step that concerns hosts, not the managers. Returns a line for each thing that was done."""

    def remember(self, state: State) -> None:
        """Stores the state for the next command."""


def admin_command(manager_addrs: str, *words: str) -> list[str]:
    return [programs.program_path("madkv-admin"), *words, "--manager_addrs", manager_addrs]


def ask(command: list[str]) -> Json | None:
    """Returns the line of JSON that a program prints, or None if it prints none in time."""
    try:
        done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False,
                              timeout=2 * programs.STATUS_TIMEOUT_S)
    except subprocess.TimeoutExpired:
        return None
    if done.returncode == programs.EXIT_USAGE:   # such as a key file that others may read
        raise Failure(done.stderr.strip().partition(": ")[2])
    return dict(json.loads(done.stdout)) if done.stdout.endswith("}\n") else None


class Survey:
    """Looks at one site, again and again."""

    def __init__(self, site: Site, needs_all: bool = True) -> None:
        """needs_all: a host of the description that does not answer is a Failure."""
        self.site = site
        self.needs_all = needs_all
        self.places = dict(site.state.places)   # as they were last seen
        self.answers: dict[str, Machine | str] = {}
        self.picture: Json = {}                 # of the last view, as the monitor prints it
        self.manager_addrs = ""                 # that were asked for it
        self._has_found_disks = False           # the places no longer come from the state

    def take(self, looks_at_hosts: bool = True) -> View:
        if looks_at_hosts:
            self.look_at_hosts()
        listed = self.site.goal(self.places, None).places
        places = {name: self._with_login(name, place, listed) for name, place in (self.places or listed).items()}
        if not self.places:
            places.update(self._earlier_managers(listed))
        self.picture = self._ask_nodes(places, listed)
        if not self.picture.get("servers_known") and self.site.stored and not self._has_found_disks:
            self._has_found_disks = True
            self.places = self._places_of_disks(places)
            if self.places != places:
                return self.take(looks_at_hosts=False)
        has_majority = self.picture.get("servers_known")
        topology = ask(admin_command(self.manager_addrs, "topology", "--json")) if has_majority else None
        if topology:
            self._check_identity(topology["cluster"])
            self._has_found_disks = True
            self.places = places = self._places_of(topology, places, listed)
        self._look([place.login for place in places.values()])
        view = View({login: said for login, said in self.answers.items() if isinstance(said, Machine)}, places,
                    cluster_of(topology) if topology else None,
                    {login: said for login, said in self.answers.items() if isinstance(said, str)})
        if self.site.stored:
            view.manager_voters = self.site.stored["groups"][0]["voters"]
        read_picture(self.picture, view)
        return view

    def look_at_hosts(self) -> None:
        """A host that was silent once is asked again only if the command needs it."""
        earlier, identity = self.answers, self.site.state.identity
        self.answers = {login: said for login, said in earlier.items()
                        if isinstance(said, str) and not (self.needs_all and login in self.site.logins)}
        hosts = set(map(host_of, self.site.logins))
        self._look([*self.site.logins, *(login for login in [*self.site.state.logins, *earlier]
                                         if host_of(login) not in hosts)])
        if identity not in ("", self.site.state.identity):   # the state was that of an earlier cluster
            self.places = {}
        problems = [said for login in self.site.logins if isinstance(said := self.answers[login], str)]
        if problems and self.needs_all:
            raise Failure("; ".join(problems))

    def figures(self) -> dict[str, Json]:
        """The STATUS of each node that answered last."""
        return {name: node["figures"] for name, node in nodes_in(self.picture).items() if node["up"]}

    def _look(self, logins: list[str]) -> None:
        if new := [login for login in dict.fromkeys(logins) if login not in self.answers]:
            self.answers.update(self.site.look(new))

    def _check_identity(self, found: str) -> None:
        if self.site.state.identity not in ("", found):
            raise Failure(f"cluster {found} answers at {self.manager_addrs}, but these hosts were those of cluster "
                          f"{self.site.state.identity}; correct the managers' hosts and ports")

    # -- finding the managers

    def _earlier_managers(self, listed: Places) -> Places:
        """Without a state, a manager that has no data at its listed place is looked for where running servers name
        it, or on another host that has its data."""
        machines = {login: said for login, said in self.answers.items() if isinstance(said, Machine)}
        named = next((node.flags["manager_addrs"] for machine in machines.values()
                      for node in machine.nodes.values() if "manager_addrs" in node.flags), "").split(",")
        found = {}
        for name in managers_of(listed):
            keepers = [login for login, said in machines.items() if name in said.nodes and said.nodes[name].has_data]
            if listed[name].login in keepers:
                continue
            if all(named) and len(named) == len(managers_of(listed)):
                found[name] = self._place(name, named[replica_of(name)], listed[name].peer_port, listed)
            elif keepers:
                found[name] = dataclasses.replace(listed[name], login=keepers[0], host=host_of(keepers[0]))
        return found

    def _may_listen(self, name: str, place: Place) -> bool:
        said = self.answers.get(place.login)
        if not isinstance(said, Machine):
            return place.login not in self.site.strangers
        return place.port in said.busy_ports or name in said.nodes and said.nodes[name].pid != 0

    def _ask_nodes(self, places: Places, listed: Places) -> Json:
        """Another operator may have moved the managers already: so the description's places count, too."""
        asked = {name: listed[name] if name in listed and not self._may_listen(name, places[name])
                 and self._may_listen(name, listed[name]) else places[name] for name in managers_of(places)}
        self.manager_addrs = addresses(asked, asked)
        if not any(self._may_listen(name, place) for name, place in {**places, **asked}.items()):
            return {}
        self.site.choose_key()
        picture = self._monitor(places)
        others = addresses(listed, managers_of(listed))
        if not picture.get("servers_known") and others != self.manager_addrs and all(
                self._may_listen(name, listed[name]) for name in managers_of(listed)):
            self.manager_addrs = others
            return self._monitor(places)
        return picture

    def _monitor(self, places: Places) -> Json:
        return ask(programs.monitor_command(self.manager_addrs, "--json", "--server_addrs",
                                       addresses(places, servers_of(places)))) or {}

    # -- the places

    def _with_login(self, name: str, place: Place, listed: Places) -> Place:
        """The description knows how to log in to a host; for a host that has left it, the state does."""
        logins = [*([listed[name].login] if name in listed else []), *self.site.logins, *self.site.state.logins,
                  *self.answers]
        return dataclasses.replace(
            place, login=next((login for login in logins if place.is_on(host_of(login))), place.login))

    def _place(self, name: str, address: str, peer_port: int, listed: Places) -> Place:
        host, port = split_address(address)
        return self._with_login(name, Place(host, host, port, peer_port or abs(port - PEER_PORT_BELOW)), listed)

    def _disk(self, name: str, login: str) -> Presence | None:
        said = self.answers.get(login)
        node = said.nodes.get(name) if isinstance(said, Machine) else None
        return node if node and node.has_data else None

    def _places_of_disks(self, before: Places) -> Places:
        """Where the nodes were last, as their directories have it: the state may be old or missing. A manager needs
        no order to start at another address, so its place is the description's if only that host has its data."""
        listed, places = self.site.goal(self.places, None).places, {}
        for node in (node for group in self.site.stored["groups"] for node in group["replicas"]):
            name = node["node"]
            guess = before.get(name) or listed.get(name)
            if not (address := node["addr"] or guess and guess.address):
                continue
            ports = [split_address(node["peer_addr"])[1] if node["peer_addr"] else 0,
                     *(disk.peer_port for login in self.answers if (disk := self._disk(name, login))),
                     guess.peer_port if guess and guess.port == split_address(address)[1] else 0]
            places[name] = self._place(name, address, next(filter(None, ports), 0), listed)
        self._look([place.login for place in places.values()])
        wanted = self.site.goal(places, None).places
        return {name: wanted[name] if name in managers_of(wanted) and not self._disk(name, place.login)
                and self._disk(name, wanted[name].login) else place for name, place in places.items()}

    def _places_of(self, topology: Json, before: Places, listed: Places) -> Places:
        """The managers log the addresses for clients of all servers, but other addresses only after a change."""
        seen, told = nodes_in(self.picture), peer_addresses(self.picture)
        logged = {node["node"]: node for group in topology["groups"] for node in group["replicas"]}
        places = {}
        for name in in_order(logged):
            last = before.get(name)
            peers = logged[name]["peer_addr"] or told.get(name)
            address = logged[name]["addr"]
            if group_of(name) == MANAGERS and not logged[name]["peer_addr"] and not seen.get(name, {}).get("up"):
                # It was not moved, and is silent: the address that was asked may be the description's new one.
                host, port = split_address(last.address if last else address or f"unknown:{PEER_PORT_BELOW}")
                address = f"{split_address(peers)[0] if peers else host}:{port}"
            if not peers and last and last.is_on(split_address(address)[0]):
                peers = last.peer_address
            places[name] = self._place(name, address, split_address(peers)[1] if peers else 0, listed)
        return places


def nodes_in(picture: Json) -> dict[str, Json]:
    return dict(programs.nodes_in(picture)) if picture else {}


def peer_addresses(picture: Json) -> dict[str, str]:
    """Where the nodes find each other, as they say. A node that answers knows its own port best."""
    found = {}
    nodes = {name: node for name, node in nodes_in(picture).items() if node["up"]}
    for name, node in nodes.items():
        found.update({f"{group_of(name)}.{peer}": address for peer in range(9)
                      if peer != replica_of(name) and (address := node["figures"].get(f"peer_{peer}.address"))})
    for name, node in nodes.items():
        if ":" in (listens := node["figures"].get("peers.listen", "")):
            found[name] = f"{split_address(node['addr'])[0]}:{split_address(listens)[1]}"
    return found


def cluster_of(topology: Json) -> Cluster:
    groups, founded = topology["groups"], topology["founded"]
    return Cluster(
        topology["cluster"], Founding(founded["replicas"], ",".join(founded["servers"]), topology["protocol"],
                                      founded["key_tags"]),
        topology["replicas"], topology["partitions"], {group["group"]: group["voters"] for group in groups},
        {node["node"] for group in groups for node in group["replicas"] if node["has_disk"]},
        has_tags=topology["key_tags"], replicas_change=any(group["changes"] for group in groups[1:]),
        managers=topology["managers"], managers_change=groups[0]["changes"],
        slots_move=topology["slots_move"], can_retire=topology["can_retire"],
        retiring={group["group"] for group in groups if group["stage"] == "retiring"})


def read_picture(picture: Json, view: View) -> None:
    """Adds what the nodes say of themselves to the view."""
    if not picture:
        view.problem = "no node answers"
        return
    view.problem = picture["reason"]
    problems = picture["problems"]
    unfit = {problem["node"] for problem in problems if problem["problem"] in UNFIT}
    view.too_old = {problem["node"] for problem in problems if problem["problem"] == "too_old"}
    view.obstacle = next((f"{problem['text']}; {problem['remedy']}" for problem in problems
                          if problem["problem"] == "key_refused" and problem["group"] == MANAGERS), "")
    for group in picture["groups"]:
        for node in group["replicas"]:
            name = node["node"]
            if not node["up"] or name not in view.places or node["addr"].lower() != view.places[name].address.lower():
                continue
            view.answering[name] = node["pid"] or 0
            if node["figures"].get("topology.managers_reachable") == 0:
                view.cut_off.add(name)
            has_caught_up = node.get("is_current")
            if has_caught_up is None:
                has_caught_up = node["lag_slots"] is not None and node["lag_slots"] <= LAG_SLOTS_MAX
            if node["votes"] and has_caught_up and group["leader"] is not None and name not in unfit:
                view.ready.add(name)
