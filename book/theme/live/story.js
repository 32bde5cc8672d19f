// The stage of a tour page. It shows the step whose passage the reader has scrolled to.

import { isFirstVisit, remember } from "./address.js";
import { animate, phasesOf } from "./animation.js";
import { Board } from "./board.js";
import { button, html, mount, reducedMotion } from "./dom.js";
import { loadEngine } from "./engine.js";
import { Game } from "./game.js";
import { copyButton } from "./links.js";
import { conclusion, narration } from "./report.js";

/** Milliseconds for which an event stays on the stage, and for a whole step at most. */
const EVENT = 700;
const LONGEST_STEP = 7000;
/** A reader who leaves a passage within this many milliseconds is scrolling fast. */
const GLANCE = 300;
/** Successive screens of text share this many pixels, so a line that is cut off on one is whole on the next. */
const OVERLAP = 36;

/** What a frame shows, apart from its messages. */
const stateOf = ({ picture, groups }) => JSON.stringify([picture.nodes, picture.clients, groups]);

/** Leaves out the closing rounds of a move that change nothing, and heartbeats until terms are explained. */
function essential(frames, hides) {
    const last = frames.at(-1);
    const isIdle = (it) => last.messages.length === 0 && stateOf(it) === stateOf(last) && !it.messages.some(({ rejects }) => rejects);
    const isUnexplained = (it) => hides.includes("terms") && it.messages.some(({ kind }) => kind.startsWith("Heartbeat"));
    return frames.filter((it, at) => it === last || !(isUnexplained(it) || (at > 0 && frames.slice(at).every(isIdle))));
}

class Story extends Board {
    /** The reader's passage, or -1 in the text before the first one. */
    #reading;
    #enteredAt = -Infinity;
    #at = 0;
    #sentence;
    /** For each passage, the game in which the reader has taken over. Scrolling loses none. */
    #own = new Map();

