// Checks the course's language switch, and what a student who uses Python or Go can see.

import { readFileSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import { PATIENCE, close } from '../views.mjs';

const PAGES = `introduction languages elections replication safety persistence snapshots key-value
    cluster own-messages`.split(/\s+/);

const RUST = /\bcargo\b|\.rs\b|target\/|::|&\w|\b(Vec|BTree\w+|u64|pub|Some)\b|\.len\(\)|\d\.\.\d/;

/** For each language, its library, a part of its check command, and code that is not its own. */
const LANGUAGES = {
    python: { library: 'python/course.py', run: 'python3 raft.py', foreign: /go run|\br\.io/ },
    go: { library: 'go/course/course.go', run: 'go run .', foreign: /python3|\bself\.|(?<!"pre)_[a-z]/ },
};

async function expectLanguage(page, language, when, tell) {
    await page.waitForLoadState();
    const text = await page.locator('main').innerText();
    if (!text.includes(LANGUAGES[language].run) || text.includes('cargo')) {
        tell(`the commands are not those for ${language} ${when}`);
    }
}

/** Chooses a language with a link, and then reads the code on every page. */
const showsOnly = (language) => async (page, course, tell) => {
    const { library, foreign } = LANGUAGES[language];
    const source = readFileSync(new URL(`../../../exercises/raft/${library}`, import.meta.url), 'utf8');
    await page.goto(`${course}elections.html?language=${language}`);
    await expectLanguage(page, language, 'after a link that names it', tell);
    for (const name of PAGES) {
        await page.goto(`${course}${name}.html`);
        await page.locator('details').evaluateAll((all) => all.forEach((it) => { it.open = true; }));
        const code = await page.locator('main :is(code, pre, figcaption):visible').allInnerTexts();
        for (const line of new Set(code.join('\n').split('\n'))) {
            const method = /\bio\.(\w+)/.exec(line)?.[1];
            if (RUST.test(line) || foreign.test(line) || (method && !source.includes(` ${method}(`))) {
                tell(`${name}.html shows "${line.trim()}" for ${language}; see book/data/course-names.toml`);
            }
        }
    }
};

async function keepsChoice(page, course, tell) {
    await page.goto(`${course}elections.html?language=python`);
    await page.getByRole('radio', { name: 'Python' }).press('ArrowRight');
    await expectLanguage(page, 'go', 'after the arrow key', tell);
    await page.reload();
    await expectLanguage(page, 'go', 'after a reload', tell);
    await page.locator('main').getByRole('link', { name: 'Stage 2' }).click();
    await page.waitForURL(/replication/);
    await expectLanguage(page, 'go', 'on the next page', tell);
    await page.emulateMedia({ media: 'print' });
    await expectLanguage(page, 'go', 'in print', tell);
}

async function keepsChoiceWithoutStorage(page, course, tell) {
    await page.addInitScript(() => {
        for (const name of ['localStorage', 'sessionStorage']) {
            Object.defineProperty(window, name, { get() { throw new Error('storage is denied'); } });
        }
    });
    await keepsChoice(page, course, tell);
}

async function switches(page, course, tell) {
    await page.goto(`${course}elections.html`);
    if ((await page.locator('main').innerText()).includes('raft-grader')) {
        tell('the page does not begin in Rust alone');
    }
    await page.getByRole('radio', { name: 'Python' }).check();
    await expectLanguage(page, 'python', 'after a click', tell);
}

export function jobs(folder, address, found) {
    const job = (view, site, check, options) => async ({ browser }) => {
        const context = await browser.newContext({ reducedMotion: 'reduce', ...options });
        context.setDefaultTimeout(PATIENCE);
        const tell = (fault) => found('the language switch', view, fault);
        try {
            await check(await context.newPage(), `${site}course/`, tell);
        } catch (error) {
            tell(error.message.split('\n')[0]);
        } finally {
            close(context);
        }
    };
    return [
        ...Object.keys(LANGUAGES).map((language) => job('from a server', address, showsOnly(language))),
        job('from files', `${pathToFileURL(folder)}/`, keepsChoice),
        job('without storage', address, keepsChoiceWithoutStorage),
        job('without JavaScript', address, switches, { javaScriptEnabled: false }),
    ];
}
