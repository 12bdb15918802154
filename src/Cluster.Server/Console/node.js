// The page of one node.
/** @import { NodeRow, Overview } from './live.js' */
/** @import { Page } from './parts.js' */
import { drain, endDrain, forget, replace } from './actions.js';
import { h, patch } from './dom.js';
import { age, bytes, duration, number } from './format.js';
import { loadCharts } from './history.js';
import { live } from './live.js';
import { badge, button, card, empty, facts, heading, link, table, waiting } from './parts.js';
import { may } from './rights.js';
import { alarmList, eventList, nodeTone, replicaState } from './status.js';

/** @type {Page} */
export function nodePage(parameters, signal) {
  const name = parameters.get('name') ?? '';
  const [top, charts, bottom] = [h('div', 'stack live', waiting()), loadCharts(signal, name), h('div', 'split lead-wide live')];
  live.watch(signal, overview => {
    const node = overview.nodes.find(one => one.name === name);
    charts.hidden = !node;
    const alarms = overview.alarms.filter(alarm => alarm.node === name || alarm.otherNode === name);
    patch(top, node
      ? [title(node, overview), alarmList(alarms, overview.health), summary(node)]
      : heading(name, 'The cluster has no node with this name.', link('', {}, 'Show all nodes', 'button')));
    const events = overview.events.filter(event => event.nodes.includes(name));
    patch(bottom, node && [replicas(name, overview), eventList(events, overview.node)]);
  });
  return [top, charts, bottom];
}

/** @param {NodeRow} node @param {Overview} overview */
function title(node, { nodes }) {
  const isDown = node.status === 'unreachable';
  const text = isDown ? 'It does not answer.' : node.mayStop ? 'It may stop.' : `It must keep running: ${node.neededBecause}.`;
  return heading(node.name, text, may('admin') && nodes.length > 1 && h('div', 'aside',
    node.duty === 'draining' ? button('Resume', () => endDrain(node)) : button('Drain', () => drain(node)),
    may('replace') && button('Replace', () => replace(node)), may('forget') && button('Forget', () => forget(node))));
}

/** @param {NodeRow} node */
const summary = ({ status, duty, role, lag, resp, leads, usage }) => h('section', { class: 'card', 'aria-label': 'Summary' }, facts([
  ['Status', h('span', `dot ${nodeTone(status)}`, status)],
  ['Duty', duty === 'serving' ? duty : badge(duty, 'warn')],
  ['Role', !role ? 'voter' : !lag ? role : `${role}, ${lag.records === 0 ? 'up to date' : `${duration(lag.millis)} behind`}`],
  ['Address for clients', resp],
  ['Clients', usage ? number(usage.clients) : '–'],
  ['Shards led', leads],
  ['Running for', usage ? age(usage.uptimeSeconds) : '–'],
  ['Release', usage?.version ?? '–'],
]));

/** @param {string} name @param {Overview} overview */
function replicas(name, { meta, shards }) {
  const rows = [...meta ? [meta] : [], ...shards].flatMap(shard =>
    [...shard.replicas, ...shard.readers ?? []].filter(({ node }) => node === name).map(replica => ({ shard, replica })));
  if (rows.length === 0) return card('Replicas', '', empty('No replicas', 'No shard that serves has a replica on this node.'));
  return card('Replicas', link('shards', {}, 'All shards'), table('Replicas', rows, [
    ['Shard', ({ shard }) => shard === meta ? 'meta' : shard.shard],
    ['State', ({ replica }) => replicaState(replica)],
    ['Leader', ({ shard }) => shard.leader ?? badge('none', 'bad')],
    ['Lag', ({ replica }) => replica.lagRecords === null ? '–' : number(replica.lagRecords), 'number'],
    ['Keys of the shard', ({ shard }) => shard.keys === null ? '–' : number(shard.keys), 'number wide'],
    ['Their size', ({ shard }) => shard.bytes === null ? '–' : bytes(shard.bytes), 'number wide'],
  ]));
}
