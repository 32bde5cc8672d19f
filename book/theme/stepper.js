// Lets a reader step through a sequence diagram.
//
// The page contains the complete diagram. The controls are created here, so that they don't appear
// without JavaScript. Each step is a `g.event` with its number, the bottom edge of its row and a
// title. An overlay (the curtain) hides later steps, so a message in flight is visible only as far
// as it has travelled. The figure gets the event `step`, with the number of the last visible step.
(() => {
    "use strict";

    /// Milliseconds per step during playback.
    const PACE = 1400;
    /// The height that mdBook's menu bar may cover at the top of the viewport, in pixels.
    const MENU = 60;
    /// How far the lanes extend below the last step.
    const TAIL = 4;

    const calm = window.matchMedia("(prefers-reduced-motion: reduce)");

    function make(tag, properties, ...children) {
        const element = Object.assign(document.createElement(tag), properties);
        element.append(...children);
        return element;
    }

    function setUp(figure) {
        const svg = figure.querySelector("svg");
        const sheet = figure.querySelector(".stepper-sheet");
        const button = (textContent) => make("button", { type: "button", textContent });
        const back = button("Step back");
        const forward = button("Step forward");
        const player = button("Play");
        const all = button("Show all");
        const slider = make("input", { type: "range", min: 1, ariaLabel: "Step" });
        const buttons = make("div", { className: "stepper-buttons" });
        buttons.append(back, forward, player, all, slider);
        const says = make("p", { className: "stepper-says", ariaLive: "polite" });
        // The bar sticks to the bottom of the viewport, so a long description above the buttons
        // does not move them.
        const bar = make("div", { className: "stepper-bar" }, says, buttons);

        const events = Array.from(svg.querySelectorAll("g.event"));
        const last = events.length;
        const titleOf = (step) => events[step - 1].querySelector("title").textContent;
        const bottomOf = (step) => Number(events[step - 1].dataset.bottom);

        const curtain = document.createElementNS(svg.namespaceURI, "rect");
        curtain.setAttribute("class", "curtain");
        curtain.setAttribute("x", "0");
        curtain.setAttribute("width", svg.viewBox.baseVal.width);
        svg.append(curtain);

        // When `step` is null, the whole diagram is shown.
        let step = null;
        let timer = null;

        function mark(name, number) {
            for (const marked of svg.querySelectorAll(`.${name}`)) {
                marked.classList.remove(name);
            }
            if (number) {
                for (const part of svg.querySelectorAll(`[data-step="${number}"]`)) {
                    part.classList.add(name);
                }
            }
        }

        function tell(number) {
            says.textContent = number
                ? `${number} of ${last}: ${titleOf(number)}`
                : `All ${last} steps are shown. Step through them, or hover over one.`;
        }

        function show() {
            const from = step === null ? bottomOf(last) : bottomOf(step);
            curtain.setAttribute("y", from);
            const rest = bottomOf(last) - from;
            curtain.setAttribute("height", rest > 0 ? rest + TAIL : 0);
            slider.value = step ?? last;
            slider.ariaValueText = step ? titleOf(step) : "all";
            mark("now", step);
            tell(step);
            figure.dispatchEvent(new CustomEvent("step", { detail: step ?? last }));
        }

        /// Unless the bar is stuck to the bottom of the viewport, a longer description pushes the
        /// buttons out from under the pointer. Scroll the page to compensate.
        function showInPlace() {
            const before = buttons.getBoundingClientRect().top;
            show();
            const by = buttons.getBoundingClientRect().top - before;
            if (by !== 0) {
                window.scrollBy({ top: by, behavior: "instant" });
            }
        }

        function bringIntoView() {
            const row = events[step - 1].querySelector(".row").getBoundingClientRect();
            const floor = Math.min(window.innerHeight, bar.getBoundingClientRect().top);
            let by = 0;
            if (row.bottom > floor - 8) {
                // Scroll further than necessary, so that the page doesn't move on every step. Stop
                // at the end of the diagram, or the buttons would move away from the pointer.
                const rest = sheet.getBoundingClientRect().bottom - floor;
                by = Math.min(row.bottom - floor + (floor - MENU) / 3, rest);
            } else if (row.top < MENU) {
                by = row.top - MENU - (floor - MENU) / 3;
            }
            if (by !== 0) {
                window.scrollBy({ top: by, behavior: calm.matches ? "auto" : "smooth" });
            }
        }

        function go(number) {
            step = Math.min(Math.max(number, 1), last);
            showInPlace();
            bringIntoView();
        }

        function pause() {
            clearInterval(timer);
            timer = null;
            player.textContent = "Play";
            says.ariaLive = "polite";
        }

        function play() {
            // Playback is too fast for a screen reader to announce every step.
            says.ariaLive = "off";
            player.textContent = "Pause";
            go(step === null || step === last ? 1 : step + 1);
            timer = setInterval(() => {
                if (step === last || !figure.isConnected) {
                    pause();
                } else {
                    go(step + 1);
                }
            }, PACE);
        }

        const stepBack = () => go(step === null ? last : step - 1);
        const stepForward = () => go(step === null ? 1 : step + 1);

        function press(pressed, action) {
            pressed.addEventListener("click", () => {
                pause();
                action();
            });
        }

        press(back, stepBack);
        press(forward, stepForward);
        press(all, () => {
            step = null;
            showInPlace();
        });
        player.addEventListener("click", () => (timer === null ? play() : pause()));
        slider.addEventListener("input", () => {
            pause();
            go(Number(slider.value));
        });

        // mdBook changes pages on the arrow keys. In a figure, they step instead.
        figure.addEventListener("keydown", (event) => {
            if (event.altKey || event.ctrlKey || event.metaKey || event.shiftKey) {
                return;
            }
            const action = {
                ArrowLeft: stepBack,
                ArrowRight: stepForward,
                Home: () => go(1),
                End: () => go(last),
            }[event.key];
            if (!action) {
                return;
            }
            event.stopPropagation();
            // The slider handles these keys natively.
            if (event.target !== slider) {
                event.preventDefault();
                pause();
                action();
            }
        });

        const pointed = (event) => Number(event.target.closest("g.event")?.dataset.step);
        svg.addEventListener("pointerover", (event) => {
            const number = pointed(event);
            mark("pointed", number);
            if (timer === null) {
                tell(number || step);
            }
        });
        // A long description may grow until it is under the pointer. Keep showing it in that case,
        // so that it can be read and copied.
        const leave = (event) => {
            if (!says.contains(event.relatedTarget)) {
                mark("pointed", null);
                tell(step);
            }
        };
        svg.addEventListener("pointerleave", leave);
        says.addEventListener("pointerleave", leave);
        svg.addEventListener("click", (event) => {
            const number = pointed(event);
            if (number) {
                pause();
                go(number);
            }
        });

        sheet.tabIndex = 0;
        sheet.role = "group";
        sheet.ariaLabel = "Diagram. Use the left and right arrow keys to step through it.";
        slider.max = last;
        sheet.after(bar);
        show();
    }

    document.querySelectorAll("figure.stepper").forEach(setUp);
})();
