// Indexes the events of one run (README.md lists them), and answers what was true at a moment.
// Nothing here touches the page.
/* global BigInt, MS, latest */
/* exported Run, registerOf, roundOf */
"use strict";

const HEARTBEATS = new Set(["ping", "pong", "heartbeat", "heartbeat_ack", "greet", "greeted"]);
// A scene also hides what has no part in it.
const CHORES = new Set(["birth", "birth_known", "compare", "compared", "features", "features_ask", "tail_ask", "tail_tell"]);
const PRE_VOTES = new Set(["ask", "ask_vote"]); // a scene loses those of all replicas but its winner
// Messages about a slot, and their field that names it.
const SLOT_FIELDS = new Map([["accept", "slot"], ["accepted", "slot"], ["append", "slot"], ["appended", "slot"],
    ["record", "slot"], ["recorded", "slot"], ["choose", "chosen"], ["decided", "chosen"]]);
const NONE = Object.freeze([]); // shared, because most messages serve no call
const LONGEST_DELAY = 500 * MS; // of a message on a working link
const SLOW_AT_LEAST = 50 * MS;
const SLOW_TIMES_MEDIAN = 10;
const HUES = [212, 32, 145, 280, 0, 180, 58];
const TOP_PRIORITY = 2 ** 20 - 1;
const HEDGED = 64; // in the kind of a request
const NO_STATE = {us: 0, role: "down", ballot: "0.0", chosen: 0, applied: 0, cut: 0};

// "4.1" is round 4 of replica 1. Raft's term and a chain's epoch are the round.
function roundOf(ballot) {
    return parseInt(ballot, 10);
}

// A slot of QuePaxa has a register in the place of its ballot's round (wire/log/register.h).
function registerOf(ballot) {
    const bits = BigInt(String(ballot).split(".")[0]);
    const [step, priority] = [Number(bits >> 40n), Number(bits >> 20n) & TOP_PRIORITY];
    return {round: step >> 2, phase: step & 3, priority, isTop: priority === TOP_PRIORITY};
}

// A replica or a client.
class Lane {
    constructor(name, group) {
        this.name = name;
        this.group = group;     // undefined for a client
        this.states = [];       // its events "state"
        this.roles = [];        // those of them in which role or ballot change
        this.writes = [];       // its events "slot"
        this.slots = new Map(); // the same, by slot
        this.ends = [];         // {us, slot}: the highest slot on its disk from then on
        this.promises = [];     // its events "promised"
        this.calls = [];
    }

    stateAt(us) {
        return latest(this.states, us) || NO_STATE;
    }

    // The event that describes what the disk has in the slot, or undefined if it has nothing.
    recordAt(slot, us) {
        const record = latest(this.slots.get(slot) || NONE, us);
        return record && (record.batch || record.damaged) ? record : undefined;
    }

    endAt(us) {
        return (latest(this.ends, us) || {slot: 0}).slot;
    }

    // What the replica has in the slot and knows of it: {status, batch, ballot}, or undefined.
    // A slot may be chosen without a record: it is in a checkpoint, or the leader has not stored it yet.
    cellAt(slot, us) {
        const state = this.stateAt(us);
        const record = this.recordAt(slot, us);
        const agreed = this.group.chosen.get(slot);
        if (record && record.damaged && slot > state.cut) {
            return {status: "damaged"};
        }
        const isStale = record && agreed && record.batch !== agreed.batch && slot > state.cut;
        if (slot > state.chosen || isStale) {
            return record && {status: "accepted", batch: record.batch, ballot: record.ballot};
        }
        return {status: slot <= state.applied ? "applied" : "chosen", batch: (agreed || record || {}).batch,
            ballot: record && slot > state.cut ? record.ballot : undefined};
    }
}

