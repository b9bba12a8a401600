"""Watches, locks and leases over HTTP."""

import os
import resource
import select
import socket
import struct
import time

import pytest

from harness import in_own_network, nobody, require_ends_well, run, service, service_flags
from madkv_http.web import Front, served
from lab.checks import require, wait_until
from lab.processes import execute, own_bytes

MIB = 1 << 20


def test_http_watch_lists_tells_and_resumes_at_another_front_end(place):
    with service_flags() as store, Front(place, *store) as front, Front(place, *store) as other:
        web = front.web()
        web.call("PUT", "/v1/keys/c/a", "1").done()
        watch, later = (front.open("GET", "/v1/watch?prefix=c/" + more)
                        for more in ("", "&from_now=true&keys_only=true"))
        require([watch.event().name, watch.event().name, later.event().name] == ["pair", "current", "current"],
                "no list")
        web.txn(*({"op": "put", "key": key, "value": "2"} for key in ("c/a", "c/b", "d"))).done()
        first = watch.event()
        require(first.data["continues"] and first.data["value"] == "2" and "value" not in later.event().data, first)
        web.call("DELETE", "/v1/keys/c/a").done()
        web.call("PUT", "/v1/keys/c/t?ttl_ms=1", "3").done()
        for resumed in (watch, other.open("GET", f"/v1/watch?prefix=c/&place={first.id}"),
                        other.open("GET", "/v1/watch?prefix=c/&place=00", Last_Event_ID=first.id)):
            told = []
            while len(told) < 4:
                event = resumed.event()
                told += [f"{event.name} {event.data['key']}"] if event.name != "current" else []
            require(told == ["put c/b", "removed c/a", "put c/t", "expired c/t"], told)
        web.call("GET", "/v1/watch?prefix=d", Last_Event_ID=first.id).refused(400, "invalid")
        front.process.terminate()
        require(watch.event().data["error"] == "unavailable", "the end was not told")
        with pytest.raises(EOFError):
            watch.event()


def test_http_watch_misses_no_write_after_its_status(place):
    with place.cluster(1, 2, 1) as cluster, Front(place, "--manager_addrs", cluster.manager_addrs) as front:
        web, keys = front.web(), [f"k{number}" for number in range(8)]
        web.call("GET", "/v1/keys").done()
        cluster.pause("s1.0")
        watch = front.open("GET", "/v1/watch?from_now=true&timeout_ms=60000")
        # A browser would give up on another status.
        require(front.open("GET", "/v1/watch?from_now=true&timeout_ms=200").event().name == "failed", "it has begun")
        require(not select.select([watch.socket], [], [], 0)[0], "the status has come before the watch stands")
        cluster.resume("s1.0")
        require(watch.head() == 200, "it was refused")
        web.txn(*({"op": "put", "key": key, "value": "v"} for key in keys)).done()
        require(watch.event().name == "current" and sorted(watch.event().data["key"] for _ in keys) == keys, "a gap")


def test_http_quiet_watcher_resumes_without_a_reset(place):
    with service(address := nobody(), args=["--history_mb", "1"]), Front(place, "--server_addrs", address) as front:
        def resumed(last):
            with front.open("GET", "/v1/watch?key=k", Last_Event_ID=last) as again:
                return again.event().name

        def next_place():
            front.web().call("PUT", "/v1/keys/other", "v").done()
            return "event" not in (fields := watch.block()) and fields.get("id")
        watch = front.open("GET", "/v1/watch?key=k")
        first = watch.until("current").id
        run("madkv-client", ["--server_addrs", address, "load"],
            stdin=f"PUT {'x' * 500} v\n" * 3000 + "STOP\n").succeeded()
        require(resumed(first) == "reset", "the server still has the first place")
        wait_until("resumed", lambda: (last := next_place()) and resumed(last) == "current")


