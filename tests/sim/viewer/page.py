"""Runs the simulator, and puts its events and the files of this folder together as one page."""
import json
import os
import re
import signal
import subprocess
import tempfile
from typing import Optional

import excerpt
from excerpt import Event, Range

HERE = os.path.dirname(os.path.abspath(__file__))
TOP = os.path.normpath(os.path.join(HERE, "..", "..", ".."))
SIMULATOR = os.path.join(TOP, ".build", "rel", "tests", "sim", "madkv-sim")
SCRIPTS = ("common.js", "model.js", "words.js", "story.js", "timeline.js", "logs.js", "panels.js", "player.js")
SECOND = 1_000_000
SCENES = ("adopt_value", "figure_8", "lose_middle", "no_leader", "two_proposals")  # of tests/sim/sim_scene_steps.c
SCENE_MARGIN = 5_000  # microseconds that a scene's page goes on after its last caption


class Refusal(Exception):
    """No page can be made. The text is a whole line for the user."""

    def __init__(self, text: str, status: int = 2) -> None:
        super().__init__(text)
        self.status = status


def death(status: int, said: str, last: Event) -> Event:
    """The event "failure" for a simulator that a signal ended, as a failed assertion does."""
    found = re.search(r"(?:\.\./)*([\w/]+\.[ch]):(\d+): .*(Assertion .* failed)", said)
    if found is None:
        return {"us": last["us"], "event": "failure", "text": f"{signal.Signals(-status).name} ended the simulator"}
    return {"us": last["us"], "event": "failure", "text": f"{found[3]} in line {found[2]}", "source": found[1]}


def simulate(command: list[str]) -> tuple[list[Event], str]:
    """The events of one run, and what the simulator said on stderr."""
    with tempfile.NamedTemporaryFile("r", encoding="utf-8", prefix="madkv-events-") as file:
        try:
            done = subprocess.run([*command, "--events", file.name], stdout=subprocess.DEVNULL, stderr=subprocess.PIPE,
                                  encoding="utf-8", errors="replace", check=False)
        except OSError as error:
            raise Refusal(f"cannot run {command[0]}: {error.strerror}; run: just build", 1) from error
        events = [json.loads(line) for line in file if line.endswith("\n")]
    if events and done.returncode < 0:
        events.append(death(done.returncode, done.stderr, events[-1]))
    if not events or events[-1]["event"] not in ("end", "failure"):
        raise Refusal(done.stderr.strip(), max(1, done.returncode))
    return events, done.stderr


def is_scene(run: list[Event]) -> bool:
    """A scene that failed is shown as any other run."""
    return "title" in run[0] and run[-1]["event"] == "end"


def scene_runs(run: list[Event], command: list[str]) -> list[list[Event]]:
    """A scene's run up to its last caption, and later on the same clock the run of its other ending, if it has one."""
    last = max(event["us"] for event in run if event["event"] == "caption") + SCENE_MARGIN
    runs = [excerpt.cut(run, Range(0, last))]
    if run[0].get("other_ending"):
        command = [*command, "--fault", run[0]["other_ending"]]
        other, said = simulate(command)
        if not is_scene(other):
            raise Refusal(said.strip(), 1)
        start = (last // SECOND + 1) * SECOND
        runs += [[{**event, "us": start + event["us"]} for event in later] for later in scene_runs(other, command)]
    return runs


def choose_range(runs: list[list[Event]], first: Optional[int], last: Optional[int]) -> tuple[Range, str]:
    """The range for the page, and a notice if that is not the whole run. It keeps a failure if it can."""
    end = max(run[-1]["us"] for run in runs)
    if first is not None and first >= end:
        raise Refusal(f"--from: given '{first / SECOND:g}', expected a time before the run ends at {end / SECOND:g} s")
    wanted = Range(first or 0, end if last is None else min(last, end))
    failures = [run[-1]["us"] for run in runs if run[-1]["event"] == "failure"]
    keeps_end = first is None and (last is not None or bool(failures))
    shown = excerpt.fit(runs, wanted, keeps_end)
    if shown != wanted and keeps_end and last is None:
        shown = excerpt.fit(runs, Range(0, min(failures)), keeps_end)
    if shown == Range(0, end):
        return shown, ""
    notice = f"This page shows {shown.first / SECOND:.3f} s to {shown.last / SECOND:.3f} s of {end / SECOND:.3f} s."
    if shown != wanted:
        notice += f" The run has {sum(map(len, runs)):,} events, and a page takes {excerpt.EVENTS_MAX:,}."
    notice += "".join(f" The run fails at {us / SECOND:.3f} s." for us in failures if us > shown.last)
    return shown, f"{notice} --from SECONDS and --to SECONDS choose another range."


def read(name: str) -> str:
    with open(os.path.join(HERE, name), encoding="utf-8") as file:
        return file.read()


def render_scene(runs: list[list[Event]]) -> str:
    return render(runs, Range(0, runs[-1][-1]["us"]), "", runs[0][0]["title"])


def render(runs: list[list[Event]], shown: Range, notice: str, scene: str = "") -> str:
    """The text of the page. The data has no "<", so no key or value can end its element.

    `scene` is the title of a scripted scene, or empty.
    """
    data = {"first": shown.first, "last": shown.last, "notice": notice, "scene": scene,
            "runs": [excerpt.cut(run, shown) for run in runs] if notice else runs}
    text = json.dumps(data, separators=(",", ":")).replace("<", "\\u003c")
    parts = {"style": f"<style>\n{read('page.css')}</style>",
             "data": f'<script type="application/json" id="data">{text}</script>',
             "scripts": "\n".join(f"<script>\n{read(name)}</script>" for name in SCRIPTS)}
    return re.sub(r"<!-- (\w+) -->", lambda found: parts[found[1]], read("page.html"))
