"""tools/report from canned logs: what it makes of whole, broken and missing ones. Few of these tests
start a cluster."""

import filecmp
import glob
import os
import pty
import re
import select
import shutil
import signal
import subprocess
import sys

import pytest

from harness import EXIT_FAILED, EXIT_OK, EXIT_USAGE, Skip, output_of, run_tool, tool, wait_gone
from lab import cluster as local, counting, observer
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
OWN_WORDS = ("MadKV's", "the checker looks at every call", "timed at its pipes", "`report-all` made", "`report-all` kills")
DIFFER = "These figures differ from what the design predicts"
# Of each question of project 3, words of the cause that it may name.
CAUSES = {"Reads": "holds a lease", "Writes": "round trip to a majority", "Scans": "up to 100 records",
          "Read-modify": "reads the record first", "The rise": "share the next round", "The end": "The limit is"}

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
    """A whole bench log with figures that depend on its parameters as the design predicts."""
    rate = 1000 * nclis ** 0.5 * {"a": 4 / rf, "b": 6 / rf, "c": 8, "d": 6 / rf, "e": 1, "f": 3 / rf}[wload]
    text = BENCH.format(nclis=nclis, wload=wload, rf=rf, rate=rate)
    for index, kind in enumerate(TYPES[wload].split()):
        text += (f"    {'' if index else 'Latency:':8}    {kind}  ops {5000 * nclis // 2}  "
                 f"avg {1000 * rf - 300 * index}  min 90  max 90000  p99 {4000 * rf - 900 * index}  us\n")
    gets, rounds, size = 3000 * nclis * (1 + (wload == "f")), 3000 * (wload != "c"), 50 if wload == "e" else 1
    return text + (
        f"Counted: ms 5000, gets {gets}, lease_reads {gets}, scans {2500 * nclis * rf}, calls 6000, "
        f"answer_bytes {6000000 * size}, writes {rounds * nclis // rf}, queue_us 0, rounds {rounds}, "
        f"round_us {rounds * 200 * rf}, flushes {rounds * rf}, flush_us 0, server_cpu_ms {300 * rf * size}, "
        "client_cpu_ms 4000, busiest_thread_us 1000000, partitions 1, cores 2, busy_percent 97\n")


def can(place):
    """All logs of project 3."""
    can_all(place, "p3")


def command(place, *words, project="p3"):
    """The command line of a report."""
    return tool("report/report", project, *words, "--logs", place.path("logs"), "--output", place.path("report"))


def report(place, *words, status=EXIT_OK, project="p3", **env):
    """(what was said, the report's text) of a report that ended with that status."""
    done = execute(command(place, *words, project=project), joined=True, timeout=LIMIT_S, env=env)
    return done.ended_with(status), read(place.path(f"report/proj{project[1:]}.md"))


def written(place, project="p3"):
    """Returns the text of a report that this process writes, which costs less than a new one."""
    wanted = Spec(project)
    made = document.Document(wanted, spec.Results(wanted, place.path("logs")), place.path("report"), False)
    made.write(False)
    return read(made.path)


def explained(text):
    """Returns what became of each question: the report named its cause, or why it did not."""
    outcomes = {}
    for question, cause in CAUSES.items():
        paragraph = re.search(rf"^\*\*{question}[^*]*\.\*\* .*", text.partition("## YCSB")[2], re.M)[0]
        outcomes[question] = "+".join(name for name, words in (
            ("cause", cause), ("differs", DIFFER), ("uncounted", "lack the servers' counts"),
            ("rising", "has not ended"), ("missing", "Runs are missing")) if words in paragraph)
    return outcomes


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
    # Workload b, rf 3: 1000 * 10 ** 0.5 * 6 / 3; the mean of 3000 and 2700 us; the worse p99.
    require("| B | " in text and "| 6,325 | 2.85 | 12.0 |" in text, text)
    require(text.count("| PASSED |") == 2 and text.count("**PASSED**; no client waited longer than 0.25 s.") == 4, text)
    require(text.count("2 cores.") == 1 and "comment topology" not in text and "the course's" not in text, text)
    require(os.path.isfile(place.path("report/" + re.search(r"\((.*\.svg)\)", text)[1])), "there is no diagram")
    require("writes a batch" not in text, "the appendix is there by default")
    _, text = report(place, "--no-plots", "--appendix")
    require("| A at rf 5 | 2.00 | 1.00 | 0.00 | 5.00 | 0.00 | 0.30 |" in text.partition("## Appendix")[2], text)
    require(text.endswith("- `just p3::fuzz 5 yes MANAGERS`: s0.0 (leader), s0.1\n"), text)


