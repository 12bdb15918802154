// What a command that changes the cluster would do, as the node tells it.
/** @import { Cost } from './actions.js' */
/** @import { Content } from './dom.js' */
import { drainFacts, planOf } from './actions.js';
import { ask } from './api.js';
import { h } from './dom.js';
import { capital, number } from './format.js';
import { facts, notice, prose } from './parts.js';

/**
 * @typedef {{ name: string, needsRestart: boolean, from?: string, to?: string }} SettingEffect
 * @typedef {{ index: number, text: string, warnings: string[], refusal?: string, settings?: SettingEffect[], keys?: number,
 *   drain?: Cost, plan?: string[] }} Effect
 */

/** Empty if none of them changes the cluster. @param {string} db @param {string[]} commands @returns {Promise<Effect[]>} */
export const effectsOf = async (db, commands) => (await ask('commands/effects', { db }, { body: { commands }, isQuestion: true })).effects;

/** @param {string} text */
export const settingValue = text => text ? h('span', 'mono', text) : h('span', 'muted', 'none');

/** @param {SettingEffect} setting */
const settingEffect = ({ name, needsRestart, from, to }) => h('p', '', h('span', 'mono', name),
  to === undefined ? ' changes.' : [' changes from ', settingValue(from ?? ''), ' to ', settingValue(to), '.'],
  needsRestart ? ' Each node takes it at its next start.' : ' That holds at once.');

/** @param {Effect} effect @returns {Content} */
export const effectPart = ({ text, warnings, refusal, settings, keys, drain, plan }) => refusal ? notice('bad', prose(capital(refusal))) : [
  ...settings?.map(settingEffect) ?? [h('p', '', text)],
  keys !== undefined && facts([['Keys to delete', number(keys)]]), drain && drainFacts(drain), ...plan ? planOf(plan) : [],
  ...warnings.map(warning => notice('warn', prose(capital(warning)))),
];
