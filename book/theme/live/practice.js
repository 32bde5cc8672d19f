// Asks one problem at a time. Its address is `#q1.NUMBER`, in which 1 is the generator's version.

import { addressOf, keep, onLink } from "./address.js";
import { button, html, loadStyle, mount } from "./dom.js";
import { loadEngine } from "./engine.js";
import { copyButton, withoutPunctuation } from "./links.js";
import { Replay } from "./replay.js";
import { verdict } from "./report.js";
import { termsTable } from "./terms.js";

const LAST = 999_999_999;

class Practice {
    #title = html("p", { class: "title", tabindex: -1 });
    #problem = html("div", "problem");
    #feedback = html("div", { class: "feedback", role: "group", "aria-label": "The answer", tabindex: -1 });
    #previous = button("←", () => this.#go(-1), { "aria-label": "Previous problem" });
    #replay;

    constructor(place, engine, root) {
        Object.assign(this, { engine, root });
        const tools = html("div", "tools", copyButton("Copy link", () => addressOf(`q1.${this.number}`)),
            this.#previous, button("→", () => this.#go(1), { "aria-label": "Go to the next problem" }));
        this.element = mount(place, "Practice problems", [html("div", "head", this.#title, tools), this.#problem, this.#feedback], () => null);
        this.#ask(1);
        this.#followLink();
        onLink(() => this.#followLink());
    }

    #followLink() {
        const number = withoutPunctuation(location.hash).match(/^#q1\.([1-9]\d{0,8})$/)?.[1];
        if (number) {
            this.#ask(Number(number));
            keep(`q1.${number}`);
        } else if (/^#q\d/.test(location.hash)) {
            this.#ask(1);
            this.#problem.prepend(verdict("bad", "The link does not work.", "It is damaged, or needs a newer edition of the book."));
        }
    }

    #go(by) {
        this.#ask(Math.min(this.number + by, LAST));
        keep(`q1.${this.number}`);
        this.#title.focus({ preventScroll: true });
        this.element.scrollIntoView({ block: "nearest" });
        // A problem can be taller than a phone's screen.
        this.#title.parentNode.scrollIntoView({ block: "nearest" });
    }

    #ask(number) {
        const problem = this.engine({ problem: number });
        const type = problem.kind === "elect" ? "checkbox" : "radio";
        const choices = html("fieldset", problem.kind, html("legend", {}, problem.question),
            ...problem.choices.map(([value, label]) => html("label", {}, html("input", { type, name: "answer", value }), label)));
        const check = html("button", { class: "main", disabled: "" }, "Check");
        const form = html("form", {}, choices, html("div", "actions", check));
        const chosen = () => new FormData(form).getAll("answer").map(Number);
        form.onchange = () => { check.disabled = chosen().length === 0; };
        form.onsubmit = (event) => {
            event.preventDefault();
            const answer = chosen();
            [choices.disabled, check.parentNode.hidden] = [true, true];
            this.#explain(problem, answer);
        };
        this.number = number;
        this.#replay?.stop();
        this.#previous.disabled = number === 1;
        this.#title.textContent = `Problem ${number}`;
        this.#problem.replaceChildren(termsTable(problem.logs), html("p", {}, problem.situation), form);
        this.#feedback.replaceChildren();
    }

    #explain({ kind, logs, key, answer, reason, marks, mistakes }, chosen) {
        const isChosen = (values) => String(values) === String(chosen);
        const mistake = !isChosen(key) && mistakes.find((it) => isChosen(it.answer));
        const advice = mistake && html("p", {}, `${mistake.advice} `, html("a", { href: new URL(mistake.link, this.root), target: "_blank" }, "See the tour (new tab)."));
        const [tone, heading] = isChosen(key) ? ["yes", "Right!"] : ["no", "Not quite."];
        const words = verdict(tone, heading, advice, html("p", {}, html("b", {}, `Answer: ${answer}. `), reason));
        this.#problem.querySelector("table").replaceWith(termsTable(logs, marks));
        this.#feedback.append(words);

        const replays = this.engine({ replays: this.number });
        if (replays.length > 0) {
            const misjudged = chosen.find((id) => !key.includes(id)) ?? key.find((id) => !chosen.includes(id));
            this.#replay = new Replay(this.engine, replays, this.#feedback, kind === "elect" ? (misjudged ?? key[0]) - 1 : 0);
        }
        this.#feedback.append(html("div", "actions", button("Next problem", () => this.#go(1), "main")));
        this.#feedback.focus({ preventScroll: true });
        // Beside the logs, the replay can come into view without pushing them out.
        const isBeside = this.#feedback.offsetTop === this.#problem.offsetTop;
        (isBeside ? this.#feedback : words).scrollIntoView({ block: "nearest" });
    }
}

export async function open(place, { engine, folder, root }) {
    const [ask] = await Promise.all([loadEngine(engine), loadStyle("problems.css", folder)]);
    new Practice(place, ask, root);
}
