// The sidebar folds by part, shows where the reader is, and works by touch, by keyboard and without
// JavaScript. place.mjs runs these checks.

import assert from 'node:assert/strict';
import { accessibilityFaults, colourFaults } from './accessibility.mjs';
import { focused, placeOf, settled } from './in-page.mjs';
import { PATIENCE } from '../views.mjs';

const LAPTOP = { viewport: { width: 1280, height: 720 } };
const LARGER_LAPTOP = { viewport: { width: 1366, height: 768 } };
const TOUCH = { viewport: { width: 360, height: 664 }, hasTouch: true, isMobile: true };
const NO_SCRIPTS = { javaScriptEnabled: false };

/** The least width and height of a control on a phone, in pixels. */
const TOUCH_TARGET = 40;

const PART_ONE = 'Build with it, Part I: a cluster';
const PARTS = '.toc > details > summary';
const ENTRY = '.toc [aria-current=page]';

const openParts = (page) => page.locator('.toc > [open] > summary').allTextContents();

/** Polls from outside the page, whose timers do not run without JavaScript. */
async function waitUntilOpen(page) {
    const deadline = Date.now() + PATIENCE;
    const isOpen = (toc) => toc.getBoundingClientRect().left === 0 && document.fonts.status === 'loaded';
    while (!await page.locator('.toc').evaluate(isOpen)) {
        assert.ok(Date.now() < deadline, 'the sidebar does not open');
    }
}

async function openSidebar(page, address) {
    await page.goto(address);
    if (!await page.locator('#mdbook-sidebar-toggle-anchor').isChecked()) {
        await page.locator('#sidebar-button, #mdbook-sidebar-toggle').first().click();
    }
    await waitUntilOpen(page);
}

async function assertInSight(locator) {
    const all = await locator.all();
    assert.ok(all.length > 0, `${locator} is missing`);
    for (const it of all) {
        const { fault } = await it.evaluate(placeOf);
        assert.ok(!fault, `"${await it.textContent()}" ${fault}`);
    }
}

async function partsStayInSight(page, site) {
    for (const [name, parts] of [
        ['index', []],
        ['10-serving-clients', [PART_ONE]],
        ['labs/42-write-without-sync', ['Write it']],
        ['reference/troubleshooting-raft-kv', ['Run it']],
    ]) {
        await openSidebar(page, `${site}${name}.html`);
        assert.deepEqual(await openParts(page), parts, `${name} opens the wrong parts`);
        await assertInSight(page.locator(ENTRY));
        await assertInSight(page.locator(PARTS));
    }
    await page.locator(PARTS).getByText(PART_ONE).click();
    assert.deepEqual(await openParts(page), [PART_ONE], 'a click does not leave only that part open');
    await assertInSight(page.locator(PARTS));
}

async function numbersHaveAColumn(page, site) {
    await openSidebar(page, `${site}set-up.html`);
    const starts = await page.locator('.toc > [open] > ol > li > a').evaluateAll((links) => links.map((link) => {
        const title = new Range();
        title.selectNode([...link.childNodes].find((it) => it instanceof Text));
        return title.getBoundingClientRect().left;
    }));
    assert.equal(new Set(starts).size, 1, "the chapters' titles are not aligned");
}

async function byTouch(page, site) {
    await openSidebar(page, `${site}11-finale.html`);
    await assertInSight(page.locator(ENTRY));
    await page.locator(PARTS).getByText('Write it').tap();
    await page.getByLabel('Pages in "The labs').tap();
    await page.getByRole('link', { name: 'Lab 42' }).tap();
    await page.waitForURL(/labs\/42/);
    await openSidebar(page, page.url());
    const sizes = await page.locator('.toc :is(a, summary):visible')
        .evaluateAll((all) => all.flatMap((it) => [it.offsetWidth, it.offsetHeight]));
    assert.ok(Math.min(...sizes) >= TOUCH_TARGET, `a touch target has only ${Math.min(...sizes)} px`);

    await openSidebar(page, `${site}tour/log.html`);
    await page.locator(PARTS).getByText(PART_ONE).tap();
    await page.evaluate(settled);
    await assertInSight(page.locator('.toc').getByRole('link', { name: 'Set up' }));
}

async function byKeyboard(page, site) {
    const press = async (keys, expected) => {
        for (const key of keys) {
            await page.keyboard.press(key);
        }
        const now = await page.evaluate(focused);
        assert.ok(now?.name.includes(expected), `${keys} leads to ${now?.name}, not to "${expected}"`);
        assert.ok(now.isVisible, `${now.name} has no visible focus indicator`);
    };
    await page.goto(`${site}11-finale.html`);
    await press(['Tab'], 'Skip to the text');
    if (await page.locator('html.js').count() === 0) {
        await press(['Tab', 'Space'], 'Table of contents');
        await waitUntilOpen(page);
    }
    await press(['Tab', 'Tab'], 'Understand it');
    await press(['Enter', 'Tab'], 'Why a copy is not enough');
    await press(['Shift+Tab', 'Space', 'Tab'], PART_ONE);
    await press(['Enter', 'Tab'], 'Set up');
    await assertInSight(page.locator(':focus'));
}

async function sectionsAndThemes(page, site) {
    await openSidebar(page, `${site}reference/maintenance.html`);
    const links = page.getByRole('list', { name: 'On this page' }).getByRole('link');
    const headings = await page.locator('main :is(h2, h3)').allTextContents();
    assert.deepEqual(await links.allTextContents(), headings, "the sections differ from the page's headings");
    for (const link of [links.last(), links.nth(1)]) {
        await link.click();
        await page.evaluate(settled);
        await assertInSight(page.locator(':target'));
        assert.equal(await link.getAttribute('aria-current'), 'location', 'the section is not marked');
    }
    await openSidebar(page, `${site}labs/42-write-without-sync.html`);
    const faults = await accessibilityFaults(page);
    await page.locator('#mdbook-theme-toggle').click();
    await page.locator('#mdbook-theme-ayu').click();
    await page.evaluate(settled);
    faults.push(...await colourFaults(page));
    assert.deepEqual(faults, [], faults.join('; '));
}

async function fromAMissingPage(page, site) {
    await openSidebar(page, `${site}no/such/place.html`);
    await page.locator(PARTS).getByText('Run it').click();
    const address = await page.getByRole('link', { name: 'Recovery' }).evaluate((it) => it.href);
    assert.equal(address, `${site}reference/recovery.html`, `a link leads to ${address}`);
}

/** Each check's name, its function, and the options of its browser context. */
export const CHECKS = [
    ['parts at 1280 px', partsStayInSight, LAPTOP],
    ['parts at 1366 px', partsStayInSight, LARGER_LAPTOP],
    ['parts without JavaScript', partsStayInSight, { ...LAPTOP, ...NO_SCRIPTS }],
    ['chapter numbers', numbersHaveAColumn, LAPTOP],
    ['sidebar by touch', byTouch, TOUCH],
    ['sidebar by keyboard', byKeyboard, LAPTOP],
    ['sidebar by keyboard without JavaScript', byKeyboard, { ...LAPTOP, ...NO_SCRIPTS }],
    ['sections and themes', sectionsAndThemes, LAPTOP],
    ['sidebar of the 404 page', fromAMissingPage, LAPTOP],
];
