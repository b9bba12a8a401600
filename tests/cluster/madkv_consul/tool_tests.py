"""Vault, OpenTofu, Traefik and Consul's command line, with the page's configurations, while leaders die."""

import contextlib
import json
import os
import shlex
import time

from harness import nobody, run, say
from madkv_consul.agent import Agent, need, recipe, two_agents
from madkv_http.web import BROKEN, Web
from moment_tests import Follower, now_ms, stamp
from nodes import come_back
from lab.checks import hold, kill, require, wait_until
from lab.processes import execute, read, running, wait_listening, write

LIMIT_S = 180.0


def kill_leaders(cluster):
    for group in ("s0", "s1"):
        kill(cluster, dead := cluster.leader(group))
        come_back(cluster, dead)


@contextlib.contextmanager
def followed(place):
    with two_agents(place) as (cluster, agents):
        with Follower(place, cluster) as follower:
            yield cluster, agents, follower


def note_moment(follower):
    """Returns a time that restores the present."""
    follower.catch_up()
    moment = stamp(now_ms())
    follower.catch_up()
    return moment


def restore_prefix(cluster, agent, follower, moment, key="tofu/shop/"):
    line = recipe("Getting a deleted state back", agent).replace("/var/lib/madkv-follow", follower.path)
    program, *words = shlex.split(line.replace("1m ago", moment).replace("tofu/shop/", key))
    run(program, ["--manager_addrs", cluster.manager_addrs, *words]).succeeded()


@contextlib.contextmanager
def restored(place, follower, moment):
    """Gives a front end before a new cluster that has all data of that moment."""
    with place.cluster(1, 1, 1) as cluster:
        run("madkv-admin", ["--manager_addrs", cluster.manager_addrs, "restore", follower.path, "--until",
                            moment]).succeeded()
        with Agent(place, "--manager_addrs", cluster.manager_addrs) as agent:
            yield agent


class Tofu:
    """A working directory. An `apply` waits until the file `go` exists."""

    def __init__(self, place, name, agent):
        os.mkdir(place.path(name))
        self.command = ["tofu", f"-chdir={place.path(name)}"]
        write(place.path(f"{name}/main.tf"), recipe("OpenTofu", agent) + """
            variable "colour" {}
            variable "padding" { default = 0 }
            output "colour" { value = var.colour }
            output "padding" { value = [for i in range(var.padding) : format("%020000d", i)] }
            resource "terraform_data" "paint" {
              triggers_replace = var.colour
              provisioner "local-exec" { command = "touch ../began; until [ -e ../go ]; do sleep 0.1; done" }
            }""")
        self.call("init").succeeded()

    def call(self, *words):
        return execute([*self.command, *words], timeout=LIMIT_S)

    def applying(self, colour, *more):
        return ["apply", "-auto-approve", "-no-color", f"-var=colour={colour}", *more]

    def colour(self):
        return json.loads(self.call("output", "-json").succeeded()).get("colour", {}).get("value")


def test_opentofu_keeps_its_state_and_its_lock_and_works_after_a_restore(place):
    need("tofu")
    os.environ["HOME"] = place.directory
    with followed(place) as (cluster, agents, follower):
        ann, bob = Tofu(place, "ann", agents[0]), Tofu(place, "bob", agents[1])
        with running([*ann.command, *ann.applying("red")]) as first:
            wait_until("applying", lambda: os.path.exists(place.path("began")), LIMIT_S)
            kill_leaders(cluster)
            require("state lock" in bob.call(*bob.applying("blue")).stderr, "a second run was not refused")
            write(place.path("go"), "")
            require(first.wait(LIMIT_S) == 0 and bob.colour() == "red", "the first run has failed")
        for padding in (30, 400):   # a state of two values, and one of 8 MB
            bob.call(*bob.applying("red", f"-var=padding={padding}")).succeeded()
            require(len(json.loads(ann.call("output", "-json", "padding").succeeded())) == padding, "a part is lost")
        moment = note_moment(follower)
        require(agents[0].consul().delete("tofu/?recurse") and bob.colour() is None, "the state is still there")
        restore_prefix(cluster, agents[0], follower, moment)
        require(ann.colour() == "red", "the state has not come back")
        bob.call(*bob.applying("green")).succeeded()
        require(ann.colour() == "green", "the restored state takes no change")
    with restored(place, follower, moment) as agent:
        eve = Tofu(place, "eve", agent)
        require(eve.colour() == "red", "not the state of that moment")
        eve.call(*eve.applying("black")).succeeded()


