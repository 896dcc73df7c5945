// The controls for the sizes, the constants and the fault model. They produce settings in the spec's syntax.
import { make } from "./elements.js";

const NETWORK = ["loss", "duplication", "reordering"];
const FAULTS = ["restart", "crash", "disk loss", "partition", "cut", "pause", "drift"];

function kind(fault) {
    return FAULTS.find((one) => fault.startsWith(one)) ?? fault;
}

function box(name, changed) {
    return make("label", {}, make("input", { type: "checkbox", name, onchange: changed }), " ", make("span", {}, name));
}

// The boxes are updated in place, so that they keep the focus.
function tick(fieldset, names) {
    for (const input of fieldset.querySelectorAll("input")) input.checked = names.includes(input.name);
}

function parts(words) {
    return words.split(",").map((word) => word.trim()).filter((word) => word && word !== "none" && word !== "reliable");
}

// The comparison ignores order.
function same(words, others) {
    return parts(words).sort().join() === parts(others).sort().join();
}

// `changed` is called with the settings as text. A setting is empty if it equals the spec's default.
export function world(form, summary, changed) {
    const network = form.querySelector("#network"), faults = form.querySelector("#faults"), timed = form.querySelector("#timed");
    let within = "", descriptions = {};
    let meanings = new Map();  // the faults for which a box stands, with their limits, also while it is not ticked
    let own = { network: "", faults: "", time: "" }, now = { within: "", network: "", faults: "", timed: "", given: "" };

    function ticked(fieldset) {
        return [...fieldset.querySelectorAll("input:checked")].map((input) => input.name);
    }

    function read() {
        const chosenNetwork = ticked(network).join(", ") || "reliable";
        const chosenFaults = ticked(faults).flatMap((name) => meanings.get(name) ?? name).join(", ") || "none";
        now = {
            within: form.within.value.trim(),
            given: form.given.value.trim(),
            network: same(chosenNetwork, own.network) ? "" : chosenNetwork,
            faults: same(chosenFaults, own.faults) ? "" : chosenFaults,
            timed: form.timed.value.trim() === own.time ? "" : form.timed.value.trim(),
        };
        changed(now);
    }

    function tell() {
        const sizes = within || now.within;
        const faultTexts = parts(now.faults || own.faults).map((fault) => descriptions[fault] ?? fault);
        const constants = now.given || (form.given.placeholder && "all constants");
        const settings = [sizes, constants, now.network || own.network, `faults: ${faultTexts.join(", ") || "none"}`];
        summary.textContent = settings.filter(Boolean).join(" · ");
    }

    network.append(...NETWORK.map((name) => box(name, read)));
    faults.append(...FAULTS.map((name) => box(name, read)));
    form.addEventListener("submit", (event) => event.preventDefault());
    form.within.addEventListener("change", read);
    form.given.addEventListener("change", read);
    form.timed.addEventListener("change", read);
    return {
        get now() { return now; },
        // Show the spec's defaults and the user's overrides.
        shown(spec, chosen = now) {
            const kept = own.faults === spec.own.faults ? meanings : [];
            own = spec.own;
            meanings = new Map([...Map.groupBy(parts(own.faults), kind), ...kept, ...Map.groupBy(parts(chosen.faults), kind)]);
            for (const input of faults.querySelectorAll("input")) {
                input.nextElementSibling.textContent = meanings.get(input.name)?.join(", ") ?? input.name;
            }
            within = chosen.run_within || spec.within;
            descriptions = spec.fault_descriptions;
            now = chosen;
            form.within.placeholder = spec.rows.length ? "all checks of the spec" : "3 nodes";
            form.within.value = now.within;
            form.querySelector("#rows").replaceChildren(...spec.rows.map((row) => make("option", { value: row })));
            tick(network, parts(now.network || own.network));
            tick(faults, parts(now.faults || own.faults).map(kind));
            form.querySelector("#constants").hidden = !spec.given && !now.given;
            form.given.placeholder = spec.given;
            form.given.value = now.given;
            timed.hidden = !own.time && !now.timed;
            form.timed.value = now.timed || own.time;
            summary.parentElement.hidden = false;
            tell();
        },
    };
}
