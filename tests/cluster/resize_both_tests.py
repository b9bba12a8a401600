"""A cluster changes both its number of replicas and its number of partitions."""

import replace_tests
import resize_tests
from backup_tests import dump
from partition_tests import fill, shares
from lab import partitioning
from lab.checks import Place, kill, require


def test_partitions_and_replicas_change_in_turn(place: Place) -> None:
    """A new partition has the present number of replicas, and its machines can be replaced."""
    with place.cluster(1, 1, 1) as cluster:
        before = fill(cluster)
        resize_tests.resize(cluster, 3)
        partitioning.change(cluster, 2, "--without_tags")
        kill(cluster, "s1.1")
        cluster.move("s1.1", *replace_tests.order(cluster, cluster.manager_addrs, "s1.1"))
        require(shares(cluster) == [2048, 2048], "the new machine has not taken its place")
        partitioning.change(cluster, 1)
        resize_tests.resize(cluster, 1)
        partitioning.change(cluster, 2, "--without_tags")
        require(shares(cluster) == [2048, 2048] and dump(cluster.manager_addrs) == before, "pairs have changed")
