/** @import { Page } from './parts.js' */
/** @import { Value } from './value.js' */
import { ask } from './api.js';
import { unescaped } from './bytes.js';
import { h, patch } from './dom.js';
import { KeyEditor } from './edit.js';
import { bytes, counted, keyName } from './format.js';
import {
  Outlet, badge, button, card, databases, empty, field, form, input, link, notice, pager, remember, scroller, select, switcher,
} from './parts.js';
import { KeyTree, expiryOf } from './tree.js';
import { types, valueFacts, valuePart } from './value.js';

/** @typedef {{ key: string, type: string, bytes?: number, ttlMs?: number }} KeyRow */
/** @typedef {{ keys: KeyRow[], tooLong: number, next: string | null }} KeyList */

/** Up to this size a string is read whole, so that it can be formatted and edited. */
const wholeBytesMax = 64 << 10;

/** @param {{ db: string, key: string }} place @param {string | undefined} cursor @param {AbortSignal} signal */
async function readValue(place, cursor, signal) {
  /** @type {Value} */
  let value = await ask('keys/value', { ...place, cursor }, { signal });
  while (!cursor && value.type === 'string' && value.length <= wholeBytesMax && value.next !== null) {
    /** @type {Value} */
    const part = await ask('keys/value', { ...place, cursor: value.next }, { signal });
    if (part.type !== 'string' || part.length !== value.length) throw new Error('The key changed while it was read. Open it again.');
    value = { ...part, rows: [[`${value.rows[0]?.[0]}${part.rows[0]?.[0]}`]] };
  }
  return value;
}

/** @type {Page} */
export function keysPage(parameters, signal) {
  const [database, type] = [databases(parameters), select([['', 'any'], ...types], parameters.get('type'))];
  const pattern = input({ placeholder: 'user:*', value: parameters.get('match') ?? '' });
  const separator = select([':', '/', '.', '|', '-', '_'], parameters.get('tree'));
  const unchosen = () => card('Value', '', empty('Choose a key', 'Large values are read in parts.'));
  const [list, detail, views] = [new Outlet(signal), new Outlet(signal, unchosen()), h('div')];
  const separatorField = field('Separator', separator);
  const filterOf = () => ({ db: database.value, match: pattern.value || undefined, type: type.value || undefined });
  const address = () => ({ ...filter, tree: isTree ? separator.value : undefined });
  let [filter, isTree, scan] = [filterOf(), parameters.has('tree'), new AbortController()];
  /** Brings the list or tree up to date after a change of that key. @type {(key: string) => unknown} */
  let refresh;

  function find() {
    filter = filterOf();
    remember('keys', address());
    detail.show(unchosen());
    showKeys();
  }

  function showKeys() {
    scan.abort();
    separatorField.hidden = !isTree;
    patch(views, switcher('View', ['List', 'Tree'], isTree ? 'Tree' : 'List', view => {
      isTree = view === 'Tree';
      find();
    }));
    if (!isTree) return showList([]);
    scan = new AbortController();
    const tree = new KeyTree(filter, separator.value, { choose, narrow }, AbortSignal.any([signal, scan.signal]));
    refresh = key => tree.update(key);
    list.show(tree.element);
    void tree.scan();
  }

  /** @param {string} match */
  function narrow(match) {
    pattern.value = match;
    find();
  }

  /** @param {string[]} trail */
  function showList(trail) {
    refresh = () => showList(trail);
    list.load(async signal => {
      /** @type {KeyList} */
      let page = { keys: [], tooLong: 0, next: trail.at(-1) ?? '0' };
      while (page.keys.length + page.tooLong === 0 && page.next) page = await ask('keys', { ...filter, cursor: page.next }, { signal });
      return [
        page.tooLong > 0 && notice('warn', `Not shown: ${counted(page.tooLong, 'name')} of over 1 KiB.`),
        page.keys.length === 0
          ? empty(trail.length > 0 ? 'No more keys' : 'No keys',
            filter.match ? 'A pattern must match the whole name. `*` stands for any text.' : 'There are none to show.')
          : scroller('Keys', h('ul', 'choices', page.keys.map(choice))),
        pager(trail, page.next, showList),
      ];
    }, 'Searching…');
  }

  /** @param {KeyRow} row */
  function choice(row) {
    const figures = [(row.ttlMs ?? -1) >= 0 && `expires in ${expiryOf([row])}`, row.bytes !== undefined && bytes(row.bytes)];
    const label = [h('span', 'mono', keyName(row.key)), h('small', 'muted', figures.filter(Boolean).join(' · ')), badge(row.type)];
    const element = button(label, () => {
      list.element.querySelector('[aria-current]')?.removeAttribute('aria-current');
      element.ariaCurrent = 'true';
      choose(row.key);
    });
    return h('li', '', element);
  }

  /** @param {string} key */
  function choose(key) {
    remember('keys', { ...address(), key });
    showValue(key, []);
    detail.element.focus();
  }

  /** @param {string} key @param {string[]} trail */
  function showValue(key, trail) {
    const place = { db: filter.db, key };
    detail.load(async signal => {
      const value = await readValue(place, trail.at(-1), signal);
      const [title, past] = [h('span', 'mono', keyName(key)), link('time', place, 'History', 'button')];
      if (value.type === 'none') return card(title, past, empty('This key does not exist', 'Its history may have what it held.'));
      const editor = new KeyEditor(place, value, () => {
        refresh(key);
        showValue(key, trail);
      });
      const [text, hasElements] = [value.rows[0]?.[0] ?? '', value.type !== 'string' && value.type !== 'stream'];
      const isWhole = value.type === 'string' && unescaped(text).length === value.length;
      /** @param {string[]} row */
      const actions = row => [
        button('Edit', () => editor.editElement(row), { 'aria-label': `Edit ${row[0]}` }),
        button('Remove', () => editor.removeElement(row), { 'aria-label': `Remove ${row[0]}` }),
      ];
      return card(title, [
        isWhole && button('Edit', () => editor.editString(text)), hasElements && button('Add', () => editor.add()),
        button('Expiry', () => editor.changeExpiry()), past, button('Delete', () => editor.remove()),
      ], valueFacts(value), valuePart(value, hasElements ? actions : undefined), pager(trail, value.next, next => showValue(key, next)));
    });
  }

  database.onchange = type.onchange = separator.onchange = find;
  showKeys();
  const linked = parameters.get('key');
  if (linked !== null) showValue(linked, []);
  return [
    form('Find', find, field('Database', database), field('Type', type), separatorField, field('Pattern', pattern)),
    h('div', 'split lead-narrow', card('Keys', views, list.element), detail.element),
  ];
}
