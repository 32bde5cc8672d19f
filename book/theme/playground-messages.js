// Messages in flight. A request is drawn as a card, a response as a circle, and a heartbeat as a
// heart.
//
// They are HTML buttons layered over the SVG, because a browser can move a button without
// repainting. Only the arrow from the sender to the recipient is part of the SVG.

import { REACH, WIDTH } from "./playground-ring.js";
import { button, html, set, svg } from "./playground-svg.js";

/** The sideways offset that separates messages travelling in opposite directions. */
const LANE = 9;
/** The fraction of its path that a lost message travels. */
const LOST = 0.5;
/** Longer commands do not fit on a card. */
const LONG = 9;

const HEART = "M0 8C-13 -1 -8 -9 -3.6 -8 -1.6 -7.6 -.5 -6 0 -4.6 .5 -6 1.6 -7.6 3.6 -8 8 -9 13 -1 0 8Z";
const YES = "M-4.5 .5L-1.5 3.8 4.5 -3.5";
const NO = "M-3.6 -3.6L3.6 3.6M-3.6 3.6L3.6 -3.6";

const LABELS = {
    RequestVote: "vote?",
    RequestPreVote: "pre-vote?",
    InstallSnapshot: "snapshot",
    Propose: "write",
    TransferLeader: "transfer",
    ReadIndex: "read?",
};

const isHeartbeat = ({ kind }) => kind.startsWith("Heartbeat");
const isResponse = ({ kind }) => kind.endsWith("Response");

/** Parses the first entry of an AppendEntries, such as `[3 of term 2 x=1]`. */
function entryOf({ kind, text }) {
    const [, index, term, command] = /\[(\d+) of term (\d+) ([^\],]+)/.exec(text) ?? [];
    return kind === "AppendEntries" && index ? { index, term, command } : null;
}

function label(message) {
    const entry = entryOf(message);
    if (entry) {
        return entry.command.length > LONG ? `entry ${entry.index}` : entry.command;
    }
    if (message.kind === "AppendEntries") {
        // An empty AppendEntries announces the commit index.
        return `${/commit (\d+)/.exec(message.text)?.[1] ?? ""} ✓`;
    }
    return LABELS[message.kind] ?? message.kind;
}

function form(message) {
    if (isHeartbeat(message) || isResponse(message)) {
        const path = isHeartbeat(message) ? HEART : message.rejects ? NO : YES;
        return svg("svg", { viewBox: "-10 -10 20 20", "aria-hidden": "true" }, svg("path", { d: path }));
    }
    return html("span", {}, label(message));
}

function classes(message) {
    const entry = entryOf(message);
    return [
        "message",
        isHeartbeat(message) ? "heartbeat" : isResponse(message) ? "answer" : "request",
        isResponse(message) && "response",
        message.rejects && "no",
        entry && `term-${entry.term % 6}`,
        message.lost && "lost",
    ].filter(Boolean).join(" ");
}

export function describe({ kind, from, to, text, lost }) {
    return `${kind} from node ${from} to node ${to}: ${text}${lost ? " (will be lost)" : ""}`;
}

class Picture {
    /** When the message last changed speed, and the fraction of its path covered by then. */
    #since;
    #part = 0;

    constructor(message, from, to, choose) {
        this.message = message;
        this.#since = message.sent;
        const [dx, dy] = [to.x - from.x, to.y - from.y];
        const distance = Math.hypot(dx, dy) || 1;
        const [ux, uy] = [dx / distance, dy / distance];
        const length = distance - 2 * REACH;
        this.start = { x: from.x + ux * REACH - uy * LANE, y: from.y + uy * REACH + ux * LANE };
        this.way = { x: ux * length, y: uy * length };
        const angle = (Math.atan2(uy, ux) * 180) / Math.PI;
        this.arrow = svg("path", {
            d: `M0 0H${length}m-7 -4l7 4l-7 4`,
            transform: `translate(${this.start.x} ${this.start.y}) rotate(${angle})`,
        });
        this.element = button("", choose, { "aria-haspopup": "menu" });
        this.element.append(form(message));
    }

    show(message, isStill, moment) {
        if (message.arrives !== this.message.arrives || message.lost !== this.message.lost) {
            // The reader delayed or dropped the message. Continue from its current position.
            [this.#part, this.#since] = [this.#reach(moment), moment];
        }
        this.message = message;
        set(this.element, "class", classes(message));
        set(this.arrow, "class", message.lost ? "way lost" : "way");
        set(this.element, "aria-label", describe(message));
        // A moving message is too short-lived to be a useful tab stop.
        set(this.element, "tabindex", isStill ? 0 : -1);
    }

    /** Returns the fraction of the path covered at `moment`, from 0 to 1. */
    #reach(moment) {
        const { arrives, lost } = this.message;
        const passed = (moment - this.#since) / Math.max(arrives - this.#since, 1);
        const part = this.#part + (1 - this.#part) * Math.min(Math.max(passed, 0), 1);
        return lost ? Math.min(part, Math.max(LOST, this.#part)) : part;
    }

    draw(moment, scale, isStill) {
        const part = this.#reach(moment);
        // Text at a subpixel position is blurry, which is noticeable only when it is still.
        const round = (length) => (length * scale).toFixed(isStill ? 0 : 1);
        const x = round(this.start.x + this.way.x * part);
        const y = round(this.start.y + this.way.y * part);
        this.element.style.transform = `translate(${x}px, ${y}px)`;
    }

    remove() {
        this.element.remove();
        this.arrow.remove();
    }
}

export class Messages {
    #pictures = new Map();
    #scale = 1;
    #moment = 0;

    /**
     * `arrows` is a layer of the SVG, and `stage` overlays it. `choose` is called with the message
     * that the reader selects.
     */
    constructor(stage, arrows, ring, choose) {
        this.stage = stage;
        this.arrows = arrows;
        this.ring = ring;
        this.choose = choose;
        new ResizeObserver(() => {
            this.#scale = stage.clientWidth / WIDTH;
            this.draw(this.#moment, true);
        }).observe(stage);
    }

    show({ messages, now }, isStill) {
        const current = new Set(messages.map((message) => message.id));
        for (const [id, picture] of this.#pictures) {
            if (!current.has(id)) {
                picture.remove();
                this.#pictures.delete(id);
            }
        }
        for (const message of messages) {
            this.#picture(message)?.show(message, isStill, now);
        }
    }

    draw(moment, isStill) {
        this.#moment = moment;
        for (const picture of this.#pictures.values()) {
            picture.draw(moment, this.#scale, isStill);
        }
    }

    element(id) {
        return this.#pictures.get(id)?.element;
    }

    /** Removes all messages, because another run may reuse their IDs. */
    clear() {
        this.show({ messages: [] });
    }

    #picture(message) {
        const known = this.#pictures.get(message.id);
        const [from, to] = [this.ring.place(message.from), this.ring.place(message.to)];
        if (known || !from || !to) {
            return known;
        }
        const choose = () => this.choose(this.#pictures.get(message.id).message);
        const picture = new Picture(message, from, to, choose);
        this.#pictures.set(message.id, picture);
        this.arrows.append(picture.arrow);
        this.stage.append(picture.element);
        return picture;
    }
}
