// Draws the time line of one run, and the overview of all runs. Each frame draws only what is in view,
// and all arrows of one kind are one path, so the cost of a frame hardly depends on the length of the run.
/* global PROTOCOLS, SECOND, SIGNS, ballotText, callText, countUpTo, messageName, svg */
/* exported Timeline, Overview */
"use strict";

const ARROWS_DRAWN = 500;  // at most; more would be a solid block anyway
const ARROWS_LABELLED = 70;
const LOST_LENGTH = 16;    // pixels of time that the arrow of a lost message covers
const WRITES_SPAN = SECOND / 4; // in a wider view, the marks of disk writes would cover the lanes
const CLICK_REACH = 7;     // pixels
const TEXT_HEIGHT = 13;    // pixels
const MARK_WIDTH = 18;
const DOT_RADIUS = 4.5;
const BAND_TEXT_PLACES = [10, 25, 40, 55, 70]; // pixels from the beginning of the band
const VOTES = new Set(["ask", "ask_vote", "asked", "prepare", "promise", "request_vote", "vote"]);
const MARKED = ["slow", "repair", "election", "fault", "failure"]; // the last one is on top
const BANDED = new Set(["leader", "head", "tail", "candidate", "down", "outside"]);

const ruler = document.createElement("canvas").getContext("2d");
ruler.font = "10px system-ui, sans-serif"; // as "svg text" in page.css

function box(x, y, width, height) {
    return `M${x.toFixed(1)} ${y}h${width.toFixed(1)}v${height}h${(-width).toFixed(1)}z`;
}

// A line that ends in a head, in a cross if its message is lost, or in nothing if the run fails first.
function arrowPath({x1, y1, x2, y2, arrives, message}) {
    const line = `M${x1.toFixed(1)} ${y1}L${x2.toFixed(1)} ${y2}`;
    if (!arrives) {
        return message.isCutShort ? line : `${line}m-3 -3l6 6m0 -6l-6 6`;
    }
    const angle = Math.atan2(y2 - y1, x2 - x1);
    const barb = turn => `${(x2 - 6 * Math.cos(angle + turn)).toFixed(1)} ${(y2 - 6 * Math.sin(angle + turn)).toFixed(1)}`;
    return `${line}M${barb(0.4)}L${x2.toFixed(1)} ${y2}L${barb(-0.4)}`;
}

// True for one message in `stride`, and for the same ones in every frame. The factor scatters regular traffic.
function isSampled({id}, stride) {
    return (Math.imul(id, 0x9e3779b1) >>> 16) % stride === 0;
}

function distanceToLine(x, y, {x1, y1, x2, y2}) {
    const part = ((x - x1) * (x2 - x1) + (y - y1) * (y2 - y1)) / ((x2 - x1) ** 2 + (y2 - y1) ** 2 || 1);
    const within = Math.max(0, Math.min(1, part));
    return Math.hypot(x - x1 - within * (x2 - x1), y - y1 - within * (y2 - y1));
}

// The times of grid lines, at least 90 pixels apart: multiples of 1, 2 or 5 times a power of ten.
function ticks(left, right, width) {
    const least = (right - left) * 90 / width;
    const power = 10 ** Math.floor(Math.log10(least));
    const step = [1, 2, 5, 10].map(factor => factor * power).find(size => size >= least);
    const digits = Math.max(0, Math.ceil(Math.log10(SECOND / step)));
    const found = [];
    for (let us = Math.max(0, Math.ceil(left / step)) * step; us <= right; us += step) {
        found.push({us, text: `${(us / SECOND).toFixed(digits)} s`});
    }
    return found;
}

// Signs for the sentences, of which each needs some pixels of its row to itself.
function marks(sentences, xOf, yOf) {
    const taken = new Set();
    return MARKED.flatMap(kind => sentences.filter(sentence => sentence.kind === kind)).flatMap(sentence => {
        const [x, y] = [xOf(sentence.us), yOf(sentence)];
        const place = `${sentence.kind} ${Math.round(x / 8)} ${y}`;
        if (taken.has(place)) {
            return [];
        }
        taken.add(place);
        return [svg("text", {x, y, "class": `mark ${sentence.kind}`}, SIGNS[sentence.kind], svg("title", {}, sentence.text))];
    });
}

