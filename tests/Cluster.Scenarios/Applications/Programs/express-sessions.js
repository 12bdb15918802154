// Two web servers share their sessions. Each item is a user who logs in at one and is known to the other.
const { once } = require('events');
const { promisify } = require('util');
const express = require('express');
const session = require('express-session');
const { RedisStore } = require('connect-redis');
const { createClient } = require('redis');
const { writer, reader, valueOf, noticed, expect, serve } = require('./requests');

async function webServer(socket) {
  const store = new RedisStore({ client: await createClient({ socket }).on('error', noticed).connect() });
  const call = (target, method) => promisify(target[method]).call(target);
  const server = express()
    .use(session({ store, secret: 'test', resave: false, saveUninitialized: false, cookie: { maxAge: 3600000 } }))
    .get('/login/:user', async (request, response) => {
      // Without save(), the response has begun before the store answers.
      request.session.user = request.params.user;
      await call(request.session, 'save');
      response.end();
    })
    .get('/user', (request, response) => response.send(request.session.user ?? 'nobody'))
    .get('/logout', (request, response) => call(request.session, 'destroy').then(() => response.end()))
    .get('/users', async (request, response) => response.json((await store.all()).map(each => each.user)))
    .use((error, request, response, next) => response.status(500).send(error.message))
    .listen(0, '127.0.0.1');
  await once(server, 'listening');

  return async (path, cookie = '') => {
    const response = await fetch(`http://127.0.0.1:${server.address().port}${path}`, { headers: { cookie } });
    const text = await response.text();
    if (!response.ok) throw new Error(text);
    return { text, cookie: response.headers.get('set-cookie')?.split(';')[0] };
  };
}

serve(async () => {
  const [first, second] = await Promise.all([writer, reader].map(webServer));
  const cookies = new Map();
  return {
    async put(item) {
      cookies.set(item, (await first(`/login/${valueOf(item)}`)).cookie);
    },

    get: async item => (await second('/user', cookies.get(item))).text,

    async tour(tour) {
      const user = `guest-${tour}`;
      const { cookie } = await first(`/login/${user}`);
      expect('a new session is listed', true, JSON.parse((await second('/users')).text).includes(user));
      await second('/logout', cookie);
      expect('the user after the logout', 'nobody', (await first('/user', cookie)).text);
    },
  };
});
