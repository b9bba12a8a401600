"""Turns the results of tools/bench/publish into the tables of the pages, and into their plots.

A page marks each table with `<!-- measured: NAME -->` and `<!-- end -->`. Each function here that takes results
returns the text between two such marks, or the text that a recipe prints.
"""

import math
import re
import statistics
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any

Results = Mapping[str, Any]

WORKLOADS = {"a": "mixed", "c": "reads", "w": "updates"}
CLIENTS = (1, 100)
STORES = {  # as tools/rivals/run names them: as the pages do
    "madkv": "MadKV",
    "madkv-credentials": "with credentials",
    "madkv-index": "with --reads index",
    "craft": "craft (libraft)",
    "etcd": "etcd",
    "zookeeper": "ZooKeeper",
    "nats": "NATS (no flush)",
    "redis": "Redis (one server)",
}
PEERS = {  # on the front page: its name with a place for its version, and what its leader does for a read
    "craft": ("craft (libraft {})", "writes to its log"),
    "etcd": ("etcd {}", "asks a majority"),
    "zookeeper": ("ZooKeeper {}", "runs `sync`, and asks no other replica"),
    "nats": ("NATS {} (no flush)", "asks no other replica"),
    "redis": ("Redis {} (one server)", "asks no other replica"),
}
VARIANTS = {"madkv-builtin": "with `--peer_sockets builtin`", "madkv-1": "with 1 replica", "madkv-5": "with 5 replicas"}
PROTOCOLS = {"multipaxos": "MultiPaxos", "raft": "Raft", "chain": "chain", "quepaxa": "QuePaxa"}
SPREAD_MAX = 0.2  # of a table's typical cell: beyond it, the runs of cells that differ by a factor of 1.5 can overlap


class TooNoisy(Exception):
    """A table's spread hides its differences."""


def fill(page: str, name: str, text: str) -> str:
    """Returns the page with this text between the marks of that name."""
    begin, end = f"<!-- measured: {name} -->\n", "<!-- end -->"
    filled, count = re.subn(f"{begin}.*?{end}", lambda _: f"{begin}\n{text}\n\n{end}", page, flags=re.S)
    if count != 1:
        raise ValueError(f"the page has the mark 'measured: {name}' {count} times; expected once")
    return filled


def table(head: Sequence[str], rows: Iterable[Sequence[str]], caption: str) -> str:
    """Markdown, with the caption below."""
    lines = ["| " + " | ".join(row) + " |" for row in (head, *rows)]
    return "\n".join([lines[0], "|---" * len(head) + "|", *lines[1:], "", caption])


def grid(title: str, rows: Results, cell: Callable[[Results], str], caption: str) -> str:
    """A table with a cell for each run. The first row has all columns."""
    columns = list(next(iter(rows.values())))
    return table([title, *columns], ([label, *(cell(row[column]) if column in row else "-" for column in columns)]
                                     for label, row in rows.items()), caption)


def rounded(value: float) -> str:
    """Two digits: a third one would be noise."""
    value = float(f"{value:.2g}")
    return f"{value:,.{max(0, 1 - math.floor(math.log10(value)))}f}" if value else "0"


def ratio(run: Results, base: Results) -> str:
    return f"{run['tput'] / base['tput']:.1f}"


def with_p99(run: Results) -> str:
    return f"{rounded(run['tput'])} ({rounded(run['p99_us'] / 1000)})"


def longest_ms(cell: Results) -> str:
    """Returns the longest call of all its runs."""
    return rounded(max(run["max_us"] for run in cell["runs"]) / 1000)


def cell_spread(cell: Results) -> float:
    """Returns how far its furthest run lay from its rate, as a share of that rate."""
    return float(max(abs(run["tput"] / cell["tput"] - 1) for run in cell["runs"]))


def typical_spread(rows: Results) -> float:
    return statistics.median(cell_spread(cell) for row in rows.values() for cell in row.values())


def spread(rows: Results) -> str:
    """Says the spread of the typical cell, and of the worst."""
    if all(len(cell["runs"]) == 1 for row in rows.values() for cell in row.values()):
        return "one run shows no spread"
    worst = max(cell_spread(cell) for row in rows.values() for cell in row.values())
    return f"spread {100 * typical_spread(rows):.0f} % ({100 * worst:.0f} %)"


