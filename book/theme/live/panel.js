// What surrounds the picture on a board: its goal, its rule, its buttons and its report.

import { button, html, keepingFocus, mount, render, select } from "./dom.js";
import { copyButton } from "./links.js";
import { conclusion, narration } from "./report.js";
import { isSolved, scoreboard } from "./score.js";

export class Panel {
    task = html("div");
    rule = html("p");
    score = html("div", "score");
    report = html("div", { class: "report", role: "status", tabindex: 0 });

    /** The first argument is the board. `on` has a handler for each control. */
    constructor({ place, root, scripts, picture, isScene, isArcade }, on) {
        Object.assign(this, { root, scripts, picture, isScene, isArcade, on });
        this.buttons = {
            replay: button("Replay with the rule on", on.replay, "main"),
            next: button("", on.next, "main next-move"),
            deliver: button("Deliver messages", () => on.make("deliver/1")),
            undo: button("Undo", on.undo),
            heal: button("Heal", () => on.make("heal"), { title: "Heal the network" }),
            hint: button("Hint", on.hint),
            onward: button("Next puzzle", on.nextPuzzle),
        };
        this.settle = button("Deliver all", () => on.make("settle"));
        this.slow = Object.assign(html("input", { type: "checkbox" }), { onchange: on.pause });
        this.timeline = html("input", { type: "range", "aria-label": "Moves made" });
        this.timeline.oninput = () => on.seek(Number(this.timeline.value));
        this.switch = button("", on.toggleRule, { role: "switch", "aria-label": "The rule" });
        const tricks = scripts.map((it, at) => [at, at > 0 ? it.title : "Your own"]);
        this.trick = select("Trick", tricks, 0, (at) => on.choose(scripts[at]));
        this.element = mount(place, isArcade ? "Puzzles" : scripts[0].title, [
            html("div", "head", this.task, scripts.length > 1 && (isScene ? this.trick.parentNode : this.score)),
            !isScene && html("div", "switch", this.switch, this.rule),
            picture.stage,
            picture.logs.element,
            html("div", "actions", ...Object.values(this.buttons)),
            this.report,
            html("div", "tools", this.timeline, html("label", {}, this.slow, "Pause messages"), this.settle,
                button("Start over", on.restart), !isScene && button("Solution", on.solution), copyButton(on.address)),
        ], (key) => picture.shortcut(key));
    }

    /** Shows the frame of the last move that has this index. */
    show(game, at) {
        const { report } = this;
        const frame = game.result.frames[at];
        const isLast = frame === game.frame;
        const isDecisive = isLast && game.position === game.contrast?.position;
        const remark = frame.harm ?? (isDecisive ? game.contrast[game.isRuleOn ? "on" : "off"] : undefined);
        this.element.classList.toggle("rule-on", game.isRuleOn);
        this.element.classList.toggle("untouched", game.moves.length === 0);
        // Screen readers wait until the move is complete.
        report.setAttribute("aria-busy", !isLast);
        keepingFocus(this.element, () => {
            this.#showHead(game);
            this.showControls(game, isLast);
            this.picture.show(frame, remark?.marks);
            report.replaceChildren(...[isLast && conclusion(game), ...narration(game, at)].filter(Boolean));
        });
        report.scrollTop = 0;
    }

    #showHead({ script, isRuleOn }) {
        const { scripts } = this;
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
                html(isRuleOn ? "span" : "s", {}, puzzle.rule),
                " ",
                this.isArcade && html("a", { href: new URL(puzzle.lesson, this.root) }, "Learn why"),
            ]);
            render(this.score, [title, scripts.map(isSolved)], () => scoreboard(scripts, script, this.on.choose));
        }
    }

    showControls(game, isLast) {
        const { position, moves, frame, script, isWon, isRuleOn, isGuided, contrast } = game;
        const { replay, next, deliver, undo, heal, hint, onward } = this.buttons;
        const isReplay = Boolean(isRuleOn && contrast);
        const isOver = Boolean(frame.harm) && isLast;
        const isManual = script.board.stepwise || this.slow.checked;
        const canDeliver = !frame.harm && frame.messages.some((it) => !it.held);
        replay.hidden = !(isWon && isLast);
        // "Next" stays after the last step, so that one press too many does not hit another button.
        next.disabled = position === moves.length;
        next.hidden = isOver || (next.disabled && !isGuided && !isReplay);
        render(next, next.disabled ? "That is all" : `Next (${position + 1} of ${moves.length})`);
        deliver.hidden = isOver || !next.disabled || !(canDeliver || (next.hidden && isManual));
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

    announce(box) {
        this.report.prepend(box);
        this.reveal();
    }

    /** On a phone, the report may be below the edge of the screen. */
    reveal() {
        if (this.element.getBoundingClientRect().bottom > 0) {
            this.report.querySelector(".verdict")?.scrollIntoView({ block: "nearest" });
        }
    }
}
