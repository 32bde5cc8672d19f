// The event list, newest first.
//
// Screen readers announce only some events: those of each step while the reader is stepping, but
// only leader changes during playback.

import { html, write } from "./playground-svg.js";

/** The maximum number of events in the list. */
const MOST = 30;
/** The maximum number of events announced at once. */
export const MOST_ALOUD = 3;

export class Words {
    #leader = null;

    constructor() {
        this.list = html("ol", { class: "told", reversed: "", tabindex: 0, "aria-label": "What happened" });
        this.aloud = html("p", { class: "aloud", "aria-live": "polite" });
    }

    /** `isNew` means that `told` replaces the list. */
    show({ told, nodes }, { isNew, isPlaying }) {
        if (isNew) {
            this.list.replaceChildren();
        }
        for (const { at, text } of told.slice(-MOST)) {
            const time = html("time", {}, (at / 100).toFixed(1));
            this.list.prepend(html("li", {}, time, text));
        }
        while (this.list.children.length > MOST) {
            this.list.lastChild.remove();
        }
        const leader = nodes.filter((node) => node.up && node.role === "leader")
            .sort((a, b) => b.term - a.term)[0];
        const name = leader ? `Node ${leader.id} is the leader of term ${leader.term}.` : null;
        if (!isPlaying && told.length > 0) {
            this.say(told.slice(-MOST_ALOUD).map(({ text }) => text).join(" "));
        } else if (name && name !== this.#leader) {
            this.say(name);
        }
        this.#leader = name ?? this.#leader;
    }

    say(text) {
        write(this.aloud, text);
    }
}
