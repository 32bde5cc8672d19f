// Each test injects a fault into a copy of the built book and expects a check to report it.

import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { pagesOf, withDiagram } from '../book.mjs';
import * as beside from '../checks/beside.mjs';
import * as keyboard from '../checks/keyboard.mjs';
import * as listings from '../checks/listings.mjs';
import * as pages from '../checks/page.mjs';
import * as plain from '../checks/plain.mjs';
import * as search from '../checks/search.mjs';
import { launch } from '../chromium.mjs';
import { Windows } from '../views.mjs';
import { assertNamed, atEnd, DESK, inMain, PAGE, PHONE, Site } from './planted.mjs';

let browser;
let site;
/** The first page with a step-through diagram. */
let diagram;

before(async () => {
    browser = await launch();
    site = await Site.copy();
    [diagram] = withDiagram(site.folder, pagesOf(site.folder));
});

after(async () => {
    await browser?.close();
    await site?.remove();
});

/** Tests modify the site's files, so each check gets a new window with an empty cache. */
const onPage = ({ width, theme }, { name = PAGE, others = [], brief = true } = {}) => async (found) => {
    const windows = new Windows(browser);
    const screen = { width, themes: [theme, ...others], brief };
    await pages.check(windows, site.address, name, screen, found);
    windows.close({ width, theme });
};

test('a valid page has no findings', async () => {
    const faults = await site.faultsWith(PAGE, inMain('<p>More.</p>'), onPage(PHONE, { brief: false }));
    assert.deepEqual(faults, []);
});

const PLANTED = [
    ['an element wider than the viewport', PHONE, '<div style="width: 900px">Wide</div>',
        ['390 px light', '<div> "Wide" overflows the viewport by']],
    ['an image that fails to load', DESK, '<img src="gone.png" alt="gone">',
        ['the image gone.png failed to load']],
    ['a request for a missing file', DESK, '<img src="gone.png" alt="gone">',
        ['the request for', 'gone.png returned 404']],
    ['an image without alt text', DESK, '<img src="social-preview.png">',
        ['the image social-preview.png has no alt text']],
    ['an inline SVG without alt text', DESK, '<svg viewBox="0 0 9 9"></svg>',
        ['an inline SVG has no alt text']],
    ['a button without an accessible name', DESK, '<button></button>', ['axe button-name']],
    ['a heading that skips a level', DESK, '<h4>Deep</h4>', ['axe heading-order']],
    ['a console error', DESK, '<script>console.error("planted")</script>',
        ['console: planted']],
    ['an uncaught exception', DESK, '<script>throw new Error("planted")</script>',
        ['uncaught exception: planted']],
    ['a request to another host', DESK, '<img src="https://example.org/a.png" alt="far">',
        ['request to another host: https://example.org/a.png']],
    ['low contrast', DESK, '<p style="color: #bbb">Pale</p>',
        ['axe color-contrast']],
    ['a link distinguished only by colour', DESK,
        '<p>Words <a style="text-decoration: none; color: #333" href="index.html">and</a> words.</p>',
        ['axe link-in-text-block']],
    ['a scrollable region without keyboard access', DESK,
        `<p style="overflow: auto; width: 99px; white-space: pre">${'Words. '.repeat(99)}</p>`,
        ['axe scrollable-region-focusable']],
    ['a menu bar left in the middle of the viewport after a jump', PHONE,
        '<p style="height: 3000px">Long</p><script>addEventListener("scroll", (event) => {'
            + ' if (!event.isTrusted) event.stopPropagation(); }, true)</script>',
        ['after a jump up the page, the menu bar is']],
    ['a page over the size budget', DESK, `<p hidden>${'Heavy. '.repeat(80_000)}</p>`,
        ['initial load is', 'limit: 500 KiB']],
];

for (const [name, view, html, words] of PLANTED) {
    test(`reports ${name}`, async () => {
        assertNamed(await site.faultsWith(PAGE, inMain(html), onPage(view)), PAGE, ...words);
    });
}

test('reports low contrast in the affected theme, in either theme order', async () => {
    const change = inMain('<p>Words.</p><style>.ayu p { color: #444 }</style>');
    const faults = await site.faultsWith(PAGE, change, onPage(DESK, { others: ['ayu'] }));
    assertNamed(faults, '1280 px ayu', 'color-contrast');
    assert.ok(!faults.some((fault) => fault.includes('light')), faults.join('\n'));
    const night = { width: 1280, theme: 'ayu' };
    assertNamed(await site.faultsWith(PAGE, change, onPage(night)), '1280 px ayu', 'color-contrast');
});

test('reports a wrong first search result', async () => {
    const wrong = (index) => index.replaceAll('09-asynchronous', '10-asynchronous');
    const faults = await site.faultsWith(site.fileNamed('searchindex'), wrong, (found) => (
        search.check(browser, site.address, DESK, found)
    ));
    assertNamed(faults, 'the first result', '10-asynchronous');
});

test('reports an empty search index', async () => {
    const faults = await site.faultsWith(site.fileNamed('searchindex'), () => '', (found) => (
        search.check(browser, site.address, DESK, found)
    ));
    assertNamed(faults, 'search', 'could not find and open');
});

