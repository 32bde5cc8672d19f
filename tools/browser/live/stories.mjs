// Reads the tour's stories by scrolling, takes them over, and compares them with their still pictures.

import assert from 'node:assert/strict';
import { ANSWERS } from './answers.mjs';
import { pass, passUntil } from './clock.mjs';
import { Cluster } from './cluster.mjs';
import { checkInView, checkLabels, checkLegibility, checkSizes, checkTogether } from './legibility.mjs';
import { KEYBOARD, LAPTOP, moving, NARROWEST, PHONE, SHORT, SHORTEST } from './screens.mjs';

const LOG = 'tour/log.html';
/** Its five nodes need the most room. */
const SAFETY = 'tour/safety.html';
const SMALL = { ...PHONE, width: 360, height: 640 };
const LANDSCAPE = { ...PHONE, width: 667, height: 375 };

/** Releases have handed out such links. Each has a text that its last move leads to. */
const RELEASED = [
    ['copies', 'b1.majority.on.write-1.crash-3.write-1.3', 'n1 tells Ada that x=2 is done.'],
    ['elections', 'b1.split-vote.on.isolate-1.timeout-2.2', 'leader of term 2'],
    ['log', 'b1.one-write.on.write-2.settle.2', 'x=2'],
    ['log', 'b1.repair.on.heal.timeout-3.2', 'term 4'],
    ['candidates', 'b1.refused.on.isolate-1.write-2.crash-2.heal.timeout-1.5', 'n3 does not vote for n1'],
    ['commit', 'b1.unlucky.on.write-1.1', 'x=2'],
    ['commit', 'b1.old-entry.on.timeout-1.1', 'term 4'],
    ['clients', 'b1.unknown-outcome.on.crash-1.restart-1.2', 'n1 restarts in term 1'],
    ['safety', 'b1.all-rules.on.isolate-1.timeout-3.2', 'leader of term 2'],
    ['safety', ANSWERS[6].link.replace('.off.', '.on.'), 'n1 keeps Ben waiting.'],
];

const AT_REST = '.report[aria-busy=false]';

/** A page, a step's number, and what must appear in this order while it plays. */
const PLAYED = [
    ['copies', 1, [['.message', 'store x=1'], ['.message', 'got it']]],
    ['commit', 2, [['.apart', 'n1'], ['.leader:not(.apart)', 'n1'], ['.candidate', 'n3'], ['.message', '✓ vote'], ['.leader', 'n3']]],
    ['log', 11, [['.deleted', 'x=3'], ['.deleted', 'x=4']]],
    ['clients', 4, [['.down', 'n2'], ['.candidate', 'n3']]],
];

async function openStory(visit) {
    const story = await Cluster.open(visit, visit.page.locator('[data-kind=story]'));
    await visit.page.evaluate(() => document.fonts.ready);
    return Object.assign(story, { steps: JSON.parse(await story.place.getAttribute('data-steps')) });
}

/** Scrolls a passage to where a link would put it. Returns whether the stage leaves its first line free. */
const scrollTo = (page, at) => page.locator('.passage').nth(at).evaluate((passage) => new Promise((done) => {
    const start = passage.previousElementSibling.matches('h2') ? passage.previousElementSibling : passage;
    start.scrollIntoView({ behavior: 'instant' });
    new IntersectionObserver((_, observer) => {
        const { left, right, y, height } = passage.nextElementSibling.getBoundingClientRect();
        observer.disconnect();
        const isFree = (x) => passage.nextElementSibling.contains(document.elementFromPoint(x, y + Math.min(height / 2, 20)));
        done([left + 10, right - 10].every(isFree));
    }).observe(start);
}));

/** Runs in the page. Returns what the stage shows of each node, in the words of a still picture. */
function nodesOnStage(place) {
    const rows = place.querySelectorAll('.logs:not([hidden]) tr:not(.indexes)');
    return [...place.querySelectorAll('.name')].map((name, at) => [
        name.textContent.trim(),
        [...rows[at]?.querySelectorAll('.entry') ?? []].map((it) => (
            it.querySelector('b').textContent + (it.querySelector('span')?.textContent.replace('t', ' of term ') ?? '')
            + (it.matches('.committed') ? ' (committed)' : '')
        )).join(', '),
    ]);
}

