// The picture of a cluster, which every live cluster in the book uses: nodes, walls and clients.
//
// Text and buttons are HTML, so they keep their size on a phone. Only the lines are SVG.

import { button, classes, html, render, svg, tint } from "./dom.js";
import { border, seats, towards } from "./geometry.js";
import { Logs } from "./logs.js";
import { Menu } from "./menu.js";
import { MIDWAY, Messages } from "./messages.js";

const line = (look, [a, b]) => svg("line", { class: look, x1: a.x, y1: a.y, x2: b.x, y2: b.y });

/** Returns the words for a node's vote, and whether it has broken a rule. */
function voteOf({ id, term, vote }, ballots = []) {
    const cast = ballots.filter((it) => it[0] === term && it[1] === id).map((it) => `n${it[2]}`);
    if (cast.length > 1) {
        return [`voted ${cast.join("+")}`, true];
    }
    return vote ? [`voted n${vote}`] : cast.length > 0 ? [`forgot ${cast[0]}`, true] : ["no vote"];
}

/** Returns the class and the two lines of a client's speech bubble. */
function speech({ node, register, writes, response, refused, pending }) {
    const wish = writes === null ? `${register} = ?` : `${register} = ${writes}`;
    if (response) {
        return writes === null ? ["yes", `${register} is ${response[1]}`, `says n${node}`] : ["yes", wish, `n${node}: done ✓`];
    }
    return pending ? ["waiting", wish, `waits for n${node}`] : ["no", wish, refused ? `n${node}: failed` : "no answer"];
}

export class Picture {
    /** The parts that the page has not explained yet. book/data/tour/README.md lists them. */
    hides = [];
    logs = new Logs();
    menu = new Menu();
    #network = svg("g");
    #requests = svg("g");
    #clients = [html("div", "client ada"), html("div", "client ben")];
    #group = html("div");
    #nodes = [];
    #shows = (part) => !this.hides.includes(part);
    #layout;
    #last;

