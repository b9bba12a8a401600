"""tools/report from canned logs: what it makes of whole, broken and missing ones. No cluster runs here but
in the last two tests, which make runs for real."""

import os
import pty
import re
import select
import shutil
import signal
import struct
import subprocess
import sys
import tarfile

from harness import EXIT_FAILED, EXIT_OK, EXIT_USAGE, Skip, output_of, run_tool, tool, wait_gone
from lab import cluster as local, observer
from lab.checks import require, wait_until
from lab.processes import JOINED, children, execute, read, running, write

sys.path.insert(0, os.path.join(local.ROOT, "tools", "report"))
import document  # pylint: disable=wrong-import-position
import runner   # pylint: disable=wrong-import-position
import spec     # pylint: disable=wrong-import-position

from spec import Spec  # pylint: disable=wrong-import-position
LIMIT_S = 300.0
TYPES = {"a": "UPDATE READ", "b": "UPDATE READ", "c": "READ", "d": "INSERT READ", "e": "INSERT SCAN",
         "f": "UPDATE READ"}
HEADINGS = ["Design Walkthrough", "Self-provided Testcases", "Fuzz Testing", "YCSB Benchmarking",
            "Additional Discussion"]
OUTSIDE = "Outside: flushes 4000, commits 2000, server CPU 1.50 s, resident 120.0 MB\n"

BENCH = """YCSB-{wload} on 127.0.0.1:1: {nclis} clients, 5000 calls each, server_rf {rf}
Benchmarking results:  YCSB-{wload}  {nclis} clients
  [Load]  700 ms
    Throughput:  1428.57 ops/sec
    Latency:    INSERT  ops 1000  avg 700  min 100  max 9000  p99 2000  us
  [Run]  5000 ms
    Throughput:  {rate:.2f} ops/sec
"""


def put_log(place, name, text):
    """A log."""
    path = os.path.join(place.path("logs"), name)
    os.makedirs(os.path.dirname(path), exist_ok=True)
    write(path, text)


def bench_text(nclis, wload, rf):
    """A whole bench log with figures that depend on its parameters."""
    rate = 1000 * nclis ** 0.7 / rf * (1 + "abcdef".index(wload))
    text = BENCH.format(nclis=nclis, wload=wload, rf=rf, rate=rate)
    for index, kind in enumerate(TYPES[wload].split()):
        text += (f"    {'' if index else 'Latency:':8}    {kind}  ops {5000 * nclis // 2}  "
                 f"avg {1000 * rf - 300 * index}  min 90  max 90000  p99 {4000 * rf - 900 * index}  us\n")
    return text + OUTSIDE


def can(place):
    """All logs of project 3."""
    for rf in (1, 3, 5):
        for wload in TYPES:
            put_log(place, f"bench/bench-10-{wload}-{rf}.log", bench_text(10, wload, rf))
        for nclis in (1, 5, 20, 30):
            put_log(place, f"bench/bench-{nclis}-a-{rf}.log", bench_text(nclis, "a", rf))
        for crashing in ("no", "yes"):
            put_log(place, f"fuzz/fuzz-{rf}-{crashing}.log",
                  "25000 of 25000 calls answered\n\033[1mFuzz testing result:\033[0m PASSED\n")
    for number in range(1, 5):
        put_log(place, f"tests/test{number}.log", "As promised. Everything stopped and removed.\n")


def command(place, *words, project="p3"):
    """The command line of a report."""
    return tool("report/report", project, *words, "--logs", place.path("logs"), "--output", place.path("report"))


def report(place, *words, status=EXIT_OK, project="p3", **env):
    """(what was said, the report's text) of a report that ended with that status."""
    done = execute(command(place, *words, project=project), joined=True, timeout=LIMIT_S, env=env)
    return done.ended_with(status), read(place.path(f"report/proj{project[1:]}.md"))


