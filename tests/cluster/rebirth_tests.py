"""Disks are lost, or what they promised is damaged: the same command on an empty directory brings the
replica back, and it votes only once the others have told it what the old disk may have promised.

Every victim's vote is proved afterwards: another replica dies, and the group can go on only with it.
"""

import os
import re
import shutil
import time

from chain_tests import wait_chain
from harness import EXIT_IDENTITY, EXIT_STORAGE, nobody, run, say, service
from inspect_tests import inspect
from nodes import SERVERS, come_back, die_at, restart, run_node, wipe
from lab import cluster as local
from lab.checks import WAIT_TIMEOUT_S, figure, followers, kill, require, wait_level, wait_until
from lab.load import Load, judged_load

CALLS = 1000


def damage_hard_state(cluster, name):
    """Flips a bit of each record of what the dead node promised that its tables have, or had."""
    path = os.path.join(cluster.data_path(name), "data.mdb")
    with open(path, "r+b") as file:
        content = bytearray(file.read())
        key, at, found = b"hard_state", 0, 0
        while (at := content.find(key, at)) >= 0:
            content[at + len(key) + 4] ^= 1   # of the checksum
            at += len(key)
            found += 1
        file.seek(0)
        file.write(content)
    require(found > 0, f"{path} holds no hard state")


def wait_vote(cluster, name):
    """Waits until the node says that its disk votes; and people were told why it did not."""
    began = time.monotonic()
    wait_until(f"{name} voting", lambda: figure(cluster, name, "acceptor.admitted") == 1)
    wait_until(f"told by {name} that it votes again", lambda: "votes again" in cluster.log(name))
    log = cluster.log(name)
    for words in ("recovering: this replica lost its disk", "recovering: bound to ballot"):
        require(words in log, f"{name} did not say {words!r}")
    return time.monotonic() - began


