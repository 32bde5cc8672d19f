// A lab's changed engine beside the original one. Both run the same plan, and share one clock.

import { Engine } from "./playground-engine.js";
import { Logs, legend } from "./playground-logs.js";
import { addStyle } from "./playground-main.js";
import { Messages } from "./playground-messages.js";
import { Player } from "./playground-player.js";
import { Ring } from "./playground-ring.js";
import { button, hasFocus, html, keepFocus, svg, write } from "./playground-svg.js";
import { MOST_ALOUD, Words } from "./playground-words.js";

const CHANGED = "With the change";
const ORIGINAL = "Original engine";

/**
 * The playback speed while messages are in flight. In the labs' runs, a message takes a tenth of a
 * tick, which is too fast to follow.
 */
const SLOW = 1 / 4;
/** The number of time units in a tick. */
const TICK = 100;

const STYLES = ["playground-live.css", "playground-beside.css"];

/** Replaces the content of `place`, whose attributes name the changed engine and its run. */
export async function open(place, { folder }) {
    const { module, link, first, last } = place.dataset;
    const [changed, original] = await Promise.all([
        Engine.load(new URL(module, folder)),
        Engine.load(new URL("playground.wasm", folder)),
        ...STYLES.map((name) => addStyle(name, folder)),
    ]);
    const before = [...place.childNodes];
    const page = new Page(new Pair(changed, original), Number(last), () => {
        place.replaceChildren(...before);
        place.querySelector(".live-start").focus();
    });
    place.replaceChildren(page.element);
    page.begin(link, Number(first));
    page.play.focus({ preventScroll: true });
    page.element.scrollIntoView({ block: "start" });
}

/** Wraps two engines so that the player can drive them as one. */
class Pair {
    #now = 0;

    constructor(changed, original) {
        this.changed = changed;
        this.original = original;
    }

    /** Returns the combined state. `sides` holds the state of each engine. */
    call(request) {
        const sides = [this.changed.call(request), this.original.call(request)];
        const refused = sides.find((side) => side.error);
        if (refused) {
            return refused;
        }
        this.#align(sides, request);
        const [changed, original] = sides;
        this.#now = changed.now;
        return {
            now: changed.now,
            violation: changed.violation,
            told: sides.flatMap((side) => side.told).sort((a, b) => a.at - b.at),
            messages: sides.flatMap((side) => side.messages),
            nodes: sides.flatMap((side) => side.nodes),
            sides,
        };
    }

    /**
     * Brings both engines to the same time: the earlier of their two events after a step, or the
     * end of the changed engine's run. The original run can end earlier, once its cluster has
     * recovered from all faults. In that case it stays in its final state.
     */
    #align(sides, request) {
        const [changed, original] = sides;
        // After a seek, an engine also reports older events again.
        const since = request.step || request.advance ? this.#now : -1;
        const goBack = (engine, moment) => {
            const state = engine.call({ seek: moment });
            return { ...state, told: state.told.filter(({ at }) => at > since) };
        };
        if (request.step && original.now < changed.now && original.now > this.#now) {
            sides[0] = goBack(this.changed, original.now);
        } else if (changed.violation) {
            // A seek stops just before the events at its target time, which include the violation.
            sides[1] = goBack(this.original, changed.now + 1);
        } else if (original.now > changed.now) {
            sides[1] = goBack(this.original, changed.now);
        }
    }
}

/** One of the two clusters. It is not interactive. */
class Side {
    constructor(name, notice) {
        const [arrows, nodes] = [svg("g"), svg("g")];
        const picture = svg("svg", {}, arrows, nodes);
        const flying = html("div", { class: "messages" });
        const stage = html("div", { class: "stage", inert: "" }, picture, flying);
        this.name = name;
        this.ring = new Ring(picture, nodes, () => {});
        this.messages = new Messages(flying, arrows, this.ring, () => {});
        this.logs = new Logs();
        this.words = new Words();
        this.element = html(
            "section",
            { class: "side", "aria-label": name },
            html("p", { class: "engine" }, name),
            stage,
            this.logs.element,
            notice,
            this.words.list,
        );
    }

    show(state, { isNew }, isPlaying) {
        if (isNew) {
            this.messages.clear();
            this.logs.clear();
        }
        this.ring.show(state);
        this.messages.show(state, !isPlaying);
        this.logs.show(state);
        this.words.show(state, { isNew, isPlaying });
    }

