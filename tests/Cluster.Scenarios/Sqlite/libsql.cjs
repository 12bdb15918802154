// Drives @libsql/client for LibsqlScenarios. Each line of input names a step and the URLs of the nodes, and gets one line back.
const assert = require('node:assert/strict');
const { createInterface } = require('node:readline');
const { setTimeout: pause } = require('node:timers/promises');
const { createClient } = require('@libsql/client/http');

const connect = (url, user = 'writer') => createClient({ url: url + '/', authToken: user + ':secret' });
const insert = id => ({ sql: 'INSERT INTO ledger VALUES(:id)', args: { id } });
const outcomes = new Map();
let workers = [], isRunning = false, nextId = 0, acknowledged = 0;

// The ledger has no key, so a write that ran twice shows.
const writes = [
  (db, id) => db.execute(insert(id)),
  (db, id) => db.batch([insert(id), 'SELECT 1'], 'write'),
  async (db, id) => {
    const transaction = await db.transaction('write');
    try {
      await transaction.execute(insert(id));
      await transaction.commit();
    } finally {
      transaction.close();
    }
  },
];

async function work(db, write) {
  while (isRunning) {
    const id = nextId++;
    const outcome = await write(db, id).then(() => 'ok', error => error.code ?? String(error));
    outcomes.set(id, outcome);
    if (outcome === 'ok') acknowledged++;
  }
}

const steps = {
  async use(urls) {
    for (const [i, url] of urls.entries()) {
      const db = connect(url), reader = connect(urls[(i + 1) % urls.length], 'reader');
      await db.executeMultiple('DROP TABLE IF EXISTS t; CREATE TABLE t(a UNIQUE, b, c, d); CREATE TABLE IF NOT EXISTS ledger(id)');
      const values = [i, 'é😀', new Uint8Array([0, 255]).buffer, null];
      const added = await db.execute('INSERT INTO t VALUES(?, ?, ?, ?)', values);
      assert.deepEqual([added.rowsAffected, added.lastInsertRowid], [1, 1n]);
      await assert.rejects(db.batch(['INSERT INTO t(a) VALUES(9)', 'INSERT INTO t(a) VALUES(9)'], 'write'), { code: 'SQLITE_CONSTRAINT' });
      await assert.rejects(db.batch(['DELETE FROM t'], 'read'), { code: 'SQLITE_READONLY' });
      await assert.rejects(reader.execute('DELETE FROM t'), { code: 'SQLITE_READONLY' });
      await assert.rejects(connect(url + '-missing').execute('SELECT 1'), { code: 'DATABASE_NOT_FOUND' });
      const [found] = await reader.batch(['SELECT * FROM t'], 'read');
      assert.deepEqual(found.rows.map(row => Array.from(row)), [values]);
      assert.equal((await reader.execute('SELECT zeroblob(2000000)')).rows[0][0].byteLength, 2000000);
      await db.migrate(['CREATE TABLE child(a REFERENCES t(a))', 'INSERT INTO child VALUES(77)', 'DROP TABLE child']);
    }
  },
  async start(urls) {
    isRunning = true;
    workers = urls.flatMap(url => [...writes, ...writes].map(write => work(connect(url), write)));
    await steps.progress();
  },
  async progress() {
    for (const goal = acknowledged + 100; acknowledged < goal;) await pause(10);
  },
  async stop() {
    await steps.progress();
    isRunning = false;
    await Promise.all(workers);
  },
  async check([url]) {
    const { rows } = await connect(url).execute('SELECT id, count(*) FROM ledger GROUP BY id');
    const stored = new Map(rows.map(row => [row[0], row[1]]));
    const allowed = { ok: [1], OUTCOME_UNKNOWN: [0, 1], STREAM_EXPIRED: [0], NOT_COMMITTED: [0], SQLITE_BUSY: [0] }, counts = {};
    for (const [id, outcome] of outcomes) {
      assert.ok(allowed[outcome]?.includes(stored.get(id) ?? 0), `row ${id} is there ${stored.get(id) ?? 0} times after ${outcome}`);
      counts[outcome] = (counts[outcome] ?? 0) + 1;
    }
    return counts;
  },
  async empty(urls) {
    for (const url of urls) assert.equal((await connect(url).execute('SELECT * FROM sqlite_master')).rows.length, 0);
  },
};

createInterface({ input: process.stdin }).on('line', async line => {
  const [step, ...urls] = line.split(' ');
  console.log(await steps[step](urls).then(result => 'ok ' + JSON.stringify(result ?? step), error => JSON.stringify(error.stack)));
}).on('close', () => process.exit());
