// The documents of a bucket, page by page. They stay text, because parsing would round their 64-bit numbers.
// Each page runs the query again with an offset, so writes in between can shift the documents.
/** @import { Content } from './dom.js' */
/** @import { Page } from './parts.js' */
import { ask, request } from './api.js';
import { deleteDocument, editDocument, insertDocument } from './documents.js';
import { fill, h, patch } from './dom.js';
import { counted, number } from './format.js';
import { formatted, memberOf } from './json.js';
import {
  Outlet, button, card, empty, field, form, input, notice, pager, remember, replaceAddress, scroller, select, switcher,
} from './parts.js';
import { may } from './rights.js';

const [documentsMax, charactersMax] = [20, 200_000];

/** A page ends early if its documents are large. Only one that is too large by itself is cut. @param {Response} response */
async function pageOf(response) {
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  let text = '';
  for (let part; text.length <= charactersMax && (part = await reader?.read())?.value !== undefined;) text += part?.value;
  await reader?.cancel();
  const [lines, isLong] = [text.slice(0, charactersMax).split('\n'), text.length > charactersMax];
  const isCut = isLong && lines.length === 1;
  const documents = (isLong && !isCut ? lines.slice(0, -1) : lines).filter(Boolean);
  return { documents: documents.slice(0, documentsMax), isCut, hasMore: isLong || documents.length > documentsMax };
}

/**
 * @param {{ readable: string[], writable: string[] }} buckets
 * @param {URLSearchParams} parameters
 * @param {Content} create
 * @param {AbortSignal} left
 */
function browser({ readable, writable }, parameters, create, left) {
  const [bucket, result] = [select(readable, parameters.get('bucket')), new Outlet(left)];
  const filter = input({ placeholder: '{"city": "London"}', value: parameters.get('filter') ?? '' });
  const sort = input({ placeholder: '-age', value: parameters.get('sort') ?? '' });
  const collection = select([]);
  const collectionField = field('Collection', collection);
  collectionField.hidden = true;
  let layout = 'Formatted';

  /** Offers a bucket's collections, and returns the chosen one. @param {string} name @param {AbortSignal} signal */
  async function chooseCollection(name, signal) {
    /** @type {{ collections?: string[] }} */
    const { collections } = await ask(`buckets/${name}`, {}, { signal });
    const wanted = collection.value || parameters.get('collection');
    fill(collection, (collections ?? []).map(own => h('option', { value: own, selected: own === wanted }, own)));
    collectionField.hidden = !collections?.length;
    return collections && collection.value;
  }

  /** @param {string[]} documents @param {string} range @param {(line: string) => Content} actions */
  function listOf(documents, range, actions) {
    const [aside, list] = [h('div', 'aside'), scroller('Documents')];
    const show = (chosen = layout) => {
      layout = chosen;
      patch(aside, range, switcher('JSON', ['Formatted', 'One line'], layout, show));
      fill(list, documents.map(line => h('div', 'document', h('pre', '', layout === 'Formatted' ? formatted(line) : line), actions(line))));
    };
    show();
    return { aside, list };
  }

  /** @param {typeof remember} note Puts the query into the address. */
  function find(note = remember) {
    const [name, query] = [bucket.value, { filter: filter.value.trim() || undefined, sort: sort.value.trim() || undefined }];
    /** @param {number[]} trail Offsets. @returns {HTMLElement} */
    const show = trail => result.load(async signal => {
      const offset = trail.at(-1) ?? 0;
      const chosen = await chooseCollection(name, signal);
      note('buckets', { bucket: name, collection: chosen, ...query });
      if (chosen === '') return card('Documents', '', empty('No collections', 'All collections of this bucket were dropped.'));
      const page = { ...query, collection: chosen, offset, limit: documentsMax + 1 };
      const response = await request(`buckets/${name}/find`, page, { signal });
      const { documents, isCut, hasMore } = await pageOf(response);
      const end = offset + documents.length;
      const pages = pager(trail, hasMore ? end : null, show);
      const [place, mayWrite, changed] = [{ bucket: name, collection: chosen }, writable.includes(name), () => show(trail)];
      const insert = mayWrite && button('Insert', () => insertDocument(place, changed));
      if (documents.length === 0)
        return card('Documents', insert, empty(offset ? 'No more documents' : 'Nothing matches', 'An empty filter finds all.'), pages);
      /** @param {string} line */
      const actions = line => mayWrite && !isCut && h('div', 'aside',
        button('Edit', () => editDocument(place, line, changed), { 'aria-label': `Edit ${memberOf(line, '_id')}` }),
        button('Delete', () => deleteDocument(place, line, changed), { 'aria-label': `Delete ${memberOf(line, '_id')}` }));
      const { aside, list } = listOf(documents, pages ? `${number(offset + 1)} to ${number(end)}` : counted(end, 'document'), actions);
      const warning = isCut && notice('warn', 'This document is too long, so only its start is shown.');
      return card('Documents', [aside, insert], warning, list, pages);
    });
    return show([]);
  }

  bucket.onchange = collection.onchange = () => find();
  const fields = [field('Bucket', bucket), collectionField, field('Filter', filter), field('Sort', sort)];
  return h('div', 'stack', form('Query', find, ...fields), find(replaceAddress), create && h('footer', '', create));
}

/** @type {Page} */
export function bucketsPage(parameters, left) {
  const outlet = new Outlet(left);
  const create = may('write-bucket') && button('Create a bucket', () => insertDocument(undefined, bucket => load({ bucket })));
  /** @param {URLSearchParams | Record<string, string>} chosen @returns {HTMLElement} */
  const load = chosen => outlet.load(async signal => {
    /** @type {{ readable: string[], writable: string[] }} */
    const buckets = await ask('buckets', { rights: true }, { signal });
    return buckets.readable.length > 0 ? browser(buckets, new URLSearchParams(chosen), create, left)
      : card('Buckets', create, empty('No buckets', 'There is none that your user may read.'));
  });
  return load(parameters);
}
