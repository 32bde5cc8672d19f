// Plays "Break Raft". Moves are entered as a reader would, so the menus must offer each of them.

import assert from 'node:assert/strict';
import { ANSWERS, ARCADE, DETOURS } from './answers.mjs';
import { pass } from './clock.mjs';
import { Cluster } from './cluster.mjs';
import { checkInView, checkLabels, checkLegibility, checkSizes, checkTogether } from './legibility.mjs';
import { KEYBOARD, LAPTOP, moving, NARROWEST, SHORT, SHORTEST } from './screens.mjs';

const NEXT_MOVE = 'Next \\(.*';

const pick = (board, puzzle) => board.press(board.find('.score button').nth(puzzle - 1));

/** Returns what a button copies. All contexts share the real clipboard, and checks run at the same time. */
export async function copied(board, button) {
    await board.page.evaluate(() => { navigator.clipboard.writeText = async (text) => { window.copied = text; }; });
    await board.press(button);
    return board.page.evaluate(() => window.copied);
}

/** The button's label may still be "Copied". */
const copiedSolution = (board) => copied(board, board.find('.copy').first().filter({ visible: true }));

export async function expectWin(board, { harm, marked, entries = 0 }) {
    await board.shows('Solved in');
    await board.shows(harm, '.verdict > p');
    assert.equal(await board.nodes('marked:has(.note:visible)'), marked, `the picture does not mark ${marked}: ${harm}`);
    assert.equal(await board.find('.logs .marked:visible').count(), entries, `the logs do not mark ${entries} entries: ${harm}`);
}

async function expectContrast(board, { replay: [move, off, on] }) {
    await board.shows(`The rule changes move ${move}.Rule off: ${off}Rule on: ${on}`);
    await board.shows('Rule on:', '.switch');
    assert.equal(await board.find('[type=range]').inputValue(), String(move), `the replay does not stop at move ${move}`);
}

async function solveAll(visit) {
    const board = await Cluster.open(visit);
    await pick(board, 1);
    for (const [at, answer] of ANSWERS.entries()) {
        const { steps, puzzle } = board.scripts[at];
        // axe is slow, and the third puzzle has every kind of mark.
        const inspect = async () => {
            await (at === 2 ? checkLegibility : checkSizes)(visit);
            await checkTogether(visit, board, `at the end of puzzle ${at + 1}`);
        };
        await board.shows(puzzle.goal, '.goal');
        await board.shows(`Rule off: ${puzzle.rule}`, '.switch');
        for (const [made, [move]] of steps.entries()) {
            await checkTogether(visit, board, `after ${made} moves of puzzle ${at + 1}`);
            await board.shows(puzzle.coaching[made] ?? '');
            await board.make(move);
        }
        await expectWin(board, answer);
        await board.shows(`${at + 1} of ${ANSWERS.length} solved`, '.score');
        await inspect();
        await board.press('Replay with the rule on');
        await expectContrast(board, answer);
        await inspect();
        await board.follow();
        await board.shows(answer.replay[0] < steps.length ? 'No harm done.' : 'The rule changes');
        assert.equal(await copiedSolution(board), `${visit.page.url().split('#')[0]}#${answer.link}`);
        assert.equal(await visit.page.locator('.finale').isVisible(), at === ANSWERS.length - 1, 'the closing word comes at the wrong time');
        await board.press(at < ANSWERS.length - 1 ? 'Next puzzle' : 'Finish');
    }
    assert.equal(await visit.page.locator('.finale:focus').count(), 1, '"Finish" does not lead to the closing word');
    const share = visit.page.locator('.finale button');
    assert.match(await copied(board, share), /all seven puzzles, in 48 moves\. .*break-raft\.html$/);
}

async function takeDetours(visit) {
    const board = await Cluster.open(visit);
    for (const detour of DETOURS) {
        await pick(board, detour.puzzle);
        await board.press('Start over');
        await board.make(...detour.moves.split(', '));
        if (detour.report) {
            await board.shows(detour.report);
        } else {
            await expectWin(board, detour);
            await board.press('Replay with the rule on');
            await expectContrast(board, detour);
        }
    }
    await board.shows(`3 of ${ANSWERS.length} solved`, '.score');
}