async function readTheStory(visit) {
    const { page } = visit;
    const story = await openStory(visit);
    for (const [at, { says }] of story.steps.entries()) {
        const when = `at step ${at + 1}`;
        assert.ok(await scrollTo(page, at), `${when}, the stage covers its passage`);
        await story.shows(says, '.sentence');
        await checkTogether(visit, story, when);
        await checkLabels(visit, story, when);
        const still = (await page.locator('.passage svg').nth(at).getAttribute('aria-label')).split(/\.(?: |$)/);
        for (const [name, log] of await story.place.evaluate(nodesOnStage)) {
            const drawn = still.find((it) => it.startsWith(name));
            assert.equal(drawn && (drawn.split(', has ')[1] ?? ''), log, `${when}, the still picture of "${name}" differs from the stage`);
        }
    }
    await checkSizes(visit);
    await page.emulateMedia({ media: 'print' });
    const heights = await page.locator('.passage svg').evaluateAll((all) => all.map((it) => it.getBoundingClientRect().height));
    assert.ok(heights.every((it) => it > 50) && !await story.place.isVisible(), 'print does not replace the stage by still pictures');
}

/** Runs in the page. Taps ↓ to the end and ↑ back. Returns the words that ↓ never shows, and the steps on each way. */
async function tapBothWays(place) {
    const [up, down] = place.querySelectorAll('.turns > button');
    const texts = document.createTreeWalker(place.parentNode, NodeFilter.SHOW_TEXT);
    let unseen = [];
    for (let text = texts.nextNode(); text; text = texts.nextNode()) {
        const isProse = text.parentNode.checkVisibility() && !text.parentNode.closest('.live, .passage');
        for (const { index, 0: word } of isProse ? text.data.matchAll(/\S+/g) : []) {
            unseen.push(new Range());
            unseen.at(-1).setStart(text, index);
            unseen.at(-1).setEnd(text, index + word.length);
        }
    }
    const isShown = (word) => [...word.getClientRects()].every(({ x, width, top, bottom }) => top >= 0 && bottom <= innerHeight
        && [top + 1, bottom - 1].every((y) => document.elementFromPoint(x + width / 2, y)?.matches('.story, .story :not(.live, .live *)')));
    async function tap(button) {
        const steps = new Set();
        for (let before, taps = 0; before !== scrollY && taps < 200; taps += 1) {
            await new Promise(requestAnimationFrame);
            unseen = unseen.filter((word) => button === up || !isShown(word));
            steps.add(Number(/\d+/.exec(place.querySelector('.count').textContent)));
            before = scrollY;
            // On a phone, the reader first has to scroll to the stage.
            const below = button === down && down.getBoundingClientRect().bottom - innerHeight;
            await (below > 1 ? scrollBy(0, Math.min(below, 200)) : button.click());
        }
        return [...steps];
    }
    scrollTo(0, 0);
    return { words: unseen.length, forth: await tap(down), back: await tap(up), skipped: unseen.map(String) };
}

async function tapThrough(visit) {
    const story = await openStory(visit);
    const { words, forth, back, skipped } = await story.place.evaluate(tapBothWays);
    assert.ok(words > 0 && skipped.length === 0, `↓ skips ${skipped.length} of ${words} words: ${skipped.slice(0, 8).join(' ')}`);
    const all = story.steps.map((_, at) => at + 1);
    assert.deepEqual([forth, back.reverse()], [all, all], '↓ or ↑ skips a step');
}

async function watchAStep(visit) {
    const { page } = visit;
    const story = await openStory(visit);
    const [, number, events] = PLAYED.find(([name]) => page.url().endsWith(`/${name}.html`));
    const arrive = number === 1 ? () => story.press('↓') : () => scrollTo(page, number - 1);
    await (number > 1 && scrollTo(page, number - 2));
    await pass(page, 500);
    for (const start of [arrive, () => story.press('↻.*')]) {
        await start();
        for (const event of events) {
            await passUntil(story.find(...event), `step ${number} never shows ${event.join(' ')}`, 100);
            assert.equal(await story.find(`:is(.marked, ${AT_REST})`).count(), 0, 'a playing step looks finished');
        }
        assert.equal(await pass(page, 4000), 0, 'the step does not end');
        await story.shows(story.steps[number - 1].says, AT_REST);
    }
}