class Timeline {
    // rows: from layOut in logs.js.
    constructor(run, rows) {
        this.run = run;
        this.rows = rows.filter(row => row.lane);
        this.middles = new Map(this.rows.map(row => [row.lane, row.top + row.height / 2]));
        this.height = rows[rows.length - 1].top + rows[rows.length - 1].height;
        this.element = svg("svg", {"class": "timeline", "height": this.height, "role": "img",
            "aria-label": "Time line with a lane for each node. The lists below say the same in words."});
        this.lines = [];
    }

    x(us) {
        return (us - this.left) * this.width / (this.right - this.left);
    }

    timeAt(x) {
        return this.left + x * (this.right - this.left) / this.width;
    }

    // The message whose arrow is at that point, or else the call whose bar is.
    pick(x, y) {
        const near = this.lines.map(line => ({line, distance: distanceToLine(x, y, line)}))
            .filter(({distance}) => distance <= CLICK_REACH).sort((a, b) => a.distance - b.distance);
        if (near.length > 0) {
            return {message: near[0].line.message};
        }
        const row = this.rows.find(({lane}) => Math.abs(this.middles.get(lane) - y) <= CLICK_REACH);
        return {call: row && row.lane.calls.find(call => this.x(call.us) <= x && x <= this.x(call.until))};
    }

    draw(view, width) {
        this.width = width;
        this.left = view.now - view.cursorPlace * view.span;
        this.right = this.left + view.span;
        const cursor = this.x(view.now);
        const all = this.run.sentences;
        const shown = all.slice(countUpTo(all, this.left), countUpTo(all, this.run.isScene ? view.now : this.right));
        const signs = marks(shown, us => this.x(us), ({node}) => (this.middles.get(this.run.lanes.get(node)) || 16) + 5);
        this.taken = signs.map(sign => ({x: sign.getAttribute("x") - MARK_WIDTH / 2, y: sign.getAttribute("y") - 5,
            width: MARK_WIDTH, height: MARK_WIDTH + 2}));
        this.taken.push({x: cursor - DOT_RADIUS, y: 0, width: 2 * DOT_RADIUS, height: Infinity});
        this.element.replaceChildren(
            ...this.rows.filter(row => row.isOdd).map(row => svg("rect", {"class": "stripe", "y": row.top, width, "height": row.height})),
            ...this.grid(),
            ...this.rows.flatMap(({lane}) => lane.group ? this.replicaLane(lane) : this.clientLane(lane, view)),
            this.arrows(view),
            svg("rect", {"class": "future", "x": cursor + 8, "y": 16, width, "height": this.height}),
            svg("path", {"class": "cursor", "d": `M${cursor} 16V${this.height}`}),
            ...this.dots(cursor),
            ...signs);
    }

    // The text at the first of the places where it covers no other text, or "".
    // places(width) lists them as {x, y}: its left end and its middle.
    place(text, places, kind) {
        const width = ruler.measureText(text).width + 4;
        const isFree = ({x, y}) => x >= 0 && x + width <= this.width && this.taken.every(other =>
            x >= other.x + other.width || other.x >= x + width || 2 * Math.abs(other.y - y) >= other.height + TEXT_HEIGHT);
        const found = places(width).find(isFree);
        if (!found) {
            return "";
        }
        this.taken.push({...found, width, height: TEXT_HEIGHT});
        return svg("text", {"class": kind, "x": found.x + 2, "y": found.y + 3.5}, text);
    }

    grid() {
        const found = ticks(this.left, this.right, this.width);
        return [svg("path", {"class": "grid", "d": found.map(({us}) => `M${this.x(us)} 4V${this.height}`).join("")}),
            ...found.map(({us, text}) => svg("text", {"class": "tick", "x": this.x(us) + 3, "y": 13}, text))];
    }

    // The part of the width that a stretch of time covers, as [x, width].
    extent(from, until) {
        const x = Math.max(-2, this.x(from));
        return [x, Math.max(1, Math.min(this.width + 2, this.x(until)) - x)];
    }

    // Returns the x of each mark for these writes to a disk, and keeps texts away from there.
    diskPlaces(events, y, size) {
        const shown = this.right - this.left > WRITES_SPAN ? []
            : events.slice(countUpTo(events, this.left), countUpTo(events, this.right));
        const places = [...new Set(shown.map(({us}) => Math.round(this.x(us) / 2) * 2))];
        this.taken.push(...places.map(x => ({x: x - size / 2, y, width: size, height: size})));
        return places;
    }

