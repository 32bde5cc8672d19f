// Without JavaScript, the text is visible, the table of contents opens and diagrams show in full.

import { partsOutside, visible } from './in-page.mjs';
import { HEIGHT, PATIENCE, close } from '../views.mjs';

const WIDTH = 390;
const VIEW = `${WIDTH} px without JavaScript`;

export async function check(browser, address, path, found) {
    const context = await browser.newContext({
        viewport: { width: WIDTH, height: HEIGHT },
        javaScriptEnabled: false,
    });
    context.setDefaultTimeout(PATIENCE);
    const tell = (fault) => found(path, VIEW, fault);
    try {
        const page = await context.newPage();
        await page.goto(address + path);
        if (!await page.locator('main h1').first().isVisible()) {
            tell('the title is not visible');
        }
        if (await page.locator('.live:not([data-kind=story]) .live-without:not(:visible), .passage > svg:not(:visible)').count() > 0) {
            tell('a live cluster is not replaced by its text');
        }
        // Answers, and diagrams of runs that the reader can continue, start out collapsed.
        for (const summary of await page.locator(':is(details.answer, .live + details) > summary').all()) {
            await summary.click();
        }
        for (const figure of await page.locator('figure.stepper').all()) {
            const events = await figure.locator('g.event').evaluateAll(visible);
            if (events.length === 0 || events.includes(null)) {
                tell('a diagram does not show all of its events');
            }
            if (await figure.locator('.stepper-bar').isVisible()) {
                tell('a diagram shows controls that do nothing');
            }
        }
        (await page.evaluate(partsOutside)).forEach(tell);
        await page.locator('#mdbook-sidebar-toggle').click();
        await page.locator('.toc a').first().waitFor();
    } catch (error) {
        tell(error.message.split('\n')[0]);
    } finally {
        close(context);
    }
}
