"""A cluster on several machines: the file of hosts, and the commands over ssh.

The machines are network namespaces with an address each (tools/lab/network.py), and ssh is a program of
that name, first on PATH, that enters one. tests/cluster/hosts_world is what happens in there; it
makes a world of its own, so that whoever runs the tests sees nothing of it.
"""

import contextlib
import os
import re
import shlex
import sys

import recipes
from harness import EXIT_FAILED, EXIT_OK, EXIT_USAGE, HERE, Skip, need_network, say
from recipes import EXAMPLE
from lab import cluster as local
from lab.checks import WAIT_TIMEOUT_S, require
from lab.processes import execute, read, running, write

WORLD = os.path.join(HERE, "hosts_world")
WORLD_LIMIT_S = 600.0
GOOD = "10.0.0.1 m.0 s0.0\n10.0.0.2 m.1 s0.1\n10.0.0.3 m.2 s0.2\n"

BAD = [
    ("", "no manager"),
    ("a m.0\n", "no server"),
    ("a s0.0\n", "no manager"),
    ("a m.0 s0.0 s0.2\nb s0.1 m.1\n", "m has 2 replicas"),
    ("a m.0 s0.0\nb m.2 s0.1\nc s0.2\n", "m.1 is missing, though there is m.2"),
    ("a m.0 s0.0\nb s0.2\n", "s0.1 is missing, though there is s0.2"),
    ("a m.0 s0.0 s2.0\n", "partition s1 is missing, though there is s2"),
    ("a m.0 s0.0 s1.0 s1.1 s1.2\n", "s1 has 3 replicas and s0 has 1"),
    ("a m.0 s0.0\nb m.0\n", ":2: m.0 is listed twice, first in line 1"),
    ("a m.0\na s0.0\n", ":2: host a is listed twice"),
    ("a m.0:4000/4001 s0.0:4001/4002\n", ":1: port 4001 of a is doubled: s0.0 and m.0"),
    ("a m.0 s0.0:3666/4000\n", ":1: port 3666 of a is doubled: s0.0 and m.0"),
    ("x@a m.0\ny@a s0.0:3606/3700\n", ":2: port 3606 of a is doubled"),
    ("a m.0 s0.0:0/4000\n", ":1: address of s0.0 is 'a:0'; expected "),
    ("a m.0 s0.0:70000/4000\n", "address of s0.0 is 'a:70000'; expected "),
    ("a m.0 s0.0:4000\n", ":1: node is 's0.0:4000'"),
    ("a m.0 server\n", ":1: node is 'server'"),
    ("a m.0 s0.9\n", "node is 's0.9'"),
    ("a:b m.0 s0.0\n", ":1: address of m.0 is 'a:b:3666'; expected "),
    ("127.0.0.300 m.0 s0.0\n", "is '127.0.0.300:3666'; expected "),
    ("[::1::2] m.0 s0.0\n", "is '[::1::2]:3666'; expected "),
    ("a-.b m.0 s0.0\n", "is 'a-.b:3666'; expected "),
    ("a,b m.0 s0.0\n", "is 'a,b:3666'; expected "),
    ("\u200ba m.0 s0.0\n", "is '\\u200ba:3666'; expected "),
    ("Here m.0\nhere s0.0:3666/4000\n", ":2: port 3666 of here is doubled"),
    ("a\n", "host a has no nodes"),
    ("tree = x y\na m.0 s0.0\n", "tree has 2 values"),
    ("color = red\na m.0 s0.0\n", "setting is 'color'; expected tree or data or far_ms"),
    ("founded = absent\na m.0 s0.0\n", "absent: No such file"),
    ("founded = cluster.hosts\na m.0 s0.0\n", "has a line `founded` itself"),
    ("run=docker\na m.0 s0.0\n", ":1: run is 'docker'; expected tree or systemd"),
    ("compatible_with = 0.0.9\na m.0 s0.0\n", ":1: compatible_with is '0.0.9'; expected 0.1.0 or 0.2.0 or 0.3.0 or 0.4.0 or 0.5.0"),
    ("far_ms = 301\na m.0 s0.0\n", ":1: far_ms is '301'; expected a number from 0 to 300"),
    ("far_ms = 80\nfar_ms = 90\na m.0 s0.0\n", ":2: far_ms is 90, and 80 in a line before; expected one"),
    ("far_ms = 80ms\na m.0 s0.0\n", ":1: far_ms is '80ms'; expected a number from 0 to 300"),
]


