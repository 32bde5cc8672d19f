// The state of a story or a puzzle: a list of moves, which the engine plays from the start each time.

import { encodeGame } from "./links.js";

export class Game {
    /** All moves, of which `position` are made. The others are ahead, for "Next". */
    moves = [];
    position = 0;
    /** Whether the moves are the puzzle's solution, which comes with explanations. */
    isGuided = false;
    /** Whether the reader has made a move, and has not just opened a link. */
    isOwn = false;
    /** The engine's `turns`, `frames` and `violation` at the position. */
    result;
    /** If the moves win the puzzle: the `position` where its rule matters, and the remarks `off` and `on`. */
    contrast;

    /** `hides` lists the parts that the picture leaves out. */
    constructor(engine, script, isRuleOn, hides = script.hides) {
        Object.assign(this, { engine, script, isRuleOn, hides, flaw: (script.puzzle ?? script).flaw });
        this.steps = script.steps?.map(([move]) => move);
    }

    get made() {
        return this.moves.slice(0, this.position);
    }

    get fragment() {
        return encodeGame(this);
    }

    get frame() {
        return this.result.frames.at(-1);
    }

    get isWon() {
        return !this.isRuleOn && this.result.violation?.[0] === this.flaw.breaks;
    }

    get isOwnWin() {
        return this.isWon && this.isOwn && !this.isGuided;
    }

    #ask(moves, flaw) {
        return this.engine({ play: { board: this.script.board, moves, flaw }, hides: this.hides });
    }

    /** Goes to a position in a list of moves. If that fails, changes nothing and returns why. */
    go(position, moves = this.moves) {
        const { flaw } = this;
        const result = this.#ask(moves.slice(0, position), this.isRuleOn ? undefined : flaw);
        if (result.error) {
            return result.error;
        }
        if (this.script.puzzle && moves !== this.moves) {
            const isSameGame = !this.isRuleOn && position === moves.length;
            const { turns = [] } = isSameGame ? result : this.#ask(moves, flaw);
            const at = turns.findIndex((turn) => turn.contrast);
            this.contrast = at < 0 ? undefined : { position: at + 1, ...turns[at].contrast };
        }
        Object.assign(this, { moves, position, result, isGuided: moves === this.steps });
        return undefined;
    }

    /** Goes to the end of these moves. If they are how the watched solution begins, its other steps remain ahead. */
    play(moves) {
        const followsScript = this.isGuided && moves.every((move, at) => move === this.steps[at]);
        return this.go(moves.length, followsScript ? this.steps : moves);
    }
}
