// The charts of load, over a period of the visitor's choice.
/** @import { Measure } from './chart.js' */
/** @import { Sample } from './live.js' */
import { ask } from './api.js';
import { chart } from './chart.js';
import { h, patch } from './dom.js';
import { bytes, counted, duration, percent, rate, sum } from './format.js';
import { History, live } from './live.js';
import { problem, switcher } from './parts.js';

const refreshMillis = 30_000;
const periods = new Map([['5 minutes', live.recent], ['1 hour', new History(3600, 30)], ['1 day', new History(86_400, 300)]]);
let chosen = '5 minutes';

/** @param {keyof Sample} name @returns {Measure} */
const total = name => samples => sum(samples.map(sample => sample[name] ?? 0));

/** @param {keyof Sample} name @returns {Measure} */
const worst = name => samples => {
  const values = samples.flatMap(sample => sample[name] ?? []);
  return values.length > 0 ? Math.max(...values) : null;
};

/** @param {string | undefined} node */
function chartsOf(node) {
  const usages = () => live.overview?.nodes.filter(({ name }) => !node || name === node).flatMap(({ usage }) => usage ?? []) ?? [];
  /** @param {number[]} sizes */
  const least = sizes => sizes.length > 0 ? bytes(Math.min(...sizes)) : '?';
  /** @param {string} adjective */
  const of = adjective => node ? '' : `${adjective} node · `;
  return [
    chart('Throughput', total('commandsPerSecond'), rate, () => 'commands a second'),
    chart('Latency, p99', worst('p99Ms'), duration, samples => {
      const median = worst('medianMs')(samples);
      return median ? `${of('slowest')}median\u00a0${duration(median)}` : 'no commands';
    }),
    chart('Processor', worst('processorPercent'), percent, () => {
      const cores = usages()[0]?.cores;
      return !node ? 'busiest node' : cores ? `of ${counted(cores, 'core')}` : 'not reported';
    }),
    chart('Memory', worst('memoryBytes'), bytes, () => `${of('fullest')}limit\u00a0${least(usages().map(one => one.memoryLimitBytes))}`),
    chart('Disk', worst('diskBytes'), bytes, () => `${of('fullest')}${least(usages().flatMap(one => one.diskFreeBytes ?? []))}\u00a0free`),
  ];
}

/** @param {AbortSignal} signal @param {string} [node] Without it, the charts show the whole cluster. */
export function loadCharts(signal, node) {
  const [charts, choice] = [chartsOf(node), h('div', 'period')];
  let askedAt = 0;
  /** @type {unknown} */
  let failure;

  /** @param {History} history */
  async function refresh(history) {
    const now = askedAt = Date.now();
    try {
      history.add(await ask('overview', { seconds: history.seconds + history.step, step: history.step }, { signal }), now);
      failure = undefined;
    } catch (error) {
      failure = error;
    }
    if (!signal.aborted) draw();
  }

  function draw() {
    const history = periods.get(chosen) ?? live.recent;
    if (history !== live.recent && !live.error && Date.now() - askedAt > refreshMillis) void refresh(history);
    patch(choice, switcher('Period', [...periods.keys()], chosen, period => {
      [chosen, askedAt, failure] = [period, 0, undefined];
      draw();
    }), Boolean(failure) && problem(failure));
    // The last point is the figure that a chart shows, so it is the present in every period.
    const points = [...history.points(live.at, node).slice(0, -1), ...live.recent.points(live.at, node).slice(-1)];
    for (const one of charts) one.draw(points, history.step);
  }

  live.watch(signal, draw);
  return h('div', 'stack history', choice, h('div', 'charts live', charts.map(({ element }) => element)));
}
