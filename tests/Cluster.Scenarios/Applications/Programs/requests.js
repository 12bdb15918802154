// The Node.js side of ApplicationProcess: node PROGRAM WRITER_PORT READER_PORT IDENTITY
const [writerPort, readerPort, identity] = process.argv.slice(2);
const report = (kind, text) => console.log(`${kind} ${String(text ?? '').replaceAll('\n', ' ')}`);
const describe = error => error.message || error.code || error.constructor.name;

module.exports = {
  writer: { host: '127.0.0.1', port: Number(writerPort) },
  reader: { host: '127.0.0.1', port: Number(readerPort) },
  database: Number(process.env.DATABASE),
  isCluster: identity === 'cluster',
  valueOf: item => `item-${item}`,
  delivered: item => report('delivered', item),
  noticed: error => report('error', describe(error)),

  expect(what, expected, actual) {
    if (expected !== actual) report('wrong', `${what}: ${actual} instead of ${expected}`);
  },

  async serve(start) {
    const application = await start().catch(error => {
      console.error(error);
      process.exit(1);
    });
    for await (const line of require('readline').createInterface({ input: process.stdin })) {
      const [request, number] = line.split(' ');
      await application[request](Number(number)).then(value => report('ok', value), error => report('failed', describe(error)));
    }
    process.exit();
  },
};
