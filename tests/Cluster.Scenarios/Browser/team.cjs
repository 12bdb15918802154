// The browser's side of the scenario with TLS: node team.cjs KEEP-FOLDER HTTP-PORT RESP-PORT. A line of input names a step and a visitor.
// `admin` reaches the node itself, and uses only the keyboard. `clerk` is a limited user, behind a proxy and at the width of a phone.
const assert = require('node:assert/strict');
const { once } = require('node:events');
const { readFileSync } = require('node:fs');
const { createServer } = require('node:http');
const https = require('node:https');
const { Redis } = require('ioredis');
const { mendSteps } = require('./mend-steps.cjs');
const { Visitor, serve } = require('./visitor.cjs');

const [keep, httpPort, respPort] = process.argv.slice(2);
/** @param {string} name */
const kept = name => readFileSync(`${keep}/${name}`, 'utf8').trim();
const [ca, password] = [kept('authority.pem'), kept('admin.password')];
const redis = new Redis(Number(respPort), '127.0.0.1', { tls: { ca }, username: 'admin', password, retryStrategy: null });
const otherKeys = Array.from({ length: 3000 }, (_, index) => `other:{a}:${index}`);

/** As `admin`. @param {string} method @param {string} path @param {object | string} [body] */
async function http(method, path, body) {
  const request = https.request(`https://127.0.0.1:${httpPort}/api/${path}`, { method, ca, auth: `admin:${password}` });
  const [response] = await once(request.end(typeof body === 'object' ? JSON.stringify(body) : body), 'response');
  const text = Buffer.concat(await response.toArray()).toString();
  assert(response.statusCode < 300, text);
  return text;
}

/** It ends TLS and adds a prefix, as an ingress does. */
async function startProxy() {
  const [prefix, agent] = ['/tools/cluster', new https.Agent({ keepAlive: true, ca })];
  const proxy = createServer((asked, answer) => {
    if (!asked.url?.startsWith(`${prefix}/`)) return void answer.writeHead(404).end();
    const { method, headers } = asked;
    const passed = https.request(`https://127.0.0.1:${httpPort}${asked.url.slice(prefix.length)}`, { method, headers, agent }, reply =>
      reply.on('error', () => answer.destroy()).pipe(answer.writeHead(reply.statusCode ?? 502, reply.headers)));
    asked.pipe(passed).on('error', () => answer.headersSent ? answer.destroy() : answer.writeHead(502).end());
    answer.on('close', () => answer.writableFinished || passed.destroy());
  });
  await once(proxy.listen(0, '127.0.0.1').unref(), 'listening');
  return `http://127.0.0.1:${/** @type {import('node:net').AddressInfo} */ (proxy.address()).port}${prefix}`;
}

/** @param {Visitor} visitor @param {string} user */
async function signIn(visitor, user) {
  await visitor.type('User', user);
  await visitor.enter('Password', user === 'admin' ? password : 'sesame');
  await visitor.page.getByRole('button', { name: 'Sign out' }).waitFor();
  visitor.expectComplaints(/401/);
}

/** @param {Visitor} visitor @param {string} user */
async function switchTo(visitor, user) {
  await visitor.click('Sign out');
  await signIn(visitor, user);
}

/** @param {Visitor} visitor @param {string} name */
const linksOf = (visitor, name) => visitor.page.getByRole('navigation', { name }).getByRole('link').allTextContents();

/** @param {Visitor} visitor @param {string} name @param {string} value */
async function previewSetting(visitor, name, value) {
  await visitor.type('Search', name);
  await visitor.click(`Change ${name}`);
  await visitor.enter('Value', value);
}

