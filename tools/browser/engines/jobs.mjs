// What a reader does with the book. Besides the result, each job checks what engines draw differently.

import assert from 'node:assert/strict';
import { Key } from 'selenium-webdriver';
import { settled } from '../checks/in-page.mjs';
import { ANSWERS, ARCADE } from '../live/answers.mjs';

const CHAPTER = '05-three-nodes.html';

async function followTheTour(reader) {
    await reader.open('tour/copies.html');
    await reader.draw('.story > .live');
    assert.match(await reader.style('.story > h2', 'content', '::before'), /counter|\d/, 'a passage has no number');
    for (let presses = 0; !(await reader.run(() => document.querySelector('.story .count').textContent)).includes('3/'); presses += 1) {
        assert.ok(presses < 20, 'the story does not reach its third step');
        await reader.press('.story .turns .main');
    }
    await reader.expectOnScreen('.story .stage');
    await reader.expectOnScreen('.story .sentence');
}

async function runAStory(reader) {
    await reader.open(CHAPTER);
    await reader.press('.runner > button');
    await reader.press('.runner .actions > .main', 'Run');
    await reader.find('.runner .verdict.kept');
    assert.match(await reader.style('.runner .verdict.kept > b', 'content', '::before'), /✓/, 'the verdict has no sign');
    const [field, copy] = [await reader.box('.editor textarea'), await reader.box('.editor .layers')];
    assert.ok(Math.abs(field.height - copy.height) < 22, 'the editor and its coloured copy differ in height');
}

async function solveAPuzzle(reader) {
    await reader.open(ARCADE);
    await reader.draw();
    assert.equal(await reader.style('.switch s', 'text-decoration-line'), 'line-through', 'the rule that is off is not struck through');
    assert.equal(await reader.style('.stage', '-webkit-user-select'), 'none', 'a long press selects the labels');
    for (const [node, move] of [['n3', 'Isolate'], ['n4', 'n3'], ['n3', 'Time out'], ['n1', 'Write'], ['n3', 'Read']]) {
        await reader.press('.disc', node);
        await reader.press('[role=menuitem]', move);
    }
    await reader.expectOnScreen('.verdict.won', ANSWERS[0].harm);
    assert.notEqual(await reader.style('.node.marked .disc', 'box-shadow'), await reader.style('.node:not(.marked) .disc', 'box-shadow'));
    await reader.press('button', 'Replay with the rule on');
    await reader.find('.report', ANSWERS[0].replay[2]);
}

async function answerAProblem(reader) {
    await reader.open('practice.html');
    await reader.draw();
    await reader.press('.problem label', 'n2');
    await reader.press('.problem button', 'Check');
    await reader.expectOnScreen('.feedback .verdict');
    if (reader.screen.width > 1000) {
        const [logs, answer] = [await reader.box('.problem'), await reader.box('.feedback')];
        assert.ok(answer.left >= logs.right && answer.top === logs.top, 'the answer is not beside the logs');
    }
    await reader.press('button', 'Next problem');
    await reader.expectOnScreen('.title', 'Problem 2');
}

/** WebKit refuses the 101st change of the address within ten seconds. */
async function holdAKeyInThePlayground(reader) {
    const clock = async () => (await reader.find('.clock')).getText();
    await reader.open('playground.html');
    await reader.draw();
    await reader.press('.actions button', 'Step');
    await reader.run(() => {
        for (let repeat = 0; repeat < 150; repeat += 1) {
            document.activeElement.dispatchEvent(new KeyboardEvent('keydown', { key: 'ArrowRight', repeat: true, bubbles: true }));
        }
    });
    await reader.type(Key.ARROW_RIGHT);
    await reader.find('.node.leader');
    const before = await clock();
    await reader.driver.navigate().refresh();
    await reader.draw();
    assert.equal(await clock(), before, 'a reload goes back in time');
}

async function copyAListing(reader) {
    await reader.open('reference/ready-loop.html');
    await reader.press('figcaption .copy-lines');
    await reader.find('.copied');
    const field = await reader.run(() => document.querySelector('figure').appendChild(document.createElement('textarea')));
    await field.sendKeys(Key.chord(Key.CONTROL, 'v'));
    const code = await reader.run(() => document.querySelector('figure code').textContent.trimEnd());
    await reader.until('nothing is pasted', (it) => it.value, field);
    assert.equal(await field.getProperty('value'), `${code}\n`);
}

async function seeTheMarks(reader) {
    await reader.open('10-serving-clients.html');
    assert.equal(await reader.style('pre .varies', 'text-decoration-style'), 'dotted', 'output that varies is not dotted');
    await reader.run(() => localStorage.setItem(`left-off:${document.querySelector('.toc a').pathname}`, location.pathname));
    await reader.driver.get(`${reader.address}index.html`);
    assert.equal(await reader.style('.resume span', 'text-decoration-line'), 'underline', '"Continue" is not underlined');
}

/** These engines have the selector that Safari 17 lacks, and no driver prints in WebKit. */
async function printWithoutTheSelector(reader) {
    await reader.open(CHAPTER);
    const openAfter = (type) => reader.run((it) => {
        CSS.supports = () => false;
        dispatchEvent(new Event(it));
        return document.querySelector('details.answer').open;
    }, type);
    assert.deepEqual([await openAfter('beforeprint'), await openAfter('afterprint')], [true, false], 'an answer unfolds only on paper');
}

async function search(reader) {
    await reader.open(CHAPTER);
    await reader.type('/');
    await reader.type('split brain');
    await reader.expectOnScreen('#mdbook-searchresults a');
    await reader.type(Key.ENTER);
    await reader.find('main mark');
    await reader.run(settled);
}

export const JOBS = [followTheTour, runAStory, solveAPuzzle, answerAProblem, holdAKeyInThePlayground, copyAListing, seeTheMarks, printWithoutTheSelector, search];
