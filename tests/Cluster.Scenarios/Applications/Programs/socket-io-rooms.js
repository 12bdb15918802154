// One server sends to a client of another, so every message crosses the adapter.
const { once } = require('events');
const http = require('http');
const { createAdapter } = require('@socket.io/redis-adapter');
const { createClient } = require('redis');
const { Server } = require('socket.io');
const { io } = require('socket.io-client');
const { writer, reader, delivered, noticed, expect, serve } = require('./requests');

// The adapter does not wait for PUBLISH. Without this handler, a connection that breaks during one ends the process.
process.on('unhandledRejection', noticed);

async function webServer(socket) {
  const connect = () => createClient({ socket }).on('error', noticed).connect();
  const server = http.createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  return new Server(server, { adapter: createAdapter(await connect(), await connect()) });
}

serve(async () => {
  const [first, second] = await Promise.all([writer, reader].map(webServer));
  second.on('connection', socket => socket.join('room'));
  const client = io(`http://127.0.0.1:${second.httpServer.address().port}`, { transports: ['websocket'] });
  client.on('item', delivered).on('double', (number, answer) => answer(2 * number));
  await once(client, 'connect');

  return {
    async put(item) {
      (item % 2 === 0 ? first : first.to('room')).emit('item', item);
    },

    // Both calls ask PUBSUB NUMSUB how many servers will answer.
    async tour(tour) {
      const sockets = await first.in('room').fetchSockets();
      if (sockets.length === 0) throw new Error('the other server is not subscribed');
      expect('the sockets in the room', client.id, sockets.map(socket => socket.id).join());
      expect('the acknowledgements', `${2 * tour}`, (await first.timeout(10000).emitWithAck('double', tour)).join());
    },
  };
});
