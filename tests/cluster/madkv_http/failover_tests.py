"""madkv-http while leaders die, and while it dies itself."""

import contextlib
import itertools
import os
import random
import re
import shutil
import time

import pytest

from code_blocks import BLOCK, sections
from harness import IS_NIGHTLY, Skip, say
from madkv_http.web import BROKEN, Front, Web
from nodes import come_back
from lab.checks import at_work, hold, kill, require, wait_until
from lab.load import REFUSED, Call, check_history, history_line
from lab.processes import execute, read, running, write

RETRY_S = 0.02


class Caller:
    """Records random calls. A compare-and-set by If-Match counts as a swap whose answer is known."""
    numbers = itertools.count()

    def __init__(self, fronts):
        self.number = next(self.numbers)
        self.chance = random.Random(self.number)
        self.web = Web(fronts[self.number % len(fronts)].address, False)
        self.calls, self.seen = [], {}

    def ask(self, kind, key, value):
        path = f"/v1/keys/{key}?timeout_ms=500"   # so that elections cause unknown outcomes
        if kind == "SWAP":
            return self.web.txn({"op": "get", "key": key}, {"op": "put", "key": key, "value": value})
        if kind == "CAS":
            return self.web.call("PUT", path, value, If_Match=self.seen[key].headers["ETag"])
        return self.web.call(kind, path, value)

    def result_of(self, kind, key, reply):
        if kind == "GET":
            if reply.status == 200:
                self.seen[key] = reply
            return {200: "=" + reply.body.decode(), 404: "-"}.get(reply.status)
        if reply.json["outcome"] != "applied":
            return REFUSED if reply.json["outcome"] == "not_applied" else None
        if kind == "CAS":
            return "=" + self.seen[key].body.decode()
        if kind == "SWAP":
            return "=" + reply.json["results"][0]["value"] if reply.json["results"][0]["found"] else "-"
        return "found" if reply.json["found"] else "not_found"

    def step(self):
        key = f"k{self.chance.randrange(5)}"
        kind = self.chance.choice(["GET", "GET", "PUT", "SWAP", "DELETE", "CAS" if key in self.seen else "GET"])
        value = None if kind in ("GET", "DELETE") else f"c{self.number}.{len(self.calls)}"
        began, result = time.monotonic_ns(), None
        try:
            result = self.result_of(kind, key, self.ask(kind, key, value))
        except BROKEN as error:
            result = REFUSED if isinstance(error, ConnectionRefusedError) and kind != "GET" else None
            self.web.close()
            hold(RETRY_S)
        if result or kind != "GET":
            self.calls.append(Call(self.number, began, result and time.monotonic_ns(), kind.replace("CAS", "SWAP"),
                                   key, value, result))
        if not result:
            self.number = next(self.numbers)   # its call stays open


class Counter:
    """Adds with Idempotency-Keys, and tries the front ends in turn. A watcher of the sum resumes likewise."""

    def __init__(self, fronts):
        self.addresses = itertools.cycle([front.address for front in fronts])
        self.added, self.repeats, self.told, self.place = 0, 0, [], ""

    def add(self):
        while True:
            with contextlib.suppress(*BROKEN), Web(next(self.addresses), False) as web:
                reply = web.call("POST", "/v1/counters/sum?timeout_ms=200", Idempotency_Key=str(self.added))
                if reply.status < 500:
                    self.repeats += "repeated" in reply.done()
                    self.added += 1
                    return
            hold(RETRY_S)

    def follow(self):
        with contextlib.suppress(*BROKEN), Web(next(self.addresses), False) as web:
            web.send("GET", "/v1/watch?key=sum", Last_Event_ID=self.place).socket.settimeout(1)
            for _ in range(50):
                event = web.event()
                self.place = event.id or self.place
                self.told += [int(event.data["value"])] if "value" in event.data else []


def take_turn(front, turns):
    """Holds the lock over one renewal. If the stream breaks, the turn lasts as long as the last event allows."""
    began = end = held = None
    with contextlib.suppress(*BROKEN), Web(front.address, False) as web:
        web.send("POST", "/v1/locks/job?ttl_ms=1500")
        for _ in range(3):
            if (event := web.event()).name == "held":
                began, end, held = began or time.monotonic(), web.deadline(event), event
        end = end and min(end, time.monotonic())
    if held:
        turns.append((began, end, int(held.data["token"])))


