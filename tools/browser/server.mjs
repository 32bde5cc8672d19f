// Serves the built site locally, as a static file host would.

import { createReadStream, readFileSync, statSync } from 'node:fs';
import { createServer } from 'node:http';
import { extname, join, normalize, sep } from 'node:path';

const TYPES = {
    '.css': 'text/css; charset=utf-8',
    '.epub': 'application/epub+zip',
    '.html': 'text/html; charset=utf-8',
    '.js': 'text/javascript; charset=utf-8',
    '.png': 'image/png',
    '.svg': 'image/svg+xml',
    '.txt': 'text/plain; charset=utf-8',
    '.woff2': 'font/woff2',
    '.xml': 'application/xml',
};

/** The URL path that the site was built for, read from the 404 page's `<base>` element. */
function prefixOf(folder) {
    const base = /<base href="([^"]*)">/.exec(readFileSync(join(folder, '404.html'), 'utf8'));
    return base?.[1] ?? '/';
}

/** The file for a URL path, or null. A path cannot escape `folder`. */
function fileFor(folder, prefix, path) {
    if (!path.startsWith(prefix)) {
        return null;
    }
    const inside = normalize(`/${path.slice(prefix.length)}`).split('/').join(sep);
    let file = join(folder, inside);
    try {
        if (statSync(file).isDirectory()) {
            file = join(file, 'index.html');
        }
        return statSync(file).isFile() ? file : null;
    } catch {
        // The file is missing, or its name is invalid: too long, or with a null byte.
        return null;
    }
}

function pathOf(url) {
    try {
        return decodeURIComponent(url.split(/[?#]/)[0]);
    } catch {
        return '';
    }
}

/**
 * Starts the server. The returned `address` is the site's root URL and ends in `/`. If there is a
 * `script`, it runs first in every page.
 */
export async function serve(folder, script) {
    const prefix = prefixOf(folder);
    const server = createServer((request, response) => {
        const found = fileFor(folder, prefix, pathOf(request.url));
        const file = found ?? join(folder, '404.html');
        response.writeHead(found === null ? 404 : 200, {
            'content-type': TYPES[extname(file)] ?? 'application/octet-stream',
        });
        if (script && extname(file) === '.html') {
            response.end(readFileSync(file, 'utf8').replace('<head>', () => `<head><script>${script}</script>`));
        } else {
            createReadStream(file).pipe(response);
        }
    });
    await new Promise((resolve, reject) => {
        server.once('error', reject);
        server.listen(0, '127.0.0.1', resolve);
    });
    const address = `http://127.0.0.1:${server.address().port}${prefix}`;
    const close = () => {
        server.closeAllConnections();
        return new Promise((resolve) => server.close(resolve));
    };
    return { address, close };
}
