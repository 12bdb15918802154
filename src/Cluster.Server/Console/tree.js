// Keys as a tree of their prefixes. It is built from a bounded scan, which the visitor can extend.
// The scan goes shard by shard, so an incomplete tree may lack a whole prefix that has a hash tag.
/** @import { KeyList, KeyRow } from './keys.js' */
/** @import { Query } from './api.js' */
/** @import { Content } from './dom.js' */
import { ask } from './api.js';
import { runCommands } from './command.js';
import { h, patch } from './dom.js';
import { age, bytes, counted, keyName, number, percent, sum } from './format.js';
import { button, empty, notice, problem, scroller } from './parts.js';

const [keysPerRequest, keysPerScan, requestsPerScan, keysMax, branchesMax] = [1000, 5000, 10, 100_000, 50];

/** @param {KeyRow[]} rows */
const sizeOf = rows => sum(rows.map(row => row.bytes ?? 0));

/** Largest first. A prefix of only one key is shown as that key. @param {KeyRow[]} rows @param {string} prefix @param {string} separator */
function branchesOf(rows, prefix, separator) {
  const groups = Map.groupBy(rows, row => {
    const end = row.key.indexOf(separator, prefix.length);
    return end < 0 ? row : row.key.slice(0, end + 1);
  });
  return [...groups].map(([start, keys]) => ({ start: keys.length > 1 ? String(start) : undefined, keys, size: sizeOf(keys) }))
    .sort((a, b) => b.size - a.size || b.keys.length - a.keys.length || a.keys[0]?.key.localeCompare(b.keys[0]?.key ?? '') || 0);
}

/** Of one key its time to live, and of several the share that expires. @param {KeyRow[]} rows */
export function expiryOf(rows) {
  if (rows.some(row => row.ttlMs === undefined)) return '–';
  const times = rows.flatMap(({ ttlMs = -1 }) => ttlMs < 0 ? [] : ttlMs);
  if (times.length === 0) return 'never';
  if (rows.length === 1) return age(sum(times) / 1000);
  return times.length === rows.length ? 'all' : percent(Math.min(99, Math.max(0.1, 100 * times.length / rows.length)));
}

export class KeyTree {
  /** By name, because a scan may return a key twice. @type {Map<string, KeyRow>} */
  #keys = new Map();
  /** @type {Set<string>} */
  #open = new Set();
  /** @type {string | null} */
  #cursor = '0';
  /** @type {string | undefined} */
  #chosen;
  /** Of the whole database, if the user may ask for that. @type {number | undefined} */
  #total;
  /** @type {unknown} */
  #failure;
  #tooLong = 0;
  #isScanning = false;
  element = h('div');

  /**
   * @param {Query & { db: string }} filter
   * @param {string} separator One character that no escape has.
   * @param {{ choose: (key: string) => void, narrow: (pattern: string) => void }} on
   * @param {AbortSignal} signal
   */
  constructor(filter, separator, on, signal) {
    this.filter = filter;
    this.separator = separator;
    this.on = on;
    this.signal = signal;
  }

  async scan() {
    if (this.#isScanning) return;
    const aim = Math.min(keysMax, this.#keys.size + keysPerScan);
    [this.#isScanning, this.#failure] = [true, undefined];
    try {
      for (let step = 0; step < requestsPerScan && this.#cursor !== null && this.#keys.size < aim; step++) {
        this.#draw();
        /** @type {KeyList} */
        const page = await ask('keys', { ...this.filter, cursor: this.#cursor, count: keysPerRequest }, { signal: this.signal });
        for (const row of page.keys) this.#keys.set(row.key, row);
        [this.#cursor, this.#tooLong] = [page.next, this.#tooLong + page.tooLong];
      }
      if (this.#cursor !== null && this.#total === undefined) {
        const [reply] = await runCommands(this.filter.db, ['DBSIZE']);
        if (reply?.type === 'integer') this.#total = Number(reply.text);
      }
    } catch (error) {
      this.#failure = error;
    }
    this.#isScanning = false;
    this.#draw();
  }

  /** Measures a key again, and keeps the rest of the scan. @param {string} key */
  async update(key) {
    if (!this.#keys.has(key)) return;
    try {
      /** @type {KeyList} */
      const { keys: [row] } = await ask('keys', { db: this.filter.db, key }, { signal: this.signal });
      if (row) this.#keys.set(key, row);
      else this.#keys.delete(key);
    } catch (error) {
      this.#failure = error;
    }
    this.#draw();
  }

  #draw() {
    const [rows, isWhole] = [[...this.#keys.values()], this.#cursor === null];
    const of = this.#total === undefined ? '' : ` The database has ${number(this.#total)}.`;
    patch(this.element,
      h('div', '', Boolean(this.#failure) && problem(this.#failure),
        this.#tooLong > 0 && notice('warn', `Not counted: ${counted(this.#tooLong, 'name')} of over 1 KiB.`)),
      rows.length === 0 ? empty(isWhole ? 'No keys' : 'No keys so far', 'A pattern must match the whole name. `*` stands for any text.')
        : scroller('Prefixes', h('div', { class: 'branch axis', 'aria-hidden': 'true' },
          ['Prefix', 'Keys', 'Size', 'Expiry'].map(title => h('span', '', title))), this.#level(rows, '')),
      h('footer', '',
        h('span', { class: 'muted', role: 'status' }, this.#isScanning ? `Scanning… ${number(rows.length)}`
          : isWhole ? `Complete: ${counted(rows.length, 'key')}.` : `Incomplete: these are the first ${counted(rows.length, 'key')}.${of}`),
        !isWhole && (rows.length < keysMax ? button('Scan more', () => this.scan()) : 'Choose a prefix to see more.')));
  }

  /** @param {KeyRow[]} rows @param {string} prefix @returns {Content} */
  #level(rows, prefix) {
    const branches = branchesOf(rows, prefix, this.separator);
    const rest = branches.slice(branchesMax).flatMap(({ keys }) => keys);
    /** @param {Content} name @param {KeyRow[]} keys */
    const cells = (name, keys) => [
      h('span', 'mono', name), h('span', '', number(keys.length)),
      h('span', '', keys.some(row => row.bytes === undefined) ? '–' : bytes(sizeOf(keys))), h('span', '', expiryOf(keys)),
    ];
    const narrow = prefix && this.#cursor !== null && h('li', '',
      button('Scan only this prefix', () => this.on.narrow(`${prefix.replace(/[*?[\]]/g, '\\$&')}*`), { class: 'narrow' }));
    return h('ul', 'tree', narrow, branches.slice(0, branchesMax).map(({ start, keys }) => {
      const [key, isOpen] = [keys[0]?.key ?? '', start !== undefined && this.#open.has(start)];
      if (start === undefined) {
        return h('li', '', button(cells(key.slice(prefix.length) || keyName(key), keys), () => this.#choose(key),
          { class: 'branch', 'aria-current': key === this.#chosen && 'true' }));
      }
      return h('li', '',
        button(cells(start.slice(prefix.length), keys), () => this.#toggle(start), { class: 'branch', 'aria-expanded': String(isOpen) }),
        isOpen && this.#level(keys, start));
    }), rest.length > 0 && h('li', 'branch muted', cells(`${number(branches.length - branchesMax)} smaller`, rest)));
  }

  /** @param {string} prefix */
  #toggle(prefix) {
    if (!this.#open.delete(prefix)) this.#open.add(prefix);
    this.#draw();
  }

  /** @param {string} key */
  #choose(key) {
    this.#chosen = key;
    this.#draw();
    this.on.choose(key);
  }
}
