// The lists of SQLite databases and replication slots, from the routes that programs use too.
/** @import { Content } from './dom.js' */
/** @import { Page } from './parts.js' */
import { ask, poll } from './api.js';
import { h, patch } from './dom.js';
import { bytes, counted, moment, number, sum } from './format.js';
import { live, tones } from './live.js';
import { badge, button, card, confirmAction, empty, field, input, link, problem, table, waiting } from './parts.js';
import { may } from './rights.js';

/**
 * @typedef {{ name: string, shard: number, writerNode: string | null, txid: number, replicaTxid: number, logBytes: number,
 *   problem: string | null }} Database
 */

/** @param {string} title @param {Content} aside @param {(signal: AbortSignal) => Promise<Content>} produce @param {AbortSignal} signal */
function refreshed(title, aside, produce, signal) {
  const body = h('div', 'live', waiting());
  void poll(signal, async patience => patch(body, await produce(patience)), error => patch(body, problem(error)));
  return card(title, aside, body);
}

/** @param {AbortSignal} signal @returns {Promise<{ databases: Database[], readable: string[], writable: string[] }>} */
export const listDatabases = signal => ask('sqlite', { rights: true }, { signal });

/** @param {() => unknown} [created] */
export const createButton = created => may('write-database') && button('Create a database', () => {
  const name = input({ autofocus: true });
  confirmAction({
    title: 'Create a SQLite database',
    preview: [field('Name', name), h('p', 'muted', 'It is empty, replicated and archived. An existing one stays as it is.')],
    verb: 'Create',
    async run() {
      const database = name.value.trim();
      if (!/\w/.test(database)) throw new Error('Enter a name with letters or digits.');
      if (!(await ask(`sqlite/${encodeURIComponent(database)}`, {}, { method: 'PUT' })).created) throw new Error('It exists already.');
      created?.();
      return ['It is created. ', link('sql', { database }, 'Open it')];
    },
  });
});

/** A node's list has only what that node saw last. Whether a database serves is a part of the cluster's verdict. @param {Database} row */
function stateOf({ shard, problem }) {
  const overview = live.current;
  if (overview && !live.serves(shard)) return badge('unavailable', 'bad');
  if (problem) return problem;
  if (!overview) return badge('unknown');
  return overview.health === 'healthy' ? badge('no problem', 'good') : badge(`cluster ${overview.health}`, tones[overview.health]);
}

/** @type {Page} */
export const sqlitePage = (_, left) => refreshed('SQLite databases', createButton(), async signal => {
  const { databases, readable } = await listDatabases(signal);
  if (databases.length === 0) return empty('No SQLite databases', 'There is none that your user may see.');
  return table('SQLite databases', databases.sort((a, b) => a.name.localeCompare(b.name)), [
    ['Name', row => readable.includes(row.name) ? link('sql', { database: row.name }, row.name) : row.name, 'mono'],
    ['State', stateOf, 'wrap'],
    ['Writer', row => !live.current ? '–' : live.serves(row.shard) && row.writerNode || badge('none', 'warn')],
    ['Shard', row => row.shard, 'number wide'],
    ['Transaction', row => number(row.txid), 'number wide'],
    ['On this node', row => number(row.replicaTxid), 'number wide'],
    ['Log', row => bytes(row.logBytes), 'number wide'],
  ]);
}, left);

/** @type {Page} */
export const slotsPage = (_, left) => refreshed('Replication slots', '', async signal => {
  /** @type {{ shards: { slots: { name: string, kind: string, state: string, retainedBytes: number, lastSeen: string }[] }[] }} */
  const { shards } = await ask('slots', {}, { signal });
  const rows = [...Map.groupBy(shards.flatMap(shard => shard.slots), slot => slot.name)];
  if (rows.length === 0) return empty('No replication slots', 'A slot keeps the log for a change feed: `cluster slot create NAME`.');
  return table('Replication slots', rows, [
    ['Name', ([name]) => name, 'mono'],
    ['Kind', ([, slots]) => slots[0]?.kind],
    ['State', ([, slots]) => [...Map.groupBy(slots, slot => slot.state)].map(([state, some]) =>
      badge(`${state} on ${counted(some.length, 'shard')}`, state === 'reserved' ? 'good' : state === 'lost' ? 'bad' : 'warn'))],
    ['Log kept', ([, slots]) => bytes(sum(slots.map(slot => slot.retainedBytes))), 'number'],
    ['Last seen', ([, slots]) => moment(Math.max(...slots.map(slot => Date.parse(slot.lastSeen)))), 'number'],
  ]);
}, left);
