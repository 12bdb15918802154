import { h, svg } from './dom.js';
import { age, bytes, counted, moment, number, sum } from './format.js';
import { empty, facts, notice, table } from './parts.js';

/**
 * Times are µs since 1970.
 * @typedef {{ bytes: number, windows: { from: number, through: number }[], chains: { snapshot?: string, fromTime: number }[],
 *   missing: { shard: number, first: number, last: number, reason?: string }[], olderGenerations?: number[] }} Points
 */

/** What the archive can restore, with its snapshots and holes. @param {Points} points @param {number[]} changes Times to mark. */
export function timeline({ windows, chains, missing, olderGenerations, bytes: size }, changes) {
  const holes = missing.length > 0 && table('Holes', missing, [
    ['Hole in shard', hole => hole.shard < 0 ? 'meta' : hole.shard],
    ['Records', hole => `${number(hole.first)} to ${number(hole.last)}`],
    ['Cause', hole => hole.reason ?? 'objects are missing', 'wrap'],
  ]);
  const [first, last] = [windows[0], windows.at(-1)];
  if (!first || !last) return [empty('No moment can be restored yet', 'A new archive needs a few seconds for its first uploads.'), holes];
  const snapshots = chains.filter(chain => chain.snapshot).map(chain => chain.fromTime);
  const span = Math.max(last.through, first.from + 1, ...changes, ...snapshots) - first.from;
  /** @param {number} micros */
  const percent = micros => `${Math.max(0, 100 * micros / span).toFixed(1)}%`;
  /** @param {string} kind @param {number} from @param {number} through */
  const stretch = (kind, from, through) =>
    svg('rect', { class: kind, x: percent(from - first.from), width: percent(Math.max(through - from, span / 300)), y: 20, height: 20 },
      svg('title', {}, `${moment(from / 1000)} to ${moment(through / 1000)}`));
  /** @param {string} kind @param {number[]} times @param {number} y */
  const pins = (kind, times, y) => [...new Map(times.map(time => [percent(time - first.from), time]))].map(([x, time]) =>
    svg('g', { class: kind }, svg('title', {}, moment(time / 1000)), svg('line', { x1: x, x2: x, y1: y, y2: y < 30 ? 20 : 40 }),
      svg('circle', { cx: x, cy: y, r: 4 })));
  const legend = { window: 'Restorable', hole: 'Hole', snapshot: 'Snapshot', ...changes.length > 0 && { change: 'Change' } };
  return [
    facts([
      ['Restorable', age(sum(windows.map(({ from, through }) => through - from)) / 1e6)], ['Newest moment', moment(last.through / 1000)],
      ['Shard snapshots', number(snapshots.length)], ['Holes', missing.length || 'none'], ['Size', bytes(size)],
    ]),
    h('div', 'timeline',
      svg('svg', { role: 'img', 'aria-label': `Time line with ${counted(windows.length, 'restorable period')}` },
        svg('rect', { class: 'track', width: '100%', y: 20, height: 20 }),
        windows.map(({ from, through }) => stretch('window', from, through)),
        windows.slice(1).map(({ from }, index) => stretch('hole', windows[index]?.through ?? from, from)),
        pins('snapshot', snapshots, 8), pins('change', changes, 52)),
      h('p', 'axis', [0, 0.5, 1].map(share => h('span', '', moment((first.from + share * span) / 1000)))),
      h('p', 'aside', Object.entries(legend).map(([kind, label]) => h('span', 'legend', h('i', kind), label)))),
    holes,
    Boolean(olderGenerations?.length) && notice('warn', 'The history before the last unsafe recovery is open only to the command line.'),
  ];
}
