// Remembers the language that a student has chosen for the course. The stylesheet does the
// switching. The book's tool puts this script directly after each switch.
(() => {
    "use strict";

    const KEY = "course-language";
    const form = document.currentScript.previousElementSibling;
    const choice = form.elements.language;

    /** Returns whether the choice could be stored. */
    function store() {
        try {
            localStorage.setItem(KEY, choice.value);
            return true;
        } catch {
            return false;
        }
    }

    function withChoice(address) {
        const url = new URL(address);
        url.searchParams.set("language", choice.value);
        return url;
    }

    function remember() {
        const isStored = store();
        // A language that stayed in the address would override a later choice.
        const here = withChoice(location.href);
        if (isStored) {
            here.searchParams.delete("language");
        }
        if (!isStored || location.search.includes("language=")) {
            history.replaceState(history.state, "", here);
        }
        // A browser may give each local file a storage of its own.
        if (!isStored || location.protocol === "file:") {
            const folder = new URL(".", here).href;
            for (const link of document.querySelectorAll("a[href]")) {
                if (String(link.href).startsWith(folder) && link.pathname !== here.pathname) {
                    link.href = withChoice(link.href);
                }
            }
        }
    }

    // The buttons ignore a value that none of them has.
    try {
        choice.value = localStorage.getItem(KEY);
    } catch {
        // Storage is denied, so only links carry the choice.
    }
    choice.value = new URLSearchParams(location.search).get("language")?.toLowerCase();

    document.addEventListener("DOMContentLoaded", remember);
    form.addEventListener("change", () => {
        // The page that prints the whole book has several switches.
        for (const other of document.querySelectorAll("form.languages")) {
            other.elements.language.value = choice.value;
        }
        remember();
    });
})();
