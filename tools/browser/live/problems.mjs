// Checks the practice problems and the quiz sheets. tools/playground tests their keys.

import assert from 'node:assert/strict';
import { passUntil } from './clock.mjs';
import { Cluster } from './cluster.mjs';
import { checkLegibility } from './legibility.mjs';
import { KEYBOARD, LAPTOP, NARROW, moving } from './screens.mjs';

async function loseAnElection(visit) {
    const practice = await Cluster.open(visit);
    assert.equal(await practice.find(':is(.picture, .marked, [title], .verdict)').count(), 0, 'the question shows more than logs');
    for (const node of ['n1', 'n2']) {
        await practice.press(practice.find('label', node));
    }
    await practice.press('Check');
    await practice.shows('Did you go by length?', '.verdict');
    await practice.find('.picture').scrollIntoViewIfNeeded();
    await practice.find('.sentence', 'With only its own vote, it loses.').waitFor();
    assert.equal(await practice.nodes('leader'), '', 'the wrong candidate wins');
    await practice.press('Watch n1');
    assert.equal(await practice.nodes('leader'), 'n1', 'the right candidate loses');
    await checkLegibility(visit);
    await practice.press('Next problem');
    await visit.inFreshContext(visit.page.url(), async (other) => (await Cluster.open(other)).shows('Problem 2', '.title'));
    await practice.openLink('q2.7');
    await practice.shows('The link does not work', '.verdict');
}

async function seeAnEntryErased(visit) {
    const practice = await Cluster.open(visit);
    await practice.openLink('q1.5');
    await practice.find('input').first().focus();
    for (const key of ['ArrowRight', 'ArrowRight', 'ArrowRight', 'Enter']) {
        await visit.page.keyboard.press(key);
    }
    await practice.shows('Did you count copies?', '.verdict');
    await practice.press('Watch n2');
    await passUntil(practice.find('.deleted'), 'no entry is seen to go');
}

async function printAQuiz(visit) {
    const { page, requests } = visit;
    const quiz = await Cluster.open(visit);
    const make = async (phrase, count, what) => {
        await page.getByLabel('Secret phrase').fill(phrase);
        await page.getByLabel('Sheets', { exact: true }).fill(count);
        await quiz.press(`Make the ${what}`);
        await quiz.find('[role=status]:not(:empty, :has(progress))').waitFor();
        return page.locator('.printout').textContent();
    };
    const sheets = await make('crème zebra', '3', 'sheets');
    // `cargo problems --sheets 3` gives this set too.
    await quiz.shows('Set 1-0940', '[role=status]');
    for (const format of ['A4', 'Letter']) {
        const pdf = await page.pdf({ format, margin: { top: '12mm', right: '12mm', bottom: '12mm', left: '12mm' } });
        assert.equal(pdf.toString('latin1').match(/\/Type \/Page\b/g).length, 3, `a sheet is not one page of ${format}`);
    }
    await checkLegibility(visit);
    assert.ok((await make(' cre\u0300me zebra\u00a0', '4', 'sheets')).startsWith(sheets), 'the same phrase gives other sheets');
    assert.ok(!sheets.includes('(E4)') && (await make('crème zebra', '3', 'key')).includes('(E4)'), 'the key is not separate');
    const kept = await page.evaluate(() => JSON.stringify([location, localStorage, sessionStorage, document.documentElement.outerHTML]));
    assert.ok(!(kept + requests).includes('zebra'), 'the phrase leaves its field');
    assert.equal(await make('crème zebra', '501', 'sheets'), '', 'a refusal leaves something to print');
    await quiz.shows('from 1 to 500', '[role=status]');
}

export const checks = () => [
    ['practice.html', NARROW, loseAnElection],
    ['practice.html', moving(KEYBOARD), seeAnEntryErased],
    ['teaching/quiz.html', { ...LAPTOP, isFile: true }, printAQuiz],
];
