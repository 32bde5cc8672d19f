// Playback: playing, stepping, and going back.
//
// The unit of time is a hundredth of a tick. The player polls the engine whenever a message
// arrives, and at least every few hundredths of a tick. In between, it only animates the picture.

/**
 * The normal pace in hundredths of a tick per millisecond: `BUSY` while a message or a disk write
 * is in flight, and `WAITING` while all nodes are waiting for a timer.
 */
const BUSY = 1 / 12;
const WAITING = 1 / 5;
/** The pace changes gradually, over roughly this many milliseconds. */
const CHANGE = 200;
/** Caps a frame's duration in milliseconds, so that time doesn't jump after the browser stalls. */
const LONGEST_FRAME = 100;
/** Milliseconds between steps when playing with reduced motion. */
const BEAT = 1400;
/** The maximum duration of a step's animation, in milliseconds. */
const LONGEST_GLIDE = 700;
/** The maximum polling interval. The engine does not report when its next event is due. */
const BLIND = 5;
/** The maximum number of moments that the reader can step back through. */
const MOST_MARKS = 10_000;

const calm = window.matchMedia("(prefers-reduced-motion: reduce)");

/** Whether a message or a disk write is in flight, giving the reader something to follow. */
function isBusy({ messages, nodes }) {
    return messages.length > 0 || nodes.some(({ log }) => log.at(-1)?.durable === false);
}

/** Returns the next time at which to poll the engine. */
function nextQuestion({ now, messages }) {
    return Math.min(now + BLIND, ...messages.map((message) => message.arrives));
}

export class Player {
    speed = 1;
    state = null;
    #engine;
    #view;
    #moment = 0;
    #pace = WAITING;
    #playing = false;
    #held = false;
    #frame = null;
    #lastFrame = null;
    #beat = null;
    #glide = null;
    #stopAt = null;
    /** Event times, in ascending order. */
    #marks = [];

    /**
     * `view` has the methods `show`, `draw`, `played` and `refuse`. `closing` is an `AbortSignal`
     * that fires when the player is no longer needed.
     */
    constructor(engine, view, closing) {
        this.#engine = engine;
        this.#view = view;
        calm.addEventListener("change", () => {
            if (this.#playing) {
                this.pause();
                this.play();
            }
        }, { signal: closing });
    }

    get isPlaying() {
        return this.#playing;
    }

    get isOver() {
        return Boolean(this.state?.violation);
    }

    /** Starts another run. Returns whether the engine accepted it. */
    begin(request) {
        this.pause();
        this.#glide = null;
        this.#marks = [];
        this.#stopAt = null;
        return this.#ask(request, { isNew: true });
    }

    play() {
        if (this.#playing || this.isOver) {
            return;
        }
        this.#land();
        if (this.state.now >= this.#stopAt) {
            // A reader has stepped past the end of the replay.
            this.#stopAt = null;
        }
        this.#playing = true;
        if (calm.matches) {
            this.#beat = setInterval(() => this.#jump(), BEAT / this.speed);
        }
        this.#view.played(true);
        this.#run();
    }