def check_spread(rows: Results) -> None:
    """Raises TooNoisy. The rule ignores how close the rows are, since some are truly equal."""
    if (typical := typical_spread(rows)) > SPREAD_MAX:
        raise TooNoisy(f"its spread of {100 * typical:.1f} % hides its differences; "
                       f"expected at most {100 * SPREAD_MAX:.0f} %")


def medians(rows: Results, runs: int, seconds: float) -> str:
    return f"Medians of {runs} runs of {seconds:g} s; {spread(rows)}"


def differ(one: Results, other: Results, rows: Results) -> bool:
    """Returns whether two cells lie further apart than their spreads. Three runs may agree by chance, so each cell
    has at least the typical spread of its table."""
    margin = sum(cell["tput"] * max(cell_spread(cell), typical_spread(rows)) for cell in (one, other))
    return bool(abs(one["tput"] - other["tput"]) > margin)


def point_names(workloads: str) -> list[tuple[str, str]]:
    """The key in the results, and the column's heading, of each workload with each number of clients."""
    return [(f"{workload}{clients}", f"{WORKLOADS[workload]}, {clients}")
            for workload in workloads for clients in CLIENTS]


def encryption(stores: Results) -> str:
    """Names only the differences that exceed the spread, or that all points share."""
    plain, keyed = stores["madkv"], stores["madkv-credentials"]
    differs = {point: differ(plain[point], keyed[point], stores) for point in ("c100", "w100")}
    rates = [f"{rounded(keyed[point]['tput'])} {WORKLOADS[point[0]]}" for point in differs if differs[point]]
    costs = [100 - 100 * keyed[point]["tput"] / plain[point]["tput"] for point in plain]
    if not rates and min(costs) > 0:
        return f"With encryption every rate was lower, by {min(costs):.0f} to {max(costs):.0f} %."
    if not rates:
        return "They vary too much to show what encryption costs."
    rest = "".join(f"; the {WORKLOADS[point[0]]} vary too much to show its cost" for point in differs
                   if not differs[point])
    return f"With encryption the replicas answered {' or '.join(rates)}{rest}."


def beside(stores: Results, other: str) -> str:
    """Says how MadKV's rates compare with another store's, at their worst point and at their best."""
    ratios = sorted((stores["madkv"][key]["tput"] / stores[other][key]["tput"], name.replace(", ", " with "))
                    for key, name in point_names("acw"))
    ends = (f"{value:.1f} ({name} client{'' if name.endswith(' 1') else 's'})"
            for value, name in (ratios[0], ratios[-1]))
    name, read = PEERS[other]
    return f"| {name.format(stores[other]['w100']['version'])} | {read} | {' | '.join(ends)} |"


def like_etcd(stores: Results) -> str:
    """Compares the reads of MadKV and etcd when both ask a majority."""
    ours, theirs = stores["madkv-index"], stores["etcd"]
    return ("MadKV's leader answers reads under a lease, and asks no other replica. "
            "With `--reads index` it asks a majority, as etcd's does.\n"
            f"MadKV then answered {rounded(ours['c100']['tput'])} reads a second to 100 clients, and etcd "
            f"{rounded(theirs['c100']['tput'])}; to one client, {rounded(ours['c1']['tput'])} and "
            f"{rounded(theirs['c1']['tput'])}.")


def headline(stores: Results) -> str:
    reads, updates = stores["madkv"]["c100"], stores["madkv"]["w100"]
    return (f"With 100 clients on {reads['records']:,} records of 1 KB, three replicas answered "
            f"{rounded(reads['tput'])} linearizable reads or {rounded(updates['tput'])} durable updates a second.\n"
            f"Single runs differed from that by up to {100 * max(map(cell_spread, (reads, updates))):.0f} %. "
            f"Of the updates, 99 % took at most {rounded(updates['p99_us'] / 1000)} ms, and the longest "
            f"{longest_ms(updates)} ms.\n"
            f"{encryption(stores)} Replicas and clients shared one machine and one disk.\n\n"
            f"{like_etcd(stores)}\n\n"
            "The table divides MadKV's rate, with the lease, by that of each other store. A ratio under 1 means that "
            "MadKV is slower.\n\n"
            "| store | for a read, the server | MadKV at worst | MadKV at best |\n|---|---|---|---|\n" +
            "\n".join(beside(stores, other) for other in PEERS))


