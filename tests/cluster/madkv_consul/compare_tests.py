"""Sends the same random requests to a real Consul and to MadKV, and compares the answers."""

import contextlib
import json
import random
import urllib.parse

from harness import IS_NIGHTLY, SEED, nobody, say
from madkv_consul.agent import NO_SESSION, Consul, index_of, need, operation, recipe, two_agents
from madkv_http.web import BROKEN
from lab import cluster as local
from lab.checks import hold, require, wait_until
from lab.processes import execute, running, write

LONG = "a/" + "x" * 357   # one byte short of what MadKV stores without a hash
KEYS = ["a", "a/", "a/b", "a/b/c", "a/bc", "a/d", "ab", "b/é", "b/c-d",
        *(LONG + end for end in ("/", "/b", "é", "é/b", "é/b/c", "é/b/d", "é/c", "xx/b"))]
PREFIXES = ["", "a", "a/", "a/b", "b/", "c", LONG, LONG + "é/", LONG + "é/b"]
VERBS = ["set", "cas", "lock", "unlock", "get", "get-tree", "check-index", "check-session", "check-not-exists",
         "delete", "delete-cas", "delete-tree"]


@contextlib.contextmanager
def real_consul(place):
    need("consul")
    address = nobody()
    ports = dict(zip(("server", "serf_lan"), local.free_ports(2)), http=int(address.split(":")[1]), dns=-1, grpc=-1,
                 serf_wan=-1)
    settings = write(place.path("consul.json"), json.dumps({"disable_update_check": True, "ports": ports}))
    with open(place.path("consul.log"), "wb") as log, Consul(address) as link, \
            running(["consul", "agent", "-dev", "-node=madkv", "-config-file", settings], stderr=log):
        def has_registered():
            with contextlib.suppress(*BROKEN):
                return b"passing" in link.call("GET", "/v1/health/node/madkv").body
            link.close()
            return hold(0.1)
        wait_until("started", has_registered)
        yield address, link


class Twins:
    """Makes requests in Consul's indexes and IDs, and translates them for MadKV."""

    def __init__(self, theirs, ours, log):
        self.links, self.log, self.chance = (theirs, ours), log, random.Random(SEED)
        self.indexes, self.sessions = {0: 0, 1: 1}, {NO_SESSION: NO_SESSION}
        self.newest, self.seen = {}, {}

    def session(self):
        return self.chance.choice([NO_SESSION, *list(self.sessions)[-3:] * 3])

    def index(self, key):
        return self.chance.choice([0, 1, *[self.newest.get(key, 0)] * 3])

    def step(self, is_first):
        """Consul 1.7 may crash after a transaction that writes a key and then deletes its tree."""
        pick, key = self.chance.choice, self.chance.choice(KEYS)
        verb = pick(VERBS if is_first else VERBS[:-1])
        return operation(verb, pick(PREFIXES) if "tree" in verb else key, pick([None, "x", "y"]), Flags=pick([0, 0, 7]),
                         Index=self.index(key), Session=pick(["", *[self.session()] * 9]))

    def request(self):
        """Returns the method, the path, the parameters and the body."""
        pick, key, prefix = self.chance.choice, self.chance.choice(KEYS), self.chance.choice(PREFIXES)
        condition = pick([{}, {}, {"cas": self.index(key)}, {"acquire": self.session()}, {"acquire": self.session()},
                          {"release": self.session()}, {"cas": 0, "acquire": NO_SESSION}][:pick([6, 6, 6, 7])])
        about = {"Name": pick(["", 'a "b"']), pick(["TTL", "ttl"]): pick(["1h", "1.5h", "1h", "9s", "25h"]),
                 "Behavior": pick(["", "release", "delete"]), "LockDelay": pick(["0s", 0, 0.5]), "Checks": []}
        return pick([
            *[("PUT", f"kv/{key}", {**condition, **pick([{}, {}, {"flags": 2**64 - 1}])}, pick(["", "x", "y"]))] * 8,
            *[("GET", f"kv/{key}", pick([{}, {}, {"raw": ""}, {"consistent": ""}, {"stale": ""}]), None)] * 4,
            *[("GET", f"kv/{prefix}", pick([{"recurse": ""}, {"recurse": ""}, {"keys": ""}, {},
                                            {"keys": "", "separator": pick(["/", "b", "/c"])}]), None)] * 5,
            *[("PUT", "txn", {}, [self.step(at == 0) for at in range(pick([0, 1, 1, 1, 2, 2, 4]))])] * 6,
            ("DELETE", f"kv/{key}", pick([{}, {"cas": self.index(key)}]), None),
            pick([("DELETE", f"kv/{prefix}", {"recurse": ""}, None), ("GET", "session/list", {}, None)]),
            ("PUT", "session/create", {}, about), ("PUT", f"session/destroy/{self.session()}", {}, None),
            pick([("PUT", f"session/renew/{self.session()}", {}, None),
                  ("GET", f"session/info/{self.session()}", {}, None)])])

    def translated(self, data, name=""):
        if isinstance(data, dict):
            return {field: self.translated(value, field) for field, value in data.items()}
        if isinstance(data, list):
            return [self.translated(item) for item in data]
        if name in ("cas", "Index"):
            return self.indexes[data]
        for theirs, ours in self.sessions.items() if isinstance(data, str) else ():
            data = data.replace(theirs, ours)
        return data

    def match(self, theirs, ours, name="", is_write=False):
        """An index that is new in Consul must be new in MadKV, and keep its place in the order."""
        if isinstance(theirs, dict):
            require(theirs.keys() == ours.keys(), "other fields")
            for field in theirs:
                # The page names this difference: the result of a write that changes nothing.
                if not (is_write and field == "ModifyIndex" and ours[field] in self.indexes.values() and
                        self.indexes.get(theirs[field]) != ours[field]):
                    self.match(theirs[field], ours[field], field, is_write)
            if "Key" in theirs and theirs["ModifyIndex"] in self.indexes:
                self.newest[theirs["Key"]] = theirs["ModifyIndex"]
        elif isinstance(theirs, list):
            require(len(theirs) == len(ours), "another length")
            for pair in zip(theirs, ours):
                self.match(*pair, "", is_write)
        elif name in ("CreateIndex", "ModifyIndex"):
            require(self.indexes.setdefault(theirs, ours) == ours, "another index")
        elif name == "ID":
            require(self.sessions.setdefault(theirs, ours) == ours, "another session")
        elif name == "What":
            require(self.translated(theirs).split("modify index")[0] == ours.split("modify index")[0], "other words")
        else:
            require(self.translated(theirs) == ours, f"another {name}")

    def match_header(self, url, theirs, ours):
        """The index must rise when the answer changes, and may never fall."""
        require(("X-Consul-Index" in theirs.headers) == ("X-Consul-Index" in ours.headers), "other headers")
        if "X-Consul-Index" in ours.headers:
            index, body = self.seen.get(url, (1, ours.body))
            require(index_of(ours) > index or (index_of(ours) == index and body == ours.body), "a stale index")
            self.seen[url] = index_of(ours), ours.body
            if ours.status == 200 and "kv/" in url and "recurse" not in url and "keys" not in url:
                self.match(index_of(theirs), index_of(ours), "ModifyIndex")

    def compare(self, request):
        method, path, parameters, body = request
        if path == "txn":   # so that `match` knows all indexes from before
            self.compare(("GET", "kv/", {"recurse": ""}, None))

        def ask(link, path, parameters, body):
            url = f"/v1/{urllib.parse.quote(path)}?{urllib.parse.urlencode(parameters)}"
            return url, link.call(method, url, json.dumps(body) if isinstance(body, list) else body)
        url, theirs = ask(self.links[0], path, parameters, body)
        _, ours = ask(self.chance.choice(self.links[1]), *self.translated([path, parameters, body]))
        print(request, f"\n  Consul: {theirs.status} {theirs.body}\n  MadKV: {ours.status} {ours.body}", file=self.log)
        require(theirs.status == ours.status, "another status")
        self.match_header(url, theirs, ours)
        if path == "session/list":   # the order of random IDs differs
            self.match(*(sorted(reply.json, key=lambda one: one["CreateIndex"]) for reply in (theirs, ours)))
        elif theirs.headers["Content-Type"] == "application/json":
            self.match(theirs.json, ours.json, is_write=path == "txn")
        elif ours.status in (200, 404) or b"session" in theirs.body:
            require(self.translated(theirs.body.decode()) == ours.body.decode(), "another text")


