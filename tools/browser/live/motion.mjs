// Checks clusters whose clocks run: when they move, when they rest, and what their timers lead to.

import assert from 'node:assert/strict';
import { installClock, pass, passUntil } from './clock.mjs';
import { Cluster, draw, drawAll } from './cluster.mjs';
import { LAPTOP, moving } from './screens.mjs';

const ELECTIONS = 'tour/elections.html';

const openRunning = (visit) => Cluster.open(visit, visit.page.locator('[data-kind=demo], [data-kind=playground]').last());

async function restOutOfSight(visit) {
    const { page } = visit;
    await drawAll(page);
    const cluster = await openRunning(visit);
    assert.ok(await pass(page, 500) > 0, 'the cluster does not run by itself');
    await page.evaluate(() => scrollTo({ top: document.documentElement.scrollHeight, behavior: 'instant' }));
    assert.equal(await pass(page, 500), 0, 'a cluster that is out of sight requests animation frames');
    await draw(cluster.place);
    assert.ok(await pass(page, 500) > 0, 'the cluster does not continue when it is back in sight');
    await cluster.press('Pause');
    assert.equal(await pass(page, 500), 0, 'a paused cluster requests animation frames');
}

async function reduceMotion(visit) {
    const cluster = await openRunning(visit);
    assert.equal(await pass(visit.page, 500), 0, 'the cluster does not start paused despite prefers-reduced-motion');
    await cluster.press('Play');
    await passUntil(cluster.find('.message'), '"Play" does not start the cluster');
    const message = await cluster.find('.message').first().elementHandle();
    const places = new Set();
    for (let frame = 0; frame < 5; frame += 1) {
        places.add(await message.evaluate((it) => it.style.transform));
        await pass(visit.page, 100);
    }
    assert.equal(places.size, 1, 'messages are animated despite prefers-reduced-motion');
}

reduceMotion.prepare = ({ page }) => page.addInitScript(installClock);

async function spreadTheTimeouts(visit) {
    const cluster = await openRunning(visit);
    const leader = cluster.find('.node.leader');
    await cluster.shows('exactly', '.spread');
    await passUntil(cluster.find('.chips', 'term 5').or(leader), 'the terms do not rise', 1000);
    assert.equal(await leader.count(), 0, 'a leader is elected without a spread');
    await cluster.find('.spread input').press('End');
    await passUntil(leader, 'no leader is elected with a spread');
}

export const checks = () => [
    ...['index.html', 'playground.html', ELECTIONS].flatMap((name) => [
        [name, moving(LAPTOP), restOutOfSight],
        [name, LAPTOP, reduceMotion],
    ]),
    [ELECTIONS, moving(LAPTOP), spreadTheTimeouts],
];
