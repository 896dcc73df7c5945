// The stage: the processes on a circle, with the messages in flight between them.
import { draw, make, pressed } from "./elements.js";

const RADIUS = 44, EDGE_X = 96, TOP = 58, BOTTOM = 138;
const LABEL_HEIGHT = 13, LABEL_CHARACTER_WIDTH = 6.2, MESSAGE_HEIGHT = 20;
const MAX_DRAWN_MESSAGES = 6;  // more would cover each other, so they are listed beside the picture

function fitted(values, least, most) {
    const low = Math.min(...values), high = Math.max(...values);
    return values.map((value) => (high - low < 0.01 ? (least + most) / 2 : least + ((value - low) / (high - low)) * (most - least)));
}

function places(names, width, height) {
    // The circle fills the available space. The first process is at the top; a pair is placed side by side.
    const first = names.length === 2 ? Math.PI : -Math.PI / 2;
    const angles = names.map((_, at) => first + (2 * Math.PI * at) / names.length);
    const x = fitted(angles.map(Math.cos), EDGE_X, width - EDGE_X), y = fitted(angles.map(Math.sin), TOP, height - BOTTOM);
    return new Map(names.map((name, at) => [name, { x: x[at], y: y[at] }]));
}

function shortened(text, most) {
    return text.length <= most ? text : `${text.slice(0, most - 1)}…`;
}

function described(name, process) {
    const words = [name];
    if (!process.up) words.push("is down");
    if (process.paused) words.push("is paused");
    if (process.token !== null) words.push(`leads with token ${process.token}`);
    if (process.role) words.push(process.role);
    if (process.number) words.push(process.number);
    return words.join(", ");
}

// Return the box that lists a process's variables. It lies on the side of the process that has no links.
function placeLabels(process, at, { width, height, narrow }) {
    const room = narrow ? 3 : 5, label = (value) => `${value.name} ${value.text}`;
    const list = (values) => [
        ...(process.paused ? ["paused"] : []),
        ...values.map(label),
        ...process.timers.filter((timer) => timer.includes(" ")),
    ];
    let lines = list(process.values);
    if (lines.length > room) {  // Prefer the variables that have changed, and count the others.
        const sorted = [...list(process.values.filter((value) => !value.first)), ...process.values.filter((value) => value.first).map(label)];
        lines = [...sorted.slice(0, room - 1), `and ${lines.length - room + 1} more`];
    }
    const most = narrow ? 20 : 30;
    const box = {
        lines, most,
        width: LABEL_CHARACTER_WIDTH * Math.max(0, ...lines.map((line) => Math.min(line.length, most))),
        height: LABEL_HEIGHT * lines.length,
    };
    const distance = RADIUS + 8;
    if (at.y <= TOP + 1) return { ...box, x: Math.min(at.x + distance + box.width / 2, width - box.width / 2), y: at.y };
    const isAbove = at.y < (TOP + height - BOTTOM) / 2 - 1 && at.y > distance + box.height;
    return { ...box, x: at.x, y: at.y + (isAbove ? -1 : 1) * (distance + box.height / 2) };
}

// Boxes are given by their center, width and height.
function measureOverlap(one, other) {
    const across = (one.width + other.width) / 2 + 2 - Math.abs(one.x - other.x);
    const down = (one.height + other.height) / 2 + 2 - Math.abs(one.y - other.y);
    return Math.max(across, 0) * Math.max(down, 0);
}

