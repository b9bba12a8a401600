// The story of a run: one sentence for each important event, with the source file that decides it.
// Every sentence follows from the events, so it holds for any seed.
/* global PROTOCOLS, ballotText, batchText, callText, duration, latest, listed, outcomeText, roundOf, stampText */
/* exported Story */
"use strict";

const REPAIRS = /starts again|connected again|no link is cut|all faults end|has room|switched on/;
const REFUSALS = {2: "which is too far behind", 4: "whose log is older than its own"}; // by enum wire_verdict
const STRETCHES_TOLD = 3;

// By kind of event: what may make a sentence of it.
const TELLERS = new Map(Object.entries({
    fault: (story, event) => story.say(kindOf(event), noteText(event), sourceOf(event)),
    decision: (story, event) => story.say("protocol", noteText(event), sourceOf(event)),
    caption: (story, event) => story.tellCaption(event),
    failure: (story, event) => story.tellFailure(event),
    lead: (story, event) => story.tellLead(event),
    resign: (story, event) => story.tellResign(event),
    state: (story, event) => story.group && story.tellState(event),
    send: (story, event) => event.isHedged ? story.tellHedge(event) : story.group && story.tellMessage(event),
    slot: (story, event) => story.tellSlot(event),
    chosen: (story, event) => story.tellChosen(event),
    call: (story, event) => story.tellCall(event),
    answer: (story, event) => story.tellAnswer(event, story.run.calls.get(event.call)),
}));

function slotsText(first, last) {
    return first === last ? `slot ${first}` : `slots ${first} ${last === first + 1 ? "and" : "to"} ${last}`;
}

// The simulator's notes are written for a transcript: "s0.1", "its disk is full".
function noteText({node, text}) {
    const move = /^move (\d+): (\w+)$/.exec(text);
    if (move) {
        const step = move[2] === "none" ? "is through with" : `is at the step “${move[2]}” of`;
        return `Partition ${node.slice(1)} ${step} move ${move[1]} of hash slots.`;
    }
    if (node) {
        return /^(its|a|electorate) /.test(text) ? `${node}: ${text}.` : `${node} ${text}.`;
    }
    return /^[a-z]\d/.test(text) ? `${text}.` : `${text[0].toUpperCase()}${text.slice(1)}.`;
}

function kindOf({text}) {
    return text.startsWith("move ") ? "protocol" : REPAIRS.test(text) ? "repair" : "fault";
}

// The simulator also notes two decisions of the cluster, which its own files only watch.
function sourceOf({text, source}) {
    return text.startsWith("electorate ") ? "manager/electorates.c" : text.startsWith("move ") ? "server/machine/kv_move.c" : source;
}

// Names of the replicas whose disks have the same record. The recorders of QuePaxa differ in their registers.
function holdersOf(group, {slot, batch, ballot}, us) {
    return group.lanes.filter(lane => {
        const record = lane.recordAt(slot, us);
        return record && record.batch === batch && (record.ballot === ballot || group.protocol === "quepaxa");
    }).map(lane => lane.name);
}

class Story {
    constructor(run) {
        this.run = run;
        this.sentences = []; // {us, run, kind, text, source, node, slot, call}
        this.told = new Set();   // see isNews
        this.epochs = new Map(); // by group: the last one that was told
        for (const event of run.events) {
            const tell = TELLERS.get(event.event);
            if (tell && !event.isHeartbeat) {
                this.event = event;
                this.lane = event.sender || run.lanes.get(event.node);
                this.group = this.lane && this.lane.group;
                this.words = this.group && PROTOCOLS[this.group.protocol];
                tell(this, event);
            }
        }
    }

    say(kind, text, source, more) {
        const {us, node, from} = this.event;
        this.sentences.push({us, run: this.run, kind, text, source, node: node || from, ...more});
    }

    // The last election in the group of the event, or undefined.
    get lead() {
        return latest(this.group.leads, this.event.us);
    }

    // True only the first time between two elections: replicas repeat themselves until something changes.
    isNews(...topic) {
        const key = [this.group.name, this.lead && this.lead.us, ...topic].join();
        return !this.told.has(key) && Boolean(this.told.add(key));
    }

    // The logs keep the first slot in view that a caption names.
    tellCaption({text, source}) {
        const servers = this.run.groups[this.run.groups.length - 1];
        this.say("caption", text, source, {node: servers.lanes[0].name, slot: Number((/slot (\d+)/.exec(text) || [])[1])});
    }

    // The simulator's checks name a node by its index.
    tellFailure({text, source}) {
        const [index, slot] = [/\bnode (\d+)/, /\bslot (\d+)/].map(pattern => Number((pattern.exec(text) || [])[1]));
        const lane = this.run.groups.flatMap(group => group.lanes)[index];
        this.say("failure", `The run fails${lane ? ` at ${lane.name}` : ""}: ${text}`, source, lane && {node: lane.name, slot});
    }

