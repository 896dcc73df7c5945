// The page's messages. Each topic has at most one, so that news about one thing never hides a failure of another.
import { make, withCode } from "./elements.js";

// Returns a function that sets the message of a topic, or removes it if the text is empty. `actions` are buttons.
export function messages(root) {
    const shown = new Map();
    return function tell(topic, text = "", failed = false, actions = []) {
        shown.get(topic)?.remove();
        shown.delete(topic);
        if (text) {
            const dismiss = make("button", { type: "button", "aria-label": "dismiss", onclick: () => tell(topic) }, "×");
            shown.set(topic, root.appendChild(make("p", { class: failed ? "wrong" : null }, withCode(text), actions, failed && dismiss)));
        }
        root.classList.toggle("wrong", root.querySelector(".wrong") !== null);
    };
}
