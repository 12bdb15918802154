/** @import { Page } from './parts.js' */
/** @import { Points } from './timeline.js' */
/** @import { Value } from './value.js' */
import { snapshot } from './actions.js';
import { ask, may, request } from './api.js';
import { fill, h } from './dom.js';
import { bytes, keyName, moment, number } from './format.js';
import { live } from './live.js';
import {
  Outlet, badge, button, card, confirmAction, databases, empty, field, form, heading, input, link, notice, remember, scroller, select,
  waiting,
} from './parts.js';
import { timeline } from './timeline.js';
import { valueFacts, valuePart } from './value.js';

/**
 * @typedef {{ time: number, shard: number, lsn: number, change: string, key: string | null, type?: string, valueBytes?: number }} Change
 */
/** @typedef {{ changes: Change[], omitted: number, notSearched: string[] }} Changes */
/** @typedef {{ db: string, key: string, shard: number, lsn: number }} Version */

/** @type {Page} */
export function timePage(parameters, signal) {
  const [body, known] = [h('div', 'stack', waiting()), new AbortController()];
  live.watch(AbortSignal.any([signal, known.signal]), ({ archives, health }) => {
    if (!archives && health === 'starting') return;
    known.abort();
    fill(body, archives ? archive(parameters, signal) : card('Archive', '', empty('This node keeps no archive',
      'Set `cluster.archive.url` to a folder or an S3 bucket. From then on you can see what any key held, and bring it back.')));
  });
  return [heading('Time', 'See what a key held at any archived moment, and bring it back.'), body];
}

/** @type {Page} */
function archive(parameters, signal) {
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
    ...may('keys') ? keyHistory(parameters, signal, draw) : [h('p', 'empty', link('keys', {}, 'Sign in to see the history of keys.'))],
  ];
}

/** @param {URLSearchParams} parameters @param {AbortSignal} signal @param {(times: number[]) => void} mark */
function keyHistory(parameters, signal, mark) {
  const [database, name] = [databases(parameters), input({ placeholder: 'empty: all deleted keys', value: parameters.get('key') ?? '' })];
  const period = select([['900', '15 minutes'], ['3600', '1 hour'], ['86400', '1 day'], ['0', 'whole archive']],
    parameters.get('seconds') ?? '3600');
  const end = h('input', { type: 'datetime-local', step: 1, value: parameters.get('end') ?? '' });
  const unchosen = () => card('Value', '', empty('Choose a change', 'You see what the key held. Nothing is written until you confirm it.'));
  const list = new Outlet(signal, empty('Search the archive', 'Name a key for its changes, or none for the keys that were deleted.'));
  const detail = new Outlet(signal, unchosen());

  /** @param {string | undefined} key */
  function find(key) {
    const query = { db: database.value, key, seconds: period.value };
    const until = end.value ? Date.parse(end.value) / 1000 : undefined;
    remember('time', { ...query, end: end.value || undefined });
    detail.show(unchosen());
    list.load(async signal => {
      /** @type {Changes} */
      const { changes, omitted, notSearched } = await ask('archive/changes', { ...query, until }, { signal });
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
    const [isSet, when] = [change === 'set', `${moment(time / 1000)}.${String(time).slice(-6, -3)}`];
    const what = key === null ? `all of shard ${shard}` : namesKey ? keyName(key) : valueBytes === undefined ? type : bytes(valueBytes);
    const element = button([h('time', '', when), h('span', 'mono', what), badge(change, isSet ? '' : 'bad')], () => {
      list.element.querySelector('[aria-current]')?.removeAttribute('aria-current');
      element.ariaCurrent = 'true';
      if (key === null) {
        return detail.show(card('Many keys', when, empty('Name one key to see what it held',
          'To bring all back, use `cluster archive find` and `cluster archive undo`.')));
      }
      const version = { db, key, shard, lsn: isSet ? lsn : lsn - 1 };
      const title = isSet ? `as it was set at ${when}` : `just before the ${change} at ${when}`;
      detail.load(signal => pastValue(version, title, signal), 'Rebuilding the shard as it was…').focus();
    });
    return h('li', '', element);
  }

  if (parameters.has('key')) find(name.value);
  return [
    form('Search', () => find(name.value || undefined),
      field('Database', database), field('Key', name), field('Period', period), field('Until, if not now', end)),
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
  return card(title, when, valueFacts(value), valuePart(value), h('footer', '',
    h('span', 'muted', value.next !== null && 'This is its start. All of it comes back.'),
    button('Bring back', () => bringBack(version, when, value), { class: 'primary' })));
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
