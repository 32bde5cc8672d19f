// Takes the README's picture, which is also the preview of the page of puzzles: figure 8, just won.
//
//     cargo book build && node live-cluster.mjs

import { fileURLToPath } from 'node:url';
import { launch } from './chromium.mjs';
import { serve } from './server.mjs';

const inRepository = (path) => fileURLToPath(new URL(`../../${path}`, import.meta.url));

/** A preview is shown small, so it leaves out the controls and enlarges the rest. */
const STYLE = `
    #mdbook-menu-bar, .arcade ~ *, .cluster :is(.tools, .actions, .score, .goal, details, .verdict ~ *) { display: none !important }
    .arcade { padding: 10px 16px 0 }
    .arcade h1 { font-size: 40px !important }
    .arcade > .live { --height: 530px !important }
    .cluster { font-size: 20px; border-bottom: 0 }`;

const site = await serve(inRepository('target/book'));
const browser = await launch();
try {
    const page = await browser.newPage({ viewport: { width: 1200, height: 630 }, reducedMotion: 'reduce' });
    await page.goto(`${site.address}break-raft.html#b1.figure-8.off.0`);
    await page.getByRole('button', { name: 'Solution' }).click();
    await page.getByRole('slider').press('End');
    await page.addStyleTag({ content: STYLE });
    await page.locator('.arcade').evaluate((arcade) => {
        arcade.style.cssText = 'position: fixed; inset: 12px 20px; margin: 0';
        document.querySelector('.nav-wrapper').remove();
    });
    await page.screenshot({ path: inRepository('book/src/break-raft.png') });
} finally {
    await browser.close();
    await site.close();
}
