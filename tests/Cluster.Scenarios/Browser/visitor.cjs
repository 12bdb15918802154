const assert = require('node:assert/strict');
const { networkInterfaces } = require('node:os');
const axe = require('axe-core');
const { chromium } = require('playwright-core');

/** A browser tab with the console. */
class Visitor {
  /** What the page has logged, thrown, or requested from elsewhere. @type {string[]} */
  complaints = [];

  /** @param {import('playwright-core').Page} page @param {string} url */
  constructor(page, url) {
    this.page = page;
    this.url = url;
    page.setDefaultTimeout(45_000);
    page.on('console', message => ['error', 'warning'].includes(message.type()) && this.complaints.push(message.text()));
    page.on('pageerror', error => this.complaints.push(String(error.stack)));
    page.on('request', request => request.url().startsWith(url) || this.complaints.push(request.url()));
  }

  /** @param {string} url */
  static async start(url) {
    assert.deepEqual(Object.keys(networkInterfaces()), ['lo'], 'the browser needs a network namespace with only loopback');
    const args = ['--disable-background-networking', '--disable-component-update', '--no-proxy-server', '--disable-gpu'];
    const browser = await chromium.launch({ executablePath: '/usr/bin/chromium', args });
    const context = await browser.newContext({ viewport: { width: 1280, height: 800 } });
    return new Visitor(await context.newPage(), url);
  }

  /** @param {string} place */
  open(place) {
    return this.page.goto(`${this.url}/#/${place}`);
  }

  /** @param {string | RegExp} text */
  sees(text) {
    return this.page.getByText(text).filter({ visible: true }).first().waitFor();
  }

  /** A button or link, in the dialog if one is open. @param {string | RegExp} name */
  async click(name) {
    const area = this.page.locator('body, dialog[open]').last();
    await area.getByRole('button', { name, exact: true }).or(area.getByRole('link', { name, exact: true })).first().click();
  }

  /** A dialog may open only after its preview, and the page behind it may have a button of the same name. @param {string} name */
  confirm(name) {
    return this.page.getByRole('dialog').getByRole('button', { name, exact: true }).click();
  }

  /** Fills a field and presses Enter. @param {string} name @param {string} text */
  async enter(name, text) {
    await this.page.getByRole('textbox', { name }).fill(text);
    await this.page.keyboard.press('Enter');
  }

  /** The browser logs each request that fails. @param {RegExp} pattern */
  expectComplaints(pattern) {
    assert(this.complaints.some(line => pattern.test(line)), `nothing like ${pattern} was logged`);
    this.complaints = this.complaints.filter(line => !pattern.test(line));
  }

  /** Checks the page in both themes, the dark one at the size of a phone. @param {string} name That of its screenshots. */
  async audit(name) {
    const { page } = this;
    if (!await page.evaluate('"axe" in window')) await page.evaluate(axe.source);
    for (const [colorScheme, width] of /** @type {const} */ ([['dark', 375], ['light', 1280]])) {
      await page.emulateMedia({ colorScheme });
      if (colorScheme === 'dark') await this.#photograph(`${name}-dark`);
      await page.setViewportSize({ width, height: 800 });
      await this.#photograph(`${name}-${colorScheme === 'dark' ? 'phone' : 'light'}`);
      /** @type {import('axe-core').Result[]} */
      const found = await page.evaluate('axe.run({ resultTypes: ["violations"], preload: false }).then(result => result.violations)');
      this.complaints.push(...found.filter(({ impact }) => impact === 'serious' || impact === 'critical')
        .map(({ nodes }) => `${name}, ${colorScheme}: ${nodes[0]?.html} ${nodes[0]?.failureSummary}`));
      if (await page.evaluate(() => document.documentElement.scrollWidth > innerWidth)) this.complaints.push(`${name} exceeds ${width} px`);
    }
    assert.equal(await page.locator('main img, dialog img').count(), 0, 'text has become markup');
    assert.doesNotMatch(await page.locator('body').textContent() ?? '', /(?![\n\t])[\p{Cc}\p{Bidi_Control}]/u);
  }

  /** @param {string} name */
  async #photograph(name) {
    const folder = process.env.CLUSTER_SCREENSHOTS;
    if (folder) await this.page.screenshot({ path: `${folder}/${name}.png`, fullPage: true, caret: 'initial' });
  }
}

module.exports = { Visitor };
