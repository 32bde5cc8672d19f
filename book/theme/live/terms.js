// A problem's logs. They show only terms: the picture of a cluster would give answers away.

import { classes, html, tint } from "./dom.js";

/** `marks` are pairs of a node and an index. */
export function termsTable(logs, marks = []) {
    const indexes = Array.from({ length: Math.max(...logs.map((it) => it.length)) }, (_, at) => at + 1);
    const cell = (id, index, term) => html("td", classes({
        [tint(term)]: term,
        marked: marks.some((it) => it[0] === id && it[1] === index),
    }), term && `t${term}`);
    return html("table", { class: "terms", "aria-label": "The term of each entry" },
        html("tr", {}, ...["index", ...indexes].map((it) => html("th", { scope: "col" }, String(it)))),
        ...logs.map((log, at) => html("tr", {}, html("th", { scope: "row" }, `n${at + 1}`), ...indexes.map((it) => cell(at + 1, it, log[it - 1])))));
}
