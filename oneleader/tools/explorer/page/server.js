// Requests to the server. Invalid user input produces a normal response, not an exception.

const refused = (error) => ({ what: "refused", problems: [], error });
const GONE = "The server is not responding. Is `oneleader explore` still running?";

export async function ask(what, question) {
    const given = question === undefined ? {} : { method: "POST", body: JSON.stringify(question) };
    try {
        const answer = await fetch(what, given);
        return answer.ok ? await answer.json() : refused(await answer.text());
    } catch {
        return refused(GONE);
    }
}

async function work(task, told, signal) {
    const answer = await fetch("work", { method: "POST", body: JSON.stringify(task), signal });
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
    return refused.error || refused.problems.map((one) => [one.message, one.label, one.help].filter(Boolean).join(": ")).join("; ");
}
