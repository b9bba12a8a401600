"""What each command does with the cluster that a file of hosts describes. host_cli.py reads the command line."""

import contextlib
import dataclasses
import hashlib
import json
import os
import shlex
import socket
import subprocess
import sys
from collections.abc import Callable, Iterator

import by_hand
import firewall
import forecast
import planner
from credentials import ManagersSilent, texts_of
import programs
from driver import FOLLOWS, Driver, Ended
from facts import KEY_MODES, NONE, REQUIRED, Failure, Goal, Kind, Machine, Step, View
from hosts import Hosts, Usage, command_text
from layout import Places, Setup, addresses, group_of, in_order, managers_of, servers_of, size_text
from lease import Lease
from ssh_site import Purpose, SshSite, lines_of, printable
from survey import Survey

EXIT_UNHEALTHY = 5
LOG_LINES = 50
COLLECT_INTO = "/tmp/madkv-p3/collect"
LOOKS = 3   # before a silent node counts as down


@dataclasses.dataclass
class Call:
    """A command line."""

    name: str          # as messages begin with it
    hosts: Hosts
    words: list[str]   # after the file, without the flags
    flags: set[str]    # without their dashes

    def warn(self, text: str) -> None:
        sys.stdout.flush()
        print(f"madkv: {self.name}: {text}", file=sys.stderr, flush=True)

    def nodes(self, site: SshSite) -> list[str]:
        """The nodes that the words name."""
        known = in_order({*self.hosts.nodes, *site.state.places})
        for word in self.words:
            if word.lower() not in known:
                raise Usage(f"node is {word!a}; expected one of {known[0]} to {known[-1]}, as {self.hosts.path} has")
        return list(dict.fromkeys(word.lower() for word in self.words))


def say(line: str) -> None:
    print(line, flush=True)


@contextlib.contextmanager
def alone(hosts: Hosts) -> Iterator[None]:
    """One command at a time changes the cluster of a file. The kernel frees the socket's name when a process ends."""
    with socket.socket(socket.AF_UNIX) as lock:
        try:
            lock.bind(b"\0madkv-" + hashlib.sha256(os.fsencode(os.path.realpath(hosts.path))).hexdigest().encode())
        except OSError as error:
            raise Failure(f"another command is at work on {hosts.path}; wait for it, or end it") from error
        yield


@contextlib.contextmanager
def changing(call: Call, driver: Driver, applies: bool = False) -> Iterator[Lease]:
    """Keeps other commands out: those on this file at once, and all others once the lease is held."""
    with alone(call.hosts), Lease(driver.survey, call.hosts.path, call.warn, applies) as lease:
        driver.before_change = lease.hold
        yield lease


@contextlib.contextmanager
def asking_hosts(consequence: str) -> Iterator[None]:
    """The hosts may have to build first."""
    if sys.stderr.isatty():
        print("asking the hosts...", end="\r", file=sys.stderr, flush=True)
    try:
        yield
    except Failure as failure:
        raise Failure(f"{failure}; {consequence}") from failure
    finally:
        if sys.stderr.isatty():
            print("\033[K", end="", file=sys.stderr, flush=True)


def first_view(driver: Driver, consequence: str) -> View:
    with asking_hosts(consequence):
        return driver.survey.take()


def client_text(view: View) -> str:
    managers = addresses(view.places, managers_of(view.places))
    key = f" --key_file {shlex.quote(os.environ['MADKV_KEY_FILE'])}" if "MADKV_KEY_FILE" in os.environ else ""
    return f"{'madkv-client --manager_addrs' if programs.IS_INSTALLED else 'just p3::client'} {managers}{key}"


# --- apply ----------------------------------------------------------------------------------------

