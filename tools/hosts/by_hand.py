"""The command `plan`: what an operator without ssh runs on each host. It asks no host and no node."""

import os
import shlex

import firewall
from agent import PROGRAMS, Systemd
from hosts import Hosts
from layout import MANAGERS, MULTIPAXOS, Places, Setup, group_of, managers_of, servers_of, size_of, size_text
from ssh_site import quote_path


def names_on(setup: Setup, login: str) -> list[str]:
    return [name for name, place in setup.places.items() if place.login == login]


def key_lines(hosts: Hosts, directory: str, by_default: bool = False) -> list[str]:
    """Says how the keys get to a host, if there are any. by_default: also if the file and its folder have none."""
    if hosts.keys is None or not (os.path.isdir(hosts.keys) or "keys" in hosts.settings or by_default):
        return []
    make = f"# make the keys once, on your machine: madkv-admin keys new {shlex.quote(hosts.keys)}"
    return [make] * (not os.path.isdir(hosts.keys)) + [
        f"# first copy cluster.key (mode 0600) and clients (0644) from {hosts.keys} into {directory}"]


def just_lines(hosts: Hosts, setup: Setup, login: str) -> list[str]:
    """The lines to run in the tree of a host."""
    places, founding = setup.places, setup.founding
    lines = key_lines(hosts, hosts.data + ".keys")
    more = (["--far_ms", str(setup.far_ms)] if setup.far_ms else [])
    more += ["--keys", quote_path(hosts.data + ".keys")] if lines else []
    before = [] if founding.protocol == MULTIPAXOS else [f"MADKV_PROTOCOL={founding.protocol}"]
    before += [f"{name}={value}" for name, value in setup.environment.items()]
    managers, servers = ([places[name] for name in names] for names in (managers_of(places), servers_of(places)))
    for name in names_on(setup, login):
        if group_of(name) == MANAGERS:   # it needs the servers of the founding, and no port of their peers
            own, listed = setup.manager_flags, [str(founding.replicas), founding.servers, founding.servers]
            if founding.servers == ",".join(place.address for place in servers):
                listed[2] = ",".join(place.peer_address for place in servers)
        else:
            own, listed = [], [str(size_of(places)[2]), ",".join(place.address for place in servers),
                               ",".join(place.peer_address for place in servers)]
        words = [*before, "just", "p3::service", name, setup.manager_addrs,
                 ",".join(place.peer_address for place in managers), *listed]
        lines.append(" ".join([shlex.join(words), quote_path(hosts.data), *own, *more]))
    return lines


def file_lines(path: str, text: str) -> list[str]:
    return [f"cat >{path} <<'END'", *text.splitlines(), "END"]


def systemd_lines(hosts: Hosts, setup: Setup, login: str, is_new: bool) -> list[str]:
    """The files of a host, and the units to enable. A new cluster gets keys, as from `apply`."""
    names = names_on(setup, login)
    lines = [f"mkdir -p {Systemd.SETTINGS}"]
    for stem, variables in {"cluster": setup.cluster_variables(),
                            **{name: setup.node_variables(name) for name in names}}.items():
        lines += file_lines(f"{Systemd.SETTINGS}/{stem}.env",
                            "\n".join(f"{name}={value}" for name, value in variables.items()))
    if keys := key_lines(hosts, f"{Systemd.KEYS} (mode 0755)", is_new):
        lines += keys
        for program in PROGRAMS.values():
            folder = f"{Systemd.UNITS}/{program}@.service.d"
            lines += [f"mkdir -p {folder}", *file_lines(f"{folder}/keys.conf", Systemd.DROP_IN)]
        lines.append("systemctl daemon-reload")
    # Servers are not up before the managers of the other hosts are.
    return [*lines, "systemctl enable --now --no-block " + " ".join(f"{PROGRAMS[name[0]]}@{name}" for name in names)]


def print_plan(hosts: Hosts, setup: Setup, form: str, clients: list[firewall.Network], known: Places) -> None:
    """known: where the cluster had its nodes when it was last seen."""
    if form == "firewall":
        staying = {place.host.lower() for place in setup.places.values()}
        leaving = {place.login: place.host for place in known.values() if place.host.lower() not in staying}
        places = list(dict.fromkeys([*setup.places.values(), *known.values()]))
        planned = {login: firewall.plan(hosts, places, login, clients, list(leaving.values()))
                   for login in [*hosts.logins, *leaving]}
    else:
        is_new = not known and hosts.founded is None
        planned = {login: just_lines(hosts, setup, login) if form == "just"
                   else systemd_lines(hosts, setup, login, is_new) for login in hosts.logins}
    print(f"# {size_text(setup.places)} on {len(hosts.logins)} hosts; clients: just p3::client {setup.manager_addrs}")
    if form == "firewall":
        print(firewall.ADVICE)
    for login, lines in planned.items():
        print(f"\n# on {login}" + (f", in {hosts.tree}, each in its own shell" if form == "just" else ""))
        print("\n".join(lines))
