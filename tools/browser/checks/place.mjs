// The reader knows where they are: the position, the titled links, the marks for pages that were
// read, the way back to where they left off, moved sections, and the printer icon.

import assert from 'node:assert/strict';
import { pathToFileURL } from 'node:url';
import { accessibilityFaults } from './accessibility.mjs';
import * as forks from './forks.mjs';
import { settled } from './in-page.mjs';
import * as sidebar from './sidebar.mjs';
import { PATIENCE, close } from '../views.mjs';

const PHONE = { width: 390, height: 664 };
const LOG = 'The log, and how to repair it';

const resume = (page) => page.getByRole('link', { name: 'Continue where you left off' });
const marked = (page) => page.locator('.toc a.read').allTextContents();

async function visit(page, address) {
    await page.goto(address);
    await page.evaluate(settled);
}

async function scrollToTheEnd(page) {
    await page.evaluate(() => document.querySelector('.nav-wrapper').scrollIntoView());
    await page.evaluate(settled);
}

async function withoutScripts(page, site) {
    for (const [name, position, next] of [
        ['tour/log', 'The tour · 3 of 7', 'Who may be elected'],
        ['18-storm', 'Chapter 18 of 19 · page 2 of 4', '18c · Pulling the plug'],
        ['course/persistence', 'The course · stage 4 of 6', 'Stage 5 · Snapshots'],
    ]) {
        await page.goto(`${site}${name}.html`);
        const shown = await page.locator('main h1').evaluate((it) => getComputedStyle(it, '::before').content);
        assert.equal(shown, `"${position}"`, `${name} does not say "${position}"`);
        const link = page.getByRole('link', { name: `Next ${next}` });
        assert.ok(await link.isVisible(), `${name} has no link "Next ${next}"`);
    }
    assert.ok(await page.getByRole('link', { name: 'Print this book' }).isVisible(), 'nothing leads to the print page');
    assert.ok(await page.locator('#print-button').isHidden(), 'the print button is shown, but does nothing');
}

async function leaveAndReturn(page, site) {
    await visit(page, `${site}index.html`);
    assert.ok(await resume(page).isHidden(), 'a new reader is asked to continue');
    const cover = await page.locator('.cover').boundingBox();

    await visit(page, `${site}tour/elections.html`);
    assert.deepEqual(await marked(page), [], 'a page is marked before its end was reached');
    await scrollToTheEnd(page);
    await visit(page, `${site}tour/log.html#puzzle`);
    assert.deepEqual(await marked(page), ['Terms and votes'], 'the page that was read is not marked');

    await visit(page, `${site}index.html`);
    assert.ok(await resume(page).filter({ hasText: LOG }).isVisible(), 'the front page does not name the last page');
    assert.deepEqual(await page.locator('.cover').boundingBox(), cover, 'the link to continue moves the cover');
    assert.deepEqual(await accessibilityFaults(page), [], 'axe objects to the link to continue');
    await resume(page).click();
    await page.waitForURL(/tour\/log\.html/);
    assert.equal(new URL(page.url()).hash, '#puzzle', 'the link to continue misses the section');
}

async function lectureIsNotLeftOff(page, site) {
    await visit(page, `${site}tour/log.html`);
    await page.getByRole('button', { name: 'Show as a lecture' }).click();
    const frame = await (await page.locator('.lecture-hall iframe').elementHandle()).contentFrame();
    await frame.locator('.lecture-bar').waitFor();
    await frame.goto(`${site}tour/commit.html?lecture=first`);
    const shown = await frame.locator('main h1').evaluate((it) => getComputedStyle(it, '::before').content);
    assert.equal(shown, 'none', 'the lecture shows the position');
    await visit(page, `${site}index.html`);
    assert.ok(await resume(page).filter({ hasText: LOG }).isVisible(), 'a page of the lecture counts as left off');
}

async function followMovedSections(page, site) {
    for (const [name, id] of [['introduction.html', 'editor'], ['index.html', 'set-up'], ['', 'how-to-read-a-page']]) {
        await page.goto(`${site}${name}#${id}`, { waitUntil: 'commit' });
        await page.waitForURL(`${site}set-up.html#${id}`);
        assert.ok(await page.locator(`#${id}`).isVisible(), `${name}#${id} leads to no section`);
    }
}

async function contentsAndPrinter(page, site) {
    await page.addInitScript(() => { window.print = () => { document.title = 'printed'; }; });
    await visit(page, `${site}tour/log.html`);
    await page.getByRole('button', { name: 'Print this page' }).click();
    assert.equal(await page.title(), 'printed', 'the printer icon does not print the page');

    await page.locator('#sidebar-button').click();
    await page.evaluate(settled);
    await page.locator('.toc summary').getByText('Write it').click();
    assert.ok(await page.getByRole('link', { name: 'Stage 6' }).isVisible(), "the course's stages are folded away");
    assert.ok(await page.getByRole('link', { name: 'Lab 01' }).isHidden(), 'the labs start unfolded');
    await page.getByLabel('Pages in "The labs').click();
    assert.ok(await page.getByRole('link', { name: 'Lab 01' }).isVisible(), 'the labs do not unfold');
}

/** Runs in the page. A browser that blocks storage throws as soon as a script names it. */
function blockStorage() {
    for (const name of ['localStorage', 'sessionStorage']) {
        Object.defineProperty(window, name, { get() { throw new DOMException('blocked', 'SecurityError'); } });
    }
}

/** Runs in the page. */
function fillStorage() {
    Storage.prototype.setItem = () => { throw new DOMException('full', 'QuotaExceededError'); };
}

const withBroken = (breakStorage) => async (page, site) => {
    await page.addInitScript(breakStorage);
    await contentsAndPrinter(page, site);
    await page.locator('.toc').getByText('Understand it').click();
    await page.getByRole('link', { name: 'Terms and votes' }).first().click();
    await page.waitForURL(/elections/);
    await scrollToTheEnd(page);
    await visit(page, `${site}index.html`);
    assert.ok(await resume(page).isHidden(), 'the front page offers to continue');
};

export function jobs(folder, address, found) {
    return [
        ['without JavaScript', withoutScripts, address, { javaScriptEnabled: false }],
        ['returning', leaveAndReturn, address],
        ['returning to files', leaveAndReturn, `${pathToFileURL(folder)}/`],
        ['after a lecture', lectureIsNotLeftOff, address],
        ['moved sections', followMovedSections, address],
        ['contents and printer', contentsAndPrinter, address],
        ['blocked storage', withBroken(blockStorage), address],
        ['full storage', withBroken(fillStorage), address],
        ...[...sidebar.CHECKS, ...forks.CHECKS].map(([name, check, options]) => [name, check, address, options]),
    ].map(([name, check, site, options]) => async ({ browser }) => {
        const context = await browser.newContext({ viewport: PHONE, reducedMotion: 'reduce', ...options });
        context.setDefaultTimeout(PATIENCE);
        const tell = (error) => found("the reader's place", name, error.message.split('\n')[0]);
        try {
            const page = await context.newPage();
            page.on('pageerror', tell);
            await check(page, site);
        } catch (error) {
            tell(error);
        } finally {
            close(context);
        }
    });
}
