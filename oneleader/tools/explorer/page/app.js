// The explorer's entry point. It holds the current spec and run, and handles changes to both.
import { claims } from "./claims.js";
import { editor } from "./editor.js";
import { make } from "./elements.js";
import { map } from "./map.js";
import { player } from "./player.js";
import { ask, why, work } from "./server.js";
import { menu, steps } from "./steps.js";
import { world } from "./world.js";

const PAUSE = 250;  // milliseconds after the last keystroke before the spec is analyzed
const element = (id) => document.getElementById(id);

const begun = await ask("begin");
let settings = begun.settings;  // the current model settings, including the spec's text
let keys = [];  // the keys of the run's steps; null if the run cannot be stepped through
let own = false;  // whether the user has taken a step or opened a shared run
let offered = [], about = "", saved = begun.settings.text, spec = null;

// Status messages ---------------------------------------------------------------------------------------------------

function tell(text, failed = false) {
    element("told").textContent = text;
    element("told").classList.toggle("wrong", failed);
}

function verdict(text, state) {
    element("verdict").replaceChildren(...[text].flat());
    element("verdict").className = state;
}

// The run -----------------------------------------------------------------------------------------------------------

const listed = claims(element("claims"));
const possible = steps(element("steps"), take);
const stage = player(element("run"), { moved, pick: (what) => point(about === what ? "" : what) });

// If the selected process or message has exactly one enabled step, take that step.
function point(what) {
    const found = offered.filter((one) => one.about === what && !one.blocked);
    if (what && found.length === 1) {
        take(found[0].key);
        return;
    }
    about = what;
    stage.pick(what);
    menu(stage.aside, what, offered, take, () => point(""));
}

let asked = 0;
async function moved(frame, at) {
    listed.shown(frame, stage.run);
    text.ran(frame.lines);
    if (about) point("");
    const question = ++asked;
    if (keys === null) {
        offered = [];
        possible.nothing("This run can only be replayed. You cannot choose different steps.");
        return;
    }
    const found = await ask("steps", { settings, keys, at });
    if (question !== asked) return;
    if (found.what === "refused") {
        possible.nothing(why(found));
        return;
    }
    offered = found.steps;
    history.replaceState(null, "", `#${found.address}`);
    possible.shown(offered, keys[at]);
}

async function take(key) {
    history.pushState(null, "", location.hash);
    own = true;
    await follow([...keys.slice(0, stage.at), key]);
    if (document.activeElement === document.body) stage.focus();
}

let openedRuns = 0;

// Take the steps with these keys, as far as they are enabled.
async function follow(wanted, at = Infinity) {
    const openedBefore = openedRuns;
    const found = await ask("run", { settings, keys: wanted });
    if (openedBefore !== openedRuns) return true;  // A late reply must not replace a run that was opened meanwhile.
    if (found.what === "refused") {
        verdict(why(found), "wrong");
        return false;
    }
    keys = found.keys;
    stage.shown(found.run, at);
    tell(found.stuck ? `The run stops after step ${keys.length}. The next step, “${found.stuck[0]}”, cannot be taken: ${found.stuck[1]}.` : "");
    return true;
}

// The spec ----------------------------------------------------------------------------------------------------------

const text = editor(element("editor"), {
    executed: element("executed"),
    text: settings.text, words: begun.language, save, format: formatted,
    changed: (now) => { settings = { ...settings, text: now }; later(); },
    complete: async (now, line, column) => {
        const found = await ask("complete", { text: now, line, column });
        return Array.isArray(found) ? found : [];
    },
});
const chosen = world(element("settings"), element("assumed"), (words) => { settings = { ...settings, ...words }; look(); });

let waiting = 0;
function later() {
    clearTimeout(waiting);
    waiting = setTimeout(look, PAUSE);
    element("write").disabled = settings.text === saved;
}

let looks = 0;
async function look() {
    const question = ++looks;
    const found = await ask("spec", settings);
    if (question !== looks) return;
    spec = found;
    text.problems(found.problems ?? []);
    const errors = (found.problems ?? []).filter((one) => one.code.startsWith("E"));
    if (found.what === "refused" || errors.length) {
        searching?.abort();
        verdict(found.error || `${errors.length} error${errors.length > 1 ? "s" : ""} in the spec, line ${errors[0].line}: ${errors[0].message}`, "wrong");
        return;
    }
    chosen.shown(found, settings);
    const wanted = found.properties.filter(([, kind]) => kind === "reachable").map(([name]) => make("option", { value: name }));
    element("goals").replaceChildren(...wanted);
    if (keys !== null && !(await follow(keys, own ? stage.at : 0))) {
        searching?.abort();
        return;
    }
    await check();
}

async function formatted() {
    const found = await ask("format", settings);
    if (typeof found === "string") text.text = found;
    else tell(why(found), true);
}

async function save() {
    if (!begun.file) {  // a built-in spec, so the edits are saved as a copy
        download(settings.text, "text/plain", `${name()}.elect`);
        return;
    }
    const problem = await ask("file", { text: settings.text, before: saved });
    if (problem) {
        tell(typeof problem === "string" ? problem : why(problem), true);
        return;
    }
    saved = settings.text;
    element("write").disabled = true;
    tell(`Saved ${begun.file}.`);
}

addEventListener("beforeunload", (event) => {
    if (settings.text !== saved) event.preventDefault();
});

// The user may edit the file in another editor, and use this page only to view it.
addEventListener("focus", async () => {
    if (!begun.file || settings.text !== saved) return;
    const there = await ask("saved");
    if (typeof there !== "string" || there === saved) return;
    saved = there;
    text.text = there;
});

