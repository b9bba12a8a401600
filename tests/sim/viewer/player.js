// Holds the moment that the page shows, and changes it by keys, buttons, the pointer, the address and playing.
/* global MS, Overview, PROTOCOLS, Panels, Run, SECOND, SIGNS, SLOT_WIDTH, Story, Timeline, captionLines, clamp, countUpTo,
   duration, html, layOut, logRows, nameRows, refill, seconds, sourced, stepSentence */
"use strict";

const FIRST_SPAN = 12 * MS;  // an election or a few writes fit
const SCENE_SPAN = 10 * MS;
const CURSOR_PLACE = 0.62;   // of the width
const SCENE_CURSOR_PLACE = 0.82; // a caption tells what has just happened
const COMPARING_SPAN = 4 * SECOND;
const LEAST_SPAN = 200;
const PLAY_SECONDS = 3;      // in which the time in view passes
const WORDS_EVERY_MS = 100;  // in motion, only the time line is drawn in every frame
const DRAG_LEAST = 4;        // pixels; less is a click
const ADDRESS_DELAY_MS = 150; // browsers limit how often a page may change its address

// What one can jump to: the key, the button's text, and which sentences count.
const JUMPS = {
    sentence: {key: "n", label: "Story", counts: () => true},
    fault: {key: "f", label: `${SIGNS.fault} Fault`, counts: ({kind}) => kind === "fault" || kind === "repair"},
    election: {key: "e", label: `${SIGNS.election} Election`, counts: ({kind}) => kind === "election"},
    slow: {key: "s", label: `${SIGNS.slow} Slow call`, counts: ({kind}) => kind === "slow"},
};
const KEYS = {" ": "play", "ArrowRight": "next-step", "ArrowLeft": "previous-step", "+": "zoom-in", "=": "zoom-in",
    "-": "zoom-out", "h": "heartbeats", "t": "theme", "?": "help", "Home": "first", "End": "last", "Escape": "clear",
    "[": "earlier-slots", "]": "later-slots"};

function byId(id) {
    return document.getElementById(id);
}

function byTime(lists) {
    return lists.flat().sort((a, b) => a.us - b.us);
}

// Calls dragged(x, moved) while the pointer is down, and clicked(x, y) if it never moved.
function followPointer(element, dragged, clicked) {
    let last, hasMoved;
    element.addEventListener("pointerdown", event => {
        element.setPointerCapture(event.pointerId);
        [last, hasMoved] = [event.clientX, false];
    });
    element.addEventListener("pointermove", event => {
        if (element.hasPointerCapture(event.pointerId) && (hasMoved || Math.abs(event.clientX - last) >= DRAG_LEAST)) {
            dragged(event.clientX - element.getBoundingClientRect().left, event.clientX - last);
            [last, hasMoved] = [event.clientX, true];
        }
    });
    element.addEventListener("pointerup", event => {
        const {left, top} = element.getBoundingClientRect();
        if (hasMoved === false && event.button === 0) {
            clicked(event.clientX - left, event.clientY - top);
        }
        hasMoved = undefined;
    });
}

class Player {
    // data: as page.py writes it.
    constructor(data) {
        Object.assign(this, {first: data.first, last: data.last, isScene: Boolean(data.scene)});
        this.runs = data.runs.map(events => new Run(events, data.last, this.isScene));
        for (const run of this.runs) {
            run.sentences = new Story(run).sentences.filter(({us}) => this.first <= us && us <= this.last);
            run.story = run.sentences.filter(({kind}) => (kind === "caption") === this.isScene);
        }
        this.story = byTime(this.runs.map(run => run.story));
        if (this.isScene) {
            this.story.forEach((caption, i) => Object.assign(caption, {number: `${i + 1}/${this.story.length}`}));
        }
        const sentences = byTime(this.runs.map(run => run.sentences));
        this.calls = byTime(this.runs.map(run => [...run.calls.values()].filter(call => call.until >= this.first)));
        this.targets = Object.fromEntries(Object.entries(JUMPS).map(([name, {counts}]) => [name, sentences.filter(counts)]));
        this.targets.sentence = this.story;
        this.targets.call = this.calls.filter(call => call.us >= this.first).map(call => ({us: call.us, call}));
        this.view = {
            slotShift: 0,
            cursorPlace: this.isScene ? SCENE_CURSOR_PLACE : CURSOR_PLACE,
            shows: event => this.view.heartbeats || !(event.message || event).isHeartbeat,
        };
        this.overview = new Overview(byId("overview"), this.runs, this.first, this.last);
        this.panels = new Panels(this.runs, this.story, this.calls, this);
        this.stages = this.runs.map(run => this.addStage(run));
        this.addTexts(data);
        this.addButtons();
        this.listen();
        this.readAddress(location.href);
        this.resize();
    }

