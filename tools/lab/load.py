"""Load: concurrent clients, random calls on a few shared keys, and the history of it all.

    with Load(cluster, place.path("history")) as load:
        load.wait(1000)              # until 1,000 more calls are answered
        ... break something ...
        load.wait(1000)
    load.judge()                     # madkv-check: linearizable, and every call answered

Each client is a madkv-client process driven over its pipes by a thread of its own. Every value is
unique, made of the client and the number of its call, so that the checker knows whose write a read
saw. Times are CLOCK_MONOTONIC nanoseconds, taken before the call is written to the pipe and after
its whole answer is read. The history is written whatever happens, so that a failed test keeps it.

What stops a load is a count of calls, never time; the limits here only end a test that hangs.
"""

import collections
import contextlib
import random
import subprocess
import threading
import time

from lab import cluster as local
from lab.checks import Failure, require, wait_until
from lab.processes import execute

CALL_LIMIT_S = 120.0      # one call, through any fault of these tests
WAIT_LIMIT_S = 120.0      # for the calls that a test waits for
END_LIMIT_S = 120.0       # for the last call of each client
CHECK_LIMIT_S = 300.0     # for madkv-check

MIX = {"PUT": 30, "SWAP": 25, "GET": 30, "DELETE": 10, "SCAN": 5}
REFUSED = "refused"       # result of a write that changed nothing

Call = collections.namedtuple("Call", "client invoke_ns return_ns op key argument result")


def parse(op, key, argument, lines):
    """Result field of the history for an answer, or Failure if it is no answer to that call."""
    if op == "SCAN":
        require(lines[0] == f"SCAN {key} {argument} BEGIN" and lines[-1] == "SCAN END",
                f"SCAN {key} {argument} was answered {lines[0]!r} ... {lines[-1]!r}")
        pairs = [line.split() for line in lines[1:-1]]
        require(all(len(pair) == 2 for pair in pairs), f"SCAN was answered {lines}")
        return "=" + " ".join(word for pair in pairs for word in pair) if pairs else "-"
    fields = lines[0].split()
    require(len(lines) == 1 and len(fields) == 3 and fields[:2] == [op, key],
            f"{op} {key} was answered {lines}")
    if op in ("PUT", "DELETE"):
        require(fields[2] in ("found", "not_found"), f"{op} {key} was answered {lines}")
        return fields[2]
    return "-" if fields[2] == "null" else "=" + fields[2]


class Caller(threading.Thread):
    """One client: makes one call after the other until it is told to stop."""

    def __init__(self, load, number, client):
        super().__init__(name=f"caller {number}", daemon=True)
        self.load = load
        self.number = number
        self.client = client
        self.random = random.Random(f"{load.seed}/{number}")
        self.keys = load.keys_of(number)
        self.calls = []          # answered ones
        self.open = None         # the one under way, as a Call without its answer
        self.error = None
        self.count = 0           # calls begun
        self.seen = {}           # key -> the value it had when this client last looked

    def run(self):
        try:
            while not self.load.stopping.is_set() and self.count != self.load.calls_each:
                self.call(*self.choose())
                self.load.stopping.wait(self.load.pause_s)
        except (local.ClusterError, Failure, OSError) as error:
            self.error = error
            self.load.wake()

    def choose(self):
        """The next call: (op, key, argument)."""
        load = self.load
        if load.fresh and self.random.random() < load.fresh:
            return "PUT", f"{load.prefix}-{self.number}-{self.count:06d}", self.value()
        op = self.random.choices(list(MIX), list(MIX.values()))[0]
        key = self.random.choice(self.keys)
        if load.guarded and key in self.seen and self.random.random() < load.guarded:
            return "CAS", key, self.value()
        if op == "SCAN":
            return op, *sorted((key, self.random.choice(self.keys)))
        return op, key, self.value() if op in ("PUT", "SWAP") else None

    def value(self):
        """A value nobody else writes."""
        return f"c{self.number}.{self.count}"

    def call(self, op, key, argument):
        """Makes one call and records it. To the history a CAS that swapped is a SWAP whose answer is known."""
        self.count += 1
        words = [op, key, self.seen[key]] if op == "CAS" else [op, key]
        line = " ".join(words if argument is None else [*words, argument])
        recorded = "SWAP" if op == "CAS" else op
        self.open = Call(self.number, time.monotonic_ns(), None, recorded, key, argument, None)
        lines = self.client.call(line, self.load.call_limit_s)
        if op == "CAS":
            require(lines in ([f"CAS {key} swapped"], [f"CAS {key} not_swapped"]), f"{line} was answered {lines}")
            result = "=" + self.seen[key] if lines[0].endswith(" swapped") else REFUSED
        else:
            result = parse(op, key, argument, lines)
        answered = self.open._replace(return_ns=time.monotonic_ns(), result=result)
        self.calls.append(answered)
        if op in ("PUT", "SWAP"):
            self.seen[key] = argument
        elif op == "GET" and result != "-":
            self.seen[key] = result[1:]
        self.open = None
        self.load.count_one()


