// Checks the stories that run in the chapters. tools/stories compares their module with `cargo test`.

import assert from 'node:assert/strict';
import { gzipSync } from 'node:zlib';
import { accessibilityFaults, colourFaults } from '../checks/accessibility.mjs';
import { pass, passUntil } from './clock.mjs';
import { Cluster } from './cluster.mjs';
import { KEYBOARD, LAPTOP, moving, NARROW, PHONE, SHORT } from './screens.mjs';

const PAGE = '05-three-nodes.html';
const MAX_DOWNLOAD = 300_000;
const SMALL_LAPTOP = { ...LAPTOP, width: 1280, height: 720 };

/** The stories that break a promise, and what their verdicts say. */
const BROKEN = {
    'a_split_brain': 'two leaders in one term',
    'two_majorities-without-the-rule': 'a committed entry is lost',
    'a_crashed_voter-with-the-bug': 'two leaders in one term',
    'a_lost_write-with-the-bug': 'a committed entry is lost',
};

export async function openStory({ page, screen }, id) {
    const place = page.locator(`[data-story="${id}"]`);
    await place.locator('> button').evaluate((it) => it.ariaExpanded === 'true' || (it.focus(), it.click()));
    await place.locator('.result .verdict p').first().waitFor();
    return Object.assign(new Cluster(), { page, place, input: screen.input, field: place.locator('textarea') });
}

async function assertOnScreen(place, ...parts) {
    for (const part of parts) {
        const { y, height } = await place.locator(part).boundingBox();
        assert.ok(y >= 0 && y + height <= place.page().viewportSize().height + 1, `${part} is not on the screen, but at ${y}`);
    }
}

/** Runs in the page. Asks the module directly. */
async function printedByModule({ dataset: { files, story } }) {
    const { loadEngine } = await import(`./${files}engine.js`);
    const ask = await loadEngine(new URL(`${files}stories.wasm`, location.href));
    return ask({ story, text: ask({ story }).text }).steps.flatMap((it) => it.printed);
}

async function runEveryStory(visit) {
    for (const id of await visit.page.locator('.runner').evaluateAll((all) => all.map((it) => it.dataset.story))) {
        const story = await openStory(visit, id);
        await assertOnScreen(story.place, '.editor', '.main', '.picture');
        const { y } = await story.find('.main').boundingBox();
        await story.press('Run');
        assert.ok(Math.abs((await story.find('.main').boundingBox()).y - y) < 20, `${id} moves Run from under the pointer`);
        assert.deepEqual(await story.find('.printed').allTextContents(), await story.place.evaluate(printedByModule), `${id} shows other lines`);
        await story.shows(id in BROKEN ? `A promise is broken: ${BROKEN[id]}` : "Raft's promises were kept", '.verdict');
    }
}

async function seeTheVerdictSideways(visit) {
    const story = await openStory(visit, 'a_split_brain');
    await story.press('Run');
    await assertOnScreen(story.place, '.picture', '.play', '.broken');
}

async function watchAStory(visit) {
    const { page } = visit;
    const story = await openStory(visit, 'a_lost_leader');
    const layout = () => Promise.all(['.result', '.picture', '.play'].map((it) => story.find(it).boundingBox()));
    await story.press('Run');
    const before = await layout();
    await passUntil(story.find('.entry', '99'), 'the 99 never appears', 200);
    await story.shows('propose(1, 99)', '.playing');
    await passUntil(story.find('.message.lost'), 'no message is seen to be lost', 200);
    const card = story.find('.message', 'RequestVote');
    await passUntil(card, 'nobody asks for a vote', 100);
    const start = await card.boundingBox();
    await pass(page, 100);
    assert.notDeepEqual(await card.boundingBox(), start, 'the message does not travel');
    await assertOnScreen(story.place, '.now', '.picture', '[aria-selected=true]');
    await passUntil(story.find('.deleted', '99'), 'the 99 is not struck out', 300);
    assert.equal(await story.find('.result [role=status]').textContent(), '', 'something is announced before the end');
    assert.deepEqual(await layout(), before, 'the layout moves');
    await passUntil(story.find('.verdict.kept'), 'the story does not end');
}

async function interruptAStory(visit) {
    const story = await openStory(visit, 'a_lost_leader');
    for (const [name, interrupt] of Object.entries({
        'Pause': () => story.press('Pause'),
        'a step': () => story.press('↓'),
        'skipping': () => story.press('Skip to the end').then(() => story.shows('The 99 of term 2 was not committed', '.verdict')),
        'typing': () => story.field.press('Space'),
        'closing': () => story.place.locator('> button').click(),
    })) {
        await story.press('Run');
        assert.ok(await pass(visit.page, 1000) > 0, 'Run does not play');
        await interrupt();
        assert.equal(await pass(visit.page, 200), 0, `${name} does not stop the story`);
    }
}

