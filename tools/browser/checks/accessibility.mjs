// What keeps somebody from reading a page, as far as axe-core can tell.
//
// Colours take most of axe's time, and the book has a few kinds of text, again and again: letters of
// one colour and size on one ground. So it judges the first text of each kind, and every page that
// has a kind with too little contrast is told.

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

/** All of WCAG 2.1 A and AA that a program can check, and what axe's authors advise. */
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
    // Which boxes scroll depends on the width. The structure of a page's text does not.
    scrolling: [{ include: 'main' }, { ...OPTIONS, runOnly: ['scrollable-region-focusable'] }],
};

/** Kinds of text that were judged, and what is wrong with them or null. */
const judged = new Map();

async function bringAxe(page) {
    if (!await page.evaluate(() => 'axe' in globalThis)) {
        await page.addScriptTag({ path: AXE });
    }
}

/** Faults of the page as it is now; a rule and the first places that break it make one fault. */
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

/** What a theme can have by itself: too little contrast. */
export async function colourFaults(page) {
    await bringAxe(page);
    const options = { ...OPTIONS, runOnly: COLOURS, elementRef: true };
    const { kinds, faults } = await page.evaluate(judgeText, [[...judged.keys()], options]);
    kinds.forEach((kind) => judged.set(kind, judged.get(kind) ?? faults[kind] ?? null));
    return kinds.map((kind) => judged.get(kind)).filter((fault) => fault !== null);
}

/** Runs in the page: the kinds of its text, and the faults of those that are not known yet. */
async function judgeText([known, options]) {
    // All the colours behind an element, and what else may put it before others.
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