    // --- elections ---

    tellLead({node, ballot, voters, replicas}) {
        const what = ballotText(this.group, ballot);
        if (this.group.protocol === "chain") {
            this.say("election", `${node} is the head in ${what}, and orders all writes.`, "smr/chain/forwarder_epoch.c");
            return;
        }
        if (this.group.protocol === "quepaxa") {
            this.say("election", `${node} has won enough slots in a row, up to slot ${roundOf(ballot)}, and leads ${what} without an ` +
                "election. Its proposals now have the top priority, and take one round trip.", "smr/quepaxa/hedging.c");
            return;
        }
        this.say("election", `${node} has ${this.words.votes} from ${voters.length} of ${replicas} ` +
            `${replicas === 1 ? "replica" : "replicas"} and leads ${what}.`, "smr/proposer/election.c");
        if (this.group.protocol === "raft") {
            this.tellNewerLog(voters);
        }
    }

    // Raft 5.4.1: why voters whose logs differ from the winner's gave their votes.
    tellNewerLog(voters) {
        const us = this.event.us;
        const lastOf = lane => lane.recordAt(lane.endAt(us), us) || {};
        const own = lastOf(this.lane);
        const others = voters.map(name => lastOf(this.run.lane(name))).filter(last => last.ballot && own.ballot);
        const older = others.filter(last => roundOf(last.ballot) < roundOf(own.ballot));
        const shorter = others.filter(last => last.ballot === own.ballot && last.slot < own.slot);
        const names = list => listed(list.map(last => last.node));
        if (older.length > 0) {
            this.say("protocol", `${names(older)} may vote for ${own.node}: its log ends in a later term, ` +
                "and that counts before the length of a log.", this.words.acceptor, {slot: own.slot});
        } else if (shorter.length > 0) {
            this.say("protocol", `${names(shorter)} may vote for ${own.node}: its log ends in the same term, ` +
                "and is longer.", this.words.acceptor, {slot: own.slot});
        }
    }

    tellResign({node, ballot}) {
        if (this.group.protocol !== "chain") { // a head stops for a moment at every new epoch
            this.say("protocol", `${node} stops leading ${ballotText(this.group, ballot)}.`, "smr/proposer/proposer.c");
            this.tellUnconfirmed();
        }
    }

    tellState({node, role, ballot, chain, epoch, before}) {
        const was = before ? before.role : role;
        if (role === "candidate" && was !== role) {
            this.say("protocol", `${node} stands for election in ${ballotText(this.group, ballot)}.`, "smr/proposer/election.c");
        }
        if (["down", "starting"].includes(role) && (was === "leader" || was === "head")) {
            this.tellUnconfirmed();
        }
        if (chain && epoch > (this.epochs.get(this.group) || 0)) {
            this.epochs.set(this.group, epoch);
            this.say("protocol", `The managers have made the chain ${chain.join(" → ")} for epoch ${epoch}.`, "manager/oracle.c");
        }
    }

    tellMessage({type, from, to, fields, batch}) {
        if ((type === "ask" || type === "ask_vote") && this.isNews("asks", from)) {
            const question = this.group.protocol === "quepaxa" ? "miss one, too" : "would vote for it";
            this.say("protocol", `${from} has no leader, and asks the others whether they ${question}.`, "smr/proposer/election.c");
        } else if (type === "asked" && REFUSALS[fields.verdict] && this.isNews("refuses", from, to)) {
            this.say("protocol", `${from} will not vote for ${to}, ${REFUSALS[fields.verdict]}.`, this.words.acceptor);
        } else if (type === "succeed" && this.isNews("hands over")) {
            this.say("protocol", `${from} asks ${to} to take over.`, "smr/proposer/handover.c");
        } else if (type === "accept" && this.group.protocol === "multipaxos") {
            this.tellProposedAgain(fields, batch);
        } else if (type === "record" && fields.priority === 0 && this.isNews("proposes", from)) {
            this.say("protocol", `${from} proposes in slot ${fields.slot} without the top priority. So the recorders draw random ` +
                "ones, and a decision takes three round trips or more.", this.words.proposer, {slot: fields.slot});
        }
    }

    tellHedge({from, to, receiver}) {
        this.group = receiver.group;
        if (this.lead && this.isNews("hedges", from)) {
            this.say("protocol", `${from} gets no answer from a leader, and sends a hedged call to ${to}.`, "client/core/core_hedge.c");
        }
    }

    // --- logs ---

    tellProposedAgain({slot, ballot}, batch) {
        const old = this.group.lanes.map(lane => lane.recordAt(slot, this.event.us))
            .find(record => record && record.batch === batch && roundOf(record.ballot) < roundOf(ballot));
        if (old && this.isNews("proposes again")) {
            this.say("protocol", `A promise reported ${batchText(this.run, batch)} in slot ${slot} from ballot ${old.ballot}, ` +
                `so ${this.lane.name} must propose it again under ballot ${ballot}.`, this.words.proposer, {slot});
        }
    }

