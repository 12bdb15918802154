// What the pages are made of.
/** @import { Attributes, Content } from './dom.js' */
/** @import { Query } from './api.js' */
import { search } from './api.js';
import { fill, h, svg } from './dom.js';
import { databases as listable } from './rights.js';

/** @typedef {(parameters: URLSearchParams, signal: AbortSignal) => Content} Page The signal ends when the visitor leaves. */

/** @param {Content} title @param {Content} aside @param {Content[]} content */
export const card = (title, aside, ...content) =>
  h('section', 'card', h('header', '', h('h2', '', title), h('div', 'aside', aside)), ...content);

/** @param {string} title @param {string} text @param {Content} [aside] */
export const heading = (title, text, aside) => h('div', 'heading', h('div', '', h('h1', '', title), h('p', 'muted', text)), aside);

/** Shows what is between backticks as code. @param {string} text */
export const prose = text => text.split('`').map((part, index) => index % 2 ? h('code', '', part) : part);

/** @param {string} title @param {string} text */
export const empty = (title, text) => h('div', 'empty', h('strong', '', title), h('p', '', prose(text)));

/** @param {'good' | 'warn' | 'bad'} tone @param {Content[]} content */
export const notice = (tone, ...content) => h('p', { class: `notice ${tone}`, role: tone === 'bad' ? 'alert' : 'status' }, ...content);

/** @param {unknown} error */
export const problem = error => notice('bad', error instanceof Error ? error.message : String(error));

export const waiting = (text = 'Loading…') => h('p', { class: 'empty', role: 'status' }, text);

/** @param {string} text */
export const badge = (text, tone = '') => h('span', `badge ${tone}`, text);

/** @param {Content} label @param {() => unknown} onclick @param {Attributes} [attributes] */
export const button = (label, onclick, attributes) => h('button', { type: 'button', onclick, ...attributes }, label);

/** @param {string} page @param {Query} query @param {Content} label */
export const link = (page, query, label, className = '') => h('a', { href: `#/${page}${search(query)}`, class: className }, label);

/** Puts a page's state into the address, so that it can be shared. @param {string} page @param {Query} query */
export const replaceAddress = (page, query) => history.replaceState(null, '', `#/${page}${search(query)}`);

/** The same for a step of the visitor, which the browser's Back takes back. @param {string} page @param {Query} query */
export function remember(page, query) {
  const address = `#/${page}${search(query)}`;
  if (address !== location.hash) history.pushState(null, '', address);
}

/** @param {string} text @param {string} label */
export function copyButton(text, label) {
  const element = button('Copy', async () => {
    // Browsers have no clipboard for a page that came over plain HTTP.
    const isCopied = isSecureContext && await navigator.clipboard.writeText(text).then(() => true, () => false);
    const shown = element.parentElement?.querySelector('.mono');
    if (!isCopied && shown) getSelection()?.selectAllChildren(shown);
    element.textContent = isCopied ? 'Copied' : 'Press Ctrl+C';
    setTimeout(() => element.textContent = 'Copy', 3000);
  }, { 'aria-label': label, 'aria-live': 'polite' });
  return element;
}

/** @param {string} label @param {HTMLElement} control */
export const field = (label, control) => h('label', 'field', h('span', '', label), control);

/** @param {Attributes} attributes */
export const input = attributes =>
  h('input', { class: 'mono', autocomplete: 'off', autocapitalize: 'off', spellcheck: 'false', ...attributes });

/** @param {(string | [string, string])[]} options Each is a value, or a value and its label. @param {string | null} [chosen] */
export const select = (options, chosen) => h('select', '', options.map(option => {
  const [value, label] = typeof option === 'string' ? [option, option] : option;
  return h('option', { value, selected: value === chosen }, label);
}));

/** A link must not lead to another database than it names, so its own is always there. @param {URLSearchParams} parameters */
export const databases = (parameters, offered = listable) =>
  select([...new Set([...offered, ...parameters.getAll('db')])], parameters.get('db'));

/** @param {string} label @param {string[]} options @param {string} chosen @param {(option: string) => void} choose */
export const switcher = (label, options, chosen, choose) => h('div', { class: 'switcher', role: 'group', 'aria-label': label },
  options.map(option => button(option, () => choose(option), { 'aria-pressed': String(option === chosen) })));

/**
 * @template Cursor
 * @param {Cursor[]} trail The cursors that led here.
 * @param {Cursor | null} next
 * @param {(trail: Cursor[]) => void} go
 */
export const pager = (trail, next, go) => (trail.length > 0 || next !== null) && h('footer', '',
  h('span', 'muted', `Page ${trail.length + 1}`),
  button('Previous', () => go(trail.slice(0, -1)), { disabled: trail.length === 0 }),
  button('Next', () => next !== null && go([...trail, next]), { disabled: next === null }));

/** @param {string} verb @param {() => unknown} submit @param {Content[]} fields */
export function form(verb, submit, ...fields) {
  const element = h('form', '', ...fields, h('button', 'primary', verb));
  element.onsubmit = event => {
    event.preventDefault();
    submit();
  };
  return element;
}