    draw(moment, isStill) {
        this.ring.draw(moment, isStill);
        this.messages.draw(moment, isStill);
    }
}

class Page {
    constructor(engines, last, close) {
        // Aborting removes the global listeners, which would keep the playground in memory.
        const closing = new AbortController();
        const player = new Player(engines, this, closing.signal);
        this.player = player;
        this.notice = html("p", { class: "notice", role: "alert" });
        this.verdict = html("p", { class: "notice verdict" });
        this.sides = [new Side(CHANGED, this.notice), new Side(ORIGINAL, this.verdict)];
        this.play = button("Play", () => this.#toggle(), { class: "play" });
        this.back = button("Back", () => player.back());
        this.step = button("Step", () => player.step());
        this.end = button("Go to the failure", () => player.seek(last + TICK));
        this.clock = html("p", { class: "clock" });
        this.aloud = html("p", { class: "aloud", "aria-live": "polite" });
        const leave = button("Close", () => {
            player.pause();
            closing.abort();
            close();
        });
        const buttons = [this.play, this.back, this.step, this.end, leave, this.clock];
        this.element = html(
            "section",
            { class: "live-cluster beside", tabindex: -1, "aria-label": "Comparison of two engines" },
            ...this.sides.map((side) => side.element),
            legend(),
            html(
                "div",
                { class: "controls" },
                html("div", { role: "group", "aria-label": "Time" }, ...buttons),
            ),
            this.aloud,
        );
        this.element.addEventListener("keydown", (event) => this.#press(event));
    }

    /** Opens the run and seeks to `first`, where the lab's story begins. */
    begin(link, first) {
        if (this.player.begin({ open: link }) && first > 0) {
            this.player.seek(first);
        }
    }

    // Callbacks for the player.

    show({ sides, now, violation, messages }, how) {
        const { isPlaying } = this.player;
        const hadFocus = hasFocus(this.element);
        this.sides.forEach((side, index) => side.show(sides[index], how, isPlaying));
        this.player.speed = messages.length > 0 ? SLOW : 1;
        this.back.disabled = now === 0;
        for (const forward of [this.play, this.step, this.end]) {
            forward.disabled = Boolean(violation);
        }
        write(this.notice, violation
            ? `The changed engine violates ${violation.property} at tick ${violation.at / TICK}: `
                + `${violation.text}`
            : "");
        const other = sides[1].violation;
        const verdict = other ? `violates ${other.property}` : "passes all checks up to this point";
        write(this.verdict, violation ? `The original engine ${verdict}.` : "");
        if (violation) {
            this.notice.scrollIntoView({ block: "nearest" });
        }
        if (!isPlaying && !how.isNew) {
            const news = this.sides.map(({ name }, index) => (
                [name, ...sides[index].told.slice(-MOST_ALOUD).map(({ text }) => text)]
            ));
            write(this.aloud, news.filter(({ length }) => length > 1).flat().join(". "));
        }
        keepFocus(this.element, hadFocus);
    }

    draw(moment, isStill) {
        this.sides.forEach((side) => side.draw(moment, isStill));
        write(this.clock, `Tick ${(moment / TICK).toFixed(1)}`);
    }

    played(isPlaying) {
        write(this.play, isPlaying ? "Pause" : "Play");
        const { sides } = this.player.state;
        this.sides.forEach((side, index) => side.messages.show(sides[index], !isPlaying));
    }

    refuse(sentence) {
        write(this.notice, sentence);
    }

    #toggle() {
        const { player } = this;
        if (player.isPlaying) {
            player.pause();
        } else {
            // With reduced motion, `play` derives the step interval from the speed, so reset it.
            player.speed = 1;
            player.play();
        }
    }

    #press(event) {
        if (event.altKey || event.ctrlKey || event.metaKey) {
            return;
        }
        const action = {
            p: () => this.#toggle(),
            ArrowRight: () => this.player.step(),
            ArrowLeft: () => this.player.back(),
        }[event.key];
        if (action) {
            // mdBook would otherwise change pages on the arrow keys.
            event.stopPropagation();
            event.preventDefault();
            action();
        }
    }
}