async function takeOverMidStep(visit) {
    const story = await openStory(visit);
    await scrollTo(visit.page, 1);
    for (const [target, choice, moves] of [[['.disc', 'candidate'], 'Crash', 'crash-3'], [['.message', '✓ vote'], 'Drop', 'drop-2-3-1']]) {
        await story.press('↻.*');
        await passUntil(story.find('.message', '✓ vote'), 'no vote travels', 100);
        await pass(visit.page, 400);
        await story.press(story.find(...target));
        await story.choose(choice);
        await pass(visit.page, 9000);
        assert.ok(visit.page.url().includes(`timeout-3.deliver_1.${moves}.`), `"${choice}" does not continue from the picture`);
        await story.press('Back to the story');
    }
}

async function takeOver(visit) {
    const { page } = visit;
    const story = await openStory(visit);
    await story.button('↓').focus();
    for (let taps = 0; taps < 5 && await story.find('.count', '2/').count() === 0; taps += 1) {
        await story.press('↓');
    }
    await story.shows(story.steps[1].says);
    assert.equal(await page.locator('.passage').nth(1).getAttribute('class'), 'drawing passage current');
    await story.make('crash 2');
    await story.shows('n2 crashes');
    await checkTogether(visit, story, 'after a move');
    await checkLegibility(visit);
    assert.match(page.url(), /#b1\.one-write\.on\.write-2\.crash-2\.2$/, 'the address does not hold the moves');
    await story.press('Back to the story');
    await story.shows(story.steps[1].says);
    assert.equal(await story.nodes('down'), '', 'the story keeps a move of the reader');
    await story.make('crash 2');
    await scrollTo(page, 5);
    await story.shows(story.steps[5].says);
    await scrollTo(page, 1);
    assert.equal(await story.nodes('down'), 'n2', "scrolling loses the reader's moves");
    assert.match(page.url(), /crash-2\.2$/, 'the address loses the moves');
}

async function findTheWayBack(visit) {
    const story = await openStory(visit);
    await scrollTo(visit.page, 0);
    await story.make('crash 1');
    await checkInView(visit, story.button('Back to the story'), 'after a move');
    if (visit.screen !== LANDSCAPE) {
        await checkTogether(visit, story, 'after a move');
    }
}

async function scrollDuringAnAnimation(visit) {
    const story = await openStory(visit);
    for (const at of [1, 2, 3, 8]) {
        await scrollTo(visit.page, at);
        await story.shows(story.steps[at].says);
        assert.ok(at === 1 || await story.find(AT_REST).count(), `fast scrolling plays step ${at + 1}`);
    }
    assert.equal(await pass(visit.page, 2000), 0, 'the stage does not come to rest');
    await story.shows('✗ refused', '.message');
}

async function openReleasedLinks({ page, inFreshContext }) {
    for (const [name, link, text] of RELEASED.filter((it) => page.url().endsWith(`/${it[0]}.html`))) {
        await inFreshContext(new URL(`${name}.html#${link}`, page.url()).href, async (visit) => {
            await visit.page.locator(':is(.own, .arcade) .report', { hasText: text }).waitFor();
            // A redirection aborts the first page's requests.
            visit.faults.push(...visit.faults.splice(0).filter((fault) => !fault.endsWith(' failed')));
        });
    }
}

export const checks = ({ sampled }) => [
    ...sampled('story').flatMap((name) => [
        [name, SHORT, readTheStory],
        [name, LAPTOP, readTheStory],
        ...[SMALL, PHONE, LANDSCAPE, LAPTOP].map((screen) => [name, screen, tapThrough]),
        [name, LAPTOP, openReleasedLinks],
    ]),
    ...PLAYED.map(([name]) => [`tour/${name}.html`, moving(SHORT), watchAStep]),
    ['tour/commit.html', moving(SHORT), takeOverMidStep],
    [LOG, LANDSCAPE, readTheStory],
    [SAFETY, NARROWEST, readTheStory],
    ...[SHORTEST, NARROWEST, LANDSCAPE].map((screen) => [SAFETY, screen, findTheWayBack]),
    [LOG, SHORT, takeOver],
    [LOG, { ...KEYBOARD, isFile: true }, takeOver],
    [LOG, moving(LAPTOP), scrollDuringAnAnimation],
];
