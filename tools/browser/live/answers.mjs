// The seven puzzles in their order, and what their solutions must lead to.
//
// Students hand in such links, so never change a `link`: if it stops winning, fix the book.
// `marked` names the nodes that a win marks, and `entries` counts the marked entries.
// `replay` is the move that the rule changes, and what happens with the rule off and on.

export const ARCADE = 'break-raft.html';

export const ANSWERS = [{
    link: 'b1.split-brain.off.isolate-3.join-4-3.timeout-3.write-1.read-3.5',
    harm: 'n1 had confirmed x=1, but then n3 told Ben that x is 0.',
    marked: 'n1 n3',
    replay: [3, 'n3 is elected.', 'n3 has too few votes to be elected.'],
}, {
    link: 'b1.two-votes.off.timeout-2.timeout-3.deliver_1.deliver_1.4',
    harm: 'n2 and n3 have both won term 2.',
    marked: 'n2 n3',
    replay: [3, 'n2 votes for n3.', 'n2 does not vote for n3.'],
}, {
    link: 'b1.no-check.off.isolate-2.write-2.write-2.timeout-3.write-3.heal.write-3.7',
    harm: 'n1 and n2 agree on entry 7, but before it one has x=5 and the other x=4.',
    marked: 'n1 n2',
    entries: 2,
    replay: [7, 'n2 has x=4 at index 6.', 'n2 has x=5 at index 6.'],
}, {
    link: 'b1.any-candidate.off.isolate-1.write-2.crash-2.heal.timeout-1.5',
    harm: 'The new leader n1 lacks x=2, which was declared committed',
    marked: 'n1',
    entries: 3,
    replay: [5, 'n3 votes for n1.', 'n3 does not vote for n1.'],
}, {
    link: 'b1.figure-8.off.timeout-1.deliver_1.deliver_1.deliver_1.deliver_1.deliver_1.deliver_1'
        + '.crash-1.restart-3.timeout-3.timeout-3.deliver_1.deliver_1.13',
    harm: 'The new leader n3 lacks x=2, which was declared committed',
    marked: 'n3',
    entries: 3,
    replay: [7, 'n1 tells Ada that x=2 is done.', 'n1 does not confirm x=2.'],
}, {
    link: 'b1.forgotten-vote.off.isolate-3.timeout-1.deliver_1.deliver_1.crash-2.restart-2.join-2-3'
        + '.timeout-3.deliver_1.deliver_1.10',
    harm: 'n1 and n3 have both won term 2.',
    marked: 'n1 n3',
    replay: [6, 'n2 has forgotten its vote for n1.', 'n2 remembers its vote for n1.'],
}, {
    link: 'b1.stale-read.off.isolate-1.timeout-2.write-2.read-1.4',
    harm: 'n2 had confirmed x=2, but then n1 told Ben that x is 1.',
    marked: 'n1 n2',
    replay: [4, 'n1 tells Ben that x is 1.', 'n1 keeps Ben waiting.'],
}];

/** Games that leave a puzzle's solution. Those that do not win have the board's `report`. */
export const DETOURS = [{
    puzzle: 1,
    moves: 'isolate 1, join 2 1, write 1, timeout 3, write 3',
    harm: 'n1 confirmed x=1, and n3 confirmed x=2 as if that had never happened.',
    marked: 'n1 n3',
    replay: [3, 'n1 tells Ada that x=1 is done.', 'n1 does not confirm x=1.'],
}, {
    puzzle: 1,
    moves: 'isolate 3, join 4 3, timeout 3, write 3, write 1',
    harm: 'n3 confirmed x=1, and n1 confirmed x=2 as if that had never happened.',
    marked: 'n1 n3',
    replay: ANSWERS[0].replay,
}, {
    puzzle: 2,
    moves: 'timeout 2, settle, crash 1, restart 1, heal, timeout 1, deliver/1',
    report: 'n3 does not vote for n1 in term 2: its own log',
}, {
    // The story on the page about the log, in the order in which it is told.
    ...ANSWERS[2],
    puzzle: 3,
    moves: 'isolate 2, write 2, write 2, timeout 3, write 3, write 3, heal, heartbeat 3',
    replay: [8, ...ANSWERS[2].replay.slice(1)],
}, {
    puzzle: 4,
    moves: 'isolate 2, write 2, heal, timeout 1, isolate 3, write 1, heal, timeout 3',
    harm: 'The new leader n3 lacks x=3, which was declared committed',
    marked: 'n3',
    entries: 3,
    replay: [8, 'n1 votes for n3.', 'n1 does not vote for n3.'],
}, {
    puzzle: 5,
    moves: 'timeout 1, settle',
    report: 'n1 counts the copies of x=2 and commits it',
}];
