// The writer adds jobs, and the reader is the worker.
const { FlowProducer, Queue, QueueEvents, Worker } = require('bullmq');
const Redis = require('ioredis');
const { writer, reader, isCluster, valueOf, delivered, noticed, expect, serve } = require('./requests');

function at(node) {
  const options = { maxRetriesPerRequest: null };
  const connection = isCluster
    ? new Redis.Cluster([node], { redisOptions: options, slotsRefreshTimeout: 10000 })
    : new Redis({ ...node, ...options });
  return { connection: connection.on('error', noticed), prefix: '{bull}' };
}

async function run(job) {
  if (job.name === 'part') return job.data;
  if (job.name === 'sum') return Object.values(await job.getChildrenValues()).reduce((sum, part) => sum + part);
  if (job.data.item % 7 === 0 && job.attemptsMade === 0) throw new Error('first attempt');
  await job.updateProgress(50);
  delivered(job.data.item);
  return valueOf(job.data.item);
}

serve(async () => {
  const queue = new Queue('jobs', at(writer)).on('error', noticed);
  const flows = new FlowProducer(at(writer)).on('error', noticed);
  const events = new QueueEvents('jobs', at(writer)).on('error', noticed);
  const results = new Queue('jobs', at(reader)).on('error', noticed);
  const timers = { lockDuration: 20000, stalledInterval: 2000, runRetryDelay: 1000 };
  new Worker('jobs', run, { ...at(reader), ...timers, concurrency: 2 }).on('error', noticed);
  await events.waitUntilReady();

  return {
    // With an id, a job is added once even if ioredis sends the command again.
    async put(item) {
      const options = { jobId: valueOf(item), attempts: 2, backoff: 200, delay: item % 5 === 0 ? 1000 : 0, priority: item % 3 };
      await queue.add('item', { item }, options);
    },

    async get(item) {
      const job = await results.getJob(valueOf(item));
      if (job && !job.finishedOn) throw new Error(`the job is ${await job.getState()}`);
      return job?.returnvalue;
    },

    async tour(tour) {
      const children = [1, 2, 3].map(part => ({ name: 'part', queueName: 'jobs', data: part }));
      const { job } = await flows.add({ name: 'sum', queueName: 'jobs', children });
      expect('the result of a flow', 6, await job.waitUntilFinished(events, 30000));
      await queue.upsertJobScheduler(`yearly-${tour}`, { pattern: '0 0 1 1 *' }, { name: 'part', data: 1 });
      expect('a scheduler is removed', true, await results.removeJobScheduler(`yearly-${tour}`));
      await queue.pause();
      expect('the queue is paused', true, await results.isPaused());
      await queue.resume();
      await queue.trimEvents(100);
      expect('failed jobs', 0, (await results.getJobCounts()).failed);
    },
  };
});
