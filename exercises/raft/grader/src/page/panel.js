// Shows the nodes' states, and what the engine has printed, at the stepper's current step.
// A button leads to the marked step.
(() => {
    "use strict";

    const figure = document.querySelector(".stepper");
    const panel = figure.querySelector(".panel");
    const printed = panel.querySelector(".printed");

    const marked = figure.querySelector(".marked")?.dataset.step;
    const toMarked = Object.assign(document.createElement("button"), {
        type: "button",
        textContent: "Marked step",
        hidden: !marked,
    });
    toMarked.addEventListener("click", () => {
        const step = figure.querySelector(`g.event[data-step="${marked}"]`);
        // The stepper scrolls only vertically, and five lanes can be wider than the screen.
        figure.querySelector(`.said[data-step="${marked}"] .label`).scrollIntoView({ block: "center" });
        step.dispatchEvent(new MouseEvent("click", { bubbles: true }));
    });

    figure.addEventListener("step", ({ detail: step }) => {
        // The bar stays in view, and the stepper keeps the current step clear of it.
        const bar = figure.querySelector(".stepper-bar");
        if (panel.parentElement !== bar) {
            bar.prepend(panel);
            bar.querySelector("input").before(toMarked);
            // The arrow keys step only while the figure has the focus.
            figure.querySelector(".stepper-sheet").focus({ preventScroll: true });
        }
        for (const element of panel.querySelectorAll("[data-from]")) {
            const from = Number(element.dataset.from);
            element.hidden = step < from || step >= Number(element.dataset.until ?? Infinity);
            element.classList.toggle("new", step === from);
        }
        printed.scrollTop = printed.scrollHeight;
    });
})();
