// Administrative actions, each with a preview.
/** @import { Move, NodeRow, Overview, Shard } from './live.js' */
import { ask, request } from './api.js';
import { h } from './dom.js';
import { bytes, capital, counted, sum } from './format.js';
import { live } from './live.js';
import { confirmAction, facts, field, input, notice, previewed, prose, scroller, select } from './parts.js';

/** @typedef {{ leaders: number, replicas: number, bytes: number, copies: number, lowersCopies: boolean, warnings: string[] }} Cost */

/** @param {Shard[]} shards */
const sizeOf = shards => bytes(sum(shards.map(shard => shard.bytes ?? 0)));

/** @param {Cost} cost */
export const drainFacts = cost => facts([
  ['Leaders to move', cost.leaders], ['Replicas to remove', cost.replicas], ['Data to copy', bytes(cost.bytes)],
  ['Copies left', cost.copies],
]);

/** @param {NodeRow} node */
export async function drain(node) {
  /** @type {Cost | Error} */
  const cost = await ask('drain', { node: node.name }).catch(error => error);
  // The dialog warns of lost copies, so confirming it accepts them.
  const order = { node: node.name, 'lose-copies': String(!(cost instanceof Error) && cost.lowersCopies) };
  confirmAction({
    title: `Drain ${node.name}?`,
    preview: [
      h('p', '', 'It hands over its leaders, then its replicas. Its clients stay connected. For a restart you need no drain.'),
      ...cost instanceof Error ? [notice('warn', `Its cost is unknown: ${cost.message}`)] : [
        drainFacts(cost), ...cost.warnings.map(warning => notice('warn', prose(warning))),
      ],
    ],
    verb: 'Drain',
    isDangerous: cost instanceof Error || cost.warnings.length > 0,
    run: () => request('drain', order, { method: 'POST' }).then(() => 'It has begun. The overview shows its progress.'),
  });
}

/** @param {NodeRow} node */
export const endDrain = node => confirmAction({
  title: `Resume ${node.name}?`,
  preview: h('p', '', `The drain ends. The node has ${counted(node.replicas, 'replica')} left, and gets its share again.`),
  verb: 'Resume',
  run: () => request('drain', { node: node.name }, { method: 'DELETE' }).then(() => `${node.name} serves again.`),
});

/** An order names a node by its id, because a new node may take its name while the dialog is open. @param {string} name */
async function memberOf(name) {
  /** @type {{ nodes: { id: string, name: string }[], placement: { nodes: { node: string, replicas: number }[] } }} */
  const { nodes, placement } = await ask('topology');
  const [id, replicas] = [nodes.find(one => one.name === name)?.id, placement.nodes.find(one => one.node === name)?.replicas];
  if (!id || replicas === undefined) throw new Error(`${name} is no longer in the cluster.`);
  return { id, replicas };
}

/** @param {NodeRow} node */
export function replace({ name, status }) {
  const title = `Replace ${name}?`;
  return previewed(title, async () => {
    if (status !== 'unreachable') return { title, preview: notice('warn', `${name} answers. To empty a running node, drain it.`) };
    const { id, replicas } = await memberOf(name);
    if (replicas === 0) return { title, preview: notice('warn', `${name} has no replicas left. To remove it, forget it.`) };
    /** @type {Cost} */
    const cost = await ask('drain', { node: id });
    return {
      title,
      preview: [
        h('p', '', prose('Other nodes re-create its replicas now, and not after `replace-after`. It stays a member.')),
        facts([['Its data replicas', cost.replicas], ['Data to copy', bytes(cost.bytes)], ['Copies on running nodes', cost.copies]]),
        cost.lowersCopies && notice('warn', 'No other node can take its replicas. They are re-created when you add a node.'),
        live.overview?.shards.some(shard => !shard.leader) && notice('warn', 'A shard without a leader gets no new replica.'),
      ],
      verb: 'Replace',
      run: () => request('replace', { node: id }, { method: 'POST' }).then(() => `${name} is given up.`),
    };
  });
}

/** @param {NodeRow} node */
export function forget({ name, status }) {
  const title = `Forget ${name}?`;
  return previewed(title, async () => {
    const [{ id, replicas }, typed] = [await memberOf(name), input({})];
    if (replicas > 0) return { title, preview: notice('warn', `${name} still has ${counted(replicas, 'replica')}. Drain it first.`) };
    return {
      title,
      preview: [
        h('p', '', 'It has no replicas, so no data is lost. It leaves the cluster for good: its data folder can never rejoin.'),
        status !== 'unreachable' && notice('warn', 'It is still running. Stop it first.'), field('Type its name', typed),
      ],
      verb: 'Forget',
      isDangerous: true,
      async run() {
        if (typed.value.trim() !== name) throw new Error(`Type ${name} to forget it.`);
        await request('forget', { node: id }, { method: 'POST' });
        return `${name} is forgotten.`;
      },
    };
  });
}

/** The dry run of a resharding, whose last line is the verdict. @param {string[]} lines @param {'good' | 'warn'} tone */
export function planOf(lines, tone = 'warn') {
  const { kept = [], changed = [] } = Object.groupBy(lines.slice(0, -1), line => line.startsWith('keeps ') ? 'kept' : 'changed');
  const steps = [...changed, ...kept.length > 0 ? [`leaves ${counted(kept.length, 'shard')} untouched`] : []]
    .map(line => h('li', '', line.replace(/^(retires|creates|leaves) /, capital)));
  return [steps.length > 0 && scroller('Plan', h('ul', 'plan', steps)), notice(tone, `${capital(lines.at(-1) ?? '')}.`)];
}

/** @param {{ goal: string, subject: number, rate?: string }} wish */
export const reshard = wish => previewed('Reshard?', async () => {
  /** @type {{ move: number, canBegin: boolean, lines: string[] }} */
  const { move, canBegin, lines } = await ask('reshard', wish);
  const force = h('input', { type: 'checkbox' });
  const preview = planOf(lines, canBegin ? 'good' : 'warn');
  return !canBegin ? { title: 'Reshard?', preview } : {
    title: 'Reshard?',
    preview: [...preview, h('label', 'check', force, 'Go on even if a running application would then get CROSSSLOT')],
    verb: 'Reshard',
    run: () => request('reshard', { ...wish, move, force: force.checked }, { method: 'POST' }).then(() => `Move ${move} has begun.`),
  };
});

/** @param {Move} move */
export const cancelMove = ({ move, copiedBytes }) => confirmAction({
  title: `Cancel move ${move}?`,
  preview: h('p', '', `The old shards go on serving, and the copy of ${bytes(copiedBytes)} is deleted. A move that is sealed finishes.`),
  verb: 'Cancel move',
  isDangerous: true,
  run: () => request('reshard', { move }, { method: 'DELETE' }).then(() => 'It is ordered. The list of moves shows the outcome.'),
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
