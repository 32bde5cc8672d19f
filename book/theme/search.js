// Ranks search results for readers who type a whole question.
//
// With mdBook's own scores, a short heading with one of the words beats a section that has them
// all. This ranks mdBook's index with the standard formula BM25 instead, adds synonyms, and
// prefers the best hit on the page of questions, whose answers lead on to the other pages.
// Literal matches come before all that, for readers who type a symptom or an error message.
(() => {
    "use strict";

    const QUESTIONS = "tour/questions.html#";
    const QUESTION_WEIGHT = 1.3;
    /** The weight of a synonym, or of a completion of the word that is being typed. */
    const VARIANT_WEIGHT = 0.5;
    const TITLE_WEIGHT = 3;
    /** BM25's parameters k1 and b, and the number of indexed words in a typical section. */
    const SATURATION = 1.2;
    const LENGTH_PENALTY = 0.75;
    const TYPICAL_LENGTH = 100;

    /** Words that say little about a question's subject, in addition to mdBook's stop words. */
    const FILLER = new RegExp("^(raft|algorithm|happens?|needs?|means?|works?|handles?|deals?|uses?"
        + "|really|actually|possible|necessary|purpose|explain|go|goes|ok|better|avoid|more|still|"
        + "except|\\w+n't)$");
    const FILLER_WEIGHT = 0.15;

    const SYNONYMS = [
        "node server peer replica",
        "crash die dies dead fail failure",
        "leader leadership master primary",
        "send sent",
        "write written",
        "choose chosen pick",
        "majority quorum",
        "partition isolated disconnected",
        "old older previous earlier prior",
        "stale outdated",
        "reply response respond answer",
        "reject refuse deny",
        "delete discard truncate overwrite overwritten",
        "restart reboot",
        "rejoin return reconnect",
        "apply execute",
        "command request operation",
        "persist durable save store",
        "timer timeout",
        "find discover locate",
        "know learn notice detect",
        "increase increment grow",
        "higher greater larger newer bigger huge",
        "longer longest length shorter",
        "lose lost loss",
        "add added join",
        "vs versus difference",
        "live alive healthy",
        "gap hole",
        "decrease decrement backwards",
        "op noop blank dummy",
        "acknowledge ack",
        "diverge inconsistent",
        "sequence serial",
        "2 two",
        "3 three",
        "4 four",
        "5 five",
    ];

    /** Maps each section that has the stem, or one of its variants, to its score. */
    function scoreStem({ index, documentStore }, stem, variants) {
        const counts = new Map();
        for (const variant of new Set([stem, ...variants])) {
            for (const field of ["title", "body"]) {
                for (const [ref, { tf }] of Object.entries(index[field].getDocs(variant))) {
                    const length = documentStore.getFieldLength(ref, "body") / TYPICAL_LENGTH;
                    const weight = field === "title" ? TITLE_WEIGHT
                        : 1 / (1 - LENGTH_PENALTY + LENGTH_PENALTY * length);
                    // The index holds the square root of each count.
                    const count = tf ** 2 * weight * (variant === stem ? 1 : VARIANT_WEIGHT);
                    counts.set(ref, (counts.get(ref) ?? 0) + count);
                }
            }
        }
        return new Map(Array.from(counts, ([ref, count]) => [ref, count / (count + SATURATION)]));
    }

    const stemsOf = (text) => (text.toLowerCase().match(/\w+/g) ?? []).map((it) => window.elasticlunr.stemmer(it));

    /**
     * Returns 2 if the heading has the phrase, 1 if it has all the words or the text quotes three or
     * more, and otherwise 0. Unlike the index, this sees stop words such as "no".
     */
    function literalMatch({ title, body }, phrase, stems) {
        // A flag is meant letter for letter.
        if (phrase.startsWith("--")) {
            return Number(body.includes(phrase));
        }
        if (stems.length < 2) {
            return 0;
        }
        const heading = stemsOf(title);
        if (` ${heading.join(" ")} `.includes(` ${stems.join(" ")} `)) {
            return 2;
        }
        const isQuoted = stems.length > 2 && body.toLowerCase().includes(phrase);
        return Number(isQuoted || stems.every((stem) => heading.includes(stem)));
    }

    window.elasticlunr.Index.prototype.search = function (query) {
        const totals = new Map();
        const synonyms = SYNONYMS.map((group) => this.pipeline.run(group.split(" ")));
        const words = query.toLowerCase().replaceAll("’", "'").split(/[\s\-?,()[\]"]+/);
        for (const word of new Set(words)) {
            const [stem] = this.pipeline.run([word]);
            if (!stem) {
                continue;
            }
            const mayBePrefix = word === words.at(-1) || this.index.body.getDocFreq(stem) === 0;
            const variants = synonyms.find((group) => group.includes(stem))
                ?? (mayBePrefix ? this.index.body.expandToken(stem) : []);
            const scores = scoreStem(this, stem, variants);
            const rarity = Math.log(1 + this.documentStore.length / scores.size);
            const weight = rarity * (FILLER.test(word) ? FILLER_WEIGHT : 1);
            for (const [ref, score] of scores) {
                totals.set(ref, (totals.get(ref) ?? 0) + weight * score);
            }
        }
        const isQuestion = (ref) => window.search.doc_urls[ref].startsWith(QUESTIONS);
        // Only one question gets the extra weight, so that the others do not crowd out the chapters.
        const [bestQuestion] = [...totals.keys()].filter(isQuestion).sort((a, b) => totals.get(b) - totals.get(a));
        const phrase = query.trim().toLowerCase();
        const stems = stemsOf(phrase);
        return Array.from(totals, ([ref, total]) => ({
            ref,
            doc: this.documentStore.getDoc(ref),
            literal: literalMatch(this.documentStore.getDoc(ref), phrase, stems),
            score: total * (ref === bestQuestion ? QUESTION_WEIGHT : 1),
        })).sort((a, b) => b.literal - a.literal || b.score - a.score);
    };

    /** The words of a query that are worth highlighting. */
    function keywordsOf(query) {
        const words = (query.toLowerCase().replaceAll("’", "'").match(/[\w-][^\s,]*\w/g) ?? [])
            .filter((word) => window.elasticlunr.stopWordFilter(word));
        const specific = words.filter((word) => !FILLER.test(word));
        return specific.length > 0 ? specific : words;
    }

    // mdBook highlights every word of the query, even the "a" in "leader", and has no hook to
    // prevent it. So correct the links and the previews once it has listed them.
    const results = document.getElementById("mdbook-searchresults");
    new MutationObserver(() => {
        const keywords = keywordsOf(document.getElementById("mdbook-searchbar").value).join(" ");
        for (const link of results.querySelectorAll("a")) {
            link.search = `?highlight=${encodeURIComponent(keywords)}`;
        }
        const stems = stemsOf(keywords);
        for (const word of results.querySelectorAll(".teaser em")) {
            if (!stemsOf(word.textContent).some((it) => stems.some((stem) => it.startsWith(stem)))) {
                word.replaceWith(word.textContent);
            }
        }
    }).observe(results, { childList: true });
})();
