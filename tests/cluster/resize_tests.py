"""The groups of a cluster get more replicas, and fewer, while it serves."""

import json
import shlex
import shutil
import subprocess
from typing import Any

import pytest

import releases
from backup_tests import dump
from checkpoint_tests import SMALL, volume
from harness import (END_TIMEOUT_S, EXIT_FAILED, EXIT_IDENTITY, EXIT_TOPOLOGY, EXIT_USAGE, changed, in_own_network, run,
                     say)
from nodes import SERVERS, come_back, healthy_status, lose_disk, upgrade, wipe
from partition_tests import fill, guests, kill_leader, operate, torment
from lab import cluster as local, network
from lab.checks import Place, figure, figures_of, kill, require, wait_level, wait_until
from lab.load import Load, judged_load

CALLS = 100


def steps(cluster: local.Cluster, count: int, *words: str) -> list[dict[str, Any]]:
    """The lines of a `madkv-admin replicas` that ends well."""
    said = operate(cluster, "replicas", str(count), "--json", *words).succeeded()
    return [json.loads(line) for line in said.splitlines()]


def order(cluster: local.Cluster, count: int) -> dict[str, tuple[list[int], list[str]]]:
    """Orders so many replicas, each new one on a machine of its own if there is a network. Returns the ports and the
    flags of the new servers."""
    names = [f"{group}.{replica}" for group in cluster.topology.groups[1:] for replica in range(count)]
    ports = {name: local.free_ports(2) for name in names if name not in cluster.names}
    words = []
    for name, pair in ports.items():
        host = cluster.network.hosts[name] if cluster.network else local.HOST
        words += [name, ",".join(f"{host}:{port}" for port in pair)]
    starts = {line["node"]: shlex.split(line["command"]) for line in steps(cluster, count, "--no_wait", *words)
              if "command" in line}
    require(starts.keys() == ports.keys(), f"lines that start {list(starts)}, and not {list(ports)}")
    return {name: (ports[name], [*starts[name][1:-1], cluster.data_path(name)]) for name in ports}


def start(cluster: local.Cluster, new: dict[str, tuple[list[int], list[str]]]) -> None:
    """Starts the new servers as the command said."""
    for name, (ports, flags) in new.items():
        cluster.add(name, ports, flags)


def finish(cluster: local.Cluster, count: int) -> None:
    """Waits for the change, and kills the servers that are not needed the moment the command allows it."""
    require(steps(cluster, count)[-1]["step"] == "done", "the command did not end with `done`")
    surplus = [name for name in cluster.servers if int(name.split(".")[1]) >= count]
    kill(cluster, *(name for name in surplus if cluster.is_running(name)))
    for name in surplus:
        cluster.remove(name)


def resize(cluster: local.Cluster, count: int) -> None:
    """As an operator does it."""
    start(cluster, order(cluster, count))
    finish(cluster, count)


def group_of(cluster: local.Cluster, name: str = "s0") -> dict[str, Any]:
    """The group as `status` shows it by complete answers."""
    shown = cluster.wait_for("shown", lambda status: [group for group in status["groups"] if group["group"] == name
                                                      and local.all_complete(group["replicas"])])
    return dict(shown[0])


def wait_electorate(cluster: local.Cluster, number: int) -> None:
    """Until s0.0 knows it."""
    wait_until(f"in electorate {number}", lambda: figure(cluster, "s0.0", "acceptor.electorate") >= number)


def require_survives(cluster: local.Cluster, load: Load, *victims: str) -> None:
    """The group says that it can lose so many replicas, and serves without them."""
    wait_until(f"able to lose {len(victims)}", lambda: group_of(cluster)["can_lose"] >= len(victims))
    kill(cluster, *victims)
    load.wait_each(10)
    come_back(cluster, *victims)


