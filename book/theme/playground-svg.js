// Small helpers to create elements.

const SVG = "http://www.w3.org/2000/svg";

function fill(element, attributes, children) {
    for (const [name, value] of Object.entries(attributes)) {
        element.setAttribute(name, value);
    }
    element.append(...children);
    return element;
}

export function svg(name, attributes = {}, ...children) {
    return fill(document.createElementNS(SVG, name), attributes, children);
}

export function html(name, attributes = {}, ...children) {
    return fill(document.createElement(name), attributes, children);
}

export function button(text, onClick, attributes = {}) {
    const element = html("button", { type: "button", ...attributes }, text);
    element.addEventListener("click", onClick);
    return element;
}

/** Sets an attribute only if its value differs, to save the browser needless work. */
export function set(element, name, value) {
    if (element.getAttribute(name) !== String(value)) {
        element.setAttribute(name, value);
    }
}

export const hasFocus = (element) => element.contains(document.activeElement);

/**
 * Restores focus to `element` after an update that may have disabled, hidden or removed the focused
 * button. `hadFocus` is the result of `hasFocus` before the update. If focus left `element`, the
 * next arrow key would make mdBook change pages.
 */
export function keepFocus(element, hadFocus) {
    const now = document.activeElement;
    if (hadFocus && (now.disabled || now.hidden || !element.contains(now))) {
        element.focus({ preventScroll: true });
    }
}

export function write(element, text) {
    if (element.textContent !== text) {
        element.textContent = text;
    }
}
