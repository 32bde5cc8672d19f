// What a story has printed, with a row for each of its moments.

import { html, reveal } from "./dom.js";

/** Keeps each entry, such as `[5 t2 10]?`, in one piece when a line wraps. */
const printedLine = (line) => html("div", "printed", ...line.split(/(\[[^\]]{1,20}\][?.]?)/).map((it, at) => (at % 2 ? html("span", {}, it) : it)));

/**
 * Shows a statement in one line, after its number.
 * @param {string} text The story.
 * @param {number[]} lines The statement's first and last line.
 */
export function statement(text, [first, last]) {
    const code = text.split("\n").slice(first - 1, last).join(" ").trim();
    return html("div", "statement", html("b", {}, String(first)), " ", code.slice(0, 100));
}

/**
 * Returns the comment above a line. It tells the plot, and on a phone, the editor is out of sight.
 * @param {string} text
 * @param {number} line
 */
function comment(text, line) {
    const above = text.split("\n", line - 1).map((it) => it.trim());
    const words = above.slice(above.findLastIndex((it) => !it.startsWith("//")) + 1).map((it) => it.slice(2));
    return words.length > 0 && html("div", "comment", words.join(" "));
}

/**
 * @param {import("./playback.js").Run} run
 * @param {number} at The moment.
 */
function row({ text, steps, moments, violations }, at) {
    const { after: [step, end], cards } = moments[at];
    const { lines, printed, ignored, failure, error } = steps[step];
    const [isFirst, isLast] = [at - 1, at + 1].map((it) => moments[it]?.after[0] !== step);
    const lost = cards.filter((it) => it.lost).map((it) => `${it.from} -> ${it.to}`);
    return html("div", { role: "option", tabindex: -1, hidden: "" },
        isFirst && comment(text, lines[0]),
        isFirst && statement(text, lines),
        ...printed.slice(isFirst ? 0 : moments[at - 1].after[1], end).map(printedLine),
        ignored.includes(end) && html("i", {}, "Ignored: the recipient believes that it has a working leader, or is one."),
        lost.length > 0 && html("i", {}, `Lost: ${lost.join(", ")}`),
        ...violations.filter((it) => it.moment === at).map((it) => html("div", "violation", `✗ ${it.how}`)),
        isLast && failure && html("div", "failure", `The assertion fails:\n${failure}`),
        isLast && error && html("div", "failure", `Error: ${error}`));
}

export class Conversation {
    element = html("div", { class: "scroller lines", role: "listbox", "aria-label": "The conversation" });
    #rows = [];
    #at = 0;

    /** @param {(moment: number) => void} onPick */
    constructor(onPick) {
        this.onPick = onPick;
        this.element.onkeydown = (event) => {
            const at = { ArrowUp: this.#at - 1, ArrowDown: this.#at + 1, Home: 0, End: this.#rows.length - 1 }[event.key];
            if (this.#rows[at]) {
                event.preventDefault();
                onPick(at);
                this.#rows[at].focus();
            }
        };
    }

    /** @param {import("./playback.js").Run} run */
    load(run) {
        this.#rows = run.moments.map((_, at) => Object.assign(row(run, at), { onclick: () => this.onPick(at) }));
        this.#at = 0;
        this.element.replaceChildren(...this.#rows);
    }

    /**
     * Highlights a moment. Rows stay hidden until the story reaches them, so they give nothing away.
     * @param {number} at
     */
    select(at) {
        this.#rows.slice(this.#at, at + 1).forEach((it) => { it.hidden = false; });
        Object.assign(this.#rows[this.#at], { ariaSelected: false, tabIndex: -1 });
        Object.assign(this.#rows[at], { ariaSelected: true, tabIndex: 0 });
        this.#at = at;
        reveal(this.#rows[at], this.element);
    }
}
