// The devices on which live clusters are checked. They ask for reduced motion, so a move shows at once.

import { THEMES } from '../views.mjs';

const [DAY, NIGHT] = THEMES;

export const NARROW = { width: 360, height: 740, theme: NIGHT, input: 'touch' };
export const PHONE = { width: 390, height: 844, theme: DAY, input: 'touch' };
/** What the browser's own bars leave of that phone's screen. */
export const SHORT = { ...PHONE, height: 664 };
/** What they leave of an iPhone SE's. */
export const SHORTEST = { ...PHONE, width: 375, height: 553 };
export const NARROWEST = { ...PHONE, width: 320, height: 568 };
export const LAPTOP = { width: 1366, height: 768, theme: DAY, input: 'mouse' };
export const KEYBOARD = { ...LAPTOP, input: 'keyboard' };

/** The same device with animations, which proceed only as far as clock.mjs lets them. */
export const moving = (screen) => ({ ...screen, isMoving: true });
