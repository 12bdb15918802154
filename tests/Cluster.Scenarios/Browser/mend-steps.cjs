// The steps of team.cjs in which a user mends data. Each user's data has its name.
const assert = require('node:assert/strict');

/** @typedef {import('./visitor.cjs').Visitor} Visitor */

const family = '👩‍👩‍👧';
const text = `<img/src=x/onerror=alert(1)> "it's" C:\\new ${family}`;

/** @param {Visitor} visitor @param {string} verb @param {string} outcome */
async function finish(visitor, verb, outcome) {
  await visitor.confirm(verb);
  await visitor.sees(outcome);
  await visitor.click('Close');
}

/** The cells of each row of a table. @param {Visitor} visitor @param {string} name */
const rowsOf = (visitor, name) => visitor.page.getByRole('group', { name }).last().locator('tbody tr')
  .evaluateAll(rows => rows.map(row => [...row.children].map(cell => cell.textContent).join(' ')));

/**
 * @param {import('ioredis').Redis} redis
 * @param {(method: string, path: string, body?: object | string) => Promise<string>} http
 * @param {string} archiveKey
 * @returns {Record<string, (visitor: Visitor, user: string) => Promise<void>>}
 */
function mendSteps(redis, http, archiveKey) {
  /** The first value of the result. @param {string} database @param {string} sql */
  const ask = async (database, sql) =>
    JSON.parse(await http('POST', `sqlite/${database}/v1/execute`, { stmt: { sql } })).result.rows[0]?.[0].value;

  /** Until the archive has everything so far. */
  async function archived() {
    const [seconds = 0, micros = 0] = (await redis.time()).map(Number);
    await redis.call('CLUSTER', 'ARCHIVE', 'ADVANCE');
    while (!(JSON.parse(await http('GET', 'archive/points')).windows.at(-1)?.through > seconds * 1e6 + micros))
      await new Promise(resolve => setTimeout(resolve, 300));
  }

  /** @param {Visitor} visitor @param {string} kind @param {string} label @param {string} name */
  async function search(visitor, kind, label, name) {
    await archived();
    await visitor.open('undo');
    await visitor.type('Key of the archive', `# created today\n${archiveKey}`);
    await visitor.choose('Kind', kind);
    await visitor.enter(label, name);
  }

  /** @param {Visitor} visitor @param {RegExp} change */
  async function previewUndo(visitor, change) {
    await visitor.click(change);
    await visitor.sees('Later writes stay.');
    return rowsOf(visitor, 'Effect');
  }

  /** @param {Visitor} visitor @param {string} outcome */
  async function undo(visitor, outcome) {
    await visitor.click('Undo');
    await finish(visitor, 'Undo', outcome);
  }

  return {
    async keys(visitor, user) {
      const { page } = visitor;
      const [path, hash] = [`${user}:win\\path\\new`, `${user}:${family}`];
      await redis.set(path, text);
      await redis.hset(hash, { ...Object.fromEntries(Array.from({ length: 3000 }, (_, index) => [`field ${index}`, 'x'])), needle: text });
      await visitor.open('keys');
      await visitor.enter('Pattern', path);
      await visitor.click(/win\\\\path\\\\new/);
      await visitor.sees(text);
      await visitor.enter('Pattern', `*${family}`);
      await visitor.click(new RegExp(`^${hash}`));
      await visitor.enter('Find elements by plain text', `"it's" C:\\new ${family}`);
      await page.getByRole('cell', { name: text, exact: true }).waitFor();
      assert.equal((await rowsOf(visitor, 'Value')).length, 1);
      await visitor.sees('only the first 1 KiB of each element');
      await visitor.audit(`element-search-${user}`);
      await visitor.click('Edit needle');
      assert.equal(await page.getByRole('textbox', { name: 'Value' }).inputValue(), text);
      await visitor.type('Value', `${text}!`);
      await visitor.confirm('Save');
      await visitor.sees('It is saved.');
      assert(await page.getByRole('textbox', { name: 'Value' }).isDisabled());
      await visitor.click('Close');
      assert.equal(await redis.hget(hash, 'needle'), `${text}!`);

      for (let step = 0; step < 3; step++) await page.goBack();
      await page.getByRole('heading', { name: /win\\\\path/ }).waitFor();
      await visitor.click('Delete');
      await redis.del(path);
      await finish(visitor, 'Delete', 'The key was gone already.');
    },

    async documents(visitor, user) {
      const stored = async () => (await http('GET', `buckets/${user}/documents?exact=true`)).trim();
      const first = `{"_id":${JSON.stringify(text)},"count":{"$numberLong":"5"},"price":2.0,"large":9007199254740993}`;
      for (const name of ['Data', 'Buckets', 'Create a bucket']) await visitor.click(name);
      await visitor.type('Name', user);
      await visitor.type('Document', `${first}],"collection":"other","documents":[{}`);
      await visitor.confirm('Insert');
      await visitor.page.getByRole('dialog').getByRole('alert').waitFor();
      await visitor.type('Document', first);
      await finish(visitor, 'Insert', 'It is inserted');
      const before = await stored();
      await visitor.enter('Filter', JSON.stringify({ _id: text }));
      await visitor.click(/^Edit "<img/);
      await visitor.audit(`document-edit-${user}`);
      await finish(visitor, 'Save', 'It is saved.');
      assert.equal(await stored(), before);

      await visitor.click(/^Edit "<img/);
      await visitor.type('Document', '{"lost":true}');
      await http('POST', `buckets/${user}/update`, { filter: {}, update: { $set: { other: 1 } } });
      await finish(visitor, 'Save', 'the document has changed since it was read');
      visitor.expectComplaints(/409/);
      await visitor.sees('"other": 1');
      await visitor.audit(`documents-${user}`);
      await visitor.click(/^Edit "<img/);
      await visitor.type('Document', '{"mended":true}');
      await finish(visitor, 'Save', 'It is saved.');
      assert.deepEqual(JSON.parse(await stored()), { _id: text, mended: true });
      await visitor.click(/^Delete "<img/);
      await finish(visitor, 'Delete', 'The document is deleted.');
      assert.equal(await stored(), '');
    },

    async sql(visitor, user) {
      for (const name of ['Data', 'SQLite', 'Create a database']) await visitor.click(name);
      await visitor.enter('Name', user);
      await visitor.click('Open it');
      for (const sql of [
        'CREATE TABLE t(id INTEGER PRIMARY KEY)', 'CREATE TABLE c(id INTEGER PRIMARY KEY, p REFERENCES t(id) ON DELETE CASCADE, note)',
        'INSERT INTO t VALUES(1), (2)', `WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 250)
          INSERT INTO c SELECT i, 1 + (i > 2), iif(i = 1, NULL, iif(i = 2, 'NULL', '${text.replaceAll("'", "''")}')) FROM n`,
      ]) await ask(user, sql);
      await visitor.runSql('SELECT 1; SELECT 2');
      await visitor.sees('The console runs one statement at a time.');
      await visitor.runSql(`SELECT note FROM c WHERE id < 3 OR id = 3 AND note LIKE '%\\new ${family}'`);
      await visitor.sees(text);
      assert.equal(await visitor.page.locator('td .null').count(), 1);
      await visitor.audit(`sql-${user}`);

      await visitor.runSql('DROP TABLE t');
      await visitor.sees('Drop the table t with 2 rows');
      assert.deepEqual(await rowsOf(visitor, 'Rows of each table'), ['c 0 0 250']);
      await visitor.audit(`sql-effect-${user}`);
      await ask(user, 'INSERT INTO c VALUES(251, 2, 0)');
      await visitor.confirm('Run');
      await visitor.sees('Nothing was changed, because it would now do more.');
      assert.deepEqual(await rowsOf(visitor, 'Rows of each table'), ['c 0 0 251']);
      await visitor.click('Close');
      assert.equal(await ask(user, 'SELECT count(*) FROM c'), '251');

      await visitor.runSql('DELETE FROM t WHERE id = 1');
      await finish(visitor, 'Run', 'It is committed.');
      assert.deepEqual(await rowsOf(visitor, 'Rows of each table'), ['c 0 0 2', 't 0 0 1']);
      assert.equal(await ask(user, 'SELECT count(*) FROM c'), '249');
    },

    async undoRows(visitor, user) {
      await search(visitor, 'sqlite', 'SQLite database', user);
      await visitor.enter('Table', 't');
      assert.equal((await previewUndo(visitor, /1 row deleted/)).length, 1);
      await visitor.sees('The span has also removed 2');
      await visitor.enter('Table', '');
      assert.equal((await previewUndo(visitor, /2 rows deleted/)).length, 3);
      await visitor.choose('If uncertain', 'stamped');
      await visitor.sees('Preview it again');
      assert.equal(await visitor.page.getByRole('button', { name: 'Undo', exact: true }).count(), 0);
      await previewUndo(visitor, /2 rows deleted/);
      assert.equal(await ask(user, 'SELECT count(*) FROM c'), '249');
      await undo(visitor, 'It is undone.');
      assert.equal(await ask(user, 'SELECT count(*) FROM c'), '251');
    },

    async undoDocuments(visitor, user) {
      await search(visitor, 'bucket', 'Bucket', user);
      assert.match((await previewUndo(visitor, /1 document deleted/)).join(), /^restored .*onerror/);
      await undo(visitor, 'It is undone.');
      assert.deepEqual(JSON.parse(await http('GET', `buckets/${user}/documents`)), { _id: text, mended: true });
    },

    async undoKeys(visitor, user) {
      const keys = [1, 2, 3].map(number => `${user}:order:{a}:${number} ${text}`);
      await redis.mset(keys.flatMap(key => [key, 'first']));
      await archived();
      await redis.del(keys);
      await redis.set(keys[0] ?? '', 'later');
      await search(visitor, 'keys', 'Pattern', `${user}:order:*${family}`);
      const states = (await previewUndo(visitor, /3 keys deleted/)).map(row => row.split(' ')[0]);
      assert.deepEqual([states, await redis.exists(keys)], [['conflict', 'restored', 'restored'], 1]);
      await visitor.audit(`undo-${user}`);
      await undo(visitor, 'It is undone, except for 1 conflict.');
      assert.deepEqual(await redis.mget(keys), ['later', 'first', 'first']);
    },

    async undoEvents(visitor) {
      // That is the id's partition (docs/formats/journal.md).
      const [key, id] = ['journal:orders:{405}', 'order-1'];
      for (const number of [1, 2]) await redis.call('JOURNAL.APPEND', key, 0, id, 1, number, 0, `\0\0\0\0\x01\x01\0event ${number}`);
      await archived();
      await redis.call('JOURNAL.DELETE', key, id, 2);
      await search(visitor, 'journal', 'Journal', 'orders');
      assert.match((await previewUndo(visitor, /order-1/)).join(), /^restored /);
      await undo(visitor, 'It is undone.');
      assert.equal(JSON.parse(await http('GET', `journals/events?journal=orders&id=${id}`)).events.length, 2);
    },

    async undoDrop(visitor) {
      await archived();
      await http('DELETE', 'journals?journal=orders');
      await search(visitor, 'journal', 'Journal', 'orders');
      assert.deepEqual(await previewUndo(visitor, /journal dropped/), ['restored events 1 to 2 of order-1']);
      await undo(visitor, 'It is undone.');
      assert.equal(JSON.parse(await http('GET', 'journals/events?journal=orders&id=order-1')).events.length, 2);
    },

    /** The obstacle of a conflict goes between the preview and the undo. */
    async keptConflict(visitor, user) {
      for (const sql of ['CREATE TABLE u(id INTEGER PRIMARY KEY, v UNIQUE)', 'INSERT INTO u VALUES(1, 1), (2, 2)']) await ask(user, sql);
      await archived();
      for (const sql of ['DELETE FROM u', 'INSERT INTO u VALUES(3, 1)']) await ask(user, sql);
      await search(visitor, 'sqlite', 'SQLite database', user);
      await visitor.enter('Table', 'u');
      assert.deepEqual((await previewUndo(visitor, /2 rows deleted/)).map(row => row.split(' ')[0]), ['conflict', 'restored']);
      await ask(user, 'DELETE FROM u WHERE id = 3');
      await undo(visitor, 'It is undone, except for 1 conflict.');
      assert.equal(await ask(user, 'SELECT group_concat(id) FROM u'), '2');
    },

    /** The archive has everybody's data, and shows a limited user only its own. */
    async archiveRights(visitor) {
      /** @type {[kind: string, label: string, name: string, refusal: string][]} */
      const searches = [
        ['keys', 'Pattern', '*', 'may not SCAN and DUMP every key'], ['bucket', 'Bucket', 'a-secret', 'bucket-read:a-secret'],
        ['sqlite', 'SQLite database', 'a-secret', 'sqlite-read:a-secret'], ['journal', 'Journal', 'orders', 'may not run JOURNAL.READ'],
      ];
      for (const [kind, label, name, refusal] of searches) {
        await search(visitor, kind, label, name);
        await visitor.sees(refusal);
      }
      await search(visitor, 'bucket', 'Bucket', 'shown');
      await visitor.click(/1 document inserted/);
      await visitor.sees('Your user may only look.');
      assert.equal(await visitor.page.getByRole('button', { name: 'Undo', exact: true }).count(), 0);
      visitor.expectComplaints(/403/);
    },

    /** The reload forgets the key. */
    async keyHistory(visitor, user) {
      await visitor.open('time');
      await visitor.page.reload();
      await visitor.enter('Key', `${user}:win\\path\\new`);
      await visitor.sees('this node lacks the key of its encrypted archive');
      visitor.expectComplaints(/503/);
      await visitor.type('Key of the archive', archiveKey);
      for (const name of ['Search', /delete$/, 'Bring back']) await visitor.click(name);
      await finish(visitor, 'Bring back', 'The key is back.');
      assert.equal(await redis.get(`${user}:win\\path\\new`), text);
    },
  };
}

module.exports = { mendSteps };
