// node bullmq.js HOST PORT SECONDS CLIENTS
// Each client adds a job and waits until the worker has completed it. Prints the wait in ms of each job that ended in time.
const { Queue, Worker } = require('bullmq');

const [host, port, seconds, clients] = process.argv.slice(2);
const name = `bench-${process.pid}`;
const options = { connection: { host, port: Number(port), maxRetriesPerRequest: null } };
const waiting = new Map();
const waits = [];
let jobs = 0;

function fail(error) {
  console.error(error.message);
  process.exit(1);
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
  const queue = new Queue(name, options).on('error', fail);
  const worker = new Worker(name, async job => job.data.number, { ...options, concurrency: Number(clients) }).on('error', fail);
  worker.on('completed', (job, result) => waiting.get(job.data.number)(result));
  await Promise.all([queue.waitUntilReady(), worker.waitUntilReady()]);
  setTimeout(() => fail(new Error('the server stopped completing jobs')), seconds * 1000 + 30000);
  const end = performance.now() + seconds * 1000;
  await Promise.all(Array.from({ length: Number(clients) }, () => client(queue, end)));
  await queue.obliterate({ force: true });
  process.stdout.write(JSON.stringify(waits), () => process.exit(0));
}

main().catch(fail);
