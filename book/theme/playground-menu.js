// A pop-up menu for a node or a message. The arrow keys select an item, and Escape closes it.

import { button, html } from "./playground-svg.js";

export class Menu {
    #anchor = null;
    #closed = null;

    /**
     * `stage` is the element that the menu overlays. `closing` is an `AbortSignal` that fires when
     * the menu is no longer needed.
     */
    constructor(stage, closing) {
        this.stage = stage;
        this.element = html("div", { class: "menu", role: "menu", hidden: "" });
        this.element.addEventListener("keydown", (event) => this.#press(event));
        document.addEventListener("pointerdown", (event) => {
            if (!this.element.hidden && !this.element.contains(event.target)) {
                this.close({ returnsFocus: false });
            }
        }, { signal: closing });
        stage.append(this.element);
    }

    /** `choices` are `[label, callback]` pairs. `closed` is called however the menu is closed. */
    open(anchor, title, choices, closed) {
        this.close({ returnsFocus: false });
        this.#anchor = anchor;
        this.#closed = closed;
        const items = choices.map(([text, action]) => button(
            text,
            () => {
                this.close({ returnsFocus: true });
                action();
            },
            { role: "menuitem", tabindex: -1 },
        ));
        this.element.setAttribute("aria-label", title);
        this.element.replaceChildren(html("p", { role: "presentation" }, title), ...items);
        this.element.hidden = false;
        this.#place();
        items[0].focus({ preventScroll: true });
    }

    close({ returnsFocus }) {
        if (this.element.hidden) {
            return;
        }
        this.element.hidden = true;
        const [anchor, closed] = [this.#anchor, this.#closed];
        if (returnsFocus && anchor.isConnected) {
            anchor.focus({ preventScroll: true });
        }
        closed();
    }

    /** Positions the menu next to the anchor, keeping it inside the stage. */
    #place() {
        const stage = this.stage.getBoundingClientRect();
        const anchor = this.#anchor.getBoundingClientRect();
        const { offsetWidth: width, offsetHeight: height } = this.element;
        const right = anchor.right - stage.left + 4;
        const left = anchor.left - stage.left - width - 4;
        const x = right + width <= stage.width ? right : Math.max(left, 0);
        const y = anchor.top - stage.top + (anchor.height - height) / 2;
        this.element.style.left = `${Math.min(x, Math.max(stage.width - width, 0))}px`;
        this.element.style.top = `${Math.max(Math.min(y, stage.height - height), 0)}px`;
    }

    #press(event) {
        const items = [...this.element.querySelectorAll("[role=menuitem]")];
        const now = items.indexOf(document.activeElement);
        const to = {
            ArrowDown: now + 1,
            ArrowUp: now - 1,
            Home: 0,
            End: -1,
        }[event.key];
        if (to !== undefined) {
            items.at(to % items.length).focus();
        } else if (event.key === "Escape") {
            this.close({ returnsFocus: true });
        } else if (event.key === "Tab") {
            this.close({ returnsFocus: true });
            return;
        } else if (event.key !== "Enter" && event.key !== " ") {
            return;
        }
        event.stopPropagation();
        if (event.key !== "Enter" && event.key !== " ") {
            event.preventDefault();
        }
    }
}
