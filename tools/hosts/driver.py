"""Carries out the planner's steps, one at a time, each on a fresh view. It decides nothing but when to give up."""

import collections
import dataclasses
import json
import subprocess
import sys
import time
from collections.abc import Callable

import planner
import programs
from facts import WAITS, Failure, Goal, Kind, Step, View
from layout import Setup, group_of, in_order, managers_of, seat_words, servers_of
from state_file import State
from survey import Site, Survey, admin_command

PATIENCE_S = 90.0       # for a wait in which nothing advances
ELECTION_S = 15.0       # for groups that were just started
HOSTS_AGAIN_S = 3.0     # between two looks at the hosts, while waiting for nodes
FOLLOW_AGAIN_S = 10.0   # likewise, while a change of size goes on
STALLED_LOOKS = 3       # of those, in a row: the monitor calls a change stalled after 60 s without progress
PAUSE_S = (0.05, 1.0)   # between two looks at the nodes: at first, and at most
TELL_AGAIN_S = 10.0     # between two lines about one wait, where no terminal shows it
OLD_CLIENTS_S = 8.0     # clients up to commit 744dade ask for the shape every 5 s, and then look for the managers
TRIES = 3               # of one step: the managers refuse an order while a server is late
ORDERS = {Kind.MANAGERS: "managers", Kind.REPLICAS: "replicas", Kind.PARTITIONS: "partitions"}
RESIZES = (Kind.REPLICAS, Kind.PARTITIONS, Kind.FOLLOW_REPLICAS, Kind.FOLLOW_PARTITIONS)
FOLLOWS = {Kind.FOLLOW_MANAGERS: "managers", Kind.FOLLOW_REPLICAS: "replicas", Kind.FOLLOW_PARTITIONS: "partitions"}


class Ended(Failure):
    """A node that this command started has ended."""

    def __init__(self, name: str, view: View) -> None:
        super().__init__(f"{view.places[name].login}: {name} ended; its log's last line: "
                         f"{view.presence(name).last_line or 'none'}")
        self.name = name


class Wait:
    """Shows one wait, and ends it if nothing advances."""

    def __init__(self) -> None:
        self.began = self.advanced = self.told = time.monotonic()
        self.progress: object = None
        self.is_shown = False

    def go_on(self, subject: str, why: str, progress: object = None) -> None:
        """Pauses before the next look. progress: a value that changes while the wait is worth its time."""
        now = time.monotonic()
        if progress != self.progress:
            self.progress, self.advanced = progress, now
        if now > self.advanced + PATIENCE_S:
            self.clear()
            raise Failure(f"gave up after {PATIENCE_S:g} s without progress, in the step '{subject}': {why}")
        if sys.stderr.isatty() and now > self.began + 1:
            print(f"\r\033[K{f'  {now - self.began:.0f} s: {why}':.79}", end="", file=sys.stderr, flush=True)
            self.is_shown = True
        elif now > self.told + TELL_AGAIN_S:
            print(f"  waiting: {why}", file=sys.stderr, flush=True)
            self.told = now
        time.sleep(min(max((now - self.began) / 5, PAUSE_S[0]), PAUSE_S[1]))

    def clear(self) -> None:
        if self.is_shown:
            print("\r\033[K", end="", file=sys.stderr, flush=True)
        self.is_shown = False


