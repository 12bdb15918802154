/** @import { Content } from './dom.js' */
/** @import { Page } from './parts.js' */
import { ask } from './api.js';
import { h } from './dom.js';
import { effectPart, effectsOf } from './effects.js';
import { counted, number, readable } from './format.js';
import { FinalError, Outlet, card, confirmAction, databases, empty, field, form, problem, scroller } from './parts.js';
import { selectable } from './rights.js';

/** @typedef {{ type: string, text?: string, items?: Reply[], omitted?: number }} Reply */

/** @param {string} db @param {string[]} commands */
export async function runCommands(db, commands) {
  /** @type {{ replies: Reply[] }} */
  const { replies } = await ask('commands', { db }, { method: 'POST', body: { commands } });
  return replies;
}

/** @param {Reply[]} replies */
export function firstOf(replies) {
  const failed = replies.find(({ type }) => type === 'error');
  if (failed) throw new Error(failed.text);
  return replies[0];
}

/** @param {Reply} reply @returns {string} */
function textOf({ type, text = '', items, omitted }) {
  if (type === 'string') return `"${readable(text)}"${omitted ? `\n… and ${counted(omitted, 'more byte')}` : ''}`;
  if (!items) return type === 'status' ? text : `(${type}) ${text}`;
  const width = String(items.length).length + 2;
  const lines = items.map((item, index) => `${index + 1}) `.padStart(width) + textOf(item).replaceAll('\n', '\n'.padEnd(width + 1)));
  return [...lines, ...omitted ? [`… and ${number(omitted)} more`] : []].join('\n') || '(empty array)';
}

/** @type {Page} */
export function commandPage(parameters, signal) {
  const database = databases(parameters, selectable);
  const editor = h('textarea', { class: 'mono', rows: 1, placeholder: 'SET greeting "hello"', autocapitalize: 'off', spellcheck: 'false' });
  const hint = empty('Run a command as your user', 'Shift+Enter adds a line, such as for `MULTI` and `EXEC`. ↑ recalls earlier commands.');
  const log = h('div', { class: 'stack', role: 'log' }, hint);
  /** @type {string[]} */
  const earlier = [];
  let recalled = 0;

  /** @param {string} db @param {string[]} lines @param {Content} outcome */
  function note(db, lines, outcome) {
    hint.remove();
    log.prepend(card(h('span', 'mono', lines.join(' ⏎ ')), `database ${db}`, outcome));
    log.children[20]?.remove();
  }

  /** @param {string} db @param {string[]} lines */
  function run(db, lines) {
    const replies = runCommands(db, lines);
    note(db, lines, new Outlet(signal).load(async () =>
      scroller('Reply', (await replies).map(reply => h('pre', reply.type === 'error' ? 'bad' : '', textOf(reply)))), 'Running…'));
    return replies;
  }

  async function submit() {
    const [db, lines] = [database.value, editor.value.split('\n').map(line => line.trim()).filter(Boolean)];
    if (lines.length === 0) return;
    [recalled, editor.value] = [earlier.push(editor.value), ''];
    const effects = await effectsOf(db, lines).catch(error => note(db, lines, problem(error)));
    if (!effects || signal.aborted) return;
    if (effects.length === 0) return void run(db, lines);
    const preview = effects.map(effect => h('div', 'stack', h('pre', '', lines[effect.index]), effectPart(effect)));
    confirmAction(effects.some(effect => effect.refusal) ? { title: 'Nothing is run', preview } : {
      title: 'This changes the cluster. Run it?',
      preview,
      verb: 'Run',
      isDangerous: true,
      async run() {
        const failed = (await run(db, lines)).find(({ type }) => type === 'error');
        if (failed) throw new FinalError(`${failed.text}${lines.length > 1 ? '\nOther commands may have run. Read their replies.' : ''}`);
        return 'It has run.';
      },
    });
  }

  editor.onkeydown = event => {
    const step = { ArrowUp: -1, ArrowDown: 1 }[event.key];
    if (event.key === 'Enter' && !event.shiftKey && !event.isComposing) void submit();
    else if (step && editor.value === (earlier[recalled] ?? '')) {
      recalled = Math.min(earlier.length, Math.max(0, recalled + step));
      editor.value = earlier[recalled] ?? '';
    } else return;
    event.preventDefault();
  };
  return [form('Run', submit, field('Database', database), field('Command', editor)), log];
}
