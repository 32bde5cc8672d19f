// Checks the comparison of the changed and original engines, in every lab whose module was built.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { accessibilityFaults } from './accessibility.mjs';
import { partsOutside } from './in-page.mjs';
import { listen } from './page.mjs';
import { close, nameOf, open, THEMES } from '../views.mjs';

const [DAY, NIGHT] = THEMES;
const VIEWS = [{ width: 1280, theme: DAY }, { width: 1280, theme: NIGHT }, { width: 360, theme: DAY }];
/** The widest viewport that gets the phone layout, in pixels. */
const PHONE = 600;
/** The longest acceptable announcement, in characters. */
const MAX_ALOUD = 3000;

async function compare(page, { width }, tell) {
    // The diagram above it also has a "Play" button.
    const comparison = page.locator('.beside');
    const button = (name) => comparison.getByRole('button', { name, exact: true });
    const start = page.getByRole('button', { name: 'Compare with the original engine' });
    await start.click();
    await button('Step').click();
    // In some labs, the first step already ends in the failure.
    if (!await comparison.locator('[role=alert]').textContent()) {
        await button('Step').click();
    }
    const { length } = await comparison.locator('> .aloud').textContent();
    if (length > MAX_ALOUD) {
        tell(`a screen reader gets ${length} characters after one step`);
    }
    await button('Back').click();
    const [changed, original] = await Promise.all(
        (await comparison.locator('.side').all()).map((side) => side.boundingBox()),
    );
    const isBeside = original.x >= changed.x + changed.width;
    if (isBeside !== width > PHONE) {
        tell(`the two clusters are ${isBeside ? 'side by side' : 'stacked'}`);
    }
    await button('Go to the failure').click();
    const [failure, verdict] = await comparison.locator('.notice').allTextContents();
    const property = await page.locator('main li', { hasText: 'Found by:' }).locator('code').textContent();
    if (!failure.startsWith(`The changed engine violates ${property} at tick `)) {
        tell(`the changed engine does not violate ${property}: "${failure}"`);
        return;
    }
    if (!verdict.includes('passes all checks')) {
        tell(`the original engine fails too: "${verdict}"`);
    }
    const notice = await comparison.getByRole('alert').boundingBox();
    const controls = await comparison.locator('.controls').boundingBox();
    if (notice.y < 0 || notice.y + notice.height > controls.y) {
        tell('the failure notice is outside the viewport or not above the controls');
    }
    if (await button('Play').isEnabled()) {
        tell('"Play" is still enabled after the failure');
    }
    (await page.evaluate(partsOutside)).forEach(tell);
    (await accessibilityFaults(page)).forEach(tell);
    await button('Close').click();
    if (!await start.evaluate((it) => it === document.activeElement)) {
        tell('focus does not return to the button that opened the comparison');
    }
}

/** Checks the first lab in every view and the others in one each. Skips labs without a module. */
export function jobs(folder, address, names, found) {
    const hasBoth = (name) => readFileSync(join(folder, name), 'utf8').includes('data-module=');
    const cases = names.filter(hasBoth).flatMap((lab, index) => (
        (index === 0 ? VIEWS : [VIEWS[index % VIEWS.length]]).map((view) => [lab, view])
    ));
    return cases.map(([lab, view]) => async ({ browser }) => {
        const context = await open(browser, view);
        const tell = (fault) => found(`the comparison in ${lab}`, nameOf(view), fault);
        try {
            const page = await context.newPage();
            const faults = listen(page, new URL(address).origin);
            await page.goto(address + lab);
            await compare(page, view, tell);
            faults.forEach(tell);
        } catch (error) {
            tell(error.message.split('\n')[0]);
        } finally {
            close(context);
        }
    });
}
