const assert = require('node:assert/strict');
const { networkInterfaces } = require('node:os');
const { createInterface } = require('node:readline');
const axe = require('axe-core');
const { chromium } = require('playwright-core');

/** @typedef {{ width?: number, hasOnlyKeyboard?: boolean }} Ways */
/** @typedef {import('playwright-core').Locator} Locator */

const tabsMax = 300;

/** A browser tab with the console. */
class Visitor {
  /** What the page has logged, thrown, or requested from elsewhere. @type {string[]} */
  complaints = [];

  /** @param {import('playwright-core').Page} page @param {string} url @param {Ways} ways */
  constructor(page, url, ways) {
    this.page = page;
    this.url = url;
    this.ways = ways;
    page.setDefaultTimeout(45_000);
    page.on('console', message => ['error', 'warning'].includes(message.type()) && this.complaints.push(message.text()));
    page.on('pageerror', error => this.complaints.push(String(error.stack)));
    page.on('request', request => request.url().startsWith(url) || this.complaints.push(request.url()));
  }

  /** @param {string} url @param {Ways} ways */
  static async start(url, ways = {}) {
    assert.deepEqual(Object.keys(networkInterfaces()), ['lo'], 'the browser needs a network namespace with only loopback');
    const args = ['--disable-background-networking', '--disable-component-update', '--no-proxy-server', '--disable-gpu'];
    const browser = await chromium.launch({ executablePath: '/usr/bin/chromium', args });
    return Visitor.#open(browser, url, ways);
  }

  /** The browser does not know the cluster's authority. @param {import('playwright-core').Browser} browser @param {string} url */
  static async #open(browser, url, /** @type {Ways} */ ways) {
    const [viewport, permissions] = [{ width: ways.width ?? 1280, height: 800 }, ['clipboard-read', 'clipboard-write']];
    const context = await browser.newContext({ viewport, permissions, ignoreHTTPSErrors: true });
    return new Visitor(await context.newPage(), url, ways);
  }

  /** Another visitor in the same browser, which shares nothing with this one. @param {string} url @param {Ways} ways */
  beside(url, ways) {
    return Visitor.#open(this.page.context().browser() ?? assert.fail('no browser'), url, ways);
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
    await this.#press(area.getByRole('button', { name, exact: true }).or(area.getByRole('link', { name, exact: true })).first());
  }

  /** A dialog may open only after its preview, and the page behind it may have a button of the same name. @param {string} name */
  confirm(name) {
    return this.#press(this.page.getByRole('dialog').getByRole('button', { name, exact: true }));
  }

  /** Fills a field, in the dialog if one is open. @param {string} name @param {string} text */
  async type(name, text) {
    const [area, exact] = [this.page.locator('body, dialog[open]').last(), true];
    const field = area.getByRole('textbox', { name, exact }).or(area.getByRole('searchbox', { name, exact }));
    await this.#reach(field);
    await field.fill(text);
  }

  /** Fills a field and presses Enter. @param {string} name @param {string} text */
  async enter(name, text) {
    await this.type(name, text);
    await this.page.keyboard.press('Enter');
  }

  /** @param {string} name @param {string} option */
  async choose(name, option) {
    const list = this.page.getByRole('combobox', { name, exact: true });
    await this.#reach(list);
    await list.selectOption(option);
  }

  /** @param {string} sql */
  async runSql(sql) {
    await this.type('Statement', sql);
    await this.page.keyboard.press('Control+Enter');
  }

  /** With only a keyboard, Tab must reach every control of the page. No page may be wider than its window. @param {string} name */
  async checkControls(name) {
    const { page } = this;
    if (await page.evaluate(() => document.documentElement.scrollWidth > innerWidth)) this.complaints.push(`${name} is too wide`);
    await this.#photograph(`page-${name.replaceAll(' ', '-')}-${this.ways.width ?? 'wide'}`);
    if (!this.ways.hasOnlyKeyboard) return;
    const missed = await page.evaluateHandle(() => {
      const all = [...document.querySelectorAll('a, button:enabled, input, select, textarea')];
      const left = new Set(all.filter(control => control.checkVisibility()));
      document.addEventListener('focusin', event => left.delete(/** @type {Element} */ (event.target)));
      return left;
    });
    const namesLeft = () => missed.evaluate(left => [...left].filter(one => one.isConnected).map(one => one.ariaLabel ?? one.textContent));
    for (let tabs = 0; tabs < tabsMax && (await namesLeft()).length > 0; tabs += 10)
      for (let step = 0; step < 10; step++) await page.keyboard.press('Tab');
    assert.deepEqual(await namesLeft(), [], `Tab does not reach all of ${name}`);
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
      const hidden = await page.locator('dialog .scroller').evaluateAll(all => all.some(one => one.scrollWidth > one.clientWidth));
      if (hidden) this.complaints.push(`${name} hides a part of its effect at ${width} px`);
    }
    await page.setViewportSize({ width: this.ways.width ?? 1280, height: 800 });
    assert.equal(await page.locator('main img, dialog img').count(), 0, 'text has become markup');
    assert.doesNotMatch(await page.locator('body').textContent() ?? '', /(?![\n\t])[\p{Cc}\p{Bidi_Control}]/u);
  }

  /** @param {Locator} control */
  async #press(control) {
    if (!this.ways.hasOnlyKeyboard) return control.click();
    await this.#reach(control);
    await this.page.keyboard.press('Enter');
  }

  /** With only a keyboard, it presses Tab or Shift+Tab until that control has the focus. @param {Locator} control */
  async #reach(control) {
    for (let tabs = 0; this.ways.hasOnlyKeyboard; tabs++) {
      const key = await control.and(this.page.locator(':not(:disabled)')).evaluate(element => {
        const focused = document.activeElement ?? document.body;
        if (element === focused) return null;
        return focused.compareDocumentPosition(element) & Node.DOCUMENT_POSITION_PRECEDING ? 'Shift+Tab' : 'Tab';
      });
      if (!key) return;
      assert(tabs < tabsMax, `Tab does not reach ${control}`);
      await this.page.keyboard.press(key);
    }
  }

  /** @param {string} name */
  async #photograph(name) {
    const folder = process.env.CLUSTER_SCREENSHOTS;
    if (!folder) return;
    await this.page.evaluate(() => scrollTo(0, 0));
    await this.page.screenshot({ path: `${folder}/${name}.png`, fullPage: true, caret: 'initial' });
  }
}

/**
 * Each line of input has the name of a step and its argument. The answer is "ok", or what went wrong.
 * @param {Record<string, (visitor: Visitor, argument: string) => Promise<void>>} steps
 * @param {(argument: string) => Visitor} visitorFor
 */
async function serve(steps, visitorFor) {
  for await (const line of createInterface({ input: process.stdin })) {
    const [name = '', argument = ''] = line.split(' ');
    const [step, visitor] = [steps[name] ?? assert.fail(`there is no step ${name}`), visitorFor(argument)];
    await step(visitor, argument).catch(async error => visitor.complaints.push(error.stack, await visitor.page.innerText('body')));
    console.log(visitor.complaints.length > 0 ? JSON.stringify(visitor.complaints.splice(0)) : 'ok');
  }
}

module.exports = { Visitor, serve };
