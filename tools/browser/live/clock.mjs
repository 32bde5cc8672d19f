// Lets a check decide when a page's animation frames happen, so that the machine's speed does not matter.

/** Runs in the page, before its scripts. */
export function installClock() {
    const realFrame = requestAnimationFrame.bind(window);
    const waiting = new Map();
    let [now, lastId] = [0, 0];
    performance.now = () => now;
    window.cancelAnimationFrame = (id) => waiting.delete(id);
    window.requestAnimationFrame = (callback) => {
        waiting.set(++lastId, callback);
        return lastId;
    };
    window.passTime = async (milliseconds) => {
        // The page's observers learn what is in sight only after a real frame.
        await new Promise(realFrame);
        await new Promise((seen) => new IntersectionObserver((_, it) => seen(it.disconnect())).observe(document.body));
        for (const end = now + milliseconds; now < end;) {
            // This lets all pending promises continue.
            await scheduler.postTask(() => {});
            now += 100;
            [...waiting].forEach(([id, callback]) => waiting.delete(id) && callback(now));
        }
        await scheduler.postTask(() => {});
        return waiting.size;
    };
}

/** Lets the page's time pass. Returns the number of requests for a further frame. */
export const pass = (page, milliseconds) => page.evaluate((it) => window.passTime(it), milliseconds);

/** Lets the page's time pass until the element exists, or fails with `fault` after 120 strides. */
export async function passUntil(element, fault, stride = 500) {
    for (let strides = 0; await element.count() === 0; strides += 1) {
        if (strides === 120) {
            throw new Error(fault);
        }
        await pass(element.page(), stride);
    }
}
