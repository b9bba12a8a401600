"""A client of madkv-http that follows the manual, for the resident: a counter, a watch, and a lock that it renews."""

import contextlib
import http.client
import json
import socket
import threading
import uuid
from collections.abc import Iterator
from typing import Any

from lab.checks import require


class HttpClient:
    """The counter, the watch and the lock each have a connection, and may each have a thread."""

    def __init__(self, address: str, lock: str, ttl_s: int) -> None:
        self._links = {use: http.client.HTTPConnection(address) for use in ("counter", "watch", "lock")}
        self._sockets: list[socket.socket] = []
        self._lock = f"/v1/locks/{lock}?"
        self._ttl = f"ttl_ms={ttl_s * 1000}"
        self._token = 0
        self._mutex = threading.RLock()   # of the lock

    def interrupt(self) -> None:
        """Ends the calls that wait."""
        for one in self._sockets:
            with contextlib.suppress(OSError):
                one.shutdown(socket.SHUT_RDWR)

    def close(self) -> None:
        for link in self._links.values():
            link.close()

    def _send(self, use: str, method: str, path: str) -> http.client.HTTPResponse:
        link = self._links[use]
        link.request(method, path)
        if link.sock not in self._sockets:
            self._sockets.append(link.sock)
        return link.getresponse()

    def _call(self, use: str, method: str, path: str) -> Any:
        return json.load(self._send(use, method, path))

    def add(self, key: str) -> int:
        """Adds 1, and returns the sum."""
        reply = self._call("counter", "POST", f"/v1/counters/{key}")
        require("value" in reply, f"madkv-http answered {reply}")
        return int(reply["value"])

    def watch(self, prefix: str) -> Iterator[tuple[str, str, int]]:
        """Yields each event's name, key and count."""
        name = ""
        with self._send("watch", "GET", f"/v1/watch?prefix={prefix}") as stream:
            for line in stream:
                field, _, text = line.decode().strip().partition(": ")
                name = text if field == "event" else name
                if field == "data":
                    require(name != "failed", f"the watch over HTTP failed: {text}")
                    yield name, (data := json.loads(text)).get("key", ""), int(data.get("value", 0))
        require(False, "the watch over HTTP ended")

    def take_lock(self) -> None:
        """Its token must be higher than the last one."""
        with self._mutex:
            reply = self._call("lock", "PUT", f"{self._lock}{self._ttl}&id={uuid.uuid4()}")
            require(int(reply.get("token", 0)) > self._token, f"after the token {self._token}, a take got {reply}")
            self._token = int(reply["token"])

    def renew_lock(self) -> str:
        """Returns "applied", or the name of the error."""
        with self._mutex:
            reply = self._call("lock", "PUT", f"{self._lock}{self._ttl}&token={self._token}")
            self._token = int(reply.get("token", self._token))
            return str(reply.get("error", reply["outcome"]))

    def retake_lock(self, is_lost: bool) -> None:
        """Requires the lock to be lost or held, as said. Then it releases it, and takes it again."""
        with self._mutex:
            said = self.renew_lock()
            require(said == ("lost" if is_lost else "applied"), f"the renewal of the lock over HTTP got '{said}'")
            reply = self._call("lock", "DELETE", f"{self._lock}token={self._token}")
            require(reply.get("found") == (not is_lost), f"the release of the lock over HTTP got {reply}")
            self.take_lock()