def in_columns(text):
    """A bench log as the course's own bencher writes it: bold, and padded."""
    text = text.partition("\n")[2].replace("Benchmarking results:", "\033[1m\033[33mBenchmarking results:\033[0m")
    text = re.sub(r"\[(Load|Run)\]  (\d+) ms", lambda found: f"\033[36m[{found[1]}]\033[39m  {found[2]:>6} ms", text)
    text = re.sub(r"Throughput:  (\S+)", lambda found: f"Throughput:  {found[1]:>9}", text)
    text = re.sub(r"([A-Z]+)  ops", lambda found: f"{found[1]:6}  ops", text)
    text = re.sub(r"avg (\d+)", lambda found: f"avg {float(found[1]):9.2f}", text)
    return re.sub(r"(ops|min|max|p99) (\d+)", lambda found: f"{found[1]} {found[2]:>6}", text.partition("Counted")[0])


def test_report_reads_logs_of_the_course_s_own_tools(place):
    """Each figure is the one of a log that recipes write. The report describes only the tools that ran."""
    can(place)
    _, expected = report(place, "--no-plots")
    require(all(words in expected for words in OWN_WORDS), expected)
    text = in_columns(bench_text(10, "b", 3))
    require("READ    ops  25000  avg   2700.00  min     90  " in text, text)
    put_log(place, "bench/bench-10-b-3.log", text)
    _, text = report(place, "--no-plots")
    require(re.findall(r"\\\*([\d,]+)", text) == ["6,325"] and "A star marks" in text, text)
    for run in Spec("p3").runs:
        put_log(place, run.log_name, {
            "fuzz": "\033[1m\033[33mFuzz testing result:\033[39m\033[22m \033[32mPASSED\033[39m\n"
                    "  Remaining checks queued:  7  reasonable\n",
            "testcase": "As promised.\n"
        }.get(run.kind) or in_columns(bench_text(int(run.words[0]), run.words[1], int(run.words[2]))))
    _, text = report(place, "--no-plots")
    rows = re.compile(r"^\| (?:\d+|[A-F]) \| \d.*", re.M)
    require(rows.findall(text) == rows.findall(expected) and "| B | 18,974 |" in text, f"{rows.findall(text)}")
    require(not any(words in text for words in OWN_WORDS), text)
    require(explained(text) == dict.fromkeys(CAUSES, "uncounted"), text)
    require(text.count("comment topology") == text.count("comment crashes") == 1, text)


def test_report_names_the_bonus_parts_in_few_words(place):
    """Each with what this store does; and no paragraph, point or cell of any report rambles."""
    can(place)
    _, text = report(place, "--no-plots")
    bonus = text.partition("### The bonus parts\n")[2].partition("\n### ")[0]
    require(re.findall(r"^- \*\*(.*)\.\*\*", bonus, re.M) == [
        "Recovery and re-joining", "Replicated managers", "Chain replication", "Raft and QuePaxa",
        "Snapshots and log compaction", "Read leases", "Reconfiguration", "Transactions", "Scripts",
        "Further tests"], bonus)
    for project in ("p1", "p2", "p3"):
        for file in (file for _, *files in Spec(project).data["sections"] for file in files):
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
        text = written(place)
        require((f"| {verdict} | the course's | {crashes} |" if counts else f"(its crashes were {crashes};") in text, text)
        require(text.count(topology) == 1 and f"| {topology} | {'1 fuzz run and ' * counts}1 benchmark run |" in text, text)
    require(document.few_crashes("s0.1 (leader), s0.4, s0.1") == "3 in all, 1 of a leader", "a long list stays")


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


