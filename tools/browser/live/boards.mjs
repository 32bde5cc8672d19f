// Plays the puzzles on the tour's pages, and looks at the chapters' runs on a phone.

import assert from 'node:assert/strict';
import { Cluster } from './cluster.mjs';
import { checkInView, checkLegibility, checkTogether } from './legibility.mjs';
import { KEYBOARD, NARROW, NARROWEST, SHORT } from './screens.mjs';

async function watch(board) {
    const [{ title, steps, puzzle }] = board.scripts;
    await board.press('Hint');
    await board.shows(puzzle.hints[0]);
    await board.press('Solution');
    const reports = await board.follow();
    steps.forEach(([move, why], at) => assert.ok(
        reports[at]?.includes(at < steps.length - 1 ? why : 'Solved in'),
        `"${title}" does not show the step "${move}"`,
    ));
    await board.shows('Following the solution does not count');
    await board.press('Replay with the rule on');
    await board.shows(puzzle.on);
}

async function watchAndPrint(visit) {
    const { page } = visit;
    for (const place of await page.locator('[data-kind=puzzle]').all()) {
        await watch(await Cluster.open(visit, place));
    }
    await checkLegibility(visit);
    await page.emulateMedia({ media: 'print' });
    const wrong = page.locator('.live .cluster:visible, [data-kind=puzzle] .live-text:not(:visible)');
    assert.equal(await wrong.count(), 0, 'in print, a board is not replaced by its text');
}

async function solveInAFile(visit) {
    const board = await Cluster.open(visit, visit.page.locator('[data-kind=puzzle]').first());
    await board.button('Hint').focus();
    await watch(board);
    await board.press('Start over');
    await board.make(...board.scripts[0].steps.map(([move]) => move));
    await board.shows('Solved in');
    assert.equal(await board.find('.uncounted').count(), 0, 'a win after "Start over" does not count');
}

async function fitAPhone(visit) {
    for (const place of await visit.page.locator('[data-kind=run], [data-kind=playground], [data-kind=demo]').all()) {
        const cluster = await Cluster.open(visit, place);
        await place.evaluate((it) => it.scrollIntoView({ behavior: 'instant' }));
        await checkTogether(visit, cluster, 'at the start');
    }
}

async function seeMenusAndRefusals(visit) {
    const cluster = await Cluster.open(visit);
    await visit.page.getByLabel('Nodes').selectOption('5');
    for (const id of [1, 2, 3, 4, 5]) {
        await cluster.pressNode(id);
        await checkInView(visit, cluster.find('.menu'), `after a press on n${id}`);
        await visit.page.keyboard.press('Escape');
    }
    await cluster.pressAtTheEdge('Write');
    await checkInView(visit, cluster.find('.verdict', 'no leader'), 'after "Write"');
}

export const checks = ({ sampled }) => [
    ...sampled('puzzle').map((name) => [name, NARROW, watchAndPrint]),
    ...sampled('run|playground|demo').map((name) => [name, SHORT, fitAPhone]),
    ['playground.html', NARROWEST, seeMenusAndRefusals],
    ['tour/copies.html', { ...KEYBOARD, isFile: true }, solveInAFile],
];