@in_own_network
def test_one_replica_becomes_five_on_five_hosts_and_then_three(place: Place) -> None:
    """Amid faults no client stops, and a counter, a lock, a queue, transfers and a mirror keep their invariants."""
    with network.Network(local.Topology(1, 1, 5).names) as net, \
            place.cluster(1, 1, 1, network=net, protocol=local.MULTIPAXOS) as cluster:
        with judged_load(place, cluster, clients=3, fresh=0.1) as load, guests(cluster, place):
            load.wait(CALLS)
            for count, victims in ((3, ["s0.0"]), (5, ["s0.0", "s0.1"]), (3, ["s0.0"])):
                start(cluster, order(cluster, count))
                torment(cluster, load, len(cluster.names) + count)
                finish(cluster, count)
                load.wait(CALLS)
                require(group_of(cluster)["voter_count"] == count, f"{group_of(cluster)['voter_count']} vote")
                require_survives(cluster, load, *victims)


def test_replicas_change_while_a_leader_dies_at_each_step(place: Place) -> None:
    """After the order, once the new electorate is known, and once it is settled."""
    for protocol in (local.RAFT, local.CHAIN):
        with place.cluster(1, 1, 1, protocol=protocol) as cluster:
            with judged_load(place, cluster, f"history.{protocol}", clients=2, fresh=0.1) as load:
                for number, count in enumerate((3, 5, 3), 1):
                    start(cluster, order(cluster, count))
                    kill_leader(cluster, "s0")
                    wait_electorate(cluster, number)
                    kill_leader(cluster, "s0")
                    finish(cluster, count)
                    kill_leader(cluster, "s0")
                    load.wait(CALLS)
                    cluster.wait_healthy()   # an order needs all servers up
                require_survives(cluster, load, "s0.0")


def test_replicas_change_while_disks_are_lost_and_new_ones_fetch_snapshots(place: Place) -> None:
    """A founder's disk amid the growth, a new one's after it, and that of a seat that is to go."""
    with place.cluster(1, 1, 3, server_args=SMALL) as cluster:
        with volume(cluster):
            wait_until("cut", lambda: all(figure(cluster, name, "acceptor.cut_slot") > 0 for name in SERVERS))
        wait_level(cluster, "s0")
        with judged_load(place, cluster, clients=2, fresh=0.1) as load:
            new = order(cluster, 5)
            lose_disk(cluster, "s0.1")
            start(cluster, new)
            finish(cluster, 5)
            require("installed the snapshot" in cluster.log("s0.4"), "s0.4 fetched no snapshot")
            lose_disk(cluster, "s0.3")
            wait_until("voting again", lambda: figure(cluster, "s0.3", "acceptor.generation") == 2)
            require_survives(cluster, load, "s0.0", "s0.2")
            kill(cluster, "s0.4")
            resize(cluster, 3)
            require_survives(cluster, load, "s0.2")


def test_two_partitions_go_to_nine_replicas_to_one_and_back_on_their_old_directories(place: Place) -> None:
    """Then all are stopped, and start without the managers."""
    with place.cluster(1, 2, 3) as cluster:
        before = fill(cluster)
        resize(cluster, 9)
        require(group_of(cluster, "s1")["voter_count"] == 9, "s1 has not nine voters")
        said = operate(cluster, "replicas", "1").stdout
        require("s1 has 1 replica and can lose 0; s1.1 to s1.8 can be stopped" in said, said)
        wait_until("told to stop", lambda: "this process can be stopped" in cluster.log("s0.2"))
        for name in [name for name in cluster.servers if int(name[3]) >= 3]:
            cluster.remove(name)
        with cluster.client() as client:
            require(client.call("PUT zz 1") == ["PUT zz not_found"], "the only replica took no write")
        finish(cluster, 3)
        cluster.kill_all()
        for name in cluster.names[1:]:
            if name != "s0.0":
                cluster.restart(name)
        wait_until("led without s0.0", lambda: cluster.topology.protocol == local.CHAIN or any(
            "ballot 3000000" in cluster.log(name).rpartition("starting without")[2] for name in ("s0.1", "s0.2")))
        cluster.restart("m.0")
        require(dump(cluster.manager_addrs) == before.replace("STOP\n", "PUT zz 1\nSTOP\n"), "pairs have changed")


