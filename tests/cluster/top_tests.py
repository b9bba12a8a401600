"""The monitor and the log name clients and keys. tests/unit/server/test_activity.c has the counting."""

import contextlib
import json
import re
import urllib.request

from harness import nobody, run
from keys_tests import call, keyed_cluster, keys, make_keys
from monitor_tests import schema
from prefix_tests import add_billing
from lab.checks import followers, require, wait_until
from lab.guests import python_module
from lab.processes import running

ODD = b'billing/\x1b[2J"\n\xff' + "é".encode()
SHOWN = 'billing/\\x1b[2J"\\x0a\\xffé'


def top(cluster, key_file=""):
    status = json.loads(call(cluster, key_file, "--top", "--json", program="madkv-monitor").stdout)
    require(not list(schema.problems(status, schema.load())), f"not by the schema: {status['top']}")
    return status["top"]


def scrape(address):
    with contextlib.suppress(OSError), urllib.request.urlopen(f"http://{address}/metrics") as page:
        return re.findall(r'^madkv_client_(\w+)_total\{.*,client="billing"\} (\d+)$', page.read().decode(), re.M)
    return None


def require_metrics(cluster, reader):
    address = nobody()
    with running(cluster.command("madkv-monitor", "--key_file", reader, "--prometheus", address)):
        samples = wait_until("scraped", lambda: scrape(address))
    for name, expected in (("deletes", 2400), ("conflicts", 20), ("refusals", 1)):
        require(sum(int(count) for kind, count in samples if kind == name) >= expected, f"{name}: {samples}")


def test_team_is_named_in_views_metrics_and_logs_but_sees_only_itself(place):
    directory, madkv = make_keys(place), python_module()
    add_billing(directory).succeeded()
    reader, billing = f"{directory}/reader.key", f"{directory}/billing.key"
    with keyed_cluster(place, directory, managers=1, partitions=2, rf=1) as cluster, \
            madkv.Client(cluster.manager_addrs, key_file=billing) as team, \
            madkv.Client(cluster.manager_addrs) as other:
        team.put_many({f"billing/{number}": "" for number in range(2400)})
        team.delete_prefix("billing/")
        for _ in range(21):
            team.create(ODD, "a secret value")
            other.create("foreign", "a secret value")
        call(cluster, billing, "get", "foreign")
        seen, own = top(cluster, reader), top(cluster, billing)
        text = call(cluster, reader, "--top", "--once", program="madkv-monitor").stdout
        require(seen["clients"][0]["name"] == "billing" and "foreign" in str(seen), seen)
        require(f" {SHOWN}\n" in text and "secret" not in text + str(seen), text)
        require(own["keys"][0]["key"] == SHOWN and not re.search("foreign|admin|reader", str(own)), own)
        require_metrics(cluster, reader)
        keys("add", directory, "shop", "read", "--manager_addrs", cluster.manager_addrs).succeeded()
        keys("remove", directory, "billing", "--manager_addrs", cluster.manager_addrs).succeeded()
        run("madkv-admin", ["--manager_addrs", cluster.manager_addrs, "checkpoint"]).succeeded()
        for node, doer, deed in (("s1.0", "billing", r"has deleted 1000 keys within \d+ s; the latest is billing/\d+"),
                                 ("m.0", "cluster", "has ordered version .* required; a key of billing is removed"),
                                 ("s0.0", "admin", "orders a checkpoint")):
            require(re.search(rf"audit: {doer} at 127\.[\d.]+:\d+ {deed}$", cluster.log(node), re.M), cluster.log(node))


def test_write_that_waits_for_its_majority_is_a_slow_call(place):
    madkv = python_module()
    with place.cluster(1, 1, 3) as cluster, madkv.Client(cluster.manager_addrs) as team:
        def stall():
            team.put("first", "")
            paused = followers(cluster, "s0", 2)
            for name in paused:
                cluster.pause(name)
            team.start(madkv.Action.PUT, "k" * 511, "v")
            require(team.wait(0.3) is None, "a write needed no majority")
            for name in paused:
                cluster.resume(name)
            team.wait()
            return [slow for slow in top(cluster)["slow_calls"] if slow["agree_us"] > 100_000 and slow["is_cut"]]
        slow = wait_until("a slow call", stall)[0]
        require((slow["name"], slow["operation"], slow["key"]) == (None, "put", "k" * 128), slow)
        require(re.fullmatch(r"127\.[\d.]+:\d+", slow["address"]), slow)