def test_counts_are_the_growth_of_the_servers_figures(place):
    """Of a real service, so that a renamed figure shows; and there are none across a restart."""
    with place.cluster(managers=1, partitions=1, rf=1) as cluster, cluster.client() as client:
        def counted():
            with subprocess.Popen(["true"]) as driver:
                counter = counting.Counter("--manager_addrs", cluster.manager_addrs, driver.pid)
            for call in ("PUT k w", "GET k", "GET k", "SCAN a z"):
                client.call(call)
            return (line := counter.line()) and (counter, dict(spec.logs.COUNT.findall(line)))
        client.call("PUT k v")
        counter, counts = wait_until("counted", counted)
        require((counts["gets"], counts["scans"], counts["partitions"]) == ("2", "1", "1"), f"{counts}")
        require(all(int(counts[name]) > 0 for name in (
            "calls", "answer_bytes", "writes", "rounds", "round_us", "flushes", "flush_us", "busiest_thread_us")), f"{counts}")
        cluster.kill("s0.0")
        cluster.restart("s0.0")
        cluster.wait_healthy()
        require(counter.line() is None, "it counted across a restart")


def test_report_has_a_place_for_the_members_names(place):
    """Below the title, in a file that no report overwrites; asked for until they are there."""
    can(place)
    said, text = report(place, "--no-plots")
    names = document.members()
    require(text.split("\n")[2] == f"**Group members:** {names}", text[:300])
    require((document.MEMBERS_WANTED in names) == ("tools/report/members.md" in said), said)


def test_report_names_a_cause_only_if_the_figures_bear_it_out(place):
    """Each change of one figure contradicts one prediction, and leaves the other explanations as they are."""
    can(place)
    right = dict.fromkeys(CAUSES, "cause")
    require(explained(text := written(place)) == right and "The limit is processor time," in text, text)
    require("a batch took 0.20 ms and 1.0 flushes at rf 1, and 1.00 ms and 5.0 flushes at rf 5" in text, text)
    for run, figure, value, question in (
            ("10-c-3", "Throughput: ", 15000, "Reads"), ("10-c-5", "lease_reads", 20000, "Reads"),
            ("10-c-5", "flushes", 9000, "Reads"), ("10-a-5", "Throughput: ", 12000, "Writes"),
            ("10-a-5", "round_us", 600000, "Writes"), ("10-a-5", "flushes", 3000, "Writes"),
            ("10-e-5", "Throughput: ", 25000, "Scans"), ("10-e-1", "answer_bytes", 6000000, "Scans"),
            ("10-f-3", "Throughput: ", 5000, "Read-modify"), ("10-f-1", "gets", 30000, "Read-modify"),
            ("1-a-5", "Throughput: ", 4000, "The rise"), ("30-a-1", "writes", 3000, "The rise"),
            ("30-a-5", "busy_percent", 40, "The end")):
        old = read(path := place.path(f"logs/bench/bench-{run}.log"))
        write(path, re.sub(rf"\b{figure} [\d.]+", f"{figure} {value}", old))
        require(explained(text := written(place)) == {**right, question: "differs"}, f"{run}, {figure}: {text}")
        write(path, old)


def test_report_says_if_other_programs_kept_the_machine_busy(place):
    can(place)
    told = r"5,000 operations\. In \d+ of these \d+ runs, other programs kept up to 1\.1 cores busy.*\n\n\| "
    require(len(re.findall(told, text := written(place))) == 2 and "may show another limit" in text, text)
    for name in os.listdir(place.path("logs/bench")):
        put_log(place, f"bench/{name}", read(place.path(f"logs/bench/{name}")).replace("cpu_ms 4000", "cpu_ms 8000"))
    require("other programs" not in (text := written(place)), text)


