// Makes mdBook's mouse-only controls keyboard accessible, and keeps the menu bar from covering the
// content.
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
})();
