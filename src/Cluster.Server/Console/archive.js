// What the pages of the past have in common: the archive's key, and the period of a search.
/** @import { Page } from './parts.js' */
import { sendArchiveKey } from './api.js';
import { fill, h } from './dom.js';
import { moment } from './format.js';
import { live } from './live.js';
import { card, empty, field, input, prose, select, waiting } from './parts.js';

/** It is only in this page's memory, so a reload or a sign-out forgets it. */
let typedKey = '';

/** To the millisecond. @param {number} micros */
export const exactMoment = micros => `${moment(micros / 1000)}.${String(micros).slice(-6, -3)}`;

/** A page that needs an archive. @param {Page} page @returns {Page} */
export const withArchive = page => (parameters, signal) => {
  const [body, known] = [h('div', 'stack', waiting()), new AbortController()];
  live.watch(AbortSignal.any([signal, known.signal]), ({ archives, health }) => {
    if (!archives && health === 'starting') return;
    known.abort();
    fill(body, archives ? page(parameters, signal) : card('Archive', '', empty('This node keeps no archive',
      'Set `archive.url` to a folder or an S3 bucket. From then on you can see what your data was, and bring it back.')));
  });
  return body;
};

/** Asks for the key of an encrypted archive, unless the node has it. */
export function keyCard() {
  if (!live.overview?.lacksArchiveKey) return null;
  if (!isSecureContext) return card('Key of the archive', '', empty('The archive is encrypted', 'Use HTTPS to enter its key here.'));
  const key = input({ type: 'password', placeholder: 'AGE-SECRET-KEY-…' });
  key.value = typedKey;
  key.oninput = () => {
    typedKey = key.value;
    sendArchiveKey(typedKey.match(/AGE-SECRET-KEY-[\w-]+/gi)?.join(' ') ?? (typedKey && 'invalid'));
  };
  return h('section', { class: 'card finder', 'aria-label': 'Encryption' }, field('Key of the archive', key),
    h('p', 'muted', prose('The archive is encrypted. Paste `archive.key` from your folder `keep`. The node uses it and keeps no copy.')));
}

/** @param {URLSearchParams} parameters */
export function periodFields(parameters) {
  const period = select([['900', '15 minutes'], ['3600', '1 hour'], ['86400', '1 day'], ['0', 'whole archive']],
    parameters.get('seconds') ?? '3600');
  const end = h('input', { type: 'datetime-local', step: 1, value: parameters.get('end') ?? '' });
  return {
    parts: [field('Period', period), field('Until, if not now', end)],
    address: () => ({ seconds: period.value, end: end.value || undefined }),
    query: () => ({ seconds: period.value, until: end.value ? Date.parse(end.value) / 1000 : undefined }),
  };
}
