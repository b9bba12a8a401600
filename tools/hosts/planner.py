"""Decides the next safe step from a view towards a goal. Pure, and without a memory of earlier steps.

Each step is chosen from what the hosts and the managers say now. So a command that was killed goes on where it was,
and a file that was edited meanwhile is followed at once. The rules keep these promises:

- A node that votes is stopped only while the rest of its group is a majority that has caught up. The one exception
  is the restart of a node that is alone in its group.
- A node that the file lacks is stopped only after the managers have logged that no group needs it.
- Managers start on empty directories only to found a cluster, or beside a majority that has its data. They are
  rebuilt only if the operator asks for that.
- No step deletes anything, or touches a directory of another cluster.

Clients up to commit 744dade ask the managers only when a partition fails them. So one of the managers that leave does
so last, after all changes of the servers: it tells those clients where the servers and the other managers are.
"""

from collections.abc import Callable

from facts import KEY_MODES, NONE, REQUIRED, Cluster, Failure, Goal, Kind, Step, View
from layout import (CHAIN, MANAGERS, Place, Places, addresses, counted, group_of, host_of, in_order, managers_of,
                    partition_of, replica_of, servers_of, size_of, size_text)


def next_step(goal: Goal, view: View) -> Step | None:
    """Returns None if the goal is reached. Raises Failure if no safe step leads to it."""
    check_foreign(goal, view)
    if view.cluster is None:
        return Beginning(goal, view).next_step()
    return Change(goal, view, view.cluster).next_step()


def check_foreign(goal: Goal, view: View) -> None:
    for name, place in goal.places.items():
        if place.login in view.machines and (why := view.machines[place.login].foreign.get(name)):
            raise Situation(goal, view).refuse(why, name)


def differences(goal: Goal, view: View) -> list[str]:
    """How the cluster that was ordered differs from the goal."""
    if view.cluster is None:
        return []
    managers, partitions, replicas = size_of(goal.places)
    found = [f"the cluster has {counted(has, word)}, the file {wanted}" for word, has, wanted in (
        ("manager", len(managers_of(view.places)), managers), ("partition", view.cluster.partitions, partitions),
        ("replica", view.cluster.replicas, replicas)) if has != wanted]
    return found + [f"the cluster has {name} at {view.places[name].address}/{view.places[name].peer_port}, the file "
                    f"at {place.address}/{place.peer_port}" for name, place in goal.places.items()
                    if name in view.places and not place.is_at(view.places[name])]


def crowded_hosts(places: Places) -> list[str]:
    """A warning for each host that has several replicas of one group."""
    groups: dict[tuple[str, str], list[str]] = {}
    for name, place in places.items():
        groups.setdefault((place.host.lower(), group_of(name)), []).append(name)
    crowds: dict[str, list[str]] = {}
    for (host, _), names in groups.items():
        if len(names) > 1:
            crowds.setdefault(host, []).append(" and ".join(names))
    return [f"{host} has {', '.join(crowd)}: if it fails, a group loses several replicas at once"
            for host, crowd in crowds.items()]


