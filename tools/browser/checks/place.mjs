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
const CHAPTER = '05-three-nodes.html';
const SHORT_PHONE = { viewport: { width: 375, height: 553 } };
const LAPTOP = { viewport: { width: 1280, height: 720 } };

const resume = (page) => page.getByRole('link', { name: 'Continue where you left off' });
const marked = (page) => page.locator('.toc a.read').allTextContents();

export async function visit(page, address) {
    await page.goto(address);
    await page.evaluate(settled);
}

async function scrollToTheEnd(page) {
    await page.evaluate(() => document.querySelector('.nav-wrapper').scrollIntoView());
    await page.evaluate(settled);
}

const scrolled = (page) => page.evaluate(() => Math.round(scrollY));

/** Scrolls down by half a screen at a time, and lets `seconds` of the page's time pass before each move. */
async function scrollOn(page, moves, seconds) {
    for (let move = 0; move < moves; move += 1) {
        await page.evaluate((milliseconds) => {
            const now = performance.now() + milliseconds;
            performance.now = () => now;
            scrollBy(0, innerHeight / 2);
        }, seconds * 1000);
        await page.evaluate(settled);
    }
}

const readOn = (page, moves = 4) => scrollOn(page, moves, 20);
const skim = (page) => scrollOn(page, 5, 1);

/** Lets `seconds` pass, and then hides or shows the page, which a headless browser never does. */
const hide = (page, isHidden, seconds) => page.evaluate(([value, milliseconds]) => {
    const now = performance.now() + milliseconds;
    performance.now = () => now;
    Object.defineProperty(document, 'hidden', { value, configurable: true });
    document.dispatchEvent(new Event('visibilitychange', { bubbles: true }));
}, [isHidden, seconds * 1000]);

/** Where the front page offers to continue, as seen in another tab. */
async function leftOff(page, site) {
    const front = await page.context().newPage();
    await visit(front, `${site}index.html`);
    const address = await front.locator('.resume').getAttribute('href');
    await front.close();
    return address?.replace(site, '');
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
    await visit(page, `${site}tour/log.html`);
    assert.deepEqual(await marked(page), ['Terms and votes'], 'the page that was read is not marked');
    await readOn(page);
    const section = await page.locator('.toc [aria-current=location]').getAttribute('href');

    await visit(page, `${site}index.html`);
    assert.ok(await resume(page).filter({ hasText: LOG }).isVisible(), 'the front page does not name the last page');
    assert.deepEqual(await page.locator('.cover').boundingBox(), cover, 'the link to continue moves the cover');
    assert.deepEqual(await accessibilityFaults(page), [], 'axe objects to the link to continue');
    await resume(page).click();
    await page.waitForURL(/tour\/log\.html/);
    assert.equal(new URL(page.url()).hash, section, 'the link to continue misses the section');
}

async function glanceElsewhere(page, site) {
    await visit(page, site + CHAPTER);
    await readOn(page, 10);
    const place = await leftOff(page, site);
    assert.ok(place?.startsWith(`${CHAPTER}#`), `reading leads to ${place}`);
    const expectKept = async (glance) => {
        const now = await leftOff(page, site);
        assert.equal(now, place, `${glance} moves the place to ${now}`);
    };

    const tab = await page.context().newPage();
    for (const address of [CHAPTER, 'glossary.html', 'tour/log.html#puzzle', '10-separate-processes.html?highlight=loop#the-event-loop']) {
        await visit(tab, site + address);
        await skim(tab);
        await expectKept(`a glance at ${address}`);
    }
    await page.locator('.toc ul a').last().dispatchEvent('click');
    await page.evaluate(settled);
    await readOn(page, 1);
    await expectKept('a link to a later section');
    await scrollToTheEnd(page);
    await page.evaluate(() => scrollTo(0, 0));
    await page.evaluate(settled);
    await expectKept('a jump to the end and to the top');
    for (const name of ['glossary', 'reference/troubleshooting', 'reference/operating', 'course/protocol']) {
        await visit(tab, `${site}${name}.html`);
        await readOn(tab);
        await expectKept(`a long look at ${name}`);
    }

    await visit(tab, `${site}12-write-ahead-log.html`);
    await readOn(tab);
    assert.match(await leftOff(page, site), /^12-write/, 'reading another chapter does not move the place');

    await visit(tab, site + CHAPTER);
    await skim(tab);
    await tab.evaluate(() => { performance.now = () => 1e6; });
    await visit(tab, `${site}index.html`);
    assert.match(await leftOff(page, site), /^05-three/, 'reading after the last scroll does not move the place');

    await visit(tab, `${site}12-write-ahead-log.html`);
    await skim(tab);
    await tab.evaluate(() => { performance.now = () => 1e6; });
    await scrollToTheEnd(tab);
    assert.match(await leftOff(page, site), /^12-write/, 'reading before a jump does not move the place');

    await visit(tab, site + CHAPTER);
    await skim(tab);
    await hide(tab, true, 20);
    assert.match(await leftOff(page, site), /^05-three/, 'reading before the tab is hidden does not move the place');

    await visit(tab, `${site}12-write-ahead-log.html`);
    await skim(tab);
    for (const expected of [/^05-three/, /^05-three/, /^12-write/]) {
        await hide(tab, true, 4);
        await hide(tab, false, 60);
        assert.match(await leftOff(page, site), expected, 'the place does not follow the time in which the tab was visible');
    }

    for (const press of [{ key: 'End' }, { key: 'ArrowDown', metaKey: true }]) {
        await visit(tab, site + CHAPTER);
        await tab.evaluate(() => { performance.now = () => 1e6; });
        // These keys scroll in steps, of which the first are too short to be a jump.
        await tab.locator('body').dispatchEvent('keydown', press);
        await scrollOn(tab, 4, 0);
        assert.match(await leftOff(page, site), /^12-write/, `a jump to the end with ${press.key} moves the place`);
    }
}

