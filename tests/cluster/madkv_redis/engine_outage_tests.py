"""madkv-redis --engine while its partition has no majority. The owner has its default settings."""

import contextlib
import os
import shutil
import socket

import pytest

from harness import Skip
from madkv_redis import HERE
from madkv_redis.engine import Engine, store_of
from madkv_redis.engine_program_tests import node_program, put, python_program, worker
from lab.checks import require, wait_until

JOBS = 300


@contextlib.contextmanager
def outage(cluster):
    """Two of three replicas are down."""
    leader = cluster.leader("s0")
    names = [name for name in ("s0.0", "s0.1", "s0.2") if name != leader]
    for name in names:
        cluster.kill(name)
    yield
    for name in names:
        cluster.restart(name)


def wait_out(clock):
    """Returns when that member's --timeout has closed a connection. The leader may still answer the first reads."""
    with clock.speaker() as speaker, contextlib.suppress(EOFError):
        while True:
            speaker.call("PING")


def test_engine_undoes_or_drops_the_pops_of_workers_that_left_in_an_outage(place):
    """One pop is in the round that hangs, and further workers come and go."""
    with place.cluster(1, 1, 3) as cluster, Engine(place, store_of(cluster)) as engine:
        owner, other = engine.add(), engine.add("--engine_forward_only", "--timeout", "2")
        other.call("RPUSH", "queue", *range(20))
        with outage(cluster), other.speaker() as first:
            first.send("LPOP", "queue")
            for member in (owner, other) * 4:
                with member.speaker() as speaker:
                    speaker.send("LPOP", "queue")
            require(first.answers.read() == b"", "a pop was answered without a majority")
        owner.wait_says("their unanswered commands are undone")
        require(other.call("LLEN", "queue") == 20, "jobs are lost")


def test_engine_goes_on_after_an_outage_in_which_only_waiting_clients_left(place):
    """A push hangs, and its client stays for more than 10 s. A blocked worker leaves, and so does one whose pop has not
    entered the engine."""
    with place.cluster(1, 1, 3) as cluster, Engine(place, store_of(cluster)) as engine:
        owner, clock = engine.add(), engine.add("--engine_forward_only", "--timeout", "11")
        with owner.speaker() as producer, owner.speaker() as blocked, owner.speaker() as late:
            blocked.send("BLPOP", "empty", 0)
            wait_until("blocked", lambda: b"blocked_clients:1" in clock.call("INFO", "clients"))
            with outage(cluster):
                producer.send("RPUSH", "queue", "job")
                wait_out(clock)
                producer.send("RPUSH", "empty", "job")
                late.send("LPOP", "queue")
                for speaker in (late, blocked):
                    speaker.link.shutdown(socket.SHUT_WR)
            require([producer.read(), producer.read()] == [1, 1], "the pushes were not answered")
            require(late.answers.read() + blocked.answers.read() == b"", "a worker that left got a job")
            require(producer.pipeline([["LLEN", "queue"], ["LLEN", "empty"]]) == [1, 1], "jobs are lost")


def require_no_job_lost(place, command):
    """The program has its default settings. The outage lasts 20 s."""
    with place.cluster(1, 1, 3) as cluster, Engine(place, store_of(cluster)) as engine:
        owner, clock = engine.add(), engine.add("--engine_forward_only", "--timeout", "20")
        put(command, owner, 0, JOBS)
        with worker(place, command, owner) as done:
            done(20)
            with outage(cluster):
                wait_out(clock)
            wait_until("done with all jobs", lambda: set(done(JOBS)) == set(range(JOBS)))


def test_engine_loses_no_job_of_sidekiq_in_an_outage(place):
    """Debian's."""
    if shutil.which("sidekiq") is None:
        raise Skip("ruby-sidekiq is missing: run tools/deps test")
    require_no_job_lost(place, ["ruby", os.path.join(HERE, "engine_queues.rb"), "slow"])


def test_engine_loses_no_job_of_celery_in_an_outage(place):
    """Debian's."""
    require_no_job_lost(place, python_program("celery"))


@pytest.mark.npm("bullmq")
def test_engine_loses_no_job_of_bullmq_in_an_outage(place):
    """It may run a job twice, since the job's lock can expire."""
    require_no_job_lost(place, node_program(place, "bullmq"))
