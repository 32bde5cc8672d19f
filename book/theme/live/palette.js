// Adds a verb to a story without any typing. The engine supplies the patterns, such as `cluster.tick(NODE)?`.

import { button, html, render, select } from "./dom.js";

const PLACEHOLDER = /[A-Z]{4,}/g;

export class Palette {
    #fields = html("div", "fields");
    #meaning = html("p", "meaning");
    /** The arguments last from verb to verb, because a story often stays with the same nodes. */
    #values = { NODE: 1, NEWCOMER: 1, COMMAND: 10, WORDS: "You have my vote", absent: new Set() };

    /** `onChange` gets the new text, and the line to highlight. */
    constructor(verbs, editor, onChange) {
        Object.assign(this, { verbs, editor });
        this.list = select("Verb", this.verbs.map((it, at) => [at, it.name]), 0, () => this.update());
        const splice = (line, ...change) => onChange(editor.text.split("\n").toSpliced(...change).join("\n"), line);
        const add = button("", () => splice(editor.line + 1, editor.line, 0, this.#statement()));
        const remove = button("", () => splice(Math.max(editor.line - 1, 1), editor.line - 1, 1));
        editor.onPoint = () => {
            add.textContent = `Add after line ${editor.line}`;
            remove.textContent = `Delete line ${editor.line}`;
        };
        this.element = html("div", { class: "palette", role: "group", "aria-label": "Add a verb" },
            html("div", "tools", this.list.parentNode, this.#fields), this.#meaning, html("div", "tools", add, remove));
    }

    update() {
        const size = this.editor.text.match(/^[^/\n]*Cluster::new\(([1-7])\)/m)?.[1] ?? 3;
        this.nodes = Array.from({ length: size }, (_, at) => at + 1);
        const { pattern, meaning } = this.verbs[this.list.value];
        this.#meaning.textContent = meaning;
        render(this.#fields, [pattern, size], () => (pattern.match(PLACEHOLDER) ?? []).flatMap((it) => this.#field(it)));
    }

    #field(name) {
        const values = this.#values;
        const input = (properties) => Object.assign(html("input"), properties);
        if (name === "GROUP") {
            return this.nodes.map((id) => html("label", {}, input({
                type: "checkbox",
                checked: !values.absent.has(id),
                onchange: () => values.absent.delete(id) || values.absent.add(id),
            }), `n${id}`));
        }
        const [label, set] = [name.toLowerCase(), (value) => { values[name] = value; }];
        if (name === "COMMAND" || name === "WORDS") {
            const inputMode = name === "COMMAND" ? "numeric" : "text";
            return html("label", label, label, input({ type: "text", inputMode, value: values[name], oninput: ({ target }) => set(target.value) }));
        }
        set(Math.min(values[name], this.nodes.length));
        return select(label, this.nodes.map((id) => [id, String(id)]), values[name], set).parentNode;
    }

    #statement() {
        const group = this.nodes.filter((id) => !this.#values.absent.has(id)).join(", ");
        const GROUP = group === "1, 2, 3" && this.nodes.length === 3 ? "&ALL" : `&[${group}]`;
        const values = { ...this.#values, GROUP, WORDS: `"${this.#values.WORDS.replaceAll('"', "").trim()}"` };
        return `${this.verbs[this.list.value].pattern.replace(PLACEHOLDER, (name) => values[name])};`;
    }
}
