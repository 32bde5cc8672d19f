// Nothing covers the text that a reader has turned to, and nothing takes them away from it.

import assert from 'node:assert/strict';
import { settled } from './in-page.mjs';
import { visit } from './place.mjs';
import { LAPTOP, SHORTEST } from '../live/screens.mjs';
import { close, nameOf, open } from '../views.mjs';

const CHAPTER = '05-three-nodes.html';

async function skipToTheEnd(page, site) {
    const isTicked = () => page.locator('.toc [aria-current=page]').evaluate((it) => it.matches('.read'));
    const pressEnd = async () => {
        await page.keyboard.press('End');
        await page.waitForFunction(() => scrollY + innerHeight >= document.documentElement.scrollHeight - 1);
        await page.evaluate(settled);
    };
    await visit(page, site + CHAPTER);
    await pressEnd();
    assert.ok(!await isTicked(), 'End ticks an unread page');
    await page.reload();
    await page.evaluate(settled);
    assert.ok(!await isTicked(), 'a reload after End ticks an unread page');
    await page.evaluate(() => {
        const later = performance.now() + 60_000;
        performance.now = () => later;
    });
    const scrollDown = async (screens) => {
        await page.evaluate((by) => scrollBy(0, by * innerHeight), screens);
        await page.evaluate(settled);
    };
    await scrollDown(-1);
    await pressEnd();
    assert.ok(!await isTicked(), 'a second End ticks an unread page');
    await scrollDown(-4);
    await scrollDown(3);
    await pressEnd();
    assert.ok(await isTicked(), 'End does not tick a page that was read up to its last screen');
}

async function scrollDuringAReload(page, site) {
    await visit(page, site + CHAPTER);
    await page.locator('main > details > summary').first().click();
    await page.evaluate(settled);
    const before = await page.evaluate(() => scrollY);
    const { promise: hasScrolled, resolve } = Promise.withResolvers();
    await page.route('**/live/start*.js', async (route) => {
        await hasScrolled;
        await route.continue();
    });
    await page.reload({ waitUntil: 'commit' });
    await page.waitForFunction((y) => Math.abs(scrollY - y) < innerHeight && document.querySelector('.nav-wrapper'), before);
    await page.mouse.wheel(0, 2000);
    await page.waitForFunction((y) => scrollY > y + 1000, before);
    resolve();
    await page.waitForLoadState();
    await page.evaluate(settled);
    assert.ok(await page.evaluate(() => scrollY) > before + 1000, 'the page pulls the reader back');
}

async function returnPastAHeading(page, site) {
    await visit(page, site + CHAPTER);
    const fold = page.locator('main > details').first();
    await fold.locator('summary').first().click();
    await page.evaluate(settled);
    const before = (await fold.boundingBox()).y;
    await page.locator('.toc ul a').last().click();
    await page.evaluate(settled);
    await visit(page, `${site}glossary.html`);
    await page.evaluate(() => history.go(-2));
    await page.waitForURL(site + CHAPTER);
    await page.evaluate(settled);
    assert.ok(await fold.evaluate((it) => it.open), '"Back" shuts the fold');
    const after = (await fold.boundingBox()).y;
    assert.ok(Math.abs(after - before) <= 2, `"Back" moves the fold from ${before} to ${after}`);
}

async function reloadInAFold(page, site) {
    await visit(page, site + CHAPTER);
    const folds = page.locator('main > details');
    for (const fold of [folds.first(), folds.last()]) {
        await fold.locator('summary').first().click();
    }
    const top = () => folds.last().evaluate((it) => it.getBoundingClientRect().top);
    await page.evaluate(settled);
    await page.evaluate((by) => scrollBy(0, by), await top() + 200);
    const before = await top();
    await page.reload();
    await page.evaluate(settled);
    assert.equal(await page.locator('main > details[open]').count(), 2, 'a reload shuts the folds');
    assert.ok(Math.abs(await top() - before) <= 2, 'a reload moves the page');
}

async function returnToAnEarlierVisit(page, site) {
    await visit(page, site + CHAPTER);
    await page.evaluate(() => scrollTo(0, 1500));
    await page.evaluate(settled);
    await visit(page, `${site}${CHAPTER}?highlight=zebra`);
    await page.locator('main > details > summary').last().click();
    // The fold changes the history's entry, which Playwright would take for the way back.
    await page.evaluate(settled);
    await page.goBack();
    await page.waitForURL(site + CHAPTER);
    await page.evaluate(settled);
    assert.equal(await page.evaluate(() => Math.round(scrollY)), 1500, '"Back" leads to a fold of a later visit');
}

