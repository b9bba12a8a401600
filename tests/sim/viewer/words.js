// Words for ballots, calls and messages, and a sentence for each small event. story.js tells the big ones.
/* global duration, listed, registerOf, roundOf, visible */
/* exported PROTOCOLS, ballotText, stampText, callText, outcomeText, batchText, messageName, fateText, stepSentence */
"use strict";

// Each protocol in the words of its paper, and the files that decide.
const PROTOCOLS = {
    multipaxos: {name: "MultiPaxos", ballot: "ballot", entry: "value", chosen: "chosen", votes: "promises",
        acceptor: "smr/paxos/acceptor.c", proposer: "smr/paxos/proposer.c"},
    raft: {name: "Raft", ballot: "term", entry: "entry", chosen: "committed", votes: "votes",
        acceptor: "smr/raft/acceptor.c", proposer: "smr/raft/proposer.c"},
    chain: {name: "Chain", ballot: "epoch", entry: "write", chosen: "acknowledged",
        acceptor: "smr/chain/member.c", proposer: "smr/chain/forwarder_slots.c"},
    quepaxa: {name: "QuePaxa", ballot: "ballot", entry: "proposal", chosen: "decided",
        acceptor: "smr/quepaxa/recorder.c", proposer: "smr/quepaxa/phases.c"},
};

// What a message says, from its fields, the text of its ballot and its protocol. Other types show only their fields.
const MEANINGS = {
    "ask": (_, ballot, protocol) => protocol === "quepaxa" ? "Do you miss the leader, too?" : `Would you promise me ${ballot}?`,
    "ask_vote": (_, ballot) => `Would you vote for me in ${ballot}?`,
    "asked": fields => ["Yes.", "No, I still hear a leader.", "No, catch up first.",
        "No, I gave my word to another.", "No, my log is newer than yours."][fields.verdict],
    "prepare": (fields, ballot) => `Promise me ${ballot}, and tell me what you accepted from slot ${fields.from} on.`,
    "promise": (_, ballot) => `I promise ${ballot}, and here is what I accepted.`,
    "request_vote": (fields, ballot) => `Vote for me in ${ballot}. My log ends in slot ${fields.last}.`,
    "vote": (_, ballot) => `You have my vote in ${ballot}.`,
    "accept": (fields, ballot) => `Store this in slot ${fields.slot} under ${ballot}.`,
    "accepted": fields => `Slot ${fields.slot} is on my disk.`,
    "append": fields => `Store this entry of term ${roundOf(fields.entry)} in slot ${fields.slot}.`,
    "appended": fields => `My log equals yours up to slot ${fields.slot}.`,
    "choose": fields => `All slots up to ${fields.chosen} are final.`,
    "nack": (_, ballot) => `I refuse this in ${ballot}.`,
    "heartbeat": (fields, ballot) => `I lead ${ballot}. All slots up to ${fields.chosen} are final.`,
    "heartbeat_ack": () => "I still follow you.",
    "learn": fields => `Send me the final slots from ${fields.from} on.`,
    "learned": fields => `Here are the final slots from ${fields.from} on.`,
    "release": () => "I give up my lease.",
    "succeed": () => "Please take over from me.",
    "tail_ask": () => "Tail, how much have you acknowledged?",
    "tail_tell": fields => `I have acknowledged all slots up to ${fields.chosen}.`,
    "link": fields => `I am your predecessor, and have all slots up to ${fields.last}.`,
    "linked": fields => `Pass me the slots after ${fields.last}.`,
    "record": fields => `Note this proposal for slot ${fields.slot}, in round ${fields.step >> 2}, phase ${fields.step & 3}.`,
    "recorded": fields => fields.summary === 0 ? `Slot ${fields.slot} is decided already.`
        : `In slot ${fields.slot} I hold a proposal of ${registerText(fields.summary)}.`,
    "decided": fields => `All slots up to ${fields.chosen} are decided.`,
    "barrier": () => "Which is the highest slot that you have?",
    "highest": fields => `My highest slot is ${fields.slot}.${roundOf(fields.leads) > 0 ? " I lead." : ""}`,
    "fill": fields => `Please propose in all slots up to ${fields.upto}.`,
};

// "ballot 4.1", "term 4" or "epoch 4"
function ballotText(group, ballot) {
    return `${PROTOCOLS[group.protocol].ballot} ${PROTOCOLS[group.protocol].ballot === "ballot" ? ballot : roundOf(ballot)}`;
}

function registerText(bits) {
    const {round, phase, priority, isTop} = registerOf(bits);
    return `round ${round}, phase ${phase} (priority ${isTop ? "top" : priority})`;
}

