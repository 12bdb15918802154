// What the overview, the page of a node and the page of the shards have in common.
/** @import { Finding, Overview, Replica, Shard } from './live.js' */
import { cancelMove, transfer } from './actions.js';
import { h } from './dom.js';
import { bytes, capital, counted, moment } from './format.js';
import { tones } from './live.js';
import { badge, bar, button, card, empty, facts, prose, scroller } from './parts.js';
import { may } from './rights.js';

/** @param {string} status */
export const nodeTone = status => status === 'up' ? 'good' : status === 'unreachable' ? 'bad' : 'warn';

/** @param {Replica} replica */
export const isInService = ({ state }) => state === 'leader' || state === 'follower';

/** @param {Replica} replica */
export const replicaState = ({ state }) => h('span', `badge replica ${state}`, state);

/** @param {Shard} shard */
export function inService({ replicas, leader }) {
  const serving = replicas.filter(isInService).length;
  return badge(`${serving} of ${replicas.length}`, !leader ? 'bad' : serving < replicas.length ? 'warn' : '');
}

/** @param {Shard} shard */
export const transferButton = shard => may('admin') && shard.leader && shard.replicas.some(one => one.votes && one.state === 'follower')
  && button('Transfer', () => transfer(shard), { 'aria-label': `Transfer shard ${shard.shard}` });

/** @param {string} title @param {Finding} finding */
const findingItem = (title, { text, remedy }) =>
  h('li', '', h('div', '', h('strong', '', prose(capital(title))), text !== '' && h('p', '', prose(text))), h('p', '', prose(remedy)));

/** @param {Overview['alarms']} alarms @param {Overview['health']} health */
export const alarmList = (alarms, health) => alarms.length > 0 && h('ul', { class: `alarms ${tones[health]}`, 'aria-label': 'Alarms' },
  alarms.map(alarm => findingItem(alarm.title ?? 'alarm', alarm)));

/** Advice from a node of release 0.6.0 has an empty title. @param {Overview} overview */
export const adviceList = ({ adviceDetails }) => adviceDetails && h('ul', { class: 'alarms', 'aria-label': 'Advice' },
  adviceDetails.map(advice => findingItem(advice.title || 'advice', advice)));

/** @param {Overview} overview */
export const moveProgress = ({ move }) => move && card('Resharding',
  [badge(move.state, move.reason ? 'warn' : ''), may('admin') && may('reshard') && move.state === 'copying'
    && button('Cancel move', () => cancelMove(move))],
  facts([
    ['Move', move.move],
    ['From', counted(move.parents.length, 'shard')],
    ['Into', counted(move.children.length, 'shard')],
    ['Copied', [`${bytes(move.copiedBytes)} of ${bytes(move.totalBytes)}`, bar(move.copiedBytes / move.totalBytes)]],
    ['Limit', move.bytesPerSecond ? `${bytes(move.bytesPerSecond)}/s` : 'none'],
  ]), move.reason && h('p', 'muted remark', capital(move.reason)));

/** @param {Overview} overview */
export const backupCard = ({ backup }) => backup && card('Backup',
  backup.checkedAt ? `checked by a listing of the store at ${moment(backup.checkedAt)}` : 'not checked yet',
  facts([
    [backup.isOutdated ? 'Restorable before the store failed' : 'Restorable to',
      backup.restorableTo ? moment(backup.restorableTo)
        : backup.isInDoubt ? badge('waiting for uploads', 'warn') : backup.checkedAt ? badge('no moment', 'bad') : '–'],
    ['Hashes verified', backup.verifiedAt ? moment(backup.verifiedAt) : 'unverified'],
    ['Test restore', backup.testRestoredAt ? moment(backup.testRestoredAt) : 'none'],
  ]));

/** @param {Overview['events']} events @param {string} witness The node that has recorded them. */
export const eventList = (events, witness) => card('Failovers and moves', `as ${witness} saw them`, events.length === 0
  ? empty('All quiet', `${witness} remembers no change of a leader or replica here.`)
  : scroller('Events', h('ol', 'events', events.map(({ time, kind, text }) => h('li', '',
    h('time', `dot ${kind === 'lost' ? 'bad' : ''}`, moment(time)), h('span', '', text))))));
