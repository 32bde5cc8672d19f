// Finds the system's programs.

import { accessSync, constants } from 'node:fs';
import { delimiter, isAbsolute, join } from 'node:path';

function isProgram(path) {
    try {
        accessSync(path, constants.X_OK);
        return true;
    } catch {
        return false;
    }
}

/** The path of the first of these programs that exists, or null. */
export function onPath(names, environment = process.env) {
    const folders = (environment.PATH ?? '').split(delimiter).filter(Boolean);
    const look = (name) => (isAbsolute(name) ? [name] : folders.map((it) => join(it, name)))
        .find(isProgram);
    return names.map(look).find(Boolean) ?? null;
}
