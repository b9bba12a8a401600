"""Consul's routes through real front ends. tests/unit/consul has the rules of single requests."""

import select
import signal

from disk_tests import on_small_disks
from harness import nobody, service
from identity_tests import admin, exchange_disks
from madkv_consul.agent import NO_SESSION, PREFIX, Agent, index_of, operation, require_refusal, served, two_agents
from madkv_consul.agent import value_of
from space_tests import take_all_space
from lab import cluster as local
from lab.checks import at_once, figure, require, wait_until
from lab.guests import python_module

KIB = 1024


def has_answered(link):
    return bool(select.select([link.socket], [], [], 0)[0])


def test_consul_front_ends_share_keys_sessions_and_locks(place):
    with two_agents(place, replicas=1) as (_, agents):
        one, other = (agent.consul() for agent in agents)
        require(one.put("a%20b/%C3%A9+?flags=18446744073709551615", b"\0\xff"), "not put")
        entry = other.entry("a%20b/%C3%A9+")
        require((entry["Key"], entry["Flags"], entry["Value"]) == ("a b/é+", 2**64 - 1, "AP8="), entry)
        require(other.get("a%20b/%C3%A9+?raw").body == b"\0\xff", "not the raw value")
        ann, bob = one.session(Behavior="delete"), other.session(LockDelay="1m")
        require(other.put(f"job?acquire={ann}") and not one.put(f"job?acquire={bob}"), "not one holder")
        require(one.destroy(ann) and other.put(f"job?acquire={bob}", "bob"), "the lock has not passed on")
        require(one.call("PUT", f"/v1/session/renew/{bob}").done()[0]["LockDelay"] == 60 * 10**9, "not renewed")
        require_refusal(one.call("PUT", f"/v1/session/renew/{ann}"), 404, ann)
        require_refusal(one.call("PUT", f"/v1/kv/free?acquire={NO_SESSION}"), 500, "invalid session")
        require(one.destroy(bob) and value_of(one.entry("job")) == "bob", "the key was not kept")
        require(not one.put(f"job?acquire={one.session()}"), "the lock has no delay")
        require(one.call("GET", "/v1/status/leader").done() == agents[0].consul_address, "no leader")


def test_consul_writes_that_share_a_transaction_each_get_their_own_answer(place):
    with two_agents(place, replicas=1) as (_, agents):
        links = [agents[number % 2].consul() for number in range(60)]
        for link in links:
            link.send("PUT", "/v1/kv/first?cas=0")
        require(sum(link.reply().done() for link in links) == 1, "not one winner")
        for number, link in enumerate(links):
            link.send("PUT", f"/v1/kv/{number}/k", "v" * (512 * KIB if number % 10 == 0 else 1))
        require(all(link.reply().done() for link in links), "not put")
        require(len({entry["ModifyIndex"] for entry in links[0].get("?recurse").done()}) == 61, "a shared index")

        def count(link):
            for _ in range(10):
                while not link.put(f"first?cas={(seen := link.entry('first'))['ModifyIndex']}", value_of(seen) + "x"):
                    continue
        at_once(count, links[:6])
        require(value_of(links[0].entry("first")) == "x" * 60, "an update was lost")


def test_consul_change_wakes_only_the_queries_that_it_concerns(place):
    with two_agents(place, replicas=1) as (_, (agent, other)):
        writer = other.consul()
        writer.put("app/a", "1")
        session = writer.session()
        woken = [agent.block(f"/v1/kv/{path}") for path in ("app/a", "app/?recurse", "ap?keys", "?recurse")]
        quiet = [agent.block(f"/v1/kv/{path}") for path in ("app/ab", "app/ab?recurse", "app")]
        about = agent.block(f"/v1/session/info/{session}")
        writer.put("app/a", "2")
        index = writer.entry("app/a")["ModifyIndex"]
        require(all(index_of(link.reply()) == index for link in woken), "another index")
        require(index_of(agent.block("/v1/kv/app/a", "10ms").reply()) == index, "the wait does not end")
        require(not any(map(has_answered, [*quiet, about])), "a query on another key has returned")
        require(index_of(agent.consul().get(f"app/a?index={index + 10**9}")) == index, "an index from the future")
        long = [agent.block(f"/v1/kv/{'k' * 500}{end}") for end in ("/a", "/?keys")]
        require(writer.put("k" * 500 + "/a") and all(link.reply().done() for link in long), "a long key wakes none")
        gone = agent.block("/v1/kv/app/a")
        require(writer.delete("app/a") and gone.reply().status == 404, "a delete wakes no query")
        require(writer.destroy(session) and about.reply().done() == [], "a session's end wakes no query")


