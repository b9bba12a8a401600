"""Keys, ranges, counters and transactions over HTTP, their outcomes, and writes that happen once."""

import base64
import contextlib
import json
import random
import re
import select
from urllib.parse import quote

from harness import run
from keys_tests import keyed_cluster, make_keys
from madkv_http.web import BROKEN, Front, Web, resolved, served, specification
from prefix_tests import add_billing
from lab.checks import at_once, require, wait_until

MIB = 1 << 20


def bytes_of(entry, name):
    return entry[name].encode() if name in entry else base64.b64decode(entry[f"{name}_base64"])


def test_http_keys_have_etags_conditions_and_ttls(place):
    with served(place) as front:
        call = front.web().call
        call("GET", "/v1/keys/k").refused(404, "not_found")
        call("PUT", "/v1/keys/k", "v", If_Match="*").refused(412, "condition")
        first = call("PUT", "/v1/keys/k", "<html>", If_None_Match="*", Content_Type="text/html")
        tag = first.headers["ETag"]
        require(first.done() == {"outcome": "applied", "found": False, "version": tag.strip('"')}, first)
        call("PUT", "/v1/keys/k", "v", If_None_Match="*").refused(412, "condition")
        got, head = call("GET", "/v1/keys/k", Accept="text/html"), call("HEAD", "/v1/keys/k")
        require((got.body, got.headers["ETag"], got.headers["MadKV-TTL-Ms"]) == (b"<html>", tag, None), got)
        require((head.headers["Content-Length"], head.headers["ETag"]) == ("6", tag), head)
        require(call("GET", "/v1/keys/k", If_None_Match=f'"1", {tag}').status == 304, "it was sent again")
        require(call("PUT", "/v1/keys/k?ttl_ms=60000", "", If_Match=tag).done()["found"], "it was not found")
        for method in ("PUT", "DELETE", "GET"):
            call(method, "/v1/keys/k", If_Match=tag).refused(412, "condition")
        got = call("GET", "/v1/keys/k", If_None_Match=tag)
        require((got.status, got.body) == (200, b"") and 0 < int(got.headers["MadKV-TTL-Ms"]) <= 60000, got)
        require(call("DELETE", "/v1/keys/k", If_Match=got.headers["ETag"].strip('"')).done()["found"], "no key")
        require(not call("DELETE", "/v1/keys/k").done()["found"], "it was deleted twice")
        call("PUT", "/v1/keys/brief?ttl_ms=1", "v").done()
        wait_until("expired", lambda: call("GET", "/v1/keys/brief").status == 404)

        require(call("POST", "/v1/counters/n?ttl_ms=60000").done()["value"] == "1", "another sum")
        lowered = call("POST", f"/v1/counters/n?by={-2 ** 63}").done()
        require(lowered["value"] == str(1 - 2 ** 63) and lowered["ttl_ms"] > 0, lowered)
        call("POST", "/v1/counters/n?by=-2").refused(409, "no_number", "64 bits")
        call("PUT", "/v1/keys/n", "x").done()
        call("POST", "/v1/counters/n").refused(409, "no_number")


def test_http_counter_gives_a_ttl_only_to_a_new_key(place):
    with place.cluster(1, 2, 1) as cluster, Front(place, "--manager_addrs", cluster.manager_addrs) as front:
        call, sums = front.web().call, []
        at_once(lambda web: sums.append(int(web.call("POST", "/v1/counters/n?new_ttl_ms=600000").done()["value"])),
                [front.web() for _ in range(20)])
        later = call("POST", "/v1/counters/n?new_ttl_ms=3600000").done()
        require(sorted(sums) == list(range(1, 21)) and 0 < later["ttl_ms"] <= 600000, f"{sums}, then {later}")
        call("POST", "/v1/counters/n?new_ttl_ms=1", If_None_Match="*").refused(412, "condition")
        call("POST", "/v1/counters/n?new_ttl_ms=1&ttl_ms=1").refused(400, "invalid", "expected one")
        for key in "abcdef":   # the keys and their records lie in both partitions
            first, again = (call("POST", f"/v1/counters/{key}?new_ttl_ms=600000", Idempotency_Key=key).done()
                            for _ in range(2))
            require(first["ttl_ms"] > 0 and again["repeated"] and call("DELETE", f"/v1/keys/{key}").done(), again)
            require(call("POST", f"/v1/counters/{key}?new_ttl_ms=600000", Idempotency_Key=key).done()["repeated"],
                    "it was added twice")
        call("PUT", "/v1/keys/n", "1").done()
        require("ttl_ms" not in call("POST", "/v1/counters/n?new_ttl_ms=1").done(), "an old key has got a TTL")


