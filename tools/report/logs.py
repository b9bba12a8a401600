"""The logs that recipes leave behind, as figures. Each parser returns what a whole log says, or raises
LogError with the reason why it is none: a run that was interrupted, failed or is too short counts as
missing, never as a figure.

The course's own fuzzer and bencher write the same lines, with colours and with figures in columns."""

import re

TYPES = ("INSERT", "UPDATE", "READ", "SCAN")
NUMBER = r"(\d+(?:\.\d+)?)"
TYPE_LINE = re.compile(rf"({'|'.join(TYPES)})\s+ops\s+{NUMBER}\s+avg\s+{NUMBER}\s+min\s+{NUMBER}\s+max\s+{NUMBER}"
                       rf"\s+p99\s+{NUMBER}\s+us$")
THROUGHPUT = re.compile(rf"Throughput:\s+{NUMBER} ops/sec")
CALLS_EACH = re.compile(r", (\d+) calls each")
COUNT = re.compile(r"(\w+) (\d+)")
FUZZ_RESULT = re.compile(r"Fuzz testing result:.*\b(PASSED|FAILED|UNFAIR)\s*$", re.M)
TEST_RESULT = re.compile(r"^(?:Testcase \d+: (PASSED|FAILED)|(As promised)|(The demonstration failed))",
                         re.M)
PROTOCOLS = {"multipaxos": "MultiPaxos", "raft": "Raft", "quepaxa": "QuePaxa", "chain": "chain replication"}
COLOURS = re.compile(r"\x1b\[[0-9;]*m")


class LogError(Exception):
    """The log is not one of a whole run; the text says why."""


def is_own(text: str) -> bool:
    """Whether MadKV's fuzzer or bencher wrote this log. The course's tools do not say how many calls they make."""
    return CALLS_EACH.search(text) is not None


def first(pattern: str, text: str) -> str | None:
    """Returns what the pattern's group matches, or None."""
    found = re.search(pattern, text, re.M)
    return found and found[1]


def protocol(text):
    """Returns the name of the protocol that ran, or None: the course's own tools do not log it."""
    found = re.search(rf"\bprotocol ({'|'.join(PROTOCOLS)})\b", text)
    return found and PROTOCOLS[found[1]]


def observed(text: str, what: str) -> str | None:
    """Returns the rest of the line `Topology`, `Crashes`, `Counted` or `Machine`, or None if the log does not say."""
    found = first(rf"^{what}: (.*)", text)
    return None if found == "not known" else found


def require_crashes(text: str, wanted: int) -> None:
    """Raises LogError if the log shows that fewer servers crashed, or no leader."""
    crashes = observed(text, "Crashes")
    if crashes is None:
        return
    if len(set(re.findall(r"s\d+\.\d+", crashes))) < wanted or not re.search(r"s[\d.]+ \(leader\)", crashes):
        raise LogError(f"its crashes were {crashes}; expected {wanted} or more servers, with a leader among them")


def phase(lines):
    """Throughput and the types' figures of one phase."""
    rates = [found for line in lines if (found := THROUGHPUT.search(line))]
    if len(rates) != 1:
        raise LogError("it holds no throughput")
    figures = {"throughput": float(rates[0][1]), "types": {}}
    for line in lines:
        if found := TYPE_LINE.search(line):
            ops, avg, low, high, p99 = map(float, found.groups()[1:])
            figures["types"][found[1]] = {"ops": ops, "avg": avg, "min": low, "max": high, "p99": p99}
    if not figures["types"]:
        raise LogError("it holds no operation")
    return figures


def bench(text, calls_min=0):
    """{"throughput", "mean", "p99", "types", "calls_each", "counts"} of a bench log's run.

    `mean` is over all calls, `p99` the worst of the types'; both in microseconds. `counts` are
    those of tools/lab/counting.py, and empty if the log has none.
    """
    text = COLOURS.sub("", text)
    if "PARTIAL" in text or "ERRORS" in text:
        raise LogError("the run ended early or calls failed")
    head, found, rest = text.rpartition("Benchmarking results:")
    load, run_found, run = rest.partition("[Run]")
    if not found or not run_found or "[Load]" not in load:
        raise LogError("it does not go to the end")
    figures = phase(run.splitlines())
    types = figures["types"].values()
    calls = sum(kind["ops"] for kind in types)
    figures["mean"] = sum(kind["ops"] * kind["avg"] for kind in types) / calls
    figures["p99"] = max(kind["p99"] for kind in types)
    each = CALLS_EACH.search(head)
    figures["calls_each"] = int(each[1]) if each else None
    if each and int(each[1]) < calls_min:
        raise LogError(f"{each[1]} calls each are too few; expected {calls_min} or more")
    figures["counts"] = {name: int(count) for name, count in COUNT.findall(observed(run, "Counted") or "")}
    return figures


def fuzz(text, calls_min=0):
    """PASSED, FAILED or UNFAIR."""
    del calls_min
    found = FUZZ_RESULT.findall(COLOURS.sub("", text))
    if len(found) != 1:
        raise LogError("it does not go to the end")
    return found[0]


def testcase(text, calls_min=0):
    """PASSED or FAILED."""
    del calls_min
    found = TEST_RESULT.findall(text)
    if len(found) != 1:
        raise LogError("it does not go to the end")
    verdict, promised, _ = found[0]
    return verdict or ("PASSED" if promised else "FAILED")
