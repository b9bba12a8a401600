"""A model of hosts, nodes and managers for the tests of tools/hosts/planner.py.

It shares no code with the planner's own forecast. Nodes need time to answer and to vote, changes need their servers,
and a step that a real cluster would refuse, or that would endanger it, fails an assertion.
"""

import dataclasses
import os
import random
import sys

TOOLS = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "..", "tools")
sys.path.insert(0, os.path.join(TOOLS, "hosts"))
# pylint: disable=wrong-import-position, too-many-instance-attributes
import planner
from facts import NONE, Cluster, Goal, Keys, Kind, Machine, Presence, Step, View
from layout import Founding, Place, Places, group_of, managers_of, partition_of, replica_of, servers_of, size_of

ANSWERS, VOTES = 1, 3   # ticks after a node's start
STEPS_MAX = 500


def places_on(hosts: str, partitions: int, replicas: int, managers: str = "") -> Places:
    """Each letter is a host: replica i of every group is on the i-th."""
    places = {f"m.{i}": Place(host, host, 3666 + i, 3606 + i) for i, host in enumerate(managers or hosts[:3])}
    for partition in range(partitions):
        for i, host in enumerate(hosts[:replicas]):
            places[f"s{partition}.{i}"] = Place(host, host, 4000 + 10 * partition + i, 5000 + 10 * partition + i)
    return places


