// Checks what surrounds the tour's text: predictions, first boards, the lecture and the handout.

import assert from 'node:assert/strict';
import { settled } from './in-page.mjs';
import { LAPTOP, PHONE } from '../live/screens.mjs';
import { close, nameOf, open } from '../views.mjs';

const VIEW = { width: 1920, theme: 'light' };
const QUESTIONS = 'tour/questions.html';
const HANDOUT = 'course/raft-on-one-page.html';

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

/** Shows a puzzle's solution and its replay. */
async function playOnStage(place, tell) {
    const [{ title, steps }] = JSON.parse(await place.getAttribute('data-scripts'));
    for (const name of ['Solution', ...steps.map(() => 'Next'), 'Replay with the rule on']) {
        await place.getByRole('button', { name: new RegExp(`^${name}`) }).press('Enter');
        const [text, fits] = await place.locator('.report[aria-busy=false]')
            .evaluate((it) => [it.textContent, [it, it.closest('main')].every((box) => box.scrollHeight <= box.clientHeight)]);
        if (!fits) {
            tell(new Error(`"${title}" clips its narration: ${text}`));
        }
    }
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
            if (await place.count() > 0) {
                await playOnStage(place, tell);
            }
            await page.keyboard.press('ArrowRight');
        }
    }
    const [notes] = await Promise.all([page.waitForEvent('popup'), page.keyboard.press('n')]);
    await notes.getByText(await frame.locator('.notes').last().textContent()).waitFor();
    await notes.keyboard.press('ArrowLeft');
    await notes.getByText(await frame.locator('.notes').nth(-2).textContent()).waitFor();
    await frame.getByRole('button', { name: 'Leave' }).click();
    await page.waitForURL((url) => url.pathname.endsWith(names.at(-1)));
}

/** Presses keys while a page has mdBook's script, but not yet the lecture's. */
async function hurriedLecture(page, address, names) {
    await page.goto(address + names[0]);
    let gate;
    await page.route(/\/lecture[^/]*\.js/, (route) => (gate ? gate.resolve(route) : route.continue()));
    const whileLoading = async (begin, keys) => {
        gate = Promise.withResolvers();
        await begin();
        const route = await gate.promise;
        gate = null;
        await page.frames().at(-1).waitForFunction(() => document.getElementById('sidebar-button'));
        // A click hands the keys to the new page for a moment.
        const isIgnored = await page.frames().at(-1).evaluate(() => (
            document.body.dispatchEvent(new KeyboardEvent('keydown', { key: 'ArrowRight', bubbles: true, cancelable: true }))
        ));
        assert.ok(isIgnored, 'mdBook takes a key in a page that is loading');
        for (const key of keys) {
            await page.keyboard.press(key);
        }
        await route.continue().catch(() => {});
    };
    const expectStep = async (name, step) => {
        const frame = page.frames().at(-1);
        await frame.waitForFunction(() => document.hasFocus() && document.readyState === 'complete');
        assert.match(frame.url(), new RegExp(`${name}\\?lecture=`), 'a key leads out of the lecture');
        await frame.locator('.lecture-bar span').getByText(step).waitFor();
    };
    const press = (key, times) => async () => {
        for (let count = 0; count < times; count += 1) {
            await page.keyboard.press(key);
        }
    };
    await whileLoading(() => page.getByRole('button', { name: 'Show as a lecture' }).click(), ['ArrowRight', 'ArrowRight']);
    await expectStep(names[0], /^3 \//);
    const steps = Number((await page.frames().at(-1).locator('.lecture-bar span').textContent()).split('/')[1]);
    await whileLoading(press('ArrowRight', steps - 1), ['ArrowRight', 'PageDown', 's', 'ArrowLeft']);
    await expectStep(names[1], /^3 \//);
    await whileLoading(press('ArrowLeft', 3), ['Escape']);
    await page.waitForURL((url) => url.pathname.endsWith(names[1]));
}

async function handout(page, address) {
    await page.goto(address + HANDOUT);
    const margin = { top: '12mm', right: '12mm', bottom: '12mm', left: '12mm' };
    for (const format of ['A4', 'Letter']) {
        const pdf = await page.pdf({ format, margin });
        const sheets = pdf.toString('latin1').match(/\/Type \/Page\b/g).length;
        assert.equal(sheets, 1, `"Raft on one page" takes ${sheets} sheets of ${format}`);
    }
}

/** The jobs for the tour. `all` lists pages in the book's order, including all of the tour's. */
export function jobs(address, all, found) {
    const names = all.filter((name) => name.startsWith('tour/') && name !== QUESTIONS);
    return [lecture, hurriedLecture, predictions, openings, handout].map((check) => Object.assign(async ({ browser }) => {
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
    }, { page: check === handout ? HANDOUT : 'tour/' }));
}
