"""madkv-redis --engine while owners, engines and leaders die."""

import collections
import contextlib
import itertools
import os
import signal

from harness import in_own_network, nobody, say, service_flags
from madkv_redis.engine import OFTEN, SHORT_LEASE, STEADY, WAS_OWNER, Engine, Retrying, store_of
from madkv_redis.redis_history_tests import Lines
from lab.checks import at_work, kill, require, wait_until
from lab.cluster import pause_child
from lab.load import judged_load
from lab.processes import execute

WORKERS = 10
PRODUCERS = 3
JOBS_BETWEEN_KILLS = 50
CALLS = 150
PAGE = bytes(range(256)) * 40
RESET = """table ip breaks {
    chain input {
        type filter hook input priority 0
        tcp %s %s tcp flags & psh == psh counter reject with tcp reset
    }
}
"""


class Queue:
    """Producers and blocked workers at work. Each repeats a command that got no reply, as queue programs do.
    Readers leave gaps among the recorded replies, and a read goes before each push."""

    def __init__(self, members):
        self.members = members
        self.pushed, self.popped = [], []
        self._numbers = itertools.count()

    @contextlib.contextmanager
    def at_work(self):
        """In the end all jobs are popped."""
        self.members[0].call("SET", "page", PAGE)
        with contextlib.ExitStack() as workers:
            for member in itertools.islice(itertools.cycle(self.members), WORKERS):
                client = workers.enter_context(Retrying(member))
                workers.enter_context(at_work(lambda client=client: self._pop(client)))
            with contextlib.ExitStack() as producers:
                for member in itertools.islice(itertools.cycle(self.members), PRODUCERS):
                    client = producers.enter_context(Retrying(member))
                    producers.enter_context(at_work(lambda client=client: self._push(client)))
                for member in self.members:
                    client = producers.enter_context(Retrying(member))
                    producers.enter_context(at_work(
                        lambda client=client: require(client.call("GET", "page") == PAGE, "a read went wrong")))
                yield self
            wait_until("emptied", lambda: self.members[0].call("LLEN", "queue") == 0)
            workers.callback(self.members[0].call, "LPUSH", "end", *range(100 * WORKERS))

    def _push(self, client):
        job = b"%d" % next(self._numbers)
        echo, length = client.calls([["ECHO", job], ["LPUSH", "queue", job]])
        require(echo == job and isinstance(length, int), f"a push was answered {echo} and {length}")
        self.pushed.append(job)

    def _pop(self, client):
        found = client.call("BRPOP", "queue", "end", 1)  # the second list only lets the workers end soon
        if found and found[0] == b"queue":
            self.popped.append(found[1])

    def wait(self, count):
        """Until so many more jobs have arrived."""
        goal = len(self.popped) + count
        wait_until(f"{count} jobs further", lambda: len(self.popped) >= goal)

    def require_each_once(self):
        """Of the jobs whose push was answered."""
        pushed, popped = collections.Counter(self.pushed), collections.Counter(self.popped)
        require(pushed == popped, f"lost: {list(pushed - popped)}; doubled: {list(popped - pushed)}")


def kill_owners_under_workers(engine, bystanders, kills):
    """The workers use `bystanders`, which are never killed. If one of these is the owner, its Redis is."""
    killed = engines = 0
    with Queue(bystanders).at_work() as queue:
        while killed < kills:
            queue.wait(JOBS_BETWEEN_KILLS)
            owner = engine.owner()
            if owner in bystanders:
                owner.kill_engine()
                engines += 1
            else:
                owner.kill()
                owner.start()
                killed += 1
        queue.wait(JOBS_BETWEEN_KILLS)
    queue.require_each_once()
    say(f"{len(queue.popped)} jobs arrived once each; {killed} owners and {engines} engines were killed")


def test_engine_gives_each_job_to_one_worker_while_owners_are_killed(place):
    """engine_long_tests.py does it fifty times."""
    with place.cluster(1, 1, 3) as cluster, Engine(place, store_of(cluster), *SHORT_LEASE, **OFTEN) as engine:
        engine.add()
        engine.owner()
        engine.add()
        kill_owners_under_workers(engine, [engine.add()], 3)