class Consent:
    """Shows the plan, and asks once. It asks again only if a step comes up that the plan did not have."""

    def __init__(self, call: Call) -> None:
        self.call = call
        self.agreed: set[tuple[Kind, int, str]] = set()
        self.count = self.taken = 0
        self.ahead: list[Step] = []   # the steps of the plan that have not been announced

    def show(self, goal: Goal, view: View) -> list[Step]:
        try:
            steps = forecast.plan(goal, view)
        except Failure as failure:
            raise Failure(f"{failure}{'' if self.taken else '; nothing was changed'}") from failure
        if steps:
            say(f"Plan for {size_text(goal.places)}:")
        for number, step in enumerate(steps, self.taken + 1):
            say(f"{number:3}. {step}")
        if steps and view.cluster is None and all(step.kind != Kind.FOUND for step in steps):
            say("The managers do not answer yet. More steps may follow from what they know.")
        for warning in forecast.warnings(goal, view, steps):
            self.call.warn(f"warning: {warning}")
        return steps

    def ask(self, steps: list[Step]) -> None:
        if "yes" not in self.call.flags:
            if not sys.stdin.isatty():
                raise Failure("there is no terminal to ask on; give --yes to carry the plan out")
            print("Carry it out? [y/N] ", end="", flush=True)
            if sys.stdin.readline().strip().lower() not in ("y", "yes"):
                raise Failure("the plan was not carried out")
        self.agreed |= {effect for step in steps for effect in step.effects}
        self.count = self.taken + len(steps)
        self.ahead = list(steps)

    def announce(self, step: Step, goal: Goal, view: View) -> None:
        if not step.effects <= self.agreed:
            say("The cluster is not as the plan expected.")
            self.ask(self.show(goal, view))
        if step in self.ahead:
            self.pass_over(self.ahead[:self.ahead.index(step)])
            self.ahead.remove(step)
        self._count(str(step))

    def pass_over(self, steps: list[Step]) -> None:
        """A change may end before the planner sees it under way. The step that waits for it keeps its number."""
        for step in [step for step in steps if step.kind in FOLLOWS]:
            self.ahead.remove(step)
            self._count(f"{step}: done already")

    def _count(self, text: str) -> None:
        self.taken += 1
        say(f"[{self.taken}/{max(self.count, self.taken)}] {text}")


def command_apply(call: Call) -> int:
    site = SshSite(call.hosts, Purpose(prepares=True, changes=True, founds_anew="found" in call.flags,
                                       rebuilds="rebuild" in call.flags))
    if site.purpose.founds_anew:
        call.hosts.founded = None
    driver, consent = Driver(site), Consent(call)
    with changing(call, driver, applies=True) as lease:
        view = first_view(driver, "nothing was changed")
        steps = consent.show(driver.goal(view), view)
        if view.cluster and any(step.effects for step in steps):
            lease.warn_of_other_file()
        if "dry_run" in call.flags:
            if not steps:
                say("Nothing to do" + (f", but the cluster is not healthy: {view.problem}" if view.problem else "."))
            return EXIT_UNHEALTHY if view.problem and not steps else 0
        if steps:
            consent.ask(steps)
            view = view if "yes" in call.flags else driver.survey.take()   # the answer may have taken long
        view = driver.converge(view, consent.announce)
        consent.pass_over(consent.ahead)
        is_logged = site.log_first_keys(view.places, lease.hold)
        site.note_managers(view.places)
    say(f"{'Done' if consent.taken else 'Nothing to do'}: the cluster is as {call.hosts.path} says, and healthy.")
    if is_logged:
        say("The managers keep the list of clients from now on.")
    if consent.taken:
        say(f"To call it: {client_text(view)}")
    return 0


# --- start, stop and restart ----------------------------------------------------------------------

def places_of(view: View, names: list[str]) -> Places:
    """Of nodes that the cluster has, on hosts that answer."""
    for name in names:
        if name not in view.places:
            raise Failure(f"the cluster has no {name} yet; `{command_text('apply')}` adds it")
        if why := view.unreachable.get(view.places[name].login):
            raise Failure(why)
    return {name: view.places[name] for name in names}


def renew_lists(call: Call, site: SshSite, view: View) -> None:
    """While the managers answer, before nodes start that may be of another version."""
    try:
        if view.cluster:
            site.renew_host_lists(view.places)
    except Failure as failure:
        call.warn(f"warning: the hosts' files `clients` may be out of date: {failure}")


