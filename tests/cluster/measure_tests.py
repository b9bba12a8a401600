"""The measuring tools: that they measure what they say. Never how fast anything is."""

import contextlib
import io
import itertools
import os
import shutil
import signal
import subprocess
import sys
from unittest import mock

from harness import (EXIT_FAILED, EXIT_OK, EXIT_USAGE, IS_NIGHTLY, TOOL_TIMEOUT_S, Skip, output_of, run, run_tool,
                     running_tool, smaller_tool, tool_module)
from lab import cluster as local, measured, profiling, rounds, shares
from lab.checks import SANITIZER_ENV, figure, require, wait_until
from lab.processes import children, execute, read, write

LIMIT_S = 300.0

FLUSH = """
import os, mmap
path = os.environ["FLUSHED"]
plain = os.open(path, os.O_RDWR | os.O_CREAT)
durable = os.open(path, os.O_RDWR | os.O_DSYNC)
for _ in range(3): os.write(plain, b"x")
for _ in range(5): os.fdatasync(plain)
for _ in range(7): os.fsync(plain)
for _ in range(11): os.write(durable, b"x")
for _ in range(13): os.pwrite(durable, b"x", 4)
os.pwritev(plain, [b"x"], 0, os.RWF_DSYNC)
os.pwritev(plain, [b"x"], 0, 0)
os.ftruncate(plain, 4096)
mapped = mmap.mmap(plain, 4096)
for _ in range(2): mapped.flush()
for _ in range(4):
    try: os.fdatasync(99)
    except OSError: pass
os.kill(os.getpid(), 9)
"""


def library():
    """What counts flushes."""
    path = measured.flush_library()
    if path is None:
        raise Skip("this build is sanitized, and so without the library that counts")
    return path


def test_flushes_are_counted_exactly(place):
    """Each kind by itself, of a process that is killed in the end; nothing that failed."""
    with subprocess.Popen([sys.executable, "-c", FLUSH], env={
            **os.environ, "LD_PRELOAD": library(), "MADKV_FLUSH_DIR": place.directory,
            "FLUSHED": place.path("flushed")}) as process:
        status = process.wait(LIMIT_S)
    require(status == -signal.SIGKILL, f"it ended with {status}")
    with open(place.path(str(process.pid)), "rb") as file:
        counts = measured.COUNTS.unpack(file.read())
    require(counts == (5, 7, 2, 11 + 13 + 1), f"fdatasync, fsync, msync, durable writes: {counts}")


def test_a_measured_run_asks_the_disk_for_every_commit(_place):
    """A flush a commit (two where something is promised); none for reads."""
    library()
    with measured.warm(rf=3, env=SANITIZER_ENV) as cluster:
        loads = {workload: rounds.bench(1, workload, 4) for workload in "wc"}
        writes, reads = rounds.table({"a": cluster}, loads, 1, turns=2)["a"].values()
    require(writes["ops"] > 0 and writes["commits_per_s"] > 0, f"{writes}")
    require(0.95 <= writes["flushes_per_commit"] <= 1.2, f"{writes['flushes_per_commit']} a commit")
    require(reads["ops"] > 0 and reads["flushes_per_s"] * reads["seconds"] < 50, f"{reads}")
    require(writes["cpu_us_per_op"] > 0 and writes["rss_bytes"] > 2**20, f"{writes}")


def test_a_measured_cluster_with_credentials_has_its_records_and_admits_no_stranger(_place):
    """And the next cluster does not get its key."""
    with measured.Measured(rf=1, records=1500, credentials=True, env=SANITIZER_ENV) as cluster:
        reads = cluster.bench("c", 2, 0.2)
        stranger = execute(local.Cluster.command(cluster, "madkv-client", "get", "k"), timeout=TOOL_TIMEOUT_S)
    require(reads["ops"] > 0 and reads["records"] == 1500 and reads["missing"] == 0, f"{reads}")
    require(stranger.status != 0 and "key" in stranger.stderr, stranger.stderr)
    require("MADKV_KEY_FILE" not in os.environ, "the key is still in use")


def scripted_turn(ops, cpu_after_s=0, **fields):
    """A result of rounds.take_turn."""
    return {"ops": ops, "seconds": 1, "cpu_s": 2, "cpu_after_s": cpu_after_s, "max_us": 9, "records": 1,
            "histogram": f"UPDATE 9 {ops}\n", **fields}


@contextlib.contextmanager
def scripted(result):
    """Stores need no processes, and each turn has the result of that function. Yields a load of 6 s."""
    with mock.patch.object(rounds, "take_turn", lambda _, turn: result(turn)), mock.patch.object(rounds, "wait_idle"):
        yield rounds.Load(6, None)