class Vault:
    """One server."""

    def __init__(self, place, name, agent):
        self.address, self.log, self.token = nobody(), place.path(f"{name}.log"), ""
        self.file = write(place.path(f"{name}.hcl"), recipe("Vault", agent) + f"""
            disable_mlock = true
            api_addr = "http://{self.address}"
            listener "tcp" {{
              address = "{self.address}"
              cluster_address = "{(peers := nobody())}"
              tls_disable = true
            }}
            cluster_addr = "https://{peers}"
            """)

    @contextlib.contextmanager
    def running(self, keys=None):
        with open(self.log, "ab") as log, \
                running(["vault", "server", "-config", self.file], stdout=log, stderr=log) as process:
            wait_listening(process, self.address, f"Vault does not serve: see {self.log}")
            if keys:
                self.unseal(keys)
            yield process

    def call(self, method, path, body=None):
        with Web(self.address, False) as web:
            return web.call(method, f"/v1/{path}", body, X_Vault_Token=self.token)

    def unseal(self, keys):
        self.token = keys["root_token"]
        self.call("PUT", "sys/unseal", {"key": keys["keys"][0]}).done()

    def wait_active(self):
        wait_until("active", lambda: self.call("GET", "sys/health").status == 200 or hold(0.2), LIMIT_S)

    def set_up(self):
        keys = self.call("PUT", "sys/init", {"secret_shares": 1, "secret_threshold": 1}).done()
        self.unseal(keys)
        self.wait_active()
        require(self.call("POST", "sys/mounts/kv", {"type": "kv"}).status == 204, "not mounted")
        return keys

    def keep_deep_secret(self):
        """Version 2 of the engine makes a key of about 60 bytes for each part of the path."""
        self.call("POST", "sys/mounts/secret", {"type": "kv-v2"})
        folder = "/".join("abcdefghij")
        wait_until("written", lambda: self.call("PUT", f"secret/data/{folder}/db", {"data": {"a": "b"}}).status == 200)
        require(self.call("GET", f"secret/data/{folder}/db").done()["data"]["data"] == {"a": "b"} and
                self.call("LIST", f"secret/metadata/{folder}").done()["data"]["keys"] == ["db"], "the secret is lost")

    def swap(self, old, new):
        """Requires the secret to have the old value, and writes the new one."""
        self.wait_active()
        require(self.call("GET", "kv/db").json.get("data", {}).get("password") == old, f"the secret is not {old}")
        require(self.call("PUT", "kv/db", {"password": new}).status == 204, "the secret was not written")


def test_vault_has_a_standby_and_works_after_a_restore(place):
    need("vault")
    os.environ["HOME"] = place.directory
    with followed(place) as (cluster, agents, follower):
        ann, bob = Vault(place, "ann", agents[0]), Vault(place, "bob", agents[1])
        with ann.running() as active:
            keys = ann.set_up()
            with bob.running(keys):
                ann.swap(None, "red")
                ann.keep_deep_secret()
                kill_leaders(cluster)
                require(bob.call("GET", "sys/health").status == 429, "the second Vault is no standby")
                ann.swap("red", "green")
                active.kill()
                began = time.monotonic()
                bob.swap("green", "blue")
                say(f"the standby has taken over after {time.monotonic() - began:.0f} s")
                moment = note_moment(follower)
                bob.swap("blue", "wrong")
        agents[0].consul().delete("vault/?recurse")
        restore_prefix(cluster, agents[0], follower, moment, "vault/")
        with ann.running(keys):
            ann.swap("blue", "black")
        require(not any("refused" in read(agent.log) for agent in agents), "Vault has used a route that is refused")
    with restored(place, follower, moment) as agent, (eve := Vault(place, "eve", agent)).running(keys):
        eve.swap("blue", "white")


def test_vault_lists_a_folder_of_100000_keys(place):
    need("vault")
    os.environ["HOME"] = place.directory
    with place.cluster(1, 2, 3) as cluster, Agent(place, "--manager_addrs", cluster.manager_addrs) as agent, \
            (vault := Vault(place, "ann", agent)).running():
        vault.set_up()
        vault.swap(None, "red")
        link = agent.consul()
        secret, = (key for key in link.get("vault/logical/?keys").done() if key.endswith("/db"))
        link.fill([f"{secret}{number}" for number in range(99999)], value="v" * 200)   # a list decrypts nothing
        began = time.monotonic()
        require(len(set(vault.call("LIST", "kv/").done()["data"]["keys"])) == 100000, "keys are missing")
        say(f"Vault has listed 100,000 keys in {time.monotonic() - began:.2f} s")


def test_traefik_follows_its_routes(place):
    need("traefik")
    address = nobody()
    with two_agents(place) as (cluster, agents):
        settings = write(place.path("traefik.yml"), recipe("Traefik", agents[0]) + f"""entryPoints:
            web: {{address: "{address}"}}\nglobal: {{checkNewVersion: false, sendAnonymousUsage: false}}\n""")

        def status_of(path):
            with contextlib.suppress(*BROKEN), Web(address, False) as web:
                return web.call("GET", path).status
            return None
        with running(["traefik", "--configFile", settings]):
            link = agents[1].consul()
            link.put("traefik/http/services/kv/loadbalancer/servers/0/url", f"http://{agents[1].address}")
            link.put("traefik/http/routers/kv/service", "kv")
            for served, other in (("/live", "/ready"), ("/ready", "/live")):
                agents[1].consul().put("traefik/http/routers/kv/rule", f"Path(`{served}`)")
                wait_until("routed",
                           lambda paths=(served, other): list(map(status_of, paths)) == [200, 404] or hold(0.2))
                kill_leaders(cluster)


def test_consul_lock_runs_jobs_one_at_a_time(place):
    need("consul")
    job = "mkdir inside && sleep 0.5 && rmdir inside && echo done >> jobs"
    with two_agents(place) as (cluster, agents), contextlib.ExitStack() as stack:
        jobs = [stack.enter_context(running(["consul", "lock", "-child-exit-code", f"-http-addr={agent.consul_address}",
                                             "job", job], cwd=place.directory)) for agent in agents * 3]
        wait_until("begun", lambda: os.path.exists(place.path("jobs")))
        kill_leaders(cluster)
        require([one.wait(LIMIT_S) for one in jobs] == [0] * 6, "a job has failed")
        require(read(place.path("jobs")) == "done\n" * 6, "not all jobs have run")