/** @param {[string, Content][]} pairs */
export const facts = pairs => h('dl', 'facts', pairs.map(([name, value]) => h('div', '', h('dt', '', name), h('dd', '', value))));

/** @param {number} share From 0 to 1. */
export const bar = share =>
  svg('svg', { class: 'bar', 'aria-hidden': 'true' }, svg('rect', { width: `${Math.min(100, 100 * share || 0)}%`, height: '100%', rx: 2 }));

/** @param {string} label @param {Content[]} content */
export const scroller = (label, ...content) => h('div', { class: 'scroller', tabindex: 0, role: 'group', 'aria-label': label }, ...content);

/**
 * @template Row
 * @param {string} label
 * @param {Row[]} rows
 * @param {[title: string, cell: (row: Row) => Content, className?: string][]} columns
 */
export const table = (label, rows, columns) => scroller(label, h('table', '',
  h('thead', '', h('tr', '', columns.map(([title, , className]) => h('th', { scope: 'col', class: className }, h('span', '', title))))),
  h('tbody', '', rows.map(row => h('tr', '', columns.map(([, cell, className]) => h('td', className, cell(row))))))));

/** A place for the outcome of a request. A newer request cancels the one before it. */
export class Outlet {
  #running = new AbortController();
  element = h('div', { class: 'outlet', tabindex: -1 });

  /** @param {AbortSignal} signal @param {Content} [initial] */
  constructor(signal, initial) {
    signal.addEventListener('abort', () => this.#running.abort());
    fill(this.element, initial);
  }

  /** @param {Content[]} content */
  show(...content) {
    this.#running.abort();
    if (this.element.contains(document.activeElement)) this.element.focus({ preventScroll: true });
    fill(this.element, ...content);
  }

  /** @param {(signal: AbortSignal) => Promise<Content>} produce @param {string} [text] */
  load(produce, text) {
    this.show(waiting(text));
    const { signal } = this.#running = new AbortController();
    void produce(signal).catch(problem).then(content => signal.aborted || fill(this.element, content));
    return this.element;
  }
}

/**
 * With `next`, the dialog only collects input, and gives way to that action. With neither, the preview says why nothing can be done.
 * @typedef {{ title: string, preview: Content, verb?: string, isDangerous?: boolean, run?: () => Promise<Content>,
 *   next?: () => Promise<Action> }} Action
 */

/** The failure of an action that has had effects, so that the dialog must not offer it again. */
export class FinalError extends Error {}

/** Shows what an action will do, and runs it once it is confirmed. The dialog then shows the outcome. @param {Action} action */
export function confirmAction({ title, preview, verb, isDangerous, run, next }) {
  // The page takes further clicks while a preview is being fetched.
  if (document.querySelector('dialog[open]')) return;
  const [outcome, fields] = [h('div'), h('fieldset', '', preview)];
  const cancel = button(run || next ? 'Cancel' : 'Close', () => dialog.close(), { autofocus: true });
  const confirm = button(verb, async () => {
    // What is typed from now on would not be saved.
    confirm.disabled = fields.disabled = true;
    if (run) cancel.textContent = 'Close';
    // Closing would not stop the write, and would hide its outcome.
    cancel.disabled = Boolean(run);
    cancel.focus();
    fill(outcome, waiting('Working…'));
    try {
      if (next) return giveWay(await next());
      fill(outcome, notice('good', await run?.()));
      confirm.remove();
    } catch (error) {
      fill(outcome, problem(error));
      if (error instanceof FinalError) confirm.remove();
      else confirm.disabled = fields.disabled = false;
      if (!dialog.open) document.body.appendChild(dialog).showModal();
    }
    cancel.disabled = false;
    cancel.focus();
  }, { class: isDangerous ? 'primary danger' : 'primary' });
  const footer = h('footer', '', cancel, (run || next) && confirm);
  const dialog = h('dialog', { 'aria-label': title }, h('h2', '', title), fields, outcome, footer);
  /** @param {Action} following */
  function giveWay(following) {
    if (!dialog.open) return;
    dialog.close();
    confirmAction(following);
  }
  fields.onkeydown = event => {
    if (event.key !== 'Enter' || !(event.target instanceof HTMLInputElement) || isDangerous || event.isComposing) return;
    event.preventDefault();
    confirm.click();
  };
  dialog.oncancel = event => {
    if (cancel.disabled) event.preventDefault();
  };
  dialog.onclose = () => {
    // A second Escape cannot be prevented, and the browser's Back closes it too.
    if (cancel.disabled) return dialog.showModal();
    dialog.remove();
    // The action may have replaced the button that had the focus.
    if (document.activeElement === document.body) document.querySelector('main')?.focus({ preventScroll: true });
  };
  document.body.appendChild(dialog).showModal();
}

/** Opens the dialog once the preview is known. @param {string} title @param {() => Promise<Action>} plan */
export async function previewed(title, plan) {
  confirmAction(await plan().catch(error => ({ title, preview: notice('bad', error.message) })));
}
