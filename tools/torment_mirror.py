"""A guest of tools/torment: one mirror of the Python module, which lives through all rounds."""

import ctypes
import functools
import importlib
import os
import random
import sys
from collections.abc import Callable
from typing import TYPE_CHECKING

import cluster as local
from harness import Failure, require
from programs import Guest, library_directory, run

if TYPE_CHECKING:
    import madkv

PREFIX = "mirrored/"
KEYS = 10_000
WRITERS = 2     # each has keys of its own
PAUSE_S = 0.02  # between two commands of a writer


@functools.cache
def mirrored(manager_addrs: str) -> "tuple[madkv.Client, madkv.Mirror]":
    """Puts the keys, and begins the mirror."""
    ctypes.CDLL(os.path.join(library_directory(), "libmadkv.so.0"))  # so the module finds this one
    sys.path.append(os.path.join(local.ROOT, "client"))
    module = importlib.import_module("madkv")
    client = module.Client(manager_addrs, notice=None)
    run("madkv-client", manager_addrs, "load",
        stdin="".join(f"PUT {PREFIX}{number} 0\n" for number in range(KEYS)) + "STOP\n")
    mirror = client.mirror(prefix=PREFIX)
    require(len(mirror) == KEYS, f"the mirror begins with {len(mirror)} of {KEYS} keys")
    return client, mirror


class Mirrored(Guest):
    """Writers remove and put its keys. After `sync` it must show each of their changes, and in the end all pairs."""

    def __init__(self, manager_addrs: str, prefix: str, directory: str) -> None:
        super().__init__(manager_addrs, prefix, directory)
        self._client, self._mirror = mirrored(manager_addrs)
        self._changes: list[str] = []

    def uses(self) -> list[Callable[[], None]]:
        return [functools.partial(self._write, writer) for writer in range(WRITERS)]

    def __exit__(self, kind: object, *rest: object) -> None:
        if kind is not None:
            self._client.close()  # the cluster may never answer
        super().__exit__(kind, *rest)

    def _write(self, writer: int) -> None:
        key = f"{PREFIX}{random.randrange(writer, KEYS, WRITERS)}"
        try:
            if random.getrandbits(1):
                self._change(key, None)
            self._change(key, b"%d" % random.getrandbits(64))
        except sys.modules["madkv"].Error as error:
            raise Failure(f"a call about {key} failed: {error}") from error
        self.stopped.wait(PAUSE_S)

    def _change(self, key: str, value: bytes | None) -> None:
        if value is None:
            self._client.delete(key)
        else:
            self._client.put(key, value)
        self._changes.append(key)
        if random.getrandbits(1):  # the other changes have to come unasked
            self._mirror.sync()
            shown = self._mirror.get(key.encode())
            require(shown == value, f"after sync the mirror shows {shown!r} for {key}, not {value!r}")

    def judge(self) -> str:
        require(not self.problems, "; ".join(self.problems))
        self._mirror.sync()
        pairs = dict(self._client.pairs(prefix=PREFIX))
        wrong = sorted({key for key, _ in pairs.items() ^ self._mirror.items()})
        require(not wrong, f"the mirror is wrong about {len(wrong)} keys: {wrong[:5]}")
        return f"a mirror of {len(pairs)} keys is right after {len(self._changes)} more changes"
