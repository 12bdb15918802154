// The frame around the pages: sign-in, navigation and the age of the data.
/** @import { Page } from './parts.js' */
import { ApiError, forgetSession, may, request, session, signIn } from './api.js';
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
import { settingsPage } from './settings.js';
import { shardsPage } from './shards.js';
import { sqlPage } from './sql.js';
import { slotsPage, sqlitePage } from './stores.js';
import { timePage } from './time.js';

/** @type {{ path: string, section: string, tab?: string, right?: string, page: Page }[]} */
const routes = [
  { path: '', section: 'Overview', right: 'view', page: overviewPage },
  { path: 'node', section: 'Overview', right: 'view', page: nodePage },
  { path: 'shards', section: 'Shards', right: 'view', page: shardsPage },
  { path: 'load', section: 'Load', right: 'keys', page: loadPage },
  { path: 'keys', section: 'Data', tab: 'Keys', right: 'keys', page: keysPage },
  { path: 'command', section: 'Data', tab: 'Command', right: 'keys', page: commandPage },
  { path: 'buckets', section: 'Data', tab: 'Buckets', page: bucketsPage },
  { path: 'sqlite', section: 'Data', tab: 'SQLite', page: sqlitePage },
  { path: 'sql', section: 'Data', tab: 'SQL', page: sqlPage },
  { path: 'journals', section: 'Data', tab: 'Journals', right: 'keys', page: journalsPage },
  { path: 'slots', section: 'Data', tab: 'Slots', right: 'view', page: slotsPage },
  { path: 'time', section: 'Time', right: 'view', page: timePage },
  { path: 'settings', section: 'Settings', right: 'view', page: settingsPage },
];

const [sections, state, banner] = [h('nav', { 'aria-label': 'Sections' }), h('div', 'state'), h('div', 'banner')];
const main = h('main', { tabindex: -1 });
let [visit, signedIn] = [new AbortController(), new AbortController()];

/** @param {string} path @param {string | undefined} label @param {boolean} isCurrent */
const tabLink = (path, label, isCurrent) => h('a', { href: `#/${path}`, 'aria-current': isCurrent && 'page' }, label);

function leavePage() {
  visit.abort();
  visit = new AbortController();
  document.querySelector('dialog')?.close();
}

function showPage() {
  leavePage();
  const [path, ...query] = location.hash.slice(2).split('?');
  const route = routes.find(other => other.path === path);
  const firsts = routes.filter((other, index) => other.section !== routes[index - 1]?.section);
  const tabs = routes.filter(other => other.tab).map(other => tabLink(other.path, other.tab, other === route));
  document.title = route ? `${route.tab ?? route.section} · Cluster` : 'Cluster';
  patch(sections, firsts.map(first => tabLink(first.path, first.section, first.section === route?.section)));
  if (path === 'sign-in') return session.user ? location.replace('#/') : fill(main, signInForm());
  if (!route) return fill(main, heading('There is no such page', 'Choose a section above.'));
  fill(main,
    route.tab && heading('Data', 'What the cluster stores, as far as your user may see it.', h('nav', { 'aria-label': 'Data' }, tabs)),
    !route.right || may(route.right) ? route.page(new URLSearchParams(query.join('?')), visit.signal)
      : session.user ? empty('Your user may not see this', 'It needs the ACL rule `http:view`.') : signInForm());
}

function showState() {
  const { overview, error, at } = live;
  const isOld = Boolean(overview) && (Boolean(error) || Date.now() - at > 15_000);
  main.classList.toggle('old', isOld);
  patch(state,
    h('span', { role: 'status' }, overview && may('view')
      && h('span', `dot ${isOld ? '' : tones[overview.health]}`, isOld ? 'No contact' : capital(overview.health))),
    h('span', 'muted wide', overview && `via ${overview.node}`),
    session.user ? [h('span', 'wide', session.user), button('Sign out', signOut)] : link('sign-in', {}, 'Sign in', 'button'));
  patch(banner, isOld
    ? notice('warn', h('strong', '', 'This data is old. '), `It is from ${moment(at)}. `,
      error instanceof ApiError ? error.message : `${overview?.node} has not answered since. Every other node serves this console too.`)
    : Boolean(error) && problem(error));
}

function signInForm() {
  const user = input({ class: '', autocomplete: 'username', placeholder: 'default' });
  const password = input({ class: '', type: 'password', autocomplete: 'current-password', required: true });
  const outcome = h('div');
  const submit = () => signIn({ user: user.value.trim(), password: password.value }).then(enter, error => fill(outcome, problem(error)));
  return h('section', 'card sign-in', h('h1', '', 'Sign in'),
    h('p', 'muted', prose('Use an ACL user. For the password of `default` or the shared secret, leave the name empty.')),
    form('Sign in', submit, field('User', user), field('Password', password)), outcome);
}

function showSignIn() {
  signedIn.abort();
  leavePage();
  forgetSession();
  for (const part of [sections, state, banner]) fill(part);
  fill(main, signInForm());
  main.querySelector('input')?.focus();
}

function signOut() {
  request('session', {}, { method: 'DELETE' }).finally(showSignIn).catch(error => fill(banner, problem(error)));
}

function enter() {
  signedIn.abort();
  const { signal } = signedIn = new AbortController();
  const clock = setInterval(showState, 1000);
  signal.addEventListener('abort', () => clearInterval(clock));
  live.addEventListener('change', showState, { signal });
  addEventListener('signedout', showSignIn, { signal });
  addEventListener('hashchange', () => {
    showPage();
    main.focus({ preventScroll: true });
    scrollTo(0, 0);
  }, { signal });
  if (may('view')) live.follow(signal);
  showState();
  showPage();
}

const brand = h('span', 'brand', h('img', { src: 'console/icon.svg', alt: '', width: 22, height: 22 }), 'Cluster');
fill(document.body, h('header', 'top', h('div', 'top-row', brand, sections, state), banner), main);
fill(main, waiting());
signIn().then(enter, error => error instanceof ApiError && error.status === 401 ? showSignIn() : fill(main, problem(error)));
