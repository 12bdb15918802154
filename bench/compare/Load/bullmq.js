// node bullmq.js HOST PORT SECONDS CLIENTS AUTHORITY [WAIT…]
// Each client adds a job and waits until the worker has completed it. Prints the wait in ms of each job that ended in time.
// An empty AUTHORITY means no TLS. With WAIT, that command follows the scripts that a connection sends together, and they wait for it.
const { readFileSync } = require('node:fs');
const { Queue, Worker } = require('bullmq');
const Redis = require('ioredis');

const [host, port, seconds, clients, authority, ...wait] = process.argv.slice(2);
const name = `bench-${process.pid}`;
const tls = authority ? { ca: readFileSync(authority) } : undefined;
const waiting = new Map();
const waits = [];
let jobs = 0;

function fail(error) {
  console.error(error.message);
  process.exit(1);
}

function connect() {
  const connection = new Redis({ host, port: Number(port), tls, maxRetriesPerRequest: null });
  const send = connection.sendCommand.bind(connection);
  let replicated = null;
  connection.sendCommand = (command, stream) => {
    const reply = send(command, stream);
    if (wait.length === 0 || !command.name.startsWith('eval')) return reply;
    replicated ??= new Promise(setImmediate).then(() => {
      replicated = null;
      return connection.call(...wait);
    });
    return Promise.all([reply, replicated]).then(([result]) => result);
  };
  return connection;
}

async function client(queue, end) {
  while (performance.now() < end) {
    const number = jobs++;
    const began = performance.now();
    const completed = new Promise(resolve => waiting.set(number, resolve));
    await queue.add('job', { number, text: 'v'.repeat(100) }, { removeOnComplete: true });
    if (await completed !== number) throw new Error(`job ${number} has another job's result`);
    waiting.delete(number);
    if (performance.now() <= end) waits.push(performance.now() - began);
  }
}

async function main() {
  const queue = new Queue(name, { connection: connect() }).on('error', fail);
  const worker = new Worker(name, async job => job.data.number, { connection: connect(), concurrency: Number(clients) });
  worker.on('error', fail);
  worker.on('completed', (job, result) => waiting.get(job.data.number)(result));
  await Promise.all([queue.waitUntilReady(), worker.waitUntilReady()]);
  setTimeout(() => fail(new Error('the server stopped completing jobs')), seconds * 1000 + 30000);
  const end = performance.now() + seconds * 1000;
  await Promise.all(Array.from({ length: Number(clients) }, () => client(queue, end)));
  await queue.obliterate({ force: true });
  process.stdout.write(JSON.stringify(waits), () => process.exit(0));
}

main().catch(fail);
