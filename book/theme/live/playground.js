// A running cluster with all controls: the playground, and the runs that chapters let readers continue.

import { isFirstVisit, keep, onLink } from "./address.js";
import { forMessage, forNode, newSeed } from "./choices.js";
import { button, html, keepingFocus, mount, reducedMotion, render, select } from "./dom.js";
import { loadEngine } from "./engine.js";
import { Events, ticks } from "./events.js";
import { copyButton, withoutPunctuation } from "./links.js";
import { Picture } from "./picture.js";
import { Player } from "./player.js";

const SPEEDS = [0.25, 0.5, 1, 2, 4];
const SIZES = [1, 2, 3, 4, 5, 6, 7];
/** The number of replaced runs that "Undo" can bring back. */
const MOST_REPLACED = 20;

function sharedRun() {
    const [, version, data] = /^#(p\d+\.)(.*)$/.exec(location.hash) ?? [];
    return version && version + withoutPunctuation(data);
}

class Playground {
    events = new Events();
    opening = 0;
    /** Links to the runs that new clusters have replaced. */
    #replaced = [];

    constructor(place, engine, root) {
        const { link } = place.dataset;
        const picture = new Picture(
            (id, anchor) => player.offer(picture.menu, anchor, `n${id}`, forNode(player.state.nodes[id - 1], player.state.groups)),
            (message, anchor, about) => player.offer(picture.menu, anchor, about, forMessage(message)),
        );
        const keys = {
            p: () => player.toggle(),
            ArrowRight: () => player.step(),
            ArrowLeft: () => player.back(),
            w: () => player.ask({ act: { write: {} } }),
            r: () => player.ask({ act: { read: {} } }),
            u: () => this.#undo(),
            m: () => {
                player.setPlaying(false);
                picture.shortcut("m")();
            },
        };
        Object.assign(this, { place, pictures: [picture] });
        this.play = button("", keys.p, "main play");
        this.back = button("Back", keys.ArrowLeft);
        this.undo = button("Undo", keys.u);
        this.replay = button("Play from the start", () => this.#replay());
        this.add = button("Add node", () => player.ask({ act: { add: player.state.nodes.length + 1 } }));
        this.size = select("Nodes", SIZES.map((it) => [it, it]), 3, () => this.#replace());
        this.clock = html("span", "clock");
        const speed = select("Speed", SPEEDS.map((it) => [it, `${it}×`]), 1, (value) => {
            player.speed = Number(value);
        });
        this.element = mount(place, "Live cluster", [
            picture.element,
            html("div", "actions", this.play, this.back, button("Step", keys.ArrowRight),
                button("Write", keys.w), button("Read", keys.r), this.undo, this.clock),
            this.events.element,
            html("div", "tools", speed.parentNode, !link && this.size.parentNode, this.add, this.replay,
                link ? button("Start over", () => this.#begin(link)) : button("New cluster", () => this.#replace()),
                copyButton("Copy link", () => {
                    player.setPlaying(false);
                    return new URL(`playground.html#${player.state.link}`, root);
                })),
        ], (key) => keys[key] ?? keys[key.toLowerCase()] ?? picture.shortcut(key));
        const player = new Player(engine, this);
        this.player = player;
        this.#begin(link ?? sharedRun());
        if (!link && sharedRun()) {
            this.play.focus({ preventScroll: true });
            isFirstVisit && this.element.scrollIntoView({ block: "nearest" });
        }
        onLink(() => {
            if (!link && sharedRun()) {
                this.#replaced = [];
                this.#begin(sharedRun());
            }
        });
    }

    #replace() {
        const { link, undo } = this.player.state;
        // "Undo" stops at a run that the reader has acted in, since nothing would lead back to it.
        this.#replaced = [...(undo ? [] : this.#replaced), link].slice(-MOST_REPLACED);
        this.#begin();
    }

    #undo() {
        if (this.player.state.undo || this.#replaced.length === 0) {
            this.player.ask({ undo: true });
        } else {
            this.opening = 0;
            this.#begin(this.#replaced.pop());
        }
    }

    /** Opens the run that `link` encodes, or a new cluster if the link is missing or invalid. */
    #begin(link) {
        const { player } = this;
        player.isPlaying = false;
        if (link && player.ask({ open: link })) {
            return;
        }
        this.opening = Infinity;
        player.ask({ new: { nodes: Number(this.size.value), seed: newSeed() } });
        // Nothing happens before the first timeout.
        player.ask({ step: true });
        this.opening = player.state.now;
        player.setPlaying(!link && !reducedMotion.matches);
        this.events.notify(link ? `This link does not work. ${this.refusal} Here is a new cluster instead.` : "");
    }

    #replay() {
        const end = this.player.state.now;
        this.player.pauseAnd({ seek: 0 });
        this.player.setPlaying(true, end);
    }

    show(state, isJump) {
        const { now, nodes, violation, told } = state;
        const { isPlaying } = this.player;
        if (Number(this.place.dataset.nodes) !== nodes.length) {
            this.place.dataset.nodes = nodes.length;
            this.size.value = nodes.length;
        }
        keepingFocus(this.element, () => {
            this.pictures[0].show(state);
            this.add.disabled = nodes.length >= SIZES.length;
            this.undo.disabled = !state.undo && this.#replaced.length === 0;
            this.back.disabled = this.replay.disabled = now === 0;
            this.play.disabled = Boolean(violation);
        });
        render(this.play, isPlaying ? "Pause" : "Play");
        render(this.clock, `Tick ${ticks(now)}`);
        this.events.show(state, isJump, isPlaying);
        if (isJump || told.length > 0) {
            this.events.notify(violation ? `At tick ${violation.at / 100}, the cluster violates ${violation.property}: ${violation.text}.` : "");
        }
        // An untouched cluster leaves the address alone, because that may name a section of the page.
        const isWorthKeeping = isPlaying ? state.undo && told.length > 0 : now > this.opening || sharedRun();
        if (!this.place.dataset.link && isWorthKeeping) {
            keep(state.link);
        }
    }

    refuse(sentence) {
        this.refusal = sentence;
        this.events.notify(sentence);
        this.events.element.scrollIntoView({ block: "nearest" });
    }
}

export async function open(place, { engine, root }) {
    new Playground(place, await loadEngine(engine), root);
}
