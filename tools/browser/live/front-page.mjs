// Checks what a visitor meets on arrival.

import assert from 'node:assert/strict';
import { gzipSync } from 'node:zlib';
import { placeOf, settled } from '../checks/in-page.mjs';
import { ARCADE } from './answers.mjs';
import { passUntil } from './clock.mjs';
import { Cluster } from './cluster.mjs';
import { checkInView } from './legibility.mjs';
import { LAPTOP, moving, NARROWEST, SHORT, SHORTEST } from './screens.mjs';

const MOST_KB = 700;

async function crashTheLeader(visit) {
    const { page, screen } = visit;
    await page.locator('.live.ready').evaluate(() => document.fonts.ready);
    const crash = page.getByRole('button', { name: 'Crash the leader' });
    const { y, height } = await crash.boundingBox();
    const { fault } = await crash.evaluate(placeOf);
    assert.ok(!fault && y + height <= screen.height, `"Crash the leader" is not on the first screen: it ${fault ?? `ends at ${y + height}`}`);
    const cluster = await Cluster.open(visit);
    await passUntil(cluster.find('.bubble.yes', 'x = 1'), 'the cluster does not run by itself');
    await cluster.shows('A majority has stored x = 1');
    assert.ok(await cluster.find('.value', 'x = 1').count() >= 2, 'the nodes contradict the sentence');
    assert.equal(await cluster.find('.chip').count(), 0, 'terms or votes are shown before they matter');
    const leader = await cluster.nodes('leader');
    await cluster.press(crash);
    await cluster.shows('term 1', '.chip');
    assert.equal(await cluster.nodes('down'), leader, 'the leader does not crash');
    await passUntil(cluster.find('.node.leader'), 'no new leader is elected');
    await cluster.press('Write x = 2');
    await passUntil(cluster.find('.bubble.yes', 'x = 2'), 'the new leader confirms no write');
    await cluster.press(`Restart ${leader}`);
    await passUntil(cluster.find('.disc', `${leader} follower x = 2`), 'the old leader does not catch up');
}

async function seeTheCrash(visit) {
    const cluster = await Cluster.open(visit);
    await visit.page.evaluate(() => scrollTo(0, 0));
    await cluster.press('Crash the leader');
    await visit.page.evaluate(settled);
    for (const part of [cluster.find('.report'), cluster.button('Restart n1'), cluster.find('.disc')]) {
        await checkInView(visit, part, 'after the crash');
    }
}

async function seeTheFirstInstruction(visit) {
    await visit.page.locator('.advice').waitFor();
    await visit.page.evaluate(settled);
    await checkInView(visit, visit.page.locator('.advice'), 'on arrival');
}

async function readTwoBubbles(visit) {
    const board = await Cluster.open(visit);
    await board.openLink('b1.split-brain.off.isolate-1.write-1.write-1.3');
    const [bubble, node] = [await board.find('.bubble').nth(1).boundingBox(), await board.find('.disc').nth(1).boundingBox()];
    assert.ok(bubble.y + bubble.height <= node.y, "n2 covers Ada's second bubble");
}

async function findTheTour({ page, screen }) {
    await page.evaluate(settled);
    const { y, height } = await page.locator('main a[href$="tour/copies.html"]:visible').first().boundingBox();
    assert.ok(y + height <= screen.height, 'the first screen has no link to the tour');
}

async function closeTheSidebar({ page }) {
    await page.evaluate(settled);
    const box = await page.locator('#mdbook-sidebar').boundingBox();
    assert.ok(!box || box.x + box.width <= 0, 'the sidebar starts open');
}

/** Every visit also reports requests to other hosts. */
async function weigh(visit) {
    const { page } = visit;
    await Cluster.open(visit);
    await page.evaluate(settled);
    let kb = 0;
    for (const url of visit.requests.filter((it) => new URL(it).origin === new URL(page.url()).origin)) {
        kb += gzipSync(await (await page.request.get(url)).body()).length / 1000;
    }
    const figure = `The front page loads ${Math.ceil(kb)} KB of ${MOST_KB} KB with gzip, including the engine and fonts.`;
    assert.ok(kb < MOST_KB, figure);
    console.log(figure);
}

export const checks = () => [
    ['index.html', moving(LAPTOP), crashTheLeader],
    ['index.html', moving(SHORT), crashTheLeader],
    ['index.html', SHORTEST, seeTheCrash],
    [ARCADE, SHORTEST, seeTheFirstInstruction],
    [ARCADE, NARROWEST, readTwoBubbles],
    ['index.html', SHORT, findTheTour],
    ['index.html', LAPTOP, weigh],
    ...['index.html', ARCADE].map((name) => [name, LAPTOP, closeTheSidebar]),
];
