// Exercises the playground as readers would: with a mouse, with only the keyboard, on a narrow
// phone, with reduced motion, from an invalid link, and without its WebAssembly module.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { accessibilityFaults } from './accessibility.mjs';
import { partsOutside, settled } from './in-page.mjs';
import { listen } from './page.mjs';
import { close, nameOf, open, THEMES } from '../views.mjs';

const PAGE = 'playground.html';
const [DAY, NIGHT] = THEMES;
const DESK = { width: 1280, theme: DAY };
/** The viewport of the narrowest phones in use. */
const NARROW = { width: 360, theme: NIGHT };

/** Enough steps to elect a leader, even if the first election has no winner. */
const MOST_STEPS = 100;

/** Whether the site was built with the playground. */
export function isIn(folder) {
    try {
        return readFileSync(join(folder, PAGE), 'utf8').includes('data-files=');
    } catch {
        return false;
    }
}

/** Drives the playground on a page. Each check below acts out one thing that a reader does. */
class Playground {
    constructor(page) {
        this.page = page;
        this.root = page.locator('.live-cluster');
        this.notice = this.root.locator('.notice');
        this.leader = this.root.locator('.node.leader');
    }

    button(name) {
        return this.root.getByRole('button', { name, exact: true });
    }

    /** Starts the playground and pauses it. With reduced motion, each step renders immediately. */
    async start() {
        await this.page.getByRole('button', { name: 'Start', exact: true }).click();
        await this.button('Pause').click();
    }

    /** A node's number key opens its menu, where the first item is "Stop". */
    async stopNodeOne() {
        await this.page.keyboard.press('1');
        await this.page.keyboard.press('Enter');
    }

    /** Steps until there is exactly one leader, and returns its name. */
    async nextLeader(step) {
        for (let count = 0; count < MOST_STEPS; count += 1) {
            if (await this.leader.count() === 1) {
                return (await this.leader.locator('.name').textContent()).trim();
            }
            await step();
        }
        throw new Error(`there is no leader after ${MOST_STEPS} steps`);
    }
}

