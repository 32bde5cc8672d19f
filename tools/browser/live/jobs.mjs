// Turns the checks of live clusters into jobs.
//
// Each module lists its checks as `[path, screen, check]`. A check gets a visit to that page, and
// reports a fault with `tell` or by throwing. Its `prepare`, if any, runs before the page loads.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { listen } from '../checks/page.mjs';
import { close, nameOf, open } from '../views.mjs';
import * as addresses from './address.mjs';
import * as boards from './boards.mjs';
import { installClock } from './clock.mjs';
import * as comparison from './comparison.mjs';
import * as editor from './editor.mjs';
import * as frontPage from './front-page.mjs';
import * as layout from './layout.mjs';
import * as links from './links.mjs';
import * as loading from './loading.mjs';
import * as messages from './messages.mjs';
import * as motion from './motion.mjs';
import * as playground from './playground.mjs';
import * as problems from './problems.mjs';
import * as puzzles from './puzzles.mjs';
import * as runner from './runner.mjs';
import * as stories from './stories.mjs';

const MODULES = [puzzles, stories, runner, editor, problems, boards, links, addresses, messages, frontPage, motion, playground, loading, comparison, layout];

/** Runs in the page. New clusters then get the same seeds in every run. */
function seedRandom() {
    let state = 20_140_519;
    Math.random = () => (state = state * 48_271 % 2_147_483_647) / 2_147_483_647;
}

async function run(browser, url, screen, check, tell) {
    const { width, height, input, isMoving } = screen;
    const context = await open(browser, screen, {
        viewport: { width, height },
        hasTouch: input === 'touch',
        isMobile: input === 'touch',
        reducedMotion: isMoving ? 'no-preference' : 'reduce',
    });
    let faults = [];
    try {
        const page = await context.newPage();
        faults = listen(page, new URL(url).origin);
        await page.addInitScript(seedRandom);
        if (isMoving) {
            await page.addInitScript(installClock);
        }
        const inFreshContext = (link, next) => run(browser, link, screen, next, tell);
        const visit = { page, screen, tell, faults, requests: [], inFreshContext };
        page.on('request', (request) => visit.requests.push(request.url()));
        const prepared = await check.prepare?.(visit);
        await page.goto(url);
        await check(visit, prepared);
    } catch (error) {
        tell(error.message.split('\n')[0]);
    } finally {
        // A reload can abort a pending favicon request.
        faults.filter((fault) => !fault.includes('/favicon')).forEach(tell);
        close(context);
    }
}

/**
 * The jobs for those of `all` pages that have a live cluster. Checks that repeat on many pages are
 * limited to `sample`. Each job has a `title`, which also begins its findings.
 */
export function jobs(folder, address, all, sample, found) {
    const has = (kind) => (name) => (
        new RegExp(`data-files=[^>]*data-kind="(${kind})`).test(readFileSync(join(folder, name), 'utf8'))
    );
    const live = all.filter(has(''));
    const pages = (kind = '') => live.filter(has(kind));
    const sampled = (kind) => pages(kind).filter((name) => sample.includes(name));
    const withStories = all.filter((name) => /^\d/.test(name) && readFileSync(join(folder, name), 'utf8').includes('class="runner"'));
    const checks = MODULES.flatMap((module) => module.checks({ pages, sampled, withStories }));
    return checks.filter(([path]) => [...live, ...withStories].includes(path)).map(([path, screen, check]) => {
        const title = `${path}, ${check.name}`;
        const url = screen.isFile ? pathToFileURL(join(folder, path)).href : address + path;
        const tell = (fault) => found(title, nameOf(screen), fault);
        return Object.assign(({ browser }) => run(browser, url, screen, check, tell), { title, page: path });
    });
}
