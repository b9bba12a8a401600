"""Cuts the events of runs down to a range of time, with all that the page needs to know from outside it."""
from typing import Any, NamedTuple

Event = dict[str, Any]

EVENTS_MAX = 100_000  # in the range of one page, over all its runs
SLOTS_KEPT = 100  # chosen slots of each log from before the range


class Range(NamedTuple):
    """Microseconds of simulated time, both included."""
    first: int
    last: int


def fit(runs: list[list[Event]], wanted: Range, keeps_end: bool) -> Range:
    """The wanted range, or as much of its beginning or its end as has EVENTS_MAX events."""
    times = sorted(event["us"] for run in runs for event in run if wanted.first <= event["us"] <= wanted.last)
    if len(times) <= EVENTS_MAX:
        return wanted
    if keeps_end:
        return Range(times[-EVENTS_MAX - 1] + 1, wanted.last)
    return Range(wanted.first, times[EVENTS_MAX] - 1)


def state_after(events: list[Event]) -> list[Event]:
    """Those events that still tell how roles, links and the ends of the logs are after the last one."""
    newest = {(event["event"], event.get("node"), event.get("slot")): event for event in events
              if event["event"] in ("state", "lead", "links", "slot", "chosen")}
    chosen = {event["node"]: event.get("chosen", 0) for event in newest.values() if event["event"] == "state"}
    logs = [event for event in newest.values()
            if event["event"] == "slot" and event["slot"] > chosen[event["node"]] - SLOTS_KEPT]
    slots = {event["slot"] for event in logs} | set(chosen.values())
    return logs + [event for event in newest.values()
                   if event["event"] != "slot" and (event["event"] != "chosen" or event["slot"] in slots)]


def open_calls(events: list[Event]) -> set[int]:
    """Numbers of the calls that a living client still waits for after these events."""
    waiting: dict[int, str] = {}
    for event in events:
        if event["event"] == "call":
            waiting[event["call"]] = event["node"]
        elif event["event"] == "answer":
            waiting.pop(event["call"], None)
        elif event["event"] == "state" and event["role"] == "client":
            waiting = {call: node for call, node in waiting.items() if node != event["node"]}
    return set(waiting)


def cut(run: list[Event], shown: Range) -> list[Event]:
    """The events of the range, the state at its beginning, and both ends of every message and call that these name."""
    before = [event for event in run if event["us"] < shown.first]
    kept = [event for event in run if shown.first <= event["us"] <= shown.last] + state_after(before)
    kept += [event for event in before if event["event"] == "run" or event["event"] == "note" and "node" not in event]
    later = {event["id"] for event in run if event["event"] == "receive" and event["us"] > shown.last}
    messages = {event["id"] for event in kept if "id" in event} | later & {event.get("id") for event in before}
    kept += [event for event in run if event.get("id") in messages]
    batches = {event["batch"] for event in kept if "batch" in event}
    kept += [event for event in run if event["event"] == "batch" and event["batch"] in batches]
    calls = {part["call"] for event in kept for part in (event, *event.get("commands", ())) if "call" in part}
    calls |= open_calls(before)
    calls |= set({event["node"]: event["call"] for event in before if event["event"] == "call"}.values())
    kept += [event for event in run if event["event"] in ("call", "answer") and event["call"] in calls]
    kept += [event for event in before if event["event"] == "state" and event["role"] == "client"]
    identities = set(map(id, kept))
    return [event for event in run if id(event) in identities]
