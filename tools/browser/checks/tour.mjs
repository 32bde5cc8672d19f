// Checks what surrounds the tour's text: predictions, first boards, the lecture, the handout and the search.

import assert from 'node:assert/strict';
import { settled } from './in-page.mjs';
import { LAPTOP, PHONE } from '../live/screens.mjs';
import { close, nameOf, open } from '../views.mjs';

const VIEW = { width: 1920, theme: 'light' };
const QUESTIONS = 'tour/questions.html';

/** Queries, each with a part of the address that must be among its first three results. */
const SEARCHES = [
    ['split brain', '#split-brain'],
    ['noop', '#no-op'],
    ['leaderCommit', '#leader-commit'],
    ['commit entries from previous term', 'questions.html#figure-8'],
    ['why do we need both nextIndex and matchIndex?', '#next-and-match'],
    ['is a 4 node cluster better than 3', '#cluster-size'],
    ['client sends the same command twice', '#duplicates'],
    ['does a majority mean the live servers', '#quorum'],
    ['must the leader wait for AppendEntries replies', '#waiting'],
    ['leader gets RequestVote from a candidate', '#leader-asked-to-vote'],
    // The questions must not crowd out the manual.
    ['database space exceeded', '#the-database-space-is-exceeded'],
    ['restore a backup', '#restore-a-backup'],
    ['no leader', '#there-is-no-leader'],
    ['there is no leader', '#there-is-no-leader'],
    ['request timed out', '#a-request-times-out'],
    ['slow disk', '#the-disk-is-slow'],
    ['remove member', '#removing-a-member'],
];

async function predictions(page, address, names) {
    for (const name of names) {
        await page.goto(address + name);
        const boxes = await page.locator('.predict').all();
        assert.ok(boxes.length > 0, `${name} has no prediction`);
        for (const box of boxes) {
            const answers = await box.locator('details li').allTextContents();
            const buttons = await box.getByRole('button').all();
            const shown = async () => {
                const text = await box.innerText();
                return answers.filter((answer) => text.includes(answer));
            };
            assert.equal(buttons.length, answers.length, `${name}: each choice needs an answer`);
            assert.deepEqual(await shown(), [], `${name} shows an answer before the choice`);
            for (const [index, button] of buttons.entries()) {
                await button.press('Enter');
                assert.deepEqual(await shown(), [answers[index]], `${name} explains another choice`);
            }
            assert.equal(await box.locator('.correct').count(), 1, `${name} needs one right choice`);
            await page.emulateMedia({ media: 'print' });
            assert.deepEqual(await shown(), answers, `${name} prints without its answers`);
            await page.emulateMedia({ media: 'screen' });
        }
    }
}

async function openings(page, address, names) {
    // The phone comes last, because mdBook may remember that the sidebar was closed.
    for (const { width, height } of [LAPTOP, PHONE]) {
        await page.setViewportSize({ width, height });
        for (const name of names) {
            await page.goto(address + name);
            await page.evaluate(settled);
            const top = await page.evaluate(() => document.querySelector('.live')?.getBoundingClientRect().top);
            assert.ok(top < 2 * height, `${name} has no board on its first two screens of ${width}x${height}`);
        }
    }
}

/** Plays a scene, or a puzzle's solution and its replay, with the right arrow key. */
async function playOnStage(page, place, tell) {
    const [{ title, steps, puzzle }] = JSON.parse(await place.getAttribute('data-scripts'));
    const read = async () => {
        const [text, fits] = await place.locator('.report[aria-busy=false]')
            .evaluate((it) => [it.textContent, [it, it.closest('main')].every((box) => box.scrollHeight <= box.clientHeight)]);
        if (!fits) {
            tell(new Error(`"${title}" clips its narration: ${text}`));
        }
        return text;
    };
    await read();
    if (puzzle) {
        await place.getByRole('button', { name: 'Solution' }).press('Enter');
    }
    for (const [move, why] of steps) {
        await page.keyboard.press('ArrowRight');
        assert.ok((await read()).includes(why), `the arrow key skips "${move}" in "${title}"`);
    }
    if (puzzle) {
        await place.getByRole('button', { name: 'Replay with the rule on' }).press('Enter');
        await place.getByText('The rule changes move').waitFor();
        await read();
    }
    await page.keyboard.press(puzzle ? 's' : 'ArrowRight');
}