def run_seconds(cell: Results) -> str:
    """Returns the length of its shortest run: a run is longer than planned if its last calls stall."""
    return rounded(min(run["seconds"] for run in cell["runs"]))


def rivals(stores: Results, caption: str) -> str:
    def flushes(run: Results) -> str:
        return rounded(run["disk_flushes"] / run["seconds"]) if "disk_flushes" in run else "not counted"
    points = point_names("acw")
    return table(["workload, clients", *(name for _, name in points), "longest update, ms", "flushes/s"],
                 ([{**STORES, **VARIANTS}[store], *(with_p99(row[key]) for key, _ in points),
                   longest_ms(row["w100"]), flushes(row["w100"])] for store, row in stores.items()), caption)


def writers(stores: Results, caption: str) -> str:
    cells = {store: row["w100"] for store, row in stores.items()}
    last = list(cells)[-1]
    return table(["100 writers", "updates/s (p99, ms)", f"to {last}", "each run", "longest, ms", "work after the load"],
                 ([store, with_p99(cell), f"{cell['tput'] / cells[last]['tput']:.2f}",
                   "; ".join(f"{run['tput']:,.0f}" for run in cell["runs"]), longest_ms(cell),
                   f"{100 * cell['cpu_after_s'] / cell['cpu_s']:.1f} %"] for store, cell in cells.items()), caption)


def sessions(stores: Results, caption: str) -> str:
    return table(["100 clients", "puts without a TTL", "with a TTL", "ratio", "longest put without, ms", "with, ms"],
                 ([STORES[store], with_p99(row["plain"]), with_p99(row["ttl"]), ratio(row["ttl"], row["plain"]),
                   longest_ms(row["plain"]), longest_ms(row["ttl"])] for store, row in stores.items()), caption)


def settings(rows: Results, base: str, caption: str) -> str:
    points = point_names("cw")
    return table(["workload, clients", *(name for _, name in points)],
                 ([label, *(ratio(row[key], rows[base][key]) for key, _ in points)]
                  for label, row in rows.items() if label != base), caption)


def scaling(rows: Results, caption: str) -> str:
    return table(["partitions", *rows],
                 ([name, *(rounded(row[name]["tput"]) for row in rows.values())] for name in rows["1"]), caption)


def growth(sizes: Results, caption: str) -> str:
    return table(["records", "updates", "longest update, ms", "reads", "a replica's own memory, MB"],
                 ([label, with_p99(row["w"]), rounded(row["w"]["max_us"] / 1000), with_p99(row["c"]),
                   rounded(row["own_bytes"] / 1e6)] for label, row in sizes.items()), caption)


def cold(builds: Results, caption: str) -> str:
    return table(["load", *(f"{title} ({build})" if len(builds) > 1 else title for build in builds
                            for title in ("operations a second", "KB that each reads from the disk"))],
                 ([load, *(rounded(row[load][name]) for row in builds.values() for name in ("tput", "read_kb"))]
                  for load in builds["this build"]), caption)


def large(steps: Results, caption: str) -> str:
    def cells(step: Results) -> list[str]:
        rate = step["calls"] and step["calls"] / step["load_seconds"]
        figures = (rate, step["longest_ms"], step["merged_bytes"] / 1e9, step["disk_bytes"] / 1e9)
        return [rounded(step["seconds"]), step["load"], *(rounded(figure) if figure else "" for figure in figures)]
    head = ["operation", "seconds", "beside it", "calls a second", "longest call, ms", "GB merged", "GB on the disk"]
    return table(head, ([name, *cells(step)] for name, step in steps.items()), caption)


def transactions(stores: Results, caption: str) -> str:
    return grid("accounts, clients", stores, with_p99, caption)


