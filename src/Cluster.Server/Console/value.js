/** @import { Content } from './dom.js' */
import { plainText } from './bytes.js';
import { fill, h, patch } from './dom.js';
import { age, bytes, number, readable } from './format.js';
import { formatted, isJson } from './json.js';
import { facts, scroller, switcher, table } from './parts.js';

/** @typedef {{ type: string, ttlMs: number | null, length: number, rows: string[][], next: string | null }} Value */

/** @type {Record<string, string[]>} */
export const columns = {
  hash: ['Field', 'Value'], list: ['Index', 'Element'], set: ['Member'], zset: ['Member', 'Score'], stream: ['ID', 'Fields'],
};

export const jsonType = 'ReJSON-RL';

export const types = ['string', ...Object.keys(columns), jsonType];

/** Whether a value of that type is shown as one text. @param {string} type */
export const isText = type => type === 'string' || type === jsonType;

/** @param {Value} value */
export const valueFacts = ({ type, length, ttlMs }) => facts([
  ['Type', type], isText(type) ? ['Size', bytes(length)] : ['Elements', number(length)],
  ['Time to live', ttlMs === null ? 'no limit' : age(ttlMs / 1000)],
]);

/**
 * One part of a key's value, of now or of the past.
 * @param {Value} value
 * @param {(row: string[]) => Content} [actions] For each element.
 */
export function valuePart({ type, rows }, actions) {
  /** @param {string} escaped */
  const textOf = escaped => plainText(escaped) ?? readable(escaped);
  const hasJson = rows.flat().some(cell => isJson(plainText(cell) ?? ''));
  const [layouts, body] = [h('div', 'layouts'), h('div', 'value')];

  /** @param {string} layout */
  function show(layout) {
    /** @param {string} escaped */
    const cell = (escaped = '') => layout === 'Formatted' && plainText(escaped) !== null ? formatted(textOf(escaped)) : textOf(escaped);
    /** @type {[string, (row: string[]) => Content, string][]} */
    const cells = (columns[type] ?? []).map((title, index) => [title, row => cell(row[index]), 'mono wrap']);
    if (actions) cells.push(['Actions', actions, 'actions']);
    patch(layouts, switcher('JSON', ['Formatted', 'As stored'], layout, show));
    fill(body, isText(type) ? scroller('Value', h('pre', '', cell(rows[0]?.[0]))) : table('Value', rows, cells));
  }

  show('Formatted');
  return [hasJson && layouts, body];
}
