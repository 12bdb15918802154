// What the console offers a user. The node answers from that user's rules, and checks every request again.
import { ApiError, ask, session } from './api.js';

const allDatabases = () => [...Array(session.databases ?? 16).keys()].map(String);

/** The commands without keys that some buttons need. */
const needs = {
  'config-set': 'CONFIG SET name value', 'undo': 'TIME', 'replace': 'CLUSTER REPLACE node', 'forget': 'CLUSTER FORGET node',
  'reshard': 'CLUSTER RESHARD 1',
};

/** @type {string[]} */
let learned = [];

/** Those that the user may select, and those whose keys it may list. */
export let [selectable, databases] = [allDatabases(), allDatabases()];

/** A right on HTTP, `scan`, or one of `needs`. @param {string} right */
export const may = right => [...session.rights, ...session.namedRights ?? [], ...learned].includes(right);

/** What the user lacks for the right of a page. @param {string} right */
export function ruleFor(right) {
  if (right === 'read-bucket') return '`bucket-read:NAME`';
  if (right === 'read-database') return '`sqlite-read:NAME`';
  if (!may('keys')) return '`http:view`';
  return right === 'undo' ? '`+time`' : '`+scan`';
}

/** The node takes this many in a request. It is even, so that a SELECT stays with the command after it. */
const commandsMax = 100;

/** @param {string} db @param {string[]} commands @returns {Promise<boolean[]>} */
async function allowed(db, commands) {
  const part = await ask('commands/rights', { db }, { body: { commands: commands.slice(0, commandsMax) }, isQuestion: true });
  return commands.length > commandsMax ? [...part.allowed, ...await allowed(db, commands.slice(commandsMax))] : part.allowed;
}

/**
 * The names of the actions whose commands the user may all run.
 * @param {string} db
 * @param {Record<string, string[]>} actions
 */
export async function allowedActions(db, actions) {
  const commands = [...new Set(Object.values(actions).flat())];
  const answers = await allowed(db, commands);
  return Object.entries(actions).filter(([, own]) => own.every(command => answers[commands.indexOf(command)])).map(([name]) => name);
}

/** Call after the sign-in. */
export async function learnRights() {
  if (!may('keys')) return;
  const [names, commands, everyDatabase] = [Object.keys(needs), Object.values(needs), allDatabases()];
  try {
    const pairs = everyDatabase.flatMap(db => [db === '0' ? 'SCAN 0' : `SELECT ${db}`, 'SCAN 0']);
    const answers = (await Promise.all([allowed('0', commands), allowed('0', pairs)])).flat();
    selectable = everyDatabase.filter((_, index) => index === 0 || answers[names.length + 2 * index]);
    databases = selectable.filter(db => answers[names.length + 2 * Number(db) + 1]);
    learned = [...names.filter((_, index) => answers[index]), ...databases.length > 0 ? ['scan'] : []];
  } catch (error) {
    // A node that has no contact since its start does not know the rules. The console must still show the outage.
    if (!(error instanceof ApiError && error.status === 503)) throw error;
    learned = [...names, 'scan'];
  }
}
