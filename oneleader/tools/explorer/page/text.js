// A read-only view of a spec that highlights the lines that just ran.
import { make } from "./elements.js";
import { showExecuted } from "./executed.js";

export function text(root, spec) {
    const lines = spec.split("\n").map((line) => make("span", { class: "line" }, line || " "));
    const executed = make("p", { class: "executed" });
    const box = make("pre", { tabindex: 0, "aria-label": "the spec" }, make("code", {}, ...lines));
    const reveal = (line) => { box.scrollTop = lines[line - 1].offsetTop - box.clientHeight / 8; };
    root.replaceChildren(executed, box);
    return {
        shown(frame) {
            for (const [at, line] of lines.entries()) line.classList.toggle("ran", frame.lines.includes(at + 1));
            const handler = showExecuted(executed, spec, frame.lines, reveal);
            if (handler) reveal(handler);
        },
    };
}
