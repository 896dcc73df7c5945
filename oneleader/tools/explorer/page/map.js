// The state map: all states grouped into a few abstract states, with the run's path through them.
import { draw, make, withCode } from "./elements.js";

const FOLDS = { role: "roles", number: "numbers", process: "process identity" };
const WIDE = 190, HIGH = 26, LINE = 13, MARGIN = 16;

function drawn(found) {
    const tall = Math.max(...found.places.map((place) => place.lines.length)) * LINE + 24;
    const most = Math.max(...found.places.map((place) => place.y)) + 1;
    const layers = Math.max(...found.places.map((place) => place.x)) + 1;
    const row = (place) => found.places.filter((other) => other.x === place.x).length;
    const at = found.places.map((place) => ({
        x: MARGIN + place.x * (WIDE + 50) + WIDE / 2,
        y: MARGIN + (place.y + (most - row(place)) / 2) * (tall + HIGH) + tall / 2,
    }));
    const passed = new Set(found.passed), steps = new Set(found.passed.slice(1).map((to, before) => `${found.passed[before]} ${to}`));
    const width = 2 * MARGIN + layers * (WIDE + 50) - 50, height = 2 * MARGIN + most * (tall + HIGH) - HIGH;
    const ways = found.ways.map((way) => {
        const from = at[way.start], to = at[way.end], on = steps.has(`${way.start} ${way.end}`);
        const out = from.x <= to.x ? WIDE / 2 : -WIDE / 2;
        const bend = (to.x - from.x) / 2 || 60;
        return draw("path", { class: on ? "way passed" : from.x < to.x ? "way" : "way back", d: `M${from.x + out} ${from.y} C${from.x + bend} ${from.y} ${to.x - bend} ${to.y} ${to.x - out} ${to.y}` });
    });
    return draw("svg", { class: "map", width, height, viewBox: `0 0 ${width} ${height}`, role: "img", "aria-label": `${found.states} states in ${found.places.length} groups` },
        ...ways,
        ...found.places.map((place, number) => draw("g", {
            class: ["place", place.leads ? "leads" : "", place.violates ? "violates" : "", passed.has(number) ? "passed" : "", found.passed[found.passed.length - 1] === number ? "here" : ""].join(" ").trim(),
        },
        draw("title", {}, place.cut ? "a bound blocks some steps from these states" : ""),
        draw("rect", { x: at[number].x - WIDE / 2, y: at[number].y - tall / 2, width: WIDE, height: tall, rx: 6 }),
        ...place.lines.map((line, row) => draw("text", { x: at[number].x, y: at[number].y - tall / 2 + 15 + LINE * row }, line)),
        draw("text", { class: "count", x: at[number].x, y: at[number].y + tall / 2 - 5 }, `${place.states} state${place.states === 1 ? "" : "s"}${place.cut ? ", at a bound" : ""}`))));
}

// `wanted` is called with the selected groupings whenever they change.
export function map(folds, root, wanted) {
    const boxes = Object.entries(FOLDS).map(([name, said]) =>
        make("label", {}, make("input", { type: "checkbox", name, checked: name !== "process", onchange: () => wanted() }), ` ${said}`));
    folds.replaceChildren("Group states by ", ...boxes);
    return {
        get folds() { return boxes.map((box) => box.firstChild).filter((input) => input.checked).map((input) => input.name).join(" "); },
        told(text) { root.replaceChildren(make("p", { class: "small" }, withCode(text))); },
        shown(found) {
            const said = `${found.states.toLocaleString("en")} states${found.symmetric ? " up to symmetry" : ""} in ${found.places.length} groups`;
            const box = make("div", { class: "wide", tabindex: 0, role: "group", "aria-label": "all states" }, drawn(found));
            root.replaceChildren(make("p", { class: "small" }, said), box);
            // Centre the view on the run's current state.
            const here = box.querySelector(".here rect");
            if (here) {
                box.scrollLeft = here.x.baseVal.value - box.clientWidth / 2 + WIDE / 2;
                box.scrollTop = here.y.baseVal.value - box.clientHeight / 2;
            }
        },
    };
}
