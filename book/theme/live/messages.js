// The messages in the picture. Each has a free spot between its nodes, where it slows down to be read.

import { card } from "./cards.js";
import { classes, html, svg } from "./dom.js";
import { NARROW, between, freeSpot, towards } from "./geometry.js";

/** A message's progress is 0 at its sender, this at its spot, and 1 at its recipient. */
export const MIDWAY = 0.5;

/** A card shrinks to its first line if it would cover more square pixels than this. */
const CROWDED = 700;

const keyOf = ({ id, from, to, kind, text, lost, held }) => [id, from, to, kind, text, lost, held].join();

/** Draws a line from the sender through the spot, with an arrowhead at the recipient. */
function arrow({ from, spot, to, message }, radius) {
    const [start, tip] = [from, to].map((node) => towards(node, spot, radius + 9));
    const base = towards(tip, to, -9);
    const [dx, dy] = [(tip.y - base.y) * 0.6, (base.x - tip.x) * 0.6];
    const bend = between(between(start, tip, 0.5), spot, 2);
    return `M${start.x} ${start.y}` + (message.lost ? `L${spot.x} ${spot.y}`
        : `Q${bend.x} ${bend.y} ${tip.x} ${tip.y}M${base.x + dx} ${base.y + dy}L${tip.x} ${tip.y}L${base.x - dx} ${base.y - dy}`);
}

export class Messages {
    element = html("div");
    arrows = svg("g");
    #shown = new Map();

    /** `onPress` gets the message, its element and its description. */
    constructor(onPress) {
        this.onPress = onPress;
    }

    show(messages, shows, layout) {
        const wanted = new Map(messages.filter((it) => layout.seats[it.to - 1]).map((it) => [keyOf(it), it]));
        for (const [key, item] of this.#shown) {
            if (!wanted.has(key) || item.layout !== layout) {
                item.element.remove();
                item.arrow.remove();
                this.#shown.delete(key);
            }
        }
        for (const [key, message] of wanted) {
            const item = this.#shown.get(key) ?? this.#create(message, shows, layout);
            this.#shown.set(key, Object.assign(item, { message }));
        }
    }

    #create(message, shows, layout) {
        const { parts, tone, description } = card(message, shows);
        const look = `${tone} ${classes({ lost: message.lost, held: message.held })}`;
        const element = html("button", { type: "button", class: `message ${look}`, title: description }, ...parts);
        element.dataset.way = `n${message.from} to n${message.to}`;
        const [from, to] = [message.from, message.to].map((id) => layout.seats[id - 1]);
        const item = { message, element, from, to, layout };
        element.onclick = () => this.onPress(item.message, element, description);
        // The card may move on before the finger lifts.
        element.onpointerdown = (event) => element.setPointerCapture(event.pointerId);
        this.element.append(element);
        const taken = [...layout.obstacles(), ...[...this.#shown.values()].map((it) => it.spot)];
        // Leave the middle of the stage to the cards that find no other room.
        const middle = { x: layout.width / 2, y: layout.height / 2 };
        const ideal = towards(between(from, to, message.lost ? 0.38 : 0.48), middle, layout.width < NARROW ? -18 : 0);
        const find = () => freeSpot(ideal, { width: element.offsetWidth, height: element.offsetHeight }, taken, layout);
        item.spot = find();
        if (item.spot.covered > CROWDED) {
            element.classList.add("brief");
            item.spot = find();
        }
        item.arrow = svg("path", { class: `arrow ${look}`, d: arrow(item, layout.radius) });
        this.arrows.append(item.arrow);
        return item;
    }

    /** Moves each message to the progress that the function returns for it. */
    draw(progressOf) {
        for (const { message, element, from, spot, to } of this.#shown.values()) {
            const progress = progressOf(message);
            const away = Math.min(Math.abs(progress - MIDWAY) * 2, 1);
            const part = 0.15 * away + 0.85 * away ** 3;
            const { x, y } = between(spot, progress < MIDWAY ? from : message.lost ? spot : to, part);
            element.style.transform = `translate(${x - spot.width / 2}px, ${y - spot.height / 2}px) scale(${1 - 0.8 * part ** 2})`;
        }
    }
}
