"""The hosts of a file, reached over ssh. Each request runs agent.py there, for a tree or for systemd."""

import concurrent.futures
import dataclasses
import functools
import json
import os
import shlex
import subprocess
from collections.abc import Callable, Iterable
from typing import Any

import agent
import credentials
import disks
import state_file
from credentials import admin_keys
from facts import NONE, OPTIONAL, REQUIRED, Cluster, Failure, Goal, Keys, Kind, Machine, Presence, Step
from hosts import SYSTEMD, Hosts, command_text
from layout import Places, Setup, addresses, host_of, managers_of, servers_of
from state_file import State
from survey import Json, cluster_of

SSH = ("ssh", "-o", "BatchMode=yes", "-o", "ConnectTimeout=5")
SSH_FAILED = 255         # the status of ssh itself
ANSWER_LIMIT_S = 120.0   # of one host
BUILD_LIMIT_S = 1800.0   # likewise, if it may have to build first
HOSTS_AT_ONCE = 32
PYTHON = "python3 -I -S -"   # the program comes on stdin, with the keys: other users can read command lines


def quote_path(path: str) -> str:
    """For a shell, which is to replace a leading ~ by the home directory."""
    home, slash, rest = path.partition("/")
    if home == "~" or home[:1] == "~" and home[1:].isalnum():
        return home + slash + (shlex.quote(rest) if rest else "")
    return shlex.quote(path)


def printable(text: str) -> str:
    """What a host sends must not steer the terminal."""
    return "".join(letter if letter.isprintable() or letter in "\n\t" else "?" for letter in text)


def machine_of(said: dict[str, Any]) -> Machine:
    """Decodes a host's answer to `look`."""
    machine = Machine(**{field: value for field, value in said.items() if field != "topologies"})
    machine.keys = Keys(*said["keys"])
    machine.nodes = {name: Presence(**node) for name, node in said["nodes"].items()}
    for node in machine.nodes.values():
        node.last_line = printable(node.last_line)
    return machine


@dataclasses.dataclass(frozen=True)
class Purpose:
    """What a command may do."""

    prepares: bool = False    # it may start nodes, so the hosts build and check first
    changes: bool = False     # it may give orders
    founds_anew: bool = False  # the cluster that the file has described is forgotten
    rebuilds: bool = False    # if no majority of the managers answers, it rebuilds them
    undoes_rotation: bool = False   # it may give the hosts an older cluster.key
    is_edited: bool = False   # the directory of keys has all clients, whatever the cluster has