def test_report_names_the_limit_that_the_counts_show(place):
    """Or says that there is none yet."""
    can(place)
    for figure, named in (("busiest_thread_us", "one thread of a server"), ("round_us", "the log")):
        put_log(place, "bench/bench-30-a-5.log", re.sub(
            rf"\b{figure} \d+", f"{figure} 4900000", bench_text(30, "a", 5).replace("percent 97", "percent 40")))
        require(f"The limit is processor time at rf 1, and {named} at rf 5," in (text := written(place)), text)
    put_log(place, "bench/bench-30-a-5.log", re.sub(r"round_us \d+", "round_us 4900000", bench_text(30, "a", 5)))
    both = "The limit is processor time at rf 1, and processor time and the log at rf 5,"
    require(both in (text := written(place)), text)
    for rf in (1, 5):
        put_log(place, f"bench/bench-30-a-{rf}.log", re.sub(r"[\d.]+ ops/sec", "40000 ops/sec", bench_text(30, "a", rf)))
    require(explained(text := written(place))["The end"] == "rising", text)


def test_report_keeps_the_comments_of_people(place):
    """Also one that it no longer asks for. If a mark is damaged, it leaves the old report alone."""
    put_log(place, "fuzz/fuzz-5-no.log", "Fuzz testing result: PASSED\n")
    said, text = report(place, "--no-plots", status=EXIT_FAILED)
    require("your comments (experience, topology, workloads, clients)" in said, said)
    words = [f"Words {number}, é \\1\n\n@plot no\n- a point" for number in range(4)]
    for each in words:
        text = re.sub(r"> \*\*Your comment.*", lambda _, each=each: each, text, count=1)
    write(path := place.path("report/proj3.md"), text)
    can(place)
    said, text = report(place, "--no-plots")
    require(re.findall(r"-->\n\n(Words.*?)\n\n<!-- end", text, re.S) == words and "your comments" not in said, text)
    require(text.index("Words 2") < text.index("### Workload A") and written(place) == text, text)
    write(path, damaged := text.replace("<!-- end of comment -->", "", 1))
    said, text = report(place, "--no-plots", status=EXIT_FAILED)
    require(text == damaged and "stays as it is" in said, said)


def test_report_loses_no_letter_of_what_windows_saved(place, monkeypatch):
    """Neither of a comment nor of a name. It cannot know an encoding of one byte a letter, so it refuses that."""
    can(place)
    monkeypatch.setattr(document, "MEMBERS_FILE", write(place.path("members.md"), "Jörg\n"))
    text = re.sub(r"> \*\*Your comment.*", "Jörg’s\nwords", written(place), count=1)
    for encoding in ("utf-8-sig", "utf-16", "utf-16-le", "cp1252"):
        for name, words in (("members.md", "Jörg\n"), ("report/proj3.md", text)):
            with open(place.path(name), "w", encoding=encoding, newline="\r\n") as file:
                file.write(words)
        require(encoding == "cp1252" or written(place) == text, f"saved as {encoding}, the report has changed")
    said, _ = report(place, "--no-plots", status=EXIT_FAILED)
    with open(place.path("report/proj3.md"), encoding="cp1252") as file:
        require("proj3.md:3: byte 0xF6" in said and file.read() == text, said)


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


