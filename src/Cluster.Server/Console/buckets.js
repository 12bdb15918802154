// The documents of a bucket, page by page. They stay text, because parsing would round their 64-bit numbers.
// Each page runs the query again with an offset, so writes in between can shift the documents.
/** @import { Page } from './parts.js' */
import { ask, request } from './api.js';
import { fill, h, patch } from './dom.js';
import { counted, number } from './format.js';
import { formatted } from './json.js';
import { Outlet, card, empty, field, form, input, notice, pager, remember, scroller, select, switcher } from './parts.js';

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

/** @param {string[]} buckets @param {URLSearchParams} parameters @param {AbortSignal} left */
function browser(buckets, parameters, left) {
  const [bucket, result] = [select(buckets, parameters.get('bucket')), new Outlet(left)];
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

  /** @param {string[]} documents @param {string} range */
  function listOf(documents, range) {
    const [aside, list] = [h('div', 'aside'), scroller('Documents')];
    const show = (chosen = layout) => {
      layout = chosen;
      patch(aside, range, switcher('JSON', ['Formatted', 'One line'], layout, show));
      fill(list, documents.map(line => h('pre', '', layout === 'Formatted' ? formatted(line) : line)));
    };
    show();
    return { aside, list };
  }

  function find() {
    const [name, query] = [bucket.value, { filter: filter.value.trim() || undefined, sort: sort.value.trim() || undefined }];
    /** @param {number[]} trail Offsets. @returns {HTMLElement} */
    const show = trail => result.load(async signal => {
      const offset = trail.at(-1) ?? 0;
      const chosen = await chooseCollection(name, signal);
      remember('buckets', { bucket: name, collection: chosen, ...query });
      if (chosen === '') return card('Documents', '', empty('No collections', 'All collections of this bucket were dropped.'));
      const page = { ...query, collection: chosen, offset, limit: documentsMax + 1 };
      const response = await request(`buckets/${name}/find`, page, { signal });
      const { documents, isCut, hasMore } = await pageOf(response);
      const end = offset + documents.length;
      const pages = pager(trail, hasMore ? end : null, show);
      if (documents.length === 0)
        return card('Documents', '', empty(offset ? 'No more documents' : 'Nothing matches', 'An empty filter finds all.'), pages);
      const { aside, list } = listOf(documents, pages ? `${number(offset + 1)} to ${number(end)}` : counted(end, 'document'));
      return card('Documents', aside, isCut && notice('warn', 'This document is too long, so only its start is shown.'), list, pages);
    });
    return show([]);
  }

  bucket.onchange = find;
  collection.onchange = find;
  const fields = [field('Bucket', bucket), collectionField, field('Filter', filter), field('Sort', sort)];
  return h('div', 'stack', form('Query', find, ...fields), find());
}

/** @type {Page} */
export const bucketsPage = (parameters, left) => new Outlet(left).load(async signal => {
  /** @type {{ buckets: string[] }} */
  const { buckets } = await ask('buckets', {}, { signal });
  return buckets.length > 0 ? browser(buckets, parameters, left)
    : card('Buckets', '', empty('No buckets', 'A `POST` to `/api/buckets/NAME/documents` creates one.'));
});
