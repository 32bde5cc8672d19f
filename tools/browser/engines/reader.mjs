// Operates a page through WebDriver, as a reader would.

import assert from 'node:assert/strict';
import { placeOf, settled } from '../checks/in-page.mjs';

/** Milliseconds. Whatever a check waits for takes far less, even on a busy machine. */
const PATIENCE = 30_000;

/** Runs first in every page, because WebKit's driver does not pass on the console. */
export function noteErrors() {
    const note = (text) => sessionStorage.setItem('errors', `${sessionStorage.getItem('errors') ?? ''}${text}\n`);
    addEventListener('error', ({ message, target }) => note(message ?? `${target.src ?? target.href} did not load`), true);
    addEventListener('unhandledrejection', ({ reason }) => note(reason));
    console.error = note;
}

/** Runs in the page. */
function visibleMatch(selector, text) {
    return [...document.querySelectorAll(selector)]
        .find((it) => it.getClientRects().length > 0 && !it.disabled && it.textContent.includes(text));
}

export class Reader {
    constructor(browser, address, screen) {
        Object.assign(this, { ...browser, address, screen });
    }

    run = (script, ...values) => this.driver.executeScript(script, ...values);
    until = (what, script, ...values) => this.driver.wait(() => this.run(script, ...values), PATIENCE, what, 50);
    find = (selector, text = '') => this.until(`there is no ${selector} with "${text}"`, visibleMatch, selector, text);
    type = (...keys) => this.driver.actions({ async: true }).sendKeys(...keys).perform();

    async open(path) {
        // From a page that is already open, a new fragment would load nothing.
        await this.driver.get(`${this.address}404.html`);
        await this.resize(this.screen);
        await this.until('the window has another size', (it) => innerWidth === it.width && innerHeight === it.height, this.screen);
        await this.run(() => localStorage.clear());
        await this.driver.get(this.address + path);
        await this.run(settled);
    }

    /** Scrolls to a live cluster, and waits until it is drawn. */
    async draw(selector = '.live') {
        await this.run((it) => document.querySelector(it).scrollIntoView({ block: 'nearest' }), selector);
        await this.find(`${selector}.ready`);
        await this.run(settled);
    }

    async press(selector, text = '') {
        const control = await this.find(selector, text);
        // The driver's own click would scroll first, and so move a story on or back.
        if ((await this.run(placeOf, control)).fault) {
            await this.run((it) => it.scrollIntoView({ block: 'center' }), control);
            await this.run(settled);
        }
        const { x, y, fault } = await this.run(placeOf, control);
        assert.ok(!fault, `${selector} "${text}" ${fault}`);
        await this.driver.actions({ async: true }).move({ x: Math.round(x), y: Math.round(y), duration: 0 }).press().release().perform();
        await this.run(settled);
    }

    async style(selector, property, pseudo) {
        return this.run((it, name, part) => getComputedStyle(it, part).getPropertyValue(name), await this.find(selector), property, pseudo);
    }

    async box(selector, text) {
        return this.run((it) => it.getBoundingClientRect().toJSON(), await this.find(selector, text));
    }

    async expectOnScreen(selector, text = '') {
        const { top, bottom, left, right } = await this.box(selector, text);
        const fits = top >= -1 && left >= -1 && bottom <= this.screen.height + 1 && right <= this.screen.width + 1;
        assert.ok(fits, `${selector} "${text}" is not on the screen: ${JSON.stringify({ top, bottom, left, right })}`);
    }

    /** Returns the errors since the last call. */
    takeErrors() {
        return this.run(() => {
            const errors = sessionStorage.getItem('errors') ?? '';
            sessionStorage.removeItem('errors');
            return errors;
        });
    }
}
