// Administrative actions, each with a preview.
/** @import { NodeRow, Overview, Shard } from './live.js' */
import { ask, request } from './api.js';
import { h } from './dom.js';
import { bytes, counted, sum } from './format.js';
import { confirmAction, facts, field, notice, select } from './parts.js';

/** @param {Shard[]} shards */
const sizeOf = shards => bytes(sum(shards.map(shard => shard.bytes ?? 0)));

/** @param {NodeRow} node */
export async function drain(node) {
  /** @type {{ leaders: number, replicas: number, bytes: number, copies: number, warnings: string[] } | Error} */
  const cost = await ask('drain', { node: node.name }).catch(error => error);
  confirmAction({
    title: `Drain ${node.name}?`,
    preview: [
      h('p', '', 'It hands over its leaders, then its replicas. Its clients stay connected. For a restart you need no drain.'),
      ...cost instanceof Error ? [notice('warn', `Its cost is unknown: ${cost.message}`)] : [
        facts([
          ['Leaders to move', cost.leaders], ['Replicas to remove', cost.replicas], ['Data to copy', bytes(cost.bytes)],
          ['Copies left', cost.copies],
        ]),
        ...cost.warnings.map(warning => notice('warn', warning)),
      ],
    ],
    verb: 'Drain',
    isDangerous: cost instanceof Error || cost.warnings.length > 0,
    run: () => request('drain', { node: node.name }, { method: 'POST' }).then(() => 'It has begun. The overview shows its progress.'),
  });
}

/** @param {NodeRow} node */
export const endDrain = node => confirmAction({
  title: `Resume ${node.name}?`,
  preview: h('p', '', `The drain ends. The node has ${counted(node.replicas, 'replica')} left, and gets its share again.`),
  verb: 'Resume',
  run: () => request('drain', { node: node.name }, { method: 'DELETE' }).then(() => `${node.name} serves again.`),
});

/** @param {Shard} shard */
export function transfer({ shard, leader, replicas }) {
  const to = select(replicas.filter(replica => replica.votes && replica.state === 'follower')
    .map(({ node, lagRecords }) => [node, lagRecords ? `${node}, ${counted(lagRecords, 'record')} behind` : node]));
  confirmAction({
    title: `Transfer shard ${shard}?`,
    preview: [
      h('p', '', `${leader} leads it now. Writes wait until the new leader has caught up. Balancing may move the leader again later.`),
      field('New leader', to),
    ],
    verb: 'Transfer',
    async run() {
      const node = to.value;
      await request('transfer', { shard, node }, { method: 'POST' });
      return `${node} leads shard ${shard}.`;
    },
  });
}

/** @param {Overview} overview */
export const snapshot = ({ shards }) => confirmAction({
  title: 'Take a snapshot?',
  preview: [
    h('p', '', 'Each leader uploads a full copy of its shards while it serves. Later restores start from it, so they are faster.'),
    facts([['Shards', shards.length], ['Live data', sizeOf(shards)]]),
    shards.some(shard => !shard.leader) && notice('warn', 'Shards without a leader are left out.'),
  ],
  verb: 'Take snapshot',
  async run() {
    /** @type {{ nodes: { node: string, state: string }[] }} */
    const { nodes } = await ask('archive/snapshot', {}, { method: 'POST' });
    const silent = nodes.filter(({ state }) => state === 'silent').map(({ node }) => node);
    if (silent.length > 0) throw new Error(`The order did not reach ${silent.join(', ')}. The other nodes have it.`);
    return 'The snapshot is ordered. Refresh the time line to see it.';
  },
});
