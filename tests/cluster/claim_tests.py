"""Without keys the managers look at a server's address before they believe that it has a new disk or has left
(manager/registration.h)."""

import contextlib
import os
import subprocess

import releases
from harness import in_own_network
from nodes import come_back, lose_disk
from lab import zmtp
from lab.checks import figure, kill, wait_until
from lab.processes import running

REGISTER, MOVE, PLAIN = 1, 24, 4
NEAR, FAR = "10.9.9.1", "10.9.9.2"   # two machines; every call to the manager comes from NEAR


@contextlib.contextmanager
def two_machines(place, **options):
    """A cluster whose manager and s0.0 are NEAR, and whose other servers are listed at FAR."""
    for host in (NEAR, FAR):
        subprocess.run(["ip", "address", "replace", f"{host}/32", "dev", "lo"], check=True)
    hosts = {"m.0": NEAR, "s0.0": NEAR, "s0.1": FAR, "s0.2": FAR}
    with place.cluster(managers=1, hosts=hosts, strangers=True, **options) as cluster:
        yield cluster


def until_refused(cluster, body, words):
    """Repeats a call to the manager, as a server would, until it says these words about it."""
    call = zmtp.message(zmtp.head("REQUEST", {"tag": 1, "kind": PLAIN}, group=zmtp.MANAGERS), zmtp.pack(body))
    with zmtp.dealer(cluster.topology.address("m.0")) as connection:
        wait_until(f"said: {words}", lambda: connection.sendall(call) or words in cluster.log("m.0"))


def wait_back(cluster, name):
    """Until it votes again."""
    wait_until(f"{name} votes", lambda: figure(cluster, name, "acceptor.admitted"))
    cluster.wait_healthy()


@in_own_network
def test_no_message_alone_puts_a_disk_out_of_date(place):
    """Neither of a server that runs, nor, from another machine, of one that is down. A server that shows its new disk
    returns, wherever its call comes from."""
    with two_machines(place) as cluster:
        until_refused(cluster, [REGISTER, 0, 0, 0, 99, 1], f"s0.0, claimed from {NEAR}, is not registered: another")
        until_refused(cluster, [MOVE, 0, 1, f"{NEAR}:1".encode(), f"{NEAR}:2".encode()], "it still answers")
        kill(cluster, "s0.1")
        until_refused(cluster, [REGISTER, 0, 0, 1, 99, 1], f"s0.1, claimed from {NEAR}, is not registered: no server")
        kill(cluster, "s0.0")
        come_back(cluster, "s0.0", "s0.1")
        lose_disk(cluster, "s0.2")
        wait_back(cluster, "s0.2")
        seats = [word for at in range(3) for word in (f"s1.{at}", f"{FAR}:{10 + at},{FAR}:{20 + at}")]
        with running(cluster.command("madkv-admin", "partitions", "2", *seats, "--without_tags")):
            wait_until("ordered", lambda: figure(cluster, "m.0", "map.partitions") == 2)
            # a seat that the flags do not name
            until_refused(cluster, [REGISTER, 0, 1, 0, 99, 1], f"s1.0, claimed from {NEAR}, is not registered: no")


@in_own_network
def test_released_servers_that_lose_a_disk_return_to_new_managers(place):
    """They show no disk: so they return if their call comes from the listed machine, or if the managers trust them."""
    for release in (releases.FORMAT_3, releases.FORMAT_4):
        with two_machines(place, build=releases.programs(release)) as cluster:
            cluster.terminate("m.0")
            cluster.restart("m.0", build=os.environ["MADKV_BUILD"])
            lose_disk(cluster, "s0.0")
            wait_back(cluster, "s0.0")
            lose_disk(cluster, "s0.1")
            wait_until("refused", lambda cluster=cluster: "give them --trust_new_disks" in cluster.log("m.0"))
            cluster.terminate("m.0")
            cluster.restart("m.0", ["--trust_new_disks"])
            wait_back(cluster, "s0.1")
