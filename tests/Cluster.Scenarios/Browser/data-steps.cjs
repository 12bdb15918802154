// The steps of ConsoleScenarios that browse and change data. Their keys are in database 4.
const assert = require('node:assert/strict');
const { once } = require('node:events');
const { connect, createServer } = require('node:net');

/** @typedef {import('./visitor.cjs').Visitor} Visitor */

const big = '9007199254740993';

/** Fills a field of the open dialog, and saves. @param {Visitor} visitor @param {string} name @param {string} text */
async function save(visitor, name, text, outcome = 'It is saved.') {
  await visitor.page.getByRole('dialog').getByLabel(name).fill(text);
  await visitor.click('Save');
  await visitor.sees(outcome);
  await visitor.click('Close');
}

/** @param {Visitor} visitor @param {string} key */
async function openKey(visitor, key) {
  await visitor.open(`keys?db=4&key=${key}`);
  await visitor.page.getByRole('heading', { name: key, exact: true }).waitFor();
}

/**
 * @param {string} url
 * @param {import('ioredis').Redis} shared
 * @param {string} markup
 * @returns {Record<string, (visitor: Visitor) => Promise<void>>}
 */
function dataSteps(url, shared, markup) {
  /** @param {(visitor: Visitor, redis: typeof shared) => Promise<void>} step @returns {(visitor: Visitor) => Promise<void>} */
  const withKeys = step => visitor => {
    const redis = shared.duplicate({ db: 4 });
    return step(visitor, redis).finally(() => redis.disconnect());
  };

  return {
    tree: withKeys(async (visitor, redis) => {
      const json = `{"id":${big},"price":1.10,"2":[],"1":{"tags":["${markup}","a,\\"b\\":{"]}}`;
      const keys = redis.pipeline().set(`${markup}:a`, 'x').set(`${markup}:b`, 'x').set('shop:order:7', json, 'EX', 7200);
      for (let index = 0; index < 60; index++) keys.set(`session:${index}`, 'x'.repeat(1000), 'EX', 900).set(`shop:item:${index}`, 'x');
      await keys.exec();
      await visitor.open('keys?db=4&tree=:');
      await visitor.sees('Complete: 123 keys.');
      await visitor.page.getByRole('button', { name: /^session: 60 6\d.*KiB all$/ }).waitFor();
      await visitor.page.getByRole('button', { name: /onerror.*: 2 .* never$/ }).waitFor();
      for (const name of [/^shop: 61 .* 1\.6\s%$/, /^order:7 1 /]) await visitor.click(name);
      const shown = visitor.page.getByRole('group', { name: 'Value' });
      assert.equal(await shown.textContent(), [
        '{', `  "id": ${big},`, '  "price": 1.10,', '  "2": [],', '  "1": {', '    "tags": [', `      "${markup}",`, '      "a,\\"b\\":{"',
        '    ]', '  }', '}',
      ].join('\n'));
      await visitor.audit('tree');
      await visitor.click('As stored');
      assert.equal(await shown.textContent(), json);

      for (const name of ['Edit', 'Format JSON']) await visitor.click(name);
      await visitor.audit('edit');
      for (const name of ['Compact JSON', 'Save']) await visitor.click(name);
      await visitor.sees('It is saved.');
      assert.equal(await redis.get('shop:order:7'), json);
      for (const name of ['Close', 'Delete']) await visitor.click(name);
      await visitor.confirm('Delete');
      await visitor.sees('Complete: 122 keys.');
      await visitor.click('Close');
    }),

    editString: withKeys(async (visitor, redis) => {
      // It has every byte, and takes several parts.
      const bytes = Buffer.concat([Buffer.from('\ufeff\\n\r\n'), Buffer.alloc(20_000, 'é€'), Buffer.from([...Array(256).keys()])]);
      await redis.set('binary', bytes, 'EX', 5000);
      const expiry = await redis.pexpiretime('binary');
      await openKey(visitor, 'binary');
      await visitor.click('Edit');
      await save(visitor, 'Value', `${await visitor.page.getByRole('textbox', { name: 'Value' }).inputValue()}\\xfe"`);
      assert.deepEqual(await redis.getBuffer('binary'), Buffer.concat([bytes, Buffer.of(0xfe, 34)]));
      assert.equal(await redis.pexpiretime('binary'), expiry);

      await redis.set('text', 'first');
      await openKey(visitor, 'text');
      await visitor.click('Edit');
      await redis.set('text', 'second');
      await save(visitor, 'Value', 'lost', 'Nothing was written');
      assert.equal(await redis.get('text'), 'second');
      await visitor.click('Edit');
      await save(visitor, 'Value', 'C:\\new "ü"\n');
      assert.equal(await redis.get('text'), 'C:\\new "ü"\n');
      await visitor.click('Expiry');
      await save(visitor, 'Seconds from now', '5000');
      assert(await redis.ttl('text') > 4000);
    }),

    editElements: withKeys(async (visitor, redis) => {
      const long = 'x'.repeat(2000);
      await redis.pipeline().hset('hash', 'name', long, 'city', 'London').call('HEXPIRE', 'hash', 5000, 'FIELDS', 1, 'name')
        .rpush('list', 'a', 'b', 'a').sadd('set', 'only').expire('set', 5000).zadd('zset', 0.1, 'm').exec();
      const expiry = await redis.call('HPEXPIRETIME', 'hash', 'FIELDS', 1, 'name');
      await openKey(visitor, 'hash');
      await visitor.click('Edit name');
      assert.equal(await visitor.page.getByRole('textbox', { name: 'Value' }).inputValue(), long);
      await redis.hset('hash', 'other', 'field');
      await save(visitor, 'Value', 'Ada');
      await visitor.click('Edit city');
      await redis.hset('hash', 'city', 'Paris');
      await save(visitor, 'Value', 'lost', 'Nothing was written');
      visitor.expectComplaints(/409/);
      assert.deepEqual(await redis.hgetall('hash'), { name: 'Ada', city: 'Paris', other: 'field' });
      assert.deepEqual(await redis.call('HPEXPIRETIME', 'hash', 'FIELDS', 1, 'name'), expiry);

      await openKey(visitor, 'list');
      for (const name of ['Remove 2', 'Remove']) await visitor.click(name);
      await visitor.sees('It is removed.');
      for (const name of ['Close', 'Edit 1']) await visitor.click(name);
      await save(visitor, 'Element', 'c');
      assert.deepEqual(await redis.lrange('list', 0, -1), ['a', 'c']);

      await openKey(visitor, 'zset');
      await visitor.click('Edit m');
      await save(visitor, 'Score', '2.5');
      assert.equal(await redis.zscore('zset', 'm'), '2.5');

      await openKey(visitor, 'set');
      await visitor.click('Edit only');
      await save(visitor, 'Member', 'renamed');
      assert.deepEqual(await redis.smembers('set'), ['renamed']);
      assert(await redis.ttl('set') > 4000);
      await visitor.click('Add');
      await redis.del('set');
      await save(visitor, 'Member', 'without expiry', 'Nothing was written');
      visitor.expectComplaints(/409/);
      assert.equal(await redis.exists('set'), 0);
    }),

    shiftedList: withKeys(async (visitor, redis) => {
      const jobs = ['a', 'b', 'c', 'longer'].map(id => `${'é'.repeat(700)} job ${id}`);
      await redis.rpush('jobs', ...jobs);
      await openKey(visitor, 'jobs');
      await redis.lpop('jobs');
      await visitor.click('Remove 2');
      await visitor.sees('The element has changed.');
      for (const name of ['Close', 'Remove 1']) await visitor.click(name);
      await visitor.page.getByRole('dialog').getByText(/ job c$/).waitFor();
      await visitor.audit('remove');
      await visitor.confirm('Remove');
      await visitor.sees('It is removed.');
      await visitor.click('Close');
      assert.deepEqual(await redis.lrange('jobs', 0, -1), [jobs[1], jobs[3]]);
    }),

    /** A relay closes the connection in place of the first reply to INCR. Chromium then sends a request on a used connection again. */
    lostReply: withKeys(async (visitor, redis) => {
      let hasCut = false;
      const relay = createServer(browser => {
        const node = connect(Number(new URL(url).port), '127.0.0.1');
        let cuts = false;
        browser.on('data', data => cuts ||= !hasCut && data.includes('POST /api/commands?')).pipe(node);
        node.on('data', data => {
          hasCut ||= cuts;
          if (cuts) browser.destroy();
          else browser.write(data);
        });
        browser.on('error', () => node.destroy()).on('close', () => node.destroy());
        node.on('error', () => browser.destroy());
      });
      await once(relay.listen(0, '127.0.0.1'), 'listening');
      const page = await visitor.page.context().newPage();
      await page.goto(`http://127.0.0.1:${/** @type {import('node:net').AddressInfo} */ (relay.address()).port}/#/command?db=4`);
      await page.getByRole('textbox', { name: 'Command' }).fill('INCR once');
      await page.keyboard.press('Enter');
      await page.getByText('may or may not have run').waitFor();
      await page.close();
      relay.unref().close();
      assert.equal(await redis.get('once'), '1');
    }),

    async documents(visitor) {
      const lines = Array.from({ length: 23 }, (_, index) => `{"_id":${index + 1},"account":${big},"lines":[{"item":"pen","count":2}]}`);
      assert((await fetch(`${url}/api/buckets/orders/documents`, { method: 'POST', body: lines.join('\n') })).ok);
      await visitor.open('buckets?bucket=orders&sort=_id');
      await visitor.sees('1 to 20');
      await visitor.click('Next');
      await visitor.sees('21 to 23');
      await visitor.sees(`"account": ${big},`);
      await visitor.audit('documents');
      await visitor.click('One line');
      assert.deepEqual(await visitor.page.locator('pre').allTextContents(), lines.slice(20));
      assert(await visitor.page.getByRole('button', { name: 'Next' }).isDisabled());
    },

    async sql(visitor) {
      const { page } = visitor;
      const run = visitor.runSql.bind(visitor);
      for (const name of ['SQLite', 'ledger']) await visitor.click(name);
      await visitor.sees('No tables');
      await run(`CREATE TABLE "${markup}" AS WITH n(id) AS (SELECT 1 UNION ALL SELECT id + 1 FROM n WHERE id < 103)
        SELECT id, ${big} AS account, '${markup};' AS note, x'00ff' AS tag, 2.0 AS price, NULL AS paid FROM n`);
      await visitor.sees(`Create the table ${markup} with 103 rows`);
      await visitor.click('Run');
      await visitor.sees('It is committed.');
      for (const name of ['Close', markup, 'Next']) await visitor.click(name);
      await visitor.sees('rows 101 to 103');
      const cells = await page.getByRole('row').last().getByRole('cell').allTextContents();
      assert.deepEqual(cells, ['103', big, `${markup};`, "x'00ff'", '2.0', 'NULL']);
      await visitor.audit('sql');

      await run(`DELETE FROM "${markup}"`);
      await visitor.click('Cancel');
      await run(`SELECT count(*) || ' left;' FROM "${markup}"; -- it's all there`);
      await visitor.sees('103 left;');
      await run('BEGIN');
      await visitor.sees('No transaction is open');
      for (const setting of ['PRAGMA foreign_keys(0)', '/* safe */ pragma secure_delete = ON', 'CREATE TABLE temp.saved AS SELECT 1']) {
        await run(setting);
        await visitor.sees('This has no effect');
        await run(`PRAGMA table_info = "${markup}"`);
        await visitor.sees('6 rows');
      }
      await run('SELECT * FROM nowhere');
      await visitor.sees('no such table: nowhere');
    },
  };
}

module.exports = { dataSteps };