class Situation:
    """Questions about a goal and a view."""

    def __init__(self, goal: Goal, view: View) -> None:
        self.goal = goal
        self.view = view
        self.groups: dict[str, list[str]] = {}
        for name in in_order(view.places):
            self.groups.setdefault(group_of(name), []).append(name)

    def refuse(self, text: str, name: str = "") -> Failure:
        """The failure to raise, with the line of that node in the file."""
        line = f":{self.goal.lines[name]}" if name in self.goal.lines else ""
        return Failure(f"{self.goal.path}{line}: {text}" if self.goal.path else text)

    def refuse_keys(self, text: str) -> Failure:
        line = f":{self.goal.keys_line}" if self.goal.keys_line else ""
        return Failure(f"{self.goal.path}{line}: {text}")

    def step(self, kind: Kind, names: list[str], detail: str = "") -> Step | None:
        """A step for nodes where the cluster has them; None if there are none."""
        return Step(kind, {name: self.view.places[name] for name in names}, detail=detail) if names else None

    def is_up(self, name: str) -> bool:
        return name in self.view.answering or self.view.presence(name).pid != 0

    def has_data(self, name: str) -> bool:
        return self.view.presence(name).has_data

    def _may_have_disk(self, name: str) -> bool:
        """The hosts are asked before the managers, so a running node may have made and registered its disk since."""
        is_stuck = self.view.cluster is None and self.view.presence(name).is_blank
        return self.has_data(name) or self.is_up(name) and not is_stuck

    def stays(self, name: str) -> bool:
        return name in self.goal.places and self.goal.places[name].is_at(self.view.places[name])

    def has_arrived(self, name: str) -> bool:
        """Returns true if the node's directory is not where the cluster has it, but on the file's new host."""
        return (name in self.goal.places and not self.is_up(name) and not self.has_data(name)
                and self.view.presence(name, self.goal.places[name].login).has_data)

    def voters(self, group: str) -> list[str]:
        cluster = self.view.cluster
        stored = self.view.manager_voters if group == MANAGERS else None
        return self.groups[group][:cluster.voters.get(group) if cluster else stored]

    def majority(self, group: str) -> int:
        return len(self.voters(group)) // 2 + 1

    def needed(self, group: str) -> int:
        """How many disks a group needs to go on."""
        cluster = self.view.cluster
        return 1 if cluster and cluster.founding.protocol == CHAIN and group != MANAGERS else self.majority(group)

    def others_ready(self, name: str) -> int:
        return sum(other != name and other in self.view.ready for other in self.voters(group_of(name)))

    def can_spare(self, name: str) -> bool:
        """Returns true if the node's group goes on without it."""
        return self.others_ready(name) >= self.majority(group_of(name))

    def is_short(self, group: str) -> bool:
        """Returns true if a group has no majority without the stopped nodes that are to leave their places."""
        able = [name for name in self.voters(group) if self.is_up(name) or self.stays(name) and self.has_data(name)]
        return len(able) < self.majority(group)

    def is_lost(self, group: str) -> bool:
        """Returns true if too few of a group's disks can be found."""
        cluster = self.view.cluster
        found = [name for name in self.voters(group) if self._may_have_disk(name)
                 or self.has_arrived(name) or cluster is not None and name not in cluster.registered]
        return len(found) < self.needed(group)

    def refuse_loss(self, group: str) -> Failure:
        name = next(name for name in self.voters(group) if not self._may_have_disk(name))
        login = self.view.places[name].login
        why = self.view.unreachable.get(login) or f"{login} has no data in {self.view.machines[login].data}{name}"
        way = (f"rebuild them with `{self.goal.apply} --rebuild`" if group == MANAGERS and self.goal.path
               else "read 'Salvaging a cluster' in tools/docs/runbook.md")
        return self.refuse(f"too few replicas of {group} have their data: {why}; bring the hosts back, correct "
                           f"`data`, or {way}", name)

    def check_ports(self, nodes: Places) -> None:
        for name, place in nodes.items():
            for port in (place.port, place.peer_port):
                if port in self.view.machines[place.login].busy_ports:
                    raise self.refuse(f"port {port} of {name} is in use on {place.host}; stop the program that "
                                      f"listens there, or write other ports, as in {name}:4777/4707", name)

    def start(self, names: list[str]) -> Step | None:
        if step := self.step(Kind.START, names):
            self.check_ports(step.nodes)
        return step

    def wanted_logins(self) -> list[str]:
        return list(dict.fromkeys(place.login for place in self.goal.places.values()))

    def strictest(self, logins: list[str]) -> str:
        """The host that stands for the cluster's mode of keys. Others may have lost the files that say it."""
        return max(logins, key=lambda login: KEY_MODES.index(self.view.machines[login].key_mode))

    def lack_keys(self, logins: list[str], mode: str) -> list[str]:
        """Those of these hosts that could not start a node in that mode with the operator's keys."""
        return [login for login in logins if self.view.machines[login].key_mode != mode
                or mode != NONE and self.view.machines[login].keys != self.goal.keys]


