// The text of a story: a transparent text field, on top of a copy that gives it colours, line numbers and its height.

import { html, reveal } from "./dom.js";
import { MAX_LENGTH, lookalikeWarning, tidy } from "./tidy.js";

const MAX_UNDO = 50;

/** Well above what the engine accepts, and few enough to lay out at every keystroke. */
const MAX_NUMBERED_LINES = 1000;

/**
 * Returns an element with the colours of the book's listings for each line.
 * @param {string[]} lines
 */
function coloured(lines) {
    // A block comment continues on the next line.
    let state;
    return lines.map((line) => {
        const { value, top } = window.hljs.highlight("rust", line, true, state);
        state = top;
        // highlight.js has escaped the text.
        return Object.assign(html("span"), { innerHTML: value });
    });
}

/** The text is inert, or the browser's search would find each word twice. */
const numberedRow = (content) => html("div", {}, html("code", { inert: "" }, content, "\n"));

export class Editor {
    #field = html("textarea", { "aria-label": "The story", spellcheck: false, autocapitalize: "off", autocorrect: "off", autocomplete: "off" });
    #copy = html("div", { class: "numbers", "aria-hidden": true });
    #warning = html("p", { class: "lookalike", role: "alert" });
    #onType;
    #earlier = [];
    /** The text before the current keystroke. A stretch of typing is undone as a whole. */
    #shown;
    #isTyping = false;
    /** The highlighted line, counted from 1. */
    line = 1;
    /** Is called when that line changes. */
    onPoint = () => {};

    /** `onType` is called when the reader types, and `onMove` when they pick a line. */
    constructor(name, onType, onMove) {
        this.name = name;
        this.#onType = onType;
        const layers = html("div", "layers", this.#copy, this.#field);
        const signature = html("p", {}, `fn ${name}() `, html("span", "operator", "->"), " Result<()> {");
        this.element = html("div", "editor", signature, layers, html("p", {}, "Ok(()) }"));
        const move = (line) => {
            onMove(line);
            this.point(line);
        };
        const caret = () => this.text.slice(0, this.#field.selectionStart).split("\n").length;
        this.#field.oninput = ({ inputType, data, isComposing }) => {
            if (!this.#isTyping) {
                this.#saveForUndo();
            }
            // A phone's keyboard may insert its clipboard as if it were typed.
            const isPaste = /^insertFrom(Paste|Drop)/.test(inputType) || /.\n/.test(data);
            // Typing is tidied only before a run, because a keyboard loses track of text that changes under it.
            this.#rewrite(isPaste && !isComposing ? tidy(this.text) : this.text);
            this.#isTyping = true;
            this.point(caret());
            onType();
        };
        this.#field.addEventListener("compositionstart", () => layers.classList.add("composing"));
        this.#field.addEventListener("compositionend", () => layers.classList.remove("composing"));
        this.#field.onclick = () => move(caret());
        this.#field.onkeyup = ({ key }) => /^(Arrow|Page|Home|End)/.test(key) && move(caret());
        // A press on a number picks its line without opening a phone's keyboard.
        this.#copy.onclick = ({ target }) => move([...this.#copy.children].indexOf(target) + 1);
    }

    get text() {
        return this.#field.value;
    }

    set text(text) {
        // An assignment would erase the browser's own undo history.
        if (text !== this.text) {
            this.#field.value = text;
        }
        [this.#shown, this.#isTyping] = [this.text, false];
        const lines = this.text.split("\n", MAX_NUMBERED_LINES);
        const isPlain = !window.hljs || this.text.length > MAX_LENGTH || lines.length === MAX_NUMBERED_LINES;
        this.element.classList.toggle("plain", isPlain);
        this.#copy.replaceChildren(...(isPlain ? lines : coloured(lines)).map(numberedRow));
        this.#warning.remove();
        this.#highlight(lines.length);
    }

    /** Sets the text, and keeps the caret behind what was typed or pasted last. */
    #rewrite(text) {
        const caret = Math.max(0, this.#field.selectionEnd + text.length - this.text.length);
        const isChanged = text !== this.text;
        this.text = text;
        if (isChanged && document.activeElement === this.#field) {
            this.#field.setSelectionRange(caret, caret);
        }
    }

    /** Repairs what a keyboard or a paste has done to the text. Call it before a run, so that what runs is what is shown. */
    tidy() {
        const [text, line, wasTyped] = [tidy(this.text), this.line, this.#isTyping];
        if (text !== this.text) {
            this.#rewrite(text);
            this.#highlight(line);
            // A story from a link must not be saved as the reader's own.
            if (wasTyped) {
                this.#onType();
            }
        }
        this.#warning.textContent = lookalikeWarning(text);
        if (this.#warning.textContent) {
            this.element.after(this.#warning);
        }
    }

    /** The story as a test, under a name that `stories.rs` does not have yet. */
    get test() {
        const body = tidy(this.text).trimEnd().replace(/^(?=.)/gm, "    ");
        return `#[test]\nfn ${this.name}_changed() -> Result<()> {\n${body}\n    Ok(())\n}\n`;
    }

    get canUndo() {
        return this.#earlier.length > 0;
    }

    /** Sets the text in such a way that `undo` brings the old one back. */
    replace(text) {
        if (text !== this.text) {
            this.#saveForUndo();
            this.text = text;
        }
    }

    #saveForUndo() {
        this.#earlier = [...this.#earlier, this.#shown].slice(-MAX_UNDO);
    }

    /** Ends a stretch of typing. */
    checkpoint() {
        this.#isTyping = false;
    }

    undo() {
        this.text = this.#earlier.pop();
    }

    point(line) {
        reveal(this.#highlight(line), this.element);
    }

    #highlight(line) {
        const rows = [...this.#copy.children];
        this.line = Math.max(1, Math.min(line, rows.length));
        rows.forEach((row, at) => row.classList.toggle("picked", at + 1 === this.line));
        this.onPoint();
        return rows[this.line - 1];
    }

    /**
     * Marks the statement that is playing, and scrolls to it. The page, the caret and the picked line stay.
     * @param {number[]} [lines] Its first and last line. Without them, the mark is removed.
     */
    markPlaying([first, last = first] = []) {
        const rows = [...this.#copy.children];
        rows.forEach((row, at) => row.classList.toggle("playing", first <= at + 1 && at + 1 <= last));
        // If the statement does not fit, its beginning matters most.
        [rows[last - 1], rows[first - 1]].filter(Boolean).forEach((row) => reveal(row, this.element));
    }

    /** Marks the lines that have failed. */
    mark(lines) {
        [...this.#copy.children].forEach((row, at) => row.classList.toggle("failed", lines.includes(at + 1)));
    }

    /** Puts the caret at the end of a line. */
    edit(line) {
        const end = this.text.split("\n", line).join("\n").length;
        this.#field.setSelectionRange(end, end);
        this.#field.focus();
        this.point(line);
    }
}
