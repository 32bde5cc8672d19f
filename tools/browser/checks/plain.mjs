// Without scripts: the text is there, the contents open, and a diagram shows all of itself.

import { partsOutside, visible } from './in-page.mjs';
import { HEIGHT, PATIENCE, close } from '../views.mjs';

const WIDTH = 390;
const VIEW = `${WIDTH} px without scripts`;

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
            tell('the title does not show');
        }
        // The diagram of a run that can be continued is folded.
        for (const summary of await page.locator('.live > details > summary').all()) {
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
        const contents = page.frameLocator('.sidebar-iframe-outer');
        await contents.locator('a').first().waitFor();
    } catch (error) {
        tell(error.message.split('\n')[0]);
    } finally {
        close(context);
    }
}
