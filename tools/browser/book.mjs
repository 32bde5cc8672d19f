// Lists the pages of a built site and the jobs that check them.

import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import * as beside from './checks/beside.mjs';
import * as keyboard from './checks/keyboard.mjs';
import * as languages from './checks/languages.mjs';
import * as listings from './checks/listings.mjs';
import * as pages from './checks/page.mjs';
import * as place from './checks/place.mjs';
import * as plain from './checks/plain.mjs';
import * as reading from './checks/reading.mjs';
import * as search from './checks/search.mjs';
import * as tables from './checks/tables.mjs';
import * as tour from './checks/tour.mjs';
import * as typesetting from './checks/typesetting.mjs';
import * as live from './live/jobs.mjs';
import { THEMES, WIDTHS } from './views.mjs';

/**
 * Page paths relative to the site root: those in toc.html, the table of contents that mdBook writes
 * for browsers without JavaScript, plus the two that it omits.
 */
export function pagesOf(folder) {
    const contents = readFileSync(join(folder, 'toc.html'), 'utf8');
    const listed = [...contents.matchAll(/<a href="([^"#]+)"/g)].map((link) => link[1]);
    return [...new Set([...listed, 'index.html', '404.html'])];
}

/** The text of the page's main heading, or the page's path if it has none. */
function titleOf(folder, name) {
    const heading = /<main>.*?<h1[^>]*>(.*?)<\/h1>/s.exec(readFileSync(join(folder, name), 'utf8'));
    return heading?.[1].replace(/<[^>]*>/g, '').trim() ?? name;
}

/** The pages that have a step-through diagram. */
export function withDiagram(folder, names) {
    const hasOne = (name) => readFileSync(join(folder, name), 'utf8')
        .includes('<figure class="stepper"');
    return names.filter(hasOne);
}

/** The pages of each part that .ci/suites.toml checks separately. The first match counts. */
export const PARTS = {
    chapters: /^\d\d-/,
    labs: /^labs\//,
    tour: /^(tour\/|(index|introduction|break-raft|playground|practice)\.html)/,
    rest: /^/,
};

/** The part that has this page. A check of the whole site has no page, and belongs to the rest. */
export const partOf = (page = '') => Object.keys(PARTS).find((part) => PARTS[part].test(page));

/** Whether a job for `page`, which may be a folder, opens one of the `changed` pages. */
export const opensAny = (page, changed) => changed.some((name) => (
    name.startsWith(page) || (page === 'index.html' && name === 'introduction.html')
));

/** These checks of live clusters follow a link to another page, so they check the whole site. */
const LEAVES_ITS_PAGE = /, (followALinkToAStory|openAReleasedLink|copyALink)$|safety\.html, openReleasedLinks$/;

/** A job with a page must open no other: CI does not repeat it when another page changes. */
const forPage = (page, job) => Object.assign(job, { page });

/**
 * All jobs for a site, with the slow ones first. Each job takes a `Windows`. `found` is called with
 * each finding, and `loaded` with each page's initial load size in bytes. `only` limits the checks
 * of single pages to those that it names, if any, and keeps the checks of the whole site.
 */
export function jobs(folder, address, wanted, found, loaded, only = []) {
    const all = pagesOf(folder).filter((name) => name.includes(wanted));
    const names = all.filter((name) => only.length === 0 || only.includes(name));
    const diagrams = withDiagram(folder, names);
    const [phone, desk] = WIDTHS.map((width, index) => ({ width, theme: THEMES[index] }));
    // Pages open in the dark theme on the phone and the light theme on the desktop, then switch.
    const screens = WIDTHS.map((width, index) => ({
        width,
        themes: [...THEMES.slice(1 - index), ...THEMES.slice(0, 1 - index)],
    }));
    // Shared elements are checked only on the first page, one per folder, and one with a diagram.
    const inFull = new Set([...new Map(names.map((name) => [dirname(name), name])).values(),
        names[0], diagrams[0]]);
    const each = names.flatMap((name) => screens.map((screen) => forPage(name, async (windows) => {
        const brief = !inFull.has(name);
        loaded(name, await pages.check(windows, address, name, { ...screen, brief }, found));
    })));
    const some = [...diagrams, ...names.slice(0, 1)];
    const unscripted = [...new Set(some)].map((name) => forPage(name, ({ browser }) => (
        plain.check(browser, address, name, found)
    )));
    const list = [...each, ...unscripted];
    if (wanted === '') {
        const own = all.filter((name) => name !== '404.html');
        const titles = own.map((name) => titleOf(folder, name));
        list.unshift(...[phone, desk].flatMap((view) => [
            ({ browser }) => beside.printed(browser, address, titles, view, found),
            ({ browser }) => search.check(browser, address, view, found),
            ({ browser }) => keyboard.check(browser, address, 'index.html', view, found),
            ({ browser }) => beside.missing(browser, address, view, found),
        ]));
        list.push(({ browser }) => beside.download(browser, address, phone, found));
        list.push(({ browser }) => listings.check(browser, address, found));
        list.push(({ browser }) => search.checkResults(browser, address, desk, found));
        list.push(({ browser }) => search.checkFolds(browser, address, phone, found));
        list.push(({ browser }) => search.checkFailure(browser, address, phone, found));
        list.push(...keyboard.jobs(address, found), ...reading.jobs(address, found));
    }
    if (wanted === '' || wanted === 'tour') {
        list.push(...tour.jobs(address, all, found));
    }
    if (wanted === '' || wanted === 'course') {
        list.push(...languages.jobs(folder, address, found).map((job) => forPage('course/', job)));
    }
    if (wanted === '' || wanted === 'index') {
        list.push(...place.jobs(folder, address, found));
    }
    if (names.includes(typesetting.PAGE)) {
        list.push(...typesetting.jobs(address, found).map((job) => forPage(typesetting.PAGE, job)));
    }
    list.push(...tables.jobs(address, all, found));
    list.push(...live.jobs(folder, address, all, names, found)
        .map((job) => (LEAVES_ITS_PAGE.test(job.title) ? forPage(undefined, job) : job)));
    return { list, ofPages: [...each, ...unscripted], names, diagrams };
}
