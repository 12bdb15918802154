/** @import { NodeRow, Overview, Shard } from './live.js' */
/** @import { Page } from './parts.js' */
import { drain, endDrain } from './actions.js';
import { h, patch, svg } from './dom.js';
import { age, bytes, capital, counted, duration, number, percent, rate, sum } from './format.js';
import { loadCharts } from './history.js';
import { live, tones } from './live.js';
import { badge, button, card, facts, link, table, waiting } from './parts.js';
import { may } from './rights.js';
import { adviceList, alarmList, backupCard, eventList, inService, isInService, moveProgress, nodeTone, transferButton } from './status.js';

const [labelledShardsMax, listedShardsMax] = [6, 10];
const symbols = { healthy: 'M7 12.5l3.5 3.5L17 9', degraded: 'M12 7v6m0 4v0', unavailable: 'M8 8l8 8m0-8l-8 8', starting: 'M12 7v5l3 3' };

/** @type {Page} */
export function overviewPage(_, signal) {
  const [top, bottom] = [h('div', 'stack live', waiting()), h('div', 'stack live')];
  let listsAll = false;

  /** @param {Overview} overview */
  function show(overview) {
    const toggle = overview.shards.length > listedShardsMax && button(listsAll ? 'Show fewer' : 'Show all', () => {
      listsAll = !listsAll;
      show(overview);
    });
    patch(top, verdict(overview), alarmList(overview.alarms, overview.health), moveProgress(overview), adviceList(overview));
    patch(bottom, overview.shards.length > 0 && [nodes(overview), backupCard(overview), h('div', 'split lead-wide',
      card('Shards', toggle && [!listsAll && 'weakest first', toggle], shards(overview, listsAll || !toggle)),
      eventList(overview.events, overview.node))]);
  }

  live.watch(signal, show);
  return [top, loadCharts(signal), bottom];
}

/** @param {Overview} overview */
function verdict({ health, summary, nodes, shards, meta }) {
  /** @param {unknown[]} some @param {unknown[]} all */
  const share = (some, all) => [some.length, h('span', 'muted', ` / ${all.length}`)];
  const metaCopies = meta?.replicas ?? [];
  return h('section', 'verdict',
    svg('svg', { class: `symbol ${tones[health]}`, viewBox: '0 0 24 24', 'aria-hidden': 'true' }, svg('path', { d: symbols[health] })),
    h('div', '', h('h1', '', capital(health)), h('p', 'muted', summary)),
    shards.length > 0 && facts([
      ['Nodes up', share(nodes.filter(node => node.status !== 'unreachable'), nodes)],
      ['Shards led', share(shards.filter(shard => shard.leader), shards)],
      ['Meta copies', share(metaCopies.filter(isInService), metaCopies)],
      ['Keys', [shards.some(shard => shard.keys === null) && '≥ ', number(sum(shards.map(shard => shard.keys ?? 0)))]],
      ['Clients', number(sum(nodes.map(node => node.usage?.clients ?? 0)))],
    ]));
}

/** @param {Overview} overview */
function nodes(overview) {
  const isDense = overview.shards.length > labelledShardsMax;
  const legend = ['leader', 'follower', 'behind', 'down'].map(state => h('span', 'legend', h('i', `replica ${state}`), capital(state)));
  return card('Nodes', [overview.moving > 0 && badge(`${counted(overview.moving, 'shard')} moving`, 'warn'), ...isDense ? legend : []],
    h('ul', 'nodes', overview.nodes.map(node => h('li', '',
      nodeName(node),
      h('div', isDense ? { class: 'replicas dense', role: 'img', 'aria-label': `${node.replicas} replicas, ${node.leads} leading` }
        : 'replicas', overview.shards.map(shard => replica(node, shard, isDense))),
      nodeUsage(node),
      may('admin') && overview.nodes.length > 1 && (node.duty === 'draining'
        ? button('Resume', () => endDrain(node), { 'aria-label': `Resume ${node.name}` })
        : button('Drain', () => drain(node), { 'aria-label': `Drain ${node.name}` }))))));
}

/** @param {NodeRow} node */
function nodeName({ name, status, duty, resp, usage, mayStop, neededBecause, role, lag }) {
  const tone = nodeTone(status);
  return h('div', 'name', h('h3', `dot ${tone}`, link('node', { name }, name)),
    status !== 'up' && badge(status, tone), duty !== 'serving' && badge(duty, 'warn'), role && badge(role, ''),
    h('p', { class: 'muted', title: usage ? `Release ${usage.version}` : undefined }, resp, usage && ` · up ${age(usage.uptimeSeconds)}`),
    role && h('p', 'muted', !lag ? 'Lag unknown' : lag.records === 0 ? 'Up to date' : `${duration(lag.millis)} behind`),
    status !== 'unreachable' && h('p', { class: 'muted', title: neededBecause }, mayStop ? 'May stop' : 'Must keep running'));
}

/** @param {NodeRow} node */
function nodeUsage({ usage }) {
  const now = usage?.samples.at(-1);
  return facts([
    ['Commands/s', now ? rate(now.commandsPerSecond) : '–'],
    ['Processor', now?.processorPercent === undefined ? '–' : percent(now.processorPercent)],
    ['Memory', now ? bytes(now.memoryBytes) : '–'], ['Disk', now ? bytes(now.diskBytes) : '–'],
  ]);
}

/** @param {NodeRow} node @param {Shard} shard @param {boolean} isDense */
function replica(node, shard, isDense) {
  const all = [...shard.replicas, ...shard.readers ?? []];
  const { state = 'none', lagRecords = null } = all.find(one => one.node === node.name) ?? {};
  const lag = lagRecords ? `lag ${number(lagRecords)}` : '';
  return h('span', { class: `replica ${state}`, title: `Shard ${shard.shard}: ${state} ${lag}` },
    !isDense && [h('small', '', `Shard ${shard.shard}`), capital(state), h('small', 'lag', lag)]);
}

/** @param {Overview} overview @param {boolean} listsAll */
function shards(overview, listsAll) {
  const rows = listsAll ? overview.shards : overview.shards.toSorted((a, b) => a.spare - b.spare).slice(0, listedShardsMax);
  return table('Shards', rows, [
    ['Shard', shard => shard.shard],
    ['Leader', shard => shard.leader ?? badge('none', 'bad')],
    ['In service', inService],
    ['Lag', shard => shard.leader ? number(Math.max(...shard.replicas.map(one => one.lagRecords ?? 0))) : '–', 'number wide'],
    ['Ops/s', shard => rate(shard.operationsPerSecond), 'number wide'],
    ['Keys', shard => shard.keys === null ? '–' : number(shard.keys), 'number wide'],
    ['Size', shard => shard.bytes === null ? '–' : bytes(shard.bytes), 'number wide'],
    ['Actions', transferButton, 'actions'],
  ]);
}
