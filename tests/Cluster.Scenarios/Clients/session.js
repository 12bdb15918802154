// The Node.js side of ScriptedClient: node session.js LIBRARY PORT...
const [library, ...ports] = process.argv.slice(2);
const nodes = ports.map(port => ({ host: '127.0.0.1', port: Number(port) }));
const log = error => console.error(error.message);

async function connect() {
  if (library.startsWith('ioredis')) {
    const Redis = require('ioredis');
    const isCluster = library.endsWith('cluster');
    const single = library.endsWith('sentinel') ? { sentinels: nodes, name: 'mymaster' } : nodes[0];
    const client = isCluster ? new Redis.Cluster(nodes, { redisOptions: { connectionName: 'session:per-node' } }) : new Redis(single);
    client.on('error', log);
    return { client, masters: () => isCluster ? client.nodes('master') : [client], size: at => at.dbsize(), scan: at => at.scanStream() };
  }

  const client = require(library).createClient({ socket: nodes[0] }).on('error', log);
  await client.connect();
  return { client, masters: () => [client], size: at => at.dbSize(), scan: at => at.scanIterator() };
}

async function list({ masters, size, scan }) {
  let total = 0;
  const pages = [];
  for (const master of masters()) {
    total += await size(master);
    for await (const page of scan(master)) pages.push(page);
  }
  return [String(total), ...pages.flat()];
}

connect().then(async session => {
  const set = key => session.client.set(key, key).catch(error => error.message || error.constructor.name);
  for await (const line of require('readline').createInterface({ input: process.stdin })) {
    const keys = JSON.parse(line);
    console.log(JSON.stringify(await (keys ? Promise.all(keys.map(set)) : list(session))));
  }
  process.exit();
});
