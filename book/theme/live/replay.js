// Plays a problem's answer on a board, a scene at a time.

import { animate, phasesOf } from "./animation.js";
import { button, html, keepingFocus, reducedMotion } from "./dom.js";
import { Picture } from "./picture.js";

const HIDES = ["clients", "progress", "checks"];

/** In milliseconds. */
const LONGEST_SCENE = 7000;
const BETWEEN_SCENES = 1200;
const REST = 650;

const restAfter = (frame, previous) => (JSON.stringify(frame.picture) === JSON.stringify(previous.picture) ? 0 : REST);

export class Replay {
    #picture = new Picture(undefined, () => {});
    #sentence = html("p", { class: "sentence", role: "status" });
    #next = button("Next step");
    #animation = new AbortController();

    /** Adds a board to `parent`. The replay with the index `first` starts once it is in view. */
    constructor(engine, replays, parent, first) {
        this.engine = engine;
        const buttons = replays.map((it) => button(it.label, () => {
            this.#play(it, 0);
            this.element.scrollIntoView({ block: "nearest" });
        }));
        this.element = html("div", { class: "replay", tabindex: -1 }, this.#sentence, this.#picture.element, html("div", "tools", ...buttons, this.#next));
        parent.append(this.element);
        this.#next.hidden = true;
        this.#picture.messages.element.inert = true;
        this.#picture.show(this.#frames(replays[first], []).at(-1));
        this.observer = new IntersectionObserver((changes) => {
            if (changes.at(-1).intersectionRatio >= 0.6) {
                this.#play(replays[first], 0);
            }
        }, { threshold: 0.6 });
        this.observer.observe(this.#picture.element);
    }

    stop() {
        this.observer.disconnect();
        this.#animation.abort();
        this.#animation = new AbortController();
    }

    #frames({ board }, moves) {
        // A whole history has too many messages to follow.
        const hides = board.setup.length > 0 ? HIDES : [...HIDES, "messages"];
        return this.engine({ play: { board, moves }, hides }).frames;
    }

    #play(replay, at) {
        this.stop();
        const [sentence, moves] = replay.scenes[at];
        const made = replay.scenes.slice(0, at).flatMap((it) => it[1]);
        const isLast = at === replay.scenes.length - 1;
        const goOn = () => isLast || this.#play(replay, at + 1);
        this.#sentence.textContent = sentence;
        keepingFocus(this.element, () => Object.assign(this.#next, { hidden: isLast, onclick: goOn }));
        let frames = this.#frames(replay, reducedMotion.matches ? [...made, ...moves] : made);
        this.#picture.show(frames.at(-1));
        if (reducedMotion.matches) {
            return;
        }
        const phases = moves.flatMap((move) => {
            const before = frames.at(-1);
            made.push(move);
            frames = this.#frames(replay, made);
            return [...phasesOf(this.#picture, { move, before, frames, restAfter }, (it) => this.#picture.show(it))];
        });
        animate([...phases, { duration: BETWEEN_SCENES }, { duration: 0, begin: goOn }], this.#animation.signal, LONGEST_SCENE);
    }
}
