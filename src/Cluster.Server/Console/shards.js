// The page of the shards: the meta shard, the keys of each data shard, and resharding.
/** @import { Overview } from './live.js' */
/** @import { Page } from './parts.js' */
import { reshard } from './actions.js';
import { h, patch } from './dom.js';
import { bytes, number, rate } from './format.js';
import { live } from './live.js';
import { badge, card, facts, field, form, heading, link, select, table, waiting } from './parts.js';
import { may } from './rights.js';
import { adviceList, eventList, inService, moveProgress, replicaState, transferButton } from './status.js';

/** @type {[goal: string, label: string, subject: string][]} */
const goals = [
  ['count', 'Change the number of shards', 'Shards'],
  ['split', 'Split a shard in two', 'Shard'],
  ['separate', 'Give a database its own shard', 'Database'],
  ['join', 'Move a database to the first shard', 'Database'],
  ['whole', 'Keep a database in one shard', 'Database'],
  ['spread', 'Spread a database over the shards', 'Database'],
];

/** @type {Page} */
export function shardsPage(_, signal) {
  const [top, bottom] = [h('div', 'stack live', waiting()), h('div', 'split live')];
  const order = may('admin') && may('reshard') && reshardForm();
  live.watch(signal, overview => {
    if (order) order.hidden = Boolean(overview.move);
    patch(top, moveProgress(overview), adviceList(overview), dataShards(overview));
    const ofShards = overview.events.filter(({ kind }) => kind === 'leader' || kind === 'move');
    patch(bottom, metaShard(overview), eventList(ofShards, overview.node));
  });
  return [heading('Shards', 'Which keys each shard has, and which nodes hold it.'), top, order, bottom];
}

/** @param {string} name */
const nodeLink = name => link('node', { name }, name);

/** @param {Overview} overview */
const dataShards = ({ shards }) => card('Data shards', '', table('Data shards', shards, [
  ['Shard', shard => shard.shard],
  ['Range of keys', shard => shard.range, 'wrap'],
  ['Leader', shard => shard.leader ? nodeLink(shard.leader) : badge('none', 'bad')],
  ['In service', inService, 'wide'],
  ['Ops/s', shard => rate(shard.operationsPerSecond), 'number wide'],
  ['Keys', shard => shard.keys === null ? '–' : number(shard.keys), 'number wide'],
  ['Size', shard => shard.bytes === null ? '–' : bytes(shard.bytes), 'number wide'],
  ['Actions', transferButton, 'actions wide'],
]));

/** @param {Overview} overview */
const metaShard = ({ meta, epoch, level }) => meta && card('Meta shard', 'stores nodes, placement and shared users',
  facts([
    ['Leader', meta.leader ?? badge('none', 'bad')], ['In service', inService(meta)], ['Term', meta.term],
    ['Topology epoch', epoch], ['Feature level', level],
  ]),
  table('Replicas of the meta shard', [...meta.replicas, ...meta.readers ?? []].sort((a, b) => a.node.localeCompare(b.node)), [
    ['Node', replica => nodeLink(replica.node)], ['State', replicaState], ['Votes', replica => replica.votes ? 'yes' : 'no'],
  ]));

function reshardForm() {
  const goal = select(goals.map(([name, label]) => [name, label]));
  const [subject, title] = [h('input', { type: 'number', min: 0, max: 4095, required: true }), h('span', '', 'Shards')];
  const limit = h('input', { placeholder: '64MiB', size: 8 });
  goal.onchange = () => patch(title, goals[goal.selectedIndex]?.[2]);
  return card('Reshard', 'clients go on writing',
    form('Preview', () => reshard({ goal: goal.value, subject: subject.valueAsNumber, rate: limit.value.trim() || undefined }),
      field('Goal', goal), h('label', 'field', title, subject), field('Copy per second', limit)));
}