def test_report_of_all_logs_is_complete(place):
    """The course's headings in order, every figure in a table, every verdict, nothing missing."""
    can(place)
    said, text = report(place, "--no-plots")
    require("missing" not in said, said)
    require(re.findall("^## (.*)", text, re.M) == HEADINGS, f"{re.findall('^## .*', text, re.M)}")
    require(not re.search("^@|missing:|–", text, re.M), text)
    sections = re.split("^## .*\n", text, flags=re.M)[1:]
    require(all(len(section.split()) > 100 for section in sections),
            f"words: {[len(section.split()) for section in sections]}")
    # Workload b, rf 3: 1000 * 10 ** 0.7 / 3 * 2; the mean of 3000 and 2700 us; the worse p99.
    require("| b | " in text and "| 3,341 | 2.85 | 12.0 |" in text, text)
    require(text.count("| PASSED |") == 5 + 4, text)
    require("| 3, b | 4,000 | 2,000 | 2.00 | 1.5 | 120 |" in text, text)


def in_columns(text):
    """A bench log as the course's own bencher writes it: bold, and padded."""
    text = text.partition("\n")[2].replace("Benchmarking results:", "\033[1m\033[33mBenchmarking results:\033[0m")
    text = re.sub(r"\[(Load|Run)\]  (\d+) ms", lambda found: f"\033[36m[{found[1]}]\033[39m  {found[2]:>6} ms", text)
    text = re.sub(r"Throughput:  (\S+)", lambda found: f"Throughput:  {found[1]:>9}", text)
    text = re.sub(r"([A-Z]+)  ops", lambda found: f"{found[1]:6}  ops", text)
    text = re.sub(r"avg (\d+)", lambda found: f"avg {float(found[1]):9.2f}", text)
    return re.sub(r"(ops|min|max|p99) (\d+)", lambda found: f"{found[1]} {found[2]:>6}", text.replace(OUTSIDE, ""))


def test_report_reads_logs_of_the_course_s_own_tools(place):
    """Each figure is the one of a log that recipes write."""
    can(place)
    _, expected = report(place, "--no-plots")
    text = in_columns(bench_text(10, "b", 3))
    require("READ    ops  25000  avg   2700.00  min     90  " in text, text)
    for wload in TYPES:
        put_log(place, f"bench/bench-10-{wload}-3.log", in_columns(bench_text(10, wload, 3)))
    put_log(place, "fuzz/fuzz-5-no.log", "\033[1m\033[33mFuzz testing result:\033[39m\033[22m \033[32mPASSED\033[39m\n"
          "  Remaining checks queued:  7  reasonable\n")
    _, text = report(place, "--no-plots")
    rows = re.compile(r"^\| (?:\d+|[a-f]) \|.*", re.M)
    require(rows.findall(text) == rows.findall(expected) and "| b | 10,024 |" in text, f"{rows.findall(text)}")


def test_report_names_the_bonus_parts_in_few_words(place):
    """Each with what this store does; and no paragraph, point or cell of any report rambles."""
    can(place)
    _, text = report(place, "--no-plots")
    bonus = text.partition("### The bonus parts\n")[2].partition("\n### ")[0]
    require(re.findall(r"^- \*\*(.*)\.\*\*", bonus, re.M) == [
        "Replicated managers", "Chain replication", "Raft", "QuePaxa", "Recovery and re-joining",
        "Snapshots and log compaction", "Read leases", "Reconfiguration", "Transactions"], bonus)
    for project in ("p1", "p2", "p3"):
        for _, file in Spec(project).data["sections"]:
            for point in re.split(r"\n\s*\n|\n(?=- |\d+\. |\|)|\|", Spec(project).text(file)):
                count = len(re.findall(r"[a-z)`*][.?!](?:\s|$)", point))
                require(count <= 4, f"{project}/{file} has {count} sentences: {point}")


def test_report_names_the_protocol_that_ran(place):
    """By the logs, whatever the environment says now; and each run that used another one."""
    can(place)
    require("No log names the protocol" in report(place, "--no-plots")[1], "it has guessed")
    runs = Spec("p3").runs
    for run in runs:
        put_log(place, run.log_name, "protocol quepaxa\n" + run.log(place.path("logs")))
    _, text = report(place, "--no-plots", MADKV_PROTOCOL="chain")
    require("In all runs of this report, the partitions used QuePaxa." in text, text)
    put_log(place, runs[0].log_name, runs[0].log(place.path("logs")).replace("quepaxa", "raft"))
    _, text = report(place, "--no-plots")
    require(f"In {len(runs) - 1} of {len(runs)} runs" in text and f"`{runs[0].recipe}` used Raft" in text, text)


