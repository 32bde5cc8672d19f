// Makes mdBook's mouse-only controls keyboard accessible, keeps the menu bar from covering the
// content, and opens the fold that a link or a search leads into.
(() => {
    "use strict";

    // The label that opens the table of contents can't be activated from the keyboard, so replace
    // it with a button that forwards clicks to it. Without JavaScript, the label stays.
    const label = document.getElementById("mdbook-sidebar-toggle");
    const button = document.createElement("button");
    button.id = "sidebar-button";
    button.type = "button";
    button.className = label.className;
    button.title = label.title;
    button.append(...label.childNodes);
    const copy = () => {
        for (const name of ["aria-label", "aria-controls", "aria-expanded"]) {
            button.setAttribute(name, label.getAttribute(name));
        }
    };
    copy();
    new MutationObserver(copy).observe(label, { attributeFilter: ["aria-expanded"] });
    button.addEventListener("click", () => label.click());
    label.style.display = "none";
    label.before(button);

    document.getElementById("print-button").addEventListener("click", () => print());

    // Safari before 18.4 lacks the selector with which the stylesheets unfold these on paper.
    addEventListener("beforeprint", () => {
        if (!CSS.supports("selector(::details-content)")) {
            const folds = document.querySelectorAll(":is(.predict > *, main > :not(.program), .live-text *):is(details:not([open]))");
            folds.forEach((it) => { it.open = true; });
            addEventListener("afterprint", () => folds.forEach((it) => { it.open = false; }), { once: true });
        }
    });

    // When the page scrolls up, mdBook moves its menu bar above the viewport on the first scroll
    // event and makes it sticky on the second. Following a link fires only one event, as does
    // stepping through a diagram with reduced motion. That would leave the bar in the middle of the
    // viewport, covering the content, so dispatch a second event.
    const menu = document.getElementById("mdbook-menu-bar");
    const isBelowTheTop = () => !menu.classList.contains("sticky")
        && Number.parseFloat(menu.style.top) > document.scrollingElement.scrollTop;
    document.addEventListener("scroll", (event) => {
        if (event.isTrusted && isBelowTheTop()) {
            document.dispatchEvent(new Event("scroll"));
        }
    }, { passive: true });

    // Content wider than the page scrolls in its own box, which needs focus for the arrow keys to
    // scroll it. Make a box a tab stop only if it overflows.
    const boxes = Array.from(
        document.querySelectorAll("main pre > code, main .table-wrapper, main figure"),
    );
    const mark = (changed) => {
        const seen = changed.map((box) => [
            box,
            box.scrollWidth > box.clientWidth && getComputedStyle(box).overflowX !== "visible",
        ]);
        for (const [box, scrolls] of seen) {
            if (scrolls) {
                box.tabIndex = 0;
            } else {
                box.removeAttribute("tabindex");
            }
        }
    };
    const watcher = new ResizeObserver((changes) => mark(changes.map(({ target }) => target)));
    // A font that loads late can widen a box's content without resizing the box.
    document.fonts.addEventListener("loadingdone", () => mark(boxes));
    for (const box of boxes) {
        watcher.observe(box);
    }

    /** The closed fold that hides the element. A fold's summary is always in view. */
    function foldAround(element) {
        const inside = element.closest("summary")?.parentElement.parentElement ?? element;
        return inside.closest("details:not([open])");
    }

    function unfold(element) {
        for (let fold = foldAround(element); fold; fold = foldAround(element)) {
            fold.open = true;
        }
    }

    /** The paragraphs and other blocks of a section that the search has indexed, each with its text. */
    function blocksOf(heading) {
        const blocks = new Map();
        const walker = document.createTreeWalker(heading.closest("main"), NodeFilter.SHOW_TEXT);
        walker.currentNode = heading;
        while (walker.nextNode()) {
            const { parentElement: parent, data } = walker.currentNode;
            if ((parent.closest("h1, h2, h3") ?? heading) !== heading) {
                break;
            }
            const block = parent.closest("h1, h2, h3, p, li, tr, pre, figcaption, summary, details, div");
            if (!parent.closest("svg, script, .program, .stepper-trace")) {
                blocks.set(block, (blocks.get(block) ?? "") + data);
            }
        }
        return [...blocks].filter(([block]) => (foldAround(block) ?? block).getClientRects().length > 0);
    }

    function stemsOf(text) {
        const words = text.toLowerCase().match(/[a-z\d]+/g) ?? [];
        return words.map((word) => ` ${window.elasticlunr.stemmer(word)}`).join("");
    }

    /** The blocks that match a search best. A rare word counts for more, and the whole query for most. */
    function hitsBelow(heading, keywords, query) {
        const blocks = blocksOf(heading).map(([block, text]) => ({ block, stems: stemsOf(text), score: 0 }));
        const terms = [...new Set(keywords.split(" ").map(stemsOf))].map((stems) => [stems, 1]);
        for (const [stems, weight] of [...terms, [stemsOf(query), terms.length]]) {
            const matching = blocks.filter((it) => stems && it.stems.includes(stems));
            matching.forEach((it) => { it.score += weight / matching.length; });
        }
        const best = Math.max(...blocks.map((it) => it.score));
        return blocks.filter((it) => it.score > 0 && it.score === best).map((it) => it.block);
    }

    const target = () => document.getElementById(location.hash.slice(1));

    // Not every browser opens a fold for a link into it.
    function showTarget() {
        if (target() && foldAround(target())) {
            unfold(target());
            target().scrollIntoView();
        }
    }

    function showHit() {
        const parameters = new URLSearchParams(location.search);
        if (!parameters.has("highlight") || !target()?.matches("main :is(h1, h2, h3)")) {
            return;
        }
        const hits = hitsBelow(target(), parameters.get("highlight"), parameters.get("query") ?? "");
        // If the open text matches as well as an answer does, don't give the answer away.
        if (hits.length === 0 || !hits.every(foldAround)) {
            return;
        }
        hits.forEach(unfold);
        // Until the page has loaded, the browser may scroll to the heading. After a reload or a
        // step back, it returns to where the reader was.
        if (performance.getEntriesByType("navigation")[0]?.type === "navigate") {
            const first = hits[0].querySelector("mark") ?? hits[0];
            addEventListener("load", () => first.scrollIntoView({ block: "center" }));
        }
    }

    showTarget();
    showHit();
    addEventListener("hashchange", showTarget);
})();
