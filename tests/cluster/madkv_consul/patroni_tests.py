"""The distribution's Patroni and PostgreSQL, with the page's configuration."""

import contextlib
import glob
import json
import os
import shutil

from harness import Skip, need_network, nobody
from madkv_consul.agent import recipe, two_agents, value_of
from nodes import come_back
from lab import cluster as local
from lab.checks import hold, kill, require, wait_until
from lab.processes import execute, read, running, write

LIMIT_S = 180.0
# Each node has processes of its own, which all die with the first one, as on a host. PostgreSQL refuses to be root.
APART = ["unshare", *([] if os.geteuid() == 0 else ["--map-root-user"]), "--pid", "--ipc", "--fork", "--kill-child",
         "--mount-proc", "--", "unshare", "--map-user=65534", "--map-group=65534", "--"]


def find_postgresql():
    found = glob.glob(f"{local.ROOT}/.build/rivals/usr/lib/postgresql/*/bin")
    if not found or shutil.which("patroni") is None:
        raise Skip("Patroni or PostgreSQL is missing: run tools/deps test")
    return found[0]


class Node:
    """One Patroni with its PostgreSQL."""

    def __init__(self, place, name, agent):
        self.name, self.address, self.log, api = name, nobody(), place.path(f"{name}.log"), nobody()
        self.programs = find_postgresql()
        settings = {
            "scope": "db", "name": name, "restapi": {"listen": api, "connect_address": api},
            "watchdog": {"mode": "off"},
            "bootstrap": {"dcs": {"ttl": 30, "loop_wait": 1, "retry_timeout": 14},
                          "initdb": ["no-sync", {"locale": "C"}, {"auth": "trust"}]},
            "postgresql": {
                "listen": self.address, "connect_address": self.address, "data_dir": place.path(name),
                "bin_dir": self.programs, "pgpass": place.path(f"{name}.pgpass"),
                "basebackup": [{"checkpoint": "fast"}],
                "parameters": {"unix_socket_directories": "", "fsync": "off", "shared_buffers": "8MB", "jit": "off",
                               "dynamic_shared_memory_type": "mmap"},
                "authentication": {"superuser": {"username": "postgres"}, "replication": {"username": "copier"}}}}
        self.file = write(place.path(f"{name}.yml"), recipe("Patroni", agent) +
                          "".join(f"{key}: {json.dumps(value)}\n" for key, value in settings.items()))

    @contextlib.contextmanager
    def running(self):
        with open(self.log, "ab") as log, running([*APART, "patroni", self.file], stdout=log, stderr=log) as process:
            try:
                yield process
            except Exception:
                print(read(self.log)[-3000:])
                raise

    def sql(self, text):
        host, port = self.address.split(":")
        return execute([f"{self.programs}/psql", "-h", host, "-p", port, "-U", "postgres", "-XAtc", text],
                       timeout=LIMIT_S).stdout.strip()

    def wait_for(self, text, answer):
        wait_until(f"{answer} at {self.name}", lambda: self.sql(text) == answer or hold(0.5), LIMIT_S)

    def wait_rounds(self, count):
        """Until Patroni has renewed its lock so often."""
        words = "the leader with the lock"
        goal = read(self.log).count(words) + count
        wait_until("renewed", lambda: read(self.log).count(words) >= goal or hold(0.2), LIMIT_S)


def test_patroni_keeps_its_primary_when_madkv_fails_over_and_promotes_when_the_primary_dies(place):
    need_network()
    with two_agents(place) as (cluster, agents):
        ann, bob = Node(place, "ann", agents[0]), Node(place, "bob", agents[1])

        def entry(name):
            return agents[1].consul().entry(f"service/db/{name}")
        with ann.running() as primary:
            ann.wait_rounds(1)
            require(ann.sql("create table t as select 7") == "SELECT 1", "the primary takes no write")
            with bob.running():
                bob.wait_for("select pg_is_in_recovery(), * from t", "t|7")
                lock = entry("leader")
                for group in ("s0", "s1"):
                    kill(cluster, dead := cluster.leader(group))
                    ann.wait_rounds(3)
                    come_back(cluster, dead)
                require(entry("leader") == lock and "demot" not in read(ann.log), "it has stepped down")
                require(ann.sql("insert into t values (8)") == "INSERT 0 1", "the primary takes no write")
                bob.wait_for("select pg_is_in_recovery(), count(*) from t", "t|2")
                primary.kill()
                bob.wait_for("select pg_is_in_recovery(), count(*) from t", "f|2")
                require(value_of(entry("leader")) == "bob", "the new primary lacks the lock")
                require(entry("members/ann") is None, "the dead member is still listed")
        require(not any("refused" in read(agent.log) for agent in agents), "Patroni has used a route that is refused")