// The replicas of a partition, or the managers.
class Group {
    constructor({partition, protocol, nodes}) {
        this.name = partition === null ? "managers" : `partition ${partition}`;
        this.isManagers = partition === null;
        this.protocol = protocol;
        this.lanes = nodes.map(name => new Lane(name, this));
        this.leads = [];           // its events "lead"
        this.choices = [];         // its events "chosen"
        this.chosen = new Map();   // the same, by slot
        this.proposed = new Map(); // by slot, while events are read: the batch that was sent last
        this.reigns = new Map();   // by round: how many leaders came before
    }

    addLead(lead) {
        this.reigns.set(roundOf(lead.ballot), this.leads.length);
        this.leads.push(lead);
    }

    chosenAt(us) {
        return (latest(this.choices, us) || {slot: 0}).slot;
    }

    // Leaders take the hues in turn. A round that never had a leader on this page takes any.
    hueOf(ballot) {
        const round = roundOf(ballot);
        return HUES[(this.reigns.has(round) ? this.reigns.get(round) : round) % HUES.length];
    }

    // A slot of QuePaxa belongs to no leader. Its hue tells whether it has the top priority.
    slotHueOf(ballot) {
        return this.protocol === "quepaxa" ? HUES[registerOf(ballot).isTop ? 0 : 2] : this.hueOf(ballot);
    }
}

class Run {
    // `end` is the last moment on the page.
    constructor(events, end, isScene) {
        Object.assign(this, {seed: events[0].seed, protocol: events[0].protocol, fault: events[0].fault, isScene});
        this.events = events;
        this.groups = events.flatMap(event => event.groups || []).map(group => new Group(group));
        this.lanes = new Map(this.groups.flatMap(group => group.lanes).map(lane => [lane.name, lane]));
        this.clients = [];
        this.calls = new Map();    // by number
        this.batches = new Map();  // by number
        this.messages = new Map(); // the events "send", by id
        this.arrows = [];          // {us, until, message}, one for each arrival; until is undefined without any
        this.links = [];
        this.lastLink = new Map(); // while events are read: by sender and receiver, the epoch of their last link
        for (const event of events) {
            this.read(event);
        }
        this.finish(end);
    }

    lane(name) {
        if (!this.lanes.has(name)) {
            this.lanes.set(name, new Lane(name));
            this.clients.push(this.lanes.get(name));
        }
        return this.lanes.get(name);
    }

    // Events get references to what they name. A call, a batch and a message are their events.
    read(event) {
        switch (event.event) {
        case "state":
            this.readState(event, this.lane(event.node));
            break;
        case "slot":
            this.readSlot(event, this.lane(event.node));
            break;
        case "promised":
            this.lane(event.node).promises.push(event);
            break;
        case "chosen":
            this.lane(event.node).group.choices.push(event);
            this.lane(event.node).group.chosen.set(event.slot, event);
            this.notePlace(event);
            break;
        case "lead":
            this.lane(event.node).group.addLead(event);
            break;
        case "batch":
            event.calls = event.commands.map(command => this.calls.get(command.call)).filter(Boolean);
            this.batches.set(event.batch, event);
            break;
        case "call":
            this.calls.set(event.call, Object.assign(event, {run: this, messages: [], places: []}));
            this.lane(event.node).calls.push(event);
            break;
        case "answer":
            Object.assign(this.calls.get(event.call), {answer: event, until: event.us});
            break;
        case "send":
            this.readSend(event);
            break;
        case "receive":
        case "lose":
            this.readFate(event, this.messages.get(event.id));
            break;
        case "links":
            this.links.push(event);
            break;
        case "failure":
            this.failure = event;
            break;
        default:
            break;
        }
    }

    readState(state, lane) {
        const before = lane.states[lane.states.length - 1];
        state.before = before;
        lane.states.push(state);
        if (!before || before.role !== state.role || before.ballot !== state.ballot || before.paused !== state.paused) {
            lane.roles.push(state);
        }
        if (before && before.life !== state.life) {
            lane.calls.filter(call => call.until === undefined).forEach(call => {
                call.until = state.us;
            });
        }
    }

