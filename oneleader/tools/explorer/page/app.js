// The explorer. This module holds the current spec and run, and handles changes to both.
import { claims, explanation } from "./claims.js";
import { download } from "./download.js";
import { editor } from "./editor.js";
import { make, withCode } from "./elements.js";
import { specFile } from "./file.js";
import { map } from "./map.js";
import { messages } from "./messages.js";
import { player } from "./player.js";
import { ask, begun, job, why } from "./server.js";
import { menu, steps } from "./steps.js";
import { drawTable, labelSizes } from "./table.js";
import { world } from "./world.js";

const PAUSE = 250;  // milliseconds after the last keystroke before the spec is analyzed
const OVERRIDES = { within: "", network: "", faults: "", timed: "", given: "" };
const STYLES = { "holds within bounds": "holds", violated: "violated", unknown: "unknown" };
const element = (id) => document.getElementById(id);

let settings = begun.settings;  // the current model settings, including the spec's text
let keys = [];  // the keys of the run's steps; null if the run cannot be stepped through
let trace = "";  // the run as a trace file, if it has no keys and is no recording
let runBasis = "";  // the basis of the run, if it has no keys
let own = false;  // whether the user has taken a step or opened a shared run
let result = null;  // the result of the check of the current spec and settings, once it is known
let offered = [], about = "", spec = null;

// Everything that a verdict depends on.
const basis = () => JSON.stringify([settings.text, ...Object.keys(OVERRIDES).map((name) => settings[name])]);

// Ask for a run, and ask again if the spec or the settings have changed by the time of the reply.
async function askForRun(what, question) {
    const before = basis();
    const found = await ask(what, { settings, ...question });
    return before === basis() ? found : askForRun(what, question);
}

// Status messages ---------------------------------------------------------------------------------------------------

const tell = messages(element("told"));
const button = (label, onclick) => make("button", { type: "button", onclick }, label);

function verdict(text, state) {
    element("verdict").replaceChildren(...[text].flat().flatMap((part) => (typeof part === "string" ? withCode(part) : part)));
    element("verdict").className = state;
}