    // What a leader that ends has on its disk beyond the chosen slots, in stretches of equal ballot and holders.
    tellUnconfirmed() {
        const us = this.event.us;
        const stretches = [];
        for (let slot = this.group.chosenAt(us) + 1; slot <= this.lane.endAt(us); slot++) {
            const record = this.lane.recordAt(slot, us);
            const where = record && record.batch &&
                `of ${stampText(this.group, record.ballot)} unconfirmed, on ${listed(holdersOf(this.group, record, us))}`;
            const last = stretches[stretches.length - 1];
            if (last && last.where === where) {
                last.last = slot;
            } else {
                stretches.push({first: slot, last: slot, where});
            }
        }
        for (const {first, last, where} of stretches.filter(stretch => stretch.where).slice(0, STRETCHES_TOLD)) {
            this.say("protocol", `${this.lane.name} leaves ${slotsText(first, last)} ${where}${where.includes(" and ") ? "" : " only"}.`,
                this.words.proposer, {slot: first});
        }
    }

    tellSlot(record) {
        const {us, node, before} = record;
        const isLost = before && before.batch && before.batch !== record.batch && !record.damaged;
        const state = this.lane.stateAt(us);
        const mayBeAnotherDisk = ["down", "starting"].includes(state.role) ||
            state.us === us && state.before && state.before.life !== state.life;
        if (isLost && !mayBeAnotherDisk && this.isNews("loses", node, us)) {
            this.tellReplaced(record);
        }
        if (this.group.protocol === "raft" && record.batch && this.lead) {
            this.tellOldTerm(record);
        }
    }

    tellReplaced({us, node, slot, ballot, before}) {
        let last = slot;
        const isLost = record => record && record.us === us && record.before && record.before.batch &&
            record.before.batch !== record.batch;
        while (isLost(latest(this.lane.slots.get(last + 1) || [], us))) {
            last++;
        }
        const lost = `${batchText(this.run, before.batch)} of ${stampText(this.group, before.ballot)}`;
        const text = ballot ? `replaces ${lost} in slot ${slot} by the ${this.words.entry} of ${stampText(this.group, ballot)}`
            : `no longer has ${lost} in slot ${slot}`;
        // Only Raft drops all that follows a conflict. The others decide each slot by itself.
        const rest = this.group.protocol === "raft" ? "and drops" : "and the same happens in";
        this.say("protocol", `${node} ${text}${last > slot ? `, ${rest} ${slotsText(slot + 1, last)}` : ""}.`,
            this.words.acceptor, {slot});
    }

    isOnMajority(record) {
        return 2 * holdersOf(this.group, record, this.event.us).length > this.lead.replicas;
    }

    // Raft 5.4.2, figure 8.
    tellOldTerm(record) {
        const {us, slot, ballot} = record;
        const {node, ballot: own} = this.lead;
        if (roundOf(ballot) < roundOf(own) && slot > this.group.chosenAt(us) && this.isOnMajority(record) &&
            this.run.lane(node).stateAt(us).role === "leader" && this.isNews("old term")) {
            this.say("protocol", `Slot ${slot} of term ${roundOf(ballot)} is on a majority now, but that does not commit ` +
                `it: ${node} may count replicas only for entries of its own term ${roundOf(own)}.`, this.words.proposer, {slot});
        }
    }

    tellChosen({us, slot, batch}) {
        if (!this.lead || this.group.protocol === "quepaxa" || !this.isNews("chosen")) { // QuePaxa decides under no leader
            return;
        }
        const hasOwnEntry = this.group.protocol === "raft" && this.group.lanes.some(lane => {
            const [first, last] = [lane.recordAt(slot, us), lane.recordAt(lane.endAt(us), us)];
            return first && first.ballot !== this.lead.ballot && last && last.slot > slot &&
                last.ballot === this.lead.ballot && this.isOnMajority(last);
        });
        const reason = hasOwnEntry ? `, because a later entry of term ${roundOf(this.lead.ballot)} is on a majority` : "";
        this.say("protocol", `Slot ${slot} (${batchText(this.run, batch)}) is the first to be ${this.words.chosen} ` +
            `under ${this.lead.node}${reason}.`, this.words.proposer, {slot});
    }

    // --- calls ---

    tellCall(call) {
        if (call.isSlow) {
            const wait = call.answer ? `will wait ${duration(call.until - call.us)}` : "will get no answer";
            this.say("slow", `${call.node} calls ${callText(call)}, and ${wait}.`, "client/core/core_request.c", {call});
        }
    }

    tellAnswer(answer, call) {
        if (call.isSlow) {
            this.say("protocol", `${call.node} ends ${callText(call)} after ${duration(answer.us - call.us)}, ` +
                `${outcomeText(answer)}.`, "client/core/core_reply.c", {node: call.node});
        }
    }
}
