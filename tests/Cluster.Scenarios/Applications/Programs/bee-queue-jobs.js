// Producers and workers of one Bee-Queue: node bee-queue-jobs.js PORT
const Queue = require('bee-queue');
const { writer, expect, serve } = require('./requests');

const PRODUCERS = 8;

serve(async () => {
  const queue = new Queue('busy', { redis: writer });
  queue.on('error', error => expect('the queue', 'no error', error.message));
  const waiting = new Map();
  let jobs = 0;
  let done = 0;
  let isEnding = false;

  queue.process(PRODUCERS, async job => {
    expect(`job ${job.data.number} waits for its run`, true, waiting.has(job.data.number));
    waiting.get(job.data.number)?.();
    waiting.delete(job.data.number);
    done++;
  });

  // A job that never runs stops its producer, and so the answer to `finish`.
  async function produce() {
    while (!isEnding) {
      const number = jobs++;
      const hasRun = new Promise(resolve => waiting.set(number, resolve));
      await queue.createJob({ number }).save().then(() => hasRun, error => expect(`job ${number}`, 'saved', error.message));
      await new Promise(resume => setTimeout(resume, 20 * Math.random()));
    }
  }

  await queue.ready();
  const producers = Array.from({ length: PRODUCERS }, produce);
  return {
    count: async () => done,
    finish: async () => {
      isEnding = true;
      await Promise.all(producers);
      return done;
    },
  };
});
