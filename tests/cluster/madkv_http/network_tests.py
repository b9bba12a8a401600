"""madkv-http behind real proxies and a firewall."""

import collections
import contextlib
import functools
import random
import time
import uuid
from urllib.parse import quote

import pytest

from harness import IS_NIGHTLY, in_own_network, say
from madkv_http.proxies import caddy, nginx, proxy, traefik
from madkv_http.web import BROKEN, Front, Web, served
from nodes import come_back
from lab.checks import at_once, at_work, hold, kill, require, wait_until
from lab.guests import python_module
from lab.processes import execute

ODD_KEYS = ("/config/db", "cache/https://shop.example/cart", "a/../b", ".", "-", "a%2Fb;c?d#e\\f+g h\0")
TTL_S = 1.0
LOCK = f"/v1/locks/job?ttl_ms={round(TTL_S * 1000)}"


@pytest.mark.cases("configure", nginx=nginx, caddy=caddy)
def test_http_works_behind_a_proxy(place, configure):
    with served(place) as front, proxy(place, configure, front) as address, \
            proxy(place, configure, front, compresses=True) as compressing, contextlib.ExitStack() as stack:
        def connect(target=address):
            wait_until("routed", lambda: stack.enter_context(Web(target, False)).call("HEAD", "/live").status == 200)
            return stack.enter_context(Web(target))
        call, watch = connect().call, connect().send("GET", "/v1/watch?from_now=true")
        watch.until("current")
        for key in ODD_KEYS:
            call("PUT", "/v1/keys/-?name=" + quote(key, safe=""), "v").done()
            require(watch.event().data["key"] == key, f"{key!r} was written as another key")
        call("PUT", "/v1/keys/a.b/c-d_e:f~g", b"v" * (1 << 20)).done()
        require(watch.event().data["key"] == "a.b/c-d_e:f~g", "a plain path was rewritten")

        tag = connect(compressing).call("GET", "/v1/keys/a.b/c-d_e:f~g", Accept_Encoding="gzip").headers["ETag"]
        require(call("GET", "/v1/keys/a.b/c-d_e:f~g", If_None_Match=f'"1", {tag}').status == 304, f"{tag} is unknown")
        call("DELETE", "/v1/keys/a.b/c-d_e:f~g", If_Match=tag).done()

        # The proxy's closing is no release: a firewall may have cut the holder off.
        lock, holder = "/v1/locks/-?name=/job", connect()
        token = holder.send("POST", lock + "&ttl_ms=3600000").until("held").data["token"]
        holder.close()
        waiting = f"{lock}&id={uuid.uuid4()}&ttl_ms=3600000"
        wait_until("refused", lambda: call("PUT", waiting + "&wait_ms=300").status in (200, 409))
        require(call("DELETE", f"{lock}&token={token}").done()["found"], "the lock was released early")
        token = call("PUT", waiting + "&wait_ms=30000").done()["token"]
        call("PUT", f"{lock}&token={token}&ttl_ms=3600000").done()


@pytest.mark.long
def test_http_works_behind_traefik(place):
    """Debian lacks it."""
    test_http_works_behind_a_proxy(place, traefik)


