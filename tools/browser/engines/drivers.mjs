// Launches the system's Firefox and WebKit through WebDriver. Nothing is downloaded.

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Builder } from 'selenium-webdriver';
import firefox from 'selenium-webdriver/firefox.js';
import { findFreePort } from 'selenium-webdriver/net/portprober.js';
import { DriverService } from 'selenium-webdriver/remote/index.js';
import { onPath } from '../programs.mjs';

function pathOf(...names) {
    const path = onPath(names);
    if (path === null) {
        throw new Error(`${names[0]} is not on PATH; tools/browser/README.md says how to install it`);
    }
    return path;
}

async function launchFirefox() {
    const options = new firefox.Options()
        .setBinary(pathOf('firefox-esr', 'firefox'))
        .addArguments('--headless')
        .setPreference('ui.prefersReducedMotion', 1)
        .enableBidi();
    const service = new firefox.ServiceBuilder(pathOf('geckodriver'));
    const driver = await new Builder().forBrowser('firefox').setFirefoxOptions(options).setFirefoxService(service).build();
    // A window cannot be as narrow as a phone.
    const resize = async ({ width, height }) => (await driver.getBidi()).send({
        method: 'browsingContext.setViewport',
        params: { context: await driver.getWindowHandle(), viewport: { width, height } },
    });
    return { driver, resize, quit: () => driver.quit() };
}

/** WebKitGTK needs a display. It takes the wish for reduced motion from GTK's settings in `home`. */
async function launchWebKit(home) {
    mkdirSync(join(home, 'gtk-3.0'), { recursive: true });
    writeFileSync(join(home, 'gtk-3.0/settings.ini'), '[Settings]\ngtk-enable-animations=0\n');
    // Otherwise, its own controls keep the window wider than a phone.
    writeFileSync(join(home, 'gtk-3.0/gtk.css'), '* { min-width: 0; margin: 0; padding: 0; border: 0; font-size: 1px; }\n');
    const service = new DriverService.Builder(pathOf('WebKitWebDriver'))
        .setLoopback(true)
        .setEnvironment({ ...process.env, XDG_CONFIG_HOME: home, WEBKIT_DISABLE_COMPOSITING_MODE: '1' });
    const port = await findFreePort();
    const server = service.setPort(port).addArguments(`--port=${port}`).build();
    const driver = await new Builder().usingServer(await server.start()).withCapabilities({ browserName: 'MiniBrowser' }).build();
    const resize = async ({ width, height }) => {
        const [across, down] = await driver.executeScript('return [outerWidth - innerWidth, outerHeight - innerHeight]');
        await driver.manage().window().setRect({ width: width + across, height: height + down });
    };
    return { driver, resize, quit: () => driver.quit().finally(() => server.kill()) };
}

export const ENGINES = { Firefox: launchFirefox, WebKit: launchWebKit };
