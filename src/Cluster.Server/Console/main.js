// The frame around the pages: sign-in, navigation and the age of the data.
/** @import { Run } from './live.js' */
/** @import { Page } from './parts.js' */
import { ApiError, ask, request, resumeSession, session, switchSession } from './api.js';
import { bucketsPage } from './buckets.js';
import { commandPage } from './command.js';
import { fill, h, patch } from './dom.js';
import { capital, moment } from './format.js';
import { journalsPage } from './journals.js';
import { keysPage } from './keys.js';
import { live, tones } from './live.js';
import { loadPage } from './load.js';
import { nodePage } from './node.js';
import { overviewPage } from './overview.js';
import { button, empty, field, form, heading, input, link, notice, problem, prose, waiting } from './parts.js';
import { learnRights, may, ruleFor } from './rights.js';
import { settingsPage } from './settings.js';
import { shardsPage } from './shards.js';
import { sqlPage } from './sql.js';
import { slotsPage, sqlitePage } from './stores.js';
import { timePage } from './time.js';
import { undoPage } from './undo.js';

/** Any one of its rights opens a page. @type {{ path: string, section: string, tab?: string, right: string, page: Page }[]} */
const routes = [
  { path: '', section: 'Overview', right: 'view', page: overviewPage },
  { path: 'node', section: 'Overview', right: 'view', page: nodePage },
  { path: 'shards', section: 'Shards', right: 'view', page: shardsPage },
  { path: 'load', section: 'Load', right: 'keys', page: loadPage },
  { path: 'keys', section: 'Data', tab: 'Keys', right: 'scan', page: keysPage },
  { path: 'command', section: 'Data', tab: 'Command', right: 'keys', page: commandPage },
  { path: 'buckets', section: 'Data', tab: 'Buckets', right: 'read-bucket', page: bucketsPage },
  { path: 'sqlite', section: 'Data', tab: 'SQLite', right: 'view read-database', page: sqlitePage },
  { path: 'sql', section: 'Data', tab: 'SQL', right: 'read-database', page: sqlPage },
  { path: 'journals', section: 'Data', tab: 'Journals', right: 'keys', page: journalsPage },
  { path: 'slots', section: 'Data', tab: 'Slots', right: 'view', page: slotsPage },
  { path: 'time', section: 'Time', tab: 'Key history', right: 'view', page: timePage },
  { path: 'undo', section: 'Time', tab: 'Undo a mistake', right: 'undo', page: undoPage },
  { path: 'settings', section: 'Settings', right: 'view', page: settingsPage },
];

/** @type {Record<string, string>} */
const introductions = {
  Data: 'What the cluster stores, as far as your user may see it.',
  Time: 'See what your data was at an archived moment, and bring it back.',
};

const [sections, state, banner] = [h('nav', { 'aria-label': 'Sections' }), h('div', 'state'), h('div', 'banner')];
const main = h('main', { tabindex: -1 });
let visit = new AbortController();

/** @param {string} path @param {string | undefined} label @param {boolean} isCurrent */
const tabLink = (path, label, isCurrent) => h('a', { href: `#/${path}`, 'aria-current': isCurrent && 'page' }, label);

function showPage() {
  visit.abort();
  visit = new AbortController();
  document.querySelector('dialog')?.close();
  const [path, ...query] = location.hash.slice(2).split('?');
  const route = routes.find(other => other.path === (path ?? ''));
  const offered = routes.filter(other => other.right.split(' ').some(may));
  const firsts = offered.filter((other, index) => other.section !== offered[index - 1]?.section);
  document.title = route ? `${route.tab ?? route.section} · Cluster` : 'Cluster';
  patch(sections, firsts.map(first => tabLink(first.path, first.section, first.section === route?.section)));
  showState();
  if (path === 'sign-in') return session.user ? location.replace('#/') : fill(main, signInForm());
  if (!route) return fill(main, heading('There is no such page', 'Choose a section above.'));
  if (!offered.includes(route)) {
    if (route.path === '' && offered[0]) return location.replace(`#/${offered[0].path}`);
    return fill(main, empty('Your user may not see this', `Ask for the ACL rule ${route.right.split(' ').map(ruleFor).join(' or ')}.`));
  }
  const tabs = offered.filter(other => other.section === route.section).map(other => tabLink(other.path, other.tab, other === route));
  fill(main,
    route.tab && heading(route.section, introductions[route.section] ?? '', h('nav', { 'aria-label': route.section }, tabs)),
    route.page(new URLSearchParams(query.join('?')), visit.signal));
}