class Contest:
    """Clients of one lock that follow the manual. Each has an address of its own, so that the firewall can pick it."""
    RULES = {"unheard reset": "ip daddr {} meta l4proto tcp reject with tcp reset", "drop": "ip saddr {} drop",
             "reset": "ip saddr {} meta l4proto tcp reject with tcp reset"}

    def __init__(self, addresses, chance):
        self.addresses, self.chance = addresses, chance
        self.terms = []     # (token, from when, until when a holder could work)
        self.fates = collections.Counter()

    def ask(self, source, method, path, timeout_s=30.0):
        """Makes one try by any route. Returns its start and its JSON, which is empty if none came."""
        began = time.monotonic()
        with contextlib.suppress(*BROKEN, ValueError), Web(self.chance.choice(self.addresses), False) as web:
            web.link.timeout, web.link.source_address = timeout_s, (source, 0)
            return began, web.call(method, path).json
        hold(0.02)
        return began, {}

    @contextlib.contextmanager
    def befalls(self, source, fate):
        table = "ip t" + source.replace(".", "_")
        if fate in self.RULES:
            execute(["nft", f"add table {table}; add chain {table} in {{ type filter hook input priority 0; }}; "
                            f"add rule {table} in {self.RULES[fate].format(source)}"]).succeeded()
        yield
        if fate in self.RULES:
            execute(["nft", f"delete table {table}"]).succeeded()
        self.fates[fate] += 1

    def wait_for_successor(self, token):
        wait_until("passed on", lambda: any(term[0] > token for term in self.terms[-20:]), 120)

    def play_turn(self, source, fate):
        """Takes the lock by short requests. Returns false if the scene could not be played."""
        turn, reply, is_certain = uuid.uuid4(), {}, True
        while "token" not in reply:
            began, reply = self.ask(source, "PUT", f"{LOCK}&id={turn}&wait_ms=700")
            is_certain &= "token" in reply or reply.get("error") == "taken"
            if reply.get("error") == "lost":
                return False
        token, since, until = int(reply["token"]), time.monotonic(), began + reply["deadline_ms"] / 1000
        with self.befalls(source, fate):
            for _ in range(1 if fate in ("death", "pause") else 4):
                hold(TTL_S / 4)
                began, reply = self.ask(source, "PUT", f"{LOCK}&token={token}", TTL_S / 4)
                until = began + reply["deadline_ms"] / 1000 if "token" in reply else until
                is_certain &= "token" in reply
            self.terms.append((token, since, min(until, time.monotonic()) if fate == "release" else until))
        if fate == "release":
            wait_until("released", lambda: "found" in self.ask(source, "DELETE", f"/v1/locks/job?token={token}")[1])
        if fate == "pause":
            self.wait_for_successor(token)
            for path in (f"/v1/keys/work?lock=job&token={token}", f"{LOCK}&token={token}"):
                require(self.ask(source, "PUT", path)[1].get("outcome") != "applied", f"{path} came late, and worked")
        if fate == "death" and is_certain:   # else a lost request may still renew it
            self.require_expiry(source, token)
        return fate != "death" or is_certain

    def require_expiry(self, source, token):
        """A younger key with the lock's TTL tells the store's own time, which stands still during a failover."""
        def outcome(method, path):
            reply = self.ask(source, method, path)[1]
            return reply.get("error", reply.get("outcome"))
        wait_until("set", lambda: outcome("PUT", f"/v1/keys/clock{token}?ttl_ms={round(TTL_S * 1000)}") == "applied")
        wait_until("expired", lambda: outcome("GET", f"/v1/keys/clock{token}") == "not_found" or hold(0.05))
        late = wait_until("decided", lambda: {outcome("PUT", f"/v1/keys/work?lock=job&token={token}")} &
                          {"applied", "fenced"})
        require(late == {"fenced"}, "a dead holder's lock has outlasted its TTL")

    def play_stream(self, source, fate, address):
        """Holds the lock by an open request, and works for as long as the manual allows."""
        with Web(address, False) as web:
            web.link.source_address = (source, 0)
            try:
                if web.send("POST", LOCK).head() != 200:
                    return False
                while (held := web.event()).name == "waiting":
                    continue
            except BROKEN:
                return False
            if held.name != "held":
                return False
            since = time.monotonic()
            with self.befalls(source, fate):
                until = web.deadline(held)
                with contextlib.suppress(*BROKEN):
                    while time.monotonic() < min(until, since + TTL_S):
                        web.socket.settimeout(max(until - time.monotonic(), 0.001))
                        if (event := web.event()).name != "held":
                            break
                        until = web.deadline(event)
                self.terms.append((int(held.data["token"]), since, min(until, time.monotonic())))
        return True

    def play_library(self, client):
        with contextlib.suppress(python_module().Error), client.lock("job", ttl=TTL_S) as lock:
            now = time.monotonic()
            if not lock.lost:
                self.terms.append((lock.token, now, now))

    def judge(self):
        terms = sorted(term for term in self.terms if term[1] <= term[2])
        for earlier, later in zip(terms, terms[1:]):
            require(earlier[0] < later[0] and earlier[2] < later[1], f"the terms {earlier} and {later} overlap")
        say(f"{len(terms)} terms; fates: {dict(self.fates)}")


@in_own_network
def test_http_holders_never_overlap_amid_resets_losses_proxies_pauses_and_kills(place):
    chance = random.Random(1)
    with place.cluster(1, 1, 3) as cluster, contextlib.ExitStack() as stack:
        fronts = [stack.enter_context(Front(place, "--manager_addrs", cluster.manager_addrs)) for _ in range(2)]
        proxies = [stack.enter_context(proxy(place, *pair)) for pair in zip((nginx, caddy), fronts)]
        client = stack.enter_context(python_module().Client(cluster.manager_addrs, notice=None))
        contest = Contest([front.address for front in fronts] + proxies, random.Random(2))
        scenes = [functools.partial(contest.play_turn, fate=fate)
                  for fate in ("release", "pause", "death", *Contest.RULES)]
        scenes += [functools.partial(contest.play_stream, fate=fate, address=way)
                   for fate in (Contest.RULES if IS_NIGHTLY else ["unheard reset"]) for way in contest.addresses[1:]]
        scenes *= 4 if IS_NIGHTLY else 1
        chance.shuffle(scenes)

        def play(source):
            with contextlib.suppress(IndexError):
                while scene := scenes.pop():
                    wait_until("played", functools.partial(scene, source), 240)

        def disturb():
            played = contest.fates.total()
            wait_until("further", lambda: contest.fates.total() >= played + 2 or not scenes, 240)
            dead, front = cluster.leader("s0"), chance.choice(fronts)
            if scenes:
                front.kill()
                kill(cluster, dead)
                front.start()
                come_back(cluster, dead)
        with at_work(functools.partial(contest.play_library, client), 0.05), at_work(disturb, 0.1):
            at_once(play, ["127.0.1.1", "127.0.1.2"])
        contest.judge()