    /** `onNode` gets a node's id and its element. `onMessage` is that of `Messages`. */
    constructor(onNode, onMessage) {
        this.onNode = onNode;
        this.messages = new Messages(onMessage);
        const lines = svg("svg", { "aria-hidden": true }, this.#network, this.#requests, this.messages.arrows);
        this.stage = html("div", "stage", lines, ...this.#clients, this.#group, this.messages.element, this.menu.element);
        new ResizeObserver(() => {
            this.#layout = undefined;
            if (this.#last) {
                this.show(...this.#last);
            }
        }).observe(this.stage);
    }

    /** Returns the action for a key: a digit presses a node, and M goes to the first message. */
    shortcut(key) {
        const node = /^\d$/.test(key) && this.#nodes[key - 1];
        return node ? () => node.disc.click() : key === "m" && (() => this.messages.element.firstChild?.focus());
    }

    /** `marks` point at nodes and entries. */
    show(state, marks = []) {
        this.#last = [state, marks];
        if (this.#layout?.seats.length !== state.nodes.length) {
            this.#arrange(state.nodes.length);
        }
        for (const node of state.nodes) {
            this.#showNode(node, state, marks.find((it) => it.node === node.id));
        }
        this.#showNetwork(state.groups);
        this.#showClients(state.exchanges);
        this.logs.show(state, this.#shows, marks);
        // A game that is over shows its harm, without distractions.
        this.messages.show(state.harm ? [] : state.messages, this.#shows, this.#layout);
        this.messages.draw(() => MIDWAY);
    }

    /** Shows the fraction of a node's election timeout that remains. */
    setTimer(id, left) {
        this.#nodes[id - 1]?.timer.setAttribute("stroke-dasharray", `${(left * 100).toFixed(1)} 100`);
    }

    #arrange(count) {
        this.stage.dataset.nodes = count;
        this.#nodes.splice(count).forEach((it) => it.element.remove());
        for (let id = this.#nodes.length + 1; id <= count; id += 1) {
            const disc = button("", () => this.onNode(id, disc), { class: "disc", "aria-haspopup": "menu" });
            disc.disabled = !this.onNode;
            const [track, timer] = ["track", "left"].map((look) => svg("circle", { class: look, r: 47, pathLength: 100 }));
            const ring = svg("svg", { class: "timer", viewBox: "-50 -50 100 100", "aria-hidden": true }, track, timer);
            const [chips, note] = [html("div", "chips"), html("div", "note")];
            this.#nodes.push({ disc, timer, chips, note, element: html("div", "node", ring, disc, chips, note) });
            this.#group.append(this.#nodes.at(-1).element);
        }
        const size = { width: this.stage.clientWidth, height: this.stage.clientHeight };
        const radius = this.#nodes[0].disc.offsetWidth / 2;
        const obstacles = () => [...this.stage.querySelectorAll(".timer, .chips, .note, .client")].map((it) => this.#boxOf(it));
        this.#layout = { ...size, radius, obstacles, seats: seats(count, size, radius) };
        this.#layout.seats.forEach(({ x, y, lean }, at) => {
            this.#nodes[at].element.style.cssText = `left: ${x}px; top: ${y}px; --lean: ${lean}`;
        });
    }

    #boxOf(element) {
        const [stage, { x, y, width, height }] = [this.stage, element].map((it) => it.getBoundingClientRect());
        return { x: x - stage.x + width / 2, y: y - stage.y + height / 2, width, height };
    }

    #showNode(node, { ballots, exchanges }, mark) {
        const { element, disc, chips, note } = this.#nodes[node.id - 1];
        const [elapsed, timeout] = node.timer;
        const [hasTerm, hasVote] = ["terms", "votes"].map(this.#shows);
        const role = !node.up || node.voter || node.role === "leader" ? node.role : node.member ? "learner" : "outside";
        element.className = `node ${role} ${classes({
            top: this.#layout.seats[node.id - 1].isTop,
            timed: hasTerm && timeout > 0,
            marked: mark && (mark.note || !mark.index),
        })}`;
        // Some runs of the simulator use the registers y and z.
        const register = exchanges.at(-1)?.register ?? "x";
        const words = [`n${node.id}`, role, node.up && `${register} = ${node.registers[register]}`];
        render(disc, words, () => words.map((word) => word && html("span", {}, `${word} `)));
        const [vote, isWrong] = voteOf(node, ballots);
        render(chips, [node.term, vote, hasTerm, hasVote], () => [
            hasTerm && html("span", `chip ${tint(node.term)}`, `term ${node.term}`),
            hasVote && html("span", `chip vote ${classes({ wrong: isWrong })}`, vote),
        ]);
        render(note, mark?.note ?? (node.slow > 0 ? "slow" : ""));
        this.setTimer(node.id, Math.max(0, 1 - elapsed / (timeout || 1)));
    }

    #showNetwork(groups) {
        const all = this.#layout.seats;
        const side = (seat) => groups.findIndex((group) => group.includes(all.indexOf(seat) + 1));
        render(this.#network, [groups, all], () => all.flatMap((a, at) => all.slice(0, at).map((b) => {
            if (side(a) === side(b)) {
                return line("cable", [a, b]);
            }
            const ends = border(a, b, all, this.#layout.height * 0.3);
            return ends && line("wall", ends);
        })));
    }

    /** Ada writes, and Ben reads. Each shows the latest request, and the one before unless it is done. */
    #showClients(exchanges) {
        const own = [exchanges.filter((it) => it.writes !== null), exchanges.filter((it) => it.writes === null)];
        const latest = own.map((all) => all.at(-1));
        own.forEach((all, at) => render(this.#clients[at], all.slice(-2), () => {
            const shown = all.slice(-2).filter((it) => it === latest[at] || !it.response).map(speech);
            const bubbles = (shown.length > 0 ? shown : [["idle", "", "a client"]])
                .map(([look, wish, status]) => html("span", `bubble ${look}`, html("b", {}, wish), status));
            return latest[at] || at === 0 ? [html("b", "person", ["Ada", "Ben"][at]), ...bubbles] : [];
        }));
        const asked = latest.map((it) => it?.pending && this.#layout.seats[it.node - 1]);
        render(this.#requests, asked, () => asked.map((seat, at) => {
            const client = seat && this.#boxOf(this.#clients[at].lastChild);
            return seat && line("asks", [client, towards(seat, client, this.#layout.radius)]);
        }));
    }
}
