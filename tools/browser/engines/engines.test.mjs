// Does each of a reader's jobs in Firefox and WebKit, on a phone's screen and a laptop's.
// Set `SITE` if the book is not in target/book, and `SCREENSHOTS` to a folder to see how each job ends.

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { fileURLToPath } from 'node:url';
import { LAPTOP, SHORT } from '../live/screens.mjs';
import { serve } from '../server.mjs';
import { ENGINES } from './drivers.mjs';
import { JOBS } from './jobs.mjs';
import { Reader, noteErrors } from './reader.mjs';

const { SITE = fileURLToPath(new URL('../../../target/book', import.meta.url)), SCREENSHOTS } = process.env;

for (const [engine, launch] of Object.entries(ENGINES)) {
    describe(engine, () => {
        let [home, server, browser] = [];
        before(async () => {
            home = mkdtempSync(join(tmpdir(), 'book-'));
            server = await serve(SITE, `(${noteErrors})();`);
            browser = await launch(home);
        });
        after(async () => {
            await Promise.all([browser?.quit(), server?.close()]);
            rmSync(home, { recursive: true, force: true });
        });

        it('reports an error in a script', async () => {
            const reader = new Reader(browser, server.address, LAPTOP);
            await reader.open('glossary.html');
            await reader.run(() => document.head.append(Object.assign(document.createElement('script'), { text: 'missing();' })));
            assert.match(await reader.takeErrors(), /missing/);
        });

        for (const screen of [SHORT, LAPTOP]) {
            for (const job of JOBS) {
                it(`${job.name} at ${screen.width} px`, async () => {
                    const reader = new Reader(browser, server.address, screen);
                    let errors;
                    try {
                        await job(reader);
                    } finally {
                        errors = await reader.takeErrors();
                        if (SCREENSHOTS) {
                            writeFileSync(join(SCREENSHOTS, `${engine}-${screen.width}-${job.name}.png`), await browser.driver.takeScreenshot(), 'base64');
                        }
                    }
                    assert.equal(errors, '');
                    assert.equal(await reader.run(() => document.querySelector('.failed > .live-without')?.textContent), null);
                    assert.ok(await reader.run(() => document.documentElement.scrollWidth <= innerWidth), 'the page scrolls sideways');
                });
            }
        }
    });
}
