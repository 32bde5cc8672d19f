// Creates and updates elements. Strings always become text, never markup.

export const reducedMotion = matchMedia("(prefers-reduced-motion: reduce)");

function build(element, attributes, children) {
    const all = typeof attributes === "string" ? { class: attributes } : attributes;
    Object.entries(all).forEach(([name, value]) => element.setAttribute(name, value));
    element.append(...children.filter(Boolean));
    return element;
}

/** `attributes` may be a string of classes. Children that are false or missing are left out. */
export const html = (name, attributes = {}, ...children) => (
    build(document.createElement(name), attributes, children)
);

export const svg = (name, attributes = {}, ...children) => (
    build(document.createElementNS("http://www.w3.org/2000/svg", name), attributes, children)
);

export const button = (text, onclick, attributes = {}) => (
    Object.assign(html("button", attributes, text), { type: "button", onclick })
);

/** `options` are pairs of a value and a text. Returns the list, whose parent is its label. */
export function select(label, options, value, onChange) {
    const list = html("select", {}, ...options.map(([value, text]) => html("option", { value }, text)));
    html("label", {}, label, list);
    return Object.assign(list, { value, onchange: () => onChange(list.value) });
}

/** Joins the names whose values are true. */
export const classes = (flags) => Object.keys(flags).filter((name) => flags[name]).join(" ");

/** The class that gives a term its colour, as in the drawings. */
export const tint = (term) => `term-${term % 6}`;

const keys = new WeakMap();

/** Replaces the children with those from `create`, unless `data` is the same as last time. */
export function render(element, data, create = () => [data]) {
    const key = JSON.stringify(data);
    if (keys.get(element) === key) {
        return false;
    }
    keys.set(element, key);
    element.replaceChildren(...create().filter(Boolean));
    return true;
}

/** Adds a cluster to its place in the page. `shortcut` returns the action for a key, if any. */
export function mount(place, label, parts, shortcut) {
    const element = html("div", { class: "cluster", role: "group", tabindex: -1, "aria-label": label }, ...parts);
    element.addEventListener("keydown", (event) => {
        const isPlain = !event.altKey && !event.ctrlKey && !event.metaKey && !event.target.matches("input, select");
        const action = isPlain && shortcut(event.key);
        if (action) {
            event.preventDefault();
            action();
        }
        // mdBook would turn the page. A lecture needs the keys.
        if (event.key.startsWith("Arrow") && !element.closest(".lecture")) {
            event.stopPropagation();
        }
    });
    // Give up the reserved room before anything measures the page, or it would jump.
    place.classList.add("ready");
    place.prepend(element);
    return element;
}

/** Keeps the focus inside `element`, even if `update` hides or disables the focused control. */
export function keepingFocus(element, update) {
    const focused = document.activeElement;
    const wasInside = element.contains(focused);
    update();
    if (wasInside && (focused.disabled || !focused.offsetParent)) {
        element.focus({ preventScroll: true });
    }
}

/** Scrolls a row into view within its box, and leaves the page where it is. */
export function reveal(row, box) {
    const [inner, outer] = [row, box].map((it) => it.getBoundingClientRect());
    // Leave a glimpse of the neighbours, which shows that there is more.
    const margin = Math.max(0, Math.min(32, (outer.height - inner.height) / 2));
    box.scrollTop += Math.min(inner.top - outer.top - margin, Math.max(0, inner.bottom - outer.bottom + margin));
}

const styles = {};

/** Loads a stylesheet on demand. Those in book.toml are loaded by every page. */
export const loadStyle = (name, folder) => (styles[name] ??= new Promise((onload, onerror) => {
    document.head.append(Object.assign(html("link", { rel: "stylesheet", href: new URL(name, folder) }), { onload, onerror }));
}));