def require_vote(cluster, load, group, name):
    """Kills all but `name` and as many more as make a majority with it."""
    wait_level(cluster, group)
    members = cluster.topology.group(group)
    others = [member for member in members if member != name]
    leader = cluster.leader(group)
    victims = ([leader] if leader != name else []) + \
              [member for member in others if member != leader]
    victims = victims[:len(members) // 2]
    killed_ns = kill(cluster, *victims)
    load.wait(CALLS)
    cluster.leader(group, other_than=victims[0])
    come_back(cluster, *victims)
    return killed_ns


def require_manager_vote(cluster, name):
    """Kills another one of the three managers, and a new client is served all the same."""
    other = next(other for other in cluster.topology.group("m") if other != name)
    kill(cluster, other)
    cluster.leader("m", other_than=other)
    with cluster.client() as joined:
        require(joined.call("PUT joined yes") == ["PUT joined not_found"], "wrong answer")
    come_back(cluster, other)


def lose_and_return(place, group, pick, rf=3):
    """A victim of `group` loses its disk under load, comes back, and then others die."""
    with place.cluster(managers=3, rf=rf) as cluster:
        with judged_load(place, cluster, fresh=0.1) as load:
            load.wait(CALLS)
            victim = pick(cluster)
            wiped_ns = wipe(cluster, victim)
            load.wait(200)
            cluster.restart(victim)
            took = wait_vote(cluster, victim)
            say(f"{victim} voted again {took:.1f} s after it was seen up")
            load.wait(CALLS)
            cluster.wait_healthy()
            if group == "s0":
                require_vote(cluster, load, group, victim)
            else:
                require_manager_vote(cluster, victim)
            load.wait(200)
        load.require_after(wiped_ns)
        wait_level(cluster, group)


def test_wiped_follower_comes_back_and_its_vote_counts(place):
    """The same command on an empty directory."""
    lose_and_return(place, "s0", lambda cluster: followers(cluster, "s0")[0])


def test_wiped_leader_comes_back_and_its_vote_counts(place):
    """It led when it died."""
    lose_and_return(place, "s0", lambda cluster: cluster.leader("s0"))


def test_wiped_leader_of_five_comes_back_and_its_vote_counts(place):
    """Then two others die."""
    lose_and_return(place, "s0", lambda cluster: cluster.leader("s0"), rf=5)


def test_wiped_manager_comes_back_and_its_vote_counts(place):
    """Managers learn from each other which disk is new."""
    lose_and_return(place, "m", lambda cluster: followers(cluster, "m")[0])


def test_wiped_leading_manager_comes_back_and_its_vote_counts(place):
    """The one that answered the servers."""
    lose_and_return(place, "m", lambda cluster: cluster.leader("m"))


def test_replica_wiped_again_and_again_comes_back(place):
    """Three disks in a row, the last two killed as soon as they say that they are reborn."""
    with place.cluster(managers=1) as cluster:
        with judged_load(place, cluster) as load:
            load.wait(200)
            victim = followers(cluster, "s0")[0]
            first_ns = wipe(cluster, victim)
            for lives in (1, 2):
                cluster.restart(victim)
                wait_until("reborn", lambda: cluster.log(victim).count("asks its peers") >= lives)
                wipe(cluster, victim)
            cluster.restart(victim)
            wait_vote(cluster, victim)
            require(figure(cluster, victim, "acceptor.generation") == 4, "that is not its fourth disk")
            require_vote(cluster, load, "s0", victim)
        load.require_after(first_ns)


# A rebirth, from the first write to the empty directory to the first votes.
STEPS = ("identity.before:1", "start.after:1", "identity.after:1", "identity.before:2",
         "commit.before:1", "commit.after:1", "send.before:1", "commit.before:2", "commit.after:2",
         "send.after:8", "commit.after:4", "commit.before:8")
# A manager's identity is written once, and few things are ever written by managers at rest.
MANAGER_STEPS = [step for step in STEPS[:9] if step != "identity.before:2"]


def die_at_each(cluster, name, steps):
    """A dead node starts again and dies at each step. Half of the deaths find it half reborn, the others on an empty
    directory."""
    for number, step in enumerate(steps):
        if number % 2 == 0 or "identity" in step:
            shutil.rmtree(cluster.data_path(name), ignore_errors=True)
        die_at(cluster, name, step)


def test_replica_that_dies_at_any_step_of_its_rebirth_comes_back(place):
    """Half of the deaths find it half reborn, the others on an empty directory."""
    with place.cluster(managers=1) as cluster:
        with Load(cluster, place.path("history")) as load:
            load.wait(200)
            victim = followers(cluster, "s0")[0]
            killed_ns = kill(cluster, victim)
            die_at_each(cluster, victim, STEPS)
            load.wait(CALLS)
            cluster.restart(victim)
            wait_until("voting", lambda: figure(cluster, victim, "acceptor.admitted") == 1)
            require_vote(cluster, load, "s0", victim)
        load.read_back()
        load.judge()
        load.require_after(killed_ns)


def test_manager_that_dies_at_any_step_of_its_rebirth_comes_back(place):
    """The same, where peers say which disk is new; it gets no birth from anybody."""
    with place.cluster() as cluster:
        victim = followers(cluster, "m")[0]
        kill(cluster, victim)
        die_at_each(cluster, victim, MANAGER_STEPS)
        cluster.restart(victim)
        wait_until("voting", lambda: figure(cluster, victim, "acceptor.admitted") == 1)
        require_manager_vote(cluster, victim)


def lose_promises(place, name_of, group):
    """The hard state of a replica is damaged while it is down."""
    with place.cluster() as cluster:
        with judged_load(place, cluster) as load:
            load.wait(CALLS)
            victim = name_of(cluster)
            killed_ns = kill(cluster, victim)
            damage_hard_state(cluster, victim)
            cluster.restart(victim)
            wait_vote(cluster, victim)
            require("the record of this replica's votes is damaged" in cluster.log(victim),
                    "it did not say what was wrong")
            load.wait(CALLS)
            if group == "s0":
                require_vote(cluster, load, group, victim)
        load.require_after(killed_ns)
        wait_level(cluster, group)


def test_server_with_damaged_promises_is_reborn(place):
    """One flipped bit in data.mdb."""
    lose_promises(place, lambda cluster: cluster.leader("s0"), "s0")


def test_manager_with_damaged_promises_is_reborn(place):
    """The same of a manager."""
    lose_promises(place, lambda cluster: followers(cluster, "m")[0], "m")


def put_back(place, cluster, victims):
    """Replicas that run on wrong directories get back their own, which were moved aside."""
    kill(cluster, *victims)
    for victim in victims:
        shutil.rmtree(cluster.data_path(victim))
        shutil.move(place.path(victim), cluster.data_path(victim))
        cluster.restart(victim)
    cluster.wait_healthy()


def wiped_majority(place, group):
    """Two of three start on wrong directories: nobody can know what was answered, so nothing is, until
    their own are back."""
    with place.cluster(protocol=local.MULTIPAXOS) as cluster:
        client = cluster.client()
        require(client.call("PUT k v") == ["PUT k not_found"], "a wrong answer")
        victims = followers(cluster, group, 2)
        kill(cluster, *victims)
        for victim in victims:
            shutil.move(cluster.data_path(victim), place.path(victim))
        restart(cluster, *victims)
        for victim in victims:
            # A server names one replica, once. That is the third one if it was slow to answer.
            awaited = f"[^{victim[-1]}]" if group == "s0" else victims[1 - victims.index(victim)][-1]
            wait_until("told whom it waits for", lambda: re.search(f"for replica {awaited} ", cluster.log(victim)))
        if group == "s0":
            with cluster.client(args=["--timeout", "5"]) as asker:
                answer = asker.call("GET k")[0]
                while answer == "GET k v":   # the leader may answer until its lease is over
                    answer = asker.call("GET k")[0]
                require(answer.startswith("ERROR timeout"), f"it was told {answer!r}")
        else:
            for victim in victims:
                require(figure(cluster, victim, "acceptor.admitted") == 0, f"{victim} votes afresh")
        put_back(place, cluster, victims)
        require(client.call("GET k", timeout_s=WAIT_TIMEOUT_S) == ["GET k v"], "the value is gone")


def test_majority_wiped_at_once_waits_and_goes_on_with_its_disks(place):
    """Servers: they are not even registered. Of a chain they come back one by one."""
    wiped_majority(place, "s0")


def test_majority_of_managers_wiped_at_once_waits_and_goes_on_with_its_disks(place):
    """Managers: the third one has nothing newer written down."""
    wiped_majority(place, "m")


def test_replica_that_is_up_is_not_reborn_elsewhere(place):
    """A second process, on a directory of its own: the first one goes on, and comes back."""
    with place.cluster(managers=1) as cluster:
        victim = followers(cluster, "s0")[0]
        run_node(cluster, victim, place.path("second")).refused(EXIT_IDENTITY, "is running already",
                                                                cluster.topology.address(victim))
        kill(cluster, victim)
        come_back(cluster, victim)


def test_directory_that_was_replaced_is_refused(place):
    """The old disk turns up after its replica has come back on a new one."""
    with place.cluster() as cluster:
        for group in ("s0", "m"):
            victim = followers(cluster, group)[0]
            kill(cluster, victim)
            shutil.move(cluster.data_path(victim), place.path("aside"))
            cluster.restart(victim)
            wait_vote(cluster, victim)
            kill(cluster, victim)
            shutil.move(cluster.data_path(victim), place.path("new"))
            shutil.move(place.path("aside"), cluster.data_path(victim))
            done = run_node(cluster, victim)
            require(done.status == EXIT_IDENTITY and "out of date" in done.stderr,
                    f"ended with {done.status}: {done.stderr!r}")
            require(group == "m" or "madkv-admin salvage" in done.stderr, f"no way on is named: {done.stderr!r}")
            shutil.rmtree(cluster.data_path(victim))
            shutil.move(place.path("new"), cluster.data_path(victim))
            come_back(cluster, victim)


def test_replica_alone_is_reborn_only_if_told_so(place):
    """At rf 1 nobody else has the data: its loss takes a person's word."""
    with place.cluster(managers=1, rf=1) as cluster:
        client = cluster.client()
        require(client.call("PUT k v") == ["PUT k not_found"], "a wrong answer")
        kill(cluster, "s0.0")
        damage_hard_state(cluster, "s0.0")
        run_node(cluster, "s0.0").refused(EXIT_STORAGE, cluster.data_path("s0.0"), "damaged", "--accept_data_loss")
        shutil.move(cluster.data_path("s0.0"), place.path("aside"))
        for _ in range(2):
            run_node(cluster, "s0.0").refused(EXIT_IDENTITY, cluster.data_path("s0.0"), "--accept_data_loss")
        cluster.restart("s0.0", args=["--accept-data-loss"])
        require(client.call("GET k", timeout_s=WAIT_TIMEOUT_S) == ["GET k null"], "not empty")
        kill(cluster, "s0.0")
        cluster.restart("s0.0")   # from then on it is the disk of this replica
        cluster.wait_healthy()


def test_service_of_one_without_its_log_is_not_begun_anew(place):
    """Its state's file shows that it served, and what was answered since the last checkpoint would be denied."""
    directory, address = place.path("one"), nobody()
    flags = ["--manager_addrs", "none", "--api_listen", address, "--backer_path", directory]
    with service(address, directory):
        done = run("madkv-client", ["--server_addrs", address], stdin="PUT k v\nSTOP\n")
        require(done.stdout == "PUT k not_found\nSTOP\n", f"it answered {done.stdout!r}")
    log = os.path.join(directory, "data.mdb")
    os.truncate(log, 0)
    run("madkv-server", flags).refused(EXIT_STORAGE, directory, "missing or empty", "--accept_data_loss")
    os.remove(log)
    run("madkv-server", flags).refused(EXIT_STORAGE, directory, "missing or empty", "--accept_data_loss")
    require(not os.path.exists(log), "it made a new log")


def test_service_of_one_with_an_older_log_is_not_begun(place):
    """Put back beside a newer state, it would choose slots that count as applied."""
    directory, address = place.path("one"), nobody()
    flags = ["--manager_addrs", "none", "--api_listen", address, "--backer_path", directory, "--checkpoint_mb", "1"]
    log, kept = [os.path.join(directory, name) for name in ("data.mdb", "journal")], place.path("kept")

    def ask(lines, accept=()):
        with service(address, directory, args=["--checkpoint_mb", "1", *accept]):
            done = run("madkv-client", ["--server_addrs", address], stdin="".join(f"{line}\n" for line in lines))
        return done.succeeded().splitlines()
    ask(["PUT k old", "STOP"])
    os.mkdir(kept)
    for path in log:
        shutil.copy(path, kept)
    ask([f"PUT key{i} {'v' * 20000}" for i in range(200)] + ["PUT k new", "STOP"])
    for path in log:
        shutil.copy(os.path.join(kept, os.path.basename(path)), path)
    require(inspect(directory, EXIT_STORAGE)["damage"][0]["file"] == "data.mdb", "madkv-inspect found something else")
    run("madkv-server", flags).refused(EXIT_STORAGE, directory, "older than the state", "--accept_data_loss")
    said = ask(["GET key0", "SWAP k newest", "GET k", "STOP"], ["--accept_data_loss"])
    require((said[0], said[2]) == (f"GET key0 {'v' * 20000}", "GET k newest"), f"it said {said[1:]}")
    require(ask(["GET k", "STOP"])[0] == "GET k newest", "what was answered since is gone")


# --- chains: who lost its disk is cut out, and joins at the tail as somebody else ---

def stand_alone(cluster, load, victim):
    """Kills everybody else of the chain: what the victim holds is all there is."""
    others = [name for name in wait_chain(cluster, SERVERS) if name != victim]
    killed_ns = kill(cluster, *others)
    wait_chain(cluster, [victim])
    load.wait(CALLS)
    come_back(cluster, *others)
    return killed_ns


def lose_in_chain(place, at, lose, generation=2):
    """The member at that place loses its disk under load, comes back, and then the others die."""
    with place.cluster(protocol=local.CHAIN) as cluster:
        with judged_load(place, cluster, fresh=0.1) as load:
            load.wait(CALLS)
            members = wait_chain(cluster, SERVERS)
            victim = members.pop(at)
            lose(cluster, victim)
            began = time.monotonic()
            cluster.restart(victim)
            after = wait_chain(cluster, [*members, victim])
            require(after == [*members, victim], f"the order is {after}; expected {victim} last")
            cluster.wait_healthy()
            say(f"{victim} was the tail, and held everything, {time.monotonic() - began:.1f} s after its "
                f"start")
            require(figure(cluster, victim, "acceptor.generation") == generation,
                    f"{victim} is not on disk {generation}")
            alone_ns = stand_alone(cluster, load, victim)
            load.wait(CALLS)
        load.require_after(alone_ns)
        wait_level(cluster, "s0")


def test_wiped_head_of_a_chain_comes_back_and_holds_everything(place):
    """The same command on an empty directory."""
    lose_in_chain(place, 0, wipe)


def test_wiped_tail_of_a_chain_comes_back_and_holds_everything(place):
    """The one that acknowledged."""
    lose_in_chain(place, -1, wipe)


def test_member_of_a_chain_with_a_damaged_epoch_comes_back(place):
    """One flipped bit in data.mdb: it no longer knows which epochs it may refuse."""
    def damage(cluster, name):
        kill(cluster, name)
        damage_hard_state(cluster, name)
    lose_in_chain(place, 1, damage)


def test_member_of_a_chain_that_dies_at_any_step_of_its_rebirth_comes_back(place):
    """Half of the deaths find it half reborn, the others on an empty directory."""
    with place.cluster(managers=1, protocol=local.CHAIN) as cluster:
        with Load(cluster, place.path("history")) as load:
            load.wait(200)
            members = wait_chain(cluster, SERVERS)
            victim = members.pop()
            kill(cluster, victim)
            die_at_each(cluster, victim, STEPS)
            load.wait(CALLS)
            cluster.restart(victim)
            wait_chain(cluster, [*members, victim])
            cluster.wait_healthy()
            alone_ns = stand_alone(cluster, load, victim)
        load.read_back()
        load.judge()
        load.require_after(alone_ns)


def test_chain_wiped_whole_waits_and_goes_on_with_its_disks(place):
    """All three start on wrong directories: none of them takes the place of its own."""
    with place.cluster(managers=1, protocol=local.CHAIN) as cluster:
        client = cluster.client()
        require(client.call("PUT k v") == ["PUT k not_found"], "a wrong answer")
        victims = wait_chain(cluster, SERVERS)
        kill(cluster, *victims)
        for victim in victims:
            shutil.move(cluster.data_path(victim), place.path(victim))
            cluster.restart(victim)
        for victim in victims:
            wait_until("told what it waits for",
                       lambda: "with all acknowledged writes; waiting" in cluster.log(victim))
        with cluster.client(args=["--timeout", "5"]) as asker:
            answer = asker.call("GET k")[0]
            require(answer.startswith("ERROR timeout"), f"it was told {answer!r}")
        put_back(place, cluster, victims)
        require(client.call("GET k", timeout_s=WAIT_TIMEOUT_S) == ["GET k v"], "the value is gone")


def test_chain_of_one_begins_anew_only_if_told_so(place):
    """At rf 1 nobody else has the data: its loss takes a person's word."""
    with place.cluster(managers=1, rf=1, protocol=local.CHAIN) as cluster:
        client = cluster.client()
        require(client.call("PUT k v") == ["PUT k not_found"], "a wrong answer")
        wipe(cluster, "s0.0")
        run_node(cluster, "s0.0").refused(EXIT_IDENTITY, cluster.data_path("s0.0"), "--accept_data_loss")
        cluster.restart("s0.0", args=["--accept-data-loss"])
        require(client.call("GET k", timeout_s=WAIT_TIMEOUT_S) == ["GET k null"], "not empty")
        cluster.wait_healthy()
