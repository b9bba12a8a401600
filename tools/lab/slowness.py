"""Machines that are slow but alive: a process that pauses in a rhythm, and a link with a delay.

    with slowness.throttled(cluster.pid("s0.1"), 0.2, 0.05):    # stopped for 200 ms, then runs for 50
        ...
    with slowness.delayed(net, "s0.1", 0.05):                   # each round trip takes 50 ms more
        ...

Many kernels lack netem. So the delay is this file run as a program: it copies the frames between the node's link and
the bridge.
"""

import collections
import contextlib
import os
import select
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Iterator
from typing import Any

from lab.checks import at_work, require
from lab.processes import running

SOL_PACKET, PACKET_VNET_HDR = 263, 15   # packet(7): frames keep what they say of checksums and segmentation
ETH_P_ALL = 3
FRAME_BYTES_MAX = 1 << 17


@contextlib.contextmanager
def throttled(pid: int, pause_s: float, work_s: float) -> Iterator[None]:
    """The process is stopped and continued in that rhythm, as by a quota of processor time."""
    def pause() -> None:
        os.kill(pid, signal.SIGSTOP)
        time.sleep(pause_s)
        os.kill(pid, signal.SIGCONT)
    with at_work(pause, work_s):
        yield


@contextlib.contextmanager
def delayed(net: Any, name: str, round_trip_s: float) -> Iterator[None]:
    """All frames from and to a node of a network.Network take half of that time longer."""
    with net.detour(name) as ends, running([sys.executable, "-B", "-m", "lab.slowness", *ends, str(round_trip_s / 2)],
                                           cwd=os.path.dirname(os.path.dirname(__file__)),
                                           stdout=subprocess.PIPE) as relay:
        require(relay.stdout is not None and relay.stdout.readline(), "the program that delays frames has ended")
        with net.detached(name):
            yield


def open_link(name: str) -> socket.socket:
    link = socket.socket(socket.AF_PACKET, socket.SOCK_RAW)
    link.setsockopt(SOL_PACKET, PACKET_VNET_HDR, 1)
    link.bind((name, ETH_P_ALL))
    return link


def copy_frames(one: socket.socket, other: socket.socket, delay_s: float) -> None:
    """What arrives on each link leaves on the other one after the delay."""
    waiting: collections.deque[tuple[float, socket.socket, bytes]] = collections.deque()
    while True:
        timeout_s = max(0.0, waiting[0][0] - time.monotonic()) if waiting else None
        for link in select.select([one, other], [], [], timeout_s)[0]:
            frame, address = link.recvfrom(FRAME_BYTES_MAX)
            if address[2] != socket.PACKET_OUTGOING:
                waiting.append((time.monotonic() + delay_s, other if link is one else one, frame))
        while waiting and waiting[0][0] <= time.monotonic():
            _, link, frame = waiting.popleft()
            link.send(frame)


if __name__ == "__main__":
    links = open_link(sys.argv[1]), open_link(sys.argv[2])
    print("ready", flush=True)
    copy_frames(*links, float(sys.argv[3]))