    replicaLane(lane) {
        const y = this.middles.get(lane);
        const parts = [svg("path", {"class": "lane", "d": `M0 ${y}H${this.width}`})];
        const [writes, promises] = [this.diskPlaces(lane.writes, y, 5), this.diskPlaces(lane.promises, y, 12)];
        for (let i = Math.max(0, countUpTo(lane.roles, this.left) - 1); i < countUpTo(lane.roles, this.right); i++) {
            const {us, role, ballot, paused} = lane.roles[i];
            const [x, width] = this.extent(us, i + 1 < lane.roles.length ? lane.roles[i + 1].us : this.right);
            if (paused || BANDED.has(role)) {
                const text = paused ? "paused" : role === "down" ? role : `${role}, ${ballotText(lane.group, ballot)}`;
                parts.push(svg("rect", {"class": `band ${paused ? "paused" : role}`, x, "y": y - 7, width, "height": 14, "rx": 3,
                    "style": `--hue: ${lane.group.hueOf(ballot)}`}),
                this.place(text, needed => BAND_TEXT_PLACES.filter(by => by + needed <= width).map(by => ({x: x + by, y}))));
            }
        }
        return [...parts, svg("path", {"class": "writes", "d": writes.map(x => box(x - 2.5, y - 2.5, 5, 5)).join("")}),
            svg("path", {"class": "promises", "d": promises.map(x => `M${x - 6} ${y}l6 -6l6 6l-6 6z`).join("")})];
    }

    clientLane(lane, view) {
        const y = this.middles.get(lane);
        const calls = lane.calls.filter(call => call.us <= this.right && call.until >= this.left);
        const busy = []; // calls that overlap or nearly touch share one bar
        for (const {us, until} of calls) {
            const last = busy[busy.length - 1];
            if (last && this.x(us) < this.x(last.until) + 1) {
                last.until = Math.max(last.until, until);
            } else {
                busy.push({us, until});
            }
        }
        const bar = call => box(this.extent(call.us, call.until)[0], y - 7, this.extent(call.us, call.until)[1], 14);
        const labels = calls.map(call => {
            const [x, width] = this.extent(call.us, call.until);
            return width > 50 ? this.place(callText(call), () => [{x: x + 10, y}]) : "";
        });
        return [svg("path", {"class": "lane", "d": `M0 ${y}H${this.width}`}),
            svg("path", {"class": "calls", "d": busy.map(bar).join("")}),
            svg("path", {"class": "calls lit", "d": calls.filter(call => call === view.call).map(bar).join("")}), ...labels];
    }

    lineOf({us, until, message}, view) {
        const [y1, y2] = [this.middles.get(message.sender), this.middles.get(message.receiver)];
        const arrives = until !== undefined;
        const isLit = message === view.message || message.calls.includes(view.call);
        const kind = isLit ? "lit" : !arrives && !message.isCutShort ? "lost" : message.isHeartbeat ? "heartbeat"
            : VOTES.has(message.type) ? "vote" : message.sender.group && message.receiver.group ? "peer" : "client";
        return {message, arrives, kind, x1: this.x(us), y1, x2: arrives ? this.x(until) : this.x(us) + LOST_LENGTH,
            y2: arrives ? y2 : y2 - Math.sign(y2 - y1) * 11};
    }

    arrows(view) {
        const inView = this.run.arrows.filter(({us, until, message}) => us <= this.right && (until || us) >= this.left &&
            (view.heartbeats || !message.isHeartbeat));
        const stride = 2 ** Math.max(0, Math.ceil(Math.log2(inView.length / ARROWS_DRAWN)));
        this.lines = inView.filter(({message}) => isSampled(message, stride) || message.calls.includes(view.call))
            .map(arrow => this.lineOf(arrow, view));
        const paths = ["heartbeat", "peer", "client", "vote", "lost", "lit"].map(kind => svg("path",
            {"class": `arrows ${kind}`, "d": this.lines.filter(line => line.kind === kind).map(arrowPath).join("")}));
        const hint = stride > 1 && svg("text", {"class": "label", "x": this.width - 225, "y": this.height - 3},
            `About 1 message in ${stride}; zoom in to see all`);
        return svg("g", {"class": view.call && view.call.run === this.run ? "dimmed" : ""}, ...paths, ...this.labels(), hint);
    }

