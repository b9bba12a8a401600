"""The captions of the scripted scenes against their runs. No browser is needed here."""
import pathlib
import re
import subprocess
from collections.abc import Callable, Iterator
from typing import Optional

import pytest

import page
from excerpt import Event

SEEDS = range(1, 6)
NODE = r"s0\.\d"
NODES = rf"{NODE}(?:(?:, | and ){NODE})*"
# Words of a protocol, which the captions of the others must not use.
OWN_WORDS = {"multipaxos": "ballot|promise|chosen", "raft": "term|commit|entry",
             "chain": "epoch|acknowledge|head\\b|tail", "quepaxa": "priority|decided|hedge|record"}


class Moment:
    """A run up to one of its captions."""

    def __init__(self, events: list[Event]) -> None:
        self.events = events
        captions = [i for i, event in enumerate(events[:-1]) if event["event"] == "caption"]
        self.step = events[captions[-1] if captions else 0:]  # since the caption before

    def last(self, kind: str, **members: object) -> Event:
        found = [event for event in self.events if event["event"] == kind and members.items() <= event.items()]
        return found[-1] if found else {}

    def content(self, event: Event) -> Optional[str]:
        """The value that the event's batch writes, or "no-op"."""
        if "batch" not in event:
            return None
        commands = self.last("batch", batch=event["batch"])["commands"]
        return self.last("call", call=commands[0].get("call")).get("value") if commands else "no-op"

    def sent(self, node: str, kind: str) -> list[Event]:
        return [event for event in self.step if event.get("from") == node and event["type"] == kind]

    def leads(self, node: str, ballot: Optional[str]) -> bool:
        state = self.last("state", node=node)
        return state["role"] in ("leader", "head") and ballot in (None, state["ballot"], state["ballot"].split(".")[0])

    def hold(self, nodes: str, content: str, term: Optional[str], slot: str) -> bool:
        """These and no others."""
        records = [self.last("slot", node=node, slot=int(slot)) for node in self.events[0]["groups"][-1]["nodes"]]
        return re.findall(NODE, nodes) == [record["node"] for record in records if self.content(record) == content and
                                           term in (None, record["ballot"].split(".")[0])]

    def is_chosen(self, slot: str, denial: Optional[str]) -> bool:
        return any(event["event"] == "chosen" and event["node"][0] == "s" and event["slot"] == int(slot)
                   for event in self.events) != bool(denial)

    def applies(self, node: str, value: str) -> bool:
        return any(event["event"] == "chosen" and self.content(event) == value and
                   event["slot"] <= self.last("state", node=node)["applied"] for event in self.events)

    def proposes(self, node: str, value: str, slot: str) -> bool:
        return any(event.get("from") == node and self.content(event) == value and event["fields"]["slot"] == int(slot)
                   for event in self.step)

    def refuse(self, nodes: str, candidate: str) -> bool:
        return all(any(event["to"] == candidate and event["fields"]["verdict"] != 0
                       for event in self.sent(node, "asked")) for node in re.findall(NODE, nodes))

    def have_best_priority(self) -> bool:
        """Both followers hold the best priority that they drew for the newest slot (wire/log/register.h)."""
        slot = self.last("slot", node="s0.1")["slot"]
        logs = [[int(event["ballot"].split(".")[0]) >> 20 & 0xfffff for event in self.events
                 if (event["event"], event.get("node"), event.get("slot")) == ("slot", node, slot)]
                for node in ("s0.1", "s0.2")]
        return {log[-1] for log in logs} == {max(log[0] for log in logs)}

    def is_in_phase(self, phase: str) -> bool:
        """Of the slot that the caption names, or else of the first one that this step works on."""
        asked = [event["fields"] for event in self.step if event.get("type") == "record"]
        named = re.search(r"slot (\d+)", self.last("caption")["text"])
        slot = int(named[1]) if named else asked[0]["slot"]
        return max(fields["step"] for fields in asked if fields["slot"] == slot) == 4 + int(phase)

    def flushes_first(self, node: str, kind: str) -> bool:
        """Its disk got the ballot in this step, and no later than its message left."""
        flushed, sent = self.last("promised", node=node), self.sent(node, kind)[-1]
        return flushed in self.step and flushed["us"] <= sent["us"] and flushed["ballot"] == sent["fields"]["ballot"]

    def reports_rival(self, node: str, proposer: str) -> bool:
        """It answers with its register, and still holds another batch than the proposer's."""
        said = next(event["fields"] for event in self.sent(node, "recorded") if event["to"] == proposer)
        held, asked = (self.last("slot", node=name, slot=said["slot"]) for name in (node, proposer))
        return held["ballot"].startswith(f"{said['summary']}.") and held["batch"] != asked["batch"]

    def outcome(self) -> Optional[str]:
        return self.last("answer", call=self.last("call")["call"]).get("outcome")


