// The narration of a running cluster, newest first.

import { html, render } from "./dom.js";
import { leaderOf } from "./logs.js";

const MOST_SHOWN = 30;
const MOST_ALOUD = 3;

export const ticks = (time) => (time / 100).toFixed(1);

export class Events {
    #notice = html("p", { class: "verdict", role: "alert" });
    #list = html("ol", "told");
    #aloud = html("p", { class: "aloud", "aria-live": "polite" });
    element = html("div", { class: "report", tabindex: 0, role: "group", "aria-label": "What happened" },
        this.#notice, this.#list, this.#aloud);

    /** A screen reader hears each step, but only new leaders while the cluster plays. */
    show({ told, nodes }, isJump, isPlaying) {
        if (isJump || told.length > 0) {
            const news = told.map(({ at, text }) => html("li", {}, html("time", {}, ticks(at)), text)).reverse();
            this.#list.replaceChildren(...[...news, ...(isJump ? [] : this.#list.children)].slice(0, MOST_SHOWN));
            const leader = leaderOf(nodes);
            render(this.#aloud, !isPlaying ? told.slice(-MOST_ALOUD).map((it) => it.text).join(" ")
                : leader ? `n${leader.id} leads term ${leader.term}.` : "");
        }
    }

    notify(sentence) {
        if (render(this.#notice, sentence)) {
            this.element.scrollTop = 0;
        }
    }
}