def hosts_file(place, text):
    """Path of a file of hosts."""
    return write(place.path("cluster.hosts"), text)


def test_bad_files_of_hosts_are_told(place):
    """With the line, where it is one, before anything is started; for every command alike."""
    for text, said in BAD:
        done = recipes.run("cluster::plan", hosts_file(place, text))
        done.refused(EXIT_USAGE, "madkv: cluster::plan: ", place.path("cluster.hosts"), said)
    for command in ("start", "stop", "status", "collect"):
        recipes.run("cluster::" + command, hosts_file(place, BAD[0][0])).refused(EXIT_USAGE)
        recipes.run("cluster::" + command).refused(EXIT_USAGE, "file is missing", EXAMPLE)
        recipes.run("cluster::" + command, "a", "b", "c").refused(EXIT_USAGE, "too many", EXAMPLE)
    recipes.run("cluster::plan", place.path("none")).refused(EXIT_USAGE, "No such file")
    recipes.run("cluster::plan", "a", "csv").refused(EXIT_USAGE, "'csv'", "just, systemd or firewall", EXAMPLE)
    recipes.run("cluster::plan", "a", MADKV_PROTOCOL="chains").refused(
        EXIT_USAGE, "MADKV_PROTOCOL is 'chains'; expected multipaxos, chain, raft or quepaxa", EXAMPLE)


def test_plan_prints_lines_that_start_every_node(place):
    """Each line is one that p3::service takes: it refuses nothing but the flag we add."""
    path = hosts_file(place, f"data = {place.path('data')}\nfar_ms = 80\n" + GOOD)
    done = recipes.run("cluster::plan", path)
    require(done.status == EXIT_OK, done.stderr)
    lines = [line.split() for line in done.stdout.splitlines() if line.startswith("just ")]
    require([line[2] for line in lines] == ["m.0", "s0.0", "m.1", "s0.1", "m.2", "s0.2"],
            f"planned {lines}")
    require(all(line[-2:] == ["--far_ms", "80"] for line in lines), f"no --far_ms in {lines}")
    for line in lines:
        recipes.run(line[1], *line[2:], "--no_such_flag").refused(EXIT_USAGE, "--no_such_flag")
    units = recipes.run("cluster::plan", path, "systemd")
    for words in ("MANAGER_ADDRS=10.0.0.1:3666,10.0.0.2:3667,10.0.0.3:3668", "PARTITION_ID=0", "MORE_FLAGS=--far_ms 80",
                  "PEER_ADDRS=10.0.0.1:3606,10.0.0.3:3608", "API_LISTEN=0.0.0.0:3779",
                  "systemctl enable --now --no-block madkv-manager@m.2 madkv-server@s0.2"):
        require(words + "\n" in units.stdout, f"no {words} in {units.stdout}")


def test_plan_puts_each_release_of_the_programs_into_the_environment(place):
    """An older program would refuse a flag."""
    named = re.findall(r'X\("([0-9.]+)"', read(f"{local.ROOT}/wire/log/feature.h"))
    require(named, "the header names no release")
    for release in named:
        path = hosts_file(place, f"compatible_with = {release}\n" + GOOD)
        for form, count in (("just", 6), ("systemd", 3)):
            said = recipes.run("cluster::plan", path, form).stdout
            variable = "MADKV_WAY_BACK" if release == "0.5.0" else "MADKV_COMPATIBLE_WITH"
            require(said.count(f"{variable}={release}") == count and "--compatible" not in said, said)


