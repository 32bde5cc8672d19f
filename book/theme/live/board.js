// A turn-based cluster: a scene, a puzzle, or a choice of puzzles.

import { animate, pause } from "./animation.js";
import { keepingFocus, reducedMotion } from "./dom.js";
import { loadEngine } from "./engine.js";
import { Game } from "./game.js";
import { decodeGame, encodeGame, isFirstVisit, remember } from "./links.js";
import { otherSides } from "./menu.js";
import { Panel } from "./panel.js";
import { Picture } from "./picture.js";
import { verdict } from "./report.js";
import { isSolved, markSolved } from "./score.js";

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

class Board {
    picture = new Picture((...node) => this.#pressNode(...node), (...message) => this.#pressMessage(...message));
    #animation = new AbortController();
    /** The index of the frame on the screen, or -1 while the state before the move is still there. */
    #frame = 0;
    #hints = 0;
    /** The game for each script, so that a look at another puzzle loses nothing. */
    #games = new Map();

    constructor(place, engine, root) {
        Object.assign(this, { place, engine, root, scripts: scriptsOf(place) });
        /** A scene keeps all rules on, even for the puzzles that it offers. */
        this.isScene = place.dataset.kind === "scene";
        this.isArcade = place.dataset.kind === "game";
        const { scripts } = this;
        this.panel = new Panel(this, {
            make: (move) => this.#make(move),
            next: () => this.#forward(() => this.game.go(this.game.position + 1)),
            seek: (position) => this.#jump(() => this.game.go(position)),
            undo: () => this.#undo(),
            pause: () => this.#freeze(this.#frame),
            hint: () => this.#hint(),
            solution: () => {
                // The browser's "Back" returns to the reader's own moves.
                if (!this.game.isGuided && this.game.position > 0) {
                    history.pushState(null, "");
                }
                this.#setRule(false, 0, this.game.steps);
            },
            replay: () => this.#replay(),
            toggleRule: () => this.#setRule(!this.game.isRuleOn),
            choose: (script) => this.#switchTo(script),
            restart: () => this.#switchTo(this.game.script, null),
            nextPuzzle: () => this.#switchTo(scripts[(scripts.indexOf(this.game.script) + 1) % scripts.length]),
            address: () => new URL(`${location.pathname}#${this.#fragment()}`, location.href),
        });
        this.#choose(this.isArcade && this.scripts.find((it) => !isSolved(it)) || this.scripts[0]);
        this.#openLink(isFirstVisit);
        addEventListener("hashchange", () => this.#openLink());
    }

    #fragment = () => encodeGame({ name: this.game.script.name, isRuleOn: this.game.isRuleOn, moves: this.game.made });

    #choose(script, resumed) {
        this.game = resumed ?? new Game(this.engine, script, this.isScene);
        this.#games.set(script, this.game);
        this.picture.hides = [...script.hides, !script.indexes && "progress"];
        this.#hints = 0;
        this.panel.slow.checked = false;
        const error = !resumed && this.game.go(0, this.isScene ? this.game.steps : []);
        if (error) {
            this.panel.element.remove();
            throw new Error(error);
        }
        this.#finish();
    }

    #switchTo(script, resumed = this.#games.get(script)) {
        this.#finish();
        this.#jump(() => this.#choose(script, resumed));
        this.panel.task.scrollIntoView({ block: "nearest" });
    }

