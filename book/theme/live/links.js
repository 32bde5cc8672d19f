// Addresses of runs, games and stories.
//
// A game's fragment is `b1.BOARD.RULE.MOVE.MOVE….COUNT`. The rule is `on` or `off`, and `join-4-3_0`
// stands for the move `join 4 3/0`. The count reveals a link that was cut short.
//
// A story's is `s1.ID.TEXT.COUNT`: its UTF-8 in unpadded base64url, and the number of those bytes.

import { button } from "./dom.js";

/** A link that ends a sentence is often copied with its punctuation. The limit keeps the search linear. */
export const withoutPunctuation = (link) => link.replace(/[.,)]{1,9}$/, "");

/** Enough characters for the longest game that the engine accepts. */
const LONGEST = 5000;

export function encodeGame({ script, isRuleOn, made }) {
    const words = made.map((move) => move.replaceAll(" ", "-").replace("/", "_"));
    return ["b1", script.name, isRuleOn ? "on" : "off", ...words, made.length].join(".");
}

/** Returns the game, or `{ name, error }`, or nothing if the fragment is not about a game. */
export function decodeGame(fragment) {
    const [version, name, rule, ...words] = withoutPunctuation(fragment.slice(0, LONGEST)).split(".");
    if (!/^b\d+$/.test(version) || name === undefined) {
        return undefined;
    }
    if (fragment.length > LONGEST) {
        return { name, error: "This link is too long." };
    }
    const isSound = version === "b1" && ["on", "off"].includes(rule) && words.pop() === String(words.length)
        && words.every((word) => /^[a-z]{1,9}(-\d\d?){0,3}(_\d\d?)?$/.test(word));
    const moves = words.map((word) => word.replaceAll("-", " ").replace("_", "/"));
    return isSound ? { name, isRuleOn: rule === "on", moves } : { name, error: "This link is incomplete or damaged." };
}

/** Twice the length of a link to the longest story that the engine accepts. */
const LONGEST_STORY = 27_000;

export function encodeStory(id, text) {
    const bytes = Array.from(new TextEncoder().encode(text), (it) => String.fromCharCode(it)).join("");
    return ["s1", id, btoa(bytes).replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", ""), bytes.length].join(".");
}

/** Returns the `text` for the story `id`, or an `error`. */
export function decodeStory(fragment, id) {
    if (fragment.length > LONGEST_STORY) {
        return { error: "This link is too long." };
    }
    if (!fragment.startsWith("s1.")) {
        return { error: "This link needs a newer edition of the book." };
    }
    const [, name, data, count] = withoutPunctuation(fragment).match(/^s1\.([\w-]+)\.([\w-]*)\.(\d+)$/) ?? [];
    if (name !== id || data.length !== Math.ceil(count * 4 / 3)) {
        return { error: "This link is incomplete or damaged." };
    }
    const bytes = Uint8Array.from(atob(data.replaceAll("-", "+").replaceAll("_", "/")), (it) => it.charCodeAt(0));
    return { text: new TextDecoder().decode(bytes) };
}

export function copyButton(label, content) {
    const element = button(label, async () => {
        const text = String(content());
        try {
            await navigator.clipboard.writeText(text);
            element.textContent = "Copied";
            setTimeout(() => element.replaceChildren(label), 2000);
        } catch {
            // The clipboard is available only in secure contexts.
            prompt(label, text);
        }
    }, "copy");
    return element;
}
