// Loads the playground in a book that was opened as a file, where browsers refuse to import or
// fetch other files. `cargo book` puts `window.playgroundFiles` at the start of this script.
(() => {
    const { scripts, engine } = window.playgroundFiles;
    const addresses = new Map();
    const blob = (content, type) => URL.createObjectURL(new Blob([content], { type }));

    /** Returns a URL from which a script can be imported. Imports must not form a cycle. */
    function address(name) {
        if (!addresses.has(name)) {
            const text = scripts[name]
                .replace(/from "\.\/([\w.-]+)"/g, (_, other) => `from "${address(other)}"`);
            addresses.set(name, blob(text, "text/javascript"));
        }
        return addresses.get(name);
    }

    const bytes = Uint8Array.from(atob(engine), (character) => character.charCodeAt(0));
    window.playgroundOffline = { address, engine: blob(bytes, "application/wasm") };
})();