async function stopTheLeader({ playground, page, tell }) {
    const loaded = [];
    page.on('request', (request) => loaded.push(new URL(request.url()).pathname));
    await page.reload();
    await page.evaluate(settled);
    // The playground's files have their own folder.
    loaded.filter((path) => /\/playground-\w+\//.test(path))
        .forEach((path) => tell(`${path} is loaded before the playground is started`));
    await playground.start();
    const step = () => playground.button('Step').click();
    const first = await playground.nextLeader(step);
    await playground.leader.click();
    await page.getByRole('menuitem', { name: 'Stop', exact: true }).click();
    const second = await playground.nextLeader(step);
    if (first === second) {
        tell(`${first} is still the leader after it was stopped`);
        return;
    }
    (await accessibilityFaults(page)).forEach(tell);
    await playground.button('Back').click();
    await playground.button('Undo').click();
}

async function useOnlyTheKeyboard({ playground, page, tell }) {
    const start = page.getByRole('button', { name: 'Start', exact: true });
    await start.focus();
    await page.keyboard.press('Enter');
    await playground.button('Pause').waitFor();
    await page.keyboard.press('p');
    await playground.button('Play').waitFor();
    const first = await playground.nextLeader(() => page.keyboard.press('ArrowRight'));
    // The leader's number key opens its menu, where the first item is "Stop".
    await page.keyboard.press(first.slice(1));
    await page.keyboard.press('Enter');
    const second = await playground.nextLeader(() => page.keyboard.press('ArrowRight'));
    if (first === second) {
        tell(`${first} is still the leader after it was stopped with the keyboard`);
    }
    if (!page.url().includes(PAGE)) {
        tell('an arrow key navigates to another page');
    }
    for (const key of ['Enter', ' ']) {
        await playground.leader.focus();
        await page.keyboard.press(key);
        if (!await playground.root.getByRole('menu').isVisible()) {
            tell(`pressing "${key}" does not open the node's menu`);
        }
        await page.keyboard.press('Escape');
    }
}

/** If the focused element is disabled or removed, the next arrow key makes mdBook change pages. */
async function keepTheFocus({ playground, page, tell }) {
    await playground.start();
    const hasFocus = () => playground.root.evaluate((it) => it.contains(document.activeElement));
    await playground.stopNodeOne();
    await playground.button('Undo').click();
    await page.evaluate(settled);
    if (!await hasFocus()) {
        tell('focus is lost after the last "Undo"');
    }
    const message = playground.root.locator('.message');
    for (let count = 0; count < MOST_STEPS && await message.count() === 0; count += 1) {
        await playground.button('Step').click();
    }
    const isOnMessage = () => page.evaluate(() => document.activeElement.matches('.message'));
    await page.keyboard.press('m');
    if (!await isOnMessage()) {
        tell('pressing "m" does not focus a message');
        return;
    }
    for (let count = 0; count < MOST_STEPS && await hasFocus(); count += 1) {
        if (!await isOnMessage()) {
            return;
        }
        await page.keyboard.press('ArrowRight');
    }
    tell('focus is lost when the focused message is delivered');
}

/** Simulates a panic, after which every call to that WebAssembly instance fails. */
async function surviveAPanic({ playground, page, tell }) {
    await page.addInitScript(() => {
        const { instantiate, Instance } = WebAssembly;
        const fragile = ({ exports }) => {
            let isDead = false;
            const call = (...request) => {
                isDead ||= window.panics;
                window.panics = false;
                if (isDead) {
                    throw new WebAssembly.RuntimeError('unreachable');
                }
                return exports.call(...request);
            };
            return { exports: { ...exports, call } };
        };
        WebAssembly.instantiate = async (...module) => fragile(await instantiate(...module));
        WebAssembly.Instance = function Fragile(...module) {
            return fragile(new Instance(...module));
        };
    });
    await page.reload();
    await playground.start();
    await playground.stopNodeOne();
    await page.evaluate(() => { window.panics = true; });
    await playground.button('Step').click();
    await playground.notice.filter({ hasText: 'The engine crashed' }).waitFor();
    await playground.button('Step').click();
    if (await playground.notice.textContent() !== '') {
        tell('the engine does not recover from the panic');
    }
    if (await playground.root.locator('.node.down').count() !== 1) {
        tell('the run is not restored after the panic');
    }
}

async function openAHugeLink({ playground, page }) {
    await page.goto(`${page.url()}#p1.${'A'.repeat(1 << 20)}`);
    await playground.notice.filter({ hasText: 'This link is too long.' }).waitFor();
}

async function fitOnAPhone({ playground, page, tell }) {
    await playground.start();
    await playground.root.getByLabel('Nodes').selectOption('7');
    await playground.button('Pause').click();
    await playground.nextLeader(() => playground.button('Step').click());
    (await page.evaluate(partsOutside)).forEach(tell);
    (await accessibilityFaults(page)).forEach(tell);
}

async function avoidMotion({ playground, page, tell }) {
    await playground.start();
    await playground.nextLeader(() => playground.button('Step').click());
    await playground.button('Play').click();
    await page.locator('.message').first().waitFor();
    const places = await page.evaluate(async () => {
        const message = document.querySelector('.message');
        const seen = new Set();
        for (let frame = 0; frame < 10; frame += 1) {
            seen.add(message.style.transform);
            await new Promise((drawn) => { requestAnimationFrame(drawn); });
        }
        return seen.size;
    });
    // The simulation may advance one step during these frames.
    if (places > 2) {
        tell('messages are animated despite prefers-reduced-motion');
    }
}

async function openAWrongLink({ playground, page, tell }) {
    await page.goto(`${page.url()}#p1.wrong`);
    await playground.notice.filter({ hasText: 'This link does not work.' }).waitFor();
    if (!await playground.button('Play').isVisible()) {
        tell('the "Play" button is not visible after opening an invalid link');
    }
}

async function openARightLink({ playground, page, tell }) {
    await playground.start();
    const leader = await playground.nextLeader(() => playground.button('Step').click());
    await playground.button('Write').click();
    await page.reload();
    await playground.button('Play from the start').waitFor();
    const again = await playground.leader.locator('.name').textContent();
    if (again.trim() !== leader) {
        tell(`after a reload, the leader is ${again}, not ${leader}`);
    }
}

/** Two runs can have logs with the same indexes and terms, but different commands. */
async function redrawTheLogs({ playground, page, tell }) {
    await playground.start();
    await playground.nextLeader(() => playground.button('Step').click());
    await playground.button('Write').click();
    await page.reload();
    await playground.button('Play from the start').waitFor();
    // Change a command in the table, then reopen the same link to get logs of the same shape.
    const commands = playground.root.locator('.logs .entry > span');
    await commands.first().evaluate((command) => { command.textContent = 'stale'; });
    await page.evaluate(() => { window.dispatchEvent(new HashChangeEvent('hashchange')); });
    if (await commands.filter({ hasText: 'stale' }).count() > 0) {
        tell("the logs still show the previous run's commands after opening a link");
    }
}

async function keepTheAddress({ playground, page, tell }) {
    await playground.start();
    const before = page.url();
    await playground.stopNodeOne();
    await playground.button('Undo').click();
    if (page.url() !== before) {
        tell('the URL still contains an action that was undone');
    }
    const undone = page.url();
    await playground.button('New cluster').click();
    if (page.url() === undone) {
        tell('the URL does not change after "New cluster"');
    }
}

async function missTheModule({ page }) {
    await page.route('**/*.wasm', (route) => route.abort());
    await page.getByRole('button', { name: 'Start', exact: true }).click();
    await page.getByText('The playground could not be loaded.').waitFor();
}

async function lackWebAssembly({ page, tell }) {
    await page.addInitScript(() => { delete window.WebAssembly; });
    await page.reload();
    await page.getByText('needs WebAssembly').waitFor();
    if (await page.locator('.live-start').count() > 0) {
        tell('the start button is shown although WebAssembly is unavailable');
    }
}

/** On a chapter page, switches from the diagram to the playground and back. */
async function continueARun({ playground, page, tell }) {
    const start = page.getByRole('button', { name: 'Play with this cluster', exact: true }).first();
    const diagrams = page.locator('.live figure');
    const before = await diagrams.count();
    await start.click();
    await playground.button('Step').click();
    if (await diagrams.count() !== before - 1) {
        tell('the playground does not replace the diagram');
    }
    if (await playground.notice.textContent() !== '') {
        tell(`the run does not open: ${await playground.notice.textContent()}`);
    }
    (await page.evaluate(partsOutside)).forEach(tell);
    await playground.button('Back to the diagram').click();
    if (await diagrams.count() !== before) {
        tell('the diagram is not restored');
    }
}

const CHECKS = [
    ['stop the leader', DESK, stopTheLeader],
    ['stop the leader', NARROW, stopTheLeader],
    ['keyboard only', DESK, useOnlyTheKeyboard],
    ['seven nodes', NARROW, fitOnAPhone],
    ['seven nodes', { ...NARROW, theme: DAY }, fitOnAPhone],
    ['focus', DESK, keepTheFocus],
    ['reduced motion', DESK, avoidMotion],
    ['panic', DESK, surviveAPanic],
    ['oversized link', DESK, openAHugeLink],
    ['invalid link', DESK, openAWrongLink],
    ['valid link', DESK, openARightLink],
    ['logs of a new run', DESK, redrawTheLogs],
    ['URL', DESK, keepTheAddress],
    ['no module', DESK, missTheModule],
    ['no WebAssembly', DESK, lackWebAssembly],
];

/** The pages that show the diagram of a run with a button to continue it. */
export function withRun(folder, names) {
    const run = /<div class="live" data-files="[^"]*" data-link=/;
    return names.filter((name) => run.test(readFileSync(join(folder, name), 'utf8')));
}

/** One job per page in `names`, which continues the first run on that page. */
export function runJobs(address, names, found) {
    return names.map((name) => job(address, name, [name, NARROW, continueARun], found));
}

/** One job for each check, or just for the checks named `only` if it is given. */
export function jobs(address, found, only) {
    const wanted = CHECKS.filter(([name]) => only === undefined || name === only);
    return wanted.map((check) => job(address, PAGE, check, found));
}

function job(address, path, [name, view, check], found) {
    return async ({ browser }) => {
        const context = await open(browser, view);
        const tell = (fault) => found(`the playground, ${name}`, nameOf(view), fault);
        try {
            const page = await context.newPage();
            const faults = listen(page, new URL(address).origin);
            await page.goto(address + path);
            await check({ playground: new Playground(page), page, tell });
            if (check !== missTheModule) {
                // A reload can abort a pending favicon request.
                faults.filter((fault) => !fault.includes('/favicon')).forEach(tell);
            }
        } catch (error) {
            tell(error.message.split('\n')[0]);
        } finally {
            close(context);
        }
    };
}
