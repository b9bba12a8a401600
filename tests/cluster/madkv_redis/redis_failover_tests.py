"""Locks, rate limiters and pipelines of Redis clients while leaders and managers die."""

import contextlib
import os
import shutil
import subprocess

import pytest

from harness import EXIT_OK
from madkv_redis import HERE
from madkv_redis.redis_tests import python_with_redis
from madkv_redis.resp import Speaker, madkv_redis
from lab.checks import Place, kill, require
from lab.processes import JOINED, running


def contend_while_leaders_die(place: Place, command: list[str]) -> None:
    """Runs a program through two madkv-redis, so that only the store can keep its clients apart.

    The program works in rounds without a pause and checks each one. It answers each line of input with "going" once
    every kind of work has done some more rounds. At the end of input it checks what all rounds left in the store."""
    with place.cluster(managers=1, partitions=2, rf=3) as cluster, \
            madkv_redis(place, "--manager_addrs", cluster.manager_addrs, "--timeout", "60") as one, \
            madkv_redis(place, "--manager_addrs", cluster.manager_addrs, "--timeout", "60") as other, \
            running([*command, str(one), str(other)], stdin=subprocess.PIPE, **JOINED) as program:
        def require_rounds(when: str) -> None:
            if program.poll() is None:
                print(file=program.stdin, flush=True)
            if (said := program.stdout.readline()) != "going\n":
                require(False, f"{when} the program said {said}{program.communicate()[0]}")

        require_rounds("at first")
        for group in ("s0", "s1"):
            kill(cluster, cluster.leader(group))
            require_rounds(f"after the leader of {group} died")
        said = program.communicate()[0]
        require(program.returncode == EXIT_OK and said == "all held\n", f"in the end the program said {said}")


@pytest.mark.npm("redlock", "rate-limiter-flexible", "rate-limit-redis", "express-rate-limit", "redis-semaphore")
def test_redis_locks_and_rate_limits_for_node_hold_while_leaders_die(place: Place) -> None:
    """redlock and redis-semaphore have one holder at a time; rate-limiter-flexible and rate-limit-redis count each
    request once."""
    contend_while_leaders_die(place, ["node", shutil.copy(os.path.join(HERE, "redis_contenders.js"), place.directory)])


def test_redis_locks_and_pipelines_for_python_hold_while_leaders_die(place: Place) -> None:
    """redis-py's lock has one holder at a time, its transactions happen wholly and once, its pipelines in order."""
    contend_while_leaders_die(place, [python_with_redis(), os.path.join(HERE, "redis_contenders.py")])


def test_redis_first_burst_of_writes_needs_no_manager(place: Place) -> None:
    """Under load madkv-redis takes further clients of the store, which cannot learn the cluster map now."""
    with place.cluster(managers=1, partitions=1, rf=1) as cluster, contextlib.ExitStack() as stack, \
            madkv_redis(place, "--manager_addrs", cluster.manager_addrs, "--timeout", "60") as port:
        speakers = [stack.enter_context(Speaker(port)) for _ in range(12)]
        require(speakers[0].call("SET", "a", 1) == "OK", "the first write failed")
        kill(cluster, cluster.leader("m"))
        for number, speaker in enumerate(speakers):
            speaker.link.sendall(b"".join(b"SET %d:%d x\r\n" % (number, i) for i in range(200)))
        answers = {str(speaker.read()) for speaker in speakers for _ in range(200)}
        require(answers == {"OK"}, f"the writes were answered {answers}")
