"""A running client stays with its cluster, follows a restore of it, and needs no manager once it is connected."""

import contextlib
import shutil

from harness import EXIT_FAILED, EXIT_USAGE, changed, run, service
from keys_tests import keyed_cluster, make_keys
from madkv_redis.resp import Said, Speaker, madkv_redis
from nodes import come_back
from python_tests import holds
from replace_tests import order
from shell_tests import Shell
from lab import cluster as local
from lab.checks import end, hold, kill, require, wait_until
from lab.processes import JOINED, running


def id_of(cluster):
    return cluster.wait_healthy()["cluster"]


def admin(cluster, *words):
    run("madkv-admin", ["--manager_addrs", cluster.manager_addrs, *words]).succeeded()


def exchange_disks(cluster, away, back=None):
    """Restarts all nodes on the directories that end with `back`, or on empty ones; the present ones get `away`."""
    kill(cluster, *cluster.names)
    for path in map(cluster.data_path, cluster.names):
        shutil.move(path, path + away)
        if back:
            shutil.move(path + back, path)
    come_back(cluster, *cluster.names)


def require_refused(client, line, *words):
    answer, = client.call(line)
    require(answer.startswith("ERROR") and all(word in answer for word in words), f"{line} got {answer!r}")


def test_client_refuses_a_new_cluster_and_follows_the_restore(place):
    with place.cluster(1, 1, 1) as cluster:
        first, client, loose = id_of(cluster), cluster.client(), cluster.client(["--cluster", "any"])
        direct = local.Client(cluster.topology.server_addrs, flag="--server_addrs")
        with direct:
            for one in (client, loose, direct):
                one.call("PUT fruit apple")
            admin(cluster, "backup", place.path("backup"))
            exchange_disks(cluster, ".first")
            second = id_of(cluster)
            require_refused(client, "PUT fruit pear", first, second, "not applied")
            require_refused(direct, "GET fruit", first, second)
        require(loose.call("GET fruit") == ["GET fruit null"], "--cluster any did not join the empty cluster")
        admin(cluster, "restore", place.path("backup"))
        wait_until("following the restore", lambda: client.call("GET fruit") == ["GET fruit apple"])


def test_client_refuses_a_restored_copy_of_a_cluster_that_served_on(place):
    with place.cluster(1, 1, 1) as cluster:
        first = id_of(cluster)
        cluster.client().call("PUT fruit apple")
        admin(cluster, "backup", place.path("backup"))
        exchange_disks(cluster, ".first")
        admin(cluster, "restore", place.path("backup"))
        copy = id_of(cluster)
        exchange_disks(cluster, ".copy", ".first")
        client = cluster.client()
        client.call("PUT fruit pear")
        exchange_disks(cluster, ".first", ".copy")
        require_refused(client, "GET fruit", first, copy, "a restored copy")
        exchange_disks(cluster, ".copy", ".first")
        wait_until("back at its cluster", lambda: client.call("GET fruit") == ["GET fruit pear"])


def test_proxy_neither_reads_nor_counts_the_keys_of_another_cluster(place):
    with place.cluster(1, 1, 1) as cluster, madkv_redis(place, "--manager_addrs", cluster.manager_addrs) as port, \
            Speaker(port) as proxy:
        first = id_of(cluster)
        require(proxy.pipeline([("SET", "a", 1), ("DBSIZE",)]) == ["OK", 1], "a wrong answer")
        exchange_disks(cluster, ".first")
        second = id_of(cluster)
        *reads, count = proxy.pipeline([("GET", "a"), ("GET", "b"), ("DBSIZE",)])
        require(all(first in str(read) and second in str(read) for read in reads), f"GET got {reads}")
        require(isinstance(count, Said), f"DBSIZE got {count!r}")


