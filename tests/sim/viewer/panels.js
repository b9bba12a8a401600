// Draws the words: the caption of each run, and the lists of sentences, calls and messages below.
/* global PROTOCOLS, SIGNS, callText, countUpTo, duration, fateText, html, messageName, outcomeText, refill, seconds,
   sourced, stepSentence */
/* exported captionLines, Panels */
"use strict";

const CAPTION_LINES = 3;
const LIST_REACH = 40;    // items before and after the present that a list holds
const DETAILS_LISTED = 80;

// A scene's caption has its number in place of a sign.
function sign({kind, number}) {
    return html("span", {"class": `sign ${number ? "number" : kind}`, "aria-hidden": !number}, number || SIGNS[kind] || "");
}

// The sentences of this moment. If there are none: the last one before it, and the small events of this moment.
function captionLines(run, view) {
    const atNow = list => list.slice(countUpTo(list, view.now - 1), countUpTo(list, view.now));
    const line = (sentence, kind) => html("p", {"class": kind}, sign(sentence), " ", ...sourced(sentence));
    if (atNow(run.story).length > 0) {
        return atNow(run.story).map(sentence => line(sentence, "present"));
    }
    const earlier = run.story[countUpTo(run.story, view.now) - 1];
    const steps = atNow(run.events).filter(event => view.shows(event)).map(event => stepSentence(run, event)).filter(Boolean);
    return [...earlier ? [line({...earlier, text: `${duration(view.now - earlier.us)} ago: ${earlier.text}`}, "earlier")] : [],
        ...steps.slice(0, CAPTION_LINES - 1).map((text, i) => html("p", {"class": "present"},
            i === CAPTION_LINES - 2 && steps.length > i + 1 ? `${text} (and ${steps.length - i - 1} more)` : text))];
}

class Panels {
    // story and calls: of all runs, by time.
    constructor(runs, story, calls, actions) {
        Object.assign(this, {runs, story, calls, actions});
        this.drawn = new Map(); // by a list's id: what it was last drawn from
    }

    prefix(run) {
        return this.runs.length > 1 && !run.isScene && html("b", {}, `${PROTOCOLS[run.protocol].name}: `);
    }

    // Draws the items around the present, if `state` has changed, and scrolls to the present.
    drawList(id, items, now, state, content) {
        const count = countUpTo(items, now);
        if (this.drawn.get(id) === `${count} ${state}`) {
            return;
        }
        this.drawn.set(id, `${count} ${state}`);
        const list = document.getElementById(id);
        const first = Math.max(0, count - LIST_REACH);
        refill(list, items.slice(first, count + LIST_REACH).map((item, i) => {
            const button = content(item);
            button.dataset.key = first + i;
            button.classList.toggle("later", first + i >= count);
            button.setAttribute("aria-current", first + i < count && item.us === items[count - 1].us);
            return html("li", {}, button);
        }));
        this.scrolls.push([list, list.children[count - 1 - first]]);
    }

    sentenceButton(sentence) {
        return html("button", {click: () => this.actions.goTo(sentence)}, html("time", {}, seconds(sentence.us)),
            sign(sentence), html("span", {}, this.prefix(sentence.run), ...sourced(sentence)));
    }

    callButton(call, view) {
        const outcome = call.answer ? `${outcomeText(call.answer)}, ${duration(call.until - call.us)}` : "no answer";
        return html("button", {"class": call === view.call ? "lit" : "", "click": () => this.actions.goTo({us: call.us, call})},
            html("time", {}, seconds(call.us)), sign({kind: call.isSlow ? "slow" : ""}),
            html("span", {}, this.prefix(call.run), `${call.node} ${callText(call)} `, html("code", {}, outcome)));
    }

    entry(key, us, view, text, click) {
        return html("li", {}, html("button", {"class": us > view.now ? "later" : "", "data-key": key, click},
            html("time", {}, seconds(us)), html("span", {}, ...text)));
    }

    messageEntry(run, message, view, click) {
        const text = `${message.from} → ${message.to} ${messageName(message)}`;
        return this.entry(`${run.protocol} ${message.id}`, message.us, view,
            [this.prefix(run), text, message.status && `: ${message.status}`,
                message.arrivals.length === 0 && !message.isCutShort && " ✕"], click);
    }

    callDetails(call, view) {
        const places = call.places.map(({us, group, slot, batch}) => {
            const chosen = group.chosen.get(slot);
            const fate = !chosen ? "unconfirmed" : chosen.batch === batch ? PROTOCOLS[group.protocol].chosen : "another entry won";
            const {op} = call.run.batches.get(batch).commands.find(command => command.call === call.call);
            const when = chosen && chosen.batch === batch ? chosen.us : us;
            return this.entry(`${group.name} ${slot}`, when, view, [html("b", {}, `${op} in slot ${slot} of ${group.name}: ${fate}`)],
                () => this.actions.goTo({us: when, call}));
        });
        const messages = call.messages.slice(0, DETAILS_LISTED)
            .map(message => this.messageEntry(call.run, message, view, () => this.actions.goTo({us: message.us, call})));
        const rest = call.messages.length - messages.length;
        return [`${call.node} ${callText(call)}`, [...places, ...places.length ? [] : [this.remark("This call is in no slot of a log.")],
            ...messages, ...rest > 0 ? [this.remark(`And ${rest} more messages.`)] : []]];
    }

    remark(...text) {
        return html("li", {}, html("p", {}, ...text));
    }

    messageDetails(message) {
        const run = this.runs.find(({messages}) => messages.get(message.id) === message);
        const fields = Object.entries(message.fields).map(([name, value]) => `${name}=${value}`).join(" ");
        return [`Message ${messageName(message)}`, [this.remark(stepSentence(run, message)), this.remark(fateText(run, message)),
            this.remark(html("code", {}, fields)),
            ...message.calls.map(call => this.entry(`call ${call.call}`, call.us, {now: call.us},
                [`It serves ${call.node} ${callText(call)}`], () => this.actions.choose({call})))]];
    }

    flightDetails(view) {
        const flying = this.runs.flatMap(run => run.arrows
            .filter(({us, until, message}) => us <= view.now && view.now < until && view.shows(message))
            .map(({message}) => ({run, message})));
        const entries = flying.slice(0, DETAILS_LISTED)
            .map(({run, message}) => this.messageEntry(run, message, view, () => this.actions.choose({message})));
        return [`In flight: ${flying.length}`, entries.length ? entries : [this.remark("Click a call, a slot or an arrow to follow it.")]];
    }

    draw(view) {
        this.scrolls = [];
        this.drawList("story", this.story, view.now, "", sentence => this.sentenceButton(sentence));
        this.drawList("calls", this.calls, view.now, this.calls.indexOf(view.call), call => this.callButton(call, view));
        const [title, entries] = view.message ? this.messageDetails(view.message)
            : view.call ? this.callDetails(view.call, view) : this.flightDetails(view);
        document.getElementById("details-title").textContent = title;
        refill(document.getElementById("details"), entries);
        for (const [list, item] of this.scrolls) { // last, so that the browser lays the page out only once
            list.scrollTop = item ? item.offsetTop - list.clientHeight / 3 : 0;
        }
    }
}
