// Checks the comparison of the changed and original engines, in every lab whose module was built.

import { THEMES } from '../views.mjs';
import { Cluster } from './cluster.mjs';
import { checkLegibility } from './legibility.mjs';
import { LAPTOP, NARROW } from './screens.mjs';

const SCREENS = [LAPTOP, { ...LAPTOP, theme: THEMES[1] }, NARROW];
/** The longest acceptable announcement, in characters. */
const MAX_ALOUD = 3000;

async function compare(visit) {
    const { page, screen, tell } = visit;
    const { button, find, hasFocus } = await Cluster.open(visit);
    await button('Step').click();
    // In some labs, the first step already ends in the failure.
    if (!await find('[role=alert]').first().textContent()) {
        await button('Step').click();
    }
    const { length } = (await find('.aloud').allTextContents()).join('');
    if (length > MAX_ALOUD) {
        tell(`a screen reader gets ${length} characters after one step`);
    }
    await button('Back').click();
    const [changed, original] = await Promise.all(
        (await find('.side').all()).map((side) => side.boundingBox()),
    );
    const isBeside = original.x >= changed.x + changed.width;
    if (isBeside !== (screen !== NARROW)) {
        tell(`the two clusters are ${isBeside ? 'side by side' : 'stacked'}`);
    }
    await button('Go to the failure').click();
    const [failure, verdict] = await find('.verdict').allTextContents();
    const property = await page.locator('main li', { hasText: 'Found by:' }).locator('code').textContent();
    if (!failure.startsWith(`The changed engine violates ${property} at tick `)) {
        tell(`the changed engine does not violate ${property}: "${failure}"`);
        return;
    }
    if (!verdict.includes('passes all checks')) {
        tell(`the original engine fails too: "${verdict}"`);
    }
    const notice = await find('[role=alert]').first().boundingBox();
    if (notice.y < 0 || notice.y + notice.height > screen.height + 1) {
        tell('the failure notice is outside the viewport');
    }
    if (await button('Play').isEnabled()) {
        tell('"Play" is still enabled after the failure');
    }
    if (!await hasFocus()) {
        tell('focus is lost at the failure');
    }
    await checkLegibility(visit);
}

/** Checks the first lab on every screen, and the others on one each. */
export const checks = ({ pages }) => pages('comparison').flatMap((lab, index) => (
    (index === 0 ? SCREENS : [SCREENS[index % SCREENS.length]]).map((screen) => [lab, screen, compare])
));
