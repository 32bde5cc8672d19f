// Lets the reader change a chapter's story, and runs it. `tools/stories` is its engine.

import { Conversation } from "./conversation.js";
import { button, html, keepingFocus, loadStyle } from "./dom.js";
import { Editor } from "./editor.js";
import { loadEngine } from "./engine.js";
import { addressOf, copyButton, decodeStory, encodeStory, remember } from "./links.js";
import { Palette } from "./palette.js";

/** Turns the parts between backticks into code. */
const withCode = (text) => text.split("`").map((part, at) => (at % 2 ? html("code", {}, part) : part));

function question(line) {
    const [text, answer] = line.split(" => ").map(withCode);
    return html("details", {}, html("summary", {}, ...text), html("p", {}, ...answer));
}

/** Says who leads in the end, and which accepted commands are gone. */
function outcome(steps, nodes) {
    const leaders = nodes.filter((it) => it.role === "leader").map((it) => `node ${it.id} leads term ${it.term}`);
    const kept = nodes.flatMap((it) => it.cells.map((cell) => cell.text));
    const accepted = steps.flatMap((it) => it.printed[0]?.match(/accepts the command (\d+)/)?.[1] ?? []);
    // A snapshot does not show which commands it contains.
    const lost = accepted.filter((it) => !kept.includes(it) && !kept.includes("snap"));
    return `In the end, ${leaders.join(", and ") || "nobody leads"}. ${lost.length > 0 ? `The ${lost[0]} was accepted, but is in no log. ` : ""}`;
}

class Runner {
    #verdict = html("div", { class: "verdict", role: "status" });
    /** The text that the conversation belongs to. */
    #ran;
    /** Whether a folded prediction keeps the story from running until the reader asks for that. */
    #isHeld = false;
    #shared = html("div", { class: "verdict", role: "note", hidden: "" });

