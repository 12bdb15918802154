// A SQL statement that writes. The node runs it once without a commit to count its rows, and commits it only within those counts.
/** @import { Content } from './dom.js' */
/** @import { Result } from './sql.js' */
import { h } from './dom.js';
import { capital, counted, number } from './format.js';
import { confirmAction, scroller, table } from './parts.js';

/**
 * @typedef {{ name: string, inserted: number, updated: number, deleted: number }} TableEffect
 * @typedef {{ action: 'create' | 'alter' | 'drop', type: string, name: string, rows?: number }} SchemaEffect
 * @typedef {{ tables: TableEffect[], schema: SchemaEffect[] }} Effect
 * @typedef {{ effect: Effect, result?: Result }} Change It has a result only if it is committed.
 */

/** @param {SchemaEffect} change */
const schemaLine = ({ action, type, name, rows }) =>
  h('li', '', `${capital(action)} the ${type} `, h('span', 'mono', name), rows !== undefined && ` with ${counted(rows, 'row')}`);

/** @param {Effect} effect @returns {Content} */
export const effectParts = ({ tables, schema }) => [
  schema.length > 0 && scroller('Schema', h('ul', 'plan', schema.map(schemaLine))),
  tables.length > 0 && table('Rows of each table', tables, [
    ['Table', row => row.name, 'mono wrap'], ['Inserted', row => number(row.inserted), 'number'],
    ['Updated', row => number(row.updated), 'number'], ['Deleted', row => number(row.deleted), 'number'],
  ]),
  schema.length + tables.length === 0 && h('p', 'muted remark', 'No row and no table changes. A value such as user_version may.'),
];

/**
 * @param {string} database
 * @param {string} sql
 * @param {Effect} effect Of its dry run.
 * @param {(limit: Effect) => Promise<Change>} commit
 * @param {(effect: Effect, result: Result) => void} committed
 */
export function confirmChange(database, sql, effect, commit, committed) {
  const shown = h('div', 'stack', effectParts(effect));
  let limit = effect;
  confirmAction({
    title: `Change ${database}?`,
    preview: [
      scroller('Statement', h('pre', '', sql)), h('p', '', 'With its cascades and triggers, it does this to the tables and no more:'),
      shown,
    ],
    verb: 'Run',
    isDangerous: true,
    async run() {
      const change = await commit(limit);
      if (!change.result) {
        limit = change.effect;
        shown.replaceChildren(h('div', 'stack', effectParts(limit)));
        throw new Error('Nothing was changed, because it would now do more. The figures above are the new ones.');
      }
      committed(change.effect, change.result);
      return 'It is committed.';
    },
  });
}
