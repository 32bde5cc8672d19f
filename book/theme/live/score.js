// Which puzzles the reader has solved. The tour and the page of puzzles share this record.

import { button, classes, html } from "./dom.js";

/** Stands in for the browser's storage where that is blocked or full. */
const solvedHere = new Set();

const keyOf = (name) => `raft-book-solved-${name}`;

export function isSolved({ name }) {
    try {
        return solvedHere.has(name) || localStorage.getItem(keyOf(name)) !== null;
    } catch {
        return false;
    }
}

export function markSolved({ name }) {
    solvedHere.add(name);
    try {
        localStorage.setItem(keyOf(name), "yes");
    } catch (error) {
        console.warn(error);
    }
}

/** Returns a numbered button for each puzzle, and the score. */
export function scoreboard(scripts, current, choose) {
    const buttons = scripts.map((script, at) => button(isSolved(script) ? "✓" : at + 1, () => choose(script), {
        class: classes({ solved: isSolved(script) }),
        title: script.title,
        "aria-label": `Puzzle ${at + 1}: ${script.title}${isSolved(script) ? ", solved" : ""}`,
        "aria-current": script === current,
    }));
    return [...buttons, html("span", {}, `${scripts.filter(isSolved).length} of ${scripts.length} solved`)];
}
