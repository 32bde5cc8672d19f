// Keeps the reader's place while the search is open, and reports an index that fails to load.
(() => {
    "use strict";

    // mdBook scrolls to the top when it opens the search. book.css lays the search over the text
    // instead, so undo that before it is drawn. The browser's history then keeps the right position.
    const searchIcon = document.getElementById("mdbook-search-toggle");
    for (const [source, type] of [[document, "keydown"], [searchIcon, "click"]]) {
        let before;
        addEventListener(type, () => { before = scrollY; }, { capture: true });
        source.addEventListener(type, () => {
            if (scrollY === 0 && searchIcon.ariaExpanded === "true") {
                scrollTo(0, before);
            }
        });
    }

    /** Puts the focus back, or else makes Tab continue from the text on the screen. */
    function returnTo(element) {
        element.focus({ preventScroll: true });
        if (element === document.body || document.activeElement !== element) {
            const block = [...document.querySelectorAll("main :is(h1, h2, h3, p, li, pre)")]
                .find((it) => it.getBoundingClientRect().top > 0);
            block?.setAttribute("tabindex", -1);
            block?.focus({ preventScroll: true });
            block?.blur();
            block?.removeAttribute("tabindex");
        }
    }

    // mdBook's Esc leaves the focus at the top of the page.
    let [wasOpen, origin] = [false, document.body];
    for (const type of ["keydown", "click"]) {
        addEventListener(type, ({ detail }) => {
            wasOpen = searchIcon.ariaExpanded === "true";
            if (!wasOpen) {
                // A mouse leaves the focus on the icon, where Space would open the search again.
                origin = detail > 0 ? document.body : document.activeElement;
            }
        }, { capture: true });
    }
    document.addEventListener("keydown", ({ isTrusted }) => {
        if (isTrusted && wasOpen && searchIcon.ariaExpanded === "false") {
            returnTo(origin);
        }
    });

    // The keys that page through the text would move it, unseen, instead of the results.
    const PAGING = { PageDown: 1, PageUp: -1, " ": 1, End: 1000, Home: -1000 };
    const results = document.getElementById("mdbook-searchresults-outer");
    document.addEventListener("keydown", (event) => {
        const { key, target, shiftKey } = event;
        const isTaken = !key?.startsWith("Page") && target.matches("input, button");
        if (searchIcon.ariaExpanded === "true" && PAGING[key] && !isTaken) {
            event.preventDefault();
            results.scrollBy(0, (shiftKey ? -0.9 : 0.9) * PAGING[key] * results.clientHeight);
        }
    });

    // mdBook drops the address's fragment when it adds the query. One that names no section holds a run.
    function restoreFragment(hash) {
        const isSearching = new URLSearchParams(location.search).has("search");
        if (isSearching && hash && !location.hash && !document.getElementById(hash.slice(1))) {
            history.replaceState(history.state, "", hash);
        }
    }

    // A query in the page's first address may have been handled before this script ran.
    restoreFragment(new URL(performance.getEntriesByType("navigation")[0]?.name ?? location).hash);
    for (const name of ["pushState", "replaceState"]) {
        history[name] = (state, ...rest) => {
            const { hash } = location;
            // mdBook would also drop what our scripts store with the address.
            History.prototype[name].call(history, { ...history.state, ...state }, ...rest);
            restoreFragment(hash);
        };
    }

    // Selecting the query can end in a click outside the search.
    const isInSearch = (target) => target?.closest?.("#mdbook-search-wrapper, #mdbook-search-toggle");
    let pressed;
    addEventListener("pointerdown", ({ target }) => { pressed = target; }, { capture: true });

    // Close the search when the reader turns to the page below it. Only Esc also takes the query out
    // of the address, where it would reopen the search at the next link to a section.
    for (const type of ["click", "focusin"]) {
        document.addEventListener(type, ({ target, detail }) => {
            const shouldClose = searchIcon.ariaExpanded === "true"
                ? !isInSearch(target) && !(detail > 0 && isInSearch(pressed))
                : new URLSearchParams(location.search).has("search");
            if (shouldClose) {
                document.body.dispatchEvent(new KeyboardEvent("keydown", { key: "Escape", bubbles: true }));
            }
        });
    }

    // If the search's index fails to load, mdBook shows its spinner for ever. This cannot be in
    // search.js, which is part of that download.
    const INDEX = "mdbook-search-index";
    const searchForm = document.getElementById("mdbook-searchbar-outer");
    const notice = searchForm.appendChild(Object.assign(document.createElement("div"), { className: "search-failure", role: "alert" }));
    const retryButton = Object.assign(document.createElement("button"), { type: "button", textContent: "Try again" });
    let failedScript;

    function checkIndex() {
        const script = document.getElementById(INDEX);
        if (window.search.index) {
            notice.replaceChildren();
        } else if (script) {
            failedScript = script;
            // Without the element, mdBook also tries again when the search is next opened.
            script.remove();
            searchForm.classList.remove("searching");
            if (!notice.hasChildNodes()) {
                notice.append("The search could not be loaded. Check your connection. ", retryButton);
            }
        }
    }

    function retryIndex() {
        if (failedScript && !document.getElementById(INDEX)) {
            const { id, src, onload } = failedScript;
            searchForm.classList.add("searching");
            document.head.append(Object.assign(document.createElement("script"), { id, src, onload }));
        }
    }

    // A download that was cut short may end with "load".
    for (const type of ["load", "error"]) {
        document.addEventListener(type, ({ target }) => target.id === INDEX && checkIndex(), { capture: true });
    }
    // If the address has a query, the download may have failed before this script ran.
    addEventListener("load", checkIndex);
    retryButton.addEventListener("click", retryIndex);
    document.getElementById("mdbook-searchbar").addEventListener("keyup", retryIndex);
})();