def test_http_calls_that_wait_for_the_cluster_are_limited_by_the_buffers(place):
    """One partition gets half of --buffer_mb."""
    with place.cluster(1, 1, 1) as cluster, \
            Front(place, "--manager_addrs", cluster.manager_addrs, "--buffer_mb", "100", "--timeout", "0") as front:
        front.web().call("GET", "/ready").done()
        cluster.kill("s0.0")
        puts = [front.web(False).send("PUT", "/v1/keys/k", b"v" * MIB) for _ in range(55)]
        refused = wait_until("refused", lambda: len(done := select.select([one.socket for one in puts], [], [], 0)[0])
                             >= 5 and done)
        require(len(refused) == 5, f"{len(refused)} of 55 were refused")
        next(one for one in puts if one.socket in refused).reply().refused(503, "busy", "--buffer_mb")
        for one in puts:
            one.close()
        cluster.restart("s0.0")


def test_http_dead_partition_delays_no_transaction_that_does_not_need_it(place):
    """The calls that need it wait for ever."""
    with place.cluster(1, 3, 1) as cluster, \
            Front(place, "--manager_addrs", cluster.manager_addrs, "--timeout", "0") as front, \
            contextlib.ExitStack() as stuck:
        keys = {}
        for key in map(str, range(200)):
            if len(keys) < 3:
                keys[run("madkv-client", ["--manager_addrs", cluster.manager_addrs, "where",
                                          key]).succeeded().split()[0]] = key
        front.web().call("GET", "/v1/keys").done()
        cluster.kill("s2.0")
        for first, second in [("s0", "s2"), ("s2", "s1")] * 300:
            gets = [{"op": "get", "key": keys[name]} for name in (first, second)]
            stuck.enter_context(Web(front.address, False)).send("POST", "/v1/txn", {"then": gets})
        front.web().txn(*({"op": "add", "key": keys[name]} for name in ("s0", "s1"))).done()
        stuck.close()
        cluster.restart("s2.0")


def require_pages(web, ordered):
    """`ordered`: all pairs of the store."""
    low, high = ordered[9][0], ordered[40][0]
    for query, expected in (("", ordered), ("&reverse=true", ordered[::-1]),
                            (f"&from={quote(low)}&to={quote(high)}", ordered[9:41]),
                            ("&prefix=%00", [pair for pair in ordered if pair[0][0] == 0])):
        found, page = [], {"next": "/v1/keys?limit=7" + query}
        while "next" in page:
            page = web.call("GET", page["next"]).done()
            require(len(page["pairs"]) <= 7, page)
            found += [(bytes_of(pair, "key"), bytes_of(pair, "value")) for pair in page["pairs"]]
        require(found == expected and found, f"{query}: {found}")


def test_http_carries_any_bytes_in_paths_pages_transactions_and_events(place):
    chance = random.Random(1)
    pieces = [*(bytes([byte]) for byte in b"\0\n\r +%/?&=#\"\\a.\xff\xc0\x80"), "é\u2028😀".encode(), b"\xed\xa0\x80"]

    def some():
        return b"".join(chance.choices(pieces, k=chance.randint(1, 4)))
    pairs = {b"k" * 511: b"", **{some(): some() for _ in range(60)}}
    with place.cluster(1, 2, 1) as cluster, Front(place, "--manager_addrs", cluster.manager_addrs) as front:
        web = front.web()
        for number, (key, value) in enumerate(pairs.items()):
            if number % 2:
                web.call("PUT", "/v1/keys/" + quote(key, safe="/+"), value).done()
            else:
                web.txn({"op": "put", "key_base64": base64.b64encode(key).decode(),
                         "value_base64": base64.b64encode(value).decode()}).done()
            require(web.call("GET", "/v1/keys/" + quote(key, safe="")).body == value, f"{key} has another value")
        require_pages(web, sorted(pairs.items()))
        require(web.call("GET", "/v1/keys?prefix=k&keys_only=true").done() == {"pairs": [{"key": "k" * 511}]}, "values")
        watch = front.open("GET", "/v1/watch")
        told = [watch.event().data for _ in pairs]
        require({bytes_of(one, "key"): bytes_of(one, "value") for one in told} == pairs, told)
        web.txn({"op": "put", "key": "nul", "value": "a\0b"}).done()
        require(web.call("GET", "/v1/keys/nul").body == b"a\0b", "the value was cut")


