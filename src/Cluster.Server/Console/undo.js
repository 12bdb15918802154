// Finds a mistake in any kind of data, and takes it back. The node runs `archive find` and `archive undo` as the user.
/** @import { Query } from './api.js' */
/** @import { Content } from './dom.js' */
/** @import { Page } from './parts.js' */
/** @import { Outcome } from './verbs.js' */
import { ask } from './api.js';
import { exactMoment, keyCard, periodFields, withArchive } from './archive.js';
import { fill, h } from './dom.js';
import { capital, counted, number } from './format.js';
import {
  Outlet, badge, button, card, confirmAction, empty, facts, field, form, input, notice, prose, remember, scroller, select, table,
} from './parts.js';
import { databases, may } from './rights.js';
import { failureOf, notesOf } from './verbs.js';

/**
 * Times are µs since 1970.
 * @typedef {{ time: number, until: number, text: string, isRestorable: boolean, actor?: string }} Change
 * @typedef {{ since: number, until: number, ifUncertain?: string }} Span
 * @typedef {{ changes: Change[], commits: Change[], notSearched: string[], undo?: Span, ifUncertain?: string }} Found
 * @typedef {{ state?: string, item?: string, reason?: string, text?: string, totals?: Record<string, number>, isLast?: boolean }} Line
 * @typedef {{ outcome: Outcome, lines: Line[], omitted: number, conflicts?: string }} Undo
 */

/** Each is named like its option of the verbs, and so is the part that narrows it. */
const kinds = [
  { kind: 'keys', label: 'Keys', name: 'Pattern', example: 'user:*', part: 'db', right: 'scan' },
  { kind: 'bucket', label: 'Documents', name: 'Bucket', example: 'shop', part: 'collection', right: 'read-bucket' },
  { kind: 'sqlite', label: 'SQL rows', name: 'SQLite database', example: 'shop', part: 'table', right: 'read-database' },
  { kind: 'journal', label: 'Events', name: 'Journal', example: 'default', part: 'actor', right: 'keys' },
];

/** @type {Record<string, string>} */
const labels = { ...Object.fromEntries(kinds.map(({ kind, name }) => [kind, name])), db: 'Database' };

/** Those of `--if-uncertain`. @type {[string, string][]} */
const choices = [['', 'refuse'], ['earlier', 'earlier'], ['later', 'later'], ['stamped', 'stamped']];

const writes = ['restored', 'reverted', 'removed'];

const onlyConflicts = 'An undo would write nothing, so these items may still be wrong. Correct them by hand, or remove each obstacle and '
  + 'preview again.';

const tooManyConflicts = 'These are too many conflicts for the console. Name less data, or use `cluster archive undo`.';

/** @param {Undo} undo */
const totalsOf = ({ lines }) => lines.findLast(line => line.totals)?.totals ?? {};

/** @param {Undo} undo */
const totalFacts = undo => facts(Object.entries(totalsOf(undo)).filter(([, count]) => count > 0)
  .map(([state, count]) => [state === 'conflict' ? 'Conflicts' : capital(state), number(count)]));

/** Conflicts first. @param {Undo} undo @returns {Content} */
function itemsOf({ lines, omitted }) {
  const { conflicts = [], others = [] } =
    Object.groupBy(lines.filter(line => line.state), line => line.state === 'conflict' ? 'conflicts' : 'others');
  return [
    conflicts.length + others.length > 0 && table('Effect', [...conflicts, ...others], [
      ['Effect', line => badge(line.state ?? '', line.state === 'conflict' ? 'warn' : '')],
      ['Item', line => [h('span', 'mono', line.item), line.reason && h('p', 'muted', line.reason)], 'wrap'],
    ]),
    omitted > 0 && h('p', 'muted remark', `${number(omitted)} more are counted, but not listed.`),
  ];
}

/** The exit code does not tell, because it is 1 for conflicts and for failures. @param {Undo} undo */
const hasFinished = ({ lines }) => lines.some(line => line.isLast);