def publishing_tool():
    """tools/bench/publish as a module."""
    sys.path.append(os.path.join(local.ROOT, "tools", "bench"))   # as when it is run, for its modules
    return tool_module("bench/publish")


def test_rows_take_turns_and_the_page_gets_their_medians_and_spread(_place):
    """They change places from round to round."""
    order, rates = [], {"a": iter([1234, 1111, 1358]), "b": iter([100, 110, 50])}
    with scripted(lambda turn: order.append(turn.store) or scripted_turn(next(rates[turn.store]))) as load:
        found = rounds.table({"a": "a", "b": "b"}, {"x": load}, 3, turns=1)
    require("".join(order) == "abbaab" and [row["x"]["tput"] for row in found.values()] == [1234, 100], f"{found}")
    pages = publishing_tool().pages
    require(pages.spread(found) == "spread 30 % (50 %)", pages.spread(found))
    shown = [pages.rounded(value) for value in (0, 0.0934, 0.996, 9.96, 1234, 181354)]
    require(shown == ["0", "0.093", "1.0", "10", "1,200", "180,000"], f"{shown}")


def test_rounds_cancel_a_drift_and_count_work_after_the_load(_place):
    """The machine slows to less than half. The stores answer equally fast, but one puts work off."""
    speeds = itertools.count(1000, -10)
    with scripted(lambda turn: scripted_turn(next(speeds), turn.store == "late")) as load:
        cells = rounds.compare({name: (name, load) for name in ("a", "late", "b")}, 3)
    require([cell["tput"] for cell in cells.values()] == [735, 735 / 1.5, 735], f"{cells}")
    require([run["tput"] for run in cells["a"]["runs"]] == [765, 735, 705], f"{cells}")


def test_rounds_count_a_rare_stall_of_a_sustained_load(_place):
    """The median run has none."""
    with scripted(lambda turn: scripted_turn(10 if turn.seed == 5 else 100)) as load:
        cell = rounds.compare({"a": (None, load)}, 3, is_sustained=True)["a"]
    require(cell["tput"] == 95, f"{cell}")


def test_pages_refuse_noise_keep_its_results_and_claim_no_difference_within_it(place):
    """Equal rows are no reason to refuse."""
    tool = publishing_tool()
    for path in (tool.FRONT_PAGE, tool.BENCH_PAGE, tool.PLOT):
        os.makedirs(os.path.dirname(place.path(path)), exist_ok=True)
        write(place.path(path), read(os.path.join(local.ROOT, path)))

    def publish(spread, keyed_rate, measures=True):
        def cell(rate):
            runs = [rounds.add_up([scripted_turn(round(rate * share))]) for share in (1, 1, 1 + spread)]
            return {**rounds.median_run(runs), "version": "1.2.3"}
        tool.json_of = lambda *_: {store: {point: cell(keyed_rate if "credentials" in store else 1000)
                                           for point, _ in tool.pages.point_names("acw")} for store in tool.pages.STORES}
        with contextlib.redirect_stderr(io.StringIO()) as said:
            is_written = tool.publish("stores", place.directory, measures)
        require(said.getvalue().count("\n") == (not is_written), said.getvalue())
        return said.getvalue() or read(place.path(tool.FRONT_PAGE))
    require("vary too much to show what" in publish(0.15, 1200), "noise is a headline")
    page = publish(0.15, 600)
    require("With encryption the replicas answered 600 reads or 600 updates" in page, page)
    require("| etcd 1.2.3 | asks a majority |" in page and "`--reads index`" in page, page)
    require("spread of 56.0 %" in publish(0.56, 600), "not refused")
    require("spread of 56.0 %" in publish(0, 600, measures=False), "the results are lost")
    require(read(place.path(tool.FRONT_PAGE)) == page, "a refused table changed the page")


def test_each_part_has_its_mark_on_its_page(_place):
    """A missing one would show only after the part's measurement."""
    tool = publishing_tool()
    for name, part in tool.PARTS.items():
        if part.page:
            tool.pages.fill(read(os.path.join(local.ROOT, part.page)), name, "")


def test_shares_of_a_processor_are_refused_in_one_line_without_cgroups(_place):
    """Nothing is measured as if it were limited."""
    with mock.patch.object(shares, "ROOT", "/nonexistent"):
        try:
            with shares.limited([os.getpid()], 0.05):
                require(False, "the block runs")
        except local.ClusterError as error:
            require("/nonexistent" in str(error) and "expected root" in str(error), str(error))