def test_http_transactions_are_whole_also_at_the_limits(place):
    with place.cluster(1, 2, 1) as cluster, Front(place, "--manager_addrs", cluster.manager_addrs) as front:
        web = front.web()
        version = web.call("PUT", "/v1/keys/a", "1").done()["version"]
        holding = [{"key": "a", "version": version}, {"key": "a", "value": "1"}, {"key": "a", "exists": True}]
        writes = [{"op": "put", "key": f"k{number}", "value": "v", "ttl_ms": 60000} for number in range(1024)]
        failed = web.txn(*writes, conditions=[*holding, {"key": "a", "exists": False}]).refused(412, "condition")
        require(failed["which"] == 3 and not web.call("GET", "/v1/keys?prefix=k").done()["pairs"], failed)
        web.txn(*writes, Idempotency_Key="x").refused(400, "invalid", "1,024")
        web.txn(*writes, writes[0]).refused(400, "invalid", "1025")
        front.web(False).txn(*writes, conditions=[{"key": one["key"], "exists": False} for one in writes]).done()
        results = web.txn({"op": "get", "key": "a"}, {"op": "add", "key": "a", "by": 4}, {"op": "delete", "key": "k1"},
                          {"op": "set_ttl", "key": "k2"}, {"op": "get", "key": "b"},
                          conditions=holding).done()["results"]
        require([(one["found"], one.get("value"), "ttl_ms" in one) for one in results] ==
                [(True, "1", False), (True, "5", False), (True, None, False), (True, None, False),
                 (False, None, False)],
                results)
        require(web.txn({"op": "delete", "key": "a"}, {"op": "add", "key": "k3"}).refused(409,
                                                                                          "no_number")["which"] == 1,
                "another operation is blamed")
        for number in range(3):
            web.call("PUT", f"/v1/keys/large{number}", b"\1" * MIB).done()
        web.txn(*({"op": "get", "key": f"large{number}"} for number in range(3))).refused(413, "too_large")
        page = web.call("GET", "/v1/keys?prefix=large").done()
        require(len(page["pairs"]) == 1 and page["next"] == "/v1/keys?after=large0&prefix=large", page.get("next"))


def test_http_write_with_an_idempotency_key_happens_once(place):
    """Also in a crowd, after a restart, when its own effect makes the repeat fail, and under a prefix."""
    add_billing(directory := make_keys(place)).succeeded()
    with keyed_cluster(place, directory, managers=1, partitions=2, rf=1) as cluster:
        flags = ("--manager_addrs", cluster.manager_addrs, "--key_file", f"{directory}/billing.key")
        with Front(place, *flags) as front:
            call = front.web().call
            call("POST", "/v1/counters/billing/n", Idempotency_Key="a").refused(502, "refused", "--own_prefix")
            call("GET", "/ready").refused(502, "refused", "--own_prefix")
            call("GET", "/v1/keys/other").refused(502, "refused", "'billing/'")
            call("POST", "/v1/locks/other?wait_ms=0").refused(502, "refused", "'billing/'")
            require(front.open("GET", "/v1/watch").event().data["error"] == "refused", "it watches all keys")
        with Front(place, *flags[:3], f"{directory}/reader.key") as front:
            front.web().call("GET", "/v1/keys/billing/n").refused(404, "not_found")
            front.web().call("PUT", "/v1/keys/billing/n").refused(502, "refused", "may only read")
        with Front(place, *flags, "--own_prefix", "billing/~http/") as front:
            replies, webs = [], [front.web() for _ in range(20)]
            at_once(lambda web: replies.append(web.call("POST", "/v1/counters/billing/n", Idempotency_Key="a").done()),
                    webs)
            require(sum("repeated" not in reply for reply in replies) == 1, replies)

            def requests(web):   # the keys and their records lie in both partitions
                for i in range(6):
                    yield web.call("PUT", f"/v1/keys/billing/{i}", "v", If_None_Match="*", Idempotency_Key=f"put{i}")
                    yield web.call("POST", f"/v1/counters/billing/n{i}?by={2 ** 63 - 1}", Idempotency_Key=f"add{i}")
                yield web.txn({"op": "add", "key": "billing/n"}, Idempotency_Key="t" * 255)
            require(not any("repeated" in reply.done() for reply in requests(webs[0])), "a first try is a repeat")
            front.kill()
            web = front.start().web()
            require(all(reply.done()["repeated"] for reply in requests(web)), "a repeat was applied")
            web.call("POST", "/v1/counters/billing/n?by=2", Idempotency_Key="a").refused(422, "key_reused")
            web.call("PUT", "/v1/keys/billing/0", "w", If_None_Match="*", Idempotency_Key="put0").refused(422,
                                                                                                          "key_reused")
            web.call("PUT", "/v1/keys/billing/0", "w", If_None_Match="*", Idempotency_Key="b").refused(412, "condition")
            require(web.txn({"op": "get", "key": "billing/n"},
                            Idempotency_Key="a").done()["results"][0]["value"] == "2",
                    "another sum")
            require(0 < int(web.call("GET", "/v1/keys/billing/~http/once/a").headers["MadKV-TTL-Ms"]) <= 3600_000,
                    "no TTL")
            web.call("GET", "/ready").done()


