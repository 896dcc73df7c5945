// The standalone page for a saved run. All of its data is embedded in the page.
import { make } from "./elements.js";
import { whole } from "./whole.js";

const run = JSON.parse(document.getElementById("saved-run").textContent);
const ending = run.ending;

document.body.append(make("header", {},
    make("h1", {}, run.title),
    ending ? make("p", { class: ending.violation ? "verdict violated" : "verdict" }, `Whole run: ${ending.verdict}`) : null));
whole(document.body, run);
document.body.append(make("footer", {}, "Written by oneleader explore. Use the arrow keys to step through the run."));
