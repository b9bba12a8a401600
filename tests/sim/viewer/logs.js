// Draws what stands beside the time line: on the left each node's role, on the right its log or its calls.
/* global PROTOCOLS, ballotText, batchText, callText, countUpTo, duration, html, latest, listed, outcomeText, registerOf,
   roundOf, stampText */
/* exported layOut, nameRows, logRows, SLOT_WIDTH */
"use strict";

const SLOT_WIDTH = 59; // pixels, with the gap
const ROLE_SIGNS = {leader: "★ ", head: "★ ", candidate: "? ", down: "✕ "};
const STATUS_SIGNS = {chosen: "●", applied: "✓", damaged: "✕"};
const ELECTORATE = 1e9; // round 2000000007 is the seventh of electorate 2

// The rows of a run from top to bottom: {top, height, isOdd} with a lane, or with the group that they head.
function layOut(run, isAlone) {
    const replicaHeight = isAlone && run.lanes.size <= 8 ? 42 : 33;
    const rows = [];
    let top = 0;
    const add = (row, height) => {
        rows.push({...row, top, height});
        top += height;
    };
    for (const group of run.groups) {
        add({group}, 20);
        group.lanes.forEach((lane, i) => add({lane, isOdd: i % 2 === 0}, replicaHeight));
    }
    run.clients.forEach((lane, i) => add({lane, isOdd: i % 2 === 1}, replicaHeight - 10));
    return rows;
}

function rowElement(row, attributes, ...children) {
    return html("div", {"class": `row ${row.lane ? "" : "heading"} ${row.isOdd ? "odd" : ""}`,
        "style": `height: ${row.height}px`, "data-node": row.lane && row.lane.name, ...attributes}, ...children);
}

// --- roles ---

function cutText(run, lane, us) {
    const others = new Set(run.cutAt(us).filter(link => link.includes(lane.name)).flat());
    others.delete(lane.name);
    const peers = lane.group ? lane.group.lanes.filter(other => other !== lane) : [];
    const fromAll = peers.length > 1 && peers.every(peer => others.has(peer.name));
    return others.size === 0 ? "" : `✂ from ${fromAll ? "all peers" : listed([...others].sort())}`;
}

function nameRow(run, row, us) {
    const {name, group} = row.lane;
    const {role, ballot, paused, votes} = row.lane.stateAt(us);
    const trouble = [paused && "paused", votes === false && "may not vote yet", cutText(run, row.lane, us)].filter(Boolean).join(", ");
    return rowElement(row, {"data-role": group ? role : "client", "title": trouble}, html("strong", {}, name), html("div", {},
        html("span", {"class": "role"}, group ? (ROLE_SIGNS[role] || "") + role : "client"),
        group && roundOf(ballot) > 0 && html("span", {"class": "ballot"}, `, ${ballotText(group, ballot)}`),
        trouble && html("small", {"class": "fault"}, trouble)));
}

function nameRows(run, rows, view) {
    return rows.map(row => row.lane ? nameRow(run, row, view.now)
        : rowElement(row, {}, row.group.name + (row.group.protocol === run.protocol ? "" : ` (${PROTOCOLS[row.group.protocol].name})`)));
}

// --- logs ---

// The first slot in view. The logs follow their ends, unless the chosen call or the sentence of this moment is elsewhere.
function firstSlot(run, group, view) {
    const chosen = group.chosenAt(view.now);
    const end = Math.max(chosen, ...group.lanes.map(lane => lane.endAt(view.now)));
    let first = Math.min(end - view.slotCount + 2, chosen - 1);
    const places = view.call ? view.call.places.filter(place => place.group === group) : [];
    const sentence = run.story.slice(countUpTo(run.story, view.now - 1), countUpTo(run.story, view.now))
        .find(({slot, node}) => slot && run.lane(node).group === group);
    const wanted = sentence || latest(places, view.now) || places[0];
    if (wanted && (wanted.slot < first || wanted.slot >= first + view.slotCount)) {
        first = wanted.slot - 2;
    }
    return Math.max(1, Math.min(Math.max(first, end), Math.max(1, first) + view.slotShift));
}

function shortBallot(group, ballot) {
    if (group.protocol === "quepaxa") {
        const {phase, priority, isTop} = registerOf(ballot);
        return `p${phase} ${isTop ? "top" : Math.floor(priority / 10000)}`;
    }
    const round = roundOf(ballot);
    const short = round >= ELECTORATE ? `${Math.floor(round / ELECTORATE)}:${round % ELECTORATE}` : `${round}`;
    return {multipaxos: `${short}.${ballot.split(".")[1]}`, raft: `t${short}`, chain: `e${short}`}[group.protocol];
}

