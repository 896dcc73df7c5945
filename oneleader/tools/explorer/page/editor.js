// The spec editor: syntax highlighting, inline diagnostics, completion, and marks on the lines that just ran.
import {
    Decoration, EditorState, EditorView, StateEffect, StateField, StreamLanguage, autocompletion, bracketMatching,
    classHighlighter, completionKeymap, defaultKeymap, drawSelection, highlightActiveLine, history, historyKeymap,
    indentUnit, indentWithTab, keymap, lineNumbers, lintGutter, lintKeymap, searchKeymap, setDiagnostics, syntaxHighlighting,
} from "./codemirror.js";
import { showExecuted } from "./executed.js";

const ran = StateEffect.define();
const ranLines = StateField.define({
    create: () => Decoration.none,
    update(marks, change) {
        marks = marks.map(change.changes);
        for (const effect of change.effects) {
            if (effect.is(ran)) {
                const lines = effect.value.filter((line) => line <= change.state.doc.lines);
                marks = Decoration.set(lines.map((line) => Decoration.line({ class: "ran" }).range(change.state.doc.line(line).from)));
            }
        }
        return marks;
    },
    provide: (field) => EditorView.decorations.from(field),
});

function coloured(words) {
    const kinds = new Map(Object.entries(words).flatMap(([kind, all]) => all.map((word) => [word, kind])));
    return StreamLanguage.define({
        name: "elect",
        token(stream) {
            if (stream.match(/^#.*/)) return "comment";
            if (stream.match(/^"[^"]*"?/)) return "string";
            if (stream.match(/^[0-9]+/)) return "number";
            const word = stream.match(/^[A-Za-z_][A-Za-z0-9_]*/);
            if (word) return kinds.get(word[0]) ?? null;
            if (stream.match(/^(:=|==|!=|<=|>=|~>|\.\.|[-+*&<>=|?])/)) return "operator";
            stream.next();
            return null;
        },
        languageData: { commentTokens: { line: "#" }, indentOnInput: /^\s*(elif|else)\b/ },
    });
}

export function editor(root, { executed, text, words, changed, complete, format }) {
    const extensions = [
        lineNumbers(), lintGutter(), history(), drawSelection(), highlightActiveLine(), bracketMatching(),
        indentUnit.of("    "), coloured(words), syntaxHighlighting(classHighlighter), ranLines,
        EditorView.lineWrapping,
        autocompletion({
            override: [async (context) => {
                const word = context.matchBefore(/[A-Za-z_][A-Za-z0-9_]*/);
                if (!word && !context.explicit) return null;
                const line = context.state.doc.lineAt(context.pos);
                const column = [...line.text.slice(0, context.pos - line.from)].length + 1;
                const found = await complete(context.state.doc.toString(), line.number, column);
                return { from: word ? word.from : context.pos, options: found, validFor: /^[A-Za-z0-9_]*$/ };
            }],
        }),
        keymap.of([
            { key: "Shift-Alt-f", preventDefault: true, run: () => { format(); return true; } },
            indentWithTab, ...completionKeymap, ...lintKeymap, ...searchKeymap, ...historyKeymap, ...defaultKeymap,
        ]),
        EditorView.contentAttributes.of({ "aria-label": "spec editor; press Escape and then Tab to leave it", spellcheck: "false" }),
        EditorView.updateListener.of((update) => { if (update.docChanged) changed(update.state.doc.toString()); }),
    ];
    const view = new EditorView({ parent: root, state: EditorState.create({ doc: text, extensions }) });

    view.scrollDOM.tabIndex = 0;  // lets the arrow keys scroll it

    // CodeMirror's own scrolling to a line would also scroll the whole page.
    function reveal(line) {
        if (line > view.state.doc.lines) return;
        view.scrollDOM.scrollTop = view.lineBlockAt(view.state.doc.line(line).from).top - view.scrollDOM.clientHeight / 8;
    }

    function place(line, column) {
        const found = view.state.doc.line(Math.min(Math.max(line, 1), view.state.doc.lines));
        // Columns count characters; the editor counts UTF-16 units.
        const units = [...found.text].slice(0, Math.max(column - 1, 0)).join("").length;
        return Math.min(found.from + units, found.to);
    }

    return {
        get text() { return view.state.doc.toString(); },
        set text(next) {
            if (next !== view.state.doc.toString()) {
                view.dispatch({ changes: { from: 0, to: view.state.doc.length, insert: next } });
            }
        },
        // Start again from a text with another editor's changes. The history is dropped, so that no undo removes them.
        load(next) {
            const top = view.scrollDOM.scrollTop;
            const selection = { anchor: Math.min(view.state.selection.main.head, next.length) };
            view.setState(EditorState.create({ doc: next, selection, extensions }));
            view.scrollDOM.scrollTop = top;
            changed(next);
        },
        reveal,
        problems(all) {
            view.dispatch(setDiagnostics(view.state, all.map((one) => {
                const from = place(one.line, one.column), to = place(one.end_line, one.end_column);
                return {
                    from, to: Math.max(from, to), severity: one.code.startsWith("E") ? "error" : "warning", source: one.code,
                    message: [one.message, one.label, one.help].filter(Boolean).join("\n"),
                };
            })));
        },
        ran(lines) {
            view.dispatch({ effects: ran.of(lines) });
            const handler = showExecuted(executed, view.state.doc.toString(), lines, reveal);
            if (handler && !view.hasFocus) reveal(handler);
        },
    };
}