def test_report_prints_what_the_runs_observed_and_wants_the_course_s_crashes(place):
    """A log that tells nothing gets no topology. A failed run is shown, whatever its crashes."""
    can(place)
    topology = "1 manager, 2 partitions of 5 replicas, on 4 hosts"
    put_log(place, "bench/bench-1-a-5.log", f"Topology: {topology}\n{bench_text(1, 'a', 5)}Crashes: none\n")
    for crashes, verdict, counts in (("s0.1 (leader), s0.4", "PASSED", True), ("s0.1 (leader), m.0", "PASSED", False),
                                     ("m.0 (leader), s0.1, s0.2", "PASSED", False), ("none", "FAILED", True)):
        put_log(place, "fuzz/fuzz-5-yes.log",
                f"Topology: {topology}\nCrashes: {crashes}\nFuzz testing result: {verdict}\n")
        execute(command(place, "--no-plots"), timeout=LIMIT_S)
        text = read(place.path("report/proj3.md"))
        require((f"| `5 yes` | {topology} | {crashes} |" if counts else f"(its crashes were {crashes};") in text, text)
        require(f"| `1 a 5` | {topology} | none |" in text and "`5 no` | not recorded | not recorded |" in text, text)


def test_observer_tells_crashes_from_pauses(_place):
    """s0.0 leads and is restarted, s0.1 pauses, s0.2 stays dead, and s0.3 never ran. In the end the others restart
    with the same process ids."""
    def status(*pids, uptime_ms=9):
        return {"groups": [{"group": "s0", "replicas": [
            {"node": f"s0.{index}", "addr": "a:1", "up": bool(pid), "pid": pid,
             "figures": {"process.uptime_ms": uptime_ms},
             "role": "leader" if pid == 1 else "follower"} for index, pid in enumerate(pids)]}]}
    seen = observer.Observer("", first := status(1, 2, 3, None))
    require(observer.topology(first).endswith("4 replicas, on 1 host; down at the start: s0.3"), "another topology")
    for later, told in ((first, "none"), (None, "not known"), (status(4, None, 3, None), "s0.0 (leader), s0.1"),
                        (status(4, 2, None, None), "s0.0 (leader), s0.2"),
                        (status(4, 2, None, None, uptime_ms=1), "s0.0 (leader), s0.1, s0.2, s0.0")):
        seen.take(later)
        require(seen.crashes() == f"Crashes: {told}", seen.crashes())


def test_report_has_a_place_for_the_members_names(place):
    """Below the title, in a file that no report overwrites; asked for until they are there."""
    can(place)
    said, text = report(place, "--no-plots")
    names = document.members()
    require(text.split("\n")[2] == f"**Group members:** {names}", text[:300])
    require((document.MEMBERS_WANTED in names) == ("tools/report/members.md" in said), said)


def test_report_says_of_figures_what_they_show(place):
    """The sentences about a plot are made of its runs, and change with them."""
    can(place)
    _, text = report(place, "--no-plots")
    require("- rf 3: the most operations a second at f (10,024), the fewest at a (1,671); the longest mean latency, "
            "in ms, at c (3.00), the shortest at a (2.85).\n" in text, text)
    require("- rf 5 makes 0.20 to 0.20 times as many operations a second as rf 1.\n" in text, text)
    put_log(place, "bench/bench-10-b-3.log", bench_text(10, "b", 3).replace("3341", "99341"))
    _, text = report(place, "--no-plots")
    require("- rf 3: the most operations a second at b (99,341)" in text, text)
    for file in os.listdir(place.path("logs/bench")):
        os.remove(place.path(f"logs/bench/{file}"))
    _, text = report(place, "--no-plots", status=EXIT_FAILED)
    require(text.count("No findings") == 2 and "times as many" not in text, text)


# Operations a second that were measured on two slow cores, by workload, replicas and clients.
RECORDED = {("a", "1"): {"1": 4126, "10": 15872, "30": 28279}, ("c", "1"): {"10": 31768},
            ("a", "3"): {"10": 10832}, ("c", "3"): {"10": 38271},
            ("a", "5"): {"1": 1854, "10": 8232, "30": 14609}, ("c", "5"): {"10": 36018}}