class Model:
    """All hosts are there from the start, and empty."""

    def __init__(self, seed: int = 0) -> None:
        self.random = random.Random(seed)
        self.machines = {host: Machine(data="/data.") for host in "abcdefghijkl"}
        self.dead: set[str] = set()
        self.ages: dict[tuple[str, str], int] = {}   # of the processes, by host and name
        self.places: Places = {}
        self.cluster: Cluster | None = None
        self.keys = Keys()   # the operator's
        self.pids = self.far_ms = 0
        self.rebuilds = False   # the operator gives --rebuild
        self.taken: list[Step] = []

    def goal(self, places: Places, **more: object) -> Goal:
        return Goal(places, Founding.from_places(places), "f", dict.fromkeys(places, 7), keys=self.keys,
                    was_founded=self.cluster is not None, rebuilds=self.rebuilds, **more)

    # -- what can be seen

    def age(self, name: str) -> int:
        return self.ages.get((self.places[name].host, name), -1)

    def voters(self, group: str) -> list[str]:
        names = [name for name in self.places if group_of(name) == group]
        return sorted(names)[:self.cluster.voters.get(group) if self.cluster else None]

    def works(self, group: str) -> bool:
        voters = self.voters(group)
        return sum(self.age(name) >= VOTES for name in voters) > len(voters) // 2

    def view(self, goal: Goal) -> View:
        places = dict(self.places or goal.places)
        view = View({host: machine for host, machine in self.machines.items() if host not in self.dead},
                    places, unreachable={host: f"host {host} cannot be reached" for host in self.dead})
        if self.cluster and self.works("m"):
            view.cluster = self.cluster
        view.answering = {name: view.presence(name).pid for name in self.places if self.age(name) >= ANSWERS}
        view.ready = {name for name in view.answering if self.age(name) >= VOTES and self.works(group_of(name))
                      and name in self.voters(group_of(name))}
        view.problem = "" if view.ready >= set(places) else "a node is not ready"
        return view

    # -- what happens by itself

    def tick(self) -> None:
        for key in self.ages:
            self.ages[key] += self.random.random() < 0.7
        if self.cluster is None and self.places and all(self.age(name) >= VOTES for name in managers_of(self.places)):
            _, partitions, replicas = size_of(self.places)
            self.cluster = Cluster("c", Founding.from_places(self.places), replicas, partitions,
                                   {group_of(name): replicas for name in servers_of(self.places)},
                                   set(managers_of(self.places)))
            self._count_managers(len(managers_of(self.places)))
        if self.cluster and self.works("m"):
            self.cluster.registered |= {name for name in self.places if self.age(name) >= ANSWERS}
            self._advance_managers(self.cluster)
            self._advance(self.cluster)

    def _count_managers(self, count: int) -> None:
        self.places = {name: place for name, place in self.places.items()
                       if group_of(name) != "m" or replica_of(name) < count}
        self.cluster.managers = self.cluster.voters["m"] = count
        self.cluster.managers_change = False

    def _advance_managers(self, cluster: Cluster) -> None:
        staying = managers_of(self.places)[:cluster.managers]
        if cluster.managers_change and self.random.random() < 0.3 and all(self.age(name) >= VOTES for name in staying):
            self._count_managers(cluster.managers)

    def _advance(self, cluster: Cluster) -> None:
        servers = servers_of(self.places)
        staying = [name for name in servers if replica_of(name) < cluster.replicas
                   and partition_of(name) < cluster.partitions]
        # A partition that never had a majority has no hash slots to give back.
        needed = {group for group in map(group_of, servers)
                  if len(cluster.registered & set(self.voters(group))) > len(self.voters(group)) // 2}
        needed |= set(map(group_of, staying))
        if self.random.random() < 0.7 or not all(map(self.works, needed)):
            return
        gone = set(servers) - set(staying)
        if cluster.slots_move:
            cluster.slots_move, cluster.retiring = False, set(map(group_of, gone))
        elif cluster.retiring or cluster.replicas_change and all(self.age(name) >= VOTES for name in staying):
            self.places = {name: place for name, place in self.places.items() if name not in gone}
            cluster.registered -= gone if cluster.retiring else set()
            cluster.replicas_change, cluster.retiring = False, set()
            cluster.voters = {"m": cluster.voters["m"], **dict.fromkeys(map(group_of, staying), cluster.replicas)}

    def crash(self, name: str, host: str = "") -> None:
        host = host or self.places[name].host
        self.ages.pop((host, name), None)
        self.machines[host].nodes[name].pid = 0

    def lose(self, host: str) -> None:
        self.dead.add(host)
        for name in self.machines[host].nodes:
            self.crash(name, host)

    def carry_disks(self, old: str, new: str) -> None:
        """A machine gets another address."""
        self.lose(old)
        self.machines[new], self.machines[old] = self.machines[old], Machine(data="/data.")

    def lose_managers(self, *hosts: str) -> None:
        """Their disks are lost, and the operator knows."""
        for host in hosts:
            for name in managers_of(self.machines[host].nodes):
                self.crash(name, host)
                del self.machines[host].nodes[name]
        self.rebuilds = True

    def install_new_version(self) -> None:
        for machine in self.machines.values():
            for node in machine.nodes.values():
                node.is_outdated = node.pid != 0

    # -- the steps

    def take(self, step: Step) -> None:
        self.taken.append(step)
        if step.kind == Kind.MAKE_KEYS:
            self.keys = Keys("key", "list")
        elif step.kind == Kind.COPY_KEYS:
            for host in step.logins:
                self.machines[host].keys = self.keys
                self.machines[host].key_mode = step.detail or self.machines[host].key_mode
        elif step.kind in (Kind.REPLICAS, Kind.PARTITIONS):
            self._order(step)
        elif step.kind == Kind.MANAGERS:
            assert self.works("m") and not set(step.nodes) & set(self.places)
            self.places.update(step.nodes)
            assert len(managers_of(self.places)) >= step.number, "a manager has no address"
            self.cluster.managers, self.cluster.managers_change = step.number, True
        elif step.kind == Kind.REBUILD:
            self._rebuild(step)
        elif step.kind == Kind.TAGS:
            assert self.cluster.partitions == 1
            self.cluster.has_tags = True
        elif step.kind in (Kind.FOUND, Kind.START, Kind.STOP, Kind.RESTART, Kind.RETIRE, Kind.REPLACE, Kind.MOVE):
            for name, place in step.nodes.items():
                getattr(self, "_" + step.kind.name.lower())(name, place)
        self.tick()

    def take_part(self, step: Step) -> None:
        """The command is killed while it takes the step."""
        if step.kind == Kind.FOUND:
            self.places = dict(step.nodes)
        if step.kind == Kind.RESTART and self.random.random() < 0.5:
            step = dataclasses.replace(step, kind=Kind.STOP)
        if step.kind not in (Kind.MANAGERS, Kind.REPLICAS, Kind.PARTITIONS, Kind.REBUILD):   # logged as a whole
            step = dataclasses.replace(step, logins=step.logins[:1], nodes={
                name: place for name, place in step.nodes.items() if self.random.random() < 0.5})
        self.take(step)

    def _found(self, name: str, place: Place) -> None:
        assert self.cluster is None, "a second cluster is founded"
        self.places[name] = place
        if group_of(name) == "m":
            self._start(name, place)

    def _start(self, name: str, place: Place) -> None:
        machine = self.machines[place.host]
        assert place == self.places[name] and place.host not in self.dead and (place.host, name) not in self.ages
        assert machine.key_mode != NONE and machine.keys.cluster == self.keys.cluster, f"{name} starts without keys"
        if self.cluster and name in self.cluster.registered and not machine.nodes.get(name, Presence()).has_data:
            voters = self.voters(group_of(name))
            kept = [one for one in voters if one not in self.cluster.registered
                    or self.machines[self.places[one].host].nodes.get(one, Presence()).has_data]
            assert len(kept) > len(voters) // 2, f"{name} starts empty in a group that has lost its data"
        self.pids += 1
        machine.nodes[name] = Presence(self.pids, True, flags={"far_ms": str(self.far_ms)})
        self.ages[place.host, name] = 0

    def _stop(self, name: str, place: Place) -> None:
        group = group_of(name)
        worked = self.works(group)
        self.crash(name, place.host)
        assert self.works(group) or not worked or len(self.voters(group)) == 1, f"{group} loses its majority"

    def _restart(self, name: str, place: Place) -> None:
        self._stop(name, place)
        self._start(name, place)

    def _retire(self, name: str, place: Place) -> None:
        assert name not in self.places or self.places[name].host != place.host, f"the cluster still needs {name}"
        self.crash(name, place.host)

    def _replace(self, name: str, place: Place) -> None:
        assert self.works("m") and self.age(name) < 0
        assert all(not place.sockets & other.sockets for one, other in self.places.items() if one != name)
        self.places[name] = place

    _move = _replace

    def _rebuild(self, step: Step) -> None:
        assert not self.works("m"), "managers that work are rebuilt"
        assert all(self.age(name) >= 0 or name in step.detail.split(",") for name in servers_of(self.places))
        for host, machine in self.machines.items():
            for name in managers_of(machine.nodes):
                self.crash(name, host)
                del machine.nodes[name]
        self.places.update(step.nodes)
        self._count_managers(len(step.nodes))
        self.cluster.registered -= set(step.nodes)
        self.rebuilds = False
        for name, place in step.nodes.items():
            self._start(name, place)

    def _order(self, step: Step) -> None:
        cluster = self.cluster
        assert self.works("m") and not set(step.nodes) & set(self.places)
        if step.kind == Kind.REPLICAS:
            assert not cluster.slots_move
            assert cluster.replicas_change or all(self.age(name) >= ANSWERS for name in servers_of(self.places)
                                                  if replica_of(name) < step.number)
            cluster.replicas, cluster.replicas_change = step.number, True
        else:
            assert not cluster.replicas_change and not cluster.retiring
            assert cluster.slots_move or all(self.age(name) >= ANSWERS for name in servers_of(self.places))
            cluster.partitions, cluster.slots_move = step.number, True
        self.places.update(step.nodes)
        assert all(f"s{partition}.{replica}" in self.places for partition in range(cluster.partitions)
                   for replica in range(cluster.replicas)), "a seat has no address"

    # -- a command

    def apply(self, places: Places, steps_max: int = STEPS_MAX, **more: object) -> bool:
        """Returns false if it was killed, in the step after so many."""
        for count in range(steps_max + 1):
            goal = self.goal(places, **more)
            self.far_ms = goal.far_ms
            step = planner.next_step(goal, self.view(goal))
            if step is None:
                return True
            if count == steps_max:
                assert steps_max < STEPS_MAX, f"it never ends: {step}"
                self.take_part(step)
            else:
                self.take(step)
        return False

    def is_as(self, places: Places) -> bool:
        """Exactly these nodes run, and the managers have them there."""
        return self.places == places and set(self.ages) == {(place.host, name) for name, place in places.items()}
