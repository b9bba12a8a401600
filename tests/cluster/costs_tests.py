"""`just costs`: this tree beside the last release, the losses that it must show, and its rules."""

import os
import re
import sys

import pytest

import releases
from harness import module_of, run_tool
from lab import cluster as local, revisions
from lab.processes import write

sys.path.insert(0, os.path.join(local.ROOT, "tools", "costs"))
# pylint: disable=wrong-import-position,wrong-import-order
import callgrind
import comparison
import large_size
import small_size
from counts import Costs, Count

LIMIT_S = 3600.0  # only ends a run that hangs
EXIT_RISE = 3
READS, SHOP = ("reads", Count.SERVER), ("shop", Count.RUNS)
SIZES = {"small": ["reads", "shop"], "large": ["load"]}


def costs(*words, status=0):
    for release in [word for word in words if word in releases.ALL] or [releases.NEWEST]:
        try:
            revisions.commit_of(release)
        except revisions.UnknownRevision as error:
            pytest.skip(str(error))
    done = run_tool("costs/run", *words, timeout_s=LIMIT_S)
    assert done.status == status, done.stderr + done.stdout
    return done.stdout


def rise_of(report, cell):
    """Returns the two counts, and the functions that grew most."""
    found = re.search(rf"^{cell}: from ([\d.]+)(k?) to ([\d.]+)(k?)\n(?: +grew most: (.*))?", report, re.M)
    assert found, report
    return float(found[1]) * (1000 if found[2] else 1), float(found[3]) * (1000 if found[4] else 1), found[5]


@pytest.mark.alone
def test_no_application_costs_more_than_in_the_last_release():
    assert "Left out" not in costs()


@pytest.mark.alone
@pytest.mark.skipif(os.geteuid() != 0, reason="a limit of memory needs root")
def test_large_size_costs_no_more_than_in_the_last_release():
    costs("--large")


@pytest.mark.alone
def test_dearer_reads_and_extra_runs_of_a_release_are_shown():
    report = costs(releases.FORMAT_10, releases.FORMAT_11, "--only", "reads,shop,jobs", status=EXIT_RISE)
    assert "Left out: release 0.4.0 lacks the interfaces of jobs" in report
    assert "reply_receive" in rise_of(report, "reads, library instructions")[2]
    assert rise_of(report, "shop, runs")[:2] == (2, 5)


@pytest.mark.alone
@pytest.mark.skipif(os.geteuid() != 0, reason="a limit of memory needs root")
def test_evicted_keys_of_a_release_are_shown():
    if tuple(map(int, re.findall(r"\d+", os.uname().release)[:2])) < (6, 4):
        pytest.skip("0.5.0 evicts hot keys only from Linux 6.4 on")
    report = costs(releases.FORMAT_10, releases.FORMAT_11, "--large", "--only", "verify", status=EXIT_RISE)
    before, after, _ = rise_of(report, "verify, disk waits")
    assert after > 10 * before


@pytest.mark.parametrize("words, named", [
    (["--only", "reads,nothing"], "'nothing'; expected reads, "), (["--only"], "''; expected reads, "),
    (["--large", "--only", "reads"], "expected load, "), (["rel", "rel", "third"], "'third'"), (["--big"], "'--big'"),
    (["no-such-build"], "'no-such-build'")])
def test_wrong_parameter_gets_one_line(words, named):
    run_tool("costs/run", *words).refused(2, named, "for example")


def scripted(*measurements):
    """Returns a `measure`, and the cells that it was asked for. A measurement has B's counts; A's are 100."""
    asked, left = [], list(measurements)

    def measure(wanted):
        asked.append(wanted)
        return tuple({name: Costs({count: number}) for (name, count), number in zip((READS, SHOP), numbers)}
                     for numbers in ((100, 100), left.pop(0)))
    return measure, asked


@pytest.mark.parametrize("measurements, accepted, again, risen", [
    ([(105, 50)], {}, [], []),
    ([(106, 100), (104, 200)], {}, [[READS]], []),
    ([(106, 110), (107, 100), (106, 200)], {}, [[READS, SHOP], [READS]], [READS]),
    ([(125, 900)], {READS: 1.2, SHOP: float("inf")}, [], []),
    ([(127, 100)] * 3, {READS: 1.2}, [[READS]] * 2, [READS])])
def test_rise_counts_if_it_repeats_and_is_not_accepted(measurements, accepted, again, risen):
    measure, asked = scripted(*measurements)
    rows = {cell: comparison.Accepted(ratio, "a reason") for cell, ratio in accepted.items()}
    assert comparison.compare(measure, rows)[1] == risen
    assert asked == [None, *again]


@pytest.mark.parametrize("cell, played", [
    (("shop", Count.RUNS), [["shop"]]),
    (("shop", Count.SERVER), [["bulk", "shop"], ["reads", "bulk", "shop"]])])