def test_plan_of_a_resized_cluster_keeps_the_ports_and_the_flags_of_the_managers(place):
    """Three replicas became one, and two partitions three."""
    write(place.path("first.hosts"), "a m.0 s0.0 s1.0\nb s0.1 s1.1\nc s0.2 s1.2\n")
    path = hosts_file(place, "founded = first.hosts\na m.0 s0.0 s1.0\nb s2.0:4777/4707\n")
    founded = "a:3777,b:3778,c:3779,a:3780,b:3781,c:3782"
    plan = recipes.run("cluster::plan", path).stdout
    require(f"m.0 a:3666 a:3606 3 {founded} " in plan and "s1.0 a:3666 a:3606 1 a:3777,a:3780,b:4777 " in plan, plan)
    plan = recipes.run("cluster::plan", path, "systemd").stdout
    require(f"SERVER_RF=3\nSERVER_ADDRS={founded}\n" in plan, plan)
    for text, problem in (("a m.0 s0.0 s1.0 s2.0", ":2: s2.0 is not in "), ("a m.0 m.1 m.2 s0.0", "3 managers; expected 1")):
        done = recipes.run("cluster::plan", hosts_file(place, f"founded = first.hosts\n{text}\n"))
        require(done.status == EXIT_USAGE and problem in done.stderr, done.stderr)


def test_rules_that_cannot_be_right_are_not_planned(place):
    """Clients that are no network, and hosts whose address others cannot use."""
    path = hosts_file(place, GOOD)
    for clients in ("office", "10.0.0.5/8", "10.0.0.0/8,", ""):
        recipes.run("cluster::plan", path, "firewall", clients).refused(EXIT_USAGE, f"clients are '{clients}'", EXAMPLE)
    for words in (("firewall", "10.0.0.0/8", "more"), ("systemd", "10.0.0.0/8")):
        recipes.run("cluster::plan", path, *words).refused(EXIT_USAGE, f"too many: '{words[-1]}'", EXAMPLE)
    for host, said in (("localhost", "here, where other hosts cannot reach it"), ("no_such.invalid", "has no address here")):
        path = hosts_file(place, GOOD.replace("10.0.0.2", host))
        recipes.run("cluster::plan", path, "firewall").refused(EXIT_USAGE, f"{path}:2: host {host} ", said)


def test_rules_of_a_host_with_two_logins_close_all_its_ports(place):
    """It has one file of rules, whichever of the two is written last."""
    planned = recipes.run("cluster::plan", hosts_file(place, "a@[fd00::1] m.0\nb@[fd00::1] s0.0\n"), "firewall", "fd00::/8")
    for rule in ("ip6 saddr { fd00::1 } accept", "tcp dport { 3606, 3707 } counter drop", "ip6 saddr { fd00::/8 } accept",
                 "tcp dport { 3666, 3777 } counter drop"):
        require(planned.stdout.count(f" {rule}\n") == 2, f"not twice {rule!r} in {planned.stdout}{planned.stderr}")


def test_files_of_hosts_are_read_as_editors_save_them(place):
    """With a mark, in UTF-16, and with Windows' ends of lines."""
    path = hosts_file(place, GOOD)
    wanted = recipes.run("cluster::plan", path).stdout
    for encoding in ("utf-8-sig", "utf-16", "utf-16-le", "utf-16-be"):
        with open(path, "wb") as file:
            file.write(GOOD.replace("\n", "\r\n").encode(encoding))
        done = recipes.run("cluster::plan", path)
        require(done.stdout == wanted, f"{encoding}: {done.stderr or done.stdout}")
    for saved, said in ((b"a m.0\n# caf\xe9\n", ":2: byte 0xE9 is not utf-8"), (b"a m.0\0\n", ":1: a NUL")):
        with open(path, "wb") as file:
            file.write(saved)
        recipes.run("cluster::plan", path).refused(EXIT_USAGE, path + said)


