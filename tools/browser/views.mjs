// The views that every page is checked in: phone and desktop viewports, light and dark themes.

export const WIDTHS = [390, 1280];
export const HEIGHT = 900;

/** mdBook's names for the default light and dark themes, as set in book.toml. */
export const THEMES = ['light', 'ayu'];

/** The number of views per page. */
export const COUNT = WIDTHS.length * THEMES.length;

export const nameOf = ({ width, theme }) => `${width} px ${theme}`;

/**
 * Timeout in milliseconds for page loads and browser calls, long enough for a heavily loaded
 * machine. Anything that a page should do immediately is checked without waiting.
 */
export const PATIENCE = 120_000;

/** Opens a new browser context with an empty cache and the given viewport width and theme. */
export async function open(browser, { width, theme }, more = {}) {
    const context = await browser.newContext({
        viewport: { width, height: HEIGHT },
        colorScheme: theme === 'light' ? 'light' : 'dark',
        // Contrast cannot be measured during a colour transition.
        reducedMotion: 'reduce',
        ...more,
    });
    context.setDefaultTimeout(PATIENCE);
    await context.addInitScript((name) => localStorage.setItem('mdbook-theme', name), theme);
    return context;
}

/**
 * Closes a context without waiting. If its page is still navigating, as it may be after a failed
 * check, Chromium may never confirm that it has closed.
 */
export function close(context) {
    context.close().catch(() => {});
}

/** One window per view, reused from page to page like a reader's browser tab. */
export class Windows {
    #pages = new Map();

    constructor(browser) {
        this.browser = browser;
    }

    async page(view) {
        const name = nameOf(view);
        if (!this.#pages.has(name)) {
            const context = await open(this.browser, view);
            this.#pages.set(name, await context.newPage());
        }
        return this.#pages.get(name);
    }

    /** Discards the view's window, whose state is unknown. The next page gets a new one. */
    close(view) {
        const page = this.#pages.get(nameOf(view));
        this.#pages.delete(nameOf(view));
        if (page) {
            close(page.context());
        }
    }
}
