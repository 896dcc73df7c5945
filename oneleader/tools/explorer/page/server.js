// Requests to the server. Invalid user input produces a normal response, not an exception.

const refused = (error) => ({ what: "refused", problems: [], error });
const GONE = "The server is not responding. Is `oneleader explore` still running?";

const STORED = "secret";
let headers = {};

// Take the secret from the page's address, or else from an earlier visit. Unlike a cookie, the storage is only for
// this port. A page never changes its secret, because a later explorer on the same port may have another file.
async function signIn() {
    const offered = new URLSearchParams(location.search).get("secret");
    history.replaceState(history.state, "", location.pathname + location.hash);  // No link may carry it.
    const present = (secret) => { headers = { authorization: `Bearer ${encodeURIComponent(secret)}` }; };
    present(offered ?? "");
    const secret = offered && await ask("secret");
    const isAdmitted = Boolean(offered) && typeof secret === "string";
    if (isAdmitted) present(secret);
    try {
        if (isAdmitted) localStorage.setItem(STORED, secret);
        else present(localStorage.getItem(STORED) ?? "");
    } catch {
        // The browser blocks the storage, so only the printed address opens the explorer.
    }
}

export async function ask(what, question) {
    const given = question === undefined ? {} : { method: "POST", body: JSON.stringify(question) };
    try {
        const answer = await fetch(what, { ...given, headers });
        return answer.ok ? await answer.json() : refused(await answer.text());
    } catch {
        return refused(GONE);
    }
}

async function work(task, told, signal) {
    const answer = await fetch("work", { method: "POST", body: JSON.stringify(task), headers, signal });
    if (!answer.ok) return refused(await answer.text());
    const reader = answer.body.pipeThrough(new TextDecoderStream()).getReader();
    let text = "";
    for (;;) {
        const { value, done } = await reader.read();
        text += value ?? "";
        const lines = text.split("\n");
        text = lines.pop();
        for (const line of lines) {
            const said = JSON.parse(line);
            if (said.what !== "progress") return said;
            if (!signal.aborted) told(said);
        }
        if (done) return refused("The search has stopped without a result.");
    }
}

// A place for one long job at a time. Jobs in different places run side by side.
export function job() {
    let running = null;
    return {
        stop() { running?.abort(); },
        // `told` is called with the progress. The result is null if the job was stopped or replaced.
        async run(task, told) {
            running?.abort();
            const { signal } = running = new AbortController();
            const found = await work(task, told, signal).catch(() => refused(`The search has stopped. ${GONE}`));
            return signal.aborted ? null : found;
        },
    };
}

export function why(refused) {
    const describe = ({ message, label, help }) => `${message}${label ? ` (${label})` : ""}${help ? `; ${help}` : ""}`;
    return refused.error || refused.problems.map(describe).join("; ");
}

await signIn();
// The page's initial data, or the server's refusal.
export const begun = await ask("begin");
