"""What an operator needs of madkv-http: TLS and metrics."""

import contextlib
import http.client
import os
import re
import shutil
import socket
import ssl
import uuid

from harness import EXIT_USAGE, Skip, nobody, run
from madkv_http.web import ANSWER_TIMEOUT_S, Web, served
from lab import cluster as local
from lab.checks import hold, require, wait_until
from lab.processes import execute, read, stat, write


def certify(place, name, signer=None):
    """Makes NAME.key and NAME.pem for 127.0.0.1, and returns the latter's path."""
    signing = ["-CA", place.path(f"{signer}.pem"), "-CAkey", place.path(f"{signer}.key")] if signer else []
    execute(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "2",
             "-subj", f"/CN={name}", "-addext", "subjectAltName=IP:127.0.0.1", *signing,
             "-keyout", place.path(f"{name}.key"), "-out", place.path(f"{name}.pem")]).succeeded()
    return place.path(f"{name}.pem")


@contextlib.contextmanager
def served_with_tls(place):
    """Gives a madkv-http whose certificate `old` needs a chain, and a function that connects to it."""
    trust = ssl.create_default_context(cafile=certify(place, "root"))
    chain = read(certify(place, "middle", "root"))
    files = ["--tls_cert_file", write(place.path("served.pem"), read(certify(place, "old", "middle")) + chain),
             "--tls_key_file", shutil.copy(place.path("old.key"), place.path("served.key"))]
    with served(place, *files) as front, contextlib.ExitStack() as stack:
        def connect():
            web = stack.enter_context(Web(front.address))
            web.link = http.client.HTTPSConnection(front.address, timeout=ANSWER_TIMEOUT_S, context=trust)
            return web
        yield front, connect


def test_http_serves_tls_and_takes_a_renewed_certificate(place):
    with served_with_tls(place) as (front, connect):
        def name():
            with connect() as web:
                web.call("GET", "/live").done()
                return web.socket.getpeercert()["subject"][0][0][1]
        web, watch = connect(), connect().send("GET", "/v1/watch?key=k")
        watch.until("current")
        holder = connect().send("POST", "/v1/locks/job?ttl_ms=3600000")
        holder.until("held")
        os.replace(certify(place, "new", "root"), place.path("served.pem"))
        wait_until("refused", lambda: "keeping the old certificate" in read(front.log))
        require(name() == "old", "it serves a certificate without its key")
        os.replace(place.path("new.key"), place.path("served.key"))
        wait_until("renewed", lambda: name() == "new" or hold(0.1))
        web.call("PUT", "/v1/keys/k", value := "v" * (1 << 20)).done()
        require(watch.event().data["value"] == web.call("GET", "/v1/keys/k").body.decode() == value, "another value")
        holder.close()
        web.call("PUT", f"/v1/locks/job?id={uuid.uuid4()}&wait_ms=30000").done()

    certificate, key = (["--tls_cert_file", place.path("old.pem")], ["--tls_key_file", place.path("served.key")])
    for flags, words in ((certificate, "expected both"), (certificate + key, "a certificate and its key"),
                         ([*key, "--tls_cert_file", place.path("none")], "No such file"),
                         ([*certificate, "--tls_key_file", write(place.path("empty"), "")], "in PEM")):
        run("madkv-http", ["--server_addrs", nobody(), *flags]).refused(EXIT_USAGE, words)


def test_http_does_not_spin_while_a_handshake_waits_for_its_client(place):
    with served_with_tls(place) as (front, connect), socket.socket() as link:
        link.settimeout(ANSWER_TIMEOUT_S)
        link.connect((local.HOST, int(front.address.split(":")[1])))
        hello = ssl.MemoryBIO()
        with contextlib.suppress(ssl.SSLWantReadError):
            ssl.create_default_context().wrap_bio(ssl.MemoryBIO(), hello, server_hostname="localhost").do_handshake()
        link.sendall(hello.read())
        require(link.recv(1), "the server has not answered")
        for _ in range(10):
            wait_until("asleep", lambda: stat(front.process.pid)[0] == "S", 30)
        connect().call("GET", "/ready").done()


def test_http_metrics_count_requests_outcomes_streams_and_held_keys(place):
    if shutil.which("promtool") is None:
        raise Skip("promtool is missing: run tools/deps test")
    with served(place) as front:
        call = front.web().call

        def shows(expected):
            found = dict(re.findall(r"^madkv_http_(\S+) (\d+)$", call("GET", "/metrics").body.decode(), re.M))
            return all(found.get(name) == str(count) for name, count in expected.items())
        token = call("PUT", f"/v1/locks/long?id={uuid.uuid4()}&ttl_ms=3600000").done()["token"]
        call("PUT", f"/v1/locks/long?token={token}&ttl_ms=3600000").done()
        call("PUT", "/v1/keys/k", If_Match="*").refused(412, "condition")
        call("GET", "/v2").refused(400, "invalid")
        streams = [front.open("POST", "/v1/leases/w?ttl_ms=3600000"), front.open("GET", "/v1/watch?key=k")]
        require([one.event().name for one in streams] == ["held", "current"], "the streams have not begun")
        require(shows({'requests_total{method="PUT",route="/v1/locks/",status="200"}': 2,
                       'requests_total{method="none",route="none",status="400"}': 1,
                       'outcomes_total{outcome="applied"}': 2, 'outcomes_total{outcome="not_applied"}': 1,
                       'held_keys{by="renewal"}': 1, 'held_keys{by="stream"}': 1, "streams": 2}),
                text := call("GET", "/metrics").body)
        execute(["promtool", "check", "metrics"], stdin=text).succeeded()
        call("DELETE", f"/v1/locks/long?token={token}").done()
        call("PUT", f"/v1/leases/brief?id={uuid.uuid4()}&ttl_ms=500")
        for one in streams:
            one.close()
        wait_until("idle", lambda: shows({'held_keys{by="renewal"}': 0, 'held_keys{by="stream"}': 0, "streams": 0,
                                          "connections": 1}) or hold(0.1))
