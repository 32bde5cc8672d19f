// A puzzle, or the game of all of them: the goal, the rule, hints, the solution and the replay.

import { addressOf, branch } from "./address.js";
import { pause } from "./animation.js";
import { Board } from "./board.js";
import { button, html, mount, reducedMotion, render } from "./dom.js";
import { loadEngine } from "./engine.js";
import { Game } from "./game.js";
import { copyButton } from "./links.js";
import { conclusion, narration } from "./report.js";
import { keepSolution, scoreboard, showFinale, solutionOf } from "./score.js";

class Puzzle extends Board {
    task = html("div", "task");
    rule = html("p");
    score = html("div", "score");
    #hints = 0;
    /** The game for each script, so that a look at another puzzle loses nothing. */
    #games = new Map();

    constructor(...all) {
        super(...all);
        const { place, scripts } = this;
        this.isArcade = scripts.length > 1;
        this.buttons = {
            replay: button("Replay with the rule on", () => this.#replay(), "main"),
            next: button("", () => this.forward(() => this.game.go(this.game.position + 1)), "main next-move"),
            ...this.buttons,
            hint: button("Hint", () => this.#hint()),
            onward: button("", () => (this.#unsolved() ? this.#switchTo(this.#unsolved()) : showFinale(scripts).focus())),
        };
        this.settle = button("Fast-forward", () => this.make("settle"), { title: "Deliver messages until none is left" });
        this.mine = copyButton("Copy my solution", () => addressOf(solutionOf(this.game.script)));
        this.timeline = html("input", { type: "range", "aria-label": "Moves made" });
        this.timeline.oninput = () => this.jump(() => this.game.go(Number(this.timeline.value)));
        this.switch = button("", () => this.#setRule(!this.game.isRuleOn), { role: "switch", "aria-label": "The rule" });
        this.element = mount(place, this.isArcade ? "Puzzles" : scripts[0].title, [
            html("div", "head", this.task, this.isArcade && this.score),
            html("div", "switch", this.switch, this.rule),
            this.picture.element,
            html("div", "actions", ...Object.values(this.buttons)),
            this.report,
            html("div", "tools", this.timeline, html("label", {}, this.slow, "Pause messages"), this.settle, this.mine,
                button("Start over", () => this.#switchTo(this.game.script, null)), button("Solution", () => this.#solve()),
                copyButton("Copy link", () => addressOf(this.game.fragment))),
        ], (key) => this.picture.shortcut(key));
        this.choose(this.#unsolved() ?? scripts[0]);
        this.followLinks();
    }

    /** Returns the next puzzle that the reader has not solved, if there is one. */
    #unsolved() {
        const at = this.scripts.indexOf(this.game?.script) + 1;
        return [...this.scripts.slice(at), ...this.scripts].find((it) => !solutionOf(it));
    }

    choose(script, resumed) {
        this.game = resumed ?? new Game(this.engine, script, false);
        this.#games.set(script, this.game);
        this.#hints = 0;
        this.slow.checked = false;
        const error = !resumed && this.game.play([]);
        if (error) {
            this.element.remove();
            throw new Error(error);
        }
        this.finish();
    }

    #switchTo(script, resumed = this.#games.get(script)) {
        this.finish();
        this.jump(() => this.choose(script, resumed));
        this.reveal();
        // If the screen cannot hold both, a puzzle's goal comes before its report.
        this.task.parentNode.scrollIntoView({ block: "nearest" });
    }

    /** Undo forgets the reader's own last move, but only steps back in a solution or a replay. */
    undo() {
        const { game } = this;
        const keepsMoves = game.isGuided || game.position < game.moves.length || (game.isRuleOn && game.contrast);
        return keepsMoves ? this.jump(() => game.go(game.position - 1)) : super.undo();
    }

    #setRule(isRuleOn, position = this.game.position, moves = this.game.moves) {
        this.game.isRuleOn = isRuleOn;
        this.jump(() => this.game.go(position, moves));
        this.reveal();
    }

    #solve() {
        // The browser's "Back" returns to the reader's own moves.
        if (!this.game.isGuided && this.game.position > 0) {
            branch();
        }
        this.#setRule(false, 0, this.game.steps);
    }

    /** Runs through the reader's moves with the rule on, up to the one that goes differently. */
    async #replay() {
        const { game } = this;
        const end = game.contrast?.position ?? game.moves.length;
        this.#setRule(true, reducedMotion.matches ? end : 0);
        while (game.position < end) {
            await pause(this.animation.signal);
            const next = () => game.go(game.position + 1);
            game.position === end - 1 ? this.forward(next) : this.jump(next);
        }
    }

    #hint() {
        const { hints } = this.game.script.puzzle;
        const at = this.#hints++ % hints.length;
        this.finish();
        this.announce("hint", `Hint ${at + 1} of ${hints.length}`, hints[at]);
    }

    #showHead({ script, isRuleOn }) {
        const { scripts } = this;
        const { title, puzzle } = script;
        render(this.task, title, () => [
            html("p", "title", this.isArcade && `${scripts.indexOf(script) + 1} · `, title),
            html("p", "goal", html("b", {}, "Goal: "), puzzle.goal),
        ]);
        this.switch.setAttribute("aria-checked", isRuleOn);
        render(this.rule, [title, isRuleOn], () => [
            html("b", {}, isRuleOn ? "Rule on: " : "Rule off: "),
            html(isRuleOn ? "span" : "s", {}, puzzle.rule),
            " ",
            this.isArcade && html("a", { href: new URL(puzzle.lesson, this.root) }, "Learn why"),
        ]);
        render(this.score, [title, scripts.map(solutionOf)], () => scoreboard(scripts, script, (it) => this.#switchTo(it)));
    }

    showControls(isLast) {
        super.showControls();
        const { position, moves, frame, script, isWon, isOwnWin, isRuleOn, isGuided, contrast } = this.game;
        const { replay, next, deliver, undo, heal, hint, onward } = this.buttons;
        const isReplay = Boolean(isRuleOn && contrast);
        const isOver = Boolean(frame.harm) && isLast;
        const isManual = script.board.stepwise || this.slow.checked;
        if (isOwnWin) {
            keepSolution(script, this.game.fragment);
        }
        this.#showHead(this.game);
        this.element.classList.toggle("untouched", moves.length === 0);
        replay.hidden = !(isWon && isLast);
        undo.hidden = !replay.hidden;
        // "Next" stays after the last step, so that one press too many does not hit another button.
        next.disabled = position === moves.length;
        next.hidden = isOver || (next.disabled && !isGuided && !isReplay);
        render(next, next.disabled ? "That is all" : `Next (${position + 1} of ${moves.length})`);
        deliver.hidden = isOver || !next.hidden || (deliver.disabled && !isManual);
        heal.hidden ||= isReplay;
        this.settle.disabled = deliver.disabled;
        this.settle.hidden = !isManual || isOver;
        this.slow.parentNode.hidden = script.board.stepwise;
        this.mine.hidden = !solutionOf(script)?.startsWith("b1.");
        hint.hidden = isRuleOn || isWon || !next.hidden;
        onward.hidden = !this.isArcade || (replay.hidden && !isReplay);
        render(onward, this.#unsolved() ? "Next puzzle" : "Finish");
        if (this.isArcade && !this.#unsolved()) {
            showFinale(this.scripts);
        }
        Object.assign(this.timeline, { max: moves.length, value: position, disabled: moves.length === 0 });
    }

    /** Says why a win leaves the puzzle unsolved in the score, if it does. */
    #whyUncounted() {
        const { script, isWon, isOwnWin, isGuided } = this.game;
        const cause = isGuided ? "Following the solution" : "Opening a link";
        return isWon && !isOwnWin && !solutionOf(script)
            && html("p", "uncounted", `${cause} does not count as your win. Press "Start over", then make the moves yourself.`);
    }

    describe(at, isLast) {
        const { game } = this;
        const { script, position, contrast, isRuleOn } = game;
        const decisive = isLast && position === contrast?.position && contrast[isRuleOn ? "on" : "off"];
        const isCoached = isLast && !isRuleOn && game.moves.every((move, index) => move === game.steps[index]) && !game.isGuided;
        const advice = isCoached && script.puzzle.coaching[position];
        const end = isLast && conclusion(game, this.#whyUncounted());
        return {
            marks: (game.result.frames[at].harm || decisive)?.marks,
            parts: end ? [end] : [advice && html("p", "advice", advice), ...narration(game, at)],
        };
    }
}

export async function open(place, { engine, root }) {
    new Puzzle(place, await loadEngine(engine), root);
}