# The phrases by which a caption makes a claim, and whether it is true at a moment.
CLAIMS: dict[str, Callable[..., object]] = {
    rf"({NODE}) leads(?: (?:ballot|term|epoch) (\d+(?:\.\d)?))?": Moment.leads,
    rf"({NODES}) holds? (?:the )?(v\d|no-op)(?: of term (\d))? in slot (\d+)": Moment.hold,
    r"slot (\d+) is (not )?(?:chosen|committed|acknowledged|decided)": Moment.is_chosen,
    rf"({NODE}) applies (v\d)": Moment.applies,
    rf"({NODE}) (?:proposes|passes on) (v\d) in slot (\d+)": Moment.proposes,
    rf"({NODES}) refuse ({NODE})": Moment.refuse,
    rf"({NODE}) sends (prepare|promise|linked|barrier)": Moment.sent,
    rf"({NODE}) sends linked: “I have all slots up to (\d+)": lambda now, node, slot:
        now.sent(node, "linked")[-1]["fields"]["last"] == int(slot),
    rf"({NODE}) (?:dies|is down)": lambda now, node: now.last("state", node=node)["role"] == "down",
    rf"({NODE}) is (cut off|connected again)": lambda now, node, word:
        any(node in link for link in now.last("links")["cut"]) == (word == "cut off"),
    r"(?<!better )[Ii]n phase (\d)": Moment.is_in_phase,
    rf"({NODE}) flushes its (promise|vote) to disk": Moment.flushes_first,
    rf"({NODE}) reports its own proposal to ({NODE})": Moment.reports_rival,
    r"v2 and a no-op compete for slot (\d+)": lambda now, slot:
        {now.content(now.last("slot", node=node, slot=int(slot))) for node in ("s0.1", "s0.2")} == {"v2", "no-op"},
    r"Both logs now show the higher number": Moment.have_best_priority,
    rf"hedges: it sends a copy of its call to ({NODE})": lambda now, node: now.sent("c0", "request")[-1]["to"] == node,
    rf"({NODE}) is back": lambda now, node: now.last("state", node=node)["role"] != "down",
    rf"({NODE}) leads term \d with the votes of ({NODES})": lambda now, node, voters:
        set(now.last("lead", node=node)["voters"]) == {node, *re.findall(NODE, voters)},
    rf"The chain is ({NODE}(?: → {NODE})+)": lambda now, chain:
        now.last("state", node=chain[:4])["chain"] == chain.split(" → "),
    r"c0 writes a←(v\d)": lambda now, value: now.last("call")["value"] == value,
    r"c0 gets its answer": lambda now: now.outcome() == "ok",
    r"c0 has no answer": lambda now: now.outcome() is None,
}


def runs_of(name: str, seed: int) -> list[list[Event]]:
    command = [page.SIMULATOR, "--seed", str(seed), "--fault", name]
    events, said = page.simulate(command)
    assert page.is_scene(events), said
    return page.scene_runs(events, command)


def captions_of(runs: list[list[Event]]) -> Iterator[tuple[Event, Moment]]:
    for run in runs:
        yield from ((event, Moment(run[:i + 1])) for i, event in enumerate(run) if event["event"] == "caption")


@pytest.mark.parametrize("name", page.SCENES)
def test_captions_of_a_scene_are_true_for_every_seed(name: str) -> None:
    for seed in SEEDS:
        for caption, now in captions_of(runs_of(name, seed)):
            claims = [(found, is_true) for phrase, is_true in CLAIMS.items()
                      for found in re.finditer(phrase, caption["text"])]
            assert claims, f"nothing can be checked in: {caption['text']}"
            assert [found[0] for found, is_true in claims if not is_true(now, *found.groups())] == [], (seed, caption)


@pytest.mark.parametrize("name", page.SCENES)
def test_scene_has_two_writes_in_one_slot_each_and_the_words_of_its_protocol(name: str) -> None:
    runs = runs_of(name, 1)
    foreign = "|".join(words for protocol, words in OWN_WORDS.items() if protocol != runs[0][0]["protocol"])
    for caption, now in captions_of(runs):
        assert not re.search(rf"\b({foreign})", caption["text"])
        assert pathlib.Path(page.TOP, caption["source"]).is_file()
        places = {(now.content(event), event["slot"]) for event in now.events if event["event"] == "slot"}
        assert sorted(value for value, _ in places if value not in (None, "no-op")) in (["v1"], ["v1", "v2"])


def test_each_of_two_proposals_wins_with_some_seed() -> None:
    ends = [Moment(runs_of("two_proposals", seed)[0]) for seed in range(1, 25)]
    assert {end.content(end.last("chosen", node="s0.1", slot=8)) for end in ends} == {"v2", "no-op"}


def test_figure_8_marks_the_stages_of_the_paper() -> None:
    marks = "".join(caption["text"][1] for caption, _ in captions_of(runs_of("figure_8", 1))
                    if caption["text"][0] == "(")
    assert re.fullmatch("a+b+c+d+e+", marks)


def test_raft_page_names_the_leaders_of_figure_8() -> None:
    told = re.findall(rf"`({NODE})` leads in term (\d)", page.read("../../../smr/raft/README.md"))
    run = runs_of("figure_8", 1)[0]
    assert told == [(event["node"], event["ballot"].split(".")[0]) for event in run if event["event"] == "lead"]


def test_recipe_writes_every_scene_and_an_index(tmp_path: pathlib.Path) -> None:
    subprocess.run([pathlib.Path(page.HERE, "scenes"), tmp_path / "new"], check=True)
    links = re.findall(r'href="(\w+)\.html"', (tmp_path / "new/index.html").read_text(encoding="utf-8"))
    endings = {run[0]["fault"] for name in links for run in runs_of(name, 1)}
    assert endings == set(re.findall(r'\.name = "(\w+)"', page.read("../sim_scene_steps.c")))
    assert {path.stem for path in (tmp_path / "new").iterdir()} == {"index", *links}
