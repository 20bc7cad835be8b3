// node bullmq.js PORT QUEUE WORKERS SECONDS
'use strict';

const { setTimeout: sleep } = require('node:timers/promises');
const { Queue, Worker } = require('bullmq');

const [port, name, workers, seconds] = process.argv.slice(2);
const connection = { host: '127.0.0.1', port: Number(port) };
const concurrency = Number(workers);
const now = () => performance.now() / 1000;

async function main() {
  const queue = new Queue(name, { connection });
  await queue.waitUntilReady();
  let [added, done] = [0, 0];
  const began = now();
  await Promise.all(Array.from({ length: concurrency }, async () => {
    for (; now() - began < Number(seconds); added++) await queue.add('empty', {});
  }));
  const filled = now();
  // Without a listener, an error of the worker would only be logged.
  new Worker(name, async () => {}, { connection, concurrency })
    .on('completed', () => done++)
    .on('error', (error) => { throw error; });
  while (done < added && now() - filled < Number(seconds)) await sleep(10);
  console.log(added / (filled - began), done / (now() - filled));
  process.exit(0);
}

main();