def test_http_watch_tells_of_an_outage_and_of_its_end(place):
    with place.cluster(1, 1, 1) as cluster, Front(place, "--manager_addrs", cluster.manager_addrs) as front:
        plain, asking = (front.open("GET", "/v1/watch?key=k" + more) for more in ("", "&outages=true"))
        require(plain.event().name == asking.event().name == "current", "no list")

        def next_comment():
            while not (fields := plain.block()).get(""):
                require("event" not in fields, f"a released client would take {fields} for a change")
            return fields[""]
        cluster.kill("s0.0")
        require(next_comment() == asking.event().name == "disconnected", "the outage was not told")
        cluster.restart("s0.0")
        require(next_comment() == asking.event().name == "current", "its end was not told")
        front.web().call("PUT", "/v1/keys/k?timeout_ms=60000", "v").done()
        require(plain.event().name == asking.until("put").name, "the watch does not go on")


def test_http_client_that_has_closed_its_stream_finds_the_key_free(place):
    """With three replicas, a read easily passes the release."""
    with place.cluster(1, 1, 3) as cluster, Front(place, "--manager_addrs", cluster.manager_addrs) as front:
        tries = [("/v1/locks/job?wait_ms=0&", {})] * 30 + [("/v1/leases/w?", {"If_None_Match": "*"})] * 30
        for path, headers in tries:
            with front.web(False).send("POST", path + "ttl_ms=3600000&timeout_ms=60000", "v", **headers) as holder:
                holder.until("held")


def test_http_lock_is_held_while_its_request_is_open_and_fences_writes(place):
    """The TTL is an hour, so only a release can pass the lock on."""
    path = "/v1/locks/job?ttl_ms=3600000"
    with served(place) as front:
        web, holders = front.web(), front.open("GET", "/v1/watch?lock=job")
        web.call("GET", "/v1/locks/job").refused(404, "not_found")
        first = front.open("POST", path + "&wait_ms=0", "ann")
        token = first.event().data["token"]
        require(web.call("GET", "/v1/locks/job").done() == {"holder": "ann", "token": token}, "another holder")
        for wait_ms in (0, 50):
            web.call("POST", f"{path}&wait_ms={wait_ms}").refused(409, "taken", "ann")
        waiters = []
        for name in ("quitter", "bob", "cy"):
            waiters.append(front.open("POST", path, name))
            require(waiters[-1].event().name == "waiting", "it does not wait")
            wait_until("queued", lambda: len(web.call("GET", "/v1/keys?prefix=~queue/").json["pairs"]) == len(waiters))
        waiters.pop(0).close()
        second = waiters.pop(0)

        def fenced(token):
            query = f"?lock=job&token={token}"
            return [web.call("PUT", "/v1/keys/k" + query, "v"), web.call("DELETE", "/v1/keys/k" + query),
                    web.call("POST", "/v1/counters/n" + query, Idempotency_Key=str(time.monotonic())),
                    web.txn({"op": "add", "key": "n"}, conditions=[{"key": "n", "exists": True}], query=query)]
        require(all(reply.done() for reply in fenced(token)), "the holder may not write")
        first.half_close()
        newer = second.until("held").data["token"]
        require(int(newer) > int(token) and all(reply.refused(409, "fenced") for reply in fenced(token)), "no fence")
        require(all(reply.done() for reply in fenced(newer)) and web.call("GET", "/v1/keys/n").body == b"4",
                "no writes")
        second.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))   # as a firewall does
        second.close()
        require(web.call("GET", "/ready").done() and all(reply.done() for reply in fenced(newer)), "it was released")
        require(web.call("DELETE", f"/v1/locks/job?token={newer}").done()["found"], "it was not held")
        waiters[0].until("held")
        names = []
        while len(names) < 3:
            names += filter(None, [holders.event().data.get("holder")])
        require(names == ["ann", "bob", "cy"], names)
        waiters[0].close()


def test_http_lease_is_renewed_lost_and_released(place):
    with served(place) as front:
        web = front.web()
        lease = front.open("POST", "/v1/leases/w/1?ttl_ms=2000", "web-1", If_None_Match="*")
        first = held = lease.event()
        while time.monotonic() < lease.began + 2.1:   # beyond its first TTL
            held = lease.until("held")
            require(held.data["token"] == first.data["token"] and 0 < held.data["valid_ms"] <= 1800, held)
            require(lease.deadline(held) <= time.monotonic() + held.data["valid_ms"] / 1000,
                    f"{held} promises too much")
        web.call("PUT", f"/v1/keys/k?lock=w/1&token={held.data['token']}", "v").done()
        web.call("POST", "/v1/leases/w/1", "web-2", If_None_Match="*").refused(412, "condition")
        rival = front.open("POST", "/v1/leases/w/1?ttl_ms=3600000", "web-2")
        lease.until("lost")
        with pytest.raises(EOFError):
            lease.event()
        require(rival.event().name == "held" and web.call("GET", "/v1/keys/w/1").body == b"web-2",
                "the loser deleted it")
        rival.close()
        wait_until("released", lambda: web.call("GET", "/v1/keys/w/1").status == 404)