async function keepTheScore(visit) {
    const board = await Cluster.open(visit);
    await board.press('Solution');
    await board.follow();
    await expectWin(board, ANSWERS[0]);
    await board.shows(`0 of ${ANSWERS.length} solved`, '.score');
    await pick(board, 2);
    await board.make(...board.scripts[1].steps.map(([move]) => move));
    await pick(board, 3);
    await visit.page.reload();
    await Cluster.open(visit);
    await board.shows(`1 of ${ANSWERS.length} solved`, '.score');
    await visit.page.keyboard.press('ArrowRight');
    await pick(board, 2);
    assert.ok((await copiedSolution(board)).endsWith(ANSWERS[1].link), 'a reload loses the winning moves');
}

async function earnAWin(visit) {
    const board = await Cluster.open(visit);
    const solve = (at) => board.make(...board.scripts[at].steps.map(([move]) => move));
    const shortcuts = [
        ['Following the solution', () => board.press('Solution').then(() => solve(0))],
        ['Opening a link', () => board.openLink(ANSWERS[1].link)],
    ];
    for (const [at, [cause, take]] of shortcuts.entries()) {
        await take();
        await board.shows(`${at} of ${ANSWERS.length} solved`, '.score');
        await board.shows(`${cause} does not count as your win. Press "Start over"`, '.won');
        await checkInView(visit, board.find('.won').or(board.button('Start over')), `after "${cause}"`);
        await board.press('Start over');
        await solve(at);
        await board.shows(`${at + 1} of ${ANSWERS.length} solved`, '.score');
        assert.equal(await board.find('.uncounted').count(), 0, 'a win that counts says that it does not');
    }
    await visit.page.reload();
    await (await Cluster.open(visit)).shows('Solved in');
    assert.equal(await board.find('.uncounted').count(), 0, 'a reload disowns a win');
}

async function seeWhatButtonsReveal(visit) {
    const board = await Cluster.open(visit);
    // Texts are longest on the narrowest screen. Otherwise, the first three puzzles have every layout.
    for (const { title, steps, puzzle } of board.scripts.slice(0, visit.screen === NARROWEST ? undefined : 3)) {
        for (const label of [...puzzle.hints.map(() => 'Hint'), 'Solution', ...steps.map(() => NEXT_MOVE), 'Replay with the rule on']) {
            const when = `after "${await board.pressAtTheEdge(label)}" in "${title}"`;
            await checkInView(visit, board.find('.report > :first-child'), when);
            await checkLabels(visit, board, when);
        }
        await board.pressAtTheEdge('Next puzzle');
        await checkInView(visit, board.find('.task'), `after "Next puzzle" in "${title}"`);
    }
}

/** The verdict comes at the end of an animation, and needs more room than the narration. */
async function seeALateVerdict(visit) {
    const board = await Cluster.open(visit);
    await board.press('Solution');
    for (let left = board.scripts[0].steps.length; left > 0; left -= 1) {
        await board.pressAtTheEdge(NEXT_MOVE);
    }
    await pass(visit.page, 20_000);
    await checkInView(visit, board.find('.won'), 'after the last move');
}

async function animateAReplay(visit) {
    const board = await Cluster.open(visit);
    await board.make(...board.scripts[0].steps.map(([move]) => move));
    // A reader may leave before the animation ends.
    await board.shows(`1 of ${ANSWERS.length} solved`, '.score');
    await pass(visit.page, 20_000);
    await expectWin(board, ANSWERS[0]);
    await board.press('Replay with the rule on');
    assert.equal(await pass(visit.page, 20_000), 0, 'the replay does not come to rest');
    await expectContrast(board, ANSWERS[0]);
}

export const checks = () => [
    [ARCADE, SHORT, solveAll],
    [ARCADE, KEYBOARD, solveAll],
    [ARCADE, LAPTOP, takeDetours],
    [ARCADE, LAPTOP, keepTheScore],
    [ARCADE, SHORTEST, earnAWin],
    ...[SHORTEST, NARROWEST].map((screen) => [ARCADE, screen, seeWhatButtonsReveal]),
    [ARCADE, moving(NARROWEST), seeALateVerdict],
    [ARCADE, moving(LAPTOP), animateAReplay],
];
