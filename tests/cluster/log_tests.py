"""The logs of nodes as programs read them."""

import json
from datetime import datetime, timezone

from lab.checks import Place, require


def lines(text: str) -> list[dict[str, str]]:
    """The objects that a log holds."""
    return [json.loads(line) for line in text.splitlines()]


def test_log_of_a_node_is_an_object_a_line(place: Place) -> None:
    """By a flag and by the environment; a crash of the leader and a new one are in it."""
    begun = datetime.now(timezone.utc)
    with place.cluster(1, 1, 3, server_args=["--log_format", "json"], env={"MADKV_LOG_FORMAT": "json"}) as cluster:
        first = cluster.leader("s0")
        cluster.kill(first)
        second = cluster.leader("s0", other_than=first)
        for name in cluster.names:
            said = lines(cluster.log(name))
            require(all(list(line) == ["time", "level", "node", "message"] for line in said), f"{name}: {said}")
            require({line["node"] for line in said} == {name}, f"{name} has lines of others: {said}")
            times = [datetime.fromisoformat(line["time"].replace("Z", "+00:00")) for line in said]
            require(all(0 <= (time - begun).total_seconds() + 0.001 < 300 for time in times), f"{name}: {times}")
        require(any(line["message"].startswith("elected: group s0") and line["level"] == "info"
                    for line in lines(cluster.log(second))), f"{second} does not say that it was elected")
