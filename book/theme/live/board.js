// What stories and puzzles share: a turn-based cluster, the reader's moves on it, and links to them.
//
// A subclass has an `element`, `choose(script)`, which sets `game`, and `describe(at)`, which returns
// the `marks` and the `parts` of the report for a frame.

import { isFirstVisit, keep, onLink } from "./address.js";
import { animate, phasesOf } from "./animation.js";
import { button, html, keepingFocus, reducedMotion } from "./dom.js";
import { decodeGame } from "./links.js";
import { otherSides } from "./menu.js";
import { Picture } from "./picture.js";
import { verdict } from "./report.js";

const FATES = [["Deliver", "deliver"], ["Drop", "drop"], ["Hold", "hold"], ["Repeat: deliver a copy", "repeat"]];

const scriptsOf = (place) => JSON.parse(place.dataset.scripts);

/** Returns a node's moves as pairs of a label and a move. */
function movesOf({ id, up, role, isolated }, groups) {
    const own = role === "leader"
        ? [["Write", "write"], ["Read", "read"], ["Send heartbeats", "heartbeat"]]
        : [["Time out: call an election", "timeout"]];
    const moves = [...(up ? [...own, ["Crash", "crash"]] : [["Restart", "restart"]]), !isolated && ["Isolate", "isolate"]];
    return [
        ...moves.filter(Boolean).map(([label, name]) => [label, `${name} ${id}`]),
        ...otherSides(groups, id).map(([label, other]) => [label, `join ${id} ${other}`]),
    ];
}

