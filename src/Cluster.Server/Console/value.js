/** @import { Content } from './dom.js' */
import { h } from './dom.js';
import { age, bytes, number, readable } from './format.js';
import { facts, scroller, table } from './parts.js';

/** @typedef {{ type: string, ttlMs: number | null, length: number, rows: string[][], next: string | null }} Value */

/** @type {Record<string, string[]>} */
const columns = {
  hash: ['Field', 'Value'], list: ['Index', 'Element'], set: ['Member'], zset: ['Member', 'Score'], stream: ['ID', 'Fields'],
};

export const types = ['string', ...Object.keys(columns)];

/** @param {Value} value */
export const valueFacts = ({ type, length, ttlMs }) => facts([
  ['Type', type], type === 'string' ? ['Size', bytes(length)] : ['Elements', number(length)],
  ['Time to live', ttlMs === null ? 'no limit' : age(ttlMs / 1000)],
]);

/** One part of a key's value, of now or of the past. @param {Value} value */
export const valuePart = ({ type, rows }) => type === 'string'
  ? scroller('Value', h('pre', '', readable(rows[0]?.[0] ?? '')))
  : table('Value', rows, (columns[type] ?? []).map(/** @returns {[string, (row: string[]) => Content, string]} */ (title, index) =>
    [title, row => readable(row[index] ?? ''), 'mono wrap']));
