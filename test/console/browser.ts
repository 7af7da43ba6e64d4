/** A real Chromium from the PATH. With `SCREENSHOTS=DIR`, it saves a picture of each view. */
import { existsSync, readFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';

import { chromium } from 'playwright-core';
import type { Browser, BrowserContextOptions, Locator, Page } from 'playwright-core';

const NAMES = ['chromium', 'chromium-browser', 'google-chrome'];
const AXE = readFileSync(require.resolve('axe-core/axe.min.js'), 'utf8');
const WAIT_MS = 60_000;

export interface Keys {
  readonly accessKey: string;
  readonly secretKey: string;
}

export function openBrowser(): Promise<Browser> {
  const folders = (process.env['PATH'] ?? '').split(delimiter);
  const executablePath = NAMES.flatMap((name) => folders.map((folder) => join(folder, name))).find(
    (path) => existsSync(path),
  );
  if (executablePath === undefined)
    throw new Error(`found none of ${NAMES.join(', ')} on the PATH`);
  return chromium.launch({ executablePath });
}

/** One person at the console, in a browser profile of their own. */
export class Visitor {
  readonly page: Page;
  /** Errors of scripts, breaches of the content security policy, and requests to other hosts. */
  readonly faults: string[] = [];

  private constructor(page: Page) {
    this.page = page;
    page.on('pageerror', (error) => this.faults.push(error.message));
    page.on('dialog', (dialog) => {
      this.faults.push(`a script has opened a dialog: ${dialog.message()}`);
      void dialog.dismiss();
    });
    page.on(
      'console',
      (message) =>
        message.text().includes('Content Security Policy') && this.faults.push(message.text()),
    );
    page.on(
      'request',
      (request) =>
        /^(blob:)?http:\/\/127\.0\.0\.1:/.test(request.url()) || this.faults.push(request.url()),
    );
  }

  static async arrive(browser: Browser, baseURL: string, options: BrowserContextOptions = {}) {
    const usual = {
      baseURL,
      viewport: { width: 1280, height: 1080 },
      reducedMotion: 'reduce',
    } as const;
    const context = await browser.newContext({ ...usual, ...options });
    context.setDefaultTimeout(WAIT_MS);
    return new Visitor(await context.newPage());
  }

  /** The dialog on top. */
  get dialog(): Locator {
    return this.page.locator('.mantine-Modal-content');
  }

  /** Enters the credentials, using only the keyboard. */
  async enterKeys({ accessKey, secretKey }: Keys): Promise<void> {
    const { page } = this;
    await page.goto('/');
    await page.getByLabel('Access key').waitFor();
    await page.keyboard.type(accessKey);
    await page.keyboard.press('Tab');
    await page.keyboard.type(secretKey);
    await page.keyboard.press('Enter');
  }

  async signIn(keys: Keys): Promise<this> {
    await this.enterKeys(keys);
    await this.page.waitForURL(/\/(overview|buckets)$/);
    return this;
  }

  section(name: string): Locator {
    return this.page.getByRole('region', { name, exact: true });
  }

  async sees(text: string | RegExp, within: Page | Locator = this.page): Promise<void> {
    await within.getByText(text).first().waitFor();
  }

  async press(name: string, within: Page | Locator = this.page): Promise<void> {
    await within.getByRole('button', { name, exact: true }).first().click();
  }

  /** Fills in the open dialog by its labels, and submits it. */
  async submit(values: Readonly<Record<string, string | true>> = {}): Promise<void> {
    for (const [label, value] of Object.entries(values)) {
      const field = this.dialog.getByLabel(label, { exact: true });
      if (value === true) await field.check();
      else if ((await field.locator('option').count()) > 0) await field.selectOption(value);
      else await field.fill(value);
    }
    await this.dialog.locator('[type=submit]').click();
  }

  /** Opens a dialog with a button, submits it, and waits for its success. */
  async change(
    button: string,
    values?: Parameters<Visitor['submit']>[0],
    within?: Locator,
  ): Promise<void> {
    await this.press(button, within);
    await this.dialog.locator('[type=submit]').waitFor();
    await this.submit(values);
    const alert = this.dialog.getByRole('alert');
    await Promise.race([
      this.dialog.waitFor({ state: 'detached' }),
      alert.waitFor().catch(() => null),
    ]);
    if ((await alert.count()) > 0) throw new Error(`${button}: ${await alert.innerText()}`);
  }

  /** Checks the view as it is now: accessibility, no faults so far, and no scrolling sideways. */
  async inspect(name: string): Promise<void> {
    const { page } = this;
    await page.getByLabel('Loading').first().waitFor({ state: 'detached' });
    const violations =
      await page.evaluate(`${AXE}; axe.run({ preload: false }).then(({ violations }) => violations.flatMap(
      ({ id, nodes }) => nodes.slice(0, 3).map(
        (node) => id + ': ' + node.html.slice(0, 200) + node.failureSummary)))`);
    const folder = process.env['SCREENSHOTS'];
    if (folder !== undefined) await page.screenshot({ path: join(folder, `${name}.png`) });
    const isTooWide = await page.evaluate('document.documentElement.scrollWidth > innerWidth');
    expect({ name, violations, isTooWide, faults: this.faults }).toEqual({
      name,
      violations: [],
      isTooWide: false,
      faults: [],
    });
  }
}
