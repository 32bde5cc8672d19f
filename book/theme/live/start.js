// Draws each live cluster when it is about to scroll into view, and a chapter's story on request.
//
// `cargo book` writes a `div.live` for each one, with a text for print. layout.css reserves the room.
/* global path_to_root */
(() => {
    "use strict";

    const MODULES = {
        story: "story.js",
        puzzle: "puzzle.js",
        game: "puzzle.js",
        demo: "demo.js",
        run: "playground.js",
        playground: "playground.js",
        comparison: "comparison.js",
        practice: "practice.js",
        quiz: "quiz.js",
    };

    const root = new URL(path_to_root || ".", document.baseURI);
    const isFile = location.protocol === "file:";
    const isFirstVisit = performance.getEntriesByType("navigation")[0]?.type === "navigate";
    const places = [...document.querySelectorAll(".live[data-files]")];
    const waiting = new Set(places);
    const unpacked = {};

    /** Returns the URLs of a module and of its engine. */
    async function locate(name, folder, engine = "playground") {
        if (!isFile) {
            return [new URL(name, folder), new URL(`${engine}.wasm`, folder)];
        }
        unpacked[engine] ??= new Promise((resolve, onerror) => {
            const [src, onload] = [new URL(`${engine}-offline.js`, folder), () => resolve(window.playgroundOffline)];
            document.head.append(Object.assign(document.createElement("script"), { src, onload, onerror }));
        });
        const files = await unpacked[engine];
        return [files.address(name), files.engine];
    }

    function fail(place, textContent) {
        waiting.delete(place);
        place.classList.add("failed");
        place.querySelector(".live-without")?.remove();
        place.prepend(Object.assign(document.createElement("p"), { textContent, className: "live-without" }));
    }

    async function start(place) {
        if (!waiting.delete(place)) {
            return;
        }
        const folder = new URL(place.dataset.files, root);
        try {
            const [module, engine] = await locate(MODULES[place.dataset.kind], folder);
            const { open } = await import(module);
            await open(place, { engine, folder, root });
        } catch (error) {
            console.warn(error);
            // Browsers may cache a failed import until the page is reloaded.
            fail(place, "The live cluster could not be loaded. Check your connection, then reload the page.");
        }
    }

    const observer = new IntersectionObserver((changes) => {
        changes.filter((it) => it.isIntersecting).forEach((it) => start(it.target));
    }, { rootMargin: "400px" });

    for (const place of places) {
        if (!window.WebAssembly) {
            fail(place, "The live cluster needs WebAssembly, which is not available in this browser.");
        } else if (isFile && place.dataset.module) {
            fail(place, "To compare this run with the original engine, read the book online or with "
                + "\"cargo book\". The comparison does not work in a page opened as a file.");
        }
        observer.observe(place);
    }

    /** Gives a story its button. Returns a function that opens the story. */
    function offer(place) {
        const [folder, key] = [new URL(place.dataset.files, root), `story:${root.pathname}${place.dataset.story}`];
        let [saved, opened] = [null];
        try {
            saved = localStorage.getItem(key);
        } catch {
            // Storage is blocked.
        }
        const button = place.appendChild(document.createElement("button"));
        const name = place.dataset.story.replaceAll("-", " ");
        const show = () => {
            button.ariaExpanded = true;
            return opened ??= locate("runner.js", folder, "stories")
                .then(async ([module, engine]) => (await import(module)).open(place, { engine, folder, key, saved }))
                .catch((error) => {
                    console.warn(error);
                    fail(place, "The story could not be loaded. Check your connection, then reload the page.");
                });
        };
        button.textContent = saved === null ? `Run and change ${name}` : `Run your version of ${name}`;
        button.ariaExpanded = false;
        button.onclick = async () => {
            if (button.ariaExpanded === "true") {
                button.ariaExpanded = false;
                (await opened)?.playback.pause();
            } else {
                (await show())?.reveal();
            }
        };
        return show;
    }

    const runners = window.WebAssembly ? [...document.querySelectorAll(".runner")] : [];
    // reopen.js calls `show` too.
    runners.forEach((it) => { it.show = offer(it); });
    const stories = new Map(runners.map((it) => [it.dataset.story, it.show]));

    /** Opens a story, and keeps it in view while the page loads, unless the reader moves on. */
    async function landOn(show) {
        let hasMoved = false;
        for (const type of ["wheel", "pointerdown", "keydown"]) {
            addEventListener(type, () => { hasMoved = true; }, { once: true, capture: true });
        }
        const runner = await show();
        const land = () => {
            if (runner && !hasMoved) {
                runner.reveal();
                runner.runButton.focus({ preventScroll: true });
            }
        };
        land();
        // A late font changes the height of all the text above, and not every browser makes up for that.
        await document.fonts.ready;
        land();
    }

    function followLink(event) {
        const fragment = location.hash.slice(1);
        if (/^s\d+\./.test(fragment)) {
            // The first story reports a link that fits none.
            const show = stories.get(fragment.split(".")[1]) ?? [...stories.values()][0];
            show?.().then((runner) => runner?.follow(fragment));
        } else if (fragment.startsWith("run-") && (event || isFirstVisit)) {
            const show = stories.get(fragment.slice("run-".length));
            if (show) {
                landOn(show);
            }
        } else if (/^#p\d+\./.test(location.hash) && document.querySelector(".with-cover .hero")) {
            // Earlier releases had a playground on the front page, and its links lead here.
            location.replace(new URL(`playground.html${location.hash}`, root));
        } else if (/^#[bpq]\d+\./.test(location.hash)) {
            places.forEach(start);
        }
    }
    addEventListener("hashchange", followLink);
    followLink();
})();
