// Highlights a diff in the language of its file, and makes the copy buttons copy only what the
// reader types.
(() => {
    "use strict";

    const KINDS = { "+": "added", "-": "deleted" };
    const GAP = "[…]";
    const HEADING = "@@ ";
    /** The pixels that a line needs besides its code: for its sign, and a button that says "Copied". */
    const BUTTON_ROOM = 80;

    const span = (className, ...content) => {
        const element = document.createElement("span");
        element.className = className;
        element.append(...content);
        return element;
    };

    const markLine = (line, language) => {
        if (line.trim() === GAP) {
            return span("gap", `${line}\n`);
        }
        if (line.startsWith(HEADING)) {
            return span("place", `${line}\n`);
        }
        const code = span("");
        code.innerHTML = `${window.hljs.highlight(language, line.slice(1), true).value}\n`;
        return span(KINDS[line[0]] ?? "", span("sign", line[0] ?? " "), code);
    };

    // The text that the copy button of a block copies.
    const copied = new Map();
    const copyOnly = (code, title, lines) => {
        const button = code.parentElement.querySelector(".clip-button");
        if (lines.length === 0) {
            button?.remove();
            return;
        }
        copied.set(code.parentElement, lines.join("\n"));
        button?.setAttribute("title", title);
        button?.setAttribute("aria-label", title);
    };
    const linesOf = (code) => code.textContent.trimEnd().split("\n");

    // Only adjacent lines can be pasted together, so each run of added lines has its own button.
    const addCopyButtons = (code, lines) => {
        let button = null;
        lines.forEach((line, index) => {
            if (!line.startsWith("+")) {
                button = null;
                return;
            }
            if (button === null) {
                button = document.createElement("button");
                button.className = "copy-lines";
                button.title = "Copy these added lines";
                button.setAttribute("aria-label", button.title);
                button.dataset.clipboardText = "";
                code.children[index].prepend(button);
            }
            button.dataset.clipboardText += `${line.slice(1)}\n`;
        });
    };

    // A button that does not fit beside its line gets a row of its own. That resizes the diff,
    // which an observer may not do before the next frame.
    const buttonLayout = new ResizeObserver((diffs) => requestAnimationFrame(() => {
        const buttons = diffs.flatMap(({ target }) => [...target.querySelectorAll(".copy-lines")]);
        const fits = buttons.map(({ parentElement: line }) => (
            line.lastElementChild.offsetWidth + BUTTON_ROOM <= line.parentElement.clientWidth
        ));
        buttons.forEach((button, index) => button.classList.toggle("own-row", !fits[index]));
    }));

    // Unlike `navigator.clipboard`, mdBook's library also works on a class's plain HTTP server.
    new window.ClipboardJS(".copy-lines").on("success", (event) => {
        event.clearSelection();
        event.trigger.focus();
        document.querySelector(".copy-lines.copied")?.classList.remove("copied");
        event.trigger.classList.add("copied");
    });

    for (const code of document.querySelectorAll("figure.listing code.language-diff")) {
        const lines = linesOf(code);
        code.parentElement.querySelector(".clip-button")?.remove();
        const caption = code.closest("figure").querySelector("figcaption").textContent;
        const language = { rs: "rust", toml: "ini" }[caption.match(/\.(rs|toml)\b/)?.[1]];
        code.replaceChildren(...lines.map((line) => markLine(line, language ?? "plaintext")));
        code.classList.add("marked");
        addCopyButtons(code, lines);
        buttonLayout.observe(code);
    }

    for (const code of document.querySelectorAll("main code.language-console")) {
        // In other blocks, a line that begins with `>` is output.
        const prompt = code.closest("figure.listing") ? /^[$>] / : /^\$ /;
        const typed = [];
        for (const line of linesOf(code)) {
            if (typed.at(-1)?.endsWith("\\")) {
                typed.push(line);
            } else if (prompt.test(line)) {
                typed.push(line.slice(2));
            }
        }
        copyOnly(code, "Copy the commands", typed);
    }

    // mdBook's copy button gets its text from this global function.
    const wholeText = window.playground_text;
    window.playground_text = (block, hidden) => copied.get(block) ?? wholeText(block, hidden);
})();