@in_own_network
def test_engine_gives_each_job_to_one_worker_when_a_link_breaks(place):
    """The owner stays; a firewall resets the link at one end and then at the other."""
    link = nobody()
    with place.cluster(1, 1, 1) as cluster, Engine(place, store_of(cluster), *STEADY) as engine:
        owner = engine.add("--engine_listen", link)
        engine.owner()
        other = engine.add()
        with Queue([other]).at_work() as queue:
            for end in ("sport", "dport") * 2:
                queue.wait(JOBS_BETWEEN_KILLS)
                before = other.log().count("forwarding to")
                execute(["nft", "-f", "-"], stdin=RESET % (end, link.split(":")[1])).succeeded()
                wait_until("reset", lambda: "packets 0 " not in execute(["nft", "list", "table", "breaks"]).succeeded())
                execute(["nft", "delete", "table", "breaks"]).succeeded()
                wait_until("linked again", lambda before=before: other.log().count("forwarding to") > before)
            queue.wait(JOBS_BETWEEN_KILLS)
        queue.require_each_once()
        require(WAS_OWNER not in owner.log(), owner.log())


def test_engine_owner_that_was_stopped_answers_nothing_from_its_old_state(place):
    """Meanwhile another one takes over, takes a snapshot, and deletes the records that the first would write next."""
    with service_flags() as store, Engine(place, store, *STEADY, **OFTEN, MADKV_ENGINE_KEEP_MS="0") as engine:
        old = engine.add()
        with old.speaker() as reader, old.speaker() as writer:
            require(writer.call("SET", "k", "old") == "OK" and reader.call("GET", "k") == b"old", "no service")
            first = engine.keys("r")
            new = engine.add()
            pause_child(old.process.pid)
            engine.expire_lease()
            with Retrying(new) as client:
                wait_until("rid of the first records",
                           lambda: all(client.call("SET", "k", "new") for _ in range(30))
                           and min(engine.keys("r"), default="") > first[-1][:-5] + "9")
            reader.send("GET", "k")
            writer.send("SET", "k", "stale")
            os.kill(old.process.pid, signal.SIGCONT)
            said = reader.answers.read() + writer.answers.read()
            require(said == b"", f"the old owner answered {said}")
        old.wait_says("the lease has expired")
        require(old.call("GET", "k") == b"new" == new.call("GET", "k"), "the old owner has written")


class RetryingLines(Lines):
    """Makes the calls of a Load through one member."""

    def __init__(self, member):
        super().__init__(member.port)
        self.close()
        self.speaker = Retrying(member)

    def _scan(self, first, last):
        """By KEYS: a cursor of SCAN does not outlast a takeover."""
        keys = sorted(key for key in self.ask("KEYS", "*") if first.encode() <= key <= last.encode())
        pairs = zip(keys, self.ask("MGET", *keys) if keys else [])
        return [f"SCAN {first} {last} BEGIN", *(f"  {key.decode()} {value.decode()}" for key, value in pairs if value),
                "SCAN END"]


class Spread:
    """What a Load wants of a cluster: each client uses the next member."""

    def __init__(self, members):
        self.members = itertools.cycle(members)

    def client(self, **_):
        """One more client."""
        return RetryingLines(next(self.members))


def test_engine_calls_are_linearizable_while_owners_engines_and_leaders_die(place):
    """Through three processes. A client repeats each call that got no reply, so the history also shows that such a
    call had no effect."""
    with place.cluster(1, 1, 3) as cluster, Engine(place, store_of(cluster), *SHORT_LEASE, **OFTEN) as engine:
        members = [engine.add() for _ in range(3)]
        victim = engine.add()
        with judged_load(place, Spread(members), clients=6, fresh=0.05) as load:
            load.wait(CALLS)
            engine.owner().kill_engine()
            load.wait(CALLS)
            kill(cluster, cluster.leader("s0"))
            load.wait(CALLS)
            stopped = engine.owner()
            os.kill(stopped.process.pid, signal.SIGSTOP)
            engine.owner(other_than=stopped)
            load.wait(CALLS)
            os.kill(stopped.process.pid, signal.SIGCONT)
            load.wait_each(10)
            for _ in range(4):  # the next owner is chance
                if (owner := engine.owner()) is victim:
                    break
                owner.kill_engine()
            victim.kill()
            load.wait_each(10)