class SshSite:   # pylint: disable=too-many-instance-attributes
    """A survey.Site."""

    def __init__(self, hosts: Hosts, purpose: Purpose = Purpose()) -> None:
        self.hosts = hosts
        self.purpose = purpose
        self.logins = hosts.logins
        self.state = State() if purpose.founds_anew else state_file.load(hosts.path)
        logins = {host_of(login): login for login in self.logins}
        for name, place in self.state.places.items():
            if place.login not in self.logins:   # the file may name another user for that host now
                self.state.places[name] = dataclasses.replace(place, login=logins.get(place.host.lower(), place.login))
        self.key_modes: set[str] = set()   # in which nodes run, or ran during this command
        self.stored: Json = {}
        self.strangers: set[str] = set()
        self._disks = disks.Disks()
        self._machines: dict[str, Machine] = {}   # as each host was last seen
        self._silent: set[str] = set()   # logins that did not answer the last look
        self._prepared: set[str] = set()
        self._key_file = os.environ.get("MADKV_KEY_FILE", "")
        self._host_keys: dict[str, Keys] = {}   # by login, of the hosts that have data and use keys
        self._key_changes: dict[Keys, str] = {}   # by the operator's keys; it takes a program to find out
        self._was_empty: bool | None = None   # no host had data at the first look

    def goal(self, known: Places, cluster: Cluster | None = None) -> Goal:
        hosts, path = self.hosts, self.hosts.path
        places = hosts.places(known)
        protocol = hosts.settings.get("protocol") or os.environ.get("MADKV_PROTOCOL") or None
        keys = hosts.keys and Keys(*(agent.digest(os.path.join(hosts.keys, name)) for name in agent.KEY_FILES))
        was_founded = self.state.was_founded or hosts.founded is not None
        return Goal(places, hosts.founding(places, protocol), path,
                    {name: node.line for name, node in hosts.nodes.items()}, hosts.far_ms, protocol,
                    {"on": True, "off": False}.get(hosts.settings.get("key_tags", "")), keys or None, was_founded,
                    self.purpose.changes, f"{command_text('apply')} {shlex.quote(path)}", self.purpose.founds_anew,
                    self.purpose.rebuilds, hosts.lines.get("keys", 0),
                    credentials.cluster_of(hosts.keys) if hosts.keys else "",
                    self._changes_by(keys, known) if keys and cluster and self.purpose.changes else "",
                    self._keys_managers if self.purpose.founds_anew and self._was_empty else "",
                    compatible_with=hosts.settings.get("compatible_with", ""))

    @functools.cached_property
    def _keys_managers(self) -> str:
        directory = self.hosts.keys
        if not directory or not agent.secrets_in(directory):
            return ""
        known = [addresses(state.places, managers_of(state.places)) for path in (self.hosts.path, directory)
                 for state in state_file.load_all(os.path.dirname(os.path.abspath(path)))]
        return credentials.living_managers(directory, [*known, os.environ.get("MADKV_MANAGER_ADDRS", "")])

    def note_managers(self, places: Places) -> None:
        if self.hosts.keys and credentials.cluster_of(self.hosts.keys) == self.state.identity:
            credentials.note_managers(self.hosts.keys, self._manager_addrs(places))

    def _changes_by(self, keys: Keys, known: Places) -> str:
        assert self.hosts.keys is not None
        if {other.cluster for other in self._host_keys.values()} - {""} != {keys.cluster}:
            return ""
        if set(self._host_keys.values()) == {keys} and not credentials.cluster_of(self.hosts.keys):
            return ""
        if keys not in self._key_changes:
            self._key_changes[keys] = self.sync_keys(self.hosts.keys, known, is_dry=True)
        return self._key_changes[keys]

    def _manager_addrs(self, places: Places) -> str:
        """A manager that came with its disk runs at the file's place before the cluster has logged that."""
        moved = {name: place for name, place in self.hosts.places(places).items()
                 if self._machines.get(place.login, Machine()).nodes.get(name, Presence()).pid}
        return addresses({**places, **moved}, managers_of(places))

    def _held_keys(self) -> dict[str, Json]:
        return self.ask("held_keys", {login: {} for login, machine in self._machines.items()
                                      if machine.key_mode != NONE and login not in self._silent})[0]

    def _host_lists(self, directory: str) -> dict[str, str]:
        """By login, of the hosts that share a secret with the directory."""
        return {login: held["clients"] for login, held in self._held_keys().items()
                if set(held["secrets"]) & set(agent.secrets_in(directory))}

    def sync_keys(self, directory: str, places: Places, is_dry: bool = False) -> str:
        """See credentials.sync. Without places, the managers are not asked."""
        managers = self._manager_addrs(places)
        self._key_changes.clear()
        flags = ["--dry_run"] * is_dry + ["--edited"] * self.purpose.is_edited
        said = [credentials.sync(directory, managers, text, *flags)
                for text in sorted(set(self._host_lists(directory).values()))]
        return "; ".join(dict.fromkeys(filter(None, said)))

    def checked_keys(self, directory: str | None) -> dict[str, str]:
        """Returns the files for the hosts. Raises Failure if the secret is another cluster's, or older than theirs."""
        texts, held = credentials.texts_of(directory), self._held_keys()
        assert directory is not None
        for login, keys in held.items():
            if login in self.logins and (why := credentials.judge_secrets(
                    keys["secrets"], agent.secrets_in(directory), self.purpose.undoes_rotation)):
                raise Failure(f"host {login} {why}")
        owner = credentials.cluster_of(directory)
        if not (owner in ("", self.state.identity) or self.purpose.founds_anew
                or any(keys["secrets"] for keys in held.values())):
            raise Failure(f"{directory} has the keys of cluster {owner}, which would open this one, too; make new ones "
                          "with `madkv-admin keys new`, or share them by a copy whose `clients` lacks `#!version`")
        return texts

    def renew_host_lists(self, places: Places) -> None:
        """Under systemd a node cannot write its file `clients`, and version 0.2.0 would follow that file alone."""
        lists = self._host_lists(self.hosts.keys) if self.hosts.keys else {}
        renewed = {text: credentials.renewed(str(self.hosts.keys), self._manager_addrs(places), text)
                   for text in set(lists.values()) if text}
        self.require("install_keys", {login: {"clients": renewed[text]} for login, text in lists.items()
                                      if renewed.get(text, text) != text})

    def log_first_keys(self, places: Places, hold_lease: Callable[[], object]) -> bool:
        """After a bootstrap or an upgrade, the managers keep the list of clients. Returns true if an upgraded cluster
        does so from now on."""
        directory = self.hosts.keys if self._was_empty or self.purpose.changes else None
        if (directory and self.key_modes - {NONE} and agent.secrets_in(directory)
                and credentials.cluster_of(directory) != self.state.identity):
            hold_lease()
            self._log_keys(places)
            return not self._was_empty and credentials.cluster_of(directory) == self.state.identity
        return False

    def _log_keys(self, places: Places) -> None:
        if self.hosts.keys is not None:
            self.sync_keys(self.hosts.keys, places)
            credentials.sync(self.hosts.keys, self._manager_addrs(places), "")
            self.require("install_keys", dict.fromkeys(self.logins, self.checked_keys(self.hosts.keys)))

    def order_key_mode(self, mode: str, places: Places) -> None:
        """A cluster that requires keys in its managers' log lets no node start without them."""
        if mode == REQUIRED and self.hosts.keys and not credentials.cluster_of(self.hosts.keys):
            self._log_keys(places)
        if mode != REQUIRED or self.hosts.keys and credentials.cluster_of(self.hosts.keys):
            admin_keys("mode", REQUIRED if mode == REQUIRED else OPTIONAL, "--manager_addrs",
                       self._manager_addrs(places))

    def remember(self, state: State) -> None:
        state_file.save(self.hosts.path, state)
        self.state = state

    def look(self, logins: list[str]) -> dict[str, Machine | str]:
        requests = {login: {"names": [name for name, node in self.hosts.nodes.items() if node.login == login],
                            "prepares": self.purpose.prepares and login in set(self.logins) - self._prepared,
                            "reads_disks": not self._disks.has_read(login)}
                    for login in logins}
        answers, problems = self.ask("look", requests)
        self._prepared |= set(answers)
        for login in (login for login in answers if requests[login]["reads_disks"]):
            self._disks.take(login, answers[login]["topologies"])
        self._identify()
        machines = {login: self._without_foreign(login, machine_of(said)) for login, said in answers.items()}
        problems |= {login: min(machines.pop(login).foreign.values()) for login in self.strangers & set(machines)}
        self._machines |= machines
        self._silent = self._silent - set(machines) | set(problems)
        self.key_modes |= {machine.key_mode for machine in machines.values()
                           if any(node.pid for node in machine.nodes.values())}
        holders = {login: machine for login, machine in machines.items()
                   if any(node.has_data for node in machine.nodes.values())}
        self._was_empty = not holders if self._was_empty is None else self._was_empty
        self._host_keys = {login: keys for login, keys in self._host_keys.items() if login not in logins}
        self._host_keys |= {login: machine.keys for login, machine in holders.items() if machine.key_mode != NONE}
        return {login: machines.get(login) or problems[login] for login in logins}

    def _identify(self) -> None:
        """Decides which cluster the file describes. The credentials and the disks outrank the state."""
        found = self._disks.count_clusters(self.logins)
        if self.stored or not found:
            return
        of_keys = credentials.cluster_of(self.hosts.keys) if self.hosts.keys else ""
        identity = of_keys if of_keys in found else self.state.identity or found.most_common(1)[0][0]
        if holders := self._disks.holders(identity):
            self.stored = holders[-1][2]
            state = self.state if self.state.identity in ("", identity) else State()
            self.state = dataclasses.replace(state, was_founded=True, identity=identity,
                                             founding=cluster_of(self.stored).founding)

    def _without_foreign(self, login: str, machine: Machine) -> Machine:
        """Hides the nodes of other clusters. A host that has no others is a stranger: its keys and settings are
        theirs."""
        way = ("move that directory away" if self.state.identity in self._disks.count_clusters(self.logins) else
               f"remove {state_file.path_of(self.hosts.path)} if you mean that cluster")
        for name, cluster in self._disks.clusters_on(login).items():
            if self.state.identity not in ("", cluster):
                machine.nodes.pop(name, None)
                machine.foreign[name] = (
                    f"{login} has {machine.data}{name} of cluster {cluster}, but the file describes cluster "
                    f"{self.state.identity}; correct the host or `data`, or {way}")
        if machine.foreign and not any(node.has_data for node in machine.nodes.values()):
            self.strangers.add(login)
        return machine

    def _rebuild(self, step: Step, places: Places) -> None:
        """Nothing changes before madkv-admin has agreed. A repeated command sets the new directories aside, too."""
        logins = {name: login for login, name, _ in self._disks.holders(self.state.identity)
                  if name in servers_of(places) and places[name].login == login}
        if not logins:
            raise Failure("no server has stored the topology; upgrade the servers, or use `madkv-admin salvage`")
        name, files = list(logins)[-1], None
        while files is None:
            answers, problems = self.ask("stored", {logins.pop(name): {"name": name}})
            if problems:
                raise Failure("; ".join(problems.values()))
            try:
                files = disks.rebuild(next(iter(answers.values())), step.nodes, step.detail)
            except disks.Outdated as outdated:
                if (name := outdated.server) not in logins:
                    raise
        self.require("set_aside", {login: {"nodes": names} for login, machine in self._machines.items()
                                   if (names := managers_of(machine.nodes))})
        self.require("prefill", {place.login: {"files": files, "nodes": [
            name for name in step.nodes if step.nodes[name].login == place.login]} for place in step.nodes.values()})
        self.purpose = dataclasses.replace(self.purpose, rebuilds=False)
        self.stored["groups"][0]["voters"] = len(step.nodes)

    def choose_key(self) -> None:
        """The programs that this one runs speak with a key where a node requires one, and else without."""
        own = os.path.abspath(os.path.join(self.hosts.keys or "keys", "admin.key"))
        is_unknown = not self._prepared and (self._key_file or self.hosts.keys and os.path.isfile(own))
        if REQUIRED not in self.key_modes and not is_unknown:
            os.environ.pop("MADKV_KEY_FILE", None)
        elif self._key_file or os.path.isfile(own):
            os.environ["MADKV_KEY_FILE"] = self._key_file or own
        else:
            raise Failure(f"the cluster has keys, and there is no {own}; set MADKV_KEY_FILE to a listed key")

    def carry_out(self, step: Step, setup: Setup) -> list[str]:
        if step.kind == Kind.MAKE_KEYS:
            assert self.hosts.keys is not None
            admin_keys("new", self.hosts.keys)
            return [f"made keys in {self.hosts.keys}; keep them safe"]
        if step.kind == Kind.COPY_KEYS:
            if step.detail != NONE and self.hosts.keys:   # with a mode it prepares hosts, and needs no managers
                self.sync_keys(self.hosts.keys, {} if step.detail else setup.places)
            texts = {} if step.detail == NONE else self.checked_keys(self.hosts.keys)
            return self.require("install_keys", dict.fromkeys(step.logins, {**texts, "mode": step.detail}))
        if step.kind == Kind.CONFIGURE:
            return self.require("configure", {login: {"cluster": setup.cluster_variables(), "variables": {
                name: setup.node_variables(name) for name, place in setup.places.items() if place.login == login}}
                for login in step.logins})
        if step.kind == Kind.REBUILD:
            self._rebuild(step, setup.places)
            return []
        requests: dict[str, dict[str, Any]] = {}
        starts = step.kind in (Kind.START, Kind.RESTART)
        for name, place in step.nodes.items():
            request = requests.setdefault(
                place.login, {"nodes": {}, "for_good": not starts, "cluster": setup.cluster_variables()})
            request["nodes"][name] = starts and {"flags": setup.flags(name), "variables": setup.node_variables(name)}
        return self.require(step.kind.name.lower() if starts else "stop", requests)

    def require(self, command: str, requests: dict[str, dict[str, Any]]) -> list[str]:
        """Like `ask`, but each host must succeed. Returns the lines of their answers."""
        answers, problems = self.ask(command, requests)
        if problems:
            raise Failure("; ".join(problems.values()))
        return list(lines_of(answers))

    def ask(self, command: str, requests: dict[str, dict[str, Any]]) -> tuple[dict[str, Any], dict[str, str]]:
        """Asks hosts at the same time. Returns the answers and the problems, each by login."""
        with concurrent.futures.ThreadPoolExecutor(HOSTS_AT_ONCE) as pool:
            results = dict(zip(requests, pool.map(lambda login: self._ask(login, command, requests[login]), requests)))
        return ({login: answer for login, (answer, problem) in results.items() if not problem},
                {login: problem for login, (_, problem) in results.items() if problem})

    def _ask(self, login: str, command: str, request: dict[str, Any]) -> tuple[Any, str]:
        hosts, foreign = self.hosts, self._machines.get(login, Machine()).foreign
        if login in self.strangers and command != "look":
            return None, f"host {login} belongs to another cluster, and was left alone"
        if named := sorted(set(request.get("nodes", ())) & set(foreign)):
            return None, foreign[named[0]]
        prefixes = [hosts.settings.get("data", hosts.data) + ".", hosts.data + "."]
        sent = json.dumps({**request, "command": command, "run": hosts.run, "prefixes": prefixes})
        if hosts.run == SYSTEMD:
            line = f'if [ "$(id -u)" = 0 ]; then exec {PYTHON}; else exec sudo -n {PYTHON}; fi'
        else:
            line = f"cd {quote_path(hosts.tree)} && exec {PYTHON}"
        limit_s = BUILD_LIMIT_S if request.get("prepares") else ANSWER_LIMIT_S
        try:
            done = subprocess.run([*SSH, login.replace("[", "").replace("]", ""), line], check=False, text=True,
                                  input=f"{agent.read(agent.__file__)}\nserve({sent!r})\n", capture_output=True,
                                  errors="replace", timeout=limit_s)
        except subprocess.TimeoutExpired:
            return None, f"host {login} cannot be reached: no answer within {limit_s:g} s"
        except FileNotFoundError as error:
            raise Failure(f"ssh is not installed; `{command_text('plan')} FILE` prints what to run by hand") from error
        said = printable((done.stderr.strip().splitlines() or [f"ssh ended with status {done.returncode}"])[-1])
        if done.returncode != 0:
            return None, f"host {login}{' cannot be reached' if done.returncode == SSH_FAILED else ''}: {said}"
        try:
            return json.loads(done.stdout.splitlines()[-1]), ""   # a login script may have printed before
        except (ValueError, IndexError):
            return None, f"host {login}: its answer makes no sense; ssh must run commands there"


def lines_of(answers: dict[str, list[str]]) -> Iterable[str]:
    return (printable(f"{login}: {line}") for login, lines in answers.items() for line in lines)
