"""What is installed for Prometheus and Grafana, beside the metrics of a real cluster."""

import json
import os
import re
import shutil
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from harness import END_TIMEOUT_S, HERE, Skip, nobody, require_ends_well
from monitor_tests import scrape
from service_tests import unit
from lab import cluster as local
from lab.checks import Place, require, wait_until
from lab.processes import execute, read, running, write

DASHBOARD = os.path.join(local.ROOT, "tools", "monitor", "grafana", "madkv.json")
SOURCE = {"type": "prometheus", "uid": "${datasource}"}
COLUMNS = 24  # of Grafana's grid
# What Grafana puts in place of its variables.
VARIABLES = {"$__rate_interval": "1m", "$group": ".*"}


@contextmanager
def metrics(place: Place) -> Iterator[str]:
    """Metrics of a cluster that has answered a call of each kind. The command of the unit serves them, inside
    the unit's sandbox."""
    name = "madkv-monitor.service"
    path, address = place.path(name), nobody()
    write(path, unit(name))
    with place.cluster() as cluster:
        client = cluster.client()
        for call in ("PUT k v", "SWAP k w", "GET k", "DELETE k", "SCAN a z"):
            client.call(call)
        variables = {"MANAGER_ADDRS": cluster.manager_addrs, "SERVER_ADDRS": cluster.topology.server_addrs,
                     "METRICS_LISTEN": address}
        start = re.search(r"^ExecStart=\S+ (.*)$", unit(name), re.M)
        require(start is not None, f"{name} starts nothing")
        words = [re.sub(r"^\$\{(\w+)\}$", lambda found: variables[found[1]], word) for word in start[1].split()]
        sandbox = [sys.executable, os.path.join(HERE, "sandbox.py"), path]
        if (os.environ.get("MADKV_BUILD") or "rel") != "rel":
            sandbox = []  # sanitizers ask the kernel for more
        with running([*sandbox, local.program_path("madkv-monitor"), *words]) as monitor:
            yield wait_until("a scrape that tells of calls", lambda: scrape(address))
            require_ends_well(monitor)


def labels_served(text: str) -> dict[str, set[str]]:
    """The names of all samples, with their labels."""
    served: dict[str, set[str]] = {}
    for name, labels in re.findall(r"^(\w+)(?:\{(.*)\})? \S+$", text, re.M):
        served.setdefault(name, set()).update(re.findall(r'(\w+)="', labels))
    return served


def check_layout(panels: list[dict[str, Any]]) -> None:
    """No panel lies on another one, or beyond the grid."""
    taken: dict[tuple[int, int], str] = {}
    for panel in panels:
        left, top, width, height = (panel["gridPos"][name] for name in "xywh")
        require(left + width <= COLUMNS, f"'{panel['title']}' is too wide")
        for cell in ((x, y) for x in range(left, left + width) for y in range(top, top + height)):
            require(cell not in taken, f"'{panel['title']}' lies on '{taken.get(cell)}'")
            taken[cell] = panel["title"]


def check_query(title: str, target: dict[str, Any], served: dict[str, set[str]]) -> None:
    """It asks for metrics that are served, and for labels that these have."""
    query = target["expr"]
    names = re.findall(r"\bmadkv_\w+", query)
    require(names, f"'{title}' asks for no metric: {query}")
    require(target["datasource"] == SOURCE, f"'{title}' has another data source: {target['datasource']}")
    asked = set(re.findall(r"\{\{(\w+)\}\}", target["legendFormat"])) | set(re.findall(r"(\w+)=~", query))
    for group in re.findall(r"by \(([^)]*)\)", query):
        asked |= set(group.split(", "))
    for name in names:
        require(name in served, f"'{title}' asks for {name}, which is not served")
        require(asked <= served[name], f"'{title}' asks {name} for {asked - served[name]}")


def check_grammar(place: Place, queries: list[str]) -> None:
    """By Prometheus's own parser."""
    if shutil.which("promtool") is None:
        raise Skip("promtool is missing, so the grammar of the queries is not checked: run tools/deps test")
    rules = []
    for number, query in enumerate(queries):
        for variable, value in VARIABLES.items():
            query = query.replace(variable, value)
        rules.append({"record": f"query_{number}", "expr": query})
    text = json.dumps({"groups": [{"name": "dashboard", "rules": rules}]})  # YAML, too
    execute(["promtool", "check", "rules", write(place.path("rules.yml"), text)], timeout=END_TIMEOUT_S).succeeded()


def test_dashboard_asks_for_metrics_that_are_served(place: Place) -> None:
    """By each query of each panel, in the form that Grafana loads."""
    dashboard = json.loads(read(DASHBOARD))
    panels = dashboard["panels"]
    require(dashboard["uid"] and dashboard["title"] and dashboard["schemaVersion"] > 0, "it has no name or version")
    variables = {variable["name"]: variable for variable in dashboard["templating"]["list"]}
    require(variables["datasource"]["type"] == "datasource", "the reader cannot choose the data source")
    require(len({panel["id"] for panel in panels}) == len(panels), "two panels have the same id")
    check_layout(panels)
    with metrics(place) as text:
        served = labels_served(text)
    queries = []
    for panel in panels:
        title, targets = panel["title"], panel["targets"]
        require(panel["type"] in ("stat", "timeseries") and panel["fieldConfig"]["defaults"]["unit"],
                f"'{title}' is of no known type, or has no unit")
        require(targets and len({target["refId"] for target in targets}) == len(targets), f"'{title}' has no query")
        for target in targets:
            check_query(title, target, served)
            queries.append(target["expr"])
    require(set(re.findall(r"\$\w+", " ".join(queries))) == set(VARIABLES), "a query has an unknown variable")
    check_grammar(place, queries)
