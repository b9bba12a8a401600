"""Where the time goes: `tools/bench/measure profile`.

A cluster of its own runs a workload while perf samples the stacks of all its servers. What comes out,
under .build/profile/: report.txt (perf's report of the hottest functions, and by thread), folded.txt (one
line for each stack, as flame graph tools read it), profile.svg where one of those tools is installed, and
stages.txt: the mean time that calls spent in each stage of the leader, from its STATUS.
"""

import collections
import contextlib
import os
import re
import shutil
import subprocess

from lab import cluster as local, measured
from lab.checks import figures_of
from lab.processes import execute, write
from lab.story import say

SECONDS = 8            # of load
SAMPLE_SECONDS = 5     # of it, in the middle
SAMPLES_PER_S = 499
DIRECTORY = os.path.join(local.ROOT, ".build", "profile")
TOP_LINES = 25
STAGE = re.compile(r"(stage\.\w+|log\.commit|op\.\w+)_us_sum$")


def path_of(name):
    """A file of the profile."""
    return os.path.join(DIRECTORY, name)


@contextlib.contextmanager
def sampled(pids):
    """While the block runs perf samples these processes, into perf.data; it ends with the block if that fails."""
    command = ["perf", "record", "--call-graph", "fp", "-F", str(SAMPLES_PER_S), "-o",
               path_of("perf.data"), "-p", ",".join(map(str, pids)), "--", "sleep",
               str(SAMPLE_SECONDS)]
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True) as process:
        try:
            yield
            said, _ = process.communicate()
        finally:
            process.terminate()
    if process.returncode != 0:
        raise local.ClusterError("profile: perf failed: " + said.strip().splitlines()[-1])


def perf_text(name, *words):
    """perf's answer about the samples, kept in a file as well."""
    done = execute(["perf", *words, "-i", path_of("perf.data")])
    if name:
        write(path_of(name), done.stdout)
    return done.stdout


def fold(script):
    """{stack: samples} of what `perf script` prints: program and thread, then callers first."""
    stacks = collections.Counter()
    for sample_text in script.split("\n\n"):
        lines = sample_text.strip("\n").splitlines()
        if not lines:
            continue
        frames = []
        for line in lines[1:]:
            words = line.split(maxsplit=1)
            if len(words) == 2:
                symbol = words[1].rpartition(" (")[0] or words[1]
                frames.append(re.sub(r"\+0x[0-9a-f]+$", "", symbol).replace(";", ":"))
        thread = re.match(r"\s*(.+?)\s+\d+(/\d+)?\s", lines[0] + " ")
        frames.append(thread[1].replace(";", ":") if thread else "?")
        stacks[";".join(reversed(frames))] += 1
    return stacks


def draw():
    """An SVG of the folded stacks. Its path, or None: no tool is installed."""
    for tool in ("inferno-flamegraph", "flamegraph.pl"):
        if shutil.which(tool):
            with open(path_of("profile.svg"), "w", encoding="utf-8") as file:
                done = subprocess.run([tool, path_of("folded.txt")], stdout=file,
                                      stderr=subprocess.DEVNULL, check=False)
            return path_of("profile.svg") if done.returncode == 0 else None
    return None


def stages(before, after):
    """Lines: how often each stage was passed meanwhile, and the mean time it took."""
    lines = []
    for name in sorted(after):
        if not STAGE.match(name):
            continue
        stem = name.removesuffix("_us_sum")
        count = after[stem + "_us_count"] - before.get(stem + "_us_count", 0)
        if count > 0:
            mean = (after[name] - before.get(name, 0)) / count
            lines.append(f"{stem:16} {count:>9,} times {mean:>9,.0f} us each")
    return lines


def profile(workload="a", clients=10, factor=3):
    """Measures, writes and says; returns the exit status."""
    if not shutil.which("perf"):
        raise local.ClusterError("profile: perf is missing: install linux-perf (Debian) or "
                                 "linux-tools (Ubuntu)")
    shutil.rmtree(DIRECTORY, ignore_errors=True)
    os.makedirs(DIRECTORY)
    with measured.Measured(rf=factor) as cluster:
        cluster.bench("c", 1, 1)  # loads the records
        before = figures_of(cluster, cluster.leader("s0"))
        with sampled([cluster.pid(name) for name in cluster.servers]):
            cpu_s = cluster.cpu_s()
            result = cluster.bench(workload, clients, SECONDS)
            cpu_s = cluster.cpu_s() - cpu_s
        table = stages(before, figures_of(cluster, cluster.leader("s0")))
    write(path_of("stages.txt"), "\n".join(table) + "\n")
    report = perf_text("report.txt", "report", "--stdio", "--no-children", "-g", "none", "--sort",
                       "comm,dso,symbol")
    folded = fold(perf_text(None, "script", "-F", "comm,tid,ip,sym,dso"))
    write(path_of("folded.txt"), "".join(f"{stack} {count}\n" for stack, count in sorted(folded.items())))
    say(f"workload {workload.upper()}, {clients} clients, rf {factor}: {result['tput']:,.0f} a second, "
        f"{cpu_s * 1e6 / result['answered']:.0f} us of server CPU each; leader's stages:")
    say("\n".join("  " + line for line in table))
    say("hottest functions (all replicas, all threads):")
    hot = [line for line in report.splitlines() if line.strip() and not line.startswith("#")]
    say("\n".join("  " + re.sub(r"(\s+-)+\s*$", "", line).strip() for line in hot[:TOP_LINES]))
    svg = draw()
    say(f"in {os.path.relpath(DIRECTORY, local.ROOT)}/: report.txt, folded.txt, stages.txt"
        + (", profile.svg" if svg else "; no profile.svg: neither inferno-flamegraph nor flamegraph.pl "
           "is installed"))
    return 0
