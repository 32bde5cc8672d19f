// Says whether a story has broken one of Raft's promises. `tools/stories/src/judge.rs` decides that.

import { button, html } from "./dom.js";

const BROKEN = {
    leader: "two leaders in one term",
    entry: "a committed entry is lost or differs",
    state: "different states at the same index",
};
const KEPT = "No term had two leaders, no committed entry was lost or changed, and states agreed at each index.";

export class Verdict {
    element = html("div", { class: "verdict", role: "status" });

    /**
     * Shows a notice in place of a verdict.
     * @param {"idle" | "stopped"} tone
     * @param {...(string | Node)} parts
     */
    say(tone, ...parts) {
        const words = html("p", {}, ...parts);
        // A screen reader would repeat it at every keystroke.
        if (tone !== "idle" || words.textContent !== this.element.textContent) {
            this.#set(tone, words);
        }
    }

    clear() {
        this.#set("idle");
    }

    /**
     * @param {import("./playback.js").Run} run
     * @param {import("./playback.js").Playback} playback Shows the moments that the verdict links to.
     */
    show({ steps, violations, remarks }, playback) {
        const toLine = ({ lines: [first] }) => button(`line ${first}`, () => playback.pickLine(first));
        const toMoment = (label, { moment }) => button(label, () => playback.pick(moment));
        const last = steps.at(-1);
        const error = last.error && html("p", {}, "It stops in ", toLine(last), `: ${last.error.replace(/\.$/, "")}.`);
        const failed = steps.filter((it) => it.failure);
        const more = failed.length > 1 ? `, and so did ${failed.length - 1} more` : "";
        const assertions = failed.length > 0 ? ["The assertion in ", toLine(failed[0]), ` expected something else${more}.`] : [];
        const aside = (...parts) => html("p", "remarks", ...parts, ...assertions);

        const [first, ...others] = violations;
        if (first) {
            this.#set("broken",
                html("b", {}, `A promise is broken: ${BROKEN[first.promise]}`),
                html("p", {}, `${first.how} `, toMoment("Show that moment", first)),
                ...others.map((it) => html("p", {}, "Also: ", toMoment(BROKEN[it.promise], it))),
                error && html("p", {}, "The story did not finish. ", ...error.childNodes),
                aside());
        } else if (error) {
            this.#set("stopped", html("b", {}, "The story did not finish"), error, aside("Up to there, none of Raft's promises was broken. "));
        } else {
            const [ending, ...details] = remarks;
            this.#set("kept", html("b", {}, "Raft's promises were kept"), html("p", {}, `${KEPT} `, html("strong", {}, ending)), aside(`${details.join(" ")} `));
        }
    }

    #set(tone, ...parts) {
        this.element.className = `verdict ${tone}`;
        this.element.replaceChildren(...parts.filter(Boolean));
    }
}
