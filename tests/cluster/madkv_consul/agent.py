"""Starts madkv-http with Consul's port, and calls that port."""

import base64
import contextlib
import json
import os
import shutil

from code_blocks import BLOCK, sections
from harness import Skip, nobody, service_flags
from madkv_http.web import Front, Web
from lab.checks import require, wait_until
from lab.processes import read

PREFIX = "~consul/"
NO_SESSION = "11111111-2222-3333-4444-555555555555"


def operation(verb, key, value=None, **fields):
    encoded = {} if value is None else {"Value": base64.b64encode(value.encode()).decode()}
    return {"KV": {"Verb": verb, "Key": key, **encoded, **fields}}


def value_of(entry):
    return base64.b64decode(entry["Value"] or "").decode()


def index_of(reply):
    return int(reply.headers["X-Consul-Index"])


def require_refusal(reply, status, *words, outcome="not_applied"):
    require(reply.status == status and reply.headers["MadKV-Outcome"] == outcome and b"\n" not in reply.body and
            all(word in reply.body.decode() for word in words), f"expected {status} {outcome} {words}, not {reply}")


class Consul(Web):
    """One connection to Consul's routes."""

    def __init__(self, address):
        super().__init__(address, False)

    def get(self, key):
        return self.call("GET", f"/v1/kv/{key}")

    def entry(self, key):
        """Returns None if there is no such key."""
        reply = self.get(key)
        return None if reply.status == 404 else reply.done()[0]

    def put(self, key, value=""):
        return self.call("PUT", f"/v1/kv/{key}", value).done()

    def delete(self, key):
        return self.call("DELETE", f"/v1/kv/{key}").done()

    def transact(self, *operations):
        return self.call("PUT", "/v1/txn", json.dumps(operations))

    def fill(self, keys, verb="set", **fields):
        for first in range(0, len(keys), 128):
            self.transact(*(operation(verb, key, **fields) for key in keys[first:first + 128])).done()

    def session(self, **fields):
        return self.call("PUT", "/v1/session/create", {"TTL": "1h", "LockDelay": "0s", **fields}).done()["ID"]

    def destroy(self, session):
        return self.call("PUT", f"/v1/session/destroy/{session}").done()


class Agent(Front):
    """A madkv-http that has Consul's port."""

    def __init__(self, place, *flags):
        self.consul_address = nobody()
        super().__init__(place, "--consul_listen", self.consul_address, *flags)

    def start(self):
        before = read(self.log).count("HTTP") if os.path.exists(self.log) else 0
        super().start()
        wait_until("serving", lambda: read(self.log).count("HTTP") > before)
        return self

    __enter__ = start

    def consul(self):
        """A connection that is closed after the program has ended, at the latest."""
        return self._stack.enter_context(Consul(self.consul_address))

    def block(self, path, wait="50s"):
        """Sends a blocking query with the path's present index, and returns its connection."""
        link = self.consul()
        index = index_of(link.call("GET", path))
        return link.send("GET", f"{path}{'&' if '?' in path else '?'}index={index}&wait={wait}")


@contextlib.contextmanager
def served(place, *flags):
    """One front end before one server in memory."""
    with service_flags() as store, Agent(place, *store, *flags) as agent:
        yield agent


@contextlib.contextmanager
def two_agents(place, *flags, partitions=2, replicas=3):
    """Gives a cluster, and two front ends before it."""
    with place.cluster(1, partitions, replicas) as cluster, \
            Agent(place, "--manager_addrs", cluster.manager_addrs, *flags) as first, \
            Agent(place, "--manager_addrs", cluster.manager_addrs, *flags) as second:
        yield cluster, (first, second)


def recipe(heading, agent):
    """The first code block below that heading of the page, with the front end's address."""
    return BLOCK.findall(sections("consul.md")[heading])[0][1].replace("127.0.0.1:8500", agent.consul_address)


def need(*programs):
    """Skips the test without these programs, and keeps them from asking for updates."""
    os.environ["CHECKPOINT_DISABLE"] = "1"
    for program in programs:
        if shutil.which(program) is None:
            raise Skip(f"{program} is not installed; conda-forge has it")