def test_rise_is_measured_again_with_the_keys_that_it_met(cell, played):
    table = {name: Costs() for name in ("reads", "bulk", "shop", "export")}
    assert [list(job.run.args[-1]) for job in small_size.jobs("build", table, [cell])] == played


def test_report_has_ratios_reasons_and_the_functions_that_grew_most():
    first = {"reads": Costs({Count.SERVER: 10_000, Count.RUNS: 0}, {Count.SERVER: {"same": 9000, "old": 1000}}),
             "shop": Costs({Count.RUNS: 2, Count.WAITS: 0})}
    second = {"reads": Costs({Count.SERVER: 12_000, Count.RUNS: 0},
                             {Count.SERVER: {"same": 9000, "old": 1500, "new": 1500}}),
              "shop": Costs({Count.RUNS: 5, Count.WAITS: 0.4})}
    lines = "\n".join(comparison.report((first, second), {"reads": "get", "shop": "invoice"},
                                        [READS, ("shop", Count.WAITS)],
                                        {SHOP: comparison.Accepted(3, "it is safer")})).splitlines()
    words = [line.split() for line in lines]
    assert ["reads", "(get)", "12k", "0"] in words
    assert ["reads", "*1.20", "none"] in words and ["shop", "*2.50", "*inf"] in words
    assert lines[-5:] == ["reads, server instructions: from 10k to 12k", "    grew most: new +1.5k, old +500",
                          "shop, runs: from 2 to 5; accepted: it is safer", "shop, disk waits: from 0 to 0.4",
                          "Rises that are not accepted: 2"]


def test_accepted_rises_are_read_as_editors_save_them():
    text = "\ufeff# a comment\r\n\r\nABC1234 | Reads | Server Instructions | 1.2 | a | b\r\n"
    assert comparison.parse_accepted(text, "abc1234", SIZES) == {READS: comparison.Accepted(1.2, "a | b")}


def test_row_for_all_applications_gives_way_to_a_later_one():
    text = "abc1234 | small | runs | 1.1 | all\nabc1234 | shop | runs | 2 | one"
    assert comparison.parse_accepted(text, "abc1234", SIZES) == {
        ("reads", Count.RUNS): comparison.Accepted(1.1, "all"), SHOP: comparison.Accepted(2, "one")}


@pytest.mark.parametrize("size, own, other", [("small", small_size, large_size), ("large", large_size, small_size)],
                         ids=["small", "large"])
def test_accepted_rise_holds_only_at_its_size(place, size, own, other):
    tool = module_of("tools/costs/run")
    tool.ACCEPTED = write(place.path("accepted"), "".join(
        f"{releases.NEWEST} | {name} | peak memory | 1.1 | why\n" for name in (size, next(iter(own.UNITS)))))
    excused = {name for name, _ in tool.accepted_rises()}
    assert excused == set(own.UNITS) and not excused & set(other.UNITS)


@pytest.mark.parametrize("row, named", [
    ("0000000 | reads | runs | 1.2 | why", "a release empties"), ("abc1234 | read | runs | 1.2 | why", "'read'"),
    ("abc1234 | reads | run | 1.2 | why", "'run'"), ("abc1234 | reads | runs | 20 % | why", "'20 %'"),
    ("abc1234 | reads | runs | 1.2 |", "reason"), ("reads runs", "reason"),
    ("abc1234 | * | runs | 1.2 | why", "small, large")])
def test_wrong_accepted_rise_is_refused(row, named):
    with pytest.raises(ValueError, match=f"^2: given .*{named}"):
        comparison.parse_accepted(f"# a comment\n{row}", "abc1234", SIZES)


def test_profile_counts_each_instruction_once():
    profile = callgrind.Profile()
    profile.add("\n".join([
        "events: Ir sysCount sysTime", "ob=(1) /usr/bin/python3", "fn=(1) 0x00001234", "0 100",
        "cob=(2) /build/libmadkv.so.0.5.0", "cfn=(2) madkv_wait", "calls=1 0", "0 70 3",
        "ob=(2)", "fn=(2)", "0 20", "cfn=(3) work.part.0", "calls=1 0", "* 50 3",
        "fn=(3)", "+1 30", "cob=(3) /lib/libc.so.6", "cfn=(4) poll", "calls=2 0", "-1 10 2",
        "fn=(5) work'2", "0 5", "ob=(3)", "fn=(4)", "0 10 2 9", "fn=(6) clock_gettime@@GLIBC_2.17", "0 1 1",
        "ob=(4) /build/libmadkv_slow_clock.so", "fn=(7) clock_gettime", "0 4", "totals: 170 3 9"]))
    assert profile.instructions == {"python3": 100, "madkv_wait": 20, "work": 35, "poll": 10, "clock_gettime": 1}
    assert +profile.system_calls == {"poll": 2}
    assert profile.of_library() == {"madkv_wait": 20, "work": 35, "other libraries": 15}
