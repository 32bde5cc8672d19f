// The menu of a node or a message.

import { button, html } from "./dom.js";

/** The height of mdBook's bar, in pixels. */
const MENU_BAR = 52;

/** Returns a label and one member for each side of a partition that a node could move to. */
export const otherSides = (groups, id) => groups.filter((group) => !group.includes(id))
    .map((group) => [`Move to the side of n${group.join(", n")}`, group[0]]);

export class Menu {
    element = html("div", { class: "menu", role: "menu", hidden: "" });
    #anchor;
    #onClose;

    constructor() {
        this.element.addEventListener("keydown", (event) => this.#press(event));
        document.addEventListener("pointerdown", ({ target }) => this.element.contains(target) || this.close());
    }

    /** `items` are pairs of a label and a value. `onClose` gets the chosen value, if there is one. */
    open(anchor, title, items, onClose) {
        const { element } = this;
        [this.#anchor, this.#onClose] = [anchor, onClose];
        const buttons = (items.length > 0 ? items : [["Close"]]).map(([label, value]) => (
            button(label, () => this.close(value), { role: "menuitem", tabindex: -1 })
        ));
        element.replaceChildren(html("p", { role: "presentation" }, title), ...buttons);
        element.setAttribute("aria-label", title);
        element.hidden = false;
        const [stage, box] = [element.parentNode, anchor].map((it) => it.getBoundingClientRect());
        const { offsetWidth: width, offsetHeight: height } = element;
        const x = box.right + width <= stage.right ? box.right + 8 : box.left - width - 8;
        const y = Math.min(box.top + (box.height - height) / 2, innerHeight - height);
        // Never cover the anchor: a second tap on it would choose an item.
        const isBelow = box.bottom + height <= innerHeight || box.top - height < MENU_BAR;
        const top = x + 8 < stage.left ? (isBelow ? box.bottom : box.top - height) : Math.max(y, MENU_BAR);
        element.style.left = `${Math.max(Math.min(x - stage.left, stage.width - width), 0)}px`;
        element.style.top = `${top - stage.top}px`;
        buttons[0].focus({ preventScroll: true });
    }

    close(value) {
        if (!this.element.hidden) {
            this.#anchor.focus({ preventScroll: true });
            this.element.hidden = true;
            this.#onClose(value);
        }
    }

    #press(event) {
        const items = [...this.element.querySelectorAll("button")];
        const now = items.indexOf(document.activeElement);
        const to = { ArrowDown: now + 1, ArrowUp: now - 1, Home: 0, End: -1 }[event.key];
        event.stopPropagation();
        if (to !== undefined) {
            event.preventDefault();
            items.at(to % items.length).focus();
        } else if (event.key === "Escape" || event.key === "Tab") {
            this.close();
        }
    }
}
