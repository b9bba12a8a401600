"""The whole plan: the planner's steps, if each of them succeeds. Pure.

The plan is shown to the operator, and it finds a refusal of a late step before the first one is taken.
"""

import copy

import planner
from facts import OPTIONAL, WAITS, Cluster, Goal, Keys, Kind, Presence, Step, View
from layout import MANAGERS, addresses, counted, group_of, managers_of, partition_of, replica_of, servers_of, size_of

NEW_KEYS = Keys("new", "new")
NEW_PID = -1


def plan(goal: Goal, view: View) -> list[Step]:
    """Returns the steps without the waits. Raises what the planner would raise on the way."""
    future = Future(copy.deepcopy(goal), copy.deepcopy(view))
    steps = []
    while step := planner.next_step(future.goal, future.view):
        steps += [] if step.kind in WAITS else [copy.deepcopy(step)]
        future.take(step)
    return steps


def warnings(goal: Goal, view: View, steps: list[Step]) -> list[str]:
    """What the operator should know before agreeing to these steps."""
    found = planner.crowded_hosts(goal.places)
    found += [f"{why}; nodes that may run there are not stopped" for why in view.unreachable.values()]
    restarted = {name for step in steps if step.kind == Kind.RESTART for name in step.nodes}
    if alone := sorted(name for name in restarted if f"{group_of(name)}.1" not in view.places):
        found.append(f"clients wait while {', '.join(alone)} restart, since no other replica stands in")
    if goal.keys and goal.keys.cluster and not goal.founds_anew and any(step.kind == Kind.FOUND for step in steps):
        found.append("the directory of keys exists already; if another cluster uses it, its keys open both")
    if goal.keys_cluster and any(step.kind == Kind.FOUND for step in steps):
        found.append(f"the new cluster gets the keys of cluster {goal.keys_cluster}, which must never run again")
    if any(machine.key_mode == OPTIONAL for machine in view.machines.values()):
        found.append("clients without a key are still admitted; restart with `required` to end that")
    for step in steps:
        if step.kind == Kind.REPLICAS and view.cluster and step.number < view.cluster.replicas:
            found.append(f"afterwards a partition survives the loss of {counted(step.number // 2, 'replica')}")
        if step.kind == Kind.MANAGERS and step.number < len(managers_of(view.places)):
            found.append(f"afterwards the managers survive the loss of {counted(step.number // 2, 'replica')}")
        if step.kind == Kind.REBUILD and view.unreachable:
            found.append(f"{', '.join(view.unreachable)} must never run this cluster's nodes again")
    managers = addresses(goal.places, managers_of(goal.places))
    if any(view.places.get(name) != step.nodes[name] for step in steps for name in managers_of(step.nodes)
           if step.kind in (Kind.REPLACE, Kind.MOVE, Kind.REBUILD)):
        found.append(f"managers move; clients need one address that is still right: {managers}")
    elif any(step.kind == Kind.MANAGERS for step in steps):
        found.append(f"give clients the managers' new list, so that they start while any one is down: {managers}")
    return found


class Future:
    """A view, changed as each step is meant to change it."""

    def __init__(self, goal: Goal, view: View) -> None:
        self.goal = goal
        self.view = view

    def take(self, step: Step) -> None:
        getattr(self, "_" + step.kind.name.lower())(step)

    @property
    def cluster(self) -> Cluster:
        assert self.view.cluster is not None
        return self.view.cluster

    def _make_keys(self, _: Step) -> None:
        self.goal.keys = NEW_KEYS

    def _copy_keys(self, step: Step) -> None:
        self.goal.key_changes = ""
        for login in step.logins:
            machine = self.view.machines[login]
            machine.keys = self.goal.keys or machine.keys
            machine.key_mode = step.detail or machine.key_mode

    def _configure(self, step: Step) -> None:
        for login in step.logins:
            self.view.machines[login].manager_addrs = None

    def _found(self, step: Step) -> None:
        self.view.places = dict(step.nodes)
        self._start(Step(Kind.START, {name: step.nodes[name] for name in managers_of(step.nodes)}))

    def _start(self, step: Step) -> None:
        for name, place in step.nodes.items():
            machine = self.view.machines[place.login]
            pid = self.view.presence(name).pid or NEW_PID
            machine.nodes[name] = Presence(pid, has_data=True, flags={"far_ms": str(self.goal.far_ms)},
                                           compatible_with=self.goal.compatible_with)
            machine.manager_addrs = machine.manager_addrs or None   # the first start writes cluster.env

    def _restart(self, step: Step) -> None:
        self._start(step)
        self.view.too_old -= set(step.nodes)
        self.view.cut_off -= set(step.nodes)
        self.cluster.can_retire |= bool(managers_of(step.nodes))

    def _stop(self, step: Step) -> None:
        for name, place in step.nodes.items():
            self.view.machines[place.login].nodes[name] = Presence(has_data=True)
            if name in self.view.places and self.view.places[name].is_on(place.host):
                self.view.answering.pop(name, None)
                self.view.ready.discard(name)

    _retire = _stop

    def _replace(self, step: Step) -> None:
        self.view.places.update(step.nodes)

    _move = _replace

    def _rebuild(self, step: Step) -> None:
        self._drop(managers_of(self.view.places))
        for machine in self.view.machines.values():
            machine.nodes = {name: machine.nodes[name] for name in servers_of(machine.nodes)}
        self.view.places = {**step.nodes, **self.view.places}
        self.view.cut_off = set(servers_of(self.view.places))
        self.goal.rebuilds, self.view.manager_voters = False, None
        self._start(step)

    def _managers(self, step: Step) -> None:
        self.view.places.update(step.nodes)
        self.cluster.managers, self.cluster.managers_change = step.number, True

    def _follow_managers(self, step: Step) -> None:
        self._drop(managers_of(self.view.places)[step.number:])
        self.cluster.managers_change = False
        self.cluster.voters.pop(MANAGERS, None)

    def _tags(self, _: Step) -> None:
        self.cluster.has_tags = True

    def _replicas(self, step: Step) -> None:
        self.view.places.update(step.nodes)
        self.cluster.replicas, self.cluster.replicas_change = step.number, True

    def _partitions(self, step: Step) -> None:
        self.view.places.update(step.nodes)
        self.cluster.partitions, self.cluster.slots_move = step.number, True

    def _follow_replicas(self, step: Step) -> None:
        self._drop([name for name in servers_of(self.view.places) if replica_of(name) >= step.number])
        self.cluster.replicas_change, self.cluster.voters = False, {}

    def _follow_partitions(self, step: Step) -> None:
        self._drop([name for name in self.view.places if partition_of(name) >= step.number])
        self.cluster.slots_move, self.cluster.retiring = False, set()

    def _drop(self, names: list[str]) -> None:
        for name in names:
            del self.view.places[name]
            self.view.answering.pop(name, None)
            self.view.ready.discard(name)

    def _await_managers(self, _step: Step) -> None:
        """They will probably know the cluster as it was last seen."""
        _, partitions, replicas = size_of(self.view.places)
        registered = {name for name in self.view.places if self.view.presence(name).has_data}
        self.view.cluster = Cluster("", self.goal.founding, replicas, partitions, {}, registered,
                                    has_tags=bool(self.goal.has_tags))

    def _await_nodes(self, step: Step) -> None:
        for name in step.nodes:
            self.view.answering.setdefault(name, self.view.presence(name).pid)
            self.view.ready.add(name)

    def _await_health(self, _: Step) -> None:
        self.view.problem = ""
