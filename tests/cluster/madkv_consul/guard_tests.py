"""Who may call Consul's port, and what it refuses."""

import contextlib
import http.client
import ssl

from harness import EXIT_USAGE, in_own_network, nobody, run
from keys_tests import keyed_cluster, make_keys
from madkv_consul.agent import PREFIX, Agent, Consul, operation, require_refusal, served
from madkv_http.guard_tests import PAGE, TOKEN
from madkv_http.running_tests import certify
from madkv_http.web import ANSWER_TIMEOUT_S
from lab.checks import require
from lab.guests import python_module
from lab.processes import read, write


def test_consul_routes_that_madkv_lacks_are_refused_and_logged_once(place):
    with served(place) as agent:
        call = agent.consul().call
        for number in range(3):
            for method, path, advice in (("PUT", "/v1/agent/service/register", "disable_registration"),
                                         ("PUT", f"/v1/agent/check/pass/vault{number}", "disable_registration"),
                                         ("GET", f"/v1/health/service/web{number}", "consulCatalog"),
                                         ("PUT", "/v1/acl/bootstrap", "--token_file"), ("GET", "/v1/keys/k", "/v1/kv")):
                require_refusal(call(method, path, "{}"), 501, f"{method} {path}", advice)
            require_refusal(call("PUT", "/v1/session/create"), 501, "expected a TTL")
            require_refusal(call("PUT", "/v1/session/create", {"TTL": "10s", "Checks": ["db\x1b[2J\n"]}), 501, "db?")
        log = read(agent.log)
        require(log.count("refused a Consul client") == 7 and "\x1b" not in log, log)
        require_refusal(call("POST", "/v1/kv/k"), 405, "GET, PUT, DELETE")
        require_refusal(call("PUT", "/v1/kv/k", "v" * (512 * 1024 + 1)), 413, "is too large")
        require_refusal(call("PUT", "/v1/txn", bytes(40 << 20)), 413, "is too large")   # as OpenTofu sends a state
        require_refusal(call("GET", "/v1/kv/k%zz"), 400, "hex digits")
        require_refusal(call("GET", "/v1/kv/k", X_Consul_Namespace="team"), 400, "team")
        agent.web().call("GET", "/v1/kv/k").refused(400, "invalid")
        require(b'route="/v1/session/create",status="501"} 6' in agent.web().call("GET", "/metrics").body, "uncounted")


def test_consul_port_is_closed_to_web_pages(place):
    with served(place, "--allow_origin", PAGE) as agent:
        link = agent.consul()
        for header, value in (("Host", "other.example"), ("Origin", "null"), ("Sec-Fetch-Site", "cross-site")):
            require_refusal(link.call("PUT", "/v1/kv/k", **{header: value}), 403, header)
        require(link.entry("k") is None and link.call("PUT", "/v1/kv/k", Origin=PAGE).done(), "the allowed page")


@in_own_network
def test_consul_port_needs_a_token_beyond_loopback(place):
    store = ["--server_addrs", nobody()]
    for flags, words in ((["--consul_listen", "0.0.0.0:8500"], "--token_file"), (["--consul_listen", "x"], "'x'"),
                         (["--consul_prefix", ""], "''"), (["--consul_prefix", "p" * 65], "1 to 64")):
        run("madkv-http", store + flags).refused(EXIT_USAGE, flags[0], words)
    run("madkv-http", store, env={"MADKV_CONSUL_LISTEN": "127.0.0.1:3680"}).refused(4, "--consul_listen")
    with served(place, "--token_file", write(place.path("token"), TOKEN), "--tls_cert_file", certify(place, "front"),
                "--tls_key_file", place.path("front.key")) as agent, Consul(agent.consul_address) as link:
        link.link = http.client.HTTPSConnection(agent.consul_address, timeout=ANSWER_TIMEOUT_S,
                                                context=ssl.create_default_context(cafile=place.path("front.pem")))
        for path in ("/v1/kv/k", "/v1/agent/self", "/v1/catalog/nodes", "/live", "/v1/kv/k?token=x"):
            for headers in ({}, {"X_Consul_Token": TOKEN[:-1]}, {"Authorization": TOKEN}):
                require_refusal(link.call("GET", path, **headers), 403, "X-Consul-Token")
        require(link.call("PUT", "/v1/kv/k", X_Consul_Token=TOKEN, Host="madkv.example").done() and
                link.call("GET", "/v1/kv/k", Authorization=f"Bearer {TOKEN}").done() and
                link.get(f"k?token={TOKEN.replace('!', '%21')}").done(), "the token is refused")


def test_consul_port_keeps_to_its_prefix_and_reports_a_foreign_key(place):
    with place.cluster(1, 1, 1) as cluster, Agent(place, "--manager_addrs", cluster.manager_addrs) as agent, \
            python_module().Client(cluster.manager_addrs, timeout=60) as store, \
            Agent(place, "--manager_addrs", cluster.manager_addrs, "--consul_prefix", "p" * 64) as other:
        require(store.count() == 0, "an unused port has written")
        link = other.consul()
        require(link.put(f"{'k' * 4096}?acquire={link.session()}"), "the longest key is refused")
        require(store.count() == store.count(prefix="p" * 64), "it has written elsewhere")
        link = agent.consul()
        require(link.get("?keys").done() == [], "two prefixes share keys")
        store.put(f"{PREFIX}kv/foreign", "text")
        for reply in (link.get("foreign"), link.get("?recurse"), link.transact(operation("set", "foreign"))):
            require_refusal(reply, 500, "kv/foreign", "damaged")


def test_consul_port_works_with_a_credential_for_its_prefix(place):
    keys = make_keys(place)
    run("madkv-admin", ["keys", "add", keys, "vault", "write", "--prefix", "vault/"]).succeeded()
    with keyed_cluster(place, keys, managers=1, partitions=2, rf=1) as cluster, contextlib.ExitStack() as stack:
        inside, outside = (stack.enter_context(Agent(place, "--manager_addrs", cluster.manager_addrs, "--key_file",
                                                     f"{keys}/vault.key", "--consul_prefix", prefix))
                           for prefix in ("vault/consul/", PREFIX))
        link, waiter = inside.consul(), inside.block("/v1/kv/?recurse")
        require(link.put(f"k?acquire={(session := link.session())}") and waiter.reply().done(), "not served")
        require(link.destroy(session) and link.delete("?recurse"), "not served")
        for method in ("GET", "PUT"):
            require_refusal(outside.consul().call(method, "/v1/kv/k"), 500, "vault/")
        require("cannot watch" not in read(inside.log), read(inside.log))
