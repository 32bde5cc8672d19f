// One page at one width: does it load, fit, and say what it shows, in one theme and in others, and
// do its diagrams step?

import { SCOPES, accessibilityFaults, colourFaults } from './accessibility.mjs';
import { badPictures, bytesLoaded, lostMenuBar, partsOutside, settled } from './in-page.mjs';
import { step } from './stepper.mjs';
import { WIDTHS, nameOf } from '../views.mjs';

/**
 * What a page may move when it is opened for the first time, its fonts apart. Counted as the
 * files are: a host that compresses them moves a fraction of it.
 */
export const MOST_BYTES = 500 * 1024;

/** Listens to all that goes wrong while a page is open. */
export function listen(page, origin) {
    const faults = [];
    page.on('console', (message) => {
        // Requests that fail are told below, with their addresses.
        if (message.type() === 'error' && !message.text().startsWith('Failed to load resource')) {
            faults.push(`console: ${message.text()}`);
        }
    });
    page.on('pageerror', (error) => faults.push(`a script failed: ${error.message}`));
    page.on('request', (request) => {
        const { protocol, origin: from } = new URL(request.url());
        if (protocol.startsWith('http') && from !== origin) {
            faults.push(`asks another host: ${request.url()}`);
        }
    });
    page.on('requestfailed', (request) => {
        faults.push(`the request for ${request.url().replace(origin, '')} failed`);
    });
    page.on('response', (response) => {
        if (response.status() >= 400) {
            const path = response.url().replace(origin, '');
            faults.push(`the request for ${path} got ${response.status()}`);
        }
    });
    return faults;
}

/**
 * Opens the page in the first of the themes, changes to each of the others the way a reader
 * does, and calls `found` with each fault. Returns the bytes that its first load moves, fonts
 * apart.
 *
 * With `brief`, it skips what all pages share: the table of contents, and most controls of
 * diagrams. It also checks the page's structure only at the largest width.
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
        await page.evaluate(settled);
        const bytes = await page.evaluate(bytesLoaded);
        if (bytes > MOST_BYTES) {
            const kib = Math.ceil(bytes / 1024);
            tell(`its first load moves ${kib} KiB, fonts apart, of ${MOST_BYTES / 1024}`);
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

/** Chooses the theme in the page's menu, and waits until it shows. */
async function change(page, theme) {
    await page.evaluate((id) => document.getElementById(id).click(), `mdbook-theme-${theme}`);
    await page.waitForFunction(() => {
        const sheets = [...document.querySelectorAll('link[rel="stylesheet"]')];
        return sheets.every((link) => link.disabled || link.sheet !== null);
    });
    await page.evaluate(settled);
}
