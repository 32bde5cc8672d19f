// A link to a section replaces the address's fragment, but loses no game, problem or run.

import assert from 'node:assert/strict';
import { settled } from '../checks/in-page.mjs';
import { ARCADE } from './answers.mjs';
import { Cluster } from './cluster.mjs';
import { LAPTOP, PHONE } from './screens.mjs';

/** Does something that changes the fragment, and returns when the page has handled that. */
async function navigate(page, action) {
    await page.evaluate(() => {
        window.hasChanged = false;
        addEventListener('hashchange', () => { window.hasChanged = true; }, { once: true });
    });
    await action();
    await page.waitForFunction(() => window.hasChanged);
    await page.evaluate(settled);
}

const MOVES = {
    [ARCADE]: [(it) => it.make('write 1'), (it) => it.make('timeout 2')],
    'tour/copies.html': [(it) => it.make('write 1'), (it) => it.make('timeout 2')],
    'practice.html': [(it) => it.openLink('q1.6'), (it) => it.press('→')],
    'playground.html': [(it) => it.make('timeout 1', ...Array(9).fill('Step')), (it) => it.make('Write')],
};

const followHeadings = (name) => async function followHeadings(visit) {
    const { page } = visit;
    const open = () => Cluster.open(visit, page.locator('.live').last());
    const cluster = await open();
    const state = () => cluster.find(':is(.title, .node, .logs, .clock, .bubble)').allTextContents();
    const heading = () => navigate(page, () => page.locator('main h2 > a').last().click());
    const expectAfterReload = async (expected, what) => {
        await page.reload();
        await open();
        assert.deepEqual(await state(), expected, `${what} and a reload change the state`);
    };
    const [first, second] = MOVES[name];

    await first(cluster);
    const before = await state();
    await heading();
    await expectAfterReload(before, 'a heading');

    await heading();
    await second(cluster);
    const after = await state();
    assert.notDeepEqual(after, before, 'the second move changes nothing');
    await navigate(page, () => page.evaluate(() => history.back()));
    assert.deepEqual(await state(), after, '"Back" from a heading loses a move');
    await expectAfterReload(after, '"Back"');
};

async function goBackBetweenLinks(visit) {
    const practice = await Cluster.open(visit);
    await practice.openLink('q1.6');
    await practice.openLink('q1.9');
    await navigate(visit.page, () => visit.page.evaluate(() => history.back()));
    await practice.shows('Problem 6', '.title');
}

async function undoANewCluster(visit) {
    const cluster = await Cluster.open(visit);
    const state = () => cluster.find(':is(.node, .logs, .clock)').allTextContents();
    await cluster.press('New cluster');
    await cluster.make('crash 1', 'Step');
    const before = await state();
    await cluster.place.getByLabel('Nodes').selectOption('5');
    await cluster.press('New cluster');
    await cluster.make('Undo', 'Undo');
    assert.deepEqual(await state(), before, '"Undo" does not bring the run back');
    assert.equal(await cluster.place.getByLabel('Nodes').inputValue(), '3', '"Nodes" contradicts the picture');
    const undo = cluster.place.getByRole('button', { name: 'Undo' });
    assert.ok(await undo.isDisabled(), 'a further "Undo" would lose the run');
}

export const checks = () => [
    ...Object.keys(MOVES).map((name) => [name, PHONE, followHeadings(name)]),
    ['practice.html', LAPTOP, goBackBetweenLinks],
    ['playground.html', LAPTOP, undoANewCluster],
];
