// The value of each property and its clauses in one frame.
import { arrowed, make, withCode } from "./elements.js";

const MARKS = { true: "✓", false: "✗", null: "·" };

function marked(claim) {
    if (claim.holds === null) return { mark: "·", class: "unasked", said: claim.remark === "liveness" ? "applies to whole runs" : "not evaluated" };
    if (claim.wanted) return claim.holds ? { mark: "★", class: "true", said: "reached" } : { mark: "·", class: "unasked", said: "not reached" };
    return claim.holds ? { mark: "✓", class: "true", said: "true at this step" } : { mark: "✗", class: "false", said: "false at this step" };
}

function clause(one, claim) {
    const reasons = one.reasons.map((reason) => make("li", {}, withCode(reason)));
    if (one.text === claim.text) return reasons;
    return make("li", { class: String(one.holds) },
        make("code", {}, `${MARKS[one.holds]} ${one.text}`), reasons.length ? make("ul", {}, ...reasons) : null);
}

// The verdict is about a whole run, and the list is about one step. Say so, because the two can seem to disagree.
function scope(frame, run) {
    const last = run.frames[run.frames.length - 1].number;
    const where = frame.number ? `after step ${frame.number} of ${last}` : "in the first state of the run";
    const verdict = run.ending?.violation ? ` The verdict is about the whole run: ${run.ending.verdict}.` : "";
    return make("p", { class: "small scope" }, `Values of ${frame.claims.length} ${frame.claims.length === 1 ? "property" : "properties"} ${where}.${verdict}`);
}

// The properties that are false now come first, followed by the one that the run will violate.
function sortByUrgency(frame, run) {
    const named = run.ending?.violation ? run.ending.verdict.split(/\W+/) : [];
    const rank = (claim) => (marked(claim).class === "false" ? 0 : named.includes(claim.name) ? 1 : 2);
    return [...frame.claims].sort((one, other) => rank(one) - rank(other));
}

// The heading and the reasons of a run's conclusion, or nothing if it has none.
export function explanation(ending) {
    if (!ending?.reasons.length) return [];
    return [
        make("h2", {}, ending.violation ? "Why the run violates the property" : "Explanation"),
        ending.text ? make("p", {}, make("code", {}, withCode(ending.text))) : "",
        make("ul", {}, ...ending.reasons.map((reason) => make("li", {}, withCode(arrowed(reason))))),
    ];
}

// Expanded properties stay expanded across frames. A property that becomes false expands automatically.
export function claims(root) {
    const chosen = new Map();
    return {
        shown(frame, run) {
            root.replaceChildren(scope(frame, run), ...sortByUrgency(frame, run).map((claim) => {
                const { mark, class: state, said } = marked(claim);
                const wrong = state === "false";
                const details = make("details", { class: `claim ${state}`, open: chosen.get(claim.name) ?? wrong },
                    make("summary", {},
                        make("span", { class: "mark", "aria-hidden": "true" }, mark),
                        make("span", { class: "what" }, claim.name),
                        make("span", { class: "said" }, said)),
                    make("p", {}, withCode(claim.text), claim.remark ? make("span", { class: "small" }, ` (${claim.remark})`) : null),
                    claim.clauses.length ? make("ul", {}, ...claim.clauses.map((one) => clause(one, claim)).flat()) : null);
                details.addEventListener("click", (event) => {
                    if (event.target.closest("summary")) chosen.set(claim.name, !details.open);
                });
                return details;
            }));
        },
    };
}
