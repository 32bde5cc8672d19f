// mdBook turns the page on the left and right arrow keys, which must not interrupt a reader who is
// searching, or working in a box that scrolls or in something that runs.
(() => {
    "use strict";

    const SCROLLS = "main :is(pre, .table-wrapper, figure):is([tabindex='0'], :has([tabindex='0']))";
    const RUNS = ".live, .runner, .story, figure.stepper";
    /** The board that is this page's purpose, if any. It has the keys from the start. */
    const board = document.querySelector(".arcade .live, .live[data-kind=playground]");
    let lastUsed;

    for (const type of ["pointerdown", "focusin"]) {
        addEventListener(type, ({ target }) => {
            // A click that misses a running cluster does not end the work in it.
            lastUsed = target.closest?.(RUNS) ?? target.closest?.(SCROLLS) ?? lastUsed?.closest(RUNS);
        }, { capture: true });
    }

    function isOnScreen(element) {
        const { top, bottom } = element.getBoundingClientRect();
        return bottom > 0 && top < innerHeight;
    }

    document.documentElement.addEventListener("keydown", (event) => {
        const { key, target } = event;
        const area = lastUsed && isOnScreen(lastUsed) ? lastUsed : board;
        const isPlain = !event.altKey && !event.ctrlKey && !event.metaKey && !event.shiftKey;
        const isSearching = document.getElementById("mdbook-search-toggle").ariaExpanded === "true";
        if (!(area || isSearching) || !isPlain || target.matches("input, select, textarea") || target.closest(".lecture")) {
            return;
        }
        if (key === "ArrowLeft" || key === "ArrowRight") {
            event.stopPropagation();
        }
        // A cluster's shortcuts also work when the focus is beside it.
        const cluster = !isSearching && area.querySelector(".cluster");
        if (cluster && !cluster.contains(target) && isOnScreen(cluster)
            && !cluster.dispatchEvent(new KeyboardEvent("keydown", { key, cancelable: true }))) {
            event.preventDefault();
        }
    });
})();
