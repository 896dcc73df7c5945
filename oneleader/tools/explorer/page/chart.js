// The run as a sequence chart: one row per step, or per sequence of ticks, next to the lifelines.
import { arrowed, draw, make, withCode } from "./elements.js";

const HEAD = 15;  // the vertical offset of an arrow from the top of its row

function lifeline(process, x, leading) {
    const classes = ["life", leading ? "leads" : "", process.up ? "" : "down", process.side ? "cut-off" : "", process.paused ? "paused" : ""];
    return draw("line", { class: classes.join(" ").trim(), x1: x, x2: x, y1: 0, y2: "100%" });
}

function arrowInRow(arrow, at) {
    const from = at.get(arrow.sender), to = at.get(arrow.receiver);
    if (from === to) return draw("path", { class: "arrow", d: `M${from} ${HEAD - 8} h14 v8 h-8`, "marker-end": "url(#row-head)" });
    const way = to > from ? 1 : -1;
    const end = to - way * 8;
    return draw("g", { class: arrow.lost ? "arrow lost" : "arrow" },
        draw("line", { x1: from, y1: HEAD, x2: arrow.lost ? (from + to) / 2 : end, y2: HEAD, "marker-end": arrow.lost ? null : "url(#row-head)" }),
        arrow.lost ? draw("text", { x: (from + to) / 2, y: HEAD + 4 }, "✕") : null);
}

// Whether a frame is a tick that shares its row with the next one. A loop begins with a row of its own.
export function isMerged(run, number) {
    return Boolean(run.frames[number]?.elapsed && run.frames[number + 1]?.elapsed) && run.loop !== number;
}

function row(frame, before, names, at, width) {
    const isAftermath = frame.kind === "aftermath";
    const shown = (isAftermath ? frame : before ?? frame).processes;
    const picture = draw("svg", { class: "lines", width, height: "100%", "aria-hidden": "true" },
        ...names.map((name) => lifeline(shown[name], at.get(name), frame.processes[name].token !== null)),
        frame.arrow ? arrowInRow(frame.arrow, at) : null,
        frame.actor && at.has(frame.actor) ? draw("circle", { class: frame.fault ? "act fault" : "act", cx: at.get(frame.actor), cy: HEAD, r: 4.5 }) : null);
    const small = arrowed([...frame.changes, ...frame.sends].join(", "));
    return [
        make("span", { class: "step" }, frame.number && !isAftermath ? String(frame.number) : ""),
        make("span", { class: "picture", style: `width:${width}px` }, picture),
        make("span", { class: "words" },
            make("span", { class: frame.fault ? "title fault" : "title" }, frame.elapsed ?? frame.title,
                frame.is_key ? make("span", { class: "key" }) : null),
            small ? make("span", { class: "small" }, small) : null,
            ...frame.notes.map((note) => make("span", { class: `note ${note.tone}` }, withCode(note.text)))),
    ];
}

// `go` is called with the number of the step that the user selects.
export function chart(root, run, go) {
    const names = run.processes;
    const narrow = root.clientWidth < 520, edge = narrow ? 18 : 34;
    const gap = Math.max(narrow ? 34 : 46, Math.min(74, (root.clientWidth * (narrow ? 0.4 : 0.5)) / names.length));
    const at = new Map(names.map((name, place) => [name, edge + gap * place]));
    const width = 2 * edge + gap * (names.length - 1);
    const heads = make("div", { class: "heads", style: `width:${width}px`, "aria-hidden": "true" },
        ...names.map((name) => make("span", { style: `left:${at.get(name)}px` }, name)));
    const marker = draw("svg", { width: 0, height: 0, "aria-hidden": "true", class: "marker" },
        draw("defs", {}, draw("marker", { id: "row-head", viewBox: "0 0 10 10", refX: 8, refY: 5, markerWidth: 7, markerHeight: 7, orient: "auto-start-reverse" },
            draw("path", { d: "M0 0 L10 5 L0 10 Z" }))));
    const ends = [...run.frames.keys()].filter((number) => !isMerged(run, number));  // the last frame of each row
    const rows = ends.map((number, place) => make("li", { class: run.loop === ends[place - 1] || run.frames[number].kind === "aftermath" ? "for-ever" : null },
        run.loop === ends[place - 1] ? make("p", { class: "repeats" }, "The following steps repeat forever:") : null,
        make("button", { type: "button", onclick: () => go(number) }, ...row(run.frames[number], run.frames[number - 1], names, at, width))));
    const list = make("ol", { class: "chart", tabindex: -1 }, ...rows);
    root.replaceChildren(marker, heads, list);
    return {
        shown(number) {
            const current = ends.findIndex((end) => end >= number);
            for (const [place, item] of rows.entries()) {
                item.lastChild.setAttribute("aria-current", place === current ? "step" : "false");
                item.classList.toggle("later", place > current);
            }
            const item = rows[current];
            if (list.scrollHeight > list.clientHeight) {
                list.scrollTop = item.offsetTop - Math.max(list.clientHeight - item.clientHeight, 0) / 2;
            }
        },
    };
}
