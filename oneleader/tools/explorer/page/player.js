// The run player: the stage, the playback controls and the sequence chart.
import { chart, isMerged } from "./chart.js";
import { make, withCode } from "./elements.js";
import { stage } from "./stage.js";
import { stateTables } from "./state.js";

const BETWEEN = 1100;  // milliseconds from one step to the next

function typing(target) {
    return Boolean(target.closest?.("input:not([type=checkbox]), textarea, select, [contenteditable], .cm-editor"));
}

// `moved` is called with the current frame and its number. `pick` is passed to the stage. `keys` is the element that
// listens for the arrow keys, because a page may have several players.
export function player(root, { moved = () => {}, pick = null, keys = root.ownerDocument } = {}) {
    const scene = make("div", { class: "scene" }), aside = make("div", { class: "aside" });
    const slider = make("input", { type: "range", min: 0, value: 0, "aria-label": "step", oninput: () => go(Number(slider.value)) });
    const where = make("output", { class: "where" });
    const old = make("input", { type: "checkbox", onchange: () => go(at) });
    const rows = make("div", { class: "rows" });
    const button = (label, said, act) => make("button", { type: "button", title: said, "aria-label": said, onclick: act }, label);
    const play = button("▶", "play", () => (timer ? pause() : start()));
    const controls = make("div", { class: "controls" },
        button("«", "first step", () => go(0)), button("‹", "previous step", () => go(beside(-1))), play,
        button("›", "next step", () => go(beside(1))), button("»", "last step", () => go(Infinity)), slider, where,
        make("label", { class: "old" }, old, " show delivered messages"));
    const said = make("p", { class: "now", "aria-live": "polite", tabindex: -1 });
    const tables = make("div", { tabindex: 0, role: "group", "aria-label": "all variables" });
    const variables = make("details", { class: "variables", open: true }, make("summary", {}, "All variables"), tables);
    root.replaceChildren(scene, aside, said, controls, rows);
    root.after(variables);  // The player has a fixed height, so the table gets a panel of its own.
    let run = null, at = 0, timer = 0, drawn = null, listed = null, picked = "";

    function enable(isEnabled) {
        for (const control of controls.querySelectorAll("button, input")) control.disabled = !isEnabled;
    }
    enable(false);
    variables.hidden = true;

    // The frame of the previous or the next row. The slider still reaches every tick.
    function beside(direction) {
        let number = at + direction;
        while (run && isMerged(run, number)) number += direction;
        return number;
    }

    function pause() {
        clearInterval(timer);
        timer = 0;
        play.textContent = "▶";
        play.setAttribute("aria-label", "play");
    }

    function start() {
        if (at >= run.frames.length - 1) go(0);
        timer = setInterval(() => (at < run.frames.length - 1 ? go(beside(1), true) : pause()), BETWEEN);
        play.textContent = "❙❙";
        play.setAttribute("aria-label", "pause");
    }

    function go(number, playing = false) {
        if (!run) return;
        if (timer && !playing) pause();
        at = Math.min(Math.max(number, 0), run.frames.length - 1);
        const frame = run.frames[at];
        drawn.shown(frame, { picked, old: old.checked });
        listed.shown(at);
        variables.hidden = !frame.state;  // The runs in a report have no tables.
        if (frame.state) tables.replaceChildren(...stateTables(frame, run.frames[at - 1]));
        slider.value = at;
        where.textContent = `${frame.kind === "aftermath" ? "after " : ""}${frame.number} of ${run.frames[run.frames.length - 1].number}`;
        const notes = frame.kind === "aftermath" ? [] : frame.notes.map((note) => note.text);
        said.replaceChildren(...withCode([frame.elapsed ?? frame.title, ...notes].join(": ")));
        moved(frame, at);
    }

    keys.addEventListener("keydown", (event) => {
        if (event.ctrlKey || event.metaKey || event.altKey || typing(event.target)) return;
        const moves = { ArrowLeft: () => go(beside(-1)), ArrowRight: () => go(beside(1)), Home: () => go(0), End: () => go(Infinity) };
        if (moves[event.key]) {
            event.preventDefault();
            moves[event.key]();
        }
    });

    // A drawing that was laid out for a wide page is unreadable on a narrow one.
    let wide = root.clientWidth >= 520;
    addEventListener("resize", () => {
        if (wide === root.clientWidth >= 520 || !run) return;
        wide = !wide;
        drawn = stage(scene, run.processes, pick);
        listed = chart(rows, run, go);
        go(at, true);
    });

    return {
        aside,
        play: start,
        // After a step is taken with the keyboard, the focus continues from here.
        focus() { said.focus({ preventScroll: true }); },
        get at() { return at; },
        get run() { return run; },
        go,
        pick(what) {
            picked = what;
            if (run) drawn.shown(run.frames[at], { picked, old: old.checked });
        },
        // Show another run, starting at the given frame.
        shown(next, number = next.frames.length - 1) {
            pause();
            const same = run && run.processes.join() === next.processes.join();
            run = next;
            enable(true);
            slider.max = run.frames.length - 1;
            if (!same) drawn = stage(scene, run.processes, pick);
            listed = chart(rows, run, go);
            go(number);
        },
    };
}
