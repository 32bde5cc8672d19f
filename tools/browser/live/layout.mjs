// Checks that drawing a page's clusters moves nothing else.

import { settled } from '../checks/in-page.mjs';
import { drawAll } from './cluster.mjs';
import { checkSizes } from './legibility.mjs';
import { LAPTOP, PHONE } from './screens.mjs';

async function heightsAt(page, widths) {
    const heights = [];
    for (const width of widths) {
        await page.setViewportSize({ ...page.viewportSize(), width });
        await page.evaluate(settled);
        heights.push(await page.locator('main').evaluate((it) => it.offsetHeight));
    }
    return heights;
}

async function keepTheHeight(visit, releaseEngine) {
    const { page, screen, tell } = visit;
    // The laptop has a visit of its own, because it opens the sidebar.
    const widths = screen === PHONE ? [768, 390, 360] : [screen.width];
    const before = await heightsAt(page, widths);
    releaseEngine();
    await drawAll(page);
    (await heightsAt(page, widths)).forEach((height, at) => {
        if (Math.abs(height - before[at]) > 1) {
            tell(`at a width of ${widths[at]} px, drawing the clusters changes the page's height by ${height - before[at]} px`);
        }
    });
    await checkSizes(visit);
}

keepTheHeight.prepare = async ({ page }) => {
    let release;
    const released = new Promise((resolve) => { release = resolve; });
    await page.route('**/*.wasm', (route) => released.then(() => route.continue()));
    return release;
};

export const checks = ({ sampled }) => [
    ...sampled().map((name) => [name, PHONE, keepTheHeight]),
    // On a wide screen, a cluster's height does not depend on its run.
    ...[...sampled('(?!run|comparison)'), ...sampled('run').slice(0, 1), ...sampled('comparison').slice(0, 1)]
        .map((name) => [name, LAPTOP, keepTheHeight]),
];