async function pickASection(page, site) {
    await visit(page, site + CHAPTER);
    const isNarrow = page.viewportSize().width < 620;
    if (isNarrow) {
        await page.locator('#sidebar-button').click();
    }
    await page.locator('.toc ul a').nth(2).click();
    await page.evaluate(settled);
    assert.equal(await page.locator('#mdbook-sidebar').isVisible(), !isNarrow, 'the sidebar must close exactly where it covers the text');
    const { x, y } = await page.locator(':target').boundingBox();
    assert.ok(y >= 0 && y < 150 && x < page.viewportSize().width / 2, `the section is at ${x}, ${y}`);
}

/** Runs in the page. Returns the lowest contrast of any text in a search's hits. */
function contrastOfHits() {
    const luminance = (colour) => colour.match(/[\d.]+/g).slice(0, 3)
        .map((it) => ((it / 255 + 0.055) / 1.055) ** 2.4)
        .reduce((sum, it, at) => sum + it * [0.2126, 0.7152, 0.0722][at], 0.05);
    return Math.min(...[...document.querySelectorAll('main mark, main mark *')].map((it) => {
        const ratio = luminance(getComputedStyle(it).color) / luminance(getComputedStyle(it.closest('mark')).backgroundColor);
        return Math.max(ratio, 1 / ratio);
    }));
}

async function readHitsInEachTheme(page, site) {
    await visit(page, `${site}${CHAPTER}?highlight=leader`);
    await page.locator('main pre mark').first().waitFor({ state: 'attached' });
    for (const theme of await page.locator('.theme:not(#mdbook-theme-default_theme)').all()) {
        await theme.dispatchEvent('click');
        await page.evaluate(settled);
        const name = await theme.textContent();
        const contrast = await page.evaluate(contrastOfHits);
        assert.ok(contrast >= 4.5, `in "${name}", a hit has a contrast of ${contrast.toFixed(2)}`);
        const scheme = await page.evaluate(() => (getComputedStyle(document.documentElement).colorScheme === 'dark' ? 'dark' : 'light'));
        assert.ok(name.toLowerCase().startsWith(scheme), `"${name}" does not say that it is ${scheme}`);
    }
}

/** An iPhone zooms in on a field whose text is smaller than 16 pixels. */
async function tapAField(page, site) {
    for (const name of ['playground.html', 'teaching/quiz.html', CHAPTER]) {
        await visit(page, site + name);
        await page.locator('.live, .runner > button').first().evaluate((it) => (it.matches('button') ? it.click() : it.scrollIntoView()));
        await page.locator('.cluster').first().waitFor();
        const small = await page.locator('select, textarea, [type=search], [type=text], [type=number]')
            .evaluateAll((all) => all.filter((it) => Number.parseFloat(getComputedStyle(it).fontSize) < 16).map((it) => it.localName));
        assert.deepEqual(small, [], `${name} has small text in ${small}`);
    }
}

async function tellTheLoopsPartsApart(page, site) {
    await visit(page, `${site}reference/ready-loop.html`);
    const captions = await page.locator('figure.listing figcaption').allTextContents();
    assert.equal(new Set(captions).size, captions.length, 'two listings have the same caption');
    const copies = await page.locator('.copy-lines').evaluateAll((all) => all.map((it) => it.dataset.clipboardText));
    assert.ok(copies.slice(0, 8).every((it) => it.endsWith('\n')), 'a part of a file is copied without its final line break');
    const table = page.locator('table', { hasText: 'can skip' });
    assert.deepEqual(await table.locator('a').allTextContents(), (await table.innerText()).match(/D\d+/g), 'a duty is no link');
}

export function jobs(address, found) {
    return [
        [skipToTheEnd, LAPTOP],
        [scrollDuringAReload, LAPTOP],
        [returnPastAHeading, LAPTOP],
        [returnToAnEarlierVisit, LAPTOP],
        ...[LAPTOP, SHORTEST].flatMap((screen) => [[reloadInAFold, screen], [pickASection, screen]]),
        [readHitsInEachTheme, LAPTOP],
        [tapAField, SHORTEST],
        [tellTheLoopsPartsApart, LAPTOP],
    ].map(([run, screen]) => async ({ browser }) => {
        const { width, height, input } = screen;
        const context = await open(browser, screen, { viewport: { width, height }, hasTouch: input === 'touch' });
        const tell = (error) => found(run.name, nameOf(screen), error.message.split('\n')[0]);
        try {
            const page = await context.newPage();
            page.on('pageerror', tell);
            await run(page, address);
        } catch (error) {
            tell(error);
        } finally {
            close(context);
        }
    });
}
