"""Starts madkv-http, and calls it. Each reply and event must be as client/http/openapi.yaml says."""

import contextlib
import functools
import http.client
import json
import socket
import time
from typing import NamedTuple

from harness import nobody, require_ends_well, service_flags
from lab import cluster as local
from lab.checks import require
from lab.processes import read, running, wait_listening

ANSWER_TIMEOUT_S = 60.0
BROKEN = (OSError, EOFError, http.client.HTTPException)   # what a client sees when madkv-http dies


@functools.cache
def specification():
    import yaml  # pylint: disable=import-outside-toplevel  # the first tier lacks it
    return yaml.safe_load(read(f"{local.ROOT}/client/http/openapi.yaml"))


def resolved(part):
    """Follows a $ref."""
    if "$ref" not in part:
        return part
    return functools.reduce(dict.get, part["$ref"].split("/")[1:], specification())


def validate(data, schema):
    import jsonschema  # pylint: disable=import-outside-toplevel
    jsonschema.Draft202012Validator({**schema, "components": specification()["components"]}).validate(data)


def described_content(method, path, response):
    """Requires the response's status, headers and type to be described, and returns the description of its body."""
    path = path.partition("?")[0]
    item = next((item for name, item in specification()["paths"].items()
                 if path == name or name.endswith("{key}") and path.startswith(name[:-5])), {})
    refusal = {"$ref": "#/components/responses/refusal"}
    responses = item.get(method.lower(), {"responses": {"4XX": refusal}})["responses"]
    described = resolved(responses.get(str(response.status)) or responses[f"{response.status // 100}XX"])
    for name, header in described.get("headers", {}).items():
        require(name in response.headers or not header.get("required"), f"{method} {path} lacks {name}")
    require(response.headers["X-Content-Type-Options"] == "nosniff", "a browser may guess the type")
    return described["content"][response.headers["Content-Type"]] if "content" in described else {}


class Reply(NamedTuple):
    """A whole reply that is no stream."""
    status: int
    headers: http.client.HTTPMessage
    body: bytes

    @property
    def json(self):
        return json.loads(self.body)

    def done(self):
        """Requires success, and returns the JSON."""
        require(self.status == 200, f"expected 200, not {self.status} {self.body[:300]}")
        return self.json

    def refused(self, status, error, *words):
        """Requires that refusal, with these words in its message; returns the JSON."""
        outcome = {504: "unknown", 507: "applied"}.get(status, "not_applied")
        require(self.status == status and (self.json["error"], self.json["outcome"]) == (error, outcome) and
                all(word in self.json["message"] for word in words),
                f"expected {status} {error} {words}, not {self.status} {self.body[:300]}")
        return self.json


class Event(NamedTuple):
    """A server-sent event."""
    name: str
    data: dict
    id: str


class Web:
    """One connection. `is_checked`: False saves the time of comparing replies with the OpenAPI file."""

    def __init__(self, address, is_checked=True):
        self.link = http.client.HTTPConnection(address, timeout=ANSWER_TIMEOUT_S)
        self.is_checked = is_checked
        self.asked = self.response = self.socket = self.content = None
        self.began = 0.0

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        if self.response:
            self.response.close()
        self.link.close()

    def send(self, method, path, body=None, **headers):
        """Underscores in the names of headers stand for hyphens. A dict is sent as JSON."""
        self.asked, self.response, self.began = (method, path), None, time.monotonic()
        self.link.request(method, path, json.dumps(body) if isinstance(body, dict) else body,
                          {name.replace("_", "-"): value for name, value in headers.items()})
        self.socket = self.link.sock
        return self

    def head(self):
        """Waits for the status, and returns it."""
        if not self.response:
            self.response = self.link.getresponse()
            self.content = described_content(*self.asked, self.response) if self.is_checked else {}
        return self.response.status

    def reply(self):
        reply = Reply(self.head(), self.response.headers, self.response.read())
        if "schema" in self.content and self.asked[0] != "HEAD":
            validate(reply.json, self.content["schema"])
        return reply

    def call(self, method, path, body=None, **headers):
        return self.send(method, path, body, **headers).reply()

    def txn(self, *operations, conditions=(), query="", **headers):
        body = {"if": list(conditions), "then": list(operations)}
        reply = self.call("POST", "/v1/txn" + query, body, **headers)
        if reply.status == 200 and self.is_checked and len(operations) < 10:
            validate(body, {"$ref": "#/components/schemas/transaction"})
        return reply

    def block(self):
        """Returns a stream's next fields by their names, and a comment by ""; raises EOFError at its end."""
        require(self.head() == 200, f"{self.asked} has got {self.head()}")
        fields = {}
        while (line := self.response.readline()) != b"\n":
            if not line.endswith(b"\n"):
                raise EOFError("the stream has ended")
            name, _, text = line[:-1].decode().partition(":")
            fields[name] = text.removeprefix(" ")
        return fields

    def event(self):
        """Returns a stream's next event."""
        while "event" not in (fields := self.block()):
            continue
        event = Event(fields["event"], json.loads(fields["data"]), fields.get("id"))
        if self.is_checked:
            validate(event.data, self.content["x-events"][event.name])
        return event

    def until(self, name):
        """Skips events up to one of that name, and returns it."""
        while (event := self.event()).name != name:
            require(event.name not in ("failed", "lost"), f"expected {name}, not {event}")
        return event

    def deadline(self, held):
        """Returns the time of time.monotonic until which a holder may rely on that event."""
        return self.began + held.data["deadline_ms"] / 1000

    def half_close(self):
        """Releases a stream's key also if a comment is unread, as after 10 s. `close` would then send a reset."""
        self.socket.shutdown(socket.SHUT_WR)


class Front:
    """A madkv-http that a test may kill and start again. In the end SIGTERM has to end it well."""

    def __init__(self, place, *flags, host=local.HOST):
        self.address = nobody()
        self.log = place.path(f"madkv-http.{self.address}")
        self._command = [local.program_path("madkv-http"), "--listen", self.address.replace(local.HOST, host), *flags]
        self._stack = contextlib.ExitStack()
        self.process = None

    def start(self):
        with open(self.log, "ab") as log:
            self.process = self._stack.enter_context(running(self._command, stdout=log, stderr=log))
        wait_listening(self.process, self.address, f"madkv-http does not serve: see {self.log}")
        return self

    __enter__ = start

    def kill(self):
        self.process.kill()
        self.process.wait()

    def __exit__(self, kind, *_):
        with self._stack:
            if kind is None:
                require_ends_well(self.process)

    def web(self, is_checked=True):
        """A connection that is closed after the program has ended, at the latest."""
        return self._stack.enter_context(Web(self.address, is_checked))

    def open(self, method, path, body=None, **headers):
        """Sends a request on a new connection, which it returns."""
        return self.web().send(method, path, body, **headers)


@contextlib.contextmanager
def served(place, *flags, **options):
    """A madkv-http before one server in memory."""
    with service_flags() as store, Front(place, *store, *flags, **options) as front:
        yield front
