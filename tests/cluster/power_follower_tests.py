"""What a power cut must not leave in a directory of moments, although a copy may (power.py)."""

import glob
import json
import os

from harness import run
from power import Disk
from lab.checks import require


def test_follower_leaves_no_moment_without_its_log(place):
    """While it writes, and while it prunes. The `check` of 0.6.0 calls such a directory damaged."""
    disk = Disk(place)

    def judge(left, _):
        done = run("madkv-admin", ["--json", "check", f"{left}/moments"])
        require(not json.loads(done.stdout or "{}").get("moments_without_log"), f"check says: {done.stdout}")
        for name in glob.glob(f"{left}/moments/*-moments"):
            require(os.path.exists(name.removesuffix("moments") + "log"), f"{name} has no log")
    with place.cluster(1, 1, 1) as cluster, disk.running(
            cluster.command("madkv-admin", "backup", "--follow", disk.path("moments"), "--every", "200ms",
                            "--keep_for", "1s")) as follower:
        disk.wait(follower, lambda: "removed the files" in disk.said())
        follower.terminate()
        disk.wait(follower)
    disk.check(judge)