function drawnProcess(name, process, at, labels, actor, picked, pick) {
    const leads = process.token !== null;
    const classes = ["process"];
    if (leads) classes.push("leads");
    if (!process.up) classes.push("down");
    if (process.paused) classes.push("paused");
    if (actor) classes.push("actor");
    if (picked) classes.push("picked");
    const firstBaseline = labels.y - labels.height / 2 + 10;
    const button = pick ? { role: "button", tabindex: 0, "aria-pressed": String(picked), ...pressed(() => pick(name)) } : {};
    // A button is named by its visible text, which is what a user of voice control says.
    const said = described(name, process);
    const semantics = pick ? { ...button, "aria-description": said } : { role: "img", "aria-label": said };
    return draw("g", { class: classes.join(" "), ...semantics },
        draw("circle", { cx: at.x, cy: at.y, r: RADIUS }),
        leads ? draw("circle", { class: "ring", cx: at.x, cy: at.y, r: RADIUS + 5 }) : null,
        draw("text", { class: "name", x: at.x, y: at.y - 17 }, name),
        draw("text", { class: "role", x: at.x, y: at.y + 3 }, process.up ? shortened(process.role || (leads ? "leads" : "up"), 12) : "down"),
        process.number ? draw("text", { class: "number", x: at.x, y: at.y + 25 }, process.number) : null,
        ...labels.lines.map((line, row) => draw("text", { class: "small", x: labels.x, y: firstBaseline + LABEL_HEIGHT * row },
            draw("title", {}, line), shortened(line, labels.most))),
    );
}

function between(from, to, part, aside) {
    // A point along the link. Messages in opposite directions are offset to opposite sides.
    const long = Math.hypot(to.x - from.x, to.y - from.y) || 1;
    const across = { x: -(to.y - from.y) / long, y: (to.x - from.x) / long };
    return {
        x: from.x + (to.x - from.x) * part + across.x * aside,
        y: from.y + (to.y - from.y) * part + across.y * aside,
    };
}

function drawnLinks(names, at, processes, pick) {
    const lines = [];
    for (const [number, one] of names.entries()) {
        for (const other of names.slice(number + 1)) {
            const broken = processes[one].side !== processes[other].side;
            const ends = { x1: at.get(one).x, y1: at.get(one).y, x2: at.get(other).x, y2: at.get(other).y };
            lines.push(draw("line", { class: broken ? "link broken" : "link", ...ends }));
            if (pick) lines.push(draw("line", { class: "touch", ...ends, onclick: () => pick("network") }));
            if (broken) {
                const middle = between(at.get(one), at.get(other), 0.5, 0);
                lines.push(draw("text", { class: "cut", x: middle.x, y: middle.y + 5 }, "✕"));
            }
        }
    }
    return lines;
}

function drawnMessage(message, place, picked, pick) {
    const { text, width } = place;
    const classes = ["message", message.old ? "old" : "", picked ? "picked" : ""].join(" ").trim();
    const said = `${message.text} from ${message.sender} to ${message.receiver}`;
    const button = pick
        ? { role: "button", tabindex: 0, "aria-pressed": String(picked), "aria-label": said, ...pressed(() => pick(message.id)) }
        : { role: "img", "aria-label": said };
    return draw("g", { class: classes, ...button },
        draw("title", {}, said),
        draw("rect", { x: place.x - width / 2, y: place.y - 10, width, height: 20, rx: 10 }),
        draw("text", { x: place.x, y: place.y + 4 }, text),
    );
}

// Return the points at which a message may be drawn, best first: near its link, and closer to the sender.
function listMessagePoints(from, to, width) {
    const shift = (point, rows) => rows.map((row) => ({ x: point.x, y: point.y + (MESSAGE_HEIGHT + 3) * row }));
    if (from === to) {
        const aside = RADIUS + 8 + width / 2;
        const beside = [-aside, aside].flatMap((x) => shift({ x: from.x + x, y: from.y }, [-1, 0, -2, 1]));
        return [{ x: from.x, y: from.y - RADIUS - 14 }, ...beside];
    }
    return [[0, 1, -1], [2, -2, 3, -3]].flatMap((rows) =>
        [0.36, 0.44, 0.28, 0.52, 0.6].flatMap((part) => shift(between(from, to, part, 12), rows)));
}

// Draw each message where it covers the least of the boxes in `occupied` and of the earlier messages.
function drawnMessages(messages, at, occupied, size, picked, pick) {
    const boxes = [...occupied];
    return messages.map((message) => {
        const text = shortened(message.text, 24), width = 14 + text.length * 6.7;
        const candidates = listMessagePoints(at.get(message.sender), at.get(message.receiver), width).map((point) => ({
            text, width, height: MESSAGE_HEIGHT,
            x: Math.min(Math.max(point.x, width / 2), size.width - width / 2), y: Math.max(point.y, MESSAGE_HEIGHT / 2),
        }));
        const costs = candidates.map((box) => boxes.reduce((sum, other) => sum + measureOverlap(box, other), 0));
        const place = candidates[costs.indexOf(Math.min(...costs))];
        boxes.push(place);
        return drawnMessage(message, place, picked === message.id, pick);
    });
}