async function lecture(page, address, names, tell) {
    await page.goto(address + names[0]);
    await page.getByRole('button', { name: 'Show as a lecture' }).click();
    await page.waitForFunction(() => document.fullscreenElement);
    const frame = await (await page.waitForSelector('.lecture-hall iframe')).contentFrame();
    const counter = frame.locator('.lecture-bar span');
    for (const name of names) {
        await frame.waitForURL((url) => url.pathname.endsWith(name));
        await frame.waitForFunction(() => document.hasFocus() && document.fonts.status === 'loaded');
        const steps = Number((await counter.textContent()).split('/')[1]);
        for (let step = 1; step <= steps; step += 1) {
            assert.equal(await counter.textContent(), `${step} / ${steps}`, `${name} skips a step`);
            await frame.locator('.on-stage[data-files]:not(.ready)').waitFor({ state: 'hidden' });
            const fits = await frame.locator('main').evaluate((main) => {
                main.querySelector('.predict.on-stage li:last-child button')?.click();
                return main.scrollHeight <= main.clientHeight;
            });
            if (!fits) {
                tell(new Error(`step ${step} of ${name} does not fit on the screen`));
            }
            const place = frame.locator('.on-stage.ready:not([data-kind=demo])');
            await (await place.count() > 0 ? playOnStage(page, place, tell) : page.keyboard.press('ArrowRight'));
        }
    }
    const [notes] = await Promise.all([page.waitForEvent('popup'), page.keyboard.press('n')]);
    await notes.getByText(await frame.locator('.notes').last().textContent()).waitFor();
    await notes.keyboard.press('ArrowLeft');
    await notes.getByText(await frame.locator('.notes').nth(-2).textContent()).waitFor();
    await frame.getByRole('button', { name: 'Leave' }).click();
    await page.waitForURL((url) => url.pathname.endsWith(names.at(-1)));
}

async function handout(page, address) {
    await page.goto(`${address}course/raft-on-one-page.html`);
    const margin = { top: '12mm', right: '12mm', bottom: '12mm', left: '12mm' };
    for (const format of ['A4', 'Letter']) {
        const pdf = await page.pdf({ format, margin });
        const sheets = pdf.toString('latin1').match(/\/Type \/Page\b/g).length;
        assert.equal(sheets, 1, `"Raft on one page" takes ${sheets} sheets of ${format}`);
    }
}

async function search(page, address) {
    await page.goto(address);
    await page.keyboard.press('/');
    for (const [query, wanted] of SEARCHES) {
        await page.locator('#mdbook-searchbar').fill(query);
        // mdBook searches when a key is released.
        await page.keyboard.press('End');
        await page.locator('#mdbook-searchresults-header', { hasText: query }).waitFor();
        const hits = await page.locator('#mdbook-searchresults a')
            .evaluateAll((links) => links.slice(0, 3).map((link) => link.pathname + link.hash));
        assert.ok(hits.some((hit) => hit.endsWith(wanted)), `"${query}" finds ${hits.join(', ')}`);
    }
}

/** The jobs for the tour. `all` lists pages in the book's order, including all of the tour's. */
export function jobs(address, all, found) {
    const names = all.filter((name) => name.startsWith('tour/') && name !== QUESTIONS);
    return [lecture, predictions, openings, handout, search].map((check) => async ({ browser }) => {
        const context = await open(browser, VIEW, { viewport: { width: VIEW.width, height: 1080 } });
        const tell = (error) => (
            found(`the tour's ${check.name}`, nameOf(VIEW), error.message.split('\n')[0])
        );
        try {
            const page = await context.newPage();
            page.on('pageerror', tell);
            await check(page, address, names, tell);
        } catch (error) {
            tell(error);
        } finally {
            close(context);
        }
    });
}