def test_settings_and_hosts_are_read_as_people_write_them(place):
    """Without blanks, in capitals, with ~ and a trailing slash, IPv6 without brackets. ssh gets no brackets."""
    path = hosts_file(place, "Tree=~/madkv/\ndata =~/data/\nme@fd00::1 M.0 S0.0\n")
    plan = recipes.run("cluster::plan", path).succeeded()
    require(" s0.0 '[fd00::1]:3666' " in plan and " ~/data/backer\n" in plan, plan)
    write(place.path("ssh"), '#!/bin/sh\nshift 4\necho "$@" >&2\nexit 255\n')
    os.chmod(place.path("ssh"), 0o755)
    recipes.run("cluster::start", path, PATH=place.directory + ":" + os.environ["PATH"]).refused(
        EXIT_FAILED, "cannot be reached: me@fd00::1 cd ~/madkv/ && ")
    recipes.run("cluster::apply", hosts_file(place, "run = systemd\ndata = /srv\n" + GOOD)).refused(
        EXIT_USAGE, ":2: data is set, but systemd's units")
    recipes.run("cluster::apply", path, "--dry").refused(EXIT_USAGE, "flag is '--dry'; expected --dry_run", EXAMPLE)
    write(hosts_file(place, GOOD) + ".state", "{")
    recipes.run("cluster::plan", path).refused(EXIT_FAILED, ".state cannot be read")


def test_nodes_with_ipv6_addresses_hear_each_other(place):
    """They listen on the same kind of address that the others are given."""
    ports = [f"{port}/{peers}" for port, peers in zip(*[iter(local.free_ports(12))] * 2)]
    path = hosts_file(place, f"data = {place.path('data')}\n[::1] " + " ".join(
        f"{name}:{own}" for name, own in zip(("m.0", "m.1", "m.2", "s0.0", "s0.1", "s0.2"), ports)) + "\n")
    units = recipes.run("cluster::plan", path, "systemd").stdout
    require(f"API_LISTEN=[::]:{ports[3].split('/')[0]}\n" in units, f"planned {units}")
    lines = [shlex.split(line) for line in recipes.run("cluster::plan", path).stdout.splitlines()
             if line.startswith("just p3::service ")]
    with contextlib.ExitStack() as stack:
        for line in lines:
            stack.enter_context(running([os.path.join(local.ROOT, "tools", "course", "launch"), *line[1:]], cwd=local.ROOT))
        client = stack.enter_context(local.Client(lines[0][3]))
        require(client.call("PUT k v", timeout_s=WAIT_TIMEOUT_S) == ["PUT k not_found"], "a wrong answer")


def test_unreachable_host_is_told_before_anything_starts(place):
    """An ssh that reaches nobody; and one that reaches a host without the tree."""
    directory = place.path("bin")
    os.mkdir(directory)
    path = hosts_file(place, f"data = {place.path('data')}\n" + GOOD)
    for script, said in (("echo 'ssh: no route to host' >&2; exit 255",
                          "host 10.0.0.1 cannot be reached: ssh: no route to host"),
                         ("cd /; shift 5; exec sh -c \"$(echo \"$1\" | sed 's,^cd [^ ]*,cd /nowhere,')\"",
                          "host 10.0.0.1: ")):
        write(os.path.join(directory, "ssh"), f"#!/bin/sh\n{script}\n")
        os.chmod(os.path.join(directory, "ssh"), 0o755)
        done = recipes.run("cluster::start", path, PATH=directory + ":" + os.environ["PATH"])
        done.refused(EXIT_FAILED, said, "nothing was started")


def test_cluster_runs_on_several_machines(place):
    """Start, calls, a machine cut off, one slowed down, one unplugged; collect and stop."""
    if os.geteuid() != 0:
        raise Skip("machines of their own are network namespaces, which need root")
    need_network()
    # A process namespace as well: whatever happens in it, nothing of it outlives it.
    done = execute(["unshare", "--pid", "--fork", "--kill-child", "--mount-proc", "--", sys.executable, WORLD,
                    place.directory], joined=True, timeout=WORLD_LIMIT_S)
    for line in done.stdout.splitlines()[-30:]:
        say(line)
    require(done.status == EXIT_OK, f"it ended with {local.describe_status(done.status)}")