// What a slot bears beside its batch.
function stampText(group, ballot) {
    return group.protocol === "quepaxa" ? registerText(ballot) : ballotText(group, ballot);
}

function callText(call) {
    return visible([call.op, ...call.keys, ...call.value === undefined ? [] : [call.value]].join(" "));
}

function outcomeText(answer) {
    const detail = answer.reason || answer.value;
    return detail ? `${answer.outcome}: ${visible(detail)}` : answer.outcome;
}

// The step of a transaction has another operation than the call that it serves.
function batchText(run, number) {
    const commands = run.batches.get(number).commands;
    const texts = commands.slice(0, 3).map(({op, call}) => {
        const served = run.calls.get(call);
        return !served ? op : served.op === op ? callText(served) : `${op} for ${callText(served)}`;
    });
    return commands.length > 3 ? `${texts[0]} and ${commands.length - 1} more` : listed(texts) || "no-op";
}

// What stands beside its arrow.
function messageName({type, op, fields, isHedged}) {
    if (isHedged) {
        return `hedged ${op}`;
    }
    if (type === "record" || type === "recorded") {
        return `p${(fields.step || fields.asked) & 3} ${type} ${fields.slot}`;
    }
    if (type === "asked") {
        return fields.verdict === 0 ? "yes" : "no";
    }
    return op || (fields.slot ? `${type} ${fields.slot}` : type);
}

function meaning(message) {
    const {type, fields, sender, status} = message;
    const says = MEANINGS[type] &&
        MEANINGS[type](fields, fields.ballot && ballotText(sender.group, fields.ballot), sender.group.protocol);
    return says ? ` “${says}”` : status ? ` “${status}”` : "";
}

function fateText(run, message) {
    if (message.arrivals.length > 0) {
        return `It arrives after ${listed(message.arrivals.map(us => duration(us - message.us)))}.`;
    }
    if (message.isCutShort) {
        return `${message.to} has not read it when the run fails.`;
    }
    if (!message.isLost) {
        const isDown = message.receiver.stateAt(message.us).role === "down";
        return isDown ? `It is lost, because ${message.to} is down.` : `${message.to} never reads it.`;
    }
    const isCut = run.cutAt(message.us).some(([from, to]) => from === message.from && to === message.to);
    return isCut ? "It is lost, because the link is cut." : "The network loses it.";
}

function stateText(lane, {node, role, ballot, chosen, applied, before}) {
    if (!before || !lane.group) {
        return undefined;
    }
    if (role !== before.role || ballot !== before.ballot) {
        const where = roundOf(ballot) > 0 ? `, in ${ballotText(lane.group, ballot)}` : "";
        return role === "down" ? `${node} is down.` : `${node} is now ${role}${where}.`;
    }
    if (applied > before.applied) {
        return `${node} applies its log up to slot ${applied}.`;
    }
    const word = PROTOCOLS[lane.group.protocol].chosen;
    return chosen > before.chosen ? `${node} learns that all slots up to ${chosen} are ${word}.` : undefined;
}

function slotText(run, {node, slot, batch, ballot, damaged}) {
    if (!batch) {
        return `${node} ${damaged ? "can no longer read" : "no longer has"} slot ${slot}.`;
    }
    return `${node} has slot ${slot} on its disk: ${batchText(run, batch)}, ${stampText(run.lane(node).group, ballot)}.`;
}

// Raft stores its term together with its vote in that term.
function promisedText(group, {node, ballot}) {
    const what = ballotText(group, ballot);
    return `${node} has ${group.protocol === "raft" ? `${what} and its vote` : `its promise for ${what}`} on its disk.`;
}

// The text of one event; undefined if the story tells it, or if it changes nothing that the page shows.
function stepSentence(run, event) {
    switch (event.event) {
    case "send":
        return `${event.from} sends ${messageName(event)} to ${event.to}.${meaning(event)}`;
    case "receive":
        return `${event.message.to} gets ${messageName(event.message)} from ${event.message.from}.${meaning(event.message)}`;
    case "slot":
        return slotText(run, event);
    case "promised":
        return promisedText(run.lane(event.node).group, event);
    case "chosen":
        return `Slot ${event.slot} is ${PROTOCOLS[run.lane(event.node).group.protocol].chosen}: ${batchText(run, event.batch)}.`;
    case "state":
        return stateText(run.lane(event.node), event);
    case "call":
        return `${event.node} calls ${callText(event)}.`;
    case "answer":
        return `${run.calls.get(event.call).node} ends ${callText(run.calls.get(event.call))}, ${outcomeText(event)}.`;
    case "note":
        return event.node && `${event.node}: ${event.text.replace(/^says +/, "")}`;
    default:
        return undefined;
    }
}
