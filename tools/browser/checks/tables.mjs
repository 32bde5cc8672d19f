// The tables of the manual and the other reference pages fit a narrow phone, and remain tables for
// screen readers.

import { PATIENCE, close } from '../views.mjs';

const WIDTHS = [360, 390];

/** Runs in the page. */
function tableFaults() {
    document.querySelectorAll('details').forEach((it) => { it.open = true; });
    return [...document.querySelectorAll('main .table-wrapper')].flatMap((box) => {
        const table = box.querySelector('table');
        const name = `the table with "${table.rows[1].cells[0].textContent}"`;
        if (box.scrollWidth > box.clientWidth) {
            return [`${name} scrolls sideways`];
        }
        const isStacked = getComputedStyle(table).display !== 'table';
        const lacksRole = [table, ...table.querySelectorAll('tr, th, td')].some((it) => !it.role);
        return isStacked && lacksRole ? [`${name} is stacked, but does not state its roles`] : [];
    });
}

async function check(browser, address, name, found) {
    const context = await browser.newContext({ javaScriptEnabled: false });
    context.setDefaultTimeout(PATIENCE);
    try {
        const page = await context.newPage();
        await page.goto(address + name);
        for (const width of WIDTHS) {
            await page.setViewportSize({ width, height: 664 });
            (await page.evaluate(tableFaults)).forEach((fault) => found(name, `${width} px`, fault));
        }
    } catch (error) {
        found(name, 'a phone', error.message.split('\n')[0]);
    } finally {
        close(context);
    }
}

export const jobs = (address, names, found) => names
    .filter((name) => name.startsWith('reference/'))
    .map((name) => Object.assign(({ browser }) => check(browser, address, name, found), { page: name }));