def start_some(driver: Driver, view: View, names: list[str]) -> None:
    nodes, situation = places_of(view, names), planner.Situation(driver.goal(view), view)
    for name in names:
        if not situation.has_data(name) and (view.cluster is None or situation.is_lost(group_of(name))):
            raise Failure(f"{nodes[name].login} has no data of {name}, and its group could not give them to it; "
                          "`start` without a node says what is missing")
    for line in driver.site.carry_out(Step(Kind.START, nodes), driver.setup(view)):
        say(line)
    driver.await_answers(names)


def start_reachable(call: Call, driver: Driver, view: View) -> str:
    """Names the nodes that stay down on hosts that answer. Returns the outcome in words."""
    view = driver.start_reachable(view)
    situation = planner.PartialStart(driver.goal(view), view)
    if not driver.started and not any(situation.is_up(name) or situation.has_data(name) for name in view.places):
        return "nothing was started"
    down = [name for name, place in view.places.items() if place.login in view.machines and not situation.is_up(name)]
    for name in down:
        login = view.places[name].login
        if (name, login) in driver.started:
            call.warn(str(Ended(name, view)))
        elif situation.has_keys(login):
            call.warn(f"{login}: {name} was not started: it has no data, and its group cannot give them to it now")
        else:
            call.warn(f"{login}: {name} was not started: its host gets the keys only when all hosts of the file answer")
    if view.problem:
        say(f"NOT HEALTHY: {view.problem}")
    return f"still down on the other hosts: {' '.join(down)}" if down else "the other hosts' nodes run"


def command_start(call: Call) -> int:
    site = SshSite(call.hosts, Purpose(prepares=True))
    names = call.nodes(site)
    driver = Driver(site, Survey(site, needs_all=False))
    driver.report = say
    with changing(call, driver) as lease:
        with asking_hosts("nothing was started"):
            driver.survey.look_at_hosts()
            missed = [why for login in site.logins if isinstance(why := driver.survey.answers[login], str)]
            if not names and (len(missed) == len(site.logins) or site.strangers & set(site.logins)):
                raise Failure("; ".join(missed))
            driver.survey.needs_all = not names and not missed
            view = driver.survey.take(looks_at_hosts=False)
        if not all(view.presence(name).pid for name in view.places):
            view = lease.hold_for(view)
            renew_lists(call, site, view)
        if names:
            start_some(driver, view, names)
            return 0
        for name, place in view.places.items():
            if pid := view.presence(name).pid:
                say(f"{place.login}: {name} runs already, process {pid}")
        if missed:
            try:
                outcome = start_reachable(call, driver, view)
            except Failure as failure:
                outcome = str(failure)
            raise Failure("; ".join([*missed, outcome]))
        view = driver.converge(view, lambda *_: None)
        site.log_first_keys(view.places, lease.hold)
    say(f"up; to call it: {client_text(view)}")
    return 0


def require_spare(driver: Driver, view: View, names: list[str], may_be_alone: bool) -> None:
    """Raises Failure if a group that works would stop without these nodes."""
    if view.obstacle:
        raise Failure(f"{view.obstacle}; or give --force")
    situation = planner.Situation(driver.goal(view), view)
    for group in dict.fromkeys(map(group_of, names)):
        ready = set(situation.voters(group)) & view.ready
        is_alone = may_be_alone and len(situation.voters(group)) == 1
        if len(ready) >= situation.needed(group) > len(ready - set(names)) and not is_alone:
            # A replica that runs may miss one look, as after an election or on a busy host.
            others = {name for name in situation.voters(group) if name not in names and view.presence(name).pid}
            if len(others) >= situation.needed(group) and any(
                    len(others & driver.survey.take().ready) >= situation.needed(group) for _ in range(LOOKS)):
                continue
            raise Failure(f"{group} would lose its majority without {', '.join(in_order(ready & set(names)))}; "
                          "start its other replicas first, or give --force")


