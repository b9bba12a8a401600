"""What each program needs to be at home in a container."""

import os
import shutil
import signal

from containers.runtime import Container, Runtime, Spec, get
from harness import Skip, nobody, run
from madkv_redis.resp import Speaker
from nodes import wipe
from lab.checks import at_once, kill, require, wait_until
from lab.disks import Disks
from lab.processes import children, program_of

ENV = {"MADKV_MANAGER_ADDRS": "m-0.test.:3666"}
ALONE = "madkv-server --manager_addrs none --backer_path none --api_listen 127.0.0.1:3777"


def start(runtime, hostname, line):
    """With a volume and shared memory, as a user of whom the image knows nothing."""
    mounts = ["--bind", runtime.volume(hostname, 0o775), "/data", "--bind", runtime.memory(), "/dev/shm"]
    return Container(runtime, Spec(hostname, line.split(), ENV, mounts, user="1000620000"))


def test_programs_wait_for_late_names_that_end_with_a_dot(place):
    """The server's name still has another address. The cluster has one manager and no credentials."""
    lines = {
        "m-0": "madkv-manager --replica_id hostname --man_listen m-0.test.:3666 --server_rf 1 "
               "--server_addrs s-0.test.:3777 --backer_path /data --await_bootstrap",
        "s-0": "madkv-server --partition_id 0 --replica_id hostname --api_listen s-0.test.:3777 "
               "--manager_addrs m-0.test.:3666 --backer_path /data --probe_listen 0.0.0.0:3600",
        "engine": "madkv-redis --engine jobs --listen 0.0.0.0:6379 --no_password",
        "proxy": "madkv-redis --listen proxy.test.:6379 --no_password",
        "monitor": "madkv-monitor --prometheus monitor.test.:9466"}
    with Runtime(place) as runtime:
        runtime.publish("s-0.test", "10.77.9.9")
        running = {name: start(runtime, name, line) for name, line in lines.items()}
        for container in running.values():
            container.wait_logged("DNS has no usable address")
        answers = [get(running["s-0"].address, 3600, path)[0] for path in ("/live", "/ready", "/")]
        require(answers == [200, 503, 404], f"a server that waits answers {answers}")
        for name, container in running.items():
            runtime.publish(f"{name}.test", container.address)
        require("bootstrapped cluster" in start(runtime, "admin", "madkv-admin bootstrap").finish(), "it had a cluster")
        wait_until("ready", lambda: get(running["s-0"].address, 3600, "/ready")[0] == 200)
        for name, command in (("engine", ("RPUSH", "list", "a")), ("proxy", ("INCR", "count"))):
            running[name].wait_logged("serving Redis clients")
            with Speaker(6379, running[name].address) as speaker:
                require(speaker.call(*command) == 1, f"the {name} does not serve")
        wait_until("healthy", lambda: "\nmadkv_healthy 1" in get(running["monitor"].address, 9466, "/metrics")[1])
        for command in ("backup", "check"):
            start(runtime, "admin", f"madkv-admin {command} /data").finish()
        start(runtime, "export", "madkv-redis --engine jobs --engine_export /data").finish()
        for name in reversed(running):
            require(running[name].stop() == 0, f"{name} ended badly")


def test_sigterm_ends_a_waiting_command_that_is_process_1(place):
    lines = ["madkv-client get k", "madkv-client watch k --place /data/place", "madkv-client lock k -- true",
             "madkv-admin bootstrap", "madkv-redis --engine jobs --engine_export /data --timeout 0"]

    def check(container):
        container.wait_logged("waiting for")
        first, = children(container.process.pid)
        require(program_of(first) == container.spec.command[0], "another program is process 1")
        require(container.stop() == 128 + signal.SIGTERM, f"{container.spec.command} said: {container.log()}")
    with Runtime(place) as runtime:
        at_once(check, [start(runtime, "job", line) for line in lines])


