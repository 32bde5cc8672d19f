// The messages in the picture. Each has a spot where it slows down to be read: a free one between its
// nodes in a ring, and otherwise one in the lane beside its recipient's row.

import { classes, html, svg, tint } from "./dom.js";
import { NARROW, between, freeSpot, towards } from "./geometry.js";

/** A message's progress is 0 at its sender, this at its spot, and 1 at its recipient. */
export const MIDWAY = 0.5;

/** A card shrinks to its first line if it would cover more square pixels than this. */
const CROWDED = 700;

const keyOf = ({ id, description }) => id + description;

/** Draws a line from the sender through the spot, with an arrowhead at the recipient. */
function arrow({ from, spot, to, message }, radius) {
    const [start, tip] = [from, to].map((node) => towards(node, spot, radius + 9));
    const base = towards(tip, to, -9);
    const [dx, dy] = [(tip.y - base.y) * 0.6, (base.x - tip.x) * 0.6];
    const bend = between(between(start, tip, 0.5), spot, 2);
    return `M${start.x} ${start.y}` + (message.lost ? `L${spot.x} ${spot.y}`
        : `Q${bend.x} ${bend.y} ${tip.x} ${tip.y}M${base.x + dx} ${base.y + dy}L${tip.x} ${tip.y}L${base.x - dx} ${base.y - dy}`);
}

function card({ from, to, tone, name, term, entries, lines, lost, held, description }) {
    const payloads = entries.map((it) => html("span", `payload ${tint(it.term)}`, it.text));
    return html("button", { type: "button", class: `message ${tone} ${classes({ lost, held, up: from > to })}`, title: description },
        html("span", "heading", html("span", "way", `n${from} to n${to} `), html("b", {}, name), term && html("span", `chip ${tint(term)}`, `t${term}`)),
        html("span", "details", ...payloads, lines.length > 0 && html("i", {}, lines.join(", "))));
}

export class Messages {
    #lanes = [0, 1, 2, 3, 4, 5].map((at) => html("div", { class: "lane", style: `--at: ${at}` }));
    element = html("div", {}, ...this.#lanes);
    arrows = svg("g");
    #shown = new Map();

    /** `onPress` gets the message, its element and its description. */
    constructor(onPress) {
        this.onPress = onPress;
    }

    show(messages, layout) {
        const wanted = new Map(messages.filter((it) => layout.seats[it.to - 1]).map((it) => [keyOf(it), it]));
        for (const [key, item] of this.#shown) {
            if (!wanted.has(key) || item.layout !== layout) {
                item.element.remove();
                item.arrow?.remove();
                this.#shown.delete(key);
            }
        }
        for (const [key, message] of wanted) {
            const item = this.#shown.get(key) ?? this.#create(message, layout);
            this.#shown.set(key, Object.assign(item, { message }));
        }
    }

    #create(message, layout) {
        const element = card(message);
        const [from, to] = [message.from, message.to].map((id) => layout.seats[id - 1]);
        const item = { message, element, from, to, layout };
        element.onclick = () => this.onPress(item.message, element, message.description);
        // The card may move on before the finger lifts.
        element.onpointerdown = (event) => element.setPointerCapture(event.pointerId);
        const lane = this.#lanes[message.to - (message.from < message.to ? 2 : 1)];
        lane.append(element);
        if (layout.isInRows) {
            return Object.assign(item, { spot: { x: layout.width / 2, y: lane.offsetTop + lane.offsetHeight / 2 } });
        }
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
        element.style.cssText = `left: ${item.spot.x}px; top: ${item.spot.y}px`;
        item.arrow = svg("path", { class: element.className.replace("message", "arrow"), d: arrow(item, layout.radius) });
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
            element.style.transform = `translate(${x - spot.x}px, ${y - spot.y}px) scale(${progress === 1 ? 0 : 1 - 0.8 * part ** 2})`;
        }
    }
}