    // --- building the page ---

    addStage(run) {
        const rows = layOut(run, this.isScene || this.runs.length === 1);
        const timeline = new Timeline(run, rows);
        const stage = {run, rows, timeline, caption: html("div", {}), names: html("div", {"class": "names"}),
            logs: html("div", {"class": "logs"})};
        stage.element = byId("runs").appendChild(html("section", {"class": "run", "data-protocol": run.protocol},
            html("div", {"class": "caption"}, html("h2", {}, PROTOCOLS[run.protocol].name), stage.caption),
            html("div", {"class": "stage"}, stage.names, timeline.element, stage.logs)));
        followPointer(timeline.element, (_, moved) => this.glide(this.view.now - moved * this.view.span / timeline.width), (x, y) => {
            const found = timeline.pick(x, y);
            return found.message || found.call ? this.choose(found) : this.seek(timeline.timeAt(x));
        });
        timeline.element.addEventListener("wheel", event => this.turnWheel(event, timeline), {passive: false});
        return stage;
    }

    addTexts({notice, scene}) {
        const {seed, fault} = this.runs[0];
        document.body.classList.toggle("scene", this.isScene);
        document.title = scene || `MadKV, seed ${seed}${fault ? `: ${fault}` : ""}`;
        byId("title").textContent = document.title;
        byId("chosen").textContent = [...new Set(this.runs.map(run => PROTOCOLS[run.protocol].chosen))].join(", ");
        byId("range").textContent = notice;
        byId("range").hidden = !notice;
        for (const sentence of this.story.filter(({kind}) => kind === "failure")) {
            byId("failure").append(`${SIGNS.failure} `, ...sourced(sentence).filter(Boolean), " ",
                html("button", {click: () => this.goTo(sentence)}, `at ${seconds(sentence.us)} s`), "\n");
            byId("failure").hidden = false;
        }
        byId("weather").append(...this.runs[0].events.filter(({event, node}) => event === "note" && !node)
            .map(({text}) => html("li", {}, text)));
    }

    addButtons() {
        for (const [name, {key, label}] of Object.entries({step: {key: "→", label: "Step"}, ...JUMPS})) {
            byId("jumps").append(html("span", {"class": "pair"},
                html("button", {"data-action": `previous-${name}`, "aria-label": `Previous ${name}`, "title": `Previous ${name}`}, "◂"),
                html("button", {"data-action": `next-${name}`, "title": `Next ${name}`},
                    `${label} ▸ `, html("kbd", {}, key.toUpperCase()))));
        }
    }

    listen() {
        const scheme = matchMedia("(prefers-color-scheme: dark)");
        const followScheme = () => document.documentElement.setAttribute("data-theme", scheme.matches ? "dark" : "light");
        followScheme();
        scheme.addEventListener("change", followScheme);
        followPointer(byId("overview"), x => this.glide(this.overview.timeAt(x)), x => this.seek(this.overview.timeAt(x)));
        for (const button of document.querySelectorAll("[data-action]")) {
            button.addEventListener("click", () => this.act(button.dataset.action));
        }
        addEventListener("click", event => event.detail > 0 && document.activeElement.blur()); // so that Space plays
        addEventListener("keydown", event => this.press(event));
        addEventListener("resize", () => this.resize());
        addEventListener("hashchange", event => {
            this.readAddress(event.newURL);
            this.draw();
        });
    }

    // --- the address: #t=5.945213&span=0.012&call=raft.17&heartbeats ---