def test_http_outcomes_are_honest_and_a_closed_connection_cancels(place):
    with place.cluster(1, 1, 1) as cluster, \
            Front(place, "--manager_addrs", cluster.manager_addrs, "--timeout", "0") as front:
        call = front.web().call
        call("PUT", "/v1/keys/k", "v").done()
        cluster.pause("s0.0")
        call("PUT", "/v1/keys/k?timeout_ms=100", "w").refused(504, "no_answer")
        call("POST", "/v1/leases/l?timeout_ms=100", "w").refused(503, "unavailable")   # its handle never connected
        for path in ("/v1/keys/k", "/v1/keys", "/v1/locks/k", "/ready"):
            call("GET", path + "?timeout_ms=50").refused(503, "unavailable")
        require(front.open("GET", "/v1/watch?timeout_ms=50").event().name == "failed", "the watch has not failed")
        call("GET", "/live").done()
        cluster.kill("s0.0")
        call("GET", "/ready?timeout_ms=50").refused(503, "unavailable")   # it has noticed, and sends no more
        leaving = [front.web(False).send("PUT", f"/v1/keys/left{number}", "v") for number in range(300)]
        staying = front.open("PUT", "/v1/keys/stayed", "v")
        call("GET", "/ready?timeout_ms=50").refused(503, "unavailable")
        for web in leaving:
            web.half_close()
        for web in leaving:
            with contextlib.suppress(*BROKEN):
                web.reply().refused(503, "unavailable")
        cluster.restart("s0.0")
        staying.reply().done()
        require(not (applied := call("GET", "/v1/keys?prefix=left").done()["pairs"]), f"{applied} were cancelled")
        require(run("madkv-client", ["--manager_addrs", cluster.manager_addrs, "get", "stayed"]).succeeded() == "v\n",
                "other clients read something else")
        cluster.pause("s0.0")
        write, read = front.open("PUT", "/v1/keys/k", "x"), front.open("GET", "/v1/keys/k")
        call("GET", "/ready?timeout_ms=50").refused(503, "unavailable")
        front.process.terminate()
        write.reply().refused(504, "no_answer")
        read.reply().refused(503, "unavailable")
        cluster.resume("s0.0")


def test_openapi_file_gives_no_field_of_a_body_a_default():
    """A generator of clients makes such a field required, or always sends it."""
    require('"default"' not in json.dumps(specification()["components"]["schemas"]), "a schema has a default")


def test_openapi_file_has_the_paths_methods_and_parameters_of_the_program(place):
    """The program's refusals list them. Each other test compares its replies with the file."""
    paths = specification()["paths"]
    with served(place) as front:
        call = front.web().call
        named = re.findall(r"/[\w/]+", call("GET", "/v2").refused(400, "invalid")["message"].partition("expected")[2])
        require({re.sub("KEY|NAME", "{key}", path) for path in named} == set(paths), named)
        for path, item in paths.items():
            url, methods = path.format(key="k"), {name.upper() for name in item} - {"PARAMETERS"}
            require(set(call("PATCH", url).headers["Allow"].split(", ")) == methods, f"{path} has other methods")
            for method in methods - {"HEAD"}:
                listed = list(map(resolved, item.get("parameters", []) + item[method.lower()].get("parameters", [])))
                taken = call(method, url + "?x=1").refused(400, "invalid", "'x'")["message"].partition("one of: ")[2]
                require({one["name"] for one in listed if one["in"] == "query"} == set(re.findall(r"\w+", taken)),
                        f"{method} {path} takes {taken}")
                for header in ("If-Match", "If-None-Match", "Idempotency-Key") if method != "GET" else ():
                    is_refused = header in call(method, url + "?x=1", **{header: "*"}).json["message"]
                    require(is_refused != any(one["name"] == header for one in listed), f"{method} {path}: {header}")