/** What the undo leaves out, and what else its user must know. @param {Undo} undo */
const warningsOf = ({ outcome, lines }) =>
  [...lines.flatMap(line => line.text && !line.isLast ? notice('warn', prose(capital(line.text))) : []), ...notesOf(outcome)];

/** @param {Query} data @param {Span} span @returns {Query} */
const orderOf = (data, { since, until, ifUncertain }) => ({ ...data, since, until, 'if-uncertain': ifUncertain });

/** @param {Query} data @param {Span} span */
function subjectOf(data, { since, until, ifUncertain }) {
  /** @type {[string, Content][]} */
  const named = Object.entries({ ...data, 'if uncertain': ifUncertain })
    .flatMap(([name, value]) => value === undefined ? [] : [[labels[name] ?? capital(name), h('span', 'mono', String(value))]]);
  return facts([...named, ['From', exactMoment(since)], ['Through', exactMoment(until)]]);
}

/** @param {Query} data @param {Span} span @param {Undo} preview @param {(done: Undo) => void} show */
const confirmUndo = (data, span, preview, show) => confirmAction({
  title: 'Undo it?',
  preview: [
    subjectOf(data, span), totalFacts(preview), ...warningsOf(preview),
    h('p', '', 'An item is written only if it is still as the mistake left it. No conflict of the preview is written.'),
  ],
  verb: 'Undo',
  isDangerous: true,
  async run() {
    /** @type {Undo} */
    const done = await ask('archive/undo', orderOf(data, span), { method: 'POST', body: { conflicts: preview.conflicts } });
    if (!hasFinished(done)) throw new Error(`${failureOf(done.outcome).message}\nA part may be undone. The next undo goes on from there.`);
    show(done);
    const conflicts = totalsOf(done).conflict;
    return conflicts ? `It is undone, except for ${counted(conflicts, 'conflict')}.` : 'It is undone.';
  },
});

