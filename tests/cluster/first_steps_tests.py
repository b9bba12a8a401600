"""What a new user meets first: the README's experiment, the local cluster, and clients with too few addresses."""

import os
import re
import socket

from harness import EXIT_FAILED, EXIT_OK, EXIT_USAGE, TOOL_TIMEOUT_S, in_own_network, run
from machines import built_tree
from madkv_redis.engine import STEADY, need_redis
from madkv_redis.resp import Speaker, madkv_redis
from python_tests import holds
from lab import cluster as local
from lab.checks import Place, require
from lab.processes import execute, read


def test_readme_kills_the_leader_of_the_key_that_it_reads(place: Place) -> None:
    (partitions, key, crashed), = re.findall(
        r"^just up [^\n]* (\d) partitions.*^just client put (\S+) .*^just crash (\S+)[^\n]*\njust client get \2\s",
        read(os.path.join(local.ROOT, "README.md")), re.M | re.S)
    with place.cluster(1, int(partitions), 1) as cluster:
        owner = run("madkv-client", ["--manager_addrs", cluster.manager_addrs, "where", key]).stdout.split()[0]
        require(owner == crashed, f"the README crashes {crashed}, and {key} is in {owner}")


@in_own_network
def test_local_cluster_keeps_its_addresses_over_a_wipe(place: Place) -> None:
    """Also with another size. In a network of its own, no other test takes the freed ports."""
    tree = built_tree(place.path("tree"))
    for name in ("madkv-client", "madkv-redis"):
        os.symlink(local.program_path(name), os.path.join(tree, ".build", "rel", name))

    def tool(*words: str, status: int = EXIT_OK, managers: str = "") -> str:
        return str(execute([os.path.join(tree, "tools", "cluster"), *words], joined=True, timeout=TOOL_TIMEOUT_S,
                           env={"MADKV_BUILD": "rel", "MADKV_MANAGER_ADDRS": managers}).ended_with(status))
    try:
        require("up` starts one" in tool("env", status=EXIT_FAILED), "env names no remedy")
        require("lacks madkv-http" in (said := tool("up", "1", "1", "1")), said)
        manager = re.findall(r"^managers: (.*)", said, re.M)[0]
        require(tool("env") == f"export MADKV_MANAGER_ADDRS={manager}\n", "env prints something else")
        os.symlink(local.program_path("madkv-http"), os.path.join(tree, ".build", "rel", "madkv-http"))
        _, *addresses = tool("up").splitlines()
        url = addresses[2].split()[-1].removesuffix("/v1/keys")
        consul = re.findall(r"CONSUL_HTTP_ADDR=(\S+)", addresses[3])[0]
        require(tool("env") == f"export MADKV_MANAGER_ADDRS={manager}\nexport MADKV_HTTP_URL={url}\n"
                f"export MADKV_CONSUL_ADDR={consul}\n", "env lacks an address")
        tool("client", "put", "k", "v")
        for _ in range(2):
            tool("down", "--wipe")
        require(tool("up", "1", "2", "1").splitlines()[1:] == addresses, "the addresses have changed")
        require(tool("client", "count", managers=manager) == "0\n", "the data are still there")
        tool("down", "--wipe")
        with socket.create_server((local.HOST, int(manager.split(":")[1]))), \
                socket.create_server((local.HOST, int(consul.split(":")[1]))):
            said = tool("up", "1", "1", "1")
        require("m.0 gets new ports" in said and manager not in tool("env"), said)
        require(url in said and "consul:" in said and consul not in said, said)
    finally:
        tool("down")


def test_client_without_addresses_names_the_variable(_place: Place) -> None:
    os.environ.pop("MADKV_MANAGER_ADDRS", None)
    for program, *words in (["client", "get", "k"], ["admin", "status"], ["admin", "keys", "status"], ["monitor"],
                            ["redis"], ["http"]):
        run(f"madkv-{program}", words).refused(EXIT_USAGE, "--manager_addrs", "MADKV_MANAGER_ADDRS")
    holds("""
        with raises(Exception, "MADKV_MANAGER_ADDRS"):
            madkv.Client()
        """)


def test_no_scan_silently_returns_one_partition_of_several(place: Place) -> None:
    """Calls on that partition's own keys still work, and the command `scan` lists them before it fails."""
    why = "one partition of several"
    with place.cluster(1, 2, 1) as cluster:
        flags = ["--server_addrs", cluster.topology.address("s0.0")]
        done = run("madkv-client", flags, stdin="PUT pear ripe\nSCAN a z\n")
        require(done.status == EXIT_FAILED and why in done.stdout and "SCAN END" not in done.stdout, done.stdout)
        done = run("madkv-client", [*flags, "scan"])
        require(done.status == EXIT_FAILED and "pear" in done.stdout and "PARTIAL" in done.stderr, f"{done}")
        holds("""
            kv = madkv.Client(server_addrs=sys.argv[1])
            for scan in (lambda: kv.scan("a", "z"), lambda: list(kv.pairs(reverse=True))):
                with raises(madkv.Error, sys.argv[2]):
                    scan()
            assert kv.get("pear") == b"ripe"
            """, flags[1], why)
        with madkv_redis(place, *flags) as port, Speaker(port) as speaker:
            require(why in (said := str(speaker.call("KEYS", "*"))), said)


def test_one_partition_of_several_serves_the_scans_that_need_no_other(place: Place) -> None:
    """Those are the scans of one key, of one tag, and of an engine."""
    program = """
        kv, has_tags = madkv.Client(server_addrs=sys.argv[1]), sys.argv[2] == "on"
        kv.put("pear", "ripe")
        assert kv.scan("pear", "pear") == [(b"pear", b"ripe")]
        madkv.Client(sys.argv[3]).put_many({f"{{pear}}/{number}": "v" for number in range(20)})
        for tag in ("pear", "apple"):
            with contextlib.nullcontext() if has_tags and tag == "pear" else raises(madkv.Error, "of several"):
                assert kv.count(prefix=f"{{{tag}}}/") == 20
        with raises(madkv.Error, "of several"):
            kv.scan("apple", "apple")
        """
    need_redis()
    for tags in ("off", "on"):
        with place.cluster(1, 2, 1, manager_args=["--key_tags", tags]) as cluster:
            server = cluster.topology.address("s0.0")
            holds(program, server, tags, cluster.manager_addrs)
            with madkv_redis(place, "--server_addrs", server, "--engine", "pear", *STEADY) as port, \
                    Speaker(port) as speaker:
                require(speaker.call("LPUSH", "list", "a") == 1, "the engine does not serve")
