"""The client program, where its service is dead, slow or gone."""

import os
import subprocess

from harness import EXIT_FAILED, EXIT_OK, Skip, nobody, run, service
from nodes import come_back, restart
from lab import cluster as local
from lab.checks import hold, kill, require, wait_until
from lab.load import judged_load
from lab.processes import execute, read, running, write

STOP_LIMIT_S = 10.0


def test_client_answers_every_kind_of_call(_place):
    """What a line gets for an answer, word by word, through real processes."""
    address = nobody()
    calls = ("PUT k1 v1\n  PUT   k1   v2  \n\nGET k1\nGET k2\nSWAP k1 v3\nSWAP k3 v4\nSCAN a z\n"
             "SCAN x z\nDELETE k1\nDELETE k1\nget k1\nPUT k1\nGET\nPUT a b c\nGET k1\nSTOP\n"
             "GET k1\n")
    with service(address):
        done = run("madkv-client", ["--server_addrs", address], stdin=calls)
    lines = done.stdout.splitlines()
    errors = [line for line in lines if line.startswith("ERROR ")]
    require(len(errors) == 4, f"four lines are no calls: {lines}")
    require([line for line in lines if not line.startswith("ERROR ")] ==
            ["PUT k1 not_found", "PUT k1 found", "GET k1 v2", "GET k2 null", "SWAP k1 v2",
             "SWAP k3 null", "SCAN a z BEGIN", "  k1 v3", "  k3 v4", "SCAN END",
             "SCAN x z BEGIN", "SCAN END", "DELETE k1 found", "DELETE k1 not_found",
             "GET k1 null", "STOP"], f"answered {lines}")
    require(done.status == EXIT_FAILED, f"with ERRORs the status is 1, not {done.status}")


def test_client_takes_any_byte_and_the_largest_key_and_value(_place):
    """Bytes that are no text, 511 bytes of key, 1 MiB of value; one more of each is an ERROR."""
    address = nobody()
    odd = b"".join(bytes([byte]) for byte in range(1, 256) if byte not in b" \t\n\v\f\r")
    key, value = b"k" * 511, b"v" * (1 << 20)
    calls = [b"PUT odd " + odd, b"GET odd", b"PUT " + odd + b" x", b"GET " + odd,
             b"PUT " + key + b" " + value, b"GET " + key,
             b"PUT " + key + b"k v", b"PUT big " + value + b"v", b"GET big", b"STOP"]
    with service(address):
        command = [local.program_path("madkv-client"), "--server_addrs", address]
        done = subprocess.run(command, input=b"\n".join(calls) + b"\n", stdout=subprocess.PIPE,
                              stderr=subprocess.DEVNULL, timeout=60, check=False)
    lines = done.stdout.split(b"\n")
    require(lines[:6] == [b"PUT odd not_found", b"GET odd " + odd, b"PUT " + odd + b" not_found",
                          b"GET " + odd + b" x", b"PUT " + key + b" not_found",
                          b"GET " + key + b" " + value], "bytes were changed on the way")
    require(lines[6].startswith(b"ERROR ") and lines[7].startswith(b"ERROR ") and
            lines[8:] == [b"GET big null", b"STOP", b""], f"answered {lines[6:]}"[:500])


def test_client_waits_for_a_service_that_appears_late(place):
    """It was started first; not a byte until the service is there, then the answer."""
    address = nobody()
    log = place.path("client.log")
    command = [local.program_path("madkv-client"), "--server_addrs", address]
    with open(log, "wb") as stderr, \
            running(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=stderr, bufsize=0) as client:
        client.stdin.write(b"PUT k v\n")
        os.set_blocking(client.stdout.fileno(), False)
        hold(3.0)
        wait_until("said that it waits", lambda: read(log))
        require(client.stdout.read() is None, "an answer without a service")
        os.set_blocking(client.stdout.fileno(), True)
        with service(address):
            require(client.stdout.read(100) == b"PUT k not_found\n", "another answer")
            client.stdin.write(b"STOP\n")
            require(client.wait(STOP_LIMIT_S) == EXIT_OK, "STOP did not end it well")
    said = read(log).splitlines()
    require(len(said) == 2, f"it says once that it waits and once that it goes on: {said}")


def test_client_outlives_a_dead_cluster(place):
    """All nodes are dead for three seconds; the call under way is answered by their successors."""
    with place.cluster() as cluster:
        client = cluster.client()
        require(client.call("PUT k v") == ["PUT k not_found"], "a wrong answer")
        cluster.kill_all()
        client.send("SWAP k w")
        hold(3.0)
        require(client.received_bytes(0) == 0, "an answer of the dead")
        restart(cluster, *cluster.names)
        require(client.receive() == ["SWAP k v"], "a wrong answer after the restart")
        require(client.close() == EXIT_OK, "STOP did not end it well")