/** @type {Record<string, (visitor: Visitor, user: string) => Promise<void>>} */
const steps = {
  ...mendSteps(redis, http, kept('archive.key')),

  async prepare() {
    await redis.acl('SETUSER', 'clerk', 'on', '>sesame', 'http:view', '~clerk:*', '%R~shown:*', '+@read', '+@write', '+@transaction',
      '+@scripting', '+time', '-@dangerous', '+restore', 'sqlite:clerk*', 'sqlite-read:ledger',
      'bucket:clerk*', 'bucket-read:shown');
    await redis.acl('SETUSER', 'analyst', 'on', '>sesame', 'sqlite-read:ledger');
    for (const name of ['ledger', 'a-secret']) await http('PUT', `sqlite/${name}`);
    for (const name of ['a-secret', 'shown']) await http('POST', `buckets/${name}/documents`, { _id: 1, of: `the bucket ${name}` });
    await redis.mset(otherKeys.flatMap(key => [key, 'x']));
    for (const key of ['shown:1', 'shown:2']) await redis.set(key, 'for all');
  },

  async signIn(visitor, user) {
    await visitor.open('');
    await signIn(visitor, user);
    await visitor.sees('Every shard serves');
  },

  async offers(visitor) {
    const { page } = visitor;
    assert.equal(await page.getByRole('button', { name: /^(Drain|Transfer)/ }).count(), 0);
    await visitor.open('keys');
    await visitor.click(/^shown:1/);
    await visitor.sees('for all');
    assert.deepEqual(await page.getByRole('group', { name: 'Keys' }).locator('.mono').allTextContents(), ['shown:1', 'shown:2']);
    assert.deepEqual(await page.getByLabel('Database').locator('option').allTextContents(), ['0']);
    assert.equal(await page.getByRole('button', { name: /^(Edit|Delete|Expiry|Next)$/ }).count(), 0);
    await visitor.click('Buckets');
    await visitor.sees('the bucket shown');
    assert.equal(await page.getByRole('button', { name: /^(Edit|Delete|Insert)/ }).count(), 0);
    await visitor.click('SQL');
    await visitor.sees('No tables');
    assert.deepEqual(await page.getByLabel('Database').locator('option').allTextContents(), ['ledger']);
    await visitor.runSql('CREATE TABLE t(v)');
    await visitor.sees('Your user may only read ledger.');
    await visitor.click('Command');
    await visitor.enter('Command', 'FLUSHALL');
    await visitor.sees('may not run it');
    assert.deepEqual(await page.getByRole('dialog').getByRole('button').allTextContents(), ['Close']);
    for (const name of ['Close', 'Settings']) await visitor.click(name);
    await visitor.sees('archive.keep-for');
    assert.equal(await page.getByRole('button', { name: /^Change/ }).count(), 0);
  },

  /** Its clock jumps past the time after which an overview counts as old. */
  async anotherUser(visitor) {
    const { page } = visitor;
    await visitor.open('keys?key=shown:1');
    await visitor.sees('for all');
    await switchTo(visitor, 'analyst');
    await visitor.sees('ledger');
    await page.evaluate(() => new Promise(resolve => {
      const later = Date.now() + 60_000;
      Date.now = () => later;
      setTimeout(resolve, 1100);
    }));
    assert.deepEqual([await linksOf(visitor, 'Sections'), await linksOf(visitor, 'Data')], [['Data'], ['SQLite', 'SQL']]);
    assert.doesNotMatch(`${page.url()} ${await page.locator('body').textContent()}`, /clerk|shown|node-\d|Healthy|no problem|is old/);
    await switchTo(visitor, 'admin');
  },

  async commands(visitor) {
    await visitor.open('command');
    await visitor.enter('Command', 'FLUSHDB');
    await visitor.page.getByRole('dialog').getByText(/^3,0\d\d$/).waitFor();
    await visitor.click('Cancel');
    await visitor.enter('Command', 'CLUSTER DRAIN node-3');
    await visitor.sees('No other node can take');
    await visitor.click('Cancel');
    await visitor.enter('Command', 'CLUSTER RESHARD 4');
    await visitor.sees('It fits.');
    await visitor.click('Cancel');
    await visitor.enter('Command', 'CONFIG SET maxmemory 1000');
    await visitor.sees('It stops all writes that add data');
    await visitor.audit('command-effect');
    assert.deepEqual(await redis.config('GET', 'maxmemory'), ['maxmemory', '0']);
    await visitor.confirm('Run');
    await visitor.sees('It has run.');
    await visitor.click('Close');
    await visitor.sees('Commands that add data fail, because maxmemory is reached.');
    await visitor.sees('Degraded');
    await redis.config('SET', 'maxmemory', 0);
    await visitor.sees('Healthy');
    assert.match(String(await redis.call('CLUSTER', 'RESHARD', 'STATUS')), /^move=0 /);
  },

  async settings(visitor, user) {
    const { page } = visitor;
    await visitor.click('Settings');
    await visitor.type('Search', 'evict');
    await visitor.sees('maxmemory-policy');
    assert.equal(await page.getByRole('heading', { name: 'archive.keep-for' }).count(), 0);
    await previewSetting(visitor, 'maxmemory', '512');
    await visitor.sees('maxmemory needs a unit');
    await visitor.enter('Value', user === 'admin' ? '512MiB' : '1GiB');
    await visitor.sees('That holds at once.');
    await visitor.confirm('Change');
    await visitor.sees('It is changed.');
    await visitor.click('Close');
    assert.deepEqual(await redis.config('GET', 'maxmemory'), ['maxmemory', `${user === 'admin' ? 512 << 20 : 1 << 30}`]);

    await visitor.click('Copy the string for Cluster.Client');
    await visitor.sees('Copied');
    assert.match(await page.evaluate(() => navigator.clipboard.readText()), /^Hosts=.*;User=USER;Password=PASSWORD;Authority=/);
    for (const text of [/user=USER,password=PASSWORD,ssl=true/, /Password=PASSWORD;Authority=authority.pem;Database=/, /user = "USER"/])
      await visitor.sees(text);
  },

  async restart(visitor) {
    await previewSetting(visitor, 'archive.keep-for', 'a while');
    await visitor.page.getByRole('dialog').getByRole('alert').waitFor();
    await visitor.enter('Value', '14d');
    await visitor.sees('Each node takes it at its next start.');
    await visitor.audit('setting-effect');
    await visitor.confirm('Change');
    await visitor.sees('It is stored.');
    await visitor.click('Close');
    assert.deepEqual(await redis.config('GET', 'archive.keep-for'), ['archive.keep-for', '14d']);
    await visitor.sees('A restart is due for archive.keep-for.');
    await visitor.audit('settings-restart');
    redis.disconnect();
    await visitor.click('Restart 3 nodes');
    await visitor.confirm('Restart');
  },

  /** The restart has reached another node, and must go on without its page. */
  async reload(visitor) {
    while (!JSON.parse(await http('GET', 'overview')).nodes.some((/** @type {{ usage: object | null }} */ node) => !node.usage))
      await visitor.page.waitForTimeout(200);
    await visitor.page.reload();
    await visitor.sees('Your restart still runs.');
    await visitor.checkControls('running restart');
  },

  /** A client that stays gets its reply before the node stops. */
  async restartOwn(visitor) {
    await visitor.open('settings');
    const { outcome, isRestarting } = JSON.parse(await http('POST', 'restart/roll?node=node-1'));
    assert.deepEqual([isRestarting, outcome.notes.at(-1)], [true, 'node-1 restarts now']);
  },

  async restarted(visitor) {
    await visitor.page.getByLabel('Password').waitFor({ timeout: 0 });
    // The node takes passwords only once it has heard from the others.
    while (!await http('GET', 'archive/changes?seconds=x').then(() => false, error => /whole number/.test(error.message)))
      await visitor.page.waitForTimeout(200);
    await signIn(visitor, 'admin');
    await visitor.sees('14d');
    await visitor.page.getByRole('heading', { name: 'Users' }).waitFor();
    assert.equal(await visitor.page.getByText(/A restart is due|are unknown/).count(), 0);
    await visitor.open('sqlite');
    await visitor.sees('no problem');
    visitor.complaints = visitor.complaints.filter(line => !/status of 50[23]|net::ERR_/.test(line));
  },

  async outage(visitor) {
    const row = visitor.page.getByRole('row', { name: /^ledger/ });
    await row.getByText('unavailable').waitFor();
    assert.doesNotMatch(await row.textContent() ?? '', /no problem|node-\d/);
    await visitor.sees('No leader with a majority is in reach');
    await visitor.audit('sqlite-outage');
    await visitor.click('ledger');
    await visitor.page.getByText('ledger is unavailable').waitFor({ timeout: 10_000 });
  },

  async everyPage(visitor) {
    await redis.del(otherKeys);
    /** @type {[link: string, text: string | RegExp][]} */
    const pages = [
      ['Overview', 'Every shard serves'], ['node-2', 'Address for clients'], ['Shards', 'Meta shard'], ['Load', 'Last command'],
      ['Data', 'shown:1'], ['Command', 'Run a command'], ['Buckets', 'the bucket a-secret'], ['SQLite', 'ledger'], ['SQL', 'No tables'],
      ['Journals', 'orders'], ['Slots', /No replication slots|reserved/], ['Time', 'Newest moment'], ['Undo a mistake', 'Name the data'],
      ['Settings', 'Connections'],
    ];
    for (const [link, text] of pages) {
      await visitor.click(link);
      await visitor.sees(text);
      await visitor.checkControls(link);
    }
  },

  async leave(visitor) {
    await visitor.page.close();
  },
};

async function main() {
  const admin = await Visitor.start(`https://127.0.0.1:${httpPort}`, { hasOnlyKeyboard: true });
  /** @type {Record<string, Visitor>} */
  const visitors = { admin, clerk: await admin.beside(await startProxy(), { width: 375 }) };
  await serve(steps, user => visitors[user] ?? admin);
  redis.disconnect();
  await admin.page.context().browser()?.close();
}

void main();
