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
import { isText, types, valueFacts, valuePart } from './value.js';

/** @typedef {{ key: string, type: string, bytes?: number, ttlMs?: number }} KeyRow */
/** @typedef {{ keys: KeyRow[], tooLong: number, next: string | null }} KeyList */

/** Up to this size a string is read whole, so that it can be formatted and edited. */
const wholeBytesMax = 64 << 10;

/** A search goes on until it has this many results, or has some and has taken this long. */
const [resultsAim, searchMillis] = [50, 2000];

const searchLimits = 'Case matters, and only the first 1 KiB of each element is searched.';

/** @param {number} results @param {number} begun */
const goesOn = (results, begun) => results === 0 || (results < resultsAim && performance.now() - begun < searchMillis);

/** @param {{ db: string, key: string, find?: string }} place @param {string | undefined} cursor @param {AbortSignal} signal */
async function readValue(place, cursor, signal) {
  const begun = performance.now();
  /** @type {Value} */
  let value = await ask('keys/value', { ...place, cursor }, { signal });
  while (place.find && value.next !== null && goesOn(value.rows.length, begun)) {
    /** @type {Value} */
    const part = await ask('keys/value', { ...place, cursor: value.next }, { signal });
    value = { ...part, rows: [...value.rows, ...part.rows] };
  }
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
      for (const begun = performance.now(); page.next && goesOn(page.keys.length + page.tooLong, begun);) {
        /** @type {KeyList} */
        const { keys, tooLong, next } = await ask('keys', { ...filter, cursor: page.next }, { signal });
        page = { keys: [...page.keys, ...keys].sort((a, b) => a.key < b.key ? -1 : 1), tooLong: page.tooLong + tooLong, next };
      }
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

  /** @param {string} key @param {string} find */
  function elementSearch(key, find) {
    const text = input({ type: 'search', placeholder: 'part of a name or value, no pattern', value: find });
    return form('Search', () => {
      remember('keys', { ...address(), key, find: text.value || undefined });
      showValue(key, [], text.value);
    }, field('Find elements by plain text', text));
  }

  /** @param {string} key @param {string[]} trail @param {string} find Only the elements with this text. */
  function showValue(key, trail, find = '') {
    const place = { db: filter.db, key };
    detail.load(async signal => {
      const value = await readValue({ ...place, find: find || undefined }, trail.at(-1), signal);
      const [title, past] = [h('span', 'mono', keyName(key)), link('time', place, 'History', 'button')];
      if (value.type === 'none') return card(title, past, empty('This key does not exist', 'Its history may have what it held.'));
      const editor = new KeyEditor(place, value, () => {
        refresh(key);
        showValue(key, trail, find);
      });
      const allowed = await editor.allowed();
      /** @param {string} action */
      const offers = action => allowed.includes(action);

      const [text, hasElements] = [value.rows[0]?.[0] ?? '', !isText(value.type) && value.type !== 'stream'];
      const isWhole = isText(value.type) && unescaped(text).length === value.length;
      /** @param {string[]} row */
      const actions = row => [
        offers('edit') && button('Edit', () => editor.editElement(row), { 'aria-label': `Edit ${row[0]}` }),
        offers('remove') && button('Remove', () => editor.removeElement(row), { 'aria-label': `Remove ${row[0]}` }),
      ];
      const hasActions = hasElements && (offers('edit') || offers('remove'));
      return card(title, [
        isWhole && offers('edit') && button('Edit', () => editor.editString(text)), offers('add') && button('Add', () => editor.add()),
        offers('expire') && button('Expiry', () => editor.changeExpiry()), past,
        offers('delete') && button('Delete', () => editor.remove()),
      ], valueFacts(value), (hasElements || value.type === 'stream') && elementSearch(key, find),
      find && value.rows.length === 0 ? empty('No element matches', searchLimits) : valuePart(value, hasActions ? actions : undefined),
      find !== '' && value.rows.length > 0 && h('p', 'muted remark', searchLimits),
      pager(trail, value.next, next => showValue(key, next, find)));
    });
  }

  database.onchange = type.onchange = separator.onchange = find;
  showKeys();
  const linked = parameters.get('key');
  if (linked !== null) showValue(linked, [], parameters.get('find') ?? '');
  return [
    form('Find', find, field('Database', database), field('Type', type), separatorField, field('Pattern', pattern)),
    h('div', 'split lead-narrow', card('Keys', views, list.element), detail.element),
  ];
}
