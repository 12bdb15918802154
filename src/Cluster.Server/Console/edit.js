// Changes to a key. Each one keeps the key's expiry, and is written only if what it replaces is still there.
// Deleting the whole key has no such check.
/** @import { Content } from './dom.js' */
/** @import { Value } from './value.js' */
import { ApiError, ask } from './api.js';
import { encoded, plainText, quoted, unescaped, word } from './bytes.js';
import { firstOf, runCommands } from './command.js';
import { h } from './dom.js';
import { age, keyName } from './format.js';
import { compact, formatted, isJson } from './json.js';
import { live } from './live.js';
import { button, confirmAction, field, notice, prose } from './parts.js';
import { allowedActions } from './rights.js';
import { columns, jsonType, valueFacts } from './value.js';

/** @typedef {[command: string, reply: string | null]} Check */

const conflict = 'Nothing was written, because the key has changed since you opened it. Copy your text, and open the key again.';

/** The node cuts longer elements in a list of them. */
const elementBytesMax = 1024;

/** A field for any bytes. Its `word` is their form in a command. @param {string} label @param {string} escaped */
function bytesField(label, escaped = '') {
  const text = plainText(escaped);
  const area = h('textarea', { class: 'mono', rows: 1, autofocus: true, autocapitalize: 'off', spellcheck: 'false' });
  area.value = text ?? escaped;
  /** @param {string} name @param {(text: string) => string} change */
  const layout = (name, change) => button(name, () => area.value = change(area.value));
  const help = text === null
    ? h('p', 'muted', prose('This is no plain text, so it has the escapes `\\\\`, `\\n`, `\\r`, `\\t` and `\\xff`.'))
    : isJson(text) && h('div', 'aside', layout('Format JSON', formatted), layout('Compact JSON', compact));
  return { parts: [field(label, area), help], word: () => word(text === null ? unescaped(area.value) : encoded(area.value)) };
}

export class KeyEditor {
  /** @param {{ db: string, key: string }} place @param {Value} value @param {() => void} changed It is also called after a conflict. */
  constructor({ db, key }, value, changed) {
    this.db = db;
    this.name = key;
    this.key = quoted(key);
    this.value = value;
    this.changed = changed;
  }

  /** Those of `edit`, `add`, `remove`, `expire` and `delete` whose commands the user may run on this key. */
  allowed() {
    const { key, value: { type } } = this;
    const guard = [`WATCH ${key}`, 'MULTI', 'EXEC'];
    /** @type {Record<string, [edit: string, add?: string, remove?: string]>} */
    const writes = {
      'hash': [`HSETEX ${key} KEEPTTL FIELDS 1 a b`, `HSETNX ${key} a b`, `HDEL ${key} a`],
      'list': [`LSET ${key} 0 a`, `RPUSH ${key} a`, `LREM ${key} 1 a`],
      'set': [`SADD ${key} a`, `SADD ${key} a`, `SREM ${key} a`],
      'zset': [`ZADD ${key} 1 a`, `ZADD ${key} 1 a`, `ZREM ${key} a`],
      'ReJSON-RL': [`JSON.SET ${key} $ 1`],
    };
    const [edit, add, remove] = writes[type] ?? [];
    return allowedActions(this.db, {
      edit: edit ? [...guard, edit] : [`SET ${key} a IFEQ b KEEPTTL`],
      ...add && remove && { add: [...guard, add], remove: [...guard, remove] },
      expire: [`EXPIRE ${key} 1`],
      delete: [`DEL ${key}`],
    });
  }

  /** @param {string} old The whole value. */
  editString(old) {
    const next = bytesField('Value', old);
    this.#confirm('Edit the value', next.parts, async () => {
      if (this.value.type === jsonType) await this.#guarded([[`JSON.GET ${this.key}`, old]], [`JSON.SET ${this.key} $ ${next.word()}`]);
      else if ((await this.#run([`SET ${this.key} ${next.word()} IFEQ ${quoted(old)} KEEPTTL`]))?.type === 'nil')
        throw new Error(conflict);
    });
  }

