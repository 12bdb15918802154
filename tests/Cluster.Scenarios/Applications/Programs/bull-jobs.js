// The writer adds jobs, and the reader is the worker. Its keys have no common tag.
const Queue = require('bull');
const { writer, reader, database, valueOf, delivered, noticed, expect, serve } = require('./requests');

const at = node => new Queue('jobs', `redis://${node.host}:${node.port}/${database}`).on('error', noticed);

async function run(job) {
  if (job.data.item % 7 === 0 && job.attemptsMade === 0) throw new Error('first attempt');
  delivered(job.data.item);
  return valueOf(job.data.item);
}

serve(async () => {
  const [queue, worker] = [at(writer), at(reader)];
  worker.process('item', run);
  worker.process('double', async job => 2 * job.data.number);

  return {
    async put(item) {
      await queue.add('item', { item }, { jobId: valueOf(item), attempts: 2, backoff: 200, delay: item % 5 === 0 ? 1000 : 0 });
    },

    async get(item) {
      const job = await worker.getJob(valueOf(item));
      if (job && !job.returnvalue) throw new Error(`the job is ${await job.getState()}`);
      return job?.returnvalue;
    },

    async tour(number) {
      expect('the result of a job', 2 * number, await (await queue.add('double', { number })).finished());
      await queue.pause();
      expect('the queue is paused', true, await worker.isPaused());
      await queue.resume();
      expect('failed jobs', 0, await worker.getFailedCount());
    },
  };
});
