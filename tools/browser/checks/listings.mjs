// Checks that the copy buttons of diffs cover no code, even if the diff is wider than the page.

import { close, nameOf, open } from '../views.mjs';

const PAGE = '10-taking-new-members.html';
const VIEW = { width: 1000, theme: 'light' };

/** Runs in the page. Returns the lines that extend under their buttons. */
function coveredLines(buttons) {
    return buttons.filter((button) => {
        const code = button.parentElement.lastElementChild.getBoundingClientRect();
        const { left, bottom } = button.getBoundingClientRect();
        return code.right > left + 1 && code.top < bottom - 1;
    }).map((button) => button.parentElement.textContent.trim());
}

export async function check(browser, address, found) {
    const context = await open(browser, VIEW);
    const tell = (fault) => found(PAGE, nameOf(VIEW), fault);
    try {
        const page = await context.newPage();
        await page.goto(address + PAGE);
        const buttons = page.locator('.copy-lines:visible');
        await buttons.first().waitFor();
        await page.evaluate(async () => {
            await document.fonts.ready;
            // The page measures its diffs in one frame, and moves the buttons in the next.
            await new Promise(requestAnimationFrame);
            await new Promise(requestAnimationFrame);
            await new Promise(requestAnimationFrame);
        });
        for (const line of await buttons.evaluateAll(coveredLines)) {
            tell(`a copy button covers "${line}"`);
        }
    } catch (error) {
        tell(error.message.split('\n')[0]);
    } finally {
        close(context);
    }
}
