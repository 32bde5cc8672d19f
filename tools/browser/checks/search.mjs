// Checks what search finds, in which order, and that a result opens, even inside a fold.

import { accessibilityFaults } from './accessibility.mjs';
import { settled } from './in-page.mjs';
import { listen } from './page.mjs';
import { close, nameOf, open } from '../views.mjs';

/** A chapter's title, used as the query, and the page that should be the first result. */
const KNOWN = { words: 'asynchronous storage writes', page: '09-asynchronous-storage-writes.html' };

/** Queries, each with a part of an address and the lowest rank at which it may appear. */
const RANKS = [
    ['split brain', '#split-brain', 3],
    ['noop', '#no-op', 3],
    ['prevote', '#pre-vote', 3],
    ['leaderCommit', '#leader-commit', 3],
    ['what is raft used for', '#what-is-raft', 1],
    ['commit entries from previous term', 'questions.html#figure-8', 3],
    ['why do we need both nextIndex and matchIndex?', '#next-and-match', 3],
    ['is a 4 node cluster better than 3', '#cluster-size', 3],
    ["leader's log", '#truncate', 3],
    ['max nodes', '#replication-factor', 3],
    ['replication factor', '#replication-factor', 3],
    ['client sends the same command twice', '#duplicates', 3],
    ['does a majority mean the live servers', '#quorum', 3],
    ['must the leader wait for AppendEntries replies', '#waiting', 3],
    ['leader gets RequestVote from a candidate', '#leader-asked-to-vote', 3],
    ['are dead nodes removed automatically', '#dead-nodes', 3],
    ['use raft only for leader election', '#election-only', 3],
    ['validate before proposing or when applying', '#validation', 1],
    ['where to validate commands', '#validation', 3],
    ['does my database need its own WAL', '#second-wal', 1],
    ['do the servers need equal election timeouts', '#same-timeout', 3],
    ['do followers take snapshots on their own', '#own-snapshots', 3],
    // The questions must not crowd out the chapters and the manual.
    ['write ahead log', '12-write-ahead-log.html#12--the-write-ahead-log', 3],
    ['how do I remove a member', '#removing-a-member', 2],
    ['remove member', '#removing-a-member', 3],
    ['database space exceeded', '#the-database-space-is-exceeded', 3],
    ['restore a backup', '#restore-a-backup', 3],
    ['no leader', '#there-is-no-leader', 3],
    ['there is no leader', '#there-is-no-leader', 3],
    ['request timed out', '#a-request-times-out', 3],
    ['slow disk', '#the-disk-is-slow', 3],
    ['compaction', '14-history.html#compaction', 3],
    ['what happens when the leader crashes', '#when-the-leader-fails', 3],
    ['install Rust', 'set-up.html#set-up', 3],
    ['main path', 'set-up.html#main-path', 3],
    // These answers use a synonym of the query's word.
    ['holes in the log', '#gaps', 3],
    ['can commit index go backwards', '#leader-commit', 1],
    ['dummy entry', '#no-op', 2],
    // A type that only a listing names, a flag, and an error message.
    ['TcpListener', '10-separate-processes.html#the-event-loop', 3],
    ['--snapshot-count', 'flags.html#row-snapshot-count-n-etcd-snapshot-count', 1],
    ['--cert-file', 'flags.html#row-cert-file-file-etcd-cert-file', 1],
    ['RawNode', '01-single-node-cluster.html#start-a-node', 3],
    ['Database already open. Cannot acquire lock.', '#the-file-or-the-folder-is-in-use', 1],
];

/** A word that this page has in a listing, and that no page has in its prose. */
const UNINDEXED = { word: 'to_le_bytes', page: '10-separate-processes.html' };

/** The names in the paper's figures 2 and 13 that are not ordinary words. */
const FIELDS = `currentTerm votedFor commitIndex lastApplied nextIndex matchIndex leaderId
    prevLogIndex prevLogTerm leaderCommit candidateId lastLogIndex lastLogTerm voteGranted
    lastIncludedIndex lastIncludedTerm`.split(/\s+/);

