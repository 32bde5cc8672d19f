// Plays a run of a chapter's story with the tour's animation, and lets the reader step through it.

import { animate, phasesOf } from "./animation.js";
import { Conversation, statement } from "./conversation.js";
import { button, html, keepingFocus } from "./dom.js";
import { Picture } from "./picture.js";

/**
 * @typedef {object} Run A story's text, and the answer of `tools/stories` to it.
 * @property {string} text
 * @property {{ lines: number[], printed: string[], ignored: number[], failure: ?string, error: ?string }[]} steps
 * @property {{ after: number[], fresh: boolean, cards: object[] }[]} moments
 * @property {{ promise: string, how: string, moment: number, nodes: number[], index: number }[]} violations
 * @property {string[]} remarks
 * @property {number} first_column
 */

/** Milliseconds for which a moment's result stays: if it shows nothing new, if it does, and if it breaks a promise. */
const REST = { routine: 100, event: 600, violation: 2500 };
/** A moment that shows nothing new takes at most this many milliseconds. */
const LONGEST_ROUTINE = 500;
/** A story with more moments than this plays faster, up to `MAX_SPEED` times. */
const LEISURELY = 18;
const MAX_SPEED = 2.5;

const withCards = (state, cards) => ({ ...state, messages: cards, picture: { ...state.picture, cards } });

export class Playback {
    #picture = new Picture();
    #conversation = new Conversation((at) => this.pick(at));
    #current = html("div", "now");
    #toggle = button("Play", () => (this.#playing ? this.pause() : this.onPlay()), "play");
    #previous = button("↑", () => this.pick(this.#at - 1), { "aria-label": "Previous step", title: "Previous step" });
    #next = button("↓", () => this.pick(this.#at + 1), { "aria-label": "Next step", title: "Next step" });
    #skip = button("Skip to the end", () => this.finish());
    /** @type {Run} */
    #run;
    #at = 0;
    /** @type {AbortController | undefined} */
    #playing;
    /** Whether the reader has seen the last moment of this run. */
    hasEnded = false;

