// Offer a text to the user as a file.
import { make } from "./elements.js";

export function download(content, type, file) {
    const link = make("a", { href: URL.createObjectURL(new Blob([content], { type })), download: file });
    link.click();
    setTimeout(() => URL.revokeObjectURL(link.href), 10_000);
}
