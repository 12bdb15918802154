/** @import { Page } from './parts.js' */
/** @import { Points } from './timeline.js' */
/** @import { Value } from './value.js' */
import { snapshot } from './actions.js';
import { ask, request } from './api.js';
import { exactMoment, keyCard, periodFields, withArchive } from './archive.js';
import { quoted } from './bytes.js';
import { fill, h } from './dom.js';
import { bytes, keyName, number } from './format.js';
import { live } from './live.js';
import {
  Outlet, badge, button, card, confirmAction, databases, empty, field, form, input, link, notice, remember, replaceAddress, scroller,
} from './parts.js';
import { allowedActions, may } from './rights.js';
import { timeline } from './timeline.js';
import { valueFacts, valuePart } from './value.js';

/**
 * @typedef {{ time: number, shard: number, lsn: number, change: string, key: string | null, type?: string, valueBytes?: number }} Change
 */
/** @typedef {{ changes: Change[], omitted: number, notSearched: string[] }} Changes */
/** @typedef {{ db: string, key: string, shard: number, lsn: number }} Version */

/** @type {Page} */
export const timePage = withArchive((parameters, signal) => {
  const [line, drawing] = [new Outlet(signal), h('div')];
  /** @type {Points | undefined} */
  let points;
  /** @type {number[]} */
  let marks = [];
  const draw = (times = marks) => {
    marks = times;
    fill(drawing, points && timeline(points, marks));
    return drawing;
  };
  const refresh = () => line.load(async signal => {
    points = await ask('archive/points', {}, { signal });
    return draw();
  }, 'Reading the archive…');
  const order = may('admin') && button('Take a snapshot', () => live.overview && snapshot(live.overview));
  return [
    card('Archive', [button('Refresh', refresh), order], refresh()),
    ...may('scan') ? [keyCard(), ...keyHistory(parameters, signal, draw)] : [],
  ];
});

/** @param {URLSearchParams} parameters @param {AbortSignal} signal @param {(times: number[]) => void} mark */
function keyHistory(parameters, signal, mark) {
  const [database, name] = [databases(parameters), input({ placeholder: 'empty: all deleted keys', value: parameters.get('key') ?? '' })];
  const period = periodFields(parameters);
  const unchosen = () => card('Value', '', empty('Choose a change', 'You see what the key held. Nothing is written until you confirm it.'));
  const list = new Outlet(signal, empty('Search the archive', 'Name a key for its changes, or none for the keys that were deleted.'));
  const detail = new Outlet(signal, unchosen());

  /** @param {string | undefined} key */
  function find(key, putAddress = remember) {
    const query = { db: database.value, key, ...period.query() };
    putAddress('time', { db: query.db, key, ...period.address() });
    detail.show(unchosen());
    list.load(async signal => {
      /** @type {Changes} */
      let found = await ask('archive/changes', query, { signal });
      // Its backslashes may be those of the name, and no escapes.
      if (found.changes.length === 0 && key?.includes('\\'))
        found = await ask('archive/changes', { ...query, key: key.replaceAll('\\', '\\\\') }, { signal });
      const { changes, omitted, notSearched } = found;
      mark(changes.map(change => change.time));
      return [
        notSearched.length > 0 && notice('warn', `Not searched: ${notSearched.join('; ')}.`),
        changes.length === 0 ? empty('Nothing in this period', 'A change takes a few seconds to reach the archive.')
          : scroller('Changes', h('ul', 'choices', changes.map(change => choice(query.db, change, key === undefined)))),
        omitted > 0 && h('footer', 'muted', `${number(omitted)} earlier ones are not listed. End the period earlier for them.`),
      ];
    }, 'Searching the archive…');
  }

  /** @param {string} db @param {Change} row @param {boolean} namesKey */
  function choice(db, { time, shard, lsn, change, key, type, valueBytes }, namesKey) {
    const [isSet, when] = [change === 'set', exactMoment(time)];
    const what = key === null ? `all of shard ${shard}` : namesKey ? keyName(key) : valueBytes === undefined ? type : bytes(valueBytes);
    const element = button([h('time', '', when), h('span', 'mono', what), badge(change, isSet ? '' : 'bad')], () => {
      list.element.querySelector('[aria-current]')?.removeAttribute('aria-current');
      element.ariaCurrent = 'true';
      if (key === null) {
        return detail.show(card('Many keys', when, empty('Name one key to see what it held', 'An undo brings all of them back.'),
          may('undo') && h('footer', '', link('undo', { keys: '*', db, ...period.address() }, 'Undo a mistake', 'button'))));
      }
      const version = { db, key, shard, lsn: isSet ? lsn : lsn - 1 };
      const title = isSet ? `as it was set at ${when}` : `just before the ${change} at ${when}`;
      detail.load(signal => pastValue(version, title, signal), 'Rebuilding the shard as it was…').focus();
    });
    return h('li', '', element);
  }

  if (parameters.has('key')) find(name.value, replaceAddress);
  return [
    form('Search', () => find(name.value || undefined),
      field('Database', database), field('Key', name), period.parts),
    h('div', 'split lead-narrow', card('Changes', 'newest first', list.element), detail.element),
  ];
}

/** @param {Version} version @param {string} when @param {AbortSignal} signal */
async function pastValue(version, when, signal) {
  /** @type {Value} */
  const value = await ask('archive/value', version, { signal });
  const { db, key } = version;
  const title = link('time', { db, key }, keyName(key), 'mono');
  if (value.type === 'none') return card(title, when, empty('It held nothing then', 'It had expired, or was not set. Try an earlier one.'));
  const [mayRestore] = await allowedActions(db, { restore: [`RESTORE ${quoted(key)} 0 value`] });
  return card(title, when, valueFacts(value), valuePart(value), h('footer', '',
    h('span', 'muted', value.next !== null && 'This is its start. All of it comes back.'),
    mayRestore && button('Bring back', () => bringBack(version, when, value), { class: 'primary' })));
}

/** @param {Version} version @param {string} when @param {Value} value */
function bringBack(version, when, value) {
  const { db, key } = version;
  const replace = h('input', { type: 'checkbox' });
  confirmAction({
    title: 'Bring this key back?',
    preview: [
      h('p', '', h('code', '', keyName(key)), ` of database ${db} gets its value and expiry time ${when}. No other key changes.`),
      valueFacts(value), h('label', 'check', replace, 'Replace it if it exists now'),
    ],
    verb: 'Bring back',
    async run() {
      await request('archive/restore-key', { ...version, replace: replace.checked }, { method: 'POST' });
      return ['The key is back. ', link('keys', { db, key }, 'Open it')];
    },
  });
}