def test_consul_and_madkv_answer_random_requests_alike(place):
    with real_consul(place) as (_, theirs), two_agents(place, replicas=1) as (_, agents), \
            open(place.path("requests"), "w", encoding="utf-8") as log:
        twins = Twins(theirs, [agent.consul() for agent in agents], log)
        for _ in range(count := 20000 if IS_NIGHTLY else 5000):
            twins.compare(twins.request())
        ours = [twins.indexes[index] for index in sorted(twins.indexes)]
        require(ours == sorted(set(ours)), "the indexes have another order")
        say(f"{count} requests, {len(ours)} indexes and {len(twins.sessions)} sessions")


def test_consul_and_madkv_delay_a_lock_alike(place):
    with real_consul(place) as (_, theirs), two_agents(place, replicas=1) as (_, agents):
        def answers(link):
            ann, bob = link.session(LockDelay="1m", Behavior="delete"), link.session()
            return [link.put(f"kept?acquire={ann}"), link.put(f"given?acquire={ann}"), link.put(f"given?release={ann}"),
                    link.destroy(ann), link.entry("kept"), link.put(f"given?acquire={bob}"),
                    link.put(f"kept?acquire={bob}"), link.put(f"kept?acquire={NO_SESSION}"), link.put("kept"),
                    link.transact(operation("get", "none"), operation("lock", "kept", Session=bob)).json]
        require((expected := answers(theirs)) == (got := answers(agents[0].consul())), f"{got}, not {expected}")


def test_keys_move_in_from_consul_by_the_line_of_the_page(place):
    with real_consul(place) as (address, theirs), two_agents(place, replicas=1) as (_, agents):
        theirs.put("folder/")
        theirs.put("%C3%A9%20%3F%25?flags=18446744073709551615", bytes(range(256)) * 2048)
        theirs.put(f"locked?acquire={theirs.session()}", "v")
        for number in range(200):
            theirs.put(f"many/{number}", str(number))
        execute(["bash", "-eo", "pipefail", "-c", recipe("Moving in from Consul", agents[0]).replace(
            "OLD-HOST:8500", address)], timeout=120).succeeded()
        exports = [execute(["consul", "kv", "export", f"-http-addr={one}"], timeout=60).succeeded()
                   for one in (address, agents[1].consul_address)]
        require(exports[0] == exports[1] and len(json.loads(exports[1])) == 203, "the exports differ")