def test_time_left_is_right_within_a_third(place):
    """From the second run on, on a machine that is as fast as in RECORDED and on a slower one; then as measured."""
    runs = [run for run in Spec("p3").runs
            if run.kind == "bench" and run.words[0] in RECORDED.get(run.words[1:], {})]
    require(len(runs) == 10, f"{len(runs)} runs")
    for slowness in (1, 3):
        took = [slowness * (spec.START_S + int(run.words[0]) * run.group["calls"] /
                            RECORDED[run.words[1:]][run.words[0]]) for run in runs]
        clock = runner.Clock(runs)
        for index, run in enumerate(runs):
            told, left = sum(map(clock.seconds, runs[index:])), sum(took[index:])
            require(abs(told - left) < left / 3 or index == 0,
                    f"before {run.recipe}: {told:.0f} s instead of {left:.0f} s")
            clock.took[run.log_name] = took[index]
        runner.write_clock(clock, place.directory)
        again = runner.read_clock(Spec("p3"), place.directory)
        require(abs(sum(map(again.seconds, runs)) - sum(took)) < 1, "what was measured is forgotten")
        require(again.left(runs[:1]) == f"about {took[0]:.0f} s" and again.left(runs) == (
            "about 3 min" if slowness == 3 else "about 58 s"), f"{again.left(runs[:1])}, {again.left(runs)}")


def test_archive_for_handing_in_holds_no_data(place):
    """The command of tools/docs/course.md, in a small tree with all that a group's work leaves there."""
    with open(os.path.join(local.ROOT, "tools/docs/course.md"), encoding="utf-8") as file:
        command = next(line.strip() for line in file if line.startswith("tar -czf ../"))
    kept = ["./README.md", "./.gitignore", "./report/proj3.md", "./report/plots/a.png", "./tools/check/lock.c"]
    dropped = [".git/HEAD", ".build/rel/madkv-server", ".run/cluster.json", "tools/__pycache__/a.pyc",
               "backer.s0.0.log", "mine/s0.1/state/data.mdb", "mine/s0.1/LOCK"]
    for name in [*kept, *dropped]:
        path = os.path.join(place.path("tree"), name)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        write(path, "")
    with tarfile.open(os.path.join(local.ROOT, "tests/cluster/directories/d6bf024/alone.tar.xz")) as archive:
        archive.extractall(place.path("tree/backer.s0.0"))      # what a server wrote
    execute(["sh", "-c", command], cwd=place.path("tree")).succeeded()
    with tarfile.open(place.path("madkv.tar.gz")) as archive:
        files = [member.name for member in archive if member.isfile()]
    require(sorted(files) == sorted(kept), f"packed {files}")


def test_report_names_what_is_missing(place):
    """With the recipe that makes it, and why a log that is there is none."""
    can(place)
    os.remove(place.path("logs/fuzz/fuzz-5-no.log"))
    put_log(place, "bench/bench-10-a-3.log", bench_text(10, "a", 3).partition("[Run]")[0])
    put_log(place, "bench/bench-10-c-3.log", bench_text(10, "c", 3) + "    PARTIAL: the phase ended early\n")
    put_log(place, "bench/bench-30-a-5.log", bench_text(30, "a", 5).replace("5000 calls", "200 calls"))
    put_log(place, "bench/bench-10-b-1.log", bench_text(10, "b", 1).replace("  us\n", "\n"))
    put_log(place, "fuzz/fuzz-3-no.log", "Fuzz testing\n")
    put_log(place, "fuzz/fuzz-3-yes.log", "Fuzz testing result: UNFAIR\n")
    said, text = report(place, "--no-plots", status=EXIT_FAILED)
    for recipe, why in (("just p3::fuzz 5 no MANAGERS", "there is no log"),
                        ("just p3::fuzz 3 no MANAGERS", "it does not go to the end"),
                        ("just p3::bench 10 a 3 MANAGERS", "it does not go to the end"),
                        ("just p3::bench 10 c 3 MANAGERS", "ended early or calls failed"),
                        ("just p3::bench 10 b 1 MANAGERS", "it holds no operation"),
                        ("just p3::bench 30 a 5 MANAGERS", "200 calls each are too few")):
        require(re.search(re.escape(recipe) + ".*" + why, said), f"{recipe} is not in {said}")
        require(f"`{recipe}`" in text, f"{recipe} is not in the report")
    require("6 of 35 runs are missing" in said and "just p3::report-all makes them all" in said, said)
    require("| 3 | yes | UNFAIR |" in text, text)