def nodes_to_stop(site: SshSite, survey: Survey) -> dict[str, list[str]]:
    """By login: the nodes that the file or the cluster has there, and those that have been left running."""
    found: dict[str, list[str]] = {}
    placed = [*site.goal(site.state.places).places.items(), *site.state.places.items()]
    for login, machine in survey.answers.items():
        if isinstance(machine, Machine):
            left = {name for name, node in machine.nodes.items() if node.pid} - {name for name, _ in placed}
            found[login] = in_order(left | {name for name, place in placed if place.login == login
                                            and name not in machine.foreign})
    return {login: names for login, names in found.items() if names}


def view_if_seen(site: SshSite, survey: Survey) -> View:
    """If the nodes cannot be asked, the view has their last places, and the reason as its obstacle."""
    survey.look_at_hosts()
    try:
        return survey.take(looks_at_hosts=False)
    except Failure as failure:
        return View({}, last_places(site), obstacle=str(failure), unreachable={
            login: why for login, why in survey.answers.items() if isinstance(why, str)})


def command_stop(call: Call) -> int:
    site = SshSite(call.hosts)
    names, survey = call.nodes(site), Survey(site, needs_all=False)
    driver = Driver(site, survey)
    with changing(call, driver) as lease:
        view = view_if_seen(site, survey)
        if view.obstacle and "force" not in call.flags:
            raise Failure(f"{view.obstacle}; or give --force")
        view = lease.hold_for(view)
        chosen = nodes_to_stop(site, survey)
        silent = [why for why in survey.answers.values() if isinstance(why, str)]
        if names:
            if "force" not in call.flags:
                require_spare(driver, view, list(places_of(view, names)), may_be_alone=False)
            chosen, silent = {}, []
            for name, place in places_of(view, names).items():
                chosen.setdefault(place.login, []).append(name)
        if not names or managers_of(names) and "force" in call.flags:
            renew_lists(call, site, view)
            lease.free()   # stopped managers could not free it, and would keep the next operator waiting
        answers, problems = site.ask("stop", {login: {"nodes": nodes} for login, nodes in chosen.items()})
        for line in lines_of(answers):
            say(line)
        if not site.state.was_founded and any(
                node.has_data for machine in survey.answers.values() if isinstance(machine, Machine)
                for name, node in machine.nodes.items() if servers_of([name])):
            with contextlib.suppress(Failure):   # the nodes are stopped all the same
                site.remember(dataclasses.replace(site.state, was_founded=True))
    if silent or problems:
        raise Failure("; ".join([*silent, *problems.values()]) + "; the other hosts' nodes are stopped")
    return 0


def restart_together(driver: Driver, view: View, names: list[str]) -> View:
    """Returns once they answer and, unless replicas of a group cannot hear each other for the moment, have caught up.
    That happens if only some have keys, and in a rotation up to version 0.4.0."""
    def is_back(now: View) -> bool:
        nodes = driver.survey.figures()
        is_old = any(figures.get("keys.pairs") == 2 and "keys.old_cluster" not in figures for figures in nodes.values())
        spoken = {(group_of(name), figures.get("keys.cluster") if is_old else "keys.cluster" in figures)
                  for name, figures in nodes.items()}
        is_mixed = len(spoken) != len(dict(spoken)) or not set(view.answering) <= set(now.answering)
        return is_mixed or set(names) & view.ready <= now.ready
    lines = driver.site.carry_out(Step(Kind.RESTART, places_of(view, names)), driver.setup(view))
    after = driver.await_answers(names, is_back)
    for line in sorted(lines, key=lambda line: names.index(line.split()[1])):
        say(line)
    if after.cluster:
        driver.before_change()
    return after


