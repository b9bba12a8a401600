"""Histories of `cas` and of locks through two front ends, while they and leaders die, and the cluster is resized."""

import contextlib
import itertools
import random
import time

from harness import IS_NIGHTLY, say
from madkv_consul.agent import index_of, two_agents, value_of
from madkv_http.web import BROKEN
from nodes import come_back
from lab import partitioning
from lab.checks import at_work, hold, kill, require, wait_until
from lab.load import REFUSED, Call, check_history, history_line
from lab.processes import write

RETRY_S = 0.02
NUMBERS = itertools.count()


class Caller:
    """Sends each request to either front end."""

    def __init__(self, agents):
        self.number = next(NUMBERS)
        self.chance = random.Random(self.number)
        self.links = [agent.consul() for agent in agents]
        self.calls = []

    def ask(self, method, path, body=None):
        """Returns the reply; REFUSED if the request has done nothing, and None if that is unknown."""
        link = self.chance.choice(self.links)
        try:
            reply = link.call(method, "/v1/" + path, body)
            if reply.status != 500:
                return reply
            outcome = REFUSED if reply.headers["MadKV-Outcome"] == "not_applied" else None
        except BROKEN as error:
            outcome = REFUSED if isinstance(error, ConnectionRefusedError) else None
            link.close()
        hold(RETRY_S)
        return outcome

    def insist(self, *request):
        """Repeats the request until it has an answer. Also returns whether an earlier try may have counted."""
        is_unsure, deadline = False, time.monotonic() + 120
        while (reply := self.ask(*request)) in (None, REFUSED):
            is_unsure |= reply is None
            require(time.monotonic() < deadline, f"no answer to {request}")
        return reply, is_unsure

    def note(self, began, call, result):
        """`call`: its kind, key and value."""
        self.calls.append(Call(self.number, began, result and time.monotonic_ns(), *call, result))
        if not result:
            self.number = next(NUMBERS)   # its call stays open


class Swapper(Caller):
    """To the checker, a `cas` that holds is a swap whose answer is known."""

    def read(self, key):
        began, (reply, _) = time.monotonic_ns(), self.insist("GET", f"kv/{key}")
        seen = "-" if reply.status == 404 else "=" + value_of(reply.done()[0])
        self.note(began, ("GET", key, None), seen)
        return seen, index_of(reply) if reply.status == 200 else 0

    def step(self):
        seen, index = self.read(key := f"{self.chance.choice('ab')}/k")
        value, began = f"c{self.number}.{len(self.calls)}", time.monotonic_ns()
        reply = self.ask("PUT", f"kv/{key}?cas={index}", value)
        if reply in (None, REFUSED):
            self.note(began, ("SWAP", key, value), reply)
        elif reply.done():
            self.note(began, ("SWAP", key, value), seen)
        else:
            self.note(began, ("SWAP", key, value), REFUSED)
            require(self.read(key)[1] > index, "a cas with the right index has got false")


class Holder(Caller):
    """To the checker, the lock is a key with its holder's session, or with "free"."""

    def __init__(self, agents):
        super().__init__(agents)
        self.session, self.tenures, self.refusals = None, [], []

    def look(self):
        began, (reply, _) = time.monotonic_ns(), self.insist("GET", "kv/lock")
        self.note(began, ("GET", "lock", None), "=" + reply.done()[0].get("Session", "free"))

    def step(self):
        self.session = self.session or self.insist("PUT", "session/create", {"TTL": "1h", "LockDelay": 0})[0].json["ID"]
        session, first = self.session, time.monotonic_ns()
        if not self.insist("PUT", f"kv/lock?acquire={session}")[0].done():
            self.refusals.append((first, time.monotonic_ns()))
            self.look()
            return
        self.note(first, ("SWAP", "lock", session), "=free")
        self.look()
        began, self.session = time.monotonic_ns(), self.chance.choice([None, session])
        reply, is_unsure = self.insist("PUT", f"kv/lock?release={session}" if self.session else
                                       f"session/destroy/{session}")
        require(reply.done() or is_unsure, "the holder's release has got false")
        self.note(began, ("SWAP", "lock", "free"), "=" + session)
        self.tenures.append((first, time.monotonic_ns()))


def judge(place, calls, holders):
    check_history(write(place.path("history"), "# madkv-history 1\n" + "".join(map(history_line, calls))))
    tenures = [tenure for one in holders for tenure in one.tenures]
    for began, end in (refusal for one in holders for refusal in one.refusals):
        require(any(first < end and began < last for first, last in tenures), "a free lock was refused")
    say(f"{len(calls)} calls, {sum(not call.result for call in calls)} of them unknown; {len(tenures)} tenures")


def test_consul_histories_of_cas_and_locks_are_linearizable_under_kills_and_a_resize(place):
    with two_agents(place, "--timeout", "1") as (cluster, agents):   # so that elections cause unknown outcomes
        swappers, holders = [Swapper(agents) for _ in range(4)], [Holder(agents) for _ in range(3)]
        began = time.monotonic_ns()
        holders[0].insist("PUT", "kv/lock")
        holders[0].note(began, ("PUT", "lock", "free"), "not_found")

        def progress():
            return (sum(call.op == "SWAP" and call.result not in (None, REFUSED)
                        for one in swappers for call in one.calls), sum(len(one.tenures) for one in holders))

        def go_on():
            goals = [count + 10 for count in progress()]
            wait_until("further", lambda: all(map(int.__ge__, progress(), goals)) or hold(0.1), 120)
        with contextlib.ExitStack() as work:
            for one in (*swappers, *holders):
                work.enter_context(at_work(one.step, 0.002 if IS_NIGHTLY else 0.03))
            go_on()
            for group in ("s0", "s1") * (4 if IS_NIGHTLY else 1):
                kill(cluster, dead := cluster.leader(group))
                for agent in agents:   # the first kill falls into the election
                    agent.kill()
                    agent.start()
                    go_on()
                come_back(cluster, dead)
            for count in (3, 1) if IS_NIGHTLY else (3,):
                partitioning.change(cluster, count)
                go_on()
        judge(place, [call for one in (*swappers, *holders) for call in one.calls], holders)