export class Board {
    picture = new Picture((...node) => this.#pressNode(...node), (...message) => this.#pressMessage(...message));
    report = html("div", { class: "report", role: "status", tabindex: 0 });
    /** Makes messages wait on a board where they would fly by. */
    slow = Object.assign(html("input", { type: "checkbox" }), { onchange: () => this.#freeze(this.#frame) });
    buttons = {
        deliver: button("Deliver messages", () => this.make("deliver/1")),
        undo: button("Undo", () => this.undo()),
        heal: button("Heal", () => this.make("heal"), { title: "Heal the network" }),
    };
    animation = new AbortController();
    /** Whether a story's step is playing. Its remaining moves are ahead of the game's position. */
    isMidStep = false;
    /** The index of the frame on the screen, or -1 while the state before the move is still there. */
    #frame = 0;

    constructor(place, engine, root) {
        Object.assign(this, { place, engine, root, scripts: scriptsOf(place) });
    }

    /** Makes these the reader's moves. Returns an error, if there is one. */
    play(moves) {
        return this.game.play(moves);
    }

    followLinks() {
        this.#openLink(isFirstVisit);
        onLink(() => this.#openLink(true));
    }

    remember() {
        keep(this.game.fragment);
    }

    #openLink(scrolls) {
        const link = decodeGame(location.hash.slice(1));
        const isNamed = (script) => script.name === link?.name;
        const script = this.scripts.find(isNamed);
        const boards = [...document.querySelectorAll(".live[data-scripts]")];
        if (!link || (!script && boards.some((it) => scriptsOf(it).some(isNamed)))) {
            return;
        }
        if (!script && this.place.dataset.kind !== "game") {
            // Released links also lead to puzzles that this page does not have.
            location.replace(new URL(`break-raft.html${location.hash}`, this.root));
            return;
        }
        this.choose(script ?? this.game.script);
        this.game.isRuleOn = Boolean(script && link.isRuleOn) || !this.game.flaw;
        const error = link.error ?? (script ? this.game.play(link.moves) : "This page has no such board.");
        if (error) {
            this.choose(this.game.script);
        } else {
            this.remember();
        }
        this.finish();
        if (scrolls) {
            this.reveal();
        }
        if (error) {
            this.announce("bad", "The link does not work.", error);
        }
    }

    reveal() {
        this.element.scrollIntoView({ block: "nearest" });
        this.revealReport();
    }

    /** A board can be taller than a phone's screen. The report comes into view if the picture still fits above it. */
    revealReport() {
        if (this.report.getBoundingClientRect().bottom - this.picture.stage.getBoundingClientRect().top <= innerHeight) {
            this.report.scrollIntoView({ block: "nearest" });
        }
    }

    announce(...words) {
        this.report.prepend(verdict(...words));
        this.report.scrollIntoView({ block: "nearest" });
    }

    /** Changes the game without an animation. `change` returns an error, if there is one. */
    jump(change) {
        const error = change();
        this.finish();
        this.remember();
        this.revealReport();
        if (error) {
            this.announce("bad", error);
        }
    }

    /** Like `jump`, but animates the last move. */
    forward(change) {
        this.finish();
        const before = this.game.frame;
        const error = change();
        if (error || reducedMotion.matches) {
            this.jump(() => error);
        } else {
            this.remember();
            this.animate(this.game.made.at(-1), before);
        }
    }

    animate(move, before) {
        this.#frame = -1;
        keepingFocus(this.element, () => this.showControls(false));
        this.revealReport();
        const { frames } = this.game.result;
        animate([...phasesOf(this.picture, { move, before, frames }, (it) => this.#showGrowing(frames.indexOf(it)))], this.animation.signal);
    }

    /** Shows a frame. A longer report stays on the screen, unless the reader has scrolled away from it. */
    #showGrowing(at) {
        const { top, bottom } = this.report.getBoundingClientRect();
        this.show(at);
        if (top >= 0 && bottom <= innerHeight) {
            this.revealReport();
        }
    }

    make(move) {
        const { game } = this;
        const waits = this.slow.checked && !/^settle|\//.test(move);
        game.isOwn = true;
        this.forward(() => this.play([...game.made, waits ? `${move}/0` : move]));
        this.reveal();
    }

    undo() {
        this.jump(() => this.play(this.game.made.slice(0, -1)));
    }

    /** Ends any animation, and shows its result, or the frame with this index. */
    finish(at) {
        if (this.isMidStep && at === undefined) {
            this.isMidStep = false;
            this.game.go(this.game.moves.length);
        }
        this.animation.abort();
        this.animation = new AbortController();
        this.show(at ?? this.game.result.frames.length - 1);
    }

    /** Cuts the last move short at a frame, so that its messages stay on their way. */
    #freeze(at) {
        const { made, result } = this.game;
        const rounds = Math.max(at, 0);
        this.isMidStep = false;
        this.jump(() => rounds < result.frames.length - 1
            && this.game.play([...made.slice(0, -1), `${made.at(-1).split("/")[0]}/${rounds}`]));
    }

    #pressNode(id, anchor) {
        // A step's result may be many moves away, so the reader takes over from what is on the screen.
        this.finish(this.isMidStep ? this.#frame : undefined);
        const { nodes, groups, harm } = this.game.result.frames[this.#frame];
        if (harm) {
            this.picture.menu.open(anchor, "This run is over.", [["Undo the last move", true]], (it) => it && this.undo());
        } else {
            this.picture.menu.open(anchor, `n${id}`, movesOf(nodes[id - 1], groups), (move) => {
                if (move && this.isMidStep) {
                    this.#freeze(this.#frame);
                }
                return move ? this.make(move) : this.isMidStep && this.finish();
            });
        }
    }

    #pressMessage({ id, from, to, lost, held }, anchor, about) {
        const at = this.#frame;
        if (at < 0) {
            return;
        }
        this.finish(at);
        const { messages } = this.game.result.frames[at];
        const nth = messages.filter((it) => it.from === from && it.to === to && !it.lost && it.id <= id).length;
        const fates = FATES.filter(([, fate]) => !lost && !(held && fate === "hold"));
        this.picture.menu.open(anchor, about, fates, (fate) => {
            if (!fate) {
                this.finish();
                return;
            }
            this.slow.checked = !this.game.script.board.stepwise;
            this.#freeze(at);
            this.make(`${fate} ${from} ${to} ${nth}`);
        });
    }

    showControls() {
        const { frame, position } = this.game;
        const { deliver, undo, heal } = this.buttons;
        deliver.disabled = Boolean(frame.harm) || frame.messages.every((it) => it.held);
        deliver.classList.toggle("main", !deliver.disabled);
        undo.disabled = position === 0;
        heal.hidden = Boolean(frame.harm) || frame.groups.length === 1;
    }

    show(at) {
        this.#frame = at;
        const frame = this.game.result.frames[at];
        const isLast = frame === this.game.frame && !this.isMidStep;
        const { marks, parts } = this.describe(at, isLast);
        this.element.classList.toggle("rule-on", this.game.isRuleOn);
        // Screen readers wait until the move is complete.
        this.report.setAttribute("aria-busy", !isLast);
        keepingFocus(this.element, () => {
            this.showControls(isLast);
            this.picture.show(frame, marks);
            // A step keeps one sentence, which a screen reader should not repeat for each frame.
            if (parts[0] !== this.report.firstChild || parts.length > 1) {
                this.report.replaceChildren(...parts.filter(Boolean));
            }
        });
        this.report.scrollTop = 0;
    }
}
