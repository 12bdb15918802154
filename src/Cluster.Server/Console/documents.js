// Changes to a document. An edit or a deletion shows its present version, and is written only if that is still there.
import { request } from './api.js';
import { h } from './dom.js';
import { compact, formatted, memberOf } from './json.js';
import { confirmAction, field, input, previewed, scroller } from './parts.js';

/** @typedef {{ bucket: string, collection?: string }} Place */

const charactersMax = 200_000;

const dateHint = () => h('p', 'muted', 'A $date is stored in UTC, to the millisecond.');

/** The body is text, because parsing would round numbers. @param {Place} place @param {string} command @param {string} body */
const send = async ({ bucket, collection }, command, body) =>
  (await request(`buckets/${encodeURIComponent(bucket)}/${command}`, { collection }, { method: 'POST', body })).text();

/** @param {string} json */
function documentField(json) {
  const area = h('textarea', { class: 'mono', rows: 4, autofocus: true, autocapitalize: 'off', spellcheck: 'false' });
  area.value = json;
  /** It throws unless that is exactly one object, so that it cannot add to the request around it. */
  function text() {
    if (!area.value.trim().startsWith('{')) throw new Error('Enter one JSON object.');
    JSON.parse(area.value);
    return area.value;
  }
  return { part: field('Document', area), text };
}

/** In the form that keeps every type. @param {Place} place @param {string} listed The document as the list shows it. */
async function present(place, listed) {
  const id = memberOf(listed, '_id');
  const filter = `{"_id":{"$eq":${id}}}`;
  const found = await send(place, 'find', `{"filter":${filter},"versions":true,"exact":true}`);
  if (!found) throw new Error('The document does not exist any more.');
  if (found.length > charactersMax) throw new Error('The console changes no document of over 200,000 characters.');
  return { id, filter, version: memberOf(found, 'version'), json: formatted(memberOf(found, 'document')) };
}

/** @param {Place} place @param {string} listed @param {() => unknown} changed It is also called after a conflict. */
export const editDocument = (place, listed, changed) => previewed('Edit the document', async () => {
  const { id, version, json } = await present(place, listed);
  const next = documentField(json);
  return {
    title: 'Edit the document',
    preview: [next.part, dateHint(), h('p', 'muted', 'It is saved only if nobody has changed the document meanwhile.')],
    verb: 'Save',
    async run() {
      await send(place, 'replace', `{"id":${id},"ifVersion":${version},"document":${next.text()}}`).finally(changed);
      return 'It is saved.';
    },
  };
});

/** @param {Place} place @param {string} listed @param {() => unknown} changed */
export const deleteDocument = (place, listed, changed) => previewed('Delete this document?', async () => {
  const { filter, version, json } = await present(place, listed);
  return {
    title: 'Delete this document?',
    preview: scroller('Document', h('pre', '', json)),
    verb: 'Delete',
    isDangerous: true,
    async run() {
      await send(place, 'delete', `{"filter":${filter},"ifVersion":${version}}`).finally(changed);
      return 'The document is deleted.';
    },
  };
});

/** @param {Place | undefined} place Without one it asks for the name of a bucket. @param {(bucket: string) => unknown} inserted */
export function insertDocument(place, inserted) {
  const [name, next] = [input({ autofocus: true }), documentField('{\n  \n}')];
  confirmAction({
    title: place ? `Insert into ${place.collection ?? place.bucket}` : 'Create a bucket with its first document',
    preview: [
      !place && field('Name', name), next.part, dateHint(),
      h('p', 'muted', 'One without an _id gets a new one. An existing _id is refused.'),
    ],
    verb: 'Insert',
    async run() {
      const target = place ?? { bucket: name.value.trim() };
      if (!/\w/.test(target.bucket)) throw new Error('Enter a name with letters or digits.');
      const reply = await send(target, 'insert', `{"documents":[${next.text()}]}`);
      inserted(target.bucket);
      return `It is inserted with the _id ${compact(memberOf(reply, 'ids')).slice(1, -1)}.`;
    },
  });
}
