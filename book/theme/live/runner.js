// Lets the reader change a chapter's story, and runs it. `tools/stories` is its engine.

import { addressOf, remember } from "./address.js";
import { button, html, keepingFocus, loadStyle, reducedMotion } from "./dom.js";
import { Editor } from "./editor.js";
import { loadEngine } from "./engine.js";
import { copyButton, decodeStory, encodeStory } from "./links.js";
import { Palette } from "./palette.js";
import { Playback } from "./playback.js";
import { Verdict } from "./verdict.js";

/** Turns the parts between backticks into code. */
const withCode = (text) => text.split("`").map((part, at) => (at % 2 ? html("code", {}, part) : part));

function question(line) {
    const [text, answer] = line.split(" => ").map(withCode);
    return html("details", {}, html("summary", {}, ...text), html("p", {}, ...answer));
}

class Runner {
    #verdict = new Verdict();
    /** The text that the playback belongs to. */
    #ran;
    #shared = html("div", { class: "verdict", role: "note", hidden: "" });

    constructor(place, engine, key) {
        Object.assign(this, { place, key, id: place.dataset.story, name: place.dataset.story.split("-")[0] });
        this.ask = (request) => engine({ story: this.id, ...request });
        const { text, verbs } = this.ask({});
        this.original = text;
        this.editor = new Editor(this.name, () => this.#edited(), (line) => this.#moved(line));
        this.palette = new Palette(verbs, this.editor, (...change) => this.#replace(...change));
        this.playback = new Playback(this.ask, this.#verdict.element, {
            onShow: (lines) => this.#isCurrent && this.editor.markPlaying(lines),
            onPlay: () => (this.#isCurrent ? this.#resume() : this.#play()),
            onPick: (lines) => this.#isCurrent && this.editor.point(lines[1]),
            onEnd: (run) => this.#isCurrent && this.#conclude(run),
        });
        this.runButton = button("Run", () => this.#play(), { class: "main", title: "Ctrl+Enter" });
        this.undo = button("Undo", () => this.#change(() => this.editor.undo()));
        this.reset = button("Reset", () => this.#replace(text));
        const copyLink = copyButton("Copy link", () => addressOf(encodeStory(this.id, this.editor.text)));
        const actions = html("div", "actions", this.runButton, this.undo, this.reset, copyLink);
        this.element = html("div", { class: "cluster", role: "group", tabindex: -1, "aria-label": `The story ${this.id}` },
            html("div", "source", this.#shared, this.editor.element, actions, this.palette.element),
            html("div", "questions", ...place.dataset.questions.split("\n").map(question)),
            this.playback.element,
            html("div", "tools",
                html("p", {}, "This runs the program as it is at this point. Only its verbs, their assertions and comments are understood."),
                copyButton("Copy for stories.rs", () => this.editor.test)));
        this.element.addEventListener("keydown", (event) => {
            // mdBook would turn the page, or open its search.
            event.stopPropagation();
            if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) {
                event.preventDefault();
                this.#play();
            }
        });
        place.append(this.element);
    }

    begin(saved) {
        this.own = saved ?? this.original;
        this.editor.text = this.own;
        // The ending would give away the answer to the page's prediction.
        if (this.#load()) {
            this.#verdict.say("idle", this.own.includes("\n") ? "Guess how it ends, then press Run." : "Add some verbs, then press Run.");
        }
    }

    /** Scrolls to the story's beginning, or as much farther as it takes to see Run. */
    reveal() {
        this.place.scrollIntoView();
        const { element } = this.playback;
        // Side by side, both fit. If only Run scrolled the result into view, another button would slide under the pointer.
        if (element.getBoundingClientRect().top < this.runButton.getBoundingClientRect().top) {
            element.scrollIntoView({ block: "nearest" });
        }
        this.runButton.scrollIntoView({ block: "nearest" });
    }

    /** The reader's own version stays saved until they change the one from the link. */
    follow(fragment) {
        const { text, error } = decodeStory(fragment, this.id);
        if (error) {
            this.playback.load();
            this.#verdict.say("stopped", error);
        } else {
            const back = button("Back to yours", () => this.#change(() => { this.editor.text = this.own; }));
            this.#shared.replaceChildren(html("p", {}, "This version is from a link. If you change it, it replaces yours. ", back));
            this.#shared.hidden = [text, this.original].includes(this.own);
            this.editor.replace(text);
            this.#showEnding();
        }
        (error ? this.#verdict.element : this.place).scrollIntoView({ block: error ? "center" : "start" });
    }

    get #isCurrent() {
        return this.#ran === this.editor.text;
    }

    #replace(text, line) {
        this.#change(() => this.editor.replace(text), line);
    }

    #change(edit, line) {
        keepingFocus(this.element, () => {
            edit();
            this.#edited();
            this.#showEnding();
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
        this.playback.pause();
        this.#verdict.say("idle", "You have changed the story. Press Run.");
        this.#showControls();
    }

    #moved(line) {
        // Otherwise, the text would scroll away under the caret.
        this.playback.pause();
        if (this.#isCurrent && this.playback.hasEnded) {
            this.playback.pickLine(line);
        }
    }

    #showControls() {
        this.undo.disabled = !this.editor.canUndo;
        this.reset.disabled = !this.#shared.hidden;
        this.palette.update();
    }

    #play() {
        if (reducedMotion.matches) {
            this.#showEnding();
        } else if (this.#load()) {
            this.playback.play();
        }
        this.playback.element.scrollIntoView({ block: "nearest" });
    }

    #resume() {
        if (!this.playback.hasEnded) {
            this.#verdict.clear();
        }
        this.playback.play();
    }

    #showEnding() {
        if (this.#load()) {
            this.playback.finish();
        }
    }

    /** Runs the text, and shows its first moment. Returns false if it is not understood. */
    #load() {
        this.editor.tidy();
        const { text } = this.editor;
        const { error, line, ...run } = this.ask({ text });
        this.editor.checkpoint();
        this.#ran = error ? undefined : text;
        this.#showControls();
        this.#verdict.clear();
        this.editor.mark([line]);
        this.playback.load(error ? undefined : { text, ...run });
        if (error) {
            this.#verdict.say("stopped", ...line ? [button(`Line ${line}`, () => this.editor.edit(line)), ": "] : [], ...withCode(error));
        }
        return !error;
    }

    #conclude(run) {
        this.#verdict.show(run, this.playback);
        this.editor.mark(run.steps.filter((it) => it.failure || it.error).map((it) => it.lines[0]));
    }
}

/** `saved` is the reader's version of the story, which the storage has under `key`, or null. */
export async function open(place, { engine, folder, key, saved }) {
    const [ask] = await Promise.all([loadEngine(engine), loadStyle("editor.css", folder), loadStyle("runner.css", folder)]);
    const runner = new Runner(place, ask, key);
    runner.begin(saved);
    return runner;
}
