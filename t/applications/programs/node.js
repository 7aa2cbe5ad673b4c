// postgres.js, knex on node-postgres, and graphile-worker.  The first argument chooses one.  See ../README.md.
'use strict'

const { EventEmitter, once } = require('events')
const { readFileSync } = require('fs')
const { setTimeout: sleep } = require('timers/promises')

const CLIENTS = 4
const ROUNDS = 25
const DELIVERY_MS = 30000

const { host, port, dbname, user, password, sslrootcert } =
  Object.fromEntries(process.env.CONNINFO.split(' ').map((word) => word.split('=')))
const login = { host, port: Number(port), database: dbname, user, password, ssl: { host, ca: readFileSync(sslrootcert) } }
const pgLogin = { ...login, keepAlive: true, keepAliveInitialDelayMillis: 1000 }

// Calls work(name) so many times for each client.
const concurrently = (rounds, work) => Promise.all(Array.from({ length: CLIENTS }, async (_, client) => {
  for (let number = 0; number < rounds; number++) await work(`${client}-${number}`)
}))

const serve = (store) => concurrently(Infinity, async (name) => {
  await store(name).then(() => console.log('ok', name), (error) => console.log('error', name, error.message))
  await sleep(100)
})

// Sends each name, and prints how many arrive exactly once.
async function countArrivals(title, arrived, send) {
  await concurrently(ROUNDS, send)
  for (const end = Date.now() + DELIVERY_MS; arrived.length < CLIENTS * ROUNDS && Date.now() < end;) await sleep(50)
  const single = arrived.filter((name) => arrived.indexOf(name) === arrived.lastIndexOf(name))
  console.log(`${title}: ${single.length} of ${CLIENTS * ROUNDS}`)
}

// Sends a name, and fails unless an event of that name follows.
async function roundTrip(events, name, send) {
  const arrival = once(events, name, { signal: AbortSignal.timeout(10000) }).then(() => true, () => false)
  await send()
  if (!await arrival) throw new Error('sent, but not delivered in time')
}

async function postgresJs(serves) {
  const sql = require('postgres').default({ ...login, keep_alive: 1 })
  const events = new EventEmitter()
  const heard = []

  await sql.listen('orders', (name) => serves ? events.emit(name) : heard.push(name))
  if (!serves) return countArrivals('notifications', heard, (name) => sql.notify('orders', name))
  return serve((name) => roundTrip(events, name, () => sql`INSERT INTO orders VALUES (${name}) RETURNING pg_notify('orders', name)`))
}

async function knex(serves) {
  const db = require('knex')({ client: 'pg', connection: pgLogin, log: { warn: console.error, error: console.error } })
  const stored = []

  if (serves) return serve((name) => db.transaction((transaction) => transaction('orders').insert({ name })))
  return countArrivals('transactions', stored, async (name) => {
    await db.transaction((transaction) => transaction('orders').insert({ name, delay: '' }))
    stored.push(...await db('orders').where({ name }).pluck('name'))
  })
}

async function graphileWorker(serves) {
  const { Logger, makeWorkerUtils, run } = require('graphile-worker')
  const pgPool = new (require('pg').Pool)(pgLogin)
  const logger = new Logger(() => (level, message) => level === 'error' && console.error(message))
  const events = new EventEmitter()
  const ran = []
  const order = async ({ name }) => {
    if (!serves) return void ran.push(name)
    await pgPool.query('INSERT INTO orders VALUES ($1) ON CONFLICT (name) DO UPDATE SET name = excluded.name', [name])
    events.emit(name)
  }

  // Without polls, only a notification starts a job.
  const options = { pgPool, logger, taskList: { order }, pollInterval: serves ? 2000 : 10 * DELIVERY_MS }
  pgPool.on('error', () => {}).on('connect', (client) => client.on('error', () => {}))

  // Nothing awaits the recording of a result, so its failure would end the process.
  if (serves) process.on('unhandledRejection', (error) => console.error(error.message))
  await run({ ...options, concurrency: CLIENTS })
  const { addJob } = await makeWorkerUtils({ pgPool, logger })
  if (!serves) return countArrivals('jobs', ran, (name) => addJob('order', { name }))
  return serve((name) => roundTrip(events, name, () => addJob('order', { name })))
}

const programs = { 'postgres.js': postgresJs, knex, 'graphile-worker': graphileWorker }
programs[process.argv[2]](process.argv[3] === 'serve').then(() => process.exit(0))
