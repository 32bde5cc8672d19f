// A running cluster with few controls and one sentence, for the front page and the tour.

import { faults, forMessage, newSeed } from "./choices.js";
import { button, html, keepingFocus, mount, reducedMotion, render } from "./dom.js";
import { loadEngine } from "./engine.js";
import { leaderOf } from "./logs.js";
import { Picture } from "./picture.js";
import { Player } from "./player.js";

/** The shortest election timeout in milliseconds, which is also the widest spread. */
const TIMEOUT = 150;

/** Faster than the playground, because a visitor does not wait long for a new leader. */
const SPEED = 1.4;

class Demo {
    constructor(place, engine) {
        const [{ title, hides, running }] = JSON.parse(place.dataset.scripts);
        const offer = (...menu) => this.player.offer(picture.menu, ...menu);
        const picture = new Picture(
            (id, anchor) => offer(anchor, `n${id}`, faults(this.player.state.nodes[id - 1])),
            (message, anchor, about) => offer(anchor, about, forMessage(message)),
        );
        Object.assign(this, { running, hides, pictures: [picture] });
        this.report = html("p", { class: "report", role: "status" });
        this.crash = button("Crash the leader", () => this.#act({ stop: leaderOf(this.player.state.nodes).id }), "main");
        this.write = button("", () => this.#act({ write: {} }));
        this.restart = button("", () => this.#act({ restart: this.#firstDown().id }));
        this.pause = button("", () => this.player.toggle(), "play");
        this.spread = html("input", { type: "range", max: TIMEOUT, step: 5, value: running.slider ? 0 : TIMEOUT });
        this.spread.oninput = () => this.#begin();
        this.range = html("span");
        const controls = running.slider
            ? [html("label", "spread", this.range, this.spread), button("Try again", () => this.#begin())]
            : [this.crash, this.write];
        this.element = mount(place, title, [
            html("div", "head", html("p", "title", title)),
            picture.element,
            html("div", "actions", ...controls, this.pause, this.restart),
            this.report,
        ], (key) => (key === "p" ? this.player.toggle : picture.shortcut(key)));
        this.player = new Player(engine, this);
        this.player.speed = SPEED;
        this.#begin();
        this.player.setPlaying(!reducedMotion.matches);
    }

    #firstDown = () => this.player.state.nodes.find((it) => !it.up);

    #act(act) {
        if (this.player.ask({ act })) {
            this.player.setPlaying(true);
            // On a small phone, the sentence begins below the screen.
            this.report.scrollIntoView({ block: "nearest" });
        }
    }

    #begin() {
        const { nodes, slider } = this.running;
        const spread = Number(this.spread.value);
        render(this.range, spread > 0 ? `Timeouts: ${TIMEOUT} to ${TIMEOUT + spread} ms` : `Timeouts: exactly ${TIMEOUT} ms`);
        this.player.ask({ lesson: { nodes, spread, seed: newSeed() } });
        if (!slider) {
            // Skip the first election, so that the reader arrives in the middle of a write.
            for (const request of [{ act: { timeout: 1 } }, { advance: 600 }, { act: { write: {} } }, { advance: 10 }]) {
                this.player.ask(request);
            }
        }
    }

    show(state) {
        // Terms and votes matter only from the moment when the followers miss their leader.
        if (this.hides.includes("terms") && state.exchanges.length > 0 && leaderOf(state.nodes)?.isolated !== false) {
            this.hides = ["logs"];
            this.player.ask({ advance: 0 });
            return;
        }
        keepingFocus(this.element, () => {
            this.pictures[0].show(state);
            this.crash.disabled = this.write.disabled = !leaderOf(state.nodes);
            this.restart.hidden = !this.#firstDown();
        });
        render(this.restart, `Restart n${this.#firstDown()?.id}`);
        render(this.write, `Write x = ${state.exchanges.length + 1}`);
        render(this.pause, this.player.isPlaying ? "Pause" : "Play");
        render(this.report, state.summary);
    }

    /** The sentence stays until the summary changes. */
    refuse(sentence) {
        this.report.textContent = sentence;
    }
}

export async function open(place, { engine }) {
    new Demo(place, await loadEngine(engine));
}
