// Many callers share one connection, as in a web server: node busy-connection.js ioredis|node-redis PORT
const library = process.argv.splice(2, 1)[0];
const { writer, expect, noticed, serve } = require('./requests');

const CALLERS = 8;
const pause = () => new Promise(resume => setTimeout(resume, 20 * Math.random()));

async function connect() {
  if (library === 'ioredis') {
    const client = new (require('ioredis'))(writer).on('error', noticed);
    return (...command) => client.call(...command);
  }
  const client = await require('redis5').createClient({ socket: writer }).on('error', noticed).connect();
  return (...command) => client.sendCommand(command);
}

serve(async () => {
  const send = await connect();
  let calls = 0;
  let isEnding = false;
  const call = (expected, ...command) => send(...command).then(
    reply => {
      calls++;
      expect(command.join(' '), String(expected), String(reply));
    },
    error => expect(command.join(' '), expected, error.message));

  async function work(caller) {
    const [counter, constant, long] = ['counter', 'constant', 'long'].map(name => `${library}:${caller}:${name}`);
    const text = 'x'.repeat(1000);
    await call('OK', 'MSET', counter, '0', constant, 'c', long, text);
    for (let count = 0; !isEnding; count += 2) {
      await Promise.all([
        call(count, 'GET', counter),
        call(count + 1, 'INCR', counter),
        call('c', 'GET', constant),
        call(text, 'SET', long, 'other', 'NX', 'GET'),
        call([count + 1, 'c'], 'MGET', counter, constant),
        call(count + 2, 'EVAL', 'return redis.call("incr", KEYS[1])', '1', counter),
        call(1, 'EXISTS', long),
      ]);
      await pause();
    }
  }

  const callers = Array.from({ length: CALLERS }, (_, caller) => work(caller));
  return {
    count: async () => calls,
    finish: async () => {
      isEnding = true;
      await Promise.all(callers);
      return calls;
    },
  };
});
