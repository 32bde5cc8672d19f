// Finds and launches the browser.
//
// It is always the system's Chromium or Chrome, and it can reach only this machine. Nothing is
// downloaded.

import { chromium } from 'playwright-core';
import { onPath } from './programs.mjs';

// The headless shell is Chromium without its user interface, and is faster.
const NAMES = ['chromium-headless-shell', 'chromium', 'chromium-browser', 'google-chrome'];

const FLAGS = [
    // Most machines that run this have no GPU, and emulating one is slow.
    '--disable-gpu',
    '--disable-background-networking',
    '--disable-component-update',
    '--disable-sync',
    '--disable-quic',
    '--no-first-run',
    // Requests to other hosts fail even if the machine is online, and are reported as findings.
    '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1',
];

/** The browser's path, or null: CHROMIUM if it is set, otherwise the first of `NAMES` on PATH. */
export function find(environment = process.env) {
    return onPath(environment.CHROMIUM ? [environment.CHROMIUM] : NAMES, environment);
}

export async function launch() {
    const executablePath = find();
    if (executablePath === null) {
        const wish = process.env.CHROMIUM;
        throw new Error(wish
            ? `CHROMIUM is set to ${wish}, which is not an executable; correct it or unset it`
            : `none of ${NAMES.join(', ')} is on PATH; install Chromium or Chrome `
                + '(Debian: apt-get install chromium), or set CHROMIUM to its path');
    }
    // Chromium refuses to use its sandbox as root, which is the usual user in a container.
    const chromiumSandbox = process.getuid?.() !== 0;
    return chromium.launch({ executablePath, args: FLAGS, chromiumSandbox });
}
