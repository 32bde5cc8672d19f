// The table of logs, with one row per node and one column per index.

import { classes, html, render, tint } from "./dom.js";

/** Older entries than these are left out. */
const MOST_COLUMNS = 40;

export const isNoOp = (entry) => entry.text === "no-op";

/** Shortens membership changes, which do not fit into a box. */
export const shorten = (text) => text.replace(/(n\d+) becomes a voter/g, "+$1")
    .replace(/(n\d+) becomes a learner/g, "$1 learner")
    .replace(/(n\d+) is removed/g, "−$1")
    .replaceAll(" and ", " ");

/** Returns the leader with the highest term, if there is one. */
export const leaderOf = (nodes) => nodes.filter((it) => it.role === "leader").sort((a, b) => b.term - a.term)[0];

function cell(node, entry, hasTerms, marked) {
    const state = !entry.durable ? "writing" : entry.index <= node.commit ? "committed" : "stored";
    const words = { writing: "not yet on disk", stored: "not known to be committed" }[state] ?? state;
    return html(
        "td",
        { class: `entry ${state} ${classes({ [tint(entry.term)]: hasTerms, marked, "no-op": isNoOp(entry) })}`, title: words },
        hasTerms && html("span", {}, `t${entry.term}`),
        html("b", {}, shorten(entry.text)),
    );
}

function table({ nodes, followers, hasTerms, marks }) {
    const last = Math.max(1, ...nodes.map((it) => it.log.at(-1)?.index ?? it.snapshot));
    const columns = Array.from({ length: Math.min(last, MOST_COLUMNS) }, (_, back) => last - back).reverse();
    const rows = nodes.map((node) => {
        const isMarked = (index) => marks.some((it) => it.node === node.id && it.index === index);
        const at = (index) => {
            const entry = node.log.find((it) => it.index === index);
            return entry ? cell(node, entry, true, isMarked(index))
                : index <= node.snapshot ? html("td", { class: "entry compacted", title: "in the snapshot" }, "snap")
                : html("td", classes({ marked: isMarked(index) }));
        };
        const cells = hasTerms ? columns.map(at)
            : node.log.filter((it) => !isNoOp(it)).map((it) => cell(node, it, false, isMarked(it.index)));
        const known = followers.find((it) => it.id === node.id);
        return html(
            "tr",
            {},
            html("th", { scope: "row" }, `n${node.id}`),
            ...(cells.length > 0 ? cells : [html("td", "aside blank", "no writes")]),
            known && html("td", "aside", `next ${known.next_index}`, html("br"), `match ${known.match_index}`),
        );
    });
    const heads = hasTerms ? columns.map((index) => html("th", { scope: "col" }, String(index))) : [];
    return html("table", {}, html("tr", "indexes", html("td", {}, "log"), ...heads), ...rows);
}

export class Logs {
    #scroller = html("div", { class: "rows", tabindex: 0, role: "group", "aria-label": "The logs" });
    element = html("div", "logs", this.#scroller, html(
        "p",
        "legend",
        html("i", "entry stored"),
        "stored",
        html("i", "entry committed"),
        "known to be committed",
    ));

    show(state, shows, marks) {
        this.element.hidden = !shows("logs");
        const leader = leaderOf(state.nodes);
        const data = {
            nodes: state.nodes.map(({ id, log, commit, snapshot }) => ({ id, log, commit, snapshot })),
            followers: state.followers.filter((it) => shows("progress") && it.leader === leader?.id),
            hasTerms: shows("terms"),
            marks,
        };
        const scroller = this.#scroller;
        if (shows("logs") && render(scroller, data, () => [table(data)])) {
            const marked = scroller.querySelector(".marked");
            scroller.scrollLeft = marked ? marked.offsetLeft - scroller.clientWidth / 3 : scroller.scrollWidth;
        }
    }
}