async function findTheBrokenPromise(visit) {
    const story = await openStory(visit, 'a_split_brain');
    await story.press('Run');
    await story.press('Show that moment');
    await story.shows('3 -> 2 t2 You have my vote.', '[aria-selected=true]');
    assert.equal(await story.nodes('leader.marked'), 'n1 n2', 'the two leaders are not marked');
    [...await accessibilityFaults(visit.page), ...await colourFaults(visit.page)].forEach(visit.tell);
    await story.field.fill('let mut cluster = Cluster::of_three()?; cluster.bootstrap()?;');
    await story.press('Run');
    await story.shows('The story did not finish', '.verdict > b');
}

async function nameWhatIsUnknown(visit) {
    const story = await openStory(visit, 'my_story');
    const start = 'let mut cluster = Cluster::of_three()?;';
    for (const [text, hint] of [
        [`${start}\ncluster.time_ot(1)?;`, 'Line 2: The page does not know time_ot.'],
        [start.replace('three', 'tree'), 'Line 1: The page does not know of_tree.'],
        [`${start}\nasert_eq!(cluster.describe(1)?, "");`, 'Line 2: The page does not know asert_eq!.'],
    ]) {
        await story.field.fill(text);
        await story.press('Run');
        await story.shows(hint, '.verdict');
        await assertOnScreen(story.place, '.result .verdict');
    }
}

async function nameAMissingNode(visit) {
    const story = await openStory(visit, 'my_story');
    await story.field.fill('let mut cluster = Cluster::of_three()?;\ncluster.talk(&[1, 4])?;');
    await story.press('Run');
    await story.shows('Line 2: There is no node 4.', '.verdict');
    await story.field.fill('let mut cluster = Cluster::new(3)?;\ncluster.node(1)?.bootstrap(&[1, 4])?;');
    await story.press('Run');
    await story.shows('There is no node 4', '.kept');
}

/** Safari has no scroll anchoring, so a late font moves the page there. */
async function followALinkToAStory({ page }) {
    // Leaving earlier would abort the front page's requests.
    await page.locator('.live.ready').evaluate(() => document.fonts.ready);
    let sendFonts;
    const mayArrive = new Promise((resolve) => { sendFonts = resolve; });
    await page.route('**/*.woff2', (route) => mayArrive.then(() => route.continue()));
    const link = await page.locator('main a[href*="#run-"]').first().evaluate((it) => it.href);
    await page.goto(link, { waitUntil: 'domcontentloaded' });
    await page.locator('.runner .main:focus').waitFor();
    await page.addStyleTag({ content: '* { overflow-anchor: none } main { padding-top: 900px }' });
    sendFonts();
    await page.evaluate(() => document.fonts.ready);
    await assertOnScreen(page.locator('.runner'), '.editor', '.main');
    const [editor, questions] = await Promise.all(['.editor', '.questions'].map((it) => page.locator(`.runner ${it}`).boundingBox()));
    assert.ok(editor.y < questions.y, 'the questions come before the lines that they ask about');
}

async function takeTheShortcut({ page }) {
    await page.getByRole('link', { name: 'write your own' }).click();
    await page.locator('[data-story=my_story] .main:focus').waitFor();
    await assertOnScreen(page.locator('.runner'), '.editor', '.main');
}

