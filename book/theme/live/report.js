// What a board says about its game.

import { card } from "./cards.js";
import { html } from "./dom.js";

const paragraph = (heading, text, look = "") => html("p", look, html("b", {}, heading), ` ${text}`);

export const verdict = (tone, heading, ...parts) => html("div", `verdict ${tone}`, html("b", {}, heading),
    ...parts.map((part) => (typeof part === "string" ? html("p", {}, part) : part)));

/** Returns the boxed conclusion about the game's position, if there is one. */
export function conclusion(game) {
    const { position, contrast, result: { violation } } = game;
    if (violation) {
        const heading = game.isWon ? `Broken in ${position} moves!` : "The run ends here.";
        const checker = html("details", {}, html("summary", {}, "What the checker says"), `${violation.join(": ")}.`);
        return verdict("bad", heading, game.frame.harm.text, checker);
    }
    if (game.isRuleOn && position === contrast?.position) {
        return verdict("good", `The rule changes move ${position}.`, paragraph("Rule off:", contrast.off.text),
            paragraph("Rule on:", contrast.on.text), game.script.puzzle.on);
    }
    const isReplayed = game.isRuleOn && contrast && position === game.moves.length;
    return isReplayed && verdict("good", "No harm done.", "With the rule on, the same moves break no promise.");
}

/** Describes the last move, up to the frame with this index. */
export function narration({ script, result, position, moves, isGuided, isRuleOn }, upTo) {
    const turn = result.turns.at(-1);
    if (!turn) {
        const help = moves.length > 0 ? "Press \"Next\", or press a node to make your own move."
            : script.board.stepwise && "Messages wait until you deliver them.";
        return [html("p", {}, !isRuleOn && `${script.puzzle.off} `, script.situation), html("p", "help", help)];
    }
    const told = result.frames.slice(0, upTo + 1).flatMap((frame) => (
        script.hides.includes("terms") ? frame.simple : [...frame.told, ...(script.hides.includes("logs") ? [] : frame.stored)]
    ));
    if (told.length === 0 && !turn.refused && upTo === result.frames.length - 1) {
        const waiting = result.frames[upTo].messages.filter((it) => !it.lost);
        told.push(...waiting.map((it) => card(it, (part) => !script.hides.includes(part)).description));
    }
    // A solution's explanations assume that the rule is off.
    const why = isGuided && !(script.puzzle && isRuleOn) ? script.steps[position - 1][1] : "";
    return [
        paragraph(`${position}. ${turn.label}.`, turn.refused ? `Not possible: ${turn.refused}` : why, why && "explained"),
        html("ul", "told", ...told.map((text) => html("li", {}, text))),
    ];
}
