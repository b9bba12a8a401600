"""madkv-redis --engine at length: tests/cluster/run --long --only engine

Some of the programs need packages beyond `tools/deps test`: python3-rq, python3-channels-redis, php-illuminate-queue,
php-illuminate-redis and php-symfony-redis-messenger."""

import os

import pytest

from harness import EXIT_OK, Skip, in_own_network, service_flags
from madkv_redis import HERE
from madkv_redis.engine import SHORT_LEASE, STEADY, Engine, store_of
from madkv_redis.engine_failover_tests import kill_owners_under_workers
from madkv_redis.engine_program_tests import JOBS, node_program, put, python_program, require_jobs_survive, worker
from lab import network
from lab.checks import require
from lab.processes import execute

HOSTS = ("a", "b", "c", "d", "e")  # of the madkv-redis; the workers use the last two

pytestmark = pytest.mark.long


@in_own_network
def test_engine_gives_each_job_to_one_worker_through_fifty_kills_of_the_owner(place):
    """Each node and each madkv-redis has a host of its own."""
    with network.Network(["m.0", "s0.0", "s0.1", "s0.2", *HOSTS]) as net, \
            place.cluster(1, 1, 3, network=net) as cluster, \
            Engine(place, store_of(cluster), *SHORT_LEASE, MADKV_ENGINE_SNAPSHOT_BYTES="1000000") as engine:
        members = [engine.add(node=(net, host)) for host in HOSTS]
        kill_owners_under_workers(engine, members[-2:], 50)


@pytest.mark.npm("bull", "bee-queue", "node-resque")
def test_engine_keeps_the_jobs_of_further_queues_for_node(place):
    """Bull, bee-queue and node-resque."""
    for program in ("bull", "bee-queue", "node-resque"):
        require_jobs_survive(place, node_program(place, program))


def test_engine_keeps_the_jobs_of_further_queues_for_python(place):
    """RQ and Django Channels."""
    for name in ("rq", "channels_redis"):
        require_jobs_survive(place, python_program(name))


def test_engine_keeps_the_jobs_of_queues_for_php(place):
    """Laravel's and Symfony Messenger's."""
    for name, library in (("laravel", "Illuminate/Queue"), ("symfony", "Symfony/Component/Messenger/Bridge/Redis")):
        if execute(["php", "-r", f"require '{library}/autoload.php';"]).status != EXIT_OK:
            raise Skip(f"PHP lacks {library}")
        require_jobs_survive(place, ["php", os.path.join(HERE, "engine_queues.php"), name])


@pytest.mark.npm("socket.io", "@socket.io/redis-adapter")
def test_engine_carries_the_messages_of_socket_io(place):
    """Between two servers that use different madkv-redis."""
    command = node_program(place, "socket.io")
    with service_flags() as store, Engine(place, store, *STEADY) as engine, \
            worker(place, command, engine.add()) as done:
        put(command, engine.add(), 0, JOBS)
        require(done(JOBS) == list(range(JOBS)), f"these messages came: {done(JOBS)}")
