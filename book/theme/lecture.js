// Shows the tour as a lecture. A page takes part if it has notes for the speaker (`aside.notes`).
// The classes `first` and `last` on a note mark the pages where the lecture begins and ends.
//
// The page opens itself in a frame, with `?lecture=first`. There, its pictures, rules, predictions
// and puzzles become the steps, and its paragraphs become notes. The frame lets the lecture move to
// the next page without leaving full screen, and lets us enlarge a puzzle without its knowledge.
// The two sides talk through messages, because pages opened as files have different origins.
(() => {
    "use strict";

    /** The size that the steps are designed for. A larger screen magnifies them. */
    const WIDTH = 1280;
    const HEIGHT = 720;

    /** Each key's action, and the number of steps for a move. */
    const KEYS = {
        ArrowLeft: ["move", -1],
        ArrowRight: ["move", 1],
        PageUp: ["move", -1],
        PageDown: ["move", 1],
        n: ["openNotes"],
        f: ["fillScreen"],
        Escape: ["leave"],
    };

    const main = document.querySelector("main");

    function create(tag, properties, ...children) {
        const element = Object.assign(document.createElement(tag), properties);
        element.append(...children);
        return element;
    }

    const button = (label, onclick) => create("button", { type: "button", onclick }, label);

    const actionOf = (event) => (!event.altKey && !event.ctrlKey && !event.metaKey && KEYS[event.key]) || [];

    function openLecture() {
        const frame = create("iframe", { title: "Lecture", src: "?lecture=first" });
        const dialog = create("dialog", { className: "lecture-hall", tabIndex: -1 }, frame);
        const listeners = new AbortController();
        let notesWindow;
        let current = { title: "", cues: [], prose: [], place: location.href };
        /** The steps that were asked for while a page was loading. */
        let ahead = 0;
        let isLoading = true;

        function fit() {
            const scale = Math.max(1, Math.min(innerWidth / WIDTH, innerHeight / HEIGHT));
            const size = `${100 / scale}%`;
            Object.assign(frame.style, { width: size, height: size, transform: `scale(${scale})` });
        }

        // Where a browser refuses full screen, as on an iPhone, the lecture fills the window.
        const fillScreen = () => document.documentElement.requestFullscreen?.().catch(() => {});

        function writeNotes() {
            if (notesWindow && !notesWindow.closed) {
                notesWindow.document.body.replaceChildren(
                    create("h1", {}, current.title),
                    ...current.cues.map((text) => create("p", {}, create("strong", {}, text))),
                    ...current.prose.map((text) => create("p", {}, text)),
                );
            }
        }

        function openNotes() {
            notesWindow = window.open("", "lecture-notes", "width=640,height=720");
            if (!notesWindow) {
                alert("Allow pop-up windows for this page to see the notes.");
                return;
            }
            notesWindow.document.title = "Notes for the speaker";
            notesWindow.document.body.style.cssText = "font: 18px/1.5 sans-serif; margin: 1.5em";
            notesWindow.onkeydown = press;
            writeNotes();
        }

        function leave() {
            listeners.abort();
            notesWindow?.close();
            dialog.remove();
            if (document.fullscreenElement) {
                document.exitFullscreen();
            }
            location.assign(current.place);
        }

        // Until this script runs in a page, its keys would be lost. So they come here instead.
        function turn({ href, by }) {
            isLoading = true;
            dialog.focus();
            ahead += by;
            frame.contentWindow.location.replace(href);
        }

        function move({ by }) {
            if (isLoading) {
                ahead += by;
            } else {
                frame.contentWindow.postMessage({ by }, "*");
            }
        }

        function step(message) {
            const by = ahead;
            [current, ahead, isLoading] = [message, 0, false];
            frame.focus();
            writeNotes();
            if (by !== 0) {
                move({ by });
            }
        }

        function press(event) {
            const [action, by] = actionOf(event);
            event.stopPropagation();
            if (action) {
                event.preventDefault();
            }
            // A key that is held down would run far ahead of a slow page.
            if (!(event.repeat && isLoading)) {
                actions[action]?.({ by });
            }
        }

        const actions = { step, turn, move, openNotes, fillScreen, leave };
        // A click must not hand the keys to a page that is still loading.
        addEventListener("blur", () => setTimeout(() => isLoading && dialog.focus()), { signal: listeners.signal });
        addEventListener("keydown", press, { capture: true, signal: listeners.signal });
        addEventListener("message", ({ source, data }) => {
            if (source === frame.contentWindow) {
                actions[data.action]?.(data);
            }
        }, { signal: listeners.signal });
        addEventListener("resize", fit, { signal: listeners.signal });
        fit();
        document.body.append(dialog);
        dialog.show();
        dialog.focus();
        fillScreen();
    }

    /** A step shows a live cluster alone, or at most one drawing beside one other block. */
    function findSteps() {
        const steps = [];
        let section;
        for (const block of main.children) {
            const text = () => block.textContent.trim();
            if (block.matches("h1, h2")) {
                section = { heading: block, cues: [], prose: [] };
                if (block.matches("h1")) {
                    steps.push({ section, blocks: [] });
                }
            } else if (block.matches(".notes")) {
                section.cues.push(text());
            } else if (block.matches("p, details")) {
                section.prose.push(text());
            } else {
                const last = steps.at(-1);
                const pair = last?.section === section ? [...last.blocks, block] : [];
                const count = (selector) => pair.filter((it) => it.matches(selector)).length;
                if (pair.length === 2 && count(".drawing") === 1 && count(".live") === 0) {
                    last.blocks = pair;
                } else {
                    steps.push({ section, blocks: [block] });
                }
            }
        }
        return steps;
    }

    function present(opening) {
        // The story's still pictures take the place of its stage.
        main.querySelector(".story")?.replaceWith(...main.querySelectorAll(".story > :not(.live)"));
        const steps = findSteps();
        const counter = create("span", { role: "status" });
        const send = (action, more) => parent.postMessage({ action, ...more }, "*");
        let index;
        let isTurning = false;

        function show(wanted) {
            index = wanted;
            const { section: { heading, cues, prose }, blocks } = steps[index];
            for (const block of main.children) {
                block.classList.toggle("on-stage", block === heading || blocks.includes(block));
            }
            main.classList.toggle("pair", blocks.length === 2);
            main.scrollTop = 0;
            counter.textContent = `${index + 1} / ${steps.length}`;
            const place = `./${location.pathname.split("/").at(-1)}#${heading.id}`;
            send("step", { title: heading.textContent, cues, prose, place });
        }

        function move(by) {
            const wanted = index + by;
            const nearest = Math.max(0, Math.min(wanted, steps.length - 1));
            if (isTurning) {
                send("move", { by });
            } else if (wanted === nearest || main.querySelector(by > 0 ? ".notes.last" : ".notes.first")) {
                show(nearest);
            } else {
                const link = document.querySelector(`.nav-chapters.${by > 0 ? "next" : "previous"}`);
                isTurning = true;
                send("turn", { href: `${link.href}?lecture=${by > 0 ? "first" : "last"}`, by: wanted - nearest - Math.sign(by) });
            }
        }

        const act = (action, by) => (action === "move" ? move(by) : send(action));
        const buttonFor = (label, key) => button(label, () => act(...KEYS[key]));
        document.documentElement.addEventListener("keydown", (event) => {
            const [action, by] = actionOf(event);
            const isTaken = event.defaultPrevented || (event.key.startsWith("Arrow") && event.target.matches("[type=range], select"));
            if (action && !isTaken) {
                event.preventDefault();
                act(action, by);
            }
        });
        addEventListener("message", ({ source, data }) => source === parent && data.by && move(data.by));
        for (const link of main.querySelectorAll("a")) {
            link.target = "_blank";
        }
        main.after(create("nav", { className: "lecture-bar", ariaLabel: "Lecture" },
            buttonFor("Back", "ArrowLeft"), counter, buttonFor("Forward", "ArrowRight"),
            buttonFor("Notes", "n"), buttonFor("Full screen", "f"), buttonFor("Leave", "Escape")));
        document.documentElement.classList.add("lecture");
        show(opening === "last" ? steps.length - 1 : 0);
    }

    // The print page has all pages' notes, and is no lecture.
    if (!main.querySelector(".notes") || main.querySelectorAll("h1").length > 1) {
        return;
    }
    const opening = new URLSearchParams(location.search).get("lecture");
    if (opening && parent !== window) {
        present(opening);
    } else {
        const start = button("Show as a lecture", openLecture);
        start.className = "lecture-start";
        main.append(start);
    }
})();
