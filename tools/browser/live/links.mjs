// Opens links to games (`b1`) and to runs of the playground (`p1`).

import assert from 'node:assert/strict';
import { ANSWERS, ARCADE } from './answers.mjs';
import { Cluster } from './cluster.mjs';
import { copied, expectWin } from './puzzles.mjs';
import { LAPTOP } from './screens.mjs';

/** Releases have handed out such links, so this one must keep its meaning. */
const RELEASED = 'p1.AweQDAAAAAAAAvAVAAADAADyAQIDAAAAAA';
const MARKUP = '<img/src=x/onerror=alert(1)>';
const [{ link: WON }] = ANSWERS;

const BAD_GAMES = [
    [WON.replace('join', 'jion'), ''],
    [WON.replace('write-1', 'write-9'), ''],
    [WON.replace('b1', 'b2'), 'damaged'],
    [WON.slice(0, WON.indexOf('.read')), 'incomplete'],
    [`b1.split-brain.off.${'heal.'.repeat(900)}900`, ''],
    [`b1.split-brain.off.${'A'.repeat(1 << 20)}`, 'too long'],
    [`b1.split-brain.off.${MARKUP}.1`, 'damaged'],
    [`b1.${MARKUP}.off.0`, 'no such board'],
];

const BAD_RUNS = [
    ['p1.wrong', ''],
    [RELEASED.slice(0, 20), 'incomplete'],
    [`p1.${'A'.repeat(1 << 20)}`, 'too long'],
    [`p1.${MARKUP}`, 'damaged'],
];

async function openHandedInLinks(visit) {
    const board = await Cluster.open(visit);
    for (const answer of ANSWERS) {
        await board.openLink(answer.link);
        await expectWin(board, answer);
    }
    await board.shows(`0 of ${ANSWERS.length} solved`, '.score');
}

async function openBadLinks(visit) {
    const cluster = await Cluster.open(visit);
    for (const [link, reason] of cluster.scripts ? BAD_GAMES : BAD_RUNS) {
        await cluster.openLink(link);
        const said = (await cluster.find('.verdict:visible').allTextContents()).join();
        const isApt = said.includes('link does not work.') && said.includes(reason) && said.length < 200;
        if (!isApt) {
            visit.tell(`the link ${link.slice(0, 60)} gets the message "${said.slice(0, 250)}"`);
        }
        assert.equal(await cluster.find('img').count(), 0, 'text from a link becomes markup');
        await cluster.press(cluster.scripts ? 'Hint' : 'Step');
    }
}

async function openAReleasedLink({ page, inFreshContext }) {
    await inFreshContext(`${page.url()}#${RELEASED}`, async (visit) => {
        await visit.page.waitForURL(/playground\.html#/);
        const cluster = await Cluster.open(visit);
        await cluster.shows('Tick 15.5', '.clock');
        await cluster.shows('term 2', '.chips');
        assert.equal(await cluster.nodes('down'), 'n2', 'the link opens another run');
        // The redirection aborts the front page's requests.
        visit.faults.push(...visit.faults.splice(0).filter((fault) => !fault.endsWith(' failed')));
    });
}

async function openLinksThatEndASentence(visit) {
    const cluster = await Cluster.open(visit);
    for (const ending of ['.', ')', ',', ').']) {
        await cluster.openLink((cluster.scripts ? WON : RELEASED) + ending);
        await (cluster.scripts ? expectWin(cluster, ANSWERS[0]) : cluster.shows('Tick 15.5', '.clock'));
    }
}

async function copyALink(visit) {
    const last = (it) => Cluster.open(it, it.page.locator('.live').last());
    const state = (it) => it.find(':is(.node, .message, .logs, .clock, .switch)').allTextContents();
    const cluster = await last(visit);
    if (cluster.scripts) {
        await cluster.press(cluster.find('[type=checkbox]'));
        await cluster.make('isolate 3', 'join 4 3', 'write 1');
        await cluster.press(cluster.find('.message:not(.lost)'));
        await cluster.choose('Hold');
    } else {
        await cluster.make('timeout 1', 'Step', 'Step', 'isolate 2', 'Step');
    }
    await visit.inFreshContext(await copied(cluster, 'Copy link'), async (other) => {
        assert.deepEqual(await state(await last(other)), await state(cluster), 'the copied link shows another state');
    });
}

export const checks = () => [
    [ARCADE, LAPTOP, openHandedInLinks],
    ...[ARCADE, 'playground.html'].map((name) => [name, LAPTOP, openBadLinks]),
    ...[ARCADE, 'playground.html'].map((name) => [name, LAPTOP, openLinksThatEndASentence]),
    ...[ARCADE, 'playground.html', 'tour/copies.html'].map((name) => [name, LAPTOP, copyALink]),
    ...['playground.html', 'index.html'].map((name) => [name, LAPTOP, openAReleasedLink]),
];