async function electAnotherNode(visit) {
    const { page, requests, tell } = visit;
    const downloads = () => requests.filter((url) => /\/playground-\w+\//.test(url));
    assert.deepEqual(downloads(), [], 'the module is loaded before its first use');
    const story = await openStory(visit, 'an_election');
    await story.shows('Guess how it ends', '.verdict');
    assert.equal(await story.find('.printed:visible').count(), 0, 'a folded prediction is given away');

    for (const key of ['Tab', 'Control+Home', 'ArrowDown', 'End', ...Array(3).fill('ArrowLeft'), 'Backspace', '3', 'End', ...'//s?', 'Control+Enter']) {
        await page.keyboard.press(key);
    }
    assert.equal(await story.nodes('leader'), 'n3', 'typing does not change the story');
    await story.shows('left: "t2 leader [4 t2 -]"\n right: "t2 follower [4 t2 -]"', '.failure');
    await story.press(story.find('[aria-selected=true]'));
    for (const key of ['Home', 'ArrowDown', 'ArrowRight']) {
        await page.keyboard.press(key);
    }
    assert.equal(await story.nodes('candidate'), 'n3', 'the picture does not follow the picked line');
    [...await accessibilityFaults(page), ...await colourFaults(page)].forEach(tell);

    const sizes = await Promise.all(downloads().map(async (url) => gzipSync(await (await fetch(url)).arrayBuffer()).length));
    const size = sizes.reduce((a, b) => a + b);
    assert.ok(size <= MAX_DOWNLOAD, `a story loads ${size} bytes`);
}

async function loseACommandWithoutTyping(visit) {
    const story = await openStory(visit, 'my_story');
    for (const [verb, node] of [['propose', '1'], ['time_out', '2'], ['talk'], ['time_out', '3'], ['talk'], ['tick', '3'], ['talk', '1']]) {
        await story.find('select').first().selectOption({ label: verb });
        await (verb === 'talk' ? story.find('input').first().setChecked(Boolean(node)) : story.find('select').last().selectOption(node));
        await story.press('Add after line \\d');
    }
    await story.shows('node 1: t2 leader [4 t2 -] [5 t2 10]?', '.lines');
    await story.shows('node 1: t3 follower [4 t2 -] [5 t3 -]', '[aria-selected=true]');
    await story.shows('node 3 leads term 3', '.verdict');
    await story.shows('The 10 of term 2 was not committed', '.verdict');
    assert.equal(await visit.page.evaluate(() => document.documentElement.scrollWidth), visit.screen.width, 'the page scrolls sideways');
    (await colourFaults(visit.page)).forEach(visit.tell);
}

async function keepAndShareAnEdit(visit) {
    const story = await openStory(visit, 'a_split_vote');
    const original = await story.field.inputValue();
    const text = `${original} // é 🛶\nassert_eq!("<img src=x>", "");`;
    await story.field.fill(text);
    await visit.page.reload();
    assert.equal(await story.field.inputValue(), text, 'a reload loses the edit');
    await story.press('Reset');
    assert.equal(await story.field.inputValue(), original, 'Reset keeps the edit');
    await story.press('Undo');
    await visit.page.evaluate(() => { navigator.clipboard.writeText = (link) => { window.copied = link; }; });
    await story.press('Copy link');
    const link = await visit.page.evaluate(() => window.copied);
    await visit.inFreshContext(`${link}).`, async (other) => {
        const shared = await openStory(other, 'a_split_vote');
        assert.equal(await shared.field.inputValue(), text, 'the link loses the edit');
        await shared.shows('<img src=x>', '.failure');
        await shared.openLink(new URL(link).hash.slice(0, -1));
        await shared.shows('incomplete', '.verdict');
        // Readers keep links, so this one must go on working.
        await shared.field.fill('// Mine');
        await shared.openLink('s1.a_split_vote.bGV0IG11dCBjbHVzdGVyID0gQ2x1c3Rlcjo6b2ZfdGhyZWUoKT87IGNsdXN0ZXIudGltZV9vdXQoMyk_Ow.61');
        assert.equal(await shared.nodes('candidate'), 'n3', 'an old link fails');
        await shared.press('Back to yours');
        assert.equal(await shared.field.inputValue(), '// Mine', 'a link costs the reader their own version');
    });
}

async function keepThePlace(visit) {
    await (await openStory(visit, 'an_election')).press('Run');
    const heading = visit.page.locator('#the-repair');
    await heading.evaluate((it) => scrollBy(0, it.getBoundingClientRect().top - 200));
    await visit.page.reload();
    await visit.page.locator('.runner textarea').waitFor();
    assert.ok(Math.abs((await heading.boundingBox()).y - 200) < 30, 'a reload loses the reading position');
}

const keepAnEditWithFullStorage = (visit) => keepAndShareAnEdit(visit);

keepAnEditWithFullStorage.prepare = ({ page }) => page.addInitScript(() => {
    Storage.prototype.setItem = () => { throw new DOMException('full', 'QuotaExceededError'); };
});

export const checks = ({ withStories }) => [
    ...withStories.map((path) => [path, SMALL_LAPTOP, runEveryStory]),
    [PAGE, moving(SHORT), watchAStory],
    [PAGE, moving(LAPTOP), interruptAStory],
    [PAGE, { ...PHONE, width: 844, height: 390 }, seeTheVerdictSideways],
    [PAGE, NARROW, findTheBrokenPromise],
    [PAGE, SHORT, nameWhatIsUnknown],
    [PAGE, SHORT, nameAMissingNode],
    ['index.html', SHORT, followALinkToAStory],
    [PAGE, SHORT, takeTheShortcut],
    [PAGE, KEYBOARD, electAnotherNode],
    [PAGE, { ...NARROW, isFile: true }, loseACommandWithoutTyping],
    [PAGE, PHONE, keepThePlace],
    [PAGE, PHONE, keepAndShareAnEdit],
    [PAGE, LAPTOP, keepAnEditWithFullStorage],
];
