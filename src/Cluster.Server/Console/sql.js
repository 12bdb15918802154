// Runs one SQL statement on a SQLite database, through the route that libSQL's clients use.
// Each page runs the query again with an offset. So writes can shift its rows, and only a sort by something unique orders them stably.
/** @import { Change, Effect } from './changes.js' */
/** @import { Content } from './dom.js' */
/** @import { Page } from './parts.js' */
/** @import { Database } from './stores.js' */
import { ask } from './api.js';
import { hex } from './bytes.js';
import { confirmChange, effectParts } from './changes.js';
import { h } from './dom.js';
import { counted, number } from './format.js';
import { live } from './live.js';
import { Outlet, badge, button, card, empty, field, form, notice, pager, remember, scroller, select, table } from './parts.js';
import { createButton, listDatabases } from './stores.js';

/** @typedef {{ type: string, value?: string | number, base64?: string }} Cell An integer's value is text, so it keeps all digits. */
/** @typedef {{ cols: { name: string }[], rows: Cell[][], is_readonly: boolean }} Result */

const [rowsMax, charactersMax] = [100, 1000];
const quotedOrComment = /'[^']*'|"[^"]*"|`[^`]*`|\[[^\]]*]|--.*|\/\*[^]*?(?:\*\/|$)/g;
const tables = "SELECT name, type FROM sqlite_schema WHERE type IN ('table', 'view') AND name NOT GLOB 'sqlite_*' ORDER BY 1 LIMIT 1000";

/** With spaces for comments and quoted text. @param {string} sql */
const bareOf = sql => sql.replace(quotedOrComment, found => ' '.repeat(found.length));

/**
 * Each request has a connection of its own. So it refuses a statement whose effect would end with that connection.
 * @param {string} database
 * @param {object} order A request of Hrana.
 * @param {AbortSignal} [signal]
 */
async function call(database, order, signal) {
  const requests = [order, { type: 'get_autocommit' }];
  const body = { requests: [...requests, { type: 'close' }] };
  const { results: [first, state] } = await ask(`sqlite/${database}/v3/pipeline`, {}, { method: 'POST', body, signal });
  if (first.error?.code === 'SQL_MANY_STATEMENTS') throw new Error('The console runs one statement at a time. Remove the others.');
  if (first.error) throw new Error(first.error.message);
  if (state.response?.is_autocommit === false)
    throw new Error('No transaction is open: the console commits each statement by itself. Use a client for a transaction.');
  if (first.response.result.is_transient)
    throw new Error('This has no effect: each statement gets a new connection. Use a client for settings and temporary objects.');
  return first.response.result;
}

/** @param {string} database @param {string} sql @param {AbortSignal} signal @returns {Promise<Result>} */
const execute = (database, sql, signal) => call(database, { type: 'execute', stmt: { sql } }, signal);

/** Without a limit it is a dry run. @param {string} database @param {string} sql @param {Effect} [limit] @returns {Promise<Change>} */
const change = (database, sql, limit) => call(database, { type: 'change', stmt: { sql }, limit });

/** @param {Cell | undefined} cell @returns {Content} */
function cellOf(cell) {
  if (!cell || cell.type === 'null') return h('span', 'badge null', 'NULL');
  // Text that is not UTF-8 has its bytes too. The slice is a little more than what is shown.
  const start = cell.base64 === undefined ? undefined : atob(cell.base64.slice(0, charactersMax));
  const text = start !== undefined ? `x'${Array.from(start, byte => hex(byte.charCodeAt(0))).join('')}'`
    : cell.type === 'float' && /^-?\d+$/.test(String(cell.value)) ? `${cell.value}.0` : String(cell.value);
  return [text.slice(0, charactersMax), text.length > charactersMax && badge('cut')];
}

/** @param {Result['cols']} cols @param {Cell[][]} rows */
const rowsOf = (cols, rows) => rows.length === 0 ? empty('No rows', 'The statement has run.')
  : table('Rows', rows.slice(0, rowsMax), cols.map(/** @returns {[string, (row: Cell[]) => Content, string]} */ ({ name }, index) =>
    [name, row => cellOf(row[index]), 'mono cell']));

/** @param {Result} result */
const cutRows = ({ cols, rows }) =>
  [rows.length > rowsMax && notice('warn', `Only the first ${rowsMax} of ${number(rows.length)} rows are shown.`), rowsOf(cols, rows)];

