// Uses three nodes through the clients of Node.js: node work.js JOB PORT PORT PORT
'use strict';

const assert = require('node:assert/strict');
const { once } = require('node:events');
const { setTimeout: sleep } = require('node:timers/promises');
const Redis = require('ioredis');
const { RateLimiterRedis, RateLimiterRes } = require('rate-limiter-flexible');
const { createClient, WatchError } = require('redis');
const Redlock = require('redlock');

const job = process.argv[2];
const nodes = process.argv.slice(3).map((port) => ({ host: '127.0.0.1', port: Number(port) }));
const upTo = (count) => Array.from({ length: count }, (_, i) => i + 1);
const results = (replies) => replies.map(([error, result]) => error ?? result);

/** Works with a client of ioredis, in either mode. */
async function shop(client, other) {
  const [cart, total] = [`{${job}}:cart`, `{${job}}:total`];
  const sums = await client.pipeline(upTo(200).map(() => ['incr', total])).exec();
  assert.deepEqual(results(sums), upTo(200));
  const done = await client.multi().hset(cart, { tea: 2 }).decrby(total, 2).expire(cart, 600).exec();
  assert.deepEqual(results(done), [1, 198, 1]);
  assert.deepEqual(await other.hgetall(cart), { tea: '2' });
  client.defineCommand('take', { numberOfKeys: 1, lua: 'return redis.call("decr", KEYS[1])' });
  assert.deepEqual([await client.take(total), await client.take(total)], [197, 196]);

  const keys = upTo(100).map((i) => `${job}:item:${i}`);
  await Promise.all(keys.map((key) => client.set(key, key)));
  assert.deepEqual(await Promise.all(keys.map((key) => other.get(key))), keys);
  const found = [];
  for (const node of client.isCluster ? client.nodes('master') : [client]) {
    for await (const page of node.scanStream({ match: `${job}:item:*`, count: 100 })) {
      found.push(...page);
    }
  }
  assert.deepEqual(new Set(found), new Set(keys));

  await other.subscribe(job);
  const message = once(other, 'message');
  await client.publish(job, 'sold');
  assert.deepEqual(await message, [job, 'sold']);
}

const jobs = {
  ioredis: () => shop(new Redis(nodes[0]), new Redis(nodes[1])),

  async cluster() {
    const client = new Redis.Cluster([nodes[0]]);
    await shop(client, new Redis(nodes[1]));
    assert.deepEqual([client.nodes('master').length, client.nodes('slave').length], [1, 2]);
  },

  async failover() {
    const client = new Redis.Cluster(nodes, { retryDelayOnFailover: 1000 });
    const keys = upTo(50).map((i) => `failover:${i}`);
    await Promise.all(keys.map((key) => client.sadd(key, 'before')));
    console.log('written');
    await once(process.stdin, 'data'); // the test has killed a node
    await Promise.all(keys.map((key) => client.sadd(key, 'after')));
    for (const key of keys) assert.equal(await client.scard(key), 2);
  },

  async nodeRedis() {
    const [client, other] = await Promise.all(
      nodes.map((socket) => createClient({ socket }).connect()));
    await Promise.all(upTo(200).map((i) => client.zAdd('scores', { score: i, value: `p${i}` })));
    assert.deepEqual(await other.zRangeWithScores('scores', 0, 0, { REV: true }),
      [{ value: 'p200', score: 200 }]);
    const seen = new Set();
    for await (const { score } of other.zScanIterator('scores')) seen.add(score);
    assert.deepEqual(seen, new Set(upTo(200)));
    await client.watch('seat');
    await other.set('seat', 'ann', { EX: 600 });
    await assert.rejects(client.multi().set('seat', 'bob').exec(), WatchError);
    assert.deepEqual(await client.multi().get('seat').del('seat').exec(), ['ann', 1]);
  },

  async redlock() {
    // Without the lock, the three workers would overwrite each other's sums.
    await Promise.all(nodes.map(async (node) => {
      const client = new Redis(node);
      const locks = new Redlock([client], { retryCount: 2000, retryDelay: 10, retryJitter: 10 });
      locks.on('clientError', (error) => console.error(error.message));
      for (let i = 0; i < 5; ++i) {
        const lock = await locks.lock('redlock', 60_000);
        const sum = Number(await client.get('guarded'));
        await Promise.all([sleep(5), lock.extend(60_000)]);
        await client.set('guarded', sum + 1);
        await lock.unlock();
      }
    }));
    assert.equal(await new Redis(nodes[0]).get('guarded'), '15');
  },

  async limiter() {
    const limiters = nodes.map((node) =>
      new RateLimiterRedis({ storeClient: new Redis(node), points: 10, duration: 600 }));
    const tries = await Promise.allSettled(upTo(60).map((i) => limiters[i % 3].consume('ann')));
    const refusals = tries.filter((each) => each.status === 'rejected');
    for (const { reason } of refusals) assert.ok(reason instanceof RateLimiterRes, reason);
    assert.equal(refusals.length, 50);
    assert.equal((await limiters[0].get('ann')).consumedPoints, 60);
  },
};

jobs[job]().then(() => {
  console.log('done');
  process.exit(0);
});
