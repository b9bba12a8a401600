"""Clusters with keys: the files and their mistakes, rights, revocation, and a running cluster that gets, rotates and
loses keys. tests/unit/keys has the handshake and the whole table of rights."""

import base64
import contextlib
import functools
import glob
import json
import os
import re
import shutil
import unittest.mock

import releases
from harness import (EXIT_FAILED, EXIT_IDENTITY, EXIT_OK, EXIT_UNHEALTHY, EXIT_USAGE, in_own_network, nobody,
                     require_ends_well, run)
from library_tests import python
from nodes import lose_disk
from madkv_redis.resp import Speaker, madkv_redis
from lab import cluster as local, zmtp
from lab.checks import end, figure, require, wait_until
from lab.load import judged_load
from lab.processes import read, running, write

PYTHON = """
import sys, madkv
with madkv.Client(sys.argv[1], key_file=sys.argv[2]) as writer, madkv.Client(sys.argv[1], key_file=sys.argv[3]) as reader:
    writer.put("from", "python")
    print(reader.get("from"))
    for wrong in (lambda: reader.put("from", "reader"), lambda: madkv.Client(sys.argv[1], key_file="/no/such.key")):
        try:
            wrong()
        except madkv.Error as error:
            print(error)
"""


def keys(*words):
    """madkv-admin keys."""
    return run("madkv-admin", ["keys", *words])


def make_keys(place, name="keys"):
    """A directory with the clients admin, writer and reader."""
    directory = place.path(name)
    keys("new", directory).succeeded()
    keys("add", directory, "writer", "write").succeeded()
    keys("add", directory, "reader", "read").succeeded()
    return directory


def as_client(key_file):
    """Programs that are started meanwhile have that key; "": none."""
    return unittest.mock.patch.dict(os.environ, MADKV_KEY_FILE=key_file)


@contextlib.contextmanager
def keyed_cluster(place, directory, **options):
    """A cluster that is founded with these keys; programs are its admin."""
    with as_client(f"{directory}/admin.key"), place.cluster(env={"MADKV_KEYS": directory}, **options) as cluster:
        yield cluster


def call(cluster, key_file, *words, program="madkv-client"):
    """One run of a program with that key."""
    with as_client(key_file):
        return run(program, ["--manager_addrs", cluster.manager_addrs, *words])


def until_it_says(words, command):
    """Repeats a command, whose questions may run out of time, until its stderr has these words; returns that run."""
    return wait_until(f"said: {words}", lambda: words in (ended := command()).stderr and ended)


def put(path, text, mode=0o600):
    """Replaces a file as a whole."""
    write(path + ".new", text)
    os.chmod(path + ".new", mode)
    os.rename(path + ".new", path)


def nodes_of(cluster):
    """What `keys status` says of each node."""
    ask = ["status", "--json", "--manager_addrs", cluster.manager_addrs]
    told = wait_until("all asked", lambda: (ended := keys(*ask)).status == EXIT_OK and ended)
    return json.loads(told.stdout)["nodes"]


def test_keys_are_made_private_and_never_overwritten(place):
    """Under any umask; each command can be repeated, and each mistake gets one line."""
    umask = os.umask(0)
    try:
        directory = make_keys(place)
    finally:
        os.umask(umask)
    modes = {name: os.stat(f"{directory}/{name}").st_mode & 0o777 for name in os.listdir(directory)}
    require(modes == {"clients": 0o644, **{f"{name}.key": 0o600 for name in ("cluster", "admin", "writer", "reader")}},
            f"made {modes}")
    keys("new", directory).refused(EXIT_IDENTITY, directory, "has keys already")
    keys("add", directory, "app", "root").refused(EXIT_USAGE, "'root'", "read, write or admin")
    for name in ("cluster", "../app", "a b"):
        keys("add", directory, name, "read").refused(EXIT_USAGE, name, "a name of")
    keys("add", place.path("none"), "app", "read").refused(EXIT_USAGE, place.path("none"), "keys new")
    keys("remove", directory, "app").refused(EXIT_USAGE, "'app'", f"{directory}/clients")
    keys("add", directory).refused(EXIT_USAGE, "add DIR NAME RIGHT")
    keys("new", directory, "--finish").refused(EXIT_USAGE, "--finish")
    keys("status").refused(EXIT_USAGE, "--manager_addrs")
    before = read(f"{directory}/reader.key")
    keys("add", directory, "reader", "write").succeeded()
    require(read(f"{directory}/reader.key") == before and re.search(r"reader +write", read(f"{directory}/clients")),
            "a new right changed the key, or not the list")
    listed = read(f"{directory}/clients")
    os.remove(f"{directory}/admin.key")
    keys("add", directory, "admin", "admin").refused(EXIT_USAGE, "'admin'", "--replace_key")
    keys("add", directory, "admin", "admin", "--replace_key").succeeded()
    require(re.search(r"admin +admin .*", listed)[0] not in read(f"{directory}/clients"), "a lost key is still listed")