/** @param {Result} result */
const wholeResult = result => card('Result', counted(result.rows.length, 'row'), cutRows(result));

/** @param {Database[]} databases @param {string[]} writable @param {URLSearchParams} parameters @param {AbortSignal} left */
function workbench(databases, writable, parameters, left) {
  const database = select(databases.map(({ name }) => name), parameters.get('database'));
  const serves = () => live.serves(databases[database.selectedIndex]?.shard ?? -1);
  const outage = () => notice('bad', `${database.value} is unavailable: its shard has no leader.`);
  const editor = h('textarea', { class: 'mono', rows: 1, placeholder: 'SELECT * FROM notes', autocapitalize: 'off', spellcheck: 'false' });
  const hint = () => card('Result', '', empty('Run a statement', 'Ctrl+Enter runs it. A statement that writes first shows its effect.'));
  const [schema, result] = [new Outlet(left), new Outlet(left, hint())];

  function listTables() {
    if (!serves()) return schema.show(outage());
    schema.load(async signal => {
      const { rows } = await execute(database.value, tables, signal);
      if (rows.length === 0) return empty('No tables', '`CREATE TABLE` adds one.');
      return scroller('Tables', h('ul', 'choices', rows.map(([name, type]) =>
        h('li', '', button([h('span', 'mono', name?.value), type?.value === 'view' && badge('view')], () => {
          editor.value = `SELECT * FROM "${String(name?.value).replaceAll('"', '""')}"`;
          run();
        })))));
    });
  }

  /** @param {string} name @param {string} query @param {Result['cols']} cols @param {number[]} trail @param {AbortSignal} signal */
  async function page(name, query, cols, trail, signal) {
    const offset = trail.at(-1) ?? 0;
    const { rows } = await execute(name, `SELECT * FROM (${query}\n) LIMIT ${rowsMax + 1} OFFSET ${offset}`, signal);
    const end = offset + Math.min(rowsMax, rows.length);
    const pages = pager(trail, rows.length > rowsMax ? end : null, next => result.load(signal => page(name, query, cols, next, signal)));
    return card('Result', pages ? `rows ${number(offset + 1)} to ${number(end)}` : counted(end, 'row'), rowsOf(cols, rows), pages);
  }

  /** @param {string} name @param {string} sql */
  async function write(name, sql) {
    if (!writable.includes(name)) throw new Error(`Your user may only read ${name}.`);
    const { effect } = await change(name, sql);
    return () => confirmChange(name, sql, effect, limit => change(name, sql, limit), (done, rows) => {
      result.show(card('Result', 'committed', h('div', 'effect', effectParts(done)), rows.cols.length > 0 && cutRows(rows)));
      listTables();
    });
  }

  function run() {
    const [name, sql] = [database.value, editor.value];
    if (!sql.trim()) return;
    if (!serves()) return result.show(outage());
    result.load(async signal => {
      /** @type {Result} */
      const { cols, is_readonly: onlyReads } = await call(name, { type: 'describe', sql }, signal);
      if (!onlyReads) {
        const confirm = await write(name, sql);
        if (!signal.aborted) confirm();
        return hint();
      }
      const bare = bareOf(sql);
      return /^\s*(select|with|values)\b/i.test(bare) && !/;\s*[^\s;]/.test(bare)
        ? page(name, sql.slice(0, `${bare};`.indexOf(';')), cols, [], signal)
        : wholeResult(await execute(name, sql, signal));
    }, 'Running…');
  }

  editor.onkeydown = event => {
    if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) run();
  };
  database.onchange = () => {
    remember('sql', { database: database.value });
    result.show(hint());
    listTables();
  };
  let served = serves();
  live.watch(left, () => {
    if (served !== serves()) listTables();
    served = serves();
  });
  listTables();
  return h('div', 'stack', form('Run', run, field('Database', database), field('Statement', editor)),
    h('div', 'split lead-list', card('Tables', '', schema.element), result.element));
}

/** @type {Page} */
export const sqlPage = (parameters, left) => {
  const outlet = new Outlet(left);
  function show() {
    outlet.load(async signal => {
      const { databases, readable, writable } = await listDatabases(signal);
      return readable.length > 0 ? workbench(databases.filter(({ name }) => readable.includes(name)), writable, parameters, left)
        : card('SQL', createButton(show), empty('No SQLite databases', 'There is none that your user may read.'));
    });
  }
  show();
  return outlet.element;
};
