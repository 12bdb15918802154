// The settings that belong to the cluster, and its users.
/** @import { Page } from './parts.js' */
import { ask } from './api.js';
import { h } from './dom.js';
import { Outlet, badge, card, empty, heading, notice, prose, table } from './parts.js';

/** @typedef {{ key: string, value: string, default: string, differing: string[], changedBy?: string }} Setting */
/** @typedef {{ name: string, isOn: boolean, needsPassword: boolean, passwords: number, rules: string }} User */

/** @param {User} user */
function signIn({ isOn, needsPassword, passwords }) {
  if (!isOn) return badge('off');
  if (!needsPassword) return badge('no password', 'warn');
  return passwords === 0 ? badge('locked') : badge(passwords === 1 ? 'password' : `${passwords} passwords`, 'good');
}

/** @param {User[] | undefined} users */
const userCard = users => card('Users', '', users
  ? table('Users', users, [['Name', user => user.name, 'mono'], ['Sign-in', signIn], ['Rules', user => user.rules, 'mono wrap']])
  : empty('Your user may not see the users', 'It needs the ACL rules `~* +@all`.'));

/** @param {string} title @param {Setting[]} settings @param {boolean} isStored */
const settingCard = (title, settings, isStored) => settings.length > 0 && card(title, '', table(title, settings, [
  ['Setting', row => row.key.slice('cluster.'.length), 'mono wrap'],
  ['Value', row => row.value || h('span', 'muted', 'none'), 'mono wrap'],
  ['Note', row => [
    row.differing.length > 0 && badge(`${isStored ? 'restart' : 'differs on'} ${row.differing.join(', ')}`, 'warn'),
    row.changedBy && h('span', 'muted', prose(` changed by \`${row.changedBy}\``)),
  ], 'wrap'],
]));

/** @param {Record<string, string>} connections By library. */
const connectionCard = connections => card('Connections', '', table('Connections', Object.entries(connections), [
  ['Client', ([client]) => client],
  ['Connection string', ([, text]) => text, 'mono wrap'],
]));

/** @param {AbortSignal} signal */
async function content(signal) {
  /** @type {{ defaults: string, settings: Setting[], users?: User[], connections: Record<string, string> }} */
  const { defaults, settings, users, connections } = await ask('config', {}, { signal });
  const isStored = defaults !== '';
  /** @param {Setting} row */
  const standsOut = row => row.value !== row.default || row.differing.length > 0;
  return h('div', 'stack',
    isStored
      ? notice('good', prose('The cluster stores these settings. `cluster config set` changes them.'))
      : notice('warn', prose('Each node follows its own files, except for what `cluster config set` has stored. These are this node\'s.')),
    connectionCard(connections),
    userCard(users),
    settingCard('Chosen', settings.filter(standsOut), isStored),
    settingCard('Defaults', settings.filter(row => !standsOut(row)), isStored));
}

/** @type {Page} */
export const settingsPage = (_, left) => [heading('Settings', 'What holds for the whole cluster.'), new Outlet(left).load(content)];