def test_measured_transfers_span_partitions_and_keep_the_sum(_place):
    """Many clients on few accounts; each transfer is a command over both partitions."""
    with local.Cluster(1, 2, 1, env=SANITIZER_ENV) as cluster:
        flags = ["--manager_addrs", cluster.manager_addrs, "--workload", "w", "--no_load", "--json", "--transfers", "2"]
        done = run("madkv-bench", [*flags, "--records", "10", "--clients", "8", "--ops", "100"], timeout_s=LIMIT_S)
        require(done.status == EXIT_OK and '"ops":100,' in done.stdout, f"{done.stdout}{done.stderr}")
        require(sum(figure(cluster, name, "deals.decided") for name in ("s0.0", "s1.0")) >= 100, "few were deals")
        held = [int(line.split()[1]) for line in cluster.client().call("SCAN account accountz")[1:-1]]
        require(len(held) == 10 and sum(held) == 0, f"the accounts hold {held}")
        run("madkv-bench", [*flags, "--records", "1"]).refused(EXIT_USAGE, "at least 2 accounts")


def test_limits_are_measured_and_leave_nothing(place):
    """Every one of them, and the directory is as it was."""
    lines = run("madkv-limits", [place.directory], LIMIT_S).succeeded().splitlines()
    require(len(lines) == len(measured.LIMITS) and all(int(line.split()[-2]) > 0 for line in lines), f"{lines}")
    require(os.listdir(place.directory) == [], f"left {os.listdir(place.directory)}")


def test_protocols_are_compared_in_every_cell(_place):
    """A figure in each, and whoever sends least for a write sends far less than the busiest."""
    library()
    command = smaller_tool("bench/publish", "CLIENTS = (10,)", "--print", "protocols", "1", "1")
    output = execute(command, joined=True, timeout=TOOL_TIMEOUT_S).succeeded()
    columns = 5 if IS_NIGHTLY else 2
    rows = [[cell.strip() for cell in line.strip("| ").split("|")] for line in output.splitlines()
            if line.startswith(("| multipaxos", "| chain", "| raft", "| quepaxa"))]
    require(len(rows) == 3 * 8 + 4 and all(len(row) == columns for row in rows), output)
    rows = [[cell for cell in row if cell != "-" or not row[0].endswith("rf 1")] for row in rows]
    require(all(len(row) > 1 for row in rows), output)
    require(all(cell[0].isdigit() and not cell.startswith("0 ") for row in rows for cell in row[1:]), output)
    for row in rows[-8:]:
        for cell in row[1:]:
            sent = [int(word.replace(",", "")) for word in cell.split(", ")]
            require(len(sent) == int(row[0][-1]) and sent[0] > 2 * sent[-1] > 0, f"{row}")


def test_turns_add_up_to_one_run(_place):
    """A stall in one turn of five shows in the 99th percentile, if it holds more than 1 % of all calls."""
    def turn(*lines):
        ops = sum(count for _, _, count in lines)
        histogram = "# madkv-histogram 1\n" + "".join(f"{kind} {us} {count}\n" for kind, us, count in lines)
        return scripted_turn(ops, seconds=0.25, answered=ops + 20, histogram=histogram,
                             counts={"commits": 100, "flushes": 150, "s0.0": 600})
    even = turn(("READ", 90, 100), ("UPDATE", 90, 50), ("UPDATE", 700, 50))
    for late, p99_us in ((9, 700), (10, 5000)):
        found = rounds.add_up([even, even, turn(("READ", 90, 100 - late), ("READ", 5000, late)), even, even])
        expected = {"tput": 720, "p50_us": 90, "p99_us": p99_us, "cpu_us_per_op": 10_000, "commits_per_s": 360,
                    "flushes_per_s": 540, "flushes_per_commit": 1.5, "sent_bytes_per_op": {"s0.0": 3}}
        require(found.items() >= expected.items(), f"{found}")


def test_rounds_know_how_many_calls_the_benchmark_does_not_count(_place):
    """A lone writer makes its first calls, and then exactly those that count."""
    with measured.Measured(rf=1, env=SANITIZER_ENV) as cluster:
        cluster.bench("c", 1, LIMIT_S, "--ops", "1")  # loads the records
        before = figure(cluster, "s0.0", "applier.applied_commands")
        done = cluster.bench("w", 1, LIMIT_S, "--ops", "50")
        applied = figure(cluster, "s0.0", "applier.applied_commands") - before
    require(done["ops"] == 50 and applied == done["answered"] == 50 + rounds.FIRST_CALLS, f"{applied} applied: {done}")


def test_regress_compares_a_build_with_itself(_place):
    """A line for each point, and a ratio."""
    library()
    build = os.environ["MADKV_BUILD"]
    command = smaller_tool("bench/measure", "regress.WARM_WRITES = 1000; regress.POINTS = regress.POINTS[::4]",
                           "regress", build, build, "1", "1")
    output = execute(command, joined=True, timeout=TOOL_TIMEOUT_S).succeeded()
    points = [line.split() for line in output.splitlines()[2:]]
    require(len(points) == (9 if IS_NIGHTLY else 3) and all(float(words[4]) > 0 for words in points), output)


