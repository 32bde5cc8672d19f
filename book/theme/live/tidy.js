// Turns what a phone's keyboard or a paste has made of a story back into Rust.
//
// A valid story keeps its meaning: each rule changes either white space or something that the parser
// refuses. The reader's own mistakes, such as a missing `;`, are left to the parser's hints.

/** Twice what the engine accepts. Some patterns would be slow on much more. */
export const MAX_LENGTH = 20_000;

const DOUBLE_QUOTES = '"“”„‟«»「」『』＂″';
const SINGLE_QUOTES = "'‘’‚‹›＇";
const between = (quotes) => `[${quotes}][^"${quotes}\\n]*[${quotes}]`;

/** A line comment, the start of a block comment, a string, or a string that lacks its end. */
const LITERAL = new RegExp(`[/／]{2}[^\\n]*|/\\*|${['"', DOUBLE_QUOTES, SINGLE_QUOTES].map(between).join("|")}|"[^\\n]*`);
const NOT_ASCII = /\P{ASCII}/u;

/** Rust refuses these even in comments. */
const BIDI_CONTROLS = /[\u202a-\u202e\u2066-\u2069]/g;

/** Characters that Unicode normalisation leaves alone. */
const LOOKALIKES = [
    [/\p{Default_Ignorable_Code_Point}/gu, ""],
    [/[\u0085\u2028\u2029]/g, "\n"],
    [/[\p{Dash}ー]/gu, "-"],
    [/→/g, "->"],
    [/。/g, "."],
    [/[、،]/g, ","],
    [/؛/g, ";"],
    [/؟/g, "?"],
    [/【/g, "["],
    [/】/g, "]"],
];

const MARKDOWN = [
    [/^ *(```|~~~)[^`;\n]*(\n|$)/gm, ""],
    [/^( *)`+([^`\n]+)`+ *$/gm, "$1$2"],
];

const DIFF = [
    [/^(diff |index |@@|\+\+\+ |-|\\ ).*\n?/gm, ""],
    [/^[+ ]/gm, ""],
];

const TEST_FUNCTION = [
    [/^ *(use [^;\n]+;|(#\[[^\]\n]*\] *)+)\n*/gm, ""],
    [/^ *(?:pub )?fn \w+\(\)[^{;]*\{ *\n?([^]*)/m, (_, body) => dedent(body)],
    [/\bOk\(\(\)\)(\s*\})?(?=(\s|\/\*\d+\*\/)*$)/, ""],
];

const lowerCase = (text) => text.toLowerCase();

const AUTOCORRECTION = [
    // A space is added after punctuation, and in French before it too.
    [/: +: */g, "::"],
    [/(\bcluster|\?)\. +(?=[a-z])/gi, "$1."],
    // Two spaces become a full stop.
    [/([;,=]|\blet|\bmut)\.(?= |$)/gim, "$1"],
    [/\.(?= +[=;,?)\]])/g, ""],
    // A sentence begins with a capital letter.
    [/\b(Let|Mut|Log|Format|Assert(_eq|_ne)?)\b|\.[A-Z](?=[a-z])/g, lowerCase],
    [/(?<!= ?)\bCluster(?= *[.=])/g, lowerCase],
    // Autocorrection knows these as ordinary words.
    [/&all\b/gi, "&ALL"],
    [/\bcluster::/g, "Cluster::"],
];

const rewrite = (text, rules) => rules.reduce((result, rule) => result.replace(...rule), text);
const toAscii = (text) => rewrite(text.normalize("NFKC"), LOOKALIKES);
const isComment = (literal) => /^[/／]/.test(literal);

/** Takes the indentation of the first line from every line. */
function dedent(code) {
    const width = code.match(/^ *(?=\S)/m)?.[0].length ?? 0;
    return code.replace(new RegExp(`^ {0,${width}}`, "gm"), "");
}

/** Returns the block comment with which `text` begins. Such comments nest. */
function blockComment(text) {
    let depth = 0;
    for (const { 0: mark, index } of text.matchAll(/\/\*|\*\//g)) {
        depth += mark === "/*" ? 1 : -1;
        if (depth === 0) {
            return text.slice(0, index + mark.length);
        }
    }
    return text;
}

/** Hides comments and strings from the rules: in `code`, each contains only its index in `literals`. */
function mask(text) {
    const literals = [];
    let [code, rest] = ["", text];
    for (let found = rest.match(LITERAL); found; found = rest.match(LITERAL)) {
        const literal = found[0] === "/*" ? blockComment(rest.slice(found.index)) : found[0];
        code += rest.slice(0, found.index) + (isComment(literal) ? `/*${literals.length}*/` : `"${literals.length}"`);
        rest = rest.slice(found.index + literal.length);
        literals.push(literal);
    }
    return { code: code + rest, literals };
}

const unmask = (code, literals) => code.replace(/\/\*(\d+)\*\/|"(\d+)"/g, (all, comment, string) => literals[comment ?? string] ?? all);

/** Removes what was copied along with the statements. */
function unwrap(code) {
    let body = rewrite(code, MARKDOWN);
    if (/^(\+|@@)/m.test(body)) {
        body = rewrite(body, DIFF);
    }
    // Two tests must not merge into one story.
    if ((body.match(/\bfn\b/g) ?? []).length <= 1) {
        body = rewrite(body, TEST_FUNCTION);
    }
    return body === code ? code : dedent(body).trim();
}

/** A test's documentation is not allowed in its body, so it becomes an ordinary comment. */
const tidyComment = (comment) => comment.replace(/^[/／]{2}([/!](?![/!]))?/, "//").replace(/^\/\*[*!](?=\s)/, "/*");

function tidyString(string) {
    const isClosed = string.length > 1 && (DOUBLE_QUOTES + SINGLE_QUOTES).includes(string.at(-1));
    const words = toAscii(string.slice(1, -1));
    // French puts a space inside each quotation mark.
    return isClosed ? `"${/^[«‹]/.test(string) ? words.trim() : words}"` : string;
}

/**
 * Returns the story as its author meant it.
 * @param {string} text
 * @returns {string}
 */
export function tidy(text) {
    if (text.length > MAX_LENGTH) {
        return text;
    }
    const { code, literals } = mask(text.replaceAll("\r\n", "\n").replace(BIDI_CONTROLS, ""));
    // Any character is valid in a string, so it takes damage outside of one to show that it was not meant.
    const isDamaged = NOT_ASCII.test(code);
    const tidied = literals.map((literal) => {
        if (isComment(literal)) {
            return tidyComment(literal);
        }
        return isDamaged || !/^".*"$/s.test(literal) ? tidyString(literal) : literal;
    });
    const body = unwrap(toAscii(code).replaceAll("\t", "    "));
    return unmask(rewrite(body, AUTOCORRECTION), tidied);
}

/**
 * Warns of a character in a string that passes for ASCII, and so makes an assertion fail for no visible reason.
 * @param {string} text
 * @returns {string} A sentence, which is empty if there is no such character.
 */
export function lookalikeWarning(text) {
    const strings = mask(text.slice(0, MAX_LENGTH)).literals.filter((it) => !isComment(it));
    const found = [...strings.join("")].find((it) => toAscii(it) !== it);
    if (!found) {
        return "";
    }
    const line = text.slice(0, text.indexOf(strings.find((it) => it.includes(found)))).split("\n").length;
    const name = { "": "an invisible character", " ": "a special space", "-": "a dash instead of a hyphen" }[toAscii(found)] ?? found;
    return `The string in line ${line} has ${name}. No node prints that, so type it again.`;
}