/** The ids of the runs whose outcomes the visitor has read. @type {Set<string>} */
const dismissed = new Set();

/** A change that this user has confirmed in a page that is gone. @param {Run} run */
function runNotice({ id, subject, isRunning, problem, notes = [] }) {
  if (isRunning) return notice('warn', `Your ${subject} still runs.`);
  const dismiss = button('Dismiss', () => {
    dismissed.add(id);
    showState();
  });
  const steps = notes.flatMap(note => prose(`${capital(note).replace(/\.$/, '')}. `));
  return problem === undefined ? notice('good', `Your ${subject} is done. `, steps, dismiss)
    : notice('warn', `Your ${subject} has ended. `, prose(`${capital(problem)}. `), steps, dismiss);
}

function showState() {
  const { overview, current, error, at } = live;
  const isOld = Boolean(overview) && !current;
  const hasVerdict = location.hash.length <= 2;
  main.classList.toggle('old', isOld);
  patch(state,
    h('span', { role: 'status' }, overview
      && h('span', `dot ${isOld ? '' : tones[overview.health]}`, isOld ? 'No contact' : capital(overview.health))),
    h('span', 'muted wide', overview && `via ${overview.node}`),
    session.user ? [h('span', 'wide', session.user), button('Sign out', signOut)] : link('sign-in', {}, 'Sign in', 'button'));
  patch(banner, isOld
    ? notice('warn', h('strong', '', 'This data is old. '), `It is from ${moment(at)}. `,
      error instanceof ApiError ? error.message : `${overview?.node} has not answered since. Every other node serves this console too.`)
    : error ? problem(error)
      : current && current.health !== 'healthy' && !hasVerdict
        && notice(current.health === 'unavailable' ? 'bad' : 'warn', `${current.summary} `, link('', {}, 'See the overview')),
  current?.runs?.filter(run => !dismissed.has(run.id)).map(runNotice));
}

function signInForm() {
  const user = input({ class: '', autocomplete: 'username', placeholder: 'default' });
  const password = input({ class: '', type: 'password', autocomplete: 'current-password', required: true });
  const outcome = h('div');
  const submit = () => ask('session', {}, { method: 'POST', body: { user: user.value.trim(), password: password.value } })
    .then(({ token }) => switchSession(token), error => fill(outcome, problem(error)));
  return h('section', 'card sign-in', h('h1', '', 'Sign in'),
    h('p', 'muted', prose('Use an ACL user. For the password of `default` or the shared secret, leave the name empty.')),
    form('Sign in', submit, field('User', user), field('Password', password)), outcome);
}

function showSignIn() {
  sessionStorage.removeItem('token');
  fill(main, signInForm());
  main.querySelector('input')?.focus();
}

/** The address may name a key or a filter, so it goes too. A node that does not answer ends the session after its time. */
function signOut() {
  void request('session', {}, { method: 'DELETE', signal: AbortSignal.timeout(3000) }).finally(() => {
    history.replaceState(null, '', '#/sign-in');
    switchSession();
  });
}

function enter() {
  setInterval(showState, 1000);
  live.addEventListener('change', showState);
  addEventListener('signedout', () => switchSession(), { once: true });
  addEventListener('hashchange', () => {
    showPage();
    main.focus({ preventScroll: true });
    scrollTo(0, 0);
  });
  if (may('view')) live.follow(new AbortController().signal);
  showPage();
}

const brand = h('span', 'brand', h('img', { src: 'console/icon.svg', alt: '', width: 22, height: 22 }), 'Cluster');
fill(document.body, h('header', 'top', h('div', 'top-row', brand, sections, state), banner), main);
fill(main, waiting());
// A page that the browser has kept for its Back button may be that of an earlier user.
addEventListener('pageshow', event => event.persisted && location.reload());
resumeSession().then(learnRights)
  .then(enter, error => error instanceof ApiError && error.status === 401 ? showSignIn() : fill(main, problem(error)));
