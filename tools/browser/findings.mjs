// Collects findings. Each gives the page, the viewport width, the theme and the problem.

export class Findings {
    #all = new Map();

    /** A problem that occurs in several views of a page is reported once, with a list of them. */
    add(page, view, fault) {
        const key = `${page}\n${fault}`;
        const found = this.#all.get(key) ?? { page, fault, views: [] };
        found.views.push(view);
        this.#all.set(key, found);
    }

    get count() {
        return this.#all.size;
    }

    lines() {
        return [...this.#all.values()]
            .sort((a, b) => a.page.localeCompare(b.page) || a.fault.localeCompare(b.fault))
            .map(({ page, fault, views }) => `${page} · ${views.sort().join(', ')} · ${fault}`);
    }
}