class Driver:
    """Brings one site to its goal."""

    def __init__(self, site: Site, survey: Survey | None = None) -> None:
        self.site = site
        self.survey = survey or Survey(site)
        self.started: set[tuple[str, str]] = set()   # name and login of the nodes that should run since
        self.followed: set[str] = set()              # changes that madkv-admin has called done since the last order
        self.clients_know_at = 0.0                   # when busy clients will have asked about the servers' last change
        self.report: Callable[[str], None] = lambda line: None   # is told what a host has done
        # Is called before each step but a wait, if the managers answer. Returns true if the view may be out of date.
        self.before_change: Callable[[], bool] = lambda: False

    def goal(self, view: View) -> Goal:
        return self.site.goal(view.places if self.survey.places else {}, view.cluster)

    def setup(self, view: View) -> Setup:
        """What a node is told: the cluster as it is, never as it is to become."""
        goal = self.goal(view)
        founding = view.cluster.founding if view.cluster else self.site.state.founding or goal.founding
        return Setup(view.places, founding, goal.far_ms, compatible_with=goal.compatible_with)

    def converge(self, view: View, announce: Callable[[Step, Goal, View], None]) -> View:
        """Returns the view in which the goal is reached. announce is called before each step, and may raise."""
        tries: collections.Counter[str] = collections.Counter()
        while step := planner.next_step(goal := self.goal(view), view):
            self.remember(view)
            if step.kind in WAITS:
                view = self._wait(step, view)
                continue
            if step.kind == Kind.REBUILD and (view := self._await_election(view)).cluster:
                continue
            if self._await_old_clients(step, view) or view.cluster and self.before_change():
                view = self.survey.take()
                continue
            for name, place in step.nodes.items():
                if step.kind in (Kind.START, Kind.FOUND) and (name, place.login) in self.started:
                    raise Ended(name, view)
            tries[str(step)] += 1
            if tries[str(step)] == 1:
                announce(step, goal, view)
            if (problem := self._take(step, view)) and tries[str(step)] >= TRIES:
                raise Failure(problem)
            if tries[str(step)] > TRIES:
                raise Failure(f"the step '{step}' has no effect")
            if step.kind in RESIZES or step.kind in (Kind.REPLACE, Kind.MOVE) and servers_of(step.nodes):
                self.clients_know_at = time.monotonic() + OLD_CLIENTS_S
            time.sleep(PAUSE_S[1] if problem else 0)
            view = self.survey.take()
        self.remember(view, is_done=self.goal(view).may_change)
        return view

    def start_reachable(self, view: View) -> View:
        """Starts the nodes of the hosts that answer. The managers come first: they know where the servers belong."""
        for choose in (managers_of, in_order):
            if view.cluster and planner.PartialStart(self.goal(view), view).startable() and self.before_change():
                view = self.survey.take()
            names = [name for name in choose(planner.PartialStart(self.goal(view), view).startable())
                     if (name, view.places[name].login) not in self.started]
            if step := planner.PartialStart(self.goal(view), view).start(names):
                self._on_hosts(step, view)
                view = self._await_reachable(names)
        return view

    def remember(self, view: View, is_done: bool = False) -> None:
        """Hosts that have left the description are kept in mind until their nodes have been stopped."""
        state = dataclasses.replace(self.site.state)
        state.logins = list(self.site.logins if is_done else dict.fromkeys([*view.machines, *view.unreachable]))
        if view.cluster:
            state = State(True, view.cluster.identity, view.cluster.founding, view.places, state.logins,
                          state.file_hash)
        if state != self.site.state:
            self.site.remember(state)

    # -- waiting

    def _wait(self, step: Step, view: View) -> View:
        """Until the planner has another step. No step but a wait is chosen from old answers of the hosts."""
        wait, looked = Wait(), time.monotonic()
        while True:
            sizes = [view.presence(name).size for name in step.nodes]
            wait.go_on(str(step), self._why(step, view), sizes)
            is_due = time.monotonic() > looked + HOSTS_AGAIN_S
            looked = time.monotonic() if is_due else looked
            view = self.survey.take(looks_at_hosts=is_due)
            try:
                following = planner.next_step(self.goal(view), view)
            except Failure:   # perhaps of a host's old answer; else the caller meets it again
                wait.clear()
                return self.survey.take()
            if following is None or (following.kind, following.nodes) != (step.kind, step.nodes):
                wait.clear()
                return view if is_due or following is None or following.kind in WAITS else self.survey.take()

    def _await_election(self, view: View) -> View:
        """A majority of the managers that runs gets its time before it counts as lost."""
        managers, until = managers_of(view.places), time.monotonic() + ELECTION_S
        runs = sum(node.pid != 0 and not node.is_blank for node in map(view.presence, managers)) > (
            view.manager_voters or len(managers)) // 2
        while runs and view.cluster is None and time.monotonic() < until:
            time.sleep(PAUSE_S[1])
            view = self.survey.take(looks_at_hosts=False)
        return view

    def _await_reachable(self, names: list[str]) -> View:
        """Gives nodes that were just started the time of an election, to answer or end, and to catch up if they can."""
        until = time.monotonic() + ELECTION_S
        while True:
            view = self.survey.take()
            situation = planner.PartialStart(self.goal(view), view)
            if time.monotonic() > until or not any(situation.is_starting(name) for name in names):
                return view
            time.sleep(PAUSE_S[1])

    @staticmethod
    def _why(step: Step, view: View) -> str:
        for name, place in step.nodes.items():
            if name not in view.answering:
                return (f"{name} runs, with {view.presence(name).size // 10**6} MB of data, but does not answer at "
                        f"{place.address}")
        behind = [name for name in step.nodes if name not in view.ready]
        return view.problem or f"{', '.join(behind) or 'the cluster'} has not caught up"

    def await_answers(self, names: list[str], is_done: Callable[[View], bool] = lambda view: True) -> View:
        """Until these nodes, which were just started, answer, and the condition holds."""
        wait = Wait()
        while True:
            view = self.survey.take()
            if ended := [name for name in names if not view.presence(name).pid]:
                wait.clear()
                raise Ended(ended[0], view)
            if set(names) <= set(view.answering) and is_done(view):
                wait.clear()
                return view
            step = Step(Kind.AWAIT_NODES, {name: view.places[name] for name in names})
            wait.go_on(str(step), self._why(step, view), [view.presence(name).size for name in names
                                                          if name not in view.answering])

    def _await_old_clients(self, step: Step, view: View) -> bool:
        """No manager leaves before older clients have had the time to ask it about the servers (planner.py). Returns
        true if it has waited."""
        leaves = (step.kind == Kind.STOP and managers_of(step.nodes)
                  or step.kind == Kind.MANAGERS and step.number < len(managers_of(view.places)))
        left_s = self.clients_know_at - time.monotonic()
        if not leaves or left_s <= 0:
            return False
        print(f"  waiting {left_s:.0f} s, so that running clients learn the new addresses", file=sys.stderr, flush=True)
        time.sleep(left_s)
        return True

    def _await_news_spread(self) -> None:
        """A server finds a manager that has moved only through one that has not. So each server asks them once more
        before the next manager stops."""
        wait = Wait()
        while True:
            self.survey.take(looks_at_hosts=False)
            since_ms = (time.monotonic() - wait.began) * 1000
            late = [name for name, figures in self.survey.figures().items()
                    if figures.get("topology.age_ms", -1) > since_ms]
            if not late:
                wait.clear()
                return
            wait.go_on("wait until the servers know all managers", f"{late[0]} has not heard from the managers")

    # -- the steps

    def _take(self, step: Step, view: View) -> str:
        """Returns why the managers refused, or ""."""
        seats = seat_words(step.nodes)
        if step.kind == Kind.MANAGERS and len(managers_of(view.places)) == 1:
            seats += seat_words({"m.0": view.places["m.0"]})
        if step.kind in ORDERS:
            self.followed.clear()
            more = ["--without_tags"] if step.kind == Kind.PARTITIONS else []   # the planner has seen to tags
            return self._order(ORDERS[step.kind], str(step.number), *seats, "--no_wait", *more)
        if step.kind in (Kind.REPLACE, Kind.MOVE):
            more = ["--with_disk"] if step.kind == Kind.MOVE else []
            problems = (self._order("replace", *seat_words({name: place}), *more) for name, place in step.nodes.items())
            return next(filter(None, problems), "")
        if step.kind == Kind.TAGS:
            return self._order("tags", "on")
        if step.kind in FOLLOWS:
            return self._follow(FOLLOWS[step.kind], step.number)
        if step.kind == Kind.RETIRE and (problem := self._confirm_retired(step, view)):
            return problem
        self._on_hosts(step, view)
        return ""

    def _on_hosts(self, step: Step, view: View) -> None:
        setup = self.setup(view)
        if step.kind == Kind.FOUND:
            setup = dataclasses.replace(setup, places=step.nodes, founding=self.goal(view).founding)
            self.site.remember(State(False, "", setup.founding, step.nodes, list(self.site.logins)))
            self.survey.places = dict(step.nodes)
            step = Step(Kind.START, {name: step.nodes[name] for name in managers_of(step.nodes)})
        if step.kind == Kind.REBUILD:
            blank = {name: view.places[name] for name in servers_of(view.places) if view.presence(name).is_blank}
            self.site.carry_out(step, setup)
            self.site.carry_out(Step(Kind.STOP, blank), setup)   # they may wait for managers that have moved
            self.survey.places = {**step.nodes, **{name: view.places[name] for name in servers_of(view.places)}}
            setup, step = dataclasses.replace(setup, places=self.survey.places), Step(Kind.START, step.nodes)
        if step.kind == Kind.STOP and managers_of(step.nodes):
            self._await_news_spread()
        nodes = {(name, place.login) for name, place in step.nodes.items()}
        self.started = self.started | nodes if step.kind in (Kind.START, Kind.RESTART) else self.started - nodes
        for line in self.site.carry_out(step, setup):
            self.report(line)

    def _order(self, *words: str) -> str:
        done = subprocess.run(admin_command(self.survey.manager_addrs, *words, "--json"), stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, check=False)
        if done.returncode != 0:
            return (done.stderr.strip().splitlines() or [f"madkv-admin ended with {done.returncode}"])[-1]
        for said in map(json.loads, done.stdout.splitlines()):
            if said.get("step") == "note":   # what the change costs programs
                print(said["text"], flush=True)
        return ""

    def _confirm_retired(self, step: Step, view: View) -> str:
        """madkv-admin also waits until the voters have stored the change, and until clients have stopped asking."""
        assert view.cluster is not None
        groups = set(map(group_of, view.places))
        for name in servers_of(set(step.nodes) - set(view.places)):
            what, number = (("replicas", view.cluster.replicas) if group_of(name) in groups
                            else ("partitions", view.cluster.partitions))
            if what not in self.followed and (problem := self._follow(what, number)):
                return problem
        return ""

    def _follow(self, what: str, number: int) -> str:
        """madkv-admin shows the progress. It would wait for ever for a server that has ended or is cut off, so
        the hosts and the nodes are watched meanwhile."""
        sys.stdout.flush()
        command = programs.with_parent(admin_command(self.survey.manager_addrs, what, str(number)))
        with subprocess.Popen(command, stdin=subprocess.DEVNULL) as watcher:
            try:
                looks, began = 0, time.monotonic()
                while not has_ended(watcher, FOLLOW_AGAIN_S):
                    view = self.survey.take()
                    stalls = [problem["text"] for problem in self.survey.picture.get("problems", [])
                              if problem["problem"] in ("order_stalls", "stopped", "chain_damaged", "unseen")]
                    looks = looks + 1 if stalls else 0
                    if what == "managers" and time.monotonic() > began + PATIENCE_S:   # they have little to fetch
                        looks, stalls = STALLED_LOOKS, [view.problem or f"it has taken {PATIENCE_S:g} s"]
                    if looks >= STALLED_LOOKS:
                        raise Failure(f"gave up waiting for the change of {what}: {stalls[0]}; the order stands, and "
                                      "the cluster goes on with it once the cause is gone")
                    step = planner.next_step(self.goal(view), view)
                    if step and step.kind in (Kind.START, Kind.REPLACE):
                        return f"a node ended during the change; next: {step}"
            finally:
                watcher.kill()
        if watcher.returncode != 0:
            return f"`madkv-admin {what} {number}` ended with {programs.describe_status(watcher.returncode)}"
        self.followed.add(what)
        return ""


def has_ended(process: "subprocess.Popen[bytes]", timeout_s: float) -> bool:
    try:
        process.wait(timeout_s)
    except subprocess.TimeoutExpired:
        return False
    return True