def restart_all(site: SshSite, driver: Driver, view: View, mode: str) -> None:
    """A partition that gets or loses keys elects a leader when its majority changes sides. So all do that in the same
    turn, and a client waits once. A chain's replica with keys needs managers with keys, so those get keys first and
    lose them last."""
    for _ in range(LOOKS):
        view = view if set(view.places) <= view.ready else driver.survey.take()
    if down := [name for name in view.places if name not in view.answering
                and not (view.cluster and group_of(name) in view.cluster.retiring)]:
        raise Failure(f"{view.obstacle or 'no answer from ' + ', '.join(down)}; nothing was restarted, since a group "
                      "could lose its majority")
    plain = [name for name, figures in driver.survey.figures().items() if figures.get("clients.without_key")]
    if plain and mode == REQUIRED:
        raise Failure(f"clients without a key are connected to {', '.join(plain)}; give them keys; nothing was "
                      "restarted")
    names = in_order(places_of(view, list(view.answering)))
    driver.remember(view)
    if mode not in ("", REQUIRED):
        site.order_key_mode(mode, view.places)
    if mode:
        site.require("install_keys", {view.places[name].login: {"mode": mode} for name in names})
    for turn in sorted(set(map(planner.turn_of, names)), reverse=mode == NONE):
        restart_together(driver, view, [name for name in names if planner.turn_of(name) == turn])
    driver.await_answers(names, lambda now: not now.problem)
    if mode == REQUIRED:
        site.order_key_mode(mode, view.places)


def command_restart(call: Call) -> int:
    site = SshSite(call.hosts, Purpose(prepares=True))
    mode = call.words[0] if len(call.words) == 1 and call.words[0] in KEY_MODES else ""
    if len(call.words) == 1 and not mode and "." not in call.words[0]:
        raise Usage(f"keys is {call.words[0]!a}; expected none, optional or required, or a node")
    names = [] if mode else call.nodes(site)
    driver = Driver(site, Survey(site, needs_all=not names))
    with changing(call, driver) as lease:
        site.key_modes |= {mode}
        with contextlib.suppress(Failure):   # the first view says it
            driver.survey.look_at_hosts()
        if {NONE, REQUIRED} <= site.key_modes and not names:
            raise Failure("nodes without keys and nodes that require them cannot work together; restart with "
                          "`optional` first")
        view = lease.hold_for(first_view(driver, "nothing was restarted"))
        if any(view.presence(name).is_outdated for name in view.places):
            renew_lists(call, site, view)
        if not names:
            restart_all(site, driver, view, mode)
        for name in places_of(view, names):
            if not view.presence(name).pid:
                raise Failure(f"{name} does not run; `{command_text('start')} {call.hosts.path} {name}` starts it")
            if "force" not in call.flags:
                require_spare(driver, view, [name], may_be_alone=True)
            view = restart_together(driver, view, [name])
    return 0


# --- the others -----------------------------------------------------------------------------------

def command_status(call: Call) -> int:
    """First what keeps this machine from seeing the file's cluster, then the processes, then the nodes' own words."""
    site = SshSite(call.hosts)
    survey = Survey(site, needs_all=False)
    try:
        view = survey.take()
    except Failure as failure:
        call.warn(str(failure))
        return EXIT_UNHEALTHY
    goal = Driver(site, survey).goal(view)
    wrong = [f"{found}: `{goal.apply}` changes the cluster" for found in planner.differences(goal, view)]
    for text in filter(None, [view.obstacle, *view.unreachable.values(), *wrong]):
        call.warn(text)
    for name, place in goal.places.items():
        node = view.presence(name, place.login)
        state = f"process {node.pid}" + (", of an older build" if node.is_outdated else "")
        if place.login in view.unreachable:
            state = "its host does not answer"
        elif not node.pid:
            state = f"not running: {node.last_line or 'it was never started here'}"
            wrong.append(name)
        say(f"{name:8} {place.login:24} {state}")
    if not survey.picture:
        say("NOT HEALTHY: no node runs")
        return EXIT_UNHEALTHY
    done = subprocess.run(programs.monitor_command(survey.manager_addrs, "--once", "--server_addrs",
                                              addresses(view.places, servers_of(view.places))),
                          check=False, stdin=subprocess.DEVNULL)
    if done.returncode == 0 and view.cluster is None:
        call.warn("the managers did not answer in time, so the file was not compared with the cluster")
        return EXIT_UNHEALTHY
    if wrong and done.returncode == 0:
        call.warn(f"the nodes that answer are healthy, but they are not those of {call.hosts.path}")
    return done.returncode or (EXIT_UNHEALTHY if wrong else 0)


