// Plays the tour's scenes, puzzles and tricks.

import assert from 'node:assert/strict';
import { Cluster } from './cluster.mjs';
import { checkLegibility } from './legibility.mjs';
import { KEYBOARD, LAPTOP, NARROW } from './screens.mjs';

async function watch(board) {
    const [{ title, steps, puzzle }] = board.scripts;
    if (puzzle) {
        await board.press('Hint');
        await board.shows(puzzle.hints[0]);
        await board.press('Solution');
    }
    const reports = await board.follow();
    steps.forEach(([move, why], at) => assert.ok(reports[at]?.includes(why), `"${title}" does not show the step "${move}"`));
    if (puzzle) {
        await board.shows('Broken in');
        await board.press('Replay with the rule on');
        await board.shows(puzzle.on);
    }
}

async function watchAndPrint(visit) {
    const { page } = visit;
    for (const place of await page.locator('[data-kind=scene], [data-kind=puzzle]').all()) {
        await watch(await Cluster.open(visit, place));
    }
    await checkLegibility(visit);
    await page.emulateMedia({ media: 'print' });
    const wrong = page.locator('.cluster:visible, .live-text:not(:visible)');
    assert.equal(await wrong.count(), 0, 'in print, a board is not replaced by its text');
}

async function solveInAFile(visit) {
    const board = await Cluster.open(visit, visit.page.locator('[data-kind=puzzle]').first());
    await board.button('Hint').focus();
    await watch(board);
    await board.press('Start over');
    await board.make(...board.scripts[0].steps.map(([move]) => move));
    await board.shows('Broken in');
}

async function tryEveryTrick(visit) {
    const board = await Cluster.open(visit);
    const tricks = board.scripts.slice(1);
    assert.equal(tricks.length, 7, 'the board does not offer seven tricks');
    for (const { title, steps, puzzle } of tricks) {
        await board.find('select').selectOption({ label: title });
        const reports = await board.follow();
        assert.equal(await board.find('.verdict.good').count(), 1, `the trick "${title}" does not fail`);
        assert.equal(reports.length, steps.length, `the trick "${title}" stops early`);
        assert.ok(reports.some((it) => it.includes(puzzle.on)), `the board does not say why "${title}" fails`);
    }
}

export const checks = ({ sampled }) => [
    ...sampled('scene|puzzle').map((name) => [name, NARROW, watchAndPrint]),
    ['tour/copies.html', { ...KEYBOARD, isFile: true }, solveInAFile],
    ['tour/safety.html', LAPTOP, tryEveryTrick],
];
