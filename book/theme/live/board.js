// A turn-based cluster: a scene, a puzzle, or a choice of puzzles.

import { animate, pause } from "./animation.js";
import { button, html, keepingFocus, mount, reducedMotion, render, select } from "./dom.js";
import { loadEngine } from "./engine.js";
import { Game } from "./game.js";
import { copyButton, decodeGame, encodeGame, remember } from "./links.js";
import { otherSides } from "./menu.js";
import { Picture } from "./picture.js";
import { conclusion, narration, verdict } from "./report.js";
import { isSolved, markSolved, scoreboard } from "./score.js";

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

    constructor(place, engine, root) {
        Object.assign(this, { place, engine, root, scripts: scriptsOf(place) });
        /** A scene keeps all rules on, even for the puzzles that it offers. */
        this.isScene = place.dataset.kind === "scene";
        this.isArcade = place.dataset.kind === "game";
        this.#build();
        this.#choose(this.isArcade && this.scripts.find((it) => !isSolved(it)) || this.scripts[0]);
        this.#openLink();
        addEventListener("hashchange", () => this.#openLink());
    }

    #build() {
        const { scripts, picture } = this;
        this.buttons = {
            replay: button("Replay with the rule on", () => this.#replay(), "main"),
            next: button("", () => this.#forward(() => this.game.go(this.game.position + 1)), "main next-move"),
            deliver: button("Deliver messages", () => this.#make("deliver/1")),
            undo: button("Undo", () => this.#undo()),
            heal: button("Heal", () => this.#make("heal"), { title: "Heal the network" }),
            hint: button("Hint", () => this.#hint()),
            onward: button("Next puzzle", () => this.#restart(scripts[(scripts.indexOf(this.game.script) + 1) % scripts.length])),
        };
        this.settle = button("Deliver all", () => this.#make("settle"));
        this.slow = Object.assign(html("input", { type: "checkbox" }), { onchange: () => this.#freeze(this.#frame) });
        this.timeline = html("input", { type: "range", "aria-label": "Moves made" });
        this.timeline.oninput = () => this.#jump(() => this.game.go(Number(this.timeline.value)));
        this.switch = button("", () => this.#setRule(!this.game.isRuleOn), { role: "switch", "aria-label": "The rule" });
        this.trick = select("Trick", scripts.map((it, at) => [at, at > 0 ? it.title : "Your own"]), 0, (at) => this.#restart(scripts[at]));
        [this.task, this.rule, this.score] = [html("div"), html("p"), html("div", "score")];
        this.report = html("div", { class: "report", role: "status", tabindex: 0 });
        this.element = mount(this.place, this.isArcade ? "Puzzles" : scripts[0].title, [
            html("div", "head", this.task, scripts.length > 1 && (this.isScene ? this.trick.parentNode : this.score)),
            !this.isScene && html("div", "switch", this.switch, this.rule),
            picture.stage,
            picture.logs.element,
            html("div", "actions", ...Object.values(this.buttons)),
            this.report,
            html("div", "tools", this.timeline, html("label", {}, this.slow, "Pause messages"), this.settle,
                button("Start over", () => this.#restart(this.game.script)),
                !this.isScene && button("Solution", () => this.#setRule(false, 0, this.game.steps)),
                copyButton(() => new URL(`${location.pathname}#${this.#fragment()}`, location.href))),
        ], (key) => picture.shortcut(key));
    }

    #fragment = () => encodeGame({ name: this.game.script.name, isRuleOn: this.game.isRuleOn, moves: this.game.made });

    #choose(script) {
        this.game = new Game(this.engine, this.isScene && script.puzzle ? Object.assign(script, { hides: [] }) : script, this.isScene);
        this.picture.hides = [...script.hides, !script.indexes && "progress"];
        this.#hints = 0;
        this.slow.checked = false;
        const error = this.game.go(0, this.isScene ? this.game.steps : []);
        if (error) {
            this.element.remove();
            throw new Error(error);
        }
        this.#finish();
    }

    #restart(script) {
        this.#jump(() => this.#choose(script));
        this.task.scrollIntoView({ block: "nearest" });
    }

    #openLink() {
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
        if (!this.isArcade) {
            this.element.scrollIntoView();
        }
        if (error) {
            this.#announce(verdict("bad", "The link does not work.", error));
        }
    }

    /** Changes the game without an animation. `change` returns an error, if there is one. */
    #jump(change) {
        const error = change();
        this.#finish();
        remember(this.#fragment());
        if (error) {
            this.#announce(verdict("bad", error));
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
            this.#reveal();
            return;
        }
        remember(this.#fragment());
        this.#frame = -1;
        keepingFocus(this.element, () => this.#showControls(false));
        animate(this.picture, { move: game.made.at(-1), before, frames: game.result.frames }, (at) => {
            this.#show(at);
            this.#reveal();
        }, this.#animation.signal);
    }

    #make(move) {
        const { game } = this;
        const waits = this.slow.checked && !/^settle|\//.test(move);
        this.#forward(() => {
            const error = game.play([...game.made, waits ? `${move}/0` : move]);
            if (game.isWon && !game.isGuided) {
                markSolved(game.script);
            }
            return error;
        });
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
        this.#reveal();
    }

    #hint() {
        const { hints } = this.game.script.puzzle;
        const at = this.#hints++ % hints.length;
        this.#finish();
        this.#announce(verdict("", `Hint ${at + 1} of ${hints.length}`, hints[at]));
    }

    #announce(box) {
        this.report.prepend(box);
        this.#reveal();
    }

    /** On a phone, the report may be below the edge of the screen. */
    #reveal() {
        if (this.element.getBoundingClientRect().bottom > 0) {
            this.report.querySelector(".verdict")?.scrollIntoView({ block: "nearest" });
        }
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
            this.slow.checked = !this.game.script.board.stepwise;
            this.#freeze(at);
            this.#make(`${fate} ${from} ${to} ${nth}`);
        });
    }

    #show(at) {
        const { game, report } = this;
        const frame = game.result.frames[at];
        const isLast = frame === game.frame;
        const isDecisive = isLast && game.position === game.contrast?.position;
        const remark = frame.harm ?? (isDecisive ? game.contrast[game.isRuleOn ? "on" : "off"] : undefined);
        this.#frame = at;
        this.element.classList.toggle("rule-on", game.isRuleOn);
        this.element.classList.toggle("untouched", game.moves.length === 0);
        // Screen readers wait until the move is complete.
        report.setAttribute("aria-busy", !isLast);
        keepingFocus(this.element, () => {
            this.#showHead();
            this.#showControls(isLast);
            this.picture.show(frame, remark?.marks);
            report.replaceChildren(...[isLast && conclusion(game), ...narration(game, at)].filter(Boolean));
        });
        report.scrollTop = 0;
    }

    #showHead() {
        const { scripts, game: { script, isRuleOn } } = this;
        const { title, puzzle } = script;
        this.trick.value = scripts.indexOf(script);
        render(this.task, title, () => [
            html("p", "title", this.isArcade && `${scripts.indexOf(script) + 1} · `, title),
            !this.isScene && html("p", "goal", html("b", {}, "Goal: "), puzzle.goal),
        ]);
        if (!this.isScene) {
            this.switch.setAttribute("aria-checked", isRuleOn);
            render(this.rule, [title, isRuleOn], () => [
                html("b", {}, isRuleOn ? "Rule on: " : "Rule off: "),
                `${puzzle.rule} `,
                this.isArcade && html("a", { href: new URL(puzzle.lesson, this.root) }, "Learn why"),
            ]);
            render(this.score, [title, scripts.map(isSolved)], () => scoreboard(scripts, script, (it) => this.#restart(it)));
        }
    }

    #showControls(isLast) {
        const { position, moves, frame, script, isWon, isRuleOn, isGuided, contrast } = this.game;
        const { replay, next, deliver, undo, heal, hint, onward } = this.buttons;
        const isReplay = Boolean(isRuleOn && contrast);
        const isManual = script.board.stepwise || this.slow.checked;
        const canDeliver = !frame.harm && frame.messages.some((it) => !it.held);
        replay.hidden = !(isWon && isLast);
        // "Next" stays after the last step, so that one press too many does not hit another button.
        next.disabled = position === moves.length;
        next.hidden = Boolean(frame.harm) || (next.disabled && !isGuided && !isReplay);
        render(next, next.disabled ? "That is all" : `Next (${position + 1} of ${moves.length})`);
        deliver.hidden = Boolean(frame.harm) || !next.disabled || !(canDeliver || (next.hidden && isManual));
        deliver.disabled = this.settle.disabled = !canDeliver;
        deliver.classList.toggle("main", canDeliver);
        this.settle.hidden = !isManual;
        this.slow.parentNode.hidden = script.board.stepwise;
        undo.disabled = position === 0;
        heal.hidden = Boolean(frame.harm) || frame.groups.length === 1;
        hint.hidden = isRuleOn || isWon || !next.hidden;
        onward.hidden = !this.isArcade || (replay.hidden && !isReplay);
        Object.assign(this.timeline, { max: moves.length, value: position, disabled: moves.length === 0 });
    }
}

export async function open(place, { engine, root }) {
    new Board(place, await loadEngine(engine), root);
}
