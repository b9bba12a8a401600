"""madkv-redis --engine while its partition has no majority. Timeouts and the lease are the default ones."""

import contextlib
import os
import shutil
import socket

import pytest

from harness import Skip
from madkv_redis import HERE
from madkv_redis.engine import Engine, store_of
from madkv_redis.engine_program_tests import put, worker
from lab.checks import require, wait_until

GAVE_UP = "no owner has answered within --timeout"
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


def give_up(speaker, *words):
    """Sends a command and leaves, as a client does whose timeout is over."""
    speaker.send(*words)
    speaker.link.shutdown(socket.SHUT_WR)


def test_engine_undoes_or_drops_the_pops_of_workers_that_left_in_an_outage(place):
    """One pop is in the round that hangs, a worker was blocked before, and further ones come and go."""
    with place.cluster(1, 1, 3) as cluster, Engine(place, store_of(cluster)) as engine:
        owner, other = engine.add(), engine.add("--engine_forward_only")
        other.call("RPUSH", "queue", *range(20))
        with outage(cluster), other.speaker() as first:
            first.send("LPOP", "queue")
            for member in (owner, other) * 4:
                with member.speaker() as speaker:
                    speaker.send("LPOP", "queue")
            require(first.answers.read() == b"", "a pop was answered without a majority")
            other.wait_says(GAVE_UP)
        owner.wait_says("their unanswered commands are undone")
        require(other.call("LLEN", "queue") == 20, "jobs are lost")


def test_engine_goes_on_after_an_outage_in_which_only_waiting_clients_left(place):
    """A push hangs, and its client stays. A blocked worker leaves, and so does one whose pop has not entered."""
    with place.cluster(1, 1, 3) as cluster, Engine(place, store_of(cluster), "--timeout", "0") as engine:
        owner = engine.add()
        clock = engine.add("--engine_forward_only", "--timeout", "2")
        with owner.speaker() as producer, owner.speaker() as blocked, owner.speaker() as late:
            blocked.send("BLPOP", "empty", 0)
            wait_until("blocked", lambda: b"blocked_clients:1" in producer.call("INFO", "clients"))
            clock.call("PING")
            with outage(cluster), clock.speaker() as reader:
                producer.send("RPUSH", "queue", "job")
                reader.send("PING")
                clock.wait_says(GAVE_UP)
                producer.send("RPUSH", "empty", "job")
                give_up(late, "LPOP", "queue")
                blocked.link.shutdown(socket.SHUT_WR)
            require([producer.read(), producer.read()] == [1, 1], "the pushes were not answered")
            require(late.answers.read() + blocked.answers.read() == b"", "a worker that left got a job")
            require(producer.pipeline([["LLEN", "queue"], ["LLEN", "empty"]]) == [1, 1], "jobs are lost")


@pytest.mark.nightly
def test_engine_loses_no_job_of_sidekiq_in_an_outage(place):
    """Sidekiq has its default settings. The outage lasts until its workers have given up twice."""
    if shutil.which("sidekiq") is None:
        raise Skip("ruby-sidekiq is missing: run tools/deps test")
    command = ["ruby", os.path.join(HERE, "engine_queues.rb"), "slow"]
    with place.cluster(1, 1, 3) as cluster, Engine(place, store_of(cluster)) as engine:
        owner = engine.add()
        put(command, owner, 0, JOBS)
        with worker(place, command, owner) as done:
            done(20)
            with outage(cluster):
                for _ in range(2):
                    with owner.speaker() as speaker:
                        speaker.send("PING")
                        require(speaker.answers.read() == b"", "a command was answered without a majority")
            require(done(JOBS) == list(range(JOBS)), f"these jobs were done: {done(JOBS)}")
