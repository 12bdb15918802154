// The lists of SQLite databases and replication slots, from the routes that programs use too.
/** @import { Content } from './dom.js' */
/** @import { Page } from './parts.js' */
import { ask, poll } from './api.js';
import { h, patch } from './dom.js';
import { bytes, counted, moment, number, sum } from './format.js';
import { badge, card, empty, link, problem, table, waiting } from './parts.js';

/** @param {string} title @param {(signal: AbortSignal) => Promise<Content>} produce @returns {Page} */
const refreshed = (title, produce) => (_, signal) => {
  const body = h('div', '', waiting());
  void poll(signal, async patience => patch(body, await produce(patience)), error => patch(body, problem(error)));
  return card(title, '', body);
};

export const sqlitePage = refreshed('SQLite databases', async signal => {
  /**
   * @type {{ databases: { name: string, shard: number, writerNode: string | null, txid: number, replicaTxid: number, logBytes: number,
   *   problem: string | null }[] }}
   */
  const { databases } = await ask('sqlite', { path: 'false' }, { signal });
  if (databases.length === 0) return empty('No SQLite databases', 'Create one with `cluster sqlite create`.');
  return table('SQLite databases', databases, [
    ['Name', row => link('sql', { database: row.name }, row.name), 'mono'],
    ['State', row => row.problem ?? badge('no problem', 'good'), 'wrap'],
    ['Writer', row => row.writerNode ?? badge('none', 'warn')],
    ['Shard', row => row.shard, 'number'],
    ['Transaction', row => number(row.txid), 'number'],
    ['On this node', row => number(row.replicaTxid), 'number'],
    ['Log', row => bytes(row.logBytes), 'number'],
  ]);
});

export const slotsPage = refreshed('Replication slots', async signal => {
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
});
