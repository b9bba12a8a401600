"""A client of Redis's protocol that keeps apart what client libraries make the same, and a real Redis beside it."""

import contextlib
import shutil
import socket
import subprocess

from harness import Skip, require_ends_well
from lab import cluster as local
from lab.checks import SANITIZER_ENV, require, wait_until

ANSWER_TIMEOUT_S = 30.0
STOP_LIMIT_S = 10.0


class Said(Exception):
    """An answer that is an error; equal to another one with the same text."""

    def __eq__(self, other):
        return isinstance(other, Said) and str(self) == str(other)

    def __hash__(self):
        return hash(str(self))


def encode(words):
    """The bytes of a command."""
    data = [word if isinstance(word, bytes) else str(word).encode() for word in words]
    return b"*%d\r\n" % len(data) + b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in data)


class Speaker:
    """One connection. Answers come as +text (str), errors (Said), numbers, bytes, None, lists, maps (dict),
    sets and pushes (tuple); doubles, big numbers and verbatim strings as bytes that begin with their sign."""

    def __init__(self, port, host=local.HOST):
        self.link = socket.create_connection((host, port), timeout=ANSWER_TIMEOUT_S)
        self.answers = self.link.makefile("rb")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.answers.close()
        self.link.close()

    def send(self, *words):
        """A command, without waiting for its answer."""
        self.link.sendall(encode(words))

    def pipeline(self, calls):
        """Writes all commands, then reads their answers."""
        self.link.sendall(b"".join(map(encode, calls)))
        return [self.read() for _ in calls]

    def read(self):
        """The next answer; raises EOFError if the connection was closed."""
        line = self.answers.readline()
        if not line.endswith(b"\r\n"):
            raise EOFError(f"the connection ended after {line!r}")
        kind, text = line[:1], line[1:-2]
        if kind in b"+-":
            return text.decode() if kind == b"+" else Said(text.decode())
        if kind == b"_" or text == b"-1" and kind in b"$*":
            return None
        if kind in b":#":
            return int(text) if kind == b":" else text == b"t"
        if kind in b"$=,(":
            return kind.strip(b"$") + (self.answers.read(int(text) + 2)[:-2] if kind in b"$=" else text)
        if kind in b"*>~":
            return {b"*": list, b">": tuple, b"~": set}[kind](self.read() for _ in range(int(text)))
        require(kind == b"%", f"an answer begins with {line!r}")
        return {self.read(): self.read() for _ in range(int(text))}

    def call(self, *words):
        """A command and its answer."""
        self.send(*words)
        return self.read()


@contextlib.contextmanager
def started(command, port, host=local.HOST, **options):
    """A program that answers PING at that port; SIGTERM has to end it well."""
    process = local.start_with_parent(command, stdin=subprocess.DEVNULL, **options)

    def answers():
        require(process.poll() is None, f"{command[0]} ended with {local.describe_status(process.poll())}")
        with contextlib.suppress(OSError, EOFError), Speaker(port, host) as speaker:
            return speaker.call("PING") is not None
        return False
    try:
        wait_until(f"answered by {command[0]}", answers)
        yield process
        require_ends_well(process, STOP_LIMIT_S)
    finally:
        process.kill()
        process.wait()


@contextlib.contextmanager
def madkv_redis(place, *flags, node=None, build=None, **environment):
    """madkv-redis with these flags; yields its port. Its log has to be clean.

    `node`: a network.Network and the name of its node that the program runs on, and listens at the address of.
    `build`: of another build than the one that is tested.
    """
    net, name = node or (None, None)
    host = net.hosts[name] if net else local.HOST
    port = local.free_ports(1)[0]
    path = place.path(f"madkv-redis.{name or port}")
    command = [local.program_path("madkv-redis", build), "--listen", f"{host}:{port}", *flags]
    with open(path, "wb") as log, \
            started(net.inside(name, command) if net else command, port, host, stdout=log, stderr=log,
                    env={**SANITIZER_ENV, **environment}):
        yield port


@contextlib.contextmanager
def real_redis(place, *flags):
    """A Redis of the distribution; yields its port. Its package of tools has the server too, under another name."""
    if shutil.which("redis-check-rdb") is None:
        raise Skip("there is no Redis to compare with: run tools/deps test")
    port = local.free_ports(1)[0]
    command = ["bash", "-c", 'exec -a redis-server "${MADKV_ENGINE_PROGRAM:-redis-check-rdb}" "$@"', "redis", "--port",
               str(port), "--bind", local.HOST, "--dir", place.directory, "--save", "", *flags]
    with started(command, port, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL):
        yield port