def test_http_front_end_that_ends_releases_only_the_locks_that_holders_give_up(place):
    with service_flags() as store, Front(place, *store) as other, Front(place, *store) as front:
        polite, deaf = (front.open("POST", f"/v1/locks/{name}?ttl_ms=3600000&wait_ms=0") for name in ("polite", "deaf"))
        require(polite.event().name == deaf.event().name == "held", "they are not held")
        waiter = front.open("POST", "/v1/locks/deaf")
        waiter.until("waiting")
        front.process.terminate()
        polite.until("lost")
        waiter.until("failed")
        with pytest.raises(ConnectionRefusedError):   # a 503 would end a browser's EventSource for good
            front.open("GET", "/v1/watch")
        polite.close()
        require_ends_well(front.process)
        other.web().call("GET", "/v1/locks/polite").refused(404, "not_found")
        other.web().call("GET", "/v1/locks/deaf").done()


@in_own_network
def test_http_holder_that_is_cut_off_keeps_the_lock_until_its_deadline_and_then_loses_it(place):
    """Only its acknowledgements are lost, so it still gets a promise after the cut."""
    with served(place) as front:
        holder = front.open("POST", "/v1/locks/job?ttl_ms=2000&wait_ms=0")
        held = holder.event()
        port = holder.socket.getsockname()[1]
        execute(["nft", "add table ip cut; add chain ip cut in { type filter hook input priority 0; }; "
                        f"add rule ip cut in tcp sport {port} drop"]).succeeded()
        with front.open("POST", "/v1/locks/job") as rival:
            rival.until("held")
            taken = time.monotonic()
        holder.socket.settimeout(0.01)
        with pytest.raises(OSError):
            while True:
                held = holder.event()
        require(holder.began + 2 < holder.deadline(held) < taken,
                f"{held}, but it was taken after {taken - holder.began} s")


def test_http_watcher_that_does_not_read_takes_bounded_memory_and_misses_nothing_silently(place):
    with served(place) as front:
        web, stalled = front.web(False), front.web(False).send("GET", "/v1/watch")
        stalled.until("current")
        before = own_bytes(front.process.pid)
        for number in range(200):
            web.call("PUT", "/v1/keys/large", b"%03d" % number + b"v" * 500_000).done()
        grown = own_bytes(front.process.pid) - before
        require(grown < 20 * MIB or os.environ.get("MADKV_BUILD") == "asan", f"it has grown by {grown} bytes")
        last = -1
        while last != 199:
            event = stalled.event()
            if event.name in ("put", "pair"):
                require(event.name == "pair" or int(event.data["value"][:3]) == last + 1,
                        f"a change after {last} is missing")
                last = int(event.data["value"][:3])


def test_http_serves_more_watches_and_leases_than_a_handle_has(place):
    resource.setrlimit(resource.RLIMIT_NOFILE, (4096, resource.getrlimit(resource.RLIMIT_NOFILE)[1]))
    with served(place) as front:
        web = front.web()
        watches = [front.web(False).send("GET", "/v1/watch?key=k") for _ in range(1100)]
        leases = [front.web(False).send("POST", f"/v1/leases/w/{number}?ttl_ms=3600000", "v") for number in range(600)]
        require(all(one.until("current") for one in watches) and all(one.until("held") for one in leases), "no events")
        web.call("PUT", "/v1/keys/k", "v").done()
        require(all(one.event().data["value"] == "v" for one in watches), "a watcher has another value")
        for one in watches + leases:
            one.half_close()
        wait_until("released", lambda: not web.call("GET", "/v1/keys?prefix=w/&limit=1").done()["pairs"])
