// Highlights a diff in the language of its file, and adds buttons that copy what the reader types.
// tools/book/src/publish/listings has marked the lines.
(() => {
    "use strict";

    const copyButton = (title, text) => {
        const button = document.createElement("button");
        button.className = "copy-lines";
        button.title = title;
        button.setAttribute("aria-label", title);
        button.dataset.clipboardText = text;
        return button;
    };

    // Line by line, because a diff may show only one end of a string.
    const highlightDiff = (code, caption) => {
        const language = { rs: "rust", toml: "ini" }[caption?.textContent.match(/\.(rs|toml)\b/)?.[1]];
        for (const sign of language ? code.querySelectorAll(".sign") : []) {
            const line = sign.parentElement;
            const { className } = line;
            sign.remove();
            line.className = `language-${language}`;
            window.hljs.highlightBlock(line);
            line.className = className;
            line.prepend(sign);
        }
    };

    // Only adjacent lines can be pasted together, so each run of added lines has its own button.
    const addDiffButtons = (code) => {
        let text = "";
        for (const line of code.querySelectorAll(".added")) {
            text += `${line.textContent.slice(1).replace(/\n$/, "")}\n`;
            if (!line.nextElementSibling?.matches(".added")) {
                // Before the line break, the button shares the row if there is room for it.
                const last = line.lastChild;
                const lineBreak = last.data?.endsWith("\n") ? last.splitText(last.length - 1) : null;
                line.insertBefore(copyButton("Copy these added lines", text), lineBreak);
                text = "";
            }
        }
    };

    // The same operators as in line.rs.
    const keepOperatorsWhole = (text) => text.split(/(--?>|[-/|!]=|\|\|)/).map((part, at) => (
        at % 2 ? Object.assign(document.createElement("span"), { className: "operator", textContent: part }) : part
    ));

    const wrappingLine = (text) => {
        const line = document.createElement("span");
        line.style.setProperty("--indent", text.match(/^ */)[0].length);
        const parts = text.split(/(?<!\.)(?=\.[a-z]|::)/);
        line.append(...parts.flatMap((part) => [document.createElement("wbr"), ...keepOperatorsWhole(part)]).slice(1));
        return line;
    };

    // A key such as ^C cannot be pasted.
    const commandsOf = (code) => [...code.querySelectorAll(".command")]
        .map((line) => line.textContent.replace(/^[$>] |\n$/g, ""))
        .filter((line) => !/^\^[A-Z]$/.test(line))
        .join("\n");

    for (const code of document.querySelectorAll("main pre > code")) {
        // mdBook's own button lies on top of the code.
        code.parentElement.querySelector(".buttons")?.remove();
        const caption = code.closest("figure.listing")?.querySelector("figcaption");
        if (code.matches(".changes")) {
            highlightDiff(code, caption);
            addDiffButtons(code);
            continue;
        }
        // Parts of a file are pasted one after another.
        const isFile = code.matches(".language-rust, .language-toml") || (caption && !code.matches(".terminal"));
        const [title, text] = code.matches(".language-console")
            ? ["Copy the commands", commandsOf(code)]
            : ["Copy to clipboard", isFile ? code.textContent.replace(/\n?$/, "\n") : code.textContent];
        if (text !== "") {
            (caption ?? code).prepend(copyButton(title, text));
        }
    }

    // The files of a whole program arrive unmarked, because few readers open them.
    for (const file of document.querySelectorAll("details.program")) {
        file.addEventListener("toggle", () => {
            const code = file.querySelector("pre > code");
            const button = code.querySelector("button");
            code.replaceChildren(...code.textContent.split(/^/m).map(wrappingLine));
            window.hljs.highlightBlock(code);
            code.prepend(button ?? "");
        }, { once: true });
    }

    // Unlike `navigator.clipboard`, mdBook's library also works on a class's plain HTTP server.
    new window.ClipboardJS(".copy-lines").on("success", (event) => {
        event.clearSelection();
        event.trigger.focus();
        document.querySelector(".copy-lines.copied")?.classList.remove("copied");
        event.trigger.classList.add("copied");
    });
})();
