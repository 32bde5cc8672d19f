// Checks step-through diagrams: each control does what its label says and stays under the pointer.
//
// The page handles clicks and key presses synchronously, so nothing here waits for a response. If
// the page has not updated immediately, that is a finding.

import { drawn, placeOf } from './in-page.mjs';

/**
 * Steps through every diagram on an open page and calls `found` with each finding. With `brief`, it
 * uses only "Step forward", whose position depends on the diagram.
 */
export async function step(page, found, { brief = false } = {}) {
    const figures = page.locator('figure.stepper');
    // Diagrams of runs that the reader can continue start out collapsed.
    await page.locator('.live + details').evaluateAll((all) => all.forEach((it) => (it.open = true)));
    for (let index = 0; index < await figures.count(); index += 1) {
        const tell = (fault) => found(`diagram ${index + 1}: ${fault}`);
        try {
            await walk(page, figures.nth(index), tell, brief);
        } catch (error) {
            tell(error.message.split('\n')[0]);
        }
        // Otherwise the next diagram may scroll under the pointer, and describe the event there.
        await page.mouse.move(-1, -1);
    }
}

async function walk(page, figure, tell, brief) {
    await figure.scrollIntoViewIfNeeded();
    const says = figure.locator('.stepper-says');
    const button = (name) => figure.getByRole('button', { name, exact: true });
    const press = async (name) => {
        await page.evaluate(drawn);
        if (await button(name).count() === 0) {
            throw new Error(`there is no "${name}" button`);
        }
        const { x, y, fault } = await button(name).evaluate(placeOf);
        if (fault) {
            throw new Error(`the "${name}" button ${fault}`);
        }
        await page.mouse.click(x, y);
    };
    const last = await figure.locator('g.event').count();
    const expect = async (start, when) => {
        const said = await says.textContent();
        if (!said.startsWith(start)) {
            throw new Error(`${when}: expected "${start}…", got "${said.slice(0, 40)}…"`);
        }
    };
    const at = (number) => `${Math.min(number, last)} of ${last}:`;
    const all = `All ${last} steps`;

    await expect(all, 'initially');
    await press('Step forward');
    await expect(at(1), 'after "Step forward"');
    if (brief) {
        await pressToTheEnd(page, button('Step forward'), last);
        await expect(at(last), 'at the end');
        return;
    }
    await press('Step forward');
    await expect(at(2), 'after the second "Step forward"');
    const hidden = await figure.locator('.curtain').getAttribute('height');
    if (last > 2 && !(Number(hidden) > 0)) {
        tell('the whole diagram is already visible at step 2');
    }
    await press('Step back');
    await expect(at(1), 'after "Step back"');
    await pressToTheEnd(page, button('Step forward'), last);
    await expect(at(last), 'at the end');
    await figure.locator('.stepper-sheet').focus();
    await page.keyboard.press('ArrowLeft');
    await expect(at(Math.max(last - 1, 1)), 'after the left arrow key');
    await page.keyboard.press('ArrowRight');
    await expect(at(last), 'after the right arrow key');
    await figure.locator('input[type="range"]').fill('1');
    await expect(at(1), 'with the slider at its start');
    await figure.locator('input[type="range"]').fill(String(last));
    await expect(at(last), 'with the slider at its end');
    await page.evaluate(holdTimer);
    await press('Play');
    await expect(at(1), 'after "Play"');
    await page.evaluate(() => globalThis.beat());
    await expect(at(2), 'after one timer tick');
    await press('Pause');
    if (!await button('Play').isVisible()) {
        tell('the "Play" button is not visible after "Pause"');
    }
    await press('Show all');
    await expect(all, 'after "Show all"');
    // Hovering shows an event's description. Dispatch directly, because text may cover the event.
    await figure.locator('g.event').first().dispatchEvent('pointerover');
    await expect(at(1), 'when hovering over the first event');
}

/**
 * Runs in the page. Stubs `setInterval` so that playback advances only when `beat` is called,
 * however busy the machine is.
 */
function holdTimer() {
    globalThis.setInterval = (beat) => {
        globalThis.beat = beat;
        return 1;
    };
}

/** Checks that "Step forward" stays under the pointer from the first step to the last. */
async function pressToTheEnd(page, button, last) {
    const place = await button.evaluate(placeOf);
    let now = { step: 1, scrolled: true };
    while (now.scrolled) {
        await page.evaluate(drawn);
        now = await button.evaluate(pressOn, { ...place, step: now.step, last });
        if (now.fault) {
            throw new Error(`at step ${now.step}, ${now.fault}`);
        }
    }
}

/** Runs in the page. Clicks the button until the last step is reached or the page scrolls. */
function pressOn(button, { x, y, step, last }) {
    const before = window.scrollY;
    for (let now = step; ; now += 1) {
        const under = document.elementFromPoint(x, y);
        if (under !== button) {
            const { top, height } = button.getBoundingClientRect();
            const by = Math.round(top + height / 2 - y);
            const fault = `"Step forward" has moved by ${by} px, and <${under.localName}`
                + ` class="${under.className}"> is under the pointer`;
            return { step: now, fault };
        }
        const scrolled = window.scrollY !== before;
        if (scrolled || now === last) {
            return { step: now, scrolled };
        }
        button.click();
    }
}
