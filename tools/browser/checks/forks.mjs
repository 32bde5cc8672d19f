// Optional pages are marked, and where the path forks, the foot of a page offers both ways.
// place.mjs runs these checks.

import assert from 'node:assert/strict';
import { accessibilityFaults, colourFaults } from './accessibility.mjs';
import { settled } from './in-page.mjs';

const PHONE = { viewport: { width: 375, height: 667 }, hasTouch: true, isMobile: true };

/** Each fork's page, where "Next" leads, and where the smaller link leads. */
const FORKS = [
    ['02-single-node-proposals', '05-two-node-cluster', '03-detour-memory-storage'],
    ['03-detour-memory-storage', '05-two-node-cluster', '04-detour-node-refactor'],
    ['08-thousand-seeds', '10-separate-processes', '08-what-a-write-costs'],
    ['08-what-a-write-costs', '10-separate-processes', '09-asynchronous-storage-writes'],
    ['10-taking-new-members', '11-persistence-shutdown', '10-talking-to-peers'],
    ['11-finale', '12-write-ahead-log', 'bank'],
    ['12-write-ahead-log', '13-replicated-calculator', '18-whole-program'],
    ['15-kubernetes', '17-running-it-for-others', '16-gossip'],
    ['16-gossip', '16-suspicion', '17-running-it-for-others'],
    ['16-suspicion', '16-repair', '17-running-it-for-others'],
    ['tour/safety', 'set-up', '05-three-nodes'],
];

const OPTIONAL = ['03', '04', '08c', '09', '10d', 'Project', '16a', '16b', '16c'];

const card = (page, name) => page.getByRole('navigation', { name: 'Page navigation' }).getByRole('link', { name });

/** Does something that opens another page, and returns that page's name. */
async function follow(page, act) {
    const from = page.url();
    await act();
    await page.waitForURL((url) => url.href !== from);
    return /([^/]*)\.html/.exec(page.url())[1];
}

async function walkTheForks(page, site) {
    for (const [name, ...ways] of FORKS) {
        const boxes = [];
        for (const [index, label] of [/^Next/, /^Or /].entries()) {
            await page.goto(`${site}${name}.html`);
            const link = card(page, label);
            assert.ok(await link.isVisible(), `${name} has no link ${label}`);
            boxes.push(await link.boundingBox());
            const reached = await follow(page, () => link.tap());
            assert.equal(reached, ways[index], `${label} leads from ${name} to ${reached}`);
        }
        const [next, other] = boxes;
        assert.ok(next.y < other.y && next.height > other.height, `"Next" does not stand out on ${name}`);
    }
}

async function optionalPagesSaySo(page, site) {
    await page.goto(`${site}set-up.html`);
    const marked = await page.locator('.toc a:has(> small)').evaluateAll((links) => (
        links.map((link) => [link.textContent.split(' ')[0], link.href])
    ));
    assert.deepEqual(marked.map(([number]) => number), OPTIONAL, 'the sidebar marks the wrong pages as optional');
    for (const [number, address] of marked) {
        await page.goto(address);
        const title = page.getByRole('heading', { level: 1, name: /^Optional/ });
        assert.ok(await title.isVisible(), `${number} does not say that it is optional`);
        const { y, height } = await title.boundingBox();
        assert.ok(y + height < PHONE.viewport.height, `${number} says it below the first screen`);
    }
}

async function keysThemesAndPrint(page, site) {
    const [name, next] = FORKS[0];
    await page.goto(`${site}${name}.html`);
    for (const [key, expected] of [['ArrowRight', next], ['ArrowLeft', name]]) {
        const reached = await follow(page, () => page.keyboard.press(key));
        assert.equal(reached, expected, `${key} leads to ${reached}`);
    }
    await card(page, /^Next/).focus();
    await page.keyboard.press('Tab');
    assert.equal(await card(page, /^Or /).and(page.locator(':focus')).count(), 1, 'Tab misses the other way');

    const faults = await accessibilityFaults(page);
    await page.locator('#mdbook-theme-toggle').dispatchEvent('click');
    await page.locator('#mdbook-theme-ayu').dispatchEvent('click');
    await page.evaluate(settled);
    faults.push(...await colourFaults(page));
    assert.deepEqual(faults, [], faults.join('; '));

    await page.emulateMedia({ media: 'print' });
    assert.equal(await page.locator('.nav-wrapper a:visible').count(), 0, 'the links at the foot are printed');
}

/** Each check's name, its function, and the options of its browser context. */
export const CHECKS = [
    ['forks without JavaScript', walkTheForks, { ...PHONE, javaScriptEnabled: false }],
    ['optional pages', optionalPagesSaySo, { ...PHONE, javaScriptEnabled: false }],
    ['a fork by keyboard, in both themes and in print', keysThemesAndPrint, PHONE],
];
