// Reopens folds and stories after a reload or "Back". They make the page longer, so the browser alone
// would restore the wrong position.
(() => {
    "use strict";

    const isFirstVisit = performance.getEntriesByType("navigation")[0]?.type === "navigate";
    // The record belongs to an entry in the history, since the page may be there more than once.
    let arrival = (!isFirstVisit && history.state?.arrival) || performance.timeOrigin;
    const main = document.querySelector("main");
    const folds = [...main.querySelectorAll("details")];
    const runners = [...main.querySelectorAll(".runner")];

    function noteOpened() {
        const ids = runners.filter((it) => it.querySelector(":scope > [aria-expanded=true]")).map((it) => it.dataset.story);
        const unfolded = folds.map((it) => it.open);
        const boxes = [...main.children].map((it) => it.getBoundingClientRect());
        const at = boxes.findIndex((it) => it.bottom > 0);
        try {
            sessionStorage.removeItem(`opened:${arrival}`);
            if (ids.length > 0 || unfolded.includes(true)) {
                sessionStorage.setItem(`opened:${arrival}`, JSON.stringify({ ids, unfolded, at, top: boxes[at]?.top }));
            }
        } catch {
            // Storage is blocked or full.
        }
    }

    async function reopen() {
        const last = JSON.parse(sessionStorage.getItem(`opened:${arrival}`));
        if (last) {
            folds.forEach((it, at) => { it.open = last.unfolded[at]; });
            await new Promise((loaded) => addEventListener("load", loaded));
            const stories = runners.filter((it) => last.ids.includes(it.dataset.story));
            await Promise.all([document.fonts.ready, ...stories.map((it) => it.show())]);
            // listings.js sets a whole program once it has unfolded.
            await new Promise(requestAnimationFrame);
            if (!window.hasScrolled) {
                scrollBy(0, main.children[last.at].getBoundingClientRect().top - last.top);
            }
        }
    }

    const stamp = () => history.state?.arrival === arrival || history.replaceState({ ...history.state, arrival }, "");
    main.addEventListener("toggle", stamp, { capture: true });
    runners.forEach((it) => it.addEventListener("click", stamp));
    addEventListener("hashchange", () => {
        arrival = history.state?.arrival ?? performance.timeOrigin + performance.now();
        stamp();
    });
    addEventListener("pagehide", noteOpened);
    // A link to a section and "Back" leave the entry too, and by "hashchange" the page has scrolled.
    let timer;
    addEventListener("scroll", () => {
        clearTimeout(timer);
        timer = setTimeout(noteOpened, 200);
    });
    addEventListener("click", ({ target }) => target.closest?.("a") && noteOpened(), { capture: true });
    reopen().catch(() => {});
})();
