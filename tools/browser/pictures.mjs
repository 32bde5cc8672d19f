// Renders the theme's SVG files to PNG, for the places that need a PNG:
//
//     npm run pictures
//
// Run this only after changing one of the SVG files.

import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { launch } from './chromium.mjs';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));

const PICTURES = [
    // For browsers that do not support SVG favicons.
    { from: 'book/theme/favicon.svg', to: 'book/theme/favicon.png', width: 48, height: 48 },
];

async function main() {
    const browser = await launch();
    try {
        for (const { from, to, width, height } of PICTURES) {
            const page = await browser.newPage({ viewport: { width, height } });
            const svg = readFileSync(join(ROOT, from), 'utf8');
            await page.setContent(
                `<style>body { margin: 0 } svg { display: block; width: 100% }</style>${svg}`,
            );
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