    readSlot(record, lane) {
        const history = lane.slots.get(record.slot) || [];
        record.before = history[history.length - 1];
        lane.slots.set(record.slot, [...history, record]);
        lane.writes.push(record);
        let end = Math.max(record.slot, lane.endAt(record.us));
        while (end > 0 && !lane.recordAt(end, record.us)) {
            end--;
        }
        lane.ends.push({us: record.us, slot: end});
        if (record.batch) {
            this.notePlace(record);
        }
    }

    // Notes the slot in each call of its batch.
    notePlace({us, node, slot, batch}) {
        const group = this.lane(node).group;
        for (const call of this.batches.get(batch).calls) {
            if (!call.places.some(place => place.group === group && place.slot === slot)) {
                call.places.push({us, group, slot, batch});
            }
        }
    }

    readSend(message) {
        message.sender = this.lane(message.from);
        message.receiver = this.lane(message.to);
        message.arrivals = NONE;
        message.isHedged = message.type === "request" && (message.fields.kind & HEDGED) !== 0;
        message.calls = this.callsOf(message);
        message.isHeartbeat = message.calls.length === 0 && this.isHeartbeat(message);
        for (const call of message.calls) {
            call.messages.push(message);
        }
        this.messages.set(message.id, message);
    }

    // An acknowledgement names only a slot, and serves the calls that were last proposed there.
    callsOf({call, batch, type, fields, sender}) {
        if (call) {
            return [this.calls.get(call)];
        }
        if (batch) {
            sender.group.proposed.set(fields.slot, batch);
        }
        const slot = SLOT_FIELDS.has(type) && fields[SLOT_FIELDS.get(type)];
        const proposed = slot && this.batches.get(sender.group.proposed.get(slot));
        return proposed ? proposed.calls : NONE;
    }

    // Also counts what a chain repeats all the time: links within an epoch, and requests for leases.
    isHeartbeat({type, from, to, fields, sender, receiver}) {
        if (type === "link" || type === "linked") {
            const isRepeated = this.lastLink.get(from + to) === fields.ballot;
            this.lastLink.set(from + to, fields.ballot);
            return isRepeated;
        }
        const hasManager = sender.group && receiver.group && sender.group.isManagers !== receiver.group.isManagers;
        return HEARTBEATS.has(type) || Boolean(hasManager) || this.isScene && CHORES.has(type);
    }

    readFate(event, message) {
        event.message = message;
        if (event.event === "lose") {
            message.isLost = true;
            message.isHeartbeat = message.isHeartbeat || this.isScene && PRE_VOTES.has(message.type);
        } else {
            message.arrivals = message.arrivals === NONE ? [event.us] : [...message.arrivals, event.us];
        }
    }

    finish(end) {
        this.clients.sort((a, b) => a.name.localeCompare(b.name, "en", {numeric: true}));
        for (const message of this.messages.values()) {
            message.isCutShort = message.arrivals.length === 0 && !message.isLost && Boolean(this.failure) &&
                this.failure.us - message.us < LONGEST_DELAY && message.receiver.stateAt(this.failure.us).role !== "down";
            for (let i = 0; i === 0 || i < message.arrivals.length; i++) {
                this.arrows.push({us: message.us, until: message.arrivals[i], message});
            }
        }
        const calls = [...this.calls.values()];
        for (const call of calls) {
            call.until = call.until === undefined ? end + 1 : call.until;
        }
        const waits = calls.map(call => call.until - call.us).sort((a, b) => a - b);
        const slow = Math.max(SLOW_AT_LEAST, SLOW_TIMES_MEDIAN * (waits[waits.length >> 1] || 0));
        for (const call of calls) {
            call.isSlow = call.until - call.us >= slow;
        }
    }

    // The links that are cut, as pairs [from, to].
    cutAt(us) {
        return (latest(this.links, us) || {cut: []}).cut;
    }
}
