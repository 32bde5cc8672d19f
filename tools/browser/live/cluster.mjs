// Operates a live cluster as a reader would: by touch, with a mouse, or with only the keyboard.

import assert from 'node:assert/strict';

export const PLACES = '.live[data-files]';

const LABELS = {
    timeout: 'Time out',
    write: 'Write',
    read: 'Read',
    heartbeat: 'Send heartbeats',
    crash: 'Crash',
    restart: 'Restart',
    isolate: 'Isolate',
    heal: 'Heal',
    settle: 'Fast-forward',
    'deliver/1': 'Deliver messages',
};

/** Runs in the page. Returns the key that leads towards a control, or presses it. */
function keyFor(control) {
    if (control === document.activeElement) {
        return 'Enter';
    }
    const isBehind = control.compareDocumentPosition(document.activeElement) & Node.DOCUMENT_POSITION_FOLLOWING;
    return control.role === 'menuitem' ? 'ArrowDown' : isBehind ? 'Shift+Tab' : 'Tab';
}

/** Scrolls to the place of a cluster, and waits until it is drawn. */
export async function draw(place) {
    await place.evaluate((it) => it.scrollIntoView({ block: 'nearest', behavior: 'instant' }));
    const isReady = await place.locator(':scope:is(.ready, .failed)').evaluate((it) => it.matches('.ready'));
    assert.ok(isReady, 'a live cluster could not be loaded');
}

export async function drawAll(page) {
    for (const place of await page.locator(PLACES).all()) {
        await draw(place);
    }
    await page.evaluate(() => scrollTo({ top: 0, behavior: 'instant' }));
}

export class Cluster {
    static async open({ page, screen }, place = page.locator(PLACES).first()) {
        await draw(place);
        const scripts = JSON.parse(await place.getAttribute('data-scripts'));
        return Object.assign(new Cluster(), { page, place, scripts, input: screen.input });
    }

    find = (selector, hasText) => this.place.locator(`.cluster ${selector}`, { hasText });
    button = (label) => this.find('button:visible:not([role=menuitem])', new RegExp(`^${label}$`));
    hasFocus = () => this.place.evaluate((it) => it.contains(document.activeElement));

    /** The names of the nodes that have a class, such as `n1 n3`. */
    async nodes(look) {
        return (await this.find(`.node.${look} .name > b`).allTextContents()).join('').trim();
    }

    /** Fails unless a visible part of the cluster has this text. */
    async shows(text, part = '.report') {
        const shown = (await this.find(`${part}:visible`).allTextContents()).join(' ');
        assert.ok(shown.includes(text), `expected "${text}", but ${part} shows "${shown.slice(0, 300)}"`);
    }

    /** Presses an element, or the button with a label. */
    async press(target) {
        const control = typeof target === 'string' ? this.button(target) : target;
        assert.ok(await control.evaluateAll((all) => all.length === 1 && !all[0].disabled), `${target} is not offered`);
        if (this.input !== 'keyboard') {
            return this.input === 'touch' ? control.tap() : control.click();
        }
        for (let count = 0, key; key !== 'Enter'; count += 1) {
            assert.ok(count < 50, `the keyboard does not reach ${target}`);
            key = await control.evaluate(keyFor);
            await this.page.keyboard.press(key);
        }
    }

    /** Presses a button at the bottom of the screen, where nothing below it is in view. Returns its text. */
    pressAtTheEdge(label) {
        return this.button(label).evaluate((it) => {
            const text = it.textContent;
            it.scrollIntoView({ block: 'end', behavior: 'instant' });
            it.click();
            return text;
        });
    }

    choose = (label) => this.press(this.find('[role=menuitem]:visible', label));

    pressNode(id) {
        return this.input === 'keyboard' ? this.page.keyboard.press(id) : this.press(this.find('.disc').nth(id - 1));
    }

    /** Makes moves in the notation of book/data/tour. A control's label can stand for a move's name. */
    async make(...moves) {
        for (const [name, id, other] of moves.map((move) => move.split(' '))) {
            if (id === undefined) {
                await this.press(LABELS[name] ?? name);
            } else {
                await this.pressNode(id);
                await this.choose(name === 'join' ? `n${other}` : LABELS[name] ?? name);
            }
        }
    }

    /** Changes the fragment, and returns when the page has handled that. */
    openLink(fragment) {
        return this.page.evaluate((hash) => new Promise((done) => {
            addEventListener('hashchange', () => done(), { once: true });
            location.hash = hash;
        }), fragment);
    }

    /** Presses "Next" to the end. Returns the report after each move. */
    follow() {
        return this.find('.next-move').evaluate((next) => {
            const reports = [];
            while (!next.hidden && !next.disabled && reports.length < 100) {
                next.click();
                reports.push(next.closest('.cluster').querySelector('.report').textContent);
            }
            return reports;
        });
    }
}
