// Keeps the state of a live cluster in the address, so that a reload loses nothing.
//
// A link to a section replaces the fragment, and adds an entry to the browser's history. Such entries
// all have one `visit`, so "Back" between them only scrolls. A link to another state begins a new one.

/** Safari refuses more than 100 changes in 10 seconds, so after a burst, each waits this many milliseconds. */
const GAP = 200;
const BURST = 40;

const newVisit = () => performance.timeOrigin + performance.now();

const followers = [];
let visit = history.state?.visit ?? newVisit();
/** The fragment that returns after a link to a section, if any. */
let kept;
/** The fragment that is not in the address yet, if any. */
let pending;
let timer;
let busyUntil = 0;

/** After a reload or "Back", the browser restores the reading position, which a link must not disturb. */
export const isFirstVisit = performance.getEntriesByType("navigation")[0]?.type === "navigate";

export const addressOf = (fragment) => location.href.split("#")[0] + (fragment && `#${fragment}`);

function flush() {
    clearTimeout(timer);
    try {
        if (pending !== undefined) {
            history.replaceState({ ...history.state, visit }, "", addressOf(pending));
            pending = undefined;
        }
    } catch {
        timer = setTimeout(flush, 5 * GAP);
    }
}

function write(fragment) {
    const isThere = addressOf(fragment) === location.href && history.state?.visit === visit;
    const now = performance.now();
    const wait = busyUntil - now - BURST * GAP;
    pending = isThere ? undefined : fragment;
    clearTimeout(timer);
    if (isThere) {
        return;
    }
    if (wait > 0) {
        timer = setTimeout(write, wait, fragment);
    } else {
        busyUntil = Math.max(busyUntil, now) + GAP;
        flush();
    }
}

/** Puts a fragment into the address, until something else replaces it. */
export function remember(fragment) {
    kept = undefined;
    write(fragment);
}

/** Puts a fragment into the address, and puts it back after each link to a section. */
export function keep(fragment) {
    kept = fragment;
    write(fragment);
}

/** Makes the browser's "Back" return to the present state. */
export function branch() {
    flush();
    visit = newVisit();
    history.pushState({ ...history.state, visit }, "");
}

/** Calls `open` whenever the address may lead to another state. */
export const onLink = (open) => followers.push(open);

addEventListener("hashchange", () => {
    const isLink = /^#[bpqs]\d/.test(location.hash) && !document.getElementById(location.hash.slice(1));
    if (kept && (!isLink || history.state?.visit === visit)) {
        write(kept);
    } else {
        clearTimeout(timer);
        [kept, pending, visit] = [undefined, undefined, history.state?.visit ?? newVisit()];
        followers.forEach((open) => open());
    }
});

// The reader may reload as soon as they let go.
addEventListener("keyup", flush, { capture: true });
addEventListener("click", flush);
