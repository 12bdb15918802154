import { hex } from './bytes.js';

/** @typedef {Record<string, string | string[] | number | boolean | undefined>} Query */
/**
 * A body that is text is JSON already. A question has a body but changes nothing, so it may be repeated.
 * @typedef {{ method?: string, body?: object | string, signal?: AbortSignal, isQuestion?: boolean }} Options
 */
/** @typedef {{ user: string | null, rights: string[], namedRights?: string[], token?: string, databases?: number }} Session */

export class ApiError extends Error {
  /** @param {string} message @param {number} status */
  constructor(message, status) {
    super(message);
    this.status = status;
  }
}

/** @type {Session} */
export let session = { user: null, rights: [] };

let archiveKey = '';

/** For the requests that read the archive, from now on. @param {string} identities */
export function sendArchiveKey(identities) {
  archiveKey = identities;
}

/** @param {Query} query */
export function search(query) {
  const pairs = Object.entries(query).flatMap(([name, value]) => [value ?? []].flat().map(one => [name, String(one)]));
  return pairs.length > 0 ? `?${new URLSearchParams(pairs).toString()}` : '';
}

/** The URL is relative, so a proxy may add a prefix. @param {string} path @param {Query} query @param {Options} options */
export async function request(path, query = {}, { method, body, signal, isQuestion } = {}) {
  const token = sessionStorage.getItem('token');
  const headers = {
    'X-Requested-With': 'fetch',
    'Content-Type': 'application/json',
    ...token && { Authorization: `Bearer ${token}` },
    ...archiveKey && path.startsWith('archive/') && { 'Cluster-Archive-Identity': archiveKey },
    // The browser repeats a request if its connection breaks. The node runs one with this ID only once.
    ...method && { 'Cluster-Console-Request': Array.from(crypto.getRandomValues(new Uint8Array(16)), hex).join('') },
  };
  const sent = { method: isQuestion ? 'POST' : method, headers, signal, body: typeof body === 'string' ? body : JSON.stringify(body) };
  const response = await fetch(`api/${path}${search(query)}`, sent).catch(cause => {
    throw new Error(`The node does not answer.${method ? ' The request may or may not have run.' : ''}`, { cause });
  });
  if (response.ok) return response;
  if (response.status === 401 && path !== 'session') dispatchEvent(new Event('signedout'));
  const text = await response.text();
  // The routes of SQL follow Hrana, whose errors have a message.
  const { error, message } = text.startsWith('{"') ? JSON.parse(text) : { error: text.slice(0, 400), message: '' };
  throw new ApiError(error || message || `HTTP ${response.status}`, response.status);
}

/** @template T @param {string} path @param {Query} [query] @param {Options} [options] @returns {Promise<T>} */
export const ask = async (path, query, options) => (await request(path, query, options)).json();

/** Continues this tab's session. */
export async function resumeSession() {
  session = await ask('session');
}

/** Every change of the user loads the page anew, so that nothing of the last one stays in it. @param {string} [token] */
export function switchSession(token) {
  if (token) sessionStorage.setItem('token', token);
  else sessionStorage.removeItem('token');
  location.reload();
}

export const pollMillis = 2000;

/**
 * Repeats a step until the signal ends it. Steps never overlap, and a hidden tab takes none.
 * @param {AbortSignal} signal
 * @param {(patience: AbortSignal) => Promise<void>} step
 * @param {(error: unknown) => void} failed
 */
export async function poll(signal, step, failed) {
  while (!signal.aborted) {
    if (!document.hidden) await step(AbortSignal.any([signal, AbortSignal.timeout(8000)])).catch(error => signal.aborted || failed(error));
    await new Promise(resolve => setTimeout(resolve, pollMillis));
  }
}