def test_keys_take_input_as_people_type_it(place):
    """Indents, encodings and other line ends mean the same, and a prefix that may be a mistake is named."""
    directory = make_keys(place)
    keys("add", directory, "app", "read", "--prefix", "a/", "--prefix=b/").refused(EXIT_USAGE, "'b/'", "only once")
    for name, prefix, said in (("shop", "shop/", ""), ("twin", "shop/", ""), ("star", "x/*", "is no pattern"),
                               ("wide", "sh", "'sh' of wide also covers all keys of shop"),
                               ("part", "shop/a", "'shop/' of shop also covers all keys of part")):
        done = keys("add", directory, name, "read", "--prefix", prefix)
        require(done.status == EXIT_OK and said in done.stderr and bool(said) == bool(done.stderr), done.stderr)
    lines = ["#!version 00000000000000ab 7", *read(f"{directory}/clients").splitlines()]
    results = set()
    for indent, ending in (("", "\n"), ("  ", "\n"), ("\t", "\r\n"), ("", "\r"), (" ", " \r")):
        put(f"{directory}/clients", "".join(indent + line + ending for line in lines), 0o644)
        keys("remove", directory, "reader").succeeded()
        results.add(read(f"{directory}/clients"))
    secret = read(f"{directory}/writer.key")
    for encoding in ("utf-8-sig", "utf-16", "utf-16-be"):
        for name, text in (("clients", "\n".join(lines) + "\n"), ("writer.key", secret)):
            with open(f"{directory}/{name}", "w", encoding=encoding, newline="\r\n") as file:
                file.write(text)
        keys("remove", directory, "reader").succeeded()
        results.add(read(f"{directory}/clients"))
        os.chmod(f"{directory}/writer.key", 0o640)   # a program checks the mode once it has read the key
        run("madkv-client", ["--manager_addrs", "127.0.0.1:1", "--key_file", f"{directory}/writer.key", "get",
                             "k"]).refused(EXIT_USAGE, "chmod 600")
    require(len(results) == 1, f"the lists differ: {results}")