def test_tree_that_the_course_s_command_packed_starts_empty(place):
    """With other addresses than those of its author's runs, and without losing their data. The packed tree is the
    launcher with the programs that are built already."""
    def tree(name):
        os.makedirs(place.path(f"{name}/.build"))
        os.symlink(local.build_directory(), place.path(f"{name}/.build/rel"))
        return place.path(name)

    def put(root):
        """Returns what a new service there answers to a Put."""
        manager, server = local.free_ports(2)
        words = [f"{local.HOST}:{manager}", "none", "1", f"{local.HOST}:{server}", "none", "./backer"]
        launch = [f"{root}/tools/course/launch", "p3::service"]
        with running([*launch, "m.0", *words], cwd=root), running([*launch, "s0.0", *words], cwd=root), \
                local.Client(words[0]) as client:
            return client.call("PUT k v")

    ours, theirs = tree("ours"), tree("theirs")
    os.makedirs(f"{ours}/tools/course")
    shutil.copy(os.path.join(local.ROOT, "tools/course/launch"), f"{ours}/tools/course")
    os.chmod(write(f"{ours}/tools/build", "#!/bin/sh\n"), 0o755)
    require(put(ours) == ["PUT k not_found"], "the first service is not empty")
    pack = re.search("^tar .*", read(os.path.join(local.ROOT, "tools/docs/course.md")), re.M)[0]
    execute(["sh", "-c", f"{pack} && tar -xf madkv.tar.gz -C ../theirs"], cwd=ours).succeeded()
    require(put(theirs) == ["PUT k not_found"], "the unpacked service has its author's data")
    aside, = glob.glob(f"{theirs}/backer.s0.0.packed-*")
    require(filecmp.cmp(f"{aside}/data.mdb", f"{ours}/backer.s0.0/data.mdb", shallow=False), "the data changed")
    for root in (ours, theirs):     # a restart is no archive: the node finds its old addresses there
        said = execute([f"{root}/tools/course/launch", "p3::manager", "0", str(local.free_ports(1)[0]), "1", "none",
                        "1", f"{local.HOST}:1", "./backer.m.0"], cwd=root, timeout=LIMIT_S).stderr
        require("was founded with" in said and "archive" not in said, said)


def test_report_names_what_is_missing(place):
    """With the recipe that makes it, and why a log that is there is none."""
    can(place)
    os.remove(place.path("logs/fuzz/fuzz-5-no.log"))
    put_log(place, "bench/bench-10-a-3.log", bench_text(10, "a", 3).partition("[Run]")[0])
    put_log(place, "bench/bench-10-c-3.log", bench_text(10, "c", 3) + "    PARTIAL: the phase ended early\n")
    put_log(place, "bench/bench-30-a-5.log", bench_text(30, "a", 5).replace("5000 calls", "200 calls"))
    put_log(place, "bench/bench-10-b-1.log", bench_text(10, "b", 1).replace("  us\n", "\n"))
    put_log(place, "tests/test3.log", "Demonstration 3\n")
    put_log(place, "fuzz/fuzz-5-yes.log", "Fuzz testing result: UNFAIR\n")
    said, text = report(place, "--no-plots", status=EXIT_FAILED)
    for recipe, why in (("just p3::fuzz 5 no MANAGERS", "there is no log"),
                        ("just p3::testcase 3", "it does not go to the end"),
                        ("just p3::bench 10 a 3 MANAGERS", "it does not go to the end"),
                        ("just p3::bench 10 c 3 MANAGERS", "ended early or calls failed"),
                        ("just p3::bench 10 b 1 MANAGERS", "it holds no operation"),
                        ("just p3::bench 30 a 5 MANAGERS", "200 calls each are too few")):
        require(re.search(re.escape(recipe) + ".*" + why, said), f"{recipe} is not in {said}")
        require(f"`{recipe}`" in text, f"{recipe} is not in the report")
    require("6 of 30 runs are missing" in said and "just p3::report-all makes them all" in said, said)
    require("| 5 | yes | UNFAIR |" in text, text)


def test_report_of_nothing_is_a_report(place):
    """All is missing; the texts are there."""
    said, text = report(place, "--no-plots", status=EXIT_FAILED)
    require("30 of 30 runs are missing" in said and re.findall("^## (.*)", text, re.M) == HEADINGS, said)
    require("No picture" in text and explained(text) == dict.fromkeys(CAUSES, "missing"), text)


def with_only(place, *programs):
    """Returns a PATH that has these programs, and no other that draws."""
    os.mkdir(bare := place.path("bin"))
    for name in programs:
        if not shutil.which(name):
            raise Skip(f"{name} is not installed (tools/deps report)")
        os.symlink(shutil.which(name), os.path.join(bare, name))
    return bare


def test_report_draws_what_there_is(place):
    """A series without runs is left out, a place without one is a gap. No picture is of one colour."""
    put_log(place, "bench/bench-10-c-3.log", bench_text(10, "c", 3))
    put_log(place, "bench/bench-30-a-5.log", bench_text(30, "a", 5))
    _, text = report(place, status=EXIT_FAILED, PATH=with_only(place, "gnuplot"))
    names = re.findall(r"!\[.*\]\((.*png)\)", text)
    require(len(names) == 2 and all(os.path.getsize(place.path(f"report/{name}")) > 20000 for name in names), text)


