"""Locks and leases that an HTTP client takes, renews and releases by short requests."""

import time
import uuid

from harness import service_flags
from keys_tests import keyed_cluster, make_keys
from madkv_http.web import Front, served
from prefix_tests import add_billing
from lab.checks import at_once, hold, require, wait_until
from lab.guests import python_module

HOUR = "ttl_ms=3600000"   # so only a release can pass a lock on


def new_id():
    return f"id={uuid.uuid4()}"


def waiters(web):
    """Returns how many entries all queues have. The record of a turn has a second tilde."""
    return sum("/~" not in pair["key"] for pair in web.call("GET", "/v1/keys?prefix=~queue/").done()["pairs"])


def test_http_lock_outlives_front_ends_and_each_step_may_be_repeated(place):
    with service_flags() as store, Front(place, *store) as front, Front(place, *store) as other:
        web, lock, ann = other.web(), "/v1/locks/job?", new_id()
        token = front.web().call("PUT", f"{lock}{ann}&{HOUR}", "ann").done()["token"]
        front.kill()
        for one in (web, front.start().web()):
            for query, body in ((ann, "ann"), (ann, "another name"), (f"token={token}", None)):
                held = one.call("PUT", f"{lock}{query}&{HOUR}", body).done()
                require(held["token"] == token, f"{held} has not the token {token}")
                require(3_000_000 < held["deadline_ms"] <= 3_240_000 + 1000 * (time.monotonic() - one.began), held)
        require(web.call("GET", "/v1/locks/job").done() == {"holder": "ann", "token": token}, "another holder")
        web.call("PUT", f"/v1/keys/k?lock=job&token={token}", "v").done()
        web.call("PUT", lock + new_id()).refused(409, "taken", "ann")
        web.call("POST", lock + "wait_ms=0").refused(409, "taken", "ann")
        require(not web.call("DELETE", lock + new_id()).done()["found"] and not waiters(web), "a stranger has a part")
        require([web.call("DELETE", f"{lock}token={token}").done()["found"] for _ in range(2)] == [True, False],
                "it was not released once")
        web.call("PUT", f"{lock}{ann}&{HOUR}").refused(409, "lost", "new id")   # as if it had been late
        web.call("PUT", f"/v1/keys/k?lock=job&token={token}", "v").refused(409, "fenced")

        bob, tokens = new_id(), []
        at_once(lambda one: tokens.append(one.call("PUT", f"{lock}{bob}&{HOUR}").done()["token"]),
                [one.web() for one in (front, other) * 5])
        require(len(set(tokens)) == 1 and int(tokens[0]) > int(token), f"one id has got {tokens}")
        web.call("PUT", f"{lock}token={token}&{HOUR}").refused(409, "lost")
        require([web.call("DELETE", lock + query).done()["found"] for query in (ann, f"token={token}", bob, bob)] ==
                [False, False, True, False], "another turn was released")


def test_http_waiters_keep_their_places_among_those_of_the_library(place):
    with place.cluster(1, 2, 1) as cluster, Front(place, "--manager_addrs", cluster.manager_addrs) as front, \
            python_module().Client(cluster.manager_addrs, notice=None) as client:
        web, lock = front.web(), f"/v1/locks/job?{HOUR}&"
        first = client.lock("job", ttl=3600, holder="library")
        require(first.acquire(), "the library has not got the lock")
        ann, quitter, late = new_id(), new_id(), new_id()

        def queue(count, method, query):
            waiter = front.open(method, lock + query)
            wait_until("queued", lambda: waiters(web) == count)
            return waiter
        wait_until("refused", lambda: web.call("PUT", f"{lock}{quitter}&wait_ms=100").status == 409 and waiters(web))
        queue(2, "PUT", f"{ann}&wait_ms=30000").close()
        stream = queue(3, "POST", "timeout_ms=60000")   # waits as the library does
        require(not web.call("DELETE", f"/v1/locks/job?{quitter}").done()["found"], "a waiter had the lock")
        last = queue(3, "PUT", f"{late}&wait_ms=30000")
        polls = [front.open("PUT", f"{lock}{ann}&wait_ms=30000") for _ in range(2)]
        web.call("PUT", lock + ann).refused(409, "taken", "library")
        first.release()
        held = polls[0].reply().done()
        require(polls[1].reply().done()["token"] == held["token"], "a repeat has got another token")
        require(not first.acquire(blocking=False), "the library has got the lock, too")
        web.call("DELETE", f"/v1/locks/job?token={held['token']}").done()
        stream.until("held")
        stream.close()
        web.call("DELETE", f"/v1/locks/job?token={last.reply().done()['token']}").done()
        require(not waiters(web), "an entry is left")


def test_http_lock_that_is_not_renewed_passes_on_after_its_deadline(place):
    """The holder's connection stays open. A waiter's deadline includes its wait."""
    with served(place) as front:
        holder, web, lock = front.web(), front.web(), f"/v1/locks/job?wait_ms=30000&{HOUR}&"
        held = wait_until("held", lambda: (reply := holder.call(
            "PUT", f"/v1/locks/job?{new_id()}&ttl_ms=1000&wait_ms=30000")).status == 200 and reply.json)
        token = web.call("PUT", lock + new_id()).done()["token"]
        require(holder.began + held["deadline_ms"] / 1000 < time.monotonic(), f"{held} lasts longer")
        holder.call("PUT", f"/v1/locks/job?token={held['token']}&ttl_ms=1000").refused(409, "lost")

        waiter = front.open("PUT", lock + new_id())
        wait_until("queued", lambda: waiters(web))
        hold(0.2)
        web.call("DELETE", f"/v1/locks/job?token={token}").done()
        require((held := waiter.reply().done())["deadline_ms"] > 3_240_000 + 190, f"{held} leaves out the wait")
        waiter.send("PUT", lock + new_id())
        wait_until("queued", lambda: waiters(web))
        front.process.terminate()
        waiter.reply().refused(504, "no_answer", "ending")


def test_http_lease_is_found_by_its_id_and_not_by_its_value(place):
    """The front end has only the rights of a prefix."""
    add_billing(directory := make_keys(place)).succeeded()
    with keyed_cluster(place, directory, managers=1, partitions=2, rf=1) as cluster, \
            Front(place, "--manager_addrs", cluster.manager_addrs, "--key_file", f"{directory}/billing.key") as front:
        call, lease, ann, bob = front.web().call, "/v1/leases/billing/w?", new_id(), new_id()
        watch = front.open("GET", "/v1/watch?key=billing/w&from_now=true")
        watch.until("current")
        token, again = (call("PUT", f"{lease}{ann}&{HOUR}", "v", If_None_Match="*").done()["token"] for _ in range(2))
        require(token == again == call("PUT", f"{lease}token={token}&{HOUR}").done()["token"], "the token has changed")
        call("PUT", f"{lease}{bob}&{HOUR}", "v", If_None_Match="*").refused(412, "condition")
        newer = call("PUT", f"{lease}{bob}&{HOUR}", "v").done()["token"]
        for query, body in ((ann, "v"), (f"token={token}", None)):
            call("PUT", f"{lease}{query}&{HOUR}", body).refused(409, "lost")
        require([call("DELETE", lease + turn).done()["found"] for turn in (ann, bob)] == [False, True], "another key")
        require([watch.event().data.get("version") for _ in range(3)] == [token, newer, None], "a renewal was told")
        call("PUT", f"/v1/locks/billing/job?{ann}").done()
        call("PUT", f"/v1/locks/other?{ann}").refused(502, "refused", "'billing/'")
