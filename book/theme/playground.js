// Adds the buttons that start a playground. Everything else is loaded on demand.
//
// `cargo book` writes a `div.live` for each {{#playground}} directive. It contains the fallback for
// readers without JavaScript: a sentence, or the diagram of a run.
(() => {
    "use strict";

    /// Matches a URL fragment that encodes a run.
    const LINK = /^#(p\d+\..*)$/;

    function setUp(place) {
        const { files, link, module } = place.dataset;
        const button = document.createElement("button");
        const problem = document.createElement("p");
        if (!window.WebAssembly) {
            problem.textContent = "The live cluster needs WebAssembly, which is not available in this browser.";
            place.append(problem);
            place.querySelector("details")?.setAttribute("open", "");
            return;
        }
        const name = module ? "Compare with the original engine"
            : link ? "Play with this cluster" : "Start";
        const script = module ? "playground-beside.js" : "playground-main.js";
        button.type = "button";
        button.className = "live-start";
        button.textContent = name;
        problem.setAttribute("role", "alert");

        async function start(shared) {
            button.disabled = true;
            button.textContent = "Loading…";
            problem.textContent = "";
            const folder = new URL(path_to_root + files, document.baseURI);
            try {
                const { open } = await import(new URL(script, folder));
                await open(place, { folder, link, shared });
            } catch (error) {
                console.warn(error);
                // Browsers may cache a failed import until the page is reloaded.
                problem.textContent = "The playground could not be loaded. "
                    + "Check your connection, then reload the page.";
            }
            button.disabled = false;
            button.textContent = name;
        }

        const findShared = () => (link ? undefined : LINK.exec(location.hash)?.[1]);
        button.addEventListener("click", () => start(findShared()));
        place.append(button, problem);
        const openShared = () => {
            const shared = findShared();
            if (shared && button.isConnected) {
                start(shared);
            }
        };
        window.addEventListener("hashchange", openShared);
        openShared();
    }

    document.querySelectorAll(".live[data-files]").forEach(setUp);
})();
