// The table of logs, with one row per node and one column per index.

import { classes, html, render, tint } from "./dom.js";

const TITLES = {
    writing: "not yet on disk",
    stored: "not known to be committed",
    compacted: "in the snapshot",
    bootstrap: "the entries from bootstrap",
};

/** Returns the leader with the highest term, if there is one. */
export const leaderOf = (nodes) => nodes.filter((it) => it.role === "leader").sort((a, b) => b.term - a.term)[0];

function cell({ state, term, text }, marked) {
    const look = classes({ entry: text, [tint(term)]: term, marked, "no-op": text === "no-op" });
    return html("td", { class: `${state} ${look}`, title: TITLES[state] ?? state },
        term && html("span", {}, `t${term}`), html("b", {}, text));
}

function row({ id, cells, progress }, marks) {
    return html(
        "tr",
        {},
        html("th", { scope: "row" }, `n${id}`),
        ...cells.map((it) => cell(it, marks.some((mark) => mark.node === id && mark.index === it.index))),
        progress && html("td", "aside", `next ${progress[0]} `, html("br"), `match ${progress[1]}`),
    );
}

export class Logs {
    #scroller = html("div", { class: "rows", tabindex: 0, role: "group", "aria-label": "The logs" });
    element = html("div", "logs", this.#scroller);

    /** Strikes out the cells at these pairs of a row and a column, and fades them as `part` nears 1. */
    strike(cells, part) {
        for (const [row, column] of cells) {
            const entry = this.#scroller.firstChild.rows[row + 1].cells[column + 1];
            entry.classList.add("deleted");
            entry.style.setProperty("--fade", 1 - part ** 4);
        }
    }

    show({ nodes, indexes }, marks) {
        this.element.hidden = !indexes;
        const scroller = this.#scroller;
        scroller.querySelectorAll(".deleted").forEach((it) => it.classList.remove("deleted"));
        const table = () => {
            const heads = indexes.map((index) => html("th", { scope: "col" }, String(index)));
            return [html("table", {}, html("tr", "indexes", html("td", {}, "log"), ...heads), ...nodes.map((it) => row(it, marks)))];
        };
        if (indexes && render(scroller, [nodes.map((it) => [it.cells, it.progress]), marks], table)) {
            const marked = scroller.querySelector(".marked");
            scroller.scrollLeft = marked ? marked.offsetLeft - scroller.clientWidth / 5 : scroller.scrollWidth;
        }
    }
}
