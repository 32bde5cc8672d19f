// Checks a story's editor: what it makes of typing and pasting, and that its colours lie under the caret.

import assert from 'node:assert/strict';
import { colourFaults } from '../checks/accessibility.mjs';
import { openStory } from './runner.mjs';
import { LAPTOP, NARROW, PHONE } from './screens.mjs';
import { tidyDamagedStories } from './tidy.mjs';

const PAGE = '05-three-nodes.html';
const STORY = `let mut cluster = Cluster::led_by_node_1()?;
assert_eq!(cluster.describe(1)?, "t2 leader [4 t2 -]");`;

async function openEditor(visit) {
    const { place, field } = await openStory(visit, 'my_story');
    await field.fill('');
    return { editor: place.locator('.editor'), field, run: () => field.press('Control+Enter') };
}

async function typeOnAPhone(visit) {
    const { editor, field, run } = await openEditor(visit);
    const typed = 'Let mut cluster = Cluster::led_by_node_1()?;.\nAssert_eq!(cluster. Describe(1)?, „t2 leader [4 t2 –]“);';
    for (const word of typed.split(/(\s)/)) {
        await visit.page.keyboard.insertText(word);
    }
    assert.equal(await field.inputValue(), typed, 'the text changes under the keyboard');
    await run();
    assert.equal(await field.inputValue(), STORY, 'a run does not tidy the text');
    assert.equal(await editor.locator('.failed').count(), 0, 'the tidied story fails');
    await visit.page.reload();
    assert.equal(await field.inputValue(), STORY, 'the tidied story is not saved');

    await field.fill(STORY.replace('-', '–'));
    await run();
    assert.match(await visit.page.locator('.lookalike').textContent(), /line 2 has a dash/, 'a dash in a valid string gets no warning');
}

async function pasteATest(visit) {
    const { page } = visit;
    const { editor, field, run } = await openEditor(visit);
    const body = `${STORY}\ncluster.talk(ALL)?;`;
    await page.context().grantPermissions(['clipboard-write']);
    const test = `/// Mine\n#[test]\nfn mine() -> Result<()> {\n${body.replace(/^/gm, '\t')}\n\tOk(())\n}\n`;
    await page.evaluate((text) => navigator.clipboard.writeText(text), test);
    await field.press('ControlOrMeta+v');
    await field.pressSequentially(' // <b>');
    assert.equal(await field.inputValue(), `// Mine\n${body} // <b>`, 'a paste is not tidied, or loses the caret');
    await run();
    assert.equal(await editor.locator('.failed').textContent(), 'cluster.talk(ALL)?; // <b>\n', 'the wrong line is marked');
}

/** Runs in the page. Returns the first character on which a press would put the caret elsewhere, at any width. */
function misplacedCharacter(editor) {
    const [field, range] = [editor.querySelector('textarea'), new Range()];
    for (let width = 290; width <= 335; width += 1) {
        editor.style.width = `${width}px`;
        editor.scrollIntoView({ block: 'center', behavior: 'instant' });
        const texts = document.createTreeWalker(editor.querySelector('.numbers'), NodeFilter.SHOW_TEXT);
        for (let start = 0; texts.nextNode(); start += texts.currentNode.length) {
            for (const { index } of texts.currentNode.data.matchAll(/[!-~]/g)) {
                range.setStart(texts.currentNode, index);
                range.setEnd(texts.currentNode, index + 1);
                const box = range.getBoundingClientRect();
                // The caret changes sides in the middle of a character.
                const caretAt = (shift) => document.caretPositionFromPoint(box.x + box.width / 2 + shift, box.y + box.height / 2).offset;
                if (caretAt(-1.5) !== start + index || caretAt(1.5) !== start + index + 1) {
                    return `${JSON.stringify(field.value.slice(start + index))} at ${width} pixels`;
                }
            }
        }
    }
    return null;
}

async function alignTheColours(visit) {
    const { editor, field } = await openEditor(visit);
    await field.fill(`${STORY}\n/* é\t日本 🛶 ->\nlet */ cluster.talk(&[1,2,3,1,2,3,1,2,3,1,2,3,1,2,3])?;`);
    const colours = await editor.locator('.numbers span').evaluateAll((all) => all.map((it) => getComputedStyle(it).color));
    assert.ok(new Set(colours).size >= 4, 'the text has no colours');
    assert.equal(await editor.locator('.hljs-comment').last().textContent(), 'let */', 'a block comment ends with its line');
    (await colourFaults(visit.page)).forEach(visit.tell);
    const misplaced = await editor.evaluate(misplacedCharacter);
    assert.ok(!misplaced, `the colours and the caret part before ${misplaced}`);
}

/** Runs in the page. */
function visibleLayers(editor) {
    const [field, copy] = ['textarea', '[inert]'].map((it) => getComputedStyle(editor.querySelector(it)));
    return [field.color !== 'rgba(0, 0, 0, 0)' && 'field', copy.visibility === 'visible' && 'copy'].filter(Boolean).join();
}

async function showTheTextOnce(visit) {
    const { page } = visit;
    const { editor, field } = await openEditor(visit);
    const session = await page.context().newCDPSession(page);
    for (const text of ['に', 'にほん（']) {
        await session.send('Input.imeSetComposition', { text, selectionStart: text.length, selectionEnd: text.length });
    }
    assert.equal(await editor.evaluate(visibleLayers), 'field', 'the underline of an input method is invisible');
    await session.send('Input.insertText', { text: '日本（' });
    assert.equal(await field.inputValue(), '日本（', 'a composition is interrupted');
    assert.equal(await editor.evaluate(visibleLayers), 'copy', 'the colours do not return');
    await page.emulateMedia({ forcedColors: 'active' });
    assert.equal(await editor.evaluate(visibleLayers), 'field', 'forced colours show the text twice, or not at all');
}

/** Runs in the page. Plays lines far down in an editor that is below the screen. */
async function playOutOfSight(place) {
    const { Editor } = await import(`./${place.dataset.files}editor.js`);
    const editor = new Editor('long', () => {}, () => {});
    place.append(editor.element);
    editor.text = Array.from({ length: 90 }, (_, at) => at + 1).join('\n');
    scrollTo({ top: 0, behavior: 'instant' });
    editor.markPlaying([60, 61]);
    const { top, bottom } = editor.element.getBoundingClientRect();
    const isInside = (box) => top <= box.top && box.bottom <= bottom;
    const rows = [...editor.element.querySelectorAll('.playing')].filter((it) => isInside(it.getBoundingClientRect()));
    return { lines: rows.map((it) => Number(it.textContent)), scrollY };
}

async function followThePlayingLines(visit) {
    await openEditor(visit);
    const seen = await visit.page.locator('[data-story="my_story"]').evaluate(playOutOfSight);
    assert.deepEqual(seen, { lines: [60, 61], scrollY: 0 }, 'the playing lines are out of sight, or the page moves');
}

export const checks = ({ withStories }) => [
    ...withStories.map((path) => [path, LAPTOP, tidyDamagedStories]),
    [PAGE, PHONE, typeOnAPhone],
    [PAGE, LAPTOP, pasteATest],
    [PAGE, NARROW, alignTheColours],
    [PAGE, LAPTOP, alignTheColours],
    [PAGE, LAPTOP, showTheTextOnce],
    [PAGE, PHONE, followThePlayingLines],
];