  add() {
    const { key, value: { type } } = this;
    const fields = (type === 'list' ? ['Element'] : columns[type] ?? []).map(title => bytesField(title));
    this.#confirm(type === 'list' ? 'Append an element' : 'Add an element', fields.flatMap(one => one.parts), async () => {
      const [first, second] = fields.map(one => one.word());
      const reply = await this.#guarded([], [type === 'hash' ? `HSETNX ${key} ${first} ${second}`
        : type === 'zset' ? `ZADD ${key} NX ${second} ${first}` : `${type === 'set' ? 'SADD' : 'RPUSH'} ${key} ${first}`]);
      if (reply?.text === '0') throw new Error('Nothing was written, because it exists already.');
    });
  }

  /** @param {string[]} row */
  async editElement([name = '', shown = '']) {
    const { key, value: { type } } = this;
    const title = type === 'set' ? 'Edit a member' : `Edit ${columns[type]?.[0]?.toLowerCase()} ${name.slice(0, 80)}`;
    const [read, at] = [this.#readOf(name), quoted(name)];
    const old = await this.#whole(name, type === 'set' ? name : shown).catch(error => error);
    if (old instanceof Error) return confirmAction({ title, preview: notice('warn', old.message) });
    const next = bytesField(columns[type]?.at(-1) ?? '', old);
    this.#confirm(title, next.parts, () => {
      if (type === 'hash') return this.#guarded([[read, old]], [`HSETEX ${key} KEEPTTL FIELDS 1 ${at} ${next.word()}`]);
      if (type === 'list') return this.#guarded([[read, old]], [`LSET ${key} ${at} ${next.word()}`]);
      if (type === 'zset') return this.#guarded([[read, old]], [`ZADD ${key} ${next.word()} ${at}`]);
      // Removing first could empty the set, which would end the key and its expiry.
      return this.#guarded([[read, '1']], [`SADD ${key} ${next.word()}`, ...next.word() === at ? [] : [`SREM ${key} ${at}`]]);
    });
  }

  /** @param {string[]} row */
  async removeElement([name = '', shown = '']) {
    const { key, value: { type, length } } = this;
    const title = 'Remove this element?';
    const old = await this.#whole(name, type === 'set' ? '1' : shown).catch(error => error);
    if (old instanceof Error) return confirmAction({ title, preview: notice('warn', old.message) });
    // No command removes by index, and other elements may have the same value.
    const mark = word(crypto.getRandomValues(new Uint8Array(16)));
    const commands = type === 'list' ? [`LSET ${key} ${name} ${mark}`, `LREM ${key} 1 ${mark}`]
      : [`${{ hash: 'HDEL', set: 'SREM', zset: 'ZREM' }[type]} ${key} ${quoted(name)}`];
    const warning = length === 1 && notice('warn', 'It is the last one, so the key is deleted too.');
    this.#confirm(title, [h('p', 'mono', name, shown && `: ${old}`), warning],
      () => this.#guarded([[this.#readOf(name), old]], commands), 'Remove');
  }

  changeExpiry() {
    const { ttlMs } = this.value;
    const seconds = h('input', { type: 'number', min: 1, required: true, autofocus: true, value: ttlMs ? Math.ceil(ttlMs / 1000) : '' });
    const never = h('input', { type: 'checkbox' });
    never.onchange = () => seconds.disabled = never.checked;
    this.#confirm('Change the expiry', [
      h('p', '', ttlMs === null ? 'The key does not expire.' : `The key had ${age(ttlMs / 1000)} left when you opened it.`),
      field('Seconds from now', seconds), h('label', 'check', never, 'Never expire'),
    ], async () => {
      if (!seconds.checkValidity()) throw new Error('Enter a whole number of seconds, at least 1.');
      const reply = await this.#run([never.checked ? `PERSIST ${this.key}` : `EXPIRE ${this.key} ${seconds.valueAsNumber}`]);
      if (reply?.text === '0') throw new Error(`Nothing was written: the key is gone${never.checked ? ', or has no expiry' : ''}.`);
    });
  }

  remove() {
    confirmAction({
      title: `Delete this key of database ${this.db}?`,
      preview: [
        h('p', 'mono', keyName(this.name)), valueFacts(this.value),
        !live.overview?.archives && notice('warn', 'There is no archive to bring it back from.'),
      ],
      verb: 'Delete',
      isDangerous: true,
      run: async () => {
        const reply = await this.#run([`DEL ${this.key}`]).finally(this.changed);
        return reply?.text === '0' ? 'The key was gone already.' : 'The key is deleted.';
      },
    });
  }

  /** The command that reads an element. @param {string} name */
  #readOf(name) {
    return `${{ hash: 'HGET', list: 'LINDEX', set: 'SISMEMBER', zset: 'ZSCORE' }[this.value.type]} ${this.key} ${quoted(name)}`;
  }

  /**
   * The page may show only the start and the length of an element, which another can share. So a dialog must show what this returns.
   * @param {string} name
   * @param {string} shown
   */
  async #whole(name, shown) {
    if (unescaped(name).length > elementBytesMax) throw new Error('The console changes no field or member whose name exceeds 1 KiB.');
    if (unescaped(shown).length <= elementBytesMax) return shown;
    const reply = await this.#run([this.#readOf(name)]);
    if (reply?.omitted) throw new Error('The console changes no element of over 16 KiB.');
    const bytes = unescaped(reply?.text ?? '');
    const cut = Uint8Array.of(...bytes.subarray(0, elementBytesMax), ...encoded(`… (${bytes.length - elementBytesMax} more bytes)`));
    if (reply?.text === undefined || word(cut) !== quoted(shown)) throw new Error('The element has changed. Open the key again.');
    return reply.text;
  }

  /** @param {string} title @param {Content} preview @param {() => Promise<unknown>} write */
  #confirm(title, preview, write, verb = 'Save') {
    const isDangerous = verb !== 'Save';
    const run = () => write().finally(this.changed).then(() => isDangerous ? 'It is removed.' : 'It is saved.');
    confirmAction({ title, preview, verb, isDangerous, run });
  }

  /** Returns the first reply. @param {string[]} commands */
  async #run(commands) {
    return firstOf(await runCommands(this.db, commands));
  }

  /**
   * The check of the type keeps a key that has expired from coming back without an expiry.
   * @param {Check[]} checks
   * @param {string[]} commands
   */
  async #guarded(checks, commands) {
    const expect = [[`TYPE ${this.key}`, this.value.type], ...checks].map(([command, reply]) => ({ command, reply }));
    try {
      const { replies } = await ask('commands', { db: this.db }, { method: 'POST', body: { commands, watch: this.name, expect } });
      return firstOf(replies);
    } catch (error) {
      throw error instanceof ApiError && error.status === 409 ? new Error(conflict) : error;
    }
  }
}
