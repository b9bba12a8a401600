"""Who may call madkv-http, and what it does with bad input and at its limits."""

import contextlib
import functools
import http.client
import json
import random
import socket
import ssl

import pytest

from harness import EXIT_USAGE, SEED, in_own_network, nobody, run
from madkv_http.running_tests import certify
from madkv_http.web import ANSWER_TIMEOUT_S, Web, served
from lab.checks import require, wait_until
from lab.processes import read, write

MIB = 1 << 20
TOKEN = "sixteen-letters!"
PAGE = "https://shop.example"


def connect(front):
    host, port = front.address.split(":")
    return socket.create_connection((host, int(port)), timeout=ANSWER_TIMEOUT_S)


def status_of(front, request):
    """Sends these bytes, and waits for a status."""
    with connect(front) as link, link.makefile("rb") as reply:
        link.sendall(request)
        return int(reply.readline().split()[1])


def unread_bytes(front):
    """Returns the bytes that wait in the sockets from and to that program."""
    port = f":{int(front.address.split(':')[1]):04X}"
    rows = [line.split() for line in read("/proc/net/tcp").splitlines()[1:]]
    return sum(int(row[4].split(":")[row[1].endswith(port)], 16) for row in rows if port in (row[1][-5:], row[2][-5:]))


def test_web_pages_cannot_call_http_unless_they_are_allowed(place):
    with served(place, "--allow_origin", f"http://localhost:8080,{PAGE}") as front:
        call = front.web().call
        for header, values in (("Host", ("other.example", "localhost.other.example:80", "127.0.0.1.other.example", "")),
                               ("Origin", ("null", "https://other.example", PAGE + ".other", PAGE[:-1], "",
                                           f"http://{front.address}")),
                               ("Sec-Fetch-Site", ("cross-site", "same-site"))):
            for value in values:
                for method in ("PUT", "GET", "OPTIONS"):
                    reply = call(method, "/v1/keys/k", **{header: value})
                    reply.refused(403, "forbidden", header)
                    require("Access-Control-Allow-Origin" not in reply.headers, "the page may read the refusal")
        for host in ("localhost", "LOCALHOST:1", "127.0.0.2:80", "[::1]", "[::1]:3680"):
            call("GET", "/v1/keys/k", Host=host, Sec_Fetch_Site="none").refused(404, "not_found")
        asked = front.web(False).call("OPTIONS", "/v1/keys/k", Origin=PAGE, Access_Control_Request_Method="PUT")
        require(asked.status == 204 and "PUT" in asked.headers["Access-Control-Allow-Methods"], asked)
        reply = call("PUT", "/v1/keys/k", "v", Origin=PAGE, Sec_Fetch_Site="cross-site")
        require(reply.done() and reply.headers["Access-Control-Allow-Origin"] == PAGE, reply)


@in_own_network
def test_http_needs_a_token_beyond_loopback(place):
    store = ["--server_addrs", nobody()]
    for flags, words in ((["--listen", "0.0.0.0:3680"], "--token_file"), (["--allow_origin", "*"], "--allow_origin"),
                         (["--allow_origin", "null"], "null"), (["--allow_origin", PAGE + "/"], "origins such as"),
                         (["--token_file", write(place.path("short"), TOKEN[1:])], "15 bytes"),
                         (["--token_file", write(place.path("empty"), "")], "0 bytes"),
                         (["--token_file", write(place.path("blank"), TOKEN + " ")], "with a blank"),
                         (["--token_file", write(place.path("pasted"), TOKEN + "\u200b")], "zero-width space"),
                         (["--token_file", place.path("none")], "can be read"), (["--own_prefix", "p" * 251], "250")):
        run("madkv-http", store + flags).refused(EXIT_USAGE, words)
    with served(place, "--token_file", write(place.path("token"), TOKEN + "\r\n"), host="0.0.0.0") as front:
        call = functools.partial(front.web().call, Host="madkv.example")
        for given in ("", TOKEN, "Bearer ", f"Bearer {TOKEN[:-1]}?", f"Bearer {TOKEN}x", f"Basic  {TOKEN}"):
            call("PUT", "/v1/keys/k", "v", Authorization=given).refused(401, "unauthorized")
        for path in ("/v1/keys/k", "/v1/keys", "/v1/watch", "/v1/locks/k", "/metrics", "/live/../v1/keys"):
            call("GET", path).refused(401, "unauthorized")
        call("GET", "/v1/keys/k", Authorization=f"Bearer {TOKEN}").refused(404, "not_found")
        call("GET", "/v1/keys/k", Authorization=f"Bearer {TOKEN}", Origin=PAGE).refused(403, "forbidden")
        require(call("GET", "/live").done() and call("GET", "/ready").done(), "a probe needs the token")


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_http_reads_files_as_windows_saves_them(place, encoding):
    files = {"token": TOKEN + "\n", "tls_cert": read(certify(place, "front")), "tls_key": read(place.path("front.key"))}
    for name, text in files.items():
        with open(place.path(name), "w", encoding=encoding, newline="\r\n") as file:
            file.write(text)
    trust = ssl.create_default_context(cafile=place.path("front.pem"))
    with served(place, *(f"--{name}_file={place.path(name)}" for name in files)) as front, \
            contextlib.closing(http.client.HTTPSConnection(front.address, context=trust)) as link:
        link.request("POST", "/v1/txn", '{"then": [{"op": "put", "key": "k", "value": "v"}]}'.encode(encoding),
                     {"Authorization": f"Bearer {TOKEN}"})
        reply = link.getresponse()
        require(reply.status == 200, reply.read())


