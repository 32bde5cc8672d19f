// Ranks the passages from tools/book/src/search with the standard formula BM25F. With mdBook's own
// scores, a short heading with one of a question's words beats a section that has them all.
(() => {
    "use strict";

    /** How much a match counts in each field, and how much less in a long one (BM25's b). */
    const FIELDS = [
        { name: "title", weight: 5, lengthPenalty: 0.1 },
        { name: "body", weight: 1, lengthPenalty: 0.7 },
    ];
    /** BM25's k1: the lower it is, the less a repeated word adds. */
    const SATURATION = 1.6;
    const SYNONYM_WEIGHT = 0.6;
    const FILLER_WEIGHT = 0.2;
    /** For words that are neighbours in both the query and the passage. */
    const PAIR_WEIGHT = 0.25;
    /** What a passage gains if it quotes the whole query, and if its title is like the query. */
    const QUOTE_BONUS = 0.3;
    const TITLE_BONUS = 0.7;
    /** The pause in typing after which the search runs, in milliseconds. */
    const TYPING_PAUSE = 200;

    /** Spelled out, so that a passage ranks the same with and without its contractions. */
    const CONTRACTIONS = [
        [/\bcan't\b/gi, "cannot"],
        [/\bwon't\b/gi, "will not"],
        [/n't\b/gi, " not"],
        [/'ve\b/gi, " have"],
        [/'ll\b/gi, " will"],
        [/'re\b/gi, " are"],
        [/\b(I)'m\b/gi, "$1 am"],
        [/'d\b/gi, " would"],
        [/\b(let)'s\b/gi, "$1 us"],
        [/\b(it|s?he|that|t?here|what|where|who|how)'s\b/gi, "$1 is"],
    ];

    const { stemmer } = window.elasticlunr;
    const stems = new Map();
    let passages = [];
    let synonyms = [];
    let filler = new Set();

    function stemOf(word) {
        if (!stems.has(word)) {
            // The stemmer turns "one" into "on", and keeps the e of "vote" but not of "prevote".
            const stem = word.length > 3 ? stemmer(word) : word;
            stems.set(word, stem.replace(/(...)e$/, "$1"));
        }
        return stems.get(word);
    }

    const straight = (text) => text.replace(/[‘’ʼ]/g, "'");
    const spelledOut = (text) => CONTRACTIONS.reduce((result, rule) => result.replace(...rule), straight(text));
    const wordsOf = (text) => spelledOut(text).match(/[a-z\d]\w*/gi) ?? [];

    /** The stems of a text, each between spaces. Names in camel case and snake case are split. */
    function stemmed(text) {
        const split = text.replace(/([a-z])([A-Z])/g, "$1 $2").replaceAll("_", " ");
        return ` ${wordsOf(split.toLowerCase()).map(stemOf).join(" ")} `;
    }

    /** A key has no spaces, so that "prevote", "pre-vote" and "PreVote" find each other. */
    const keyOf = (text) => stemmed(text).replaceAll(" ", "");
    const patternOf = (key) => [...key].join(" ?");

    const isSpecific = (word) => window.elasticlunr.stopWordFilter(word.toLowerCase())
        && !filler.has(keyOf(word));
    const subjectsOf = (text) => wordsOf(text).filter(isSpecific).map(keyOf);
    const synonymsOf = (key) => synonyms.filter((group) => group.includes(key)).flat()
        .filter((it) => it !== key);

    function weightedCounts(pattern) {
        const regex = new RegExp(` (?:${pattern})(?= )`, "g");
        const inField = ({ text, weight }) => weight * (text.match(regex)?.length ?? 0);
        return passages.map(({ fields }) => fields.reduce((sum, field) => sum + inField(field), 0));
    }

    function scoresFor(key) {
        const exact = weightedCounts(patternOf(key));
        const variants = synonymsOf(key).map(patternOf);
        if (!exact.some(Boolean)) {
            // The reader may still be typing it.
            variants.push(`${patternOf(key)}\\w+`);
        }
        const similar = variants.length > 0 ? weightedCounts(variants.join("|")) : [];
        const counts = exact.map((it, ref) => it + SYNONYM_WEIGHT * (similar[ref] ?? 0));
        const rarity = Math.log(1 + passages.length / (1 + counts.filter(Boolean).length));
        return counts.map((it) => rarity * it / (it + SATURATION));
    }

    /** The query's words and pairs of words. A result must have an essential one. */
    function termsOf(words) {
        const hasSubject = words.some(isSpecific);
        const singles = words.map((word) => ({
            key: keyOf(word),
            weight: isSpecific(word) ? 1 : FILLER_WEIGHT,
            isEssential: isSpecific(word) || !hasSubject,
        }));
        const pairs = singles.slice(1).map((second, index) => {
            const first = singles[index];
            const key = first.key + second.key;
            const isEssential = synonymsOf(key).length > 0;
            const weight = isEssential ? 1 : PAIR_WEIGHT * Math.max(first.weight, second.weight);
            return { key, weight, isEssential };
        });
        return [...singles, ...pairs];
    }

    /** `subjects` lists the alternatives for each specific word of the query. */
    function boostOf({ fields, titleKeys, weight }, phrase, subjects) {
        const isQuoted = subjects.length > 1 && fields.some(({ text }) => text.includes(phrase));
        const shared = subjects.filter((keys) => keys.some((key) => titleKeys.includes(key))).length;
        const likeness = shared / Math.max(titleKeys.length, subjects.length, 1);
        return weight * (1 + QUOTE_BONUS * isQuoted) * (1 + TITLE_BONUS * likeness ** 2);
    }

    function search(query) {
        const terms = termsOf(wordsOf(query)).map((term) => ({ ...term, scores: scoresFor(term.key) }));
        const phrase = stemmed(query);
        const subjects = subjectsOf(query).map((key) => [key, ...synonymsOf(key)]);
        // A flag, or a name on its own, is meant letter for letter.
        const name = query.match(/^--[a-z-]+|^\w*(_|[a-z][A-Z])\w*$/)?.[0];
        // The book explains a type where it first uses it.
        const first = passages.findIndex(({ body }) => /^[A-Z][a-z]/.test(name ?? "") && body.includes(name));
        return passages.flatMap((doc, ref) => {
            const matches = terms.some((it) => it.isEssential && it.scores[ref] > 0);
            const hasName = Boolean(name) && `${doc.title} ${doc.body}`.includes(name);
            const score = terms.reduce((sum, it) => sum + it.weight * it.scores[ref], 0);
            return matches ? { ref, doc, hasName, score: score * boostOf(doc, phrase, subjects) * (ref === first ? 2 : 1) } : [];
        }).sort((a, b) => b.hasName - a.hasName || b.score - a.score);
    }

    window.elasticlunr.Index.load = (index) => {
        filler = new Set(wordsOf(index.filler).map(keyOf));
        synonyms = index.synonyms.map((group) => group.split(" ").map(keyOf));
        passages = index.passages.map((it) => ({ ...it, fields: [], titleKeys: subjectsOf(it.title) }));
        for (const { name, weight, lengthPenalty } of FIELDS) {
            const average = passages.reduce((sum, it) => sum + it[name].length, 0) / passages.length;
            for (const passage of passages) {
                const length = 1 - lengthPenalty + lengthPenalty * passage[name].length / average;
                passage.fields.push({ text: stemmed(passage[name]), weight: weight / length });
            }
        }
        return { search };
    };

    // mdBook searches whenever a key is released, which makes typing lag on a slow device. So hold
    // those events back, and send it one when the reader pauses.
    const bar = document.getElementById("mdbook-searchbar");
    const trigger = new Event("keyup");
    let timer;

    function searchNow() {
        clearTimeout(timer);
        bar.dispatchEvent(trigger);
    }

    function postponeSearch(event) {
        if (event !== trigger) {
            event.stopImmediatePropagation();
            clearTimeout(timer);
            timer = setTimeout(searchNow, TYPING_PAUSE);
        }
    }

    bar.addEventListener("input", postponeSearch);
    bar.addEventListener("keyup", postponeSearch, { capture: true });
    bar.addEventListener("keydown", ({ key }) => {
        // These keys leave the field, and mdBook's handler must find the results up to date.
        if (["Enter", "ArrowDown", "Escape"].includes(key)) {
            searchNow();
        }
    });

    // mdBook focuses the field once the index has loaded. If that may scroll, Chromium stops restoring
    // the position of a page that the reader has gone back to.
    bar.focus = () => HTMLElement.prototype.focus.call(bar, { preventScroll: true });

    const list = document.getElementById("mdbook-searchresults");

    // The results scroll in a box, and mdBook's arrow keys would move the selection out of its sight.
    document.addEventListener("keydown", ({ key }) => {
        if (key === "ArrowDown" || key === "ArrowUp") {
            list.querySelector(".focus")?.scrollIntoView({ block: "nearest" });
        }
    });

    // mdBook compares stems to choose a preview and its highlights, so quotes must not affect them.
    window.elasticlunr.stemmer = (word) => stemmer(
        /['"‘’ʼ“”]/.test(word) ? spelledOut(word).replace(/['"“”]/g, "") : word,
    );

    /** The ways in which a page may write the word. Its prose has one apostrophe, its code the other. */
    function spellingsOf(word) {
        const short = straight(word).replace(/^cannot$/i, "can't");
        const long = spelledOut(short);
        return [...new Set([short.replaceAll("'", "’"), short, long.includes(" ") ? short : long])];
    }

    // mdBook highlights every word of the query, even the "a" in "leader", and has no hook to
    // prevent it. So correct the links and the previews once it has listed them.
    new MutationObserver(() => {
        const words = bar.value.match(/[\w-][^\s,]*\w/g) ?? [];
        const specific = words.filter((word) => wordsOf(word).some(isSpecific));
        const keywords = specific.length > 0 ? specific : words;
        const highlight = keywords.flatMap(spellingsOf).join(" ");
        for (const link of list.querySelectorAll("a")) {
            // reading.js uses the whole query to tell whether the hit is in a fold.
            link.search = `?highlight=${encodeURIComponent(highlight)}&query=${encodeURIComponent(bar.value)}`;
        }
        const keys = keywords.map(keyOf);
        for (const word of list.querySelectorAll(".teaser em")) {
            if (!keys.some((key) => keyOf(word.textContent).startsWith(key))) {
                word.replaceWith(word.textContent);
            }
        }
    }).observe(list, { childList: true });
})();
