// What a board says about its game.

import { html } from "./dom.js";

const paragraph = (heading, text, look = "") => html("p", look, html("b", {}, heading), ` ${text}`);

export const verdict = (tone, heading, ...parts) => html("div", `verdict ${tone}`, html("b", {}, heading),
    ...parts.map((part) => (typeof part === "string" ? html("p", {}, part) : part)));

/** Returns the boxed conclusion about the game's position, if there is one. `remark` goes below a broken promise. */
export function conclusion(game, remark) {
    const { position, contrast, result: { violation } } = game;
    if (violation) {
        const [tone, heading] = game.isWon && game.script.puzzle ? ["won", `Solved in ${position} moves!`] : ["bad", "The run ends here."];
        return verdict(tone, heading, game.frame.harm.text, remark);
    }
    if (game.isRuleOn && position === contrast?.position) {
        return verdict("contrast", `The rule changes move ${position}.`, paragraph("Rule off:", contrast.off.text),
            paragraph("Rule on:", contrast.on.text), game.script.puzzle.on);
    }
    const isReplayed = game.isRuleOn && contrast && position === game.moves.length;
    return isReplayed && verdict("contrast", "No harm done.", "With the rule on, the same moves break no promise.");
}

/** Describes the last move, up to the frame with this index. */
export function narration({ script, result, position, isGuided, isRuleOn }, upTo) {
    const turn = result.turns.at(-1);
    if (!turn) {
        const help = isGuided ? "Press \"Next\"." : script.board.stepwise && "Messages wait until you deliver them.";
        return [html("p", {}, !isRuleOn && script.puzzle?.off, " ", script.situation), html("p", "help", help)];
    }
    const heading = script.puzzle ? `${position}. ${turn.label}.` : `${turn.label}.`;
    // A solution's explanations assume that the rule is off.
    if (isGuided && !isRuleOn) {
        return [paragraph(heading, script.steps[position - 1][1], "sentence")];
    }
    const told = result.frames.slice(0, upTo + 1).flatMap((frame) => frame.told);
    return [
        paragraph(heading, turn.refused ? `Not possible: ${turn.refused}` : ""),
        html("ul", "told", ...told.map((text) => html("li", {}, text))),
    ];
}
