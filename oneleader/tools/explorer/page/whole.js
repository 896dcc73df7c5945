// The full view of one run: the player, the values of the properties, and the spec lines that ran.
import { claims, explanation } from "./claims.js";
import { make } from "./elements.js";
import { player } from "./player.js";
import { text } from "./text.js";

// `keys` is the element that listens for the arrow keys.
export function whole(root, run, { keys = document } = {}) {
    const stageRoot = make("section", { "aria-label": "the run" });
    const claimsRoot = make("section", { class: "claims", "aria-label": "properties" });
    const textRoot = make("section", { class: "text", "aria-label": "the spec" });
    const why = explanation(run.ending);
    root.append(make("main", {},
        make("div", { class: "left" }, stageRoot),
        make("div", { class: "right" },
            why.length ? make("section", { class: "why" }, ...why) : null,
            make("h2", {}, "Properties at the current step"), claimsRoot,
            make("h2", {}, "Spec"), textRoot,
            make("h2", {}, "Assumptions"), make("ul", {}, ...run.assumptions.map((one) => make("li", {}, one))))));
    const listed = claims(claimsRoot);
    const spec = text(textRoot, run.text);
    player(stageRoot, { keys, moved: (frame) => { listed.shown(frame, run); spec.shown(frame); } }).shown(run, 0);
}
