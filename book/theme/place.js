// Remembers which pages were read to their end, and where the reader left off.
(() => {
    "use strict";

    const pages = [...document.querySelectorAll(".toc ol > li > a")];
    const here = pages.find((link) => link.matches("[aria-current]"));
    const resume = document.querySelector(".resume");
    // Other books may share this host.
    const LEFT_OFF = `left-off:${pages[0].pathname}`;
    const keyOf = (link) => `read:${link.pathname}`;

    function show() {
        const [path, section = ""] = (localStorage.getItem(LEFT_OFF) ?? "").split("#");
        for (const link of pages) {
            link.classList.toggle("read", keyOf(link) in localStorage);
            if (resume && link.pathname === path) {
                resume.href = `${link.href}#${section}`;
                resume.lastChild.textContent = link.textContent;
            }
        }
    }

    function note() {
        if (!resume) {
            // sidebar.js is loaded first, so it has already handled this event.
            const section = scrollY > 0 && document.querySelector(".toc [aria-current=location]")?.hash;
            localStorage.setItem(LEFT_OFF, here.pathname + (section || ""));
        }
        if (document.querySelector("main").getBoundingClientRect().bottom <= innerHeight) {
            localStorage.setItem(keyOf(here), "yes");
            here.classList.add("read");
        }
    }

    const on = (event, work) => addEventListener(event, () => {
        try {
            work();
        } catch {
            // Storage is blocked or full.
        }
    });
    on("pageshow", show);
    // The print page has no entry, and a frame is a lecture.
    if (here && parent === window) {
        on("pageshow", note);
        on("scroll", note);
    }
})();
