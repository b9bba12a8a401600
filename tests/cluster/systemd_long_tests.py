"""`apply` with the real package, real systemd and real sshd. `just test-apply --only real_systemd` runs these.

The first run builds the package and fetches Debian, which takes some minutes.
"""

import os
import re

import pytest

from debian_machines import OPERATOR, USER, DebianMachines, on_debian
from harness import EXIT_FAILED, EXIT_UNHEALTHY
from lab.checks import require, wait_until
from lab.processes import read, write

BESIDE = ("madkv-redis", "madkv-http", "madkv-monitor", "madkv-backup")
DROP_IN = "[Service]\nLoadCredential=madkv.key:/etc/madkv/keys/admin.key"
ASK_UNITS = r"""python3 -c '
import socket, urllib.request
with socket.create_connection(("127.0.0.1", 6379)) as link:
    link.sendall(b"EVAL \"return redis.call(ARGV[1], KEYS[1])\" 1 fruit get\r\nQUIT\r\n")
    print(link.makefile().read())
print("HTTP:", urllib.request.urlopen("http://127.0.0.1:3680/v1/keys/fruit").read().decode())
print(urllib.request.urlopen("http://127.0.0.1:9466/metrics").read().decode())'"""

pytestmark = pytest.mark.long


def pid_of(machines, letter, name):
    return int(machines.shell(letter, f"systemctl show --value --property=MainPID madkv-server@{name}"))


def wait_healthy(machines):
    """With no help from `apply`."""
    wait_until("healthy", lambda: machines.execute(OPERATOR, "madkv-cluster status cluster.hosts").status == 0, 180)


def run_units_beside_the_nodes(machines):
    """With a key, as tools/docs/credentials.md says."""
    machines.shell(OPERATOR, f"scp keys/admin.key {machines.net.hosts['a']}:/etc/madkv/keys")
    for unit in BESIDE:
        folder = f"/etc/systemd/system/{unit}.service.d"
        machines.shell("a", f"mkdir {folder} && echo '{DROP_IN}' >{folder}/keys.conf")
    machines.shell("a", f"systemctl daemon-reload && systemctl start {' '.join(BESIDE)} && "
                        "test -f /var/lib/madkv-backup/*/manifest")
    wait_until("served by madkv-redis, madkv-http and madkv-monitor", lambda: re.search(
        r"^apple$.*^HTTP: apple$.*^madkv_healthy 1$", machines.execute("a", ASK_UNITS).stdout, re.M | re.S))


@on_debian
def test_empty_machines_become_a_service_under_real_systemd(place):
    """It grows from 3 to 5 replicas under load. systemd brings back a killed node, and the nodes of a machine that was
    rebooted or lost its power. One host is reached through sudo."""
    with DebianMachines(place, "abcde") as machines:
        def apply(letters):
            machines.describe(letters, 1)
            host = machines.net.hosts["b"]
            write(machines.file, read(machines.file).replace(host, f"{USER}@{host}"))
            return machines.run("apply", "--yes")
        client = apply("abc").rpartition("To call it: ")[2].strip()
        machines.shell(OPERATOR, f"{client} put fruit apple")
        blind = machines.execute(OPERATOR, f"{client.partition(' --key_file')[0]} get fruit")
        require(blind.status != 0 and "requires a key" in blind.stdout, blind.stdout)
        run_units_beside_the_nodes(machines)
        with machines.loaded():
            apply("abcde")
            require(machines.nodes_on("d") == machines.nodes_on("e") == 1, "the new servers do not run")
            killed = pid_of(machines, "d", "s0.3")
            machines.shell("d", f"kill -KILL {killed}")
            wait_until("restarted by systemd", lambda: pid_of(machines, "d", "s0.3") not in (0, killed))
            wait_healthy(machines)

            machines.run("stop", "s0.1")
            require(re.search(r"s0\.1 +\S+ +not running: .*ending", machines.run("status", status=EXIT_UNHEALTHY)),
                    "status does not name the stopped node")
            machines.run("start", "s0.1")
            machines.run("restart", "s0.1")
            log = machines.run("log", "s0.1", "0")
            require(len(re.findall(r"^2\d{3}-\d\d-\d\dT\d\d:.*listening on", log, re.M)) == 3, log)

            machines.reboot("a")
            wait_healthy(machines)
            machines.lose("c")
            machines.boot("c")
            wait_healthy(machines)
        require(machines.run("apply").startswith("Nothing to do"), "something is left")
        require(machines.shell(OPERATOR, f"{client} get fruit") == "apple\n", "the pair is lost")


@on_debian
def test_causes_and_data_are_found_under_real_systemd(place):
    """The commands name what kept a unit from starting, and see the data behind systemd's links."""
    with DebianMachines(place, "a") as machines:
        machines.describe("a", 1, "a")
        machines.shell("a", "mkdir /etc/madkv && echo MORE_FLAGS=--no_such_flag >/etc/madkv/cluster.env")
        said = machines.run("apply", "--yes", status=EXIT_FAILED)
        require(re.search("m.0 ended; its log's last line: .*--no_such_flag", said), said)
        machines.shell("a", "sed -i s/--no_such_flag// /etc/madkv/cluster.env")
        machines.apply("a", 1, "a")

        machines.run("stop")
        machines.shell("a", "mv /etc/madkv/keys/cluster.key . && ! systemctl start madkv-server@s0.0")
        said = machines.run("status", status=EXIT_UNHEALTHY)
        require(re.search(r"s0\.0 +\S+ +not running: .*CREDENTIALS", said), said)
        machines.shell("a", "systemctl stop madkv-server@s0.0 && mv cluster.key /etc/madkv/keys")

        machines.shell("a", "rm -r /var/lib/madkv")   # only links
        said = machines.run("apply", "--found", "--dry_run")
        require("start m.0" in said and "empty cluster" not in said, said)
        machines.run("start")


@on_debian
def test_old_files_lost_managers_and_more_managers_under_real_systemd(place):
    """Rebuilt directories must belong to the units' users. systemd restarts a manager on its emptied directory."""
    with DebianMachines(place, "abc") as machines:
        client = machines.apply("abc", 1, "a").rpartition("To call it: ")[2].strip()
        machines.shell(OPERATOR, f"{client} put fruit apple")
        state = read(machines.file + ".state")
        machines.shell("a", "tar cPf /root/old.tar /etc/madkv /var/lib/private/madkv/*/topology")
        machines.apply("abc", 1, "abc")
        machines.run("stop")
        write(machines.file + ".state", state)
        machines.shell("a", "tar xPf /root/old.tar")
        machines.shell("b", "rm -r /etc/madkv /var/lib/private/madkv/*/topology")
        machines.run("apply", "--yes")
        os.remove(machines.file + ".state")
        machines.shell("a", "systemctl stop madkv-manager@m.0 && rm -r /var/lib/private/madkv/m.0")
        machines.shell("b", "rm -r /var/lib/private/madkv/m.1/* && systemctl kill -s KILL madkv-manager@m.1")
        machines.run("apply", "--yes", "--rebuild")
        machines.reboot("b")
        wait_healthy(machines)
        require(machines.shell(OPERATOR, f"{client} get fruit") == "apple\n", "the pair is lost")
