// The engine is a WebAssembly module that answers JSON with JSON. `tools/playground` documents both.

/** Each module is compiled once, however many clusters a page has. */
const modules = new Map();

async function compile(address) {
    const response = await fetch(address);
    if (!response.ok) {
        throw new Error(`${address} got ${response.status}`);
    }
    return WebAssembly.compile(await response.arrayBuffer());
}

function exchange({ memory, allocate, release, call }, request) {
    const question = new TextEncoder().encode(JSON.stringify(request));
    const place = allocate(question.length);
    if (place === 0) {
        // Only links can be that long.
        return { error: "This link is too long." };
    }
    new Uint8Array(memory.buffer, place, question.length).set(question);
    const packed = BigInt.asUintN(64, call(place, question.length));
    release(place, question.length);
    const [start, length] = [Number(packed >> 32n), Number(packed & 0xffff_ffffn)];
    // The memory may have grown, which detaches the old buffer.
    const answer = new TextDecoder().decode(new Uint8Array(memory.buffer, start, length));
    release(start, length);
    return JSON.parse(answer);
}

/** Returns a function that answers a request with a state, or with `{ error }` for the reader. */
export async function loadEngine(address) {
    const key = String(address);
    modules.set(key, modules.get(key) ?? compile(key));
    const module = await modules.get(key);
    let { exports } = await WebAssembly.instantiate(module, {});
    let link;
    return (request) => {
        try {
            const answer = exchange(exports, request);
            link = answer.link ?? link;
            return answer;
        } catch (error) {
            console.warn(error);
            // An instance is unusable after a panic.
            WebAssembly.instantiate(module, {}).then((fresh) => {
                exports = fresh.exports;
                return link && exchange(exports, { open: link });
            }).catch(console.warn);
            return { error: "The engine crashed. This is a bug." };
        }
    };
}
