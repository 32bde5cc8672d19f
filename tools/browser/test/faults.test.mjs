// Each check finds the fault that it is for: a fault is planted in a copy of the built book,
// and must be named.

import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { pagesOf, withDiagram } from '../book.mjs';
import * as beside from '../checks/beside.mjs';
import * as keyboard from '../checks/keyboard.mjs';
import * as pages from '../checks/page.mjs';
import * as plain from '../checks/plain.mjs';
import * as search from '../checks/search.mjs';
import { launch } from '../chromium.mjs';
import { Windows } from '../views.mjs';
import { assertNamed, atEnd, DESK, inMain, PAGE, PHONE, Site } from './planted.mjs';

let browser;
let site;
/** The first page with a diagram that one can step through. */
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

/** The file has been changed, so each check has a window with nothing in its cache. */
const onPage = ({ width, theme }, { name = PAGE, others = [], brief = true } = {}) => async (found) => {
    const windows = new Windows(browser);
    const screen = { width, themes: [theme, ...others], brief };
    await pages.check(windows, site.address, name, screen, found);
    windows.close({ width, theme });
};

test('a sound page has no faults', async () => {
    const faults = await site.faultsWith(PAGE, inMain('<p>More.</p>'), onPage(PHONE, { brief: false }));
    assert.deepEqual(faults, []);
});

const PLANTED = [
    ['a part that is wider than the window', PHONE, '<div style="width: 900px">Wide</div>',
        ['390 px light', '<div> "Wide" sticks out of the window by']],
    ['an image that does not load', DESK, '<img src="gone.png" alt="gone">',
        ['the image gone.png does not load']],
    ['a request that gets no file', DESK, '<img src="gone.png" alt="gone">',
        ['the request for', 'gone.png got 404']],
    ['an image without an alternative text', DESK, '<img src="social-preview.png">',
        ['the image social-preview.png has no alternative text']],
    ['a drawing without an alternative text', DESK, '<svg viewBox="0 0 9 9"></svg>',
        ['a drawing has no alternative text']],
    ['a button without a name', DESK, '<button></button>', ['axe button-name']],
    ['a heading that skips a level', DESK, '<h4>Deep</h4>', ['axe heading-order']],
    ['an error in the console', DESK, '<script>console.error("planted")</script>',
        ['console: planted']],
    ['a script that fails', DESK, '<script>throw new Error("planted")</script>',
        ['a script failed: planted']],
    ['a request to another host', DESK, '<img src="https://example.org/a.png" alt="far">',
        ['asks another host: https://example.org/a.png']],
    ['too little contrast', DESK, '<p style="color: #bbb">Pale</p>',
        ['axe color-contrast']],
    ['a link that only its colour tells', DESK,
        '<p>Words <a style="text-decoration: none; color: #333" href="index.html">and</a> words.</p>',
        ['axe link-in-text-block']],
    ['a box that scrolls and no key reaches', DESK,
        `<p style="overflow: auto; width: 99px; white-space: pre">${'Words. '.repeat(99)}</p>`,
        ['axe scrollable-region-focusable']],
    ['a menu bar that a jump leaves in the middle of the window', PHONE,
        '<p style="height: 3000px">Long</p><script>addEventListener("scroll", (event) => {'
            + ' if (!event.isTrusted) event.stopPropagation(); }, true)</script>',
        ['after a jump upwards the menu bar lies']],
    ['a page that is too heavy', DESK, `<p hidden>${'Heavy. '.repeat(80_000)}</p>`,
        ['its first load moves', 'of 500']],
];

for (const [name, view, html, words] of PLANTED) {
    test(`${name} is named`, async () => {
        assertNamed(await site.faultsWith(PAGE, inMain(html), onPage(view)), PAGE, ...words);
    });
}

test('a theme without contrast is named with the theme, also when it comes second', async () => {
    const change = inMain('<p>Words.</p><style>.ayu p { color: #444 }</style>');
    const faults = await site.faultsWith(PAGE, change, onPage(DESK, { others: ['ayu'] }));
    assertNamed(faults, '1280 px ayu', 'color-contrast');
    assert.ok(!faults.some((fault) => fault.includes('light')), faults.join('\n'));
    const night = { width: 1280, theme: 'ayu' };
    assertNamed(await site.faultsWith(PAGE, change, onPage(night)), '1280 px ayu', 'color-contrast');
});

test('a search that finds another page first is named', async () => {
    const wrong = (index) => index.replaceAll('09-asynchronous', '10-asynchronous');
    const faults = await site.faultsWith(site.fileNamed('searchindex'), wrong, (found) => (
        search.check(browser, site.address, DESK, found)
    ));
    assertNamed(faults, 'the first result', '10-asynchronous');
});