    /**
     * @param {(request: object) => object} ask The engine.
     * @param {HTMLElement} verdict Goes between the controls and the conversation.
     * @param {object} listeners
     * @param {(lines: number[]) => void} listeners.onShow Gets the statement of each moment that is shown.
     * @param {(lines: number[]) => void} listeners.onPick Also gets it if the reader has picked the moment.
     * @param {() => void} listeners.onPlay Is called when the reader presses Play.
     * @param {(run: Run) => void} listeners.onEnd Is called once for each run.
     */
    constructor(ask, verdict, listeners) {
        Object.assign(this, { ask, ...listeners });
        // In the tour, cards are buttons. Here, the conversation says all that they could.
        this.#picture.messages.element.inert = true;
        const controls = html("div", "tools", this.#toggle, this.#previous, this.#next, this.#skip);
        this.element = html("div", { class: "result", tabindex: -1 },
            this.#current, this.#picture.element, html("p", "legend"), controls, verdict, this.#conversation.element);
    }

    /**
     * Shows the first moment of a run, or only the verdict if there is none.
     * @param {Run} [run]
     */
    load(run) {
        this.#stop();
        [this.#run, this.hasEnded] = [run, false];
        this.element.classList.toggle("blank", !run);
        if (run) {
            this.#conversation.load(run);
            this.#show(0);
        }
    }

    async play() {
        this.#stop();
        this.#playing = new AbortController();
        const { signal } = this.#playing;
        this.#show(this.#at === this.#last ? 0 : this.#at);
        await animate([{ duration: REST.event }], signal);
        while (!signal.aborted) {
            await (this.#at < this.#last ? this.#animate(this.#at + 1, signal) : this.finish());
        }
    }

    pause() {
        if (this.#playing) {
            this.#go(this.#at);
        }
    }

    finish() {
        this.#go(this.#last);
    }

    /** @param {number} at The moment that the reader has asked for. */
    pick(at) {
        this.#go(at);
        this.onPick(this.#linesOf(at));
    }

    /** @param {number} line Picks the moment at which this line of the story is done. */
    pickLine(line) {
        this.pick(Math.max(0, this.#run.moments.findLastIndex((_, at) => this.#linesOf(at)[0] <= line)));
    }

    get #last() {
        return this.#run.moments.length - 1;
    }

    #linesOf(at) {
        return this.#run.steps[this.#run.moments[at].after[0]].lines;
    }

    #stop() {
        this.#playing?.abort();
        this.#playing = undefined;
    }

    #go(at) {
        this.#stop();
        this.#show(at);
        if (at === this.#last && !this.hasEnded) {
            this.hasEnded = true;
            this.onEnd(this.#run);
            // The verdict has taken some of the conversation's room.
            this.#conversation.select(at);
        }
    }

    /** Returns the nodes at the end of a moment, together with its messages. */
    #frame(at) {
        const { text, moments, violations, first_column } = this.#run;
        const state = this.ask({ text, first_column, after: moments[at].after });
        const harm = violations.filter((it) => it.moment === at).flatMap(({ nodes, index }) => nodes.map((node) => ({ node, index })));
        const cards = moments[at].cards.map((card, number) => ({ ...card, id: `${at}.${number}`, description: "" }));
        const isBroken = harm.length > 0;
        return withCards({ ...state, isBroken, marks: isBroken ? harm : state.marks }, cards);
    }

    #animate(at, signal) {
        const { moments } = this.#run;
        const frame = this.#frame(at);
        const result = withCards(frame, []);
        const before = withCards(moments[at].fresh ? frame : this.#frame(at - 1), []);
        // The cable is cut before the messages set out.
        const nodes = before.picture.nodes.map((it, row) => ({ ...it, apart: frame.picture.nodes[row].apart }));
        const marks = frame.isBroken ? [] : frame.marks;
        const underway = withCards({ ...before, marks, isBroken: false, picture: { ...before.picture, nodes } }, frame.messages);

        const isEvent = frame.marks.length > 0 || frame.messages.some((it) => it.lost || it.tone === "no")
            || JSON.stringify(nodes) !== JSON.stringify(frame.picture.nodes);
        const rest = frame.isBroken ? REST.violation : REST[isEvent ? "event" : "routine"];
        const restAfter = (it) => (it === result ? rest : undefined);
        const move = { move: "talk", before, frames: [underway, result], restAfter };
        const phases = [...phasesOf(this.#picture, move, (it) => this.#draw(it))];
        const duration = isEvent ? phases.reduce((sum, it) => sum + it.duration, 0) : LONGEST_ROUTINE;
        // Without a message, the rest is all the time that there is to read the statement.
        const speed = frame.messages.length > 0 ? Math.max(1, Math.min(moments.length / LEISURELY, MAX_SPEED)) : 1;
        this.#enter(at);
        return animate(phases, signal, duration / speed);
    }

    #show(at) {
        this.#draw(this.#frame(at));
        this.#enter(at);
    }

    /** Updates all but the picture. */
    #enter(at) {
        this.#at = at;
        this.element.classList.toggle("midway", at < this.#last);
        this.#current.replaceChildren(statement(this.#run.text, this.#linesOf(at)));
        this.#current.style.setProperty("--played", `${100 * at / (this.#last || 1)}%`);
        keepingFocus(this.element, () => {
            this.#toggle.textContent = this.#playing ? "Pause" : "Play";
            this.#previous.disabled = at === 0;
            this.#next.disabled = at === this.#last;
            this.#skip.disabled = at === this.#last && !this.#playing;
        });
        this.onShow(this.#linesOf(at));
        this.#conversation.select(at);
    }

    #draw(frame) {
        // There are no nodes before `let mut cluster`.
        const hasNodes = frame.nodes.length > 0;
        this.#picture.element.style.visibility = hasNodes ? "" : "hidden";
        this.element.classList.toggle("harmed", frame.isBroken);
        if (hasNodes) {
            this.#picture.show(frame, frame.marks);
        }
    }
}