    // Names on the arrows, between two lanes, where there is room. Messages of one type that leave together share one.
    labels() {
        const lines = this.lines.length <= ARROWS_LABELLED ? this.lines : this.lines.filter(line => line.kind === "lit");
        const bundles = new Map();
        for (const line of lines.slice(0, ARROWS_LABELLED)) {
            const key = `${line.message.from} ${line.message.us} ${line.message.type}`;
            bundles.set(key, [...bundles.get(key) || [], line]);
        }
        return [...bundles.values()].map(bundle => {
            const arrived = bundle.filter(line => line.kind !== "lost");
            return arrived.length > 0 ? this.label(arrived, "label") : this.label(bundle, "label fault");
        });
    }

    // "accept 5, 6"
    label(lines, kind) {
        const slots = [...new Set(lines.map(({message}) => message.fields.slot))].slice(1);
        const text = [messageName(lines[0].message), ...slots.length > 2 ? ["…"] : slots].join(", ");
        const points = lines.flatMap(({message, x1, y1, x2, y2}) => this.rows.map(row => row.top)
            .filter(y => (y - y1) * (y - this.middles.get(message.receiver)) < 0).sort((a, b) => Math.abs(a - y1) - Math.abs(b - y1))
            .flatMap(y => [y, y - 7, y + 7]).map(y => ({x: x1 + (x2 - x1) * (y - y1) / (y2 - y1), y})));
        return this.place(text, width => [-width / 2, -width - 2, 2].flatMap(by => points.map(({x, y}) => ({x: x + by, y}))), kind);
    }

    // A message in flight is where its arrow crosses the cursor.
    dots(cursor) {
        return this.lines.filter(({arrives, x1, x2}) => arrives && x1 <= cursor && cursor < x2).slice(0, ARROWS_LABELLED)
            .map(({x1, y1, x2, y2}) => svg("circle",
                {"class": "flying", "r": DOT_RADIUS, "cx": cursor, "cy": y1 + (y2 - y1) * (cursor - x1) / (x2 - x1)}));
    }
}

// The whole time on the page: a row for each run, with the leaders of its first partition.
class Overview {
    constructor(element, runs, first, last) {
        Object.assign(this, {element, runs, first, last, rowHeight: runs.length > 1 ? 18 : 30});
        this.margin = runs.length > 1 ? 80 : 8; // on the left, for the names of the protocols
        this.height = runs.length * this.rowHeight + 14;
        this.window = svg("rect", {"class": "window", "height": this.height});
        this.cursor = svg("path", {"class": "cursor"});
        element.setAttribute("height", this.height);
    }

    x(us) {
        return this.margin + (Math.max(us, this.first) - this.first) * this.width / (this.last - this.first || 1);
    }

    timeAt(x) {
        return this.first + (x - this.margin) * (this.last - this.first) / this.width;
    }

    leaders(run, y) {
        const group = run.groups.find(({isManagers}) => !isManagers);
        return group.lanes.flatMap(lane => lane.roles.flatMap(({us, role, ballot}, i) => {
            const [x, end] = [this.x(us), this.x(i + 1 < lane.roles.length ? lane.roles[i + 1].us : this.last)];
            return role !== "leader" && role !== "head" || end === x ? [] : [
                svg("rect", {"class": "band", x, y, "width": end - x, "height": 13, "rx": 3, "style": `--hue: ${group.hueOf(ballot)}`}),
                end - x > 45 ? svg("text", {x: x + 11, y: y + 10}, lane.name) : ""];
        }));
    }

    layOut() {
        this.width = this.element.getBoundingClientRect().width - this.margin - 32;
        const rows = this.runs.flatMap((run, i) => {
            const y = (i + 1) * this.rowHeight - 14;
            return [...this.leaders(run, y), this.runs.length > 1 ? svg("text", {x: 8, y: y + 10}, PROTOCOLS[run.protocol].name) : "",
                ...marks(run.sentences, us => this.x(us), ({kind}) => this.runs.length > 1 || kind === "election" ? y + 11 : y - 3)];
        });
        const times = ticks(this.first, this.last, this.width).filter(({us}) => this.x(us) < this.width)
            .map(({us, text}) => svg("text", {"class": "tick", "x": this.x(us) - 1, "y": this.height - 3}, `╵${text}`));
        this.element.replaceChildren(...rows, ...times, this.window, this.cursor);
    }

    draw(view) {
        const left = this.x(view.now - view.cursorPlace * view.span);
        this.window.setAttribute("x", left);
        this.window.setAttribute("width", this.x(view.now + (1 - view.cursorPlace) * view.span) - left);
        this.cursor.setAttribute("d", `M${this.x(view.now)} 0V${this.height}`);
    }
}
