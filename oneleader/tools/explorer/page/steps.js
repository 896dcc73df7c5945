// The enabled steps, grouped by subject, each with the changes that it would make.
import { arrowed, make, withCode } from "./elements.js";

const HEADS = { messages: "Messages", processes: "Timers, actions and inputs", faults: "Faults", time: "Time" };
const FIRST = 8;  // steps shown per group until the user expands it

function step(one, next, take) {
    const small = arrowed([...one.changes, ...one.sends].join(", "));
    return make("li", {}, make("button", {
        type: "button", disabled: Boolean(one.blocked), class: [one.violates.length ? "violates" : "", one.key === next ? "next" : ""].join(" ").trim(),
        onclick: () => take(one.key),
    },
    make("span", { class: "title" }, one.title),
    small ? make("span", { class: "small" }, small) : null,
    ...one.notes.map((note) => make("span", { class: `note ${note.tone}` }, withCode(note.text))),
    one.violates.length ? make("span", { class: "note fails" }, `violates ${one.violates.join(" and ")}`) : null,
    one.blocked ? make("span", { class: "small" }, one.blocked) : null));
}

// `take` is called with the key of a step.
export function steps(root, take) {
    const long = new Set();
    return {
        nothing(said) {
            root.replaceChildren(make("p", { class: "small" }, said));
        },
        // `next` is the step that the run takes here.
        shown(offered, next = "") {
            const groups = Object.keys(HEADS).map((group) => [group, offered.filter((one) => one.group === group)]);
            const draw = () => this.shown(offered, next);
            root.replaceChildren(
                ...groups.filter(([, found]) => found.length).flatMap(([group, found]) => {
                    const shown = long.has(group) || found.length <= FIRST + 2 ? found : found.slice(0, FIRST);
                    return [
                        make("h3", {}, HEADS[group]),
                        make("ul", {}, ...shown.map((one) => step(one, next, take))),
                        shown.length < found.length
                            ? make("button", { type: "button", class: "more", onclick: () => { long.add(group); draw(); } }, `${found.length - shown.length} more`)
                            : "",
                    ];
                }),
                offered.length ? "" : make("p", { class: "small" }, "No step is possible in this state."),
            );
        },
    };
}

// The steps that involve the selected process or message.
export function menu(root, about, offered, take, close) {
    const own = offered.filter((one) => one.about === about);
    root.replaceChildren(...(about ? [
        make("p", {}, make("strong", {}, about), own.length ? "" : about.includes(": ") ? " would have no effect if delivered now. " : " has no possible step now. ",
            make("button", { type: "button", class: "close", onclick: close }, "Close")),
        make("ul", {}, ...own.map((one) => step(one, "", take))),
    ] : []));
}
