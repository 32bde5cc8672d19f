// Checks the practice problems and the quiz sheets. tools/playground tests their keys.

import assert from 'node:assert/strict';
import { passUntil } from './clock.mjs';
import { Cluster } from './cluster.mjs';
import { checkInView, checkLegibility } from './legibility.mjs';
import { KEYBOARD, LAPTOP, NARROW, SHORTEST, moving } from './screens.mjs';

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

async function watchAHistory(visit) {
    const practice = await Cluster.open(visit);
    await practice.openLink('q1.3).');
    await practice.press(practice.find('label', 'Yes'));
    await practice.press('Check');
    await practice.press('Watch it happen');
    const winner = async () => (await practice.find('.sentence').textContent()).match(/^(n\d) wins/)?.[1] ?? '';
    while (await practice.button('Next step').count() > 0) {
        assert.equal(await practice.nodes('leader'), await winner(), 'a step shows another leader than its sentence');
        await practice.press('Next step');
    }
    await practice.shows('wins term 2', '.sentence');
    assert.equal(await practice.nodes('leader'), await winner(), 'the replay ends without its leader');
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

async function warnOfAFragilePhrase(visit) {
    const quiz = await Cluster.open(visit);
    const field = visit.page.getByLabel('Secret phrase');
    await field.fill(' ');
    await quiz.press('Make the sheets');
    await quiz.find('[role=status] .no').waitFor();
    await quiz.shows('Enter a secret phrase', '[role=status]');
    // Teachers have printed sheets from such phrases, so these two must stay apart.
    for (const [phrase, set] of [["Ada's class", '1-3808'], ['Ada’s class', '1-9858']]) {
        await field.fill(phrase);
        await quiz.press('Make the key');
        await quiz.find('[role=status]', `Set ${set}`).waitFor();
        await quiz.shows('an apostrophe', '.fragile');
    }
    for (const [phrase, cause] of [['a–b', 'a dash'], ['a  b', 'extra space'], ['a\u200bb', 'invisible']]) {
        await field.fill(phrase);
        await quiz.shows(cause, '.fragile');
    }
    await field.fill('crème\u00a0zebra 7  ');
    assert.equal(await quiz.find('.fragile').textContent(), '', 'a harmless phrase gets a warning');
}

async function fitALaptop(visit) {
    const practice = await Cluster.open(visit);
    const heading = await visit.page.locator('main h1').boundingBox();
    for (const number of [1, 7, 8, 9]) {
        await practice.openLink(`q1.${number}`);
        const [title, logs, form] = await Promise.all(['.title', '.terms', 'form'].map((it) => practice.find(it).boundingBox()));
        assert.equal(title.x, heading.x, 'the problem is not aligned with its heading');
        assert.ok(form.x >= logs.x + logs.width, 'the question is not beside the logs');
        const bottom = await practice.button('Check').evaluate((it) => it.getBoundingClientRect().bottom + scrollY);
        assert.ok(bottom <= visit.screen.height, `problem ${number} ends below the first screen, at ${bottom} px`);
    }
    await practice.press(practice.find('label', 'Yes'));
    await practice.press('Check');
    for (const part of ['.terms', '.verdict', '.picture']) {
        const { y, height } = await practice.find(part).boundingBox();
        assert.ok(y >= 0 && y + height <= visit.screen.height, `after the answer, ${part} is not on the screen`);
    }
}

async function goOnFromALongAnswer(visit) {
    const practice = await Cluster.open(visit);
    await practice.openLink('q1.5');
    await practice.press(practice.find('label').first());
    await practice.pressAtTheEdge('Check');
    await checkInView(visit, practice.find('.verdict'), 'after "Check"');
    await practice.pressAtTheEdge('Next problem');
    await checkInView(visit, practice.find(':is(.title, .terms)'), 'after "Next problem"');
}

export const checks = () => [
    ['practice.html', NARROW, loseAnElection],
    ['practice.html', moving(KEYBOARD), seeAnEntryErased],
    ['practice.html', NARROW, watchAHistory],
    ['practice.html', SHORTEST, goOnFromALongAnswer],
    ['practice.html', LAPTOP, fitALaptop],
    ['teaching/quiz.html', NARROW, warnOfAFragilePhrase],
    ['teaching/quiz.html', { ...LAPTOP, isFile: true }, printAQuiz],
];
