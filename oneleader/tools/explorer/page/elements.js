// DOM helpers. Content from specs and traces is always inserted as text, never as HTML.

const SVG = "http://www.w3.org/2000/svg";

function filled(element, attributes, children) {
    for (const [name, value] of Object.entries(attributes)) {
        if (name.startsWith("on")) element.addEventListener(name.slice(2), value);
        else if (value === true) element.setAttribute(name, "");
        else if (value !== false && value !== null && value !== undefined) element.setAttribute(name, value);
    }
    element.append(...children.flat().filter((child) => child !== null && child !== undefined && child !== false));
    return element;
}

// Keep the old value, the arrow and the new value on one line.
export function arrowed(text) {
    return text.replaceAll(" -> ", "\u00a0→ ");
}

// Turn the parts of a sentence that are in backticks into code elements.
export function withCode(text) {
    return text.split(/`([^`]+)`/).map((part, place) => (place % 2 ? make("code", {}, part) : part));
}

export function make(tag, attributes = {}, ...children) {
    return filled(document.createElement(tag), attributes, children);
}

export function draw(tag, attributes = {}, ...children) {
    return filled(document.createElementNS(SVG, tag), attributes, children);
}

// Make Enter and Space act as a click on an element that is not a button, such as an SVG shape.
export function pressed(act) {
    return {
        onclick: act,
        onkeydown: (event) => {
            if (event.key === "Enter" || event.key === " ") {
                event.preventDefault();
                act(event);
            }
        },
    };
}
