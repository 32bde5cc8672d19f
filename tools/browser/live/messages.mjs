// Reads, delivers, drops, holds and repeats single messages.

import assert from 'node:assert/strict';
import { ARCADE } from './answers.mjs';
import { pass, passUntil } from './clock.mjs';
import { Cluster } from './cluster.mjs';
import { checkLegibility } from './legibility.mjs';
import { KEYBOARD, moving, PHONE } from './screens.mjs';

const message = (board, words) => board.find(`.message:not(.lost)[title*="${words}"]`);

async function decideFates(visit) {
    const board = await Cluster.open(visit);
    const request = message(board, 'RequestVote from n1 to n2');
    const answer = message(board, 'RequestVoteResponse from n2 to n1');
    const expect = async (when, ...counts) => {
        const seen = [await request.count(), await answer.count()];
        assert.deepEqual(seen, counts, `after ${when}, there are ${seen[0]} requests and ${seen[1]} answers`);
        await board.shows(counts[1] > 0 ? 'term 2voted n1' : 'term 1', '.node:nth-child(2) .chips');
    };
    await board.press(board.find('[title="Forget a vote"]'));
    await board.make('timeout 1');
    for (const [fate, ...counts] of [[/^Deliver/, 0, 1], [/^Drop/, 0, 0], [/^Repeat/, 1, 1]]) {
        await board.press(request);
        await board.choose(fate);
        await expect(fate, ...counts);
        assert.equal(await message(board, 'from n1 to n3').count(), 1, `${fate} affects another message`);
        await board.press('Undo');
    }
    await board.press(request);
    await board.shows('Vote for me.', '.menu');
    await checkLegibility(visit);
    await board.choose('Hold');
    await board.make('deliver/1', 'crash 2', 'restart 2');
    await expect('holding it through a crash', 1, 0);
    await board.press(request);
    await board.choose(/^Deliver/);
    await expect('delivering a held message', 0, 1);
}

async function catchInFlight(visit) {
    const { page } = visit;
    const board = await Cluster.open(visit);
    const append = message(board, 'AppendEntries from n1 to n2');
    await board.press(board.find('[title="Read the past"]'));
    await board.make('write 1');
    await passUntil(append, 'a write sends no message', 100);
    assert.ok(await pass(page, 300) > 0, 'the move is not animated');
    await board.press(append);
    await pass(page, 10_000);
    assert.equal(await append.count(), 1, 'a message flies on while its menu is open');
    await board.choose('Drop');
    await board.make('deliver/1');
    await pass(page, 10_000);
    const holders = await board.find('.logs tr', 'x=2').locator('th').allTextContents();
    assert.deepEqual(holders, ['n1', 'n3'], `after the message to n2 is dropped, ${holders} have its entry`);
}

export const checks = () => [
    [ARCADE, PHONE, decideFates],
    [ARCADE, KEYBOARD, decideFates],
    [ARCADE, moving(PHONE), catchInFlight],
];
