// A copy of the built book for tests to inject faults into. Set `SITE` if the book is not in
// target/book.

import assert from 'node:assert/strict';
import {
    cpSync, mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { serve } from '../server.mjs';

const BUILT = process.env.SITE ?? fileURLToPath(new URL('../../../target/book', import.meta.url));
export const PAGE = 'glossary.html';
export const PHONE = { width: 390, theme: 'light' };
export const DESK = { width: 1280, theme: 'light' };

/** Replaces the main content after the title with `html`, which keeps the page quick to check. */
export const inMain = (html) => (page) => (
    page.replace(/(<main>.*?<\/h1>).*(?=<\/main>)/s, (_, title) => title + html)
);
export const atEnd = (html) => (page) => page.replace('</main>', () => `${html}</main>`);

/** Asserts that at least one finding contains all of `words`. */
export function assertNamed(faults, ...words) {
    const named = faults.some((fault) => words.every((word) => fault.includes(word)));
    assert.ok(named, `no finding contains ${words.join(' and ')}; found:\n${faults.join('\n')}`);
}

export class Site {
    static async copy() {
        const site = new Site();
        site.folder = mkdtempSync(join(tmpdir(), 'book-'));
        cpSync(BUILT, site.folder, { recursive: true });
        site.server = await serve(site.folder);
        site.address = site.server.address;
        return site;
    }

    async remove() {
        await this.server.close();
        rmSync(this.folder, { recursive: true, force: true });
    }

    fileNamed(start) {
        return readdirSync(this.folder).find((name) => name.startsWith(start));
    }

    /** Applies `change` to a file, runs `check`, restores the file and returns the findings. */
    async faultsWith(name, change, check) {
        const file = join(this.folder, name);
        const whole = readFileSync(file);
        const changed = change(whole.toString('utf8'));
        assert.notEqual(changed, whole.toString('utf8'), `no fault was injected into ${name}`);
        writeFileSync(file, changed);
        const faults = [];
        try {
            await check((page, view, fault) => faults.push(`${page} · ${view} · ${fault}`));
        } finally {
            writeFileSync(file, whole);
        }
        return faults;
    }
}