class Beginning(Situation):
    """No majority of the managers answers: the cluster is new, stopped, lost, or out of sight."""

    def next_step(self) -> Step | None:
        if self.view.obstacle:
            raise Failure(self.view.obstacle)
        traces = {name for machine in self.view.machines.values() for name, node in machine.nodes.items()
                  if node.has_data or node.pid}
        if not traces and self.goal.was_founded:
            data = self.view.machines[self.wanted_logins()[0]].data
            raise self.refuse(f"this file has described a cluster, but no host has data in {data}*; correct `data` "
                              f"and the hosts, or found a new, empty cluster with `{self.goal.apply} --found`")
        if not traces:
            return self._found()
        managers = self.groups[MANAGERS]
        if not self.goal.was_founded and not servers_of(traces):   # the founding was interrupted
            stopped = [name for name in managers if not self.is_up(name) and self.stays(name)]
            return self.start(stopped) or Step(Kind.AWAIT_MANAGERS)
        if not self.is_lost(MANAGERS):
            stopped = [name for name in managers if not self.is_up(name) and self.has_data(name)
                       and (self.stays(name) or self.is_short(MANAGERS))]
            if stopped or not self.goal.rebuilds:
                return self.start(stopped) or Step(Kind.AWAIT_MANAGERS)
        # Servers that have their data serve the clients that know them.
        startable = servers_of(self.view.places) if self.goal.rebuilds else self.view.places
        if step := self.start([name for name in startable if self.has_data(name) and not self.is_up(name)]):
            return step
        if not self.goal.rebuilds:
            raise self.refuse_loss(MANAGERS)
        return self._rebuild()

    def _rebuild(self) -> Step:
        """Only orders it. madkv-admin asks the servers, and decides whether it is safe."""
        servers = servers_of(self.view.places)
        holders = [self.view.places[name].login for name in servers if self.has_data(name)]
        if not holders:
            raise self.refuse_loss("s0")
        nodes = {name: self.goal.places[name] for name in managers_of(self.goal.places)}
        self.check_ports(nodes)
        mode = self.view.machines[self.strictest(holders)].key_mode
        new = [login for login in dict.fromkeys(place.login for place in nodes.values()) if login not in holders]
        if logins := self.lack_keys(new, mode):
            return Step(Kind.COPY_KEYS, logins=logins, detail=mode)
        lost = [name for name in servers if not (self._may_have_disk(name) or self.has_arrived(name))]
        return Step(Kind.REBUILD, nodes, detail=",".join(lost),
                    changes=f"the disks of {' '.join(lost)} are lost for good" if lost else "")

    def _data_elsewhere(self, login: str) -> str:
        """Another value of `data` at which a host has its nodes, with their ports, and no node that the file lacks."""
        own = {(name, place.port) for name, place in self.goal.places.items() if place.login == login}
        return next((data for data, ports in sorted(self.view.machines[login].elsewhere.items())
                     if own <= set(ports.items()) and set(ports) <= set(self.goal.places)), "")

    def _found(self) -> Step:
        """Released versions kept no state file, so only the hosts can tell that the file has described a cluster."""
        self.check_ports(self.goal.places)
        found = [self._data_elsewhere(login) for login in self.wanted_logins()]
        if all(found) and not self.goal.founds_anew:
            raise self.refuse(f"the hosts have the data of these very nodes in {found[0]}.*; write "
                              f"`data = {found[0]}`, or found a new, empty cluster with `{self.goal.apply} --found`")
        if self.goal.keys is not None and not self.goal.keys.clients:
            return Step(Kind.MAKE_KEYS)
        if self.goal.keys_cluster and not self.goal.founds_anew:
            raise self.refuse_keys(f"the directory of keys is that of cluster {self.goal.keys_cluster}, whose keys "
                                   "would open the new one, too; name a new directory in a line `keys = ...`")
        if self.goal.keys_managers:
            raise self.refuse_keys(f"the cluster at {self.goal.keys_managers} still runs with this directory of keys; "
                                   "to rehearse a restore, get new keys by a line such as `keys = rehearsal-keys`; to "
                                   "replace that cluster, stop it first")
        mode = NONE if self.goal.keys is None else REQUIRED
        if self.lack_keys(self.wanted_logins(), mode):   # a host's newer list may change the directory's
            return Step(Kind.COPY_KEYS, logins=self.wanted_logins(), detail=mode)
        return Step(Kind.FOUND, self.goal.places)