class Load:
    """Clients at work. See the top of the file."""

    def __init__(self, cluster, path, clients=8, keys=5, prefix="k", fresh=0.0, seed=1,
                 calls_each=None, call_limit_s=CALL_LIMIT_S, shared=True, guarded=0.0, pause_s=0.0):
        """`fresh`: share of the calls that write a new key once, for `read_back`; `guarded`: of CAS.

        `calls_each`: a client ends after so many, else when the load does. `call_limit_s`: what
        one call may take before its client gives up with CallTimeout. `shared`: all clients use
        the same keys, else each has so many of its own. `pause_s`: between two calls of a client.
        Any error ends the load.
        """
        self.cluster = cluster
        self.path = path
        self.prefix = prefix
        self.fresh = fresh
        self.guarded = guarded
        self.pause_s = pause_s
        self.seed = seed
        self.calls_each = calls_each
        self.call_limit_s = call_limit_s
        self.shared = shared
        self.key_count = keys
        self.stopping = threading.Event()
        self._changed = threading.Condition()
        self._answered = 0
        self._target = None
        self.callers = [Caller(self, number, cluster.client(name=f"load-{prefix}.{number}"))
                        for number in range(clients)]

    def keys_of(self, client):
        """The keys that a client calls with."""
        stem = self.prefix if self.shared else f"{self.prefix}{client}-"
        return [f"{stem}{number}" for number in range(self.key_count)]

    # -- while it runs

    def __enter__(self):
        for caller in self.callers:
            caller.start()
        return self

    def __exit__(self, kind, *_):
        try:
            self._end(END_LIMIT_S if kind is None else 0)
        finally:
            self.write()

    def count_one(self):
        """A call was answered."""
        with self._changed:
            self._answered += 1
            if self._target is not None and self._answered >= self._target:
                self._changed.notify_all()

    def wake(self):
        """Something else happened that whoever waits must see."""
        with self._changed:
            self._changed.notify_all()

    @property
    def answered(self):
        """Calls answered so far."""
        return self._answered

    def wait(self, count, limit_s=WAIT_LIMIT_S):
        """Until `count` more calls are answered."""
        deadline = time.monotonic() + limit_s
        with self._changed:
            begin = self._answered
            self._target = begin + count
            while self._answered < self._target:
                self.check()
                left_s = deadline - time.monotonic()
                require(left_s > 0, f"{self._answered - begin} of {count} calls were answered "
                                    f"within {limit_s:g} s")
                self._changed.wait(min(left_s, 1.0))
            self._target = None
        self.check()

    def wait_each(self, count, limit_s=WAIT_LIMIT_S):
        """Until every client got `count` more answers."""
        goals = [(caller, len(caller.calls) + count) for caller in self.callers]

        def all_there():
            self.check()
            return all(len(caller.calls) >= goal for caller, goal in goals)
        wait_until(f"{count} answers further, every client,", all_there, limit_s)

    def check(self):
        """Raises what ended a caller, if something did."""
        for caller in self.callers:
            if caller.error:
                raise Failure(f"{caller.name}: {caller.error}") from caller.error

    def _end(self, limit_s):
        self.stopping.set()
        deadline = time.monotonic() + limit_s
        for caller in self.callers:
            caller.join(max(deadline - time.monotonic(), 0.01))
        for caller in self.callers:
            # After a join() that a signal's exception ended, Python 3.11 says of a running thread that it has ended.
            if caller.open or caller.is_alive() or caller.error:
                caller.client.kill()
                caller.join()
            else:
                caller.client.close()
        if limit_s > 0:
            self.check()

    # -- afterwards

    def calls(self):
        """All answered calls."""
        return [call for caller in self.callers for call in caller.calls]

    def answered_after(self, time_ns):
        """How many calls were answered after that time."""
        return sum(call.return_ns > time_ns for call in self.calls())

    def require_after(self, time_ns, count=1000):
        """Requires that so many calls were answered after (so: during and after a fault)."""
        after = self.answered_after(time_ns)
        require(after >= count, f"{after} calls were answered during and after the fault; expected "
                                f"at least {count}")
        return after

    def longest_gap_s(self, time_ns):
        """The longest any client went without an answer, of the gaps that ended after that time."""
        gaps = [0]
        for caller in self.callers:
            times = [call.return_ns for call in caller.calls]
            gaps += [later - earlier for earlier, later in zip(times, times[1:]) if later > time_ns]
        return max(gaps) / 1e9

    def rate(self):
        """Answered calls a second, from the first call to the last answer."""
        calls = self.calls()
        begin = min(call.invoke_ns for call in calls)
        return len(calls) * 1e9 / (max(call.return_ns for call in calls) - begin)

    def read_back(self):
        """One SCAN over everything, recorded as a call of one more client."""
        client = self.cluster.client(name=f"load-{self.prefix}.end")
        caller = Caller(self, len(self.callers), client)
        self.callers.append(caller)
        caller.call("SCAN", self.prefix, self.prefix + "~")
        caller.client.close()
        self.write()
        return caller.calls[0]

    def write(self):
        """Writes the history; a call without its answer is unknown."""
        with open(self.path, "w", encoding="utf-8") as file:
            file.write(f"# madkv-history 1\n# seed {self.seed}\n")
            for caller in self.callers:
                for call in [*caller.calls, *([caller.open] if caller.open else [])]:
                    file.write(history_line(call))

    def judge(self):
        """Requires that every call was answered and that the history is linearizable."""
        unanswered = [caller.open for caller in self.callers if caller.open]
        require(not unanswered, f"calls without an answer: {unanswered}")
        check_history(self.path)