    constructor(place, ...rest) {
        super(place, ...rest);
        this.steps = JSON.parse(place.dataset.steps);
        this.passages = [...place.parentNode.querySelectorAll(".passage")];
        this.starts = this.passages.map((it) => it.previousElementSibling.closest("h2") ?? it);
        this.previous = button("↑", () => this.#goBack(), { "aria-label": "Go back" });
        this.next = button("↓", () => this.#readOn(), { class: "main", "aria-label": "Read on" });
        const back = button("Back to the story", () => this.#own.delete(this.#at) && this.#tell(this.#reading));
        this.element = mount(place, "The story", [
            this.picture.element,
            this.report,
            html("div", "actions turns", this.previous, this.next),
            html("div", "actions moves", ...Object.values(this.buttons)),
            html("div", "tools", back, copyButton("Copy link", () => location.href)),
        ], (key) => this.picture.shortcut(key));
        this.#tell(this.#passage());
        if (this.#reading === 0 && isFirstVisit && !location.hash && !reducedMotion.matches) {
            this.#playStep();
        }
        this.followLinks();
        addEventListener("scroll", () => this.#followScroll());
        // A link to the next heading is a jump too.
        addEventListener("hashchange", () => document.querySelector(":target") && this.#tell(this.#passage()));
    }

    #pixels(property) {
        return parseFloat(getComputedStyle(this.place).getPropertyValue(property));
    }

    #passage() {
        const cue = this.#pixels("--cue");
        return this.starts.findLastIndex((it) => it.getBoundingClientRect().top < cue);
    }

    #followScroll() {
        const [passage, now] = [this.#passage(), performance.now()];
        if (passage === this.#reading + 1 && now - this.#enteredAt > GLANCE) {
            this.#advance();
            this.#enteredAt = now;
        } else if (passage !== this.#reading) {
            this.#tell(passage);
            this.#enteredAt = now;
        }
    }

    /** Scrolls by this distance, but by no more than the text that the stage leaves in view. */
    #scroll(distance) {
        const room = innerHeight - this.#pixels("--reading") - OVERLAP;
        scrollBy({ top: Math.max(-room, Math.min(distance, room)), behavior: reducedMotion.matches ? "instant" : "smooth" });
    }

    /** Shows the rest of the passage, or else the next step, or else the text after the story. */
    #readOn() {
        const [story, next] = [this.place.parentNode, this.starts[this.#reading + 1]];
        const blocks = [...story.children];
        const last = blocks.slice(0, next && blocks.indexOf(next)).findLast((it) => it !== this.place && it.offsetHeight > 0);
        const unread = last.getBoundingClientRect().bottom - innerHeight;
        if (unread > 0) {
            // Going farther could hide a quiz's question, or start the step that answers it.
            this.#scroll(Math.max(unread + 2, OVERLAP));
        } else if (next) {
            next.scrollIntoView();
            this.#advance();
        } else {
            scrollBy(0, story.getBoundingClientRect().bottom - OVERLAP);
        }
    }

    /** Goes towards the start of the passage, and from there to the previous one. */
    #goBack() {
        const above = this.#pixels("--reading") - this.starts[this.#at].getBoundingClientRect().top;
        if (above > OVERLAP / 2) {
            this.#scroll(-above);
        } else if (this.#at > 0) {
            this.starts[this.#at - 1].scrollIntoView();
            this.#tell(this.#at - 1);
        } else {
            scrollTo(0, 0);
        }
    }

    #advance() {
        this.#tell(this.#reading + 1);
        if (!reducedMotion.matches) {
            this.#playStep();
        }
    }

    /** Shows the result of a passage's step. */
    #tell(passage) {
        const at = Math.max(passage, 0);
        const { cluster, off, hides, moves, says } = this.steps[at];
        const [before, own] = [this.game, this.#own.get(at)];
        this.picture.menu.close();
        if (own || location.hash.startsWith(`#b1.${before?.script.name}.`)) {
            remember(own?.fragment ?? "");
        }
        this.game = own ?? new Game(this.engine, this.scripts.find((it) => it.name === cluster), !off, hides);
        if (!own) {
            this.game.play(moves);
        }
        const count = `${at + 1}/${this.steps.length}`;
        const replay = this.#firstPlayed(at) < moves.length && button(`↻ ${count}`, () => this.#playStep(), { title: "Play again", "aria-label": `Replay step ${count}` });
        this.#sentence = html("p", "sentence", html("b", "count", replay || count, " "), this.#warning(), says);
        [this.#reading, this.#at, this.slow.checked] = [passage, at, false];
        this.finish();
    }

    /** Returns the step that this one continues, which after a rewind is not the previous one. */
    #origin(index) {
        const step = this.steps[index];
        const boardOf = ({ cluster }) => JSON.stringify(this.scripts.find((it) => it.name === cluster).board);
        return this.steps.slice(0, index).findLast((it) => (
            boardOf(it) === boardOf(step) && (step.off || !it.off) && it.moves.every((move, at) => move === step.moves[at])
        ));
    }

    #firstPlayed(index) {
        return (this.#origin(index)?.moves.length ?? 0) + this.steps[index].skip;
    }

    #playStep() {
        const [{ game }, origin] = [this, this.#origin(this.#at)];
        const start = this.#firstPlayed(this.#at);
        if (this.#own.has(this.#at) || start >= game.moves.length) {
            return;
        }
        this.finish();
        const end = game.moves.length;
        // After a rewind, the reader needs time to see where the step starts.
        const phases = [{ duration: origin && origin === this.steps[this.#at - 1] ? EVENT / 2 : EVENT }];
        game.go(start);
        for (let position = start + 1; position <= end; position += 1) {
            const before = game.frame;
            game.go(position);
            const { result, made, hides } = game;
            const isResult = (frame) => position === end && frame === result.frames.at(-1);
            const restAfter = (frame, previous) => (isResult(frame) || stateOf(frame) === stateOf(previous) ? 0 : EVENT);
            phases.push(...phasesOf(this.picture, { move: made.at(-1), before, frames: essential(result.frames, hides), restAfter }, (frame) => {
                Object.assign(game, { position, result });
                this.isMidStep = !isResult(frame);
                this.show(result.frames.indexOf(frame));
            }));
        }
        game.go(start);
        this.isMidStep = true;
        this.show(game.result.frames.length - 1);
        animate(phases, this.animation.signal, LONGEST_STEP, (part) => this.report.style.setProperty("--played", `${part * 100}%`));
    }

    /** A game belongs to its passage, so a link to a section leaves it behind. */
    remember() {
        remember(this.game.fragment);
    }

    /** The stage is pinned. In a low window, scrolling it to its report would hide the way back to the story. */
    revealReport() {}

    #warning() {
        return !this.game.isRuleOn && html("b", "off", "Not yet Raft: ");
    }

    choose(script) {
        this.game = new Game(this.engine, script, true);
        this.play([]);
    }

    play(moves) {
        this.#own.set(this.#at, this.game);
        this.game.hides = this.game.hides.filter((it) => it !== "clients" && it !== "messages");
        return super.play(moves);
    }

    showControls() {
        super.showControls();
        this.element.classList.toggle("own", this.#own.has(this.#at));
        this.element.classList.toggle("untouched", this.#at === 0);
        this.passages.forEach((it, at) => it.classList.toggle("current", at === this.#at));
    }

    describe(at, isLast) {
        const { game, steps } = this;
        if (this.#own.has(this.#at)) {
            return { marks: game.result.frames[at].harm?.marks, parts: [isLast && conclusion(game) || this.#warning(), ...narration(game, at)] };
        }
        // The marks are about the result. Earlier, another entry may be in their place.
        return { marks: isLast ? steps[this.#at].marks : [], parts: [this.#sentence] };
    }
}

export async function open(place, { engine, root }) {
    new Story(place, await loadEngine(engine), root);
}
