// Tests that the playground checks report injected faults.

import { join } from 'node:path';
import { after, before, test } from 'node:test';
import * as playground from '../checks/playground.mjs';
import { launch } from '../chromium.mjs';
import { assertNamed, Site } from './planted.mjs';

let browser;
let site;

before(async () => {
    browser = await launch();
    site = await Site.copy();
});

after(async () => {
    await browser?.close();
    await site?.remove();
});

const PLANTED = [
    ['a menu that does nothing', 'playground-choices.js', '{ stop: id }', '{ reconnect: id }',
        'stop the leader', 'is still the leader after it was stopped'],
    // The key must stay bound. Otherwise mdBook changes pages, and the finding depends on timing.
    ['arrow keys that do nothing', 'playground-main.js',
        'ArrowRight: () => player.step()', 'ArrowRight: () => {}',
        'keyboard only', 'there is no leader after'],
    ['messages that are animated despite reduced motion', 'playground-player.js',
        '"(prefers-reduced-motion: reduce)"', '"(width < 0px)"',
        'reduced motion', 'messages are animated'],
];

for (const [name, file, from, to, check, words] of PLANTED) {
    test(`reports ${name}`, async (context) => {
        if (!playground.isIn(site.folder)) {
            context.skip('the book was built without the playground');
            return;
        }
        const path = join(site.fileNamed('playground-'), file);
        const change = (text) => text.replace(from, to);
        const faults = await site.faultsWith(path, change, async (found) => {
            const [job] = playground.jobs(site.address, found, check);
            await job({ browser });
        });
        assertNamed(faults, `the playground, ${check}`, words);
    });
}