    pause() {
        if (this.#playing) {
            this.#playing = false;
            clearInterval(this.#beat);
            this.#beat = null;
            this.#synchronize();
            this.#view.played(false);
        }
    }

    /** Plays the run from its start to the current moment, and stops there. */
    replay() {
        const end = this.state.now;
        this.seek(0);
        this.#stopAt = end;
        this.play();
    }

    changeSpeed(speed) {
        this.speed = speed;
        if (this.#beat !== null) {
            this.pause();
            this.play();
        }
    }

    /** Stops time while a menu is open. */
    hold(isHeld) {
        this.#held = isHeld;
        if (!isHeld) {
            this.#run();
        }
    }

    step() {
        this.pause();
        this.#land();
        const from = this.#moment;
        const answer = this.#engine.call({ step: true });
        const distance = (answer.now ?? from) - from;
        if (answer.error || calm.matches || distance <= 0) {
            this.#take(answer, { isStep: true });
            return;
        }
        const lasts = Math.min(distance / BUSY, LONGEST_GLIDE);
        this.#glide = { answer, from, distance, lasts, passed: 0 };
        this.#run();
    }

    back() {
        this.pause();
        this.#land();
        this.seek(this.#marks.findLast((mark) => mark < this.state.now) ?? 0);
    }

    seek(moment) {
        this.pause();
        this.#land();
        this.#ask({ seek: moment }, { isNew: true });
    }

    undo() {
        this.#synchronize();
        return this.#ask({ undo: true }, { isNew: true });
    }

    act(action) {
        this.#synchronize();
        this.#stopAt = null;
        return this.#ask({ act: action }, { isAct: true });
    }

    /** Starts the animation loop, which runs as long as something is moving. */
    #run() {
        if (this.#frame === null) {
            this.#lastFrame = null;
            this.#frame = requestAnimationFrame((time) => this.#draw(time));
        }
    }

    #draw(time) {
        this.#frame = null;
        const passed = Math.min(time - (this.#lastFrame ?? time), LONGEST_FRAME);
        if (this.#glide) {
            this.#glideOn(passed);
        } else if (this.#playing && !this.#held && !calm.matches) {
            this.#playOn(passed);
        }
        this.#view.draw(this.#moment, false);
        if (this.#glide || (this.#playing && !this.#held && !calm.matches)) {
            this.#lastFrame = time;
            this.#frame = requestAnimationFrame((next) => this.#draw(next));
        }
    }

    #playOn(passed) {
        const pace = isBusy(this.state) ? BUSY : WAITING;
        this.#pace += (pace - this.#pace) * Math.min(passed / CHANGE, 1);
        this.#moment += passed * this.#pace * this.speed;
        const reachesTheEnd = this.#stopAt !== null && this.#moment >= this.#stopAt;
        if (reachesTheEnd) {
            this.#moment = Math.max(this.#stopAt, this.state.now);
            this.#stopAt = null;
        }
        let isStuck = false;
        if (this.#moment >= nextQuestion(this.state)) {
            const wanted = Math.floor(this.#moment);
            this.#synchronize();
            // The engine stops advancing at the run's limit. The event list tells the reader.
            isStuck = this.state.now < wanted;
        }
        if (reachesTheEnd || isStuck || this.isOver) {
            this.pause();
        }
    }

    #glideOn(passed) {
        const glide = this.#glide;
        glide.passed += passed;
        if (glide.passed >= glide.lasts) {
            this.#land();
        } else {
            this.#moment = glide.from + glide.distance * (glide.passed / glide.lasts);
        }
    }

    /** Ends the animation of a step. */
    #land() {
        if (this.#glide) {
            const { answer } = this.#glide;
            this.#glide = null;
            this.#take(answer, { isStep: true });
        }
    }

    #jump() {
        // Unlike animation frames, this timer also runs in the background.
        if (!this.#held && !document.hidden) {
            const before = this.state.now;
            this.#ask({ step: true }, { isStep: true });
            const isAtEnd = this.#stopAt !== null && this.state.now >= this.#stopAt;
            if (isAtEnd || this.isOver || this.state.now === before) {
                this.#stopAt = null;
                this.pause();
            }
        }
    }

    /** Advances the engine to the displayed time. */
    #synchronize() {
        this.#land();
        const by = Math.floor(this.#moment) - this.state.now;
        if (by > 0) {
            this.#ask({ advance: by }, {});
        }
    }

    #ask(request, how) {
        return this.#take(this.#engine.call(request), how);
    }

    #take(answer, how) {
        if (answer.error) {
            this.pause();
            this.#view.refuse(answer.error);
            return false;
        }
        // Continue from the displayed time, which may be a fraction ahead of the engine's.
        const fraction = this.#playing && !how.isNew ? this.#moment - Math.floor(this.#moment) : 0;
        this.state = answer;
        this.#moment = answer.now + fraction;
        this.#mark(answer, how.isStep);
        this.#view.show(answer, how);
        this.#view.draw(this.#moment, !this.#playing);
        return true;
    }

    /** Records the moments that the reader can step back to. */
    #mark({ now, told }, isStep) {
        // Drop later marks, because the run may take a different course from here.
        while (this.#marks.at(-1) > now) {
            this.#marks.pop();
        }
        for (const at of [...told.map((event) => event.at), ...(isStep ? [now] : [])]) {
            if (at <= now && at > (this.#marks.at(-1) ?? 0)) {
                this.#marks.push(at);
            }
        }
        this.#marks.splice(0, this.#marks.length - MOST_MARKS);
    }
}
