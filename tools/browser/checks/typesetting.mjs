// Checks the fonts, and that prose, code, a command and its output look different.

import assert from 'node:assert/strict';
import { colourFaults } from './accessibility.mjs';
import { settled } from './in-page.mjs';
import { close, nameOf, open } from '../views.mjs';

/** @typedef {import('playwright-core').Page} Page */

export const PAGE = '10-serving-clients.html';
const VIEW = { width: 1280, theme: 'light' };
const MOST_FONT_KB = 240;

/** Runs in the page. */
function looks() {
    const selectors = { prose: 'main > p', code: 'code.to-type', command: '.terminal > .command', output: 'code.terminal' };
    return Object.fromEntries(Object.entries(selectors).map(([kind, selector]) => {
        const { fontFamily, fontWeight, backgroundColor, borderTop } = getComputedStyle(document.querySelector(selector));
        return [kind, { fontFamily, fontWeight, backgroundColor, borderTop }];
    }));
}

/** @param {Page} page @param {string} url */
async function kindsOfText(page, url) {
    await page.goto(url);
    for (const theme of ['light', 'rust', 'coal', 'navy', 'ayu']) {
        await page.locator(`#mdbook-theme-${theme}`).dispatchEvent('click');
        await page.emulateMedia({ media: 'screen' });
        await page.evaluate(settled);
        const [fault] = await colourFaults(page);
        assert.ok(!fault, `in ${theme}: ${fault}`);
        // Printers leave out backgrounds.
        for (const [media, cue] of [['screen', 'backgroundColor'], ['print', 'borderTop']]) {
            await page.emulateMedia({ media });
            const { prose, code, command, output } = await page.evaluate(looks);
            const where = `in ${theme}, for ${media}`;
            assert.notEqual(code.fontFamily, prose.fontFamily, `code looks like prose ${where}`);
            assert.notEqual(output[cue], code[cue], `a terminal looks like code ${where}`);
            assert.notEqual(command.fontWeight, output.fontWeight, `a command looks like output ${where}`);
        }
        const paper = await page.locator('.page-wrapper').evaluate((it) => getComputedStyle(it).backgroundColor);
        assert.equal(paper, 'rgb(255, 255, 255)', `${theme} is not printed on white`);
    }
}

/** @param {Page} page @param {string} url */
async function fonts(page, url) {
    await page.goto(url);
    await page.evaluate(settled);
    const faces = await page.evaluate(() => [...document.fonts].map(({ family, status, display }) => ({ family, status, display })));
    assert.ok(faces.some((it) => it.family.includes('Serif') && it.status === 'loaded'), 'the text face is not in use');
    assert.ok(faces.every((it) => it.display === 'swap'), 'text is invisible until its font arrives');
    const kb = await page.evaluate(async () => {
        await Promise.all([...document.fonts].map((it) => it.load()));
        const files = performance.getEntriesByType('resource').filter((it) => it.name.endsWith('.woff2'));
        return files.reduce((sum, it) => sum + it.decodedBodySize, 0) / 1000;
    });
    assert.ok(kb <= MOST_FONT_KB, `the fonts have ${kb} KB (limit: ${MOST_FONT_KB} KB)`);
}

/** @param {string} address @param {(page: string, view: string, fault: string) => void} found */
export function jobs(address, found) {
    return [kindsOfText, fonts].map((check) => async ({ browser }) => {
        const context = await open(browser, VIEW);
        try {
            await check(await context.newPage(), address + PAGE);
        } catch (error) {
            found(PAGE, nameOf(VIEW), error.message.split('\n')[0]);
        } finally {
            close(context);
        }
    });
}
