// Keyboard navigation: Tab reaches the controls, and the focus indicator is always visible.

import { focused, settled } from './in-page.mjs';
import { close, nameOf, open } from '../views.mjs';

/** The IDs of the controls that Tab must reach before the main content. */
const STOPS = ['sidebar-button', 'mdbook-theme-toggle', 'mdbook-search-toggle'];

/** An upper bound on the number of tab stops before the main content. */
const MOST_STOPS = 300;

export async function check(browser, address, path, view, found) {
    const context = await open(browser, view);
    const tell = (fault) => found(`keyboard navigation on ${path}`, nameOf(view), fault);
    try {
        const page = await context.newPage();
        await page.goto(address + path);
        await walkToTheText(page, tell);
        await skip(page, address + path, tell);
        await openTheContents(page, tell);
    } catch (error) {
        tell(error.message.split('\n')[0]);
    } finally {
        close(context);
    }
}

async function walkToTheText(page, tell) {
    const reached = new Set();
    for (let stop = 1; stop <= MOST_STOPS; stop += 1) {
        await page.keyboard.press('Tab');
        await page.evaluate(settled);
        const now = await page.evaluate(focused);
        if (now === null) {
            tell(`focus is lost after ${stop - 1} tab stops`);
            return;
        }
        if (!now.isVisible) {
            tell(`${now.name} has no visible focus indicator`);
        }
        if (now.inMain) {
            STOPS.filter((id) => !reached.has(id))
                .forEach((id) => tell(`the Tab key does not reach #${id}`));
            return;
        }
        reached.add(now.id);
    }
    tell(`the Tab key does not reach the main content in ${MOST_STOPS} tab stops`);
}

async function skip(page, address, tell) {
    await page.goto(address);
    await page.keyboard.press('Tab');
    const first = await page.evaluate(focused);
    if (!first?.classes.includes('skip-link')) {
        // Pressing Enter on any other link would leave the page.
        tell(`the first tab stop is ${first?.name ?? 'missing'}, not the skip link`);
        return;
    }
    await page.keyboard.press('Enter');
    await page.keyboard.press('Tab');
    const now = await page.evaluate(focused);
    if (!now?.inMain) {
        tell(`after the skip link, the next tab stop is ${now?.name ?? 'missing'}`);
    }
}

async function openTheContents(page, tell) {
    const button = page.locator('#sidebar-button');
    const state = () => button.getAttribute('aria-expanded');
    for (const key of ['Enter', ' ']) {
        const before = await state();
        await button.focus();
        await page.keyboard.press(key === ' ' ? 'Space' : key);
        const after = before === 'true' ? 'false' : 'true';
        await page.evaluate(settled);
        if (await page.locator('#mdbook-sidebar').isVisible() !== (after === 'true')) {
            const visible = after === 'true' ? 'visible' : 'hidden';
            tell(`the table of contents is not ${visible} after pressing "${key}" on its button`);
            return;
        }
        if (await state() !== after) {
            tell('the table of contents button has the wrong aria-expanded value');
        }
    }
}