    // Where the address says nothing: a scene's first caption, a failure, the fault that protocols are compared under,
    // or the first election.
    opening() {
        if (this.isScene) {
            return {us: this.story[0].us, span: SCENE_SPAN};
        }
        const failure = this.story.find(({kind}) => kind === "failure");
        if (!failure && this.runs.length > 1 && this.targets.fault.length > 0) {
            return {us: this.targets.fault[0].us, span: COMPARING_SPAN};
        }
        const moment = failure || this.targets.election.find(({run, node}) => !run.lane(node).group.isManagers);
        return {us: moment ? moment.us : this.first, span: FIRST_SPAN};
    }

    readAddress(address) {
        const words = new URLSearchParams(new URL(address).hash.slice(1));
        const time = (name, fallback) => Number.isFinite(parseFloat(words.get(name))) ? parseFloat(words.get(name)) * SECOND : fallback;
        const opening = this.opening();
        Object.assign(this.view, {
            now: clamp(Math.round(time("t", opening.us)), this.first, this.last),
            span: this.allowedSpan(time("span", opening.span)),
            call: this.calls.find(call => `${call.run.protocol}.${call.call}` === words.get("call")),
            message: undefined,
            heartbeats: words.has("heartbeats"),
        });
    }

    writeAddress() {
        const {now, span, call, heartbeats} = this.view;
        history.replaceState(null, "", `#t=${seconds(now)}&span=${Math.round(span) / SECOND}` +
            `${call ? `&call=${call.run.protocol}.${call.call}` : ""}${heartbeats ? "&heartbeats" : ""}`);
    }

    // --- input ---

    press(event) {
        const isForButton = event.key === " " && event.target.tagName === "BUTTON";
        if (event.ctrlKey || event.metaKey || event.altKey || isForButton || byId("help").open) {
            return;
        }
        const letter = event.key.toLowerCase();
        const target = letter === "c" ? "call" : Object.keys(JUMPS).find(name => JUMPS[name].key === letter);
        const action = target ? `${event.shiftKey ? "previous" : "next"}-${target}` : KEYS[event.key] || KEYS[letter];
        if (action) {
            event.preventDefault();
            this.act(action);
        }
    }

    // A plain turn of the wheel is left to scroll the page.
    turnWheel(event, timeline) {
        const sideways = event.shiftKey ? event.deltaX + event.deltaY : event.deltaX;
        if (event.ctrlKey || event.metaKey) {
            event.preventDefault();
            this.zoom(2 ** clamp(event.deltaY / 100, -1, 1));
        } else if (event.shiftKey || Math.abs(sideways) > Math.abs(event.deltaY)) {
            event.preventDefault();
            this.glide(this.view.now + sideways * this.view.span / timeline.width);
        }
    }

    act(action) {
        const root = document.documentElement;
        const simple = {
            "play": () => this.frame ? this.goTo({us: this.view.now}) : this.play(),
            "zoom-in": () => this.zoom(1 / 2),
            "zoom-out": () => this.zoom(2),
            "heartbeats": () => this.change({heartbeats: !this.view.heartbeats}),
            "theme": () => root.setAttribute("data-theme", root.dataset.theme === "dark" ? "light" : "dark"),
            "help": () => byId("help").showModal(),
            "first": () => this.seek(this.first),
            "last": () => this.seek(this.last),
            "clear": () => this.choose({}),
            "earlier-slots": () => this.shiftSlots(-1),
            "later-slots": () => this.shiftSlots(1),
        }[action];
        const target = simple ? undefined : this.targetOf(action);
        if (simple) {
            simple();
        } else if (target) {
            this.goTo(target);
        }
    }

    // --- moving ---

    // Where "next-fault", "previous-step" and their like lead; undefined if there is no such place.
    targetOf(action) {
        const [direction, name] = action.split("-");
        const by = direction === "next" ? 1 : -1;
        const start = list => by > 0 ? countUpTo(list, this.view.now) : countUpTo(list, this.view.now - 1) - 1;
        if (name !== "step") {
            return this.targets[name][start(this.targets[name])];
        }
        const steps = this.runs.map(run => {
            let i = start(run.events);
            while (run.events[i] && !(this.view.shows(run.events[i]) && stepSentence(run, run.events[i]))) {
                i += by;
            }
            return run.events[i];
        });
        const found = [...steps, this.story[start(this.story)]].filter(Boolean).map(({us}) => ({us}));
        return found.filter(({us}) => this.first <= us && us <= this.last).sort((a, b) => by * (a.us - b.us))[0];
    }

