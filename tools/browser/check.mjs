// Opens every page of the built book in the system's Chromium, at phone and desktop widths and in
// the light and dark themes, and reports any problems.
//
//     npm run check                       the book in target/book
//     npm run check -- --page 08          only the pages with 08 in their names
//     npm run check -- --only a.html      the whole site's checks, and this page (can be repeated)
//     npm run check -- --shard 2/4        the pages, and the second of every four other checks
//     npm run check -- --part labs        one of the parts: chapters, labs, tour or rest
//     npm run check -- --changed a.html   what a full run checks on this page (can be repeated);
//                                         with --part rest, the whole site's checks too
//     npm run check -- --site FOLDER      the site in FOLDER
//
// Exits with 0 if there are no findings, 1 if there are any, and 2 if the checks cannot run.

import { statSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { PARTS, jobs, opensAny, partOf } from './book.mjs';
import { MOST_BYTES } from './checks/page.mjs';
import { launch } from './chromium.mjs';
import { Findings } from './findings.mjs';
import { serve } from './server.mjs';
import { COUNT, Windows } from './views.mjs';

const HERE = fileURLToPath(new URL('.', import.meta.url));

function options() {
    const { values } = parseArgs({
        options: {
            page: { type: 'string', default: '' },
            only: { type: 'string', multiple: true, default: [] },
            changed: { type: 'string', multiple: true },
            part: { type: 'string' },
            shard: { type: 'string', default: '1/1' },
            site: { type: 'string', default: join(HERE, '../../target/book') },
        },
    });
    const folder = resolve(values.site);
    if (!statSync(join(folder, '404.html'), { throwIfNoEntry: false })?.isFile()) {
        throw new Error(`there is no built book in ${folder}; run cargo book build first`);
    }
    const [shard, shards] = /^(\d+)\/(\d+)$/.exec(values.shard)?.slice(1).map(Number) ?? [];
    if (!(shard >= 1 && shard <= shards)) {
        throw new Error(`--shard needs a fraction such as 2/4, not "${values.shard}"`);
    }
    const { part, changed } = values;
    if (part !== undefined && !Object.hasOwn(PARTS, part)) {
        throw new Error(`--part needs one of ${Object.keys(PARTS).join(', ')}, not "${part}"`);
    }
    return { folder, wanted: values.page, only: values.only, changed, part, shard, shards };
}

/** Runs the jobs concurrently, with one worker per CPU. */
async function work(list, browser) {
    const waiting = [...list];
    const worker = async () => {
        const windows = new Windows(browser);
        for (let job = waiting.shift(); job !== undefined; job = waiting.shift()) {
            await job(windows);
        }
    };
    await Promise.all(Array.from({ length: availableParallelism() }, worker));
}

async function main() {
    const { folder, wanted, only, changed, part, shard, shards } = options();
    const isInPart = (page) => part === undefined || partOf(page) === part;
    const isAffected = (page) => !changed || (page ? opensAny(page, changed) : part === 'rest');
    const isChecked = (page) => isInPart(page) && isAffected(page);
    const browser = await launch();
    const server = await serve(folder);
    try {
        const findings = new Findings();
        let largest = { name: 'no page', bytes: 0 };
        const started = performance.now();
        const { list, ofPages, names, diagrams } = jobs(
            folder,
            server.address,
            wanted,
            (...fault) => findings.add(...fault),
            (name, bytes) => {
                if (bytes > largest.bytes) {
                    largest = { name, bytes };
                }
            },
            only,
        );
        if (!names.some(isInPart)) {
            throw new Error(`no page${part ? ` of the part ${part}` : ''} has "${wanted}" in its name`);
        }
        const unknown = changed?.find((name) => !names.includes(name));
        if (unknown !== undefined) {
            throw new Error(`the book has no page "${unknown}"`);
        }
        const isDue = (job, index) => ofPages.includes(job) || index % shards === shard - 1;
        await work(list.filter(isDue).filter((job) => isChecked(job.page)), browser);
        const seconds = Math.round((performance.now() - started) / 1000);
        findings.lines().forEach((line) => console.error(line));
        const kib = (bytes) => `${Math.ceil(bytes / 1024)} KiB`;
        console.log(
            `${names.filter(isChecked).length} pages in ${COUNT} views, ${diagrams.filter(isChecked).length} of them with `
            + `diagrams, in ${seconds} s. Largest initial load, excluding fonts and live clusters: `
            + `${kib(largest.bytes)} of ${kib(MOST_BYTES)} (${largest.name}).`,
        );
        const noun = findings.count === 1 ? 'finding' : 'findings';
        console.log(findings.count === 0 ? 'No findings.' : `${findings.count} ${noun}.`);
        return findings.count === 0 ? 0 : 1;
    } finally {
        await browser.close();
        await server.close();
    }
}

try {
    process.exitCode = await main();
} catch (error) {
    console.error(`error: ${error.message.split('\n')[0]}`);
    process.exitCode = 2;
}
