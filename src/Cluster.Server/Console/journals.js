// The journals of Akka.Persistence: their persistence ids, and the events of one.
/** @import { Page } from './parts.js' */
import { ask, request, search } from './api.js';
import { h } from './dom.js';
import { bytes, moment, number } from './format.js';
import { Outlet, badge, button, card, confirmAction, empty, field, form, input, link, table } from './parts.js';

/** @param {string} journal @param {() => unknown} dropped */
function drop(journal, dropped) {
  const name = input({});
  confirmAction({
    title: `Drop ${journal}?`,
    preview: [h('p', '', 'All its events, snapshots and leases are deleted. Stop its application first.'), field('Type its name', name)],
    verb: 'Drop',
    isDangerous: true,
    async run() {
      if (name.value.trim() !== journal) throw new Error(`Type ${journal} to drop it.`);
      await request('journals', { journal }, { method: 'DELETE' });
      dropped();
      return `${journal} is dropped.`;
    },
  });
}

/** @param {() => unknown} reload @param {AbortSignal} signal */
async function journalList(reload, signal) {
  /** @type {{ journals: { name: string, state: string, mayDrop: boolean }[] }} */
  const { journals } = await ask('journals', {}, { signal });
  if (journals.length === 0) return card('Journals', '', empty('No journals', 'An application with `Cluster.Journal` creates one.'));
  return card('Journals', '', table('Journals', journals, [
    ['Name', row => link('journals', { journal: row.name }, row.name), 'mono'],
    ['State', row => badge(row.state, row.state === 'open' ? 'good' : 'warn')],
    ['Action', row => row.mayDrop && button('Drop', () => drop(row.name, reload), { 'aria-label': `Drop ${row.name}` }), 'number'],
  ]));
}

/** @param {string} journal @param {string | undefined} cursor @param {AbortSignal} signal */
async function idList(journal, cursor, signal) {
  /** @type {{ ids: { id: string, highest: number, snapshot: number | null }[], next: string | null }} */
  const { ids, next } = await ask('journals/ids', { journal, cursor }, { signal });
  const id = input({ required: true });
  return h('div', 'stack',
    form('Show events', () => location.assign(`#/journals${search({ journal, id: id.value })}`), field('Persistence id', id)),
    card(`Persistence ids of ${journal}`, next && link('journals', { journal, cursor: next }, 'Next page', 'button'),
      ids.length === 0 ? empty('No ids on this page', 'An id appears with its first event or snapshot.') : table('Persistence ids', ids, [
        ['Id', row => link('journals', { journal, id: row.id }, row.id), 'mono wrap'],
        ['Highest number', row => number(row.highest), 'number'],
        ['Latest snapshot', row => typeof row.snapshot === 'number' ? number(row.snapshot) : 'none', 'number'],
      ])));
}

/** @param {string} journal @param {string} id @param {string | undefined} from @param {AbortSignal} signal */
async function eventList(journal, id, from, signal) {
  /**
   * @type {{ highest: number, next: number | null, events: { number: number, time: string, tags: string[], serializer: number,
   *   manifest: string, payload: string, omitted: number }[] }}
   */
  const { events, highest, next } = await ask('journals/events', { journal, id, from }, { signal });
  return card(link('journals', { journal }, `${journal} / ${id}`),
    next ? link('journals', { journal, id, from: next }, 'Next page', 'button') : '',
    events.length === 0 ? empty('No events', `The highest sequence number is ${number(highest)}.`) : table('Events', events, [
      ['Number', row => number(row.number), 'number'],
      ['Time', row => moment(Date.parse(row.time))],
      ['Tags', row => row.tags.map(tag => badge(tag))],
      ['Serializer', row => `${row.serializer} ${row.manifest}`, 'mono wrap'],
      ['Payload', row => [row.payload, row.omitted > 0 && badge(`${bytes(row.omitted)} more`)], 'mono wrap'],
    ]));
}

/** @type {Page} */
export function journalsPage(parameters, left) {
  const [outlet, { journal, id, cursor, from }] = [new Outlet(left), Object.fromEntries(parameters)];
  /** @returns {HTMLElement} */
  const load = () => outlet.load(signal =>
    !journal ? journalList(load, signal) : id ? eventList(journal, id, from, signal) : idList(journal, cursor, signal));
  return load();
}
