// Buckets, SQLite databases and replication slots, from the routes that programs use too.
/** @import { Content } from './dom.js' */
/** @import { Page } from './parts.js' */
import { ask, poll, request } from './api.js';
import { h, patch } from './dom.js';
import { bytes, counted, moment, number, sum } from './format.js';
import { Outlet, badge, card, empty, field, form, input, notice, problem, scroller, select, table, waiting } from './parts.js';

const [documentsMax, charactersMax] = [50, 200_000];

/** Documents stay text, because parsing would round their 64-bit numbers. @param {Response} response */
async function documentsOf(response) {
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  let text = '';
  for (let part; text.length <= charactersMax && (part = await reader?.read())?.value !== undefined;) text += part?.value;
  await reader?.cancel();
  const lines = text.slice(0, charactersMax).split('\n').filter(Boolean);
  return card('Documents', lines.length === documentsMax ? `the first ${documentsMax}` : counted(lines.length, 'document'),
    text.length > charactersMax && notice('warn', 'The result is too long, so only its start is shown.'),
    lines.length === 0 ? empty('Nothing matches', 'An empty filter finds all documents.')
      : scroller('Documents', lines.map(line => h('pre', '', line))));
}

/** @type {Page} */
export const bucketsPage = (_, left) => new Outlet(left).load(async signal => {
  /** @type {{ buckets: string[] }} */
  const { buckets } = await ask('buckets', {}, { signal });
  if (buckets.length === 0) return card('Buckets', '', empty('No buckets', 'A `POST` to `/api/buckets/NAME/documents` creates one.'));
  const [bucket, result] = [select(buckets), new Outlet(left)];
  const [filter, sort] = [input({ placeholder: '{"city": "London"}' }), input({ placeholder: '-age' })];
  const find = bucket.onchange = () => result.load(async signal => documentsOf(await request(`buckets/${bucket.value}/find`,
    { filter: filter.value.trim() || undefined, sort: sort.value.trim() || undefined, limit: documentsMax }, { signal })));
  return h('div', 'stack', form('Query', find, field('Bucket', bucket), field('Filter', filter), field('Sort', sort)), find());
});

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
  const { databases } = await ask('sqlite', {}, { signal });
  if (databases.length === 0) return empty('No SQLite databases', 'Create one with `cluster sqlite create`.');
  return table('SQLite databases', databases, [
    ['Name', row => row.name, 'mono'],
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
