// The engine: a WebAssembly module with one function, which takes a JSON request and returns a JSON
// response. `tools/playground` documents both.

const compiled = new Map();

/** Compiles the module once, however many playgrounds a page has. */
function compile(address) {
    if (!compiled.has(address)) {
        const module = fetch(address)
            .then((response) => {
                if (!response.ok) {
                    throw new Error(`${address} got ${response.status}`);
                }
                return response.arrayBuffer();
            })
            .then((bytes) => WebAssembly.compile(bytes));
        // Don't cache a failure: the next attempt may succeed.
        module.catch(() => compiled.delete(address));
        compiled.set(address, module);
    }
    return compiled.get(address);
}

export class Engine {
    #module;
    #exports;
    /** The link from the last response, which encodes the run and the current time. */
    #link = null;

    static async load(address) {
        const engine = new Engine();
        engine.#module = await compile(String(address));
        // Older browsers allow synchronous instantiation only for small modules.
        const instance = await WebAssembly.instantiate(engine.#module, {});
        engine.#exports = instance.exports;
        return engine;
    }

    /** Returns the state after the request, or `{ error }` with a message for the reader. */
    call(request) {
        try {
            const answer = this.#call(request);
            this.#link = answer.link ?? this.#link;
            return answer;
        } catch (error) {
            console.warn(error);
            const advice = this.#restart() ? "" : " Reload the page.";
            return { error: `The engine crashed. This is a bug.${advice}` };
        }
    }

    /** An instance is unusable after a panic, so create a new one and restore the last state. */
    #restart() {
        try {
            this.#exports = new WebAssembly.Instance(this.#module, {}).exports;
            if (this.#link !== null) {
                this.#call({ open: this.#link });
            }
            return true;
        } catch (error) {
            console.warn(error);
            return false;
        }
    }

    #call(request) {
        const { memory, allocate, release, call } = this.#exports;
        const question = new TextEncoder().encode(JSON.stringify(request));
        const place = allocate(question.length);
        if (place === 0) {
            // Only links can be that long.
            return { error: "This link is too long." };
        }
        new Uint8Array(memory.buffer, place, question.length).set(question);
        const packed = BigInt.asUintN(64, call(place, question.length));
        release(place, question.length);
        const start = Number(packed >> 32n);
        const length = Number(packed & 0xffff_ffffn);
        // The memory may have grown, which detaches the old buffer.
        const answer = new TextDecoder().decode(new Uint8Array(memory.buffer, start, length));
        release(start, length);
        return JSON.parse(answer);
    }
}
