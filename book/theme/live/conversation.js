// What a story has printed, and the picture of its nodes after the line that the reader picks.

import { button, html, keepingFocus, reveal } from "./dom.js";
import { Picture } from "./picture.js";

/** Only a message begins a new moment, or ends one. */
const MESSAGE = /^\d+ -> (\d+)/;

/** Keeps each entry, such as `[5 t2 10]?`, in one piece when a line wraps. */
const printedLine = (line) => html("div", "printed", ...line.split(/(\[[^\]]{1,20}\][?.]?)/).map((it, at) => (at % 2 ? html("span", {}, it) : it)));

export class Conversation {
    #picture = new Picture();
    #list = html("div", { class: "scroller lines", role: "listbox", "aria-label": "The conversation" });
    #previous = button("↑", () => this.#pick(this.#at - 1), { "aria-label": "Previous line" });
    #next = button("↓", () => this.#pick(this.#at + 1), { "aria-label": "Next line" });
    #moments = [];
    #at = 0;

    /** `stateAfter` asks the engine for a picture. `onPick` gets the line of the story. */
    constructor(stateAfter, onPick) {
        Object.assign(this, { stateAfter, onPick });
        const tools = html("div", "tools", html("p", {}, "Pick a line to see the nodes after it."), this.#previous, this.#next);
        this.element = html("div", { class: "conversation", hidden: "", tabindex: -1 }, this.#picture.element, tools, this.#list);
        this.#list.onkeydown = (event) => {
            const at = { ArrowUp: this.#at - 1, ArrowDown: this.#at + 1, Home: 0, End: this.#moments.length - 1 }[event.key];
            if (this.#moments[at]) {
                event.preventDefault();
                this.#pick(at);
                this.#moments[at].row.focus();
            }
        };
    }

    /** Shows a run, and returns its final state. */
    show(steps, text) {
        const source = text.split("\n");
        this.#moments = [];
        steps.forEach(({ lines, printed, ignored, failure, error }, step) => {
            const code = source.slice(lines[0] - 1, lines[1]).join(" ").trim();
            let moment = this.#add(lines, step, html("div", "statement", html("b", {}, String(lines[0])), " ", code.slice(0, 100)));
            printed.forEach((line, at) => {
                if (at > 0 && (MESSAGE.test(line) || MESSAGE.test(printed[at - 1]))) {
                    moment = this.#add(lines, step);
                }
                moment.row.append(printedLine(line));
                if (ignored.includes(at + 1)) {
                    moment.row.append(html("i", {}, "Ignored: the recipient believes that it has a working leader, or is one."));
                }
                Object.assign(moment, { count: at + 1, recipient: !line.endsWith("(lost)") && Number(line.match(MESSAGE)?.[1]) });
            });
            if (failure || error) {
                moment.row.append(html("div", "failure", failure ? `The assertion fails:\n${failure}` : `Error: ${error}`));
            }
        });
        this.#list.replaceChildren(...this.#moments.map((it) => it.row));
        return this.#display(this.#moments.length - 1);
    }

    /** Picks the moment at which this line of the story is done. */
    pickLine(line) {
        this.#pick(Math.max(0, this.#moments.findLastIndex((it) => it.lines[0] <= line)));
    }

    #add(lines, step, heading) {
        const at = this.#moments.length;
        const row = Object.assign(html("div", { role: "option", tabindex: -1 }, heading), { onclick: () => this.#pick(at) });
        this.#moments.push({ lines, step, count: 0, row });
        return this.#moments[at];
    }

    #pick(at) {
        this.#display(at);
        this.onPick(this.#moments[at].lines[1]);
    }

    #display(at) {
        const { step, count, recipient, row } = this.#moments[at];
        Object.assign(this.#moments[this.#at]?.row ?? {}, { ariaSelected: false, tabIndex: -1 });
        Object.assign(row, { ariaSelected: true, tabIndex: 0 });
        this.#at = at;
        keepingFocus(this.element, () => {
            this.#previous.disabled = at === 0;
            this.#next.disabled = at === this.#moments.length - 1;
        });
        const state = this.stateAfter([step, count]);
        // There are no nodes before `let mut cluster`.
        const hasNodes = state.nodes?.length > 0;
        this.#picture.element.style.visibility = hasNodes ? "" : "hidden";
        if (hasNodes) {
            this.#picture.show(state, recipient ? [{ node: recipient, index: 0 }] : []);
        }
        reveal(row, this.#list);
        return state;
    }
}
