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

const names = (nodes) => new Intl.ListFormat("en-GB").format(nodes.map((it) => `n${it.id}`));

/** Says what matters about the cluster at this moment. */
function summary({ nodes, groups, exchanges }, hasSlider) {
    const running = (group) => group.map((id) => nodes[id - 1]).filter((it) => it.up);
    const [side] = groups.map(running).sort((a, b) => b.length - a.length);
    const [leader, candidates] = [leaderOf(side), side.filter((it) => it.role === "candidate")];
    if (2 * side.length <= nodes.length) {
        return `${side.length} of ${nodes.length} is no majority, so nothing can be decided. `
            + "The cluster waits rather than risk a wrong answer.";
    }
    if (candidates.length > 0 && !leader) {
        return `${names(candidates)} ${candidates.length > 1 ? "ask for votes at the same time" : "has waited long enough, and asks for votes"}.`;
    }
    if (!leader) {
        const isSplit = side.every((it) => it.vote === it.id);
        return isSplit ? "Each has voted for itself, so nobody won. They will try again."
            : "Nobody hears from a leader. The first to time out will call an election.";
    }
    const last = exchanges.at(-1);
    if (hasSlider) {
        return `n${leader.id} has won term ${leader.term}.`;
    }
    if (last?.pending && last.node === leader.id) {
        return `n${leader.id} copies x = ${last.writes} to the others. Ada waits until a majority has it.`;
    }
    return last?.response && leader.log.findLast((it) => it.text === `x=${last.writes}`)?.term === leader.term
        ? `A majority has stored x = ${last.writes}, so n${leader.id} has told Ada that it is done.`
        : `n${leader.id} leads now, and no confirmed write has been lost.`;
}

class Demo {
    constructor(place, engine) {
        const [{ title, hides, running }] = JSON.parse(place.dataset.scripts);
        const offer = (...menu) => this.player.offer(picture.menu, ...menu);
        const picture = new Picture(
            (id, anchor) => offer(anchor, `n${id}`, faults(this.player.state.nodes[id - 1], "Crash")),
            (message, anchor, about) => offer(anchor, about, forMessage(message)),
        );
        picture.hides = hides;
        Object.assign(this, { running, pictures: [picture] });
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
            picture.stage,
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
        keepingFocus(this.element, () => {
            this.pictures[0].show(state);
            this.crash.disabled = this.write.disabled = !leaderOf(state.nodes);
            this.restart.hidden = !this.#firstDown();
        });
        render(this.restart, `Restart n${this.#firstDown()?.id}`);
        render(this.write, `Write x = ${state.exchanges.length + 1}`);
        render(this.pause, this.player.isPlaying ? "Pause" : "Play");
        render(this.report, summary(state, this.running.slider));
    }

    /** The sentence stays until the summary changes. */
    refuse(sentence) {
        this.report.textContent = sentence;
    }
}

export async function open(place, { engine }) {
    new Demo(place, await loadEngine(engine));
}
