// Scrolls the table of contents to this page's entry, and marks the section that is being read.
(() => {
    "use strict";

    /** A section is being read once its heading is this many pixels from the window's top. */
    const READING_LINE = 150;

    const toc = document.querySelector(".toc");
    const entry = toc.querySelector("[aria-current=page]");
    const sections = [...toc.querySelectorAll("ul a")].map((link) => ({
        link,
        heading: document.getElementById(link.getAttribute("href").slice(1)),
    }));

    /** @param {Element} element */
    const topOf = (element) => element.getBoundingClientRect().top;

    // `scrollIntoView` would make Chromium start tabbing from the entry.
    function revealEntry() {
        const part = entry?.closest(".toc > [open]");
        // `toggle` fires late, so a quick reader may already have tabbed into the part.
        if (!part || part.querySelector("a:focus")) {
            return;
        }
        const margin = Number.parseFloat(getComputedStyle(entry).scrollMarginTop);
        // Which of the two scrolls depends on the window's size.
        for (const box of [part, toc]) {
            box.scrollTop += topOf(entry) - topOf(box) - part.firstChild.offsetHeight - margin;
        }
    }

    function currentSection() {
        const shown = sections.filter(({ heading }) => heading?.offsetParent);
        const isAtEnd = scrollY > 0 && scrollY + innerHeight >= document.documentElement.scrollHeight - 1;
        // The last headings cannot scroll up to the line.
        const reached = shown.filter(({ heading }) => isAtEnd || topOf(heading) <= READING_LINE);
        return reached.find(({ heading }) => heading.matches(":target") && topOf(heading) >= 0) ?? reached.at(-1);
    }

    function markSection() {
        const current = currentSection();
        for (const section of sections) {
            section.link.ariaCurrent = section === current ? "location" : null;
        }
    }

    const toggle = document.getElementById("mdbook-sidebar-toggle-anchor");
    revealEntry();
    toggle.addEventListener("change", revealEntry);
    for (const { link } of sections) {
        // Below this width, mdBook's sidebar pushes the text off the screen.
        link.addEventListener("click", () => toggle.checked && innerWidth < 620 && toggle.click());
    }
    for (const part of toc.querySelectorAll(":scope > details")) {
        part.addEventListener("toggle", () => {
            if (part.contains(entry)) {
                revealEntry();
            } else if (part.open) {
                // A long part above this one may have closed, and pulled it out of the window.
                toc.scrollTop += Math.min(0, topOf(part));
            }
        });
    }
    for (const event of ["pageshow", "scroll", "hashchange"]) {
        addEventListener(event, markSection);
    }
})();