/** @type {Page} */
export const undoPage = withArchive((parameters, signal) => {
  const offered = kinds.filter(({ right }) => may(right));
  const kind = select(offered.map(one => [one.kind, one.label]), offered.find(one => parameters.has(one.kind))?.kind);
  const chosen = () => offered[kind.selectedIndex] ?? { kind: '', name: '', example: '', part: '' };
  const name = input({ required: true, value: parameters.get(kind.value) ?? '' });
  const part = input({ placeholder: 'all', value: chosen().part === 'db' ? '' : parameters.get(chosen().part) ?? '' });
  /** @type {[string, string][]} */
  const all = databases.length === 16 ? [['', 'all']] : [];
  const database = select([...all, ...databases], parameters.get('db'));
  const [fields, period] = [h('div', 'fields'), periodFields(parameters)];
  const unchosen = () => card('Undo', '', empty('Choose a change', 'You see what an undo would do. Nothing is written until you confirm.'));
  const list = new Outlet(signal, empty('Search the archive', 'Name the data that is missing or wrong. It may have been deleted.'));
  const detail = new Outlet(signal, unchosen());

  function showFields() {
    name.placeholder = chosen().example;
    fill(fields, field(chosen().name, name), kind.value === 'keys' ? field('Database', database) : field(capital(chosen().part), part));
  }

  function find() {
    const data = { [kind.value]: name.value, [chosen().part]: (kind.value === 'keys' ? database : part).value || undefined };
    const { seconds, until } = period.query();
    const since = seconds === '0' ? undefined : Math.floor((until ?? Date.now() / 1000) - Number(seconds)) * 1e6;
    remember('undo', { ...data, ...period.address() });
    detail.show(unchosen());
    list.load(async signal => {
      /** @type {{ outcome: Outcome, mayUndo: boolean, omitted: number, found?: Found }} */
      const { outcome, mayUndo, omitted, found } =
        await ask('archive/find', { ...data, since, until: until && (until + 1) * 1e6 }, { signal });
      if (!found) throw failureOf(outcome);
      return [...notesOf(outcome), ...changeList(data, found, mayUndo),
        omitted > 0 && h('footer', 'muted', `${number(omitted)} earlier ones are not listed. End the period earlier for them.`)];
    }, 'Searching the archive…');
  }

  /** @param {Query} data @param {Found} found @param {boolean} mayUndo */
  function changeList(data, { changes, commits, notSearched, undo, ifUncertain }, mayUndo) {
    const rows = [...changes, ...commits].sort((a, b) => a.time - b.time).reverse();
    /** @param {Change} row */
    function choice(row) {
      const isSuspect = undo !== undefined && row.time >= undo.since && row.time <= undo.until;
      const label = [h('time', '', exactMoment(row.time)), h('span', 'change', row.text)];
      const element = button([...label, !row.isRestorable && !isSuspect && badge('not restorable', 'warn')], () => {
        list.element.querySelector('[aria-current]')?.removeAttribute('aria-current');
        element.ariaCurrent = 'true';
        // The search has made its choice for that span alone.
        const span = isSuspect ? { ...undo, ifUncertain } : { since: row.time, until: row.until };
        preview({ ...data, actor: row.actor }, rows, span, mayUndo);
      });
      return h('li', '', element);
    }
    return [
      notSearched.length > 0 && notice('warn', `Not searched: ${notSearched.join('; ')}.`),
      rows.length === 0 ? empty('Nothing in this period', 'Check the name. A change takes a few seconds to reach the archive.')
        : scroller('Changes', h('ul', 'choices', rows.map(choice))),
    ];
  }

  /** @param {Query} data @param {Change[]} rows @param {Span} span @param {boolean} mayUndo */
  function preview(data, rows, span, mayUndo) {
    /** @param {number} chosen @param {number[]} times */
    const times = (chosen, times) => select([...new Set([...times, chosen])].sort((a, b) => b - a)
      .map(time => [String(time), exactMoment(time)]), String(chosen));
    const [from, through] = [times(span.since, rows.map(row => row.time)), times(span.until, rows.map(row => row.until))];
    const choice = select(choices, span.ifUncertain);
    const entered = () => ({ since: Number(from.value), until: Number(through.value), ifUncertain: choice.value || undefined });
    const widen = form('Preview', () => preview(data, rows, entered(), mayUndo),
      field('From', from), field('Through', through), field('If uncertain', choice));
    const effect = new Outlet(signal);
    const withdraw = () => effect.show(empty('Preview it again', 'The last preview was for other values.'));
    choice.onchange = withdraw;
    from.onchange = through.onchange = () => {
      choice.value = '';
      withdraw();
    };
    /** @param {Undo} done */
    const showDone = done => detail.show(card('Undone', '', totalFacts(done), itemsOf(done), warningsOf(done),
      done.lines.flatMap(line => line.text && line.isLast ? h('p', 'muted remark', prose(capital(line.text))) : [])));
    detail.load(async own => {
      own.addEventListener('abort', () => effect.show());
      effect.load(async signal => {
        /** @type {Undo} */
        const undo = await ask('archive/undo', orderOf(data, span), { signal });
        if (!hasFinished(undo)) throw failureOf(undo.outcome);
        if (undo.conflicts === undefined) return [totalFacts(undo), notice('warn', prose(tooManyConflicts)), ...[itemsOf(undo)].flat()];
        const hasWrites = writes.some(state => totalsOf(undo)[state]);
        const whyNot = totalsOf(undo).conflict ? onlyConflicts : 'There is nothing to take back.';
        const scope = data.table !== undefined && h('p', 'muted remark', 'To take all tables, search again with the field Table empty.');
        return [...warningsOf(undo), scope, totalFacts(undo), ...[itemsOf(undo)].flat(), h('footer', '',
          h('span', 'muted', !hasWrites ? whyNot : mayUndo ? 'Later writes stay.' : 'Your user may only look.'),
          hasWrites && mayUndo && button('Undo', () => confirmUndo(data, span, undo, showDone), { class: 'primary' }))];
      }, 'Comparing the past with the present…');
      return card('Undo', 'nothing is written yet', widen, effect.element);
    }).focus();
  }

  kind.onchange = showFields;
  showFields();
  return [
    keyCard(), form('Search', find, field('Kind', kind), fields, period.parts),
    h('div', 'split lead-narrow', card('Changes', 'newest first', list.element), detail.element),
  ];
});