// Searches ----------------------------------------------------------------------------------------------------------

let searching = null;
async function search(task, told) {
    searching?.abort();
    const mine = searching = new AbortController();
    try {
        const found = await work({ ...task, settings }, told, mine.signal);
        return mine === searching ? found : null;
    } catch {
        return null;  // a newer search has replaced this one
    } finally {
        if (mine === searching) searching = null;
    }
}

const stop = () => make("button", { type: "button", onclick: () => { searching?.abort(); verdict("check stopped", "unknown"); } }, "Stop");

async function check() {
    verdict(["checking ", stop()], "busy");
    const found = await search({ kind: "check" }, (now) => verdict([`${now} `, stop()], "busy"));
    if (!found) return;
    if (found.what === "refused") {
        verdict(why(found), "wrong");
        return;
    }
    element("report").textContent = found.report;
    if (!found.run) {
        verdict(found.answer === "holds within bounds" ? "holds within bounds" : `${found.answer}: ${found.headline}`, found.answer === "unknown" ? "unknown" : found.answer === "violated" ? "violated" : "holds");
        return;
    }
    const show = () => { own = false; watch(found); stage.play(); };
    verdict([
        `Counterexample found: ${found.run.ending.verdict} `,
        make("button", { type: "button", onclick: show }, "Replay"),
        found.keys === null ? "" : make("button", { type: "button", onclick: () => causes(found.property) }, "Which faults cause it?"),
    ], "violated");
    if (!own) watch(found);
}

// Play the run that a search found, from its first step.
function watch(found, at = 0) {
    if (found.keys !== null) settings = { ...settings, run_given: found.run_given };
    if (found.keys !== null && found.within && found.within !== (settings.within || spec?.rows[0])) {
        settings = { ...settings, within: found.within };
        if (spec) chosen.shown(spec, settings);
    }
    keys = found.keys;
    stage.shown(found.run, at);
}

async function causes(name) {
    const found = await search({ kind: "causes", goal: name }, (now) => tell(now));
    if (found) tell(found.what === "refused" ? why(found) : found.headline, found.what === "refused");
}

element("goal").addEventListener("submit", async (event) => {
    event.preventDefault();
    tell("searching");
    const found = await search({ kind: "find", goal: element("there").value }, (now) => tell(now));
    if (!found) return;
    tell(found.what === "refused" ? why(found) : found.headline, found.what === "refused");
    if (found.run) {
        own = true;
        history.pushState(null, "", location.hash);
        watch(found, Infinity);
    }
});

const states = map(element("folds"), element("states"), survey);
async function survey() {
    if (!element("map").open) return;
    states.told("exploring all states");
    const found = await search({ kind: "map", goal: states.folds, keys: keys ?? [] }, (now) => states.told(now));
    if (!found) states.told("Another search interrupted this one. Close and reopen this panel.");
    else if (found.what === "refused") states.told(why(found));
    else states.shown(found);
}
element("map").addEventListener("toggle", survey);

// Saving and loading ------------------------------------------------------------------------------------------------

element("share").addEventListener("click", async () => {
    try {
        await navigator.clipboard.writeText(location.href);
        tell("Link copied. It opens this step while `oneleader explore` is running on the same spec.");
    } catch {
        tell(`Copy this link to the current step: ${location.href}`);
    }
});

element("keep").addEventListener("click", async () => {
    const page = await ask("page", stage.run);
    if (typeof page !== "string") {
        tell(why(page), true);
        return;
    }
    download(page, "text/html", `${name()}.html`);
});

function name() {
    return settings.name.replace(/.*[\\/]|\.elect$/g, "");
}

function download(content, type, file) {
    const link = make("a", { href: URL.createObjectURL(new Blob([content], { type })), download: file });
    link.click();
    setTimeout(() => URL.revokeObjectURL(link.href), 10_000);
}

element("open").addEventListener("click", () => element("files").click());
element("files").addEventListener("change", async () => {
    const files = await Promise.all([...element("files").files].map(async (file) => [file.name, await file.text()]));
    element("files").value = "";
    if (!files.length) return;
    const found = await ask("open", { settings, files });
    if (found.what === "refused") {
        tell(why(found), true);
        return;
    }
    show(found);
    tell(found.run.ending?.verdict ?? "");
});

// Open a run from files, with the settings that produced it.
function show(found) {
    openedRuns++;
    own = true;
    keys = found.keys;
    if (found.settings) settings = found.settings;
    if (spec) chosen.shown(spec, settings);
    stage.shown(found.run, 0);
}

element("write").addEventListener("click", save);

async function visit() {
    if (location.hash.length < 2) return false;
    const found = await ask("address", location.hash.slice(1));
    if (found.what === "refused") {
        tell(why(found), true);
        return false;
    }
    const { within, network, faults, timed, given, run_given } = found;
    settings = { ...settings, within, network, faults, timed, given, run_given };
    keys = found.keys;
    own = true;
    await follow(found.keys, found.at);
    if (spec && found.spec !== spec.sha256) tell("This link was made for a different version of the spec. Its steps were replayed as far as possible.");
    return true;
}
addEventListener("popstate", visit);

element("title").textContent = settings.name.replace(/.*[\\/]/, "");
document.title = `${element("title").textContent} - Oneleader`;
element("write").disabled = true;
if (!begun.file) element("write").textContent = "Download spec";
if (begun.problem) tell(begun.problem, true);
if (begun.run) {
    own = true;
    keys = begun.keys;
    stage.shown(begun.run, 0);
} else {
    await visit();
}
await look();
