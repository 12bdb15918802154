/** @import { NodeRow, Overview, Sample, Shard } from './live.js' */
/** @import { Page } from './parts.js' */
import { drain, endDrain, transfer } from './actions.js';
import { may } from './api.js';
import { chart, chartPoints } from './chart.js';
import { h, patch, svg } from './dom.js';
import { age, bytes, capital, counted, duration, moment, number, rate, sum } from './format.js';
import { live, tones } from './live.js';
import { badge, bar, button, card, empty, facts, prose, scroller, table, waiting } from './parts.js';

const [labelledShardsMax, listedShardsMax] = [6, 10];
const symbols = { healthy: 'M7 12.5l3.5 3.5L17 9', degraded: 'M12 7v6m0 4v0', unavailable: 'M8 8l8 8m0-8l-8 8', starting: 'M12 7v5l3 3' };

/** @type {Page} */
export function overviewPage(_, signal) {
  const [top, bottom] = [h('div', 'stack live', waiting()), h('div', 'stack live')];
  const charts = createCharts();
  let listsAll = false;

  /** @param {Overview} overview */
  function show(overview) {
    const toggle = overview.shards.length > listedShardsMax && button(listsAll ? 'Show fewer' : 'Show all', () => {
      listsAll = !listsAll;
      show(overview);
    });
    patch(top, verdict(overview), alarms(overview), move(overview), advice(overview));
    patch(bottom, overview.shards.length > 0 && [nodes(overview), h('div', 'split lead-wide',
      card('Shards', toggle && [!listsAll && 'weakest first', toggle], shards(overview, listsAll || !toggle)), events(overview))]);
    const points = chartPoints();
    for (const { draw } of charts) draw(points);
  }

  live.watch(signal, show);
  return [top, h('div', 'charts live', charts.map(({ element }) => element)), bottom];
}

function createCharts() {
  /** @param {keyof Sample} name @returns {(samples: Sample[]) => number} */
  const total = name => samples => sum(samples.map(sample => sample[name] ?? 0));
  /** @param {keyof Sample} name @returns {(samples: Sample[]) => number | null} */
  const worst = name => samples => Math.max(...samples.map(sample => sample[name] ?? 0)) || null;
  const usages = () => live.overview?.nodes.flatMap(node => node.usage ?? []) ?? [];
  return [
    chart('Throughput', total('commandsPerSecond'), rate, () => 'commands a second'),
    chart('Latency, p99', worst('p99Ms'), duration, samples => {
      const median = worst('medianMs')(samples);
      return median ? `slowest node · median\u00a0${duration(median)}` : 'no commands';
    }),
    chart('Memory', worst('memoryBytes'), bytes, () => `fullest node · limit\u00a0${least(usages().map(usage => usage.memoryLimitBytes))}`),
    chart('Disk', worst('diskBytes'), bytes,
      () => `fullest node · ${least(usages().flatMap(usage => usage.diskFreeBytes ?? []))}\u00a0free`),
  ];
}

/** @param {{ state: string }} replica */
const isInService = ({ state }) => state === 'leader' || state === 'follower';

/** @param {number[]} sizes */
const least = sizes => sizes.length > 0 ? bytes(Math.min(...sizes)) : '?';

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
const alarms = ({ alarms, health }) => alarms.length > 0 && h('ul', { class: `alarms ${tones[health]}`, 'aria-label': 'Alarms' },
  alarms.map(({ text, remedy }) => h('li', '', h('strong', '', prose(text)), h('p', '', prose(remedy)))));

/** @param {Overview} overview */
const move = ({ move }) => move && card('Resharding', badge(move.state, move.reason ? 'warn' : ''), facts([
  ['Move', move.move],
  ['From', counted(move.parents.length, 'shard')],
  ['Into', counted(move.children.length, 'shard')],
  ['Copied', [`${bytes(move.copiedBytes)} of ${bytes(move.totalBytes)}`, bar(move.copiedBytes / move.totalBytes)]],
  ['Limit', move.bytesPerSecond ? `${bytes(move.bytesPerSecond)}/s` : 'none'],
]), h('p', 'muted move', move.reason ? capital(move.reason) : prose('Until it is sealed, `cluster reshard --cancel` ends it.')));

/** @param {Overview} overview */
const advice = ({ advice }) => advice && h('ul', { class: 'alarms', 'aria-label': 'Advice' },
  advice.map(text => h('li', '', h('strong', '', capital(text.split(': ')[0] ?? '')), h('p', '', prose(text.replace(/^.*?: /, ''))))));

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
  const tone = status === 'up' ? 'good' : status === 'unreachable' ? 'bad' : 'warn';
  return h('div', 'name', h('h3', `dot ${tone}`, name), status !== 'up' && badge(status, tone), duty !== 'serving' && badge(duty, 'warn'),
    role && badge(role, ''),
    h('p', { class: 'muted', title: usage ? `Release ${usage.version}` : undefined }, resp, usage && ` · up ${age(usage.uptimeSeconds)}`),
    role && h('p', 'muted', !lag ? 'Lag unknown' : lag.records === 0 ? 'Up to date' : `${duration(lag.millis)} behind`),
    status !== 'unreachable' && h('p', { class: 'muted', title: neededBecause }, mayStop ? 'May stop' : 'Must keep running'));
}

/** @param {NodeRow} node */
function nodeUsage({ usage }) {
  const now = usage?.samples.at(-1);
  return facts([
    ['Commands/s', now ? rate(now.commandsPerSecond) : '–'], ['Memory', now ? bytes(now.memoryBytes) : '–'],
    ['Disk', now ? bytes(now.diskBytes) : '–'],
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
  /** @param {Shard} shard */
  const service = ({ replicas, leader }) => {
    const serving = replicas.filter(isInService).length;
    return badge(`${serving} of ${replicas.length}`, !leader ? 'bad' : serving < replicas.length ? 'warn' : '');
  };
  const rows = listsAll ? overview.shards : overview.shards.toSorted((a, b) => a.spare - b.spare).slice(0, listedShardsMax);
  return table('Shards', rows, [
    ['Shard', shard => shard.shard],
    ['Leader', shard => shard.leader ?? badge('none', 'bad')],
    ['In service', service],
    ['Lag', shard => shard.leader ? number(Math.max(...shard.replicas.map(one => one.lagRecords ?? 0))) : '–', 'number wide'],
    ['Ops/s', shard => rate(shard.operationsPerSecond), 'number wide'],
    ['Keys', shard => shard.keys === null ? '–' : number(shard.keys), 'number wide'],
    ['Size', shard => shard.bytes === null ? '–' : bytes(shard.bytes), 'number wide'],
    ['Actions', shard => may('admin') && shard.leader && shard.replicas.some(one => one.votes && one.state === 'follower')
      && button('Transfer', () => transfer(shard), { 'aria-label': `Transfer shard ${shard.shard}` }), 'actions'],
  ]);
}

/** @param {Overview} overview */
const events = ({ events, node }) => card('Failovers and moves', `as ${node} saw them`, events.length === 0
  ? empty('All quiet', 'No leader or replica has changed since this node started.')
  : scroller('Events', h('ol', 'events', events.map(({ time, kind, text }) => h('li', '',
    h('time', `dot ${kind === 'lost' ? 'bad' : ''}`, moment(time)), h('span', '', text))))));