def test_consul_queries_on_other_keys_read_nothing(place):
    with two_agents(place, partitions=1, replicas=1) as (cluster, (agent, _)):
        writer = agent.consul()
        for number in range(200):
            agent.block(f"/v1/kv/quiet/{number}")

        def has_cost_of_writes_alone():
            before = figure(cluster, "s0.0", "api.requests")
            for number in range(20):
                writer.put(f"busy/{number}", str(before))
            return 0 < figure(cluster, "s0.0", "api.requests") - before < 200
        wait_until("cheap", has_cost_of_writes_alone)


def test_consul_session_lasts_twice_its_ttl_and_any_front_end_releases_its_keys(place):
    with two_agents(place, replicas=1) as (cluster, (agent, other)):
        link, store = agent.consul(), python_module().Client(cluster.manager_addrs, timeout=60)

        def expire(session):
            key = f"{PREFIX}session/{session}"
            require(3600 < store.check(python_module().Check().get(key)).items[0].ttl <= 7200, "not twice the TTL")
            store.put(key, store.get(key), ttl=0.01)
        link.fill([f"held/{number}" for number in range(600)], "lock", Session=(ann := link.session(Behavior="delete")))
        link.put(f"kept?acquire={(bob := link.session())}")
        waiters = [agent.block(path) for path in ("/v1/kv/kept", f"/v1/session/info/{bob}")]
        expire(bob)
        require("Session" not in waiters[0].reply().done()[0] and waiters[1].reply().done() == [], "not released")
        agent.kill()
        expire(ann)
        wait_until("expired", lambda: store.get(f"{PREFIX}session/{ann}") is None)
        link = other.consul()   # it has seen no session yet
        wait_until("deleted", lambda: link.get("held/?keys").status == 404)
        require(store.count(prefix=f"{PREFIX}held/") == 0, "keys are left over")
        agent.start()


def test_consul_lists_and_deletes_more_than_a_transaction_holds(place):
    with served(place) as agent:
        link = agent.consul()
        keys = sorted(["big/a", "big/z", *(f"big/sub/{number}" for number in range(21000))])
        link.fill(keys)
        require(link.get("big/?keys").done() == keys, "other keys")
        require(link.get("big/?keys&separator=/").done() == ["big/a", "big/sub/", "big/z"], "other folders")
        require([entry["Key"] for entry in link.get("big/?recurse").done()] == keys, "other entries")
        require_refusal(link.transact(operation("get-tree", "big/")), 413, "10000 keys")
        require_refusal(link.transact(operation("delete-tree", "big/sub/2")), 413, "too large")
        require(link.entry("big/sub/2"), "a refused transaction has deleted")
        require(link.delete("big/sub/?recurse") and link.get("?keys").done() == ["big/a", "big/z"], "keys are left")
        session = link.session()
        for number in range(5):
            link.put(f"fat/{number}?acquire={session}", "v" * 512 * KIB)
        require(link.destroy(session), "not destroyed")
        require(not any("Session" in entry for entry in link.get("fat/?recurse").done()), "not released")