// "PUT a v7" becomes "a←v7".
function shortContent(content) {
    return content.replace(/^(?:PUT|SWAP) (\S+) (\S+)/, "$1←$2").replace(/^DELETE/, "DEL").replace(/ for .*/, "");
}

function cellElement(run, lane, slot, view, actions) {
    const cell = lane.cellAt(slot, view.now);
    if (!cell) {
        return html("span", {"class": "cell"});
    }
    const {status, batch, ballot} = cell;
    const calls = batch ? run.batches.get(batch).calls : [];
    const content = batch ? batchText(run, batch) : "";
    const title = [`${lane.name}, slot ${slot}: ${status}`, ballot ? stampText(lane.group, ballot) : "not in its log", content];
    return html("button", {
        "class": `cell ${status} ${calls.includes(view.call) ? "lit" : ""}`, "title": title.filter(Boolean).join(", "),
        "style": ballot && `--hue: ${lane.group.slotHueOf(ballot)}`, "data-slot": slot, "data-key": `${lane.name} ${slot}`,
        "tabindex": calls.length > 0 ? 0 : -1,
        "click": () => actions.choose({call: calls[(calls.indexOf(view.call) + 1) % calls.length]}),
    }, html("span", {}, ballot ? shortBallot(lane.group, ballot) : "–"), html("span", {}, shortContent(content)),
    STATUS_SIGNS[status] && html("b", {}, STATUS_SIGNS[status]));
}

function logRow(run, row, slots, view, actions) {
    const end = Math.max(row.lane.endAt(view.now), row.lane.stateAt(view.now).chosen);
    if (end < slots[0]) {
        return rowElement(row, {}, html("span", {"class": "note"}, end === 0 ? "empty log" : `◂ its log ends in slot ${end}`));
    }
    return rowElement(row, {}, html("span", {"class": "edge"}), ...slots.map(slot => cellElement(run, row.lane, slot, view, actions)),
        html("span", {"class": "edge", "title": `Its log ends in slot ${end}`}, end > slots[slots.length - 1] && "…"));
}

function headingRow(row, slots, actions) {
    const button = (sign, label, by) => html("button", {"class": "edge", "aria-label": label, "title": label,
        "data-key": row.group.name + sign, "click": () => actions.shiftSlots(by)}, sign);
    return rowElement(row, {}, button("◂", "Earlier slots", -1),
        ...slots.map((slot, i) => html("span", {"class": "cell"}, i === 0 ? `slot ${slot}` : `${slot}`)), button("▸", "Later slots", 1));
}

// The client's open calls, or else its last one.
function clientRow(row, view, actions) {
    const begun = row.lane.calls.slice(0, countUpTo(row.lane.calls, view.now));
    const open = begun.filter(call => call.until > view.now);
    const button = (call, text) => html("button", {"class": "note", "data-key": `call ${call.call}`,
        "click": () => actions.choose({call})}, text);
    const last = begun[begun.length - 1];
    const shown = open.length > 0
        ? [button(open[0], `◔ ${callText(open[0])} waits for ${duration(view.now - open[0].us)}`),
            open.length > 1 && html("span", {"class": "note"}, `and ${open.length - 1} more`)]
        : [last && button(last, `${callText(last)} → ${last.answer ? outcomeText(last.answer) : "abandoned"}`)];
    return rowElement(row, {"data-open": open.map(call => call.number).join(" ")}, ...shown);
}

function logRows(run, rows, view, actions) {
    const slots = new Map(run.groups.map(group => {
        const first = firstSlot(run, group, view);
        return [group, Array.from({length: view.slotCount}, (_, i) => first + i)];
    }));
    return rows.map(row => {
        if (run.isScene && ((row.lane || row).group || {}).isManagers) {
            const task = run.protocol === "chain" ? "decides which replicas are in the chain" : "only tells c0 about the replicas";
            return rowElement(row, {}, row.lane && html("span", {"class": "note"}, task));
        }
        if (!row.lane) {
            return headingRow(row, slots.get(row.group), actions);
        }
        return row.lane.group ? logRow(run, row, slots.get(row.lane.group), view, actions) : clientRow(row, view, actions);
    });
}
