// Inserts rows with the defaults of node-postgres, and keeps a record as bench/writer.c does.
//
// pg_writer.js --output FILE --prefix TEXT HOST PORT

const fs = require('fs')
const { Pool } = require('pg')

const [, output, , prefix, host, port] = process.argv.slice(2)
const record = fs.openSync(output, 'w')
const pool = new Pool({ host, port, database: 'postgres', user: 'client', password: 'client' })
const now = () => Date.now() * 1000

// without a listener, the loss of an idle connection would end the program
pool.on('error', () => {})

async function main() {
  for (let number = 0; ; number++) {
    const start = now()
    const outcome = await pool.query('INSERT INTO writes VALUES ($1, 0)', [`${prefix}-${number}`])
      .then(() => 'ack', () => 'unknown')

    fs.writeSync(record, `${outcome} sql ${prefix}-${number} 0 ${start} ${now()} 0 -\n`)
    await new Promise((resolve) => setTimeout(resolve, 5))
  }
}

main()
