// What a message says: on its card, and in a sentence. `shows` tells which parts a page has explained.

import { html, tint } from "./dom.js";
import { isNoOp, shorten } from "./logs.js";

/** A card has room for this many entries. Its sentence lists all. */
const MOST_ENTRIES = 2;

const entryName = ([index, term]) => `entry ${index} of term ${term}`;

function append({ entries, compared, commit }, shows) {
    if (!shows("terms") || !shows("logs")) {
        const writes = entries.filter((it) => !isNoOp(it));
        return writes.length > 0
            ? { name: `store ${writes.at(-1).text}`, says: `Store ${writes.map((it) => it.text).join(", ")}.` }
            : { name: "update", isQuiet: true, says: "I lead, and this is how far we have agreed." };
    }
    const [index, term] = compared;
    const list = entries.map((it) => `${it.text} as ${entryName([it.index, it.term])}`).join(", ");
    const check = shows("checks") && index > 0 ? `Check that you have ${entryName(compared)}. ` : "";
    return {
        name: "AppendEntries",
        entries,
        lines: [
            shows("checks") && (index > 0 ? `after ${index} of t${term}` : "at the start"),
            !list && `commit ${commit}`,
        ],
        says: `${check}${list ? `Store ${list}.` : "There are no new entries."} I have committed up to index ${commit}.`,
    };
}

function voteRequest({ kind, compared }, shows) {
    const name = shows("votes") ? kind : "elect me";
    const says = kind === "RequestVote" ? "Vote for me." : "Would you vote for me?";
    if (!["terms", "logs", "last-entries"].every(shows)) {
        return { name, says };
    }
    return compared[0] === 0
        ? { name, lines: ["no entries"], says: `${says} My log has no entries.` }
        : { name, lines: [`last: ${compared[0]} of t${compared[1]}`], says: `${says} My log ends with ${entryName(compared)}.` };
}

function appendResponse({ rejects, index }, shows) {
    if (!shows("terms") || !shows("logs")) {
        return rejects ? { name: "✗ behind", says: "I have missed something." } : { name: "✓ got it", says: "I have it." };
    }
    return rejects
        ? { name: "✗ refused", lines: [`no match at ${index}`], says: `I do not have your entry ${index}.` }
        : { name: `✓ stored ${index}`, says: `My log matches yours up to index ${index}.` };
}

const KINDS = {
    AppendEntries: append,
    AppendEntriesResponse: appendResponse,
    RequestVote: voteRequest,
    RequestPreVote: voteRequest,
    RequestVoteResponse: ({ rejects }) => (rejects
        ? { name: "✗ no vote", says: "You do not get my vote." }
        : { name: "✓ vote", says: "You have my vote." }),
    RequestPreVoteResponse: ({ rejects }) => ({ name: rejects ? "✗ no pre-vote" : "✓ pre-vote" }),
    Heartbeat: ({ commit }, shows) => ({
        name: "heartbeat",
        isQuiet: true,
        says: `I still lead.${shows("terms") && shows("logs") ? ` Commit up to index ${commit}.` : ""}`,
    }),
    HeartbeatResponse: () => ({ name: "ok", isQuiet: true, says: "I hear you." }),
    InstallSnapshot: ({ compared }) => ({ lines: [`up to ${compared[0]} of t${compared[1]}`] }),
};

/** Returns the `parts` of a message's card, its `tone` as a class, and a `description`. */
export function card(message, shows) {
    const { kind, from, to, term, text, lost, held, rejects } = message;
    const { name = kind, says = text, lines = [], entries = [], isQuiet } = KINDS[kind]?.(message, shows) ?? {};
    // Forwarded requests carry no term.
    const hasTerm = shows("terms") && term > 0;
    const boxes = entries.slice(0, MOST_ENTRIES).map((it) => (
        html("span", `payload ${shows("terms") ? tint(it.term) : ""}`, shorten(it.text))
    ));
    const more = entries.length > MOST_ENTRIES && `+${entries.length - MOST_ENTRIES}`;
    const title = shows("terms") && shows("logs") ? kind : "Message";
    return {
        tone: isQuiet ? "quiet" : rejects ? "no" : kind.endsWith("Response") ? "yes" : "request",
        parts: lost ? ["✗ lost"] : [
            html("b", {}, name, hasTerm && html("span", `chip ${tint(term)}`, `t${term}`)),
            boxes.length > 0 && html("span", {}, ...boxes, more),
            ...lines.map((line) => line && html("span", {}, line)),
            held && html("span", {}, "held"),
        ],
        description: `${title} from n${from} to n${to}${hasTerm ? `, term ${term}` : ""}`
            + `${lost ? " (lost)" : ""}${held ? " (held)" : ""}: ${says}`,
    };
}