    allowedSpan(span) {
        return clamp(span, LEAST_SPAN, 2 * (this.last - this.first));
    }

    change(changes) {
        Object.assign(this.view, changes);
        this.draw();
    }

    // Stops playing. The chosen call stays, unless the target is a sentence: that one chooses its own call or none.
    goTo({us, call, kind}) {
        this.pause();
        const chosen = call || (kind ? undefined : this.view.call);
        this.change({now: clamp(Math.round(us), this.first, this.last), call: chosen, message: undefined, slotShift: 0});
    }

    seek(us) {
        this.goTo({us});
    }

    // As seek, for the many small moves of a drag or a wheel.
    glide(us) {
        this.pause();
        this.move(us);
    }

    move(us) {
        Object.assign(this.view, {now: clamp(Math.round(us), this.first, this.last), slotShift: 0});
        this.drawTime();
        this.wordsTimer = this.wordsTimer || setTimeout(() => this.drawWords(), WORDS_EVERY_MS);
    }

    pause() {
        cancelAnimationFrame(this.frame);
        this.frame = undefined;
    }

    zoom(factor) {
        this.change({span: this.allowedSpan(this.view.span * factor)});
    }

    choose({call, message}) {
        this.change({call, message, slotShift: 0});
    }

    shiftSlots(direction) {
        this.change({slotShift: this.view.slotShift + direction * Math.max(1, this.view.slotCount - 2)});
    }

    // Hurries through stretches in which nothing happens.
    play() {
        let before = performance.now();
        const advance = () => {
            const {now, span} = this.view;
            const passed = Math.min(0.1, (performance.now() - before) / 1000);
            before = performance.now();
            const idle = (this.targetOf("next-step") || {us: this.last + span}).us - now - span / 4;
            const next = Math.min(this.last, now + Math.ceil(Math.max(passed * span / PLAY_SECONDS, passed * 6 * idle)));
            this.frame = next < this.last ? requestAnimationFrame(advance) : undefined;
            this.move(next);
        };
        if (this.view.now === this.last) {
            this.view.now = this.first;
        }
        advance();
    }

    // --- drawing ---

    resize() {
        this.view.slotCount = clamp(Math.floor((innerWidth - 380) / 2.3 / SLOT_WIDTH), 3, 12);
        for (const {logs} of this.stages) {
            logs.style.width = `${this.view.slotCount * SLOT_WIDTH + 51}px`;
        }
        if (!this.isScene) {
            this.overview.layOut();
        }
        this.timelineWidth = Math.max(1, ...this.stages.map(({timeline}) => timeline.element.getBoundingClientRect().width));
        this.draw();
    }

    draw() {
        this.drawTime();
        this.drawWords();
    }

    drawTime() {
        byId("clock").textContent = `${seconds(this.view.now)} s`;
        if (this.isScene) { // its runs follow each other
            const begun = this.stages.filter(({run}) => run.events[0].us <= this.view.now);
            this.stages.forEach(stage => stage.element.toggleAttribute("hidden", stage !== begun[begun.length - 1]));
        } else {
            this.overview.draw(this.view);
        }
        this.stages.forEach(({timeline}) => timeline.draw(this.view, this.timelineWidth));
        clearTimeout(this.addressTimer);
        this.addressTimer = setTimeout(() => this.writeAddress(), ADDRESS_DELAY_MS);
    }

    drawWords() {
        const view = this.view;
        clearTimeout(this.wordsTimer);
        this.wordsTimer = undefined;
        byId("span").textContent = duration(view.span);
        byId("play").textContent = this.frame ? "❚❚ Pause" : "▶ Play";
        byId("heartbeats").setAttribute("aria-pressed", view.heartbeats);
        for (const button of byId("jumps").querySelectorAll("button")) {
            button.disabled = !this.targetOf(button.dataset.action);
        }
        for (const {run, rows, caption, names, logs} of this.stages) {
            refill(caption, captionLines(run, view));
            refill(names, nameRows(run, rows, view));
            refill(logs, logRows(run, rows, view, this));
        }
        this.panels.draw(view);
    }
}

window.player = new Player(JSON.parse(byId("data").textContent));