def ranges(stores: Results, caption: str) -> str:
    return grid("transactions a second", stores, lambda run: rounded(run["tput"]), caption)


def functions(stores: Results, caption: str) -> str:
    return table(["transactions a second (the longest one)", *stores],
                 ([name, *(f"{rounded(row[name]['tput'])} ({rounded(row[name]['longest_ms'])} ms)"
                           for row in stores.values())] for name in stores["etcd"]), caption)


def redis(servers: Results, caption: str) -> str:
    return grid("server", {"madkv-redis, three replicas": servers["madkv"], STORES["redis"]: servers["redis"]},
                with_p99, caption)


def http(found: Results, caption: str) -> str:
    names = {"etcd": "etcd, through its HTTP gateway"}
    return table(["server", "puts", "gets"],
                 ([names.get(name, name), with_p99(row["set"]), with_p99(row["get"])]
                  for name, row in found["rates"].items()),
                 f"{caption}\nA new `madkv-http` with 5,000 open streams had {rounded(found['watch_bytes'] / 1e6)} MB "
                 f"resident if they were watches, and {rounded(found['lock_bytes'] / 1e6)} MB if they were held locks.")


def engine(found: Results, caption: str) -> str:
    rows: dict[str, dict[str, str]] = {}
    for column, run in found["rates"]["engine"].items():
        work, clients = column.split(": ")
        rows.setdefault(clients, {})[work] = ratio(run, found["rates"]["redis"][column])
    size = found["loaded_bytes"]
    return table(["at a time", *rows["1"]], ([clients, *row.values()] for clients, row in rows.items()),
                 f"{caption}\nWhen the owner is killed, clients wait {rounded(found['pause_s'])} s, plus "
                 f"{rounded(found['loading_s'] * 1e9 / size)} s for each gigabyte that the next owner loads "
                 f"(extrapolated from {rounded(size / 1e6)} MB).")


def overload(loads: Results, caption: str) -> str:
    def kept(points: Results) -> str:
        rates = [run["tput"] for run in points.values()]
        return "-" if not rates else f"{rates[-1] / max(rates):.2f}" if rates[-1] else "fails calls"

    def row(name: str, stores: Results) -> list[str]:
        first, *_, last = stores["madkv"].values()
        runs = last["runs"]
        return [name, f"{last['clients']:,}", kept(stores["madkv"]), kept(stores.get("etcd", {})),
                f"{last['bytes_per_op'] / first['bytes_per_op']:.2f}", rounded(max(run["other_s"] for run in runs)),
                rounded(max(run["own_bytes"] for run in runs) / 1e6), f"{max(run['recovery_s'] for run in runs):.1f}"]
    harms = [run["is_harmed"] for stores in loads.values() for cell in stores["madkv"].values() for run in cell["runs"]]
    return table(["load", "clients", "work, to the best point", "the same of etcd", "bytes a call, to the first point",
                  "another client's longest write, s", "a server's own memory, MB", "normal again after, s"],
                 (row(*load) for load in loads.items()),
                 f"{caption}\nIn {sum(harms)} of {len(harms)} runs the other client lost its lock, "
                 "or a leader changed.")


FAULTS = {"kill": "killed", "cut": "cut off", "pause200": "pauses for 200 ms of 250",
          "pause50": "for 50 ms of 250", "flush50": "flushes 50 ms longer", "link50": "is 50 ms further away"}


def failover(waits: Results, caption: str) -> str:
    def cell(found: Results) -> str:
        median, most = ("never" if found[key] is None else rounded(found[key]) for key in ("median_ms", "most_ms"))
        return median if median == "never" else f"{median} ({most})"
    return table(["the leader", *FAULTS.values()],
                 ([PROTOCOLS[name], *(cell(row[case]) for case in FAULTS)] for name, row in waits.items()), caption)


# --- the tables that only recipes print

def with_latencies(run: Results) -> str:
    return f"{run['tput']:,.0f} ({rounded(run['p50_us'] / 1000)}, {rounded(run['p99_us'] / 1000)})"