def test_timeout_says_whether_the_call_may_still_take_effect(place):
    """Never sent: it took no effect. Sent to a leader without a majority: it may."""
    with place.cluster() as cluster:
        with judged_load(place, cluster) as load:
            load.wait(200)
        client = cluster.client(["--timeout", "2"])

        def is_in_doubt():
            """Not if the leader steps down before the call comes, which it does after a second."""
            wait_until("answered in time", lambda: client.call("PUT k v")[0] in ("PUT k not_found", "PUT k found"))
            leader = cluster.leader("s0")
            others = [name for name in cluster.servers if name != leader]
            kill(cluster, *others)
            said = client.call("PUT k w")
            require(len(said) == 1 and said[0].startswith("ERROR timeout"), f"PUT was answered {said}")
            if "may" in said[0]:
                return True
            come_back(cluster, *others)
            require(cluster.client().call("GET k") == ["GET k v"], f"PUT took effect, and was answered {said}")
            return False
        wait_until("in doubt", is_in_doubt)
        answer = client.call("GET k")
        require(answer[0].startswith("ERROR timeout"), f"GET was answered {answer}")
        answer = client.call("SCAN a z")
        require(len(answer) == 2 and answer[0] == "SCAN a z BEGIN" and
                answer[1].startswith("ERROR timeout"), f"SCAN was answered {answer}")
        require(client.close() == EXIT_FAILED, "with ERRORs the status is 1")
        done = run("madkv-client", ["--manager_addrs", nobody(), "--timeout", "1"],
                   stdin="PUT k v\n")
        require(done.stdout.startswith("ERROR timeout") and done.stdout.count("\n") == 1 and
                done.status == EXIT_FAILED, f"answered {done.stdout!r}, status {done.status}")
        cluster.kill_all()


def test_stop_and_end_of_input_never_wait_for_the_service(_place):
    """Nobody is there, and no call needs anybody."""
    for text, answer in (("STOP\n", "STOP\n"), ("", ""), ("\n \n", "")):
        done = run("madkv-client", ["--manager_addrs", nobody()], STOP_LIMIT_S, text)
        require(done.status == EXIT_OK and done.stdout == answer,
                f"{text!r}: {done.stdout!r}, status {done.status}")
    done = run("madkv-client", ["--manager_addrs", nobody()], STOP_LIMIT_S, "nonsense\nSTOP\n")
    require(done.status == EXIT_FAILED and done.stdout.startswith("ERROR ") and
            done.stdout.endswith("\nSTOP\n"), f"{done.stdout!r}, status {done.status}")


def test_client_tells_input_that_cannot_be_read_from_its_end(place):
    """A directory, say: whatever the calls were, they were not made."""
    directory = os.open(place.directory, os.O_RDONLY)
    done = subprocess.run([local.program_path("madkv-client"), "--server_addrs", nobody()], stdin=directory,
                          stdout=subprocess.PIPE, stderr=subprocess.PIPE, timeout=STOP_LIMIT_S, check=False)
    os.close(directory)
    require(done.returncode == EXIT_FAILED and done.stdout == b"", f"ended with {done.returncode}")
    require(done.stderr.count(b"\n") == 1 and b"Is a directory" in done.stderr, f"said {done.stderr}")


def test_names_mean_to_clients_what_they_mean_to_servers(place):
    """localhost is ::1, too, on most machines; servers take a name for its IPv4 address."""
    if os.geteuid() != 0:
        raise Skip("only root can give a program another /etc/hosts")
    write(place.path("hosts"), "127.0.0.1 localhost\n::1 localhost\n")
    address = nobody().replace(local.HOST, "localhost")
    there = ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"', place.path("hosts")]
    with service(address):
        for words in (["madkv-client", "--timeout", "30", "put", "k", "v"],
                      ["madkv-bench", "--workload", "c", "--records", "1", "--ops", "1"]):
            command = [*there, local.program_path(words[0]), "--server_addrs", address, *words[1:]]
            execute(command, timeout=60).succeeded()


def test_retrying_client_ends_once_its_reader_is_gone(_place):
    """A driver that was killed leaks no client."""
    with running([local.program_path("madkv-client"), "--manager_addrs", nobody()], stdin=subprocess.PIPE,
                 stdout=subprocess.PIPE, stderr=subprocess.PIPE) as client:
        client.stdin.write(b"GET k\n")
        client.stdin.flush()
        said = client.stderr.readline()
        require(b"waiting" in said, f"it said {said} instead of that it waits")
        require(client.poll() is None, "it ended though its reader was there")
        client.stdout.close()
        client.wait(STOP_LIMIT_S)