def test_report_of_nothing_is_a_report(place):
    """All is missing; the texts are there."""
    said, text = report(place, status=EXIT_FAILED)
    require("35 of 35 runs are missing" in said and re.findall("^## (.*)", text, re.M) == HEADINGS, said)
    require("No picture" in text and "Nothing was counted" in text, text)


def test_report_draws_pictures(place):
    """Of the size asked for, and not of one colour."""
    if not shutil.which("gnuplot"):
        raise Skip("gnuplot is not installed (tools/deps report)")
    can(place)
    _, text = report(place)
    names = re.findall(r"!\[.*\]\((.*)\)", text)
    require(len(names) == 2, text)
    for name in names:
        with open(place.path(f"report/{name}"), "rb") as file:
            data = file.read()
        require(data[:8] == b"\x89PNG\r\n\x1a\n" and struct.unpack(">2I", data[16:24]) == (1260, 400),
                f"{name} begins with {data[:24]!r}")
        require(len(data) > 10000, f"{name} has {len(data)} bytes")


def test_report_draws_what_there_is(place):
    """A series without runs is left out, a place without one is a gap."""
    if not shutil.which("gnuplot"):
        raise Skip("gnuplot is not installed (tools/deps report)")
    put_log(place, "bench/bench-10-c-3.log", bench_text(10, "c", 3))
    put_log(place, "bench/bench-30-a-5.log", bench_text(30, "a", 5))
    _, text = report(place, status=EXIT_FAILED)
    require(len(re.findall(r"!\[", text)) == 2, text)


def test_report_says_in_one_line_that_there_is_no_gnuplot(place):
    """And is complete without."""
    can(place)
    bare = place.path("bin")
    os.mkdir(bare)
    for name in ("df", "setpriv"):
        os.symlink(shutil.which(name), os.path.join(bare, name))
    said, text = report(place, PATH=bare)
    require(said.count("gnuplot") == 1 and "tools/deps report" in said, said)
    require("No picture was drawn" in text and "| b | " in text, text)


def can_all(place, project):
    """All logs that a project's specification asks for, and how many they are."""
    runs = Spec(project).runs
    for run in runs:
        text = {"fuzz": "Fuzz testing result: PASSED\n", "testcase": "Testcase 1: PASSED\n"}.get(run.kind)
        if run.kind == "bench":
            nclis, wload, *count = run.words
            text = bench_text(int(nclis), wload, int(count[0]) if count else 1)
        put_log(place, run.log_name, text)
    return len(runs)


def test_reports_of_the_other_projects(place):
    """Of nothing, and of all logs; the runs that each project's text lists."""
    for project, count, recipes, heading in (
            ("p1", 32, ("just p1::testcase 5 SERVER", "just p1::fuzz 3 yes SERVER",
                        "just p1::bench 1 f SERVER", "just p1::bench 85 e SERVER"),
             "Self-provided Testcases"),
            ("p2", 28, ("just p2::testcase 1", "just p2::fuzz 5 yes MANAGER",
                        "just p2::bench 10 f 3 MANAGER", "just p2::bench 30 a 5 MANAGER"),
             "Self-provided Testcase")):
        shutil.rmtree(place.path("logs"), ignore_errors=True)
        said, text = report(place, "--no-plots", project=project, status=EXIT_FAILED)
        require(f"{count} of {count} runs are missing" in said, said)
        for recipe in recipes:
            require(recipe + " " in said and f"`{recipe}`" in text, f"{recipe} is not in {said}")
        require(can_all(place, project) == count, f"{project} has other runs")
        said, text = report(place, "--no-plots", project=project)
        require(re.findall("^## (.*)", text, re.M) == [HEADINGS[0], heading, *HEADINGS[2:]], text)
        require("missing" not in said and not re.search("^@|missing:|–", text, re.M), text)
        sections = re.split("^## .*\n", text, flags=re.M)[1:]
        require(all(len(section.split()) > 80 for section in sections),
                f"words: {[len(section.split()) for section in sections]}")


def test_crashes_of_servers_without_replicas_are_in_turn(_place):
    """One of three, and the next one after it; what was written is there afterwards."""
    run = next(run for run in Spec("p2").runs if run.words == ("3", "yes"))
    with runner.partitioned(run) as (address, cluster), local.Client(address) as client:
        pids = {name: cluster.pid(name) for name in cluster.servers}
        with runner.Crashes(cluster) as crashes:
            wait_until("killed all", lambda: crashes.count >= len(pids))
        for number in range(20):
            require(client.call(f"PUT k{number} v") == [f"PUT k{number} not_found"], "it was there")
        require(all(cluster.pid(name) != pid for name, pid in pids.items()), "one was never killed")
        cluster.wait_healthy()


