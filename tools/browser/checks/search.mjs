// Checks that search finds a known chapter and that the result opens.

import { accessibilityFaults } from './accessibility.mjs';
import { settled } from './in-page.mjs';
import { listen } from './page.mjs';
import { close, nameOf, open } from '../views.mjs';

/** A chapter's title, used as the query, and the page that should be the first result. */
const KNOWN = { words: 'asynchronous storage writes', page: '09-asynchronous-storage-writes.html' };

/** Rejects on the page's first error, so that the caller need not wait for a timeout. */
function failure(page) {
    const failed = new Promise((_, fail) => {
        page.on('pageerror', fail);
        page.on('console', (message) => {
            if (message.type() === 'error') {
                fail(new Error(message.text()));
            }
        });
    });
    // Avoid an unhandled rejection if this rejects before it is awaited.
    failed.catch(() => {});
    return failed;
}

export async function check(browser, address, view, found) {
    const context = await open(browser, view);
    const tell = (fault) => found('search', nameOf(view), fault);
    try {
        const page = await context.newPage();
        const faults = listen(page, new URL(address).origin);
        const failed = failure(page);
        await page.goto(address);
        await page.keyboard.press('/');
        await page.keyboard.type(KNOWN.words);
        // Partial queries have results too, so wait for the header to show the full query.
        const answer = page.locator('#mdbook-searchresults-header', { hasText: KNOWN.words });
        await Promise.race([answer.waitFor(), failed]);
        const [first] = await page.locator('#mdbook-searchresults a').all();
        const target = await first?.getAttribute('href') ?? 'missing';
        if (!target.includes(KNOWN.page)) {
            tell(`the first result for "${KNOWN.words}" is ${target}, not ${KNOWN.page}`);
            return;
        }
        await page.evaluate(settled);
        faults.push(...await accessibilityFaults(page));
        await page.keyboard.press('Enter');
        await page.waitForURL((url) => url.pathname.endsWith(KNOWN.page));
        await page.locator('main mark').first().waitFor();
        faults.forEach(tell);
    } catch (error) {
        tell(`could not find and open "${KNOWN.words}": ${error.message.split('\n')[0]}`);
    } finally {
        close(context);
    }
}
