// Animates a board's move: a timer runs out, and rounds of messages travel.

import { MIDWAY } from "./messages.js";

/** Milliseconds for half of a message's way, and for its rest in the middle. */
const TRAVEL = 380;
const REST = 450;

/** Calls `draw` with fractions up to 1. After an abort, the promise stays pending. */
function tween(duration, signal, draw = () => {}) {
    const start = performance.now();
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

/** Leads from the state `before` a move through its `frames`. `show` gets the index of each one. */
export async function animate(picture, { move, before, frames }, show, signal) {
    const [name, ...ids] = move.split("/")[0].split(" ");
    /** Moves the messages that only `state` has, if there are any. */
    const fly = (state, other, start) => {
        const isMoving = (message) => !other.messages.some((it) => it.id === message.id);
        return state.messages.some(isMoving) && tween(TRAVEL, signal, (part) => (
            picture.messages.draw((message) => (isMoving(message) ? start + part / 2 : MIDWAY))
        ));
    };
    if (name === "timeout") {
        await tween(TRAVEL, signal, (part) => ids.forEach((id) => picture.setTimer(id, 1 - part)));
    }
    for (const [at, frame] of frames.entries()) {
        const previous = frames[at - 1] ?? before;
        // In the first frame of other moves, messages vanish because they are destroyed.
        await ((at > 0 || name === "deliver") && fly(previous, frame, MIDWAY));
        if (signal.aborted) {
            return;
        }
        show(at);
        const arrival = fly(frame, previous, 0);
        await (arrival && arrival.then(() => at < frames.length - 1 && pause(signal)));
    }
}
