// Checks that search finds a known chapter and that the result opens.

import { accessibilityFaults } from './accessibility.mjs';
import { settled } from './in-page.mjs';
import { listen } from './page.mjs';
import { close, nameOf, open } from '../views.mjs';

/** A chapter's title, used as the query, and the page that should be the first result. */
const KNOWN = { words: 'asynchronous storage writes', page: '09-asynchronous-storage-writes.html' };

/** Queries, each with a part of an address and the lowest rank at which it may appear. */
const RANKS = [
    // A passing mention on the page of questions must not beat a section on the subject.
    ['how do I remove a member', '#removing-a-member', 1],
    ['compaction', '14-key-value-store.html#compaction', 3],
    ['what happens when the leader crashes', '#when-the-leader-fails', 3],
    // These answers use a synonym of the query's word.
    ['holes in the log', '#catch-up', 3],
    ['can commit index go backwards', '#leader-commit', 1],
    ['dummy entry', '#no-op', 1],
];

/** The names in the paper's figures 2 and 13 that are not ordinary words. */
const FIELDS = `currentTerm votedFor commitIndex lastApplied nextIndex matchIndex leaderId
    prevLogIndex prevLogTerm leaderCommit candidateId lastLogIndex lastLogTerm voteGranted
    lastIncludedIndex lastIncludedTerm`.split(/\s+/);

/** Rejects on the page's first error, so that the caller need not wait for a timeout. */
function failure(page) {
    const failed = new Promise((_, fail) => {
        page.on('pageerror', fail);
        page.on('console', (message) => {
            if (message.type() === 'error') {
                fail(new Error(message.text()));
            }
        });
    });
    // Avoid an unhandled rejection if this rejects before it is awaited.
    failed.catch(() => {});
    return failed;
}

export async function check(browser, address, view, found) {
    const context = await open(browser, view);
    const tell = (fault) => found('search', nameOf(view), fault);
    try {
        const page = await context.newPage();
        const faults = listen(page, new URL(address).origin);
        const failed = failure(page);
        await page.goto(address);
        await page.keyboard.press('/');
        await page.keyboard.type(KNOWN.words);
        // Partial queries have results too, so wait for the header to show the full query.
        const answer = page.locator('#mdbook-searchresults-header', { hasText: KNOWN.words });
        await Promise.race([answer.waitFor(), failed]);
        const [first] = await page.locator('#mdbook-searchresults a').all();
        const target = await first?.getAttribute('href') ?? 'missing';
        if (!target.includes(KNOWN.page)) {
            tell(`the first result for "${KNOWN.words}" is ${target}, not ${KNOWN.page}`);
            return;
        }
        await page.evaluate(settled);
        faults.push(...await accessibilityFaults(page));
        await page.keyboard.press('Enter');
        await page.waitForURL((url) => url.pathname.endsWith(KNOWN.page));
        await page.locator('main mark').first().waitFor();
        faults.forEach(tell);
    } catch (error) {
        tell(`could not find and open "${KNOWN.words}": ${error.message.split('\n')[0]}`);
    } finally {
        close(context);
    }
}

/** Searches, and returns the addresses of the results. */
async function hitsFor(page, query) {
    await page.locator('#mdbook-searchbar').fill(query);
    // mdBook searches when a key is released.
    await page.keyboard.press('End');
    await page.locator('#mdbook-searchresults-header', { hasText: `'${query}'` }).waitFor();
    return page.locator('#mdbook-searchresults a')
        .evaluateAll((links) => links.map((link) => link.pathname + link.hash));
}

async function ranking(page, tell) {
    for (const [query, wanted, rank] of RANKS) {
        const hits = (await hitsFor(page, query)).slice(0, rank);
        if (!hits.some((hit) => hit.endsWith(wanted))) {
            tell(`"${query}" finds ${hits.join(', ')}, not ${wanted}`);
        }
    }
    for (const field of FIELDS) {
        if ((await hitsFor(page, field)).length === 0) {
            tell(`"${field}" finds nothing`);
        }
    }
}

async function previews(page, tell) {
    const squeeze = (text) => text.replace(/\s/g, '');
    const indexed = squeeze(await page.evaluate(() => (
        Object.values(window.search.index.documentStore.docs).map((doc) => doc.body).join()
    )));
    for (const selector of ['aside.notes', 'figure.drawing svg']) {
        const texts = (await page.locator(selector).allTextContents()).map(squeeze);
        if (texts.length === 0 || texts.includes('')) {
            tell(`the text of ${selector} is missing from the page`);
        } else if (texts.some((text) => indexed.includes(text))) {
            tell(`previews can show the text of ${selector}`);
        }
    }
}

async function highlights(page, tell) {
    const expectOnlyTerm = async (selector) => {
        await page.locator(selector).first().waitFor();
        const others = (await page.locator(selector).allTextContents()).filter((it) => !/^term/i.test(it));
        if (others.length > 0) {
            tell(`${selector} highlights ${others.length} words besides "term", such as "${others[0]}"`);
        }
    };
    await hitsFor(page, 'what is a term');
    await expectOnlyTerm('.teaser em');
    await page.keyboard.press('Enter');
    await page.waitForURL((url) => url.searchParams.has('highlight'));
    await expectOnlyTerm('main mark');
}

/** Checks the order of the results, their previews, and the words that they highlight. */
export async function checkResults(browser, address, view, found) {
    const context = await open(browser, view);
    const tell = (fault) => found('search', nameOf(view), fault);
    try {
        const page = await context.newPage();
        await page.goto(`${address}tour/log.html`);
        await page.keyboard.press('/');
        await ranking(page, tell);
        await previews(page, tell);
        await highlights(page, tell);
    } catch (error) {
        tell(error.message.split('\n')[0]);
    } finally {
        close(context);
    }
}
