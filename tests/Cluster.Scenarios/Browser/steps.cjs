// The browser's side of ConsoleScenarios: node steps.cjs URL RESP-PORT. Each line of input names a step, which answers "ok" or its failure.
const assert = require('node:assert/strict');
const { once } = require('node:events');
const { createServer } = require('node:http');
const { Redis } = require('ioredis');
const { dataSteps } = require('./data-steps.cjs');
const { Visitor, serve } = require('./visitor.cjs');

const [url = '', port] = process.argv.slice(2);
const markup = '<img/src=x/onerror=alert(1)>';
const [hostile, shown] = [`${markup}\x1b[2J\u202e"\\`, String.raw`${markup}\x1b[2J\xe2\x80\xae"\\`];
const key = Buffer.concat([Buffer.from(hostile), Buffer.of(0, 255)]);
const redis = new Redis(Number(port), '127.0.0.1', { db: 3, connectionName: markup, retryStrategy: null });
let earlierEvents = 0;

/** @type {Record<string, (visitor: Visitor, argument: string) => Promise<void>>} */
const steps = {
  ...dataSteps(url, redis, markup),

  async overview(visitor, name) {
    await visitor.open('');
    await visitor.sees('can take the failure of one more node');
    await visitor.sees('commands a second');
    await visitor.audit(name);
  },

  async nodePage(visitor) {
    await visitor.click('node-2');
    await visitor.sees(/^of \d+ cores?$/);
    await visitor.page.getByRole('row', { name: /^meta (leader|follower)/ }).waitFor();
    const day = visitor.page.waitForResponse(/overview.*step=300/);
    await visitor.click('1 day');
    assert((await day).ok());
    await visitor.page.getByRole('img', { name: 'Processor in the last 3 h' }).waitFor();
    await visitor.click('5 minutes');
    await visitor.audit('node');
    for (const [action, obstacle] of [['Replace', 'To empty a running node, drain it.'], ['Forget', 'still has 4 replicas']]) {
      await visitor.click(`${action}`);
      await visitor.sees(`${obstacle}`);
      assert.deepEqual(await visitor.page.getByRole('dialog').getByRole('button').allTextContents(), ['Close']);
      await visitor.click('Close');
    }
    await visitor.open(`node?name=${markup}`);
    await visitor.page.getByRole('heading', { name: markup }).waitFor();
  },

  async hostileText(visitor) {
    await redis.config('SET', 'slowlog-log-slower-than', 0);
    await redis.hset(key, 'field', hostile);
    await redis.config('SET', 'slowlog-log-slower-than', 5_000_000);
    const heat = setInterval(() => Array.from({ length: 300 }, () => redis.hlen(key)), 200).unref();
    await visitor.click('Load');
    await visitor.click('Measure');
    for (const name of ['Hot keys', 'Large keys', 'Slow log', 'Clients'])
      await visitor.page.getByRole('group', { name }).getByText(name === 'Clients' ? markup : shown).first().waitFor();
    clearInterval(heat);
    await visitor.audit('load');
    await visitor.open('command?db=3');
    await visitor.enter('Command', 'RANDOMKEY');
    await visitor.sees(`"${shown}\\x00\\xff"`);
    await visitor.enter('Command', markup);
    await visitor.sees(`unknown command '${markup}'`);
    await visitor.audit('command');
    const documents = JSON.stringify([{ _id: 1, hostile }, { _id: 2 }]);
    assert((await fetch(`${url}/api/buckets/people/documents`, { method: 'POST', body: documents })).ok);
    await visitor.click('Buckets');
    await visitor.enter('Filter', '{"_id": 1}');
    await visitor.sees('1 document');
    await visitor.sees(markup);
    await visitor.audit('buckets');
    for (const name of ['Order', 'User']) {
      const body = JSON.stringify({ of: `the collection ${name}` });
      assert((await fetch(`${url}/api/buckets/shop/documents?collection=${name}`, { method: 'POST', body })).ok);
    }
    await visitor.open('buckets?bucket=shop&collection=User');
    await visitor.sees('the collection User');
    await visitor.audit('collections');
  },

  async stores(visitor) {
    assert((await fetch(`${url}/api/slots/search`, { method: 'POST' })).ok);
    await visitor.click('SQLite');
    await visitor.sees('ledger');
    await visitor.click('Slots');
    await visitor.page.getByRole('row', { name: /search.*reserved on 3 shards/ }).waitFor();
    await visitor.audit('slots');
  },

  async journals(visitor) {
    const plugin = redis.duplicate({ db: 0 });
    await plugin.call('JOURNAL.APPEND', 'journal:shop:{18}', 0, hostile, 1, 1, 1, 'paid', `\0\0\0\0\x01\x01\0event ${markup}`);
    plugin.disconnect();
    await visitor.click('Journals');
    await visitor.click('shop');
    await visitor.click(/onerror/);
    await visitor.sees(`event ${markup}`);
    await visitor.audit('journal-events');
    await visitor.click('Journals');
    await visitor.click('Drop shop');
    await visitor.page.getByLabel('Type its name').fill('shop');
    await visitor.audit('journal-drop');
    await visitor.confirm('Drop');
    await visitor.sees('No journals');
    await visitor.click('Close');
  },

  async settings(visitor) {
    await visitor.click('Settings');
    await visitor.page.getByRole('heading', { name: 'archive.url', exact: true }).waitFor();
    await visitor.page.getByRole('cell', { name: 'default', exact: true }).waitFor();
    await visitor.audit('settings');
    await visitor.click('Data');
  },

  async deleteKey(visitor) {
    await visitor.click('Keys');
    await visitor.page.getByLabel('Database').selectOption('3');
    await visitor.click(/onerror/);
    await visitor.page.getByRole('cell', { name: shown }).waitFor();
    await visitor.audit('keys');
    await visitor.click('Delete');
    await visitor.confirm('Delete');
    await visitor.sees('The key is deleted.');
    await visitor.click('Close');
    assert.equal(await redis.exists(key), 0);
  },

  async bringBackByClicks(visitor) {
    await visitor.click('Time');
    await visitor.page.getByLabel('Database').selectOption('3');
    await visitor.click('Search');
    await visitor.click(/onerror.*delete/);
    await visitor.page.getByRole('cell', { name: shown }).waitFor();
    await visitor.audit('time');
    await visitor.click('Bring back');
    await visitor.confirm('Bring back');
    await visitor.sees('The key is back.');
    await visitor.click('Close');
    assert.deepEqual(await redis.hgetall(key), { field: hostile });
  },

  async administer(visitor) {
    await visitor.click('Take a snapshot');
    await visitor.click('Take snapshot');
    await visitor.sees('The snapshot is ordered.');
    await visitor.open('');
    const advice = await visitor.page.getByRole('list', { name: 'Advice' }).textContent() ?? '';
    assert.deepEqual([advice.match(/archive is not encrypted/g)?.length, advice.includes('`')], [1, false]);
    await visitor.click('Drain node-3');
    await visitor.sees('No other node can take 3 replicas.');
    await visitor.audit('drain');
    await visitor.page.keyboard.press('Escape');
    await visitor.page.getByRole('button', { name: 'Transfer shard 0' }).press('Enter');
    for (const name of ['Tab', 'Enter']) await visitor.page.keyboard.press(name);
    await visitor.sees(/node-\d leads shard 0/);
    await visitor.click('Close');
    assert.doesNotMatch(String(await redis.call('CLUSTER', 'PLACEMENT')), /draining/);
  },

  async otherOrigin({ page }) {
    const server = createServer((_, response) => response.setHeader('Content-Type', 'text/html').end(`<iframe src="${url}/"></iframe>`));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const other = await page.context().newPage();
    await other.goto(`http://127.0.0.1:${/** @type {import('node:net').AddressInfo} */ (server.address()).port}/`);
    assert.equal(await other.frameLocator('iframe').locator('.brand').count(), 0);
    for (const path of ['commands?db=3', 'drain?node=node-3', 'transfer?shard=0&node=node-3', 'archive/restore-key?key=k&lsn=1']) {
      const answer = other.waitForResponse(`${url}/api/${path}`);
      await other.evaluate(to => fetch(to, { method: 'POST', mode: 'no-cors', body: '{"commands": ["FLUSHDB"]}' }), `${url}/api/${path}`);
      assert.equal((await answer).status(), 403);
    }
    await assert.rejects(other.evaluate(to => fetch(to), `${url}/api/keys?db=3`), /Failed to fetch/);
    await other.close();
    server.close();
    assert.equal(await redis.exists(key), 1);
  },

  async signIn(visitor) {
    await redis.set('open:1', 'visible');
    await redis.acl('SETUSER', 'reader', 'on', '>sesame', 'http:view', '~open:*', '+@read', '+select');
    await visitor.open('keys?db=3');
    await redis.acl('SETUSER', 'default', '>locked');
    await visitor.page.getByLabel('User').fill('reader');
    await visitor.enter('Password', 'wrong');
    await visitor.page.getByRole('alert').waitFor();
    await visitor.audit('sign-in');
    visitor.expectComplaints(/401/);
    await visitor.enter('Password', 'sesame');
    await visitor.sees('open:1');
    assert.equal(await visitor.page.getByText(markup).count(), 0);
    await visitor.click(/^open:1/);
    await visitor.sees('visible');
    assert.equal(await visitor.page.getByRole('button', { name: 'Edit' }).count(), 0);
    await visitor.click('Command');
    await visitor.enter('Command', 'SET open:1 changed');
    await visitor.sees('NOPERM');
    assert.equal(await redis.get('open:1'), 'visible');
    await visitor.click('Settings');
    await visitor.sees(/^Hosts=.*;User=USER;Password=PASSWORD;Database=NAME$/);
    await visitor.click('Shards');
    await visitor.sees('Meta shard');
    assert.equal(await visitor.page.getByRole('main').getByRole('button').count(), 0);
    await visitor.click('Overview');
    await redis.acl('SETUSER', 'default', 'nopass');
  },

  /** Waits until the node has recorded the present leaders: it does so with each sample. */
  async settled({ page }) {
    for (let refresh = 0; refresh < 3; refresh++) await page.waitForResponse(/overview/);
    earlierEvents = await page.locator('.events li').count();
  },

  async killedLeader(visitor, name) {
    await visitor.sees(`${name}: no answer`);
    await visitor.sees(`Start ${name}, or check the network`);
    await visitor.sees('one more failure can stop that');
    await visitor.page.locator(`.events li:nth-last-child(n+${earlierEvents + 1})`).getByText(`took over from ${name}`).first().waitFor();
    await visitor.sees(`${name} is unreachable`);
    await visitor.audit('failover');
  },

  async replaceAndForget(visitor, name) {
    const { page } = visitor;
    await visitor.click('Sign out');
    await page.getByLabel('Password').waitFor();
    for (const label of ['Overview', name, 'Replace']) await visitor.click(label);
    await visitor.sees('No other node can take its replicas.');
    await visitor.audit('replace');
    await visitor.click('Replace');
    await visitor.sees(`${name} is now given-up`);
    await visitor.click('Close');

    // A double click, before the preview is known, opens one dialog. A second one fails the steps below.
    await page.getByRole('button', { name: 'Drain', exact: true }).evaluate((/** @type {HTMLElement} */ drain) => {
      drain.click();
      drain.click();
    });
    await visitor.confirm('Drain');
    while (!/ replicas=0 /.test(String(await redis.call('CLUSTER', 'PLACEMENT', name)))) await page.waitForResponse(/overview/);
    for (const label of ['Close', 'Forget']) await visitor.click(label);
    await page.getByLabel('Type its name').fill(name);

    // The meta leader refuses until every shard's leader has reported to it.
    for (;;) {
      const [answer] = await Promise.all([page.waitForResponse(/api\/forget/), visitor.click('Forget')]);
      if (answer.ok()) break;
      await visitor.sees('TRYAGAIN');
      await page.waitForResponse(/overview/);
      visitor.expectComplaints(/503/);
    }
    await visitor.sees('The cluster has no node with this name.');
    for (const label of ['Close', 'Overview']) await visitor.click(label);
  },

  async noQuorum(visitor) {
    await visitor.sees('No leader with a majority is in reach for 3 of 3 shards.');
    await visitor.audit('no-quorum');
  },

  async noContact(visitor) {
    await visitor.sees('This data is old.');
    await visitor.audit('old');
    await visitor.page.close();
    visitor.expectComplaints(/net::ERR_/);
  },

  async drainAndResume(visitor) {
    await visitor.click('Overview');
    for (const name of ['Drain node-3', 'Drain']) await visitor.click(name);
    await visitor.sees('node-3 is now draining');
    for (const name of ['Close', 'Resume node-3', 'Resume']) await visitor.click(name);
    await visitor.sees('node-3 is now serving');
  },

  /** The limit keeps the move under way until it is cancelled. */
  async reshard(visitor) {
    const { page } = visitor;
    await visitor.click('Shards');
    await page.getByRole('group', { name: 'Replicas of the meta shard' }).getByText('leader').waitFor();
    await visitor.audit('shards');
    await page.getByLabel('Goal').selectOption('split');
    await page.getByRole('spinbutton', { name: 'Shard' }).fill(await shardOf('large'));
    await visitor.enter('Copy per second', '1KiB');
    await visitor.sees('It fits.');
    await visitor.audit('reshard');
    assert.match(String(await redis.call('CLUSTER', 'RESHARD', 'STATUS')), /^move=0 /);
    await visitor.click('Reshard');
    await visitor.sees('Move 1 has begun.');
    for (const name of ['Close', 'Cancel move']) await visitor.click(name);
    await visitor.confirm('Cancel move');
    await visitor.sees('an operator cancelled it');
    await visitor.click('Close');
  },

  /** Adds 100,000 keys. */
  async fill(_, first) {
    await redis.select(0);
    for (let at = Number(first); at < Number(first) + 100_000; at += 1000)
      await redis.mset(Array.from({ length: 1000 }, (_, index) => [`user:{${at}}:${at + index}`, 'x']).flat());
  },

  /** Neither side can stall if all replies and the page stay small. */
  async largeData(visitor) {
    await redis.set('large', Buffer.alloc(64 << 20, 'large value '));
    await visitor.open('keys');
    await visitor.click('Next');
    await visitor.sees('Page 2');
    assert(await visitor.page.locator('*').count() < 3000);
    await visitor.click('Tree');
    await visitor.sees(/Incomplete: these are the first [5-7],\d{3} keys. The database has [\d,]+001\./);
    await visitor.click(/^user:/);
    await visitor.click('Scan more');
    await visitor.sees(/Incomplete: these are the first 1\d,\d{3} keys/);
    assert(await visitor.page.locator('*').count() < 3000);
    await visitor.click('List');
    await visitor.enter('Pattern', 'larg*');
    await visitor.click(/^large/);
    await visitor.sees('64 MiB');
    await visitor.audit('large');
    await visitor.click('Command');
    await visitor.enter('Command', 'GET large');
    await visitor.sees('and 67,092,480 more bytes');
    const sizes = await visitor.page.evaluate(() => performance.getEntriesByType('resource').map(entry => entry.toJSON().decodedBodySize));
    assert(Math.max(...sizes) < 256 << 10);
  },
};

/** @param {string} name A key of database 0. */
async function shardOf(name) {
  const slot = await redis.cluster('KEYSLOT', name);
  const ranges = String(await redis.call('CLUSTER', 'RESHARD', 'STATUS')).matchAll(/shard=(\d+) .*slots (\d+)-(\d+)/g);
  return [...ranges].find(([, , first, last]) => Number(first) <= slot && slot <= Number(last))?.[1] ?? assert.fail('no shard has it');
}

async function main() {
  const visitor = await Visitor.start(url);
  await serve(steps, () => visitor);
  redis.disconnect();
  await visitor.page.context().browser()?.close();
}

void main();
