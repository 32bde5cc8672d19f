// Checks one page at one viewport width: loading, overflow, accessibility, each theme, and the
// controls of its diagrams.

import { SCOPES, accessibilityFaults, colourFaults } from './accessibility.mjs';
import { badPictures, bytesLoaded, lostMenuBar, partsOutside, settled } from './in-page.mjs';
import { step } from './stepper.mjs';
import { drawAll } from '../live/cluster.mjs';
import { WIDTHS, nameOf } from '../views.mjs';

/**
 * The size budget for a page's initial load, excluding fonts and the live clusters' folder.
 * Sizes are uncompressed; a server that compresses responses transfers far less.
 */
export const MOST_BYTES = 500 * 1024;

/** Returns an array that collects the page's errors and its failed or cross-origin requests. */
export function listen(page, origin) {
    const faults = [];
    page.on('console', (message) => {
        // Failed requests are reported below, with their URLs.
        if (message.type() === 'error' && !message.text().startsWith('Failed to load resource')) {
            faults.push(`console: ${message.text()}`);
        }
    });
    page.on('pageerror', (error) => faults.push(`uncaught exception: ${error.message}`));
    page.on('request', (request) => {
        const { protocol, origin: from } = new URL(request.url());
        if (protocol.startsWith('http') && from !== origin) {
            faults.push(`request to another host: ${request.url()}`);
        }
    });
    page.on('requestfailed', (request) => {
        faults.push(`the request for ${request.url().replace(origin, '')} failed`);
    });
    page.on('response', (response) => {
        if (response.status() >= 400) {
            const path = response.url().replace(origin, '');
            faults.push(`the request for ${path} returned ${response.status()}`);
        }
    });
    return faults;
}

/**
 * Opens the page in the first theme, switches to each of the others through the theme menu, and
 * calls `found` with each finding. Returns the initial load size in bytes, excluding fonts.
 *
 * With `brief`, it skips the shared elements: the table of contents and most diagram controls. It
 * also checks the document structure only in the widest viewport.
 */
export async function check(windows, address, path, { width, themes, brief = false }, found) {
    const briefScope = width < WIDTHS.at(-1) ? SCOPES.scrolling : SCOPES.withoutContents;
    const [first, ...others] = themes;
    const opened = { width, theme: first };
    let view = opened;
    const tell = (fault) => found(path, nameOf(view), fault);
    try {
        const page = await windows.page(opened);
        const faults = listen(page, new URL(address).origin);
        await page.goto(address + path, { waitUntil: 'load' });
        await page.locator('details.answer').evaluateAll((all) => all.forEach((it) => { it.open = true; }));
        await drawAll(page);
        await page.evaluate(settled);
        const bytes = await page.evaluate(bytesLoaded);
        if (bytes > MOST_BYTES) {
            const kib = Math.ceil(bytes / 1024);
            tell(`initial load is ${kib} KiB excluding fonts (limit: ${MOST_BYTES / 1024} KiB)`);
        }
        (await page.evaluate(badPictures)).forEach(tell);
        (await page.evaluate(partsOutside)).forEach(tell);
        (await accessibilityFaults(page, brief ? briefScope : SCOPES.all)).forEach(tell);
        faults.splice(0).forEach(tell);
        for (const theme of others) {
            await change(page, theme);
            view = { width, theme };
            (await page.evaluate(partsOutside)).forEach(tell);
            (await colourFaults(page)).forEach(tell);
            faults.splice(0).forEach(tell);
        }
        // The menu bar stays at the top while the pointer is over it, and in the headless shell the
        // pointer starts in the top left corner.
        await page.mouse.move(-1, -1);
        (await page.evaluate(lostMenuBar)).forEach(tell);
        await step(page, tell, { brief });
        faults.splice(0).forEach(tell);
        page.removeAllListeners();
        return bytes;
    } catch (error) {
        tell(error.message.split('\n')[0]);
        windows.close(opened);
        return 0;
    }
}

/** Selects a theme in the page's menu and waits until it has been applied. */
async function change(page, theme) {
    await page.evaluate((id) => document.getElementById(id).click(), `mdbook-theme-${theme}`);
    await page.waitForFunction(() => {
        const sheets = [...document.querySelectorAll('link[rel="stylesheet"]')];
        return sheets.every((link) => link.disabled || link.sheet !== null);
    });
    await page.evaluate(settled);
}
