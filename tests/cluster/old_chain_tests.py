"""A stopped chain starts on disks that went back in time. The simulator tries every place (sim_chain_disks.h)."""

import shutil

from chain_tests import chain_of, wait_members
from compare_tests import SERVERS, copy, count_of, put, put_back
from lab import cluster as local
from lab.checks import Place, kill, require, wait_until
from nodes import come_back, restart


def test_chain_keeps_its_writes_on_an_old_head_and_stops_under_old_managers(place: Place) -> None:
    """The head's copy is from before it rejoined, and the managers' from before the last change."""
    with place.cluster(managers=1, partitions=1, protocol=local.CHAIN) as cluster:
        put(cluster, "a", 10)
        kill(cluster, "m.0", *SERVERS)
        for name in ("m.0", *SERVERS):
            copy(place, cluster, name)
        come_back(cluster, "m.0", *SERVERS)
        for name in SERVERS:
            kill(cluster, name)
            wait_members(cluster, [other for other in SERVERS if other != name])
            come_back(cluster, name)
        put(cluster, "b", 10)
        head = chain_of(cluster)[0]
        kill(cluster, *SERVERS)
        put_back(place, cluster, head)
        come_back(cluster, *SERVERS)
        require((count_of(cluster, "a"), count_of(cluster, "b")) == (10, 10), "the old head has cost writes")

        kill(cluster, "m.0", *SERVERS)
        shutil.copytree(cluster.data_path("m.0"), place.path("newest"))
        put_back(place, cluster, "m.0")
        restart(cluster, "m.0", *SERVERS)
        cluster.wait_for("old managers", lambda status: "the managers know an older chain" in status["reason"])
        wait_until("a word in the log", lambda: "their disks went back in time" in cluster.log(head))

        kill(cluster, "m.0")
        shutil.rmtree(cluster.data_path("m.0"))
        shutil.copytree(place.path("newest"), cluster.data_path("m.0"))
        come_back(cluster, "m.0")
        require(count_of(cluster, "b") == 10, "the old managers have cost writes")