def test_consul_failure_is_never_false_nor_absent(place):
    address = nobody()
    with Agent(place, "--server_addrs", address, "--timeout", "2") as agent:
        with service(address) as server:
            link = agent.consul()
            wait_until("put", lambda: link.call("PUT", "/v1/kv/k", "v").status == 200)
            holder = agent.consul()
            index = wait_until("read", lambda: holder.get("k").headers["X-Consul-Index"])
            holder.send("GET", f"/v1/kv/k?index={index}&wait=10m")
            local.pause_child(server.pid)
            try:
                links = [agent.consul().send(method, "/v1/" + path) for method, path in (
                    ("PUT", "kv/k?cas=0"), ("DELETE", "kv/k?cas=1"), ("GET", "kv/none"), ("GET", "kv/?keys"),
                    ("PUT", f"session/renew/{NO_SESSION}"), ("GET", "status/leader"))]
                for one in (*links, holder):
                    require_refusal(one.reply(), 500, "timeout")
            finally:
                server.send_signal(signal.SIGCONT)
            wait_until("served", lambda: link.get("k?raw").body == b"v")


def test_consul_write_that_may_still_commit_says_so(place):
    with place.cluster(1, 1, 3) as cluster, \
            Agent(place, "--manager_addrs", cluster.manager_addrs, "--timeout", "1") as agent:
        link = agent.consul()

        def write_without_majority():
            wait_until("put", lambda: link.call("PUT", "/v1/kv/k", "old").status == 200)
            followers = set(cluster.servers) - {cluster.leader("s0")}
            for name in followers:
                cluster.pause(name)
            reply = link.call("PUT", "/v1/kv/k", "new")   # the leader's lease lets it read
            for name in followers:
                cluster.resume(name)
            require(reply.status == 500, reply)
            return reply.headers["MadKV-Outcome"] == "unknown" and reply
        require_refusal(wait_until("unknown", write_without_majority, 120), 500, "outcome unknown", outcome="unknown")


def test_consul_session_is_renewed_on_a_full_disk(place):
    with place.cluster(1, 1, 1) as cluster, on_small_disks(cluster, ["s0.0"], "size=130m,mode=700"), \
            Agent(place, "--manager_addrs", cluster.manager_addrs, "--timeout", "2") as agent:
        link = agent.consul()
        session = wait_until("made", lambda: (reply := link.call("PUT", "/v1/session/create", {"TTL": "1h"})).status ==
                             200 and reply.json["ID"])
        take_all_space(cluster, "s0.0")
        wait_until("full", lambda: b"no room" in link.call("PUT", "/v1/session/create", {"TTL": "1h"}).body)
        wait_until("renewed", lambda: link.call("PUT", f"/v1/session/renew/{session}").status == 200)


def test_consul_front_end_follows_a_restore_and_uses_no_index_twice(place):
    with two_agents(place, partitions=1, replicas=1) as (cluster, (agent, _)):
        link = agent.consul()
        link.put(f"k?acquire={(session := link.session())}", "old")
        admin(cluster, "backup", place.path("backup"))
        require(link.destroy(session) and link.put("k", "lost"), "not put")
        lost, waiter = link.entry("k")["ModifyIndex"], agent.block("/v1/kv/k")
        exchange_disks(cluster, ".lost")
        admin(cluster, "restore", place.path("backup"))
        require((reply := waiter.reply()).status == 500 or value_of(reply.done()[0]) == "old", reply)
        wait_until("restored", lambda: link.get(f"k?raw&index={lost}").body == b"old")
        waiter = agent.block("/v1/kv/k")
        require(link.entry("k")["Session"] == session and link.put("k", "new"), "the lock is not restored")
        require(index_of(waiter.reply()) > lost, "an index is used twice")


def test_consul_query_gets_its_answer_when_the_front_end_ends(place):
    with served(place) as agent:
        waiter = agent.block("/v1/kv/k")
        agent.block("/v1/kv/other").close()
        require(agent.block("/v1/kv/k", "10ms").reply().status == 404, "the wait does not end")
        agent.process.terminate()
        require(waiter.reply().status in (404, 500), "it has got something else")
        agent.process.wait(60)