def test_report_refuses_wrong_parameters(_place):
    """One line, exit status 2."""
    for words, named in ((["p9"], "'p9'"), (["p3", "some"], "'some'"), (["p3", "--fast"], "--fast"),
                         ([], "project")):
        run_tool("report/report", *words).refused(EXIT_USAGE, named)


def test_report_offers_the_runs_on_a_terminal(place):
    """Whoever says no gets the report of what there is."""
    can(place)
    os.remove(place.path("logs/fuzz/fuzz-5-no.log"))
    ours, theirs = pty.openpty()
    with subprocess.Popen(command(place), stdin=theirs, stdout=theirs, stderr=theirs) as process:
        os.close(theirs)
        said = b""
        while b"[y/N]" not in said:
            require(select.select([ours], [], [], LIMIT_S)[0], f"no question: {said}")
            said += os.read(ours, 4096)
        os.write(ours, b"n\n")
        require(process.wait(LIMIT_S) == EXIT_FAILED, f"it ended with {process.returncode}")
    os.close(ours)
    require(b"1 of 35 runs are missing" in said and re.search(rb"\(about \d+ s\)", said), f"{said}")
    require(os.path.isfile(place.path("report/proj3.md")), "no report")


def test_report_makes_runs_for_real(_place):
    """A benchmark of each project, on a service of its own; flushes are counted where there is a disk."""
    group = {"kind": "bench", "calls": 60, "seconds": 1}
    os.environ["MADKV_PROTOCOL"] = "raft"
    for project, service, words in (("p1", "single", {"nclis": ["2"], "wload": ["c"]}),
                                    ("p2", "partitioned", {"nclis": ["2"], "wload": ["b"],
                                                           "nservers": ["2"]}),
                                    ("p3", "replicated", {"nclis": ["2"], "wload": ["a"],
                                                          "server_rf": ["3"]})):
        run = spec.Run(project, {**group, "words": words}, [value[0] for value in words.values()])
        directory = f"/tmp/madkv-{project}"
        require(runner.make(run, service, directory), f"{run.recipe} made no log")
        result = run.read(directory)
        require(result["calls_each"] == 60 and sum(
            kind["ops"] for kind in result["types"].values()) == 120, f"{result}")
        require(spec.logs.protocol(run.log(directory)) == {"p3": "Raft"}.get(project), run.log(directory))
        require((spec.logs.observed(run.log(directory), "Topology") or "").partition(", on ")[0] == {
            "p1": "", "p2": "1 manager, 2 partitions of 1 replica", "p3": "3 managers, 1 partition of 3 replicas"
        }[project], run.log(directory))
        outside = result["outside"]
        if project != "p1" and runner.measured.flush_library():
            require(outside["commits"] > 0 and outside["flushes"] >= 0.95 * outside["commits"], f"{result}")


def test_crashes_of_a_fuzzed_service_are_mended(place):
    """Whoever dies comes back, and a majority is always there."""
    with place.cluster(managers=1, rf=5) as cluster:
        with runner.Crashes(cluster) as crashes:
            wait_until("twice crashed", lambda: crashes.count >= 4)
        cluster.wait_healthy()
        require(all(cluster.is_running(name) for name in cluster.names), "somebody stayed dead")


def test_report_all_stops_and_leaves_nothing_behind(place):
    """Interrupted in the middle of a run; what is said names the run and the time that is left."""
    with running(command(place, "all"), env={"MADKV_TEST_MARK": place.directory}, **JOINED) as process:
        line = next(line for line in process.stdout if line.startswith("run 1 of 35"))
        require("min left: just p3::testcase 1" in line, line)
        demo = wait_until("at the demonstration", lambda: children(process.pid, "python3") or [
            pid for pid in children(process.pid, os.path.basename(os.path.realpath(sys.executable)))])
        wait_until("at its servers", lambda: children(demo[0], "madkv-server"))
        servers = children(demo[0], "madkv-server")
        process.send_signal(signal.SIGINT)
        output_of(process, 128 + signal.SIGINT)
    wait_gone(servers)