// List the messages by link.
function listMessages(messages, picked, pick) {
    const nameLink = (message) => `${message.sender} → ${message.receiver}`;
    const chip = (message) => make(pick ? "button" : "span", {
        class: ["message", message.old ? "old" : "", picked === message.id ? "picked" : ""].join(" ").trim(),
        ...(pick ? { type: "button", role: "button", "aria-label": `${message.text} from ${message.sender} to ${message.receiver}`, onclick: () => pick(message.id) } : {}),
    }, message.text);
    return make("div", { class: "flight", tabindex: 0, role: "group", "aria-label": "messages in flight" },
        make("p", { class: "title" }, `${messages.length} messages in flight`),
        ...[...new Set(messages.map(nameLink))].map((link) =>
            make("p", {}, make("span", { class: "small" }, link), ...messages.filter((message) => nameLink(message) === link).map(chip))));
}

function drawnArrow(arrow, at) {
    if (!arrow || arrow.sender === arrow.receiver) return null;
    const from = at.get(arrow.sender), to = at.get(arrow.receiver);
    const long = Math.hypot(to.x - from.x, to.y - from.y);
    const begin = between(from, to, (RADIUS + 4) / long, 0), end = between(from, to, 1 - (RADIUS + 12) / long, 0);
    return draw("g", { class: arrow.lost ? "arrow lost" : "arrow" },
        draw("line", { x1: begin.x, y1: begin.y, x2: end.x, y2: end.y, "marker-end": "url(#head)" }));
}

// `shown` draws a frame; `pick` is called with the name of a process or the id of a message that the user selects.
export function stage(root, names, pick = null) {
    const narrow = root.clientWidth < 520;
    return {
        shown(frame, { picked = "", old = false } = {}) {
            const focused = document.activeElement?.closest?.(".scene [role=button]")?.textContent;
            const messages = frame.messages.filter((message) => old || !message.old);
            const hidden = frame.messages.length - messages.length;
            const isCrowded = messages.length > MAX_DRAWN_MESSAGES;
            const width = narrow ? 430 : isCrowded ? 500 : 700, height = narrow ? 460 : isCrowded && names.length > 4 ? 540 : 440;
            const at = places(names, width, height);
            const size = { width, height, narrow };
            const labels = new Map(names.map((name) => [name, placeLabels(frame.processes[name], at.get(name), size)]));
            const circles = [...at.values()].map((center) => ({ ...center, width: 2 * RADIUS, height: 2 * RADIUS }));
            const picture = draw("svg", { viewBox: `0 0 ${width} ${height}`, class: "stage", role: "group", "aria-label": "the cluster" },
                draw("defs", {}, draw("marker", { id: "head", viewBox: "0 0 10 10", refX: 8, refY: 5, markerWidth: 7, markerHeight: 7, orient: "auto-start-reverse" },
                    draw("path", { d: "M0 0 L10 5 L0 10 Z" }))),
                ...drawnLinks(names, at, frame.processes, pick),
                drawnArrow(frame.arrow, at),
                ...names.map((name) => drawnProcess(name, frame.processes[name], at.get(name), labels.get(name), frame.actor === name, picked === name, pick)),
                ...drawnMessages(isCrowded ? [] : messages, at, [...circles, ...labels.values()], size, picked, pick),
                hidden ? draw("text", { class: "hidden", x: 8, y: height - 8 }, `${hidden} delivered messages are hidden; they may be delivered again`) : null,
            );
            root.classList.toggle("crowded", isCrowded && !narrow);
            root.replaceChildren(picture, isCrowded ? listMessages(messages, picked, pick) : "");
            if (focused) [...root.querySelectorAll("[role=button]")].find((one) => one.textContent === focused)?.focus();
        },
    };
}