def factors(found: Results, caption: str) -> str:
    def flushes(run: Results) -> str:
        return ", ".join("-" if run[name] is None else rounded(run[name])
                         for name in ("flushes_per_s", "flushes_per_commit", "commits_per_s"))
    rows = found["rates"]
    return "".join([
        grid("operations a second (p50, p99 ms)", rows, with_latencies, ""),
        grid("scans a second (p50, p99 ms)", found["scans"], with_latencies, "") if "scans" in found else "",
        grid("flushes a second, flushes for each commit, commits a second", rows, flushes, ""),
        grid("servers' processor time for each operation, us", rows, lambda run: rounded(run["cpu_us_per_op"]), ""),
        table(["servers", "most resident memory, MB", "processor time without calls, % of a core"],
              ([label, rounded(max(run["rss_bytes"] for run in row.values()) / 1e6),
                rounded(100 * found["idle"][label])] for label, row in rows.items()), ""),
        table(["this machine's own limits", "a second"],
              ([name, f"{rate:,.0f}"] for name, rate in found["limits"].items()), caption)])


def protocols(rows: Results, caption: str) -> str:
    def only(workload: str) -> Results:
        return {label: kept for label, row in rows.items()
                if (kept := {column: run for column, run in row.items() if column.startswith(workload)})}

    def sent(run: Results) -> str:
        return ", ".join(f"{count:,.0f}" for count in sorted(run["sent_bytes_per_op"].values(), reverse=True))
    return "".join([
        grid("updates a second (p50, p99 ms)", only("W"), with_latencies, ""),
        grid("reads a second (p50, p99 ms)", only("C"), with_latencies, ""),
        grid("bytes that each node sends to others for an update, the busiest first", only("W"), sent, caption)])


def transfers(rows: Results, caption: str) -> str:
    write, transfer, *_ = (run["p50_us"] for run in rows["two partitions"].values())
    return grid("calls a second (p50, p99 ms); longest of all runs", rows,
                lambda run: f"{with_latencies(run)}; {longest_ms(run)} ms",
                f"A lone client's transfer over two partitions takes {transfer / write:.1f} times as long as a plain "
                f"write.\n{caption}")


# --- the plot: a panel of bars for each workload and number of clients. Sizes are in pixels.

LABELS_WIDTH, PANEL_WIDTH, BAR_WIDTH = 130, 230, 160
ROW_HEIGHT, BAR_HEIGHT, TITLE_HEIGHT, FOOT_HEIGHT = 18, 13, 36, 32
PANEL_HEIGHT = TITLE_HEIGHT + ROW_HEIGHT * len(STORES)
OURS, THEIRS, UNEQUAL = "#1f6feb", "#8c959f", "#d0d7de"


def panel(stores: Results, workload: str, clients: int) -> Iterable[str]:
    """Each panel has its own scale, which begins at 0. A stroke goes from a bar's slowest run to its fastest."""
    left, top = LABELS_WIDTH + PANEL_WIDTH * list(WORKLOADS).index(workload), PANEL_HEIGHT * CLIENTS.index(clients)
    cells = {store: stores[store][f"{workload}{clients}"] for store in STORES}
    scale = BAR_WIDTH / max(run["tput"] for cell in cells.values() for run in cell["runs"])
    yield (f'<text x="{left}" y="{top + TITLE_HEIGHT - 10}" font-weight="bold">'
           f'{clients} client{"s" * (clients > 1)}: {WORKLOADS[workload]}</text>')
    for row, (store, cell) in enumerate(cells.items()):
        width, bar_top = scale * cell["tput"], top + TITLE_HEIGHT + ROW_HEIGHT * row
        ends = [round(left + scale * run["tput"]) for run in cell["runs"]]
        colour = OURS if store.startswith("madkv") else UNEQUAL if store in ("nats", "redis") else THEIRS
        if left == LABELS_WIDTH:
            yield f'<text x="{left - 8}" y="{bar_top + 11}" text-anchor="end">{STORES[store]}</text>'
        yield f'<rect x="{left}" y="{bar_top}" width="{width:.0f}" height="{BAR_HEIGHT}" fill="{colour}"/>'
        yield f'<path d="M{min(ends)} {bar_top + 3}v7m0 -3.5H{max(ends)}m0 -3.5v7" stroke="#1f2328"/>'
        yield f'<text x="{max(ends) + 5}" y="{bar_top + 11}">{rounded(cell["tput"])}</text>'