def test_client_goes_on_while_other_credentials_guard_its_former_and_present_addresses(place):
    foreign = ["--keys", make_keys(place, "foreign")]
    with keyed_cluster(place, make_keys(place), managers=1, strangers=True, protocol=local.RAFT) as cluster, \
            running(cluster.command("madkv-client", "watch", "fruit"), **JOINED) as watcher:
        client, former = cluster.client(), []
        for name in cluster.servers:   # so that the client has a connection to each
            wait_until(f"led by {name}", lambda name=name: cluster.leader("s0") == name or not run(
                "madkv-admin", ["--manager_addrs", cluster.manager_addrs, "transfer", name]))
            client.call("PUT fruit apple")
        for name in cluster.servers[:2]:
            former.append(cluster.topology.address(name))
            end(cluster, name)
            ports, flags = order(cluster, cluster.manager_addrs, name)
            cluster.replace(name, ports, changed(flags, keys=None))
            cluster.wait_healthy()
        with contextlib.ExitStack() as strangers:
            for address in former:
                strangers.enter_context(service(address, args=foreign))
            for _ in range(10):
                hold(0.5)
                require(client.call("GET fruit") == ["GET fruit apple"], "a former address shut the client out")
        kill(cluster, *cluster.servers)
        with contextlib.ExitStack() as strangers:
            for name in cluster.servers:
                strangers.enter_context(service(cluster.topology.address(name), args=foreign))
            require_refused(client, "GET fruit", "another cluster's key")
            hold(2)   # the watcher may have needed longer to meet all of them
        come_back(cluster, *cluster.servers)
        cluster.client().call("PUT fruit pear")
        require(any("pear" in line for line in watcher.stdout), "the watch has ended")


def test_user_names_the_cluster_beforehand(place):
    with place.cluster(1, 1, 1) as cluster:
        own, other, flags = id_of(cluster), "0123456789abcdef", ["--manager_addrs", cluster.manager_addrs]
        run("madkv-client", [*flags, "--cluster", own.upper(), "put", "k", "v"]).succeeded()
        done = run("madkv-client", [*flags, "--cluster", other, "put", "k", "w"])
        require(done.status == EXIT_FAILED and own in done.stderr and other in done.stderr, f"it ended so: {done}")
        for program in ("madkv-client", "madkv-redis"):
            done = run(program, [*flags, "--cluster", "prod"])
            require(done.status == EXIT_USAGE and "given 'prod'" in done.stderr, f"it ended so: {done}")
        holds("""
            addresses, own, other = sys.argv[1:]
            with raises(ValueError, "given 'prod'", "16 hex digits"):
                madkv.Client(addresses, cluster="prod")
            os.environ["MADKV_CLUSTER"] = other
            assert madkv.Client(addresses, cluster=own).get("k") == b"v"
            with raises(madkv.Error, own, other):
                madkv.Client(addresses, notice=None).get("k")
            async def main():
                assert await madkv.AsyncClient(addresses, cluster="any").get("k") == b"v"
            asyncio.run(main())
            os.environ["MADKV_CLUSTER"] = "prod"
            with raises(ValueError, "MADKV_CLUSTER"):
                madkv.Client(addresses)
            """, cluster.manager_addrs, own, other)


def test_threads_locks_watches_and_children_of_a_connected_client_need_no_manager(place):
    with place.cluster(1, 2, 1) as cluster:
        holds("""
            import concurrent.futures
            kv = madkv.Client(sys.argv[1], timeout=25)
            kv.put("fruit", "apple")
            os.kill(int(sys.argv[2]), signal.SIGSTOP)
            if (child := os.fork()) == 0:
                os._exit(kv.get("fruit") != b"apple")
            assert os.waitpid(child, 0)[1] == 0
            with concurrent.futures.ThreadPoolExecutor(20) as pool:
                assert max(pool.map(lambda _: kv.incr("calls"), range(100))) == 100
            with kv.lock("job"), kv.watch("fruit") as watch:
                assert next(iter(watch)).value == b"apple"
            assert kv.delete_prefix("fru") == 1
            """, cluster.manager_addrs, str(cluster.pid("m.0")))
        cluster.resume("m.0")


def test_idle_shell_and_pipe_outlive_all_machines(place):
    with place.cluster(3, 1, 3) as cluster:
        pipe, shell = cluster.client(), Shell(cluster, place.path("state"))
        pipe.call("PUT fruit apple")
        shell.ask("get fruit", "apple")
        for name in cluster.names:
            end(cluster, name)
            cluster.replace(name, *order(cluster, cluster.manager_addrs, name))
            cluster.wait_healthy()
        require(pipe.call("GET fruit") == ["GET fruit apple"], "a wrong answer")
        shell.ask("get fruit", "apple")
        shell.ask("status", cluster.topology.address("s0.2"))
        shell.type("exit\r")
        shell.process.wait()