async function searchBesideARun(page, site) {
    const run = '#p1.BAH0A4AB9AMAAAAAAAEoDwIA';
    await visit(page, `${site}playground.html${run}`);
    await page.locator('.live.ready').waitFor();
    await page.keyboard.press('/');
    await page.keyboard.type('quorum');
    await page.waitForURL((url) => url.searchParams.get('search') === 'quorum' && url.hash === run);
    await page.locator('#mdbook-searchresults a').first().click();
    await page.waitForURL((url) => url.searchParams.has('highlight'));
    await page.goBack();
    await page.locator('.live.ready').waitFor();
    assert.equal(new URL(page.url()).hash, run, 'going back from a result loses the run');
    await page.keyboard.press('Escape');
    await page.waitForURL((url) => url.search === '' && url.hash === run);
}

async function leaveTheSearchByKey(page, site) {
    await visit(page, `${site}practice.html#q1.3`);
    await page.locator('.live.ready').waitFor();
    for (const key of ['Escape', 'Enter']) {
        await page.keyboard.press('/');
        await page.keyboard.type('quorum');
        await page.locator('#mdbook-searchresults a').first().waitFor();
        await page.keyboard.press(key);
        if (key === 'Enter') {
            await page.waitForURL((url) => url.searchParams.has('highlight'));
            await page.goBack();
        }
        await page.evaluate(settled);
        assert.equal(await page.evaluate(() => location.hash), '#q1.3', `${key} in the search loses the problem`);
    }
}

const searchAndReturn = (name) => async (page, site) => {
    await visit(page, site + name);
    await readOn(page, 6);
    const [top, place] = [await scrolled(page), await leftOff(page, site)];
    const expectSame = async (after) => {
        await page.evaluate(settled);
        const now = await scrolled(page);
        assert.ok(Math.abs(now - top) <= 2, `${after} moves the page from ${top} to ${now}`);
        assert.equal(await leftOff(page, site), place, `${after} changes the saved place`);
    };
    const [icon, result] = [page.locator('#mdbook-search-toggle'), page.locator('#mdbook-searchresults a').first()];
    const search = async () => {
        await page.keyboard.press('/');
        await page.keyboard.type('split brain');
        await page.waitForURL((url) => url.searchParams.get('search') === 'split brain');
        await result.waitFor();
    };

    await search();
    for (const key of ['PageDown', 'ArrowDown', 'Space', 'End']) {
        await page.keyboard.press(key);
    }
    await page.waitForFunction(() => document.getElementById('mdbook-searchresults-outer').scrollTop > 500);
    const field = await page.locator('#mdbook-searchbar').boundingBox();
    await page.mouse.move(field.x + 100, field.y + 10);
    await page.mouse.down();
    await page.mouse.move(field.x + 5, field.y - 20);
    await page.mouse.up();
    assert.ok(await result.isVisible(), 'selecting the query closes the search');
    await page.keyboard.press('Escape');
    await expectSame('closing the search with Esc');
    // The menu bar has scrolled away, and a real click would scroll to it first.
    await icon.dispatchEvent('click');
    await icon.click();
    await expectSame('closing the search with its icon');

    await search();
    await result.click();
    await page.waitForURL((url) => url.searchParams.has('highlight'));
    await page.goBack();
    await result.waitFor();
    await expectSame('going back from a result');
    await page.goBack();
    await result.waitFor({ state: 'hidden' });
    await expectSame('going back from the search');

    for (const closer of [icon, page.locator('main')]) {
        await search();
        await closer.dispatchEvent('click');
        await page.locator('.toc ul a').first().dispatchEvent('click');
        await page.evaluate(settled);
        assert.ok(await result.isHidden(), 'the search covers the section that a link leads to');
    }
};

async function lectureIsNotLeftOff(page, site) {
    await visit(page, `${site}tour/log.html`);
    await readOn(page);
    await page.getByRole('button', { name: 'Show as a lecture' }).click();
    const frame = await (await page.locator('.lecture-hall iframe').elementHandle()).contentFrame();
    await frame.locator('.lecture-bar').waitFor();
    await frame.goto(`${site}tour/commit.html?lecture=first`);
    await readOn(frame);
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
        ['after a glance', glanceElsewhere, address],
        ['after a search on a laptop', searchAndReturn(CHAPTER), address, LAPTOP],
        ['after a search on a phone', searchAndReturn(CHAPTER), address, SHORT_PHONE],
        ['after a search in the tour', searchAndReturn('tour/log.html'), address, SHORT_PHONE],
        ['after a search in the playground', searchBesideARun, address, LAPTOP],
        ['after a search beside a problem', leaveTheSearchByKey, address, LAPTOP],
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
