// The reader's solutions. The tour and the page of puzzles share this record.

import { addressOf } from "./address.js";
import { button, classes, html } from "./dom.js";
import { copyButton } from "./links.js";

/** Stands in for the browser's storage where that is blocked or full. */
const solvedHere = new Map();

const keyOf = (name) => `raft-book-solved-${name}`;

/** Returns the fragment of the reader's latest win, if any. Earlier releases stored only "yes". */
export function solutionOf({ name }) {
    try {
        return solvedHere.get(name) ?? localStorage.getItem(keyOf(name));
    } catch {
        return undefined;
    }
}

export function keepSolution({ name }, fragment) {
    solvedHere.set(name, fragment);
    try {
        localStorage.setItem(keyOf(name), fragment);
    } catch (error) {
        console.warn(error);
    }
}

/** Returns a numbered button for each puzzle, and the score. */
export function scoreboard(scripts, current, choose) {
    const buttons = scripts.map((script, at) => button(solutionOf(script) ? "✓" : at + 1, () => choose(script), {
        class: classes({ solved: solutionOf(script) }),
        title: script.title,
        "aria-label": `Puzzle ${at + 1}: ${script.title}${solutionOf(script) ? ", solved" : ""}`,
        "aria-current": script === current,
    }));
    return [...buttons, html("span", {}, `${scripts.filter(solutionOf).length} of ${scripts.length} solved`)];
}

/** Uncovers the page's closing word, and returns it. */
export function showFinale(scripts) {
    const finale = document.querySelector(".finale");
    const moves = scripts.reduce((sum, it) => sum + Number(solutionOf(it).split(".").at(-1)), 0);
    const result = `I broke Raft in all seven puzzles${moves ? `, in ${moves} moves` : ""}. Can you?`;
    finale.querySelector(".result").replaceChildren(html("q", {}, result), copyButton("Copy to share", () => `${result} ${addressOf("")}`));
    return Object.assign(finale, { hidden: false });
}
