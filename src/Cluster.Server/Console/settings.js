// The settings that belong to the cluster, and its users.
/** @import { Outcome } from './verbs.js' */
/** @import { Action, Page } from './parts.js' */
import { ask } from './api.js';
import { encoded, word } from './bytes.js';
import { firstOf, runCommands } from './command.js';
import { fill, h, patch } from './dom.js';
import { effectPart, effectsOf, settingValue } from './effects.js';
import { counted } from './format.js';
import { live } from './live.js';
import {
  Outlet, badge, button, card, confirmAction, copyButton, empty, field, heading, input, notice, prose, replaceAddress, scroller, table,
} from './parts.js';
import { may } from './rights.js';
import { failureOf } from './verbs.js';

/** @typedef {{ key: string, value: string, default: string, differing: string[], changedBy?: string, text?: string }} Setting */
/** @typedef {{ name: string, isOn: boolean, needsPassword: boolean, passwords: number, rules: string }} User */
/** @typedef {{ defaults: string, settings: Setting[], users?: User[], connections: Record<string, string>, silent?: string[] }} Config */

/** @param {Setting} setting */
const nameOf = ({ key }) => key.slice('cluster.'.length);

/** @param {User} user */
function signIn({ isOn, needsPassword, passwords }) {
  if (!isOn) return badge('off');
  if (!needsPassword) return badge('no password', 'warn');
  return passwords === 0 ? badge('locked') : badge(passwords === 1 ? 'password' : `${passwords} passwords`, 'good');
}

/** @param {User[]} users */
const userCard = users => card('Users', '',
  table('Users', users, [['Name', user => user.name, 'mono'], ['Sign-in', signIn], ['Rules', user => user.rules, 'mono wrap']]));

/** @param {Record<string, string>} connections By library. */
const connectionCard = connections => card('Connections', 'replace the words in capitals', h('ul', { class: 'entries' },
  Object.entries(connections).map(([client, text]) =>
    h('li', '', h('div', '', h('h3', '', client), h('p', 'mono', text)), copyButton(text, `Copy the string for ${client}`)))));

/** @param {Setting} setting @param {() => unknown} changed */
function change(setting, changed) {
  const [name, value] = [nameOf(setting), input({ value: setting.value, autofocus: true })];
  confirmAction({
    title: `Change ${name}`,
    preview: [h('p', '', prose(setting.text ?? '')), field('Value', value), h('p', 'muted', 'Default: ', settingValue(setting.default))],
    verb: 'Preview',
    /** @returns {Promise<Action>} */
    async next() {
      const command = `CONFIG SET ${setting.key} ${word(encoded(value.value))}`;
      const [effect] = await effectsOf('0', [command]);
      if (!effect || effect.refusal) throw new Error(effect?.refusal);
      return {
        title: `Change ${name}?`,
        preview: effectPart(effect),
        verb: 'Change',
        isDangerous: effect.warnings.length > 0,
        async run() {
          firstOf(await runCommands('0', [command]).finally(changed));
          return effect.settings?.[0]?.needsRestart ? 'It is stored. It takes effect when the nodes restart.' : 'It is changed.';
        },
      };
    },
  });
}

/** @param {string[]} nodes @param {() => unknown} restarted */
function restart(nodes, restarted) {
  const own = live.overview?.node ?? '';
  confirmAction({
    title: `Restart ${counted(nodes.length, 'node')}?`,
    preview: [
      h('p', '', `${nodes.join(', ')}: each tries its next start, and stops only when the others can do without it.`),
      nodes.includes(own) && h('p', '', `${own} serves this page. It comes last, and that ends your session.`),
      live.overview?.nodes.length === 1 && notice('warn', 'It is the only node, so clients fail until it is back.'),
    ],
    verb: 'Restart',
    async run() {
      /** @type {{ outcome: Outcome, lines: string[], isRestarting: boolean }} */
      const { outcome, lines, isRestarting } = await ask('restart/roll', { node: nodes }, { method: 'POST' });
      if (!isRestarting) restarted();
      if (outcome.exitCode !== 0 && !isRestarting) throw failureOf(outcome);
      return [...lines, ...outcome.notes].join('\n');
    },
  });
}

/** @param {Config} config @param {() => unknown} changed */
function restartNotice({ defaults, settings }, changed) {
  const waiting = settings.filter(row => row.differing.length > 0);
  const nodes = [...new Set(waiting.flatMap(row => row.differing))].sort();
  const state = defaults === '' ? 'Nodes act on other values' : 'A restart is due';
  return nodes.length > 0 && h('div', 'notice warn order', h('span', '', `${state} for ${waiting.map(nameOf).join(', ')}.`),
    may('admin') && button(`Restart ${counted(nodes.length, 'node')}`, () => restart(nodes, changed)));
}

/** @param {Setting} row @param {boolean} isStored @param {() => unknown} changed */
const entry = (row, isStored, changed) => h('li', '',
  h('div', '',
    h('h3', 'mono', nameOf(row)),
    h('p', '', settingValue(row.value), row.value !== row.default && badge('chosen'),
      row.differing.length > 0 && badge(`${isStored ? 'not yet on' : 'differs on'} ${row.differing.toSorted().join(', ')}`, 'warn')),
    h('p', 'muted', prose(`${row.text ?? ''}${row.changedBy ? ` \`${row.changedBy}\` changes it.` : ''}`))),
  may('config-set') && !row.changedBy && button('Change', () => change(row, changed), { 'aria-label': `Change ${nameOf(row)}` }));

/** @type {Page} */
export function settingsPage(parameters, left) {
  const search = input({ type: 'search', placeholder: 'archive, memory, …', value: parameters.get('find') ?? '' });
  const [state, list, count, rest] = [new Outlet(left), h('div', { tabindex: -1 }), h('span', { role: 'status' }), h('div', 'stack')];
  /** @type {Config | undefined} */
  let config;

  function showList() {
    if (!config) return;
    const [words, isStored] = [search.value.toLowerCase().split(/\s+/), config.defaults !== ''];
    /** @param {Setting} row */
    const rank = row => (words.every(one => row.key.includes(one)) ? 0 : 2) + (row.value === row.default ? 1 : 0);
    const rows = config.settings.filter(row => words.every(one => `${row.key} ${row.value} ${row.text}`.toLowerCase().includes(one)));
    fill(count, counted(rows.length, 'setting'));
    patch(list, rows.length === 0 ? empty('No setting matches', 'The settings of a single node are in its file.')
      : scroller('Settings', h('ul', 'entries', rows.sort((a, b) => rank(a) - rank(b)).map(row => entry(row, isStored, load)))));
  }

  /** @returns {HTMLElement} */
  function load() {
    return state.load(async signal => {
      /** @type {Config} */
      const read = await ask('config', {}, { signal });
      config = read;
      showList();
      fill(rest, connectionCard(read.connections), read.users && userCard(read.users));
      return h('div', 'stack', restartNotice(read, load),
        read.silent && notice('warn', `The values of ${read.silent.join(', ')} are unknown: no answer.`),
        read.defaults === '' && notice('warn', 'Each node follows its own files, except for what was changed. These are this node\'s.'));
    });
  }

  search.oninput = () => {
    replaceAddress('settings', { find: search.value || undefined });
    showList();
  };
  return [
    heading('Settings', 'What holds for the whole cluster.'), load(),
    h('div', 'split tops', card('Settings', count, h('div', 'finder', field('Search', search)), list), rest),
  ];
}