// Show the result of the check, and the reasons for it or for the end of the run.
function announce() {
    const ending = stage.run?.ending;
    const details = result && !result.run && result.details.length
        ? [make("h2", {}, "Never reached"), make("ul", {}, ...result.details.map((line) => make("li", {}, withCode(line))))]
        : [];
    element("why").replaceChildren(...details, ...explanation(ending));
    element("why").hidden = !element("why").hasChildNodes();
    if (!result) return;
    const scope = result.narrowed
        ? [` Checked only with these settings: ${result.narrowed}. `, spec.rows.length ? button("Check the whole spec", widen) : ""]
        : [];
    if (result.run) {
        const found = result;
        verdict([
            `Counterexample found: ${found.run.ending.verdict}${scope.length ? "." : " "}`, ...scope,
            button("Replay", () => { own = false; watch(found); stage.play(); }),
            found.keys === null ? "" : button("Which faults cause it?", () => causes(found)),
        ], "violated");
    } else if (ending?.violation && result.answer !== "violated") {
        verdict([`The run below is a counterexample that the check does not cover: ${ending.verdict}.`, ...scope], "violated");
    } else {
        verdict([result.headline + (scope.length ? "." : ""), ...scope], STYLES[result.answer]);
    }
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
let addressed = Promise.resolve();  // settles once the page's address is that of the current step
function moved(frame, at) {
    listed.shown(frame, stage.run);
    text.ran(frame.lines);
    if (about) point("");
    addressed = offer(++asked, at);
}

async function offer(question, at) {
    const record = (address) => history.replaceState({ own }, "", location.pathname + (address && `#${address}`));
    if (keys === null) {
        offered = [];
        possible.nothing("This run can only be replayed. You cannot choose different steps.");
        const address = trace && await ask("link", { settings, trace, at });
        if (question === asked && typeof address === "string") record(address);
        return;
    }
    const found = await ask("steps", { settings, keys, at });
    if (question !== asked) return;
    if (found.what === "refused") {
        possible.nothing(why(found));
        return;
    }
    offered = found.steps;
    record(found.address);
    possible.shown(offered, keys[at]);
}

async function take(key) {
    history.pushState(history.state, "", location.href);
    own = true;
    const refusal = await follow([...keys.slice(0, stage.at), key]);
    if (refusal) tell("run", refusal, true);
    if (document.activeElement === document.body) stage.focus();
}

let shownRuns = 0;

function display(found, at) {
    shownRuns++;
    keys = found.keys;
    trace = found.trace ?? "";
    runBasis = basis();
    for (const topic of ["run", "open", "cluster"]) tell(topic);
    element("share").disabled = element("keep").disabled = false;
    stage.shown(found.run, at);
    if (spec) chosen.shown(spec, settings);
    announce();
    survey();
}

// Take the steps with these keys, as far as they are enabled. Return the reason if there is no run at all.
async function follow(wanted, at = Infinity) {
    const request = ++shownRuns;
    const found = await askForRun("run", { keys: wanted });
    if (request !== shownRuns) return "";  // A late reply must not replace a run that was requested after it.
    if (found.what === "refused") return why(found);
    display(found, at);
    if (found.stuck) tell("run", `The run stops after step ${keys.length}. The next step, “${found.stuck[0]}”, cannot be taken: ${found.stuck[1]}.`);
    return "";
}

// Show the run that a search has found.
function watch(found, at = 0) {
    settings = { ...settings, run_within: found.within, run_given: found.run_given };
    display(found, at);
}

// Once a counterexample is gone, its size and bounds have no reason to stay. The user decides about a run of their own.
async function leaveCluster(within) {
    const cluster = within || spec.within;
    if (keys === null || !settings.run_within || settings.run_within === cluster) return;
    const move = async () => {
        settings = { ...settings, run_within: within };
        const refusal = await follow(keys, own ? stage.at : 0);
        if (refusal) tell("run", refusal, true);
    };
    if (own) tell("cluster", `The run below has ${settings.run_within}.`, false, [button(`Replay it with ${cluster}`, move)]);
    else await move();
}

// The spec ----------------------------------------------------------------------------------------------------------

const text = editor(element("editor"), {
    executed: element("executed"),
    text: settings.text, words: begun.language, format: formatted,
    changed: (now) => { settings = { ...settings, text: now }; later(); },
    complete: async (now, line, column) => {
        const found = await ask("complete", { text: now, line, column });
        return Array.isArray(found) ? found : [];
    },
});
const file = specFile({
    path: begun.file, copy: `${name()}.elect`, problem: begun.problem, editor: text, saveButton: element("write"), tell,
});
const chosen = world(element("settings"), element("assumed"), choose);

function choose(overrides) {
    const isResized = overrides.within !== settings.within || overrides.given !== settings.given;
    settings = { ...settings, ...overrides, ...(isResized ? { run_within: "", run_given: "" } : {}) };
    look();
}

function widen() {
    choose(OVERRIDES);
}

let looks = 0, waiting = 0;
let checkedBasis = null;  // the basis of the result, or of the check that is on its way

// Drop all results, which are about another text or other settings.
function forget() {
    clearTimeout(waiting);
    looks++;
    for (const running of [checking, searching, mapping]) running.stop();
    tell("search");
    tell("cluster");
    states.told("The states are drawn once the spec and the settings are valid.");
    result = checkedBasis = null;
    labelSizes(element("sizes"), []);
    drawTable(element("table"), []);
    element("report").textContent = "";
    verdict("checking", "busy");
    announce();
}

function later() {
    forget();
    waiting = setTimeout(look, PAUSE);
    tell("format");
    file.edited();
}

async function look() {
    forget();
    checkedBasis = basis();
    const question = looks;
    const found = await ask("spec", settings);
    if (question !== looks) return;
    text.problems(found.problems ?? []);
    const errors = (found.problems ?? []).filter((one) => one.code.startsWith("E"));
    if (found.what === "refused" || errors.length) {
        verdict(found.error || `${errors.length} error${errors.length > 1 ? "s" : ""} in the spec, line ${errors[0].line}: ${why({ problems: [errors[0]] })}`, "wrong");
        return;
    }
    spec = found;
    chosen.shown(found, settings);
    const wanted = found.properties.filter(([, kind]) => kind === "reachable").map(([name]) => make("option", { value: name }));
    element("goals").replaceChildren(...wanted);
    if (keys === null && runBasis !== basis()) {  // Such a run cannot be adapted to a change.
        keys = [];
        own = false;
    }
    const isCurrent = keys === null || (stage.run && runBasis === basis());
    if (isCurrent) survey();
    const refusal = isCurrent ? "" : await follow(keys, own ? stage.at : 0);
    if (question !== looks) return;
    if (refusal) verdict(refusal, "wrong");
    else await check();
}

async function formatted() {
    const before = settings.text;
    const found = await ask("format", settings);
    if (before !== settings.text) return;  // The reply would undo what has changed in the meantime.
    if (typeof found === "string") text.text = found;
    else tell("format", why(found), true);
}

// Searches ----------------------------------------------------------------------------------------------------------

const checking = job(), searching = job(), mapping = job();

async function check() {
    const again = button("Check again", look);
    const stop = button("Stop", () => { checking.stop(); verdict(["The check was stopped. ", again], "unknown"); });
    const activity = make("span", {}, "checking"), passed = new Map();
    verdict([activity, " ", stop], "busy");
    const found = await checking.run({ kind: "check", settings }, (progress) => {
        activity.textContent = progress.text;
        if (progress.passed) labelSizes(element("sizes"), [...passed.set(progress.passed.size, progress.passed).values()]);
    });
    if (!found) return;
    if (found.what === "refused") {
        verdict([`${why(found)} `, again], "wrong");
        return;
    }
    result = found;
    labelSizes(element("sizes"), found.sizes);
    drawTable(element("table"), found.table);
    element("report").textContent = found.report;
    const isShown = JSON.stringify([found.keys, found.trace]) === JSON.stringify([keys, trace]);
    if (found.run && !own) watch(found, isShown ? stage.at : 0);
    else announce();
    if (!found.run) await leaveCluster(found.within);
}

// Return the result of a search, or null if the user or a change to the spec or the settings has stopped it.
async function search(task) {
    const activity = make("span", {}, "starting");
    const stop = button("Stop searching", () => { searching.stop(); tell("search"); });
    tell("search", "Searching: ", false, [activity, stop]);
    const found = await searching.run({ settings, ...task }, (progress) => { activity.textContent = progress.text; });
    if (!found) return null;
    tell("search", found.what === "refused" ? why(found) : found.headline, found.what === "refused");
    return found;
}

function causes(found) {
    search({ kind: "causes", goal: found.property, settings: { ...settings, run_within: found.within, run_given: found.run_given } });
}

element("goal").addEventListener("submit", async (event) => {
    event.preventDefault();
    const found = await search({ kind: "find", goal: element("there").value });
    if (!found?.run) return;
    history.pushState(history.state, "", location.href);
    own = true;
    watch(found, Infinity);
});

const states = map(element("folds"), element("states"), survey);
async function survey() {
    mapping.stop();
    if (!element("map").open) return;
    states.told("exploring all states");
    const found = await mapping.run({ kind: "map", settings, goal: states.folds, keys: keys ?? [] }, (progress) => states.told(progress.text));
    if (found?.what === "refused") states.told(why(found));
    else if (found) states.shown(found);
}
element("map").addEventListener("toggle", survey);

// Saving and loading ------------------------------------------------------------------------------------------------

element("share").addEventListener("click", async () => {
    if (keys === null && !trace) {
        tell("share", "A recorded run has no link. Save it as HTML instead.");
        return;
    }
    await addressed;
    try {
        await navigator.clipboard.writeText(location.href);
        tell("share", "Link copied. It opens this step while `oneleader explore` is running on the same spec.");
    } catch {
        tell("share", "The link to this step is in the address bar. Copy it from there.");
    }
});

element("keep").addEventListener("click", async () => {
    const page = await ask("page", stage.run);
    tell("share", typeof page === "string" ? "" : why(page), true);
    if (typeof page === "string") download(page, "text/html", `${name()}.html`);
});

function name() {
    return settings.name.replace(/.*[\\/]|\.elect$/g, "");
}

element("open").disabled = false;
element("open").addEventListener("click", () => element("files").click());
element("files").addEventListener("change", async () => {
    const files = await Promise.all([...element("files").files].map(async (file) => [file.name, await file.text()]));
    element("files").value = "";
    if (!files.length) return;
    const found = await askForRun("open", { files });
    if (found.what === "refused") {
        tell("open", why(found), true);
        return;
    }
    show(found);
    tell("open", found.run.ending?.verdict);
    if (checkedBasis !== basis()) await look();
});

// Open a run from files, with the settings that produced it.
function show(found) {
    own = true;
    if (found.settings) settings = { ...found.settings, within: found.settings.within || settings.within, text: settings.text };
    display(found, 0);
}

// Show the run and the settings in the page's address. Return whether it has any.
async function visit() {
    if (location.hash.length < 2) return false;
    asked++;  // A late reply must not replace the address.
    // Only this page's own entries in the history say whether the user has chosen their run.
    const isOwn = history.state?.own ?? true;
    const found = await ask("address", location.hash.slice(1));
    if (found.what === "refused") {
        tell("link", why(found), true);
        return false;
    }
    const { within, network, faults, timed, given, run_within, run_given } = found;
    settings = { ...settings, within, network, faults, timed, given, run_within, run_given };
    own = isOwn;
    if (checkedBasis !== basis()) forget();
    const isOtherSpec = found.spec !== (await ask("spec", settings)).sha256;
    let refusal = "";
    if (found.trace) {
        const opened = await askForRun("open", { files: [["the link", found.trace]] });
        if (opened.what === "refused") refusal = why(opened);
        else display({ run: opened.run, keys: null, trace: found.trace }, found.at);
    } else {
        refusal = await follow(found.keys, found.at);
    }
    const warning = isOtherSpec ? `This link was made for a different version of the spec.${refusal ? "" : " Its steps were replayed as far as possible."}` : "";
    tell("link", own ? `${warning} ${refusal}`.trim() : "", true);
    if (refusal) {
        keys = [];
        runBasis = "";
        own = false;
        checkedBasis = null;
    }
    return true;
}

addEventListener("popstate", async () => {
    if (await visit() && checkedBasis !== basis()) await look();
});

element("title").textContent = settings.name.replace(/.*[\\/]/, "");
document.title = `${element("title").textContent} - Oneleader`;
if (!(await visit()) && begun.opened) show(begun.opened);
await look();