/** Queries that must have the same results. */
const ALIKE = [
    ["leader's lease", 'leader’s lease'],
    ["can't commit", 'can’t commit', 'cannot commit'],
    ["doesn't elect", 'doesn’t elect', 'does not elect'],
    ["it's a majority", 'it is a majority'],
    ["we'll crash and you've lost it", 'we will crash and you have lost it'],
];

/** A page with an answer, and a page with a prediction of the tour's kind. */
const FOLDS = [
    { name: '01-single-node-cluster.html', selector: 'details.answer > p' },
    { name: 'tour/commit.html', selector: '.predict > details li' },
];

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
        // The address has the query, so mdBook loads the index before the page's own scripts.
        await page.route('**/stepper*.js', async (route) => {
            await page.waitForFunction(() => window.search?.doc_urls);
            await route.continue();
        });
        await page.goBack();
        await Promise.race([answer.waitFor(), failed]);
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

async function listings(page, address, tell) {
    const source = await page.request.get(address + UNINDEXED.page);
    if (!(await source.text()).includes(UNINDEXED.word)) {
        tell(`${UNINDEXED.page} no longer has "${UNINDEXED.word}"; choose another word`);
    }
    const hits = await hitsFor(page, UNINDEXED.word);
    if (hits.length > 0) {
        tell(`"${UNINDEXED.word}" finds the listing in ${hits[0]}`);
    }
}

