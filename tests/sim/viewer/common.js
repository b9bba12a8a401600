// Helpers that all other files use: searching by time, making elements, and formatting.
// All times are microseconds of simulated time. All text enters the page as text nodes.
/* exported SECOND, MS, SIGNS, countUpTo, latest, clamp, html, svg, refill, seconds, duration, listed, visible, sourced */
"use strict";

const MS = 1000;
const SECOND = 1000 * MS;

// The sign of each kind of sentence, so that no kind is told by colour alone.
const SIGNS = {fault: "↯", repair: "✚", election: "★", slow: "◔", failure: "✖", protocol: "•"};

// How many items of a list, which is sorted by time, are not later than `us`.
function countUpTo(list, us) {
    let low = 0;
    let high = list.length;
    while (low < high) {
        const middle = (low + high) >> 1;
        if (list[middle].us <= us) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

// The last such item, or undefined.
function latest(list, us) {
    return list[countUpTo(list, us) - 1];
}

function clamp(value, least, most) {
    return Math.max(least, Math.min(most, value));
}

function filled(element, attributes, children) {
    for (const [name, value] of Object.entries(attributes)) {
        if (typeof value === "function") {
            element.addEventListener(name, value);
        } else if (value !== undefined) {
            element.setAttribute(name, value);
        }
    }
    element.append(...children.filter(Boolean));
    return element;
}

// An attribute whose value is a function is a listener. Children that are false or empty are left out.
function html(tag, attributes, ...children) {
    return filled(document.createElement(tag), attributes, children);
}

function svg(tag, attributes, ...children) {
    return filled(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, children);
}

// Replaces the children. An equal old child stays, which spares the browser its layout; so elements that
// look the same must have listeners that do the same. The focus passes to the element with the same data-key.
function refill(parent, children) {
    const key = parent.contains(document.activeElement) && document.activeElement.dataset.key;
    const old = [...parent.children];
    children.forEach((child, i) => {
        if (!old[i]) {
            parent.append(child);
        } else if (!old[i].isEqualNode(child)) {
            old[i].replaceWith(child);
        }
    });
    old.slice(children.length).forEach(child => child.remove());
    const successor = key && parent.querySelector(`[data-key="${CSS.escape(key)}"]`);
    if (successor) {
        successor.focus({preventScroll: true});
    }
}

function seconds(us) {
    return (us / SECOND).toFixed(6);
}

function duration(us) {
    const [size, unit] = us >= SECOND ? [SECOND, "s"] : us >= MS ? [MS, "ms"] : [1, "µs"];
    return `${Number((us / size).toPrecision(us >= 100 * size ? 3 : 2))}\u00a0${unit}`;
}

// "a, b and c"
function listed(words) {
    return words.length < 2 ? words.join("") : `${words.slice(0, -1).join(", ")} and ${words[words.length - 1]}`;
}

// Keys and values are any bytes. This spells out those that are not printable.
function visible(bytes) {
    return bytes.replace(/[^ -~]/g, byte => `\\x${byte.charCodeAt(0).toString(16).padStart(2, "0")}`);
}

// The text of a sentence, and then its source file.
function sourced(sentence) {
    return [sentence.text, " ", sentence.source && html("code", {}, sentence.source)];
}
