// The results of a check: one label for each cluster size, and the table of properties against sizes.
import { make } from "./elements.js";

export function labelSizes(root, sizes) {
    root.replaceChildren(...sizes.map((one) => make("li", { class: one.mark || null }, one.text)));
}

// Let a long name wrap after its underscores.
function breakable(name) {
    return name.split(/(?<=_)/).flatMap((part) => [part, make("wbr")]);
}

function cell(one) {
    const about = [one.reason, ...(one.bounds ?? [])].filter(Boolean).join("\n");
    return make("td", { class: one.mark.replace(" ", "-"), title: about || null }, one.mark,
        ...(one.conditions ?? []).map((condition) => make("span", { class: "small" }, condition)));
}

export function drawTable(root, rows) {
    if (!rows.length) {
        root.replaceChildren(make("p", { class: "small" }, "The check has no result yet."));
        return;
    }
    const heads = ["Property", ...rows[0].cells.map((one) => one.description)];
    root.replaceChildren(make("table", {},
        make("thead", {}, make("tr", {}, ...heads.map((head) => make("th", { scope: "col" }, head)))),
        make("tbody", {}, ...rows.map((row) => make("tr", {}, make("th", { scope: "row" }, breakable(row.property)), ...row.cells.map(cell))))));
}
