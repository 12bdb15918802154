import { hex } from './bytes.js';

/** @typedef {Record<string, string | number | boolean | undefined>} Query */
/** @typedef {{ method?: string, body?: object, signal?: AbortSignal }} Options */
/** @typedef {{ user: string | null, rights: string[], token?: string }} Session */

export class ApiError extends Error {
  /** @param {string} message @param {number} status */
  constructor(message, status) {
    super(message);
    this.status = status;
  }
}

/** @type {Session} */
export let session = { user: null, rights: [] };

/** It only decides what is offered. The node checks every request. @param {string} right */
export const may = right => session.rights.includes(right);

/** @param {Query} query */
export function search(query) {
  const pairs = Object.entries(query).filter(([, value]) => value !== undefined).map(([name, value]) => [name, String(value)]);
  return pairs.length > 0 ? `?${new URLSearchParams(pairs).toString()}` : '';
}

/** The URL is relative, so a proxy may add a prefix. @param {string} path @param {Query} query @param {Options} options */
export async function request(path, query = {}, { method, body, signal } = {}) {
  const token = sessionStorage.getItem('token');
  const headers = {
    'X-Requested-With': 'fetch',
    'Content-Type': 'application/json',
    ...token && { Authorization: `Bearer ${token}` },
    // The browser repeats a request if its connection breaks. The node runs one with this ID only once.
    ...method && { 'Cluster-Console-Request': Array.from(crypto.getRandomValues(new Uint8Array(16)), hex).join('') },
  };
  const response = await fetch(`api/${path}${search(query)}`, { method, headers, signal, body: JSON.stringify(body) }).catch(cause => {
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

/** @param {{ user: string, password: string }} [credentials] Without them it continues this tab's session. */
export async function signIn(credentials) {
  session = await ask('session', {}, credentials && { method: 'POST', body: credentials });
  if (session.token) sessionStorage.setItem('token', session.token);
}

export function forgetSession() {
  sessionStorage.removeItem('token');
  session = { user: null, rights: [] };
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
