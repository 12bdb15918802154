/** @import { Page } from './parts.js' */
import { ask, poll } from './api.js';
import { h, patch } from './dom.js';
import { age, bytes, duration, keyName, moment, number, rate, sum } from './format.js';
import { Outlet, badge, bar, button, card, empty, heading, link, notice, problem, table, waiting } from './parts.js';

/**
 * @typedef {{ database: number, key: string }} Key
 * @typedef {{ name: string, calls: number, failed: number, micros: number }} Command
 * @typedef {{ address: string, name: string, user: string, command: string, idleSeconds: number, bytes: number }} Client
 * @typedef {{ time: string, micros: number, words: string[], client: string }} Slow
 * @typedef {{ node: string, commands: Command[], hotKeys: (Key & { perSecond: number })[], connections: number,
 *   clients: Client[] | null, slowLog: Slow[] | null }} NodeLoad
 * @typedef {{ nodes: NodeLoad[], silent: string[] }} Load
 */

/** @type {Page} */
export function loadPage(_, signal) {
  const [state, calls, hot, rest] = [h('div', '', waiting()), h('div', 'live'), h('div', 'live'), h('div', 'stack live')];
  const large = new Outlet(signal, empty('Not measured yet', 'Each node looks through its keys for a few seconds at most.'));
  /** @type {{ at: number, nodes: NodeLoad[] } | undefined} */
  let before;
  void poll(signal, async patience => {
    const at = performance.now();
    /** @type {Load} */
    const { nodes, silent } = await ask('load', {}, { signal: patience });
    patch(state, silent.length > 0 && notice('warn', `Without ${silent.join(', ')}: no answer, or an older release.`));
    patch(calls, commands(nodes, before?.nodes, (at - (before?.at ?? 0)) / 1000));
    patch(hot, hotKeys(nodes));
    patch(rest, slowLog(nodes), clients(nodes));
    before = { at, nodes };
  }, error => patch(state, problem(error)));
  return [
    heading('Load', 'What clients ask of all nodes, and what it costs.'), state, calls,
    h('div', 'split', hot, card('Large keys', button('Measure', () => large.load(largeKeys, 'Measuring…')), large.element)), rest,
  ];
}

/** @param {Key} row */
const keyLink = ({ database, key }) => [link('keys', { db: database, key }, keyName(key)), database > 0 && badge(`db ${database}`)];

/** @param {string} command */
const denied = command => empty('Not for your user', `It needs the permission for \`${command}\`.`);

/** Rates go by node, because one may restart. @param {NodeLoad[]} nodes @param {NodeLoad[] | undefined} old @param {number} seconds */
function commands(nodes, old, seconds) {
  const all = nodes.flatMap(({ node, commands }) => {
    const earlier = old?.find(other => other.node === node)?.commands ?? commands;
    return commands.map(row => ({ ...row, added: Math.max(0, row.calls - (earlier.find(({ name }) => name === row.name)?.calls ?? 0)) }));
  });
  const rows = [...Map.groupBy(all, row => row.name)].map(([name, parts]) => {
    /** @param {'calls' | 'failed' | 'micros' | 'added'} column */
    const total = column => sum(parts.map(part => part[column]));
    return { name, calls: total('calls'), failed: total('failed'), micros: total('micros'), perSecond: total('added') / seconds };
  }).sort((a, b) => b.perSecond - a.perSecond || b.calls - a.calls);
  return card('Commands', 'totals since each node started', rows.length === 0
    ? empty('No commands yet', 'Connect any Redis client, and they appear here.')
    : table('Commands', rows, [
      ['Command', row => row.name.replace('|', ' ').toUpperCase(), 'mono'],
      ['Per second', row => old ? [rate(row.perSecond), bar(row.perSecond / (rows[0]?.perSecond ?? 0))] : '–', 'number'],
      ['Calls', row => number(row.calls), 'number'],
      ['Per call', row => row.calls > 0 ? duration(row.micros / row.calls / 1000) : '–', 'number wide'],
      ['Errors', row => number(row.failed), 'number wide'],
    ]));
}

/** @param {NodeLoad[]} nodes */
function hotKeys(nodes) {
  const rows = [...Map.groupBy(nodes.flatMap(node => node.hotKeys), row => `${row.database} ${row.key}`).values()]
    .map(parts => parts.reduce((a, b) => ({ ...a, perSecond: a.perSecond + b.perSecond })))
    .sort((a, b) => b.perSecond - a.perSecond).slice(0, 20);
  return card('Hot keys', 'sampled over the last seconds', rows.length === 0
    ? empty('No key stands out', 'Keys that get many reads or writes appear here.')
    : table('Hot keys', rows, [
      ['Key', keyLink, 'mono text'],
      ['Per second', row => [rate(row.perSecond), bar(row.perSecond / (rows[0]?.perSecond ?? 0))], 'number'],
    ]));
}

/** @param {AbortSignal} signal */
async function largeKeys(signal) {
  /** @type {{ keys: (Key & { type: string, bytes: number })[], complete: boolean }} */
  const { keys, complete } = await ask('load/large-keys', {}, { signal });
  return [
    !complete && notice('warn', 'Not every key was measured: a node did not answer, or ran out of time.'),
    keys.length === 0 ? empty('No keys', 'None was found that your user may read.') : table('Large keys', keys, [
      ['Key', keyLink, 'mono text'],
      ['Type', row => badge(row.type)],
      ['Size', row => [bytes(row.bytes), bar(row.bytes / (keys[0]?.bytes ?? 0))], 'number'],
    ]),
  ];
}

/** @param {NodeLoad[]} nodes */
function slowLog(nodes) {
  const rows = nodes.flatMap(({ node, slowLog }) => slowLog?.map(row => ({ ...row, node })) ?? [])
    .sort((a, b) => b.time.localeCompare(a.time)).slice(0, 50);
  return card('Slow log', 'newest first', !nodes[0]?.slowLog ? denied('SLOWLOG GET')
    : rows.length === 0 ? empty('Nothing was slow', 'The threshold is the setting `slowlog-log-slower-than`.')
      : table('Slow log', rows, [
        ['Time', row => moment(row.time)],
        ['Took', row => duration(row.micros / 1000), 'number'],
        ['Command', row => row.words.join(' '), 'mono text'],
        ['Client', row => row.client, 'wide'],
        ['Node', row => row.node, 'wide'],
      ]));
}

/** @param {NodeLoad[]} nodes */
function clients(nodes) {
  const rows = nodes.flatMap(({ node, clients }) => clients?.map(row => ({ ...row, node })) ?? []);
  const total = sum(nodes.map(node => node.connections));
  return card('Clients', [rows.length > 0 && rows.length < total && `the ${rows.length} most recently active of `, `${number(total)} open`],
    !nodes[0]?.clients ? denied('CLIENT LIST')
      : rows.length === 0 ? empty('Nobody is connected', 'The overview has the address of each node.')
        : table('Clients', rows, [
          ['Address', row => row.address],
          ['Name', row => row.name, 'mono wrap'],
          ['User', row => row.user],
          ['Last command', row => row.command.replace('|', ' ').toUpperCase(), 'mono'],
          ['Idle', row => age(row.idleSeconds), 'number'],
          ['Buffers', row => bytes(row.bytes), 'number'],
          ['Node', row => row.node],
        ]));
}
