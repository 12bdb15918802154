/** @import { Point, Sample } from './live.js' */
import { h, patch, svg } from './dom.js';
import { age, moment } from './format.js';

/** @typedef {(samples: Sample[]) => number | null} Measure Combines the nodes' samples of one moment. */

/** The stretches without a gap, as paths in a square of 100. @param {(number | null)[]} values @param {number} top */
function pathsOf(values, top) {
  let [line, area] = ['', ''];
  values.forEach((value, index) => {
    if (value === null) return;
    const [x, y] = [100 * index / (values.length - 1), 100 - 100 * value / top].map(part => part.toFixed(2));
    const [begins, ends] = [index - 1, index + 1].map(other => typeof values[other] !== 'number');
    line += begins ? `M${x},${y}h0` : `L${x},${y}`;
    area += `${begins ? `M${x},100` : ''}L${x},${y}${ends ? 'V100Z' : ''}`;
  });
  return [svg('path', { class: 'area', d: area }), svg('path', { class: 'line', d: line })];
}

/**
 * A figure with its recent past, drawn from zero. The pointer reads out an earlier moment.
 * @param {string} title
 * @param {Measure} measure
 * @param {(value: number) => string} format
 * @param {(samples: Sample[]) => string} note
 */
export function chart(title, measure, format, note) {
  const element = h('section', 'card chart');
  /** @type {Point[]} */
  let points = [];
  let step = 0;
  /** @type {number | undefined} */
  let pointer;

  function draw(next = points, stepSeconds = step) {
    [points, step] = [next, stepSeconds];
    const values = points.map(({ samples }) => samples.length > 0 ? measure(samples) : null);
    const peak = Math.max(0, ...values.map(value => value ?? 0));
    const index = Math.round((pointer ?? 1) * (points.length - 1));
    const [point, value] = [points[index], values[index]];
    const span = age((points.length - 1) * step);
    patch(element,
      h('h2', '', title),
      h('p', 'figure', typeof value === 'number' ? format(value) : '–'),
      h('p', 'muted', point?.samples.length ? note(point.samples) : 'no measurement'),
      svg('svg', { viewBox: '0 0 100 100', preserveAspectRatio: 'none', role: 'img', 'aria-label': `${title} in the last ${span}` },
        pathsOf(values, 1.15 * peak || 1),
        pointer !== undefined && svg('path', { class: 'cursor', d: `M${100 * index / (points.length - 1)},0V100` })),
      h('p', 'axis', h('span', '', point && pointer !== undefined ? moment(point.at) : `last ${span}`),
        h('span', '', peak > 0 && `peak ${format(peak)}`)));
  }

  element.onpointermove = element.onpointerleave = event => {
    const box = event.type === 'pointermove' ? element.querySelector('svg')?.getBoundingClientRect() : undefined;
    pointer = box && event.clientY >= box.top ? Math.min(1, Math.max(0, (event.clientX - box.left) / box.width)) : undefined;
    draw();
  };
  return { element, draw };
}