def test_http_names_what_is_wrong_with_a_request(place):
    with served(place) as front:
        web = front.web()
        for method, path, headers, words in (
                ("GET", "/v1/key/k", {}, "'/v1/key/k'"), ("GET", "/v1/keys/", {}, "0 bytes"),
                ("GET", "/v1/keys/" + "k" * 512, {}, "512 bytes"), ("GET", "/v1/keys/100%", {}, "two hex digits"),
                ("GET", "/v1/keys?prefix=%g1", {}, "'%g1'"), ("GET", "/v1/keys?limit=0", {}, "1 to 10000"),
                ("GET", "/v1/keys?limit=1&limit=2", {}, "twice"), ("GET", "/v1/keys?reverse", {}, "true or false"),
                ("GET", "/v1/keys?prefix=" + "k" * 512, {}, "511"),
                ("GET", "/v1/watch?key=a&lock=b", {}, "expected one"),
                ("GET", "/v1/watch?key=", {}, "1 to 511"), ("PUT", "/v1/keys/k?ttl=5", {}, "ttl_ms"),
                ("PUT", "/v1/keys/k?ttl_ms=%1b%ff", {}, "'??'"), ("PUT", "/v1/keys/k?ttl_ms=1%00", {}, "whole number"),
                ("PUT", "/v1/keys/k?lock=a", {}, "both"), ("PUT", "/v1/keys/k?lock=a&token=", {}, "digits"),
                ("PUT", "/v1/keys/k", {"If_Match": '"1", "2"'}, "one ETag"),
                ("PUT", "/v1/keys/k", {"Content_Range": "bytes 0-0/9"}, "Content-Range"),
                ("GET", "/v1/keys/k?name=k", {}, "expected -"), ("GET", "/v1/keys/-?name=", {}, "0 bytes"),
                ("PUT", "/v1/keys/k", {"If_Match": ""}, "one ETag"),
                ("PUT", "/v1/keys/k", {"If_None_Match": '"1"'}, "expected *"),
                ("PUT", "/v1/keys/k", {"Idempotency_Key": "i" * 256}, "256 bytes"),
                ("POST", f"/v1/counters/k?by={2 ** 63}", {}, "whole number"),
                ("PUT", "/v1/locks/k", {}, "neither of id"), ("DELETE", "/v1/leases/k?id=&token=1", {}, "both"),
                ("PUT", "/v1/locks/k?id=web-3", {}, "5 bytes"), ("PUT", "/v1/locks/k?token=1", {}, "no ttl_ms"),
                ("PUT", "/v1/locks/k?id=&wait_ms=30001", {}, "30000"), ("DELETE", "/v1/locks/k?token=x", {}, "'x'"),
                ("POST", "/v1/locks/k?ttl_ms=99", {}, "100")):
            web.call(method, path, **headers).refused(400, "invalid", words)
        for body, words in (
                ("", "expected JSON"), ("[]", "an object"), ("{}", "neither"), ('{"if":[],"if":[]}', "duplicate"),
                ('{"iff":[]}', "'iff'"), ('{"if then":[]}', "'if then'"), ('{"if":{}}', "an array"),
                (b'"\xff"', "JSON"),
                ("[" * 100_000, "depth"), ("[" + "[]," * MIB + "[]]", "too many values"),
                ({"if": [{"key": "k"}]}, "if[0]: given 0 fields"), ({"if": [{"key": "k", "version": 7}]}, "given 7"),
                ({"if": [{"key": "k", "exists": "no"}]}, "true or false"),
                ({"then": [{"op": "put", "key": "k"}]}, "value"),
                ({"then": [{"op": "get", "key": "k", "by": 1}]}, "'by'"), ({"then": [{"op": "swap"}]}, '"swap"'),
                ({"then": [{"op": "get", "key_base64": "a"}]}, "base64"),
                ({"then": [{"op": "add", "key": "k", "by": 1.5}]}, "1.5"),
                ({"then": [{"op": "get", "key": "k", "key_base64": "aw=="}]}, "one of the two"),
                ({"then": [{"op": "set_ttl", "key": "k", "ttl_ms": 0}]}, "ttl_ms")):
            web.call("POST", "/v1/txn", body).refused(400, "invalid", words)
        require(web.call("GET", "/v1/keys").done() == {"pairs": []}, "a refused request has written")