def test_key_that_others_can_read_counts_only_as_a_mounted_secret(place):
    with Runtime(place) as runtime:
        memory, keys = runtime.memory(), f"{runtime.folder}/keys"
        os.chmod(keys, 0o755)
        for folder in (memory, f"{memory}/keys"):
            shutil.copytree(keys, folder, dirs_exist_ok=True)
        by_file = ["--bind", keys, "/k", "--ro-bind", f"{keys}/cluster.key", "/k/cluster.key"]
        by_folder = ["--ro-bind", memory, "/k"]
        cases = [(True, mode, "/k", mounts) for mode in (0o644, 0o444, 0o440) for mounts in (by_file, by_folder)]
        cases += [(False, 0o666, "/k", by_file), (False, 0o644, "/k", ["--bind", memory, "/k"]),
                  (False, 0o644, "/k/keys", by_folder), (False, 0o640, "/k/keys", ["--ro-bind", runtime.folder, "/k"])]
        for is_taken, mode, path, mounts in cases:
            for folder in (keys, memory, f"{memory}/keys"):
                os.chmod(f"{folder}/cluster.key", mode)
            container = Container(runtime, Spec("s", [*ALONE.split(), "--keys", path], mounts=mounts))
            container.wait_logged("listening on" if is_taken else "others have access")
            container.stop()


def test_replica_refuses_a_host_name_or_a_list_without_its_place(place):
    server = ("madkv-server --partition_id 0 --replica_id hostname --manager_addrs m:1 --backer_path /data "
              "--api_listen 0.0.0.0:3777 --p2p_listen 0.0.0.0:7 --peer_addrs ")
    with Runtime(place) as runtime:
        for hostname, peers, text in (("db.zone1", "a:7,b:7,c:7", "given 'db', expected a host name"),
                                      ("db-12", "a:7,b:7,c:7", "given 'db-12'"),
                                      ("db-3.zone1", "a:7,b:7,c:7", "a number from 0 to 2"),
                                      ("db-1", "a:7,b:8,c:7", "the address of --p2p_listen"),
                                      ("db-0", "10.0.0.2:7,b:7,c:7 --p2p_listen 10.0.0.1:7", "the address of"),
                                      ("db-0", "b:7", "none, 2, 4, 6 or 8")):
            start(runtime, hostname, "sleep infinity").execute(*(server + peers).split()).refused(2, text)


def test_managers_refuse_a_bootstrap_over_servers_that_started_after_them(place):
    managers = ("m.0", "m.1", "m.2")
    with place.cluster(3, 1, 1) as cluster:
        kill(cluster, "s0.0")
        for name in managers:
            wipe(cluster, name)
        for name in managers:
            cluster.restart(name, ["--await_bootstrap"])
        wait_until("waiting", lambda: all("madkv-admin bootstrap" in cluster.log(name) for name in managers))
        cluster.restart("s0.0")
        wait_until("found", lambda: all("the servers run cluster" in cluster.log(name) for name in managers))
        run("madkv-admin", ["bootstrap", "--manager_addrs", cluster.manager_addrs]).refused(1, "madkv-admin rebuild")


def test_node_is_not_live_while_its_disk_hangs(place):
    disks, address = Disks(place.path("disks")), nobody()
    if disks.shim is None:
        raise Skip("this build has no shim")
    host, port = address.split(":")
    with place.cluster(1, 1, 1, disks=disks, server_args=["--probe_listen", address]) as cluster:
        wait_until("ready", lambda: get(host, port, "/ready")[0] == 200)
        disks.tell("s0.0", "sync delay=3600000")
        wait_until("writing its log",
                   lambda: cluster.status() and any("/state/" not in line for line in disks.strikes("s0.0")))
        wait_until("stuck", lambda: get(host, port, "/live") == (503, "its acceptor has been stuck for over 10 s\n"))
        require(get(host, port, "/ready")[0] == 503, "it is ready, but not live")
        disks.tell("s0.0")
        wait_until("ready again", lambda: get(host, port, "/ready")[0] == 200)
