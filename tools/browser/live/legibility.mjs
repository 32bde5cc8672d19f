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

/** Runs in the page. Returns the parts of a cluster that a reader cannot see without scrolling. */
function hiddenParts(place) {
    const report = place.querySelector('.report');
    const sentence = [...report.querySelectorAll('.verdict, .advice, p, li')].find((it) => it.innerText.trim() && it.offsetHeight > 1) ?? report;
    const room = report.getBoundingClientRect();
    const parts = [sentence, ...place.querySelectorAll('.disc, .logs tr:not(.indexes) td.entry:last-of-type, .marked.entry, :is(.actions, .score) > button')];
    return parts.filter((it) => it.checkVisibility()).flatMap((it) => {
        const { top, bottom, left, right } = it.getBoundingClientRect();
        const name = it === sentence ? `the sentence "${it.innerText.slice(0, 40)}"` : `"${it.innerText.replaceAll('\n', ' ')}"`;
        if (top < -1 || left < -1 || bottom > innerHeight + 1 || right > innerWidth + 1) {
            return `${name} is off the screen`;
        }
        if (it === sentence && bottom > room.bottom + 1) {
            return `${name} is cut off`;
        }
        const hit = document.elementFromPoint((left + right) / 2, (top + bottom) / 2);
        return it.contains(hit) ? [] : `${name} is covered by .${hit?.className}`;
    });
}

/** Checks that the nodes, the logs, the sentence and the buttons of a cluster are visible together. */
export async function checkTogether({ tell }, { place }, when) {
    (await place.evaluate(hiddenParts)).forEach((fault) => tell(`${when}, ${fault}`));
}

/** Runs in the page. Returns what keeps a reader from seeing all of each element. */
function obstructions(elements) {
    return elements.filter((it) => it.checkVisibility()).flatMap((it) => {
        const { top, bottom, left, right } = it.getBoundingClientRect();
        const name = `"${it.innerText.replace(/\s+/g, ' ').slice(0, 40)}"`;
        if (top < -1 || left < -1 || bottom > innerHeight + 1 || right > innerWidth + 1) {
            return `${name} is off the screen`;
        }
        const isWhole = [top + 3, bottom - 3].every((y) => it.contains(document.elementFromPoint((left + right) / 2, y)));
        return isWhole ? [] : `${name} is cut off or covered`;
    });
}

/** Checks that a locator finds something, and that all of it can be seen without scrolling. */
export async function checkInView({ tell }, locator, when) {
    const faults = await locator.count() > 0 ? await locator.evaluateAll(obstructions) : [`${locator} is missing`];
    faults.forEach((fault) => tell(`${when}, ${fault}`));
}

/** Runs in the page. Returns the labels of a picture that leave the screen sideways, or lie on a log's entry. */
function spoiltLabels(place) {
    const entries = [...place.querySelectorAll('.entry')].map((it) => it.getBoundingClientRect());
    return [...place.querySelectorAll('.disc :is(.name, .value, .chip, .note), .bubble, .aside')].flatMap((it) => {
        const { top, bottom, left, right } = it.getBoundingClientRect();
        const overlaps = (box) => Math.min(right - box.left, box.right - left, bottom - box.top, box.bottom - top) > 2;
        if (left < -1 || right > innerWidth + 1) {
            return `the label "${it.textContent}" is cut off`;
        }
        return it.closest('.disc') && left > it.closest('.disc').getBoundingClientRect().right && entries.some(overlaps)
            ? `the label "${it.textContent}" covers an entry` : [];
    });
}

export async function checkLabels({ tell }, { place }, when) {
    (await place.evaluate(spoiltLabels)).forEach((fault) => tell(`${when}, ${fault}`));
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
