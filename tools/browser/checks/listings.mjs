// Checks that listings fit a phone, that no button covers them, and that they are copied exactly.

import { settled } from './in-page.mjs';
import { close, nameOf, open } from '../views.mjs';

export const PAGE = '10-taking-new-members.html';
const VIEW = { width: 390, theme: 'light' };

/** Runs in the page. `source` is the page's HTML, before scripts have changed it. */
function faultsOf(blocks, source) {
    const originals = new DOMParser().parseFromString(source, 'text/html').querySelectorAll('main pre > code');
    const overlap = (a, b) => Math.min(a.right, b.right) - Math.max(a.left, b.left) > 1
        && Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top) > 2;
    const wordBoxes = (code) => {
        const boxes = [];
        const range = new Range();
        const texts = document.createTreeWalker(code, NodeFilter.SHOW_TEXT);
        while (texts.nextNode()) {
            for (const { 0: word, index } of texts.currentNode.data.matchAll(/\S+/g)) {
                range.setStart(texts.currentNode, index);
                range.setEnd(texts.currentNode, index + word.length);
                boxes.push(...range.getClientRects());
            }
        }
        return boxes;
    };
    return blocks.flatMap((code, index) => {
        if (!code.checkVisibility()) {
            return [];
        }
        const original = originals[index];
        original.querySelectorAll('.sign, .deleted, .place, .changes > .gap').forEach((it) => it.remove());
        const typed = code.matches('.changes') ? [...original.querySelectorAll('.added')] : [original];
        const buttons = [...(code.closest('figure') ?? code.parentElement).querySelectorAll('button')];
        const words = wordBoxes(code);
        const differ = (a, b) => a.trimEnd() !== b.trimEnd();
        getSelection().selectAllChildren(code);
        return Object.entries({
            'scrolls sideways': code.scrollWidth > code.clientWidth && !code.querySelector('.columns'),
            'is covered by a button': buttons.map((it) => it.getBoundingClientRect())
                .some((button) => words.some((word) => overlap(word, button))),
            'is not selected exactly': differ(getSelection().toString(), original.textContent),
            'is not copied exactly': !code.matches('.language-console') && differ(
                buttons.map((it) => it.dataset.clipboardText).join(''),
                typed.map((it) => it.textContent).join(''),
            ),
            'has lost its marks': code.querySelectorAll('ins, .varies').length
                !== original.querySelectorAll('ins, .varies').length,
        }).filter(([, isFaulty]) => isFaulty)
            .map(([fault]) => `the listing "${code.textContent.trim().split('\n')[0]}" ${fault}`);
    });
}

export async function check(browser, address, found, name = PAGE, view = VIEW) {
    const context = await open(browser, view);
    const tell = (fault) => found(name, nameOf(view), fault);
    try {
        const page = await context.newPage();
        const response = await page.goto(address + name);
        await page.evaluate(() => document.querySelector('details.program > summary')?.click());
        await page.evaluate(settled);
        (await page.locator('main pre > code').evaluateAll(faultsOf, await response.text())).forEach(tell);
    } catch (error) {
        tell(error.message.split('\n')[0]);
    } finally {
        close(context);
    }
}