class Change(Situation):
    """The managers answer. The first rule that has a step decides, so the urgent ones come first."""

    def __init__(self, goal: Goal, view: View, cluster: Cluster) -> None:
        super().__init__(goal, view)
        self.cluster = cluster
        self.managers, self.partitions, self.replicas = size_of(goal.places)
        self.members = [name for name in in_order(view.places) if group_of(name) not in cluster.retiring]
        self.moved = [name for name in self.members if name in goal.places and not self.stays(name)]

    def next_step(self) -> Step | None:
        self.check_file()
        rules: list[Callable[[], Step | None]] = [
            self._copy_keys, self._take_partitions_back, self._take_managers_back, self._follow_disks, self._start,
            self._check_disks, self._replace_stopped, self._restart_useless, self._await_answers,
            self._take_replicas_back, self._follow, self._await_votes, self._retire, self._restart, self._reshape,
            self._check_rest, self._configure]
        if not self.goal.may_change:
            rules = [self._copy_keys, self._start, self._check_disks, self._check_same, self._await_answers]
        for rule in rules:
            if step := rule():
                return step
        return Step(Kind.AWAIT_HEALTH) if self.view.problem else None

    # -- what no step can mend

    def check_file(self) -> None:
        for name in self.view.answering:
            place = self.view.places[name]
            if place.login in self.view.machines and not self.view.presence(name).pid:
                raise self.refuse(f"{name} answers at {place.address}, but no process there uses "
                                  f"{self.view.machines[place.login].data}{name}; correct `data` or `run`, or the "
                                  "address if that is another cluster", name)
        if self.goal.protocol not in (None, self.cluster.founding.protocol):
            raise self.refuse(f"the protocol is {self.goal.protocol}; expected {self.cluster.founding.protocol}, "
                              "since it cannot change")
        if self.goal.has_tags is False and self.cluster.has_tags:
            raise self.refuse("key_tags is off; expected on, since a cluster cannot lose its tags")

    def _check_disks(self) -> None:
        for group in self.groups:
            if group not in self.cluster.retiring and self.is_lost(group):
                raise self.refuse_loss(group)

    def _check_same(self) -> None:
        if found := differences(self.goal, self.view):
            raise self.refuse(f"{found[0]}; `{self.goal.apply}` changes the cluster")

    def _check_rest(self) -> Step | None:
        """A move or a restart that is still due has no safe moment, unless a voter is about to be ready."""
        due = self.moved + [name for name in self.members if self._why_restart(name)]
        if not due:
            return None
        name, voters = due[0], self.voters(group_of(due[0]))
        if len(voters) == 1:
            way = f"grow to 3 {'managers' if group_of(name) == MANAGERS else 'replicas'} first"
            raise self.refuse(f"{name} is alone in its group, so no other replica can give its data to a new host; "
                              f"leave it at {self.view.places[name].address}: {way}", name)
        if name in self.moved and (other := self._occupant(name)):
            raise self.refuse(f"{name} cannot take a port of {other}, which runs there until it has moved; write "
                              "other ports", name)
        if step := self.step(Kind.AWAIT_NODES, [one for one in voters if self.is_up(one)
                                                and one not in self.view.ready]):
            return step
        raise self.refuse(f"{group_of(name)} would lose its majority without {name}; bring its other replicas back",
                          name)

    # -- keys and settings

    def _check_keys_line(self, mode: str) -> None:
        """Clients must get or lose their keys between two restarts, so no plan can do it."""
        if self.goal.may_change and self.goal.keys_line and (self.goal.keys is None) != (mode == NONE):
            has, way = ("no ", "required") if mode == NONE else ("", "none")
            raise self.refuse_keys(f"the cluster has {has}credentials, against this line; correct it, or restart with "
                                   f"`optional` and then `{way}`, as tools/docs/credentials.md says")

    def _copy_keys(self) -> Step | None:
        """A host without a node of the cluster gets the mode of the others, and so does one that has lost its keys.
        All get a new list of clients."""
        old = list(dict.fromkeys(self.view.places[name].login for name in self.members if self.has_data(name)))
        if not old:
            return None
        model = self.view.machines[self.strictest(old)]
        old = [login for login in old if model.key_mode == NONE or self.view.machines[login].keys.cluster
               and (self.view.machines[login].key_mode, model.key_mode) != (NONE, REQUIRED)]
        new = [login for login in self.wanted_logins() if login not in old]
        due = self.lack_keys(new, model.key_mode)
        self._check_keys_line(model.key_mode)
        keys = self.goal.keys
        if model.key_mode != NONE and (keys is None or not keys.cluster):
            if due := [login for login in new if (self.view.machines[login].key_mode, self.view.machines[login].keys)
                       != (model.key_mode, model.keys)]:
                raise self.refuse(f"{due[0]} needs the cluster's keys; name their directory in a line `keys = ...`")
        elif model.key_mode != NONE and keys is not None and (due or self.goal.may_change):
            if other := [login for login in old if self.view.machines[login].keys.cluster != keys.cluster]:
                raise self.refuse(f"{other[0]} has another cluster.key than the directory of keys; name the right "
                                  "directory, or run the command `keys`: it takes the hosts only forward in a "
                                  "rotation, and `restart` then completes that")
            # The managers' list may change the directory's, so new hosts get theirs afterwards.
            differs = self.goal.key_changes or any(self.view.machines[login].keys != keys for login in old)
            # Upgraded managers take the hosts' list before a directory of unknown age can replace it.
            waits = not (self.goal.keys_cluster or due) and any(
                self.view.presence(name).is_outdated for name in self.members)
            if self.goal.may_change and differs and not waits:
                return Step(Kind.COPY_KEYS, logins=old, changes=self.goal.key_changes)
        return Step(Kind.COPY_KEYS, logins=due, detail=model.key_mode) if due else None

    def _configure(self) -> Step | None:
        """The units beside the nodes, such as the nightly backup, know the managers from cluster.env alone."""
        wanted = addresses(self.view.places, self.groups[MANAGERS])
        logins = [login for login in self.wanted_logins()
                  if self.view.machines[login].manager_addrs not in (None, wanted)]
        return Step(Kind.CONFIGURE, logins=logins) if logins else None

    # -- starting and waiting

    def _is_leaving(self, name: str) -> bool:
        """Returns true if no order needs the node where it is. The servers of a partition that goes must be up."""
        size = self.managers if group_of(name) == MANAGERS else self.replicas
        return name in self.moved or replica_of(name) >= size

    def must_start(self, name: str) -> bool:
        if self.is_up(name) or self.view.places[name].login not in self.view.machines:
            return False
        if group_of(name) in self.cluster.retiring:
            return self.has_data(name) and self.cluster.can_retire
        if self._is_leaving(name):
            return self.has_data(name) and (not self.goal.may_change or self.is_short(group_of(name)))
        return self.has_data(name) or not self.is_lost(group_of(name))

    def _start(self) -> Step | None:
        return self.start([name for name in in_order(self.view.places) if self.must_start(name)])

    def _await_answers(self) -> Step | None:
        return self.step(Kind.AWAIT_NODES, [name for name in self.members if self.is_up(name)
                                            and name not in self.view.answering and not self._is_leaving(name)])

    def _await_votes(self) -> Step | None:
        return self.step(Kind.AWAIT_NODES, [
            name for name in self.members if self.is_up(name) and name not in self.view.ready
            and not (self._is_leaving(name) and self.can_spare(name))])

    # -- other machines

    def _occupant(self, name: str) -> str:
        """Another node of the cluster that has a port which the file gives to this one, or ""."""
        wanted = self.goal.places[name].sockets
        return next((other for other, place in self.view.places.items()
                     if other != name and place.sockets & wanted), "")

    def _may_move(self, name: str) -> bool:
        if len(self.groups[group_of(name)]) == 1 or self._occupant(name):
            return False
        old, new = self.view.places[name], self.goal.places[name]
        self.check_ports({name: new})
        is_elsewhere = name in self.view.answering or self.has_data(name)
        if is_elsewhere and not old.is_on(new.host) and self.view.presence(name, new.login).has_data:
            raise self.refuse(f"{name} is on {old.host}, and {new.host} has a directory "
                              f"{self.view.machines[new.login].data}{name}, too; move that away, or write "
                              f"{old.host} if both are one host", name)
        return True

    def _follow_disks(self) -> Step | None:
        """Nodes that have come to other addresses with their disks need no peer, so all move at once."""
        nodes = {name: self.goal.places[name] for name in self.moved if self.has_arrived(name)}
        for name, place in nodes.items():
            is_keyless = self.view.machines[place.login].key_mode == NONE
            if is_keyless and name in servers_of(nodes) and len(self.groups[group_of(name)]) == 1:
                raise self.refuse(f"{name} is alone in its group, and without credentials the managers let nobody move "
                                  f"it; give its host the address {self.view.places[name].host} again", name)
        self.check_ports(nodes)
        return Step(Kind.MOVE, nodes) if nodes else None

    def _replace_stopped(self) -> Step | None:
        """One replica of a group returns at a time. A replica that never had a disk has nothing to return with."""
        for name in self.moved:
            group = group_of(name)
            is_calm = all(other in self.view.ready for other in self.voters(group)
                          if self.is_up(other) and not self._is_leaving(other))
            is_safe = name not in self.cluster.registered or is_calm and self.others_ready(name) >= self.needed(group)
            if not self.is_up(name) and is_safe and self._may_move(name):
                return Step(Kind.REPLACE, {name: self.goal.places[name]})
        return None

    def _last_manager(self) -> str:
        """The running manager that leaves after all changes of the servers. Returns "" if none leaves, or if another
        node may be waiting for a manager's port."""
        leaving = [name for name in self.groups[MANAGERS] if self._is_leaving(name) and self.is_up(name)]
        is_in_the_way = any(self._occupant(name) in leaving for name in self.goal.places)
        return leaving[-1] if leaving and not is_in_the_way else ""

    def _reshape(self) -> Step | None:
        last = self._last_manager()
        retires_last = last and last not in self.goal.places
        return (self._stop_to_move([name for name in self.moved if name != last])
                or (None if retires_last else self._resize_managers())
                or self._resize() or self._stop_to_move(self.moved) or self._resize_managers())

    def _stop_to_move(self, names: list[str]) -> Step | None:
        for name in names:
            if self.is_up(name) and self.can_spare(name) and self._may_move(name):
                if why := self.view.unreachable.get(self.view.places[name].login):
                    raise self.refuse(f"{name} still answers at {self.view.places[name].address}, and {why}; stop "
                                      "it there", name)
                return self.step(Kind.STOP, [name])
        return None

    def _is_retired(self, name: str, login: str) -> bool:
        """Two logins may lead to one machine: so another copy of a member counts only if it is another process."""
        node = self.view.presence(name, login)
        if not node.pid and not node.is_enabled:
            return False
        if name in self.view.places:
            return (not self.view.places[name].is_on(host_of(login))
                    and self.view.answering.get(name, node.pid) != node.pid)
        return group_of(name) in self.groups or self.cluster.can_retire

    def _retire(self) -> Step | None:
        nodes = {name: Place(login, host_of(login), 0, 0) for login, machine in self.view.machines.items()
                 for name in in_order(machine.nodes) if self._is_retired(name, login)}
        return Step(Kind.RETIRE, nodes) if nodes else None

    # -- restarts

    def _why_restart(self, name: str) -> str:
        node = self.view.presence(name)
        if node.pid and node.is_outdated:
            return "for the new version"
        if node.pid and self._has_lost_managers(name):
            return "for the managers' new addresses"
        if node.pid and node.compatible_with != self.goal.compatible_with:
            return (f"for compatible_with = {self.goal.compatible_with}" if self.goal.compatible_with
                    else f"without compatible_with, which closes the way back to {node.compatible_with}")
        is_other = node.flags.get("far_ms", "0") != str(self.goal.far_ms)
        return f"for far_ms = {self.goal.far_ms}" if node.pid and is_other else ""

    def _has_lost_managers(self, name: str) -> bool:
        """Returns true if the server hears from no manager, and none is at an address in its flags."""
        present = addresses(self.view.places, self.groups[MANAGERS])
        given = self.view.presence(name).flags.get("manager_addrs", present)
        return name in self.view.cut_off and set(given.split(",")).isdisjoint(present.split(","))

    def _restart_useless(self) -> Step | None:
        """Nodes that cannot serve before their restart need no turn."""
        names = [name for name in self.members if self._why_restart(name) and (
            name in self.view.too_old or name not in self.view.ready and self._has_lost_managers(name))]
        return self.step(Kind.RESTART, names, self._why_restart(names[0])) if names else None

    def _restart(self) -> Step | None:
        """Each manager alone, then the same replica of all partitions together."""
        due = [name for name in self.members if self._why_restart(name)
               and (self.can_spare(name) or len(self.voters(group_of(name))) == 1)]
        if not due:
            return None
        first = min(due, key=turn_of)
        return self.step(Kind.RESTART, [name for name in due if turn_of(name) == turn_of(first)],
                         self._why_restart(first))

    # -- other sizes

    def _take_partitions_back(self) -> Step | None:
        """The managers take this order whatever is down, so it also ends a change that cannot be completed."""
        in_use = size_of(self.members)[1]
        if self.cluster.slots_move and self.cluster.partitions != self.partitions <= in_use:
            return Step(Kind.PARTITIONS, number=self.partitions)
        return None

    def _take_replicas_back(self) -> Step | None:
        if self.cluster.replicas_change and self.cluster.replicas != self.replicas <= len(self.groups["s0"]):
            return Step(Kind.REPLICAS, number=self.replicas)
        return None

    def _take_managers_back(self) -> Step | None:
        if self.cluster.managers_change and self.cluster.managers != self.managers <= len(self.groups[MANAGERS]):
            return Step(Kind.MANAGERS, number=self.managers)
        return None

    def _follow(self) -> Step | None:
        if self.cluster.managers_change:
            return Step(Kind.FOLLOW_MANAGERS, number=self.cluster.managers)
        if self.cluster.replicas_change:
            return Step(Kind.FOLLOW_REPLICAS, number=self.cluster.replicas)
        if self.cluster.can_retire and (self.cluster.slots_move or self.cluster.retiring):
            return Step(Kind.FOLLOW_PARTITIONS, number=self.cluster.partitions)
        return None

    def _resize_managers(self) -> Step | None:
        managers = self.groups[MANAGERS]
        if self.managers == len(managers):
            return None
        return self._checked_order(Kind.MANAGERS, self.managers, managers[:self.managers],
                                   managers_of(self.goal.places)[len(managers):])

    def _resize(self) -> Step | None:
        """Shrinking comes before growing: the file has no places for replicas of partitions that go, nor the
        reverse."""
        cluster = self.cluster
        if self.replicas < cluster.replicas:
            return self._order(Kind.REPLICAS, cluster.partitions, self.replicas)
        if not cluster.can_retire and (self.partitions != cluster.partitions or cluster.slots_move):
            raise self.refuse("the managers are too old to change the number of partitions safely; give all hosts "
                              "this version")
        if self.partitions < cluster.partitions:
            return self._order(Kind.PARTITIONS, self.partitions, cluster.replicas)
        if self.goal.has_tags and not cluster.has_tags:
            if cluster.partitions > 1:
                raise self.refuse("key_tags is on, but only a cluster of one partition can take tags on; shrink it "
                                  "first, or remove that line")
            return Step(Kind.TAGS)
        if self.replicas > cluster.replicas:
            return self._order(Kind.REPLICAS, cluster.partitions, self.replicas)
        if self.partitions == cluster.partitions:
            return None
        if cluster.partitions == 1 and not cluster.has_tags and self.goal.has_tags is None:
            raise self.refuse("only a single partition can take key tags on; write `key_tags = on` to keep keys with "
                              "the same {tag} together, or `key_tags = off`")
        return self._order(Kind.PARTITIONS, self.partitions, cluster.replicas)

    def _order(self, kind: Kind, partitions: int, replicas: int) -> Step:
        return self._checked_order(
            kind, replicas if kind == Kind.REPLICAS else partitions,
            [name for name in servers_of(self.members) if replica_of(name) < replicas],
            [name for name in servers_of(self.goal.places)
             if name not in self.members and partition_of(name) < partitions and replica_of(name) < replicas])

    def _checked_order(self, kind: Kind, number: int, needed: list[str], added: list[str]) -> Step:
        for name in needed:
            if name not in self.view.answering:
                raise self.refuse(f"{name} does not answer at {self.view.places[name].address}, and a change to "
                                  f"{size_text(self.goal.places)} needs it; first give it another host", name)
        new = {name: self.goal.places[name] for name in added}
        self.check_ports(new)
        for name in new:
            if other := self._occupant(name):
                raise self.refuse(f"{name} cannot take a port of {other}; write other ports", name)
        return Step(kind, new, number)


