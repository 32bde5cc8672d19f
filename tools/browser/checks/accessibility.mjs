// Accessibility checks, using axe-core.
//
// Colour checks take most of axe's time, but the book has only a few kinds of text (combinations of
// colour, size and background). So axe checks only the first element of each kind. If its contrast
// is too low, every page that uses that kind is reported.

import { createRequire } from 'node:module';

const AXE = createRequire(import.meta.url).resolve('axe-core/axe.min.js');

const COLOURS = ['color-contrast', 'link-in-text-block'];

const OPTIONS = {
    reporter: 'no-passes',
    resultTypes: ['violations'],
    // None of these rules reads stylesheets or other frames.
    preload: false,
    iframes: false,
};

/** axe's WCAG 2.1 A and AA rules and its best practices, except for the colour rules. */
const ALL_BUT_COLOURS = {
    ...OPTIONS,
    runOnly: ['wcag2a', 'wcag2aa', 'wcag21a', 'wcag21aa', 'best-practice'],
    rules: Object.fromEntries(COLOURS.map((id) => [id, { enabled: false }])),
};

/** What `accessibilityFaults` checks: a part of the page, and the rules for it. */
export const SCOPES = {
    all: [{ include: 'html' }, ALL_BUT_COLOURS],
    // The table of contents is the same on every page, and is larger than many of them.
    withoutContents: [{ exclude: '#mdbook-sidebar' }, ALL_BUT_COLOURS],
    // Which elements scroll depends on the viewport width; the document structure does not.
    scrolling: [{ include: 'main' }, { ...OPTIONS, runOnly: ['scrollable-region-focusable'] }],
};

/** Maps each kind of text checked so far to its finding, or to null if it passed. */
const judged = new Map();

async function bringAxe(page) {
    if (!await page.evaluate(() => 'axe' in globalThis)) {
        await page.addScriptTag({ path: AXE });
    }
}

/** Checks the page in its current state. A finding gives a rule and its first few violations. */
export async function accessibilityFaults(page, scope = SCOPES.all) {
    await bringAxe(page);
    const violations = await page.evaluate(async ([context, options]) => {
        const result = await globalThis.axe.run(context, options);
        return result.violations.map(({ id, help, nodes }) => ({
            id,
            help,
            places: nodes.map((node) => ({
                target: node.target.join(' '),
                detail: node.any.concat(node.all, node.none)[0]?.message ?? '',
            })),
        }));
    }, scope);
    const faults = violations.map(({ id, help, places }) => {
        const shown = places.slice(0, 3).map(({ target, detail }) => `${target} (${detail})`);
        const rest = places.length > 3 ? ` and ${places.length - 3} more` : '';
        return `axe ${id}: ${help}: ${shown.join('; ')}${rest}`;
    });
    return [...faults, ...await colourFaults(page)];
}

/** Checks only colour contrast, which depends on the theme. */
export async function colourFaults(page) {
    await bringAxe(page);
    const options = { ...OPTIONS, runOnly: COLOURS, elementRef: true };
    const { kinds, faults } = await page.evaluate(judgeText, [[...judged.keys()], options]);
    kinds.forEach((kind) => judged.set(kind, judged.get(kind) ?? faults[kind] ?? null));
    return kinds.map((kind) => judged.get(kind)).filter((fault) => fault !== null);
}

/** Runs in the page. Returns its kinds of text, and findings for the kinds not in `known`. */
async function judgeText([known, options]) {
    // The backgrounds of an element and its ancestors, plus the styles that affect stacking.
    const grounds = new Map([[null, '']]);
    const groundOf = (element) => {
        if (!grounds.has(element)) {
            const { backgroundColor, backgroundImage, opacity, position } = getComputedStyle(element);
            const own = [backgroundColor, backgroundImage, opacity, position]
                .filter((it) => !['rgba(0, 0, 0, 0)', 'none', '1', 'static'].includes(it));
            grounds.set(element, [groundOf(element.parentElement), ...own].join(' '));
        }
        return grounds.get(element);
    };
    const kindOf = (element) => {
        const { color, fontSize, fontWeight, textDecorationLine } = getComputedStyle(element);
        const around = getComputedStyle(element.parentElement).color;
        return [element.localName, color, fontSize, fontWeight, textDecorationLine, around,
            groundOf(element)].join(' ');
    };

    const firsts = new Map();
    const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
    while (texts.nextNode()) {
        const element = texts.currentNode.parentElement;
        if (texts.currentNode.data.trim() !== '' && element.checkVisibility()) {
            const kind = kindOf(element);
            firsts.set(kind, firsts.get(kind) ?? element);
        }
    }
    const kinds = [...firsts.keys()];
    const fresh = kinds.filter((kind) => !known.includes(kind)).map((kind) => firsts.get(kind));
    const { violations } = fresh.length > 0
        ? await globalThis.axe.run(fresh, options)
        : { violations: [] };
    const faults = {};
    for (const { id, help, nodes } of violations) {
        for (const { element, any, all, none } of nodes) {
            const text = element.textContent.trim().replace(/\s+/g, ' ').slice(0, 40);
            const detail = [...any, ...all, ...none][0]?.message ?? '';
            faults[kindOf(element)] = `axe ${id}: ${help}: <${element.localName}>, as in "${text}"`
                + ` (${detail})`;
        }
    }
    return { kinds, faults };
}
