// Damages a page's stories at random, as keyboards and pastes do, and checks tidy.js against the real engine.

import assert from 'node:assert/strict';

const SEED = Number(process.env.CI_SEED || 1);
const ROUNDS = 100;

const QUOTES = ['“$1”', '„$1“', '”$1”', '«\u00a0$1\u00a0»', '»$1«', '「$1」', '＂$1＂', '‘$1’', "'$1'", '"$1”'];
const fullWidth = (mark) => ({ '.': '。', '[': '【', ']': '】' })[mark] ?? String.fromCharCode(mark.charCodeAt(0) + 0xfee0);
const upperCase = (text) => text.toUpperCase();

/** Each changes a line of code. */
const KEYBOARDS = [
    (line) => line.replace(/^[a-z]/, upperCase),
    (line) => line.replace(/\.([a-z])/g, (_, letter) => `. ${upperCase(letter)}`),
    (line, pick) => line.replace('&ALL', pick(['&All', '&all'])).replace('Cluster::', 'cluster::'),
    (line) => line.replace('::', ': : '),
    (line) => line.replace(/;$/, ';. ').replace('let mut cluster ', 'let. Mut. Cluster. '),
    (line, pick) => line.replace(/"(.*?)"/g, pick(QUOTES)).replaceAll('-]', pick(['–]', '—]', '−]'])),
    (line) => line.replace(/[!(),.:;?[\]&=\d]/g, fullWidth),
    (line, pick) => line.replaceAll(' ', pick(['\u00a0', '\u202f', '\u3000'])),
    (line, pick) => line.replace('lus', `l${pick(['\u200b', '\u00ad', '\u2060', '\u200e', '\u202a'])}us`),
];

function asTest(text, pick) {
    const above = pick(['', '#[test]\n', '#[test] ', 'use super::*;\n\n#[test]\n#[ignore = "slow"]\n']);
    const body = `${text}\nOk(())`.replace(/^(?=.)/gm, pick(['\t', '  ', '    ', '\u00a0 \u00a0 ']));
    return `${above}fn mine() ${pick(['->', '–>', '→'])} Result<()> {\n${body}\n}`;
}

/** Each changes the whole text, from the inside out. */
const PASTES = [
    asTest,
    (text, pick) => pick(['', '--- a/x.rs\n+++ b/x.rs\n@@ -1 +1 @@ fn x() {\n-cluster.tick(1)?;\n']) + text.replace(/^/gm, pick(['+', '+ '])),
    (text, pick) => `\`\`\`${pick(['', 'rust'])}\n${text}\n\`\`\`\n`,
    (text) => text.replaceAll('\n', '\r\n'),
    (text) => `\ufeff${text}`,
];

/** These look like damage, but are valid in some places. */
const DECOYS = [
    ' ', '\t', '\n', '// “Let’s” "\n', '/* /* " */\n+ Ok(()) }\n```\n*/', '/*0*/', '"0"', '//', '////', '"', '”', "'", '–', '\u00a0', '\u200b', '\u2028', '；', ';. Let', '$&',
];

/** Returns a function that picks an item of a list. */
function seededPicker() {
    let state = SEED % 2_147_483_646 + 1;
    return (items) => {
        state = state * 48_271 % 2_147_483_647;
        return items[state % items.length];
    };
}

function damage(story, pick) {
    const applySome = (changes, text) => changes.reduce((result, change) => pick([result, result, change(result, pick)]), text);
    return applySome(PASTES, story.replace(/^[a-z][^/\n]*$/gm, (line) => applySome(KEYBOARDS, line)));
}

function addDecoy(story, pick) {
    const { index } = pick([...story.matchAll(pick([/\b|$/gm, /"|$/g]))]);
    return story.slice(0, index) + pick(DECOYS) + story.slice(index);
}

/** Runs in the page. */
async function load({ dataset: { files, story } }) {
    const [{ loadEngine }, { tidy }] = await Promise.all([import(`./${files}engine.js`), import(`./${files}tidy.js`)]);
    const ask = await loadEngine(new URL(`${files}stories.wasm`, location.href));
    const changesMeaning = (text) => {
        const before = tidy(text) !== text && ask({ story, text });
        return before && !before.error && JSON.stringify(before) !== JSON.stringify(ask({ story, text: tidy(text) }));
    };
    return { story: ask({ story }).text, tidy, changesMeaning };
}

export async function tidyDamagedStories({ page }) {
    const pick = seededPicker();
    const about = (text) => `${JSON.stringify(text)}; repeat this with CI_SEED=${SEED}`;
    for (const place of await page.locator('.runner').all()) {
        const loaded = await place.evaluateHandle(load);
        const story = await loaded.evaluate((it) => it.story);
        const variants = (change) => [story, ...Array.from({ length: ROUNDS }, () => change(story, pick))];

        const damaged = variants(damage);
        const tidied = await loaded.evaluate((it, texts) => texts.map(it.tidy), damaged);
        tidied.forEach((text, at) => assert.equal(text.replace(/ +$/gm, ''), story, `tidying makes ${JSON.stringify(text)} of ${about(damaged[at])}`));

        const changed = await loaded.evaluate((it, texts) => texts.find(it.changesMeaning), variants(addDecoy));
        assert.ok(!changed, `tidying changes the meaning of ${about(changed)}`);
    }
}
