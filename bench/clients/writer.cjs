// Like Writer.cs, with ioredis. Its arguments are the Sentinels' hosts, or that of a load balancer.
const Redis = require('ioredis');

const hosts = process.argv.slice(2);
const tls = process.env.BENCH_AUTHORITY && { ca: require('node:fs').readFileSync(process.env.BENCH_AUTHORITY) };
const sentinels = {
  sentinels: hosts.map(host => ({ host, port: 26379 })), name: 'mymaster', sentinelCommandTimeout: 1000,
  enableTLSForSentinelMode: Boolean(tls), sentinelTLS: tls,
};
const redis = new Redis({
  ...hosts.length > 1 ? sentinels : { host: hosts[0], port: 7379 }, tls,
  connectTimeout: 2000, socketTimeout: 2000, autoResendUnfulfilledCommands: false, commandTimeout: 5000,
});
redis.on('error', error => console.error(error.message));
let ended = false;
process.stdin.on('end', () => { ended = true; }).resume();

async function main() {
  const acknowledged = [];
  for (let number = 1; !ended; number++) {
    try {
      await redis.rpush('ioredis', number);
      acknowledged.push(String(number));
      console.log('ioredis ok');
    } catch (error) {
      console.log(`ioredis failed ${error}`);
    }
    await new Promise(resolve => setTimeout(resolve, 20));
  }
  const all = await redis.lrange('ioredis', 0, -1);
  const stored = new Set(all);
  console.log(`ioredis doubled ${all.length - stored.size}`);
  console.log(`ioredis lost ${acknowledged.filter(number => !stored.has(number)).length}`);
  redis.disconnect();
}

main();
