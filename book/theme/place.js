// Remembers which pages were read to their end, and where the reader left off.
(() => {
    "use strict";

    /** A reader has read on once they have scrolled down a screen, and taken this many milliseconds. */
    const READING_TIME = 15_000;
    /** A move by more screens than this is a jump to another place. */
    const JUMP = 2;
    /** Pages that are only looked up, however long that takes. */
    const LOOKED_UP = /^(reference\/(?!production)|glossary|bibliography|dependencies|course\/(protocol|raft-on-one-page))/;
    /** The browser takes less than this many milliseconds to scroll to the end of a page. */
    const SKIP_TIME = 1000;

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

    /** The scrolling since the reader arrived, or last jumped. */
    let stretch;

    function beginStretch() {
        stretch = { start: scrollY, farthest: scrollY, time: 0, isReading: false };
        countTime();
    }

    /** Time in another tab is not time spent reading. */
    function countTime() {
        const now = performance.now();
        stretch.time += now - (stretch.since ?? now);
        stretch.since = document.hidden ? null : now;
    }

    function followScrolling() {
        if (!stretch || Math.abs(scrollY - stretch.farthest) > JUMP * innerHeight) {
            endStretch();
            beginStretch();
        } else if (scrollY > stretch.farthest) {
            stretch.farthest = scrollY;
            // sidebar.js is loaded first, so it has already handled this event.
            stretch.section = document.querySelector(".toc [aria-current=location]")?.hash ?? "";
            notePlace();
        }
    }

    /** The time may have run out since the last scroll. */
    function catchUp() {
        if (stretch?.isReading === false) {
            notePlace();
        }
    }

    function endStretch() {
        catchUp();
        stretch = null;
    }

    function notePlace() {
        countTime();
        // A short page cannot scroll by a whole screen.
        const range = document.documentElement.scrollHeight - innerHeight;
        const isFarEnough = stretch.farthest - stretch.start > Math.min(innerHeight, range / 2);
        // A new reader has no place to lose.
        const isLongEnough = stretch.time >= READING_TIME || !(LEFT_OFF in localStorage);
        stretch.isReading ||= isFarEnough && isLongEnough;
        if (stretch.isReading) {
            localStorage.setItem(LEFT_OFF, here.pathname + stretch.section);
        }
    }

    const unread = () => document.querySelector("main").getBoundingClientRect().bottom - innerHeight;
    /** After a key has skipped to the end, this says how far from it the reader must go back. */
    const SKIPPED = `skipped:${location.pathname}`;
    /** When the browser began to scroll there, or to restore that position. */
    let skippedAt = Infinity;

    function noteEnd() {
        if (unread() > sessionStorage.getItem(SKIPPED) && performance.now() - skippedAt > SKIP_TIME) {
            sessionStorage.removeItem(SKIPPED);
        } else if (unread() <= 0 && !(SKIPPED in sessionStorage)) {
            localStorage.setItem(keyOf(here), "yes");
            here.classList.add("read");
        }
    }

    function goToEnd() {
        if (unread() > JUMP * innerHeight) {
            skippedAt = performance.now();
            sessionStorage.setItem(SKIPPED, Math.min(JUMP * innerHeight, unread() - innerHeight));
        }
        // The first frames of the jump would pass for reading.
        endStretch();
    }

    const on = (type, work) => addEventListener(type, (event) => {
        try {
            work(event);
        } catch {
            // Storage is blocked or full.
        }
    });
    on("pageshow", show);
    // The print page has no entry, and a frame is a lecture.
    if (here && parent === window) {
        on("pageshow", () => {
            skippedAt = performance.now();
            noteEnd();
        });
        on("scroll", noteEnd);
        on("keydown", ({ key, metaKey }) => key === (metaKey ? "ArrowDown" : "End") && goToEnd());
        if (!resume && !LOOKED_UP.test(here.href.slice(new URL(".", pages[0]).href.length))) {
            on("pageshow", beginStretch);
            on("scroll", followScrolling);
            // For a link to a section, this fires before "scroll" does. "hashchange" may not.
            on("popstate", endStretch);
            on("pagehide", endStretch);
            on("visibilitychange", catchUp);
        }
    }
})();
