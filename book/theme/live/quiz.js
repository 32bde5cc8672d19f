// Makes a teacher's sheets and their key. The phrase goes to the engine, and nowhere else.

import { button, html, loadStyle, mount, render } from "./dom.js";
import { loadEngine } from "./engine.js";
import { termsTable } from "./terms.js";

/** The number of sheets between two updates of the progress. */
const BATCH = 10;

/** What another keyboard may type differently. The phrase cannot be tidied, because that would change its sheets. */
const FRAGILE = [
    [/[\p{Quotation_Mark}`ʼ′]| \u0301/u, "an apostrophe or a quotation mark"],
    [/\p{Dash}/u, "a hyphen or a dash"],
    [/\s\s|\t/, "extra space between words"],
    [/\p{Default_Ignorable_Code_Point}/u, "an invisible character"],
];

/** @param {string} phrase */
function warningAbout(phrase) {
    const found = FRAGILE.filter(([pattern]) => pattern.test(phrase.normalize("NFKC").trim())).map(([, name]) => name);
    return found.length === 0 ? "" : `This phrase has ${found.join(", and ")}. Another keyboard may type that differently, `
        + "and give other sheets. For a new quiz, keep to letters, digits and single spaces.";
}

function sheet(problems, variant, set) {
    const task = ({ kind, logs, question, choices }, at) => html("div", "task",
        html("p", {}, html("b", {}, `${at + 1}. `), question),
        termsTable(logs),
        html("div", "choices", ...choices.map(([, label]) => html("span", {}, label))),
        html("p", "why", kind === "possible" ? "Why? If no, name the entries. If yes, name the leaders." : "Why?"));
    const tasks = problems.map(task);
    return html("div", "paper",
        html("div", "top", html("b", {}, `Raft quiz, variant ${variant}`), `Set ${set}`, html("span", {}, "Name:")),
        html("p", {}, "Each row is the whole log of one of five nodes, and t2 is an entry of term 2. The rules are those of \"Raft on one page\", "
            + "or section\u00a05 of the Raft paper. Where there are circles, mark one per problem."),
        ...[0, 2, 4].map((at) => html("div", `pair ${problems[at].kind}`, html("p", {}, `Problems ${at + 1} and ${at + 2}. `, problems[at].situation), ...tasks.slice(at, at + 2))));
}

const key = (problems, variant, set) => html("div", "paper key",
    html("div", "top", html("b", {}, `Key to variant ${variant}`), `Set ${set}`),
    ...problems.map(({ answer, reason }, at) => html("p", {}, html("b", {}, `${at + 1}. ${answer}. `), reason)));

export async function open(place, { engine, folder }) {
    const [ask] = await Promise.all([loadEngine(engine), loadStyle("problems.css", folder)]);
    // Without a name or a form, the browser has no reason to remember or to send the phrase.
    const phrase = html("input", { type: "text", autocomplete: "off", autocapitalize: "off", autocorrect: "off", spellcheck: false });
    const count = html("input", { type: "text", inputmode: "numeric", value: 30, size: 4 });
    const warning = html("p", { class: "verdict fragile", "aria-live": "polite" });
    const status = html("p", { role: "status" });
    const preview = html("div", { class: "preview", tabindex: 0, role: "group", "aria-label": "The first variant" });
    const printer = button("Print", () => print(), "main");
    const printout = document.body.appendChild(html("div", "printout"));
    let job;

    function clear() {
        job = Symbol();
        [status, preview, printout].forEach((it) => it.replaceChildren());
        [printer.hidden, preview.hidden] = [true, true];
        return job;
    }

    async function make(draw, what) {
        const [mine, pages] = [clear(), []];
        const total = /^\s*\d{1,6}\s*$/.test(count.value) ? Number(count.value) : 0;
        /** Lets the browser paint. Returns whether the job is still wanted. */
        const report = (text, progress = {}) => new Promise((resolve) => {
            status.replaceChildren(html("progress", { "aria-label": "Progress", ...progress }), text);
            requestAnimationFrame(() => setTimeout(() => resolve(job === mine)));
        });
        if (!await report("Choosing the problems…")) {
            return;
        }
        const { set, sheets, error } = ask({ quiz: [phrase.value.normalize("NFKC"), total] });
        if (error) {
            status.replaceChildren(html("b", "no", error));
            return;
        }
        for (const [at, problems] of sheets.entries()) {
            if (at % BATCH === 0 && !await report("Laying them out…", { max: total, value: at })) {
                return;
            }
            pages.push(draw(problems, at + 1, set));
        }
        printout.append(...pages);
        preview.append(pages[0].cloneNode(true));
        status.textContent = `Set ${set}: ${total === 1 ? "one variant" : `${total} variants, of which this is the first`}.`;
        [printer.textContent, printer.hidden, preview.hidden] = [`Print ${what}`, false, false];
    }

    const makeSheets = () => make(sheet, "the sheets");
    for (const field of [phrase, count]) {
        field.oninput = clear;
        field.addEventListener("keydown", (event) => event.key === "Enter" && makeSheets());
    }
    phrase.addEventListener("input", () => render(warning, warningAbout(phrase.value)));
    clear();
    mount(place, "Quiz sheets", [
        html("div", "fields", html("label", {}, "Secret phrase", phrase), html("label", {}, "Sheets", count)),
        html("div", "actions", button("Make the sheets", makeSheets), button("Make the key", () => make(key, "the key")), printer),
        warning,
        status,
        preview,
    ], () => null);
}
