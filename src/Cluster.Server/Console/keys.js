/** @import { Page } from './parts.js' */
/** @import { Value } from './value.js' */
import { ask } from './api.js';
import { runCommands } from './command.js';
import { h } from './dom.js';
import { counted, keyName } from './format.js';
import { live } from './live.js';
import {
  Outlet, badge, button, card, confirmAction, databases, empty, field, form, input, link, notice, remember, scroller, select,
} from './parts.js';
import { types, valueFacts, valuePart } from './value.js';

/** @typedef {{ keys: { key: string, type: string }[], tooLong: number, next: string | null }} KeyList */

/** @param {string[]} trail The cursors that led here. @param {string | null} next @param {(trail: string[]) => void} go */
const pager = (trail, next, go) => (trail.length > 0 || next !== null) && h('footer', '',
  h('span', 'muted', `Page ${trail.length + 1}`),
  button('Previous', () => go(trail.slice(0, -1)), { disabled: trail.length === 0 }),
  button('Next', () => next !== null && go([...trail, next]), { disabled: next === null }));

/** @type {Page} */
export function keysPage(parameters, signal) {
  const [database, type] = [databases(parameters), select([['', 'any'], ...types], parameters.get('type'))];
  const pattern = input({ placeholder: 'user:*', value: parameters.get('match') ?? '' });
  const unchosen = () => card('Value', '', empty('Choose a key', 'Large values are read in parts.'));
  const [list, detail] = [new Outlet(signal), new Outlet(signal, unchosen())];
  const filterOf = () => ({ db: database.value, match: pattern.value || undefined, type: type.value || undefined });
  let filter = filterOf();

  function find() {
    remember('keys', filter = filterOf());
    detail.show(unchosen());
    showList([]);
  }

  /** @param {string[]} trail */
  function showList(trail) {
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

  /** @param {KeyList['keys'][number]} row */
  function choice({ key, type }) {
    const element = button([h('span', 'mono', keyName(key)), badge(type)], () => {
      list.element.querySelector('[aria-current]')?.removeAttribute('aria-current');
      element.ariaCurrent = 'true';
      remember('keys', { ...filter, key });
      showValue(key, []);
      detail.element.focus();
    });
    return h('li', '', element);
  }

  /** @param {string} key @param {string[]} trail */
  function showValue(key, trail) {
    const place = { db: filter.db, key };
    detail.load(async signal => {
      /** @type {Value} */
      const value = await ask('keys/value', { ...place, cursor: trail.at(-1) }, { signal });
      const [title, past] = [h('span', 'mono', keyName(key)), link('time', place, 'History', 'button')];
      if (value.type === 'none') return card(title, past, empty('This key does not exist', 'Its history may have what it held.'));
      return card(title, [past, button('Delete', () => remove(place, value))],
        valueFacts(value), valuePart(value), pager(trail, value.next, next => showValue(key, next)));
    });
  }

  /** @param {{ db: string, key: string }} place @param {Value} value */
  const remove = ({ db, key }, value) => confirmAction({
    title: `Delete this key of database ${db}?`,
    preview: [
      h('p', 'mono', keyName(key)), valueFacts(value),
      !live.overview?.archives && notice('warn', 'There is no archive to bring it back from.'),
    ],
    verb: 'Delete',
    isDangerous: true,
    async run() {
      const [reply] = await runCommands(db, [`DEL "${key.replaceAll('"', '\\"')}"`]);
      if (reply?.type === 'error') throw new Error(reply.text);
      showList([]);
      showValue(key, []);
      return 'The key is deleted.';
    },
  });

  database.onchange = type.onchange = find;
  showList([]);
  const linked = parameters.get('key');
  if (linked !== null) showValue(linked, []);
  return [
    form('Find', find, field('Database', database), field('Type', type), field('Pattern', pattern)),
    h('div', 'split lead-narrow', card('Keys', '', list.element), detail.element),
  ];
}