def judge(place, front, calls, counter, turns):
    check_history(write(place.path("history"), "# madkv-history 1\n" + "".join(map(history_line, calls))))
    total = int(front.web().call("GET", "/v1/keys/sum").body)
    require(total == counter.added, f"{counter.added} additions made {total}")
    wait_until("told", lambda: counter.follow() or counter.told[-1] == total)
    require(counter.told == list(range(counter.told[0], total + 1)), f"the watcher was told {counter.told}")
    turns = sorted(turn for turn in turns if turn[0] < turn[1])
    for earlier, later in zip(turns, turns[1:]):
        require(earlier[1] <= later[0] and earlier[2] < later[2], f"the turns {earlier} and {later} overlap")
    say(f"{len(calls)} calls, {sum(not call.result for call in calls)} of them unknown; {total} additions, "
        f"{counter.repeats} of them repeated; {len(turns)} turns")


def test_http_history_is_linearizable_and_holders_never_overlap_under_kills(place):
    with place.cluster(1, 2, 3) as cluster, Front(place, "--manager_addrs", cluster.manager_addrs) as first, \
            Front(place, "--manager_addrs", cluster.manager_addrs) as second:
        fronts, turns = (first, second), []
        callers, counter = [Caller(fronts) for _ in range(4)], Counter(fronts)

        def progress():
            answered = sum(call.result not in (None, REFUSED) for one in callers for call in one.calls)
            return answered, counter.added, len(turns)

        def go_on():
            goals = [count + more for count, more in zip(progress(), (100, 10, 1))]
            wait_until("further", lambda: all(count >= goal for count, goal in zip(progress(), goals)) or hold(0.1),
                       120)
        first.web().call("PUT", "/v1/keys/sum", "0").done()
        with contextlib.ExitStack() as work:
            for step in (*(one.step for one in callers), counter.add, counter.follow,
                         *(lambda front=front: take_turn(front, turns) for front in fronts)):
                work.enter_context(at_work(step, 0.002 if IS_NIGHTLY else 0.02))
            go_on()
            for group in ("s0", "s1") * (4 if IS_NIGHTLY else 1):
                kill(cluster, dead := cluster.leader(group))
                for front in fronts:   # the first kill falls into the election
                    front.kill()
                    front.start()
                    go_on()
                come_back(cluster, dead)
        judge(place, first, [call for one in callers for call in one.calls], counter, turns)


@pytest.mark.cases("language,build,command", node=("Node", "node --check service.mjs", "node service.mjs"),
                   go=("Go", "go build -o service service.go", "./service"),
                   java=("Java", "javac Service.java", "java -Xshare:auto -XX:TieredStopAtLevel=1 Service"))
def test_http_programs_of_the_page_elect_and_follow_while_leaders_die(place, language, build, command):
    if shutil.which(build.split()[0]) is None:
        raise Skip(f"{build.split()[0]} is not installed")
    (kind, source), = BLOCK.findall(sections("http.md")[language])
    write(place.path(kind.split()[1]), source)
    execute(build.split(), cwd=place.directory, env={"GOCACHE": place.path("go"), "GOPROXY": "off"}).succeeded()
    with place.cluster(1, 1, 3) as cluster, Front(place, "--manager_addrs", cluster.manager_addrs) as front, \
            contextlib.ExitStack() as stack:
        os.environ["MADKV_HTTP_URL"] = f"http://{front.address}"
        programs = {name: stack.enter_context(running([*command.split(), name], cwd=place.directory,
                                                      stdout=stack.enter_context(open(place.path(name), "wb"))))
                    for name in ("ann", "bob")}

        def ticks(name):
            return re.findall(r"^tick (\d+) applied$", read(place.path(name)), re.M)

        def works(colour):
            """Returns the leader, once it has written and all programs have the new configuration."""
            before, web = {name: len(ticks(name)) for name in programs}, front.web()
            web.call("PUT", "/v1/keys/config?timeout_ms=60000", colour.encode()).done()
            wait_until(f"told {colour}",
                       lambda: all(f"config {colour}\n" in read(place.path(name)) for name in programs))
            return wait_until("led",
                              lambda: next((name for name in programs if len(ticks(name)) > before[name] + 1), None))
        works("red")
        kill(cluster, cluster.leader("s0"))
        works("green")
        front.kill()
        front.start()
        programs.pop(works('"blue"')).kill()
        survivor = works("black")
        require(not set(ticks("ann")) & set(ticks("bob")), "both have led with one token")
        require(int(ticks(survivor)[-1]) == max(map(int, ticks("ann") + ticks("bob"))), "the token has not risen")