def test_report_says_in_one_line_each_what_it_cannot_make(place):
    """And is complete without."""
    can(place)
    said, text = report(place, PATH=with_only(place))
    require(said.count("gnuplot") == said.count("weasyprint") == 1 and "tools/deps report" in said, said)
    require("No picture was drawn" in text and "| B | " in text, text)


@pytest.mark.long
def test_report_as_a_pdf_has_six_pages_at_most_and_keeps_its_margins(place):
    """It needs `tools/deps report`, and poppler-utils."""
    with_only(place, "gnuplot", "cmark-gfm", "weasyprint", "pdftotext", "pdfimages")
    for project in ("p1", "p2", "p3"):
        can_all(place, project)
        report(place, project=project)
        path = place.path(f"report/proj{project[1:]}.pdf")
        words = execute(["pdftotext", "-bbox", path, "-"]).succeeded()
        require(3 <= words.count("<page ") <= 6, f"{project} has {words.count('<page ')} pages")
        right = max(map(float, re.findall(r'xMax="([\d.]+)"', words)))
        require(right <= 612 - 53, f"{project} has a word that ends at {right} pt")
        require(execute(["pdfimages", "-list", path]).succeeded().count(" 1800 ") == 2, f"{project} lacks a plot")


def can_all(place, project):
    """All logs that a project's specification asks for, and how many they are."""
    runs = Spec(project).runs
    for run in runs:
        text = {"fuzz": "Fuzz testing a:1: 5 clients, 5000 calls each\nCrashes: s0.0 (leader), s0.1\n"
                        "Fuzz testing result: PASSED\n",
                "testcase": "no client waited longer than 0.25 s\nAs promised.\n"}.get(run.kind)
        if run.kind == "bench":
            nclis, wload, *count = run.words
            text = bench_text(int(nclis), wload, int(count[0]) if count else 1)
        put_log(place, run.log_name, text + "Machine: 2 cores\n")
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
        require(DIFFER not in text and "The limit is" in text, text)
        require(all(len(section.split()) > 60 for section in sections),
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
    with subprocess.Popen(command(place, "--no-plots"), stdin=theirs, stdout=theirs, stderr=theirs) as process:
        os.close(theirs)
        said = b""
        while b"[y/N]" not in said:
            require(select.select([ours], [], [], LIMIT_S)[0], f"no question: {said}")
            said += os.read(ours, 4096)
        os.write(ours, b"n\n")
        require(process.wait(LIMIT_S) == EXIT_FAILED, f"it ended with {process.returncode}")
    os.close(ours)
    require(b"1 of 30 runs are missing" in said and re.search(rb"\(about \d+ s\)", said), f"{said}")
    require(os.path.isfile(place.path("report/proj3.md")), "no report")


def test_report_makes_runs_for_real(_place):
    """A benchmark of each project, on a service of its own, with what its servers counted."""
    group = {"kind": "bench", "calls": 60, "seconds": 1}
    counted = []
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
        require(spec.logs.observed(run.log(directory), "Machine"), run.log(directory))
        counted.append(result["counts"])
    # A busy server may leave its figures out. The 1,000 writes that load the records never count.
    require(any(counted) and all(counts["writes"] < 1000 for counts in counted if counts), f"{counted}")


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
        line = next(line for line in process.stdout if line.startswith("run 1 of 30"))
        require("min left: just p3::testcase 1" in line, line)
        demo = wait_until("at the demonstration", lambda: children(process.pid, "python3") or [
            pid for pid in children(process.pid, os.path.basename(os.path.realpath(sys.executable)))])
        wait_until("at its servers", lambda: children(demo[0], "madkv-server"))
        servers = children(demo[0], "madkv-server")
        process.send_signal(signal.SIGINT)
        output_of(process, 128 + signal.SIGINT)
    wait_gone(servers)