def command_keys(call: Call) -> int:
    """Running nodes follow the new list by themselves, also while the managers are down."""
    purpose = Purpose(undoes_rotation="undo_rotation" in call.flags, is_edited="edited" in call.flags)
    site, unlogged = SshSite(call.hosts, purpose), ""
    directory, survey = call.words[0] if call.words else call.hosts.keys, Survey(site, needs_all=False)
    texts_of(directory)
    with changing(call, Driver(site, survey)) as lease:
        view = lease.hold_for(view_if_seen(site, survey))
        if view.obstacle:   # this command may be the one that admits the operator's new key
            call.warn(f"warning: nothing keeps a second operator out: {view.obstacle}")
        try:
            changes = site.sync_keys(str(directory), view.places if view.answering or view.obstacle else {})
        except ManagersSilent as failure:
            unlogged, changes = str(failure), site.sync_keys(str(directory), {})
        if changes:
            say(changes)
        logins = [*site.logins, *(place.login for place in view.places.values())]
        answers, problems = site.ask("install_keys", dict.fromkeys(logins, site.checked_keys(directory)))
    for line in lines_of(answers):
        say(line)
    if problems:
        raise Failure("; ".join(problems.values()) + "; such a host keeps its old list, with any client that was "
                      "removed; repeat this")
    if unlogged:
        call.warn(f"warning: only the hosts have the list, so repeat this later: {unlogged}")
    return 0


def last_places(site: SshSite) -> Places:
    """Where each node ran last, as far as is known without asking."""
    return {**site.goal(site.state.places).places, **site.state.places}


def command_log(call: Call) -> int:
    if not call.words:
        raise Usage("node is missing")
    lines = call.words.pop() if len(call.words) == 2 else str(LOG_LINES)
    if not (lines.isascii() and lines.isdigit()):
        raise Usage(f"lines is {lines!a}; expected a number, or 0 for all")
    site = SshSite(call.hosts)
    name = call.nodes(site)[0]
    login = last_places(site)[name].login
    answers, problems = site.ask("logs", {login: {"names": [name], "lines": int(lines)}})
    if problems or not answers[login][name]:
        raise Failure(problems.get(login, f"{login} has no log of {name}"))
    print(printable(answers[login][name]), end="")
    return 0


def command_collect(call: Call) -> int:
    """Logs of all nodes and a STATUS, in one directory."""
    site, directory = SshSite(call.hosts), call.words[0] if call.words else COLLECT_INTO
    os.makedirs(directory, exist_ok=True)
    places = last_places(site)
    answers, problems = site.ask("logs", {place.login: {
        "names": [name for name in places if places[name].login == place.login], "lines": 0}
        for place in places.values()})
    for name, place in places.items():
        if text := answers.get(place.login, {}).get(name):
            with open(os.path.join(directory, name + ".log"), "w", encoding="utf-8", errors="replace") as file:
                file.write(text)
    survey = Survey(site, needs_all=False)
    survey.take()
    with open(os.path.join(directory, "status.json"), "w", encoding="utf-8") as file:
        json.dump(survey.picture or None, file, indent=1)
    for name in sorted(os.listdir(directory)):
        say(os.path.join(directory, name))
    if problems:
        raise Failure("; ".join(problems.values()) + "; the other hosts' logs are here")
    return 0


def command_plan(call: Call) -> int:
    site, form = SshSite(call.hosts), call.words[0] if call.words else "just"
    goal = site.goal(site.state.places)
    setup = Setup(goal.places, site.state.founding or goal.founding, goal.far_ms, compatible_with=goal.compatible_with)
    by_hand.print_plan(call.hosts, setup, form,
                       firewall.read_networks(call.words[1]) if call.words[1:] else [], site.state.places)
    for warning in planner.crowded_hosts(goal.places):
        print(f"# warning: {warning}")
    return 0


RUN: dict[str, Callable[[Call], int]] = {
    "apply": command_apply, "start": command_start, "stop": command_stop, "restart": command_restart,
    "status": command_status, "log": command_log, "keys": command_keys, "collect": command_collect,
    "plan": command_plan}
