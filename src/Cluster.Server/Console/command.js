/** @import { Page } from './parts.js' */
import { ask } from './api.js';
import { h } from './dom.js';
import { counted, number, readable } from './format.js';
import { Outlet, card, confirmAction, databases, empty, field, form, scroller } from './parts.js';

/** The commands that need a confirmation. */
const questions = [
  { command: /^flush(all|db)\b/i, title: 'Delete all keys?' },
  { command: /^config\s+set\b/i, title: 'Change a setting? That can stop writes or evict keys.' },
];

/** @typedef {{ type: string, text?: string, items?: Reply[], omitted?: number }} Reply */

/** @param {string} db @param {string[]} commands */
export async function runCommands(db, commands) {
  /** @type {{ replies: Reply[] }} */
  const { replies } = await ask('commands', { db }, { method: 'POST', body: { commands } });
  return replies;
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
  const database = databases(parameters);
  const editor = h('textarea', { class: 'mono', rows: 1, placeholder: 'SET greeting "hello"', autocapitalize: 'off', spellcheck: 'false' });
  const hint = empty('Run a command as your user', 'Shift+Enter adds a line, such as for `MULTI` and `EXEC`. ↑ recalls earlier commands.');
  const log = h('div', { class: 'stack', role: 'log' }, hint);
  /** @type {string[]} */
  const earlier = [];
  let recalled = 0;

  function submit() {
    const lines = editor.value.split('\n').map(line => line.trim()).filter(Boolean);
    if (lines.length === 0) return;
    const run = () => {
      const replies = runCommands(database.value, lines);
      const outcome = new Outlet(signal).load(async () =>
        scroller('Reply', (await replies).map(reply => h('pre', reply.type === 'error' ? 'bad' : '', textOf(reply)))), 'Running…');
      hint.remove();
      log.prepend(card(h('span', 'mono', lines.join(' ⏎ ')), `database ${database.value}`, outcome));
      log.children[20]?.remove();
      [recalled, editor.value] = [earlier.push(editor.value), ''];
      return Promise.resolve('The command is sent.');
    };
    const title = questions.find(({ command }) => lines.some(line => command.test(line)))?.title;
    if (title === undefined) void run();
    else confirmAction({ title, preview: h('pre', '', lines.join('\n')), verb: 'Run', isDangerous: true, run });
  }

  editor.onkeydown = event => {
    const step = { ArrowUp: -1, ArrowDown: 1 }[event.key];
    if (event.key === 'Enter' && !event.shiftKey && !event.isComposing) submit();
    else if (step && editor.value === (earlier[recalled] ?? '')) {
      recalled = Math.min(earlier.length, Math.max(0, recalled + step));
      editor.value = earlier[recalled] ?? '';
    } else return;
    event.preventDefault();
  };
  return [form('Run', submit, field('Database', database), field('Command', editor)), log];
}
