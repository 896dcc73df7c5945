// The explorer's entry point. It starts the page, or says why the server refuses it.
import { withCode } from "./elements.js";
import { begun, why } from "./server.js";

if (begun.what === "refused") {
    const verdict = document.getElementById("verdict");
    verdict.replaceChildren(...withCode(why(begun)));
    verdict.className = "wrong";
    for (const part of document.querySelectorAll("body > :not(header)")) part.hidden = true;
} else {
    await import("./app.js");
}
