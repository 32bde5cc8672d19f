// Checks that a page's clusters can be read in their current state.

import { accessibilityFaults, SCOPES } from '../checks/accessibility.mjs';
import { partsOutside } from '../checks/in-page.mjs';

/** Runs in the page. */
function smallText() {
    const hasText = (it) => [...it.childNodes].some((child) => child.nodeType === Node.TEXT_NODE && child.data.trim());
    const faults = [...document.querySelectorAll('.cluster *')]
        .filter((it) => (hasText(it) || it.matches('select')) && it.checkVisibility())
        .map((it) => [it.closest('[class]').classList[0], parseFloat(getComputedStyle(it).fontSize)])
        .filter(([, size]) => size < 14)
        .map(([name, size]) => `text in .${name} has ${size} px, less than 14`);
    return [...new Set(faults)];
}

export async function checkSizes({ page, screen, tell }) {
    (await page.evaluate(partsOutside)).forEach(tell);
    if (screen.input === 'touch') {
        (await page.evaluate(smallText)).forEach(tell);
    }
}

export async function checkLegibility(visit) {
    await checkSizes(visit);
    (await accessibilityFaults(visit.page, SCOPES.withoutContents)).forEach(visit.tell);
}