test('reports a missing focus indicator', async () => {
    const blind = inMain('<style>* { outline: none !important; box-shadow: none !important }</style>');
    const faults = await site.faultsWith(PAGE, blind, (found) => (
        keyboard.check(browser, site.address, PAGE, DESK, found)
    ));
    assertNamed(faults, 'has no visible focus indicator');
});

test('reports a missing skip link', async () => {
    const without = (page) => page.replace(/<a class="skip-link".*?<\/a>/, '');
    const faults = await site.faultsWith(PAGE, without, (found) => (
        keyboard.check(browser, site.address, PAGE, DESK, found)
    ));
    assertNamed(faults, 'the first tab stop is', 'not the skip link');
});

test('reports a button that ignores the keyboard', async () => {
    const dead = inMain('<p><a href="index.html">On</a></p><script>addEventListener("keydown",'
        + ' (e) => { if (e.target.id === "sidebar-button") e.preventDefault(); }, true)</script>');
    const faults = await site.faultsWith(PAGE, dead, (found) => (
        keyboard.check(browser, site.address, PAGE, DESK, found)
    ));
    assertNamed(faults, 'the table of contents is not', 'on its button');
});

test('reports a 404 page whose stylesheets fail to load', async () => {
    const lost = (page) => page.replace(/<base href="[^"]*">/, '');
    const faults = await site.faultsWith('404.html', lost, (found) => (
        beside.missing(browser, site.address, DESK, found)
    ));
    assertNamed(faults, 'the 404 page', '.css returned 404');
});

test('reports a missing page and a visible control in the print version', async () => {
    const planted = inMain('<style>#mdbook-menu-bar { display: flex !important }</style>');
    const faults = await site.faultsWith('print.html', planted, (found) => (
        beside.printed(browser, site.address, ['Glossary'], DESK, found)
    ));
    assertNamed(faults, 'print.html', 'the page "Glossary" is missing');
    assertNamed(faults, 'print.html', '#mdbook-menu-bar is visible in print');
    assert.equal(faults.length, 2, faults.join('\n'));
});

test('reports listings that are too wide, covered, or copied wrongly', async () => {
    const planted = atEnd('<style>pre span { white-space: pre; user-select: text !important }'
        + ' .copy-lines { position: absolute; left: 5em }</style>'
        + '<script>document.querySelector("code ins").remove()</script>');
    const faults = await site.faultsWith(listings.PAGE, planted, (found) => (
        listings.check(browser, site.address, found)
    ));
    for (const words of ['scrolls sideways', 'covered', 'not selected', 'not copied', 'lost its marks']) {
        assertNamed(faults, words);
    }
});

test('reports an invalid EPUB', async () => {
    const epub = readdirSync(site.folder).find((name) => name.endsWith('.epub'));
    const faults = await site.faultsWith(epub, () => 'no archive', (found) => (
        beside.download(browser, site.address, DESK, found)
    ));
    assertNamed(faults, 'the EPUB', 'is not an EPUB');
});

test('reports a page whose text is hidden without JavaScript', async () => {
    const needy = inMain('<noscript><style>main h1 { display: none }</style></noscript>');
    const faults = await site.faultsWith(PAGE, needy, (found) => (
        plain.check(browser, site.address, PAGE, found)
    ));
    assertNamed(faults, 'without JavaScript', 'the title is not visible');
});

test('reports a diagram that is incomplete without JavaScript', async () => {
    const needy = (html) => html.replace('<g class="event', '<g style="display: none" class="event');
    const faults = await site.faultsWith(diagram, needy, (found) => (
        plain.check(browser, site.address, diagram, found)
    ));
    assertNamed(faults, 'a diagram does not show all of its events');
});

const DIAGRAMS = [
    ['a diagram whose buttons do nothing',
        '<script>addEventListener("click", (e) => {'
            + ' if (e.target.closest("figure.stepper")) e.stopPropagation(); }, true)</script>',
        'after "Step forward": expected "1 of '],
    ['an element that covers a diagram\'s buttons',
        '<p style="position: fixed; inset: 0; margin: 0; z-index: 9">Over</p>',
        'the "Step forward" button is covered by <'],
    ['a diagram whose buttons move',
        '<script>let up = 0; addEventListener("click", ({ target }) => {'
            + ' up -= 9; target.style.translate = `0 ${up}px`; })</script>',
        '"Step forward" has moved by -'],
];

for (const [name, html, words] of DIAGRAMS) {
    test(`reports ${name}`, async () => {
        const faults = await site.faultsWith(diagram, atEnd(html), onPage(PHONE, { name: diagram }));
        assertNamed(faults, '390 px light', 'diagram 1', words);
    });
}

test('the full check also reports a problem in the table of contents', async () => {
    const planted = (html) => html.replace(/<nav id="mdbook-sidebar"[^>]*>/, '$&<button></button>');
    const faults = await site.faultsWith(PAGE, planted, onPage(DESK, { brief: false }));
    assertNamed(faults, 'axe button-name');
});

test('the full check also reports a diagram that ignores the arrow keys', async () => {
    const deaf = atEnd('<script>addEventListener("keydown", (e) => e.stopPropagation(), true)</script>');
    const check = onPage(PHONE, { name: diagram, brief: false });
    assertNamed(await site.faultsWith(diagram, deaf, check), 'after the left arrow key');
});