def test_http_survives_mutated_requests(place):
    """Each gets JSON and a status that blames the request, or succeeds."""
    chance = random.Random(SEED)
    odd = [None, True, -1, 2 ** 63, 0.5, "", "k", "\0", "aw==", "7", "put", "é" * 300, [], {}, [{}]]
    fields = "op key key_base64 value value_base64 version exists by ttl_ms".split()
    with served(place) as front:
        call, statuses = front.web(False).call, set()
        for _ in range(1500):
            body = {"if": [{"key": "a", "exists": False}], "then": [{"op": chance.choice(["put", "add"]), "key": "k"}]}
            chance.choice([*body["if"], *body["then"]])[chance.choice(fields)] = chance.choice(odd)
            text = bytearray(json.dumps(body).encode())
            if chance.random() < 0.3:
                text[chance.randrange(len(text))] = chance.randrange(256)
            query = "".join(chance.choices(["limit", "prefix", "after", "=", "=", "&", "%", "%00", "+", "-", "1", "é"],
                                           k=4))
            for reply in (call("POST", "/v1/txn", bytes(text)), call("GET", "/v1/keys?" + query.replace("é", "%C3"))):
                require(reply.status in (200, 400, 409, 412) and reply.json, f"{text} or {query}: {reply}")
                statuses.add(reply.status)
        require({200, 400} <= statuses, statuses)


def test_http_refuses_what_is_too_large_or_too_many(place):
    with served(place, "--connections", "30", "--buffer_mb", "16") as front:
        call = front.web().call
        call("PUT", "/v1/keys/large", iter([b"v" * (MIB // 2)] * 2)).done()   # in chunks
        call("PUT", "/v1/keys/k", b"v" * (MIB + 1)).refused(413, "too_large", str(MIB + 1))
        call("PUT", "/v1/keys/k", iter([b"v" * MIB, b"v"])).refused(413, "too_large")
        call("POST", "/v1/txn", b" " * (4 * MIB + 1)).refused(413, "too_large")
        call("POST", "/v1/counters/k", "5").refused(413, "too_large", "at most 0")
        call("POST", "/v1/locks/k", "n" * 256).refused(413, "too_large", "255")
        head = b"PUT /v1/keys/k HTTP/1.1\r\nHost: localhost\r\n%s\r\n\r\n"
        for header, status in ((b"Content-Length: 9999999999", 413), (b"X: " + b"x" * 33000, 431),
                               (b"Content-Length: 2000000\r\nExpect: 100-continue", 413)):
            require(status_of(front, head % header) == status, f"{header[:40]} has not got {status}")

        lease = front.open("POST", "/v1/leases/l", b"v" * MIB)
        lease.until("held")
        uploads = [connect(front) for _ in range(15)]
        for link in uploads:
            link.sendall(head % b"Content-Length: %d" % MIB + b"v" * (MIB - 1))
        wait_until("read", lambda: not unread_bytes(front))
        call("PUT", "/v1/keys/k", b"v" * 9000).refused(503, "busy", "--buffer_mb")
        call("GET", "/v1/keys/large").refused(503, "busy", "--buffer_mb")
        call("POST", "/v1/txn",
             {"then": [{"op": "get", "key": "large"}, {"op": "add", "key": "n"}]}).refused(507, "results_lost")
        require(front.open("GET", "/v1/watch?key=large").event().data["error"] == "busy", "the event has found room")
        require(call("GET", "/v1/keys/n").body == b"1", "small requests fail, too")

        uploads += [connect(front) for _ in range(30)]
        with Web(front.address) as surplus:
            surplus.call("GET", "/live").done()
            surplus.call("PUT", "/v1/keys/k", "v").refused(503, "busy", "--connections")
        lease.close()
        wait_until("with room", lambda: call("GET", "/v1/keys/large").status == 200)
        for link in uploads:
            link.close()
        wait_until("served again", lambda: front.web().call("GET", "/ready").status == 200)
        call("GET", "/v1/keys/k").refused(404, "not_found")
