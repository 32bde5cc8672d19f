// Keyboard navigation: Tab reaches the controls, and the focus indicator is always visible.
// The arrow keys turn the page only in plain reading.

import assert from 'node:assert/strict';
import { focused, settled } from './in-page.mjs';
import { close, nameOf, open } from '../views.mjs';

/** The IDs of the controls that Tab must reach before the main content. */
const STOPS = ['sidebar-button', 'mdbook-theme-toggle', 'mdbook-search-toggle'];

/** An upper bound on the number of tab stops before the main content. */
const MOST_STOPS = 300;

export async function check(browser, address, path, view, found) {
    const context = await open(browser, view);
    const tell = (fault) => found(`keyboard navigation on ${path}`, nameOf(view), fault);
    try {
        const page = await context.newPage();
        await page.goto(address + path);
        await walkToTheText(page, tell);
        await skip(page, address + path, tell);
        await openTheContents(page, tell);
    } catch (error) {
        tell(error.message.split('\n')[0]);
    } finally {
        close(context);
    }
}

async function walkToTheText(page, tell) {
    const reached = new Set();
    for (let stop = 1; stop <= MOST_STOPS; stop += 1) {
        await page.keyboard.press('Tab');
        await page.evaluate(settled);
        const now = await page.evaluate(focused);
        if (now === null) {
            tell(`focus is lost after ${stop - 1} tab stops`);
            return;
        }
        if (!now.isVisible) {
            tell(`${now.name} has no visible focus indicator`);
        }
        if (now.inMain) {
            STOPS.filter((id) => !reached.has(id))
                .forEach((id) => tell(`the Tab key does not reach #${id}`));
            return;
        }
        reached.add(now.id);
    }
    tell(`the Tab key does not reach the main content in ${MOST_STOPS} tab stops`);
}

async function skip(page, address, tell) {
    await page.goto(address);
    await page.keyboard.press('Tab');
    const first = await page.evaluate(focused);
    if (!first?.classes.includes('skip-link')) {
        // Pressing Enter on any other link would leave the page.
        tell(`the first tab stop is ${first?.name ?? 'missing'}, not the skip link`);
        return;
    }
    await page.keyboard.press('Enter');
    await page.keyboard.press('Tab');
    const now = await page.evaluate(focused);
    if (!now?.inMain) {
        tell(`after the skip link, the next tab stop is ${now?.name ?? 'missing'}`);
    }
}

async function openTheContents(page, tell) {
    const button = page.locator('#sidebar-button');
    const state = () => button.getAttribute('aria-expanded');
    for (const key of ['Enter', ' ']) {
        const before = await state();
        await button.focus();
        await page.keyboard.press(key === ' ' ? 'Space' : key);
        const after = before === 'true' ? 'false' : 'true';
        await page.evaluate(settled);
        if (await page.locator('#mdbook-sidebar').isVisible() !== (after === 'true')) {
            const visible = after === 'true' ? 'visible' : 'hidden';
            tell(`the table of contents is not ${visible} after pressing "${key}" on its button`);
            return;
        }
        if (await state() !== after) {
            tell('the table of contents button has the wrong aria-expanded value');
        }
    }
}

/** Presses the key, and returns whether that began to load another page. */
async function turnsThePage(page, key) {
    await page.evaluate(() => {
        window.hasTurned = false;
        window.navigation.onnavigate = (event) => {
            if (!event.destination.sameDocument) {
                window.hasTurned = true;
                event.preventDefault();
            }
        };
    });
    await page.keyboard.press(key);
    await page.evaluate(settled);
    return page.evaluate(() => window.hasTurned);
}

async function expectToStay(page, where) {
    for (const key of ['ArrowLeft', 'ArrowRight']) {
        assert.ok(!await turnsThePage(page, key), `${key} turns the page ${where}`);
    }
}

async function clickBeside(page) {
    await page.mouse.click(page.viewportSize().width - 3, 100);
    assert.equal(await page.locator('main :focus').count(), 0, 'the click beside the text has hit a control');
}

async function arrowsInAListing(page, address) {
    await page.goto(`${address}15-kubernetes.html#previous`);
    await page.evaluate(settled);
    assert.ok(await turnsThePage(page, 'ArrowRight'), 'ArrowRight does not turn the page in plain reading');
    const terminal = page.locator('#previous ~ * code[tabindex]').first();
    await terminal.focus();
    await expectToStay(page, 'in a terminal that scrolls');
    await page.waitForFunction((it) => it.scrollLeft > 0, await terminal.elementHandle());
    await clickBeside(page);
    assert.ok(await turnsThePage(page, 'ArrowRight'), 'ArrowRight does not turn the page after the terminal');
}