@pytest.mark.parametrize("founded", [1, 3])
def test_replica_takes_flags_of_the_new_size_before_its_group_has_grown(place: Place, founded: int) -> None:
    """Kubernetes gives all pods of a partition the same flags. Without an order those flags are refused."""
    count = founded + 2
    with place.cluster(1, 1, founded) as cluster:
        own = cluster.topology.flags("s0.0", cluster.data_path("s0.0"))
        peers = [f"{local.HOST}:{cluster.topology.ports[name][1]}" for name in cluster.servers[1:]]
        kill(cluster, "s0.0")
        run("madkv-server", changed(own, peer_addrs=",".join([*peers, f"{local.HOST}:1", f"{local.HOST}:2"]))) \
            .refused(EXIT_TOPOLOGY, f"founded with {founded} replicas; the flags say {count}")
        come_back(cluster, "s0.0")
        new = order(cluster, count)
        peers += [f"{local.HOST}:{ports[1]}" for ports, _ in new.values()]
        kill(cluster, "s0.0")
        cluster.set_flags("s0.0", changed(own, peer_addrs=",".join(peers)))
        cluster.restart("s0.0")
        told = figures_of(cluster, "s0.0", "acceptor.voters")   # a chain begins its change at once
        require((told.get("acceptor.voters_before") or told["acceptor.voters"]) == founded, "it counts by its flags")
        start(cluster, new)
        finish(cluster, count)
        wait_until("grown", lambda: group_of(cluster)["can_lose"] >= count // 2)


def test_only_voter_that_begins_anew_puts_the_other_directories_out_of_date(place: Place) -> None:
    """They hold a history that the group has given up."""
    with place.cluster(1, 1, 3) as cluster:
        fill(cluster)
        old_flags = cluster.topology.flags("s0.1", cluster.data_path("s0.1"))
        resize(cluster, 1)
        wipe(cluster, "s0.0")
        flags = changed(old_flags, replica_id=0, backer_path=place.path("empty"),
                        api_listen=cluster.topology.address("s0.0"))
        run("madkv-server", flags).refused(EXIT_IDENTITY, "--accept_data_loss")
        cluster.restart("s0.0", ["--accept_data_loss"])
        cluster.wait_healthy()
        steps(cluster, 3, "--no_wait")
        run("madkv-server", old_flags).refused(EXIT_IDENTITY, "out of date")


def test_replicas_refuses_what_cannot_work_and_can_be_taken_back(place: Place) -> None:
    """Nothing changes by a refused command, or by one whose servers never start."""
    with place.cluster(1, 1, 3) as cluster:
        free = [f"{local.HOST}:{port}" for port in local.free_ports(4)]
        seats = ["s0.3", f"{free[0]},{free[1]}", "s0.4", f"{free[2]},{free[3]}"]
        for wrong in ("4", "0", "11", "five"):
            operate(cluster, "replicas", wrong).refused(EXIT_USAGE, f"'{wrong}'", "1, 3, 5, 7 or 9")
        operate(cluster, "replicas", "5", "s0.3", free[0]).refused(EXIT_USAGE, "two addresses")
        operate(cluster, "replicas", "5", *seats[:2]).refused(EXIT_FAILED, "s0.4 has no addresses")
        operate(cluster, "replicas", "3", *seats).refused(EXIT_FAILED, "s0.3 is no node")
        operate(cluster, "replicas", "5", *seats[:3], f"{free[2]},{cluster.topology.p2p_address('s0.1')}") \
            .refused(EXIT_FAILED, "s0.4 cannot be at", "s0.1 answers")
        operate(cluster, "replicas", "5", *seats[:3], f"{free[0]},{free[3]}").refused(EXIT_FAILED, "has that address")
        kill(cluster, "s0.2")
        operate(cluster, "replicas", "5", *seats).refused(EXIT_FAILED, "s0.2 at", "does not answer")
        come_back(cluster, "s0.2")
        require(group_of(cluster)["replica_count"] == 3, "a refused command has changed the cluster")

        new = order(cluster, 5)
        start(cluster, {"s0.3": new["s0.3"]})
        wait_until("waiting for s0.4 alone",
                   lambda: group_of(cluster)["change"] == "s0 grows from 3 to 5 replicas: s0.4 is not up")
        shown = wait_until("able to lose one", lambda: (group := group_of(cluster))["can_lose"] > 0 and group)
        require((shown["voter_count"], shown["wished_count"], shown["can_lose"]) == (3, 5, 1), str(shown))
        healthy_status(cluster.manager_addrs)   # though a seat without a vote is down
        operate(cluster, "partitions", "2", "--without_tags").refused(EXIT_FAILED)
        command = cluster.command("madkv-admin", "replicas", "5")
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as watcher:
            require(watcher.stdout is not None and "s0 grows from 3 to 5" in watcher.stdout.readline(), "no progress")
            kill(cluster, "s0.2")
            said = operate(cluster, "replicas", "3").stdout
            _, complaint = watcher.communicate(timeout=END_TIMEOUT_S)
        require(watcher.returncode == EXIT_FAILED and "another order came" in complaint, complaint)
        require("s0 has 3 replicas and can lose 0; s0.3 and s0.4 can be stopped" in said, said)
        wait_until("told to stop", lambda: "this process can be stopped" in cluster.log("s0.3"))
        require(figure(cluster, "s0.0", "acceptor.voters") == 3, "the change was not taken back")
        run("madkv-server", new["s0.4"][1]).refused(EXIT_TOPOLOGY, "--replica_id: 4 is not one of the 3")


def test_lone_replica_needs_a_directory_and_a_port_for_peers(place: Place) -> None:
    """Also at each start after it has grown."""
    with place.cluster(1, 1, 1, protocol=local.MULTIPAXOS) as cluster:
        flags = cluster.topology.flags("s0.0", cluster.data_path("s0.0"))
        ports = cluster.topology.ports["s0.0"]
        for changes, word in (({"backer_path": "none"}, "in memory only"), ({"p2p_listen": None}, "--p2p_listen")):
            kill(cluster, "s0.0")
            cluster.move("s0.0", ports, [*changed(flags, **changes), "--accept_data_loss"])
            cluster.wait_healthy()
            operate(cluster, "replicas", "3").refused(EXIT_FAILED, "s0.0 at", word)
        kill(cluster, "s0.0")
        cluster.move("s0.0", ports, [*flags, "--accept_data_loss"])
        cluster.wait_healthy()
        resize(cluster, 3)
        kill(cluster, "s0.0")
        run("madkv-server", changed(flags, p2p_listen=None)).refused(EXIT_USAGE, "--p2p_listen", "grown to 3")


def test_growth_names_an_unreachable_seat_and_follows_a_lone_replica_to_another_port(place: Place) -> None:
    """Then an added server starts on an empty disk with the flags of an earlier size; `transfer` refuses it
    only while it would hand the leadership back."""
    with place.cluster(1, 1, 1, protocol=local.MULTIPAXOS, server_args=["--allow_admin"]) as cluster:
        order(cluster, 3)
        steps(cluster, 1)
        port, wrong = local.free_ports(1)[0], local.free_ports(1)[0]
        flags = changed(cluster.topology.flags("s0.0", cluster.data_path("s0.0")), p2p_listen=f"{local.HOST}:{port}")
        kill(cluster, "s0.0")
        disk = shutil.move(cluster.data_path("s0.0"), place.path("disk"))
        cluster.move("s0.0", [cluster.topology.ports["s0.0"][0], port], flags, disk)
        cluster.wait_healthy()
        new = order(cluster, 3)
        start(cluster, {**new, "s0.2": (new["s0.2"][0], changed(new["s0.2"][1], p2p_listen=f"{local.HOST}:{wrong}"))})
        wait_until("named", lambda: group_of(cluster)["change"].endswith(": s0.2 gets nothing from its peers"))
        kill(cluster, "s0.2")
        cluster.move("s0.2", *new["s0.2"])
        finish(cluster, 3)
        resize(cluster, 5)
        kill(cluster, "s0.1")
        cluster.move("s0.1", *new["s0.1"])
        wait_until("reborn", lambda: figure(cluster, "s0.1", "acceptor.generation") == 2)
        wait_until("voting again", lambda: group_of(cluster)["can_lose"] == 2)
        wait_until("led by its founder", lambda: group_of(cluster)["leader"] == 0)
        refusal = wait_until("refused", lambda: "added later" in (done := operate(cluster, "transfer", "s0.1")).stderr
                             and done)   # a founder that is slow to answer counts as down
        refusal.refused(EXIT_FAILED, "prefer s0.1")
        wait_until("preferred", lambda: operate(cluster, "prefer", "s0.1").status == 0)
        wait_until("transferred beside a preference", lambda: operate(cluster, "transfer", "s0.2").status == 0)
        wait_until("without a preference", lambda: operate(cluster, "prefer", "s0", "none").status == 0)
        kill(cluster, "s0.0")
        for name in ("s0.3", "s0.4"):
            wait_until("transferred without the founder",
                       lambda name=name: operate(cluster, "transfer", name).status == 0)


def test_change_of_replicas_waits_for_the_managers_and_the_group_serves(place: Place) -> None:
    """They die after the order, while the last new server is stopped."""
    with place.cluster(1, 1, 3, protocol=local.RAFT) as cluster:
        with judged_load(place, cluster, clients=2) as load:
            load.wait_each(10)
            new = order(cluster, 5)
            start(cluster, {"s0.3": new["s0.3"]})
            wait_until("following", lambda: figure(cluster, "s0.3", "applier.applied_slot") > 0)
            cluster.pause("s0.3")
            start(cluster, {"s0.4": new["s0.4"]})
            wait_until("following", lambda: figure(cluster, "s0.4", "applier.applied_slot") > 0)
            kill(cluster, "m.0")
            cluster.resume("s0.3")
            load.wait(CALLS)
            cluster.restart("m.0")
            finish(cluster, 5)
            load.wait(CALLS)


def test_released_cluster_is_upgraded_and_grown_and_its_programs_do_no_harm(place: Place) -> None:
    """Its clients go on, also when only one founder is left. Its server opens no directory of the grown group,
    and gets no vote on an empty one."""
    old = releases.programs(releases.FORMAT_4)
    with place.cluster(1, 1, 3, build=old, protocol=local.MULTIPAXOS) as cluster:
        with judged_load(place, cluster, clients=2, fresh=0.1) as load:
            load.wait(CALLS)
            cluster.build = None
            for name in cluster.names:
                refusal = operate(cluster, "replicas", "1")
                refusal.refused(EXIT_FAILED, "of a version")
                upgrade(cluster, name)
                cluster.wait_healthy()
            resize(cluster, 5)
            kill(cluster, "s0.0", "s0.1", "s0.2")
            cluster.restart("s0.0")
            load.wait_each(10)
            cluster.restart("s0.2")
            flags = changed(cluster.topology.flags("s0.1", cluster.data_path("s0.1")),
                            peer_addrs=",".join(cluster.topology.p2p_address(name) for name in ("s0.0", "s0.2")))
            run("madkv-server", flags, build=old).refused(EXIT_IDENTITY, "format 12")
            shutil.rmtree(cluster.data_path("s0.1"))
            cluster.restart("s0.1", build=old)
            wait_until("asking in vain",
                       lambda: "waiting for replica" in cluster.log("s0.1").rpartition("listening on")[2])
            require(figure(cluster, "s0.1", "acceptor.admitted") == 0, "a released server votes in a grown group")
            upgrade(cluster, "s0.1")
            wait_until("voting", lambda: figure(cluster, "s0.1", "acceptor.admitted") == 1)
            load.wait_each(10)
        say(f"longest time a released client went without an answer: {load.longest_gap_s(0):.2f} s")