def svg(width: int, height: int, parts: Iterable[str]) -> str:
    """It has a white ground, so that it also shows on a dark page."""
    return "\n".join([
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" viewBox="0 0 {width} {height}" '
        'font-family="sans-serif" font-size="12" fill="#1f2328">',
        f'<rect width="{width}" height="{height}" rx="6" fill="#fff"/>', *parts, "</svg>\n"])


def plot(stores: Results) -> str:
    width, height = LABELS_WIDTH + PANEL_WIDTH * len(WORKLOADS), PANEL_HEIGHT * len(CLIENTS) + FOOT_HEIGHT
    return svg(width, height, [
        *(part for clients in CLIENTS for workload in WORKLOADS for part in panel(stores, workload, clients)),
        f'<text x="{width // 2}" y="{height - 10}" fill="#57606a" text-anchor="middle">Operations a second; '
        'each panel has its own scale. Strokes span all runs. Pale bars: weaker guarantees.</text>'])


# --- the plot of overload: a panel of curves for each load.

CURVES_WIDTH, CURVES_HEIGHT, CURVES_A_ROW = 280, 180, 3
POINT_GAP, CURVE_HEIGHT, CURVES_MARGIN = 80, 110, 30


def is_lower(cell: Results, place: int, stores: Results) -> bool:
    """The lower of two points has its label below, so that close ones do not overprint."""
    return any(other["tput"] > cell["tput"] > 0 for points in stores.values()
               for other in list(points.values())[place:place + 1])


def curves(index: int, name: str, stores: Results) -> Iterable[str]:
    """A vertical stroke goes from the slowest run of a point to the fastest."""
    left = CURVES_MARGIN + CURVES_WIDTH * (index % CURVES_A_ROW)
    bottom = CURVES_HEIGHT * (index // CURVES_A_ROW + 1) - 20
    scale = CURVE_HEIGHT / max(run["tput"] for points in stores.values() for cell in points.values()
                               for run in cell["runs"])
    yield f'<text x="{left}" y="{bottom - CURVE_HEIGHT - 24}" font-weight="bold">{name}</text>'
    yield f'<path d="M{left} {bottom}h{POINT_GAP * (len(stores["madkv"]) - 1)}" stroke="{UNEQUAL}"/>'
    for store, points in stores.items():
        colour, line = OURS if store == "madkv" else THEIRS, ""
        for place, cell in enumerate(points.values()):
            across, height = left + POINT_GAP * place, bottom - scale * cell["tput"]
            ends = [bottom - scale * run["tput"] for run in cell["runs"]]
            line += f"{across},{height:.0f} "
            yield f'<path d="M{across} {min(ends):.0f}V{max(ends):.0f}" stroke="{colour}"/>'
            height = min(height + 13, bottom - 2) if is_lower(cell, place, stores) else height - 5
            yield (f'<text x="{across + 4}" y="{height:.0f}" '
                   f'fill="{colour}">{rounded(cell["tput"]) if cell["tput"] else "fails calls"}</text>')
            if store == "madkv":
                yield f'<text x="{across}" y="{bottom + 14}" text-anchor="middle">{cell["clients"]:,}</text>'
        yield f'<polyline points="{line.strip()}" fill="none" stroke="{colour}" stroke-width="2"/>'


def overload_plot(loads: Results) -> str:
    height = CURVES_HEIGHT * math.ceil(len(loads) / CURVES_A_ROW) + FOOT_HEIGHT
    return svg(CURVES_WIDTH * CURVES_A_ROW, height, [
        *(part for index, load in enumerate(loads.items()) for part in curves(index, *load)),
        f'<text x="{CURVES_MARGIN}" y="{height - 10}" fill="#57606a">Operations a second, by clients. Blue: MadKV. '
        'Grey: etcd. Each panel has its own scale, from 0. Strokes span all runs.</text>'])
