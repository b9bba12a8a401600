"""A backup that follows the cluster restores when it is needed: after a resize, from a copy, and on a full disk."""

import glob
import os

from harness import run
from moment_tests import Follower, state_at
from lab import cluster as local, partitioning
from lab.checks import require
from lab.guests import python_module
from lab.processes import read


def newest_pairs(follower):
    return {key: pair[0] for key, pair in state_at(follower.path, follower.times()[-1][1])[1].items()}


def test_cluster_that_has_grown_gets_a_full_backup(place):
    pairs = {f"key/{number}": "x" for number in range(50)}
    with place.cluster(1, 1, 1) as cluster, python_module().Client(cluster.manager_addrs) as team:
        team.put_many(pairs)
        partitioning.change(cluster, 2, "--without_tags")
        with Follower(place, cluster) as follower:
            follower.stop()
    require(newest_pairs(follower) == pairs, "other pairs")


def test_month_is_kept_and_until_says_how_it_reads_one(place):
    with place.cluster(1, 1, 1) as cluster, Follower(place, cluster, "--keep_for", "1M") as follower:
        require("keeps the last 31 days" in follower.said(), follower.said())
        done = run("madkv-admin", ["check", follower.path, "--until", "1M ago"])
        require("M is read as minutes" in done.stderr, done.stderr)


def test_package_names_each_unit_that_an_upgrade_leaves_running():
    """The nightly backup starts anew each time."""
    script = read(os.path.join(local.ROOT, "tools/package/debian/madkv.postinst"))
    for name in glob.glob("*.service.in", root_dir=os.path.join(local.ROOT, "tools/systemd")):
        unit = name.removesuffix(".in").replace("@.service", "@*")
        require(unit in script or unit == "madkv-backup.service", f"the notice omits {unit}")
