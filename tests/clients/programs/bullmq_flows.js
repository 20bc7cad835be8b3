// BullMQ with two workers and two queues: node bullmq_flows.js PORT
'use strict';

const assert = require('node:assert/strict');
const { once } = require('node:events');
const { FlowProducer, Queue, QueueEvents, Worker } = require('bullmq');

const PATIENCE_MS = 1000 * process.env.COTERIE_TEST_PATIENCE;
const options = { connection: { host: '127.0.0.1', port: Number(process.argv[2]) } };
const range = (from, to) => Array.from({ length: to - from }, (_, i) => from + i);
const squared = [];

async function square({ data, attemptsMade, opts }) {
  if (attemptsMade + 1 < opts.attempts) throw new Error('this failure is planned');
  squared.push(data.number);
  return data.number ** 2;
}

async function addUp(job) {
  return Object.values(await job.getChildrenValues()).reduce((sum, value) => sum + value);
}

async function main() {
  const queue = new Queue('squares', options);
  const [squares, sums] = ['squares', 'sums'].map((name) => new QueueEvents(name, options));
  await Promise.all([squares, sums].map((events) => events.waitUntilReady()));
  const describe = (number) => ({ name: 'square', queueName: 'squares', data: { number } });
  const jobs = await queue.addBulk(range(0, 60).map(describe));
  for (const [name, work] of [['squares', square], ['squares', square], ['sums', addUp]]) {
    new Worker(name, work, { ...options, concurrency: 3 }).on('error', (error) => { throw error; });
  }
  await jobs[10].waitUntilFinished(squares, PATIENCE_MS);
  console.log('midway');
  await once(process.stdin, 'data');

  const special = [{ delay: 300 }, { attempts: 3, backoff: 100 }, { priority: 5 }];
  for (const number of range(60, 95)) jobs.push(await queue.add('square', { number }, special.pop()));
  const flow = await new FlowProducer(options)
    .add({ name: 'sum', queueName: 'sums', children: range(95, 100).map(describe) });
  for (const [number, job] of jobs.entries()) {
    assert.equal(await job.waitUntilFinished(squares, PATIENCE_MS), number ** 2);
  }
  assert.equal(await flow.job.waitUntilFinished(sums, PATIENCE_MS), 47_055);
  assert.deepEqual(squared.sort((a, b) => a - b), range(0, 100));
  assert.deepEqual(await queue.getJobCounts('completed', 'failed', 'active', 'delayed'),
    { completed: 100, failed: 0, active: 0, delayed: 0 });
  console.log('done');
  process.exit(0);
}

main();
