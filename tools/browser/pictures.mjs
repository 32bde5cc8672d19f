// Renders the book's SVG files to PNG, for the places that need a PNG:
//
//     npm run pictures
//
// Run this only after changing one of the SVG files.

import { statSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { launch } from './chromium.mjs';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));

const PICTURES = [
    // For browsers that do not support SVG favicons.
    { from: 'book/theme/favicon.svg', to: 'book/theme/favicon.png', width: 48, height: 48 },
    // The EPUB's cover. Not every e-reader's library shows an SVG.
    { from: 'book/cover/cover.svg', to: 'book/cover/cover.png', width: 1600, height: 2400 },
];

async function main() {
    const browser = await launch();
    try {
        for (const { from, to, width, height } of PICTURES) {
            const page = await browser.newPage({ viewport: { width, height } });
            await page.goto(pathToFileURL(join(ROOT, from)).href);
            await page.evaluate('document.fonts.ready');
            await page.screenshot({ path: join(ROOT, to), omitBackground: true });
            console.log(`${to}: ${statSync(join(ROOT, to)).size} bytes`);
            await page.close();
        }
    } finally {
        await browser.close();
    }
}

try {
    await main();
} catch (error) {
    console.error(`error: ${error.message.split('\n')[0]}`);
    process.exitCode = 1;
}
