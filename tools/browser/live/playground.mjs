// Exercises the playground, and the runs that chapters let readers continue.

import assert from 'node:assert/strict';
import { settled } from '../checks/in-page.mjs';
import { Cluster } from './cluster.mjs';
import { checkLegibility, checkSizes } from './legibility.mjs';
import { KEYBOARD, LAPTOP, NARROW, PHONE } from './screens.mjs';

const PAGE = 'playground.html';

/** Enough steps to elect a leader, even if the first election has no winner. */
const MOST_STEPS = 100;

/** Steps with the arrow key until a part of the picture appears. */
async function stepTo(cluster, look) {
    await cluster.press('Step');
    for (let count = 0; await cluster.find(`.${look}`).count() === 0; count += 1) {
        assert.ok(count < MOST_STEPS, `there is no ${look} after ${MOST_STEPS} steps`);
        await cluster.page.keyboard.press('ArrowRight');
    }
}

async function stopTheLeader(visit) {
    const cluster = await Cluster.open(visit);
    await cluster.button('Play').focus();
    await stepTo(cluster, 'leader');
    const first = await cluster.nodes('leader');
    await cluster.make(`crash ${first.slice(1)}`);
    await stepTo(cluster, 'leader');
    assert.notEqual(await cluster.nodes('leader'), first, `${first} is still the leader after it was stopped`);
    assert.ok(visit.page.url().includes(PAGE), 'an arrow key navigates to another page');
    await checkLegibility(visit);
    await cluster.make('Back', 'Undo');
}

async function useShortcuts(visit) {
    const cluster = await Cluster.open(visit);
    for (const key of ['Enter', 'Space']) {
        await cluster.find('.disc').first().press(key);
        await cluster.shows('Crash', '.menu');
        await visit.page.keyboard.press('Escape');
    }
    for (const label of ['Pause', 'Play']) {
        await visit.page.keyboard.press('p');
        await cluster.shows(label, '.play');
    }
}

/** If the focused element is disabled or removed, the next arrow key makes mdBook change pages. */
async function keepTheFocus(visit) {
    const { page } = visit;
    const cluster = await Cluster.open(visit);
    await cluster.make('crash 1', 'Undo');
    await page.evaluate(settled);
    assert.ok(await cluster.hasFocus(), 'focus is lost after the last "Undo"');
    await stepTo(cluster, 'message');
    await page.keyboard.press('m');
    const focused = cluster.find('.message:focus');
    assert.equal(await focused.count(), 1, 'pressing "m" does not focus a message');
    for (let count = 0; await focused.count() > 0; count += 1) {
        assert.ok(count < MOST_STEPS, 'the focused message is never delivered');
        await page.keyboard.press('ArrowRight');
    }
    assert.ok(await cluster.hasFocus(), 'focus is lost when the focused message is delivered');
}

async function fitSevenNodes(visit) {
    const cluster = await Cluster.open(visit);
    await cluster.place.getByLabel('Nodes').selectOption('7');
    await stepTo(cluster, 'leader');
    await checkLegibility(visit);
}

async function keepTheAddress(visit) {
    const { page } = visit;
    const cluster = await Cluster.open(visit);
    await stepTo(cluster, 'leader');
    const address = () => page.evaluate(() => location.href);
    const [leader, before] = [await cluster.nodes('leader'), await address()];
    await cluster.make('crash 1', 'Undo');
    assert.equal(await address(), before, 'the URL still contains an action that was undone');
    await cluster.press('Write');
    await page.reload();
    await Cluster.open(visit);
    assert.equal(await cluster.nodes('leader'), leader, `after a reload, the leader is not ${leader}`);
    const reloaded = await address();
    await cluster.press('New cluster');
    assert.notEqual(await address(), reloaded, 'the URL does not change after "New cluster"');
}

async function keepTheRunAfterAJump(visit) {
    const { page } = visit;
    const cluster = await Cluster.open(visit);
    const jumpTo = async (name) => {
        const jump = await page.evaluateHandle(() => ({ done: new Promise((done) => addEventListener('hashchange', () => done())) }));
        await cluster.press(page.locator('main').getByRole('link', { name }));
        await jump.evaluate((it) => it.done);
    };
    await jumpTo('Share a run');
    assert.ok(page.url().endsWith('#share-a-run'), 'an untouched cluster replaces the link to a section');
    await stepTo(cluster, 'leader');
    const state = () => cluster.find(':is(.node, .logs, .clock)').allTextContents();
    const before = await state();
    await jumpTo('Keys');
    await page.reload();
    await Cluster.open(visit);
    assert.deepEqual(await state(), before, 'a jump to a heading and a reload lose the run');
}

/** Two runs can have logs with the same indexes and terms, but different commands. */
async function redrawTheLogs(visit) {
    const cluster = await Cluster.open(visit);
    await stepTo(cluster, 'rows .committed');
    await cluster.press('Write');
    const written = await visit.page.evaluate(() => location.hash);
    await cluster.make('Undo', 'Remove 3');
    await cluster.shows('−n3', '.logs');
    await cluster.openLink(written);
    await cluster.shows('x=1', '.logs');
}

/** These pages have a figure of their own in place of the run's diagram. */
const WITHOUT_DIAGRAM = /10-taking-new-members|11-membership/;

async function continueRuns(visit) {
    const diagrams = WITHOUT_DIAGRAM.test(visit.page.url()) ? 0 : 1;
    for (const place of await visit.page.locator('[data-kind=run]').all()) {
        const cluster = await Cluster.open(visit, place);
        const [notice, start] = [await cluster.find('.verdict').textContent(), await cluster.find('.clock').textContent()];
        assert.equal(notice, '', `the run does not open: ${notice}`);
        const before = await place.textContent();
        await cluster.press('Step');
        assert.notEqual(await place.textContent(), before, 'the run does not continue');
        await checkSizes(visit);
        await cluster.press('Start over');
        await cluster.shows(start, '.clock');
        assert.equal(await place.locator('+ details figure').count(), diagrams, `the run should have ${diagrams} diagram(s)`);
    }
}

export const checks = ({ sampled }) => [
    ...[LAPTOP, NARROW, KEYBOARD].map((screen) => [PAGE, screen, stopTheLeader]),
    ...[NARROW, PHONE].map((screen) => [PAGE, screen, fitSevenNodes]),
    ...[useShortcuts, keepTheFocus, keepTheAddress, redrawTheLogs].map((check) => [PAGE, LAPTOP, check]),
    [PAGE, PHONE, keepTheRunAfterAJump],
    ...sampled('run').map((name) => [name, NARROW, continueRuns]),
];