    #openLink(scrolls = true) {
        const link = decodeGame(location.hash.slice(1));
        const isNamed = (script) => script.name === link?.name;
        const boards = [...document.querySelectorAll(".live[data-scripts]:not([data-kind=demo])")];
        if (!link || this.place !== (boards.find((it) => scriptsOf(it).some(isNamed)) ?? boards[0])) {
            return;
        }
        const script = this.scripts.find(isNamed);
        this.#choose(script ?? this.game.script);
        this.game.isRuleOn ||= Boolean(script && link.isRuleOn);
        const error = link.error ?? (script ? this.game.play(link.moves) : "This page has no such board.");
        if (error) {
            this.#choose(this.game.script);
        }
        this.#finish();
        if (scrolls && !this.isArcade) {
            this.panel.element.scrollIntoView();
        }
        if (error) {
            this.panel.announce(verdict("bad", "The link does not work.", error));
        }
    }

    /** Changes the game without an animation. `change` returns an error, if there is one. */
    #jump(change) {
        const error = change();
        this.#finish();
        remember(this.#fragment());
        if (error) {
            this.panel.announce(verdict("bad", error));
        }
    }

    /** Like `#jump`, but animates the last move. */
    #forward(change) {
        this.#finish();
        const { game } = this;
        const before = game.frame;
        const error = change();
        if (error || reducedMotion.matches) {
            this.#jump(() => error);
            this.panel.reveal();
            return;
        }
        remember(this.#fragment());
        this.#frame = -1;
        keepingFocus(this.panel.element, () => this.panel.showControls(game, false));
        animate(this.picture, { move: game.made.at(-1), before, frames: game.result.frames }, (at) => {
            this.#show(at);
            this.panel.reveal();
        }, this.#animation.signal);
    }

    #make(move) {
        const { game } = this;
        const waits = this.panel.slow.checked && !/^settle|\//.test(move);
        game.isOwn = true;
        if (game.position === 0) {
            this.picture.stage.scrollIntoView({ block: "nearest" });
        }
        this.#forward(() => game.play([...game.made, waits ? `${move}/0` : move]));
    }

    /** Undo forgets the reader's own last move, but only steps back in a solution or a replay. */
    #undo() {
        const { game } = this;
        const keepsMoves = game.isGuided || game.position < game.moves.length || (game.isRuleOn && game.contrast);
        this.#jump(() => (keepsMoves ? game.go(game.position - 1) : game.play(game.made.slice(0, -1))));
    }

    #setRule(isRuleOn, position = this.game.position, moves = this.game.moves) {
        this.game.isRuleOn = isRuleOn;
        this.#jump(() => this.game.go(position, moves));
        this.picture.stage.scrollIntoView({ block: "nearest" });
    }

    /** Runs through the reader's moves with the rule on, up to the one that goes differently. */
    async #replay() {
        const { game } = this;
        const end = game.contrast?.position ?? game.moves.length;
        this.#setRule(true, reducedMotion.matches ? end : 0);
        while (game.position < end) {
            await pause(this.#animation.signal);
            const next = () => game.go(game.position + 1);
            game.position === end - 1 ? this.#forward(next) : this.#jump(next);
        }
        this.panel.reveal();
    }

    #hint() {
        const { hints } = this.game.script.puzzle;
        const at = this.#hints++ % hints.length;
        this.#finish();
        this.panel.announce(verdict("", `Hint ${at + 1} of ${hints.length}`, hints[at]));
    }

    /** Ends any animation, and shows the frame with this index. */
    #finish(at = this.game.result.frames.length - 1) {
        this.#animation.abort();
        this.#animation = new AbortController();
        this.#show(at);
    }

    /** Cuts the last move short at a frame, so that its messages stay on their way. */
    #freeze(at) {
        const { made, result } = this.game;
        const rounds = Math.max(at, 0);
        this.#jump(() => rounds < result.frames.length - 1
            && this.game.play([...made.slice(0, -1), `${made.at(-1).split("/")[0]}/${rounds}`]));
    }

    #pressNode(id, anchor) {
        this.#finish();
        const { nodes, groups, harm } = this.game.frame;
        const [title, moves] = harm ? ["This game is over. Undo a move, or start over.", []] : [`n${id}`, movesOf(nodes[id - 1], groups)];
        this.picture.menu.open(anchor, title, moves, (move) => move && this.#make(move));
    }

    #pressMessage({ id, from, to, lost, held }, anchor, about) {
        const at = this.#frame;
        if (at < 0) {
            return;
        }
        this.#finish(at);
        const { messages } = this.game.result.frames[at];
        const nth = messages.filter((it) => it.from === from && it.to === to && !it.lost && it.id <= id).length;
        const fates = FATES.filter(([, fate]) => !lost && !(held && fate === "hold"));
        this.picture.menu.open(anchor, about, fates, (fate) => {
            if (!fate) {
                this.#finish();
                return;
            }
            this.panel.slow.checked = !this.game.script.board.stepwise;
            this.#freeze(at);
            this.#make(`${fate} ${from} ${to} ${nth}`);
        });
    }

    #show(at) {
        this.#frame = at;
        if (this.game.isWon && this.game.isOwn && !this.game.isGuided) {
            markSolved(this.game.script);
        }
        this.panel.show(this.game, at);
    }
}

export async function open(place, { engine, root }) {
    new Board(place, await loadEngine(engine), root);
}
