// Counts up with ioredis for a while, and prints each value. The arguments are the Sentinels.
// There is no timeout for commands, so only the message +switch-master ends the wait for a frozen node.
const Redis = require('ioredis');
const { setTimeout: sleep } = require('node:timers/promises');

async function main() {
  const client = new Redis({
    sentinels: process.argv.slice(2).map((host) => ({ host, port: 6379 })),
    name: 'mymaster',
    sentinelCommandTimeout: 1000,
    failoverDetector: true,
  });
  client.on('error', (error) => console.error(error.message));
  for (let turn = 0; turn < 3000; ++turn) {
    await client.incr('ioredis').then(console.log, (error) => console.error(error.message));
    await sleep(50);
  }
  client.disconnect();
}

main();