@contextlib.contextmanager
def judged_load(place, cluster, name="history", **options):
    """A Load with its history in `place`, judged when it ends; before that its fresh keys are read back."""
    with Load(cluster, place.path(name), **options) as load:
        yield load
    if load.fresh:
        load.read_back()
    load.judge()


class Service:
    """A service that runs already, as far as a Load needs a cluster. Its clients end with the `with`."""

    def __init__(self, addrs, flag="--manager_addrs", log=None):
        """`flag`, `log`: as local.Client takes them."""
        self.addrs = addrs
        self.flag = flag
        self.log = log
        self._clients = []

    def client(self, name=""):
        """A new client program."""
        del name
        self._clients.append(local.Client(self.addrs, log=self.log, flag=self.flag))
        return self._clients[-1]

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for client in self._clients:
            client.kill()


def run_checker(path):
    """(exit status, output) of madkv-check; a status of None: it took too long."""
    try:
        done = execute([local.program_path("madkv-check"), path], joined=True, timeout=CHECK_LIMIT_S)
    except subprocess.TimeoutExpired:
        return None, f"madkv-check did not end within {CHECK_LIMIT_S:g} s"
    return done.status, done.stdout


def check_history(path):
    """Requires that the history in that file is linearizable."""
    status, output = run_checker(path)
    require(status == 0, f"madkv-check {path} ended with {status}:\n{output[-3000:]}")


def history_line(call):
    """One line of the history file (tools/check/history.h)."""
    refused = call.result == REFUSED
    fields = [str(call.client), str(call.invoke_ns), str("-" if refused else call.return_ns or "-"), call.op, call.key,
              "-" if call.argument is None else "=" + call.argument,
              "fail" if refused else "ok" if call.return_ns else "unknown", "-" if refused else call.result or "-"]
    return "\t".join(fields) + "\n"
