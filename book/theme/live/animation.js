// Animates a board's moves: a timer runs out, rounds of messages travel, and deleted entries fade.

import { reducedMotion } from "./dom.js";
import { MIDWAY } from "./messages.js";

/** Milliseconds for half of a message's way, and for its rest in the middle. */
const TRAVEL = 380;
const REST = 450;
const DELETION = 1300;

/** Calls `draw` with fractions up to 1. After an abort, the promise stays pending. */
function tween(duration, signal, draw = () => {}, start = performance.now()) {
    return new Promise((resolve) => {
        (function frame() {
            const part = Math.min((performance.now() - start) / duration, 1);
            if (!signal.aborted) {
                draw(part);
                (part < 1 ? requestAnimationFrame : resolve)(frame);
            }
        })();
    });
}

export const pause = (signal) => tween(REST, signal);

/** Returns the row and the column of each entry that a frame deletes or replaces. A snapshot deletes nothing. */
const deleted = (before, frame) => before.picture.nodes.flatMap(({ cells }, row) => cells.flatMap(({ text, term }, column) => {
    const next = frame.picture.nodes[row].cells[column];
    return text && next?.text !== "snap" && (text !== next?.text || term !== next.term) ? [[row, column]] : [];
}));

/**
 * Yields the phases that lead from the state `before` a move through its `frames`. `show` gets each
 * frame, and `restAfter` may decide for how many milliseconds it stays.
 */
export function* phasesOf(picture, { move, before, frames, restAfter }, show) {
    const [name, ...ids] = move.split("/")[0].split(" ");
    /** Moves the messages that only `state` has, if there are any. */
    const fly = (state, other, start) => {
        const isMoving = (message) => !other.messages.some((it) => it.id === message.id);
        const draw = (part) => picture.messages.draw((message) => (isMoving(message) ? start + part / 2 : MIDWAY));
        return { duration: state.picture.cards.some(isMoving) ? TRAVEL : 0, draw };
    };
    if (name === "timeout") {
        yield { duration: TRAVEL, draw: (part) => ids.forEach((id) => picture.setTimer(id, 1 - part)) };
    }
    for (const [at, frame] of frames.entries()) {
        const previous = frames[at - 1] ?? before;
        // In the first frame of other moves, messages vanish because they are destroyed.
        if (at > 0 || name === "deliver") {
            yield fly(previous, frame, MIDWAY);
        }
        const cells = deleted(previous, frame);
        yield { duration: cells.length > 0 ? DELETION : 0, draw: (part) => picture.logs.strike(cells, part) };
        const arrival = fly(frame, previous, 0);
        yield { ...arrival, begin: () => show(frame) };
        yield { duration: restAfter?.(frame, previous) ?? (arrival.duration > 0 && at < frames.length - 1 ? REST : 0) };
    }
}

/** Plays the phases, faster if they would take more than `limit` milliseconds. `onProgress` gets fractions up to 1. */
export async function animate(phases, signal, limit = Infinity, onProgress = () => {}) {
    const total = phases.reduce((sum, it) => sum + it.duration, 0);
    // All phases follow one schedule, so that late frames on a slow device do not add up.
    const [start, scale] = [performance.now(), Math.min(limit / total, 1)];
    let done = 0;
    for (const { begin, duration, draw } of phases) {
        if (signal.aborted) {
            return;
        }
        begin?.();
        await (duration > 0 && tween(duration * scale, signal, (part) => {
            onProgress((done + part * duration) / total);
            return reducedMotion.matches || draw?.(part);
        }, start + done * scale));
        done += duration;
    }
}
