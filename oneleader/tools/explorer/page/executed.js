// The handler and the procedures that a step ran. They may be too far apart in the spec to be visible together.
import { make } from "./elements.js";

const HEADER = /^(?:(?:on timeout|on|action|input)|(procedure))\s+\w+/;

// List the blocks among the line numbers in `lines` as buttons, handler first. A button calls `reveal`.
// Return the handler's line, if there is one.
export function showExecuted(root, spec, lines, reveal) {
    const texts = spec.split("\n");
    const blocks = lines
        .map((line) => ({ line, header: HEADER.exec(texts[line - 1] ?? "") }))
        .filter(({ header }) => header)
        .sort((one, other) => Boolean(one.header[1]) - Boolean(other.header[1]));
    root.replaceChildren(...blocks.map(({ line, header }) =>
        make("button", { type: "button", onclick: () => reveal(line) }, make("code", {}, header[0]), ` line ${line}`)));
    return blocks[0]?.line ?? lines[0];
}
