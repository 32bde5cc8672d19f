// Checks the site's extras: the 404 page, the print page and the EPUB.

import { badPictures, partsOutside, settled, visible } from './in-page.mjs';
import { listen } from './page.mjs';
import { PATIENCE, close, nameOf, open } from '../views.mjs';

async function inWindow(browser, view, name, found, work) {
    const context = await open(browser, view);
    const tell = (fault) => found(name, nameOf(view), fault);
    try {
        const page = await context.newPage();
        await work(page, tell, context.request);
    } catch (error) {
        tell(error.message.split('\n')[0]);
    } finally {
        close(context);
    }
}

/** A URL that does not exist, even a deeply nested one, shows the 404 page with working links. */
export function missing(browser, address, view, found) {
    return inWindow(browser, view, 'the 404 page', found, async (page, tell, request) => {
        const gone = `${address}no/such/place.html`;
        const faults = listen(page, new URL(address).origin);
        const response = await page.goto(gone);
        if (response.status() !== 404) {
            tell(`the status is ${response.status()}, not 404`);
        }
        const own = `the request for ${new URL(gone).pathname} returned 404`;
        faults.filter((fault) => fault !== own).forEach(tell);
        const links = await page.locator('main a[href], .toc a[href], .skip-link')
            .evaluateAll((all) => all.map((link) => link.href));
        if (links.length === 0) {
            tell('there is no link back to the book');
        }
        for (const link of new Set(links.map((it) => it.split('#')[0]))) {
            const status = (await request.get(link)).status();
            if (status !== 200) {
                tell(`its link to ${link.replace(address, '')} returned ${status}`);
            }
        }
    });
}

/**
 * The print page includes every page, and prints without controls. axe is skipped here because it
 * checks each page separately.
 */
export function printed(browser, address, titles, view, found) {
    return inWindow(browser, view, 'print.html', found, async (page, tell) => {
        // The page opens the print dialog automatically.
        await page.addInitScript(() => { window.print = () => {}; });
        const faults = listen(page, new URL(address).origin);
        // The whole book takes half a minute on an idle machine, and CI gives the browser a low priority.
        await page.goto(`${address}print.html`, { timeout: 5 * PATIENCE });
        await page.evaluate(settled);
        faults.push(...await page.evaluate(partsOutside), ...await page.evaluate(badPictures));
        faults.forEach(tell);
        const shown = await page.locator('main h1').allTextContents();
        titles.filter((title) => !shown.includes(title))
            .forEach((title) => tell(`the page "${title}" is missing`));
        await page.emulateMedia({ media: 'print' });
        const controls = '#mdbook-menu-bar, #mdbook-sidebar, .skip-link, .stepper-bar';
        const names = await page.locator(controls).evaluateAll(visible);
        new Set(names.filter(Boolean)).forEach((name) => tell(`${name} is visible in print`));
    });
}

/** The menu bar has a download link, and the file it points to is an EPUB. */
export function download(browser, address, view, found) {
    return inWindow(browser, view, 'the EPUB', found, async (page, tell, request) => {
        await page.goto(address);
        const link = page.locator('#mdbook-menu-bar a[href$=".epub"]');
        const file = await link.evaluate((it) => it.href);
        if (!await link.isVisible()) {
            tell('the menu bar does not show the download link');
        }
        const response = await request.get(file);
        const start = (await response.body()).subarray(30, 58).toString('latin1');
        if (response.status() !== 200 || start !== 'mimetypeapplication/epub+zip') {
            tell(`${file.replace(address, '')} is not an EPUB (status ${response.status()})`);
        }
    });
}
