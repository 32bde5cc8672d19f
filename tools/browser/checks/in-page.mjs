// Measurements taken in the browser. Each function is serialized and run in the page, so it cannot
// refer to anything else in this module.

/**
 * Waits until the page is visually stable: fonts have loaded, any changes that scripts make in
 * response have been rendered, and all transitions and finite animations have finished.
 */
export async function settled() {
    await document.fonts.ready;
    const frame = () => new Promise((drawn) => { requestAnimationFrame(drawn); });
    const moving = () => document.getAnimations()
        .filter((it) => it.effect.getComputedTiming().endTime < Infinity);
    do {
        await Promise.allSettled(moving().map((it) => it.finished));
        await frame();
        await frame();
    } while (moving().length > 0);
}

/** Waits for the next animation frame. Pending scroll events are dispatched before it. */
export async function drawn() {
    await new Promise((seen) => { requestAnimationFrame(seen); });
}

/** Jumps up the page, as an anchor link would, and checks the position of mdBook's menu bar. */
export async function lostMenuBar() {
    const frame = () => new Promise((seen) => { requestAnimationFrame(seen); });
    const jump = async (top) => {
        window.scrollTo({ top, behavior: 'instant' });
        await frame();
    };
    await jump(document.documentElement.scrollHeight);
    await jump(window.scrollY - window.innerHeight / 2);
    const { top } = document.getElementById('mdbook-menu-bar').getBoundingClientRect();
    await jump(0);
    return top > 0
        ? [`after a jump up the page, the menu bar is ${Math.round(top)} px below the top`]
        : [];
}

/** The point at which to click an element, or the reason why it cannot be clicked. */
export function placeOf(element) {
    const { x, y, width, height } = element.getBoundingClientRect();
    const place = { x: x + width / 2, y: y + height / 2 };
    const hit = document.elementFromPoint(place.x, place.y);
    if (hit === null) {
        return { fault: `is off-screen at ${Math.round(place.x)}, ${Math.round(place.y)}` };
    }
    const names = [...hit.classList].map((it) => `.${it}`).join('');
    return element.contains(hit) ? place : { fault: `is covered by <${hit.localName}${names}>` };
}

/**
 * For each element, its selector if it is visible, and null if not. Playwright's `isVisible` takes
 * one element at a time, and searches the whole page for each.
 */
export function visible(elements) {
    return elements.map((it) => {
        const { width, height } = it.getBoundingClientRect();
        const isVisible = width > 0 && height > 0 && it.checkVisibility({ visibilityProperty: true });
        return isVisible ? (it.id ? `#${it.id}` : `.${it.classList[0]}`) : null;
    });
}

/** Elements that overflow the viewport horizontally, unless an ancestor scrolls or clips them. */
export function partsOutside() {
    const width = document.documentElement.clientWidth;
    // Ignore mdBook's outer containers: they scroll or clip all overflow, which would mask it.
    const around = new Set([document.body, document.documentElement]);
    for (const box of document.querySelectorAll('#mdbook-body-container, #mdbook-content')) {
        around.add(box);
    }
    const isHeld = (element) => {
        for (let box = element.parentElement; box !== null; box = box.parentElement) {
            if (!around.has(box) && getComputedStyle(box).overflowX !== 'visible') {
                return true;
            }
        }
        return false;
    };
    const outside = (element) => {
        const { left, right, width: wide, height } = element.getBoundingClientRect();
        return wide > 0 && height > 0 && (right > width + 1 || left < -1);
    };
    // When closed, the table of contents is off-screen to the left.
    const isAside = (element) => element.closest('#mdbook-sidebar') !== null;
    const name = (element) => {
        const names = [...element.classList].map((it) => `.${it}`).join('');
        const text = element.textContent.trim().replace(/\s+/g, ' ').slice(0, 40);
        return `<${element.localName}${names}> "${text}"`;
    };
    const found = [...document.body.querySelectorAll('*')]
        .filter((it) => outside(it) && !isAside(it) && !isHeld(it) && it.checkVisibility());
    // Report only the outermost elements.
    const all = new Set(found);
    return found.filter((it) => !all.has(it.parentElement)).map((it) => {
        const { left, right } = it.getBoundingClientRect();
        const by = Math.round(Math.max(right - width, -left));
        return `${name(it)} overflows the viewport by ${by} px`;
    });
}

/** Images that failed to load, and images and inline SVGs without alt text. */
export function badPictures() {
    const found = [];
    for (const image of document.querySelectorAll('img')) {
        const source = image.getAttribute('src');
        if (!(image.complete && image.naturalWidth > 0)) {
            found.push(`the image ${source} failed to load`);
        }
        if (!image.alt.trim()) {
            found.push(`the image ${source} has no alt text`);
        }
    }
    const say = (id) => document.getElementById(id)?.textContent.trim();
    for (const drawing of document.querySelectorAll('main svg')) {
        const isHidden = drawing.closest('[aria-hidden="true"]') !== null;
        // A nested SVG is covered by the alt text of the outer one.
        const isInside = drawing.parentElement.closest('svg') !== null;
        if (isHidden || isInside) {
            continue;
        }
        const ids = (drawing.getAttribute('aria-labelledby') ?? '').split(/\s+/).filter(Boolean);
        const text = drawing.getAttribute('aria-label')?.trim()
            || ids.map(say).filter(Boolean).join(' ')
            || drawing.querySelector(':scope > title')?.textContent.trim();
        const where = drawing.closest('figure')?.querySelector('figcaption')?.textContent.trim()
            ?? drawing.outerHTML.slice(0, 60);
        if (drawing.getAttribute('role') !== 'img' || !text) {
            found.push(`an inline SVG has no alt text: ${where}`);
        }
    }
    return found;
}

/** The uncompressed size of the page and its resources, cached or not, excluding fonts and live clusters. */
export function bytesLoaded() {
    return [...performance.getEntriesByType('navigation'), ...performance.getEntriesByType('resource')]
        .filter(({ name }) => !name.endsWith('.woff2') && !/\/playground-\w+\//.test(name))
        .reduce((sum, { decodedBodySize }) => sum + decodedBodySize, 0);
}

/** Describes the focused element, including whether its focus indicator is visible. */
export function focused() {
    const element = document.activeElement;
    if (element === null || element === document.body) {
        return null;
    }
    const { x, y, width, height } = element.getBoundingClientRect();
    const style = getComputedStyle(element);
    const hasRing = style.outlineStyle !== 'none' && Number.parseFloat(style.outlineWidth) > 0;
    const inWindow = x + width > 0 && y + height > 0 && x < innerWidth && y < innerHeight;
    const text = element.getAttribute('aria-label') ?? element.textContent;
    return {
        id: element.id,
        classes: [...element.classList],
        name: `<${element.localName}> "${text.trim().replace(/\s+/g, ' ').slice(0, 40)}"`,
        isVisible: (hasRing || style.boxShadow !== 'none') && width > 0 && height > 0 && inWindow,
        inMain: element.closest('main') !== null,
    };
}