def test_measuring_leaves_nothing_behind(_place):
    """Interrupted in the middle."""
    with running_tool("bench/publish", "--print", "quick") as process:
        wait_until("measuring", lambda: children(process.pid, "madkv-bench"))
        servers = children(process.pid, "madkv-server")
        process.send_signal(signal.SIGINT)
        output_of(process, 128 + signal.SIGINT)
    require(servers and not any(os.path.exists(f"/proc/{pid}") for pid in servers), f"servers {servers} run on")


def files_of(pid):
    """Paths of the files that a process has open."""
    paths = []
    with contextlib.suppress(FileNotFoundError):
        for name in os.listdir(f"/proc/{pid}/fd"):
            with contextlib.suppress(FileNotFoundError):
                paths.append(os.readlink(f"/proc/{pid}/fd/{name}"))
    return paths


def test_limits_interrupted_leave_nothing(_place):
    """Whoever asked for them removes the directory, as the program itself is killed."""
    found = []

    def measuring():
        for pid in children(process.pid, "madkv-limits"):
            found.extend(path for path in files_of(pid) if "/madkv-limits-" in path)
        return found
    with running_tool("bench/publish", "--print", "quick") as process:
        wait_until("measuring", measuring)
        process.send_signal(signal.SIGINT)
        output_of(process, 128 + signal.SIGINT)
    require(not os.path.exists(os.path.dirname(found[0])), f"{found[0]} is still there")


def loads_of(process):
    """Process ids of the load that a profile is taken under, once it runs."""
    found = []
    for pid in children(process.pid, "madkv-bench"):
        with contextlib.suppress(OSError), open(f"/proc/{pid}/cmdline", "rb") as file:
            if f"--seconds\0{profiling.SECONDS}\0".encode() in file.read():
                found.append(pid)
    return found


def test_profile_ends_when_its_load_does(_place):
    """In one line."""
    if not shutil.which("perf"):
        raise Skip("perf is not installed")
    with running_tool("bench/measure", "profile", "c", "1", "1") as process:
        wait_until("under load", lambda: loads_of(process))
        os.kill(loads_of(process)[0], signal.SIGKILL)
        output = output_of(process, EXIT_FAILED)
    require(output.count("\n") == 1 and "madkv-bench" in output, output)


def test_measure_refuses_wrong_parameters(_place):
    """One line, exit status 2."""
    for words, named in (((), "''"), (("fast",), "'fast'"), (("quick", "x"), "too many: 'x'"),
                         (("table", "0"), "seconds is '0'"),
                         (("protocols", "x"), "seconds is 'x'"), (("protocols", "1", "2", "3"), "too many: '3'")):
        run_tool("bench/publish", "--print", *words).refused(EXIT_USAGE, named)
    for words, named in (((), "''"), (("fast",), "'fast'"), (("regress", "rel"), "build B is missing"),
                         (("profile", "g"), "wload is 'g'"), (("profile", "a", "10", "2"), "rf is '2'")):
        run_tool("bench/measure", *words).refused(EXIT_USAGE, named)
    run_tool("bench/measure", "regress", "no-such-thing", "rel").refused(EXIT_FAILED, "no-such-thing")


def test_stacks_are_folded_caller_first(_place):
    """By thread; the same stack is one line with a count."""
    script = ("api 123 \n\t    ffff81 inner+0x3 ([kernel.kallsyms])\n\t    5581 outer (/x/madkv-server)\n\n"
              "ZMQbg/IO/0 7/8 \n\t    7f01 [unknown] (/lib/libzmq.so.5)\n\n") * 2
    folded = profiling.fold(script)
    require(folded == {"api;outer;inner": 2, "ZMQbg/IO/0;[unknown]": 2}, f"{folded}")


def test_another_store_is_measured_like_this_one(_place):
    """The smallest of them, whose library the tests' packages have; three replicas of it."""
    try:
        local.program_path("craft")
    except local.ClusterError as error:
        raise Skip(f"no library for it: {error}") from None
    sys.path.append(os.path.join(local.ROOT, "tools", "rivals"))   # as when it is run, for its modules
    rivals = tool_module("rivals/run")
    rivals.RECORDS = 2000
    with contextlib.redirect_stdout(io.StringIO()) as said:
        rivals.rivals(0.6, 1, ["craft"])
    row = next(line for line in said.getvalue().splitlines() if line.startswith("| craft"))
    figures = [float(cell.split()[0].replace(",", "")) for cell in row.split("|")[2:-2]]  # not the disk's flushes
    require(len(figures) == 7 and min(figures) > 0, f"not a figure a point: {row}")
