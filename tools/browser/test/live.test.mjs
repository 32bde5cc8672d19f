// Tests that the checks of live clusters report injected faults.

import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { pagesOf } from '../book.mjs';
import { launch } from '../chromium.mjs';
import { jobs } from '../live/jobs.mjs';
import { assertNamed, Site } from './planted.mjs';

let browser;
let site;

before(async () => {
    browser = await launch();
    site = await Site.copy();
});

after(async () => {
    await browser?.close();
    await site?.remove();
});

/** The fault, the file and the change that cause it, the check, and words of its finding. */
const PLANTED = [
    ['a menu that does nothing', 'choices.js', '{ stop: id }', '{ reconnect: id }',
        'stopTheLeader', 'is still the leader after it was stopped'],
    ['arrow keys that do nothing', 'playground.js', 'ArrowRight: () => player.step()', 'ArrowRight: () => {}',
        'stopTheLeader', 'there is no leader after'],
    ['messages that are animated despite reduced motion', 'player.js', ' && !reducedMotion.matches', '',
        'reduceMotion', 'messages are animated'],
    ['a cluster that runs out of sight', 'player.js', ' && this.#isVisible', '',
        'restOutOfSight', 'requests animation frames'],
    ['a win that is not marked', 'puzzle.js', 'decisive)?.marks', 'decisive)?.nothing', 'solveAll', 'does not mark n1 n3'],
    ['a new format of links', 'links.js', /"_"/g, '"~"', 'openHandedInLinks', 'expected "Solved in"'],
    ['a sentence that is off the screen', 'story.js', '"p", "sentence"', '"p", { class: "sentence", style: "translate: 0 400px" }',
        'readTheStory', 'is off the screen'],
    ['a stage that differs from its still picture', 'story.js', 'this.game.play(moves)', 'this.game.play(moves.slice(1))',
        'readTheStory', 'differs from the stage'],
    ['a solution that a replay overwrites', 'puzzle.js', 'if (isOwnWin)', 'if (this.game.isOwn && contrast)',
        'solveAll', 'Expected values'],
    ['a page that jumps', 'dom.js', 'tabindex: -1', '$&, style: "min-height: 2000px"',
        'keepTheHeight', "changes the page's height"],
    ['small text', 'dom.js', 'tabindex: -1', '$&, style: "font-size: 13px"', 'keepTheHeight', 'less than 14'],
];

for (const [name, file, from, to, check, words] of PLANTED) {
    test(`reports ${name}`, async (context) => {
        const folder = site.fileNamed('playground-');
        if (!folder) {
            context.skip('the book was built without its engine');
            return;
        }
        const pages = pagesOf(site.folder);
        const faults = await site.faultsWith(join(folder, file), (text) => text.replace(from, to), (found) => (
            jobs(site.folder, site.address, pages, pages, found).find((job) => job.title.endsWith(check))({ browser })
        ));
        assertNamed(faults, check, words);
    });
}
