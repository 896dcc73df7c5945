// The spec's file, which another editor may change at any time. No step here discards either version.
import { download } from "./download.js";
import { make } from "./elements.js";
import { ask, why } from "./server.js";

// Whether `after` has all lines of `before`, in their order.
function keepsLines(before, after) {
    const lines = after.split("\n");
    let next = 0;
    return before.split("\n").every((line) => (next = lines.indexOf(line, next) + 1) > 0);
}

// `path` is null for a built-in spec, whose edits are saved as a copy called `copy`. `problem` says why the
// file could not be read when the page was loaded.
export function specFile({ path, copy, editor, saveButton, tell, problem }) {
    let saved = editor.text;  // the content of the file when the page last read or wrote it
    let isMissing = Boolean(problem);
    let hasOwnWork = false;  // whether the text has edits from this page, saved or not
    let queue = Promise.resolve();

    // Each request must start from the result of the one before it.
    const inTurn = (act) => () => { queue = queue.then(act).catch(reportError); };
    const button = (label, onclick) => make("button", { type: "button", onclick }, label);
    const downloadCopy = () => download(editor.text, "text/plain", copy);
    const offerCopy = () => button("Download my version", downloadCopy);

    function update() {
        saveButton.disabled = Boolean(path) && !isMissing && editor.text === saved;
    }

    // An editor with an old buffer overwrites what this page has saved, so the page may have the only copy.
    function offerPrevious(previous) {
        tell("previous", "A change on disk has replaced lines of the text that you edited here.", false, [
            button("Download the previous text", () => download(previous, "text/plain", copy)),
            button("Dismiss", () => tell("previous")),
        ]);
    }

    function load(text, content) {
        const isAtRisk = hasOwnWork && !keepsLines(editor.text, text);
        const keepsOwnWork = text !== content || (hasOwnWork && !isAtRisk);
        if (isAtRisk) offerPrevious(editor.text);
        saved = content;
        editor.load(text);
        hasOwnWork = keepsOwnWork;
        tell("file");
        update();
    }

    function offerMerge(reason) {
        tell("file", reason, true, [button("Merge both versions", inTurn(merge)), offerCopy()]);
    }

    async function refresh() {
        const content = await ask("saved");
        const isRefused = content?.what === "refused";
        tell("read", isRefused ? `This page may be out of date, because it cannot read the file: ${why(content)}` : "", true);
        if (isRefused) return;
        if (content === null) tell("file", `${path} has been deleted. Save the spec to write it again.`, true);
        else if (isMissing) tell("file");
        isMissing = content === null;
        update();
        if (isMissing || content === saved) return;
        if (editor.text !== saved && editor.text !== content) {
            offerMerge(`${path} has changed on disk, and this page has unsaved edits.`);
            return;
        }
        load(content, content);
        tell("saved", `Reloaded ${path}, which has changed on disk.`);
    }

    async function write() {
        const text = editor.text;
        const outcome = await ask("file", { text, before: saved });
        tell("saved");
        if (outcome.what === "refused") {
            tell("file", `Not saved: ${why(outcome)}`, true, [offerCopy()]);
        } else if (outcome !== "conflict") {
            saved = text;
            isMissing = false;
            tell("read");
            tell("file");
            update();
            if (editor.text === saved) tell("saved", `Saved ${path}${outcome === "recreated" ? ", which had been deleted" : ""}.`);
        } else if (editor.text === saved) {
            await refresh();
        } else {
            offerMerge(`Not saved: ${path} has changed on disk.`);
        }
    }

    async function merge() {
        const text = editor.text;
        const merged = await ask("merge", { text, before: saved });
        if (merged.what === "refused") {
            tell("file", `Not merged: ${why(merged)}`, true, [offerCopy()]);
        } else if (editor.text !== text) {
            await merge();  // The user has typed in the meantime.
        } else {
            load(merged.text, merged.before);
            const [first] = merged.conflicts;
            if (first) {
                editor.reveal(first);
                tell("file", `Both versions change the text at line ${merged.conflicts.join(" and at line ")}. Keep what you need, delete the markers, and save.`, true);
            } else {
                tell("saved", "The editor now has the changes of both versions. Save it to write them to the file.");
            }
        }
    }

    const save = path ? inTurn(write) : downloadCopy;
    saveButton.addEventListener("click", save);
    addEventListener("keydown", (event) => {
        if (event.key.toLowerCase() !== "s" || !(event.ctrlKey || event.metaKey) || event.shiftKey || event.altKey) return;
        event.preventDefault();
        if (!event.repeat) save();
    });
    addEventListener("beforeunload", (event) => {
        if (editor.text !== saved || isMissing) event.preventDefault();
    });
    if (path) addEventListener("focus", inTurn(refresh));
    else saveButton.textContent = "Download spec";
    tell("file", problem, true);
    update();

    return {
        edited() {
            hasOwnWork = true;
            tell("saved");
            update();
        },
    };
}
