// Steps through the page that the course's grader writes for a failure, as a student would.

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { accessibilityFaults } from '../checks/accessibility.mjs';
import { launch } from '../chromium.mjs';

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
const MARKUP = '</script><img src=x onerror=alert(1)><!--replay--> &amp;';

// The engine prints markup, and saves a voter's new term but not its vote.
const SAVES = 'Some(from);\n            io.save_term_and_vote(self.current_term, self.voted_for);';
const PRINTS = `Some(from); println!("votes for {from} {}", "${MARKUP}"); io.note("${MARKUP}");`;

let browser;
let folder;

before(async () => {
    folder = mkdtempSync(join(tmpdir(), 'failure-page-'));
    const solution = readFileSync(join(ROOT, 'exercises/raft/stages/4/solution.rs'), 'utf8');
    const file = join(folder, 'raft.rs');
    writeFileSync(file, solution.replace(SAVES, () => PRINTS));
    const words = ['exercise', 'check', 'raft.4', '--scenario', 'voter-restarts', '--file', file];
    const check = spawnSync('cargo', words, { cwd: ROOT, encoding: 'utf8' });
    assert.match(check.stdout, /Page: +target.raft.run\.html/, check.stderr);
    // Alone in a folder, the page cannot use any other file.
    copyFileSync(join(ROOT, 'target/raft/run.html'), join(folder, 'run.html'));
    browser = await launch();
});

after(async () => {
    await browser?.close();
    rmSync(folder, { recursive: true, force: true });
});

for (const width of [1280, 360]) {
    test(`a student steps through a failure on a screen of ${width} pixels`, async () => {
        const page = await browser.newPage({ viewport: { width, height: 760 }, reducedMotion: 'reduce' });
        const address = pathToFileURL(join(folder, 'run.html')).href;
        const problems = [];
        page.on('pageerror', (error) => problems.push(error.message));
        page.on('console', (message) => problems.push(message.text()));
        page.on('dialog', (dialog) => problems.push(dialog.message()));
        page.on('request', (request) => request.url() === address || problems.push(request.url()));
        await page.goto(address);

        const step = () => page.locator('.stepper-says').textContent();
        const printed = () => page.locator('.printed li:visible').allTextContents();
        // The node, its role, its term and its vote.
        const state = async (node) => (await page.locator('tbody tr:visible', { hasText: new RegExp(`^${node}`) })
            .locator('th, td').allTextContents()).slice(0, 4).join(' ');
        const press = async (name, until) => {
            for (let presses = 0; presses === 0 || !until.test(await step()); presses += 1) {
                assert.ok(presses < 100, `no step matches ${until}`);
                await page.getByRole('button', { name }).click();
            }
        };

        await page.keyboard.press('ArrowRight');
        assert.match(await step(), /^1 of/);

        await press('Step forward', /n1: became candidate/);
        assert.equal(await state('n1'), 'n1 candidate 1 n1');
        assert.equal(await state('n2'), 'n2 follower 0 none');
        assert.deepEqual(await printed(), []);

        await press('Step forward', /n2: crashes/);
        assert.equal(await state('n2'), 'n2 down 1 none');
        assert.deepEqual(await printed(), [`n2: votes for 1 ${MARKUP}`]);

        await press('Step forward', /!: n2 votes for both n1 and n3/);
        assert.equal((await printed()).length, 2);
        for (const part of [page.locator('g.event.now'), page.locator('tbody tr:visible').first()]) {
            const box = await part.boundingBox();
            assert.ok(box.y >= 0 && box.y + box.height <= 760, JSON.stringify(box));
        }

        await press('Step back', /n1: became candidate/);
        assert.equal(await state('n2'), 'n2 follower 0 none');
        assert.deepEqual(await printed(), []);

        await page.getByRole('button', { name: 'Marked step' }).click();
        assert.match(await step(), /n2 ↛ n1 RequestVoteResponse term 1, granted/);
        const frame = await page.locator('.marked').boundingBox();
        const bar = await page.locator('.stepper-bar').boundingBox();
        assert.ok(frame.y >= 0 && frame.y + frame.height <= bar.y, JSON.stringify([frame, bar]));

        const link = await page.getByRole('link').first().getAttribute('href');
        assert.match(link, /\/tour\/elections\.html#one-vote$/);
        assert.equal(await page.locator('img').count(), 0);
        assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= window.innerWidth));
        assert.deepEqual(await accessibilityFaults(page), []);
        assert.deepEqual(problems, []);
    });
}