async function arrowsInAChaptersStory(page, address) {
    await page.goto(`${address}05-three-nodes.html`);
    await page.getByRole('button', { name: 'Run and change' }).first().click();
    await page.locator('.runner .cluster').waitFor();
    await expectToStay(page, 'in a story that was just opened');
    await clickBeside(page);
    await expectToStay(page, 'after a click beside a story');
    await page.evaluate(() => scrollTo(0, 0));
    assert.ok(await turnsThePage(page, 'ArrowRight'), 'ArrowRight does not turn the page once the story is out of sight');
}

async function arrowsInTheToursStory(page, address) {
    await page.goto(`${address}tour/log.html`);
    await page.locator('.story .cluster').waitFor();
    await page.locator('.story > p').first().click({ position: { x: 1, y: 1 } });
    await expectToStay(page, "after a click on a story's text");
}

async function openAnExperiment(page, address) {
    await page.goto(`${address}teaching/experiments.html`);
    const steps = await page.locator('main h2 ~ ol > li').allTextContents();
    await page.getByRole('link', { name: 'Open the cluster' }).first().click();
    await page.locator('.cluster .play').waitFor();
    return steps;
}

async function keysBesideThePlayground(page, address) {
    await openAnExperiment(page, address);
    await clickBeside(page);
    const before = await page.locator('.cluster').textContent();
    await expectToStay(page, 'after a click beside the playground');
    assert.notEqual(await page.locator('.cluster').textContent(), before, 'the arrow keys do not step the run');
    for (const label of ['Pause', 'Play']) {
        await page.keyboard.press('p');
        assert.equal(await page.locator('.cluster .play').textContent(), label, 'P does not play and pause');
    }
}

async function experimentsNameTheMenuItems(page, address) {
    const steps = await openAnExperiment(page, address);
    const items = [];
    // A node that is isolated and down offers the opposites.
    for (const choice of ['Isolate', 'Crash', 'Restart']) {
        await page.keyboard.press('1');
        items.push(...await page.getByRole('menuitem').allTextContents());
        await page.getByRole('menuitem', { name: choice }).press('Enter');
    }
    for (const action of steps.flatMap((it) => it.match(/^\w+(?= node \d)|^\w+ \w+ value/) ?? [])) {
        assert.ok(items.some((it) => it.startsWith(action)), `an experiment says "${action}", but no menu item does`);
    }
}

async function keysInTheSearch(page, address) {
    const searchAndClose = async () => {
        await page.keyboard.press('/');
        await page.keyboard.type('quorum');
        await page.locator('#mdbook-searchresults a').first().waitFor();
        await page.keyboard.press('ArrowDown');
        const turns = await turnsThePage(page, 'ArrowRight');
        await page.keyboard.press('Escape');
        return turns;
    };
    await page.goto(`${address}05-three-nodes.html`);
    await page.evaluate(() => scrollTo(0, 5000));
    await page.evaluate(settled);
    const turns = await searchAndClose();
    await page.keyboard.press('Tab');
    const before = await page.evaluate(focused);
    assert.ok(before.inMain && await page.evaluate(() => scrollY) > 4000, `after the search, Tab leads to ${before.name}`);
    await searchAndClose();
    assert.deepEqual(await page.evaluate(focused), before, 'the search does not give the focus back');
    assert.ok(!turns, 'ArrowRight turns the page in the results');

    await page.evaluate(() => scrollTo(0, 0));
    await page.locator('#mdbook-search-toggle').click();
    await page.keyboard.press('Escape');
    await page.keyboard.press('Space');
    assert.ok(await page.locator('#mdbook-searchbar').isHidden(), 'Space opens the search again');
}

async function tabBackwards(page, address) {
    await page.goto(`${address}01-single-node-cluster.html`);
    await page.locator('.nav-wrapper a').first().focus();
    for (let stop = 0; stop < 50; stop += 1) {
        await page.keyboard.press('Shift+Tab');
        await page.evaluate(settled);
        const isCovered = await page.evaluate(() => (
            document.querySelector('main :focus')?.getBoundingClientRect().top
                < document.getElementById('mdbook-menu-bar').getBoundingClientRect().bottom - 1
        ));
        assert.ok(!isCovered, `the menu bar covers ${(await page.evaluate(focused))?.name}`);
    }
}

export function jobs(address, found) {
    const [phone, laptop] = [{ width: 375, height: 553, theme: 'light' }, { width: 1280, height: 720, theme: 'light' }];
    return [
        [arrowsInAListing, phone],
        [arrowsInAChaptersStory, laptop],
        [arrowsInTheToursStory, laptop],
        [keysBesideThePlayground, laptop],
        [keysInTheSearch, laptop],
        [tabBackwards, laptop],
        [experimentsNameTheMenuItems, laptop],
    ].map(([run, view]) => async ({ browser }) => {
        const context = await open(browser, view, { viewport: { width: view.width, height: view.height } });
        try {
            await run(await context.newPage(), address);
        } catch (error) {
            found(run.name, nameOf(view), error.message.split('\n')[0]);
        } finally {
            close(context);
        }
    });
}