async function previews(page, tell) {
    const squeeze = (text) => text.replace(/\s/g, '');
    const indexed = squeeze(await page.evaluate(() => (
        window.search.index.passages.map((passage) => passage.body).join()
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

async function apostrophes(page, tell) {
    for (const [first, ...others] of ALIKE) {
        const wanted = (await hitsFor(page, first)).join();
        for (const other of others) {
            if (wanted === '' || (await hitsFor(page, other)).join() !== wanted) {
                tell(`"${other}" does not find the same as "${first}"`);
            }
        }
    }
    for (const query of ["etcd's clients", 'etcd’s clients']) {
        await hitsFor(page, query);
        const marked = page.locator('.teaser em', { hasText: 'etcd’s' });
        if (await marked.count() === 0) {
            tell(`no preview for "${query}" highlights "etcd’s"`);
        }
        const result = await page.context().newPage();
        await result.goto(await page.locator('#mdbook-searchresults a[href*="15-etcd-clients"]').first().evaluate((it) => it.href));
        if (await result.locator('main mark', { hasText: 'etcd’s' }).count() === 0) {
            tell(`the page for "${query}" does not highlight "etcd’s"`);
        }
        await result.close();
    }
}

async function typingWithoutPause(page, tell) {
    await page.keyboard.press('/');
    await hitsFor(page, 'split brain');
    // No timer fires from here on, so the reader never pauses, however slow this machine is.
    await page.evaluate(() => { window.setTimeout = () => 0; });
    await page.locator('#mdbook-searchbar').clear();
    await page.keyboard.type(KNOWN.words);
    if ((await page.locator('#mdbook-searchresults-header').textContent()).includes(KNOWN.words)) {
        tell('search does not wait for a pause in typing');
    }
    await page.keyboard.press('Enter');
    await page.waitForURL((url) => url.searchParams.has('highlight'));
    if (!page.url().includes(KNOWN.page)) {
        tell(`Enter opens a result of the previous query: ${page.url()}`);
    }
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
        await listings(page, address, tell);
        await previews(page, tell);
        await apostrophes(page, tell);
        await highlights(page, tell);
        await typingWithoutPause(page, tell);
    } catch (error) {
        tell(error.message.split('\n')[0]);
    } finally {
        close(context);
    }
}

/** Runs in the page. */
function sectionOf(element) {
    const headings = [...document.querySelectorAll('main :is(h1, h2, h3)')];
    const { id, textContent } = headings.findLast((it) => it.compareDocumentPosition(element) & Node.DOCUMENT_POSITION_FOLLOWING);
    return { id, title: textContent };
}

/** Runs in the page. */
function isInView(element) {
    const { top, bottom } = element.getBoundingClientRect();
    return element.checkVisibility() && bottom > 0 && top < innerHeight;
}

async function hitInFold(page, address, { name, selector }, tell) {
    await page.goto(address + name);
    const folded = page.locator(selector).last();
    const { id, title } = await folded.evaluate(sectionOf);
    const opened = page.locator('main details[open]');
    const follow = async (query) => {
        await page.keyboard.press('/');
        await hitsFor(page, query);
        await page.locator(`#mdbook-searchresults a[href*="${name}"][href$="#${id}"]`).click();
        await page.waitForURL((url) => url.searchParams.has('highlight'));
        await page.evaluate(settled);
    };
    const phrase = (await folded.textContent()).split(/\s+/).slice(0, 12).join(' ');
    await follow(phrase);
    if (!await folded.evaluate(isInView) || await opened.count() !== 1) {
        tell(`"${phrase}" does not open just its fold in ${name}, and show it`);
    }
    // A fold may have the highlighted word too, but the hit is the heading.
    await page.goto(`${address}${name}?${new URLSearchParams({ highlight: 'the', query: title })}#${id}`);
    if (await opened.count() > 0) {
        tell(`"${title}" gives away an answer in ${name}`);
    }
}

async function linkIntoFold(page, address, tell) {
    await page.goto(address + FOLDS[0].name);
    const folded = page.locator(FOLDS[0].selector).last();
    // Chromium would open the fold by itself for a real link, which not every browser does.
    await folded.evaluate((it) => {
        it.id = 'folded';
        history.replaceState(null, '', '#folded');
        dispatchEvent(new Event('hashchange'));
    });
    if (!await folded.evaluate(isInView)) {
        tell('a link into a fold does not open it');
    }
}

/** Checks that a search or a link opens the fold that it leads into, and no other. */
export async function checkFolds(browser, address, view, found) {
    const context = await open(browser, view);
    const tell = (fault) => found('search', nameOf(view), fault);
    try {
        const page = await context.newPage();
        for (const fold of FOLDS) {
            await hitInFold(page, address, fold, tell);
        }
        await linkIntoFold(page, address, tell);
    } catch (error) {
        tell(error.message.split('\n')[0]);
    } finally {
        close(context);
    }
}

/** Checks that the search says when its index does not load, and that it tries again. */
export async function checkFailure(browser, address, view, found) {
    const context = await open(browser, view);
    const tell = (fault) => found('search', nameOf(view), fault);
    try {
        const page = await context.newPage();
        const expectNotice = async (when) => {
            await page.evaluate(settled);
            if (!await page.getByText('could not be loaded').isVisible() || await page.locator('#fa-spin').isVisible()) {
                throw new Error(`the search does not say that its index ${when}`);
            }
        };
        const isIndex = (url) => url.pathname.includes('/searchindex');
        const results = page.locator('#mdbook-searchresults-header', { hasText: 'quorum' });

        // A page's load event waits for the index that its address asks for.
        await page.route(isIndex, (route) => route.abort(), { times: 1 });
        await page.goto(`${address}set-up.html?search=quorum`);
        await expectNotice('is blocked');
        (await accessibilityFaults(page)).forEach(tell);
        await page.getByRole('button', { name: 'Try again' }).click();
        await results.waitFor();
        if (await page.getByText('could not be loaded').isVisible()) {
            tell('the notice stays after the index has loaded');
        }

        await page.route(isIndex, (route) => route.fulfill({ body: '(() => {' }), { times: 1 });
        await page.goto(`${address}set-up.html`);
        await Promise.all([page.waitForEvent('pageerror'), page.locator('#mdbook-search-toggle').click()]);
        await expectNotice('was cut short');
        await page.keyboard.type('quorum');
        await results.waitFor();
    } catch (error) {
        tell(error.message.split('\n')[0]);
    } finally {
        close(context);
    }
}