test('a search without an index is named', async () => {
    const faults = await site.faultsWith(site.fileNamed('searchindex'), () => '', (found) => (
        search.check(browser, site.address, DESK, found)
    ));
    assertNamed(faults, 'the search', 'was not found and opened');
});

test('a focus that one cannot see is named', async () => {
    const blind = inMain('<style>* { outline: none !important; box-shadow: none !important }</style>');
    const faults = await site.faultsWith(PAGE, blind, (found) => (
        keyboard.check(browser, site.address, PAGE, DESK, found)
    ));
    assertNamed(faults, 'nothing shows that', 'has the focus');
});

test('a page without the link to its text is named', async () => {
    const without = (page) => page.replace(/<a class="skip-link".*?<\/a>/, '');
    const faults = await site.faultsWith(PAGE, without, (found) => (
        keyboard.check(browser, site.address, PAGE, DESK, found)
    ));
    assertNamed(faults, 'the first stop is', 'not the link to the text');
});

test('a button that no key presses is named', async () => {
    const dead = inMain('<p><a href="index.html">On</a></p><script>addEventListener("keydown",'
        + ' (e) => { if (e.target.id === "sidebar-button") e.preventDefault(); }, true)</script>');
    const faults = await site.faultsWith(PAGE, dead, (found) => (
        keyboard.check(browser, site.address, PAGE, DESK, found)
    ));
    assertNamed(faults, 'the table of contents is not', 'on its button');
});

test('a page for missing addresses without its styles is named', async () => {
    const lost = (page) => page.replace(/<base href="[^"]*">/, '');
    const faults = await site.faultsWith('404.html', lost, (found) => (
        beside.missing(browser, site.address, DESK, found)
    ));
    assertNamed(faults, 'a missing address', '.css got 404');
});

test('a page that is not printed, and a control that is, are named', async () => {
    const planted = inMain('<style>#mdbook-menu-bar { display: flex !important }</style>');
    const faults = await site.faultsWith('print.html', planted, (found) => (
        beside.printed(browser, site.address, ['Glossary'], DESK, found)
    ));
    assertNamed(faults, 'print.html', 'the page "Glossary" is not on it');
    assertNamed(faults, 'print.html', 'on paper there is still #mdbook-menu-bar');
    assert.equal(faults.length, 2, faults.join('\n'));
});

test('an EPUB that is none is named', async () => {
    const epub = readdirSync(site.folder).find((name) => name.endsWith('.epub'));
    const faults = await site.faultsWith(epub, () => 'no archive', (found) => (
        beside.download(browser, site.address, DESK, found)
    ));
    assertNamed(faults, 'the EPUB', 'is no EPUB');
});

test('a page that needs scripts to show its text is named', async () => {
    const needy = inMain('<noscript><style>main h1 { display: none }</style></noscript>');
    const faults = await site.faultsWith(PAGE, needy, (found) => (
        plain.check(browser, site.address, PAGE, found)
    ));
    assertNamed(faults, 'without scripts', 'the title does not show');
});

test('a diagram that needs scripts to show itself is named', async () => {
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
        'after "Step forward" it should say "1 of '],
    ['a part of the page that lies over a diagram\'s buttons',
        '<p style="position: fixed; bottom: 0; z-index: 9; height: 200px; width: 200px">Over</p>',
        'the button "Step forward" lies under <'],
    ['a diagram whose buttons do not stay where they are',
        '<script>let up = 0; addEventListener("click", ({ target }) => {'
            + ' up -= 9; target.style.translate = `0 ${up}px`; })</script>',
        '"Step forward" has moved by -'],
];

for (const [name, html, words] of DIAGRAMS) {
    test(`${name} is named`, async () => {
        const faults = await site.faultsWith(diagram, atEnd(html), onPage(PHONE, { name: diagram }));
        assertNamed(faults, '390 px light', 'diagram 1', words);
    });
}

test('the full check also finds a fault in the table of contents', async () => {
    const planted = (html) => html.replace(/<nav id="mdbook-sidebar"[^>]*>/, '$&<button></button>');
    const faults = await site.faultsWith(PAGE, planted, onPage(DESK, { brief: false }));
    assertNamed(faults, 'axe button-name');
});

test('the full check also finds a diagram that ignores the arrow keys', async () => {
    const deaf = atEnd('<script>addEventListener("keydown", (e) => e.stopPropagation(), true)</script>');
    const check = onPage(PHONE, { name: diagram, brief: false });
    assertNamed(await site.faultsWith(diagram, deaf, check), 'after the left arrow key');
});
