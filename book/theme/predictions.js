// Turns the choices of each prediction into buttons that reveal their own explanation.
//
// A `div.predict` has a list of choices, and a <details> with a list of as many explanations, of
// which one begins with "Right". That is what readers see without scripts, in print and in the EPUB.
(() => {
    "use strict";

    for (const prediction of document.querySelectorAll(".predict")) {
        // reading.js has opened it for a search hit, which the buttons would hide again.
        if (prediction.querySelector("details[open]")) {
            continue;
        }
        const explanations = prediction.querySelectorAll("details li");
        const verdict = document.createElement("p");
        verdict.className = "verdict";
        verdict.setAttribute("role", "status");
        prediction.querySelectorAll(":scope > ol > li").forEach((choice, index) => {
            const explanation = explanations[index];
            const button = document.createElement("button");
            button.type = "button";
            button.appendChild(document.createElement("span")).append(...choice.childNodes);
            button.addEventListener("click", () => {
                button.className = explanation.textContent.startsWith("Right") ? "correct" : "wrong";
                verdict.replaceChildren(...explanation.cloneNode(true).childNodes);
                verdict.scrollIntoView({ block: "nearest" });
            });
            choice.append(button);
        });
        prediction.append(verdict);
        prediction.classList.add("interactive");
    }
})();
