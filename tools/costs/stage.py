"""A cluster, its madkv-redis and a player of applications, with one slow clock."""

import contextlib
import dataclasses
import enum
import socket
import tempfile
from collections.abc import Iterator
from typing import Any

import callgrind
import meters
import player
from lab import cluster as local, processes

Shape = tuple[int, int]  # partitions, and replicas of each


class Counted(enum.Enum):
    """The processes that run under callgrind."""

    NONE = enum.auto()
    SERVERS = enum.auto()  # with madkv-redis
    PLAYER = enum.auto()


class Cluster(local.Cluster):
    """Only its servers begin with `before`, and a stop ends its waits."""

    def check(self) -> None:
        player.require_no_stop()
        super().check()

    def before(self, name: str) -> Any:
        return super().before(name) if name[0] == "s" else []


@dataclasses.dataclass
class Stage:
    """The processes of one build."""

    clock: callgrind.Clock
    cluster: Cluster
    proxy: Any
    redis_port: int
    player: player.Player

    @property
    def servers(self) -> list[int]:
        return [self.cluster.pid(name) for name in self.cluster.servers]

    def prepare(self, name: str) -> None:
        self.player.prepare(name, self.cluster, self.redis_port)
        self.player.play(1)  # opens connections and sessions

    def wake(self) -> None:
        """Makes the servers and madkv-redis read their clocks."""
        for port in [self.redis_port, *(self.cluster.topology.ports[name][0] for name in self.cluster.servers)]:
            socket.create_connection((local.HOST, port), meters.LIMIT_S).close()


@contextlib.contextmanager
def staged(build: str, shape: Shape, counted: Counted, slowdown: int) -> Iterator[Stage]:
    with contextlib.ExitStack() as stack:
        clock = callgrind.Clock(stack.enter_context(tempfile.TemporaryDirectory(prefix="madkv-costs-")), slowdown)
        of_servers = clock.callgrind() if counted is Counted.SERVERS else []
        of_player = clock.callgrind() if counted is Counted.PLAYER else []
        playing = stack.enter_context(player.started(build, of_player, clock.env))
        cluster = Cluster(1, *shape, build=build, env=clock.env, before=of_servers, server_args=["--allow_admin"])
        stack.callback(cluster.start(meters.LIMIT_S).stop, graceful=False)
        port = cluster.take_ports(1)[0]
        address = f"{local.HOST}:{port}"
        proxy = stack.enter_context(processes.running(
            [*of_servers, *cluster.command("madkv-redis", "--listen", address, build=build)], clock.env,
            start_new_session=True))
        processes.wait_listening(proxy, address, "madkv-redis does not listen")
        stage = Stage(clock, cluster, proxy, port, playing)
        stage.prepare("transfers")  # a new cluster's first calls wait for timers
        playing.finish()
        meters.wait_converted(cluster)
        clock.slow_down()
        yield stage
