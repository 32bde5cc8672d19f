// The buttons below the cluster.

import { button, html, set, write } from "./playground-svg.js";

const SPEEDS = [0.25, 0.5, 1, 2, 4];
const MOST_NODES = 7;

function select(label, options, chosen, onChange) {
    const list = html("select", {}, ...options.map(([value, text]) => (
        html("option", { value }, text)
    )));
    list.value = chosen;
    list.addEventListener("change", () => onChange(Number(list.value)));
    return { list, element: html("label", {}, label, list) };
}

export class Controls {
    /** `on` has a handler for each control. A playground in a chapter has fewer controls. */
    constructor(on, isSmall) {
        this.play = button("Play", on.play, { class: "play" });
        this.add = button("Add node", on.add);
        this.undo = button("Undo", on.undo);
        this.back = button("Back", on.back);
        const speeds = SPEEDS.map((speed) => [speed, `${speed}×`]);
        this.nodes = select(
            "Nodes",
            Array.from({ length: MOST_NODES }, (_, index) => [index + 1, String(index + 1)]),
            3,
            on.restart,
        );
        this.copy = button("Copy link", on.copy);
        this.clock = html("p", { class: "clock" });
        const time = [
            this.play,
            this.back,
            button("Step", on.step),
            select("Speed", speeds, 1, on.speed).element,
        ];
        const actions = [
            button("Write", on.write),
            button("Read", on.read),
            this.add,
            this.undo,
        ];
        const run = isSmall
            ? [this.copy, button("Back to the diagram", on.close)]
            : [this.nodes.element, button("New cluster", on.renew), this.copy];
        this.element = html(
            "div",
            { class: "controls" },
            html("div", { role: "group", "aria-label": "Time" }, ...time),
            html("div", { role: "group", "aria-label": "Cluster" }, ...actions, ...run),
        );
    }

    show(state) {
        this.add.disabled = state.nodes.length >= MOST_NODES;
        this.undo.disabled = !state.undo;
        this.back.disabled = state.now === 0;
        this.play.disabled = Boolean(state.violation);
        const count = String(state.nodes.length);
        if (this.nodes.list.value !== count) {
            this.nodes.list.value = count;
        }
    }

    played(isPlaying) {
        write(this.play, isPlaying ? "Pause" : "Play");
    }

    draw(moment) {
        write(this.clock, `Tick ${(moment / 100).toFixed(1)}`);
    }

    /** Briefly shows `text` on the "Copy link" button. */
    copied(text) {
        write(this.copy, text);
        setTimeout(() => write(this.copy, "Copy link"), 2000);
    }
}

const KEYS = [["P", "play, pause"], ["→", "step"], ["←", "back"], ["1–7", "node"], ["M", "message"],
    ["W", "write"], ["R", "read"], ["U", "undo"]];

/** Builds the list of keyboard shortcuts. */
export function keys() {
    const items = KEYS.flatMap(([key, meaning]) => [html("kbd", {}, key), ` ${meaning} `]);
    const line = html("p", { class: "keys" }, ...items);
    set(line, "aria-label", "Keyboard shortcuts");
    return line;
}