def test_list_of_clients_is_never_written_larger_than_it_is_read(place):
    """The fullest list refuses one more client, and loses one; a repeated name or key is found in it."""
    directory = make_keys(place)
    lines = [f"c{number:05} read madkv-public-{base64.urlsafe_b64encode(number.to_bytes(32, 'big')).decode()[:-1]}\n"
             for number in range(1, 20000)]
    lines = lines[:((1 << 20) - len("end\n")) // len(lines[0])]
    put(f"{directory}/clients", "".join(lines) + "end\n", 0o644)
    require("would be larger than 1 MiB" in (full := keys("add", directory, "c99999", "read")).stderr
            and full.status != EXIT_OK, full.stderr)
    keys("remove", directory, "c00002").succeeded()
    keys("add", directory, "c99999", "read").succeeded()
    require(len(keys("list", directory).succeeded().splitlines()) == len(lines), "the list has another length")
    for repeat in (lines[7].replace("c00008", "other"), lines[-1].replace(lines[-1][:6], "c00001")):
        put(f"{directory}/clients", "".join(lines[:-1]) + repeat + "end\n", 0o644)
        keys("list", directory).refused(EXIT_USAGE, f"line {len(lines)} repeats")


def test_bad_key_files_are_named_with_the_remedy(place):
    """By clients and nodes, before they connect or listen, and without a secret in the line."""
    good, bad = make_keys(place), place.path("bad")
    listed, secret, own = (read(f"{good}/{name}") for name in ("clients", "cluster.key", "writer.key"))
    for text, mode, said in ((own, 0o640, "chmod 600"), (listed, 0o644, "holds a public key"),
                             (own[:-9], 0o600, "not a whole key"), ("", 0o600, "no secret key"),
                             (secret, 0o600, "keys add")):
        put(place.path("app.key"), text, mode)
        for program, words in (("madkv-client", ["get", "k"]), ("madkv-admin", ["status"]), ("madkv-monitor", []),
                               ("madkv-bench", ["--workload", "a"]), ("madkv-redis", [])):
            done = run(program, ["--manager_addrs", "127.0.0.1:1", "--key_file", place.path("app.key"), *words])
            require("madkv-secret" not in done.refused(EXIT_USAGE, place.path("app.key"), said).stderr, done.stderr)
    node = ["--manager_addrs", "none", "--api_listen", f"127.0.0.1:{local.free_ports(1)[0]}", "--backer_path", "none"]
    for name, text, mode, said in (("cluster.key", secret, 0o604, "chmod 600"),
                                   ("cluster.key", own, 0o600, "a client's key"),
                                   ("clients", listed[:listed.index("reader") + 50], 0o644, "line 4"),
                                   ("clients", listed[:-4], 0o644, "`end`"),
                                   ("clients", "", 0o644, "`end`"), ("clients", secret, 0o644, "holds a secret key"),
                                   ("clients", listed, 0o666, "chmod 644")):
        shutil.copytree(good, bad, dirs_exist_ok=True)
        put(f"{bad}/{name}", text, mode)
        done = run("madkv-server", [*node, "--keys", bad]).refused(EXIT_USAGE, f"{bad}/{name}", said)
        require("madkv-secret" not in done.stderr, done.stderr)
    run("madkv-server", [*node, "--keys", place.path("none")]).refused(EXIT_USAGE, "cluster.key' does not exist")
    run("madkv-server", [*node, "--keys_optional"]).refused(EXIT_USAGE, "--keys", "--keys_optional")


def require_rights(place, cluster, directory):
    """Each program does what its key allows, and says in one line what it does not."""
    admin, writer, reader = (f"{directory}/{name}.key" for name in ("admin", "writer", "reader"))
    call(cluster, writer, "put", "k", "v").succeeded()
    require(call(cluster, reader, "get", "k").succeeded() == "v\n", "a wrong value")
    call(cluster, reader, "put", "k", "w").refused(EXIT_FAILED, reader, "may only read")
    wait_until("healthy", lambda: call(cluster, reader, "--once", program="madkv-monitor").status == EXIT_OK)
    call(cluster, writer, "backup", place.path("denied"), program="madkv-admin").refused(EXIT_FAILED, "right admin")
    require("right admin" in call(cluster, writer, "checkpoint", program="madkv-admin").stderr, "not refused")
    call(cluster, admin, "checkpoint", program="madkv-admin").succeeded()   # without --allow_admin
    call(cluster, admin, "backup", place.path("backup"), program="madkv-admin").succeeded()
    told = call(cluster, writer, "--workload", "a", "--clients", "3", "--records", "20", "--ops", "50",
                "--json", program="madkv-bench").succeeded()
    require(json.loads(told.splitlines()[-1])["errors"] == 0, told)
    with as_client(writer):   # an example that knows nothing of keys, and commands over both partitions
        for other in "abcd":
            call(cluster, writer, "put", "purse", "1").succeeded()
            run("example-transfer", [cluster.manager_addrs, "purse", other, "1"]).succeeded()


def require_strangers_are_told(place, cluster, directory):
    """Without a key, with another cluster's, and with one that the nodes do not list."""
    other = make_keys(place, "other")
    shutil.copytree(directory, place.path("copy"))
    keys("add", place.path("copy"), "late", "write").succeeded()
    for key_file, said in (("", "requires a key"), (f"{other}/writer.key", "another cluster's key"),
                           (place.path("copy/late.key"), "does not list the key")):
        call(cluster, key_file, "put", "k", "x").refused(EXIT_FAILED, key_file, said)
        call(cluster, key_file, "backup", place.path("denied"), program="madkv-admin").refused(
            EXIT_FAILED, key_file, said)
        done = until_it_says(said, functools.partial(call, cluster, key_file, "--once", program="madkv-monitor"))
        require(done.status == EXIT_UNHEALTHY, done.stdout)
    for address in (cluster.topology.address("s0.0"), cluster.topology.p2p_address("s0.0")):
        heard = b""
        with zmtp.connect(address) as connection, contextlib.suppress(ConnectionResetError):
            connection.sendall(zmtp.GREETING + zmtp.ready() + zmtp.message(zmtp.head("STATUS_ASK", {"tag": 1})))
            while part := connection.recv(1 << 16):
                heard += part
        require(len(heard) <= len(zmtp.GREETING), f"{address} answered a plain client: {heard!r}")
    require(figure(cluster, "s0.0", "clients.refused_for_keys") > 0, "the refusal is not counted")


def require_no_secret(place, cluster, directory):
    """Not in logs, STATUS, data or the backup, nor in a core dump."""
    secrets = [line.removeprefix("madkv-secret-").encode() for path in glob.glob(f"{directory}/*.key")
               for line in read(path).splitlines() if line.startswith("madkv-secret-")]
    require(len(secrets) == 4, "no secrets to look for")
    texts = {"STATUS": json.dumps(cluster.status()).encode()}
    for path in glob.glob(f"{cluster.directory}/logs/*") + glob.glob(place.path("backup/*")):
        with open(path, "rb") as file:
            texts[path] = file.read()
    for where, text in texts.items():
        require(not any(secret in text for secret in secrets), f"a secret is in {where}")
    for name in cluster.names:
        require(int(read(f"/proc/{cluster.pid(name)}/coredump_filter"), 16) == 0, f"{name} would dump its memory")


def test_keys_decide_who_may_do_what(place):
    """In a cluster of two partitions that is founded with keys."""
    directory = make_keys(place)
    with keyed_cluster(place, directory, managers=1, partitions=2) as cluster:
        require_rights(place, cluster, directory)
        require_strangers_are_told(place, cluster, directory)
        require_no_secret(place, cluster, directory)


def test_python_clients_have_a_key_each(place):
    """Two in one process."""
    directory = make_keys(place)
    with keyed_cluster(place, directory, managers=1, rf=1) as cluster:
        said, _ = python(PYTHON, cluster.manager_addrs, f"{directory}/writer.key", f"{directory}/reader.key",
                         **releases.python("rel"))   # Python cannot load a library with a sanitizer
        require(re.fullmatch(r"b'python'\n.*reader.key' may only read.*\n'/no/such.key' does not exist.*\n", said),
                said)


def test_redis_clients_have_the_right_of_madkv_redis(place):
    """Its key may only read."""
    directory = make_keys(place)
    with keyed_cluster(place, directory, managers=1, rf=1) as cluster, \
            madkv_redis(place, "--manager_addrs", cluster.manager_addrs, "--key_file",
                        f"{directory}/reader.key") as port, Speaker(port) as speaker:
        call(cluster, f"{directory}/writer.key", "put", "k", "v").succeeded()
        require(str(speaker.call("SET", "k", "w")).startswith("NOPERM "), "the write was not refused")
        require(speaker.call("GET", "k") == b"v", "a wrong value")


@in_own_network
def test_node_says_once_that_it_is_open_to_the_network(place):
    """Only without keys, and only beyond loopback."""
    directory = make_keys(place)
    for host, flags, count in (("0.0.0.0", [], 1), (local.HOST, [], 0), ("0.0.0.0", ["--keys", directory], 0)):
        with open(place.path("log"), "wb") as log, \
                running([*local.alone_command(f"{host}:3777"), *flags], stderr=log) as node:
            wait_until("listening", lambda: "listening on" in read(place.path("log")))
            require_ends_well(node)
        require(read(place.path("log")).count("open to the network") == count, read(place.path("log")))


def test_new_list_of_keys_is_followed_and_a_bad_one_is_not(place):
    """A connected client loses its right, then its key; a half-copied list changes nothing."""
    directory = make_keys(place)
    with keyed_cluster(place, directory, managers=1, rf=1) as cluster:
        client = cluster.client(["--key_file", f"{directory}/writer.key"])
        require(client.call("PUT k v") == ["PUT k not_found"], "a wrong answer")
        listed = read(f"{directory}/clients")
        put(f"{directory}/clients", listed[:listed.index("writer")], 0o644)
        wait_until("told", lambda: figure(cluster, "s0.0", "keys.list_is_bad") == 1)
        require(client.call("PUT k w") == ["PUT k found"], "the old list is not in force")
        require(cluster.log("s0.0").count("stays in force") == 1, cluster.log("s0.0"))
        put(f"{directory}/clients", listed, 0o644)
        keys("add", directory, "writer", "read").succeeded()
        wait_until("a reader", lambda: "may only read" in client.call("PUT k w")[0])
        require(client.call("GET k") == ["GET k w"], "a wrong answer")
        with local.Client(cluster.manager_addrs, ["--key_file", f"{directory}/writer.key", "watch", "k"]) as watcher:
            wait_until("watching", lambda: watcher.received_bytes(0))
            keys("remove", directory, "writer").succeeded()
            wait_until("ended", lambda: watcher.process.poll() == EXIT_FAILED)
        wait_until("closed", lambda: figure(cluster, "s0.0", "clients.closed_as_revoked") > 0)
        answer = client.call("GET k")[0]
        require(answer.startswith("ERROR ") and "does not list the key" in answer, answer)


def restart_each(cluster, names, flags, stays_healthy=False):
    """Node by node, each once the one before listens, or has caught up."""
    for name in names:
        starts = cluster.log(name).count("listening on")
        end(cluster, name)
        cluster.restart(name, flags)
        wait_until(f"{name} listens", lambda name=name, starts=starts:
                   cluster.check() or cluster.log(name).count("listening on") > starts)
        if stays_healthy:
            cluster.wait_healthy()
    cluster.wait_healthy()


@contextlib.contextmanager
def load_goes_on(place, cluster, name):
    """Calls are answered before and after, none fails, and their history is linearizable."""
    with judged_load(place, cluster, f"{name}.history", clients=2, prefix=name) as load:
        load.wait(20)
        yield load
        load.wait_each(20)


def test_running_cluster_gets_rotates_and_loses_keys(place):
    """The three procedures of tools/docs/credentials.md, under load."""
    directory = make_keys(place)
    required, optional = ["--keys", directory], ["--keys", directory, "--keys_optional"]
    with place.cluster() as cluster:
        finish = ["rotate", directory, "--finish", "--manager_addrs", cluster.manager_addrs]
        with load_goes_on(place, cluster, "get"):
            restart_each(cluster, cluster.names, optional)
            wait_until("counted", lambda: any(node["without_key"] > 1 for node in nodes_of(cluster)))
        with as_client(f"{directory}/admin.key"):
            with load_goes_on(place, cluster, "require") as load:
                wait_until("all with keys", lambda: not any(node["without_key"] for node in nodes_of(cluster)))
                restart_each(cluster, cluster.names, required)
                call(cluster, "", "get", "k").refused(EXIT_FAILED, "requires a key")
                shutil.copy(f"{directory}/writer.key", place.path("old.key"))
                before = shutil.copytree(directory, place.path("before"))
                keys("rotate", directory).succeeded()
                until_it_says("m.0 does not speak the new key", lambda: keys(*finish)).refused(EXIT_FAILED)
                restart_each(cluster, cluster.names[::-1], required, stays_healthy=True)
                load.wait_each(20)   # its clients are connected again, with the key files from before
                until_it_says("with the old key", lambda: keys(*finish)).refused(EXIT_FAILED)
            wait_until("finished", lambda: keys(*finish).status == EXIT_OK)
            with load_goes_on(place, cluster, "finish"):
                restart_each(cluster, cluster.names, optional, stays_healthy=True)
            call(cluster, place.path("old.key"), "get", "k").refused(EXIT_FAILED, "another cluster's key")
            shutil.copy(f"{directory}/clients", before)
            run("madkv-server", ["--manager_addrs", "none", "--api_listen", "127.0.0.1:1", "--backer_path", "none",
                                 "--keys", before]).refused(EXIT_USAGE, "a rotation has dropped")
        with load_goes_on(place, cluster, "lose"):
            restart_each(cluster, cluster.names[::-1], [])
        call(cluster, f"{directory}/admin.key", "get", "k").refused(EXIT_FAILED, "has no keys")


def test_chain_with_keys_loses_a_disk_and_returns(place):
    """The courier and a reborn replica are clients with the cluster's key. The key is a credential of systemd."""
    directory, credentials = make_keys(place), place.path("credentials")
    os.mkdir(credentials)
    for name, source in (("cluster.key", "cluster.key"), ("madkv.key", "admin.key")):
        shutil.move(f"{directory}/{source}", f"{credentials}/{name}")
        os.chmod(f"{credentials}/{name}", 0o440)
    with unittest.mock.patch.dict(os.environ, CREDENTIALS_DIRECTORY=credentials), \
            place.cluster(managers=1, protocol=local.CHAIN, env={"MADKV_KEYS": directory}) as cluster, \
            load_goes_on(place, cluster, "reborn"):
        lose_disk(cluster, "s0.1")
        cluster.wait_healthy()
        require({node["keys"] for node in nodes_of(cluster)} == {"required"}, "a node has no keys")


def test_refusals_that_a_script_can_mend_have_numbers(place):
    directory, damaged = make_keys(place), place.path("damaged")
    write(damaged, "no list\n")
    said = keys("sync", directory, "--json", "--before", damaged).ended_with(EXIT_USAGE)
    require(json.loads(said) == {"refusal": 2, "subject": damaged}, said)
    keys("sync", directory, "--before", damaged).refused(EXIT_USAGE, damaged)
    keys("list", directory, "--strict", "--manager_addrs", nobody()).refused(EXIT_FAILED, "managers")
    said = keys("sync", directory, "--json", "--manager_addrs", nobody()).ended_with(EXIT_FAILED)
    require(json.loads(said)["refusal"] == 1, said)