    constructor(place, engine, key) {
        Object.assign(this, { place, key, id: place.dataset.story, name: place.dataset.story.split("-")[0] });
        this.ask = (request) => engine({ story: this.id, ...request });
        const { text, verbs } = this.ask({});
        this.original = text;
        this.editor = new Editor(this.name, () => this.#edited(), (line) => this.#moved(line));
        this.palette = new Palette(verbs, this.editor, (...change) => this.#replace(...change));
        this.conversation = new Conversation((after) => this.ask({ text: this.#ran, after }), (line) => this.editor.point(line));
        this.undo = button("Undo", () => this.#change(() => this.editor.undo()));
        this.reset = button("Reset", () => this.#replace(text));
        this.result = html("div", "result", this.#verdict, this.conversation.element);
        this.element = html("div", { class: "cluster", role: "group", tabindex: -1, "aria-label": `The story ${this.id}` },
            html("div", "questions", ...place.dataset.questions.split("\n").map(question)),
            html("div", "source", this.#shared, this.editor.element, this.palette.element, html("div", "actions",
                button("Run", () => this.#runAndShow(), { class: "main", title: "Ctrl+Enter" }),
                this.undo,
                this.reset,
                copyButton("Copy link", () => addressOf(encodeStory(this.id, this.editor.text))))),
            this.result,
            html("div", "tools",
                html("p", {}, "This runs the program as it is at this point. Only its verbs, their assertions and comments are understood."),
                copyButton("Copy for stories.rs", () => this.editor.test)));
        this.element.addEventListener("keydown", (event) => {
            // mdBook would turn the page, or open its search.
            event.stopPropagation();
            if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) {
                event.preventDefault();
                this.#runAndShow();
            }
        });
        place.append(this.element);
    }

    begin(saved) {
        this.own = saved ?? this.original;
        this.editor.text = this.own;
        this.#showControls();
        const folded = this.#foldedPrediction();
        if (folded) {
            this.#isHeld = true;
            const prediction = folded.previousElementSibling.textContent.split("Predict.").at(-1);
            this.#say("idle", html("b", {}, "Guess first, then press Run."), prediction);
        } else {
            this.#run();
        }
    }

    /** The reader's own version stays saved until they change the one from the link. */
    follow(fragment) {
        const { text, error } = decodeStory(fragment, this.id);
        if (error) {
            this.conversation.element.hidden = true;
            this.#say("bad", error);
        } else {
            const back = button("Back to yours", () => this.#change(() => { this.editor.text = this.own; }));
            this.#shared.replaceChildren(html("p", {}, "This version is from a link. If you change it, it replaces yours. ", back));
            this.#shared.hidden = [text, this.original].includes(this.own);
            this.editor.replace(text);
            this.#run();
        }
        (error ? this.#verdict : this.place).scrollIntoView({ block: error ? "center" : "start" });
    }

    #foldedPrediction() {
        return [...document.querySelectorAll("details.answer:not([open])")].find((answer) => {
            const filter = answer.textContent.match(/cargo test -q --bins (\w+)/)?.[1];
            const isAbove = answer.compareDocumentPosition(this.place) & Node.DOCUMENT_POSITION_FOLLOWING;
            return filter && isAbove && this.name.includes(filter);
        });
    }

    #replace(text, line) {
        this.#change(() => this.editor.replace(text), line);
    }

    #change(edit, line) {
        keepingFocus(this.element, () => {
            edit();
            this.#edited();
            if (!this.#isHeld) {
                this.#run();
            }
            if (line) {
                this.editor.point(line);
            }
        });
    }

    #edited() {
        const { text } = this.editor;
        [this.own, this.#shared.hidden] = [text, true];
        try {
            localStorage[text === this.original ? "removeItem" : "setItem"](this.key, text);
            if (location.hash.split(".")[1] === this.id) {
                remember("");
            }
        } catch {
            // Storage is blocked or full, but the address survives a reload too.
            remember(encodeStory(this.id, text));
        }
        if (!this.#isHeld) {
            this.#say("idle", "You have changed the story. Press Run.");
        }
        this.#showControls();
    }

    #moved(line) {
        if (this.#ran === this.editor.text) {
            this.conversation.pickLine(line);
        }
    }

    #showControls() {
        this.undo.disabled = !this.editor.canUndo;
        this.reset.disabled = !this.#shared.hidden;
        this.palette.update();
    }

    #runAndShow() {
        this.#run();
        this.result.scrollIntoView({ block: "nearest" });
    }

    #run() {
        const { text } = this.editor;
        const { steps, error, line } = this.ask({ text });
        this.editor.checkpoint();
        [this.#ran, this.#isHeld] = [steps && text, false];
        this.#showControls();
        this.conversation.element.hidden = !steps;
        if (!steps) {
            this.editor.mark([line]);
            this.#say("bad", ...line ? [button(`Line ${line}`, () => this.editor.edit(line)), ": "] : [], ...withCode(error));
            return;
        }
        const failed = steps.filter((it) => it.failure);
        const link = ({ lines: [first] }) => button(`line ${first}`, () => this.conversation.pickLine(first));
        const last = steps.at(-1);
        const { picture } = this.conversation.show(steps, text);
        const ending = picture && html("b", {}, outcome(steps, picture.nodes));
        if (last.error) {
            this.#say("bad", "The story stops in ", link(last), `: ${last.error}.`);
        } else if (failed.length > 0) {
            const more = failed.length > 1 ? `, and so did ${failed.length - 1} more` : "";
            this.#say("changed", ending, "The assertion in ", link(failed[0]), ` expected something else${more}.`);
        } else {
            this.#say("", ending, "No assertion fails.");
        }
        this.editor.mark(steps.filter((it) => it.failure || it.error).map((it) => it.lines[0]));
    }

    #say(tone, ...parts) {
        const words = html("p", {}, ...parts);
        this.#verdict.className = `verdict ${tone}`;
        // A screen reader would repeat it at every keystroke.
        if (tone !== "idle" || words.textContent !== this.#verdict.textContent) {
            this.#verdict.replaceChildren(words);
        }
    }
}

// Open stories make the page longer, so the browser alone would restore the wrong position. start.js reads this.
addEventListener("pagehide", () => {
    const ids = [...document.querySelectorAll(".runner:has(> [aria-expanded=true])")].map((it) => it.dataset.story);
    const boxes = [...document.querySelector("main").children].map((it) => it.getBoundingClientRect());
    const at = boxes.findIndex((it) => it.bottom > 0);
    const unfolded = [...document.querySelectorAll("main > details")].map((it) => it.open);
    try {
        sessionStorage.setItem(`stories:${location.pathname}`, JSON.stringify({ ids, unfolded, at, top: boxes[at].top }));
    } catch {
        // Storage is blocked or full.
    }
});

/** `saved` is the reader's version of the story, which the storage has under `key`, or null. */
export async function open(place, { engine, folder, key, saved }) {
    const [ask] = await Promise.all([loadEngine(engine), loadStyle("editor.css", folder), loadStyle("runner.css", folder)]);
    const runner = new Runner(place, ask, key);
    runner.begin(saved);
    return runner;
}
