"""Real queue programs on madkv-redis --engine. engine_long_tests.py has more of them."""

import contextlib
import os
import shutil
import subprocess

import pytest

from harness import EXIT_OK, TOOL_TIMEOUT_S, Skip, service_flags
from madkv_redis import HERE
from madkv_redis.engine import OFTEN, STEADY, Engine, store_of
from madkv_redis.redis_tests import python_with_redis
from nodes import come_back
from lab.checks import kill, require, wait_until
from lab.processes import execute, read, running

JOBS = 20
BULLMQ_JOBS = 40


def node_program(place, name):
    """The command of a program of engine_queues.js."""
    return ["node", shutil.copy(os.path.join(HERE, "engine_queues.js"), place.directory), name]


def python_program(name):
    """Likewise of engine_queues.py."""
    python = python_with_redis()
    if execute([python, "-c", f"import importlib.util; assert importlib.util.find_spec('{name}')"]).status != EXIT_OK:
        raise Skip(f"python3-{name.replace('_', '-')} is missing")
    return [python, "-B", os.path.join(HERE, "engine_queues.py"), name]


def put(command, member, first, end):
    """Adds these jobs through that madkv-redis."""
    execute([*command, "put", str(member.port), str(first), str(end)], timeout=TOOL_TIMEOUT_S).succeeded()


@contextlib.contextmanager
def worker(place, command, member):
    """Gives a function that waits until the worker has done so many jobs, and returns their numbers."""
    path = place.path("done")

    def done(count):
        require(process.poll() is None, f"the worker ended: {read(path)[-2000:]}")
        numbers = sorted(int(line) for line in read(path).split("\n")[:-1] if line.isdigit())
        return numbers if len(numbers) >= count else None
    with open(path, "wb") as log, \
            running([*command, "work", str(member.port), "0", "0"], stdout=log, stderr=subprocess.STDOUT) as process:
        yield lambda count: wait_until(f"done with {count} jobs", lambda: done(count))


def require_jobs_survive(place, command):
    """Jobs that were added before a takeover are done after it, and so are later ones, each once. The lease
    and the timeouts are the default ones."""
    with service_flags() as store, Engine(place, store, **OFTEN) as engine:
        owner = engine.add()
        engine.owner()
        other = engine.add()
        put(command, other, 0, JOBS)
        owner.kill()
        engine.owner()
        with worker(place, command, owner.start()) as done:
            put(command, other, JOBS, 2 * JOBS)
            require(done(2 * JOBS) == list(range(2 * JOBS)), f"these jobs were done: {done(2 * JOBS)}")


def test_engine_keeps_the_jobs_of_celery(place):
    """Debian's."""
    require_jobs_survive(place, python_program("celery"))


def test_engine_keeps_the_jobs_of_sidekiq(place):
    """Debian's."""
    if shutil.which("sidekiq") is None:
        raise Skip("ruby-sidekiq is missing: run tools/deps test")
    require_jobs_survive(place, ["ruby", os.path.join(HERE, "engine_queues.rb"), "sidekiq"])


@pytest.mark.npm("bullmq")
def test_engine_keeps_the_jobs_of_bullmq_while_a_leader_and_then_all_die(place):
    """Through two processes; the last jobs wait in the queue when everything is killed."""
    command = node_program(place, "bullmq")
    with place.cluster(1, 1, 3) as cluster, Engine(place, store_of(cluster), *STEADY, **OFTEN) as engine:
        one, other = engine.add(), engine.add()
        with worker(place, command, other) as done, \
                running([*command, "put", str(one.port), "0", str(BULLMQ_JOBS)]) as producer:
            leader = cluster.leader("s0")
            done(1)
            kill(cluster, leader)
            require(done(BULLMQ_JOBS) == list(range(BULLMQ_JOBS)), f"these jobs were done: {done(BULLMQ_JOBS)}")
            require(producer.wait() == EXIT_OK, "the producer failed")
            wait_until("completed", lambda: one.call("ZCARD", "bull:jobs:completed") == BULLMQ_JOBS)
        put(command, one, BULLMQ_JOBS, BULLMQ_JOBS + JOBS)
        kill(cluster, *(name for name in cluster.names if name != leader))
        for member in (one, other):
            member.kill()
        come_back(cluster, *cluster.names)
        engine.expire_lease()
        with worker(place, command, other.start()) as done:
            require(done(JOBS) == list(range(BULLMQ_JOBS, BULLMQ_JOBS + JOBS)), f"these jobs were done: {done(JOBS)}")