class PartialStart(Situation):
    """Hosts of the file are unreachable. They may have the only data or the newest keys, so `start` founds no cluster
    and copies no keys."""

    def startable(self) -> list[str]:
        """The stopped nodes that may start now."""
        goal, view = self.goal, self.view
        check_foreign(goal, view)
        if view.cluster:
            change = Change(goal, view, view.cluster)
            change.check_file()
            names = [name for name in in_order(view.places) if change.must_start(name)]
        elif view.obstacle:
            raise Failure(view.obstacle)
        else:
            names = [name for name in in_order(view.places)
                     if self.has_data(name) and not view.presence(name).is_blank and not self.is_up(name)]
        return [name for name in names if self.has_keys(view.places[name].login)]

    def has_keys(self, login: str) -> bool:
        """Returns true if the host needs no copy of the keys before its nodes start."""
        holders = [place.login for name, place in self.view.places.items() if self.has_data(name)]
        if not holders:
            return False
        own, model = self.view.machines[login], self.view.machines[self.strictest(holders)]
        if model.key_mode == NONE:
            return own.key_mode == NONE
        if login in holders:
            return bool(own.keys.cluster) and (own.key_mode, model.key_mode) != (NONE, REQUIRED)
        return (own.key_mode, own.keys) == (model.key_mode, model.keys)

    def is_starting(self, name: str) -> bool:
        """Returns true if the node runs, and should get further without the nodes that do not."""
        if name not in self.view.places or not self.is_up(name):
            return False
        group = group_of(name)
        if sum(map(self.is_up, self.voters(group))) < self.needed(group):
            return name not in self.view.answering
        return name not in self.view.ready or group == MANAGERS and self.view.cluster is None


def turn_of(name: str) -> tuple[bool, int]:
    """Nodes with the same turn are of different groups, and restart together."""
    return group_of(name) != MANAGERS, replica_of(name)
